/* ncurses writes the changes between two frames into a file in memory, and the terminal gets as much of it as
 * it takes: so a terminal that is slow or stopped (^S) never stops the program. The bytes that restore the
 * terminal are prepared in advance, since signal handlers must be able to write them, too. */
#include "terminal/screen.h"

#include <errno.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <poll.h>
#include <signal.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <termios.h>
#include <unistd.h>
#include <wchar.h>

#include <curses.h>
#include <term.h>
#undef columns /* macros of <term.h> */
#undef lines

#include "hive/clock.h"
#include "hive/encoding.h"
#include "hive/memory.h"
#include "terminal/keyboard.h"
#include "terminal/palette.h"

#define ESCAPE_MS       25
#define REPLY_MS        50 /* for the rest of the terminal's answer, at the end */
#define RESTORE_BYTES   512
#define LINES_MOST      999 /* terminals stop at their last line */
#define ALT_STACK_BYTES 65536
#define SUSPEND_KEY     0x1a /* ^Z */
/* What ncurses may have turned on; terminfo has no name for it. */
#define MOUSE_OFF        "\033[?1006;1002;1000l"
#define MOUSE_LAST_PLACE 222
#define KEYPAD_NUMERIC   "\033>"

static SCREEN *terminal;
static bool is_open;
/* The file in memory, and how much of it the terminal has taken. */
static FILE *drawing;
static off_t taken_bytes;
/* The terminal's modes while this program uses it. */
static struct termios own_modes;
static WINDOW *keyboard; /* a pad, since reading from it draws nothing */
static int colours;
/* The terminal has default colours, which need not be white on black. */
static bool has_own_colours;
static bool is_mouse_on;
/* The terminal has not answered the query for its background yet. */
static bool awaits_background;
static struct keyboard keys;
static short pairs[PALETTE_STYLES][2];
/* What ncurses has of the last frame, so that only rows that have changed are drawn; empty: nothing. */
static struct cells shown;

/* Where frames are written, and an inotify that reports what other programs write to the terminal (or -1). */
static int frames = STDOUT_FILENO, foreign_writes = -1;

/* After ^Z, another program may have used the terminal. */
static volatile sig_atomic_t was_continued;

/* For the signal handler. */
static struct {
    /* The terminal is in our modes. */
    volatile sig_atomic_t is_taken;
    /* It has only a part of a frame. */
    volatile sig_atomic_t is_writing;
    struct termios modes;
    /* Of the descriptor, which the shell uses, too. */
    int flags;
    char text[RESTORE_BYTES];
    size_t bytes;
} saved;

/* ---- ways out ---- */

static int collect(int character)
{
    if (saved.bytes < sizeof saved.text)
        saved.text[saved.bytes++] = (char)character;
    return character;
}

/* Collects what undoes all changes: attributes, colours, keypad mode, cursor, alternate screen. */
static void prepare_restore(void)
{
    const char *strings[] = {exit_attribute_mode, orig_pair, keypad_local, cursor_normal, exit_ca_mode};
    saved.bytes = 0;
    for (size_t i = 0; i < sizeof strings / sizeof *strings; i++) {
        if (strings[i] && strings[i] != (char *)-1)
            tputs(strings[i], 1, collect);
    }
    if (!exit_ca_mode) { /* goes below the last line */
        tputs(tparm(cursor_address, LINES_MOST - 1, 0), 1, collect);
        tputs("\r\n", 1, collect);
    }
    for (const char *text = is_mouse_on ? KEYBOARD_PASTE_OFF MOUSE_OFF : KEYBOARD_PASTE_OFF; *text; text++)
        collect(*text);
}

/* In the background, the terminal belongs to another program. */
static bool is_in_foreground(void)
{
    pid_t group = tcgetpgrp(STDOUT_FILENO);
    return group < 0 || group == getpgrp();
}

/* Restores the terminal. Calls only functions that are safe in a signal handler. Does not wait for a terminal
 * that takes no output: what it has not shown yet is dropped, and ^S is ended. */
