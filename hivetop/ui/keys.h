/* The rows of keys. They handle the keys, and footer, help, palette and manual are made from them. A key is
 * offered to the rows of the screen, then to those of its base, then to those that work everywhere. Pure. */
#ifndef UI_KEYS_H
#define UI_KEYS_H

#include "terminal/keyboard.h"
#include "ui/ui.h"

#define KEYS_F(number) (KEYS_F1 + (number)-1)
#define KEYS_FAR       (INT32_MAX / 2) /* the distance to the end of any list */

/* The sections of the help, in order. Each screen has a section for its own keys. */
enum key_group {
    KEYS_OWN,
    KEYS_CHANGE,
    KEYS_LOOK,
    KEYS_FIND,
    KEYS_TIME,
    KEYS_MOVE,
    KEYS_PROGRAM,
    KEYS_GROUPS
};

/* A row; one without `act` ends the table. */
struct key {
    /* All codes with this meaning; 0 ends them early. */
    int codes[4];
    /* As shown to the user: "j Down". NULL: the row only adds a case to a later one, which describes it. */
    const char *name;
    /* What the key does: in a word or two, and in one line. Without `help`, the row is not listed. */
    const char *word, *help;
    enum key_group group;
    /* It changes the cluster. Such keys are never lower-case letters. */
    bool changes;
    bool is_everywhere;
    unsigned (*act)(const struct press *press);
    int argument;
    /* The features of the system, beside those that its screen needs. */
    unsigned needs;
    /* The row exists only while this is true; NULL: always. */
    bool (*applies)(const struct ui *ui);
};

/* The section, whether the key changes the cluster, and whether it works on every screen. */
#define KEY_OWN        .group = KEYS_OWN, false, false
#define KEY_OWN_CHANGE .group = KEYS_OWN, true, false
#define KEY_OPENS      .group = KEYS_LOOK, false, true

/* A key of the footer, in order of importance; one without `code` ends the list. */
struct shown_key {
    int code;
    /* NULL: always. */
    bool (*is_shown)(const struct ui *ui);
    /* Instead of those in its row; NULL: these. */
    const char *name, *word;
};

/* The row that describes what the key does on that screen, or NULL. */
const struct key *keys_find(const struct ui *ui, const struct screen *screen, int code);

/* Does what the key does on the topmost full screen, or reports why not. Returns reactions. */
unsigned keys_press(struct ui *ui, const struct model *model, int code);

/* The rows by which the key moves in a list with pages of that many rows; 0: it does not move. */
int keys_distance(int code, int page);

#endif
