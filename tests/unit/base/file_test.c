/* Files: whole or not at all, trees removed without leaving them, and locks that end with their holder. */

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hive/file.h"
#include "hive/log.h"
#include "hive/memory.h"
#include "lib/unit.h"

static char *folder;

BEFORE_EACH
{
    const char *base = getenv("TMPDIR");
    folder = hive_format("%s/hive-file-XXXXXX", base ? base : "/tmp");
    assert_true(mkdtemp(folder));
}

AFTER_EACH
{
    int result = hive_file_remove_tree(folder, NULL);
    free(folder);
    assert_int_equal(result, 0);
}

/* FOLDER/PART; good until four calls later. */
static const char *in_folder(const char *part)
{
    static char paths[4][512];
    static int next;
    char *path = paths[next++ % 4];
    snprintf(path, sizeof paths[0], "%s/%s", folder, part);
    return path;
}

static size_t count_entries(const char *path)
{
    DIR *directory = opendir(path);
    assert_non_null(directory);
    size_t count = 0;
    while (readdir(directory))
        count++;
    closedir(directory);
    return count - 2; /* . and .. */
}

TEST(a_written_file_reads_back_and_leaves_nothing_beside)
{
    struct hive_buffer content = {0};
    struct hive_error error = {0};
    const char *path = in_folder("file");
    static const char *const texts[] = {"first", "", "a longer second content"};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(hive_file_write(path, texts[i], strlen(texts[i]), 0600, &error), 0);
        assert_int_equal(hive_file_read(path, 100, &content, &error), 0);
        assert_string_equal(content.data, texts[i]);
        assert_int_equal(content.size, strlen(texts[i]));
        assert_int_equal(count_entries(folder), 1);
    }
    struct stat status;
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(status.st_mode & 0777, 0600);
    hive_buffer_finish(&content);
}

TEST(a_failed_write_keeps_the_old_file)
{
    struct hive_error error = {0};
    assert_int_equal(mkdir(in_folder("taken"), 0700), 0);
    assert_int_equal(hive_file_write(in_folder("taken"), "x", 1, 0600, &error), -EISDIR);
    assert_non_null(strstr(error.message, "taken"));
    assert_int_equal(count_entries(folder), 1);
    assert_int_equal(hive_file_write(in_folder("missing/file"), "x", 1, 0600, &error), -ENOENT);
    assert_non_null(strstr(error.message, "missing/file"));
}

/* A process that exceeds its limit is killed in the middle of the write. */
TEST(a_killed_writer_leaves_nothing_beside_the_file)
{
    int status;
    assert_int_equal(hive_file_write(in_folder("file"), "old", 3, 0600, NULL), 0);
    pid_t writer = fork();
    if (writer == 0) {
        const struct rlimit limit = {.rlim_cur = 4096, .rlim_max = 4096}, none = {0};
        char *new = hive_calloc(8192, 1);
        setrlimit(RLIMIT_CORE, &none);
        setrlimit(RLIMIT_FSIZE, &limit);
        signal(SIGXFSZ, SIG_DFL);
        hive_file_write(in_folder("file"), new, 8192, 0600, NULL);
        _exit(0);
    }
    assert_int_equal(waitpid(writer, &status, 0), writer);
    assert_true(WIFSIGNALED(status));
    assert_int_equal(count_entries(folder), 1);
}

/* A rename would put a regular file in their place. */
TEST(only_regular_files_are_replaced)
{
    struct hive_error error = {0};
    struct stat before, after;
    const char *names[] = {"pipe", "socket", "device"};
    const mode_t kinds[] = {S_IFIFO, S_IFSOCK, S_IFCHR};
    for (size_t i = 0; i < 3; i++) {
        const char *path = in_folder(names[i]);
        if (mknod(path, kinds[i] | 0666, makedev(1, 3)) < 0) {
            assert_int_equal(kinds[i], S_IFCHR); /* only root can make one */
            continue;
        }
        assert_int_equal(stat(path, &before), 0);
        assert_int_equal(hive_file_write(path, "x", 1, 0600, &error), -EINVAL);
        assert_non_null(strstr(error.message, names[i]));
        assert_int_equal(lstat(path, &after), 0);
        assert_int_equal(after.st_ino, before.st_ino);
        assert_int_equal(after.st_mode, before.st_mode);
    }
    assert_true(count_entries(folder) <= 3);
}

