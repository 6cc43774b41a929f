/* The functions of libzstd that libhive uses, as wrappers that load the library when they are called. So
 * programs link libhive.a with the libraries that version 1.1.0 needed. These names are not exported. */
#include <dlfcn.h>
#include <zstd.h>

#include "hive/log.h"

#define LIBRARY "libzstd.so.1"
#define FAILURE ((size_t)-1) /* libzstd's generic error */

/* Loads libzstd and returns its function of this name. Logs an error and returns NULL if that fails. */
static void *find(const char *name)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_NODELETE);
    void *function = library ? dlsym(library, name) : NULL;
    if (!function)
        hive_log_error("this queen cannot accept projects without " LIBRARY, LOG_S("reason", dlerror()));
    if (library)
        dlclose(library);
    return function;
}

size_t ZSTD_compress(void *dst, size_t dstCapacity, const void *src, size_t srcSize, int compressionLevel)
{
    __typeof__(ZSTD_compress) *compress = find("ZSTD_compress");
    return compress ? compress(dst, dstCapacity, src, srcSize, compressionLevel) : FAILURE;
}

size_t ZSTD_decompress(void *dst, size_t dstCapacity, const void *src, size_t compressedSize)
{
    __typeof__(ZSTD_decompress) *decompress = find("ZSTD_decompress");
    return decompress ? decompress(dst, dstCapacity, src, compressedSize) : FAILURE;
}
