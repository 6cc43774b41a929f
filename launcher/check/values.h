/* The values of puts. Each is unique and unlike a term or an index, so it shows which messages carry the put,
 * whatever their format is. Pure. */
#ifndef CHECK_VALUES_H
#define CHECK_VALUES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The value of a put is the base of its trial plus its number. So many trials have different bases. */
#define VALUE_SERIES 1000
#define VALUE_COUNT  100000
uint64_t value_base(uint64_t series);

/* The number of the put with that value; 0 for an empty text; UINT64_MAX for any other. */
uint64_t value_parse(uint64_t base, const char *text);
/* It is the value of a put with another base. */
bool value_is_foreign(uint64_t base, const char *text);

typedef void value_found(void *context, uint64_t number);

/* Reports what looks like the value of a put in a message: as digits, also inside base64. */
void values_find(uint64_t base, const char *data, size_t bytes, value_found *found, void *context);

#endif
