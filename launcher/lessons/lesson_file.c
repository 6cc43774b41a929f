/* Finds and parses lesson files. Variables are not expanded here, but when a step runs. The user's own folder
 * is searched first, then the folders beside the program (installed or built). */
#include "lessons/lesson_file.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <strings.h>
#include <unistd.h>

#include "base/array.h"
#include "base/parse.h"
#include "base/text.h"
#include "hive/api.h"
#include "hive/error.h"
#include "hive/limits.h"
#include "hive/memory.h"
#include "hive/options.h"
#include "lessons/record.h"
#include "options/words.h"
#include "process/children.h"

#define FILE_BYTES (256 * 1024) /* far more than a lesson needs */
#define AWAIT_MS   10000
#define NEVER_MS   2000
#define SUFFIX     ".lesson"

#define WITHIN "[within TIME] [-- WHY]"

static const struct instruction {
    const char *name, *synopsis, *help;
    /* Number of words after the name; -1: any. */
    int words_min, words_max;
    /* It must come before the first step. */
    bool is_head;
    /* The rest of the line is one text, and not words. */
    bool is_text;
} instructions[LESSON_WORDS] = {
    [LESSON_TITLE] = {"title", "TEXT", "the title", 1, 1, true, true},
    [LESSON_ABOUT] = {"about", "TEXT", "one sentence for the list of lessons", 1, 1, true, true},
    [LESSON_PLACE] = {"place", "N", "where it stands in the list of lessons", 1, 1, true, false},
    [LESSON_QUEENS] = {"queens", "N", "how many queens it needs (default: 3)", 1, 1, true, false},
    [LESSON_DRONES] = {"drones", "N", "how many drones it needs (default: 0)", 1, 1, true, false},
    [LESSON_OPTIONS] = {"options", "WORDS",
                        "more options for the launcher, if it starts a cluster for the lesson", 1, -1, true,
                        false},
    [LESSON_SAY] = {"say", "TEXT", "prints the text; successive lines form one paragraph", 0, 1, false, true},
    [LESSON_PAUSE] = {"pause", "", "waits for Enter (not with --auto)", 0, 0, false, false},
    [LESSON_LET] = {"let", "NAME = VALUE", "stores the present value; $NAME stands for it from here on", 3, 3,
                    false, false},
    [LESSON_DO] = {"do", "VERB WORDS", "runs 'launcher VERB WORDS'", 1, -1, false, false},
    [LESSON_HIVE] = {"hive", "VERB WORDS", "runs 'hive VERB WORDS'; $status is then its exit status", 1, -1,
                     false, false},
    [LESSON_LOOK] = {"look", "[TEXT]", "hivetop highlights this text until the next look, or the end", 0, 1,
                     false, true},
    [LESSON_ASK] = {"ask", "TEXT", "a question; its answers follow", 1, 1, false, true},
    [LESSON_RIGHT] = {"right", "TEXT [-- WHY]", "a right answer to the question", 1, 1, false, true},
    [LESSON_WRONG] = {"wrong", "TEXT [-- WHY]", "a wrong answer to the question", 1, 1, false, true},
    [LESSON_PUT] = {"put", "KEY VALUE [at NODE]",
                    "writes through the leader, or to NODE only; $answer is then the HTTP status, or none", 2,
                    4, false, false},
    [LESSON_AWAIT] = {"await", "VALUE [OP VALUE] " WITHIN,
                      "waits until the condition is true (default: up to 10 seconds)", 1, -1, false, false},
    [LESSON_CLAIM] = {"claim", "VALUE [OP VALUE] [-- WHY]", "checks that the condition is true now", 1, -1,
                      false, false},
    [LESSON_NEVER] = {"never", "VALUE [OP VALUE] " WITHIN,
                      "checks that the condition stays false (default: for 2 seconds)", 1, -1, false, false},
};

/* ---- parsing ---- */

