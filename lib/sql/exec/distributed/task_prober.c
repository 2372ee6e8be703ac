#include "sql/exec/distributed/task_prober.h"

#include "env/store_thread.h"
#include "kv/remote_read.h"
#include "range/pb.h"
#include "range/span.h"
#include "sql/exec/distributed/task_call.h"
#include "sql/exec/distributed/repartition.h"
#include "sql/exec/distributed/lookup.h"

enum { ATTEMPTS_MAX = 3 }; /* to find the leaseholder of the first probe */

/* The probes that go to one node, or to one bucket. */
struct group {
    uint64_t       node, bucket;
    struct probe **probes;
    size_t         count, capacity, size;
};

/* One round of calls. */
struct round {
    struct task_prober        *task_prober;
    const struct probe_target *target;
    struct arena              *arena;
    struct group               groups[PROBED_NODES_MAX];
    size_t                     group_count;
};

/* Hides the error of the call. Otherwise the gateway would conclude that the task's own node is
 * down. */
static status no_matches(void)
{
    return status_new(ST_CONNECTION_FAILURE, "could not fetch join rows from another node");
}

static slice pack_keys(const struct group *s, struct arena *a)
{
    char  *keys = arena_alloc(a, s->size + s->count * VARINT_SIZE_MAX);
    size_t size = 0;

    for (size_t i = 0; i < s->count; i++) {
        slice key = s->probes[i]->key;

        size += put_varint(keys + size, key.size);
        memcpy(keys + size, key.data, key.size);
        size += key.size;
    }
    return slice_make(keys, size);
}

static void add_to_group(struct group *s, struct probe *p, struct arena *a)
{
    ARENA_GROW(a, s->probes, s->count, s->capacity);
    s->probes[s->count++] = p;
    s->size += p->key.size;
}

static status take_found(const struct group *s, slice found, struct kv *kv)
{
    for (size_t i = 0; i < s->count && found.size > 0; i++) {
        if (!found_take(&found, s->probes[i]))
            return status_new(ST_PROTOCOL_VIOLATION, "malformed join rows from another node");
        if (!s->probes[i]->is_answered)
            kv_forget_place(kv,
                            s->probes[i]->from.size > 0 ? s->probes[i]->from : s->probes[i]->key);
    }
    return STATUS_OK;
}

/* ---- grouping probes by node ---- */

static void group_by_hash(struct round *r, struct probe *list, size_t count)
{
    struct bucket_list b;

    if (!bucket_list_decode(r->target->buckets, &b))
        return;
    bucket_list_choose_copy(&b, kv_node_id(r->task_prober->kv));
    r->group_count = b.count;
    for (size_t i = 0; i < b.count; i++)
        r->groups[i] = (struct group){.node = b.places[i].node, .bucket = b.places[i].id};
    for (size_t i = 0; i < count; i++)
        add_to_group(&r->groups[bucket_of_key(list[i].key, b.count)], &list[i], r->arena);
}

/* NULL: too many nodes. */
static struct group *group_of(struct round *r, uint64_t node)
{
    size_t at = 0;

    while (at < r->group_count && r->groups[at].node != node)
        at++;
    if (at == PROBED_NODES_MAX)
        return NULL;
    if (at == r->group_count)
        r->groups[r->group_count++] = (struct group){.node = node};
    return &r->groups[at];
}

/* Finding a leaseholder may take long, so the round ends at the first key without one. */
static void group_by_lease(struct round *r, struct probe *list, size_t count)
{
    struct kv_span known = {0};
    struct group  *s = NULL;

    for (size_t i = 0; i < count; i++) {
        slice key = list[i].from.size > 0 ? list[i].from : list[i].key;

        if (list[i].is_answered)
            continue;
        if (s == NULL || slice_cmp(key, known.start) < 0 || !key_is_below(key, known.end)) {
            struct kv_place at =
                kv_locate_read(r->task_prober->kv, &r->task_prober->read, key, r->arena);

            s = at.node != 0 ? group_of(r, at.node) : NULL;
            known = (struct kv_span){key, at.end};
        }
        if (s == NULL)
            return;
        add_to_group(s, &list[i], r->arena);
    }
}

