/* "name = value" lines. Comments, unknown settings and the order of lines are kept. */
#include "ui/config.h"

#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assignments.h"
#include "base/nearest.h"
#include "base/parse.h"
#include "hive/buffer.h"
#include "hive/error.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "model/format.h"
#include "terminal/palette.h"
#include "ui/ui.h"

#define CONFIG_BYTES ((size_t)64 * 1024) /* a larger file is no configuration */
#define VALUE_BYTES  64

/* ---- settings ---- */

static bool read_theme(struct settings *settings, const char *value)
{
    int index = hive_parse_choice(value, palette_names);
    const char *name = index < 0 ? palette_find(value) : palette_names[index];
    if (name)
        snprintf(settings->theme, sizeof settings->theme, "%s", name);
    return name != NULL;
}

static void write_theme(const struct settings *settings, char value[VALUE_BYTES])
{
    snprintf(value, VALUE_BYTES, "%s", settings->theme[0] ? settings->theme : palette_names[0]);
}

static bool read_interval(struct settings *settings, const char *value)
{
    return interval_parse(value, &settings->interval_ms, NULL) == 0;
}

static void write_interval(const struct settings *settings, char value[VALUE_BYTES])
{
    snprintf(value, VALUE_BYTES, "%lldms", (long long)settings->interval_ms);
}

static bool read_sort(struct settings *settings, const char *value)
{
    /* The columns that only 0.3.0 had, and those that come nearest. */
    static const char *const old_names[] = {"vote", "age", "health", NULL};
    static const char *const new_names[] = {"term", "rtt", "state"};
    int old = hive_parse_choice(value, old_names);
    int index = hive_parse_choice(old < 0 ? value : new_names[old], sort_names);
    if (index >= 0)
        settings->sort = (enum sort_column)index;
    return index >= 0;
}

static void write_sort(const struct settings *settings, char value[VALUE_BYTES])
{
    snprintf(value, VALUE_BYTES, "%s", sort_names[settings->sort]);
}

#define FLAG(name, member)                                                                                   \
    static bool read_##name(struct settings *settings, const char *value)                                    \
    {                                                                                                        \
        return hive_parse_bool(value, &settings->member) == 0;                                               \
    }                                                                                                        \
    static void write_##name(const struct settings *settings, char value[VALUE_BYTES])                       \
    {                                                                                                        \
        snprintf(value, VALUE_BYTES, "%s", settings->member ? "on" : "off");                                 \
    }

FLAG(reverse, is_sort_reversed)
FLAG(details, has_details)
FLAG(mouse, has_mouse)
FLAG(ascii, is_ascii)

static const char *const on_or_off[] = {"on", "off", NULL};
static const char *const intervals[] = {"a time from 100ms to 60s", NULL};

/* clang-format off */
static const struct setting {
    const char *name;
    bool (*read)(struct settings *settings, const char *value);
    void (*write)(const struct settings *settings, char value[VALUE_BYTES]);
    const char *const *forms; /* for messages */
} table[] = {
    {"theme",    read_theme,    write_theme,    palette_names},
    {"interval", read_interval, write_interval, intervals},
    {"sort",     read_sort,     write_sort,     sort_names},
    {"reverse",  read_reverse,  write_reverse,  on_or_off},
    {"details",  read_details,  write_details,  on_or_off},
    {"mouse",    read_mouse,    write_mouse,    on_or_off},
    {"ascii",    read_ascii,    write_ascii,    on_or_off},
};
/* clang-format on */

#define SETTINGS (sizeof table / sizeof *table)

static const struct setting *find(const char *name)
{
    for (size_t i = 0; i < SETTINGS; i++) {
        if (strcasecmp(table[i].name, name) == 0)
            return &table[i];
    }
    return NULL;
}

/* ---- lines ---- */

static int refuse_name(const char *name, struct hive_error *error)
{
    struct hive_nearest nearest = {.typed = name};
    for (size_t i = 0; i < SETTINGS; i++)
        hive_nearest_consider(&nearest, table[i].name);
    return hive_error_set(error, -ENOENT,
                          nearest.name ? "unknown setting '%.40s': did you mean '%s'?"
                                       : "unknown setting '%.40s'",
                          name, nearest.name);
}

static int refuse_value(const struct setting *setting, const char *value, struct hive_error *error)
{
    struct hive_buffer forms = {0};
    for (size_t i = 0; setting->forms[i]; i++)
        hive_buffer_format(&forms, "%s%s",
                           !i                      ? ""
                           : setting->forms[i + 1] ? ", "
                                                   : " or ",
                           setting->forms[i]);
    hive_error_set(error, -EINVAL, "%s cannot be '%.40s': write %s", setting->name, value, forms.data);
    hive_buffer_finish(&forms);
    return -EINVAL;
}

/* Applies all valid lines, and reports the first wrong one. An unknown name may be of a newer version, so it
 * does not count as damage, and is reported only if there is none. */
