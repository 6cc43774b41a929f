/* One thread that keeps the drone registered with the leader. Hollow drones share a few such threads.
 *
 * Each round tries the queen that accepted the last registration, then the other members and the queens of
 * the command line, until one accepts. This is repeated every `register_ms`: a leader that knows the drone
 * writes nothing, and a new leader, or one that had removed the drone, knows it again. After a round without
 * success it retries soon, so that a starting cluster is complete within a second, then less often.
 *
 * Only changes are logged: where the drone is registered, or why it is not. */
#include "drone/registration.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/json.h"
#include "client/address_list.h"
#include "drone/record.h"
#include "faults/faults.h"
#include "hive/address.h"
#include "hive/api.h"
#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/http_client.h"
#include "hive/json.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "hive/random.h"
#include "hive/signature.h"
#include "hive/version.h"

#define KEY_DIGITS    32   /* hexadecimal: 128 random bits */
#define ATTEMPT_MS    1000 /* for one answer; a leader needs a few, and a queen that is stopped gives none */
#define SLOW_MESSAGES 8    /* in slow motion, also for the time that this number of them takes */
#define FIRST_MS      20   /* between rounds at the very start, while the queens elect their first leader */
#define FIRST_ROUNDS  25
#define QUICK_MS      100  /* between rounds when the leader is lost … */
#define QUICK_ROUNDS  30   /* … for this number of rounds: longer than a start or an election takes */
#define QUIET_ROUNDS  5    /* failed rounds before it is logged, as an election is normal … */
#define QUIET_MS      2000 /* … or this time, because a round takes seconds if its requests time out */
#define SLOW_MS       2000 /* later, and if the drone was refused */

/* Another cluster is accepted only if the drone's own has had no leader for this time. */
#define OTHER_CLUSTER_MS 5000

/* How long a drone that stops waits for each queen. It tries them once, as they may be stopping, too. */
#define LEAVE_MS 500

/* Of the ids of changed tasks in one request. */
#define CHANGED_BYTES 512

/* The cause if queens answer, but none of them leads. */
#define NO_LEADER "no-leader"

/* A thread that registers one or more drones. */
struct registrar {
    pthread_t thread;
    bool is_started;
    atomic_bool is_stopping;
    /* Used by the thread alone, except for waking it. */
    struct hive_http_client *client;
    struct registration **registrations; /* owned, but not what they point to */
    size_t count, users;                 /* users: registrations that still refer to this */
};

struct registration {
    /* The request, which is always the same. */
    char *body;
    int64_t register_ms;
    struct faults *faults; /* or NULL */
    void (*refused)(void *context, int64_t refused_ms, int64_t lost_ms);
    void (*joined)(void *context, const char *cluster);
    bool (*has_programs)(void *context);
    void *context;
    struct registrar *registrar; /* NULL: not started */
    char name[HIVE_NAME_BYTES], address[HIVE_ADDRESS_BYTES];
    char *directory;    /* or NULL */
    int64_t started_ms; /* monotonic */

    /* Of the thread: the last registration, and whether it is on disk, or an error was logged. */
    struct drone_record record;
    bool is_recorded, has_failed_to_record;

    /* Of the thread: when the next round begins (monotonic), and how the last ones went. */
    int64_t due_ms, pause_ms;
    int failed_rounds;
    /* Of the thread: when the first of the failed rounds began (monotonic). */
    int64_t failing_since_ms;
    bool was_registered;
    /* Of the thread: since when the drone's cluster has had no leader (monotonic); 0: it has one. */
    int64_t leaderless_ms;
    /* Of the thread: since when the queens refuse the drone (monotonic), 0: they do not; after what time it
     * is lost. */
    int64_t refused_ms, lost_ms;
    /* Of the thread: the first address is that of the last leader, or empty. */
    struct hive_target queens;
    /* The idempotency key of the registration that has no result yet; empty: none. */
    char key[KEY_DIGITS + 1];
    /* Why the last round has failed, without the queen that has refused it. */
    char cause[HIVE_ERROR_BYTES];
    /* The last cause in the log since the last success, and the failed rounds before it; empty: none. */
    char logged[HIVE_ERROR_BYTES];
    int logged_rounds;

