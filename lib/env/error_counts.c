#include "env/error_counts.h"

#include "base/utf8.h"
#include "env/env_internal.h"

enum {
    ENTRIES_MAX = 256,
    TEXT_SIZE_MAX = 300,
    SLOT_US = 10 * 1000 * 1000,
    SLOTS = ERRORS_RECENT_S * 1000 * 1000 / SLOT_US,
};

struct entry {
    struct list        link; /* least recently seen first */
    struct error_count shown;
    uint32_t           slots[SLOTS]; /* up to that of shown.last_us */
    size_t             key_size;
    char               key[]; /* the texts, each with its terminator; then the numbers */
};

struct error_counts {
    struct hmap by_key;
    struct list entries;
};

static void put_text(struct buf *key, const char *text)
{
    slice kept = slice_make(text, text != NULL ? strnlen(text, TEXT_SIZE_MAX) : 0);

    (void)utf8_is_valid(kept, &kept.size);
    buf_append_slice(key, kept);
    buf_put_u8(key, 0);
}

static void evict(struct error_counts *all)
{
    struct entry *e = CONTAINER_OF(all->entries.next, struct entry, link);

    list_remove(&e->link);
    hmap_remove(&all->by_key, slice_make(e->key, e->key_size));
    heap_free(e);
}

static struct entry *add_entry(struct env *env, const struct error_cause *x, slice key)
{
    struct entry *e = heap_must_alloc(env->heap, 1, sizeof *e + key.size);
    const char   *at = memcpy(e->key, key.data, key.size);

    if (hmap_count(&env->errors->by_key) == ENTRIES_MAX)
        evict(env->errors);
    e->key_size = key.size;
    e->shown.of = *x;
#define X(field) e->shown.of.field = at, at += strlen(at) + 1;
    ERROR_TEXTS(X)
#undef X
    list_init(&e->link);
    hmap_put(&env->errors->by_key, slice_make(e->key, key.size), e);
    return e;
}

static struct entry *entry_of(struct env *env, const struct error_cause *x)
{
    SCOPED(buf) struct buf key = {.heap = env->heap};
    struct entry          *e;

    if (env->errors == NULL) {
        env->errors = heap_must_alloc(env->heap, 1, sizeof *env->errors);
        hmap_init(&env->errors->by_key, env->heap);
        list_init(&env->errors->entries);
    }
#define X(field) put_text(&key, x->field);
    ERROR_TEXTS(X)
#undef X
    buf_put_varint(&key, x->role_oid);
    buf_put_varint(&key, x->database_oid);
    buf_put_varint(&key, x->statement);
    e = hmap_get(&env->errors->by_key, buf_slice(&key));
    return e != NULL ? e : add_entry(env, x, buf_slice(&key));
}

/* The number of slots that have begun since the entry's last error. */
static uint64_t slots_since(const struct entry *e, uint64_t now_us)
{
    uint64_t last = e->shown.last_us / SLOT_US;

    return MIN(MAX(now_us / SLOT_US, last) - last, (uint64_t)SLOTS);
}

void env_count_error(struct env *env, const struct error_cause *x)
{
    struct entry *e = entry_of(env, x);
    uint64_t      now_us = env_wall_us(env);

    for (uint64_t i = 0; i < slots_since(e, now_us); i++)
        e->slots[(now_us / SLOT_US - i) % SLOTS] = 0;
    e->slots[now_us / SLOT_US % SLOTS]++;
    e->shown.last_us = now_us;
    if (e->shown.total++ == 0)
        e->shown.first_us = now_us;
    list_remove(&e->link);
    list_push_back(&env->errors->entries, &e->link);
}

struct error_count *env_list_errors(struct env *env, struct arena *a, size_t *count)
{
    struct error_count *list;
    uint64_t            now_us;

    *count = 0;
    if (env->errors == NULL)
        return NULL;
    now_us = env_wall_us(env);
    list = ARENA_ARRAY(a, struct error_count, hmap_count(&env->errors->by_key));
    LIST_FOR_EACH (it, &env->errors->entries) {
        const struct entry *e = CONTAINER_OF(it, struct entry, link);
        struct error_count *x = &list[(*count)++];

        *x = e->shown;
        for (uint64_t i = 0; i < SLOTS - slots_since(e, now_us); i++)
            x->recent += e->slots[(e->shown.last_us / SLOT_US - i) % SLOTS];
#define X(field) x->of.field = arena_strdup(a, x->of.field);
        ERROR_TEXTS(X)
#undef X
    }
    return list;
}

void error_counts_free(struct env *env)
{
    if (env->errors == NULL)
        return;
    while (!list_empty(&env->errors->entries))
        evict(env->errors);
    hmap_deinit(&env->errors->by_key);
    heap_free(env->errors);
    env->errors = NULL;
}
