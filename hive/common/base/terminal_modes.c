/* Two tables give each flag and key its name in JSON and its number on this machine. */
#include "base/terminal_modes.h"

static const struct mode {
    const char *name;
    unsigned number;
} flags[] = {{"iutf8", IUTF8}, {"ixon", IXON}, {"ixany", IXANY}, {0}},
  keys[] = {{"erase", VERASE}, {"werase", VWERASE}, {"kill", VKILL},     {"eof", VEOF},
            {"intr", VINTR},   {"quit", VQUIT},     {"susp", VSUSP},     {"start", VSTART},
            {"stop", VSTOP},   {"lnext", VLNEXT},   {"rprnt", VREPRINT}, {0}};

cJSON *terminal_modes_describe(const struct termios *modes)
{
    cJSON *json = cJSON_CreateObject();
    for (const struct mode *flag = flags; flag->name; flag++)
        cJSON_AddBoolToObject(json, flag->name, (modes->c_iflag & flag->number) != 0);
    for (const struct mode *key = keys; key->name; key++)
        cJSON_AddNumberToObject(json, key->name, modes->c_cc[key->number]);
    return json;
}

void terminal_modes_apply(int terminal, const cJSON *json)
{
    struct termios modes;
    bool is_set;
    int64_t code;
    if (tcgetattr(terminal, &modes) < 0)
        return;
    for (const struct mode *flag = flags; flag->name; flag++)
        if (hive_json_bool(json, flag->name, &is_set, NULL) == 0)
            modes.c_iflag = is_set ? modes.c_iflag | flag->number : modes.c_iflag & ~flag->number;
    for (const struct mode *key = keys; key->name; key++)
        if (hive_json_int(json, key->name, 0, UINT8_MAX, &code, NULL) == 0)
            modes.c_cc[key->number] = (cc_t)code;
    tcsetattr(terminal, TCSANOW, &modes);
}
