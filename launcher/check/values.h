/* The values that puts write. Each value is unique and unlike a term or an index, so it shows which messages
 * carry the put, whatever their format is. The functions do no I/O. */
#ifndef CHECK_VALUES_H
#define CHECK_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The value of a put is the base of its trial plus its number. VALUE_SERIES trials have different bases. */
#define VALUE_SERIES 1000
#define VALUE_COUNT  100000
uint64_t value_base(uint64_t series);

/* Returns the number of the put whose value is `text`, in the trial with this base. Returns 0 for an empty
 * text, and UINT64_MAX for any other text. */
uint64_t value_parse(uint64_t base, const char *text);
/* Returns true if `text` is the value of a put from a trial with another base. */
bool value_is_foreign(uint64_t base, const char *text);

typedef void value_found(void *context, uint64_t number);

/* Calls `found` with the number of each put whose value seems to be in the message `data`, as plain digits or
 * inside base64. */
void values_find(uint64_t base, const char *data, size_t bytes, value_found *found, void *context);

#endif
