/* Completion for bash, zsh and fish. */
#include "hive/memory.h"
#include "options/command.h"

/* The scripts call "PROGRAM --complete WORD...", where the last word is the one at the cursor. It prints one
 * candidate per line, with a tab and its help text, or ":file", ":directory" or ":command", which
 * the shell completes. */
static const char *const scripts[] = {
    /* bash splits --option=value and HOST:PORT into three words, and replaces only the last, $2 */
    "# bash completion of %1$s\n"
    "_%1$s()\n"
    "{\n"
    "    local words=() word\n"
    "    for word in \"${COMP_WORDS[@]:1:COMP_CWORD}\"; do\n"
    "        if [[ ${#words[@]} -gt 0 && ($word == :* || ${words[*]: -1} == *:) ]]; then\n"
    "            words[-1]+=$word\n"
    "        else\n"
    "            words+=(\"$word\")\n"
    "        fi\n"
    "    done\n"
    "    [[ ${words[-1]} == = ]] && words+=('')\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r word _; do\n"
    "        case $word in\n"
    "        :*) [[ $word == :command && ${words[-1]} != */* ]] || compopt -o filenames\n"
    "            mapfile -t COMPREPLY < <(compgen -A \"${word#:}\" -- \"${words[-1]}\") ;;\n"
    "        \"${words[-1]}\"*) COMPREPLY+=(\"$word\") ;;\n"
    "        esac\n"
    "    done < <(\"${1/#\\~/$HOME}\" --complete \"${words[@]}\" 2>/dev/null)\n"
    "    COMPREPLY=(\"${COMPREPLY[@]#\"${words[-1]%%\"$2\"}\"}\")\n"
    "}\n"
    "complete -F _%1$s %1$s\n",

    "#compdef %1$s\n"
    "_%1$s() {\n"
    "    local line\n"
    "    local -a offers\n"
    "    for line in \"${(@f)$(${~words[1]} --complete \"${(@Q)words[2,CURRENT]}\" 2>/dev/null)}\"; do\n"
    "        case $line in\n"
    "        (:command) _command_names -e || _path_files -g '*(*)'; return ;;\n"
    "        (:*) compset -P '--*='; _path_files ${${line:#:file}:+-/}; return ;;\n"
    "        (?*) offers+=(\"${${line%%%%$'\\t'*}//:/\\\\:}:${line#*$'\\t'}\") ;;\n"
    "        esac\n"
    "    done\n"
    "    _describe %1$s offers\n"
    "}\n"
    "_%1$s \"$@\"\n",

    "# fish completion of %1$s\n"
    "function __%1$s\n"
    "    set -l words (commandline -opc) (commandline -ct)\n"
    "    set -l offers ($words[1] --complete $words[2..] 2>/dev/null)\n"
    "    switch \"$offers[1]\"\n"
    "        case :file\n"
    "            complete -C \"'' $words[-1]\"\n"
    "        case :directory\n"
    "            __fish_complete_directories $words[-1]\n"
    "        case :command\n"
    "            complete -C \"$words[-1]\"\n"
    "        case '*'\n"
    "            printf '%%s\\n' $offers\n"
    "    end\n"
    "end\n"
    "complete -c %1$s -f -a '(__%1$s)'\n",
};

void options_print_script(const struct hive_command *command, int shell)
{
    printf(scripts[shell], command->name);
}

static void offer_kind(const struct hive_command *top, const char *kind, const char *prefix)
{
    if (strcmp(kind, "file") == 0 || strcmp(kind, "directory") == 0 || strcmp(kind, "command") == 0)
        printf(":%s\n", kind);
    else if (strcmp(kind, "-") != 0 && !(top->offer && top->offer(kind, prefix)))
        printf("%s%s\t\n", prefix, kind);
}

/* Prints the candidates of the kinds that the first `bytes` bytes of `completion` list, each with `prefix`
 * before it. `before` is the word before the cursor. */
