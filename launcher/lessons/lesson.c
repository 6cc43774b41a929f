/* Prints the text of a lesson, runs its commands and checks its claims. The first failure ends it. */
#include "lessons/lesson.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/layout.h"
#include "control/experiment.h"
#include "hive/buffer.h"
#include "hive/clock.h"
#include "hive/cluster_file.h"
#include "hive/json.h"
#include "hive/memory.h"
#include "hive/terminal.h"
#include "lessons/lesson_cluster.h"
#include "lessons/lesson_file.h"
#include "lessons/pager.h"
#include "lessons/record.h"
#include "options/words.h"
#include "process/children.h"
#include "process/report.h"
#include "session/temporary_cluster.h"
#include "session/tmux.h"

#define COLUMNS       78
#define POLL_EVERY_MS 25

struct options {
    const char *cluster;
    bool is_auto, is_json, is_check, has_top;
};

#define AT(member) offsetof(struct options, member)
const struct hive_option lesson_options[] = {
    {"cluster", 'c', HIVE_OPTION_STRING, AT(cluster), .argument = "NAME", .completion = "cluster",
     .help = "Run the lesson on this cluster; default: a new one, which is removed at the end"},
    {"top", 't', HIVE_OPTION_FLAG, AT(has_top),
     .help = "Show hivetop above the lesson, in this terminal; needs tmux"},
    {"auto", 'a', HIVE_OPTION_FLAG, AT(is_auto), .help = "Do not wait for Enter"},
    {"check", 0, HIVE_OPTION_FLAG, AT(is_check), .help = "Only check the lesson file for mistakes"},
    {"json", 0, HIVE_OPTION_FLAG, AT(is_json), .help = "Print the list as JSON"},
    {0},
};

struct run {
    const struct lesson *lesson;
    struct lesson_cluster *cluster;
    bool is_auto, has_colour;
    /* Text of `say` that is not printed yet. */
    struct hive_buffer paragraph;
    size_t passed;           /* checks */
    size_t questions, known; /* known: answered right at the first attempt */
};

enum outcome { CONTINUE, FAILED, QUIT };

static enum outcome fail_step(const struct run *run, const struct lesson_step *step, const char *message)
{
    pager_flush();
    fprintf(stderr, "launcher: %s:%d: %s\n", run->lesson->path, step->line, message);
    return FAILED;
}

/* ---- text ---- */

static void print_coloured(const struct run *run, const char *colour, const char *text)
{
    if (run->has_colour && colour)
        pager_print("\033[%sm%s\033[m", colour, text);
    else
        pager_print("%s", text);
}

static size_t count_characters(const char *word, size_t bytes)
{
    size_t count = 0;
    for (size_t i = 0; i < bytes; i++)
        count += ((unsigned char)word[i] & 0xc0) != 0x80;
    return count;
}

/* Prints the rest of a line that has `indent` characters already, and indents further lines as much. `colour`
 * may be NULL. */
static void print_wrapped(const struct run *run, const char *colour, const char *text, size_t indent)
{
    struct hive_buffer lines = {0};
    size_t column = 0, columns = pager_columns(COLUMNS);
    hive_buffer_append_text(&lines, "");
    while (*(text += strspn(text, " "))) {
        size_t bytes = strcspn(text, " "), width = count_characters(text, bytes);
        if (column && indent + column + 1 + width > columns) {
            hive_buffer_format(&lines, "\n%*s", (int)indent, "");
            column = 0;
        }
        hive_buffer_format(&lines, "%s%.*s", column ? " " : "", (int)bytes, text);
        column += width + (column > 0);
        text += bytes;
    }
    print_coloured(run, colour, lines.data);
    pager_print("\n");
    hive_buffer_finish(&lines);
}

static void print_paragraph(struct run *run)
{
    if (!run->paragraph.size)
        return;
    pager_print("\n");
    print_wrapped(run, NULL, run->paragraph.data, 0);
    hive_buffer_clear(&run->paragraph);
}

static enum outcome wait_for_enter(const struct run *run)
{
    char line[64];
    if (run->is_auto)
        return CONTINUE;
    print_coloured(run, "2", "\n[Enter: continue, q and Enter: skip the rest] ");
    return pager_read(line, sizeof line) && line[0] != 'q' ? CONTINUE : QUIT;
}

