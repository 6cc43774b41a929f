/* Random pastes and edits reach the prompt for a command, as from terminals that mark pastes and from others.
 * The generator knows which lines it has made, and so what must be submitted. HIVE_SEED chooses others. */
#include "hivetop/terminal/cells.h"
#include "hivetop/terminal/keyboard.h"
#include "unit/hivetop/fixture.h"

#define CASES      20000
#define TEXT_BYTES 16384

static unsigned seed;
/* What the terminal has sent in this case. "|" is a pause, and "<" and ">" are the marks of a paste. */
static char sent[4 * TEXT_BYTES];

static int random_below(int limit)
{
    seed = seed * 1103515245 + 12345;
    return (int)(seed >> 8) % limit;
}

static void choose_seed(void)
{
    const char *given = getenv("HIVE_SEED");
    seed = given ? (unsigned)strtoul(given, NULL, 10) : 1;
}

/* ---- the terminal ---- */

/* Sends the bytes at once, and then pauses until the screen shows their effect. The byte 0xff is invalid. */
static unsigned send_bytes(struct scene *scene, const char *bytes)
{
    struct keyboard keyboard = {0};
    struct ui *ui = &scene->ui;
    unsigned reactions = REACTION_NONE;
    for (const char *at = bytes; *at; at++) {
        keyboard_take(&keyboard, *at == '\xff' ? KEYS_INVALID : *at, 0);
        int key = keyboard_next(&keyboard);
        if (key == KEYS_PASTE)
            reactions |= input_paste(ui, &scene->model, keyboard.paste);
        else if (key != KEYS_NONE)
            reactions |= input_paced_key(ui, &scene->model, key, input_needs_pace(ui, key) && at[1]);
    }
    ui->top->is_unseen = false;
    return reactions;
}

static unsigned type_slowly(struct scene *scene, const char *keys)
{
    unsigned reactions = REACTION_NONE;
    for (; *keys; keys++) {
        format_append(sent, sizeof sent, "%c|", *keys);
        reactions |= send_bytes(scene, (char[]){*keys, '\0'});
    }
    return reactions;
}

static void type_fast(struct scene *scene, const char *keys)
{
    format_append(sent, sizeof sent, "%s|", keys);
    assert_int_equal(send_bytes(scene, keys), REACTION_NONE);
}

static void paste(struct scene *scene, const char *text, bool is_marked)
{
    char *bytes = hive_format(is_marked ? "\033[200~%s\033[201~" : "%s", text);
    format_append(sent, sizeof sent, is_marked ? "<%s>|" : "%s|", text);
    assert_int_equal(send_bytes(scene, bytes), REACTION_NONE);
    free(bytes);
}

static void open_prompt(struct scene *scene)
{
    show_screen(scene, &overview_screen);
    sent[0] = '\0';
    type_slowly(scene, "S");
}

/* Presses Enter, which must submit `command` or, if that is NULL, nothing. */
static void expect_command(struct scene *scene, const char *command)
{
    bool is_submitted = type_slowly(scene, "\r") == REACTION_SUBMIT;
    const char *result = is_submitted ? scene->ui.request.text : "(refused)";
    if (strcmp(result, command ? command : "(refused)") == 0)
        return;
    for (char *at = sent; (at = strchr(at, '\r'));)
        *at = '$';
    fail_msg("\"%.200s\" gave \"%.200s\", not \"%.200s\"", sent, result, command ? command : "(refused)");
}

/* ---- texts ---- */

static void append_some(char text[TEXT_BYTES], const char *characters, int least, int most)
{
    for (int count = least + random_below(most - least + 1); count > 0; count--)
        format_append(text, TEXT_BYTES, "%c", characters[random_below((int)strlen(characters))]);
}

/* Appends a line that has some of the letters. It does not end with a tab, because the last tab of an
 * unmarked paste is the same as the key. */
static void append_line(char text[TEXT_BYTES], const char *letters)
{
    append_some(text, " \t", 0, 2);
    append_some(text, letters, 1, 3);
    if (random_below(2)) {
        append_some(text, " \t", 1, 2);
        append_some(text, letters, 1, 3);
    }
    append_some(text, " ", 0, 2);
}

static void append_blank_lines_before(char text[TEXT_BYTES])
{
    for (int count = random_below(3); count > 0; count--) {
        append_some(text, " \t", 0, 2);
        format_append(text, TEXT_BYTES, "\r");
    }
}

static void append_blank_lines_after(char text[TEXT_BYTES])
{
    for (int count = random_below(3); count > 0; count--) {
        format_append(text, TEXT_BYTES, "\r");
        append_some(text, " \t", 0, 4);
    }
}

/* Pastes the line with blank lines around it. */
static void paste_line(struct scene *scene, const char *line, bool is_marked)
{
    char text[TEXT_BYTES] = "";
    /* Without marks, a line end after typed text is the same as one after pasted text. */
    if (is_marked || !scene->ui.top->text[0])
        append_blank_lines_before(text);
    format_append(text, sizeof text, "%s", line);
    append_blank_lines_after(text);
    paste(scene, text, is_marked);
}

