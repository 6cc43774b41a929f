/* Reads the checksums of a backup, and compares its files with them. */
#include "backup/checksums.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "hive/file.h"
#include "hive/memory.h"

#define READ_BYTES    ((size_t)1024 * 1024)
#define SUMS_BYTES    ((size_t)64 * 1024 * 1024)
#define DIGEST_DIGITS (CHECKSUM_BYTES - 1)

/* Adds the checksum in a trimmed line, and returns false if the line has none. sha256sum writes '*' before
 * the name of a file that it has read in binary mode, as it does on Windows. */
static bool take_line(struct checksums *sums, char *line)
{
    if (strspn(line, "0123456789abcdefABCDEF") != DIGEST_DIGITS)
        return false;
    size_t blanks = hive_text_blanks(line + DIGEST_DIGITS);
    const char *name = line + DIGEST_DIGITS + blanks;
    text_skip(&name, '*');
    if (strncmp(name, "./", strlen("./")) == 0)
        name += strlen("./");
    if (!blanks || !*name)
        return false;
    for (size_t i = 0; i < DIGEST_DIGITS; i++)
        line[i] = (char)tolower((unsigned char)line[i]);
    hive_strings_append(&sums->digests, line, DIGEST_DIGITS);
    hive_strings_append(&sums->names, name, strlen(name));
    return true;
}

/* Converts `content` to text. A NUL character, which a fault of the disk can leave, spoils only its own line.
 * Returns 0, or a negative errno and a message. */
static int decode(const char *path, const struct hive_buffer *content, struct hive_buffer *text,
                  struct hive_error *error)
{
    hive_buffer_append(text, content->data, content->size);
    if (hive_text_decode(path, text, NULL) == 0)
        return 0;
    hive_buffer_finish(text);
    for (size_t i = 0; i < content->size; i++)
        hive_buffer_append(text, content->data[i] ? &content->data[i] : "?", 1);
    return hive_text_decode(path, text, error);
}

int checksums_parse(struct checksums *sums, const char *directory, const struct hive_buffer *content,
                    struct hive_error *error)
{
    *sums = (struct checksums){.directory = directory};
    struct hive_buffer text = {0};
    char *path = hive_format("%s/" BACKUP_SUMS, directory);
    int result = decode(path, content, &text, error);
    struct hive_lines lines = {.name = path, .rest = text.data};
    for (char *line; !result && (line = hive_lines_next(&lines));)
        if (!take_line(sums, line) && !sums->bad_line)
            sums->bad_line = lines.number;
    if (!result && !sums->names.count)
        result = hive_error_set(error, -EINVAL,
                                "%s is damaged: it has no checksum in the format of sha256sum", path);
    hive_lines_finish(&lines);
    hive_buffer_finish(&text);
    free(path);
    return result;
}

int checksums_load(struct checksums *sums, const char *directory, struct hive_error *error)
{
    struct hive_buffer content = {0};
    *sums = (struct checksums){.directory = directory};
    char *path = hive_format("%s/" BACKUP_SUMS, directory);
    int result = hive_file_read(path, SUMS_BYTES, &content, error);
    if (!result)
        result = checksums_parse(sums, directory, &content, error);
    hive_buffer_finish(&content);
    free(path);
    return result;
}

void checksums_finish(struct checksums *sums)
{
    hive_strings_finish(&sums->names);
    hive_strings_finish(&sums->digests);
}

/* Returns true if `listed` is `digest` with some damaged digits. The digests of two different files agree in
 * about 4 of their 64 digits, and in half of them with a probability below 1e-20. */
static bool is_damaged_copy(const char *listed, const char *digest)
{
    size_t equal = 0;
    for (size_t i = 0; listed[i] && digest[i]; i++)
        equal += listed[i] == digest[i];
    return equal >= DIGEST_DIGITS / 2;
}

int checksums_compare(const struct checksums *sums, const char *name, const char *digest,
                      struct hive_error *error)
{
    const char *listed = NULL;
    for (size_t i = 0; i < sums->names.count; i++) {
        if (strcmp(sums->names.items[i], name) != 0)
            continue;
        listed = sums->digests.items[i];
        if (strcmp(listed, digest) == 0)
            return 0;
    }
    if (listed && is_damaged_copy(listed, digest))
        return hive_error_set(error, -ENODATA,
                              "%s/" BACKUP_SUMS " is damaged: the checksum for %s has some wrong digits",
                              sums->directory, name);
    if (listed)
        return hive_error_set(error, -EBADMSG, "%s/%s does not match its checksum in " BACKUP_SUMS,
                              sums->directory, name);
    if (sums->bad_line)
        return hive_error_set(error, -ENODATA,
                              "%s/" BACKUP_SUMS " is damaged: line %d is no checksum, and it has none for %s",
                              sums->directory, sums->bad_line, name);
    return hive_error_set(error, -ENODATA, "%s/" BACKUP_SUMS " is incomplete: it has no checksum for %s",
                          sums->directory, name);
}

int checksums_digest_file(const char *path, void (*on_progress)(const void *context), const void *context,
                          char digest[CHECKSUM_BYTES], struct hive_error *error)
{
    gnutls_hash_hd_t hash;
    uint8_t binary[DIGEST_DIGITS / 2];
    char *piece = hive_malloc(READ_BYTES);
    if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA256))
        abort(); /* out of memory */
    int file = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t bytes = -1;
    while (file >= 0 && (bytes = read(file, piece, READ_BYTES)) > 0) {
        gnutls_hash(hash, piece, (size_t)bytes);
        if (on_progress)
            on_progress(context);
    }
    int result = bytes < 0 ? hive_error_set(error, -errno, "cannot read %s: %s", path, strerror(errno)) : 0;
    if (file >= 0)
        close(file);
    gnutls_hash_deinit(hash, binary);
    for (size_t i = 0; i < sizeof binary; i++)
        snprintf(digest + 2 * i, CHECKSUM_BYTES - 2 * i, "%02x", binary[i]);
    free(piece);
    return result;
}

/* Does the work of checksums_check_snapshot for the directory of one backup. */
static int check_snapshot_in(const char *directory, char **warning, struct hive_error *error)
{
    struct checksums sums;
    struct hive_error fault;
    bool has_changed = false;
    char digest[CHECKSUM_BYTES], *path = hive_format("%s/" BACKUP_SNAPSHOT, directory);
    int result = checksums_load(&sums, directory, &fault);
    if (!result)
        result = checksums_digest_file(path, NULL, NULL, digest, &fault);
    if (!result) {
        result = checksums_compare(&sums, BACKUP_SNAPSHOT, digest, &fault);
        has_changed = result == -EBADMSG;
    }
    checksums_finish(&sums);
    free(path);
    if (has_changed)
        return hive_error_set(error, result, "%s; " CHECKSUMS_ADVICE, fault.message, directory);
    if (result && result != -ENOENT)
        *warning = hive_format("%s; continuing without checking that the snapshot belongs to this backup",
                               fault.message);
    return 0;
}

int checksums_check_snapshot(const char *backup, char **warning, struct hive_error *error)
{
    struct stat status;
    *warning = NULL;
    bool is_folder = stat(backup, &status) == 0 && S_ISDIR(status.st_mode);
    char *directory = is_folder ? backup_folder_find(backup, error) : backup_folder_of_snapshot(backup);
    if (!directory)
        return is_folder ? -ENOENT : 0;
    int result = check_snapshot_in(directory, warning, error);
    free(directory);
    return result;
}
