/* Builds the request that the options of hive run and hive update describe. */
#include "cli/tasks/program.h"

#include <errno.h>

#include "base/cron.h"
#include "cli/tasks/copies.h"
#include "cli/tasks/first_lines.h"
#include "cli/tasks/port_variables.h"
#include "hive/signature.h"

#define REFUSE(...) hive_error_set(error, -EINVAL, __VA_ARGS__)

/* Returns the texts that the command line gives for the field with this name. */
static const struct hive_strings *given(const struct run *run, const char *name)
{
    return &run->values[field_find(name) - field_table].texts;
}

static bool has_text(const cJSON *object, const char *name, const char *wanted)
{
    const char *text = cJSON_GetStringValue(hive_json_find(object, name));
    return text && strcmp(text, wanted) == 0;
}

static int set_field(struct draft *draft, const struct field *field, const char *text,
                     struct hive_error *error)
{
    struct hive_error cause;
    if (!draft_set(draft, field, text, &cause))
        return 0;
    if (!field->option)
        return REFUSE("the program and its arguments %s", cause.message);
    bool is_about_file = field->completion != NULL;
    return REFUSE("--%s%s %s", field->option, is_about_file ? ":" : "", cause.message);
}

static int set_given(const struct run *run, struct draft *draft, struct hive_error *error)
{
    for (const struct field *field = field_table; field->name; field++) {
        const struct hive_strings *texts = given(run, field->name);
        if (texts->count && !(field->traits & FIELD_GROWS))
            draft_clear(draft, field);
        for (size_t i = 0; i < texts->count && field->type != FIELD_FILES; i++)
            if (set_field(draft, field, texts->items[i], error))
                return -EINVAL;
    }
    size_t culprit;
    if (cli_copies_add(&run->cli, draft->program, NULL, given(run, "files"), &culprit, error))
        return hive_error_prefix(error, -EINVAL, "--copy");
    return 0;
}

/* ---- what an update drops ---- */

/* Returns true if `text` is `name`, or begins with `name` and "=". Returns false if `name` is NULL. */
static bool is_about(const char *text, const char *name)
{
    return name && strcspn(text, "=") == strlen(name) && strncmp(text, name, strlen(name)) == 0;
}

/* Applies one --unset to the draft: `text` is OPTION to remove a field, or OPTION=ITEM to remove one of its
 * items. The program has no option, so it is named by its key. */
static int unset(const struct run *run, struct draft *draft, const char *text, struct hive_error *error)
{
    text += strspn(text, "-");
    size_t bytes = strcspn(text, "=");
    for (const struct field *field = field_table; field->name; field++) {
        const char *name = field->option ? field->option : field->key;
        if (!is_about(text, name) && !is_about(text, field->update_option))
            continue;
        if (field->traits & (FIELD_FIXED | FIELD_OF_CLIENT))
            return REFUSE("--unset: an update cannot remove --%s", name);
        if (!text[bytes])
            draft_clear(draft, field);
        else if (field->type == FIELD_FILES && hive_json_has(draft->program, "project"))
            return cli_copies_remove(&run->cli, draft->program, text + bytes + 1, error);
        else if (!draft_clear_item(draft, field, text + bytes + 1))
            return REFUSE("--unset: the task has no item '%s' in --%s", text + bytes + 1, name);
        return 0;
    }
    return REFUSE("--unset takes an option of 'hive run', such as memory or env=NAME, not '%s'", text);
}

/* Removes from the draft all fields with this trait that the command line does not give. */
static void drop_kept(const struct run *run, struct draft *draft, enum field_trait trait)
{
    for (const struct field *field = field_table; field->name; field++)
        if ((field->traits & trait) && !given(run, field->name)->count)
            draft_clear(draft, field);
}

/* Removes the fields that an update would keep, but that conflict with given fields or are left without a
 * health check. */
static void drop_replaced(const struct run *run, struct draft *draft)
{
    if (fields_count(draft->program, FIELD_IS_ROOT) > 1)
        drop_kept(run, draft, FIELD_IS_ROOT);
    if (fields_count(draft->program, FIELD_IS_CHECK) > 1)
        drop_kept(run, draft, FIELD_IS_CHECK);
    if (fields_count(draft->program, FIELD_IS_CHECK) == 0)
        drop_kept(run, draft, FIELD_NEEDS_CHECK);
    if (given(run, "check")->count && !given(run, "check_port")->count)
        draft_clear(draft, field_find("check_port"));
}

/* Returns true if one of the texts is `name`, or begins with `name` and "=". */
static bool mentions(const struct hive_strings *texts, const char *name)
{
    for (size_t i = 0; i < texts->count; i++)
        if (is_about(texts->items[i], name))
            return true;
    return false;
}

static bool is_kept(const struct run *run, const cJSON *old, const cJSON *variable)
{
    return has_text(hive_json_find(old, "env"), variable->string, variable->valuestring) &&
           !mentions(given(run, "env"), variable->string);
}

