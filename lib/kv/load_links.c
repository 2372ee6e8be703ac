#include "kv/load_links.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/keyenc.h"
#include "kv/knobs.h"

enum {
    VALUE_MARKER = 2, /* before a value in a secondary index */
    TRIALS = 32,      /* transactions by which a pair is judged */
    SAME_MIN = 24,
};

slice key_first_value(slice key)
{
    uint64_t storage_id, index_id;
    slice    rest;

    if (!key_take_index(&key, &storage_id, &index_id) || index_id == 0) /* a job's records */
        return SLICE_EMPTY;
    if (key.size > 0 && key.data[0] == VALUE_MARKER)
        key = slice_from(key, 1);
    rest = key;
    if (keyenc_peek(key) < KEYENC_INT || !keyenc_skip(&rest))
        return SLICE_EMPTY;
    return slice_make(key.data, key.size - rest.size);
}

void index_uses_add(struct index_uses *u, slice key)
{
    slice             value = key_first_value(key), head;
    uint64_t          hash;
    struct index_use *use;

    if (value.size == 0)
        return;
    head = slice_make(key.data, (size_t)(value.data - key.data));
    hash = hash_bytes(value.data, value.size, 0);
    for (use = u->at; use < u->at + u->count; use++) {
        if (slice_eq(index_head_slice(&use->head), head)) {
            use->is_mixed |= use->value != hash;
            return;
        }
    }
    if (u->count == LINK_INDEXES_MAX)
        return;
    ASSERT(head.size <= INDEX_HEAD_SIZE_MAX);
    *use = (struct index_use){.head.size = (uint8_t)head.size, .value = hash};
    memcpy(use->head.data, head.data, head.size);
    u->count++;
}

static void add_pair(struct load_links *l, uint64_t id, const struct index_use *x,
                     const struct index_use *y)
{
    struct link_pair *p = &l->pairs[id % LINK_PAIRS];
    bool              is_linked;

    if (p->id != id) {
        if (p->collisions++ < 2 * p->together)
            return;
        *p = (struct link_pair){.id = id};
    }
    if (!x->is_mixed && !y->is_mixed && x->value == y->value) {
        p->same++;
        p->values |= UINT64_C(1) << x->value % 64;
    }
    p->together++;
    is_linked = (p->same == p->together ? KNOB_REACHED(p->same, LINK_UNANIMOUS_TRIALS)
                                        : p->same >= SAME_MIN) &&
                KNOB_REACHED((size_t)__builtin_popcountll(p->values), LINK_VALUES_MIN);
    if (!is_linked && p->together < TRIALS)
        return;
    if (is_linked && l->count < LINKS_MAX)
        l->found[l->count++] = (struct load_link){x->head, y->head};
    *p = (struct link_pair){0};
}

void load_links_add(struct load_links *l, struct index_uses *u)
{
    uint64_t ids[LINK_INDEXES_MAX];

    for (size_t i = 0; i < u->count; i++) {
        ids[i] = hash_bytes(u->at[i].head.data, u->at[i].head.size, 0);
        for (size_t k = 0; k < i; k++)
            add_pair(l, ids[i] + ids[k], &u->at[k], &u->at[i]);
    }
    u->count = 0;
}