    /* Guards the rest: the queen that the drone is registered with, or empty; why there has been none for
     * longer than an election takes, or empty; and the newest leadership that it knows, or an empty
     * cluster. */
    pthread_mutex_t lock;
    char queen[HIVE_ADDRESS_BYTES];
    char failure[HIVE_ERROR_BYTES];
    bool lacks_leader;
    char cluster[HIVE_CLUSTER_ID_BYTES];
    uint64_t term;
    uint64_t renewals;
    char hostname[HIVE_NAME_BYTES];
    /* For the token and the second token of the last leader; empty: none. */
    char pass_digests[2][HIVE_DIGEST_BYTES];
    /* The tasks that have changed, as "ID,ID,", and how many of these bytes the present round sends. */
    struct hive_buffer changed;
    size_t sent_bytes;
    /* That of the registrar while it runs; else NULL. */
    struct hive_http_client *client;
};

/* The answer to a registration. */
struct registered {
    char queen[HIVE_ADDRESS_BYTES];
    char cluster[HIVE_CLUSTER_ID_BYTES]; /* empty: an older version, which sends neither */
    char hostname[HIVE_NAME_BYTES];      /* empty also if another drone has it */
    uint64_t term;
    int64_t renew_ms; /* not earlier, since there are many drones; 0: at any time */
    int64_t lost_ms;  /* 0: an older version */
    char pass_digests[2][HIVE_DIGEST_BYTES];
    struct hive_strings members; /* owned; empty: an older version */
    bool is_restored;            /* from a backup, or with --force-new-cluster */
};
static const struct hive_json_field registered_fields[] = {
    {"queen", HIVE_JSON_TEXT, HIVE_JSON_AT(struct registered, queen), .is_required = true},
    {"cluster", HIVE_JSON_TEXT, HIVE_JSON_AT(struct registered, cluster)},
    {"hostname", HIVE_JSON_TEXT, HIVE_JSON_AT(struct registered, hostname)},
    {"term", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct registered, term)},
    {"renew_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct registered, renew_ms)},
    {"lost_ms", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct registered, lost_ms)},
    {"pass_digest", HIVE_JSON_TEXT, HIVE_JSON_AT(struct registered, pass_digests[0])},
    {"second_pass_digest", HIVE_JSON_TEXT, HIVE_JSON_AT(struct registered, pass_digests[1])},
    {"restored", HIVE_JSON_FLAG, HIVE_JSON_AT(struct registered, is_restored)},
    {0},
};

/* Without its domain. On loopback, all drones have the same one, so it is of no use. */
static void add_hostname(cJSON *json, const char *address)
{
    char hostname[HIVE_ADDRESS_BYTES] = "";
    if (hive_address_text_is_loopback(address) || gethostname(hostname, sizeof hostname - 1))
        return;
    hostname[strcspn(hostname, ".")] = '\0';
    if (hive_is_name(hostname) && strcmp(hostname, "localhost") != 0)
        cJSON_AddStringToObject(json, "hostname", hostname);
}

static char *make_body(const struct registration_config *config)
{
    cJSON *json = cJSON_CreateObject();
    cJSON_AddStringToObject(json, "address", config->address);
    cJSON_AddStringToObject(json, "name", config->name);
    cJSON_AddNumberToObject(json, "capacity", config->capacity);
    cJSON_AddStringToObject(json, "version", HIVE_VERSION);
    add_hostname(json, config->address);
    return hive_json_print_and_delete(json);
}

/* Replaces the addresses after that of the last leader. */
static void list_queens(struct registration *registration)
{
    struct hive_strings list = {0};
    struct hive_target *queens = &registration->queens;
    drone_record_list_queens(&registration->record, &list);
    queens->count = list.count + 1;
    queens->addresses = hive_realloc(queens->addresses, queens->count, sizeof *queens->addresses);
    for (size_t i = 0; i < list.count; i++)
        snprintf(queens->addresses[i + 1], sizeof *queens->addresses, "%s", list.items[i]);
    hive_strings_finish(&list);
}

