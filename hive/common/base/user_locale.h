/* The encoding of the user's terminal. */
#ifndef INTERNAL_USER_LOCALE_H
#define INTERNAL_USER_LOCALE_H

/* Sets LC_CTYPE from the environment. The other categories stay, as numbers in JSON need a point. Call it on
 * the main thread. */
void hive_use_user_locale(void);

#endif
