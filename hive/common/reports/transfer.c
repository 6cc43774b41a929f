/* The fields of the documents of /transfers. */
#include "reports/transfer.h"

static const char *const state_names[] = {"preparing", "copying", "verifying", "done", "failed", NULL};

#define ORDER(member) HIVE_JSON_AT(struct transfer_order, member)
const struct hive_json_field transfer_order_fields[] = {
    {"directory", HIVE_JSON_TEXT, ORDER(directory), .is_required = true},
    {"incoming", HIVE_JSON_FLAG, ORDER(is_incoming)},
    {"name", HIVE_JSON_TEXT, ORDER(name)},
    {0},
};

#define STATUS(member) HIVE_JSON_AT(struct transfer_status, member)
const struct hive_json_field transfer_status_fields[] = {
    {"id", HIVE_JSON_TEXT, STATUS(id), .is_required = true},
    {"state", HIVE_JSON_CHOICE, STATUS(state), .is_required = true, .names = state_names},
    {"checked_bytes", HIVE_JSON_NUMBER, STATUS(checked_bytes)},
    {"total_bytes", HIVE_JSON_NUMBER, STATUS(total_bytes)},
    {"has_checksum", HIVE_JSON_FLAG, STATUS(has_checksum)},
    {"detail", HIVE_JSON_TEXT, STATUS(detail)},
    {0},
};

/* The request's signature covers the body, so it cannot be part of the cipher's key, as it is for an
 * answer. */
struct hive_cipher *transfer_cipher_create(const char *key, const char *target)
{
    return hive_cipher_create(key, target, HIVE_CIPHER_FROM_CLIENT);
}
