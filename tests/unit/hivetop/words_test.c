/* Words that are typed into dialogs, one letter after the other. No letter of a usual answer may act as a
 * command, and no command after a dialog may be lost. */
#include <ctype.h>

#include "unit/hivetop/fixture.h"

static unsigned press_held_keys(struct scene *scene, int64_t now_ms)
{
    unsigned reactions = REACTION_NONE;
    for (int key; (key = word_release(&scene->ui.word, now_ms)) != KEYS_NONE;)
        reactions |= press_key(scene, key);
    return reactions;
}

static unsigned type_at(struct scene *scene, const char *keys, int gap_ms)
{
    unsigned reactions = REACTION_NONE;
    for (; *keys; keys++) {
        int64_t now_ms = scene->ui.word.key_ms + gap_ms;
        reactions |= press_held_keys(scene, now_ms);
        if (word_take_key(&scene->ui.word, *keys, now_ms))
            continue;
        reactions |= press_held_keys(scene, now_ms);
        reactions |= press_key(scene, *keys);
    }
    return reactions;
}

static unsigned type(struct scene *scene, const char *keys)
{
    return type_at(scene, keys, 150);
}

/* Types the word and Enter: in lower case (`style` 0), with a capital (1), or in capitals (2). */
static unsigned type_word(struct scene *scene, const char *word, int style, int gap_ms)
{
    char keys[64];
    snprintf(keys, sizeof keys, "%s\r", word);
    for (int i = 0; keys[i] && (i < style || style == 2); i++)
        keys[i] = (char)toupper(keys[i]);
    return type_at(scene, keys, gap_ms);
}

/* Presses the key on a follower. */
static void open_dialog(struct scene *scene, int key)
{
    char clusters[][HIVE_NAME_BYTES] = {"alpha", "green", "green-2"};
    reset_ui(scene, 500);
    snprintf(scene->ui.rights.own_cluster, HIVE_NAME_BYTES, "hive-a");
    for (size_t i = 0; i < scene->model.node_count; i++) {
        scene->model.nodes[i]->health.can_fault = true;
        scene->model.nodes[i]->health.id[0] = '7';
    }
    press(scene, key == 'D' ? "G" : key == 'X' ? "  " : "j");
    if (press_key(scene, key) == REACTION_CLUSTERS)
        menu_offer_clusters(&scene->ui, &scene->model, clusters, LENGTH(clusters));
    assert_int_not_equal(mode_of(scene), NO_OVERLAY);
}

TEST(yes_and_no_answer_a_question_and_do_nothing_else)
{
    static const char *const words[] = {"y", "yes", "yeah", "yes please", "n", "no", "nope", "quit"};
    for (const char *key = "KTPR|XVLD"; *key; key++) {
        for (size_t i = 0; i < 3 * LENGTH(words); i++) {
            for (int gap_ms = 60; gap_ms < 800; gap_ms += 240) {
                open_dialog(scene, *key);
                enum action_kind asked = scene->ui.request.action.kind;
                unsigned reactions = type_word(scene, words[i / 3], (int)(i % 3), gap_ms);
                assert_int_equal(reactions, words[i / 3][0] == 'y' ? REACTION_ACT : REACTION_NONE);
                assert_int_equal(scene->ui.request.action.kind, asked);
                assert_ptr_equal(ui_screen(&scene->ui), &overview_screen);
                assert_true(mode_of(scene) == NO_OVERLAY || words[i / 3][0] == 'q');
            }
        }
    }
}

TEST(a_generated_word_does_nothing_in_an_open_question_or_menu)
{
    static const int keys[] = {'K', 'T', 'P', 'R', '|', 'X', 'V', 'L', 'D', 'F', 'A', 'C', 'q', KEYS_F1 + 8};
    static const char firsts[] = "abcefhilmoprstuvwxz"; /* the others are keys of some dialog */
    unsigned seed = 1;
    for (size_t i = 0; i < 300 * LENGTH(keys); i++) {
        char word[16] = {firsts[(size_t)rand_r(&seed) % strlen(firsts)]};
        for (int at = 1, length = 1 + rand_r(&seed) % 10; at < length; at += word[at] != word[0])
            word[at] = (char)('a' + rand_r(&seed) % 26);
        open_dialog(scene, keys[i % LENGTH(keys)]);
        const struct screen *wanted = scene->ui.top->screen;
        if (type_word(scene, word, rand_r(&seed) % 3, 50 + rand_r(&seed) % 900) ||
            scene->ui.top->screen != wanted)
            fail_msg("\"%s\" has acted after the key %d", word, keys[i % LENGTH(keys)]);
    }
}