static int take_lines(struct config *config, const char *text, struct hive_error *error)
{
    const char *slash = strrchr(config->path, '/'); /* the status line is short, so the path comes last */
    struct hive_lines lines = {.name = slash ? slash + 1 : config->path, .rest = text};
    struct hive_assignment line;
    struct hive_error cause;
    int result = 0;
    for (int code; (code = hive_assignments_next(&lines, &line, &cause));) {
        if (code > 0) {
            const struct setting *setting = find(line.name);
            if (setting && setting->read(&config->settings, line.value))
                continue;
            code = setting ? refuse_value(setting, line.value, &cause) : refuse_name(line.name, &cause);
            hive_lines_locate(&lines, code, &cause);
        }
        if (!result || (code == -EINVAL && !config->is_damaged))
            result = hive_error_set(error, -EINVAL, "%s (%.200s)", cause.message, config->path);
        config->is_damaged |= code == -EINVAL;
    }
    hive_lines_finish(&lines);
    return result;
}

/* ---- the file ---- */

static char *usual_path(void)
{
    const char *directory = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    if (directory && directory[0] == '/')
        return hive_format("%s/hive/hivetop.conf", directory);
    return home && home[0] == '/' ? hive_format("%s/.config/hive/hivetop.conf", home) : NULL;
}

int config_load(struct config *config, const char *path, struct hive_error *error)
{
    struct hive_buffer content = {0};
    config->path = path ? hive_strdup(path) : usual_path();
    int result = config->path ? hive_text_read(config->path, CONFIG_BYTES, &content, error) : -ENOENT;
    config->is_damaged = result && result != -ENOENT;
    if (!result)
        result = take_lines(config, content.data, error);
    hive_buffer_finish(&content);
    return result == -ENOENT ? 0 : result;
}

void config_finish(struct config *config)
{
    free(config->path);
    *config = (struct config){0};
}

static bool has_changed(const struct setting *setting, const struct settings *before,
                        const struct settings *now, char value[VALUE_BYTES])
{
    char old[VALUE_BYTES];
    setting->write(before, old);
    setting->write(now, value);
    return strcmp(old, value) != 0;
}

/* Appends the file to `out`, with changed settings in their lines or, if they have none, at the end. */
static void rewrite(const struct hive_buffer *content, const struct settings *before,
                    const struct settings *now, struct hive_buffer *out)
{
    bool is_written[SETTINGS] = {false};
    char text[VALUE_BYTES];
    const char *kept = content->size ? content->data : "";
    struct hive_lines lines = {.name = "", .rest = kept};
    struct hive_assignment line;
    for (int code; (code = hive_assignments_next(&lines, &line, NULL));) {
        const struct setting *setting = code > 0 ? find(line.name) : NULL;
        if (setting && has_changed(setting, before, now, text)) {
            hive_buffer_format(out, "%.*s%s%s", (int)(line.start - kept), kept, text,
                               *line.end == '#' ? " " : "");
            kept = line.end;
            is_written[setting - table] = true;
        }
    }
    hive_lines_finish(&lines);
    hive_buffer_append_text(out, kept);
    if (out->size && out->data[out->size - 1] != '\n')
        hive_buffer_append_text(out, "\n");
    for (size_t i = 0; i < SETTINGS; i++) {
        if (!is_written[i] && has_changed(&table[i], before, now, text))
            hive_buffer_format(out, "%s = %s\n", table[i].name, text);
    }
}

static int write_file(const char *path, const struct hive_buffer *content, struct hive_error *error)
{
    char *directory = hive_strdup(path), *slash = strrchr(directory, '/');
    int result = 0;
    if (slash && slash != directory) {
        *slash = '\0';
        if (access(directory, F_OK) != 0) /* an existing one may be shared, such as /tmp */
            result = hive_file_make_directories(directory, 0700, error);
    }
    if (!result)
        result = hive_file_write(path, content->data, content->size, 0600, error);
    free(directory);
    return result;
}

int config_save(struct config *config, const struct settings *settings, struct hive_error *error)
{
    struct hive_buffer content = {0}, changed = {0};
    struct stat status;
    if (!config->path || (stat(config->path, &status) == 0 && !S_ISREG(status.st_mode)))
        return 0; /* a device or pipe: reading it could block for ever */
    if (config->is_damaged)
        return hive_error_set(error, -EINVAL, "settings were not saved; correct or remove the file: %.200s",
                              config->path);
    int result = hive_text_read(config->path, CONFIG_BYTES, &content, error);
    if (result == 0 || result == -ENOENT) {
        rewrite(&content, &config->settings, settings, &changed);
        result = changed.size ? write_file(config->path, &changed, error) : 0;
    }
    if (!result)
        config->settings = *settings;
    hive_buffer_finish(&content);
    hive_buffer_finish(&changed);
    return result;
}
