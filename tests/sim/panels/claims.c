/* Matches sentences with patterns, and keeps the count of the verdicts. */
#include "sim/panels/claims.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TALLIES  256
#define EXAMPLES 2 /* of each claim that is false; from different runs */

/* ---- patterns ---- */

const char *claims_read_queen(const char *text, uint64_t *queen)
{
    bool is_address = strncmp(text, "queen-", 6) == 0; /* "queen-4:1" */
    const char *digit = text + (is_address ? 6 : 1);
    if (text[0] != 'q' || !isdigit(*digit))
        return NULL;
    *queen = TRUTH_BIT(*digit - '0');
    return digit + (is_address ? 3 : 1);
}

/* Reads "q1, q4" or "5 nodes", which stands for the actors. Returns the rest of the text, or NULL. */
static const char *read_names(const char *text, uint64_t actors, uint64_t *names)
{
    *names = 0;
    if (*text - '0' == lanes_size(actors) && strncmp(text + 1, " nodes", 6) == 0) {
        *names = actors;
        return text + 7;
    }
    for (uint64_t queen; (text = claims_read_queen(text, &queen)); text += 2) {
        *names |= queen;
        if (strncmp(text, ", q", 3) != 0)
            return text;
    }
    return NULL;
}

/* Reads the first of the texts in "(one|other)" that is there. Returns the rest of the text, or NULL. */
static const char *read_choice(const char *text, const char *choice)
{
    while (*choice++ != ')') {
        size_t bytes = strcspn(choice, "|)");
        if (strncmp(text, choice, bytes) == 0)
            return text + bytes;
        choice += bytes;
    }
    return NULL;
}

static bool matches(const char *pattern, struct claim *claim)
{
    const char *text = claim->text;
    uint64_t *names = claim->names, *numbers = claim->numbers;
    for (; text && *pattern && *pattern != '*'; pattern++) {
        char *end;
        if (*pattern == '@') {
            text = read_names(text, claim->actors, names++);
        } else if (*pattern == '%' && isdigit(*text)) {
            *numbers++ = strtoull(text, &end, 10);
            text = end;
        } else if (*pattern == '(') {
            text = read_choice(text, pattern);
            pattern = strchr(pattern, ')');
        } else if (*pattern != *text++) {
            return false;
        }
    }
    return text && (*pattern == '*' || !*text);
}

bool claims_judge(const struct claim_rule *rules, struct claim *claim)
{
    for (; rules->pattern; rules++) {
        if (matches(rules->pattern, claim)) {
            claims_count(rules->pattern, rules->is_true(claim), claim);
            return true;
        }
    }
    return false;
}

/* ---- verdicts ---- */

static struct tally {
    const char *name;
    uint64_t checked, wrong, wrong_runs, last_wrong_seed;
} tallies[TALLIES];

static void print_example(const char *name, const struct claim *claim)
{
    static const char *const releases[] = {
        [TRUTH_CURRENT] = "this release", [TRUTH_1_5] = "release 1.5.0", [TRUTH_1_4] = "release 1.4.0"};
    struct hive_buffer diagram = {0};
    if (claim->diagram)
        lanes_print(claim->diagram, 110, false, &diagram);
    printf("seed %" PRIu64 ", %s, at %.3f s: \"%s\" about %.6f s is false (%s)\n%s\n%s\n", truth.seed,
           releases[truth.release], (double)(truth.now_us - TRUTH_EPOCH_US) / 1e6, claim->text,
           (double)(claim->time_us - TRUTH_EPOCH_US) / 1e6, name, claim->context ? claim->context : "",
           diagram.data ? diagram.data : "");
    hive_buffer_finish(&diagram);
}

void claims_count(const char *name, bool is_true, const struct claim *claim)
{
    struct tally *tally = tallies;
    while (tally->name && tally->name != name)
        tally++;
    assert(tally < tallies + TALLIES - 1);
    tally->name = name;
    tally->checked++;
    tally->wrong += !is_true;
    if (is_true || tally->last_wrong_seed == truth.seed)
        return;
    tally->last_wrong_seed = truth.seed;
    if (++tally->wrong_runs <= EXAMPLES)
        print_example(name, claim);
}

bool claims_report(void)
{
    bool is_all_true = true;
    printf("%9s %7s %7s  %s\n", "checked", "false", "in runs", "claim");
    for (const struct tally *tally = tallies; tally->name; tally++) {
        printf("%9" PRIu64 " %7" PRIu64 " %7" PRIu64 "  %s\n", tally->checked, tally->wrong,
               tally->wrong_runs, tally->name);
        is_all_true &= !tally->wrong;
    }
    return is_all_true;
}
