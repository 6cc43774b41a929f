/* Lookups have threads of their own, which end when the queue is empty. In libuv's pool they would delay the
 * disk, and the end of the process. */
#include "http/names.h"

#include <netdb.h>
#include <pthread.h>
#include <search.h>
#include <signal.h>
#include <sys/queue.h>

#include "base/array.h"
#include "hive/address.h"
#include "hive/clock.h"
#include "hive/memory.h"

#define THREADS 8
/* How long a working name server may take. */
#define EXPECTED_MS 200
/* Intervals of lookups, for names with and without known addresses. */
#define REFRESH_MS 60000
#define RETRY_MS   5000
/* A name is removed if it was not kept for this time. */
#define UNUSED_MS 60000

struct name {
    /* This member comes first, so that a name is its own key in the tree. */
    char address[HIVE_ADDRESS_BYTES];
    struct name_hosts hosts;
    enum { IDLE, QUEUED, RUNNING } state;
    /* Monotonic: the last call of names_keep, and when the last lookup was requested. */
    int64_t kept_ms, requested_ms;
    LIST_ENTRY(name) link, queue_link;
};

static struct {
    pthread_mutex_t lock;
    void *tree;
    /* The queue has the newest first, since a request may be waiting for that one. */
    LIST_HEAD(, name) all, queue;
    int threads;
} names = {.lock = PTHREAD_MUTEX_INITIALIZER};

static struct name *find(const char *address)
{
    struct name **found = tfind(address, &names.tree, array_compare_texts);
    return found ? *found : NULL;
}

/* Resolves the host of the address `text` into `hosts`, and blocks meanwhile. Returns true if a name server
 * has answered, even with "no such name". */
static bool look_up(const char *text, struct name_hosts *hosts)
{
    struct hive_address address;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    int code = hive_address_parse(text, &address, NULL) ? EAI_NONAME
                                                        : getaddrinfo(address.host, NULL, &hints, &found);
    if (code)
        return code == EAI_NONAME || code == EAI_NODATA;
    for (const struct addrinfo *at = found; at && hosts->count < NAME_HOSTS; at = at->ai_next)
        if (!getnameinfo(at->ai_addr, at->ai_addrlen, hosts->items[hosts->count], INET6_ADDRSTRLEN, NULL, 0,
                         NI_NUMERICHOST))
            hosts->count++;
    freeaddrinfo(found);
    return true;
}

static void *serve_queue(void *unused)
{
    struct name *name;
    pthread_mutex_lock(&names.lock);
    while ((name = LIST_FIRST(&names.queue))) {
        struct name_hosts hosts = {0};
        LIST_REMOVE(name, queue_link);
        name->state = RUNNING;
        pthread_mutex_unlock(&names.lock);
        bool is_answered = look_up(name->address, &hosts);
        pthread_mutex_lock(&names.lock);
        if (is_answered)
            name->hosts = hosts;
        name->state = IDLE;
    }
    names.threads--;
    pthread_mutex_unlock(&names.lock);
    return unused;
}

/* Starts another lookup thread, with all signals blocked. If that fails, the next request for a lookup tries
 * again. */
static void add_thread(void)
{
    pthread_t thread;
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, serve_queue, NULL) == 0) {
        pthread_detach(thread);
        names.threads++;
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

static void request_lookup(struct name *name)
{
    if (name->state == RUNNING)
        return;
    if (name->state == QUEUED)
        LIST_REMOVE(name, queue_link);
    else
        name->requested_ms = hive_clock_monotonic_ms();
    name->state = QUEUED;
    LIST_INSERT_HEAD(&names.queue, name, queue_link);
    if (names.threads < THREADS)
        add_thread();
}

bool names_is_name(const char *address)
{
    return *address != '[' && address[strspn(address, "0123456789.")] != ':';
}

static void keep(const char *address, bool looks_up)
{
    if (!names_is_name(address))
        return;
    pthread_mutex_lock(&names.lock);
    struct name *name = find(address);
    if (!name) {
        name = hive_calloc(1, sizeof *name);
        snprintf(name->address, sizeof name->address, "%s", address);
        if (!tsearch(name, &names.tree, array_compare_texts))
            abort(); /* out of memory */
        LIST_INSERT_HEAD(&names.all, name, link);
        request_lookup(name);
    }
    name->kept_ms = hive_clock_monotonic_ms();
    if (looks_up || name->kept_ms - name->requested_ms >= (name->hosts.count ? REFRESH_MS : RETRY_MS))
        request_lookup(name);
    pthread_mutex_unlock(&names.lock);
}

void names_keep(const char *address)
{
    keep(address, false);
}

void names_look_up(const char *address)
{
    keep(address, true);
}

void names_expire(void)
{
    int64_t now_ms = hive_clock_monotonic_ms();
    pthread_mutex_lock(&names.lock);
    for (struct name *name = LIST_FIRST(&names.all), *next; name; name = next) {
        next = LIST_NEXT(name, link);
        if (name->state != IDLE || now_ms - name->kept_ms < UNUSED_MS)
            continue;
        tdelete(name, &names.tree, array_compare_texts);
        LIST_REMOVE(name, link);
        free(name);
    }
    pthread_mutex_unlock(&names.lock);
}

bool names_refresh(const char *address)
{
    pthread_mutex_lock(&names.lock);
    struct name *name = find(address);
    bool is_known = name && name->hosts.count > 0;
    if (is_known)
        request_lookup(name);
    pthread_mutex_unlock(&names.lock);
    return is_known;
}

bool names_is_pending(const char *address)
{
    pthread_mutex_lock(&names.lock);
    const struct name *name = find(address);
    bool is_pending = name && name->state != IDLE && !name->hosts.count;
    pthread_mutex_unlock(&names.lock);
    return is_pending;
}

bool names_is_answer_expected(const char *address)
{
    pthread_mutex_lock(&names.lock);
    const struct name *name = find(address);
    bool is_expected =
        name && name->state != IDLE && hive_clock_monotonic_ms() - name->requested_ms < EXPECTED_MS;
    pthread_mutex_unlock(&names.lock);
    return is_expected;
}

bool names_find(const char *address, struct name_hosts *hosts)
{
    pthread_mutex_lock(&names.lock);
    const struct name *name = find(address);
    *hosts = name ? name->hosts : (struct name_hosts){0};
    pthread_mutex_unlock(&names.lock);
    return hosts->count > 0;
}
