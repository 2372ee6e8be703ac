/* A slot's words are released and acquired one by one. So a reader that sees any word of a newer
 * row also sees that the serial has changed. */
#include "kv/store/fast/recent_rows.h"

#include "base/assert.h"
#include "base/planted.h"
#include "kv/knobs.h"

enum { WORD_SIZE = sizeof(uint64_t), HEADER_SIZE = offsetof(struct recent_copy, data) };

_Static_assert(sizeof(struct recent_copy) == RECENT_ROW_WORDS * WORD_SIZE, "a copy fills a slot");
_Static_assert(HEADER_SIZE % WORD_SIZE == 0, "the header is read first, in whole words");

static size_t slot_of(uint64_t hash)
{
    DASSERT(KNOB(RECENT_ROWS) <= RECENT_SLOTS);
    return hash % KNOB(RECENT_ROWS);
}

bool recent_rows_wants(const struct recent_rows *r, uint64_t hash)
{
    return atomic_load_explicit(&r->wanted[slot_of(hash)], memory_order_relaxed) == hash;
}

void recent_rows_want(struct recent_rows *r, uint64_t hash)
{
    if (!recent_rows_wants(r, hash)) /* a store would take the cache line from other threads */
        atomic_store_explicit(&r->wanted[slot_of(hash)], hash, memory_order_relaxed);
}

void recent_rows_put(struct recent_rows *r, slice key, uint64_t hash, uint64_t view,
                     const struct engine_value *v)
{
    struct recent_copy copy = {.view = view, .ts = v->ts};
    size_t             at = slot_of(hash);

    if (!v->found || v->tombstone || key.size + v->value.size > sizeof copy.data)
        return;
    copy.key_size = (uint32_t)key.size;
    copy.value_size = (uint32_t)v->value.size;
    memcpy(copy.data, key.data, key.size);
    if (v->value.size > 0)
        memcpy(copy.data + key.size, v->value.data, v->value.size);
    atomic_store(&r->serials[at], 0);
    for (size_t i = 0; i * WORD_SIZE < HEADER_SIZE + key.size + v->value.size; i++) {
        uint64_t word;

        memcpy(&word, (const char *)&copy + i * WORD_SIZE, WORD_SIZE);
        atomic_store_explicit(&r->slots[at][i], word, memory_order_release);
    }
    (void)KNOB_HIT(RECENT_ROWS, r->hashes[at] != hash);
    r->hashes[at] = hash;
    atomic_store(&r->serials[at], ++r->serial_last);
}

void recent_rows_remove(struct recent_rows *r, uint64_t hash)
{
    size_t at = slot_of(hash);

    if (r->hashes[at] != hash || PLANTED(r->keeps_stale))
        return;
    r->hashes[at] = 0;
    atomic_store(&r->serials[at], 0);
}

bool recent_rows_has(const struct recent_rows *r, uint64_t hash, uint64_t serial)
{
    return atomic_load(&r->serials[slot_of(hash)]) == serial;
}

/* Read the words that contain the bytes [from, to) of the slot. */
static void read_words(const _Atomic uint64_t *slot, size_t from, size_t to,
                       struct recent_copy *copy)
{
    for (size_t i = from / WORD_SIZE; i * WORD_SIZE < MIN(to, sizeof *copy); i++) {
        uint64_t word = atomic_load_explicit(&slot[i], memory_order_acquire);

        memcpy((char *)copy + i * WORD_SIZE, &word, WORD_SIZE);
    }
}

uint64_t recent_rows_get(const struct recent_rows *r, slice key, uint64_t hash, uint64_t view,
                         struct recent_copy *copy, struct engine_value *out)
{
    const _Atomic uint64_t *slot = r->slots[slot_of(hash)];
    uint64_t                serial = atomic_load(&r->serials[slot_of(hash)]);

    if (serial == 0)
        return 0;
    read_words(slot, 0, HEADER_SIZE, copy);
    read_words(slot, HEADER_SIZE, (size_t)HEADER_SIZE + copy->key_size + copy->value_size, copy);
    if (!recent_rows_has(r, hash, serial) || copy->view < view ||
        !slice_eq(slice_make(copy->data, copy->key_size), key))
        return 0;
    *out = (struct engine_value){.found = true,
                                 .ts = copy->ts,
                                 .value = slice_make(copy->data + key.size, copy->value_size)};
    return serial;
}
