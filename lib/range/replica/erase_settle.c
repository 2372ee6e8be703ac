/* The first half of an erasure: waiting until no erased version can arrive any longer.
 *
 * A version reaches a replica in a log entry, or waits in the record of a prepared or staged commit
 * until a later entry writes it. Records also contain keys of other ranges. So this covers all
 * replicas of the store, not only those of the erased spans. */
#include "base/sort.h"
#include "range/replica/erase_internal.h"
#include "range/keys.h"

enum {
    CALL_US = 1000 * 1000,
    PAUSE_US = 10 * 1000, /* between two checks; it doubles */
    PAUSE_MAX_US = 500 * 1000,
    QUESTIONS_MAX = 4096, /* in one call */
};

/* `*pause_us` begins as 0. */
static status pause_longer(struct store *s, uint64_t *pause_us)
{
    TRY_RETURN(store_check_running(s));
    *pause_us = MIN(MAX(2 * *pause_us, (uint64_t)PAUSE_US), (uint64_t)PAUSE_MAX_US);
    return env_sleep_us(s->env, *pause_us);
}

/* ---- catching up ---- */

/* Returns 0 without the lease: only a leaseholder knows that nothing more has committed. */
static uint64_t commit_of(struct replica *r)
{
    struct raft_status now;

    if (r == NULL || r->role != RAFT_LEADER || replica_is_halted(r) || !lease_holds(r))
        return 0;
    raft_status(r->raft, &now);
    return now.commit;
}

status store_answer_commits(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                            struct arena *arena, ProtobufCMessage **answer)
{
    const Kv__RangeNumbers *ids = (const Kv__RangeNumbers *)request;
    Kv__RangeNumbers       *commits = ARENA_NEW(arena, Kv__RangeNumbers);

    (void)from;
    kv__range_numbers__init(commits);
    commits->n_numbers = MIN(ids->n_numbers, (size_t)QUESTIONS_MAX);
    commits->numbers = ARENA_ARRAY(arena, uint64_t, commits->n_numbers + 1);
    for (size_t i = 0; i < commits->n_numbers; i++)
        commits->numbers[i] = commit_of(store_replica(ctx, ids->numbers[i]));
    *answer = &commits->base;
    return STATUS_OK;
}

struct question {
    uint64_t node_id, range_id;
};

struct catch_up {
    struct store    *s;
    struct umap      goals; /* range id -> the index to reach, as a number in the pointer */
    struct arena    *arena; /* for one check */
    struct question *questions;
    size_t           count, capacity;
};

static void set_goal(struct catch_up *c, uint64_t range_id, uint64_t index)
{
    if (index != 0)
        umap_put(&c->goals, range_id, (void *)(uintptr_t)index);
}

/* Returns a range whose replica is or may be behind; 0: none. Also lists the leaders to query. */
static uint64_t find_behind(struct catch_up *c)
{
    uint64_t behind = 0;

    for (size_t i = 0; i < c->s->replica_count; i++) {
        struct replica *r = c->s->by_start[i];
        uint64_t        goal, leader = replica_node_of(r, r->leader);

        if (!umap_has(&c->goals, r->range_id))
            set_goal(c, r->range_id, commit_of(r));
        goal = (uint64_t)(uintptr_t)umap_get(&c->goals, r->range_id);
        if (goal == 0 || r->applied < goal)
            behind = r->range_id;
        if (goal != 0 || leader == RPC_NODE_UNKNOWN || leader == c->s->o.node_id)
            continue;
        ARENA_GROW(c->arena, c->questions, c->count, c->capacity);
        c->questions[c->count++] = (struct question){leader, r->range_id};
    }
    return behind;
}

