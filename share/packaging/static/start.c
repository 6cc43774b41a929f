/* Starts the program of the same name in lib/hive/, with the loader and the libraries there. Linked
 * statically, so it needs nothing of the machine. See share/packaging/static/pack. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PLACES ":/etc/terminfo:/lib/terminfo:/usr/share/terminfo" /* after those in lib/hive/ */

static char *join(const char *root, const char *folder, const char *name, const char *suffix)
{
    char *path;
    if (asprintf(&path, "%s%s%s%s", root, folder, name, suffix) < 0)
        abort();
    return path;
}

int main(int argc, char **argv)
{
    char root[PATH_MAX] = "";
    ssize_t bytes = readlink("/proc/self/exe", root, sizeof root - 1); /* ROOT/bin/NAME */
    char *name = bytes > 0 ? strrchr(root, '/') : NULL;
    if (!name || name - root < 4) {
        fprintf(stderr, "%s: needs /proc, and must be in a folder bin beside lib\n", argv[0]);
        return 1;
    }
    *name++ = '\0';
    name[-5] = '\0';
    char *loader = join(root, "/lib/hive/", name, "");
    char *head[] = {loader,    "--library-path", join(root, "/lib/hive", "", ""),
                    "--argv0", argv[0],          join(root, "/lib/hive/", name, ".program")};
    char **arguments = calloc((size_t)argc + sizeof head / sizeof *head, sizeof *arguments);
    if (!arguments)
        abort();
    memcpy(arguments, head, sizeof head);
    memcpy(arguments + sizeof head / sizeof *head, argv + 1,
           (size_t)argc * sizeof *argv); /* and the last NULL */
    setenv("TERMINFO_DIRS", join(root, "/lib/hive/terminfo", PLACES, ""), 0);
    const char *path = getenv("PATH");
    setenv("PATH", join(path ? path : "/usr/bin:/bin", ":", root, "/bin"), 1); /* for the packed tmux */
    if (access("/usr/lib/locale", F_OK))
        setenv("LOCPATH", join(root, "/lib/hive/locale", "", ""), 0); /* C.UTF-8 alone */
    execv(loader, arguments);
    fprintf(stderr, "%s: cannot run %s: %s\n", argv[0], loader, strerror(errno));
    return 1;
}
