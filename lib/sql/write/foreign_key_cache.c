/* A cache of the parents that a bulk insert has found. Each is locked, and the statement changes no
 * existing row, so it stays valid until the statement ends.
 *
 * The cache is a hash table with linear probing, whose keys are stored in place: the constraint's
 * OID and the encoded values. Longer keys are not cached. */
#include "base/hmap.h"
#include "sql/table/table_build.h"
#include "sql/write/write_internal.h"
#include "txn/bulk/load.h"

enum { KEY_SIZE = 24, SLOTS_FIRST = 256, MEMORY_SHARE = 4 };

struct parent_key {
    char bytes[KEY_SIZE]; /* padded with zeros; all zero: the slot is free */
};

struct parent_cache {
    struct arena      *arena; /* of `slots` */
    struct parent_key *slots;
    size_t             count, slot_count;
    struct buf         encoded;
};

static void allocate_slots(struct write_session *s, size_t count)
{
    struct parent_cache *p = s->parents;

    p->arena = arena_new(arena_heap(s->a), arena_account(s->a));
    p->slots = ARENA_ARRAY(p->arena, struct parent_key, count);
    p->slot_count = count;
}

void write_session_cache_parents(struct write_session *s)
{
    for (const struct write_target *t = s->targets; t != NULL; t = t->next)
        if (t->named != NULL && !write_is_unobserved(t))
            return;
    s->parents = ARENA_NEW(s->a, struct parent_cache);
    buf_init(&s->parents->encoded, arena_heap(s->a));
}

void fk_forget_parents(struct write_session *s)
{
    if (s->parents == NULL)
        return;
    arena_free(s->parents->arena);
    buf_deinit(&s->parents->encoded);
    s->parents = NULL;
}

static bool make_key(const struct write_target *child, const struct constraint_desc *k,
                     const datum *values, struct parent_key *out)
{
    struct buf *encoded = &child->session->parents->encoded;

    buf_reset(encoded);
    buf_put_u32le(encoded, k->oid);
    for (size_t i = 0; i < k->column_count; i++)
        type_value_encode(child->plan->layout->types[k->columns[i] - 1], values[i], encoded);
    if (encoded->size > KEY_SIZE)
        return false;
    *out = (struct parent_key){0};
    memcpy(out->bytes, encoded->data, encoded->size);
    return true;
}

static bool is_free(const struct parent_key *slot)
{
    return get_u32le(slot->bytes) == 0;
}

/* The key's slot, or the free slot where it belongs. */
static struct parent_key *find_slot(const struct parent_cache *p, const struct parent_key *key)
{
    size_t at = (size_t)hash_bytes(key, sizeof *key, 0) & (p->slot_count - 1);

    while (!is_free(&p->slots[at]) && memcmp(&p->slots[at], key, sizeof *key) != 0)
        at = (at + 1) & (p->slot_count - 1);
    return &p->slots[at];
}

bool fk_parent_is_known(const struct write_target *child, const struct constraint_desc *k,
                        const datum *values)
{
    const struct parent_cache *p = child->session->parents;
    struct parent_key          key;

    return p != NULL && p->count > 0 && make_key(child, k, values, &key) &&
           !is_free(find_slot(p, &key));
}

/* False: the cache has reached its share of the memory. */
static bool grow(struct write_session *s)
{
    struct parent_cache *p = s->parents, old = *p;
    size_t               count = MAX(2 * p->slot_count, (size_t)SLOTS_FIRST);

    if (count * sizeof *p->slots > table_chunk_size(s->c) / MEMORY_SHARE ||
        txn_memory_is_short(s->c->txn))
        return false;
    allocate_slots(s, count);
    for (size_t i = 0; i < old.slot_count; i++)
        if (!is_free(&old.slots[i]))
            *find_slot(p, &old.slots[i]) = old.slots[i];
    arena_free(old.arena);
    return true;
}

void fk_remember_parent(const struct write_target *child, const struct constraint_desc *k,
                        const datum *values)
{
    struct parent_cache *p = child->session->parents;
    struct parent_key    key, *slot;

    if (p == NULL || !make_key(child, k, values, &key) ||
        (p->count >= p->slot_count / 4 * 3 && !grow(child->session)))
        return;
    slot = find_slot(p, &key);
    p->count += is_free(slot);
    *slot = key;
}
