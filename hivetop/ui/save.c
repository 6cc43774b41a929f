/* Nothing is replaced: a name may be one that the user has forgotten. */
#include "ui/save.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "hive/file.h"
#include "hive/memory.h"

int save_text(const char *path, const struct hive_buffer *text, struct hive_error *error)
{
    const char *home = getenv("HOME");
    struct stat status;
    char *full =
        home && path[0] == '~' && path[1] == '/' ? hive_format("%s%s", home, path + 1) : hive_strdup(path);
    int result = lstat(full, &status) == 0
                     ? hive_error_set(error, -EEXIST, "%s already exists; choose another name", path)
                     : hive_file_write(full, text->data ? text->data : "", text->size, 0600, error);
    free(full);
    return result;
}
