/* Windows and panes are made with tmux's commands, which works with every version since 3.1. */
#include "session/tmux.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/stop_signal.h"
#include "hive/cluster_file.h"
#include "hive/error.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "options/words.h"
#include "process/children.h"
#include "process/ending.h"
#include "process/warnings.h"

/* ---- commands ---- */

/* `output` gets what the command prints, without the last newline. 0, or a negative errno and what tmux
 * printed. */
static int run(const struct words *words, char *output, size_t bytes, struct hive_error *error)
{
    const struct spawn spawn = {
        .argv = words->items, .searches_path = true, .streams = {SPAWN_NULL, SPAWN_CAPTURE, SPAWN_CAPTURE}};
    struct hive_buffer printed = {0};
    int status = spawn_run(&spawn, &printed, error);
    while (printed.size > 0 && printed.data[printed.size - 1] == '\n')
        printed.data[--printed.size] = '\0';
    snprintf(output, bytes, "%s", printed.size ? printed.data : "");
    hive_buffer_finish(&printed);
    return status > 0 ? hive_error_set(error, -EIO, "tmux %s: %.200s", words->items[1], output) : status;
}

/* The same, and releases the words. `output` may be NULL. */
static int tmux_call_run(struct words *words, char *output, size_t bytes, struct hive_error *error)
{
    char text[1024];
    int result = run(words, output ? output : text, output ? bytes : sizeof text, error);
    words_free(words->items);
    *words = (struct words){0};
    return result;
}

int tmux_check(struct hive_error *error)
{
    struct words words = {0};
    words_copy(&words, "tmux", "-V");
    int result = tmux_call_run(&words, NULL, 0, error);
    if (result == -ENOENT)
        hive_error_set(
            error, result,
            "this needs tmux, which is not installed: install it (apt install tmux), or run hivetop "
            "in another terminal");
    return result;
}

/* ---- panes ---- */

/* Set for the 'launcher attach' that adds panes for new nodes. It starts before its own window is marked. */
#define KEEP_VARIABLE "HIVE_TMUX"
/* Set for the 'launcher top' in the first window: what the cluster has in tmux, a session or windows. */
#define TOP_VARIABLE "HIVE_TMUX_TOP"

struct tmux {
    const struct hive_cluster_file *cluster_file;
    struct words words;       /* the next command */
    char *launcher, *hivetop; /* owned; paths */
    /* Empty: the session that this program runs in. */
    char session[HIVE_NAME_BYTES];
    /* Size of a window. */
    size_t columns, rows;
    /* Number of nodes that have a pane already. */
    size_t shown;
    struct hive_error *error;
};

/* tmux's names for a window and a pane: "@1" and "%2". */
struct tmux_place {
    char window[16], pane[16];
};

#define tmux_add(tmux, ...) words_copy(&(tmux)->words, __VA_ARGS__)

static void tmux_init(struct tmux *tmux, const struct hive_cluster_file *cluster_file,
                      struct hive_error *error)
{
    *tmux = (struct tmux){.cluster_file = cluster_file,
                          .launcher = spawn_path_beside("launcher"),
                          .hivetop = spawn_path_beside("hivetop"),
                          .error = error};
}

static void tmux_finish(struct tmux *tmux)
{
    free(tmux->launcher);
    free(tmux->hivetop);
}

static int tmux_call(struct tmux *tmux, char *output, size_t bytes)
{
    return tmux_call_run(&tmux->words, output, bytes, tmux->error);
}

/* Appends the start of a pane's command. It sets the environment, because panes get that of tmux's server,
 * which may have been started long ago. `more` is NAME=VALUE, or NULL. */
static void tmux_add_environment(struct tmux *tmux, const char *more)
{
    static const char *const names[] = {"HOME",     "XDG_DATA_HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME",
                                        "NO_COLOR", "LC_ALL",        "LC_CTYPE",       "LANG"};
    const size_t count = sizeof names / sizeof *names;
    tmux_add(tmux, "env");
    for (size_t i = 0; i < count; i++)
        if (!getenv(names[i]))
            tmux_add(tmux, "-u", names[i]);
    for (size_t i = 0; i < count; i++) {
        char *text = getenv(names[i]) ? hive_format("%s=%s", names[i], getenv(names[i])) : NULL;
        tmux_add(tmux, text);
        free(text);
    }
    tmux_add(tmux, more);
    tmux_add(tmux, "sh", "-c", "exec \"$0\" \"$@\""); /* env would take a path with '=' for a variable */
}