/* Resolves conflicts between a port NAME and a variable PORT_NAME, where the one that is given replaces the
 * one that an update has kept. Then adds the ports that the command and the variables refer to. */
static int settle_ports(const struct run *run, struct draft *draft, const cJSON *old,
                        struct hive_error *error)
{
    for (cJSON *variable = draft->env->child, *next; variable; variable = next) {
        next = variable->next;
        if (strncmp(variable->string, "PORT_", strlen("PORT_")) != 0)
            continue;
        const char *port = variable->string + strlen("PORT_");
        if (!mentions(given(run, "ports"), port) && !mentions(given(run, "publish"), port))
            draft_clear_item(draft, field_find("ports"), port);
        else if (is_kept(run, old, variable))
            cJSON_Delete(cJSON_DetachItemViaPointer(draft->env, variable));
        else
            return REFUSE("--port NAME chooses the value of PORT_NAME, so --env cannot set it, too");
    }
    const struct hive_strings *words = given(run, "argv");
    for (size_t i = 0; i < words->count; i++)
        draft_add_used_ports(draft, words->items[i], true);
    port_variables_settle(draft, old);
    return 0;
}

/* ---- combinations ---- */

/* Returns true if the word looks like a shell's assignment, such as "A=1". "./a=1" is a program. */
static bool is_variable(const char *word)
{
    return word[strcspn(word, "/=")] == '=';
}

/* Detects a second value of an option that was taken for the program, as in "--env A=1 B=2". Returns the name
 * of the option, or NULL. An update needs no program, so there any word can be such a value. Otherwise, the
 * word must look like one. */
static const char *find_unrepeated_option(const struct hive_strings *words, bool is_update)
{
    const struct hive_option *option = hive_options_list_before_program();
    if (!option || option->offset == offsetof(struct run, cli.connect)) /* the parser checks addresses */
        return NULL;
    const char *word = words->items[0];
    bool is_value = strcmp(option->name, "volume") == 0 ? strchr(word, ':') != NULL : is_variable(word);
    bool has_option_next = words->count > 1 && *words->items[1] == '-';
    /* "--port http admin -- x", "--port http admin --name a -- x" */
    if (strcmp(option->name, "port") == 0 && !strpbrk(word, "/.") && has_option_next)
        is_value |= mentions(words, "--");
    return is_update || is_value ? option->name : NULL;
}

static int check_program(const struct run *run, bool is_container, const cJSON *service,
                         struct hive_error *error)
{
    const struct hive_strings *words = given(run, "argv");
    const char *option = find_unrepeated_option(words, service != NULL);
    if (option)
        return REFUSE("--%s takes one value: repeat --%s for each, and write '--' before a program", option,
                      option);
    if (is_container && hive_json_has(service, "exec"))
        return REFUSE("this service runs no container, so its options cannot be kept: give the whole "
                      "description with --file");
    if (!given(run, "image")->count && !words->count && !service)
        return REFUSE("give the program to run, or an --image");
    if (!is_container && words->count && is_variable(words->items[0]))
        return REFUSE("the program must come first: to set a variable for it, use --env NAME=VALUE");
    for (const struct field *field = field_table; field->name && !is_container; field++)
        if ((field->traits & FIELD_OF_CONTAINERS) && given(run, field->name)->count)
            return REFUSE("--%s is for containers: add --image", field->option);
    return 0;
}

static int complete_new_task(const struct run *run, struct draft *draft, struct hive_error *error)
{
    bool has_data = hive_json_has(draft->program, "data"), has_name = hive_json_has(draft->request, "name");
    if (has_data && !has_name)
        return REFUSE("--data needs a --name, by which the service finds its data again");
    if (hive_json_has(draft->request, "schedule") && !has_name)
        return REFUSE("--schedule needs a --name");
    if (run->job &&
        (hive_json_has(draft->request, "replicas") || has_text(draft->request, "restart", "always")))
        return REFUSE("--job cannot be combined with --replicas or --restart always: a job has an end");
    if (has_data && !run->job && !hive_json_has(draft->request, "replicas") &&
        !hive_json_has(draft->request, "schedule")) {
        cJSON_AddNumberToObject(draft->request, "replicas", 1);
        if (run->wait && !run->cli.quiet)
            cli_notice("--data makes this a service, which starts again whenever it ends; "
                       "to run a program once, add --job");
    }
    if (hive_json_has(draft->request, "container") && !hive_json_has(draft->program, "argv"))
        cJSON_AddArrayToObject(draft->program, "argv");
    if (!hive_json_has(draft->request, "replicas"))
        return hive_json_has(draft->program, "order") ? REFUSE("--order is for services: add --replicas") : 0;
    if (has_text(draft->request, "restart", "on-failure"))
        return REFUSE("--replicas cannot be combined with --restart on-failure: a service always runs");
    /* Elsewhere, --timeout limits how long a command waits. A service would stop its instances repeatedly. */
    if (hive_json_has(draft->program, "timeout_s"))
        return REFUSE("--timeout is how long a program may run, and a service has no end: to wait no longer "
                      "than that, use timeout(1), as in 'timeout 60 hive ...'");
    return 0;
}