static void give_back(void)
{
    struct pollfd output = {.fd = STDOUT_FILENO, .events = POLLOUT};
    saved.is_taken = 0;
    fcntl(STDOUT_FILENO, F_SETFL, saved.flags);
    if (poll(&output, 1, 0) == 0) {
        tcflush(STDOUT_FILENO, TCOFLUSH);
        tcflow(STDOUT_FILENO, TCOOFF);
        tcflow(STDOUT_FILENO, TCOON);
    }
    static const char cancel = 0x18; /* ends an incomplete escape sequence */
    if (saved.is_writing)
        (void)!write(STDOUT_FILENO, &cancel, 1);
    (void)!write(STDOUT_FILENO, saved.text, saved.bytes);
    tcsetattr(STDOUT_FILENO, TCSANOW, &saved.modes);
}

static void restore(void)
{
    if (saved.is_taken && is_in_foreground()) {
        give_back();
    } else if (saved.is_taken) {
        /* The shell has taken the terminal, because the parent of this process was killed. It sets its own
         * modes, but would neither leave the alternate screen nor turn off the mouse. */
        saved.is_taken = 0;
        signal(SIGTTOU, SIG_IGN);
        (void)!write(STDOUT_FILENO, saved.text, saved.bytes);
    }
}

static void die(int signal_number)
{
    int old_errno = errno;
    restore();
    raise(signal_number); /* takes effect after the return, with the default action because of SA_RESETHAND */
    errno = old_errno;
}

static void catch_signal(int number, void (*handler)(int), int flags)
{
    struct sigaction action = {.sa_handler = handler, .sa_flags = flags}, old;
    sigemptyset(&action.sa_mask);
    if (sigaction(number, NULL, &old) == 0 && old.sa_handler != SIG_IGN) /* as under nohup */
        sigaction(number, &action, NULL);
}

/* SIGTSTP. The shell may have taken the terminal already, if another process of this job was stopped first.
 * Then SIGTTOU would stop this one too early, so it is blocked. */
static void stop(int signal_number)
{
    int old_errno = errno;
    sigset_t early, own, old;
    sigemptyset(&early);
    sigaddset(&early, SIGTTOU);
    sigprocmask(SIG_BLOCK, &early, &old);
    if (saved.is_taken)
        give_back();
    sigemptyset(&own);
    sigaddset(&own, signal_number);
    sigprocmask(SIG_UNBLOCK, &own, NULL);
    raise(signal_number); /* stops here until SIGCONT, because of SA_RESETHAND */
    was_continued = 1;    /* even if it was not stopped, as without a shell */
    sigprocmask(SIG_SETMASK, &old, NULL);
    catch_signal(signal_number, stop, SA_RESETHAND | SA_NODEFER);
    errno = old_errno;
}

static void on_continued(int signal_number)
{
    (void)signal_number;
    was_continued = 1;
}

/* ^Z. If the terminal sent SIGTSTP itself, it would also stop the launcher that runs this program, and the
 * shell would write its prompt on this screen. So the screen is left first. */
static void suspend(void)
{
    if (saved.is_taken)
        give_back();
    kill(0, SIGTSTP);  /* the whole job */
    was_continued = 1; /* even if nothing was stopped, as without a shell */
}

static void catch_signals(void)
{
    /* All signals that end a process, except SIGKILL. */
    static const int numbers[] = {SIGHUP,  SIGINT,  SIGQUIT, SIGTERM,   SIGSEGV, SIGABRT, SIGBUS,
                                  SIGFPE,  SIGILL,  SIGSYS,  SIGTRAP,   SIGXCPU, SIGXFSZ, SIGALRM,
                                  SIGUSR1, SIGUSR2, SIGPOLL, SIGVTALRM, SIGPROF, SIGPWR,  SIGSTKFLT};
    static char stack[ALT_STACK_BYTES]; /* after a stack overflow, the handler needs another stack */
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        catch_signal(numbers[i], die, SA_RESETHAND | SA_NODEFER | SA_ONSTACK);
    catch_signal(SIGCONT, on_continued, 0);
    signal(SIGPIPE, SIG_IGN); /* writing a recording into a closed pipe fails instead */
}

