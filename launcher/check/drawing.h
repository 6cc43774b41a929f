/* A counterexample as a message diagram: who got each put, who acknowledged it, who led, and who answered. */
#ifndef CHECK_DRAWING_H
#define CHECK_DRAWING_H

#include "check/verdict.h"

void drawing_append(const struct verdict *verdict, bool unicode, struct hive_buffer *text);

#endif
