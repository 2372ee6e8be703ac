/* Writes one backup layer, over several job steps.
 *
 * The job's node writes the first data segment itself, which is enough for most archive segments.
 * The rest is distributed by range: a *work span* is the keys of one range, and its data segments
 * are written one after another. The catalog is written last. */
#include "backup/capture.h"

#include "cluster/ranges.h"
#include "kv/util/fan_out.h"
#include "range/keys.h"
#include "retention/windows.h"

typedef Linera__Capture__WorkSpan work_span_record;

#define STAGE(name) LINERA__CAPTURE__LAYER__STAGE__##name

enum {
    FIRST_DATA_SEGMENT_SIZE = 8 << 20,
    DATA_SEGMENT_SIZE = 256 << 20,
    TINY_DATA_SEGMENT_SIZE = 2 << 10,
    ROUND_US = 1000 * 1000, /* a step starts no data segment after this time */
    CALL_US = 120 * 1000 * 1000,
    PROBE_US = 5 * 1000 * 1000,
    SHUN_US = 60 * 1000 * 1000,
    WRITERS_PER_NODE = 2,
    WRITERS_MAX = 16,
    DATA_SEGMENT_LOAD_US = 200 * 1000, /* load per second that a running writer counts as */
    RANGES_LISTED = 256,
    WORK_SPAN_LIFETIMES_MAX = 4096,
};

static const char tables_start[] = {KEY_SPACE_TABLE}, tables_end[] = {KEY_SPACE_END};

status layer_new(struct backups *b, struct arena *a, ProtobufCBinaryData key, layer_record **out)
{
    layer_record            *l = ARENA_NEW(a, layer_record);
    struct backup_data_key  *data_key = ARENA_NEW(a, struct backup_data_key);
    struct backup_public_key owner;

    TRY_RETURN(capture_take_key(key, &owner, sizeof owner));
    *data_key = backup_data_key_new(b->env, &owner);
    linera__capture__layer__init(l);
    linera__capture__header__init(l->header = ARENA_NEW(a, header_record));
    l->header->id = capture_new_id(b);
    l->data_key = pb_bytes(slice_make(data_key, sizeof *data_key));
    l->next = pb_bytes(slice_make(tables_start, 1));
    *out = l;
    return STATUS_OK;
}

/* ---- receipts: each step moves those of the previous step out of the checkpoint ---- */

static slice receipts_key(const struct step *k, uint64_t number)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(k->a)};

    key_append_system(&key);
    buf_put_u8(&key, SYSTEM_RECEIPTS);
    buf_put_ordered_u64(&key, k->s->id);
    buf_put_ordered_u64(&key, number);
    return arena_copy(k->a, buf_slice(&key));
}

static status file_receipts(struct step *k)
{
    layer_record             *l = k->c->layer;
    Linera__Capture__Receipts m = LINERA__CAPTURE__RECEIPTS__INIT;

    if (l->n_receipts == 0)
        return STATUS_OK;
    m.receipts = l->receipts;
    m.n_receipts = l->n_receipts;
    TRY_RETURN(txn_overwrite(k->t, receipts_key(k, l->receipt_rows), message_pack(&m.base, k->a)));
    l->receipt_rows++;
    l->n_receipts = 0;
    return STATUS_OK;
}

struct receipts {
    struct arena *a;
    slice        *all;
    size_t        count, capacity, rows;
};

static void add_receipts(struct receipts *r, const ProtobufCBinaryData *more, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        ARENA_GROW(r->a, r->all, r->count, r->capacity);
        r->all[r->count++] = pb_slice(more[i]);
    }
}

static status take_receipts(void *receipts, slice key, slice value)
{
    struct receipts  *r = receipts;
    ProtobufCMessage *m;

    (void)key;
    TRY_RETURN(message_from_row(&linera__capture__receipts__descriptor, value,
                                "a receipt of a backup", r->a, &m));
    add_receipts(r, ((Linera__Capture__Receipts *)m)->receipts,
                 ((Linera__Capture__Receipts *)m)->n_receipts);
    r->rows++;
    return STATUS_OK;
}