void screen_close(void)
{
    cells_finish(&shown);
    if (!is_open)
        return;
    /* Otherwise, the shell would read the terminal's answer. */
    while (awaits_background && screen_has_input(REPLY_MS) && screen_key() != KEYS_NONE)
        continue;
    is_open = false;
    restore();
    delwin(keyboard);
    delscreen(terminal);
    fclose(drawing);
}

/* ---- ways in ---- */

static SCREEN *open_terminal(void)
{
    static const char *const fallbacks[] = {"xterm-256color", "xterm", "vt100", "ansi"};
    const char *type = getenv("TERM");
    SCREEN *screen = type && type[0] ? newterm(type, drawing, stdin) : NULL;
    for (size_t i = 0; !screen && i < sizeof fallbacks / sizeof *fallbacks; i++)
        screen = newterm(fallbacks[i], drawing, stdin);
    return screen;
}

static void write_text(const char *text)
{
    fputs(text, drawing);
    fflush(drawing);
}

/* The pair of these colours; equal ones are shared. 0, the terminal's own colours, if there are too many. */
static short pair_of(short front, short back, short taken[PALETTE_PAIRS][2], short *count)
{
    for (short i = 0; i < *count; i++) {
        if (taken[i][0] == front && taken[i][1] == back)
            return (short)(i + 1);
    }
    if (*count >= PALETTE_PAIRS || *count + 1 >= COLOR_PAIRS)
        return 0;
    taken[*count][0] = front;
    taken[*count][1] = back;
    init_extended_pair(*count + 1, palette_on_terminal(front, colours), palette_on_terminal(back, colours));
    return ++*count;
}

static void make_pairs(void)
{
    short taken[PALETTE_PAIRS][2], count = 0;
    for (int style = 0; colours && style < PALETTE_STYLES; style++) {
        for (int marked = 0; marked < 2; marked++) {
            struct look look = palette_look((enum style)style, marked, colours);
            short front = look.foreground >= 0 || has_own_colours ? look.foreground : COLOR_WHITE;
            short back = look.background >= 0 || has_own_colours ? look.background : COLOR_BLACK;
            pairs[style][marked] = pair_of(front, back, taken, &count);
        }
    }
}

/* Some terminals report their background in COLORFGBG ("15;0"), and most when they are asked. The answer
 * arrives like a key. */
static void find_background(void)
{
    const char *type = getenv("TERM"), *report = getenv("COLORFGBG");
    const char *back = report ? strrchr(report, ';') : NULL;
    palette_set_background(back && (strcmp(back, ";7") == 0 || strcmp(back, ";15") == 0));
    if (type && strcmp(type, "linux") == 0) /* it would print the question */
        return;
    write_text(KEYBOARD_BACKGROUND);
    awaits_background = true;
}

static void choose_colours(void)
{
    const char *no_color = getenv("NO_COLOR");
    colours = 0;
    if ((no_color && no_color[0]) || !has_colors() || start_color() == ERR)
        return;
    has_own_colours = use_default_colors() == OK;
    colours = COLORS;
    find_background();
    make_pairs();
}

void screen_recolour(void)
{
    cells_finish(&shown);
    make_pairs();
    screen_repaint();
}

/* At the start, and whenever another program may have used the terminal. */
static void take_terminal(void)
{
    tcsetattr(STDOUT_FILENO, TCSANOW, &own_modes);
    saved.is_taken = 1;
    write_text(KEYBOARD_PASTE_ON); /* terminals that do not mark pasted text ignore this */
    if (is_mouse_on)
        write_text(KEYBOARD_SGR_MOUSE_ON);
}

/* ncurses needed the terminal for its modes and size. From now on, the same descriptor is the file in
 * memory. */
static int draw_into_memory(void)
{
    int memory = memfd_create("hivetop-screen", MFD_CLOEXEC);
    int result = memory < 0 ? -1 : dup3(memory, fileno(drawing), O_CLOEXEC);
    if (memory >= 0)
        close(memory);
    return result;
}

