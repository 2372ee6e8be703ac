/* Writes one data segment: the span lifetimes of a work order, in key order, until the data segment
 * reaches its size or time limit. */
#include "backup/capture.h"

#include "base/planted.h"
#include "cluster/settings.h"
#include "env/store_thread.h"
#include "txn/versions.h"

enum {
    DATA_SEGMENT_US = 2 * 1000 * 1000, /* a job cannot be paused or cancelled during this time */
    LOOK_SIZE = 256 << 10,             /* between two checks of the clock */
    STRAYS_MAX = 2048,                 /* skipped versions after which a new scan is cheaper */
};

struct data_segment_state {
    struct backups             *b; /* of the thread that reads */
    struct objstore            *store;
    data_segment_tail_fn       *tail;
    void                       *tail_arg;
    const data_segment_order   *o;
    const header_record        *h;
    const struct kv_feed       *feed; /* NULL: any key may have changed */
    struct data_segment_writer *w;
    data_segment_result        *result;
    struct arena               *result_arena; /* of the store thread */
    uint64_t                    until_us, size;
    uint64_t                    unpaid_size; /* read since the last check */
    bool                        is_full, has_sections;
    struct txn                 *reader;
    hlc_ts                      reader_ts;
    /* All keys below `from` are done, and so are the lifetimes before `at`. */
    struct buf                  from;
    size_t                      at;
    /* For changes: whether lifetime `at` has an open section, and its last version. */
    bool                        is_open;
    struct buf                  last_key;
    hlc_ts                      last_ts;
    size_t                      strays;
};

status capture_take_key(ProtobufCBinaryData bytes, void *key, size_t size)
{
    if (bytes.len != size)
        return status_new(ST_CORRUPT, "the key of a backup has %zu bytes, expected %zu", bytes.len,
                          size);
    memcpy(key, bytes.data, size);
    return STATUS_OK;
}

static status use_reader(struct data_segment_state *p, hlc_ts ts)
{
    if (p->reader != NULL && p->reader_ts == ts)
        return STATUS_OK;
    txn_free(p->reader);
    p->reader = NULL;
    p->reader_ts = ts;
    return capture_read_at(p->b, ts, &p->reader);
}

/* The keys of the lifetime that are still to be written. */
static struct kv_span rest_of(const struct data_segment_state *p, const span_lifetime *l)
{
    slice start = pb_slice(l->start), end = pb_slice(l->end), from = buf_slice(&p->from);

    return (struct kv_span){slice_cmp(start, from) > 0 ? start : from,
                            slice_cmp(end, pb_slice(p->o->end)) < 0 ? end : pb_slice(p->o->end)};
}

static hlc_ts last_ts_of(const struct data_segment_state *p, const span_lifetime *l)
{
    return l->last_ts != 0 ? l->last_ts : p->h->to;
}

static status begin_section(struct data_segment_state *p, struct kv_span span, hlc_ts from,
                            hlc_ts to)
{
    p->has_sections = true;
    return data_segment_begin_section(
        p->w, &(struct layer_section){span.start, span.end, from, to, from == to});
}

/* ---- rate limiting ---- */

/* All backups of a node share the rate limit. The archive is exempt, because it must keep up. */
static status pay(struct backups *b, uint64_t size)
{
    struct capture *c = b->capture;
    uint64_t        rate = cluster_setting_number(b->cluster, BACKUP_RATE_SETTING) << 20;
    uint64_t        now_us = env_mono_us(b->env);

    if (rate == 0)
        return STATUS_OK;
    /* The time between two checks counts, but a long pause earns no credit. */
    c->rate_due_us = MAX(c->rate_due_us, now_us - MIN(now_us, CAPTURE_SECOND_US / 10)) +
                     size * CAPTURE_SECOND_US / rate;
    return c->rate_due_us > now_us ? env_sleep_us(b->env, c->rate_due_us - now_us) : STATUS_OK;
}

STORE_THREAD_CALL(status, pay, (struct backups *, b), (uint64_t, size));

static status look(struct data_segment_state *p)
{
    struct env *env = p->b->env;

    if (p->h->kind != LAYER_ARCHIVE && p->unpaid_size > 0)
        TRY_RETURN(VIA_STORE_THREAD(pay)(p->b->root, p->unpaid_size));
    p->unpaid_size = 0;
    if (env_yield_due(env))
        env_yield(env);
    p->is_full = p->is_full || env_mono_us(env) >= p->until_us;
    return env_cancelled(env) ? status_new(ST_CANCELLED, "the data segment was cancelled")
                              : STATUS_OK;
}

