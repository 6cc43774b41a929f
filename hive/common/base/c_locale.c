/* The C locale, created once for all threads. */
#include "base/c_locale.h"

#include <pthread.h>

static locale_t locale;

static void create(void)
{
    locale = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    if (!locale)
        abort(); /* out of memory */
}

locale_t hive_c_locale(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, create);
    return locale;
}
