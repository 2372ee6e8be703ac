/* The erasure job. Each step is one *round*: it polls all nodes, and records in the job's phase
 * what it is waiting for. The job ends after two rounds in which all nodes were done, with the same
 * epochs. At some instant between those rounds no store had an erased version, so no store can
 * receive one again. */
#include "retention/erasure.h"

#include "base/search.h"
#include "base/sort.h"
#include "cluster/membership.h"
#include "cluster/version.h"
#include "retention/erasure_internal.h"
#include "retention/history_internal.h"
#include "kv/util/fan_out.h"
#include "kv/util/hash.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "txn/historical.h"

enum { SYSTEM_ERASURE = 0x23 }; /* <job id>: Order */

enum {
    CALL_US = 30 * 1000 * 1000,
    PAUSE_US = 250 * 1000,
    LONG_PAUSE_US = 1000 * 1000, /* while it waits for pins or absent nodes */
    RESTARTS_SHIFT = 48,
    NAMED_MAX = 8, /* reasons in the phase */
};

static slice key_of(struct arena *a, uint64_t job_id)
{
    char *key = arena_alloc(a, 2 + KEY_ORDERED_U64_SIZE_MAX);

    key[0] = KEY_SPACE_SYSTEM;
    key[1] = SYSTEM_ERASURE;
    return slice_make(key, 2 + key_put_ordered_u64(key + 2, job_id));
}

/* ---- starting ---- */

static void fill_order(Linera__Erasure__Order *m, const struct erasure_order *o, struct arena *a)
{
    m->storage_ids = ARENA_ARRAY(a, uint64_t, o->storage_count);
    memcpy(m->storage_ids, o->storage_ids, o->storage_count * sizeof *m->storage_ids);
    sort_stable(arena_heap(a), m->storage_ids, o->storage_count, sizeof *m->storage_ids,
                sort_compare_u64, NULL);
    for (size_t i = 0; i < o->storage_count; i++) {
        if (i == 0 || m->storage_ids[i] != m->storage_ids[m->n_storage_ids - 1])
            m->storage_ids[m->n_storage_ids++] = m->storage_ids[i];
    }
    m->keys = ARENA_ARRAY(a, ProtobufCBinaryData, o->key_count + 1);
    for (; m->n_keys < o->key_count; m->n_keys++)
        m->keys[m->n_keys] = pb_bytes(o->keys[m->n_keys]);
}

static void keep_own_windows(Linera__Erasure__Order *m, const struct rules *r, struct arena *a)
{
    m->kept_ids = ARENA_ARRAY(a, uint64_t, r->count);
    for (size_t i = 0; i < r->count; i++) {
        if (r->sorted[i]->has_window && r->sorted[i] != r->cluster)
            m->kept_ids[m->n_kept_ids++] = r->sorted[i]->id;
    }
}

status erasure_begin(struct env *env, struct txn *t, struct arena *a,
                     const struct erasure_order *order, uint64_t *job_id)
{
    Linera__Erasure__Order m = LINERA__ERASURE__ORDER__INIT;
    job_record            *j;

    fill_order(&m, order, a);
    if (erases_all_tables(&m))
        keep_own_windows(&m, txn_system_history(txn_system_of(t))->rules, a);
    for (size_t i = 0; i < m.n_storage_ids; i++)
        TRY_RETURN(history_truncate(t, m.storage_ids[i]));
    TRY_RETURN(
        job_new(env, txn_system_of(t), a, ERASURE_JOB_KIND, slice_cstr(order->description), &j));
    j->database_oid = order->database_oid;
    j->table_oid = order->table_oid;
    *job_id = j->id;
    TRY_RETURN(txn_overwrite(t, key_of(a, j->id), message_pack(&m.base, a)));
    return job_write(env, t, a, j);
}

status erasure_lock_retired(struct txn *t, const struct history_retired *r)
{
    struct history_retired listed = *r;
    status                 st = records_lock_retired(t, &listed, LOCK_WAIT);

    if (st != STATUS_NO_DATA)
        return st;
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent change of a dropped table");
}

/* ---- a round ---- */

struct round {
    struct erasures          *e;
    struct arena             *a;
    struct job_step          *step;
    Linera__Erasure__Question question;
    Linera__Erasure__Round    found;
    struct buf                phase;
    size_t                    reasons;
};

static void add_reason(struct round *r, bool needs_operator, const char *reason)
{
    r->step->job->is_stalled |= needs_operator;
    if (r->reasons++ < NAMED_MAX)
        buf_printf(&r->phase, "%s%s", r->phase.size > 0 ? "; " : "", reason);
}

static bool has_id(const uint64_t *sorted, size_t count, uint64_t id)
{
    size_t at;

    LOWER_BOUND(at, count, sorted[at] < id);
    return at < count && sorted[at] == id;
}

static bool is_erased(const struct round *r, uint64_t storage_id)
{
    const Linera__Erasure__Order *o = r->question.order;

    if (erases_all_tables(o))
        return !has_id(o->kept_ids, o->n_kept_ids, storage_id);
    return storage_id == HISTORY_ALL_TABLES || has_id(o->storage_ids, o->n_storage_ids, storage_id);
}