/* Skipped versions count too: a hot row may have millions. */
static status note_read(struct data_segment_state *p, slice key, slice value)
{
    p->unpaid_size += key.size + value.size;
    return p->unpaid_size >= LOOK_SIZE ? look(p) : STATUS_OK;
}

static status add(struct data_segment_state *p, slice key, hlc_ts ts, bool is_tombstone,
                  slice value)
{
    TRY_RETURN(data_segment_add(p->w, key, ts, is_tombstone, value));
    p->size += key.size + value.size;
    p->is_full = p->is_full || p->size >= p->o->size_max;
    return note_read(p, key, value);
}

/* ---- a lifetime with an image ---- */

struct image {
    struct data_segment_state *p;
    struct buf                 cut; /* empty: the image covers its whole span */
};

static status take_pair(void *image, slice key, slice value)
{
    struct image *m = image;

    if (!m->p->is_full)
        return add(m->p, key, 0, false, value);
    buf_set(&m->cut, key);
    return STATUS_NO_DATA;
}

static status take_later_version(void *data_segment, const struct kv_version *v)
{
    return v->is_base ? STATUS_OK : add(data_segment, v->key, v->ts, v->is_tombstone, v->value);
}

/* Write the image at `ts`, and the later changes of the same keys. The data segment is not full. */
static status write_image(struct data_segment_state *p, const span_lifetime *l, hlc_ts ts)
{
    struct kv_span span = rest_of(p, l);
    struct image   m = {p, {.heap = env_heap(p->b->env)}};
    status         st;

    TRY(st, use_reader(p, ts), done);
    TRY(st, begin_section(p, span, ts, ts), done);
    TRY(st, capture_scan(p->reader, span, take_pair, &m), done);
    if (m.cut.size > 0) {
        span.end = buf_slice(&m.cut);
        data_segment_cut_section(p->w, span.end);
    }
    if (last_ts_of(p, l) > ts) {
        TRY(st, begin_section(p, span, ts, last_ts_of(p, l)), done);
        TRY(st, txn_scan_versions(p->reader, &span, 1, last_ts_of(p, l), take_later_version, p),
            done);
    }
    buf_set(&p->from, span.end);
    p->at += m.cut.size == 0;
done:
    buf_deinit(&m.cut);
    return st;
}

/* ---- lifetimes with changes only ----
 *
 * One scan serves many lifetimes, so that idle tables cost nothing. */

static void pass_lifetime(struct data_segment_state *p)
{
    p->at++;
    p->is_open = false;
}

/* End the open section after its last key. */
static void cut_changes(struct data_segment_state *p)
{
    ASSERT(p->is_open);
    buf_set(&p->from, buf_slice(&p->last_key));
    buf_put_u8(&p->from, 0);
    if (slice_cmp(buf_slice(&p->from), rest_of(p, p->o->lifetimes[p->at]).end) < 0) {
        data_segment_cut_section(p->w, buf_slice(&p->from));
        p->is_open = false;
    } else {
        pass_lifetime(p);
    }
}

/* NO_DATA ends the scan; the current position records where to resume. */
static status take_change(void *data_segment, const struct kv_version *v)
{
    struct data_segment_state *p = data_segment;
    bool                       is_same = p->is_open && slice_eq(v->key, buf_slice(&p->last_key));
    const span_lifetime       *l;

    if (v->is_base || (is_same && (p->h->kind != LAYER_ARCHIVE || v->ts >= p->last_ts)))
        return note_read(p, v->key, v->value);
    if (p->is_full && p->is_open && !is_same) {
        cut_changes(p);
        return STATUS_NO_DATA;
    }
    while (slice_cmp(v->key, pb_slice(p->o->lifetimes[p->at]->end)) >= 0)
        pass_lifetime(p);
    l = p->o->lifetimes[p->at];
    if (!p->is_open && slice_cmp(v->key, pb_slice(l->start)) < 0)
        return ++p->strays < STRAYS_MAX ? STATUS_OK : STATUS_NO_DATA;
    p->strays = 0;
    if (v->ts > last_ts_of(p, l))
        return STATUS_OK;
    if (!p->is_open)
        TRY_RETURN(begin_section(p, rest_of(p, l), p->h->from, last_ts_of(p, l)));
    p->is_open = true;
    buf_set(&p->last_key, v->key);
    p->last_ts = v->ts;
    return add(p, v->key, v->ts, v->is_tombstone, v->value);
}

