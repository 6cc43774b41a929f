/* Walks a tree with fts(3). The rules of a folder's .hiveignore are in force until the walk leaves it. */
#include "project/scan.h"

#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "project/ignore.h"

enum {
    IGNORE_BYTES = 1024 * 1024,
    /* A walk goes on beyond the limits, to find the largest folders, but not through a whole disk. */
    ENTRIES_MOST = 20 * PROJECT_FILES,
};

struct scan {
    const struct scan_source *source;
    struct listing *listing;
    struct ignore ignore;
    bool is_marked;
    struct hive_error *error;
};

static int fail(const struct scan *scan, const char *path, int code)
{
    return hive_error_set(scan->error, -code, "cannot read %s: %s", path, strerror(code));
}

/* The folder is named by the first `bytes` of the path; 0: the current one. */
static int read_rules(struct scan *scan, const char *folder, size_t bytes)
{
    struct hive_buffer text = {0};
    struct stat status;
    const char *slash = bytes && folder[bytes - 1] != '/' ? "/" : "";
    char *path = hive_format("%.*s%s" IGNORE_FILE, (int)bytes, folder, slash);
    int result = 0;
    if (lstat(path, &status) == 0) {
        scan->is_marked = true;
        result = hive_text_read(path, IGNORE_BYTES, &text, scan->error);
    }
    if (!result && text.size)
        ignore_add(&scan->ignore, text.data, bytes + strlen(slash));
    hive_buffer_finish(&text);
    free(path);
    return result;
}

static int read_rules_above(struct scan *scan)
{
    const char *root = scan->source->root;
    int result = 0;
    for (size_t at = scan->source->base_bytes; at < strlen(root) && !result;
         at += strcspn(root + at, "/") + 1)
        result = read_rules(scan, root, at);
    return result;
}

static int describe(const struct scan *scan, const FTSENT *found, struct project_entry *entry)
{
    char target[PATH_MAX];
    if (found->fts_info == FTS_NS || found->fts_info == FTS_ERR)
        return fail(scan, found->fts_path, found->fts_errno);
    entry->mode = found->fts_statp->st_mode & 0777;
    if (found->fts_info == FTS_D) {
        entry->type = ENTRY_FOLDER;
    } else if (found->fts_info == FTS_F) {
        entry->type = ENTRY_FILE;
        entry->size = (uint64_t)found->fts_statp->st_size;
        entry->source = hive_strdup(found->fts_path);
    } else if (found->fts_info == FTS_SL) {
        ssize_t bytes = readlink(found->fts_path, target, sizeof target);
        if (bytes < 0)
            return fail(scan, found->fts_path, errno);
        entry->type = ENTRY_LINK;
        entry->mode = 0777;
        entry->target = hive_memdup(target, (size_t)bytes);
    } else {
        return hive_error_set(scan->error, -EINVAL, "cannot read %s: it is not a regular file%s",
                              found->fts_path, found->fts_level ? "; name it in " IGNORE_FILE : "");
    }
    return 0;
}

static int add(const struct scan *scan, const FTSENT *found)
{
    struct project_entry entry = {0};
    const char *top = scan->source->path;
    const char *rest = found->fts_level ? found->fts_path + strlen(scan->source->root) : "";
    rest += *rest == '/';
    int result = describe(scan, found, &entry);
    if (result || (entry.type == ENTRY_FOLDER && !*top && !*rest))
        return result;
    entry.path = hive_format("%s%s%s", top, *top && *rest ? "/" : "", rest);
    listing_add(scan->listing, entry);
    if (!listing_is_path(entry.path))
        return hive_error_set(scan->error, -EINVAL,
                              "files must have relative paths such as conf/app.ini, without '..': \"%.80s\"",
                              entry.path);
    return 0;
}

static int visit(struct scan *scan, FTS *tree, FTSENT *found)
{
    bool is_folder = found->fts_info == FTS_D;
    if (found->fts_info == FTS_DP) {
        ignore_truncate(&scan->ignore, (size_t)found->fts_number);
        return 0;
    }
    if (found->fts_info == FTS_DNR) /* the second visit of a folder that is wanted */
        return fail(scan, found->fts_path, found->fts_errno);
    int result = is_folder && !found->fts_level ? read_rules_above(scan) : 0;
    found->fts_number = (long)scan->ignore.count;
    if (found->fts_level &&
        (strcmp(found->fts_name, ".git") == 0 || ignore_matches(&scan->ignore, found->fts_path, is_folder))) {
        fts_set(tree, found, FTS_SKIP);
        return 0;
    }
    bool is_in_shared = found->fts_level && (found->fts_parent->fts_statp->st_mode & S_IWOTH);
    if (is_in_shared && hive_file_check_owner(found->fts_path, scan->error) == -EPERM)
        return -EPERM;
    if (!result && is_folder)
        result = read_rules(scan, found->fts_path, strlen(found->fts_path));
    return result ? result : add(scan, found);
}

void scan_source_finish(struct scan_source *source)
{
    free(source->root);
    free(source->path);
}

int scan_tree(const struct scan_source *source, struct listing *listing, bool *is_marked,
              struct hive_error *error)
{
    struct scan scan = {.source = source, .listing = listing, .error = error};
    if (hive_file_check_owner(source->root, error) == -EPERM)
        return -EPERM;
    FTS *tree = fts_open((char *[]){source->root, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    int result = 0;
    if (!tree)
        return fail(&scan, source->root, errno);
    listing_add_parents(listing, source->path);
    while (!result && listing->count < ENTRIES_MOST) {
        errno = 0;
        FTSENT *found = fts_read(tree);
        if (!found && !errno)
            break;
        result = found ? visit(&scan, tree, found) : fail(&scan, source->root, errno);
    }
    if (!result && listing->count >= ENTRIES_MOST) {
        hive_error_set(error, -EFBIG, "there are too many");
        listing_settle(listing, NULL);
        listing_check_limits(listing, error);
        result = hive_error_prefix(error, -EFBIG, "stopped counting at %d files and folders", ENTRIES_MOST);
    }
    fts_close(tree);
    ignore_truncate(&scan.ignore, 0);
    *is_marked |= scan.is_marked;
    return result;
}
