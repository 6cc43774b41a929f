/* The stack of screens is a doubly linked list, because an overlay can close screens below itself. The main
 * screen is always at the bottom. */
#include "ui/screen.h"

#include "hive/memory.h"
#include "ui/ui.h"

struct layer *ui_open(struct ui *ui, const struct screen *screen)
{
    ui_close(ui, screen);
    struct layer *layer = hive_calloc(1, sizeof *layer);
    layer->screen = screen;
    layer->state = hive_calloc(1, screen->state_bytes + 1);
    layer->is_unseen = screen->answers != NULL;
    layer->below = ui->top;
    if (ui->top)
        ui->top->above = layer;
    ui->top = layer;
    return layer;
}

void ui_close(struct ui *ui, const struct screen *screen)
{
    struct layer *layer = ui_layer(ui, screen);
    if (!layer)
        return;
    if (layer->above)
        layer->above->below = layer->below;
    else
        ui->top = layer->below;
    if (layer->below)
        layer->below->above = layer->above;
    if (screen->finish)
        screen->finish(layer->state);
    free(layer->state);
    free(layer);
    if (screen->close)
        screen->close(ui);
}

void ui_close_showing(struct ui *ui, unsigned content)
{
    const struct layer *layer = ui->top;
    while (layer && !(layer->screen->shows & content))
        layer = layer->below;
    if (layer)
        ui_close(ui, layer->screen);
}

void ui_toggle(struct ui *ui, const struct screen *screen)
{
    if (ui_screen(ui) == screen) {
        ui_close(ui, screen);
        return;
    }
    if (!ui_layer(ui, screen))
        ui_open(ui, screen);
    while (ui_screen(ui) != screen)
        ui_close(ui, ui_screen(ui));
}

struct layer *ui_layer(const struct ui *ui, const struct screen *screen)
{
    struct layer *layer = ui->top;
    while (layer && layer->screen != screen)
        layer = layer->below;
    return layer;
}

const struct screen *ui_screen(const struct ui *ui)
{
    const struct layer *layer = ui->top;
    while (layer->screen->kind != SCREEN_FULL)
        layer = layer->below;
    return layer->screen;
}

bool ui_shows(const struct ui *ui, unsigned content)
{
    return ui_screen(ui)->shows & content;
}
