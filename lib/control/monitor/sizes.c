#include "control/monitor/sizes.h"

#include "base/buf.h"
#include "base/hmap.h"
#include "base/list.h"
#include "env/fiber_stop.h"
#include "kv/util/fan_out.h"
#include "range/keys.h"
#include "txn/txn.h"

enum {
    CONCURRENCY = 16,
    WAIT_US = 1000 * 1000,
    /* Restores, compactions and late commits change a size without a counted write. */
    CURRENT_US = 60 * 1000 * 1000,
    KEPT_US = 10 * CURRENT_US,
};

struct entry {
    struct sized_index index;
    uint64_t           bytes;
    uint64_t           expires_us; /* 0: the last measurement has failed */
    bool               is_pending; /* queued, or being measured */
    struct list        link;       /* in the queue */
};

struct sizes {
    struct env        *env;
    struct txn_system *txns;
    struct umap        entries; /* by OID; owned */
    struct list        queue;
    struct fiber      *fiber; /* NULL: nothing has been measured yet */
    bool               is_running;
    struct env_cond    idle;
};

struct sizes *sizes_new(struct env *env)
{
    struct sizes *s = heap_must_alloc(env_heap(env), 1, sizeof *s);

    s->env = env;
    umap_init(&s->entries, env_heap(env));
    list_init(&s->queue);
    env_cond_init(&s->idle);
    return s;
}

void sizes_stop(struct sizes *s)
{
    fiber_stop(s->fiber);
    s->fiber = NULL;
}

void sizes_free(struct sizes *s)
{
    uint64_t oid;
    void    *e;

    for (size_t at = 0; umap_next(&s->entries, &at, &oid, &e);)
        heap_free(e);
    umap_deinit(&s->entries);
    env_cond_deinit(&s->idle);
    heap_free(s);
}

/* ---- measuring ---- */

static status measure_span(const struct sizes *s, uint64_t storage_id, uint32_t key_id,
                           uint64_t *bytes)
{
    SCOPED(buf) struct buf start = {.heap = env_heap(s->env)}, end = {.heap = env_heap(s->env)};

    key_append_index(&start, storage_id, key_id);
    key_append_prefix_end(&end, buf_slice(&start));
    return txn_system_span_size(s->txns, buf_slice(&start), buf_slice(&end), bytes);
}

/* The rows include their large values. */
static void measure(const struct sizes *s, struct entry *e)
{
    enum { KEY_ID_ROWS = 1 };
    uint64_t bytes, large = 0;
    status   st = measure_span(s, e->index.storage_id, e->index.key_id, &bytes);

    if (st_ok(st) && e->index.key_id == KEY_ID_ROWS)
        st = measure_span(s, e->index.storage_id, KEY_ID_LARGE_VALUES, &large);
    if (st_ok(st))
        e->bytes = bytes + large;
    e->expires_us = st_ok(st) ? env_mono_us(s->env) + CURRENT_US : 0;
    e->is_pending = false;
    st_clear(st);
}

static void drain_queue(struct env *env, void *arg)
{
    struct sizes *s = *(struct sizes **)arg;

    while (!list_empty(&s->queue) && !env_cancelled(env)) {
        measure(s, CONTAINER_OF(list_pop_front(&s->queue), struct entry, link));
        env_yield(env);
    }
}

/* An entry that has not been requested for a long time may belong to a dropped table. */
static void evict(struct sizes *s)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    uint64_t                   *old = ARENA_ARRAY(a, uint64_t, umap_count(&s->entries) + 1);
    uint64_t                    oid, now_us = env_mono_us(s->env);
    size_t                      count = 0;
    void                       *value;

    for (size_t at = 0; umap_next(&s->entries, &at, &oid, &value);) {
        const struct entry *e = value;

        if (!e->is_pending && e->expires_us + KEPT_US < now_us)
            old[count++] = oid;
    }
    while (count > 0)
        heap_free(umap_remove(&s->entries, old[--count]));
}

static void sizes_main(struct env *env, void *arg)
{
    struct sizes *s = arg, *each[CONCURRENCY];

    fiber_set_priority(fiber_self(env), ENV_PRIORITY_SQL);
    for (size_t i = 0; i < CONCURRENCY; i++)
        each[i] = s;
    evict(s);
    while (!list_empty(&s->queue) && !env_cancelled(env))
        fan_out(env, "sizes", drain_queue, each, CONCURRENCY, sizeof *each);
    s->is_running = false;
    env_broadcast(env, &s->idle);
}

/* ---- requests ---- */

void sizes_request(struct sizes *s, const struct sized_index *x)
{
    struct entry *e = umap_get(&s->entries, x->oid);

    if (e == NULL) {
        e = heap_must_alloc(env_heap(s->env), 1, sizeof *e);
        e->bytes = SIZE_UNKNOWN;
        umap_put(&s->entries, x->oid, e);
    }
    if (e->is_pending || (e->index.storage_id == x->storage_id && e->index.key_id == x->key_id &&
                          e->index.writes == x->writes && env_mono_us(s->env) < e->expires_us))
        return;
    e->index = *x;
    e->is_pending = true;
    list_push_back(&s->queue, &e->link);
}

static status start(struct sizes *s)
{
    struct fiber *ended = s->fiber;

    TRY_RETURN(env_spawn(s->env, "sizes", sizes_main, s, &s->fiber));
    s->is_running = true;
    fiber_stop(ended);
    return STATUS_OK;
}

void sizes_await(struct sizes *s, struct txn_system *txns)
{
    s->txns = txns;
    if (!s->is_running && !list_empty(&s->queue))
        st_clear(start(s)); /* the next call tries again */
    if (s->is_running)
        st_clear(env_wait(s->env, &s->idle, env_deadline(s->env, WAIT_US)));
}

uint64_t sizes_get(const struct sizes *s, uint32_t oid)
{
    const struct entry *e = umap_get(&s->entries, oid);

    return e != NULL ? e->bytes : SIZE_UNKNOWN;
}