static void offer(const struct hive_command *top, const char *completion, size_t bytes, const char *prefix,
                  const char *before)
{
    char *kinds = hive_memdup(completion, bytes), *place = NULL;
    for (char *kind = strtok_r(kinds, "|", &place); kind; kind = strtok_r(NULL, "|", &place)) {
        char *colon = strchr(kind, ':');
        if (colon && (strlen(before) != (size_t)(colon - kind) || memcmp(before, kind, strlen(before)) != 0))
            continue;
        kind = colon ? colon + 1 : kind;
        if (strcmp(kind, "target") == 0)
            offer(top, "leader|follower|random|node", strlen("leader|follower|random|node"), prefix, before);
        else
            offer_kind(top, kind, prefix);
    }
    free(kinds);
}

/* Returns the option that the first `bytes` bytes of `word` name, as "-x" or as "--name" in full, or NULL. */
static const struct hive_option *option_named(const struct hive_command *command, const char *word,
                                              size_t bytes)
{
    const struct hive_option *option;
    for (size_t i = 0; (option = options_at(command, i))->help; i++)
        if (bytes > 1 && word[0] == '-' &&
            ((bytes == 2 && option->letter == word[1]) ||
             (word[1] == '-' && strlen(option->name) == bytes - 2 &&
              memcmp(option->name, word + 2, bytes - 2) == 0)))
            return option;
    return NULL;
}

/* Returns the entry of the command's `completion` that applies to the word at the cursor, the last of
 * `words`. Sets `*is_literal` if that word cannot be an option, because it comes after "--" or belongs to a
 * program. */
static const char *find_entry(const struct hive_command *command, char **words, int count, bool *is_literal)
{
    const char *entry = command->completion ? command->completion : "";
    int arguments = 0;
    *is_literal = false;
    for (int i = 1; i + 1 < count; i++) {
        const struct hive_option *option =
            *is_literal ? NULL : option_named(command, words[i], strlen(words[i]));
        if (option && option->type != HIVE_OPTION_FLAG) {
            i++; /* skip the option's value */
        } else if (!*is_literal && strcmp(words[i], "--") == 0) {
            *is_literal = true;
        } else if (*is_literal || words[i][0] != '-') {
            *is_literal |= ++arguments == command->program_argument;
            entry = strchr(entry, ' ') ? strchr(entry, ' ') + 1 : entry;
        }
    }
    return entry;
}

void options_print_candidates(const struct hive_command *command, char **words, int count)
{
    const char *word = count > 0 ? words[count - 1] : "", *before = count > 1 ? words[count - 2] : "";
    const struct hive_command *top = command;
    for (const struct hive_command *verb = command->verbs; verb && verb->name && count > 1; verb++)
        if (strcmp(verb->name, words[0]) == 0)
            command = verb;

    const char *equals = strncmp(word, "--", 2) == 0 ? strchr(word, '=') : NULL;
    char *prefix = hive_memdup(word, equals ? (size_t)(equals - word) + 1 : 0);
    if (equals)
        before = word;
    else if (strcmp(before, "=") == 0 && count > 2) /* bash makes the '=' a word of its own */
        before = words[count - 3];
    bool is_literal;
    const char *entry = find_entry(command, words, count, &is_literal);
    const struct hive_option *option =
        is_literal ? NULL : option_named(command, before, strcspn(before, "="));
    if (option && option->type != HIVE_OPTION_FLAG) {
        for (int i = 0; option->choices && option->choices[i]; i++)
            printf("%s%.*s\t\n", prefix, (int)strcspn(option->choices[i], "="), option->choices[i]);
        if (option->completion)
            offer(top, option->completion, strlen(option->completion), prefix, before);
    } else if (word[0] == '-' && !is_literal) {
        for (size_t i = 0; (option = options_at(command, i))->help; i++)
            printf("--%s\t%s\n", option->name, option->help);
    } else if (command->verbs && count <= 1) {
        for (const struct hive_command *verb = command->verbs; verb->name; verb++)
            printf("%s\t%s\n", verb->name, verb->summary);
    } else {
        offer(top, entry, strcspn(entry, " "), "", before);
    }
    free(prefix);
}
