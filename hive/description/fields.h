/* The fields that describe a task, in one table. The options of hive run and hive update, the keys of an
 * application file, the checks of JSON and both schemas follow from it. Thread-safe. */
#ifndef DESCRIPTION_FIELDS_H
#define DESCRIPTION_FIELDS_H

#include "hive/json.h"

#define FIELDS_MAX 64

/* The release that added a field. Nodes refuse a field that is newer than they are, so scheduler/policy.h
 * keeps such tasks from them. */
enum release { RELEASE_1_0, RELEASE_1_1, RELEASE_1_2, RELEASE_1_3, RELEASE_NEWEST = RELEASE_1_3 };

/* The type of a field. Each comment gives its type in JSON, and then that of its member in struct
 * exec_spec. */
enum field_type {
    FIELD_FLAG,      /* boolean; bool */
    FIELD_TEXT,      /* string; const char * */
    FIELD_CHOICE,    /* one of `choices`; its index as int64_t */
    FIELD_COUNT,     /* whole number; int64_t */
    FIELD_MEGABYTES, /* whole number; int64_t */
    FIELD_TIME,      /* seconds; int64_t milliseconds */
    FIELD_CPUS,      /* number; int64_t thousandths */
    /* The member of all others is a const cJSON *. */
    FIELD_PORT, /* a name or a number */
    FIELD_LIST, /* array of strings */
    FIELD_SET,  /* array of strings, which clients sort */
    FIELD_MAP,  /* object */
    FIELD_FILES /* array of objects */
};

enum field_trait {
    FIELD_OF_REQUEST = 1 << 0,    /* it stands beside "exec" or "container", and api/tasks.c reads it */
    FIELD_OF_CLIENT = 1 << 1,     /* it is not sent, but changes other fields */
    FIELD_OF_CONTAINERS = 1 << 2, /* "exec" cannot have it */
    FIELD_FOR_ENGINE = 1 << 3,    /* for a container, the engine gets it instead of the supervisor */
    FIELD_OF_SERVICES = 1 << 4,   /* in an application file, only services have it */
    FIELD_OF_JOBS = 1 << 5,       /* in an application file, only jobs have it */
    FIELD_OF_RUN = 1 << 6,        /* hive update does not have the option */
    FIELD_FIXED = 1 << 7,         /* no update removes it */
    FIELD_GROWS = 1 << 8,         /* an update adds to the old items instead of replacing them */
    FIELD_HAS_WORDS = 1 << 9,     /* one option can have several items, with commas between */
    FIELD_FOR_SHELL = 1 << 10,    /* ${NAME} in it is no mistake */
    FIELD_IS_ROOT = 1 << 11,      /* a container has one of these */
    FIELD_IS_CHECK = 1 << 12,     /* a program has at most one of these */
    FIELD_NEEDS_CHECK = 1 << 13,
};

struct field {
    /* The field's name in JSON, its option on the command line, and its key in an application file, where
     * "a.b" is the key b below a. The option and the key may be NULL. */
    const char *name, *option, *key;
    enum field_type type;
    enum release since;
    unsigned traits;
    /* The offset of the field's member in struct exec_spec, or 0 if it has none. */
    size_t member;
    /* The allowed range, and the member's value if the field is absent, all in the unit of the member. */
    int64_t min, max, preset;
    const char *const *choices;
    /* The short option and the texts for help and completion, as in struct hive_option. */
    char letter;
    const char *argument, *group, *completion, *help;
    /* These replace `option` and `help` for hive update, or are NULL. */
    const char *update_option, *update_help;
};

/* All fields, ending with a row without a name. A field comes after the fields that it needs. */
extern const struct field field_table[];

/* Returns the field that has this name in JSON, or NULL if there is none. */
const struct field *field_find(const char *name);

/* Returns the name of the field's option in hive update, or NULL if hive update has no such option. */
const char *field_update_option(const struct field *field);

/* Returns how many fields with this trait the program has. A flag that is false does not count. */
int fields_count(const cJSON *program, enum field_trait trait);

/* Returns the first release that knows all fields of the program. */
enum release fields_release(const cJSON *program);

/* Checks the names of a program's fields. Returns 0, or -EINVAL and a message if a field is unknown or
 * appears twice. */
int fields_check_names(const cJSON *program, bool is_container, struct hive_error *error);

struct exec_spec;
/* Fills in `spec` from the program's JSON, into which its members then point. Returns 0, or -EINVAL and a
 * message that names a field with a wrong type or range. exec_spec_read also checks contents and
 * combinations. */
int fields_read(const cJSON *program, struct exec_spec *spec, struct hive_error *error);

/* The option with which the program calls fields_print. */
#define FIELDS_PRINT_OPTION "--generate-fields"
/* Prints the table of fields as JSON, for share/tools/update-schemas and the tests. */
void fields_print(void);

#endif
