/* Fuzzes application files: each gives requests, or an error that names the file. */
#include <assert.h>
#include <sys/mman.h>
#include <unistd.h>

#include "cli/applications/application.h"
#include "hive/file.h"
#include "hive/memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* These keys would make the result depend on the files of this machine. */
static bool names_files(const struct application *application)
{
    for (size_t i = 0; i < application->count; i++) {
        const cJSON *node = application->entries[i].node;
        if (hive_json_has(node, "files") || hive_json_has(node, "env_file"))
            return true;
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct application application;
    struct hive_error error;
    int file = memfd_create("hive.yaml", MFD_CLOEXEC);
    if (file < 0 || hive_file_write_all(file, data, size))
        abort();
    char *path = hive_format("/proc/self/fd/%d", file);
    int result = application_read(&application, path, &error);
    if (!result && !names_files(&application))
        result = application_translate(&application, &error);
    assert(!result || strstr(error.message, path));
    application_finish(&application);
    free(path);
    close(file);
    return 0;
}
