/* The environment variables of another system's client may be set while the user watches Hive. So they cause
 * no error and no prompt, unless it is clear that the cluster runs that other system. */
#include "source/access.h"

#include <errno.h>
#include <unistd.h>

#include "base/parse.h"
#include "hive/memory.h"
#include "systems/system.h"

const char *access_variable(const char *name)
{
    for (size_t i = 0; hive_systems[i]; i++) {
        const char *value = hive_systems[i]->credentials ? hive_systems[i]->credentials(name) : NULL;
        if (value && value[0])
            return value;
    }
    return NULL;
}

/* Returns `option` if it was given, and otherwise the value of the client's variable, or NULL. */
static const char *choose(const char *option, const char *variable)
{
    return option ? option : access_variable(variable);
}

void access_trust(struct access *access, const char *address)
{
    struct hive_credentials *given = &access->given;
    given->named = hive_realloc(given->named, given->named_count + 1, sizeof *given->named);
    snprintf(given->named[given->named_count++], sizeof *given->named, "%s", address);
}

/* Adds the addresses in `urls` to the trusted ones, and decides whether TLS is used. The scheme of a URL
 * decides that. Without a scheme, any TLS setting turns TLS on. Returns 0, or -EINVAL and a message. */
static int read_urls(struct access *access, const struct hive_strings *urls, struct hive_error *error)
{
    struct hive_credentials *given = &access->given;
    bool has_setting = given->files.ca || given->files.certificate || given->is_unverified;
    for (size_t i = 0; i < urls->count; i++) {
        struct hive_address address;
        char text[HIVE_ADDRESS_BYTES];
        if (hive_parse_address(urls->items[i], &address, error))
            return hive_error_prefix(error, -EINVAL, "--connect");
        hive_address_format(&address, text);
        access_trust(access, text);
        given->names_localhost |=
            hive_address_text_is_loopback(text) && strcasestr(urls->items[i], "localhost");
        given->uses_tls |=
            strcasestr(urls->items[i], "https://") || (has_setting && !strcasestr(urls->items[i], "http://"));
    }
    return 0;
}

static int check_files(const struct hive_tls_files *files, struct hive_error *error)
{
    const char *paths[] = {files->ca, files->certificate, files->key};
    if (!files->certificate != !files->key)
        return hive_error_set(error, -EINVAL, "--cert and --key must be given together");
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (paths[i] && access(paths[i], R_OK))
            return hive_error_set(error, -EINVAL, "cannot read %s: %s", paths[i], strerror(errno));
    return 0;
}

/* Sets the user and the password from the options or the variables. The password may follow the user after a
 * colon. If it is missing and the cluster is known not to be Hive, asks for it on the terminal. */
static int read_user(struct access *access, const struct access_options *options, struct hive_error *error)
{
    const char *password = choose(options->password, "PASSWORD");
    char *rest = access->user = hive_strdup(choose(options->user, "USER"));
    if (!rest)
        return options->password ? hive_error_set(error, -EINVAL, "--password needs --user") : 0;
    if (!password) {
        strsep(&rest, ":");
        password = rest;
    }
    if (!password && access->is_foreign && isatty(STDIN_FILENO))
        password = getpass("Password: ");
    if (!password && access->is_foreign)
        return hive_error_set(error, -EINVAL, "the user %s needs a password: add --password", access->user);
    access->given.password = access->password = hive_strdup(password);
    access->given.user = password ? access->user : NULL;
    return 0;
}

int access_read(struct access *access, const struct access_options *options, const struct hive_strings *urls,
                struct hive_error *error)
{
    struct hive_credentials *given = &access->given;
    const char *skips = access_variable("INSECURE_SKIP_TLS_VERIFY");
    if (skips)
        hive_parse_bool(skips, &given->is_unverified);
    given->is_unverified |= options->skips_verification;
    given->files = (struct hive_tls_files){.ca = choose(options->cacert, "CACERT"),
                                           .certificate = choose(options->cert, "CERT"),
                                           .key = choose(options->key, "KEY")};
    access->is_foreign |=
        options->cacert || options->cert || options->key || options->user || options->skips_verification;
    int result = read_urls(access, urls, error);
    if (!result && access->is_foreign)
        result = check_files(&given->files, error);
    return result ? result : read_user(access, options, error);
}

/* Replaces `*option` by a copy, which the caller frees, and erases the original from `from` to its end.
 * Returns the copy. `from` points into `*option`; if it is NULL, nothing is erased. */
static char *hide(const char **option, const char *from)
{
    char *copy = hive_strdup(*option);
    if (from)
        memset((char *)from, 0, strlen(from));
    *option = copy;
    return copy;
}

void access_hide_password(struct access_options *options)
{
    options->copies[0] = hide(&options->user, options->user ? strchr(options->user, ':') : NULL);
    options->copies[1] = hide(&options->password, options->password);
}

void access_options_finish(struct access_options *options)
{
    free(options->copies[0]);
    free(options->copies[1]);
}

void access_finish(struct access *access)
{
    free(access->given.named);
    free(access->user);
    free(access->password);
    *access = (struct access){0};
}
