/* The use of resources, as columns of the nodes and as graphs in the details. */
#ifndef VIEWS_USAGE_H
#define VIEWS_USAGE_H

#include "views/view.h"

void view_fill_cpu(const struct view *view, const struct node *node, int width, struct field *field);
void view_fill_memory(const struct view *view, const struct node *node, int width, struct field *field);
void view_fill_data(const struct view *view, const struct node *node, int width, struct field *field);
void view_fill_sync(const struct view *view, const struct node *node, int width, struct field *field);

/* Before table_fit: leaves out the figures that no node of the panel reports, and keeps the column that the
 * rows are sorted by. */
void view_choose_columns(const struct view *view, enum ui_panel panel, struct column *columns);

/* Draws a line for each known figure, as view_paragraph does. */
int view_usage(struct cells *cells, struct area area, int row, int label_columns, enum style style,
               const struct usage_history *history);

#endif
