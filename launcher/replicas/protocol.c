/* Only what is needed to deliver a message is checked. The other fields of messages between replicas are up
 * to the program. */
#include "replicas/protocol.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "hive/json.h"
#include "hive/memory.h"

#define DIGITS           "0123456789"
#define UDP_FIRST_CLIENT 1000

/* Returns true if `text` is a decimal number of up to 15 digits without leading zeros. Every language reads
 * such a number exactly, and writes it in the same way. */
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

/* ---- ids ---- */

static int id_number(const struct protocol *protocol, int replica, int count)
{
    return protocol->first_id ? replica + 1 : (replica + 1) % count;
}

void protocol_write_id(const struct protocol *protocol, int replica, int count, char id[REPLICA_ID_BYTES])
{
    snprintf(id, REPLICA_ID_BYTES, protocol->is_piped ? "n%d" : "%04d", id_number(protocol, replica, count));
}

/* Returns how far the id of the request's client is from that of its replica's first client. Client ids are
 * assigned to the `count` replicas in turn. */
static int client_offset(const struct replica_request *request, int count)
{
    return request->client % (REPLICA_CLIENTS / count) * count;
}

static int replica_of(const struct protocol *protocol, int count, const char *text)
{
    char id[REPLICA_ID_BYTES];
    for (int replica = 0; replica < count; replica++) {
        protocol_write_id(protocol, replica, count, id);
        if (strcmp(id, text) == 0)
            return replica;
    }
    return REPLICA_NONE;
}

/* Returns the replica to which the client with the id `text` belongs, or REPLICA_NONE if it is no client's
 * id. Sets `*number` to the client's number among the clients of that replica. */
static int replica_of_client(const struct protocol *protocol, int count, const char *text, int *number)
{
    if (protocol->is_piped && *text != 'c')
        return REPLICA_NONE;
    const char *digits = text + protocol->is_piped;
    int64_t first = protocol->is_piped ? 1 : UDP_FIRST_CLIENT;
    int64_t client = is_number(digits) ? strtoll(digits, NULL, 10) - first : -1;
    if (client < 0 || client >= REPLICA_CLIENTS)
        return REPLICA_NONE;
    *number = (int)client / count;
    return (int)(protocol->is_piped ? client : client + count - 1) % count;
}

/* ---- JSON over UDP ---- */

static void udp_request(const struct protocol *protocol, int replica, int count,
                        const struct replica_request *request, struct hive_buffer *json)
{
    int id = id_number(protocol, replica, count);
    hive_buffer_format(json,
                       "{\"src\":\"%d\",\"dst\":\"%04d\",\"leader\":\"%04d\",\"type\":\"%s\","
                       "\"MID\":\"%" PRId64 "\"",
                       UDP_FIRST_CLIENT + client_offset(request, count) + id, id, id,
                       request->value ? "put" : "get", request->id);
    append_field(json, "key", request->key, false);
    append_field(json, "value", request->value, false);
    hive_buffer_append_text(json, "}");
}

