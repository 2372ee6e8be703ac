/* The cleanup of parallel commits: all parts write their versions, and then all delete their commit
 * markers.
 *
 * No client waits for this, so one fiber does it for all transactions of the node, with one
 * request per store and tick. It leaves a part time to piggyback on another Raft entry, so the
 * request usually only confirms that the part is resolved. A transaction that is not finished here
 * is left to its stores' recovery. */
#include "base/assert.h"
#include "kv/gateway/kv_parallel.h"

enum {
    MS = 1000,
    TICK_US = 150 * MS,
    SETTLE_US = 250 * MS, /* with one tick, the lag of closed timestamps */
    CALL_US = 400 * MS,
    TICKS_MAX = 20,      /* for one transaction */
    ENDINGS_MAX = 16384, /* in one request */
};

struct unfinished_part {
    slice key;
    bool  is_done; /* with the current step */
};

/* One allocation, with the keys stored after the parts. */
struct unfinished {
    struct unfinished     *next;
    uint64_t               txn_id, due_us;
    hlc_ts                 ts;
    int                    ticks;
    bool                   is_coordinator, forgets;
    size_t                 count;
    struct unfinished_part parts[];
};

/* ---- one tick ---- */

/* One tick's request to one store. */
struct finish_call {
    uint64_t                 node; /* 0: this node */
    Kv__Finish               request;
    struct unfinished_part **parts;
    size_t                   capacity, part_capacity;
};

struct tick {
    struct kv          *kv;
    struct arena       *arena;
    struct finish_call *calls;
    size_t              count, capacity;
};

static struct finish_call *call_to(struct tick *t, uint64_t node)
{
    for (size_t i = 0; i < t->count; i++) {
        if (t->calls[i].node == node && t->calls[i].request.n_endings < ENDINGS_MAX)
            return &t->calls[i];
    }
    ARENA_GROW(t->arena, t->calls, t->count, t->capacity);
    t->calls[t->count] = (struct finish_call){.node = node, .request = KV__FINISH__INIT};
    return &t->calls[t->count++];
}

/* Does not wait for a range that has no leaseholder now. */
static void add_ending(struct tick *t, const struct unfinished *u, struct unfinished_part *part)
{
    struct attempts     once = {.give_up_us = 1};
    uint64_t            node;
    status              st = attempt_next(t->kv, part->key, &once, &node);
    struct finish_call *e;
    Kv__Ending         *m;

    if (!st_ok(st)) {
        st_clear(st);
        return;
    }
    e = call_to(t, node);
    m = ARENA_NEW(t->arena, Kv__Ending);
    kv__ending__init(m);
    m->txn_id = u->txn_id;
    m->key = pb_bytes(part->key);
    m->ts = u->ts;
    m->forget = u->forgets;
    ARENA_GROW(t->arena, e->parts, e->request.n_endings, e->part_capacity);
    ARENA_GROW(t->arena, e->request.endings, e->request.n_endings, e->capacity);
    e->parts[e->request.n_endings] = part;
    e->request.endings[e->request.n_endings++] = m;
}

static status send_call(struct tick *t, struct finish_call *e, protobuf_c_boolean *done)
{
    struct ask q;

    ask_init(&q, SLICE_EMPTY, t->arena);
    q.request.of_case = KV__REQUEST__OF_FINISH;
    q.request.finish = &e->request;
    TRY_RETURN(e->node == 0 ? local_serve(t->kv->store, &q.request, t->arena, &q.answer)
                            : ask_node(t->kv, NULL, &q, e->node, CALL_US));
    if (q.answer->of_case != KV__ANSWER__OF_FINISHED ||
        q.answer->finished->n_done != e->request.n_endings)
        return ask_malformed(&q);
    memcpy(done, q.answer->finished->done, e->request.n_endings * sizeof *done);
    return STATUS_OK;
}

static void run_call(struct tick *t, struct finish_call *e)
{
    protobuf_c_boolean *done = ARENA_ARRAY(t->arena, protobuf_c_boolean, e->request.n_endings);
    status              st = send_call(t, e, done);

    for (size_t i = 0; i < e->request.n_endings; i++) {
        e->parts[i]->is_done = st_ok(st) && done[i];
        if (!e->parts[i]->is_done)
            route_forget(t->kv, e->parts[i]->key);
    }
    st_clear(st);
}

/* Advance to the next step if all parts have completed this one. Returns whether work remains. */
static bool advance(struct kv *kv, struct unfinished *u)
{
    size_t done = 0;

    for (size_t i = 0; i < u->count; i++)
        done += u->parts[i].is_done;
    if (done < u->count && !(kv_has_stage_bug(&kv->options, STAGE_BUG_EARLY_FORGET) && done > 0))
        return ++u->ticks < TICKS_MAX;
    if (u->ts == 0 || u->forgets)
        return false;
    if (!u->is_coordinator) {
        local_note_all_resolved(kv->store, u->txn_id);
        return false;
    }
    u->forgets = true;
    for (size_t i = 0; i < u->count; i++)
        u->parts[i].is_done = false;
    return true;
}

static void enqueue(struct kv *kv, struct unfinished *u)
{
    u->next = kv->unfinished;
    kv->unfinished = u;
}

static void run_tick(struct kv *kv, uint64_t now_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(kv->env), NULL);
    struct tick                 t = {.kv = kv, .arena = a};
    struct unfinished          *all = kv->unfinished;

    kv->unfinished = NULL;
    for (struct unfinished *u = all; u != NULL; u = u->next) {
        for (size_t i = 0; i < u->count && u->due_us <= now_us; i++) {
            if (!u->parts[i].is_done)
                add_ending(&t, u, &u->parts[i]);
        }
    }
    for (size_t i = 0; i < t.count; i++)
        run_call(&t, &t.calls[i]);
    for (struct unfinished *u = all, *next; u != NULL; u = next) {
        next = u->next;
        if (advance(kv, u))
            enqueue(kv, u);
        else
            heap_free(u);
    }
}

static void finisher_main(struct env *env, void *arg)
{
    struct kv *kv = arg;

    while (kv->unfinished != NULL && !kv->background.is_stopping) {
        background_pause(&kv->background, TICK_US);
        run_tick(kv, kv->background.is_stopping ? UINT64_MAX : env_mono_us(env));
    }
    for (struct unfinished *u; (u = kv->unfinished) != NULL; heap_free(u))
        kv->unfinished = u->next;
    kv->finishing = false;
    background_end(&kv->background);
}

void finish_later(struct kv *kv, uint64_t txn_id, hlc_ts ts, const struct part_keys *parts,
                  enum finish_role role)
{
    size_t             size = sizeof(struct unfinished);
    struct unfinished *u;
    char              *bytes;

    if (!kv->finishing)
        kv->finishing = background_start(&kv->background, "kv finish", finisher_main, kv);
    if (!kv->finishing)
        return;
    for (size_t i = 0; i < parts->count; i++)
        size += sizeof(struct unfinished_part) + parts->keys[i].size;
    u = heap_must_alloc(env_heap(kv->env), 1, size);
    u->txn_id = txn_id;
    u->ts = ts;
    u->due_us = role == FINISH_ANNOUNCED ? env_deadline(kv->env, SETTLE_US) : 0;
    u->is_coordinator = role != FINISH_RECOVERED;
    u->count = parts->count;
    bytes = (char *)&u->parts[u->count];
    for (size_t i = 0; i < u->count; bytes += parts->keys[i++].size) {
        memcpy(bytes, parts->keys[i].data, parts->keys[i].size);
        u->parts[i].key = slice_make(bytes, parts->keys[i].size);
    }
    enqueue(kv, u);
}
