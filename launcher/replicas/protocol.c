/* Only what is needed to deliver a message is checked: between replicas, everything else is their own. */
#include "replicas/protocol.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/json.h"
#include "hive/memory.h"

#define DIGITS "0123456789"

static const char *text_of(const cJSON *object, const char *name)
{
    const char *text = cJSON_GetStringValue(hive_json_find(object, name));
    return text ? text : "";
}

/* Every language reads such a number exactly, and writes it in the same way. */
static bool is_number(const char *text)
{
    size_t digits = strspn(text, DIGITS);
    return digits > 0 && digits <= 15 && !text[digits] && (*text != '0' || digits == 1);
}

static void append_field(struct hive_buffer *json, const char *name, const char *text, bool has_numbers)
{
    if (!text)
        return;
    hive_buffer_format(json, ",\"%s\":", name);
    if (has_numbers && is_number(text))
        hive_buffer_append_text(json, text);
    else
        hive_json_append_string(json, text, strlen(text));
}

/* ---- JSON over UDP ---- */

/* Some programs expect decimal ids from 0000. So that r1 is 0001 nevertheless, the last one is 0000. */
static void udp_id(int number, int count, bool is_client, char id[REPLICA_ID_BYTES])
{
    snprintf(id, REPLICA_ID_BYTES, "%d%03d", is_client, (number + 1) % count);
}

static void udp_request(int replica, int count, const struct replica_request *request,
                        struct hive_buffer *json)
{
    int id = (replica + 1) % count;
    hive_buffer_format(json,
                       "{\"src\":\"1%03d\",\"dst\":\"0%03d\",\"leader\":\"0%03d\",\"type\":\"%s\","
                       "\"MID\":\"%" PRId64 "\"",
                       id, id, id, request->value ? "put" : "get", request->id);
    append_field(json, "key", request->key, false);
    append_field(json, "value", request->value, false);
    hive_buffer_append_text(json, "}");
}

static int udp_reply(struct packet *packet, struct hive_error *error)
{
    const char *id = text_of(packet->body, "MID");
    if (!is_number(id))
        return hive_error_set(error, -EINVAL, "a reply must have the \"MID\" of its request");
    packet->reply.id = strtoll(id, NULL, 10);
    if (strcmp(packet->type, "redirect") == 0)
        packet->reply.outcome = REPLICA_REDIRECT;
    else if (strcmp(packet->type, "fail") == 0)
        packet->reply.outcome = REPLICA_FAILED;
    else if (strcmp(packet->type, "ok") != 0)
        return hive_error_set(error, -EINVAL, "the type of a reply must be ok, redirect or fail");
    return 0;
}

/* ---- Maelstrom's lin-kv ---- */

static void maelstrom_id(int number, int count, bool is_client, char id[REPLICA_ID_BYTES])
{
    (void)count;
    snprintf(id, REPLICA_ID_BYTES, "%c%d", is_client ? 'c' : 'n', number + 1);
}

static void maelstrom_start(int replica, int count, struct hive_buffer *json)
{
    hive_buffer_format(json,
                       "{\"id\":0,\"src\":\"c0\",\"dest\":\"n%d\",\"body\":{\"type\":\"init\",\"msg_id\":1,"
                       "\"node_id\":\"n%d\",\"node_ids\":[",
                       replica + 1, replica + 1);
    for (int i = 0; i < count; i++)
        hive_buffer_format(json, "%s\"n%d\"", i ? "," : "", i + 1);
    hive_buffer_append_text(json, "]}}");
}

static void maelstrom_request(int replica, int count, const struct replica_request *request,
                              struct hive_buffer *json)
{
    (void)count;
    hive_buffer_format(json,
                       "{\"id\":%" PRId64 ",\"src\":\"c%d\",\"dest\":\"n%d\",\"body\":{\"type\":\"%s\","
                       "\"msg_id\":%" PRId64,
                       request->id, replica + 1, replica + 1, request->value ? "write" : "read", request->id);
    append_field(json, "key", request->key, true);
    append_field(json, "value", request->value, true);
    hive_buffer_append_text(json, "}}");
}

static enum replica_outcome maelstrom_error(int64_t code)
{
    enum { KEY_DOES_NOT_EXIST = 20 };
    static const int definite[] = {1, 10, 11, 12, 14, 21, 22, 30};
    for (size_t i = 0; i < sizeof definite / sizeof *definite; i++)
        if (code == definite[i])
            return REPLICA_REFUSED;
    return code == KEY_DOES_NOT_EXIST ? REPLICA_MISSING : REPLICA_FAILED;
}