static status read_receipts(struct step *k, struct receipts *r)
{
    const layer_record *l = k->c->layer;

    txn_step(k->t);
    if (l->receipt_rows > 0)
        TRY_RETURN(capture_scan(
            k->t, (struct kv_span){receipts_key(k, 0), receipts_key(k, l->receipt_rows)},
            take_receipts, r));
    if (r->rows != l->receipt_rows)
        return status_new(ST_CORRUPT, "job %llu has %zu rows of receipts, expected %llu",
                          (unsigned long long)k->s->id, r->rows,
                          (unsigned long long)l->receipt_rows);
    add_receipts(r, l->receipts, l->n_receipts);
    return STATUS_OK;
}

/* ---- data segments ---- */

/* The data segments of one step. */
struct round {
    struct step        *k;
    layer_record       *l;
    const struct plan  *plan;
    size_t              receipt_capacity, work_span_capacity;
    struct range_state *ranges; /* from l->next on */
    size_t              range_count;
    uint64_t            until_us;
    struct worker      *workers;
    size_t              worker_count;
    status              error; /* the first */
};

struct worker {
    struct round *round;
    uint64_t      node; /* that writes its data segment; 0: it is idle */
};

static data_segment_order order_of(const struct step *k, slice start, slice end, uint64_t size_max)
{
    const struct plan *p = &k->run->plan;
    data_segment_order o;
    size_t             first = lifetimes_find(p->lifetimes, p->count, start);
    size_t             behind = lifetimes_find(p->lifetimes, p->count, end);

    linera__capture__order__init(&o);
    behind += behind < p->count && slice_cmp(pb_slice(p->lifetimes[behind]->start), end) < 0;
    o.url = k->c->url;
    o.marker = k->c->marker;
    o.header = k->c->layer->header;
    o.data_key = k->c->layer->data_key;
    o.start = pb_bytes(start);
    o.end = pb_bytes(end);
    o.n_lifetimes = slice_cmp(start, end) < 0 ? behind - first : 0;
    o.lifetimes = o.n_lifetimes > 0 ? p->lifetimes + first : NULL;
    o.size_max = k->b->tiny_chunks ? TINY_DATA_SEGMENT_SIZE : size_max;
    return o;
}

static void add_data_segment(struct round *r, const data_segment_result *data_segment)
{
    layer_record *l = r->l;

    l->size += data_segment->size;
    l->lost_histories += data_segment->lost_histories;
    if (data_segment->receipt.len == 0)
        return;
    ARENA_GROW(r->k->a, l->receipts, l->n_receipts, r->receipt_capacity);
    l->receipts[l->n_receipts++] = data_segment->receipt;
}

static status add_catalog(void *step, struct data_segment_writer *w, bool *has_added)
{
    struct step *k = step;

    return capture_add_catalog(k->b, k->c->url, k->c->layer->header, &k->run->plan, w, has_added);
}

/* Write the tables from l->next on, and also the catalog if they all fit into the data segment. */
static status write_own_data_segment(struct round *r)
{
    struct step       *k = r->k;
    slice              end = slice_make(tables_end, 1);
    data_segment_order o =
        order_of(k, r->l->next.len > 0 ? pb_slice(r->l->next) : end, end, FIRST_DATA_SEGMENT_SIZE);
    data_segment_result *data_segment;

    ASSERT(r->plan->layer_id == r->l->header->id);
    TRY_RETURN(data_segment_write(k->b, k->run->store, &o, k->run->feed, add_catalog, k, k->a,
                                  &data_segment));
    add_data_segment(r, data_segment);
    r->l->next = data_segment->resume;
    r->l->stage = data_segment->resume.len > 0 ? STAGE(RANGES) : STAGE(MANIFEST);
    return STATUS_OK;
}

/* ---- work spans ---- */

