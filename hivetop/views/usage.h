/* Shows the use of resources, as columns in the tables of nodes and as graphs in the details. */
#ifndef VIEWS_USAGE_H
#define VIEWS_USAGE_H

#include "views/view.h"

/* Fills the field with the figure of the node's use of resources that the field's column shows. */
void view_fill_usage(const struct view *view, const struct node *node, struct field *field);

/* Hides the columns whose figures no node of the panel reports, and the optional columns in which no node has
 * an unusual value. The column by which the rows are sorted gets priority. Call this before table_fit. */
void view_choose_columns(const struct view *view, enum ui_panel panel, struct column *columns);

/* Draws a line for each figure that `history` has, with its label, its value and a graph, starting at `row`
 * of the area. Rows outside the area are only counted. Returns the row after the last line. */
int view_usage(struct cells *cells, struct area area, int row, int label_columns, enum style style,
               const struct usage_history *history);

#endif
