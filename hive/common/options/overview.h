/* What --help shows of a command whose whole help does not fit on a screen. --help-all and the man page have
 * everything. Main thread only. */
#ifndef OPTIONS_OVERVIEW_H
#define OPTIONS_OVERVIEW_H

/* A term and its explanation. A list of rows ends with a zeroed element. */
struct overview_row {
    const char *term, *text;
};

/* The short help of one command. A part that is NULL is shown as in the whole help. */
struct overview {
    /* The command's full name, such as "hive" or "hive run". */
    const char *command;
    const char *description;
    /* Command lines, and what they do. They replace the examples. */
    const struct overview_row *commands;
    /* Long names of the command's options, each with a short text. */
    const struct overview_row *options;
};

/* The overviews of this program, ending with a zeroed element. main() sets them. With NULL, --help shows
 * everything. */
extern const struct overview *options_overviews;

#endif