/* ---- commands ---- */

/* The text with the values of its variables. Other words stay as they are, because the verbs know leader,
 * follower and random. */
static char *expand(const struct run *run, const char *text)
{
    struct hive_buffer expanded = {0};
    hive_buffer_append_text(&expanded, "");
    lesson_cluster_expand(run->cluster, text, &expanded);
    return hive_buffer_take(&expanded);
}

/* Runs `launcher` or `hive` with the words of the step, on the cluster of the lesson. */
static enum outcome run_program(const struct run *run, const char *program, const struct lesson_step *step,
                                int *status)
{
    struct hive_error error;
    struct words words = {0};
    struct hive_buffer shown = {0};
    words_add(&words, spawn_path_beside(program));
    print_coloured(run, "1", "\n  $ ");
    print_coloured(run, "1", program);
    for (size_t i = 0; i < step->words.count; i++) {
        char *word = expand(run, step->words.items[i]);
        words_append_quoted(&shown, word);
        words_add(&words, word);
        if (i == 0) /* all that follows the program of 'hive run' belongs to that */
            words_copy(&words, "--cluster", run->cluster->name);
    }
    pager_print(" %s\n", shown.data);
    hive_buffer_finish(&shown);
    *status = pager_run(words.items, &error);
    words_free(words.items);
    return *status < 0 ? fail_step(run, step, error.message) : CONTINUE;
}

static enum outcome run_verb(const struct run *run, const struct lesson_step *step)
{
    int status = 0;
    if (strcmp(step->words.items[0], "lesson") == 0)
        return fail_step(run, step, "a lesson cannot start another lesson");
    enum outcome outcome = run_program(run, "launcher", step, &status);
    return outcome == CONTINUE && status ? fail_step(run, step, "this command failed") : outcome;
}

