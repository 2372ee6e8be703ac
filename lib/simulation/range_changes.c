/* Range changes under load, as operators and the cluster make them: lease transfers, replica moves,
 * splits and merges. Any of them may fail, because the initiating node may crash first. */
#include "cluster/placement/placement.h"
#include "range/keys.h"
#include "range/replica/store.h"
#include "range/system_keys.h"
#include "simulation/simulation_internal.h"

enum { SPLITS_MAX = 16, FIRST_ID = 1000000, REPLICAS_WANTED = 3, MOVES_MAX = 2, SPANS_MAX = 3 };
enum { MERGE_AFTER_US = 20 * 1000 }; /* the new lease has begun by then */
enum { UNDO_US = 1000 * 1000 };

struct change {
    struct member *m; /* its store holds the lease */
    uint64_t       range_id, other;
    bool           is_second; /* attempt to merge */
    uint64_t       add[MOVES_MAX], remove[MOVES_MAX];
};

/* Choose a range that currently has a leaseholder. */
static struct change *any_range(struct simulation *s)
{
    SCOPED(buf) struct buf position = {0};
    size_t                 first = sim_rand_below(s->sim, s->member_count);
    struct range_info      r;

    for (size_t i = 0; i < s->member_count; i++) {
        struct member *m = &s->members[(first + i) % s->member_count];
        struct change *c;

        buf_reset(&position);
        while (member_serves(m) && store_next_range(node_store(m->node), &position, &r)) {
            if (!r.leaseholder || sim_rand_below(s->sim, 2) == 0)
                continue;
            c = ARENA_NEW(s->arena, struct change);
            *c = (struct change){.m = m, .range_id = r.desc->id};
            return c;
        }
    }
    return NULL;
}

static void end(struct change *c, const char *what, status st)
{
    simulation_say(c->m->s, "%s of range %llu: %s", what, (unsigned long long)c->range_id,
                   st_ok(st) ? "done" : status_message(st));
    st_clear(st);
}

static void transfer_main(struct env *env, void *arg)
{
    struct change    *c = arg;
    struct store     *store = node_store(c->m->node);
    struct range_info r;
    uint64_t          to;

    if (!store_range(store, c->range_id, &r))
        return;
    to = r.desc->replicas[env_rand_below(env, r.desc->replica_count)].node_id;
    end(c, "transfer", store_transfer_lease(store, c->range_id, to));
}

void change_lease(struct simulation *s)
{
    struct change *c = any_range(s);

    if (c != NULL)
        simulation_spawn(sim_node_env(c->m->machine), "transfer", transfer_main, c);
}

/* Any key of the catalog or of a table; `out` stays empty if the span has none. */
static status any_key(struct env *env, struct engine *e, struct kv_span span, struct buf *out)
{
    struct engine_iter_options o = {
        .mode = ENGINE_ITER_VISIBLE, .start = span.start, .end = span.end, .ts = HLC_TS_MAX};
    struct engine_iter *it;
    uint64_t            count = 0;
    status              st;

    TRY_RETURN(engine_iter_open(e, &o, &it));
    for (st = engine_iter_first(it); st_ok(st) && it->valid; st = engine_iter_next(it)) {
        if (it->key.data[0] < KEY_SPACE_SYSTEM || env_rand_below(env, ++count) != 0)
            continue;
        buf_set(out, it->key);
    }
    engine_iter_close(it);
    return st;
}

/* Split off the keys from `key` to some later key, and a few more such spans. */
static status split_spans(struct env *env, struct change *c, struct arena *a, slice key, slice end)
{
    struct kv_span spans[SPANS_MAX] = {0};
    size_t         count = 0;

    for (size_t bounds = 0; bounds < 2 * SPANS_MAX && key.size > 0; bounds++) {
        SCOPED(buf) struct buf next = {0};

        if (bounds % 2 == 0)
            spans[count++].start = key;
        else
            spans[count - 1].end = key;
        TRY_RETURN(
            any_key(env, node_engine(c->m->node), (struct kv_span){key_next(a, key), end}, &next));
        key = arena_copy(a, buf_slice(&next));
    }
    return store_split_spans(node_store(c->m->node), c->range_id, spans, count, c->other);
}

static status split(struct env *env, struct change *c)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      key = {0};
    struct store               *store = node_store(c->m->node);
    slice                       boundary =
        system_section_span((enum system_section)env_rand_below(env, SYSTEM_SECTION_COUNT)).start;
    struct range_desc d;
    struct range_info r;
    struct span_list  all;
    struct kv_span    span;

    if (!store_range(store, c->range_id, &r))
        return STATUS_OK;
    if (slice_cmp(boundary, r.desc->start) > 0 && range_desc_has(r.desc, boundary) &&
        env_rand_below(env, 3) == 0)
        return store_split(store, c->range_id, boundary, c->other);
    d = range_desc_copy_in(a, r.desc);
    all = range_desc_spans(a, &d);
    span = all.spans[env_rand_below(env, all.count)];
    TRY_RETURN(c->m->s->changes_schemas
                   ? any_key(env, node_engine(c->m->node), span, &key)
                   : engine_span_middle(node_engine(c->m->node), span.start, span.end, &key));
    if (key.size == 0)
        return STATUS_OK;
    return env_rand_below(env, 2) == 0 ? split_spans(env, c, a, buf_slice(&key), d.end)
                                       : store_split(store, c->range_id, buf_slice(&key), c->other);
}

