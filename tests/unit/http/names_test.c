/* Which answers of a name server replace the last known addresses. */
#include "http/names.h"

#include <dlfcn.h>
#include <netdb.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/unit.h"

#define ADDRESS "node.test:8080"

static const char *_Atomic answer;
static atomic_int failure, lookups;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    __typeof__(getaddrinfo) *original = (__typeof__(original))dlsym(RTLD_NEXT, "getaddrinfo");
    int code = failure;
    (void)name;
    lookups++;
    return code ? code : original(answer, service, hints, found);
}

/* "": there is none. */
static void await_host(const char *expected)
{
    struct name_hosts hosts;
    for (int turn = 0; turn < 30000; turn++) {
        if (strcmp(names_find(ADDRESS, &hosts) ? hosts.items[0] : "", expected) == 0)
            return;
        names_refresh(ADDRESS);
        usleep(1000);
    }
    fail_msg("the name does not lead to '%s'", expected);
}

TEST(only_answers_change_the_addresses)
{
    assert_false(names_refresh(ADDRESS));
    answer = "127.0.0.1";
    names_keep(ADDRESS);
    await_host("127.0.0.1");
    answer = "127.0.0.2";
    await_host("127.0.0.2");

    failure = EAI_AGAIN;
    for (int enough = lookups + 3; lookups < enough; usleep(1000))
        assert_true(names_refresh(ADDRESS));
    names_expire();
    await_host("127.0.0.2");

    failure = EAI_NONAME;
    await_host("");
}
