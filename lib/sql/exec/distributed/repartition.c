#include "sql/exec/distributed/repartition.h"

#include "base/budget.h"
#include "base/hmap.h"
#include "kv/kv.h"
#include "range/pb.h"
#include "sql/exec/distributed/task_call.h"
#include "txn/historical.h"

enum {
    FLUSH_SIZE = 256 << 10,
    ENTRY_SIZE = 24,                    /* overhead per row in a bucket */
    REPLACEMENTS_MAX = 4 * BUCKETS_MAX, /* more cannot be due to lost nodes */
};

/* The send buffer of a bucket that is being filled. */
struct send_buffer {
    bool       is_wanted;
    struct buf rows; /* not sent yet */
    uint64_t   pending, sent;
};

struct repartition {
    struct op                 *join;
    struct kv                 *kv;
    struct distributed_report *report;
    struct bucket_list         list;
    struct bucket_list         first;   /* the original placement */
    struct buf                 encoded; /* `list` */
    struct key_maker           keys;
    struct row_shape           shape;
    struct send_buffer         buffers[BUCKETS_MAX];
    struct buf                 key, row;
    uint64_t                   size; /* of the right side, so far */
    unsigned                   replacements;
    bool                       is_refused; /* a node refused; not an error of the statement */
};

/* ---- bucket lists ---- */

bool bucket_list_decode(slice bytes, struct bucket_list *out)
{
    uint64_t are_copies;

    if (!take_varint(&bytes, &are_copies))
        return false;
    *out = (struct bucket_list){.are_copies = are_copies != 0};
    for (; bytes.size > 0 && out->count < BUCKETS_MAX; out->count++)
        if (!take_varint(&bytes, &out->places[out->count].node) ||
            !take_varint(&bytes, &out->places[out->count].id))
            return false;
    return bytes.size == 0 && out->count > 0;
}

static void encode_list(struct repartition *d)
{
    buf_reset(&d->encoded);
    buf_put_varint(&d->encoded, d->list.are_copies);
    for (size_t i = 0; i < d->list.count; i++) {
        buf_put_varint(&d->encoded, d->list.places[i].node);
        buf_put_varint(&d->encoded, d->list.places[i].id);
    }
}

void bucket_list_choose_copy(struct bucket_list *l, uint64_t node)
{
    size_t at = node % l->count;

    if (!l->are_copies)
        return;
    for (size_t i = 0; i < l->count; i++)
        at = l->places[i].node == node ? i : at;
    l->places[0] = l->places[at];
    l->count = 1;
}

size_t bucket_of_key(slice key, size_t bucket_count)
{
    return bucket_count > 1 ? hash_bytes(key.data, key.size, 0) % bucket_count : 0;
}

/* ---- filling ---- */

static void fill_call(struct repartition *d, size_t at, bool is_last, struct arena *a,
                      struct node_call *call)
{
    struct send_buffer      *f = &d->buffers[at];
    Distributed__BucketFill *m = ARENA_NEW(a, Distributed__BucketFill);

    distributed__bucket_fill__init(m);
    m->bucket = d->list.places[at].id;
    m->rows_before = f->sent;
    m->is_last = is_last;
    m->rows = ARENA_NEW(a, Distributed__Rows);
    distributed__rows__init(m->rows);
    m->rows->data = pb_bytes(buf_slice(&f->rows));
    m->rows->count = f->pending;
    *call =
        (struct node_call){.node = d->list.places[at].node, .request = DISTRIBUTED__REQUEST__INIT};
    call->request.filling = m;
    report_of_node(d->report, call->node, d->join->x->arena)->rows_received += f->pending;
}

static status flush_buffers(struct repartition *d, bool is_last)
{
    struct execution           *x = d->join->x;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->arena), NULL);
    struct node_call           *calls = ARENA_ARRAY(a, struct node_call, d->list.count);
    size_t                      count = 0;
    status                      st = STATUS_OK;

    TRY_RETURN(mem_account_check(&x->account)); /* no buffer has failed to grow */
    for (size_t i = 0; i < d->list.count; i++)
        if (d->buffers[i].is_wanted)
            fill_call(d, i, is_last, a, &calls[count++]);
    node_calls_make(x->c->env, d->kv, calls, count, a);
    for (size_t i = 0; i < d->list.count; i++) {
        d->buffers[i].sent += d->buffers[i].pending;
        d->buffers[i].pending = 0;
        buf_reset(&d->buffers[i].rows);
    }
    for (size_t i = 0; i < count; i++) {
        st_clear(st_ok(st) ? STATUS_OK : calls[i].st);
        st = st_ok(st) ? calls[i].st : st;
    }
    d->is_refused = !st_ok(st);
    return st;
}