struct registration *registration_create(const struct registration_config *config)
{
    struct registration *registration = hive_calloc(1, sizeof *registration);
    struct hive_target *queens = &registration->queens;
    drone_record_load(config->directory, config->queens, &registration->record);
    list_queens(registration);
    queens->addresses[0][0] = '\0';
    snprintf(registration->name, sizeof registration->name, "%s", config->name);
    snprintf(registration->address, sizeof registration->address, "%s", config->address);
    registration->started_ms = hive_clock_monotonic_ms();
    registration->directory = hive_strdup(config->directory);
    if (config->key)
        snprintf(queens->token, sizeof queens->token, "%s", config->key);
    registration->body = make_body(config);
    registration->register_ms = config->register_ms;
    registration->pause_ms = QUICK_MS;
    registration->lost_ms = HIVE_TASK_ORPHAN_MS;
    registration->faults = config->faults;
    registration->refused = config->refused;
    registration->joined = config->joined;
    registration->has_programs = config->has_programs;
    registration->context = config->context;
    pthread_mutex_init(&registration->lock, NULL);
    return registration;
}

void registration_destroy(struct registration *registration)
{
    if (!registration)
        return;
    registration_stop(registration);
    hive_target_finish(&registration->queens);
    drone_record_finish(&registration->record);
    free(registration->directory);
    free(registration->body);
    hive_buffer_finish(&registration->changed);
    pthread_mutex_destroy(&registration->lock);
    free(registration);
}

bool registration_queen(struct registration *registration, char queen[HIVE_ADDRESS_BYTES])
{
    pthread_mutex_lock(&registration->lock);
    memcpy(queen, registration->queen, HIVE_ADDRESS_BYTES);
    pthread_mutex_unlock(&registration->lock);
    return queen[0] != '\0';
}

const char *registration_failure(struct registration *registration, char failure[HIVE_ERROR_BYTES])
{
    pthread_mutex_lock(&registration->lock);
    memcpy(failure, registration->failure, HIVE_ERROR_BYTES);
    const char *type = registration->lacks_leader ? NO_LEADER : "no-queen";
    pthread_mutex_unlock(&registration->lock);
    return type;
}

static void set_queen(struct registration *registration, const char *queen, const char *failure)
{
    pthread_mutex_lock(&registration->lock);
    snprintf(registration->queen, sizeof registration->queen, "%s", queen);
    snprintf(registration->failure, sizeof registration->failure, "%s", failure);
    registration->lacks_leader = *failure && strcmp(registration->cause, NO_LEADER) == 0;
    pthread_mutex_unlock(&registration->lock);
}

/* An answer can be late, so the term of a cluster never falls. */
static void set_leadership(struct registration *registration, const struct registered *registered)
{
    pthread_mutex_lock(&registration->lock);
    bool is_same = strcmp(registration->cluster, registered->cluster) == 0;
    if (!is_same || registered->term > registration->term)
        registration->term = registered->term;
    memcpy(registration->cluster, registered->cluster, sizeof registration->cluster);
    memcpy(registration->hostname, registered->hostname, sizeof registration->hostname);
    memcpy(registration->pass_digests, registered->pass_digests, sizeof registration->pass_digests);
    pthread_mutex_unlock(&registration->lock);
    if (!is_same && registration->joined)
        registration->joined(registration->context, registered->cluster);
}

static void append_if_known(struct hive_buffer *json, const char *name, const char *text)
{
    if (*text)
        json_append_text(json, name, text);
}

void registration_append(struct registration *registration, struct hive_buffer *json)
{
    pthread_mutex_lock(&registration->lock);
    append_if_known(json, "cluster", registration->cluster);
    append_if_known(json, "hostname", registration->hostname);
    pthread_mutex_unlock(&registration->lock);
}

int registration_check_order(struct registration *registration, const char *cluster, uint64_t term)
{
    int result = 0;
    pthread_mutex_lock(&registration->lock);
    if (!registration->cluster[0])
        result = -EAGAIN;
    else if (strcmp(registration->cluster, cluster) != 0 || term < registration->term)
        result = -EPERM;
    else
        registration->term = term;
    pthread_mutex_unlock(&registration->lock);
    return result;
}

int registration_check_pass(struct registration *registration, const char *pass)
{
    char digest[HIVE_DIGEST_BYTES];
    int result = -EPERM;
    hive_digest(pass, strlen(pass), digest);
    pthread_mutex_lock(&registration->lock);
    if (!*registration->pass_digests[0])
        result = -EAGAIN;
    else if (strcmp(digest, registration->pass_digests[0]) == 0 ||
             strcmp(digest, registration->pass_digests[1]) == 0)
        result = 0;
    pthread_mutex_unlock(&registration->lock);
    return result;
}

