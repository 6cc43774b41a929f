/* The fields that describe a task, in one table. The options of hive run and hive update, the keys of an
 * application file, the checks of JSON and both schemas follow from it. Thread-safe. */
#ifndef DESCRIPTION_FIELDS_H
#define DESCRIPTION_FIELDS_H

#include "hive/json.h"

#define FIELDS_MAX 64

/* Nodes refuse a field that is newer than they are; scheduler/policy.h keeps it from them. */
enum release { RELEASE_1_0, RELEASE_1_1, RELEASE_1_2, RELEASE_1_3, RELEASE_NEWEST = RELEASE_1_3 };

/* What a field is in JSON; and the type of its member in struct exec_spec. */
enum field_type {
    FIELD_FLAG,      /* boolean; bool */
    FIELD_TEXT,      /* string; const char * */
    FIELD_CHOICE,    /* one of `choices`; its index as int64_t */
    FIELD_COUNT,     /* whole number; int64_t */
    FIELD_MEGABYTES, /* the same */
    FIELD_TIME,      /* seconds; int64_t milliseconds */
    FIELD_CPUS,      /* number; int64_t thousandths */
    /* The member of all others is a const cJSON *. */
    FIELD_PORT, /* a name or a number */
    FIELD_LIST, /* array of strings */
    FIELD_SET,  /* the same, which clients sort */
    FIELD_MAP,  /* object */
    FIELD_FILES /* array of objects */
};

enum field_trait {
    FIELD_OF_REQUEST = 1 << 0,    /* it stands beside "exec" or "container", and api/tasks.c reads it */
    FIELD_OF_CLIENT = 1 << 1,     /* it is not sent, but changes other fields */
    FIELD_OF_CONTAINERS = 1 << 2, /* "exec" cannot have it */
    FIELD_FOR_ENGINE = 1 << 3,    /* for a container, the engine gets it instead of the supervisor */
    FIELD_OF_SERVICES = 1 << 4,   /* in an application file */
    FIELD_OF_JOBS = 1 << 5,       /* the same */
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
    /* In JSON, on the command line, and in an application file, in which "a.b" is the key b below a. The last
     * two may be NULL. */
    const char *name, *option, *key;
    enum field_type type;
    enum release since;
    unsigned traits;
    /* The offset in struct exec_spec; 0: it has no member. */
    size_t member;
    /* In the unit of the member. `preset` is its value without the field. */
    int64_t min, max, preset;
    const char *const *choices;
    /* As in struct hive_option. */
    char letter;
    const char *argument, *group, *completion, *help;
    /* These replace `option` and `help` for hive update, or are NULL. */
    const char *update_option, *update_help;
};

/* Ends with a row without a name. A field comes after those that it needs. */
extern const struct field field_table[];

/* By its name in JSON; or NULL. */
const struct field *field_find(const char *name);

/* Its option in hive update; or NULL. */
const char *field_update_option(const struct field *field);

/* How many fields with this trait the program has. A flag that is false does not count. */
int fields_count(const cJSON *program, enum field_trait trait);

/* The first release that knows all fields of the program. */
enum release fields_release(const cJSON *program);

/* 0, or -EINVAL if the program has a field twice, or an unknown one. */
int fields_check_names(const cJSON *program, bool is_container, struct hive_error *error);

/* Sets the members, which refer to the document. 0, or -EINVAL and a message that names a field with a wrong
 * type or range. exec_spec_read also checks contents and combinations. */
struct exec_spec;
int fields_read(const cJSON *program, struct exec_spec *spec, struct hive_error *error);

/* Prints the table as JSON, for share/tools/update-schemas and the tests. */
#define FIELDS_PRINT_OPTION "--generate-fields"
void fields_print(void);

#endif
