/* Each file is {"queens":[…]}. Its name is a digest of the authority and of $HIVE_CONNECT, so that the queens
 * of one cluster are never tried for another. */
#include "client/known_queens.h"

#include <fcntl.h>

#include "client/address_list.h"
#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "hive/signature.h"
#include "hive/tls.h"

#define FILE_BYTES ((size_t)1024 * 1024)
#define FRESH_S    10
#define ATTEMPT_MS 600

/* Returns the path of the file with the saved queens of this target, or NULL if queens are not saved for such
 * a target. The caller frees the path. */
static char *find_path(const struct hive_target *target)
{
    const struct hive_tls_files *tls = hive_tls_files();
    const char *connect = getenv("HIVE_CONNECT");
    struct hive_buffer text = {0};
    char digest[HIVE_DIGEST_BYTES], *path = NULL, *state = hive_file_state_directory(NULL);
    if (state && tls && connect && *target->token && !hive_file_read(tls->ca, FILE_BYTES, &text, NULL)) {
        hive_buffer_append_text(&text, connect);
        hive_digest(text.data, text.size, digest);
        path = hive_format("%s/.queens/%.32s", state, digest);
    }
    hive_buffer_finish(&text);
    free(state);
    return path;
}

static void load(const char *path, struct hive_strings *queens)
{
    struct hive_buffer text = {0};
    if (hive_file_read(path, FILE_BYTES, &text, NULL) == 0 && text.size) {
        cJSON *json = hive_json_parse_object(text.data, text.size, NULL);
        address_list_read(json, "queens", queens);
        cJSON_Delete(json);
    }
    hive_buffer_finish(&text);
}

void known_queens_add(struct hive_target *target)
{
    struct hive_strings queens = {0};
    char *path = find_path(target);
    if (path)
        load(path, &queens);
    address_list_extend_target(&queens, target);
    hive_strings_finish(&queens);
    free(path);
}

/* Requests the members of the target's cluster, and adds their addresses to `queens`. The request is signed,
 * so an answer counts only if it is signed, too. */
static void request_members(const struct hive_target *target, struct hive_strings *queens)
{
    const struct hive_call call = {
        .method = "GET", .path = "/members", .is_idempotent = true, .attempt_ms = ATTEMPT_MS};
    struct hive_answer answer;
    struct hive_error error;
    if (hive_call(target, &call, &answer, &error) == HIVE_EXIT_OK && answer.body.size) {
        cJSON *json = hive_json_parse_object(answer.body.data, answer.body.size, NULL);
        const cJSON *member, *members = hive_json_find(hive_json_find(json, "configuration"), "members");
        cJSON_ArrayForEach(member, members) {
            const char *address;
            if (hive_json_string(member, "address", &address, NULL) == 0)
                address_list_add(queens, address);
        }
        cJSON_Delete(json);
    }
    hive_answer_finish(&answer);
}

/* Returns true if the file at `path` is due for an update, and then touches it or creates its directory. The
 * file's modification time shows the last attempt. */
static bool begin_update(const char *path)
{
    struct stat status;
    if (stat(path, &status) == 0)
        return llabs(hive_clock_unix_ms() / 1000 - status.st_mtime) >= FRESH_S &&
               utimensat(AT_FDCWD, path, NULL, 0) == 0;
    char *directory = hive_format("%.*s", (int)(strrchr(path, '/') - path), path);
    bool exists = hive_file_make_directories(directory, 0700, NULL) == 0;
    free(directory);
    return exists;
}

void known_queens_update(const struct hive_target *target)
{
    struct hive_strings queens = {0};
    struct hive_buffer json = {0};
    char *path = target->count ? find_path(target) : NULL;
    if (path && begin_update(path))
        request_members(target, &queens);
    if (queens.count) {
        address_list_append_json(&json, "queens", &queens);
        json.data[0] = '{'; /* instead of the comma */
        hive_buffer_append_text(&json, "}\n");
        hive_file_write(path, json.data, json.size, 0600, NULL);
    }
    hive_buffer_finish(&json);
    hive_strings_finish(&queens);
    free(path);
}
