/* Rows are counted as the terminal wraps them, from the reader's last input on. */
#include "lessons/pager.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/spawn.h"
#include "hive/buffer.h"

#define LEAST_ROWS 3 /* a smaller terminal has no room for pages */
#define MORE       "[Enter: more] "
#define ERASE_MORE "\033[A\r\033[K"

static struct {
    bool is_on, shows_more;
    /* The number of rows that were printed since the last input. */
    int rows;
    struct hive_buffer held;
} pager;

void pager_begin(void)
{
    const char *type = getenv("TERM");
    pager.is_on = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && type && strcmp(type, "dumb") != 0;
}

static bool measure(struct winsize *size)
{
    return pager.is_on && ioctl(STDOUT_FILENO, TIOCGWINSZ, size) == 0 && size->ws_row >= LEAST_ROWS &&
           size->ws_col > 0;
}

size_t pager_columns(size_t most)
{
    struct winsize size;
    bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
    return is_known && size.ws_col < most ? size.ws_col : most;
}

static int rows_of(const char *line, size_t bytes, int columns)
{
    int width = 0;
    bool is_colour = false;
    for (size_t i = 0; i < bytes; i++) {
        unsigned char byte = (unsigned char)line[i];
        if (is_colour || byte == '\033')
            is_colour = byte != 'm';
        else if (byte >= ' ' && (byte & 0xc0) != 0x80)
            width++;
    }
    return width > 0 ? (width + columns - 1) / columns : 1;
}

static void release(size_t bytes)
{
    if (bytes == 0)
        return;
    fwrite(pager.held.data, 1, bytes, stdout);
    fflush(stdout);
    hive_buffer_consume(&pager.held, bytes);
}

/* Prints as many whole lines of the held text as fit on the current page, and then the prompt for more. The
 * last row is reserved for a prompt. Without paging, prints all of the text. */
static void fill_page(void)
{
    struct winsize size;
    const char *end;
    if (!measure(&size)) {
        release(pager.held.size);
        return;
    }
    while (!pager.shows_more && pager.held.size && (end = memchr(pager.held.data, '\n', pager.held.size))) {
        size_t bytes = (size_t)(end - pager.held.data) + 1;
        int rows = rows_of(pager.held.data, bytes, size.ws_col);
        pager.shows_more = pager.rows > 0 && pager.rows + rows >= size.ws_row;
        if (pager.shows_more) {
            fputs(MORE, stdout);
            fflush(stdout);
        } else {
            pager.rows += rows;
            release(bytes);
        }
    }
}

void pager_print(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    hive_buffer_vformat(&pager.held, format, arguments);
    va_end(arguments);
    fill_page();
}

/* Opens a pseudo-terminal of the same size as the real one, so that a program keeps its colours and widths.
 * Returns false if paging is off, or if none can be opened. */
static bool open_terminal(int *reader, int *writer)
{
    struct winsize size;
    *reader = measure(&size) ? posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC) : -1;
    if (*reader < 0)
        return false;
    *writer = unlockpt(*reader) == 0 ? ioctl(*reader, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC) : -1;
    if (*writer < 0)
        close(*reader);
    else
        ioctl(*writer, TIOCSWINSZ, &size);
    return *writer >= 0;
}

int pager_run(char *const *argv, struct hive_error *error)
{
    struct spawn spawn = {.argv = argv, .death_signal = SIGTERM};
    struct hive_process process;
    char data[4096];
    int reader, writer;
    if (!open_terminal(&reader, &writer))
        return spawn_run(&spawn, NULL, error);
    spawn.streams[STDOUT_FILENO] = spawn.streams[STDERR_FILENO] = writer;
    int result = spawn_start(&spawn, &process, error);
    close(writer);
    for (ssize_t bytes; !result && (bytes = TEMP_FAILURE_RETRY(read(reader, data, sizeof data))) > 0;) {
        hive_buffer_append(&pager.held, data, (size_t)bytes);
        fill_page();
    }
    close(reader);
    return result ? result : spawn_wait(process.pid);
}

void pager_flush(void)
{
    while (pager.shows_more) {
        int typed = 0;
        while (typed != '\n' && typed != EOF)
            typed = getchar();
        fputs(typed == EOF ? "\n" : ERASE_MORE, stdout);
        pager.is_on = typed != EOF;
        pager.shows_more = false;
        pager.rows = 0;
        fill_page();
    }
    release(pager.held.size);
    hive_buffer_finish(&pager.held);
}

bool pager_read(char *line, size_t bytes)
{
    pager_flush();
    pager.rows = 0;
    return fgets(line, (int)bytes, stdin) != NULL;
}
