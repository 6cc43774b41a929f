/* Finds the rows of a key, and refuses changes while they are not allowed. */
#include "ui/keys.h"

#include <assert.h>

#define MATCHES  8
#define HABIT_MS 10000

struct matches {
    const struct key *keys[MATCHES];
    const struct screen *owners[MATCHES];
    size_t count;
};

static void add_matches(const struct ui *ui, const struct screen *owner, int code, bool is_foreign,
                        struct matches *matches)
{
    for (const struct key *key = owner->keys; key && key->act; key++) {
        bool has_code = false;
        for (size_t i = 0; i < sizeof key->codes / sizeof *key->codes && key->codes[i]; i++)
            has_code |= key->codes[i] == code;
        if (!has_code || (is_foreign && !key->is_everywhere) || (key->applies && !key->applies(ui)))
            continue;
        assert(matches->count < MATCHES);
        matches->keys[matches->count] = key;
        matches->owners[matches->count++] = owner;
    }
}

static struct matches find_matches(const struct ui *ui, const struct screen *screen, int code)
{
    struct matches matches = {0};
    for (; screen; screen = screen->base)
        add_matches(ui, screen, code, false, &matches);
    for (const struct screen *const *other = ui->screens; *other; other++)
        add_matches(ui, *other, code, true, &matches);
    return matches;
}

const struct key *keys_find(const struct ui *ui, const struct screen *screen, int code)
{
    struct matches matches = find_matches(ui, screen, code);
    for (size_t i = 0; i < matches.count; i++) {
        if (matches.keys[i]->name)
            return matches.keys[i];
    }
    return NULL;
}

/* The user probably means the screen from which this one was opened. */
static unsigned report_elsewhere(const struct press *press)
{
    const struct ui *ui = press->ui;
    const struct layer *below = ui_layer(ui, ui_screen(ui))->below;
    const struct screen *owner = below && below->screen->place ? below->screen : ui->screens[0];
    for (const struct screen *const *next = ui->screens; owner; owner = *next++) {
        const struct key *key = keys_find(ui, owner, press->code);
        if (key && key->help && owner != ui_screen(ui) &&
            model_supports(press->model, owner->needs | key->needs))
            return press_reply(press, EVENT_INFO, "%s: only %s", key->word, owner->place);
    }
    return press_reply(press, EVENT_INFO, "this key has no meaning here; ? lists the keys");
}

static unsigned act(const struct press *press, const struct key *key)
{
    struct ui *ui = press->ui;
    const struct hive_system *sys = model_system(press->model);
    if (key->changes)
        ui->habit_until_ms = press->model->now_ms + HABIT_MS;
    if (!hive_system_has(sys, key->needs))
        return press_reply(press, EVENT_INFO, "%s: not available for %s", key->word, sys->title);
    if (!key->changes || (ui_is_now(ui) && !ui->rights.is_readonly))
        return key->act(press);
    const char *reason = "this is the past; press 0 to return to now";
    if (ui->rights.needs_permission)
        reason = "changes are off; start hivetop with --allow-changes";
    else if (ui->rights.is_readonly)
        reason = ui_is_replay(ui) ? "a recording cannot be changed" : "this dashboard is read-only";
    return press_reply(press, EVENT_WARNING, "%s: %s", key->word, reason);
}

unsigned keys_press(struct ui *ui, const struct model *model, int code)
{
    const struct screen *screen = ui_screen(ui);
    struct press press = {.ui = ui, .model = model, .state = ui_layer(ui, screen)->state, .code = code};
    ui->habit_until_ms = 0;
    unsigned reactions = screen->key ? screen->key(&press) : REACTION_NOT_MINE;
    struct matches matches = find_matches(ui, screen, code);
    for (size_t i = 0; i < matches.count && reactions == REACTION_NOT_MINE; i++) {
        const struct layer *owner = ui_layer(ui, matches.owners[i]);
        press.state = owner ? owner->state : NULL;
        press.argument = matches.keys[i]->argument;
        reactions = act(&press, matches.keys[i]);
    }
    if (reactions == REACTION_NOT_MINE)
        return report_elsewhere(&press);
    if (reactions & REACTION_BACK)
        ui_close(ui, screen);
    return reactions & ~(unsigned)REACTION_BACK;
}

int keys_distance(int code, int page)
{
    page = page > 1 ? page : 1;
    if (code == 'j' || code == KEYS_DOWN)
        return 1;
    if (code == 'k' || code == KEYS_UP)
        return -1;
    if (code == KEYS_PAGE_DOWN || code == KEYS_CONTROL_D || code == ' ')
        return page;
    if (code == KEYS_PAGE_UP || code == KEYS_CONTROL_U)
        return -page;
    if (code == 'G' || code == KEYS_END)
        return KEYS_FAR;
    return code == 'g' || code == KEYS_HOME ? -KEYS_FAR : 0;
}