/* Other programs write to the terminal's own device, such as /dev/pts/1. Frames go through /dev/tty, which is
 * the same terminal but another file, so that they are not reported. */
static void watch_terminal(void)
{
    const char *device = ttyname(STDOUT_FILENO);
    bool is_controlling = tcgetpgrp(STDOUT_FILENO) >= 0;
    if (!device || !is_controlling || strcmp(device, "/dev/tty") == 0)
        return;
    int own = open("/dev/tty", O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    if (own < 0)
        return;
    frames = own;
    foreign_writes = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    inotify_add_watch(foreign_writes, device, IN_MODIFY);
}

static int translate(int code)
{
    /* clang-format off */
    static const struct {
        int curses, key;
    } codes[] = {
        {KEY_UP,        KEYS_UP},
        {KEY_DOWN,      KEYS_DOWN},
        {KEY_LEFT,      KEYS_LEFT},
        {KEY_RIGHT,     KEYS_RIGHT},
        {KEY_PPAGE,     KEYS_PAGE_UP},
        {KEY_NPAGE,     KEYS_PAGE_DOWN},
        {KEY_HOME,      KEYS_HOME},
        {KEY_SLEFT,     KEYS_WORD_LEFT},
        {KEY_SRIGHT,    KEYS_WORD_RIGHT},
        {KEY_DC,        KEYS_DELETE},
        {KEY_END,       KEYS_END},
        {KEY_BTAB,      KEYS_BACK_TAB},
        {KEY_MOUSE,     KEYS_MOUSE},
        {KEY_BACKSPACE, KEYS_BACKSPACE},
        {KEY_ENTER,     KEYS_ENTER},
        {KEY_RESIZE,    KEYS_RESIZE},
    };
    /* clang-format on */
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        if (codes[i].curses == code)
            return codes[i].key;
    }
    return code >= KEY_F(1) && code <= KEY_F(10) ? KEYS_F1 + code - KEY_F(1) : KEYS_OTHER;
}

/* Makes ncurses report `sequence` as `code`, unless terminfo assigns it to a key that has a meaning here. */
static void define_fallback(const char *sequence, int code)
{
    if (translate(key_defined(sequence)) == KEYS_OTHER)
        define_key(sequence, code);
}

/* Defines keys that terminals send whatever their TERM is. PuTTY, for one, sends these with TERM=xterm. */
static void define_fallbacks(void)
{
    define_fallback("\033[1~", KEY_HOME);
    define_fallback("\033[3~", KEY_DC);
    define_fallback("\033[4~", KEY_END);
    for (int number = 1; number <= 4; number++)
        define_fallback((char[]){'\033', '[', '1', (char)('0' + number), '~', '\0'}, KEY_F(number));
}

/* Makes ncurses recognize the sequences of keys. ncurses then also puts the keypad into application mode, in
 * which terminals disagree about what a sequence means, so the keypad is put back into numeric mode. */
static void use_key_sequences(void)
{
    keypad(keyboard, TRUE);
    write_text(KEYPAD_NUMERIC);
}