/* ---- calls ---- */

/* NULL: the array is full. */
static struct observation *observation_of(struct task_prober *k, uint64_t node)
{
    size_t at = 0;

    while (at < k->observed_count && k->observed[at].node != node)
        at++;
    if (at == PROBED_NODES_MAX)
        return NULL;
    if (at == k->observed_count)
        k->observed[k->observed_count++] = (struct observation){.node = node};
    return &k->observed[at];
}

static void fill_call(const struct round *r, const struct group *s, struct node_call *call)
{
    const struct probe_target *t = r->target;
    Distributed__Probes       *m = ARENA_NEW(r->arena, Distributed__Probes);

    distributed__probes__init(m);
    m->keys = pb_bytes(pack_keys(s, r->arena));
    m->from = pb_bytes(s->probes[0]->from);
    m->wants_one = t->wants_one;
    m->bucket = s->bucket;
    *call = (struct node_call){.node = s->node, .request = DISTRIBUTED__REQUEST__INIT};
    call->request.probes = m;
    if (t->table != NULL) {
        const struct observation *o = observation_of(r->task_prober, s->node);

        m->table = pb_bytes(t->table->bytes);
        m->by_row_key = t->by_row_key;
        m->is_raw = t->is_raw;
        request_put_read(&r->task_prober->read, &call->request);
        call->request.observed = o != NULL ? o->ts : 0;
    }
}

static status take_answer(const struct round *r, const struct group *s,
                          const struct node_call *call)
{
    struct task_prober *k = r->task_prober;
    struct observation *o;

    if (!st_ok(call->st)) {
        k->lost_bucket = s->bucket;
        if (r->target->table != NULL)
            kv_forget_place(k->kv, s->probes[0]->key);
        return no_matches();
    }
    if (s->node != kv_node_id(k->kv)) {
        k->keys_sent += s->count;
        k->bytes_moved += call->request.probes->keys.len + call->answer->found.len;
    }
    o = r->target->table != NULL ? observation_of(k, s->node) : NULL;
    if (o != NULL && o->ts == 0)
        o->ts = call->answer->observed;
    k->uncertain_ts = MAX(k->uncertain_ts, call->answer->uncertain_ts);
    return k->uncertain_ts != 0 ? no_matches()
                                : take_found(s, pb_slice(call->answer->found), k->kv);
}

static status call_groups(struct round *r)
{
    struct node_call *calls = ARENA_ARRAY(r->arena, struct node_call, r->group_count);
    size_t            count = 0;
    status            st = STATUS_OK;

    for (size_t i = 0; i < r->group_count; i++)
        if (r->groups[i].count > 0)
            r->groups[count++] = r->groups[i];
    for (size_t i = 0; i < count; i++)
        fill_call(r, &r->groups[i], &calls[i]);
    node_calls_make(r->task_prober->c->env, r->task_prober->kv, calls, count, r->arena);
    for (size_t i = 0; i < count; i++) {
        if (st_ok(st))
            st = take_answer(r, &r->groups[i], &calls[i]);
        st_clear(calls[i].st);
    }
    return st;
}

static status MAY_YIELD ask_nodes(struct task_prober *k, const struct probe_target *t,
                                  struct probe *list, size_t count, struct arena *a)
{
    struct round *r = ARENA_NEW(a, struct round);

    for (int i = 0; i < (t->table != NULL ? ATTEMPTS_MAX : 1) && !list[0].is_answered; i++) {
        *r = (struct round){.task_prober = k, .target = t, .arena = a};
        if (t->table != NULL)
            group_by_lease(r, list, count);
        else
            group_by_hash(r, list, count);
        TRY_RETURN(call_groups(r));
    }
    return list[0].is_answered ? STATUS_OK : no_matches();
}

