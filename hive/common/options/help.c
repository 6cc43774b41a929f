/* The help and the man page. The same functions write both: `is_man` selects the markup of man(7) instead of
 * text for 80 columns. */
#include <assert.h>
#include <ctype.h>

#include "hive/buffer.h"
#include "hive/memory.h"
#include "hive/version.h"
#include "options/command.h"
#include "options/programs.h"

#define VERBS_HEADING "\nVerbs ('%s VERB --help' shows details):\n"

enum { WIDTH = 79, OPTION_COLUMN_MAX = 34 };

const struct overview *options_overviews;

static const char *const exits[] = {
    [HIVE_EXIT_OK] = "Done",
    [HIVE_EXIT_FAILED] = "It failed, or its output could not be written; see the message",
    [HIVE_EXIT_USAGE] = "Wrong command line",
    [HIVE_EXIT_UNAVAILABLE] = "No node, leader or launcher answered; nothing was changed",
    [HIVE_EXIT_UNKNOWN] = "The answer was lost; the change may or may not have been made",
    [HIVE_EXIT_NOT_FOUND] = "No such key, task or node",
    [HIVE_EXIT_CONFLICT] = "A condition was not met, or this is not possible now",
    [HIVE_EXIT_BROKEN] = "A safety check failed: the cluster broke a guarantee",
    [HIVE_EXIT_INCOMPLETE] = "Only part of it was done; the message says which",
    [HIVE_EXIT_PENDING] = "Accepted, but not finished yet; the message says how to wait for it",
    NULL,
};

/* Prints text so that roff shows it as it is: dashes stay dashes, and no line is taken for a request. */
static void print_roff(const char *text, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        if ((i == 0 || text[i - 1] == '\n') && (text[i] == '.' || text[i] == '\''))
            fputs("\\&", stdout);
        if (text[i] == '\\' || text[i] == '-')
            putchar('\\');
        putchar(text[i] == '\\' ? 'e' : text[i]);
    }
}

/* Returns how many terminal columns a UTF-8 text takes, if it has no combining or wide characters. */
static int columns_of(const char *text, size_t bytes)
{
    int columns = 0;
    for (size_t i = 0; i < bytes; i++)
        columns += ((unsigned char)text[i] & 0xc0) != 0x80;
    return columns;
}

/* Prints the words of `text`, wrapped at WIDTH. The first line starts in `column`, and the others are
 * indented by `indent`. */
static void print_wrapped(const char *text, size_t bytes, int indent, int column)
{
    const char *end = text + bytes, *separator = "";
    while ((text += strspn(text, " \n")) < end) {
        size_t word = strcspn(text, " \n");
        int columns = columns_of(text, word);
        if (*separator && column + 1 + columns > WIDTH) {
            printf("\n%*s", indent, "");
            column = indent;
        } else {
            column += printf("%s", separator);
        }
        fwrite(text, 1, word, stdout);
        column += columns;
        text += word;
        separator = " ";
    }
    putchar('\n');
}

static void print_paragraphs(const char *text, bool is_man)
{
    for (; *text; text += strspn(text, "\n")) {
        const char *end = strstr(text, "\n\n");
        size_t bytes = end ? (size_t)(end - text) : strlen(text);
        puts(is_man ? ".PP" : "");
        if (is_man) {
            print_roff(text, bytes);
            putchar('\n');
        } else {
            print_wrapped(text, bytes, 0, 0);
        }
        text += bytes;
    }
}

static void print_heading(const char *text, bool is_man)
{
    if (is_man) {
        fputs(".SH ", stdout);
        for (; *text; text++)
            putchar(toupper((unsigned char)*text));
        putchar('\n');
    } else {
        printf("\n%s:\n", text);
    }
}

/* Prints a term with its `value`, and its explanation `text`. The explanation starts in `column`, in the next
 * line if the term is too long. */
static void print_item(const char *term, const char *value, const char *text, size_t bytes, int column,
                       bool is_man)
{
    if (is_man) {
        fputs(".TP\n\\fB", stdout);
        print_roff(term, strlen(term));
        fputs(*value ? "\\fR \\fI" : "", stdout);
        print_roff(value, strlen(value));
        puts("\\fR");
        print_roff(text, bytes);
        puts(bytes > 0 && text[bytes - 1] != '.' ? "." : "");
        return;
    }
    printf("  %s%s%s", term, *value ? " " : "", value);
    int used = 2 + columns_of(term, strlen(term)) + (*value ? 1 + columns_of(value, strlen(value)) : 0);
    bool fits = used + 2 <= column;
    printf("%s%*s", fits ? "" : "\n", fits ? column - used : column, "");
    print_wrapped(text, bytes, column, column);
}