int screen_open(struct hive_error *error)
{
    if (tcgetattr(STDOUT_FILENO, &saved.modes) || !isatty(STDIN_FILENO))
        return hive_error_set(error, -ENOTTY,
                              "the screen needs a terminal; use --once or --json without one");
    /* With these, ncurses would not notice changes of the size. */
    unsetenv("LINES");
    unsetenv("COLUMNS");
    saved.flags = fcntl(STDOUT_FILENO, F_GETFL);
    /* Before ncurses starts: otherwise it ignores this signal while it draws. */
    catch_signal(SIGTSTP, stop, SA_RESETHAND | SA_NODEFER);
    drawing = fdopen(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0), "w");
    terminal = drawing ? open_terminal() : NULL;
    if (!terminal)
        return hive_error_set(
            error, -ENOTSUP,
            "no description of the terminal \"%s\" was found (package ncurses-base); use --once",
            getenv("TERM") ? getenv("TERM") : "");
    if (!cursor_address) {
        endwin();
        delscreen(terminal);
        return hive_error_set(error, -ENOTSUP, "a terminal of type \"%s\" cannot show a screen; use --once",
                              getenv("TERM"));
    }
    cbreak();
    noecho();
    nonl();
    tcgetattr(STDOUT_FILENO, &own_modes);
    own_modes.c_cc[VSUSP] = _POSIX_VDISABLE; /* see suspend() */
    if (draw_into_memory() < 0) {
        int result = -errno;
        endwin();
        return hive_error_set(error, result, "there is no memory for the screen: %s", strerror(-result));
    }
    prepare_restore();
    is_open = true;
    catch_signals();
    atexit(screen_close);
    watch_terminal();
    take_terminal();
    set_escdelay(ESCAPE_MS);
    typeahead(-1); /* keys that arrive meanwhile do not cut a frame short */
    curs_set(0);
    choose_colours();
    keyboard = newpad(1, 1);
    use_key_sequences();
    nodelay(keyboard, TRUE);
    define_key("\033[1;5D", KEY_SLEFT); /* Ctrl and an arrow */
    define_key("\033[1;5C", KEY_SRIGHT);
    define_fallbacks();
    return 0;
}

void screen_take_interrupt_key(bool is_key)
{
    cc_t character = is_key ? _POSIX_VDISABLE : saved.modes.c_cc[VINTR];
    if (own_modes.c_cc[VINTR] == character)
        return;
    own_modes.c_cc[VINTR] = character;
    tcsetattr(STDOUT_FILENO, TCSANOW, &own_modes);
}

/* The mask has all events that terminals report: after any other one, ncurses waits for the next key, and
 * nothing is polled or drawn meanwhile. */
void screen_use_mouse(void)
{
    mmask_t presses = BUTTON1_PRESSED | BUTTON2_PRESSED | BUTTON3_PRESSED | BUTTON4_PRESSED | BUTTON5_PRESSED;
    mmask_t releases =
        BUTTON1_RELEASED | BUTTON2_RELEASED | BUTTON3_RELEASED | BUTTON4_RELEASED | BUTTON5_RELEASED;
    mouseinterval(0); /* otherwise, each click would wait for a second one */
    is_mouse_on = mousemask(presses | releases | BUTTON1_CLICKED, NULL) != 0;
    if (is_mouse_on)
        write_text(KEYBOARD_SGR_MOUSE_ON);
    prepare_restore();
}

void screen_size(int *columns, int *rows)
{
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row && size.ws_col &&
        is_term_resized(size.ws_row, size.ws_col)) {
        resize_term(size.ws_row, size.ws_col);
        cells_finish(&shown);
        screen_repaint();
    }
    getmaxyx(stdscr, *rows, *columns);
}

bool screen_is_unicode(void)
{
    const char *type = getenv("TERM");
    bool is_console = type && strcmp(type, "linux") == 0; /* its font has 256 characters, and few of these */
    return strcmp(nl_langinfo(CODESET), "UTF-8") == 0 && !is_console;
}

/* ---- output ---- */

static void set_look(enum style style, bool is_marked)
{
    struct look look = palette_look(style, is_marked, colours);
    attr_t attributes = (look.flags & LOOK_BOLD ? A_BOLD : 0) |
                        (look.flags & LOOK_UNDERLINE ? A_UNDERLINE : 0) |
                        (look.flags & LOOK_REVERSE ? A_REVERSE : 0);
    attr_set(attributes, colours ? pairs[style][is_marked] : 0, NULL);
}

/* Within a string, ncurses loses the accents of wide characters. */
static void draw_accents(const struct cell *cell, int column, int row)
{
    wchar_t runes[CELL_ACCENTS + 2] = {0};
    cchar_t character;
    if (cell_runes(cell, runes) > 1 && setcchar(&character, runes, A_NORMAL, 0, NULL) == OK)
        mvadd_wch(row, column, &character);
}

