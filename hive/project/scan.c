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
    struct scan_request *request;
    const struct scan_source *source;
    struct listing *listing;
    struct ignore ignore;
    struct hive_error *error;
};

static int fail(const struct scan *scan, const char *path, int code)
{
    return hive_error_set(scan->error, -code, "cannot read %s: %s", path, strerror(code));
}

/* Returns true if the text of a .hiveignore may be in UTF-16, which PowerShell writes, or may have lines that
 * all end with CR alone. Git finds no rules in such a file. Decoding refuses a file of which only a part is
 * UTF-16. */
static bool needs_decoding(const struct hive_buffer *text)
{
    bool is_utf16 = (uint8_t)text->data[0] >= 0xfe || strlen(text->data) < text->size;
    return is_utf16 || !memchr(text->data, '\n', text->size);
}

/* Adds the rules of a folder's .hiveignore to the scan, if there is such a file. The first `bytes` bytes of
 * `folder` name the folder, and 0 means the current directory. */
static int read_rules(struct scan *scan, const char *folder, size_t bytes)
{
    struct hive_buffer text = {0};
    struct stat status;
    const char *slash = bytes && folder[bytes - 1] != '/' ? "/" : "";
    char *path = hive_format("%.*s%s" IGNORE_FILE, (int)bytes, folder, slash);
    int result = 0;
    if (lstat(path, &status) == 0) {
        scan->request->is_marked = true;
        result = hive_file_read(path, IGNORE_BYTES, &text, scan->error);
    }
    if (!result && text.size && needs_decoding(&text))
        result = hive_text_decode(path, &text, scan->error);
    if (!result && text.size)
        ignore_add(&scan->ignore, text.data, text.size, bytes + strlen(slash));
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

/* Returns the target of a symbolic link, which the caller frees. On failure, returns NULL and sets errno. */
static char *read_link(const char *path)
{
    char target[PATH_MAX];
    ssize_t bytes = readlink(path, target, sizeof target);
    return bytes < 0 ? NULL : hive_memdup(target, (size_t)bytes);
}

/* Returns the path that a file of the walk has in the project. The caller frees the path. */
static char *path_of(const struct scan *scan, const FTSENT *found)
{
    const char *top = scan->source->path;
    const char *rest = found->fts_level ? found->fts_path + strlen(scan->source->root) : "";
    rest += *rest == '/';
    return hive_format("%s%s%s", top, *top && *rest ? "/" : "", rest);
}

/* Returns true if two paths are equal, or one is below the other. An empty path is the top folder. */
static bool are_related(const char *a, const char *b)
{
    return !*a || !*b || !strcmp(a, b) || listing_is_below(a, b, strlen(b)) ||
           listing_is_below(b, a, strlen(a));
}

/* Returns true if the relative `target` of a link names a place in the project that a source fills. */
static bool leads_inside(const struct scan *scan, const FTSENT *link, const char *target)
{
    const FTSENT *folder = link->fts_parent;
    char *own = path_of(scan, link), *end = strrchr(own, '/');
    bool is_inside = true;
    for (; is_inside && (!strncmp(target, "../", 3) || !strcmp(target, "..") || !strncmp(target, "./", 2));
         target += strspn(target, "/")) {
        if (target[1] == '.') {
            is_inside = end && !(folder->fts_level > 0 && folder->fts_pointer);
            end = end ? memrchr(own, '/', (size_t)(end - own)) : NULL;
            folder = folder->fts_level > 0 ? folder->fts_parent : folder;
        }
        target += strspn(target, ".");
    }
    char *path = hive_format("%.*s%s", end ? (int)(end - own) + (*target != '\0') : 0, own, target);
    bool is_filled = false;
    for (size_t i = 0; i < scan->request->count; i++)
        is_filled |= are_related(path, scan->request->sources[i].path);
    free(path);
    free(own);
    return is_inside && is_filled;
}

/* Returns true if `path`, with all links resolved, is excluded by the .hiveignore files above it. */
static bool leads_to_ignored(const struct scan *scan, const char *path, bool is_folder)
{
    struct scan other = {.request = scan->request};
    char *written = hive_format("%.*s/.", (int)scan->source->base_bytes, scan->source->root);
    char *base = realpath(scan->source->base_bytes ? written : ".", NULL), *real = realpath(path, NULL);
    bool is_ignored = false, is_below = base && real && listing_is_below(real, base, strlen(base));
    for (char *slash = is_below ? real + strlen(base) : NULL; slash && !is_ignored;) {
        int result = read_rules(&other, real, (size_t)(slash - real));
        slash = strchr(slash + 1, '/');
        char *part = hive_memdup(real, slash ? (size_t)(slash - real) : strlen(real));
        is_ignored = result || ignore_matches(&other.ignore, part, slash || is_folder, false);
        free(part);
    }
    ignore_truncate(&other.ignore, 0);
    free(real);
    free(base);
    free(written);
    return is_ignored;
}

static bool is_behind_link(const FTSENT *found)
{
    for (; found->fts_level > 0; found = found->fts_parent)
        if (found->fts_pointer)
            return true;
    return false;
}

/* Returns true if the target of a link can be copied in place of the link. It cannot if it is missing, is
 * ignored, is neither a file nor a folder, or if the copy would have to contain itself. */
static bool can_copy(const struct scan *scan, const FTSENT *link)
{
    struct stat status;
    if (stat(link->fts_path, &status) < 0 || leads_to_ignored(scan, link->fts_path, S_ISDIR(status.st_mode)))
        return false;
    if (!S_ISDIR(status.st_mode))
        return S_ISREG(status.st_mode);
    char *target = realpath(link->fts_path, NULL), *root = realpath(scan->source->root, NULL);
    bool is_above = !target || !root || !target[1] || listing_is_below(root, target, strlen(target));
    free(root);
    free(target);
    return !is_above && !ignore_matches(&scan->ignore, link->fts_path, true, false);
}

static bool must_follow(const struct scan *scan, const FTSENT *link)
{
    char *target = read_link(link->fts_path);
    bool is_wanted =
        target && (*target == '/' ? scan->request->copies_absolute_links : !leads_inside(scan, link, target));
    free(target);
    return is_wanted && can_copy(scan, link);
}

/* Fills in the type, mode, size, source and link target of an entry from a file of the walk. */
static int describe(const struct scan *scan, const FTSENT *found, struct project_entry *entry)
{
    if (found->fts_info == FTS_NS || found->fts_info == FTS_ERR)
        return fail(scan, found->fts_path, found->fts_errno);
    if ((found->fts_info == FTS_SL || found->fts_pointer) && !(entry->target = read_link(found->fts_path)))
        return fail(scan, found->fts_path, errno);
    entry->mode = found->fts_statp->st_mode & 0777;
    if (found->fts_info == FTS_D) {
        entry->type = ENTRY_FOLDER;
    } else if (found->fts_info == FTS_F) {
        entry->type = ENTRY_FILE;
        entry->size = (uint64_t)found->fts_statp->st_size;
        entry->source = hive_strdup(found->fts_path);
    } else if (entry->target) {
        entry->type = ENTRY_LINK;
        entry->mode = 0777;
    } else {
        return hive_error_set(scan->error, -EINVAL, "cannot read %s: it is not a regular file%s",
                              found->fts_path, found->fts_level ? "; name it in " IGNORE_FILE : "");
    }
    return 0;
}

static int add(const struct scan *scan, const FTSENT *found)
{
    struct project_entry entry = {0};
    int result = describe(scan, found, &entry);
    if (result || (entry.type == ENTRY_FOLDER && !*scan->source->path && !found->fts_level))
        return result;
    entry.path = path_of(scan, found);
    listing_add(scan->listing, entry);
    if (!listing_is_path(entry.path))
        return hive_error_set(scan->error, -EINVAL,
                              "files must have relative paths such as conf/app.ini, without '..': \"%.80s\"",
                              entry.path);
    return 0;
}

/* Handles one step of the walk: skips an ignored file, follows a link, or adds an entry to the listing. */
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
    bool is_ignored = found->fts_level && ignore_matches(&scan->ignore, found->fts_path, is_folder, false);
    if (is_ignored && !scan->request->unlike_git &&
        !ignore_matches(&scan->ignore, found->fts_path, is_folder, true))
        scan->request->unlike_git = hive_strdup(found->fts_path);
    if (!is_ignored && found->fts_info != FTS_SL && is_behind_link(found))
        is_ignored = leads_to_ignored(scan, found->fts_path, is_folder);
    if (is_ignored || (found->fts_level && strcmp(found->fts_name, ".git") == 0)) {
        fts_set(tree, found, FTS_SKIP);
        return 0;
    }
    bool is_in_shared = found->fts_level && (found->fts_parent->fts_statp->st_mode & S_IWOTH);
    if (is_in_shared && hive_file_check_owner(found->fts_path, scan->error) == -EPERM)
        return -EPERM;
    if (found->fts_info == FTS_SL && !found->fts_pointer && must_follow(scan, found)) {
        found->fts_pointer = found; /* marks the link as followed; see is_behind_link() */
        return fts_set(tree, found, FTS_FOLLOW);
    }
    if (!result && is_folder)
        result = read_rules(scan, found->fts_path, strlen(found->fts_path));
    return result ? result : add(scan, found);
}

void scan_source_finish(struct scan_source *source)
{
    free(source->root);
    free(source->path);
}

int scan_tree(struct scan_request *request, size_t number, struct listing *listing, struct hive_error *error)
{
    const struct scan_source *source = &request->sources[number];
    struct scan scan = {.request = request, .source = source, .listing = listing, .error = error};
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
    return result;
}