TEST(a_word_that_names_a_line_chooses_it)
{
    static const struct {
        const char *word;
        int key;
        enum action_kind kind;
    } cases[] = {{"sigstop", KEYS_F1 + 8, ACTION_PAUSE},
                 {"kill", KEYS_F1 + 8, ACTION_KILL},
                 {"resume", KEYS_F1 + 8, ACTION_RESUME},
                 {"queen", 'A', ACTION_ADD_QUEEN},
                 {"a queen", 'A', ACTION_ADD_QUEEN},
                 {"drone", 'A', ACTION_ADD_DRONE},
                 {"lose", 'F', ACTION_LOSE},
                 {"lose packets 5%", 'F', ACTION_LOSE},
                 {"delay", 'F', ACTION_DELAY}};
    for (int style = 0; style < 3; style++) {
        for (size_t i = 0; i < LENGTH(cases); i++) {
            open_dialog(scene, cases[i].key);
            unsigned reactions = type_word(scene, cases[i].word, style, 150);
            assert_int_equal(reactions | type_word(scene, "yes", style, 150), REACTION_ACT);
            assert_int_equal(scene->ui.request.action.kind, cases[i].kind);
            assert_ptr_equal(scene->ui.top->screen, &overview_screen);
        }
        open_dialog(scene, 'C');
        assert_int_equal(type_word(scene, "green", style, 150), REACTION_CLUSTER);
        assert_string_equal(scene->ui.request.text, "green");
        open_dialog(scene, 'q');
        assert_int_equal(type_word(scene, "keep", style, 150), REACTION_QUIT);
        assert_false(scene->ui.request.is_cluster_ended);
    }
}

TEST(commands_still_follow_an_answer_at_once)
{
    open_dialog(scene, 'K');
    assert_int_equal(type(scene, "y"), REACTION_ACT);
    assert_int_equal(type(scene, "E"), REACTION_ACT);
    assert_int_equal(scene->ui.request.action.kind, ACTION_WRITE);
    assert_int_equal(type(scene, "Kng|E"), REACTION_ACT);
    assert_true(scene->ui.request.action.is_before_write);
    assert_int_equal(type(scene, "W"), REACTION_ACT);
    assert_int_equal(type(scene, "Kx"), REACTION_NONE);
    assert_int_equal(type_at(scene, "ye", WORD_PAUSE_MS), REACTION_ACT);
    assert_ptr_equal(scene->ui.top->screen, &events_screen);
}

TEST(a_slow_yes_saves_no_file)
{
    for (int gap_ms = 800; gap_ms < 2000; gap_ms += 100) {
        open_dialog(scene, 'K');
        assert_int_equal(type_word(scene, "yes", 0, gap_ms), REACTION_ACT);
        assert_int_equal(mode_of(scene), NO_OVERLAY);
    }
}

/* Appends the keys that are released at this time to `acted`. */
static void collect_held_keys(struct word *word, int64_t now_ms, char *acted)
{
    for (int key; (key = word_release(word, now_ms)) != KEYS_NONE;)
        acted[strlen(acted)] = (char)key;
}

/* Opens a dialog with the first key of `dialog`, closes it with the others, and then types `keys`. Fails
 * unless exactly the keys `wanted` have acted 800 ms later. */