TEST(a_replaced_file_keeps_its_owner_and_mode)
{
    struct stat status;
    const char *path = in_folder("file");
    assert_int_equal(hive_file_write(path, "old", 3, 0600, NULL), 0);
    assert_int_equal(chmod(path, 0664), 0);
    uid_t owner = geteuid() == 0 ? 12345 : geteuid();
    assert_int_equal(chown(path, owner, (gid_t)-1), 0);
    assert_int_equal(hive_file_write(path, "new", 3, 0600, NULL), 0);
    assert_int_equal(stat(path, &status), 0);
    assert_int_equal(status.st_mode & 07777, 0664);
    assert_int_equal(status.st_uid, owner);
    struct hive_error error = {0};
    assert_int_equal(chmod(path, 0444), 0);
    if (geteuid() != 0) /* root may write to it */
        assert_int_equal(hive_file_write(path, "newer", 5, 0600, &error), -EACCES);
}

TEST(the_file_behind_a_link_is_replaced)
{
    struct hive_buffer content = {0};
    struct stat status;
    const char *file = in_folder("file"), *link = in_folder("link");
    assert_int_equal(symlink("file", link), 0);
    for (int i = 0; i < 2; i++) { /* first it does not exist */
        assert_int_equal(hive_file_write(link, i ? "new" : "old", 3, 0600, NULL), 0);
        assert_int_equal(lstat(link, &status), 0);
        assert_true(S_ISLNK(status.st_mode));
        assert_int_equal(lstat(file, &status), 0);
        assert_true(S_ISREG(status.st_mode));
        assert_int_equal(hive_file_read(file, 100, &content, NULL), 0);
        assert_string_equal(content.data, i ? "new" : "old");
    }
    assert_int_equal(count_entries(folder), 2);
    hive_buffer_finish(&content);
}

TEST(the_missing_file_behind_a_link_is_not_left_empty)
{
    char *target;
    struct stat old;
    assert_int_equal(symlink("file", in_folder("link")), 0);
    assert_int_equal(hive_file_target(in_folder("link"), &target, &old, NULL), 0);
    assert_string_equal(strrchr(target, '/'), "/file");
    assert_int_equal(old.st_mode, 0);
    assert_int_equal(count_entries(folder), 1);
    free(target);
}

TEST(reading_stops_at_the_cap)
{
    struct hive_buffer content = {0};
    struct hive_error error = {0};
    const char *path = in_folder("file");
    size_t bytes = 200000;
    char *data = hive_malloc(bytes);
    memset(data, 'x', bytes);
    assert_int_equal(hive_file_write(path, data, bytes, 0600, NULL), 0);
    assert_int_equal(hive_file_read(path, bytes, &content, &error), 0);
    assert_int_equal(content.size, bytes);
    assert_memory_equal(content.data, data, bytes);
    assert_int_equal(hive_file_read(path, SIZE_MAX, &content, &error), 0);
    assert_int_equal(content.size, bytes);
    assert_int_equal(hive_file_read(path, bytes - 1, &content, &error), -EFBIG);
    assert_int_equal(content.size, 0);
    assert_non_null(strstr(error.message, path));
    free(data);
    hive_buffer_finish(&content);
}

TEST(reading_a_missing_name_is_an_error)
{
    struct hive_buffer content = {0};
    struct hive_error error = {0};
    assert_int_equal(hive_file_read(in_folder("none"), 10, &content, &error), -ENOENT);
    assert_non_null(strstr(error.message, "none"));
    assert_int_equal(hive_file_read(folder, 10, &content, &error), -EISDIR);
    hive_buffer_finish(&content);
}

TEST(directories_are_made_with_their_parents)
{
    struct hive_error error = {0};
    struct stat status;
    assert_int_equal(hive_file_make_directories(in_folder("a/b//c/"), 0700, &error), 0);
    assert_int_equal(stat(in_folder("a/b/c"), &status), 0);
    assert_true(S_ISDIR(status.st_mode));
    assert_int_equal(status.st_mode & 0777, 0700);
    assert_int_equal(hive_file_make_directories(in_folder("a/b/c"), 0700, &error), 0);
    assert_int_equal(hive_file_write(in_folder("a/file"), "", 0, 0600, NULL), 0);
    assert_int_equal(hive_file_make_directories(in_folder("a/file"), 0700, &error), -ENOTDIR);
    assert_int_equal(hive_file_make_directories(in_folder("a/file/b"), 0700, &error), -ENOTDIR);
    assert_non_null(strstr(error.message, "a/file"));
    assert_int_equal(hive_file_sync_directory(in_folder("a"), &error), 0);
    assert_int_equal(hive_file_sync_directory(in_folder("none"), &error), -ENOENT);
}