bool registration_is_other_cluster(struct registration *registration, const char *cluster)
{
    pthread_mutex_lock(&registration->lock);
    bool is_other = *cluster && *registration->cluster && strcmp(registration->cluster, cluster) != 0;
    pthread_mutex_unlock(&registration->lock);
    return is_other;
}

uint64_t registration_renewals(struct registration *registration)
{
    pthread_mutex_lock(&registration->lock);
    uint64_t renewals = registration->renewals;
    pthread_mutex_unlock(&registration->lock);
    return renewals;
}

void registration_report_change(struct registration *registration, const char *id)
{
    struct hive_buffer *changed = &registration->changed;
    char *entry = hive_format("%s,", id);
    pthread_mutex_lock(&registration->lock);
    if (!changed->size || !memmem(changed->data + registration->sent_bytes,
                                  changed->size - registration->sent_bytes, entry, strlen(entry)))
        hive_buffer_append_text(changed, entry);
    if (registration->client)
        hive_http_client_wake(registration->client);
    pthread_mutex_unlock(&registration->lock);
    free(entry);
}

/* True if there are changes, and a leader to report them to. */
static bool is_urgent(struct registration *registration)
{
    pthread_mutex_lock(&registration->lock);
    bool result = registration->changed.size && *registration->queen;
    pthread_mutex_unlock(&registration->lock);
    return result;
}

/* Returns the path of the round's request, which the caller owns. */
static char *begin_round(struct registration *registration)
{
    const struct hive_buffer *changed = &registration->changed;
    pthread_mutex_lock(&registration->lock);
    size_t bytes = changed->size < CHANGED_BYTES ? changed->size : CHANGED_BYTES;
    while (bytes && changed->data[bytes - 1] != ',')
        bytes--;
    registration->sent_bytes = bytes;
    struct hive_buffer path = {0};
    hive_buffer_append_text(&path, "/register");
    if (bytes)
        hive_buffer_format(&path, "?changed=%.*s", (int)bytes - 1, changed->data);
    pthread_mutex_unlock(&registration->lock);
    const char *former = registration->record.address;
    if (*former && strcmp(former, registration->address) != 0) {
        hive_buffer_format(&path, "%cuptime_ms=%" PRId64 "&former=", bytes ? '&' : '?',
                           hive_clock_monotonic_ms() - registration->started_ms);
        hive_path_append(&path, former);
    }
    return hive_buffer_take(&path);
}

static void end_round(struct registration *registration, bool is_registered)
{
    pthread_mutex_lock(&registration->lock);
    if (is_registered && registration->sent_bytes)
        hive_buffer_consume(&registration->changed, registration->sent_bytes);
    registration->renewals += is_registered;
    registration->sent_bytes = 0;
    pthread_mutex_unlock(&registration->lock);
}

static void set_client(struct registration *registration, struct hive_http_client *client)
{
    pthread_mutex_lock(&registration->lock);
    registration->client = client;
    pthread_mutex_unlock(&registration->lock);
}

/* The next round begins with another queen: this one may not be a queen at all. */
static void rotate_queens(struct hive_target *queens)
{
    char first[HIVE_ADDRESS_BYTES];
    queens->addresses[0][0] = '\0';
    memcpy(first, queens->addresses[1], sizeof first);
    memmove(queens->addresses[1], queens->addresses[2], (queens->count - 2) * sizeof first);
    memcpy(queens->addresses[queens->count - 1], first, sizeof first);
}

/* Without an answer, or without a leader, the tasks stay here: the queens may be unable to move them. */
static void take_refusal(struct registration *registration, bool is_refused)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    if (!is_refused) {
        registration->refused_ms = 0;
    } else if (!registration->refused_ms) {
        registration->refused_ms = now_ms;
    } else if (registration->refused && now_ms - registration->refused_ms >= registration->lost_ms) {
        registration->refused(registration->context, now_ms - registration->refused_ms,
                              registration->lost_ms);
    }
}

/* The last leader, if there is one, and the other queens. Borrows the addresses. */
static struct hive_target known_queens(const struct registration *registration)
{
    struct hive_target queens = registration->queens;
    bool has_leader = queens.addresses[0][0];
    queens.addresses += !has_leader;
    queens.count -= !has_leader;
    return queens;
}

/* False if the answer is not that of a queen. */
static bool read_answer(const struct hive_answer *answer, struct registered *registered)
{
    cJSON *json = hive_json_parse_object(answer->body.data ? answer->body.data : "", answer->body.size, NULL);
    bool is_valid = json && hive_json_read(json, registered_fields, registered, NULL) == 0;
    address_list_read(json, "queens", &registered->members);
    cJSON_Delete(json);
    return is_valid;
}