/* Returns the number of bytes that are buffered for that bucket. */
static size_t add_row(struct repartition *d, size_t bucket)
{
    struct send_buffer *f = &d->buffers[bucket];

    if (!f->is_wanted)
        return 0;
    buf_put_sized(&f->rows, buf_slice(&d->key));
    buf_put_sized(&f->rows, buf_slice(&d->row));
    f->pending++;
    return f->rows.size;
}

/* The memory limits of the statement, its session and its role apply to its buckets too. A node's
 * memory pool is charged only for the buckets at that node. */
static bool exceeds_own_limit(const struct repartition *d)
{
    for (const struct mem_account *a = &d->join->x->account; a->parent != NULL; a = a->parent)
        if (a->limit != 0 && a->used + d->size > a->limit)
            return true;
    return false;
}

static status repartition_batch(struct repartition *d, const struct batch *b, struct arena *scratch)
{
    size_t fullest = 0;

    TRY_RETURN(key_maker_compute(&d->keys, b, scratch));
    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t row = batch_live_row(b, i), size;

        if (!key_maker_make(&d->keys, row, &d->key))
            continue;
        buf_reset(&d->row);
        row_pack(&d->shape, b->columns, row, &d->row);
        size =
            add_row(d, d->list.are_copies ? 0 : bucket_of_key(buf_slice(&d->key), d->list.count));
        for (size_t k = 1; d->list.are_copies && k < d->list.count; k++)
            (void)add_row(d, k);
        fullest = MAX(fullest, size);
        d->size += d->key.size + d->row.size + ENTRY_SIZE;
    }
    d->is_refused = d->replacements == 0 && exceeds_own_limit(d);
    if (d->is_refused)
        return STATUS_OOM;
    return fullest >= FLUSH_SIZE ? flush_buffers(d, false) : STATUS_OK;
}

/* Fill the buckets that are wanted. */
static status repartition_rows(struct repartition *d)
{
    struct execution           *x = d->join->x;
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(x->arena), &x->account);
    const struct batch         *b;
    status                      st;

    d->size = 0;
    d->is_refused = false;
    while (st_ok(st = op_next(d->join->right, &b))) {
        arena_reset(scratch);
        TRY_RETURN(repartition_batch(d, b, scratch));
    }
    if (st != STATUS_NO_DATA)
        return st;
    TRY_RETURN(flush_buffers(d, true));
    for (size_t i = 0; i < d->list.count; i++) {
        d->buffers[i].is_wanted = false;
        buf_deinit(&d->buffers[i].rows);
    }
    encode_list(d);
    return STATUS_OK;
}

static void begin_bucket(struct repartition *d, size_t at, uint64_t node)
{
    struct send_buffer *f = &d->buffers[at];

    d->list.places[at] = (struct bucket_place){node, env_rand64(d->join->x->c->env) | 1};
    buf_deinit(&f->rows);
    *f = (struct send_buffer){.is_wanted = true};
    buf_init_like(&f->rows, &d->row);
}

static void drop_bucket(const struct repartition *d, size_t at)
{
    bucket_drop_soon(d->join->x->c->env, d->kv, d->list.places[at].node, d->list.places[at].id);
}

/* ---- lifecycle ---- */

static const struct type *key_type_at(const struct plan_node *join, size_t at)
{
    return key_type_of_join(join->join.left_keys[at]->type, join->join.right_keys[at]->type);
}

bool join_may_repartition(const struct plan_node *join)
{
    for (size_t i = 0; i < join->join.key_count; i++)
        if (key_type_at(join, i) == NULL)
            return false;
    return join->join.key_count > 0;
}