static bool is_blank(const struct cell *cell)
{
    return cell->rune == L' ' && cell->style == STYLE_NORMAL && !cell->is_marked && !cell->accents[0];
}

/* Sends a row in runs of the same look. Most of a screen is blank, which it is already after clrtoeol(). */
static void draw_row(const struct cells *cells, int row, wchar_t *run)
{
    for (int column = 0; column < cells->columns;) {
        const struct cell *first = cells_at(cells, column, row);
        if (is_blank(first)) {
            column++;
            continue;
        }
        int start = column, length = 0;
        for (; column < cells->columns; column++) {
            const struct cell *cell = cells_at(cells, column, row);
            if (cell->style != first->style || cell->is_marked != first->is_marked ||
                (is_blank(cell) && is_blank(cell - 1)))
                break;
            if (cell->rune)
                run[length++] = cell->rune;
        }
        set_look((enum style)first->style, first->is_marked);
        mvaddnwstr(row, start, run, length);
        for (int i = start; i < column; i++)
            draw_accents(cells_at(cells, i, row), i, row);
    }
}

void screen_show(const struct cells *cells)
{
    if (!is_in_foreground())
        return;
    bool is_new = shown.columns != cells->columns || shown.rows != cells->rows;
    size_t row_bytes = (size_t)cells->columns * sizeof *cells->grid;
    if (is_new) {
        erase();
        cells_finish(&shown);
        cells_init(&shown, cells->columns, cells->rows, cells->unicode);
    }
    wchar_t *run = hive_calloc((size_t)cells->columns + 1, sizeof *run);
    for (int row = 0; row < cells->rows; row++) {
        size_t first = (size_t)row * (size_t)cells->columns;
        if (!is_new && memcmp(&shown.grid[first], &cells->grid[first], row_bytes) == 0)
            continue;
        memcpy(&shown.grid[first], &cells->grid[first], row_bytes);
        if (move(row, 0) == OK)
            clrtoeol();
        draw_row(cells, row, run);
    }
    free(run);
    if (cells->cursor_column >= 0)
        move(cells->cursor_row, cells->cursor_column);
    curs_set(cells->cursor_column >= 0);
    bool is_resumed = isendwin(); /* ncurses sets the terminal's modes again with this frame */
    refresh();
    if (is_resumed)
        use_key_sequences();
}

/* Returns how many bytes the terminal has taken, without waiting for it. O_NONBLOCK would also hold for the
 * shell, which has the same open file. */
static ssize_t write_now(const char *data, size_t bytes)
{
    fcntl(STDOUT_FILENO, F_SETFL, saved.flags | O_NONBLOCK);
    ssize_t written = write(frames, data, bytes);
    fcntl(STDOUT_FILENO, F_SETFL, saved.flags);
    return written;
}

static void forget_drawing(void)
{
    taken_bytes = 0;
    saved.is_writing = 0;
    (void)!ftruncate(fileno(drawing), 0);
    lseek(fileno(drawing), 0, SEEK_SET);
}

bool screen_send(void)
{
    char part[4096];
    ssize_t bytes;
    while ((bytes = pread(fileno(drawing), part, sizeof part, taken_bytes)) > 0) {
        if (!is_in_foreground())
            return true;
        saved.is_writing = 1;
        ssize_t written = write_now(part, (size_t)bytes);
        taken_bytes += written > 0 ? written : 0;
        if (written < bytes)
            return false;
    }
    if (taken_bytes > 0)
        forget_drawing();
    return true;
}

void screen_repaint(void)
{
    clearok(curscr, TRUE);
}

/* ---- input ---- */

/* Adds a byte to a character. KEYS_NONE: more must follow. If the locale has only ASCII, the terminal most
 * likely sends UTF-8. */