/* Appends 'launcher attach' for the node, or (NULL) for the launcher, as the command of a pane. */
static void tmux_add_attach(struct tmux *tmux, const char *node)
{
    tmux_add_environment(tmux, node ? NULL : KEEP_VARIABLE "=1");
    tmux_add(tmux, tmux->launcher, "attach", "--cluster", tmux->cluster_file->name, node);
}

static int set_option(struct tmux *tmux, const char *window, const char *name, const char *value)
{
    tmux_add(tmux, "tmux", "set-option", "-w", "-t", window, name, value);
    return tmux_call(tmux, NULL, 0);
}

/* Marks the window as one of the cluster, so that tmux_close finds it. */
static int mark(struct tmux *tmux, const char *window)
{
    int result = set_option(tmux, window, "@hive", tmux->cluster_file->directory);
    if (!result)
        result = set_option(tmux, window, "remain-on-exit", "off");
    if (!result)
        result = set_option(tmux, window, "pane-border-status", "top");
    return result ? result : set_option(tmux, window, "pane-border-format", " #{pane_title} ");
}

/* Starts the command for a new window; the command that runs in it follows. */
static void tmux_begin_window(struct tmux *tmux, const char *name)
{
    tmux_add(tmux, "tmux", "new-window", "-d", "-P", "-F", "#{window_id} #{pane_id}", "-n", name);
    if (*tmux->session) {
        char *target = hive_format("=%s:", tmux->session);
        tmux_add(tmux, "-t", target);
        free(target);
    }
}

/* Runs the command, which makes a window (`is_window`) or a pane, and sets its title. */
static int tmux_make(struct tmux *tmux, const char *title, bool is_window, struct tmux_place *place)
{
    char output[256];
    int result = tmux_call(tmux, output, sizeof output);
    if (!result && sscanf(output, "%15s %15s", place->window, place->pane) != 2)
        result = hive_error_set(tmux->error, -EIO, "unexpected answer from tmux: '%s'", output);
    if (!result && is_window)
        result = mark(tmux, place->window);
    if (!result) {
        tmux_add(tmux, "tmux", "select-pane", "-t", place->pane, "-T", title);
        result = tmux_call(tmux, NULL, 0);
    }
    return result;
}

/* Splits the pane. The new one, with `percent` of its size, follows the log of the node. */
static int tmux_split(struct tmux *tmux, const char *pane, const char *direction, size_t percent,
                      const char *node, struct tmux_place *place)
{
    char size[32];
    snprintf(size, sizeof size, "%zu%%", percent);
    tmux_add(tmux, "tmux", "split-window", "-d", "-P", "-F", "#{window_id} #{pane_id}", direction, "-l", size,
             "-t", pane);
    tmux_add_attach(tmux, node);
    return tmux_make(tmux, node, false, place);
}

/* ---- the grid ---- */

struct tmux_layout tmux_layout_make(size_t count, size_t space_columns, size_t space_rows)
{
    size_t most_columns = space_columns / TMUX_PANE_COLUMNS, most_rows = space_rows / TMUX_PANE_ROWS;
    struct tmux_layout layout = {.columns = 1, .rows = 1};
    if (most_columns == 0)
        most_columns = 1;
    if (most_rows == 0)
        most_rows = 1;
    layout.panes = count < most_columns * most_rows ? count : most_columns * most_rows;
    /* Lines of a log are long, so this prefers further rows, as long as panes have three times the minimum
     * height. */
    while (layout.columns * layout.rows < layout.panes) {
        size_t pane_rows = space_rows / (layout.rows + 1);
        if (layout.rows < most_rows && (layout.columns == most_columns || pane_rows >= 3 * TMUX_PANE_ROWS))
            layout.rows++;
        else
            layout.columns++;
    }
    layout.rows = (layout.panes + layout.columns - 1) /
                  layout.columns; /* with another column, there may be one row less */
    return layout;
}

/* ---- the windows of a cluster ---- */

#define COLUMNS_DEFAULT 80
#define ROWS_DEFAULT    24
#define TOP_ROWS        30 /* that hivetop keeps if logs share its window */