static void expect_commands(struct scene *scene, const char *dialog, const char *keys, int gap_ms,
                            const char *wanted)
{
    struct word *word = &scene->ui.word;
    char acted[32] = "";
    open_dialog(scene, dialog[0]);
    type(scene, dialog + 1);
    assert_int_equal(mode_of(scene), NO_OVERLAY);
    int64_t now_ms = word->key_ms;
    for (const char *key = keys; *key; key++) {
        now_ms += gap_ms;
        collect_held_keys(word, now_ms, acted);
        if (word_take_key(word, *key, now_ms))
            continue;
        collect_held_keys(word, now_ms, acted);
        acted[strlen(acted)] = *key;
    }
    collect_held_keys(word, now_ms + 800, acted);
    if (strcmp(acted, wanted) != 0)
        fail_msg("after \"%s\", \"%s\" at %d ms acts as \"%s\"", dialog, keys, gap_ms, acted);
}

/* Returns true if the key that closes the dialog and the first of `keys` spell a usual answer. */
static bool spells_answer(const char *dialog, const char *keys)
{
    static const char *const answers[] = {"quit", "y\r", "yes", "yeah", "yep", "yup", "n\r", "no", "nah"};
    bool is_page = strchr("?c", dialog[0]);
    for (size_t i = 0; i < (is_page ? 1 : LENGTH(answers)); i++) {
        if (answers[i][0] == tolower(dialog[strlen(dialog) - 1]) &&
            strncasecmp(answers[i] + 1, keys, strlen(answers[i] + 1)) == 0)
            return true;
    }
    return false;
}

TEST(generated_commands_after_a_dialog_all_act_in_order)
{
    static const char *const dialogs[] = {"Ky",  "KY", "Kn", "KN", "Kq", "K\r", "K\033", "|Y", "Fq", "F\033",
                                          "A\r", "qn", "?E", "?y", "?n", "?q",  "??",    "cc", "cY", "c\r"};
    static const char likely[] = "eeEEaAuUiIsSoOpPtThHyYKX \r";
    unsigned seed = 1;
    for (size_t i = 0; i < 1000 * LENGTH(dialogs); i++) {
        char keys[8] = "";
        for (int at = rand_r(&seed) % 6; at >= 0; at--) {
            keys[at] = likely[(size_t)rand_r(&seed) % strlen(likely)];
            if (rand_r(&seed) % 4 == 0)
                keys[at] = (char)(' ' + rand_r(&seed) % 95);
        }
        const char *dialog = dialogs[i % LENGTH(dialogs)];
        if (!spells_answer(dialog, keys))
            expect_commands(scene, dialog, keys, 20 + rand_r(&seed) % 2200, keys);
    }
}

TEST(only_the_answer_itself_is_ignored)
{
    expect_commands(scene, "Ky", "esev", 150, "ev");
    expect_commands(scene, "KY", "ESEX", 150, "EX");
    expect_commands(scene, "Ky", "es\r\r", 150, "\r");
    expect_commands(scene, "Kn", "opj", 150, "pj");
    expect_commands(scene, "?q", "uit\rt", 150, "t");
    expect_commands(scene, "Ky", "ES", 150, "ES");
}

TEST(a_pause_makes_a_command_of_a_capital_and_of_a_key_after_the_answer)
{
    expect_commands(scene, "KY", "ES", 799, "");
    expect_commands(scene, "KY", "ES", 800, "ES");
    expect_commands(scene, "KN", "O", 800, "O");
    expect_commands(scene, "Kno", "pe", 799, "");
    expect_commands(scene, "Kno", "pe", 800, "pe");
    expect_commands(scene, "Kyes", "\r", 1500, "");
}

TEST(no_letter_of_an_answer_acts_later)
{
    static const char *const answers[] = {"yes", "Yes", "YES", "no", "No", "NO", "yeah", "y\r", "ok"};
    for (size_t i = 0; i < LENGTH(answers); i++) {
        open_dialog(scene, 'K');
        type(scene, answers[i]);
        assert_int_equal(word_release(&scene->ui.word, INT32_MAX), KEYS_NONE);
    }
}

TEST(a_key_that_is_tried_again_gets_through)
{
    open_dialog(scene, 'K');
    type(scene, "t");
    int64_t begin_ms = scene->ui.word.key_ms;
    for (int64_t ms = 500; word_take_key(&scene->ui.word, 'y', begin_ms + ms); ms += 500)
        assert_true(ms < 3000);
}