/* A queen that was started with an empty directory by mistake leads a cluster of its own, whose leader would
 * stop all programs. So a new cluster must have replaced all queens of the old one, and cost no program. A
 * restored cluster was made on purpose. Returns 0, or an error if the drone stays in its cluster. */
static int check_other_cluster(const struct registration *registration, const struct registered *other,
                               struct hive_error *error)
{
    const struct hive_strings *own = &registration->record.members;
    if (registration->was_registered &&
        hive_clock_monotonic_ms() - registration->leaderless_ms < OTHER_CLUSTER_MS)
        return hive_error_set(error, -EPERM, "%s belongs to another cluster", other->queen);
    bool has_replaced_all = address_list_common(own, &other->members) == own->count;
    bool has_programs = registration->has_programs && registration->has_programs(registration->context);
    if (other->is_restored || !other->members.count || (has_replaced_all && !has_programs))
        return 0;
    hive_error_set(error, -EPERM, "restart the drone");
    if (registration->directory)
        hive_error_set(error, -EPERM, "delete %s/" DRONE_RECORD_FILE " and restart the drone",
                       registration->directory);
    return hive_error_prefix(error, -EPERM,
                             "%s belongs to another cluster, which began with an empty --data-dir. To give "
                             "up the old cluster and its programs",
                             other->queen);
}

static void save_record(struct registration *registration)
{
    struct hive_error error;
    registration->is_recorded = !registration->directory ||
                                !drone_record_save(registration->directory, &registration->record, &error);
    if (!registration->is_recorded && !registration->has_failed_to_record)
        hive_log_warning("the addresses of the queens are not saved", LOG_S("reason", error.message));
    registration->has_failed_to_record = !registration->is_recorded;
}

/* Without a key, the answer is not signed, and anybody could have chosen the addresses in it. */
static void remember(struct registration *registration, const struct registered *registered)
{
    struct drone_record *record = &registration->record;
    const struct hive_strings none = {0},
                              *members = *registration->queens.token ? &registered->members : &none;
    bool has_same_members = members->count == record->members.count &&
                            address_list_common(members, &record->members) == members->count;
    if (registration->is_recorded && has_same_members && strcmp(record->cluster, registered->cluster) == 0)
        return;
    memcpy(record->name, registration->name, sizeof record->name);
    memcpy(record->address, registration->address, sizeof record->address);
    memcpy(record->cluster, registered->cluster, sizeof record->cluster);
    hive_strings_finish(&record->members);
    address_list_merge(&record->members, members);
    list_queens(registration);
    save_record(registration);
}

/* One round over the queens. HIVE_EXIT_OK: registered, and to be renewed after `renew_ms`; FAILED: refused;
 * else no leader was reached. */
static enum hive_exit register_once(struct registration *registration, int64_t *renew_ms,
                                    struct hive_error *error)
{
    struct registrar *registrar = registration->registrar;
    /* All rounds have the same key until there is a result: the answer of a leader that has written the
     * registration may have been lost. */
    if (!registration->key[0])
        hive_random_hex(registration->key, KEY_DIGITS);
    int slowness = faults_slowness(registration->faults);
    int64_t attempt_ms = ATTEMPT_MS + (slowness > 1 ? SLOW_MESSAGES * HIVE_SLOW_MESSAGE_MS * slowness : 0);
    char *path = begin_round(registration);
    struct hive_call call = {.method = "POST",
                             .path = path,
                             .content_type = "application/json",
                             .body = registration->body,
                             .body_bytes = strlen(registration->body),
                             .attempt_ms = attempt_ms,
                             .is_keyed = true,
                             .key = registration->key};
    struct hive_target queens = known_queens(registration);
    struct hive_answer answer;
    enum hive_exit exit_status =
        hive_call_on(registrar->client, &registrar->is_stopping, &queens, &call, &answer, error);
    if (exit_status == HIVE_EXIT_OK || exit_status == HIVE_EXIT_FAILED)
        registration->key[0] = '\0';
    /* Anybody at the port of a queen can send 401 and 421, which are not signed. 429 is about the load of the
     * queens. */
    take_refusal(registration, exit_status == HIVE_EXIT_FAILED && answer.status != 401 &&
                                   answer.status != 421 && answer.status != 429);