/* Prints the option and its help text, unless `column` is 0. Returns the first column in which the help text
 * would fit beside the option. */
static int print_option(const struct hive_option *option, int column, bool is_man)
{
    char term[80];
    const char *value = options_value_form(option);
    if (option->letter)
        snprintf(term, sizeof term, "-%c, --%s", option->letter, option->name);
    else
        snprintf(term, sizeof term, "%s--%s", is_man ? "" : "    ", option->name);
    if (column)
        print_item(term, value, option->help, strlen(option->help), column, is_man);
    return 2 + (int)strlen(term) + (*value ? 1 + columns_of(value, strlen(value)) : 0) + 2;
}

static const char *group_of(const struct hive_option *option)
{
    return option->group ? option->group : "Options";
}

/* Prints the command's first `count` options, group by group, in the order in which the table first mentions
 * the groups. */
static void print_options(const struct hive_command *command, size_t count, bool is_man)
{
    const struct hive_option *option;
    int column = 1;
    for (size_t i = 0; i < count && (option = options_at(command, i))->help; i++) {
        int needed = print_option(option, 0, is_man);
        column = needed > column && needed <= OPTION_COLUMN_MAX ? needed : column;
    }
    if (is_man)
        print_heading("Options", is_man);
    for (size_t i = 0; i < count && (option = options_at(command, i))->help; i++) {
        const char *group = group_of(option);
        size_t first = 0;
        while (strcmp(group_of(options_at(command, first)), group) != 0)
            first++;
        if (first < i)
            continue;
        if (!is_man)
            print_heading(group, is_man);
        else if (i > 0 || option->group)
            printf(".SS %s\n", group);
        for (size_t j = i; j < count && (option = options_at(command, j))->help; j++)
            if (strcmp(group_of(option), group) == 0)
                print_option(option, column, is_man);
    }
}

static void print_usage(const struct hive_command *command, bool is_man)
{
    const char *name = options_full_name(command), *synopsis = command->synopsis ? command->synopsis : "";
    if (is_man) {
        printf("\\fB%s\\fR [\\fIOPTION\\fR]... \\fI", name);
        print_roff(synopsis, strlen(synopsis));
        puts("\\fR");
    } else {
        char *usage = hive_format("%s [OPTION]... %s", name, synopsis);
        fputs("Usage: ", stdout);
        print_wrapped(usage, strlen(usage), 7 + (int)strlen(command->name) + 1, 7);
        free(usage);
    }
    if (command->verbs)
        printf(is_man ? ".br\n\\fB%s\\fR \\fIVERB\\fR [\\fIOPTION\\fR]... [\\fIARGUMENT\\fR]...\n"
                      : "       %s VERB [OPTION]... [ARGUMENT]...\n",
               name);
}

/* Prints the verb's options for the man page. Those that an earlier verb also has are only named. */
static void print_verb_options(const struct hive_command *command, const struct hive_command *verb)
{
    struct hive_buffer known = {0};
    for (const struct hive_option *option = verb->options; option && option->name; option++) {
        bool is_known = false;
        for (const struct hive_command *before = command->verbs; before < verb && !is_known; before++)
            for (const struct hive_option *other = before->options; other && other->name; other++)
                is_known |= strcmp(option->name, other->name) == 0 && strcmp(option->help, other->help) == 0;
        if (is_known)
            hive_buffer_format(&known, "%s--%s", known.size ? ", " : "", option->name);
        else
            print_option(option, 1, true);
    }
    if (known.size) {
        fputs(".PP\nAs explained above: ", stdout);
        print_roff(known.data, known.size);
        puts(".");
    }
    hive_buffer_finish(&known);
}

/* Prints the command's verbs. The help has only a summary of each, while the man page also has its usage,
 * description and options. */
static void print_verbs(const struct hive_command *command, bool is_man)
{
    int column = 0;
    for (const struct hive_command *verb = command->verbs; verb->name; verb++)
        column = (int)strlen(verb->name) + 4 > column ? (int)strlen(verb->name) + 4 : column;
    if (is_man)
        print_heading("Verbs", is_man);
    else
        printf(VERBS_HEADING, command->name);
    options_program = command;
    for (const struct hive_command *verb = command->verbs; verb->name; verb++) {
        if (!is_man) {
            print_item(verb->name, "", verb->summary, strlen(verb->summary), column, is_man);
            continue;
        }
        printf(".SS %s\n", verb->name);
        print_usage(verb, is_man);
        printf(".PP\n%s.\n", verb->summary);
        print_paragraphs(verb->description ? verb->description : "", is_man);
        print_verb_options(command, verb);
    }
}

