/* Adds, promotes and removes members of etcd, and transfers the leadership. etcd knows members by id, so each
 * change begins by requesting the list of members. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hive/memory.h"
#include "systems/etcd/client.h"
#include "systems/etcd/launch.h"

/* Sends one request of a change to the member `change->at`, and frees `json`. */
static void call(struct hive_change *change, enum etcd_method method, char *json, etcd_done *done)
{
    etcd_call(change->session, change->at, method, json, change->timeout_ms, done, change);
    free(json);
}

static void take_outcome(const struct etcd_reply *reply, void *context)
{
    struct hive_change *change = context;
    bool is_refused = reply->code > 0 && reply->code != ETCD_UNAVAILABLE;
    change->needs_login = reply->code == ETCD_UNAUTHENTICATED;
    change->done(change->context,
                 !reply->code      ? HIVE_EXIT_OK
                 : is_refused      ? HIVE_EXIT_FAILED
                 : reply->was_sent ? HIVE_EXIT_UNKNOWN
                                   : HIVE_EXIT_UNAVAILABLE,
                 reply->code ? reply->message : "");
}

/* Returns true if `member`, an entry of etcd's list, is the member that the change is about. The peer port is
 * compared if it is known, since a member has no client URL before its first start. */
static bool is_meant(const struct hive_change *change, const cJSON *member)
{
    char peer[64];
    const cJSON *url, *urls = cJSON_GetObjectItem(member, change->peer_port ? "peerURLs" : "clientURLs");
    snprintf(peer, sizeof peer, ETCD_PEER_URL, change->peer_port);
    cJSON_ArrayForEach(url, urls) {
        const char *slashes = cJSON_IsString(url) ? strstr(url->valuestring, "//") : NULL;
        if (slashes && (strcmp(url->valuestring, peer) == 0 || strcmp(slashes + 2, change->address) == 0))
            return true;
    }
    return false;
}

/* Ends an admission with the value of --initial-cluster for the new member. Only the new member's own name
 * matters in that value, so the others are named by their ids. */
static void take_added(const struct etcd_reply *reply, void *context)
{
    struct hive_change *change = context;
    struct hive_buffer list = {0};
    const cJSON *member, *url;
    if (reply->code) {
        take_outcome(reply, change);
        return;
    }
    cJSON_ArrayForEach(member, cJSON_GetObjectItem(reply->json, "members")) {
        const char *name = is_meant(change, member) ? change->name : json_text(member, "ID");
        cJSON_ArrayForEach(url, cJSON_GetObjectItem(member, "peerURLs")) {
            if (cJSON_IsString(url))
                hive_buffer_format(&list, "%s%s=%s", list.size ? "," : "", name, url->valuestring);
        }
    }
    change->done(change->context, HIVE_EXIT_OK, list.size ? list.data : "");
    hive_buffer_finish(&list);
}

static void take_removed(const struct etcd_reply *reply, void *context)
{
    struct hive_change *change = context;
    if (reply->code || change->kind == HIVE_CHANGE_REMOVE)
        take_outcome(reply, change);
    else
        call(change, ETCD_MEMBER_ADD,
             hive_format("{\"peerURLs\":[\"" ETCD_PEER_URL "\"],\"isLearner\":true}", change->peer_port),
             take_added);
}

static void take_list(const struct etcd_reply *reply, void *context)
{
    struct hive_change *change = context;
    const cJSON *member;
    uint64_t id = strtoull(change->id, NULL, 16);
    if (reply->code) {
        change->needs_login = reply->code == ETCD_UNAUTHENTICATED;
        change->done(change->context, HIVE_EXIT_UNAVAILABLE, reply->message);
        return;
    }
    cJSON_ArrayForEach(member, cJSON_GetObjectItem(reply->json, "members")) {
        if (!id && is_meant(change, member))
            id = etcd_number(member, "ID");
    }
    bool removes = change->kind == HIVE_CHANGE_REMOVE || change->kind == HIVE_CHANGE_ADMIT;
    if (!id && removes)
        take_removed(reply, change);
    else if (!id)
        change->done(change->context, HIVE_EXIT_NOT_FOUND, "it is not a member");
    else if (change->kind == HIVE_CHANGE_TRANSFER)
        call(change, ETCD_MOVE_LEADER, hive_format("{\"targetID\":\"%" PRIu64 "\"}", id), take_outcome);
    else
        call(change, removes ? ETCD_MEMBER_REMOVE : ETCD_MEMBER_PROMOTE,
             hive_format("{\"ID\":\"%" PRIu64 "\"}", id), removes ? take_removed : take_outcome);
}

void etcd_change(struct hive_session *session, struct hive_change *change)
{
    change->session = session;
    call(change, ETCD_MEMBER_LIST, hive_strdup("{}"), take_list);
}
