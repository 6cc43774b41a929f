/* Nodes and clients read tokens in the same way: they agree about line ends and the greatest length. */
#include "security/token.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"

#define TOKEN_FILE_BYTES 4096 /* room for white space; more is some other file, given by mistake */

int hive_token_take(const char *source, const char *text, char token[HIVE_TOKEN_BYTES],
                    struct hive_error *error)
{
    const char *whole = text;
    text += hive_text_blanks(text);
    size_t bytes = hive_text_word(text, "");
    if (!bytes)
        return hive_error_set(error, -EINVAL,
                              "%s contains no token: write one line of letters and digits to it", source);
    if (bytes >= HIVE_TOKEN_BYTES)
        return hive_error_set(error, -EINVAL, "the token in %s is longer than %d characters", source,
                              HIVE_TOKEN_BYTES - 1);
    const char *rest = text;
    while (*rest > ' ' && *rest <= '~')
        rest++;
    rest += hive_text_blanks(rest);
    int line = 1;
    for (const char *at = whole; at < rest; at++)
        line += *at == '\n';
    if (*rest)
        return hive_error_set(
            error, -EINVAL,
            "the token in %s must be one word of printable ASCII characters, but line %d has something else",
            source, line);
    memcpy(token, text, bytes);
    token[bytes] = '\0';
    return 0;
}

int hive_token_read(const char *path, char token[HIVE_TOKEN_BYTES], struct hive_error *error)
{
    struct hive_buffer content = {0};
    int result = hive_text_read(path, TOKEN_FILE_BYTES, &content, error);
    if (!result)
        result = hive_token_take(path, content.data, token, error);
    hive_buffer_finish(&content);
    return result;
}

int hive_token_of_environment(char token[HIVE_TOKEN_BYTES], struct hive_error *error)
{
    const char *text = getenv("HIVE_TOKEN");
    token[0] = '\0';
    return text && *text ? hive_token_take("$HIVE_TOKEN", text, token, error) : 0;
}

/* ---- tokens to join a cluster ---- */

#define JOIN_PREFIX "hive-"
#define KEY_DIGITS  32

static const char *const roles[] = {"queen", "drone"};

void hive_join_token_format(const char *token, bool is_drone, uint64_t number, const char *authority,
                            char text[HIVE_TOKEN_BYTES])
{
    char name[HIVE_NAME_BYTES], key[HIVE_TOKEN_BYTES];
    snprintf(name, sizeof name, HIVE_JOIN_MARK "%s.%" PRIu64, roles[is_drone], number);
    hive_drone_key(token, name, key);
    snprintf(text, HIVE_TOKEN_BYTES, JOIN_PREFIX "%s-%" PRIu64 "-%s-%s", roles[is_drone], number,
             strrchr(key, ':') + 1, authority);
}

bool hive_join_token_parse(const char *text, struct hive_join_token *joining)
{
    char role[6], key[KEY_DIGITS + 1];
    uint64_t number;
    int bytes = 0;
    if (sscanf(text, JOIN_PREFIX "%5[a-z]-%" SCNu64 "-%32[0-9a-f]-%64[0-9a-f]%n", role, &number, key,
               joining->authority, &bytes) != 4 ||
        text[bytes] || strlen(key) != KEY_DIGITS || strlen(joining->authority) != HIVE_DIGEST_BYTES - 1)
        return false;
    joining->is_drone = strcmp(role, roles[1]) == 0;
    snprintf(joining->key, sizeof joining->key, "drone:" HIVE_JOIN_MARK "%s.%" PRIu64 ":%s", role, number,
             key);
    return joining->is_drone || strcmp(role, roles[0]) == 0;
}

bool hive_join_token_begins(const char *text)
{
    char role[6], digit[2];
    return sscanf(text, JOIN_PREFIX "%5[a-z]-%1[0-9]", role, digit) == 2 &&
           (strcmp(role, roles[0]) == 0 || strcmp(role, roles[1]) == 0);
}

bool hive_join_name_parse(const char *name, bool *is_drone, uint64_t *number)
{
    char role[6];
    int bytes = 0;
    if (sscanf(name, HIVE_JOIN_MARK "%5[a-z].%" SCNu64 "%n", role, number, &bytes) != 2 || name[bytes])
        return false;
    *is_drone = strcmp(role, roles[1]) == 0;
    return true;
}
