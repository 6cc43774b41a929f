/* The list of systems. */
#include "systems/systems.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

const struct hive_system *const hive_systems[] = {
#define SYSTEM(name) &system_##name,
#include "client/system_list.def"
#undef SYSTEM
    NULL};

const char *hive_system_lack(const struct hive_system *sys, unsigned features)
{
    static const struct {
        enum system_feature feature;
        const char *lack;
    } lacks[] = {
        {SYSTEM_TASKS, "it has no drones"},
        {SYSTEM_SLOW_MOTION, "its timers cannot be changed while it runs"},
        {SYSTEM_TIME_OUT, "it has no request that times a member out"},
        {SYSTEM_EVENTS, "it does not report its votes; see 'launcher logs' and hivetop"},
        {SYSTEM_HOSTS, "the launcher runs it only on this machine"},
        {SYSTEM_BACKUPS, "the launcher restores only Hive's backups"},
        {SYSTEM_MEMBERSHIP, "its members are fixed"},
        {SYSTEM_TUNING, "put its own options into its command"},
    };
    for (size_t i = 0; i < sizeof lacks / sizeof *lacks; i++)
        if (features & ~sys->features & lacks[i].feature)
            return lacks[i].lack;
    return hive_system_has(sys, features) ? NULL : "it has no request for that";
}

const struct hive_system *hive_system_find(const char *name)
{
    const struct hive_system *const *sys = hive_systems;
    while (*sys && strcmp((*sys)->name, name) != 0)
        sys++;
    return *sys;
}

const struct hive_system *hive_system_of(const struct hive_cluster_file *cluster)
{
    assert((size_t)cluster->system_index + 1 < sizeof hive_systems / sizeof *hive_systems);
    return hive_systems[cluster->system_index];
}

char *hive_system_reword(const struct hive_system *sys, const char *text)
{
    struct hive_buffer copy = {0};
    for (const char *word; (word = strstr(text, system_hive.member));
         text = word + strlen(system_hive.member))
        hive_buffer_format(&copy, "%.*s%s", (int)(word - text), text, sys->member);
    hive_buffer_append_text(&copy, text);
    return hive_buffer_take(&copy);
}

void hive_change_address(struct hive_change *change, const struct hive_cluster_file_node *node,
                         const char *at)
{
    snprintf(change->at, sizeof change->at, "%s", at);
    memcpy(change->address, node->address, sizeof change->address);
    memcpy(change->name, node->name, sizeof change->name);
    change->peer_port = node->peer_port;
}
