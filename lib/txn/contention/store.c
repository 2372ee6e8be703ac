/* Keeps the guard levels (statistics.h) in one system key, so that they reach nodes that start
 * later and survive a restart. The node that makes a decision merges it into the stored value.
 * Running nodes get it by broadcast, so each node reads the key only when it starts. */
#include "base/heap_sparse.h"
#include "env/fiber_stop.h"
#include "env/request.h"
#include "range/keys.h"
#include "txn/txn_internal.h"

enum {
    SYSTEM_CONTENTION = 0x36,
    START_US = 1000 * 1000, /* a starting node waits this long for the levels */
    RETRY_US = 5 * 1000 * 1000,
    PENDING_SIZE_MAX = 64 << 10,
};

struct contention_store {
    struct txn_system *system;
    struct fiber      *fiber;
    struct env_cond    changed;
    struct buf         pending; /* decisions that are not stored yet */
    bool               is_loaded;
};

static slice stored_key(void)
{
    static const char key[] = {KEY_SPACE_SYSTEM, SYSTEM_CONTENTION};

    return slice_make(key, sizeof key);
}

static status MAY_YIELD load(struct contention_store *c, struct txn *t, struct arena *a)
{
    slice levels;
    bool  found;

    TRY_RETURN(txn_get(t, stored_key(), a, &levels, &found));
    if (found) {
        contention_merge(&c->system->contention, c->system->env, levels);
        workers_pass_contention(c->system, levels);
    }
    c->is_loaded = true;
    env_broadcast(c->system->env, &c->changed);
    return STATUS_OK;
}

/* Passing through the table drops outdated decisions, and bounds the size of the result. */
static void combine(struct env *env, slice stored, slice decisions, struct buf *out)
{
    struct contention *all = heap_must_alloc_sparse(env_heap(env), 1, sizeof *all);

    contention_merge(all, env, stored);
    contention_merge(all, env, decisions);
    contention_put_levels(all, out);
    heap_free(all);
}

static status MAY_YIELD save(struct contention_store *c, struct txn *t, struct arena *a)
{
    SCOPED(buf) struct buf levels = {0};
    struct txn_stored      old;
    size_t                 size;

    TRY_RETURN(txn_lock_read(t, stored_key(), LOCK_UPDATE, LOCK_WAIT, a, &old));
    size = c->pending.size;
    combine(c->system->env, old.value, buf_slice(&c->pending), &levels);
    TRY_RETURN(txn_overwrite(t, stored_key(), buf_slice(&levels)));
    TRY_RETURN(txn_commit(t));
    c->pending.size -= size;
    memmove(c->pending.data, c->pending.data + size, c->pending.size);
    return STATUS_OK;
}

static status MAY_YIELD load_or_save(struct contention_store *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->system->env), NULL);
    struct txn                 *t;
    status                      st;

    TRY_RETURN(txn_begin(c->system, NULL, &t));
    st = c->is_loaded ? save(c, t, a) : load(c, t, a);
    txn_free(t);
    return st;
}

static void store_main(struct env *env, void *arg)
{
    struct contention_store *c = arg;

    while (!env_cancelled(env)) {
        status st =
            c->is_loaded && c->pending.size == 0 ? env_wait(env, &c->changed, 0) : load_or_save(c);

        if (!st_ok(st))
            st_clear(env_sleep_us(env, RETRY_US));
        st_clear(st);
    }
}

status txn_system_keep_contention(struct txn_system *s)
{
    struct contention_store *c = heap_must_alloc(env_heap(s->env), 1, sizeof *c);

    c->system = s;
    env_cond_init(&c->changed);
    buf_init(&c->pending, env_heap(s->env));
    s->contention_store = c;
    TRY_RETURN(env_spawn_service(s->env, "contention store", store_main, c, &c->fiber));
    if (!c->is_loaded)
        st_clear(env_wait(s->env, &c->changed, env_deadline(s->env, START_US)));
    return STATUS_OK;
}

void contention_store_add(struct txn_system *s, slice update)
{
    struct contention_store *c = s->contention_store;

    if (c == NULL || c->pending.size >= PENDING_SIZE_MAX)
        return;
    contention_copy_decisions(update, &c->pending);
    if (c->pending.size > 0)
        env_broadcast(s->env, &c->changed);
}

void contention_store_stop(struct txn_system *s)
{
    struct contention_store *c = s->contention_store;

    if (c == NULL)
        return;
    fiber_stop(c->fiber);
    s->contention_store = NULL;
    env_cond_deinit(&c->changed);
    buf_deinit(&c->pending);
    heap_free(c);
}