static int udp_reply(struct packet *packet, struct hive_error *error)
{
    const char *id = json_text(packet->body, "MID");
    const cJSON *similar = cJSON_GetObjectItem(packet->body, "MID"); /* ignores upper and lower case */
    if (!*id && similar && strcmp(similar->string, "MID") != 0)
        return hive_error_set(error, -EINVAL, "a reply has \"%s\" instead of \"MID\"", similar->string);
    if (!is_number(id))
        return hive_error_set(error, -EINVAL, "a reply must have the \"MID\" of its request, as a string");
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

static void maelstrom_start(const struct protocol *protocol, int replica, int count, struct hive_buffer *json)
{
    int id = id_number(protocol, replica, count);
    hive_buffer_format(json,
                       "{\"id\":0,\"src\":\"c0\",\"dest\":\"n%d\",\"body\":{\"type\":\"init\",\"msg_id\":1,"
                       "\"node_id\":\"n%d\",\"node_ids\":[",
                       id, id);
    for (int i = 0; i < count; i++)
        hive_buffer_format(json, "%s\"n%d\"", i ? "," : "", protocol->first_id + i);
    hive_buffer_append_text(json, "]}}");
}

static void maelstrom_request(const struct protocol *protocol, int replica, int count,
                              const struct replica_request *request, struct hive_buffer *json)
{
    const char *type = request->value ? "write" : "read";
    hive_buffer_format(json,
                       "{\"id\":%" PRId64 ",\"src\":\"c%d\",\"dest\":\"n%d\",\"body\":{\"type\":\"%s\","
                       "\"msg_id\":%" PRId64,
                       request->id, client_offset(request, count) + replica + 1,
                       id_number(protocol, replica, count), request->expected ? "cas" : type, request->id);
    append_field(json, "key", request->key, true);
    append_field(json, "from", request->expected, true);
    append_field(json, request->expected ? "to" : "value", request->value, true);
    hive_buffer_append_text(json, "}}");
}

static enum replica_outcome maelstrom_error(int64_t code)
{
    static const struct {
        int code;
        enum replica_outcome outcome;
    } definite[] = {{1, REPLICA_REFUSED},  {10, REPLICA_UNSUPPORTED}, {11, REPLICA_REFUSED},
                    {12, REPLICA_REFUSED}, {14, REPLICA_REFUSED},     {20, REPLICA_MISSING},
                    {21, REPLICA_REFUSED}, {22, REPLICA_MISMATCH},    {30, REPLICA_REFUSED}};
    for (size_t i = 0; i < sizeof definite / sizeof *definite; i++)
        if (code == definite[i].code)
            return definite[i].outcome;
    return REPLICA_FAILED;
}

static int maelstrom_reply(struct packet *packet, struct hive_error *error)
{
    int64_t code = 0;
    if (hive_json_int(packet->body, "in_reply_to", 0, INT32_MAX, &packet->reply.id, NULL))
        return hive_error_set(error, -EINVAL, "\"in_reply_to\" must be the \"msg_id\" of the request");
    hive_json_int(packet->body, "code", 0, INT32_MAX, &code, NULL);
    if (strcmp(packet->type, "error") == 0)
        packet->reply.outcome = maelstrom_error(code);
    else if (strcmp(packet->type, "read_ok") != 0 && strcmp(packet->type, "write_ok") != 0 &&
             strcmp(packet->type, "cas_ok") != 0)
        return hive_error_set(error, -EINVAL,
                              "the type of a reply must be read_ok, write_ok, cas_ok or error");
    return 0;
}

/* ---- both ---- */

#define MAELSTROM                                                                                            \
    .name = "maelstrom", .is_piped = true, .has_cas = true, .has_client_ids = true, .hello = "init_ok",      \
    .destination = "dest", .get_ok = "read_ok", .put_ok = "write_ok", .cas_ok = "cas_ok",                    \
    .write_start = maelstrom_start, .write_request = maelstrom_request, .read_reply = maelstrom_reply

const struct protocol *protocol_find(const char *name)
{
    static const struct {
        const char *name;
        struct protocol protocol;
    } rows[] = {
        {"udp",
         {.name = "udp",
          .hello = "hello",
          .destination = "dst",
          .get_ok = "ok",
          .put_ok = "ok",
          .write_request = udp_request,
          .read_reply = udp_reply}},
        {"maelstrom", {MAELSTROM, .first_id = 1}},
        {PROTOCOL_FROM_N0, {MAELSTROM}},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].name, name) == 0)
            return &rows[i].protocol;
    return NULL;
}

static int read_destination(const struct protocol *protocol, int count, struct packet *packet,
                            struct hive_error *error)
{
    const char *to = json_text(packet->document, protocol->destination);
    packet->kind = !protocol->is_piped && strcmp(to, "FFFF") == 0 ? PACKET_BROADCAST : PACKET_PEER;
    packet->to = replica_of(protocol, count, to);
    if (packet->kind == PACKET_BROADCAST || packet->to != REPLICA_NONE)
        return 0;
    packet->kind = PACKET_REPLY;
    packet->to = packet->reply.client_of = replica_of_client(protocol, count, to, &packet->reply.client);
    if (protocol->first_id && strcmp(to, "n0") == 0)
        return hive_error_set(error, -EINVAL, "there is no n0 without --first-id 0");
    if (packet->to == REPLICA_NONE)
        return hive_error_set(error, -EINVAL, "\"%s\" must be the id of a replica or a client",
                              protocol->destination);
    const cJSON *value = hive_json_find(packet->body, "value");
    if (value)
        packet->reply.value =
            cJSON_IsString(value) ? hive_strdup(value->valuestring) : cJSON_PrintUnformatted(value);
    packet->reply.is_value_typed = protocol->is_piped ? cJSON_IsNumber(value) : cJSON_IsString(value);
    packet->reply.type = packet->type;
    return protocol->read_reply(packet, error);
}

/* Parses `data` as a JSON object, or returns NULL. It is more lenient than hive_json_parse_object, because a
 * replica may send "\u0000" to another one. */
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
    *packet = (struct packet){.document = parse_object(data, bytes), .reply = {.data = data, .bytes = bytes}};
    if (!packet->document)
        return hive_error_set(error, -EINVAL, "not a JSON object%s",
                              protocol->is_piped ? " (print other text to standard error)" : "");
    packet->body = protocol->is_piped ? hive_json_find(packet->document, "body") : packet->document;
    if (!cJSON_IsObject(packet->body))
        return hive_error_set(error, -EINVAL, "\"body\" must be an object");
    packet->type = json_text(packet->body, "type");
    packet->reply.leader = replica_of(protocol, count, json_text(packet->body, "leader"));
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
