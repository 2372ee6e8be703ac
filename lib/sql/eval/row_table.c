#include "sql/eval/row_table.h"
#include "sql/types/order.h"

struct row_table {
    struct arena             *a;
    struct mem_account       *account; /* of `a` */
    const struct type *const *types;
    size_t                    key_count;
    struct row_entry        **buckets; /* each a list in order of insertion */
    struct row_entry        **tails;
    size_t                    bucket_count; /* a power of two */
    struct row_entry        **entries;
    size_t                    count, capacity;
};

struct row_table *row_table_new(struct arena *a, const struct type *const *types, size_t count)
{
    struct row_table *t = ARENA_NEW(a, struct row_table);

    t->a = a;
    t->account = arena_account(a);
    t->types = types;
    t->key_count = count;
    t->bucket_count = 64;
    t->buckets = ARENA_ARRAY(a, struct row_entry *, t->bucket_count);
    t->tails = ARENA_ARRAY(a, struct row_entry *, t->bucket_count);
    return t;
}

uint64_t row_table_hash(const struct row_table *t, const datum *values, const bool *nulls)
{
    uint64_t h = 0x9e3779b97f4a7c15u;

    for (size_t i = 0; i < t->key_count; i++) {
        uint64_t v = nulls[i] ? 1 : value_hash(t->account, t->types[i], values[i]);

        h = (h ^ v) * 0xff51afd7ed558ccdu;
        h ^= h >> 32;
    }
    return h;
}

static bool entry_equal(const struct row_table *t, const struct row_entry *e, const datum *values,
                        const bool *nulls)
{
    for (size_t i = 0; i < t->key_count; i++) {
        if (e->row.nulls[i] != nulls[i])
            return false;
        if (!nulls[i] && value_compare(t->account, t->types[i], e->row.values[i], values[i]) != 0)
            return false;
    }
    return true;
}

static struct row_entry *find_from(const struct row_table *t, struct row_entry *e, uint64_t hash,
                                   const datum *values, const bool *nulls)
{
    for (; e != NULL; e = e->next) {
        if (e->hash == hash && entry_equal(t, e, values, nulls))
            return e;
    }
    return NULL;
}

struct row_entry *row_table_find(const struct row_table *t, uint64_t hash, const datum *values,
                                 const bool *nulls)
{
    return find_from(t, t->buckets[hash & (t->bucket_count - 1)], hash, values, nulls);
}

struct row_entry *row_table_next_equal(const struct row_table *t, const struct row_entry *e,
                                       const datum *values, const bool *nulls)
{
    return find_from(t, e->next, e->hash, values, nulls);
}

static void append_entry(struct row_table *t, struct row_entry *e)
{
    size_t b = e->hash & (t->bucket_count - 1);

    e->next = NULL;
    if (t->tails[b] != NULL)
        t->tails[b]->next = e;
    else
        t->buckets[b] = e;
    t->tails[b] = e;
}

static void grow(struct row_table *t)
{
    t->bucket_count *= 4;
    t->buckets = ARENA_ARRAY(t->a, struct row_entry *, t->bucket_count);
    t->tails = ARENA_ARRAY(t->a, struct row_entry *, t->bucket_count);
    for (size_t i = 0; i < t->count; i++) {
        mem_account_step(t->account, i);
        append_entry(t, t->entries[i]);
    }
}

struct row_entry *row_table_add(struct row_table *t, uint64_t hash, struct kept_row row)
{
    struct row_entry *e = ARENA_NEW(t->a, struct row_entry);

    e->hash = hash;
    e->row = row;
    ARENA_GROW(t->a, t->entries, t->count, t->capacity);
    t->entries[t->count++] = e;
    if (t->count > t->bucket_count)
        grow(t);
    else
        append_entry(t, e);
    return e;
}

struct arena *row_table_arena(const struct row_table *t)
{
    return t->a;
}

size_t row_table_count(const struct row_table *t)
{
    return t->count;
}

struct row_entry *row_table_at(const struct row_table *t, size_t position)
{
    return t->entries[position];
}
