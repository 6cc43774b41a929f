/* The system headers that many files need. The Makefile precompiles them, so that gcc does not parse them
 * again for each file. No file includes this one: each still names the headers that it uses. */
#ifndef BASE_PRECOMPILED_H
#define BASE_PRECOMPILED_H

#include "hive/banned.h"

#include <assert.h>
#include <cjson/cJSON.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <locale.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#endif