/* Splits the pane into a grid for the next nodes. It already shows the first of them. */
static int fill(struct tmux *tmux, const struct tmux_place *pane, const struct tmux_layout *layout)
{
    const struct hive_cluster_file_node *nodes = tmux->cluster_file->nodes;
    struct tmux_place row = *pane, next = {0};
    int result = 0;
    size_t first = tmux->shown, end = first + layout->panes;
    for (size_t rows = layout->rows; rows > 0 && !result; rows--, first += layout->columns) {
        size_t columns = end - first < layout->columns ? end - first : layout->columns;
        /* The rows below are split off first, so that they have the whole width. */
        if (rows > 1)
            result =
                tmux_split(tmux, row.pane, "-v", (rows - 1) * 100 / rows, nodes[first + columns].name, &next);
        struct tmux_place cell = row;
        for (size_t i = 1; i < columns && !result; i++)
            result = tmux_split(tmux, cell.pane, "-h", (columns - i) * 100 / (columns - i + 1),
                                nodes[first + i].name, &cell);
        row = next;
    }
    tmux->shown = end;
    return result;
}

/* Keeps the session until a client shows it, even if the user's tmux.conf would end it. The same command
 * creates the session, so it cannot end before. exit-unattached is an option of the whole server, and so is
 * set again afterwards. */
static void keep_unattached(struct tmux *tmux)
{
    char *target = hive_format("=%s:", tmux->session);
    char *off = hive_format("set-option -s exit-unattached off ; "
                            "set-hook -t '%s' client-attached 'set-option -s exit-unattached on'",
                            target);
    tmux_add(tmux, ";", "if-shell", "-F", "#{exit-unattached}", off);
    tmux_add(tmux, ";", "set-option", "-t", target, "destroy-unattached", "off");
    free(off);
    free(target);
}

/* Starts the command for a new session; the command that runs in its first window follows. */
static void tmux_begin_session(struct tmux *tmux, const char *window)
{
    char width[32], height[32];
    snprintf(width, sizeof width, "%zu", tmux->columns);
    snprintf(height, sizeof height, "%zu", tmux->rows + 1); /* with the status line */
    tmux_add(tmux, "tmux", "new-session", "-d", "-P", "-F", "#{window_id} #{pane_id}", "-s", tmux->session,
             "-n", window, "-x", width, "-y", height);
}

/* The window with hivetop, and below it the logs if all of them fit. */
static int open_main(struct tmux *tmux, struct tmux_place *top)
{
    const struct hive_cluster_file *cluster_file = tmux->cluster_file;
    struct tmux_place place;
    if (*tmux->session) {
        tmux_begin_session(tmux, "cluster");
    } else {
        tmux_begin_window(tmux, cluster_file->name);
    }
    tmux_add_environment(tmux, *tmux->session ? TOP_VARIABLE "=session" : TOP_VARIABLE "=window");
    tmux_add(tmux, tmux->launcher, "top", "--cluster", cluster_file->name);
    if (*tmux->session)
        keep_unattached(tmux);
    int result = tmux_make(tmux, "hivetop", true, top);
    if (result)
        return result;
    size_t rows = tmux->rows > TOP_ROWS ? tmux->rows - TOP_ROWS : 0;
    if (rows > tmux->rows / 2)
        rows = tmux->rows / 2;
    const struct tmux_layout layout = tmux_layout_make(cluster_file->node_count, tmux->columns, rows);
    if (rows < TMUX_PANE_ROWS || layout.panes < cluster_file->node_count) {
        tmux_add(tmux, "tmux", "display-message", "-p", "#{prefix}");
        char prefix[32] = "";
        result = tmux_call(tmux, prefix, sizeof prefix);
        char *format = hive_format(" hivetop; %s n shows the logs ", prefix);
        if (!result)
            result = set_option(tmux, top->window, "pane-border-format", format);
        free(format);
        return result;
    }
    result = tmux_split(tmux, top->pane, "-v", rows * 100 / tmux->rows, cluster_file->nodes[0].name, &place);
    return result ? result : fill(tmux, &place, &layout);
}