static status scan_changed_keys(struct data_segment_state *p, struct kv_span rest)
{
    for (struct kv_span span = rest; key_is_below(rest.start, rest.end); rest.start = span.end) {
        if (p->feed != NULL && !kv_feed_find_changed(p->feed, rest, &span))
            break;
        TRY_RETURN(txn_scan_versions(p->reader, &span, 1, p->h->to, take_change, p));
    }
    return STATUS_OK;
}

/* Scan the lifetimes from `at` up to `behind`. It can be called again after an error. */
static status scan_changes(struct data_segment_state *p, size_t behind)
{
    SCOPED(buf) struct buf start = {.heap = env_heap(p->b->env)};
    struct kv_span         span = {.end = rest_of(p, p->o->lifetimes[behind - 1]).end};
    hlc_ts                 from = p->h->from;
    status                 st;

    ASSERT(p->at < behind);
    ASSERT(behind <= p->o->n_lifetimes);
    if (PLANTED((p->b->bugs & BACKUP_BUG_LOST_INCREMENT) != 0))
        from += (p->h->to - from) / 2;
    buf_set(&start,
            p->is_open ? buf_slice(&p->last_key) : rest_of(p, p->o->lifetimes[p->at]).start);
    span.start = buf_slice(&start);
    p->strays = 0;
    TRY_RETURN(use_reader(p, from));
    st = scan_changed_keys(p, span);
    while (st_ok(st) && p->at < behind)
        pass_lifetime(p);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* A lifetime that ended before the layer's first timestamp needs nothing. Its storage may be
 * cleared. */
static bool is_empty(const struct data_segment_state *p, const span_lifetime *l)
{
    return l->image_ts == 0 && last_ts_of(p, l) <= p->h->from;
}

/* An incremental backup needs only the state at its end. */
static status replace_changes(struct data_segment_state *p)
{
    size_t at = p->at;

    ASSERT(p->h->kind != LAYER_ARCHIVE); /* an archive has every version, or a gap */
    p->result->lost_histories++;
    if (p->is_open)
        cut_changes(p);
    return p->at == at && !p->is_full ? write_image(p, p->o->lifetimes[at], p->h->to) : STATUS_OK;
}

/* A store refuses a scan if any of its keys has lost history, so narrow the scan down to one
 * lifetime. */
static status write_changes(struct data_segment_state *p, size_t *width)
{
    size_t first = p->at, behind = first;
    status st;

    while (behind < p->o->n_lifetimes && behind - first < *width &&
           p->o->lifetimes[behind]->image_ts == 0 && !is_empty(p, p->o->lifetimes[behind]))
        behind++;
    st = scan_changes(p, behind);
    if (!is_lost_history(st)) {
        *width = 2 * MIN(*width, p->o->n_lifetimes);
        return st;
    }
    if (behind - first == 1 && p->h->kind == LAYER_ARCHIVE)
        return st;
    st_clear(st);
    *width = MAX((behind - first) / 2, (size_t)1);
    return behind - first == 1 ? replace_changes(p) : STATUS_OK;
}

/* ---- the data segment ---- */

static status write_lifetimes(struct data_segment_state *p)
{
    size_t width = p->o->n_lifetimes;

    /* An open section may lack older versions of its last key. */
    while (p->at < p->o->n_lifetimes && (!p->is_full || p->is_open)) {
        const span_lifetime *l = p->o->lifetimes[p->at];
        size_t               at = p->at;

        if (is_empty(p, l))
            pass_lifetime(p);
        else
            TRY_RETURN(l->image_ts != 0 ? write_image(p, l, l->image_ts)
                                        : write_changes(p, &width));
        if (p->at > at)
            TRY_RETURN(look(p));
    }
    return STATUS_OK;
}

static ProtobufCBinaryData copy_for_result(struct data_segment_state *p, slice bytes)
{
    return pb_bytes(arena_copy(p->result_arena, bytes));
}

STORE_THREAD_CALL(ProtobufCBinaryData, copy_for_result, (struct data_segment_state *, p),
                  (slice, bytes));

static status fill(struct data_segment_state *p)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->b->env), NULL);
    struct capture_metrics     *m = &p->b->root->capture->metrics;
    slice                       receipt;

    TRY_RETURN(write_lifetimes(p));
    ASSERT(!p->is_open);
    ASSERT(p->at >= p->o->n_lifetimes || p->is_full);
    if (p->at < p->o->n_lifetimes)
        p->result->resume =
            VIA_STORE_THREAD(copy_for_result)(p, rest_of(p, p->o->lifetimes[p->at]).start);
    else if (p->tail != NULL)
        TRY_RETURN(p->tail(p->tail_arg, p->w, &p->has_sections));
    if (!p->has_sections)
        return STATUS_OK;
    p->result->size = data_segment_size(p->w);
    /* Never inline: the receipt is stored under /system, where PURGE would not find its rows. */
    TRY_RETURN(data_segment_finish(p->w, a, &receipt));
    p->result->receipt = VIA_STORE_THREAD(copy_for_result)(p, receipt);
    metric_add(&m->bytes, p->result->size);
    metric_add(&m->data_segments, 1);
    return STATUS_OK;
}

