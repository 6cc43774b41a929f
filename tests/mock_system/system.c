/* A system that launcher and hivetop know nothing else about. Its members are the script `mock`. */
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "systems/hive/operate.h"
#include "systems/systems.h"

static void command(const struct hive_launch *launch, struct words *words)
{
    words_copy(words, launch->program, launch->node->address);
    for (size_t i = 0; i < launch->cluster->node_count; i++)
        words_copy(words, launch->cluster->nodes[i].address);
}

static void health(struct hive_session *session, const char *address, int64_t timeout_ms,
                   hive_http_done *done, void *context)
{
    char *url = hive_format("http://%s/mock", address);
    const struct hive_http_request request = {.method = "GET", .url = url, .timeout_ms = timeout_ms};
    hive_http_client_start(session->client, &request, done, context);
    free(url);
}

static bool recognize(const struct hive_http_response *response)
{
    return response->status == 200;
}

static const char *credentials(const char *setting)
{
    return strcmp(setting, "ENDPOINTS") == 0 ? getenv("MOCK_ENDPOINTS") : NULL;
}

const struct hive_system system_mock = {
    .name = "mock",
    .title = "Mock",
    .member = "peer",
    .letter = 'p',
    .features = SYSTEM_EXACT_ROLES,
    .package = "mock",
    .command = command,
    .health = health,
    .recognize = recognize,
    .credentials = credentials,
    .operate = hive_operate,
};