static void merge_soon(struct sim *sim, void *arg);

/* Every other split is merged again soon, while transactions still have the intermediate bounds
 * cached. */
static void split_main(struct env *env, void *arg)
{
    struct change *c = arg;
    status         st = split(env, c);

    c->other = c->m->id;
    if (st_ok(st) && env_rand_below(env, 2) == 0)
        sim_after_us(c->m->s->sim, MERGE_AFTER_US + env_rand_below(env, UNDO_US), merge_soon, c);
    end(c, "split", st);
}

/* A range that begins after `d`: its neighbour, or any other if no zone rules apply. */
static bool find_right(struct env *env, const struct change *c, const struct range_desc *d,
                       struct range_info *out)
{
    struct store  *store = node_store(c->m->node);
    slice          key = range_desc_first_span(d).end;
    struct kv_span span;

    while (key.size > 0 && store_span_from(store, key, &span, out)) {
        if (c->m->s->o.topology != NULL)
            return slice_eq(out->desc->start, key);
        if (slice_cmp(out->desc->start, d->start) > 0 &&
            (span.end.size == 0 || env_rand_below(env, 4) != 0))
            return true;
        key = span.end;
    }
    return false;
}

/* A merge needs both leases on one node, so the first attempt may only transfer the left lease. */
static void merge_main(struct env *env, void *arg)
{
    struct change    *c = arg;
    struct store     *store = node_store(c->m->node);
    struct range_info left, right;
    status            st;

    if (!store_range(store, c->range_id, &left) || !find_right(env, c, left.desc, &right))
        return;
    if (right.leaseholder || c->is_second) {
        end(c, "merge", store_merge(store, c->range_id, right.desc->id));
        return;
    }
    c->other = right.leader_node;
    st = store_transfer_lease(store, c->range_id, c->other);
    if (st_ok(st))
        sim_after_us(c->m->s->sim, MERGE_AFTER_US, merge_soon, c);
    end(c, "transfer", st);
}

static void merge_soon(struct sim *sim, void *arg)
{
    struct change     *c = arg;
    struct simulation *s = c->m->s;

    (void)sim;
    c->is_second = true;
    for (size_t i = 0; i < s->member_count; i++) {
        if (s->members[i].id != c->other || !member_serves(&s->members[i]))
            continue;
        c->m = &s->members[i];
        simulation_spawn(sim_node_env(c->m->machine), "merge", merge_main, c);
        return;
    }
}

void change_bounds(struct simulation *s)
{
    struct change *c = any_range(s);

    if (c == NULL)
        return;
    if (s->splits == SPLITS_MAX || (s->splits > 1 && sim_rand_below(s->sim, 2) == 0)) {
        simulation_spawn(sim_node_env(c->m->machine), "merge", merge_main, c);
        return;
    }
    c->other = FIRST_ID + s->splits++;
    simulation_spawn(sim_node_env(c->m->machine), "split", split_main, c);
}

/* Up to `max` nodes that have no replica of the range. */
static size_t nodes_without(struct simulation *s, const struct range_desc *d, uint64_t *out,
                            size_t max)
{
    size_t first = sim_rand_below(s->sim, s->member_count), count = 0;

    for (size_t i = 0; i < s->member_count && count < max; i++) {
        const struct member *m = &s->members[(first + i) % s->member_count];

        if (member_serves(m) && range_desc_on_node(d, m->id) == NULL)
            out[count++] = m->id;
    }
    return count;
}

static void move_main(struct env *env, void *arg)
{
    struct change        *c = arg;
    struct store         *store = node_store(c->m->node);
    struct replica_change change = {.add = c->add, .remove = c->remove};
    struct range_info     r;
    size_t                first, count;

    if (!store_range(store, c->range_id, &r) || r.desc->replica_count < REPLICAS_WANTED)
        return;
    count = nodes_without(c->m->s, r.desc, c->add, 1 + env_rand_below(env, MOVES_MAX));
    first = env_rand_below(env, r.desc->replica_count);
    for (size_t i = 0; i < count; i++)
        c->remove[i] = r.desc->replicas[(first + i) % r.desc->replica_count].node_id;
    change.add_count = change.remove_count = count;
    if (count > 0)
        end(c, "move",
            c->m->s->o.topology != NULL /* zone rules exist only with a topology */
                ? placement_change_replicas(node_placement(c->m->node), c->range_id, &change, NULL)
                : store_change_replicas(store, c->range_id, &change));
}

void change_replicas(struct simulation *s)
{
    struct change *c = any_range(s);

    if (c != NULL)
        simulation_spawn(sim_node_env(c->m->machine), "move", move_main, c);
}
