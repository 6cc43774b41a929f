/* Protocols and files do not depend on the locale, but a program that embeds a queen may set any: one with a
 * decimal comma, or Turkish, in which "if-match" is not "If-Match". The queen runs in callbacks of that
 * program's loop, so there is no one place to switch the locale. Instead, the Makefile includes this before
 * every file of hive/, and these functions use the C locale. So do hive_format and hive_buffer_format. */
#ifndef INTERNAL_C_LOCALE_H
#define INTERNAL_C_LOCALE_H

#include <ctype.h>
#include <locale.h>
#include <stdlib.h>
#include <strings.h>

/* Returns the C locale. It never fails, and the result is never freed. Any thread may call it. */
locale_t hive_c_locale(void);

#undef isalnum
#undef isalpha
#undef islower
#undef isupper
#undef tolower
#undef toupper

#define isalnum(c)               isalnum_l(c, hive_c_locale())
#define isalpha(c)               isalpha_l(c, hive_c_locale())
#define islower(c)               islower_l(c, hive_c_locale())
#define isupper(c)               isupper_l(c, hive_c_locale())
#define tolower(c)               tolower_l(c, hive_c_locale())
#define toupper(c)               toupper_l(c, hive_c_locale())
#define strcasecmp(a, b)         strcasecmp_l(a, b, hive_c_locale())
#define strncasecmp(a, b, bytes) strncasecmp_l(a, b, bytes, hive_c_locale())
#define strtod(text, end)        strtod_l(text, end, hive_c_locale())

#endif
