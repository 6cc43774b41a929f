/* ssh and containers often pass on the name of a locale that is not installed here. The name still has the
 * encoding of the terminal. */
#include "base/user_locale.h"

#include <locale.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static const char *find_name(void)
{
    static const char *const variables[] = {"LC_ALL", "LC_CTYPE", "LANG"};
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        const char *name = getenv(variables[i]);
        if (name && *name)
            return name;
    }
    return "";
}

/* Returns true if the name of a locale has the encoding UTF-8: "de_DE.UTF-8", "sr_RS.utf8@latin", or just
 * "UTF-8", as macOS sends it. */
static bool names_utf8(const char *name)
{
    const char *dot = strchr(name, '.'), *encoding = dot ? dot + 1 : name;
    return strncasecmp(encoding, "UTF-8", 5) == 0 || strncasecmp(encoding, "UTF8", 4) == 0;
}

void hive_use_user_locale(void)
{
    if (!setlocale(LC_CTYPE, "") && names_utf8(find_name()))
        setlocale(LC_CTYPE, "C.UTF-8");
}