static void keep_schedule(struct draft *draft, const cJSON *task)
{
    static const char *const names[] = {"schedule", "timezone", "restart"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        cJSON_AddItemToObject(draft->request, names[i],
                              cJSON_Duplicate(hive_json_find(task, names[i]), false));
}

static int complete_schedule(struct draft *draft, struct hive_error *error)
{
    const char *schedule = cJSON_GetStringValue(hive_json_find(draft->request, "schedule"));
    bool has_zone = hive_json_has(draft->request, "timezone");
    if (!schedule)
        return has_zone ? REFUSE("--timezone needs a --schedule") : 0;
    if (!has_zone)
        cJSON_AddStringToObject(draft->request, "timezone", "UTC");
    return hive_cron_check(schedule, NULL, error); /* only the queens need to know the zone */
}

/* ---- the request ---- */

static int build(const struct run *run, const cJSON *service, struct draft *draft, struct hive_error *error)
{
    bool is_container =
        given(run, "image")->count || given(run, "rootfs")->count || hive_json_has(service, "container");
    const cJSON *old = hive_json_find(service, is_container ? "container" : "exec");
    draft_init(draft, is_container, old, NULL);
    if (check_program(run, is_container, service, error))
        return -EINVAL;
    if (hive_json_has(service, "schedule"))
        keep_schedule(draft, service);
    else if (service && (given(run, "restart")->count || given(run, "timeout_s")->count))
        return REFUSE("--restart and --run-timeout change only schedules, and this task has none");
    for (size_t i = 0; i < run->unset.count; i++)
        if (unset(run, draft, run->unset.items[i], error))
            return -EINVAL;
    if (set_given(run, draft, error) || settle_ports(run, draft, old, error) ||
        complete_schedule(draft, error))
        return -EINVAL;
    drop_replaced(run, draft);
    if (!run->cli.quiet)
        first_lines_warn(draft->program);
    if (cJSON_IsTrue(hive_json_find(draft->program, "data")) &&
        has_text(draft->program, "order", "start-first"))
        return REFUSE(
            "--data cannot be combined with --order start-first: two programs would use one directory");
    if (!hive_json_has(draft->request, "restart"))
        cJSON_AddStringToObject(draft->request, "restart", "never");
    return service ? 0 : complete_new_task(run, draft, error);
}

char *cli_program_build_body(const struct run *run, const cJSON *service)
{
    struct draft draft;
    struct hive_error error;
    int result = build(run, service, &draft, &error);
    cJSON_Delete(draft.references);
    if (!result)
        return hive_json_print_and_delete(draft.request);
    cli_fail(HIVE_EXIT_USAGE, "%s", error.message);
    cJSON_Delete(draft.request);
    return NULL;
}

/* Returns true if the command line gives or unsets any field. A default value, as in --tty=no or --restart
 * never, counts only with `counts_defaults`. */
static bool has_fields(const struct run *run, bool counts_defaults)
{
    for (const struct field *field = field_table; field->name; field++) {
        const struct run_value *value = &run->values[field - field_table];
        bool is_default = (field->type == FIELD_FLAG && !value->flag) ||
                          (strcmp(field->name, "restart") == 0 && !value->choice);
        if (value->texts.count && (counts_defaults || !is_default))
            return true;
    }
    return run->unset.count > 0;
}

bool cli_program_has_description(const struct run *run)
{
    return has_fields(run, true);
}

char *cli_program_read_body(const struct run *run)
{
    if (run->job || has_fields(run, false)) {
        cli_fail(HIVE_EXIT_USAGE,
                 "--file has the whole task: give no program, and no option that describes it");
        return NULL;
    }
    cJSON *json = cli_read_json_file(run->file);
    return json ? hive_json_print_and_delete(json) : NULL;
}

char *cli_program_seal(const struct cli *cli, char *body)
{
    cJSON *json = *cli->target.token ? hive_json_parse_object(body, strlen(body), NULL) : NULL;
    cJSON *program = cJSON_CreateObject();
    for (cJSON *part = json ? json->child : NULL, *next; part; part = next) {
        next = part->next;
        if (strcmp(part->string, "exec") == 0 || strcmp(part->string, "container") == 0)
            cJSON_AddItemToObject(program, part->string, cJSON_DetachItemViaPointer(json, part));
    }
    bool is_program = program->child;
    char *text = hive_json_print_and_delete(program);
    if (is_program) {
        struct hive_buffer sealed = {0};
        hive_seal(cli->target.token, text, strlen(text), &sealed);
        cJSON_AddStringToObject(json, "sealed", sealed.data);
        free(body);
        body = cJSON_PrintUnformatted(json);
        hive_buffer_finish(&sealed);
    }
    cJSON_Delete(json);
    free(text);
    return body;
}