static status write_on_thread(struct backups *b, void *data_segment)
{
    struct data_segment_state *p = data_segment;
    struct backup_data_key     key;
    status                     st;

    TRY_RETURN(capture_take_key(p->o->data_key, &key, sizeof key));
    p->b = b;
    p->until_us = env_deadline(b->env, DATA_SEGMENT_US);
    buf_init(&p->from, env_heap(b->env));
    buf_init(&p->last_key, env_heap(b->env));
    buf_set(&p->from, pb_slice(p->o->start));
    p->w = data_segment_writer_new(b->env, p->store, p->h->id, &key);
    st = fill(p);
    data_segment_writer_free(p->w);
    txn_free(p->reader);
    buf_deinit(&p->from);
    buf_deinit(&p->last_key);
    return st;
}

status data_segment_write(struct backups *b, struct objstore *store,
                          const data_segment_order *order, const struct kv_feed *feed,
                          data_segment_tail_fn *tail, void *tail_arg, struct arena *a,
                          data_segment_result **out)
{
    struct data_segment_state p = {.store = store,
                                   .tail = tail,
                                   .tail_arg = tail_arg,
                                   .o = order,
                                   .h = order->header,
                                   .feed = feed,
                                   .result = ARENA_NEW(a, data_segment_result),
                                   .result_arena = a};

    linera__capture__data_segment__init(*out = p.result);
    if (tail != NULL)
        return write_on_thread(b, &p);
    return backups_run_on(b, workers_choose(b->sql, b->capture->orders++), write_on_thread, &p);
}

/* ---- for other nodes ---- */

status capture_check_marker(struct objstore *store, uint64_t marker)
{
    bool found = true;

    if (objstore_is_directory(store))
        TRY_RETURN(layer_find_marker(store, marker, &found));
    if (found)
        return STATUS_OK;
    return status_hint(status_new(ST_UNDEFINED_FILE, "directory \"%s\" lacks the files of the job",
                                  objstore_url(store)),
                       "Check that it is mounted, and that nothing has emptied it.");
}

status data_segment_serve(void *ctx, const struct rpc_peer *from, const ProtobufCMessage *request,
                          struct arena *arena, ProtobufCMessage **answer)
{
    struct backups           *b = ctx;
    const data_segment_order *order = (const data_segment_order *)request;
    struct objstore          *store;
    data_segment_result      *result = NULL;
    status                    st;

    (void)from;
    if (order->header == NULL || order->size_max == 0)
        return status_new(ST_PROTOCOL_VIOLATION, "the work order for a data segment is incomplete");
    fiber_set_priority(fiber_self(b->env), ENV_PRIORITY_SQL);
    TRY_RETURN(backups_open_store(b, order->url, OBJSTORE_WRITER, &store));
    st = capture_check_marker(store, order->marker);
    if (st_ok(st))
        st = data_segment_write(b, store, order, NULL, NULL, NULL, arena, &result);
    objstore_close(store);
    if (st_ok(st))
        *answer = &result->base;
    return st;
}