static int fail(const struct lesson *lesson, int line, struct hive_error *error, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

static int fail(const struct lesson *lesson, int line, struct hive_error *error, const char *format, ...)
{
    char text[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    return hive_error_set(error, -EINVAL, "%s:%d: %s", lesson->path, line, text);
}

static enum lesson_word word_of(const char *name, size_t bytes)
{
    enum lesson_word word = 0;
    while (word < LESSON_WORDS && (strlen(instructions[word].name) != bytes ||
                                   strncasecmp(instructions[word].name, name, bytes) != 0))
        word++;
    return word;
}

static int take_number(struct lesson *lesson, const struct lesson_step *step, int64_t *number,
                       struct hive_error *error)
{
    if (hive_parse_int(step->words.items[0], 0, HIVE_QUEENS, number))
        return fail(lesson, step->line, error, "'%.40s' is not a number from 0 to %d", step->words.items[0],
                    HIVE_QUEENS);
    return 0;
}

static int take_head(struct lesson *lesson, struct lesson_step *step, struct hive_error *error)
{
    if (lesson->count)
        return fail(lesson, step->line, error, "'%s' must come before the first step",
                    instructions[step->word].name);
    char **text = step->word == LESSON_TITLE ? &lesson->title : &lesson->about;
    switch (step->word) {
    case LESSON_PLACE:
        return take_number(lesson, step, &lesson->place, error);
    case LESSON_QUEENS:
        return take_number(lesson, step, &lesson->queens, error);
    case LESSON_DRONES:
        return take_number(lesson, step, &lesson->drones, error);
    case LESSON_OPTIONS:
        for (size_t i = 0; i < step->words.count; i++)
            hive_strings_append(&lesson->options, step->words.items[i], strlen(step->words.items[i]));
        return 0;
    default:
        free(*text);
        *text = hive_strdup(step->words.items[0]);
        return 0;
    }
}

static void step_finish(struct lesson_step *step)
{
    hive_strings_finish(&step->words);
    free(step->reason);
}

/* Splits a line into its words and the text after " -- ". */
static int split(struct lesson *lesson, struct lesson_step *step, const char *rest, struct hive_error *error)
{
    struct hive_error inner;
    const struct instruction *instruction = &instructions[step->word];
    bool has_reason = strstr(instruction->synopsis, "[-- WHY]") != NULL; /* elsewhere, a program may follow */
    const char *reason = has_reason ? strstr(rest, " -- ") : NULL;
    size_t bytes = reason ? (size_t)(reason - rest) : strlen(rest);
    step->reason = reason ? hive_strdup(reason + strlen(" -- ")) : NULL;
    if (instruction->is_text) {
        if (*rest)
            hive_strings_append(&step->words, rest, bytes);
    } else {
        char *words = hive_memdup(rest, bytes);
        int result = words_split(words, &step->words, &inner);
        free(words);
        if (result)
            return fail(lesson, step->line, error, "%s", inner.message);
    }
    int count = (int)step->words.count;
    if (step->word == LESSON_LET && count > 0 &&
        step->words.items[0][lesson_name_bytes(step->words.items[0])])
        return fail(lesson, step->line, error, "the name of a variable can have only letters, digits and _");
    if (count < instruction->words_min || (instruction->words_max >= 0 && count > instruction->words_max) ||
        (step->word == LESSON_LET && strcmp(step->words.items[1], "=") != 0) ||
        (step->word == LESSON_PUT && count > 2 && (count != 4 || strcmp(step->words.items[2], "at") != 0)))
        return fail(lesson, step->line, error, "write '%s %s'", instruction->name, instruction->synopsis);
    return 0;
}

/* "VALUE [OP VALUE] [within TIME]" */
static int take_condition(const struct lesson *lesson, struct lesson_step *step, struct hive_error *error)
{
    static const char *const operators[LESSON_NO_OPERATOR] = {"is", "is-not", "has", "<", "<=", ">", ">="};
    const char **words = step->words.items;
    size_t count = step->words.count;
    step->within_ms = step->word == LESSON_AWAIT ? AWAIT_MS : step->word == LESSON_NEVER ? NEVER_MS : 0;
    size_t within = count > 3 && strcmp(words[1], "within") != 0 ? 3 : 1;
    if (count > within + 1 && strcmp(words[within], "within") == 0) {
        struct hive_buffer text = {0};
        double unit_ms = 1000, time_ms = 0;
        for (size_t i = within + 1; i < count; i++)
            hive_buffer_format(&text, " %s", words[i]);
        int result = hive_parse_time(text.data, &unit_ms, &time_ms);
        hive_buffer_finish(&text);
        if (result || time_ms <= 0 || time_ms > INT32_MAX)
            return fail(lesson, step->line, error, "write a time as 500ms or 5s");
        step->within_ms = (int64_t)time_ms;
        count = within;
    }
    step->comparison = LESSON_NO_OPERATOR;
    for (enum lesson_operator each = 0; count == 3 && each < LESSON_NO_OPERATOR; each++)
        if (strcmp(operators[each], words[1]) == 0)
            step->comparison = each;
    if (count != 1 && step->comparison == LESSON_NO_OPERATOR)
        return fail(lesson, step->line, error,
                    "a condition is one word, or two with is, is-not, has, <, <=, > or >= between them");
    return 0;
}

/* Outside quotes, every kind of blank separates words. A condition with no-break spaces would be one word,
 * which is always true. */
static void unify_blanks(char *text)
{
    for (char quote = '\0'; *text; text++) {
        if (*text == '\\' && quote != '\'' && text[1])
            text++;
        else if (quote ? *text == quote : *text == '\'' || *text == '"')
            quote = quote ? '\0' : *text;
        else if (!quote && *text != ' ')
            memset(text, ' ', hive_text_blanks(text));
    }
}

static int take_line(struct lesson *lesson, int number, char *line, struct hive_error *error)
{
    size_t bytes = hive_text_word(line, "");
    struct lesson_step step = {.word = word_of(line, bytes), .line = number};
    if (step.word == LESSON_WORDS)
        return fail(lesson, number, error, "unknown instruction '%.*s': see share/lessons/README", (int)bytes,
                    line);
    if (!instructions[step.word].is_text)
        unify_blanks(line);
    const char *rest = line + bytes + hive_text_blanks(line + bytes);
    int result = split(lesson, &step, rest, error);
    if (!result && (step.word == LESSON_AWAIT || step.word == LESSON_CLAIM || step.word == LESSON_NEVER))
        result = take_condition(lesson, &step, error);
    if (!result && instructions[step.word].is_head) {
        result = take_head(lesson, &step, error);
        step_finish(&step);
    } else if (!result) {
        lesson->steps = hive_realloc(lesson->steps, lesson->count + 1, sizeof *lesson->steps);
        lesson->steps[lesson->count++] = step;
    } else {
        step_finish(&step);
    }
    return result;
}

bool lesson_is_answer(const struct lesson *lesson, size_t step)
{
    return step < lesson->count &&
           (lesson->steps[step].word == LESSON_RIGHT || lesson->steps[step].word == LESSON_WRONG);
}

/* Every question has at least two answers, and a right one; every answer belongs to a question. */
static int check_questions(const struct lesson *lesson, struct hive_error *error)
{
    for (size_t i = 0; i < lesson->count; i++) {
        const struct lesson_step *question = &lesson->steps[i];
        size_t answers = 0, right = 0;
        if (lesson_is_answer(lesson, i))
            return fail(lesson, question->line, error, "there is no question before this answer");
        while (question->word == LESSON_ASK && lesson_is_answer(lesson, i + 1)) {
            answers++;
            right += lesson->steps[++i].word == LESSON_RIGHT;
        }
        if (question->word == LESSON_ASK && (answers < 2 || right == 0 || answers > 9))
            return fail(lesson, question->line, error,
                        "a question needs two to nine answers after it, and one of them must be right");
    }
    return 0;
}

/* True if the variable is set from the start, or by a step before `end`. */
static bool is_set_before(const struct lesson *lesson, size_t end, const char *name, size_t bytes)
{
    if (bytes == strlen(RECORD_VARIABLE) && memcmp(name, RECORD_VARIABLE, bytes) == 0)
        return true;
    for (size_t i = 0; i < end; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        const char *set = step->word == LESSON_LET    ? step->words.items[0]
                          : step->word == LESSON_HIVE ? "status"
                          : step->word == LESSON_PUT  ? "answer"
                                                      : "";
        if (strlen(set) == bytes && memcmp(set, name, bytes) == 0)
            return true;
    }
    return false;
}

/* An unknown variable is empty, so a condition with a mistyped one could pass without checking anything. */
static int check_variables(const struct lesson *lesson, struct hive_error *error)
{
    for (size_t i = 0; i < lesson->count; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        for (size_t word = 0; word < step->words.count; word++) {
            for (const char *at = step->words.items[word]; (at = strchr(at, '$'));) {
                size_t bytes = lesson_name_bytes(++at);
                if (step->word >= LESSON_AWAIT && at == step->words.items[word] + 1)
                    bytes = strcspn(at, "."); /* a word of a condition */
                if (bytes && !is_set_before(lesson, i, at, bytes))
                    return fail(lesson, step->line, error, "no earlier line sets $%.*s", (int)bytes, at);
                at += *at == '$'; /* "$$" stands for "$" */
            }
        }
    }
    return 0;
}

/* The FIELD of a word such as "q1.FIELD", "$old.FIELD" or "min.FIELD"; or NULL. */
static const char *health_field(const char *word)
{
    const char *dot = strchr(word, '.');
    if (strncmp(word, "all.", 4) == 0 || strncmp(word, "min.", 4) == 0 || strncmp(word, "max.", 4) == 0)
        return dot + 1;
    if (!dot || strcmp(dot, ".up") == 0 || strncmp(dot, ".kv.", 4) == 0 || strncmp(dot, ".read.", 6) == 0)
        return NULL;
    if (strcmp(dot, ".refused") == 0 || strcmp(dot, ".dropped") == 0 || strncmp(dot, ".assigned.", 10) == 0)
        return NULL;
    bool is_name =
        strchr("qd", word[0]) && dot > word + 1 && word + 1 + strspn(word + 1, "0123456789") == dot;
    return is_name || word[0] == '$' || strncmp(word, "leader.", 7) == 0 ? dot + 1 : NULL;
}

/* An unknown field is empty, too. */
static int check_fields(const struct lesson *lesson, struct hive_error *error)
{
    for (size_t i = 0; i < lesson->count; i++) {
        const struct lesson_step *step = &lesson->steps[i];
        bool has_values = step->word >= LESSON_AWAIT || step->word == LESSON_LET;
        for (size_t word = 0; word < step->words.count && has_values; word++) {
            const char *text = step->words.items[word], *field = health_field(text);
            if (strncmp(text, "follower.", 9) == 0 && (!text[9] || text[9 + strspn(text + 9, "0123456789")]))
                return fail(
                    lesson, step->line, error,
                    "'follower.' takes only a number: for a field, write 'let f = follower.1', and $f.FIELD");
            if (field && !hive_health_has_field(field))
                return fail(lesson, step->line, error, "/healthz has no field '%s'", field);
        }
    }
    return 0;
}

int lesson_parse(const char *path, const char *text, struct lesson *lesson, struct hive_error *error)
{
    *lesson = (struct lesson){.path = hive_strdup(path), .queens = 3, .place = INT64_MAX};
    int result = 0;
    struct hive_lines lines = {.name = path, .rest = text};
    for (char *line; !result && (line = hive_lines_next(&lines));)
        result = take_line(lesson, lines.number, line, error);
    hive_lines_finish(&lines);
    if (!result && (!lesson->title || !lesson->count))
        result = hive_error_set(error, -EINVAL, "%s: a lesson needs a title and at least one step", path);
    if (!result)
        result = check_questions(lesson, error);
    if (!result)
        result = check_variables(lesson, error);
    if (!result)
        result = check_fields(lesson, error);
    if (!result && !lesson->about)
        lesson->about = hive_strdup("");
    if (result)
        lesson_finish(lesson);
    return result;
}

int lesson_load(const char *path, struct lesson *lesson, struct hive_error *error)
{
    struct hive_buffer text = {0};
    int result = hive_text_read(path, FILE_BYTES, &text, error);
    if (!result)
        result = lesson_parse(path, text.data, lesson, error);
    hive_buffer_finish(&text);
    return result;
}

void lesson_finish(struct lesson *lesson)
{
    for (size_t i = 0; i < lesson->count; i++)
        step_finish(&lesson->steps[i]);
    free(lesson->steps);
    hive_strings_finish(&lesson->options);
    free(lesson->about);
    free(lesson->title);
    free(lesson->path);
    *lesson = (struct lesson){0};
}

size_t lesson_name_bytes(const char *text)
{
    size_t bytes = 0;
    while (isalnum((unsigned char)text[bytes]) || text[bytes] == '_')
        bytes++;
    return bytes;
}

/* ---- finding ---- */

#define PLACES_MAX 2

/* The folders that are searched for lessons, in order; the caller frees each. */
static size_t list_places(char *found[PLACES_MAX])
{
    size_t count = 0;
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    if (data && data[0] == '/')
        found[count++] = hive_format("%s/hive/lessons", data);
    else if (home && home[0])
        found[count++] = hive_format("%s/.local/share/hive/lessons", home);
    found[count++] = spawn_path_beside("../share/hive/lessons");
    return count;
}

int lesson_find(const char *name, char **path, struct hive_error *error)
{
    const char *dot = strrchr(name, '.');
    if (strchr(name, '/') || (dot && strcmp(dot, SUFFIX) == 0)) {
        *path = hive_strdup(name);
        return 0;
    }
    char *found[PLACES_MAX], *match = NULL;
    size_t count = list_places(found);
    for (size_t i = 0; i < count; i++) {
        char *tried = match ? NULL : hive_format("%s/%s" SUFFIX, found[i], name);
        if (tried && access(tried, R_OK) == 0)
            match = tried;
        else
            free(tried);
    }
    int result =
        match ? 0
              : hive_error_set(
                    error, -ENOENT,
                    "no lesson '%s': 'launcher lesson' lists them; put your own into %s, or give a path "
                    "with a slash",
                    name, found[0]);
    for (size_t i = 0; i < count; i++)
        free(found[i]);
    *path = match;
    return result;
}

static void add_names(const char *place, struct hive_strings *names)
{
    DIR *list = opendir(place);
    const struct dirent *entry;
    while (list && (entry = readdir(list))) {
        size_t bytes = strlen(entry->d_name), suffix = strlen(SUFFIX);
        bool is_lesson = bytes > suffix && strcmp(entry->d_name + bytes - suffix, SUFFIX) == 0;
        for (size_t i = 0; i < names->count && is_lesson; i++)
            is_lesson = strncmp(names->items[i], entry->d_name, bytes - suffix) != 0 ||
                        names->items[i][bytes - suffix];
        if (is_lesson)
            hive_strings_append(names, entry->d_name, bytes - suffix);
    }
    if (list)
        closedir(list);
}

void lesson_names(struct hive_strings *names)
{
    char *found[PLACES_MAX];
    size_t count = list_places(found);
    for (size_t i = 0; i < count; i++) {
        add_names(found[i], names);
        free(found[i]);
    }
    if (names->count)
        qsort(names->items, names->count, sizeof *names->items, array_compare_text_pointers);
}