static enum outcome run_hive(const struct run *run, const struct lesson_step *step)
{
    char text[16];
    int status = 0;
    enum outcome outcome = run_program(run, "hive", step, &status);
    snprintf(text, sizeof text, "%d", WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    lesson_cluster_set(run->cluster, "status", text);
    return outcome;
}

static enum outcome put(const struct run *run, const struct lesson_step *step)
{
    const char *const *words = step->words.items;
    char *key = expand(run, words[0]), *value = expand(run, words[1]);
    char *node = step->words.count == 4 ? expand(run, words[3]) : NULL;
    struct hive_buffer answer = {0};
    pager_print("\n  PUT /kv/%s %s%s%s\n", key, value, node ? " at " : "", node ? node : "");
    lesson_cluster_put(run->cluster, key, value, node);
    lesson_cluster_value(run->cluster, "$answer", &answer);
    if (strcmp(answer.data, "200") == 0)
        pager_print("    acknowledged\n");
    else if (strcmp(answer.data, LESSON_NO_ANSWER) == 0)
        pager_print("    not acknowledged: no answer\n");
    else
        pager_print("    not acknowledged: HTTP status %s\n", answer.data);
    hive_buffer_finish(&answer);
    free(node);
    free(value);
    free(key);
    return CONTINUE;
}

static enum outcome let(const struct run *run, const struct lesson_step *step)
{
    struct hive_buffer value = {0};
    lesson_cluster_refresh(run->cluster);
    lesson_cluster_value(run->cluster, step->words.items[2], &value);
    lesson_cluster_set(run->cluster, step->words.items[0], value.data);
    hive_buffer_finish(&value);
    return CONTINUE;
}

/* ---- questions ---- */

static void print_answers(const struct run *run, size_t question)
{
    for (size_t i = question + 1; lesson_is_answer(run->lesson, i); i++) {
        char *text = expand(run, run->lesson->steps[i].words.items[0]);
        pager_print("  %zu  ", i - question);
        print_wrapped(run, NULL, text, strlen("  1  "));
        free(text);
    }
}

static void print_verdict(const struct run *run, const struct lesson_step *answer)
{
    bool is_right = answer->word == LESSON_RIGHT;
    const char *verdict = is_right ? "  right" : "  no";
    char *reason = expand(run, answer->reason ? answer->reason : "");
    print_coloured(run, is_right ? "32" : "1;31", verdict);
    pager_print("%s", *reason ? ": " : "");
    print_wrapped(run, NULL, reason, strlen(verdict) + strlen(": "));
    free(reason);
}

/* Asks until the answer is right. */
static enum outcome ask(struct run *run, size_t question)
{
    const struct lesson_step *steps = run->lesson->steps;
    char line[64], *text = expand(run, steps[question].words.items[0]);
    size_t count = 0, right = 0;
    while (lesson_is_answer(run->lesson, question + count + 1))
        if (steps[question + ++count].word == LESSON_RIGHT && !right)
            right = count;
    pager_print("\n");
    print_wrapped(run, "1", text, 0);
    free(text);
    print_answers(run, question);
    if (run->is_auto) {
        pager_print("  right: %zu\n", right);
        return CONTINUE;
    }
    run->questions++;
    for (bool has_tried = false;;) {
        pager_print("[1-%zu, or q to quit] ", count);
        if (!pager_read(line, sizeof line) || line[0] == 'q')
            return QUIT;
        size_t chosen = line[0] >= '1' && line[0] <= '9' && line[1] == '\n' ? (size_t)(line[0] - '0') : 0;
        if (chosen == 0 || chosen > count)
            continue;
        bool is_right = steps[question + chosen].word == LESSON_RIGHT;
        run->known += is_right && !has_tried;
        has_tried = true;
        print_verdict(run, &steps[question + chosen]);
        if (is_right)
            return CONTINUE;
    }
}

/* ---- checks ---- */

static void print_result(const struct run *run, const struct lesson_step *step, bool has_passed,
                         const struct hive_buffer *explanation)
{
    const char *label = has_passed ? "  ok    " : "  FAILED ";
    struct hive_buffer text = {0};
    hive_buffer_append_text(&text, "");
    if (step->reason)
        lesson_cluster_expand(run->cluster, step->reason, &text);
    for (size_t i = 0; i < step->words.count && !step->reason; i++)
        hive_buffer_format(&text, "%s%s", i ? " " : "", step->words.items[i]);
    if (explanation->size)
        hive_buffer_format(&text, " (%s)", explanation->data);
    print_coloured(run, has_passed ? "32" : "1;31", label);
    print_wrapped(run, NULL, text.data, strlen(label));
    hive_buffer_finish(&text);
}

static enum outcome check(struct run *run, const struct lesson_step *step)
{
    struct hive_buffer explanation = {0};
    int64_t began_ms = hive_clock_monotonic_ms();
    bool is_running, holds = false;
    while ((is_running = lesson_cluster_refresh(run->cluster))) {
        holds = lesson_cluster_check(run->cluster, step, &explanation);
        if (holds || hive_clock_monotonic_ms() - began_ms >= step->within_ms)
            break;
        poll(NULL, 0, POLL_EVERY_MS);
    }
    bool has_passed = is_running && holds != (step->word == LESSON_NEVER);
    if (is_running)
        print_result(run, step, has_passed, &explanation);
    hive_buffer_finish(&explanation);
    run->passed += has_passed;
    return has_passed ? CONTINUE : is_running ? FAILED : fail_step(run, step, "the cluster has ended");
}

/* ---- running a lesson ---- */

static enum outcome run_step(struct run *run, size_t i)
{
    const struct lesson_step *step = &run->lesson->steps[i];
    const char *text = step->words.count ? step->words.items[0] : "";
    switch (step->word) {
    case LESSON_SAY:
        if (*text)
            hive_buffer_append_text(&run->paragraph, " ");
        lesson_cluster_expand(run->cluster, text, &run->paragraph);
        return CONTINUE;
    case LESSON_LOOK: {
        char *expanded = expand(run, text);
        lesson_cluster_highlight(run->cluster, expanded);
        free(expanded);
        return CONTINUE;
    }
    case LESSON_ASK:
        return ask(run, i);
    case LESSON_RIGHT:
    case LESSON_WRONG:
        return CONTINUE; /* part of the question */
    case LESSON_PAUSE:
        return wait_for_enter(run);
    case LESSON_LET:
        return let(run, step);
    case LESSON_DO:
        return run_verb(run, step);
    case LESSON_HIVE:
        return run_hive(run, step);
    case LESSON_PUT:
        return put(run, step);
    default:
        return check(run, step);
    }
}

/* HIVE_EXIT_OK: all checks passed, or the user quit. Afterwards, nodes and links are as they were before. */
static enum hive_exit run_lesson(struct run *run)
{
    const struct lesson *lesson = run->lesson;
    struct hive_error error = {0};
    enum outcome outcome = CONTINUE;
    /* If the cluster is stopped during the lesson, another one may get its name. */
    const struct hive_process launcher = run->cluster->file.launcher;
    if (control_begin(&run->cluster->file, &error) != HIVE_EXIT_OK)
        return (enum hive_exit)hive_options_fail(HIVE_EXIT_UNAVAILABLE, &error);
    print_coloured(run, "1", lesson->title);
    pager_print("\n");
    for (size_t i = 0; i < lesson->count && outcome == CONTINUE; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        bool continues_paragraph = step->word == LESSON_SAY && step->words.count && i > 0 &&
                                   lesson->steps[i - 1].word == LESSON_SAY &&
                                   lesson->steps[i - 1].line == step->line - 1;
        if (!continues_paragraph)
            print_paragraph(run);
        outcome = hive_process_is_alive(launcher) ? run_step(run, i)
                                                  : fail_step(run, step, "the cluster has ended");
    }
    print_paragraph(run);
    hive_buffer_finish(&run->paragraph);
    lesson_cluster_refresh(run->cluster);
    lesson_cluster_highlight(run->cluster, "");
    if (hive_process_is_alive(launcher) && control_undo(&run->cluster->file, &error) != HIVE_EXIT_OK)
        hive_options_fail(HIVE_EXIT_FAILED, &error);
    if (outcome == CONTINUE)
        pager_print("\n%s: all %zu checks passed", lesson->title, run->passed);
    if (outcome == CONTINUE && run->questions)
        pager_print("; %zu of %zu questions answered right at once", run->known, run->questions);
    if (outcome == CONTINUE)
        pager_print("\n");
    else if (outcome == FAILED)
        pager_print("\n%s: failed after %zu checks that passed\n", lesson->title, run->passed);
    pager_flush();
    return outcome == FAILED ? HIVE_EXIT_FAILED : HIVE_EXIT_OK;
}

static bool reads_record(const struct lesson *lesson)
{
    for (size_t i = 0; i < lesson->count; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        for (size_t word = 0; word < step->words.count; word++)
            if (record_is_word(step->words.items[word]))
                return true;
    }
    return false;
}

/* Checks that the lesson can run on the cluster. The texts and checks name numbers of queens, so more of them
 * would not do. */
static int check_cluster(const struct lesson *lesson, const struct lesson_cluster *cluster,
                         struct hive_error *error)
{
    if (cluster->file.node_count && cluster->file.nodes[0].host && reads_record(lesson))
        return hive_error_set(error, -ERANGE,
                              "this lesson watches programs on this machine, but cluster %s runs on other "
                              "hosts: without --cluster, it starts one that fits",
                              cluster->name);
    int64_t queens = (int64_t)layout_count(&cluster->file, HIVE_ROLE_QUEEN),
            drones = (int64_t)layout_count(&cluster->file, HIVE_ROLE_DRONE);
    if (queens == lesson->queens && drones >= lesson->drones)
        return 0;
    return hive_error_set(
        error, -ERANGE,
        "this lesson needs exactly %lld queens and at least %lld drones, but cluster %s has %lld and %lld: "
        "without --cluster, it starts one that fits",
        (long long)lesson->queens, (long long)lesson->drones, cluster->name, (long long)queens,
        (long long)drones);
}

static int fail_to_start(int result, const struct hive_error *error)
{
    return hive_options_fail(result == -ERANGE ? HIVE_EXIT_CONFLICT : HIVE_EXIT_UNAVAILABLE, error);
}

/* Such steps cannot be undone: a queen that was removed has lost its data. */
static bool changes_members(const struct lesson *lesson)
{
    for (size_t i = 0; i < lesson->count; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        if (step->word == LESSON_DO &&
            (strcmp(step->words.items[0], "add") == 0 || strcmp(step->words.items[0], "remove") == 0))
            return true;
    }
    return false;
}

/* The cluster stays until the learner leaves. A command that is typed here must not end it. */
static void wait_at_end(struct run *run)
{
    char line[256];
    hive_buffer_append_text(
        &run->paragraph,
        "The cluster is whole again, and yours to try things with: in hivetop, or in another "
        "terminal, where 'launcher --help' lists the commands.");
    print_paragraph(run);
    hive_buffer_finish(&run->paragraph);
    do {
        print_coloured(run, "2", "[Enter: end it] ");
    } while (pager_read(line, sizeof line) && line[0] != '\n' && line[0] != 'q');
    if (feof(stdin))
        pager_print("\n");
}

/* Takes the memory of `text`. */
static void print_note(const struct run *run, char *text)
{
    print_wrapped(run, NULL, text, 0);
    pager_print("\n");
    free(text);
}

/* Runs the lesson on the chosen cluster, or on a temporary one. */
static int start_lesson(const struct lesson *lesson, const struct options *options)
{
    struct hive_error error = {0};
    struct lesson_cluster cluster = {0};
    struct temporary_cluster temporary = {0};
    const struct temporary_cluster_options wanted = {.purpose = "this lesson",
                                                     .queens = lesson->queens,
                                                     .drones = lesson->drones,
                                                     .options = &lesson->options};
    char pane[TMUX_NAME_BYTES] = "";
    int result = 0, status;
    if (!options->cluster) {
        printf("starting %lld queens and %lld drones …\n", (long long)lesson->queens,
               (long long)lesson->drones);
        fflush(stdout);
        result = temporary_cluster_start(&temporary, &wanted, &error);
    }
    if (!result)
        result = lesson_cluster_open(&cluster, options->cluster ? options->cluster : temporary.name, &error);
    if (!result)
        result = check_cluster(lesson, &cluster, &error);
    if (result) {
        status = fail_to_start(result, &error);
        if (options->has_top && !options->is_auto && isatty(STDIN_FILENO)) {
            fputs("[Enter: end it] ",
                  stderr); /* the window of tmux, and the message, may end with the lesson */
            getchar();
        }
    } else {
        struct run run = {.lesson = lesson,
                          .cluster = &cluster,
                          .is_auto = options->is_auto,
                          .has_colour = hive_terminal_has_colour(stdout)};
        if (!options->is_auto)
            pager_begin();
        if (options->cluster && changes_members(lesson))
            print_note(&run,
                       hive_format("This lesson adds or removes nodes of cluster %s. That is not undone at "
                                   "its end.",
                                   cluster.name));
        lesson_cluster_highlight(&cluster, "");
        if (options->has_top)
            result = tmux_open_above(&cluster.file, pane, &error);
        if (result)
            hive_options_fail(HIVE_EXIT_FAILED, &error); /* the lesson goes on without hivetop */
        if (!options->has_top || result)
            print_note(&run,
                       hive_format("To watch, run in another terminal: hivetop --cluster %s", cluster.name));
        status = run_lesson(&run);
        if (!options->is_auto && !options->cluster && isatty(STDIN_FILENO))
            wait_at_end(&run);
        lesson_cluster_highlight(&cluster, NULL);
    }
    tmux_close_pane(pane);
    lesson_cluster_close(&cluster);
    temporary_cluster_end(&temporary);
    return status;
}

/* A message in the new session would vanish with it, so the chosen cluster is checked before. */
static int start_in_tmux(const struct lesson *lesson, const struct options *options, int argc, char **argv)
{
    struct hive_error error = {0};
    struct lesson_cluster cluster = {0};
    int result = options->cluster ? lesson_cluster_open(&cluster, options->cluster, &error) : 0;
    if (!result && options->cluster)
        result = check_cluster(lesson, &cluster, &error);
    lesson_cluster_close(&cluster);
    return result ? fail_to_start(result, &error) : tmux_run_again(argc, argv);
}

/* ---- the verb ---- */

static const struct hive_json_field list_fields[] = {
    {"title", HIVE_JSON_STRING, HIVE_JSON_AT(struct lesson, title)},
    {"about", HIVE_JSON_STRING, HIVE_JSON_AT(struct lesson, about)},
    {"queens", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct lesson, queens)},
    {"drones", HIVE_JSON_NUMBER, HIVE_JSON_AT(struct lesson, drones)},
    {"path", HIVE_JSON_STRING, HIVE_JSON_AT(struct lesson, path)},
    {0},
};