TEST(removing_a_tree_never_follows_links)
{
    struct hive_error error = {0};
    assert_int_equal(hive_file_make_directories(in_folder("outside/deep"), 0700, NULL), 0);
    assert_int_equal(hive_file_write(in_folder("outside/deep/kept"), "x", 1, 0600, NULL), 0);
    assert_int_equal(hive_file_make_directories(in_folder("tree/sub/sub"), 0700, NULL), 0);
    assert_int_equal(hive_file_write(in_folder("tree/sub/file"), "x", 1, 0600, NULL), 0);
    assert_int_equal(symlink(in_folder("outside"), in_folder("tree/sub/link")), 0);
    assert_int_equal(symlink("nowhere", in_folder("tree/dangling")), 0);
    assert_int_equal(hive_file_remove_tree(in_folder("tree"), &error), 0);
    assert_int_equal(access(in_folder("tree"), F_OK), -1);
    assert_int_equal(access(in_folder("outside/deep/kept"), F_OK), 0);
    assert_int_equal(hive_file_remove_tree(in_folder("tree"), &error), 0);

    assert_int_equal(symlink(in_folder("outside"), in_folder("link")), 0);
    assert_int_equal(hive_file_remove_tree(in_folder("link"), &error), 0);
    assert_int_equal(access(in_folder("link"), F_OK), -1);
    assert_int_equal(access(in_folder("outside/deep/kept"), F_OK), 0);
}

/* Deeper than there are descriptors, with names that its directories get while it is removed. */
TEST(a_deep_tree_is_removed)
{
    struct rlimit limit, before;
    struct hive_error error = {0};
    int start = open(".", O_RDONLY | O_DIRECTORY);
    assert_int_equal(hive_file_make_directories(in_folder("tree/0/1"), 0700, NULL), 0);
    assert_int_equal(hive_file_write(in_folder("tree/1"), "x", 1, 0600, NULL), 0);
    assert_int_equal(chdir(in_folder("tree/0")), 0);
    for (int depth = 0; depth < 3000; depth++) {
        assert_int_equal(mkdir("2", 0700), 0);
        assert_int_equal(close(open("file", O_WRONLY | O_CREAT, 0600)), 0);
        assert_int_equal(chdir("2"), 0);
    }
    assert_int_equal(fchdir(start), 0);
    close(start);
    getrlimit(RLIMIT_NOFILE, &before);
    limit = before;
    limit.rlim_cur = 100;
    setrlimit(RLIMIT_NOFILE, &limit);
    int result = hive_file_remove_tree(in_folder("tree"), &error);
    setrlimit(RLIMIT_NOFILE, &before);
    assert_string_equal(error.message, "");
    assert_int_equal(result, 0);
    assert_int_equal(access(in_folder("tree"), F_OK), -1);
}

TEST(a_disk_is_emptied_where_it_is_mounted)
{
    struct hive_error error = {0};
    assert_int_equal(mkdir(in_folder("disk"), 0700), 0);
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", in_folder("disk"), "tmpfs", 0, NULL))
        SKIP("needs root");
    assert_int_equal(hive_file_write(in_folder("disk/file"), "x", 1, 0600, NULL), 0);
    int result = hive_file_remove_tree(in_folder("disk"), &error);
    size_t left = count_entries(in_folder("disk"));
    assert_int_equal(umount(in_folder("disk")), 0);
    assert_int_equal(result, 0);
    assert_int_equal(left, 0);
}