static void put_back(struct round *r, work_span_record *work_span)
{
    ARENA_GROW(r->k->a, r->l->work_spans, r->l->n_work_spans, r->work_span_capacity);
    r->l->work_spans[r->l->n_work_spans++] = work_span;
}

/* Ranges are only hints. This node writes the keys that the list does not cover. */
static void fit_to_range(const struct round *r, work_span_record *work_span)
{
    for (const struct range_state *s = r->ranges; s < r->ranges + r->range_count; s++) {
        const struct range_desc *d = &s->desc;
        bool  has_it = key_is_within(pb_slice(work_span->start), s->span.start, s->span.end);
        slice bound = has_it ? s->span.end : s->span.start;

        if (!key_is_below(pb_slice(work_span->start), s->span.end))
            continue;
        if (span_ends_before(bound, pb_slice(work_span->end)))
            work_span->end = pb_bytes(bound);
        work_span->nodes = ARENA_ARRAY(r->k->a, uint64_t, REPLICAS_MAX);
        for (size_t i = 0; has_it && i < d->replica_count; i++)
            if (d->replicas[i].type != REPLICA_LEARNER)
                work_span->nodes[work_span->n_nodes++] = d->replicas[i].node_id;
        return;
    }
}

/* Advance l->next to the first key that may have something to write. Returns the position of its
 * lifetime, or the number of lifetimes. */
static size_t skip_to_work(struct round *r)
{
    const struct plan    *p = r->plan;
    const struct kv_feed *feed = r->k->run->feed;
    slice                 next = pb_slice(r->l->next);
    size_t at = next.size > 0 ? lifetimes_find(p->lifetimes, p->count, next) : p->count;

    for (; at < p->count; at++) {
        const span_lifetime *l = p->lifetimes[at];
        struct kv_span       rest = {key_max(next, pb_slice(l->start)), pb_slice(l->end)};

        if (feed == NULL || l->image_ts != 0 || kv_feed_find_changed(feed, rest, &rest)) {
            r->l->next = pb_bytes(arena_copy(r->k->a, rest.start));
            return at;
        }
    }
    r->l->next.len = 0;
    return at;
}

/* NULL: none is left for this step. */
static work_span_record *take_work_span(struct round *r)
{
    const struct plan *p = r->plan;
    layer_record      *l = r->l;
    size_t             at = skip_to_work(r);
    work_span_record  *work_span;

    if (l->n_work_spans > 0)
        return l->work_spans[--l->n_work_spans];
    if (at == p->count || (r->range_count == RANGES_LISTED &&
                           !key_is_below(pb_slice(l->next), r->ranges[RANGES_LISTED - 1].span.end)))
        return NULL;
    linera__capture__work_span__init(work_span = ARENA_NEW(r->k->a, work_span_record));
    work_span->start = l->next;
    work_span->end = p->lifetimes[MIN(at + WORK_SPAN_LIFETIMES_MAX, p->count) - 1]->end;
    fit_to_range(r, work_span);
    l->next = work_span->end;
    return work_span;
}

/* Choose the least loaded replica. Its long-term load includes little of the backup's own work. */
static uint64_t choose_node(const struct round *r, const work_span_record *work_span)
{
    const struct cluster *c = r->k->b->cluster;
    uint64_t              best = cluster_self(c), best_load_us = UINT64_MAX;

    for (size_t i = 0; i < work_span->n_nodes; i++) {
        struct cluster_node n;
        uint64_t            load_us;

        if (!cluster_node(c, work_span->nodes[i], &n) || !n.live || n.state != NODE_ACTIVE ||
            umap_has(&r->k->run->failed_nodes, n.id))
            continue;
        load_us = n.load.lasting_cpu_us;
        for (size_t w = 0; w < r->worker_count; w++)
            load_us += r->workers[w].node == n.id ? DATA_SEGMENT_LOAD_US : 0;
        if (load_us < best_load_us) {
            best = n.id;
            best_load_us = load_us;
        }
    }
    return best;
}

