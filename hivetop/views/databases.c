/* The table shows the id and version of each member, and how full its database is. The members are in the
 * same order as in the panel above. */
#include "views/databases.h"

/* Formats a size in bytes. A size of 0 counts as unknown. */
static void write_size(int64_t bytes, char text[HIVE_USAGE_TEXT_BYTES])
{
    usage_format(USAGE_DATA, bytes ? (double)bytes : -1, text);
}

enum { NAME, ID, VERSION, SIZE, USED, QUOTA, FULL, SYNC, FIELDS };

static void fill_row(const struct node *node, char texts[FIELDS][HIVE_ADDRESS_BYTES])
{
    static const struct health_parts unknown;
    const struct health_parts *parts = node->condition == CONDITION_UP ? &node->report.parts : &unknown;
    snprintf(texts[ID], sizeof *texts, "%s", node->health.id[0] ? node->health.id : "-");
    snprintf(texts[VERSION], sizeof *texts, "%s", node->health.version[0] ? node->health.version : "-");
    write_size(parts->size_bytes, texts[SIZE]);
    write_size(parts->used_bytes, texts[USED]);
    write_size(parts->quota_bytes, texts[QUOTA]);
    if (parts->size_bytes && parts->quota_bytes)
        snprintf(texts[FULL], sizeof *texts, "%lld%%",
                 (long long)(100 * parts->size_bytes / parts->quota_bytes));
    else
        snprintf(texts[FULL], sizeof *texts, "-");
    usage_format(USAGE_SYNC, node_usage(node, USAGE_SYNC), texts[SYNC]);
}

void view_databases(const struct view *view, struct cells *cells, struct area area)
{
    static const char title[] = "DATABASES";
    const struct rows *rows = &view->rows[UI_PANEL_QUEENS];
    const int indent = 3, least = (int)strlen(title);
    const struct column columns[FIELDS + 1] = {
        [NAME] = {"", least, view_name_width(rows, least, area.columns), 0, false, SORT_COUNT, NULL},
        [ID] = {"ID", 16, 16, 7, false, SORT_COUNT, NULL},
        [VERSION] = {"VERSION", 7, 8, 5, false, SORT_COUNT, NULL},
        [SIZE] = {"SIZE", 5, 6, 2, true, SORT_COUNT, NULL},
        [USED] = {"IN USE", 6, 7, 3, true, SORT_COUNT, NULL},
        [QUOTA] = {"QUOTA", 5, 6, 6, true, SORT_COUNT, NULL},
        [FULL] = {"FULL", 4, 5, 1, true, SORT_COUNT, NULL},
        [SYNC] = {"SYNC", 5, 6, 4, true, SORT_COUNT, NULL},
    };
    struct place places[TABLE_COLUMNS];
    if (area.rows < 1)
        return;
    table_fit(columns, area.columns - indent, places);
    table_titles(cells, columns, places, area.column + indent, area.row, view->ui);
    view_heading(cells, area, &(struct heading){.title = title});
    /* If not all members fit, scroll so that the selected one is visible. */
    int first = 0, room = area.rows - 1;
    for (int i = room; i < rows->count; i++)
        if (rows->nodes[i] == view->selected)
            first = i + 1 - room;
    for (int row = 0; row < room && first + row < rows->count; row++) {
        const struct node *node = rows->nodes[first + row];
        char texts[FIELDS][HIVE_ADDRESS_BYTES];
        node_short_name(view->model, node, places[NAME].width, texts[NAME]);
        fill_row(node, texts);
        for (int i = 0; i < FIELDS; i++)
            if (places[i].width)
                table_put(cells, &columns[i], &places[i], area.column + indent, area.row + 1 + row,
                          view_is_stale(node) ? STYLE_DIM : STYLE_NORMAL, texts[i]);
    }
}
