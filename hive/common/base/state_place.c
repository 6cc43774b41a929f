/* Adds advice to the errors that an unsuitable folder for the state causes. */
#include "base/state_place.h"

#include <errno.h>

int state_place_advise(struct hive_error *error, int code, const char *setting)
{
    static const int codes[] = {EPERM,      EACCES, EROFS,  ENOTDIR, ENOLCK, ENOSYS,
                                EOPNOTSUPP, EDQUOT, ENOSPC, ESTALE,  EIO};
    for (size_t i = 0; error && i < sizeof codes / sizeof *codes; i++) {
        if (code != -codes[i])
            continue;
        size_t used = strlen(error->message);
        snprintf(error->message + used, sizeof error->message - used,
                 "; choose a directory on a local disk with %s", setting);
    }
    return code;
}