/* Types letters and blanks, some of which are erased again, and applies the same to `command`. */
static void type_more(struct scene *scene, char command[TEXT_BYTES], bool is_fast)
{
    char keys[TEXT_BYTES] = "";
    for (int count = 1 + random_below(3); count > 0; count--) {
        size_t bytes = strlen(keys);
        append_some(keys, "xy ", 1, 2);
        format_append(command, TEXT_BYTES, "%s", keys + bytes);
        /* \177 is Backspace, \002 moves left, \004 is Delete, and \005 moves to the end. */
        static const char *const mistakes[] = {
            "", "", "z\177", "\xff\177", "\xff\xff\177\177", "\xff\002\004"};
        format_append(keys, sizeof keys, "%s", mistakes[random_below(LENGTH(mistakes))]);
        if (random_below(8) == 0) { /* the invalid byte is erased from behind a later letter */
            format_append(keys, sizeof keys, "\xffy\002\177\005");
            format_append(command, TEXT_BYTES, "y");
        }
    }
    if (is_fast)
        type_fast(scene, keys);
    else
        type_slowly(scene, keys);
}

/* ---- tests ---- */

TEST(one_line_is_submitted_as_it_was_given)
{
    choose_seed();
    for (int number = 0; number < CASES; number++) {
        char command[TEXT_BYTES] = "";
        open_prompt(scene);
        if (random_below(2))
            type_more(scene, command, random_below(2));
        for (int pastes = 1 + random_below(2); pastes > 0; pastes--) {
            char line[TEXT_BYTES] = "";
            bool is_marked = random_below(2);
            append_line(line, "abc");
            paste_line(scene, line, is_marked);
            format_append(command, sizeof command, "%s", line);
            if (pastes > 1 || random_below(2))
                type_more(scene, command, is_marked && random_below(2));
        }
        expect_command(scene, command);
    }
}

/* The first line has the letter a, and the second one b. After the edits, they must not be in one command. */
TEST(two_lines_are_never_submitted)
{
    choose_seed();
    for (int number = 0; number < CASES; number++) {
        char text[TEXT_BYTES] = "", typed[TEXT_BYTES] = "", edits[TEXT_BYTES] = "";
        bool is_marked = random_below(2);
        open_prompt(scene);
        if (random_below(2))
            type_more(scene, typed, random_below(2));
        append_line(text, "a");
        size_t first_bytes = strlen(text);
        append_blank_lines_after(text);
        format_append(text, sizeof text, "\r");
        size_t gap_bytes = strlen(text) - first_bytes;
        append_line(text, "b");
        append_some(text, "b", 1, 1); /* a single character that comes alone is a typed one */
        append_blank_lines_after(text);
        if (random_below(2)) { /* the lines come as two pastes */
            size_t cut = first_bytes + (size_t)random_below((int)gap_bytes + 1);
            char *first = hive_format("%.*s", (int)cut, text);
            paste(scene, first, is_marked);
            if (is_marked && strchr(text + cut, '\r') && strchr(text + cut, '\r') < strchr(text, 'b')) {
                char moves[TEXT_BYTES] = ""; /* they insert nothing, so both pastes still count as one */
                append_some(moves, "\001\002\005\006", 0, 2);
                type_slowly(scene, moves);
            }
            paste(scene, text + cut, is_marked || (strchr(first, '\r') && random_below(2)));
            free(first);
        } else {
            paste(scene, text, is_marked);
        }
        expect_command(scene, NULL);
        append_some(edits, "\177\177\177\002\002\006\001\005\004\004\013\027x \xff", 0, 30);
        type_slowly(scene, edits);
        const char *command = scene->ui.request.text;
        if (type_slowly(scene, "\r") == REACTION_SUBMIT && strchr(command, 'a') && strchr(command, 'b'))
            fail_msg("case %d has submitted \"%s\"", number, command);
    }
}

TEST(a_long_line_is_submitted_whole_or_not_at_all)
{
    choose_seed();
    for (int number = 0; number < 200; number++) {
        char command[TEXT_BYTES] = "", line[TEXT_BYTES];
        open_prompt(scene);
        if (random_below(2))
            type_more(scene, command, true);
        int bytes = (random_below(4) ? UI_INPUT_BYTES : KEYBOARD_PASTE_BYTES) - 8 + random_below(12);
        snprintf(line, sizeof line, "%0*d", bytes - (int)strlen(command), 7);
        format_append(command, sizeof command, "%s", line);
        paste_line(scene, line, random_below(2));
        if (bytes >= UI_INPUT_BYTES)
            type_slowly(scene, &"\177\177\177"[random_below(4)]);
        expect_command(scene, bytes < UI_INPUT_BYTES ? command : NULL);
    }
}

TEST(a_second_paste_can_be_erased_again)
{
    for (int is_marked = 0; is_marked < 2; is_marked++) {
        open_prompt(scene);
        paste(scene, "echo one\r", is_marked);
        paste(scene, "two", is_marked);
        type_slowly(scene, "\177\177\177");
        expect_command(scene, "echo one");
    }
}

TEST(a_second_line_can_be_erased_word_by_word)
{
    open_prompt(scene);
    paste(scene, "echo a\recho b", true);
    type_slowly(scene, "\027\027");
    expect_command(scene, "echo a ");
}

TEST(a_part_of_a_pasted_line_can_be_replaced_by_another_paste_but_not_by_another_line)
{
    for (int is_new_line = 0; is_new_line < 2; is_new_line++) {
        open_prompt(scene);
        paste(scene, "cp a b\r", true);
        type_slowly(scene, "\177");
        paste(scene, is_new_line ? "\rc" : "c\r", true);
        expect_command(scene, is_new_line ? NULL : "cp a c");
    }
}

TEST(an_invalid_byte_is_refused_until_it_is_erased)
{
    open_prompt(scene);
    type_fast(scene, "rm \xffx\xff\177");
    expect_command(scene, NULL);
    type_fast(scene, "\002\177");
    expect_command(scene, "rm x");
}