struct listed {
    const char *name;
    struct lesson lesson;
};

static int compare_places(const void *a, const void *b)
{
    const struct listed *one = a, *other = b;
    return one->lesson.place != other->lesson.place
               ? (one->lesson.place > other->lesson.place) - (one->lesson.place < other->lesson.place)
               : strcmp(one->name, other->name);
}

static void print_listed(const struct listed *lessons, size_t count)
{
    for (size_t i = 0; i < count; i++)
        printf("%-20s %s\n", lessons[i].name, lessons[i].lesson.title);
    puts(count ? "\n'launcher lesson NAME' starts one; with --top (needs tmux), hivetop is above it"
               : "there are no lessons");
}

static void print_listed_json(const struct listed *lessons, size_t count)
{
    struct hive_buffer json = {0};
    for (size_t i = 0; i < count; i++) {
        hive_buffer_format(&json, "%s{\"name\":", i ? "," : "");
        hive_json_append_string(&json, lessons[i].name, strlen(lessons[i].name));
        hive_json_append_fields(&json, list_fields, NULL, &lessons[i].lesson);
        hive_buffer_append_text(&json, "}");
    }
    printf("[%s]\n", json.size ? json.data : "");
    hive_buffer_finish(&json);
}

static int list_lessons(bool is_json)
{
    struct hive_strings names = {0};
    int status = HIVE_EXIT_OK;
    lesson_names(&names);
    struct listed *lessons = hive_calloc(names.count + 1, sizeof *lessons);
    size_t count = 0;
    for (size_t i = 0; i < names.count; i++) {
        struct hive_error error;
        char *path = NULL;
        if (lesson_find(names.items[i], &path, &error) || lesson_load(path, &lessons[count].lesson, &error)) {
            hive_options_print_error(&error); /* the list goes on */
            status = HIVE_EXIT_FAILED;
        } else {
            lessons[count++].name = names.items[i];
        }
        free(path);
    }
    qsort(lessons, count, sizeof *lessons, compare_places);
    (is_json ? print_listed_json : print_listed)(lessons, count);
    for (size_t i = 0; i < count; i++)
        lesson_finish(&lessons[i].lesson);
    free(lessons);
    hive_strings_finish(&names);
    return status;
}