/* A file that is mounted, as what a network file system keeps because it is open. */
TEST(only_what_cannot_be_removed_is_left)
{
    struct hive_error error = {0};
    char name[32];
    for (int i = 0; i < 20; i++) {
        snprintf(name, sizeof name, "tree/%d/sub", i);
        assert_int_equal(hive_file_make_directories(in_folder(name), 0700, NULL), 0);
        snprintf(name, sizeof name, "tree/%d/file", i);
        assert_int_equal(hive_file_write(in_folder(name), "x", 1, 0600, NULL), 0);
    }
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount(in_folder("tree/7/file"), in_folder("tree/7/file"), NULL, MS_BIND, NULL))
        SKIP("needs root");
    int result = hive_file_remove_tree(in_folder("tree"), &error);
    size_t left = count_entries(in_folder("tree")), inside = count_entries(in_folder("tree/7"));
    assert_int_equal(umount(in_folder("tree/7/file")), 0);
    assert_int_equal(result, -EBUSY);
    assert_int_equal(left, 1);
    assert_int_equal(inside, 1);
}

/* A task can leave a directory of another user, such as one that a container has made. */
TEST(removing_a_tree_ends_if_a_directory_cannot_be_moved)
{
    const uid_t user = 65534;
    int status;
    if (geteuid() != 0)
        SKIP("needs root");
    assert_int_equal(hive_file_make_directories(in_folder("tree/own/foreign/inner"), 0755, NULL), 0);
    assert_int_equal(chown(in_folder("tree"), user, user), 0);
    assert_int_equal(chown(in_folder("tree/own"), user, user), 0);
    pid_t child = fork();
    if (child == 0) {
        alarm(20);
        _exit(chdir(in_folder("tree")) || setuid(user) ? 0 : -hive_file_remove_tree(".", NULL));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), EACCES);
}

