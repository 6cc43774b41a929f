/* Deletes the keys with a prefix. Each command deletes one page of keys, so that no command delays a
 * heartbeat. All queens must end a page at the same key, so a change of these limits needs a new format. */
#include <assert.h>

#include "base/lock_keys.h"
#include "state/tables.h"

#define PAGE_KEYS  2048
#define PAGE_BYTES ((size_t)4 * 1024 * 1024) /* A dump may need a copy of the deleted values. */
#define PAGE_LOCKS 64                        /* The keys of held locks are stored with the result. */

struct page {
    struct fsm *fsm;
    size_t keys, bytes, locks;
    struct fsm_bytes last;
    bool has_more;
};

/* Adds a key to the page that is being deleted, or returns false if the page is full. The keys of held locks,
 * the tickets of their waiters and the join tokens are spared: without its key, a lock would get a second
 * holder, and without its ticket, a waiter would lose its place. */
static bool choose(const struct fsm_kv *entry, void *context)
{
    struct page *page = context;
    page->has_more = page->keys == PAGE_KEYS || page->bytes >= PAGE_BYTES || page->locks == PAGE_LOCKS;
    if (page->has_more)
        return false;
    page->keys++;
    page->bytes += entry->value.size;
    page->last = entry->key;
    if (entry->lease && lock_is_key(entry->key.data)) {
        bytes_put_string(&page->fsm->txn_details, entry->key);
        page->locks++;
    } else if (!(entry->lease && lock_is_ticket(entry->key.data)) &&
               fsm_bytes_compare(entry->key, fsm_bytes_of(FSM_JOIN_TOKENS_KEY)) != 0) {
        bytes_put_string(&page->fsm->deleted_keys, entry->key);
    }
    return true;
}

bool fsm_keys_next(struct fsm_bytes *keys, struct fsm_bytes *key)
{
    struct bytes_reader reader = {.data = (const unsigned char *)keys->data, .left = keys->size};
    if (!keys->size || !bytes_get_string(&reader, 0, HIVE_KEY_BYTES, key))
        return false;
    *keys = (struct fsm_bytes){(const char *)reader.data, reader.left};
    return true;
}

void kv_delete_prefix(struct fsm *fsm, uint64_t index, const struct fsm_command *command,
                      struct fsm_result *result)
{
    struct page page = {.fsm = fsm};
    hive_buffer_clear(&fsm->deleted_keys);
    fsm_kv_each(fsm, command->key, command->value, choose, &page);
    bytes_put_string(&fsm->txn_details, page.has_more ? page.last : fsm_bytes_of(""));
    result->index = index;
    result->steps = page.keys;
    result->read_bytes = page.bytes;
    result->details = (struct fsm_bytes){fsm->txn_details.data, fsm->txn_details.size};
    result->deleted_keys = (struct fsm_bytes){fsm->deleted_keys.data, fsm->deleted_keys.size};

    struct fsm_command step = {.type = FSM_KV_DELETE};
    for (struct fsm_bytes keys = result->deleted_keys; fsm_keys_next(&keys, &step.key); result->deleted++) {
        kv_delete(fsm, index, &step, result);
        assert(result->status == FSM_OK);
        leases_remove_abandoned(fsm);
    }
}
