/* These texts were released, so they never change here. */
#include "internal/released_texts.h"

#include <string.h>

#define OUTPUT_LOST "a part of its output is lost"
#define LEFT_BEHIND "exit code 0, but what it left in the background was stopped"

static bool starts_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

bool hive_released_detail_has_lost_output(const char *detail)
{
    return strstr(detail, OUTPUT_LOST) != NULL;
}

bool hive_released_detail_fits_success(const char *detail)
{
    return !*detail || starts_with(detail, LEFT_BEHIND) || starts_with(detail, OUTPUT_LOST);
}
