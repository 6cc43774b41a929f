/* Fuzzes the tree of a YAML file: each text gives a tree, or an error with its place. */
#include <stdlib.h>
#include <string.h>

#include "cli/applications/yaml_tree.h"
#include "hive/memory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct hive_error error = {{0}};
    char *text = hive_memdup(data, size);
    cJSON *tree = yaml_tree_parse("f", text, &error);
    if (tree ? yaml_tree_line(tree) < 1 : strncmp(error.message, "f:", 2) != 0)
        abort();
    cJSON_Delete(tree);
    free(text);
    return 0;
}
