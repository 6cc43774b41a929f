/* Abbreviations that a release accepted, and that a later option would make ambiguous. They keep their
 * meaning. tests/system/compatibility/test_abbreviations.py reports those that are missing here. */
#include <string.h>

#include "options/command.h"

static const struct {
    const char *command, *option, *abbreviations;
} released[] = {
    {"hive", "advertise", "a"},
    {"hive", "enable-faults", "en"},
    {"hive", "log-format", "log-f"},
    {"hive", "standby", "st sta"},
    {"hive", "token-file", "t"},
    {"hive logs", "attempt", "a"},
    {"hive put", "timeout", "t"},
    {"hive run", "connect", "co"},
    {"hive run", "env-file", "env-"},
    {"hive run", "json", "j"},
    {"hive run", "label", "l"},
    {"hive run", "start-timeout", "st"},
    {"hive run", "timeout", "t ti tim time"},
    {"hive update", "connect", "co"},
    {"hive update", "env-file", "env-"},
    {"hive update", "label", "l"},
    {"hive update", "rootfs", "r"},
    {"hive update", "start-timeout", "st"},
    {"hive update", "timeout", "t ti tim time"},
    {"hive update", "user", "u"},
    {"hivetop", "at", "a"},
    {"hivetop", "ends-cluster", "en end"},
    {"hivetop", "interval", "i in"},
    {"hivetop", "speed", "s"},
    {"launcher", "forget", "f"},
    {"launcher", "log-level", "l lo"},
    {"launcher chaos", "seed", "s"},
    {"launcher check", "seed", "s"},
    {"launcher run", "first-id", "fi fir firs first first-"},
    {"launcher run", "forget", "f"},
};

const struct hive_option *options_released_as(const struct hive_command *command, const char *abbreviation)
{
    const char *name = options_full_name(command);
    for (size_t i = 0; i < sizeof released / sizeof *released; i++)
        if (strcmp(released[i].command, name) == 0 &&
            options_has_word(released[i].abbreviations, abbreviation))
            return options_named(command, released[i].option);
    return NULL;
}