static status ask_node(struct catch_up *c, const struct question *questions, size_t count)
{
    Kv__RangeNumbers        ids = KV__RANGE_NUMBERS__INIT;
    ProtobufCMessage       *answer;
    const Kv__RangeNumbers *commits;

    ids.n_numbers = count;
    ids.numbers = ARENA_ARRAY(c->arena, uint64_t, count);
    for (size_t i = 0; i < count; i++)
        ids.numbers[i] = questions[i].range_id;
    TRY_RETURN(rpc_call(c->s->o.rpc, questions->node_id, RPC_RANGE_COMMITS, &ids.base,
                        env_deadline(c->s->env, CALL_US), c->arena, &kv__range_numbers__descriptor,
                        &answer));
    commits = (const Kv__RangeNumbers *)answer;
    for (size_t i = 0; i < MIN(count, commits->n_numbers); i++)
        set_goal(c, questions[i].range_id, commits->numbers[i]);
    return STATUS_OK;
}

static void ask_leaders(struct catch_up *c)
{
    sort_stable(c->s->heap, c->questions, c->count, sizeof *c->questions, sort_compare_u64, NULL);
    for (size_t first = 0, end = 0; first < c->count; first = end) {
        while (end < c->count && end - first < QUESTIONS_MAX &&
               c->questions[end].node_id == c->questions[first].node_id)
            end++;
        st_clear(ask_node(c, &c->questions[first], end - first)); /* the next check retries */
    }
}

static status catch_up(struct store *s, struct buf *step)
{
    struct catch_up c = {.s = s, .arena = arena_new(s->heap, NULL)};
    uint64_t        behind, pause_us = 0;
    status          st = STATUS_OK;

    umap_init(&c.goals, s->heap);
    while (st_ok(st) && (behind = find_behind(&c)) != 0) {
        buf_reset(step);
        buf_printf(step, "catching up with range %llu", (unsigned long long)behind);
        ask_leaders(&c);
        arena_reset(c.arena);
        c.questions = NULL;
        c.count = c.capacity = 0;
        st = pause_longer(s, &pause_us);
    }
    umap_deinit(&c.goals);
    arena_free(c.arena);
    return st;
}

/* ---- records ---- */

/* The meta keys of all ranges, except for their descriptors. */
static status list_records(struct store *s, struct arena *a, slice **keys, size_t *count)
{
    struct engine_iter_options o = {.mode = ENGINE_ITER_META};
    SCOPED(buf) struct buf     start = {0}, end = {0};
    struct engine_iter        *it;
    size_t                     capacity = 0;
    status                     st;

    buf_init(&start, s->heap);
    buf_init(&end, s->heap);
    key_append_local(&start, SLICE_EMPTY);
    key_append_local_end(&end, SLICE_EMPTY);
    o.start = buf_slice(&start);
    o.end = buf_slice(&end);
    TRY_RETURN(engine_iter_open(s->o.engine, &o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid; st = engine_iter_next(it)) {
        if (!range_desc_is_key(it->key)) {
            ARENA_GROW(a, *keys, *count, capacity);
            (*keys)[(*count)++] = arena_copy(a, it->key);
        }
        if (env_yield_due(s->env))
            env_yield(s->env);
    }
    engine_iter_close(it);
    return st;
}

static status await_records(struct store *s)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    slice                      *keys = NULL;
    size_t                      count = 0;
    uint64_t                    pause_us = 0;

    TRY_RETURN(list_records(s, a, &keys, &count));
    while (count > 0) {
        struct engine_value v;

        TRY_RETURN(engine_get_meta(s->o.engine, NULL, keys[count - 1], &v));
        if (v.found)
            TRY_RETURN(pause_longer(s, &pause_us));
        else
            count--;
        if (env_yield_due(s->env))
            env_yield(s->env);
    }
    return STATUS_OK;
}

status store_settle(struct store *s, struct buf *step)
{
    uint64_t last_id = snapshots_last_id(s), pause_us = 0;

    buf_set(step, SLICE_LIT("receiving a snapshot"));
    while (snapshots_receive_up_to(s, last_id))
        TRY_RETURN(pause_longer(s, &pause_us));
    TRY_RETURN(catch_up(s, step));
    buf_set(step, SLICE_LIT("waiting for records of commits to expire"));
    return await_records(s);
}