static int maelstrom_reply(struct packet *packet, struct hive_error *error)
{
    int64_t code = 0;
    if (hive_json_int(packet->body, "in_reply_to", 0, INT32_MAX, &packet->reply.id, NULL))
        return hive_error_set(error, -EINVAL, "\"in_reply_to\" must be the \"msg_id\" of the request");
    hive_json_int(packet->body, "code", 0, INT32_MAX, &code, NULL);
    if (strcmp(packet->type, "error") == 0)
        packet->reply.outcome = maelstrom_error(code);
    else if (strcmp(packet->type, "read_ok") != 0 && strcmp(packet->type, "write_ok") != 0)
        return hive_error_set(error, -EINVAL, "the type of a reply must be read_ok, write_ok or error");
    return 0;
}

/* ---- both ---- */

const struct protocol *protocol_find(const char *name)
{
    static const struct protocol protocols[] = {
        {"udp", false, "hello", "dst", udp_id, NULL, udp_request, udp_reply},
        {"maelstrom", true, "init_ok", "dest", maelstrom_id, maelstrom_start, maelstrom_request,
         maelstrom_reply},
    };
    for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++)
        if (strcmp(protocols[i].name, name) == 0)
            return &protocols[i];
    return NULL;
}

static int number_of(const struct protocol *protocol, int count, const char *text, bool is_client)
{
    char id[REPLICA_ID_BYTES];
    for (int number = 0; number < count; number++) {
        protocol->write_id(number, count, is_client, id);
        if (strcmp(id, text) == 0)
            return number;
    }
    return REPLICA_NONE;
}

static int read_destination(const struct protocol *protocol, int count, struct packet *packet,
                            struct hive_error *error)
{
    const char *to = text_of(packet->document, protocol->destination);
    packet->kind = !protocol->is_piped && strcmp(to, "FFFF") == 0 ? PACKET_BROADCAST : PACKET_PEER;
    packet->to = number_of(protocol, count, to, false);
    if (packet->kind == PACKET_BROADCAST || packet->to != REPLICA_NONE)
        return 0;
    packet->kind = PACKET_REPLY;
    packet->to = number_of(protocol, count, to, true);
    if (packet->to == REPLICA_NONE)
        return hive_error_set(error, -EINVAL, "\"%s\" must be the id of a replica or a client",
                              protocol->destination);
    const cJSON *value = hive_json_find(packet->body, "value");
    if (value)
        packet->reply.value =
            cJSON_IsString(value) ? hive_strdup(value->valuestring) : cJSON_PrintUnformatted(value);
    return protocol->read_reply(packet, error);
}

/* More lenient than hive_json_parse_object: a replica may send "\u0000" to another one. */
static cJSON *parse_object(const char *data, size_t bytes)
{
    char *text = hive_memdup(data, bytes);
    cJSON *json = strlen(text) == bytes ? cJSON_ParseWithOpts(text, NULL, true) : NULL;
    free(text);
    if (cJSON_IsObject(json))
        return json;
    cJSON_Delete(json);
    return NULL;
}

int packet_parse(const struct protocol *protocol, int count, const char *data, size_t bytes,
                 struct packet *packet, struct hive_error *error)
{
    *packet = (struct packet){.document = parse_object(data, bytes)};
    if (!packet->document)
        return hive_error_set(error, -EINVAL, "not a JSON object%s",
                              protocol->is_piped ? " (print other text to standard error)" : "");
    packet->body = protocol->is_piped ? hive_json_find(packet->document, "body") : packet->document;
    if (!cJSON_IsObject(packet->body))
        return hive_error_set(error, -EINVAL, "\"body\" must be an object");
    packet->type = text_of(packet->body, "type");
    packet->has_leader = hive_json_has(packet->body, "leader");
    packet->reply.leader = number_of(protocol, count, text_of(packet->body, "leader"), false);
    if (strcmp(packet->type, protocol->hello) == 0)
        packet->kind = PACKET_HELLO;
    else if (strcmp(packet->type, "hive_status") == 0)
        packet->kind = PACKET_STATUS;
    else
        return read_destination(protocol, count, packet, error);
    return 0;
}

void packet_finish(struct packet *packet)
{
    cJSON_Delete(packet->document);
    free(packet->reply.value);
}

void packet_describe(const struct packet *packet, struct hive_buffer *text)
{
    const cJSON *field;
    hive_buffer_append_text(text, packet->type);
    cJSON_ArrayForEach(field, packet->body) {
        const char *name = field->string, *word = cJSON_GetStringValue(field);
        if (word == packet->type || strcmp(name, "src") == 0 || strcmp(name, "dst") == 0)
            continue;
        char *json = word && *word && !strpbrk(word, " \n") ? NULL : cJSON_PrintUnformatted(field);
        hive_buffer_format(text, " %s=%s", name, json ? json : word);
        free(json);
    }
}
