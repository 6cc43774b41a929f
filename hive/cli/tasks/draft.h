/* A draft is a request for a task that is built field by field, from the texts that a user has written.
 * Options and application files both use it, so that they mean the same. Thread: main. */
#ifndef CLI_DRAFT_H
#define CLI_DRAFT_H

#include "description/env_file.h"
#include "description/fields.h"

struct draft {
    /* The request, which the caller deletes, and its program and variables, which are parts of it. */
    cJSON *request, *program, *env;
    /* The references to ports in variables from env files; see struct env_file. The caller deletes this. */
    cJSON *references;
    /* The directory to which names of local files are relative, or NULL for the current directory. */
    const char *directory;
    enum env_expansion expansion;
};

/* Begins a request whose program is a copy of `program`, or is empty if that is NULL. */
void draft_init(struct draft *draft, bool is_container, const cJSON *program, const char *directory);

/* Parses `text` and sets the field to it, or adds it as an item if the field has several; for a map, the text
 * is NAME=VALUE. A flag that is false is cleared. Returns 0, or a negative errno and a message that does not
 * name the field. Files are added with copies.h instead. */
int draft_set(struct draft *draft, const struct field *field, const char *text, struct hive_error *error);

/* Sets the item `name` of a map field to `text`. Reports errors as draft_set() does. */
int draft_set_item(struct draft *draft, const struct field *field, const char *name, const char *text,
                   struct hive_error *error);

void draft_clear(struct draft *draft, const struct field *field);

/* Removes the item with this name or path from a field. Returns false if there is no such item. */
bool draft_clear_item(struct draft *draft, const struct field *field, const char *name);

/* Copies the member `name` from one program to another, or removes it from `to` if `from` lacks it. `from`
 * may be NULL. */
void draft_copy_field(const cJSON *from, cJSON *to, const char *name);

/* Adds a port for each $PORT_NAME in `text` that is not yet a port or a variable of the draft. Without
 * `may_add`, prints a warning instead. */
void draft_add_used_ports(struct draft *draft, const char *text, bool may_add);

#endif
