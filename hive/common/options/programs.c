/* The verbs of hive and launcher by purpose. */
#include "options/programs.h"

#include <errno.h>
#include <string.h>

#include "options/command.h"

/* These verbs take the name of a task in hive, and of a node in launcher. */
#define VERBS_WITH_NAMES "logs restart stop"

static const struct overview_row hive_groups[] = {
    {"Applications", "apply apps down"},
    {"Programs", "run tasks logs exec stop restart submit"},
    {"Services", "services scale update rollback data"},
    {"Keys", "get put del watch txn"},
    {"Coordination", "lock elect lease"},
    {"Cluster", "status wait members drones drain token"},
    {"Backups", "backup restore snapshot"},
    {"Raft", "append trace replica"},
    {0},
};

static const struct overview_row launcher_groups[] = {
    {"Clusters", "start stop ps env prune"},
    {"Watching", "top status logs events why attach"},
    {"Nodes", "kill pause resume restart wipe add remove transfer"},
    {"Network", "cut partition delay lose heal links"},
    {"Learning", "lesson slow time-out split-vote load client"},
    {"Testing", "chaos check run"},
    {0},
};

static const struct options_verbs hive = {"hive", "tasks", hive_groups};
static const struct options_verbs launcher = {"launcher", "nodes and local clusters", launcher_groups};

const struct options_verbs *options_verbs_of(const char *program)
{
    if (strcmp(program, hive.program) == 0)
        return &hive;
    return strcmp(program, launcher.program) == 0 ? &launcher : NULL;
}

static bool has_verb(const struct options_verbs *verbs, const char *verb)
{
    for (const struct overview_row *group = verbs->groups; group->term; group++)
        if (options_has_word(group->text, verb))
            return true;
    return false;
}

const struct options_verbs *options_other_with_verb(const char *program, const char *verb)
{
    const struct options_verbs *own = options_verbs_of(program);
    if (!own)
        return NULL;
    const struct options_verbs *other = own == &hive ? &launcher : &hive;
    return has_verb(other, verb) ? other : NULL;
}

int options_refuse_verb(const char *word, struct hive_error *error)
{
    bool is_of_hive = has_verb(&hive, word), is_of_launcher = has_verb(&launcher, word);
    if (is_of_hive && is_of_launcher)
        return hive_error_set(error, -EINVAL, "this program has no verbs: did you mean '%s %s' or '%s %s'?",
                              hive.program, word, launcher.program, word);
    if (is_of_hive || is_of_launcher)
        return hive_error_set(error, -EINVAL, "this program has no verbs: did you mean '%s %s'?",
                              is_of_hive ? hive.program : launcher.program, word);
    return 0;
}

const char *options_other_verb_hint(void)
{
    static char hint[128];
    if (!options_verb || !options_has_word(VERBS_WITH_NAMES, options_verb->name))
        return "";
    const struct options_verbs *other = options_other_with_verb(options_program->name, options_verb->name);
    if (!other)
        return "";
    snprintf(hint, sizeof hint, ". For %s, use '%s %s'", other->subjects, other->program, options_verb->name);
    return hint;
}
