/* The forms in which people write the delay or the loss of a link. */
#include "client/link_values.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/parse.h"
#include "hive/memory.h"

/* Ends the text at "±", "+-", "+/-" or "~", and returns what follows; or NULL. */
static const char *cut_jitter(char *text)
{
    static const char *const signs[] = {"±", "+/-", "+-", "~"};
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        char *sign = strstr(text, signs[i]);
        if (sign) {
            *sign = '\0';
            return sign + strlen(signs[i]);
        }
    }
    return NULL;
}

/* A bare delay is milliseconds, and a bare jitter has the unit of the delay. */
static int parse_delay(const char *text, double *delay_ms, double *jitter_ms)
{
    char *delay = hive_strdup(text);
    const char *jitter = cut_jitter(delay);
    double unit_ms = 1, percent = 0;
    int result = hive_parse_time(delay, &unit_ms, delay_ms);
    if (!result && jitter && hive_parse_time(jitter, &unit_ms, jitter_ms)) {
        result = hive_parse_percent(jitter, &percent);
        *jitter_ms = percent / 100 * *delay_ms;
    }
    free(delay);
    return result;
}

int link_parse_delay(const char *text, struct link_change *change, struct hive_error *error)
{
    double delay_ms, jitter_ms = 0;
    if (parse_delay(text, &delay_ms, &jitter_ms) || delay_ms > LINK_DELAY_MAX_MS)
        return hive_error_set(
            error, -EINVAL,
            "invalid delay '%.40s': write up to a minute as 50ms, or 50ms±10 (also 50ms+-10, 50ms~10)", text);
    if (jitter_ms > delay_ms)
        return hive_error_set(error, -EINVAL,
                              "'%.40s' could be a negative delay: the part after ± is too large", text);
    change->kind = LINK_DELAY;
    change->delay_ms = (int64_t)(delay_ms + 0.5);
    change->jitter_ms = (int64_t)(jitter_ms + 0.5);
    return 0;
}

int link_parse_loss(const char *text, struct link_change *change, struct hive_error *error)
{
    if (hive_parse_percent(text, &change->loss_percent))
        return hive_error_set(error, -EINVAL, "invalid percentage '%.40s': write 0%% to 100%%", text);
    change->kind = LINK_LOSE;
    return 0;
}
