/* The requests of the key S. */
#include "model/submission.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "hive/encoding.h"
#include "hive/json.h"

/* The example prints how long it has run. After a move, the count begins again in another process. */
#define EXAMPLE_MARK "has run for $s s"
#define EXAMPLE_SCRIPT                                                                                       \
    "s=0; while :; do echo \"$(date +%T) process $$ " EXAMPLE_MARK " on $(uname -n)\"; "                     \
    "sleep 2; s=$((s + 2)); done"

/* The characters that join several commands, so that the first word does not say what runs. */
#define JOINING ";|&"

int example_replicas(const struct model *model, const struct node *leader)
{
    int count = 0;
    for (size_t i = 0; i < leader->health.drone_count; i++) {
        const struct hive_drone_health *drone = &leader->health.drones[i];
        const struct node *node = model_node(model, drone->address);
        bool refuses_programs = node && node->has_health && !node->health.allows_exec;
        count += !drone->is_draining && !refuses_programs;
    }
    return MIN(count, HIVE_REPLICAS);
}

/* Appends the member "exec" for a shell that runs `script`, without its closing brace. */
static void append_shell(struct hive_buffer *body, const char *script)
{
    hive_buffer_append_text(body, "\"exec\":{\"argv\":[\"sh\",\"-c\",");
    hive_json_append_string(body, script, strlen(script));
    hive_buffer_append_text(body, "]");
}

/* With start-first, the service spreads out by itself once a lost drone has returned. */
void example_request(int replicas, struct hive_buffer *body)
{
    hive_buffer_format(body, "{\"name\":\"%s\",\"replicas\":%d,", EXAMPLE_NAME, replicas);
    append_shell(body, EXAMPLE_SCRIPT);
    hive_buffer_append_text(body, ",\"order\":\"start-first\"}}");
}

bool example_has_task(const struct task *task)
{
    return strcmp(task->name, EXAMPLE_NAME) == 0 && strstr(task->text, EXAMPLE_MARK);
}

void command_request(const char *command, char name[HIVE_NAME_BYTES], struct hive_buffer *body)
{
    const char *word = command + strspn(command, " ");
    size_t end = strcspn(word, " "), start = end;
    while (start > 0 && word[start - 1] != '/')
        start--;
    snprintf(name, HIVE_NAME_BYTES, "%.*s", (int)(end - start), word + start);
    bool is_assignment = memchr(word, '=', end) != NULL;
    if (strpbrk(command, JOINING) || is_assignment || !hive_is_name(name))
        snprintf(name, HIVE_NAME_BYTES, "sh");
    hive_buffer_format(body, "{\"name\":\"%s\",", name);
    append_shell(body, command);
    hive_buffer_append_text(body, "}}");
}
