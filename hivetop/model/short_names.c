/* Names for narrow places. Machines of one cluster often differ only in a few characters. */
#include <stdio.h>
#include <string.h>

#include "model/model.h"

/* Returns true if the `bytes` at offset `at` of the node's name tell it from all other nodes. A suffix is
 * compared with the ends of the other names, a prefix with their starts, and a middle part with any place in
 * them. */
static bool is_unique(const struct model *model, const struct node *node, size_t at, size_t bytes)
{
    const char *part = node->name + at;
    for (size_t i = 0; i < model->node_count; i++) {
        const char *other = model->nodes[i]->name;
        size_t length = strlen(other);
        if (model->nodes[i] == node || length < bytes)
            continue;
        bool is_end = !part[bytes];
        if (memmem(is_end ? other + length - bytes : other, is_end || at == 0 ? bytes : length, part, bytes))
            return false;
    }
    return true;
}

void node_short_name(const struct model *model, const struct node *node, int width,
                     char text[HIVE_ADDRESS_BYTES])
{
    size_t length = strlen(node->name), kept = width > 1 ? (size_t)width - 1 : 0;
    memcpy(text, node->name, HIVE_ADDRESS_BYTES);
    if (length <= kept + 1)
        return;
    if (is_unique(model, node, length - kept, kept)) {
        text[0] = '~';
        memcpy(text + 1, node->name + length - kept, kept + 1);
        return;
    }
    text[kept] = '~';
    text[kept + 1] = '\0';
    if (is_unique(model, node, 0, kept))
        return;
    for (size_t at = 1; kept > 1 && at + kept <= length; at++) {
        if (is_unique(model, node, at, kept - 1)) {
            text[0] = '~';
            memcpy(text + 1, node->name + at, kept - 1);
            return;
        }
    }
    size_t place = 0;
    while (model->nodes[place] != node)
        place++;
    snprintf(text, HIVE_ADDRESS_BYTES, "%s%zu", kept ? "#" : "", place + 1);
}
