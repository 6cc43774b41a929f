/* The table of all keys, from which the help, the palette, the last line of the screen and the manual are
 * made. Pure. */
#ifndef UI_KEYS_H
#define UI_KEYS_H

#include <stdbool.h>

#include "hive/buffer.h"
#include "terminal/keyboard.h"
#include "ui/ui.h"

/* The sections of the help, in order. Many keys of the last three belong to their screens; the table only
 * explains those. */
enum key_group {
    KEYS_CHANGE,
    KEYS_LOOK,
    KEYS_TIME,
    KEYS_MOVE,
    KEYS_PROGRAM,
    KEYS_MESSAGES,
    KEYS_TASKS,
    KEYS_STORE,
    KEYS_GROUPS
};

struct key {
    /* All codes with this meaning; 0 ends them early. */
    int codes[4];
    /* As shown to the user: "j Down". */
    const char *name;
    /* What the key does: in a word or two, and in one line. */
    const char *word;
    const char *help;
    enum key_group group;
    /* It changes the cluster. Such keys are never lower-case letters. */
    bool changes;
    /* It works on every screen, not only on its own: the main one, unless its section names another. */
    bool is_everywhere;
    /* NULL: handled by its screen. */
    unsigned (*act)(struct ui *ui, const struct model *model, int argument);
    int argument;
    /* The features of the system, beside those that its screen needs. */
    unsigned needs;
};

/* Ends with a zeroed entry. */
extern const struct key keys_table[];

/* The entry of this key for that screen, else for another one; or NULL. */
const struct key *keys_find(enum ui_screen screen, int code);

/* The system has what the key needs. NULL: the default. */
bool keys_is_offered(const struct hive_system *sys, const struct key *key);

/* The key works on the screen that is open. */
bool keys_is_valid(const struct ui *ui, const struct key *key);

/* Does what the key does, unless it changes the cluster and that is not allowed now. Returns reactions. */
unsigned keys_press(struct ui *ui, const struct model *model, int code);

#define KEYS_HELP_LINES 160 /* more than there are */

/* What the key does instead while a recording is played; NULL: the same as always, or none is played. */
const char *keys_replay_help(const struct ui *ui, const struct key *key);

struct help_line {
    /* NULL: a heading, a line of the legend, or an empty line. */
    const struct key *key;
    const char *text;
    bool is_heading;
};

/* The lines of the help, or those that match `ui->help_find`: first the keys of the screen that is open, then
 * the signs, then the other keys. Other screens than the main one have only the keys that work there, and no
 * signs. Returns their number. */
int keys_help(const struct ui *ui, struct help_line lines[KEYS_HELP_LINES]);

/* Appends the keys as paragraphs of the manual page. */
void keys_append_manual(struct hive_buffer *text);

#endif
