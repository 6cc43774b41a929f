/* The values of puts. Each is unique and unlike a term or an index, so it shows which messages carry the put,
 * whatever their format is. Pure. */
#ifndef CHECK_VALUES_H
#define CHECK_VALUES_H

#include <stddef.h>
#include <stdint.h>

/* The value of a put is this plus its number. */
#define VALUE_BASE UINT64_C(7000000)

/* The number of the put with that value; 0 for an empty text; UINT64_MAX for any other. */
uint64_t value_parse(const char *text);

typedef void value_found(void *context, uint64_t number);

/* Reports what looks like the value of a put in a message: as digits, also inside base64. */
void values_find(const char *data, size_t bytes, value_found *found, void *context);

#endif
