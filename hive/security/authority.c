/* Reads and writes the files of a node's identity, and signs certificates with them. */
#include "security/authority.h"

#include "hive/certificate.h"
#include "hive/file.h"
#include "hive/memory.h"

int identity_load(const char *path, char **text, struct hive_error *error)
{
    struct hive_buffer content = {0};
    int result = hive_file_read(path, IDENTITY_FILE_BYTES, &content, error);
    *text = hive_buffer_take(&content);
    return result;
}

/* Without a change nothing is written, so that a node can start again on a full disk. */
int identity_save(const char *path, const char *text, struct hive_error *error)
{
    char *old;
    bool is_same = identity_load(path, &old, NULL) == 0 && strcmp(old, text) == 0;
    free(old);
    return is_same ? 0 : hive_file_write(path, text, strlen(text), 0600, error);
}

int identity_create_key(const char *path, struct hive_error *error)
{
    struct hive_buffer key = {0};
    hive_key_create(&key);
    int result = identity_save(path, key.data, error);
    hive_buffer_finish(&key);
    return result;
}

int identity_issue(const struct identity *identity, const char *request, const char *const *hosts,
                   bool is_drone, struct hive_buffer *certificate, struct hive_error *error)
{
    char *authority, *key = NULL;
    int result = identity_load(identity->authority, &authority, error);
    if (!result)
        result = identity_load(identity->authority_key, &key, error);
    struct hive_certificate_order order = {.authority = authority,
                                           .authority_key = key,
                                           .request = request,
                                           .hosts = hosts,
                                           .is_drone = is_drone,
                                           .lifetime_s = identity->lifetime_s};
    if (!result)
        result = hive_certificate_issue(&order, certificate, error);
    if (key)
        explicit_bzero(key, strlen(key));
    free(key);
    free(authority);
    return result;
}
