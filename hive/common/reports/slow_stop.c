/* The advice must be safe to follow, so the warning names what following it costs. */
#include "reports/slow_stop.h"

#include "hive/buffer.h"

char *slow_stop_warning(struct slow_stop stop, const char *name, const char *id, const char *service)
{
    struct hive_buffer text = {0};
    if (stop.is_kill)
        hive_buffer_format(&text, "%s (%s) was %s. What it had not saved is lost", name, id, stop.text);
    else
        hive_buffer_format(&text, "%s (%s): %s", name, id, stop.text);
    if (stop.is_shortened) /* a longer period would have been shortened, too */
        return hive_buffer_take(&text);

    if (*service)
        hive_buffer_format(&text, ". Raise its stop_grace_period ('hive update %s --grace TIME')", service);
    else
        hive_buffer_append_text(&text, ". Raise its stop_grace_period (--grace)");
    if (stop.is_kill)
        hive_buffer_append_text(&text, ", or change its stop_signal (--stop-signal) if the program ignores "
                                       "that signal. An update that changes the signal still stops the "
                                       "running instance with the old one, which costs one more save");
    else
        hive_buffer_append_text(&text, ", so that a slower stop is not cut short");
    return hive_buffer_take(&text);
}