    struct registered registered = {0};
    const char *cause = *answer.problem.detail ? answer.problem.detail : error->message;
    char before[HIVE_ADDRESS_BYTES];
    int64_t now_ms = hive_clock_monotonic_ms();
    const char *home = registration->record.cluster;
    bool is_queen = exit_status == HIVE_EXIT_OK && read_answer(&answer, &registered);
    bool is_other = is_queen && *home && *registered.cluster && strcmp(home, registered.cluster) != 0;
    if (!registration->leaderless_ms && (!is_queen || is_other))
        registration->leaderless_ms = now_ms;
    if (is_other && check_other_cluster(registration, &registered, error)) {
        exit_status = HIVE_EXIT_UNAVAILABLE;
    } else if (is_queen) {
        if (is_other)
            hive_log_warning("this drone now belongs to another cluster", LOG_S("queen", registered.queen));
        remember(registration, &registered);
        registration->leaderless_ms = 0;
        registration_queen(registration, before);
        if (strcmp(before, registered.queen) != 0 && registrar->count == 1)
            hive_log_info("registered", LOG_S("queen", registered.queen));
        memcpy(registration->queens.addresses[0], answer.from, sizeof answer.from);
        if (registered.lost_ms > 0)
            registration->lost_ms = registered.lost_ms;
        set_leadership(registration, &registered);
        set_queen(registration, registered.queen, "");
        registration->logged[0] = '\0';
        registration->logged_rounds = 0;
        *renew_ms =
            registered.renew_ms > registration->register_ms ? registered.renew_ms : registration->register_ms;
    } else if (exit_status == HIVE_EXIT_OK) {
        exit_status = HIVE_EXIT_FAILED;
        hive_error_set(error, 0, "%s is not a queen; check the address", answer.from);
    } else if (answer.status == 307 || strcmp(answer.problem.type, "no-leader") == 0 ||
               strcmp(answer.problem.type, "no-quorum") == 0) {
        /* The advice in these answers is for HTTP clients. */
        hive_error_set(error, 0, "no leader was reached (HTTP %d from %s)", answer.status, answer.from);
        cause = NO_LEADER;
    }
    if (exit_status != HIVE_EXIT_OK)
        snprintf(registration->cause, sizeof registration->cause, "%.*s", HIVE_ERROR_BYTES - 1, cause);
    hive_strings_finish(&registered.members);
    hive_answer_finish(&answer);
    end_round(registration, exit_status == HIVE_EXIT_OK);
    free(path);
    return exit_status;
}

/* Logs why the drone is not registered, unless this was logged already or may be over in a moment. Without a
 * leader, the reason can change from round to round, so a new one must wait for longer and longer. */
static void log_failure(struct registration *registration, bool is_refused, const char *reason,
                        int quiet_rounds)
{
    if (hive_clock_monotonic_ms() - registration->failing_since_ms >= QUIET_MS)
        quiet_rounds = 0;
    int last = registration->logged_rounds;
    int due = !last ? quiet_rounds : last > QUICK_ROUNDS / 2 ? 2 * last : QUICK_ROUNDS + 1;
    if ((!is_refused && registration->failed_rounds < due) ||
        strcmp(registration->logged, registration->cause) == 0)
        return;
    if (is_refused)
        hive_log_error("this drone is refused", LOG_S("reason", reason));
    else
        hive_log_warning("no queen can register this drone now", LOG_S("reason", reason));
    memcpy(registration->logged, registration->cause, sizeof registration->logged);
    registration->logged_rounds = registration->failed_rounds;
}