bool lesson_offer(const char *kind, const char *prefix)
{
    struct hive_strings names = {0};
    if (strcmp(kind, "lesson") != 0)
        return hive_cluster_file_offer(kind, prefix);
    lesson_names(&names);
    for (size_t i = 0; i < names.count; i++)
        printf("%s%s\t\n", prefix, names.items[i]);
    hive_strings_finish(&names);
    return true;
}

int lesson_run(const struct hive_command *command, int argc, char **argv)
{
    struct options options = {0};
    struct hive_strings arguments = {0};
    struct hive_error error;
    struct lesson lesson = {0};
    char *path = NULL;
    int status, result = hive_options_parse(command, argc, argv, &options, &arguments, &error);
    if (result)
        status = result < 0 ? hive_options_usage_error(command, &error) : HIVE_EXIT_OK;
    else if (arguments.count == 0)
        status = list_lessons(options.is_json);
    else if (lesson_find(arguments.items[0], &path, &error))
        status = hive_options_fail(HIVE_EXIT_NOT_FOUND, &error);
    else if (lesson_load(path, &lesson, &error))
        status = hive_options_fail(HIVE_EXIT_FAILED, &error);
    else if (options.is_check)
        status = HIVE_EXIT_OK;
    else if (options.has_top && !tmux_is_inside())
        status = start_in_tmux(&lesson, &options, argc, argv);
    else
        status = start_lesson(&lesson, &options);
    lesson_finish(&lesson);
    free(path);
    hive_strings_finish(&arguments);
    return status;
}