static int decode(int code)
{
    static mbstate_t state;
    static locale_t utf8;
    if (!utf8 && strcmp(nl_langinfo(CODESET), "ANSI_X3.4-1968") == 0)
        utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
    bool is_first = mbsinit(&state);
    char byte = (char)code;
    wchar_t character;
    locale_t before = uselocale(utf8);
    size_t result = mbrtowc(&character, &byte, 1, &state);
    uselocale(before);
    if (result == (size_t)-2)
        return KEYS_NONE;
    if (result != (size_t)-1)
        return character < KEYS_UP ? (int)character : KEYS_INVALID;
    state = (mbstate_t){0};
    if (!is_first)
        ungetch(code); /* it may begin the next character */
    return KEYS_INVALID;
}

/* The next character or key code that ncurses reads, or KEYS_NONE. After an invalid byte, wget_wch would drop
 * the following ones, and with them the end of pasted text. */
static int read_code(void)
{
    int character;
    do {
        int code = wgetch(keyboard);
        if (code == ERR)
            return KEYS_NONE;
        if (code == KEY_RESIZE) /* ncurses has cut its copy of the frame */
            cells_finish(&shown);
        if (code >= KEY_MIN)
            return translate(code);
        character = decode(code);
    } while (character == KEYS_NONE);
    if (character == '\n')
        return KEYS_ENTER;
    if (character == '\b')
        return KEYS_BACKSPACE;
    return character;
}

/* True once for each frame at most, however much another program writes. */
static bool has_foreign_output(void)
{
    char events[256];
    return foreign_writes >= 0 && !is_cleared(curscr) && read(foreign_writes, events, sizeof events) > 0;
}

int screen_key(void)
{
    if (was_continued && is_in_foreground()) {
        was_continued = 0;
        forget_drawing();
        endwin(); /* so that the next frame begins with everything that the terminal needs */
        if (!saved.is_taken) {
            forget_drawing(); /* restored twice, the terminal would move the shell's cursor */
            tcgetattr(STDOUT_FILENO, &saved.modes); /* the user may have changed them */
        }
        take_terminal();
        return KEYS_RESIZE;
    }
    int key = keyboard_next(&keys), code = 0;
    while (key == KEYS_NONE && code != KEYS_NONE) {
        code = read_code();
        keyboard_take(&keys, code, hive_clock_monotonic_ms());
        key = keyboard_next(&keys);
    }
    if (key == SUSPEND_KEY) {
        suspend();
        return KEYS_RESIZE;
    }
    if (key == KEYS_NONE && has_foreign_output()) {
        screen_repaint();
        return KEYS_RESIZE;
    }
    if (key != KEYS_BACKGROUND)
        return key;
    awaits_background = false;
    if (palette_set_background(keys.is_light))
        screen_recolour();
    return KEYS_RESIZE;
}

const char *screen_pasted(void)
{
    return keys.paste;
}

bool screen_has_input(int timeout_ms)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    return keys.key_count > 0 || poll(&input, 1, timeout_ms) > 0;
}

bool screen_mouse(int *column, int *row, int *wheel)
{
    MEVENT event;
    if (keys.mouse.is_reported) {
        *column = keys.mouse.column;
        *row = keys.mouse.row;
        *wheel = keys.mouse.wheel;
        return true;
    }
    if (getmouse(&event) != OK)
        return false;
    /* Without the SGR encoding, terminals report all places beyond this one as this one. */
    bool is_limited = !key_mouse || !strchr(key_mouse, '<');
    bool is_unknown = is_limited && (event.x >= MOUSE_LAST_PLACE || event.y >= MOUSE_LAST_PLACE);
    *column = event.x;
    *row = event.y;
    *wheel = event.bstate & BUTTON4_PRESSED ? -1 : event.bstate & BUTTON5_PRESSED ? 1 : 0;
    /* CLICKED: pressed and released at once, as over a slow connection */
    return *wheel || (!is_unknown && event.bstate & (BUTTON1_PRESSED | BUTTON1_CLICKED));
}

void screen_copy(const char *text)
{
    struct hive_buffer sequence = {0};
    hive_buffer_append_text(&sequence, "\033]52;c;");
    hive_base64_append(&sequence, text, strlen(text));
    hive_buffer_append_text(&sequence, "\a");
    write_text(sequence.data);
    hive_buffer_finish(&sequence);
}