static status ask_node(struct step *k, uint64_t node, const data_segment_order *o,
                       uint64_t timeout_us, data_segment_result **out)
{
    ProtobufCMessage *answer;

    TRY_RETURN(rpc_call(k->b->rpc, node, RPC_BACKUP, &o->base, env_deadline(k->b->env, timeout_us),
                        k->a, &linera__capture__data_segment__descriptor, &answer));
    *out = (data_segment_result *)answer;
    return STATUS_OK;
}

/* Another node may lack the directory, the prefix or the credentials, so only an error of this node
 * counts. */
static status write_data_segment(struct worker *w, const work_span_record *work_span,
                                 data_segment_result **out)
{
    struct step       *k = w->round->k;
    data_segment_order o =
        order_of(k, pb_slice(work_span->start), pb_slice(work_span->end), DATA_SEGMENT_SIZE);
    uint64_t self = cluster_self(k->b->cluster);

    ASSERT(w->node == 0);
    w->node = choose_node(w->round, work_span);
    if (w->node != self) {
        status st = ask_node(k, w->node, &o, CALL_US, out);

        if (st_ok(st) || env_cancelled(k->b->env))
            return st;
        log_info(env_log(k->b->env), "another node could not write a data segment of a backup",
                 kv_u64("job", k->s->id), kv_u64("node", w->node), kv_status(st));
        st_clear(st);
        umap_put(&k->run->failed_nodes, w->node, k->run);
        k->run->failed_until_us = env_deadline(k->b->env, SHUN_US);
        w->node = self;
    }
    return data_segment_write(k->b, k->run->store, &o, k->run->feed, NULL, NULL, k->a, out);
}

static void work(struct env *env, void *worker)
{
    struct worker    *w = worker;
    struct round     *r = w->round;
    work_span_record *work_span;

    while (st_ok(r->error) && (work_span = take_work_span(r)) != NULL) {
        data_segment_result *data_segment;
        status               st = write_data_segment(w, work_span, &data_segment);

        w->node = 0;
        if (st_ok(st)) {
            add_data_segment(r, data_segment);
            work_span->start = data_segment->resume;
        } else if (st_ok(r->error)) {
            r->error = st;
        } else {
            st_clear(st);
        }
        if (work_span->start.len > 0)
            put_back(r, work_span);
        if (r->k->b->tiny_chunks || env_mono_us(env) >= r->until_us)
            break;
    }
}

static status write_work_spans(struct round *r)
{
    struct backups *b = r->k->b;
    struct run     *run = r->k->run;
    size_t          nodes = cluster_node_count(b->cluster);

    ASSERT(r->plan->layer_id == r->l->header->id);
    ASSERT(r->l->stage == STAGE(RANGES));
    if (env_mono_us(b->env) >= run->failed_until_us)
        umap_reset(&run->failed_nodes);
    if (r->l->next.len > 0)
        TRY_RETURN(ranges_list(b->ranges, r->k->a, pb_slice(r->l->next), slice_make(tables_end, 1),
                               RANGES_LISTED, &r->ranges, &r->range_count));
    nodes -= MIN(umap_count(&run->failed_nodes), nodes - 1);
    r->work_span_capacity = r->l->n_work_spans;
    r->until_us = env_deadline(b->env, ROUND_US);
    r->worker_count = MIN(nodes * WRITERS_PER_NODE, (size_t)WRITERS_MAX);
    r->workers = ARENA_ARRAY(r->k->a, struct worker, r->worker_count);
    for (size_t i = 0; i < r->worker_count; i++)
        r->workers[i].round = r;
    fan_out(b->env, "backup", work, r->workers, r->worker_count, sizeof *r->workers);
    if (r->l->n_work_spans == 0 && r->l->next.len == 0)
        r->l->stage = STAGE(CATALOG);
    return r->error;
}