/* Prints a section with a heading, such as the examples. In the text `line`, each entry is one line, followed
 * by indented lines that explain it. */
static void print_entries(const char *heading, const char *line, bool is_man)
{
    print_heading(heading, is_man);
    while (*line) {
        char *command = hive_memdup(line, strcspn(line, "\n"));
        const char *text = line + strlen(command), *end = text;
        while (strncmp(end, "\n ", 2) == 0)
            end += 1 + strcspn(end + 1, "\n");
        text += strspn(text, "\n ");
        print_item(command, "", text, (size_t)(end - text), 6, is_man);
        free(command);
        line = end + (*end == '\n');
    }
}

void options_print_page(const struct hive_command *command, bool is_man)
{
    if (is_man) {
        fputs(".TH ", stdout);
        for (const char *name = options_full_name(command); *name; name++)
            putchar(*name == ' ' ? '-' : toupper((unsigned char)*name));
        printf(" 1 \"\" \"Hive %s\" \"Hive\"\n.SH NAME\n%s \\- ", HIVE_VERSION, options_full_name(command));
        print_roff(command->summary, strlen(command->summary));
        puts("\n.SH SYNOPSIS");
    }
    print_usage(command, is_man);
    if (is_man)
        print_heading("Description", is_man);
    else
        printf("\n%s\n", command->summary);
    print_paragraphs(command->description ? command->description : "", is_man);
    if (command->verbs && !is_man) /* a person looks for the verbs first */
        print_verbs(command, is_man);
    print_options(command, SIZE_MAX, is_man);
    if (command->verbs && is_man)
        print_verbs(command, is_man);
    print_heading("Exit status", is_man);
    for (int i = 0; exits[i]; i++) {
        char status[] = {(char)('0' + i), '\0'};
        print_item(status, "", exits[i], strlen(exits[i]), 5, is_man);
    }
    if (is_man)
        puts(".PP\nIf a signal ends the program, a shell reports 128 plus its number, as for Ctrl-C (130). A "
             "change that was being sent then may or may not have been made.");
    if (command->examples)
        print_entries("Examples", command->examples, is_man);
    if (command->environment && is_man)
        print_entries("Environment", command->environment, is_man);
    if (command->files && is_man)
        print_entries("Files", command->files, is_man);
    if (command->see_also)
        printf(is_man ? ".SH SEE ALSO\n%s\n" : "\nSee also: %s\n", command->see_also);
}

/* ---- the help on one screen ---- */

static void print_rows(const struct overview_row *rows)
{
    int widest = 0;
    for (const struct overview_row *row = rows; row->term; row++)
        if ((int)strlen(row->term) > widest)
            widest = (int)strlen(row->term);
    for (const struct overview_row *row = rows; row->term; row++)
        print_item(row->term, "", row->text, strlen(row->text), 2 + widest + 2, false);
}

static void print_chosen_options(const struct hive_command *command, const struct overview_row *rows)
{
    size_t count = 0;
    while (rows[count].term)
        count++;
    struct hive_option *chosen = hive_calloc(count + 1, sizeof *chosen);
    for (size_t i = 0; i < count; i++) {
        const struct hive_option *option = options_named(command, rows[i].term);
        assert(option);
        chosen[i] = *option;
        chosen[i].help = rows[i].text;
        chosen[i].group = command->verbs ? "Usual options, without a verb" : "Usual options";
    }
    print_options(&(struct hive_command){.options = chosen}, count, false);
    free(chosen);
}

void options_print_overview(const struct hive_command *command)
{
    if (!options_overviews) {
        options_print_page(command, false);
        return;
    }
    const struct overview *overview = options_overviews; /* the zeroed last element replaces nothing */
    while (overview->command && strcmp(overview->command, options_full_name(command)) != 0)
        overview++;
    const char *description = overview->description ? overview->description : command->description;
    print_usage(command, false);
    print_paragraphs(command->summary, false);
    print_paragraphs(description ? description : "", false);
    if (overview->commands) {
        print_heading("Usual commands", false);
        print_rows(overview->commands);
    }
    if (command->verbs) {
        const struct options_verbs *verbs = options_verbs_of(command->name);
        assert(verbs);
        printf(VERBS_HEADING, command->name);
        print_rows(verbs->groups);
    }
    if (overview->options)
        print_chosen_options(command, overview->options);
    else
        print_options(command, options_count(command), false);
    if (command->examples && !overview->commands)
        print_entries("Examples", command->examples, false);
    printf("\n'%s --help-all' and 'man %s' have everything.\n", options_full_name(command),
           options_program->name);
}