/* Such as a directory into which users drop their backups. */
TEST(a_file_is_written_into_a_directory_that_cannot_be_read)
{
    int status;
    assert_int_equal(mkdir(in_folder("drop"), 0700), 0);
    assert_int_equal(chmod(in_folder("drop"), 0333), 0);
    pid_t child = fork();
    if (child == 0)
        _exit(chdir(in_folder("drop")) || (geteuid() == 0 && setuid(65534)) ||
              hive_file_write("file", "x", 1, 0600, NULL));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

/* Another user could choose the name of a file or directory in /tmp first. */
TEST(what_others_have_made_in_a_shared_directory_is_refused)
{
    const uid_t stranger = 65534;
    struct hive_error error = {0};
    struct stat status;
    assert_int_equal(hive_file_make_directories(in_folder("shared/planted"), 0700, NULL), 0);
    assert_int_equal(hive_file_write(in_folder("shared/file"), "old", 3, 0600, NULL), 0);
    assert_int_equal(symlink(in_folder("victim"), in_folder("shared/link")), 0);
    if (geteuid() != 0)
        SKIP("needs root");
    assert_int_equal(lchown(in_folder("shared/planted"), stranger, stranger), 0);
    assert_int_equal(lchown(in_folder("shared/file"), stranger, stranger), 0);
    assert_int_equal(lchown(in_folder("shared/link"), stranger, stranger), 0);

    assert_int_equal(hive_file_make_directories(in_folder("shared/planted/data"), 0700, &error), 0);
    assert_int_equal(chmod(in_folder("shared"), 01777), 0);
    assert_int_equal(hive_file_make_directories(in_folder("shared/planted/data"), 0700, &error), -EPERM);
    assert_non_null(strstr(error.message, "shared/planted belongs to another user"));
    assert_int_equal(hive_file_write(in_folder("shared/file"), "new", 3, 0600, &error), -EPERM);
    assert_int_equal(hive_file_write(in_folder("shared/link"), "new", 3, 0600, &error), -EPERM);
    assert_int_equal(stat(in_folder("victim"), &status), -1);
    assert_int_equal(hive_log_to_file(in_folder("shared/link"), &error), -EPERM);
    assert_int_equal(hive_log_to_file(in_folder("shared/planted/data/log"), &error), -EPERM);
    assert_int_equal(hive_file_write(in_folder("shared/planted/data/backup"), "new", 3, 0600, &error),
                     -EPERM);
    struct hive_buffer content = {0};
    assert_int_equal(hive_file_read(in_folder("shared/file"), 100, &content, &error), -EPERM);
    assert_int_equal(hive_file_read(in_folder("shared/none"), 100, &content, &error), -ENOENT);
    assert_int_equal(symlink("shared/planted/data", in_folder("own-link")), 0);
    assert_int_equal(hive_file_check_owner(in_folder("own-link/token"), &error), -EPERM);
    int before = open(".", O_PATH);
    assert_int_equal(chdir(in_folder("shared/planted")), 0);
    int relative = hive_file_check_owner("token", &error);
    setenv("SUDO_UID", "65534", true); /* that user has started this process */
    int with_sudo = hive_file_check_owner("token", &error);
    unsetenv("SUDO_UID");
    assert_int_equal(fchdir(before), 0);
    close(before);
    assert_int_equal(relative, -EPERM);
    assert_int_equal(with_sudo, 0);
    hive_buffer_finish(&content);
    setenv("XDG_STATE_HOME", in_folder("shared/planted"), true);
    assert_null(hive_file_state_directory(&error));
    assert_non_null(strstr(error.message, "shared/planted belongs to another user"));
    assert_int_equal(hive_file_make_directories(in_folder("shared/own/data"), 0700, &error), 0);
    assert_int_equal(hive_file_write(in_folder("shared/own/data/file"), "new", 3, 0600, &error), 0);
    assert_int_equal(hive_file_make_directories(in_folder("shared/own/data"), 0700, &error), 0);
    assert_int_equal(hive_file_make_directories(in_folder("shared"), 0700, &error), -EPERM);
    assert_non_null(strstr(error.message, "every user can put files into"));
}

/* Between the check and the use of a name. */
TEST(a_link_that_another_user_makes_meanwhile_is_not_followed)
{
    if (geteuid() != 0)
        SKIP("needs root");
    assert_int_equal(hive_file_make_directories(in_folder("shared"), 0700, NULL), 0);
    assert_int_equal(chmod(in_folder("shared"), 01777), 0);
    pid_t attacker = fork();
    if (attacker == 0) {
        if (chdir(in_folder("shared")) || setuid(65534) || prctl(PR_SET_PDEATHSIG, SIGKILL))
            _exit(1);
        for (;;)
            if (symlink("../victim", "file") == 0)
                unlink("file");
    }
    for (int i = 0; i < 20000; i++) {
        char *target;
        int file = hive_file_create(in_folder("shared/file"), O_APPEND, NULL);
        if (file >= 0)
            close(file);
        unlink(in_folder("shared/file"));
        hive_file_target(in_folder("shared/file"), &target, &(struct stat){0}, NULL);
        free(target);
    }
    assert_int_equal(waitpid(attacker, NULL, WNOHANG), 0);
    kill(attacker, SIGKILL);
    waitpid(attacker, NULL, 0);
    assert_int_equal(access(in_folder("victim"), F_OK), -1);
}

/* Root ignores the modes of files, unless it gives up that right. */
static void ignore_modes(bool is_allowed)
{
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct rights[_LINUX_CAPABILITY_U32S_3];
    assert_int_equal(syscall(SYS_capget, &header, rights), 0);
    rights[0].effective = is_allowed
                              ? rights[0].permitted
                              : rights[0].effective & ~(1U << CAP_DAC_OVERRIDE | 1U << CAP_DAC_READ_SEARCH);
    assert_int_equal(syscall(SYS_capset, &header, rights), 0);
}

TEST(removing_a_tree_includes_what_is_write_protected)
{
    struct hive_error error = {0};
    assert_int_equal(hive_file_make_directories(in_folder("tree/module/sub"), 0700, NULL), 0);
    assert_int_equal(hive_file_write(in_folder("tree/module/sub/file"), "x", 1, 0400, NULL), 0);
    assert_int_equal(chmod(in_folder("tree/module/sub"), 0500), 0);
    assert_int_equal(chmod(in_folder("tree/module"), 0), 0);
    ignore_modes(false);
    int result = hive_file_remove_tree(in_folder("tree"), &error);
    ignore_modes(true);
    assert_string_equal(error.message, "");
    assert_int_equal(result, 0);
    assert_int_equal(access(in_folder("tree"), F_OK), -1);
}

TEST(a_lock_excludes_others_and_names_its_holder)
{
    struct hive_error error = {0};
    int ready[2];
    assert_int_equal(pipe(ready), 0);
    pid_t holder = fork();
    if (holder == 0) {
        bool has_lock = hive_file_lock(in_folder("lock"), NULL) >= 0;
        if (write(ready[1], has_lock ? "y" : "n", 1) == 1)
            pause();
        _exit(1);
    }
    char answer = 0;
    assert_int_equal(read(ready[0], &answer, 1), 1);
    assert_int_equal(answer, 'y');
    assert_int_equal(hive_file_lock(in_folder("lock"), &error), -EWOULDBLOCK);
    char pid[16];
    snprintf(pid, sizeof pid, " %d:", (int)holder);
    assert_non_null(strstr(error.message, pid));
    kill(holder, SIGKILL);
    waitpid(holder, NULL, 0);
    int lock = hive_file_lock(in_folder("lock"), &error); /* the lock died with its holder */
    assert_true(lock >= 0);
    close(lock);
    close(ready[0]);
    close(ready[1]);
}

/* As in a home directory that several machines share. */
TEST(a_lock_names_another_machine)
{
    struct hive_error error = {0};
    int lock = hive_file_lock(in_folder("lock"), NULL);
    assert_true(lock >= 0);
    assert_int_equal(hive_file_lock(in_folder("lock"), &error), -EWOULDBLOCK);
    assert_null(strstr(error.message, "machine"));
    assert_int_equal(pwrite(lock, "26         no-host-has-this-name \n", 34, 0), 34);
    assert_int_equal(hive_file_lock(in_folder("lock"), &error), -EWOULDBLOCK);
    assert_non_null(
        strstr(error.message, "by process 26 on the machine no-host-has-this-name: end it first"));
    close(lock);
}

TEST(a_lock_on_a_removed_file_does_not_count)
{
    int old = hive_file_lock(in_folder("lock"), NULL);
    assert_true(old >= 0);
    assert_int_equal(unlink(in_folder("lock")), 0);
    int lock = hive_file_lock(in_folder("lock"), NULL);
    assert_true(lock >= 0);
    assert_int_equal(hive_file_lock(in_folder("lock"), NULL), -EWOULDBLOCK);
    close(old);
    close(lock);
    assert_int_equal(hive_file_lock(in_folder("none/lock"), NULL), -ENOENT);
}

static atomic_int holders;
static atomic_bool was_shared;

static void *lock_and_remove(void *context)
{
    (void)context;
    for (int i = 0; i < 3000; i++) {
        char path[512];
        snprintf(path, sizeof path, "%s/lock", folder);
        int lock = hive_file_lock(path, NULL);
        if (lock < 0)
            continue;
        if (atomic_fetch_add(&holders, 1) != 0)
            atomic_store(&was_shared, true);
        sched_yield();
        atomic_fetch_sub(&holders, 1);
        unlink(path);
        close(lock);
    }
    return NULL;
}

TEST(a_lock_has_one_holder_while_its_file_comes_and_goes)
{
    pthread_t threads[3];
    for (int i = 0; i < 3; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, lock_and_remove, NULL), 0);
    for (int i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    assert_false(atomic_load(&was_shared));
}

static void *create_empty(void *path)
{
    close(open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    return NULL;
}

/* The nodes of one host write the same certificate as they start. */
TEST(a_file_that_appears_meanwhile_is_neither_refused_nor_removed)
{
    char *path = hive_strdup(in_folder("shared"));
    for (int round = 0; round < 100; round++) {
        pthread_t creator;
        assert_int_equal(pthread_create(&creator, NULL, create_empty, path), 0);
        int result = 0;
        do {
            char *target;
            struct stat old;
            result |= hive_file_target(path, &target, &old, NULL);
            free(target);
        } while (pthread_tryjoin_np(creator, NULL) == EBUSY);
        assert_int_equal(result, 0);
        assert_int_equal(unlink(path), 0);
    }
    free(path);
}

static void check_state_directory(const char *state_home, const char *home, const char *expected)
{
    struct hive_error error = {0};
    state_home ? setenv("XDG_STATE_HOME", state_home, 1) : unsetenv("XDG_STATE_HOME");
    home ? setenv("HOME", home, 1) : unsetenv("HOME");
    char *path = hive_file_state_directory(&error);
    if (expected)
        assert_string_equal(path, expected);
    else
        assert_null(path);
    assert_int_equal(*error.message == '\0', expected != NULL);
    free(path);
}

TEST(the_state_directory_follows_the_environment)
{
    check_state_directory("/s", "/h", "/s/hive");
    check_state_directory(NULL, "/h", "/h/.local/state/hive");
    check_state_directory("", "/h", "/h/.local/state/hive");
    check_state_directory("relative", "/h", "/h/.local/state/hive");
    check_state_directory(NULL, "relative", NULL);
    check_state_directory(NULL, NULL, NULL);
}
