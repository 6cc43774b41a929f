/* Colours and names in the lines of logs and of programs. */
#include "hivetop/logs/message.h"
#include "unit/hivetop/fixture.h"

TEST(each_byte_keeps_its_colour)
{
    static const struct {
        const char *line, *text, *hues;
    } cases[] = {
        {"a\033[31mb\033[mc", "abc", "010"},
        {"\033[1;92ma\033[39mb", "ab", "20"},
        {"\033[38;5;21ma\033[38;2;250;240;0mb\033[38:2::0:200:200mc", "abc", "436"},
        {"\033[48;5;31ma\033[30mb\033[>31mc\033[38;5md", "abcd", "0000"},
        {"\033[31m10%\r\033[32mok", "ok", "22"},
        {"abcdef\t\033[35mg\033[2J\033[", "abcdef  g", "000000005"},
    };
    for (size_t i = 0; i < LENGTH(cases); i++) {
        struct message *line =
            message_parse(cases[i].line, strlen(cases[i].line), &(struct message_origin){.is_plain = true});
        assert_string_equal(line->text, cases[i].text);
        for (size_t at = 0; cases[i].hues[at]; at++)
            assert_int_equal(line->inks[at].front, cases[i].hues[at] - '0');
        free(line);
    }
}

TEST(a_colour_continues_in_the_next_line)
{
    struct message *first = message_parse("\033[34m", 5, &(struct message_origin){.is_plain = true});
    struct message *next =
        message_parse("a", 1, &(struct message_origin){.is_plain = true, .ink = first->last_ink});
    assert_int_equal(next->inks[0].front, 4);
    free(first);
    free(next);
}

TEST(only_whole_addresses_of_other_nodes_become_names)
{
    static const char text[] = "peer=h:80 own=h:81 other=h:800 error=\"h:80: down\" http://h:80/";
    struct log_names names = {0};
    log_names_add(&names, "h:80", "q1");
    log_names_add(&names, "h:81", "q2");
    struct message *line =
        message_parse(text, strlen(text), &(struct message_origin){.names = &names, .node = "q2"});
    assert_string_equal(line->text, "peer=q1 own=h:81 other=h:800 error=\"q1: down\" http://h:80/");
    free(line);
    log_names_finish(&names);
}