/* A new feed reports all keys as changed, so a job that moves to another node loses nothing. */
static void poll_feed(struct step *k, const header_record *h)
{
    struct run *run = k->run;

    if (run->feed == NULL || kv_feed_resolved(run->feed) > h->from) {
        SCOPED(buf) struct buf end = {.heap = arena_heap(k->a)};

        key_append_table(&end, HISTORY_UNKEPT_FROM);
        kv_feed_close(run->feed);
        run->feed = kv_feed_open(txn_system_kv(k->b->txns),
                                 &(struct kv_span){slice_make(tables_start, 1), buf_slice(&end)}, 1,
                                 h->from);
    }
    kv_feed_advance(run->feed, h->from);
    kv_feed_poll(run->feed, h->to);
}

status layer_advance(struct step *k)
{
    struct round r = {.k = k, .l = k->c->layer, .plan = &k->run->plan};

    ASSERT(k->run->store != NULL);
    ASSERT(!layer_has_all_data(r.l));
    if (precedes_recovery(k->b, r.l->header->from))
        return status_new(ST_INVALID_PARAMETER_VALUE, "nodes were declared lost since then");
    TRY_RETURN(plan_make(k->b, r.l->header, &k->run->plan));
    TRY_RETURN(plan_check_layer(k->b, k->c));
    TRY_RETURN(file_receipts(k));
    if (r.l->header->kind == LAYER_ARCHIVE)
        poll_feed(k, r.l->header);
    return r.l->stage == STAGE(RANGES) ? write_work_spans(&r) : write_own_data_segment(&r);
}

bool layer_has_excluded_nodes(struct step *k)
{
    data_segment_order  o = order_of(k, SLICE_EMPTY, SLICE_EMPTY, DATA_SEGMENT_SIZE);
    struct cluster_node n;
    bool                found = false;

    if (!objstore_is_directory(k->run->store))
        return false;
    for (uint64_t id = 0; !found && cluster_next_node(k->b->cluster, id, &n); id = n.id) {
        data_segment_result *data_segment;
        status               st;

        if (!n.live || n.id == cluster_self(k->b->cluster))
            continue;
        st = ask_node(k, n.id, &o, PROBE_US, &data_segment);
        found =
            status_code(st) == ST_UNDEFINED_FILE || status_code(st) == ST_INSUFFICIENT_PRIVILEGE;
        st_clear(st);
    }
    return found;
}

/* ---- finishing ---- */

status layer_complete(struct step *k, slice extras)
{
    header_record         *h = k->c->layer->header;
    struct layer_header    header = header_of(k->b, h);
    struct receipts        r = {.a = k->a};
    struct backup_data_key key;

    ASSERT(k->run->store != NULL);
    ASSERT(layer_has_all_data(k->c->layer)); /* a retry must write the same manifest */
    TRY_RETURN(capture_take_key(k->c->layer->data_key, &key, sizeof key));
    TRY_RETURN(read_receipts(k, &r));
    TRY_RETURN(layer_finish(k->b->env, k->run->store, &header, &key, r.all, r.count, extras));
    h->key_id = header.key_id;
    h->file_count = header.file_count;
    h->stored_size = header.stored_size;
    h->raw_size = header.raw_size;
    return STATUS_OK;
}

status layer_forget(struct step *k)
{
    for (uint64_t i = 0; i < k->c->layer->receipt_rows; i++)
        TRY_RETURN(txn_overwrite(k->t, receipts_key(k, i), SLICE_EMPTY));
    k->c->layer = NULL;
    return STATUS_OK;
}

status layer_abort(struct step *k, bool has_location)
{
    status st = has_location ? layer_abandon(k->run->store, k->c->layer->header->id) : STATUS_OK;

    if (status_code(st) == ST_CANCELLED)
        return st;
    if (!has_location || !st_ok(st))
        log_warn(env_log(k->b->env), "could not mark the files of an unfinished backup as garbage",
                 kv_u64("job", k->s->id), kv_str("url", k->c->url));
    st_clear(st);
    return layer_forget(k);
}
