/* The configuration file: settings that the user changed in the dashboard. One thread. */
#ifndef HIVETOP_CONFIG_H
#define HIVETOP_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "hive/error.h"
#include "ui/ui.h"

struct settings {
    char theme[UI_THEME_BYTES];
    int64_t interval_ms;
    enum sort_column sort;
    bool is_sort_reversed;
    bool has_details;
    bool has_mouse;
    bool is_ascii;
};

struct config {
    /* Owned; NULL: nothing is saved. */
    char *path;
    /* The file has an error, and is not changed until the user has corrected it. */
    bool is_damaged;
    struct settings settings;
};

/* Reads the file at `path`, or the default one (NULL), over the present settings. A missing file is no
 * error. -EINVAL and a message with the line if one is wrong or unknown; all others are used. */
int config_load(struct config *config, const char *path, struct hive_error *error);
void config_finish(struct config *config);

/* Writes the settings that have changed, and replaces the file atomically. 0, or a negative errno and a
 * message. */
int config_save(struct config *config, const struct settings *settings, struct hive_error *error);

#endif
