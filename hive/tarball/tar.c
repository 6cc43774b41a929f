/* tar refuses names with "..", makes absolute ones relative, and creates symbolic links that could lead
 * outside only after all files. */
#include "tarball/tar.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <unistd.h>

#include "base/spawn.h"
#include "hive/memory.h"
#include "options/words.h"

#define PIPE_BYTES (1024 * 1024)
/* Offsets in the first header of an archive, and the type of a global pax header. */
#define TYPE_AT     156
#define MAGIC_AT    257
#define TYPE_GLOBAL 'g'

/* Returns the name or path of the tar program, which the caller frees. `make static` packs its own tar, since
 * a small system has only that of BusyBox. */
static char *program(void)
{
    char packed[PATH_MAX];
    return hive_process_is_packed(packed) ? hive_format("%s/hive-tar", dirname(packed)) : hive_strdup("tar");
}

/* Returns the environment for tar, which the caller frees. It has only $PATH: no $TAR_OPTIONS, and no locale
 * that would convert names. */
static char **environment(void)
{
    struct words variables = {0};
    const char *path = getenv("PATH");
    words_add(&variables, hive_format("PATH=%s", path ? path : "/usr/bin:/bin"));
    return variables.items;
}

int tar_check(struct hive_error *error)
{
    struct words words = {0};
    char **variables = environment();
    words_add(&words, program());
    words_copy(&words, "--pax-option=comment=", "--version");
    const struct spawn spawn = {.argv = words.items,
                                .searches_path = true,
                                .environment = variables,
                                .streams = {SPAWN_NULL, SPAWN_NULL, SPAWN_NULL}};
    int status = spawn_run(&spawn, NULL, error);
    words_free(words.items);
    words_free(variables);
    if (status > 0 || status == -ENOENT)
        return hive_error_set(error, -ENOENT, "GNU tar is not in the drone's $PATH: install the package tar");
    return status;
}

/* Starts tar with `options` in the directory `root`. `stream` is the standard stream of tar that carries the
 * archive. */
static int start(struct tar *tar, const char *root, const char *const *options, int stream,
                 struct hive_error *error)
{
    int archive[2], messages[2];
    if (pipe2(archive, O_CLOEXEC) < 0)
        return hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
    if (pipe2(messages, O_CLOEXEC | O_NONBLOCK) < 0) { /* what does not fit is dropped */
        int result = hive_error_set(error, -errno, "cannot make a pipe: %s", strerror(errno));
        close(archive[0]);
        close(archive[1]);
        return result;
    }
    *tar = (struct tar){.archive = archive[1 - stream], .messages = messages[0]};
    fcntl(tar->archive, F_SETFL, O_NONBLOCK);
    fcntl(tar->archive, F_SETPIPE_SZ, PIPE_BYTES);

    struct words words = {0};
    char **variables = environment();
    words_add(&words, program());
    words_copy(&words, "--file=-", "--blocking-factor=128", "--acls", "--warning=none");
    words_copy_all(&words, options);
    struct spawn spawn = {.argv = words.items,
                          .searches_path = true,
                          .environment = variables,
                          .directory = root,
                          .has_own_group = true,
                          .death_signal = SIGKILL,
                          .streams = {SPAWN_NULL, SPAWN_NULL, messages[1]}};
    spawn.streams[stream] = archive[stream];
    int result = spawn_start(&spawn, &tar->process, error);
    words_free(words.items);
    words_free(variables);
    close(archive[stream]);
    close(messages[1]);
    if (result) {
        close(tar->archive);
        close(tar->messages);
    }
    return result;
}

int tar_pack(struct tar *tar, const char *root, const struct inventory *inventory, bool has_names,
             struct hive_error *error)
{
    char label[INVENTORY_LABEL_BYTES];
    inventory_format_label(inventory, label);
    char *comment = hive_format("--pax-option=globexthdr.name=pax_global_header,comment=%s", label);
    const char *options[] = {"--create",
                             "--format=pax",
                             "--sparse",
                             "--xattrs",
                             "--warning=file-changed",
                             comment,
                             ".",
                             has_names ? NULL : "--numeric-owner",
                             NULL};
    int result = start(tar, root, options, STDOUT_FILENO, error);
    free(comment);
    return result;
}

int tar_unpack(struct tar *tar, const char *root, struct hive_error *error)
{
    const char *options[] = {"--extract", "--same-permissions", NULL};
    return start(tar, root, options, STDIN_FILENO, error);
}

int tar_end(struct tar *tar, int cancel, struct hive_error *error)
{
    char text[HIVE_ERROR_BYTES] = "";
    if (tar->archive >= 0)
        close(tar->archive);
    int status = spawn_wait_at_most(tar->process.pid, INT_MAX, cancel);
    ssize_t bytes = read(tar->messages, text, sizeof text - 1);
    close(tar->messages);
    if (!status)
        return 0;
    if (bytes <= 0)
        return hive_error_set(error, -EIO, "tar has ended with status %d", spawn_shell_status(status));
    char *second = strchrnul(text, '\n'); /* the first line may be a mere warning */
    if (*second && second[1])
        *second = ' ';
    return hive_error_set(error, -EIO, "%.*s", (int)strcspn(text, "\n"), text);
}

int tar_read_label(const char *head, size_t bytes, struct inventory *inventory, struct hive_error *error)
{
    *inventory = (struct inventory){0};
    if (bytes < TAR_EDGE_BYTES || memcmp(head + MAGIC_AT, "ustar", strlen("ustar")) != 0)
        return hive_error_set(error, -EINVAL,
                              "this is no tar archive with files. If it is compressed, use a pipe: 'zcat "
                              "FILE | hive data restore NAME -'");
    int result =
        head[TYPE_AT] == TYPE_GLOBAL ? inventory_find_label(head, TAR_EDGE_BYTES, inventory) : -ENOENT;
    if (result == -EINVAL)
        hive_error_set(error, result, "the label of the archive is damaged, or from a newer version of Hive");
    return result;
}