static status name_pins(struct round *r)
{
    size_t                    count;
    const struct history_pin *pins = history_list_pins(r->e->o.txns, r->a, &count);

    for (const struct history_pin *p = pins; p < pins + count; p++) {
        size_t i = 0;

        while (i < p->storage_count && !is_erased(r, p->storage_ids[i]))
            i++;
        if (i == p->storage_count || p->ts >= r->question.ts)
            continue;
        if (strncmp(p->holder, ERASURE_WEAK_PIN, strlen(ERASURE_WEAK_PIN)) == 0)
            TRY_RETURN(history_unpin(r->e->o.txns, p->holder));
        else if (!p->is_broken)
            add_reason(r, true, arena_printf(r->a, "waiting for the pin of %s", p->holder));
    }
    return STATUS_OK;
}

/* The keys of a retired storage are live until they are cleared. */
static status name_retired(struct round *r)
{
    struct history_retired *retired;
    size_t                  count;

    TRY_RETURN(history_list_retired(r->e->o.txns, r->a, &retired, &count));
    for (size_t i = 0; i < count; i++) {
        if (retired[i].ts <= r->question.ts && is_erased(r, retired[i].storage_id)) {
            add_reason(r, false, "waiting until dropped storage is cleared");
            break;
        }
    }
    return STATUS_OK;
}

struct asking {
    const struct round      *round;
    uint64_t                 node_id;
    Linera__Erasure__Answer *answer; /* NULL: no response */
};

static void ask_node(struct env *env, void *arg)
{
    struct asking    *k = arg;
    ProtobufCMessage *answer;
    status st = rpc_call(k->round->e->o.rpc, k->node_id, RPC_ERASE, &k->round->question.base,
                         env_deadline(env, CALL_US), k->round->a,
                         &linera__erasure__answer__descriptor, &answer);

    if (st_ok(st))
        k->answer = (Linera__Erasure__Answer *)answer;
    st_clear(st);
}

/* Whether the response names a node that this node does not know yet. */
static bool names_unknown_node(const struct round *r, const Linera__Erasure__Answer *m,
                               const uint64_t *asked, size_t count)
{
    const struct cluster *c = r->e->o.cluster;
    struct cluster_node   n;

    for (size_t i = 0; i < m->n_nodes; i++) {
        if (!has_id(asked, count, m->nodes[i]) && !cluster_has_left(c, m->nodes[i]) &&
            !(cluster_node(c, m->nodes[i], &n) && n.state >= NODE_LOST))
            return true;
    }
    return false;
}

static void ask_nodes(struct round *r)
{
    size_t          count;
    const uint64_t *ids = erasures_list_nodes(r->e, r->a, &count);
    struct asking  *all = ARENA_ARRAY(r->a, struct asking, count + 1);
    uint64_t       *epochs = ARENA_ARRAY(r->a, uint64_t, 2 * count + 1);
    bool            are_done = true;

    for (size_t i = 0; i < count; i++)
        all[i] = (struct asking){.round = r, .node_id = ids[i]};
    fan_out(r->e->env, "erasure", ask_node, all, count, sizeof *all);
    for (size_t i = 0; i < count; i++) {
        if (all[i].answer == NULL)
            add_reason(r, true,
                       arena_printf(r->a, "waiting for node %llu, which does not answer",
                                    (unsigned long long)ids[i]));
    }
    r->found.all_have_settled = r->reasons == 0;
    r->step->pause_us = r->reasons == 0 ? PAUSE_US : LONG_PAUSE_US;
    for (size_t i = 0; i < count; i++) {
        const Linera__Erasure__Answer *m = all[i].answer;

        are_done = are_done && m != NULL && m->is_done && !names_unknown_node(r, m, ids, count);
        if (m == NULL)
            continue;
        r->found.all_have_settled = r->found.all_have_settled && m->has_settled;
        epochs[2 * i] = ids[i];
        epochs[2 * i + 1] = m->epoch;
        if (m->step[0] != '\0')
            add_reason(r, m->is_failing,
                       arena_printf(r->a, "node %llu: %s", (unsigned long long)ids[i], m->step));
    }
    if (are_done)
        r->found.epochs = key_hash(slice_make(epochs, 2 * count * sizeof *epochs)) | 1;
}

/* Returns whether all are replaced. `moved` is as for erasure_move_bounds(). */
static bool move_bounds(struct round *r, bool *moved)
{
    size_t                count;
    const struct kv_span *spans = erasure_spans(r->question.order, r->a, &count);
    status                st = erasure_move_bounds(r->e, spans, count, moved);

    if (st_ok(st))
        return true;
    add_reason(r, true,
               arena_printf(r->a, "moving a range boundary: retrying after error %s",
                            status_sqlstate(st)));
    st_clear(st);
    return false;
}

/* The stores erase the old descriptors with the rest, so each move makes them start over, under
 * another id. Returns whether no boundary was left to move. */