/* One round; returns the time until the next one. */
static int64_t run_round(struct registration *registration)
{
    struct hive_error error;
    int64_t renew_ms = 0;
    if (registration->failed_rounds == 0)
        registration->failing_since_ms = hive_clock_monotonic_ms();
    enum hive_exit exit_status = register_once(registration, &renew_ms, &error);
    if (exit_status == HIVE_EXIT_OK) {
        registration->failed_rounds = 0;
        registration->was_registered = true;
        return renew_ms;
    }
    if (registration->registrar->is_stopping)
        return 0;
    bool is_first = !registration->was_registered;
    int failed_rounds = ++registration->failed_rounds;
    bool is_lasting = exit_status == HIVE_EXIT_FAILED || failed_rounds > QUICK_ROUNDS;
    set_queen(registration, "", is_lasting ? error.message : "");
    rotate_queens(&registration->queens);
    log_failure(registration, exit_status == HIVE_EXIT_FAILED, error.message,
                is_first ? FIRST_ROUNDS : QUIET_ROUNDS);
    if (exit_status == HIVE_EXIT_FAILED)
        registration->pause_ms = SLOW_MS;
    else if (is_first && failed_rounds <= FIRST_ROUNDS)
        registration->pause_ms = FIRST_MS;
    else if (failed_rounds <= QUICK_ROUNDS)
        registration->pause_ms = QUICK_MS;
    else if (registration->pause_ms < SLOW_MS)
        registration->pause_ms = registration->pause_ms * 2 < SLOW_MS ? registration->pause_ms * 2 : SLOW_MS;
    return registration->pause_ms;
}

static void *run(void *argument)
{
    struct registrar *registrar = argument;
    while (!registrar->is_stopping) {
        struct registration *next = registrar->registrations[0];
        for (size_t i = 1; i < registrar->count; i++)
            if (registrar->registrations[i]->due_ms < next->due_ms)
                next = registrar->registrations[i];
        int64_t wait_ms = next->due_ms - hive_clock_monotonic_ms();
        if (wait_ms > 0 && !is_urgent(next))
            hive_http_client_wait(registrar->client, NULL, 0, (int)(wait_ms < SLOW_MS ? wait_ms : SLOW_MS));
        else
            next->due_ms = run_round(next) + hive_clock_monotonic_ms();
    }
    return NULL;
}

static void release_registrar(struct registrar *registrar)
{
    if (--registrar->users > 0)
        return;
    free(registrar->registrations);
    free(registrar);
}

int registrations_start(struct registration *const *registrations, size_t count, struct hive_error *error)
{
    struct registrar *registrar = hive_calloc(1, sizeof *registrar);
    registrar->registrations = hive_calloc(count, sizeof *registrar->registrations);
    memcpy(registrar->registrations, registrations, count * sizeof *registrations);
    registrar->count = registrar->users = count;
    registrar->client = hive_http_client_create();
    faults_attach(registrations[0]->faults, registrar->client);
    for (size_t i = 0; i < count; i++)
        registrations[i]->registrar = registrar;
    if (count == 1)
        set_client(registrations[0], registrar->client);
    int code = pthread_create(&registrar->thread, NULL, run, registrar);
    registrar->is_started = !code;
    if (!code)
        return 0;
    set_client(registrations[0], NULL);
    hive_http_client_destroy(registrar->client);
    return hive_error_set(error, -code, "cannot start the thread that registers the drone: %s",
                          strerror(code));
}

int registration_start(struct registration *registration, struct hive_error *error)
{
    return registrations_start(&registration, 1, error);
}

void registration_stop(struct registration *registration)
{
    struct registrar *registrar = registration->registrar;
    if (!registrar)
        return;
    set_client(registration, NULL);
    if (registrar->is_started) {
        registrar->is_stopping = true;
        hive_http_client_wake(registrar->client);
        pthread_join(registrar->thread, NULL);
        hive_http_client_destroy(registrar->client);
        registrar->is_started = false;
    }
    registration->registrar = NULL;
    release_registrar(registrar);
    set_queen(registration, "", "");
}

void registration_leave(struct registration *registration, bool has_ended)
{
    char queen[HIVE_ADDRESS_BYTES];
    bool is_registered = registration_queen(registration, queen);
    registration_stop(registration);
    if (!is_registered)
        return;
    const struct hive_call call = {.method = "POST",
                                   .path = has_ended ? "/register?leaving=1&ended=1" : "/register?leaving=1",
                                   .content_type = "application/json",
                                   .body = registration->body,
                                   .body_bytes = strlen(registration->body),
                                   .attempt_ms = LEAVE_MS};
    struct hive_target queens = known_queens(registration);
    struct hive_answer answer;
    struct hive_error error;
    atomic_bool is_cancelled = false;
    struct hive_http_client *client = hive_http_client_create();
    faults_attach(registration->faults, client);
    if (hive_call_on(client, &is_cancelled, &queens, &call, &answer, &error) != HIVE_EXIT_OK)
        hive_log_info("no leader has confirmed that this drone leaves", LOG_S("reason", error.message));
    hive_answer_finish(&answer);
    hive_http_client_destroy(client);
}
