/* Words that are typed into dialogs, one letter after the other. None of their letters may act as a
 * command. */
#include <ctype.h>

#include "unit/hivetop/fixture.h"

static unsigned type_at(struct scene *scene, const char *keys, int gap_ms)
{
    unsigned reactions = REACTION_NONE;
    for (; *keys; keys++) {
        if (!word_take_key(&scene->ui.word, *keys, scene->ui.word.key_ms + gap_ms))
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
            for (int gap_ms = 60; gap_ms < 2000; gap_ms *= 5) {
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

TEST(a_generated_word_does_nothing_in_any_dialog)
{
    static const int keys[] = {'K', 'T', 'P', 'R', '|', 'X', 'V', 'L',
                               'D', 'F', 'A', 'C', 'q', 'c', '?', KEYS_F1 + 8};
    static const char firsts[] = "abcefhilmoprstuvwxz"; /* the others are keys of some dialog */
    unsigned seed = 1;
    for (size_t i = 0; i < 300 * LENGTH(keys); i++) {
        char word[16] = {firsts[(size_t)rand_r(&seed) % strlen(firsts)]};
        for (int at = 1, length = 1 + rand_r(&seed) % 10; at < length; at += word[at] != word[0])
            word[at] = (char)('a' + rand_r(&seed) % 26);
        open_dialog(scene, keys[i % LENGTH(keys)]);
        bool is_page = mode_of(scene) == IN_HELP || mode_of(scene) == IN_CHECKS;
        if (is_page && word[1] && strchr("jkq", word[1]))
            continue; /* these stay commands after the key that closes a page */
        const struct screen *wanted = is_page ? &overview_screen : scene->ui.top->screen;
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

TEST(a_single_command_after_a_dialog_is_not_lost)
{
    static const char *const cases[] = {"Kye", "Kyee", "Kne", "cce", "ccr", "hht", "?xv"};
    struct word *word = &scene->ui.word;
    for (size_t i = 0; i < LENGTH(cases); i++) {
        open_dialog(scene, cases[i][0]);
        type(scene, cases[i] + 1);
        assert_int_equal(word_release(word, word->key_ms + 500), KEYS_NONE);
        assert_int_equal(word_release(word, word->key_ms + 1000), cases[i][2]);
        assert_int_equal(word_release(word, word->key_ms + 1000), KEYS_NONE);
        assert_false(word_take_key(word, 'j', word->key_ms + 1100));
    }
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