static bool check_bounds(struct round *r)
{
    bool moved = false, is_complete;

    if (r->e->o.store == NULL || !gate_is_open(r->e->o.txns, GATE_ERASED_BOUNDS))
        return true;
    is_complete = move_bounds(r, &moved);
    if (moved) {
        r->found.restarts++;
        r->found.epochs = 0;
        r->found.all_have_settled = false;
    }
    r->found.bound_checks += is_complete;
    return is_complete && !moved;
}

static status run_round(struct round *r, const struct txn_stored *order, bool *is_done)
{
    job_record       *j = r->step->job;
    ProtobufCMessage *m, *before;

    TRY_RETURN(message_from_row(&linera__erasure__order__descriptor, order->value,
                                "the order of an erasure", r->a, &m));
    TRY_RETURN(message_from_row(&linera__erasure__round__descriptor, pb_slice(j->checkpoint),
                                "the checkpoint of an erasure", r->a, &before));
    j->is_stalled = false;
    r->found.bound_checks = ((Linera__Erasure__Round *)before)->bound_checks;
    r->found.restarts = ((Linera__Erasure__Round *)before)->restarts;
    r->question.job_id = j->id + ((uint64_t)r->found.restarts << RESTARTS_SHIFT);
    r->question.ts = order->ts;
    r->question.order = (Linera__Erasure__Order *)m;
    r->question.all_have_settled = ((Linera__Erasure__Round *)before)->all_have_settled;
    r->step->pause_us = LONG_PAUSE_US;
    TRY_RETURN(history_refresh(r->e->o.txns));
    TRY_RETURN(name_pins(r));
    TRY_RETURN(name_retired(r));
    if (r->reasons == 0 && (r->found.bound_checks > 0 || check_bounds(r)))
        ask_nodes(r);
    *is_done =
        r->found.epochs != 0 && r->found.epochs == ((Linera__Erasure__Round *)before)->epochs;
    /* An erased key could become a boundary until its tombstone was gone. */
    if (*is_done && r->found.bound_checks < 2)
        *is_done = check_bounds(r);
    if (r->reasons > NAMED_MAX)
        buf_printf(&r->phase, "; and %zu more", r->reasons - NAMED_MAX);
    j->phase = arena_strdup(r->a, buf_cstr(&r->phase));
    j->checkpoint = pb_bytes(message_pack(&r->found.base, r->a));
    return STATUS_OK;
}

/* A job that is cancelled has nothing to undo. */
static status step_in(struct round *r, struct txn *t)
{
    slice             key = key_of(r->a, r->step->id);
    struct txn_stored order;
    bool              is_done = true;

    TRY_RETURN(job_step_begin(r->step, t, r->a));
    TRY_RETURN(txn_lock_read(t, key, LOCK_UPDATE, LOCK_WAIT, r->a, &order));
    if (r->step->job->state == JOB_RUNNING && !order.found)
        return status_new(ST_CORRUPT, "the order of an erasure is missing");
    if (r->step->job->state == JOB_RUNNING)
        TRY_RETURN(run_round(r, &order, &is_done));
    if (is_done) {
        TRY_RETURN(txn_overwrite(t, key, SLICE_EMPTY));
        job_end(r->step->job);
    }
    TRY_RETURN(job_step_end(r->step, t, r->a));
    return txn_commit(t);
}

status erasure_step(void *erasures, struct job_step *step)
{
    struct round r = {.e = erasures,
                      .step = step,
                      .question = LINERA__ERASURE__QUESTION__INIT,
                      .found = LINERA__ERASURE__ROUND__INIT};
    struct txn  *t;
    status       st;

    if (r.e == NULL)
        return STATUS_NO_DATA;
    TRY_RETURN(txn_begin(r.e->o.txns, NULL, &t));
    r.a = arena_new(env_heap(r.e->env), NULL);
    buf_init(&r.phase, env_heap(r.e->env));
    st = step_in(&r, t);
    txn_free(t);
    buf_deinit(&r.phase);
    arena_free(r.a);
    /* The job must survive a full disk, which may be what the statement was meant to fix. */
    if (status_code(st) != ST_DISK_FULL)
        return st;
    st_clear(st);
    step->pause_us = LONG_PAUSE_US;
    return STATUS_OK;
}

/* ---- copies ---- */

status erasure_lock_window(struct txn *t)
{
    return records_lock_cluster_window(t, LOCK_SHARE, &(uint64_t){0});
}

status erasure_check_copy(struct txn_system *s, const uint64_t *storage_ids, size_t count,
                          hlc_ts ts)
{
    const struct history_node *h = txn_system_history(s);

    TRY_RETURN(history_refresh(s));
    /* A history bound stays in the rules while a pin is below it. */
    for (size_t i = 0; h != NULL && i < count; i++)
        if (rules_bound(h->rules, storage_ids[i], BOUND_END) > ts)
            return status_detail(retention_refusal(history_oldest(s, storage_ids[i])),
                                 "A table was purged while its history was being copied.");
    return STATUS_OK;
}