/* Windows for the other nodes. */
static int open_more(struct tmux *tmux)
{
    const struct hive_cluster_file *cluster_file = tmux->cluster_file;
    int result = 0;
    while (!result && tmux->shown < cluster_file->node_count) {
        const char *first = cluster_file->nodes[tmux->shown].name;
        const struct tmux_layout layout =
            tmux_layout_make(cluster_file->node_count - tmux->shown, tmux->columns, tmux->rows);
        const char *last = cluster_file->nodes[tmux->shown + layout.panes - 1].name;
        struct tmux_place place;
        char *name = layout.panes > 1 ? hive_format("logs-%s-%s", first, last) : hive_format("log-%s", first);
        tmux_begin_window(tmux, name);
        tmux_add_attach(tmux, first);
        result = tmux_make(tmux, first, true, &place);
        if (!result)
            result = fill(tmux, &place, &layout);
        free(name);
    }
    return result;
}

/* The window of the launcher. Closing it ends the cluster. */
static int open_launcher(struct tmux *tmux)
{
    struct tmux_place place;
    tmux_begin_window(tmux, "launcher");
    tmux_add_attach(tmux, NULL);
    return tmux_make(tmux, "launcher: Ctrl-C ends the cluster", true, &place);
}

static void measure(struct tmux *tmux)
{
    struct winsize size;
    char output[64];
    tmux->columns = COLUMNS_DEFAULT;
    tmux->rows = ROWS_DEFAULT - 1;
    if (!*tmux->session) {
        tmux_add(tmux, "tmux", "display-message", "-p", "#{window_width} #{window_height}");
        if (tmux_call(tmux, output, sizeof output) == 0)
            sscanf(output, "%zu %zu", &tmux->columns, &tmux->rows);
    } else if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 && size.ws_row > 1) {
        tmux->columns = size.ws_col;
        tmux->rows = (size_t)size.ws_row - 1;
    }
}

/* The session has the name of the cluster, without '.' (a separator in tmux), and with a number if the name
 * is taken. */
static void choose_session(struct tmux *tmux)
{
    char name[HIVE_NAME_BYTES];
    snprintf(name, sizeof name, "%s", tmux->cluster_file->name);
    for (char *at = name; *at; at++)
        if (*at == '.')
            *at = '_';
    snprintf(tmux->session, sizeof tmux->session, "%s", name);
    for (int number = 2;; number++) {
        char *target = hive_format("=%s", tmux->session);
        tmux_add(tmux, "tmux", "has-session", "-t", target);
        bool is_taken = tmux_call(tmux, NULL, 0) == 0;
        free(target);
        if (!is_taken)
            return;
        snprintf(tmux->session, sizeof tmux->session, "%.*s-%d", HIVE_NAME_BYTES - 12, name, number);
    }
}

static int open_all(struct tmux *tmux)
{
    struct tmux_place top;
    int result = open_main(tmux, &top);
    if (!result)
        result = open_more(tmux);
    if (!result)
        result = open_launcher(tmux);
    if (!result) {
        tmux_add(tmux, "tmux", "select-pane", "-t", top.pane);
        result = tmux_call(tmux, NULL, 0);
    }
    if (!result) {
        tmux_add(tmux, "tmux", "select-window", "-t", top.window);
        result = tmux_call(tmux, NULL, 0);
    }
    return result;
}

/* Shows the session on this terminal until it is closed or detached. `has_failed` (or NULL): tmux has ended
 * with an error, which it has printed. */
static int show(const struct tmux *tmux, bool *has_failed)
{
    struct words words = {0};
    words_copy(&words, "tmux", "attach-session", "-t");
    words_add(&words, hive_format("=%s", tmux->session));
    int status = spawn_run(&(struct spawn){.argv = words.items, .searches_path = true}, NULL, tmux->error);
    words_free(words.items);
    if (has_failed)
        *has_failed = status != 0;
    return status < 0 ? status : 0;
}