/* One cross-thread call serves all keys, since each may need the store thread's routes. */
STORE_THREAD_CALL(status, ask_nodes, (struct task_prober *, k), (const struct probe_target *, t),
                  (struct probe *, list), (size_t, count), (struct arena *, a));

/* ---- the prober ---- */

static status read_with_transaction(struct task_prober *k, const struct probe_target *t,
                                    struct probe *list, size_t count, struct arena *a)
{
    SCOPED(buf) struct buf found = {0};
    struct group           all = {0};
    slice                  kept;

    buf_init_in(&found, a);
    for (size_t i = 0; i < count; i++)
        add_to_group(&all, &list[i], a);
    TRY_RETURN(lookups_read(k->c, &(struct lookups){t, pack_keys(&all, a), list[0].from}, &found));
    TRY_RETURN(arena_try_copy(a, buf_slice(&found), &kept));
    return take_found(&all, kept, k->kv);
}

static void note_reads(struct task_prober *k, const struct probe_target *t,
                       const struct probe *list, size_t count, struct arena *a)
{
    for (size_t i = 0; i < count; i++) {
        if (!list[i].is_answered || list[i].from.size > 0)
            continue;
        if (t->by_row_key || t->table->is_unique)
            readset_add_point(&k->reads, list[i].key);
        else
            readset_add_span(&k->reads, list[i].key, lookup_span(t, list[i].key, a).end);
    }
}

static status ask(struct prober *p, const struct probe_target *t, struct probe *list, size_t count,
                  struct arena *a)
{
    struct task_prober *k = CONTAINER_OF(p, struct task_prober, prober);

    if (t->table != NULL && k->read.ts == 0)
        return read_with_transaction(k, t, list, count, a);
    TRY_RETURN(VIA_STORE_THREAD(ask_nodes)(k, t, list, count, a));
    if (t->table != NULL && !t->is_raw && !k->read.as_of)
        note_reads(k, t, list, count, a);
    return arena_check(a);
}

void task_prober_init(struct task_prober *k, struct sql_context *c, struct kv *kv,
                      const struct kv_read *read, slice observed)
{
    struct observation each;

    *k = (struct task_prober){.prober = {ask}, .c = c, .kv = kv};
    if (read != NULL)
        k->read = *read;
    readset_init(&k->reads, env_heap(c->env));
    while (k->observed_count < PROBED_NODES_MAX && take_varint(&observed, &each.node) &&
           take_varint(&observed, &each.ts))
        k->observed[k->observed_count++] = each;
}

void task_prober_deinit(struct task_prober *k)
{
    readset_deinit(&k->reads);
}

void task_prober_report(const struct task_prober *k, struct arena *a, Distributed__Answer *out)
{
    SCOPED(buf) struct buf bytes = {.heap = arena_heap(a)};

    out->keys_sent = k->keys_sent;
    out->bytes_probed = k->bytes_moved;
    out->lost_bucket = k->lost_bucket;
    out->uncertain_ts = MAX(out->uncertain_ts, k->uncertain_ts);
    for (size_t i = 0; i < k->observed_count; i++) {
        buf_put_varint(&bytes, k->observed[i].node);
        buf_put_varint(&bytes, k->observed[i].ts);
    }
    out->others_observed = pb_bytes(arena_copy(a, buf_slice(&bytes)));
    buf_reset(&bytes);
    for (size_t i = 0; i < k->reads.count; i++) {
        const struct kv_span *s = &k->reads.spans[i];

        buf_put_sized(&bytes, s->start);
        buf_put_sized(&bytes, kv_span_is_point(s) ? SLICE_EMPTY : s->end);
    }
    out->reads = pb_bytes(arena_copy(a, buf_slice(&bytes)));
}
