/* A prompt whose text is run or stored passes on exactly what the terminal has sent, or nothing. */
#include "hivetop/terminal/keyboard.h"
#include "unit/hivetop/fixture.h"

/* Sends the text as a terminal that marks pasted text does. */
static void paste(struct scene *scene, const char *text)
{
    struct keyboard keyboard = {0};
    char *marked = hive_format("\033[200~%s\033[201~", text);
    for (const char *at = marked; *at; at++)
        keyboard_take(&keyboard, *at, 0);
    free(marked);
    assert_int_equal(keyboard_next(&keyboard), KEYS_PASTE);
    input_paste(&scene->ui, &scene->model, keyboard.paste);
}

static void expect_refusal(struct scene *scene, const char *reason)
{
    assert_int_equal(press(scene, "\r\r"), REACTION_NONE);
    assert_shows(scene, reason);
    press(scene, "\033");
}

TEST(a_pasted_control_character_is_refused_wherever_it_is)
{
    static const char *const controls[] = {"\003", "\177", "\033[1m", "\033]0;x\a"};
    static const char *const sides[] = {"", "a", " ", "\t", "\r", "a\r", "\ra"};
    for (size_t number = 0; number < LENGTH(sides) * LENGTH(sides); number++) {
        for (size_t i = 0; i < LENGTH(controls); i++) {
            char *text = hive_format("%s%s%s", sides[number / LENGTH(sides)], controls[i],
                                     sides[number % LENGTH(sides)]);
            press(scene, "Secho");
            paste(scene, text);
            expect_refusal(scene, "refused: the text has");
            free(text);
        }
    }
}

TEST(a_paste_of_blanks_is_kept_unless_it_is_a_line_of_its_own)
{
    static const char *const pastes[] = {"ls", " \t", "docs\r", "  "};
    press(scene, "S");
    for (size_t i = 0; i < LENGTH(pastes); i++)
        paste(scene, pastes[i]);
    assert_int_equal(press(scene, "\r"), REACTION_SUBMIT);
    assert_string_equal(scene->ui.request.text, "ls \tdocs");
}

TEST(a_text_is_taken_whole_up_to_the_size_of_its_field)
{
    static const char *const prompts[] = {"S", "s\x15"};
    for (size_t i = 0; i < LENGTH(prompts); i++) {
        char *text = hive_format("%0*d", UI_INPUT_BYTES, 7);
        press(scene, prompts[i]);
        paste(scene, text);
        expect_refusal(scene, "is too long");
        press(scene, prompts[i]);
        press(scene, text);
        expect_refusal(scene, "is too long");
        press(scene, prompts[i]);
        paste(scene, text + 1);
        assert_int_not_equal(press(scene, "\r"), REACTION_NONE);
        assert_string_equal(scene->ui.request.text, text + 1);
        free(text);
    }
}

TEST(a_refusal_lasts_until_the_whole_text_is_erased)
{
    press(scene, "S");
    paste(scene, "rm -f old\rcat keep");
    assert_int_equal(press(scene, "\177p\r"), REACTION_NONE);
    assert_shows(scene, "has several lines");
    assert_int_equal(press(scene, "\002\025ls\r"), REACTION_SUBMIT); /* Ctrl-U, with the cursor inside */
    assert_string_equal(scene->ui.request.text, "ls");
}

TEST(bytes_that_could_not_be_decoded_are_refused)
{
    press(scene, "S");
    input_paste(&scene->ui, &scene->model, "rm gr\ufffdn");
    expect_refusal(scene, "invalid bytes");
}

TEST(a_replacement_character_in_an_offered_text_is_no_flaw)
{
    snprintf(scene->model.cluster, sizeof scene->model.cluster, "gr\ufffdn");
    assert_int_equal(press(scene, "s2\r"), REACTION_SAVE);
}

TEST(a_note_joins_pasted_lines)
{
    press(scene, "m");
    paste(scene, "one\rtwo\r");
    assert_int_equal(press(scene, "\r"), REACTION_NOTE);
    assert_string_equal(scene->ui.request.text, "one two");
}

TEST(a_search_takes_any_paste)
{
    press(scene, "/");
    paste(scene, " q2\rfollower\t\r");
    assert_string_equal(scene->ui.top->text, "q2 follower");
    paste(scene, "s\r");
    assert_string_equal(scene->ui.top->text, "q2 followers");
    expect_mode(scene, "\r", NO_OVERLAY);
}