/* The same, and then prints whether the cluster still runs. */
static int show_session(const struct tmux *tmux)
{
    const struct hive_cluster_file *cluster_file = tmux->cluster_file;
    struct words words = {0};
    struct hive_error gone;
    char state[64];
    char *target = hive_format("=%s", tmux->session);
    int warnings = warnings_open(cluster_file->launcher);
    int result = show(tmux, NULL);
    words_copy(&words, "tmux", "has-session", "-t", target, ";", "show-options", "-sv", "exit-unattached",
               ";", "list-clients", "-F", "client");
    /* "on", and no clients: the server is just ending. */
    bool is_left = tmux_call_run(&words, state, sizeof state, &gone) == 0 && strcmp(state, "on") != 0;
    free(target);
    bool has_ended = !result && !is_left && ending_await(cluster_file, ENDING_PRINTS_GRACE);
    warnings_print(warnings); /* the launcher's window is gone */
    if (result)
        return result;
    if (is_left)
        printf("%s keeps running: 'tmux attach -t %s' shows it again, 'launcher stop --cluster %s' ends it\n",
               cluster_file->name, tmux->session, cluster_file->name);
    else if (has_ended)
        printf("%s has ended\n", cluster_file->name);
    else
        return hive_error_set(tmux->error, -ETIMEDOUT, "%s has not ended yet: its launcher is process %d",
                              cluster_file->name, (int)cluster_file->launcher.pid);
    return 0;
}