static status open_keys(struct repartition *d, struct arena *a)
{
    const struct plan_node *n = d->join->node;
    struct layout_part     *parts = ARENA_ARRAY(a, struct layout_part, n->join.key_count);

    for (size_t i = 0; i < n->join.key_count; i++)
        parts[i].type = key_type_at(n, i);
    return key_maker_open(d->join->x,
                          &(struct key_recipe){.count = n->join.key_count,
                                               .values = n->join.right_keys,
                                               .parts = parts},
                          &d->keys);
}

status repartition_start(struct op *join, const struct bucket_list *to,
                         struct distributed_report *report, struct arena *a,
                         struct repartition **out)
{
    struct repartition *d = ARENA_NEW(a, struct repartition);
    status              st;

    *d = (struct repartition){.join = join,
                              .kv = txn_system_kv(txn_system_of(join->x->c->txn)),
                              .report = report,
                              .list = *to,
                              .first = *to,
                              .encoded = {.heap = arena_heap(a)}};
    *out = NULL;
    TRY_RETURN(open_keys(d, a));
    row_shape_of(join->x, join->right->node, &d->shape);
    buf_init_in(&d->key, a);
    buf_init_in(&d->row, a);
    for (size_t i = 0; i < to->count; i++)
        begin_bucket(d, i, to->places[i].node);
    st = repartition_rows(d);
    if (st_ok(st)) {
        *out = d;
        return STATUS_OK;
    }
    repartition_end(d);
    if (!d->is_refused && !is_row_error(st))
        return st;
    st_clear(st);
    return sql_check_interrupts(join->x->c);
}

void repartition_end(struct repartition *d)
{
    if (d == NULL)
        return;
    for (size_t i = 0; i < d->list.count; i++) {
        drop_bucket(d, i);
        buf_deinit(&d->buffers[i].rows);
    }
    buf_deinit(&d->encoded);
    buf_deinit(&d->key);
    buf_deinit(&d->row);
}

slice repartition_buckets(const struct repartition *d)
{
    return buf_slice(&d->encoded);
}

/* ---- lost buckets ---- */

/* The transaction reads the same rows again, because its read timestamp advances only if its reads
 * are unchanged. A rewind removes the filters of the joins above, so there may be extra rows, which
 * those joins will drop. */
static status refill(struct repartition *d, size_t at, uint64_t node)
{
    drop_bucket(d, at);
    begin_bucket(d, at, node);
    d->is_refused = false;
    TRY_RETURN(sql_check_interrupts(d->join->x->c));
    TRY_RETURN(op_rewind(d->join->right));
    return repartition_rows(d);
}

/* The node that lost the bucket is tried last. It may be down. But it may also have restarted or
 * only dropped the bucket, and then it has free memory. */
static status refill_anywhere(struct repartition *d, size_t at)
{
    status st = refill(d, at, kv_node_id(d->kv));

    for (size_t i = 1; i <= d->first.count && d->is_refused; i++) {
        uint64_t node = d->first.places[(at + i) % d->first.count].node;

        if (node == kv_node_id(d->kv))
            continue;
        st_clear(st);
        st = refill(d, at, node);
    }
    if (!d->is_refused)
        return st;
    st_clear(st); /* an RPC error may say "outcome unknown", but nothing was written */
    TRY_RETURN(sql_check_interrupts(d->join->x->c));
    return status_hint(
        budget_error(BUDGET_NODE_MEMORY, NULL,
                     "could not rebuild a lost join partition: no node has enough memory"),
        "Run the query again, or set linera.distribution to off.");
}

status repartition_rebuild(struct repartition *d, uint64_t lost_id)
{
    size_t at = 0;

    while (at < d->list.count && d->list.places[at].id != lost_id)
        at++;
    if (at == d->list.count)
        return STATUS_OK;
    if (d->list.are_copies && d->list.count > 1) {
        drop_bucket(d, at);
        d->list.places[at] = d->list.places[--d->list.count];
        encode_list(d);
        return STATUS_OK;
    }
    if (++d->replacements > REPLACEMENTS_MAX)
        return status_new(ST_CONNECTION_FAILURE, "could not keep a join partition on any node");
    return refill_anywhere(d, at);
}