int tmux_run(const char *cluster)
{
    struct hive_error error = {0};
    struct hive_cluster_file cluster_file;
    if (hive_cluster_file_load(cluster, &cluster_file, &error)) {
        hive_options_print_error(&error);
        return HIVE_EXIT_FAILED;
    }
    struct tmux tmux;
    tmux_init(&tmux, &cluster_file, &error);
    bool is_inside = tmux_is_inside();
    if (!is_inside)
        choose_session(&tmux);
    measure(&tmux);
    int result = open_all(&tmux);
    if (result) {
        tmux_close(&cluster_file);
        stop_signal_send(cluster_file.launcher);
        ending_await(&cluster_file, ENDING_PRINTS_GRACE);
    } else if (is_inside) {
        printf("%s is in the windows '%s' and 'launcher'; Ctrl-C in the latter ends it\n", cluster, cluster);
    } else if (isatty(STDIN_FILENO) && isatty(STDOUT_FILENO)) {
        result = show_session(&tmux);
    } else {
        printf("%s is running in a tmux session: 'tmux attach -t %s' shows it, 'launcher stop --cluster %s' "
               "ends it\n",
               cluster, tmux.session, cluster);
    }
    if (result)
        hive_options_print_error(&error);
    tmux_finish(&tmux);
    hive_cluster_file_finish(&cluster_file);
    return result ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

bool tmux_is_top_pane(void)
{
    return getenv(TOP_VARIABLE) != NULL;
}

/* Returns to where the cluster was started, which says how to come back and how to end it. */
static void leave_windows(struct tmux *tmux)
{
    const char *place = getenv(TOP_VARIABLE);
    if (place && strcmp(place, "session") == 0)
        tmux_add(tmux, "tmux", "detach-client", "-s", getenv("TMUX_PANE"));
    else
        tmux_add(tmux, "tmux", "last-window");
    tmux_call(tmux, NULL, 0);
}

int tmux_run_top_pane(const struct hive_cluster_file *cluster_file)
{
    struct hive_error error = {0};
    struct words words = {0};
    struct tmux tmux;
    tmux_init(&tmux, cluster_file, &error);
    words_copy(&words, tmux.hivetop, "--cluster", cluster_file->name, "--ends-cluster");
    const struct spawn spawn = {.argv = words.items, .death_signal = SIGTERM};
    int status = spawn_run(&spawn, NULL, &error);
    while (status > 0 && spawn_shell_status(status) == HIVETOP_EXIT_LEFT && isatty(STDIN_FILENO)) {
        leave_windows(&tmux);
        status = spawn_run(&spawn, NULL, &error);
    }
    if (status == 0) { /* the window of the launcher then closes all others */
        printf("ending %s\n", cluster_file->name);
        stop_signal_send(cluster_file->launcher);
        ending_await(cluster_file, ENDING_PRINTS_GRACE);
    }
    words_free(words.items);
    tmux_finish(&tmux);
    return status == 0 ? HIVE_EXIT_OK : HIVE_EXIT_FAILED;
}

/* ---- one pane beside a program ---- */

bool tmux_is_inside(void)
{
    const char *server = getenv("TMUX");
    return server && *server;
}

int tmux_run_again(int argc, char **argv)
{
    struct hive_error error = {0};
    struct hive_cluster_file none = {.name = "lesson"};
    struct tmux tmux;
    int result = tmux_check(&error);
    if (!result && !isatty(STDIN_FILENO))
        result = hive_error_set(&error, -ENOTTY, "--top needs a terminal");
    tmux_init(&tmux, &none, &error);
    if (!result) {
        choose_session(&tmux);
        measure(&tmux);
        tmux_begin_session(&tmux, "lesson");
        tmux_add_environment(&tmux, NULL);
        tmux_add(&tmux, tmux.launcher);
        for (int i = 0; i < argc; i++)
            tmux_add(&tmux, argv[i]);
        keep_unattached(&tmux);
        char *target = hive_format("=%s:", tmux.session);
        tmux_add(&tmux, ";", "set-option", "-t", target, "mouse", "on");
        tmux_add(&tmux, ";", "set-option", "-t", target, "status-right-length", "60");
        tmux_add(&tmux, ";", "set-option", "-t", target, "status-right",
                 " Ctrl-b and an arrow key, or a click: the other half ");
        /* The lesson ends with its terminal. tmux also runs this hook when another lesson has ended. */
        tmux_add(&tmux, ";", "set-hook", "-t", target, "client-detached",
                 "if-shell -F '#{==:#{session_attached},0}' kill-session");
        free(target);
        result = tmux_call(&tmux, NULL, 0);
    }
    bool has_failed = false;
    if (!result)
        result = show(&tmux, &has_failed);
    if (result)
        hive_options_print_error(&error);
    if (has_failed) { /* the hook does not run for a terminal that was never attached */
        char *target = hive_format("=%s", tmux.session);
        tmux_add(&tmux, "tmux", "kill-session", "-t", target);
        tmux_call(&tmux, NULL, 0);
        free(target);
    }
    tmux_finish(&tmux);
    return result || has_failed ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

static char pane_above[TMUX_NAME_BYTES];

/* This process becomes the one that closes the pane. */
static void close_above(int signal_number)
{
    (void)signal_number;
    execl("/bin/sh", "sh", "-c", "tmux kill-pane -t \"$0\"; exit 130", pane_above, (char *)NULL);
    _exit(130);
}

int tmux_open_above(const struct hive_cluster_file *cluster_file, char pane[TMUX_NAME_BYTES],
                    struct hive_error *error)
{
    struct tmux tmux;
    tmux_init(&tmux, cluster_file, error);
    tmux_add(&tmux, "tmux", "split-window", "-d", "-b", "-v", "-l", "60%", "-P", "-F", "#{pane_id}", "-t",
             getenv("TMUX_PANE"));
    tmux_add_environment(&tmux, NULL);
    tmux_add(&tmux, tmux.hivetop, "--cluster", cluster_file->name);
    int result = tmux_call(&tmux, pane, TMUX_NAME_BYTES);
    if (!result) {
        const struct sigaction close_it = {.sa_handler = close_above};
        memcpy(pane_above, pane, sizeof pane_above);
        sigaction(SIGINT, &close_it, NULL);
        sigaction(SIGTERM, &close_it, NULL);
        sigaction(SIGHUP, &close_it, NULL);
    }
    tmux_finish(&tmux);
    return result;
}

void tmux_close_pane(const char *pane)
{
    struct words words = {0};
    struct hive_error ignored;
    if (!*pane)
        return;
    words_copy(&words, "tmux", "kill-pane", "-t", pane);
    tmux_call_run(&words, NULL, 0, &ignored);
}

/* ---- nodes that are added later ---- */

#define OUTPUT_BYTES (64 * 1024)

static void remember(struct tmux_keep *keep, const struct hive_cluster_file *cluster_file)
{
    keep->nodes = hive_realloc(keep->nodes, cluster_file->node_count, sizeof *keep->nodes);
    keep->count = cluster_file->node_count;
    for (size_t i = 0; i < keep->count; i++) {
        const struct hive_cluster_file_node *node = &cluster_file->nodes[i];
        keep->nodes[i] = (struct tmux_kept){.starts = node->starts, .pid = node->process.pid};
        memcpy(keep->nodes[i].name, node->name, sizeof node->name);
    }
}

/* Forgets nodes without a pane: they were added after the windows were made. */
static void forget_unshown(struct tmux_keep *keep, const char *directory)
{
    struct hive_error ignored;
    struct words words = {0};
    char *panes = hive_calloc(OUTPUT_BYTES, 1);
    words_copy(&words, "tmux", "list-panes", "-a", "-F", "#{@hive} shows #{pane_title}.");
    tmux_call_run(&words, panes, OUTPUT_BYTES, &ignored);
    for (size_t i = 0; i < keep->count;) {
        char *line = hive_format("%s shows %s.", directory, keep->nodes[i].name);
        if (strstr(panes, line))
            i++;
        else
            keep->nodes[i] = keep->nodes[--keep->count];
        free(line);
    }
    free(panes);
}

void tmux_keep_begin(struct tmux_keep *keep, const struct hive_cluster_file *cluster_file)
{
    *keep = (struct tmux_keep){.is_shown = getenv(KEEP_VARIABLE) != NULL};
    remember(keep, cluster_file);
    if (keep->is_shown)
        forget_unshown(keep, cluster_file->directory);
}

void tmux_keep_end(struct tmux_keep *keep)
{
    free(keep->nodes);
}

/* The node had a pane, even if that was closed. A new node may have the name of one that was removed. */
static bool is_known(const struct tmux_keep *keep, const struct hive_cluster_file_node *node)
{
    for (size_t i = 0; i < keep->count; i++) {
        const struct tmux_kept *kept = &keep->nodes[i];
        bool is_other = node->starts < kept->starts || (node->starts == kept->starts && node->process.pid &&
                                                        kept->pid && node->process.pid != kept->pid);
        if (strcmp(kept->name, node->name) == 0)
            return !is_other;
    }
    return false;
}

/* The pane is in the window of the nodes that were added before, or in a new one if that has no room. */

static void tmux_keep_show(struct tmux_keep *keep, struct tmux *tmux, const char *node)
{
    struct tmux_place place;
    if (*keep->window && tmux_split(tmux, keep->window, "-v", 50, node, &place) == 0) {
        tmux_add(tmux, "tmux", "select-layout", "-t", keep->window, "tiled");
        tmux_call(tmux, NULL, 0);
        return;
    }
    tmux_begin_window(tmux, node);
    tmux_add_attach(tmux, node);
    if (tmux_make(tmux, node, true, &place) == 0)
        memcpy(keep->window, place.window, sizeof keep->window);
    else
        fprintf(stderr, "launcher: no tmux pane for %s: %s\n", node, tmux->error->message);
}

void tmux_keep_update(struct tmux_keep *keep, const struct hive_cluster_file *cluster_file)
{
    struct hive_cluster_file now;
    struct hive_error ignored;
    struct tmux tmux;
    if (!keep->is_shown || hive_cluster_file_load(cluster_file->name, &now, NULL))
        return;
    tmux_init(&tmux, &now, &ignored);
    for (size_t i = 0; i < now.node_count; i++)
        if (!is_known(keep, &now.nodes[i]))
            tmux_keep_show(keep, &tmux, now.nodes[i].name);
    remember(keep, &now);
    tmux_finish(&tmux);
    hive_cluster_file_finish(&now);
}

void tmux_close(const struct hive_cluster_file *cluster_file)
{
    struct hive_error ignored;
    struct words words = {0};
    char *windows = hive_calloc(OUTPUT_BYTES, 1), *rest = windows, own[16] = "";
    words_copy(&words, "tmux", "list-windows", "-a", "-F", "#{window_id} #{@hive}");
    if (tmux_call_run(&words, windows, OUTPUT_BYTES, &ignored) == 0 && getenv("TMUX_PANE")) {
        words_copy(&words, "tmux", "display-message", "-p", "-t", getenv("TMUX_PANE"), "#{window_id}");
        tmux_call_run(&words, own, sizeof own, &ignored);
    }
    for (char *line; (line = strsep(&rest, "\n"));) {
        char *mark = strchr(line, ' ');
        if (!mark || strcmp(mark + 1, cluster_file->directory) != 0)
            continue;
        *mark = '\0';
        if (strcmp(line, own) == 0)
            continue; /* it closes when this program ends */
        words_copy(&words, "tmux", "kill-window", "-t", line);
        tmux_call_run(&words, NULL, 0, &ignored);
    }
    free(windows);
}
