#include "simulation/read_oracle.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "kv/bulk_protocol.h"
#include "kv/closed_read.h"
#include "kv/util/keymap.h"
#include "range/replica/closed_ts.h"
#include "range/intake.h"
#include "storage/spill_runs.h"
#include "txn/batch.h"

enum { PROBE_KEYS = 6, AGE_MAX_US = 3 * 1000 * 1000, NO_VALUE = 0 };

struct version {
    hlc_ts   ts;
    uint64_t hash; /* of the value; NO_VALUE for a tombstone or a missing key */
};

struct versions {
    struct version *all;
    size_t          count, capacity;
};

/* What is known of one key. */
struct key_history {
    hlc_ts          closed;
    struct versions written, read;
    bool            is_unreliable; /* it was cleared, or written before its transaction committed */
    bool            is_cleared;    /* without being retired */
    hlc_ts retired; /* if not 0: earlier reads must stay correct, or be refused after the clear */
    bool   is_index_retired; /* and not only the whole table */
};

/* An SSTable that a node ingested without its log. It may have a version of any key within its
 * bounds. */
struct ingested {
    slice            least, greatest;
    hlc_ts           ts;
    struct ingested *next;
};

/* Of a table's storage, or of one index. */
struct retirement {
    slice              prefix;
    hlc_ts             ts;
    bool               is_index;
    struct retirement *next;
};

struct delivery {
    struct keymap_node *key;
    struct version      version;
};

struct oracle_interval {
    struct read_oracle     *oracle;
    struct kv_span          span;
    hlc_ts                  from, to;
    struct delivery        *all; /* with the bases, at `from` */
    size_t                  count, capacity;
    struct oracle_interval *next;
};

struct read_oracle {
    struct arena           *arena;
    oracle_stores_fn       *stores;
    void                   *ctx;
    struct keymap           keys;   /* of struct key_history */
    struct keymap_node    **tables; /* the table keys among them */
    size_t                  table_count, table_capacity;
    struct umap             early; /* the provisional timestamps of large transactions */
    hlc_ts                  recovered;
    struct umap             bulk; /* their commit timestamps, and those of ingested SSTables */
    struct oracle_interval *intervals;
    struct ingested        *ingested;
    struct retirement      *retirements;
    slice                   bulk_prefix;
    const char             *wrong;
};

struct read_oracle *oracle_new(oracle_stores_fn *stores, void *ctx)
{
    struct arena          *a = arena_new(NULL, NULL);
    struct read_oracle    *p = ARENA_NEW(a, struct read_oracle);
    SCOPED(buf) struct buf prefix = {0};

    key_append_table(&prefix, BULK_STORAGE);
    *p = (struct read_oracle){
        .arena = a, .stores = stores, .ctx = ctx, .bulk_prefix = arena_copy(a, buf_slice(&prefix))};
    keymap_init(&p->keys, a);
    umap_init(&p->early, NULL);
    umap_init(&p->bulk, NULL);
    return p;
}

void oracle_free(struct read_oracle *p)
{
    umap_deinit(&p->early);
    umap_deinit(&p->bulk);
    arena_free(p->arena);
}

static void complain(struct read_oracle *p, const char *what, slice key, hlc_ts ts, hlc_ts other)
{
    SCOPED(buf) struct buf text = {0};

    if (p->wrong != NULL)
        return;
    buf_printf(&text, "%s: %s, ", what, key_print(p->arena, key));
    hlc_print(&text, ts);
    buf_append_cstr(&text, " and ");
    hlc_print(&text, other);
    buf_put_u8(&text, 0);
    p->wrong = arena_copy(p->arena, buf_slice(&text)).data;
}

static struct version version_of(hlc_ts ts, const slice *value)
{
    return (struct version){ts,
                            value != NULL ? hash_bytes(value->data, value->size, 0) | 1 : NO_VALUE};
}

static void add_version(struct read_oracle *p, struct versions *v, hlc_ts ts, const slice *value)
{
    ARENA_GROW(p->arena, v->all, v->count, v->capacity);
    v->all[v->count++] = version_of(ts, value);
}

/* ---- writes ---- */

static hlc_ts closed_at(struct store *s, slice key)
{
    struct closed_range range;

    return closed_ts_find(store_replicator(s)->closed_ts, key, &range) ? range.ts : 0;
}

static void raise_mark(struct keymap_node *n, struct store *const *stores, size_t count)
{
    struct key_history *c = n->value.ptr;

    for (size_t i = 0; i < count; i++)
        c->closed = MAX(c->closed, closed_at(stores[i], keymap_key(n)));
}

void oracle_update_marks(struct read_oracle *p)
{
    struct store *stores[ORACLE_STORES_MAX];
    size_t        count = p->stores(p->ctx, stores);

    for (struct keymap_node *n = keymap_first(&p->keys); n != NULL; n = keymap_next(n))
        raise_mark(n, stores, count);
}

static struct keymap_node *node_of(struct read_oracle *p, slice key)
{
    struct keymap_node *n = keymap_add(&p->keys, key);

    if (n->value.ptr != NULL)
        return n;
    n->value.ptr = ARENA_NEW(p->arena, struct key_history);
    if (key.data[0] == KEY_SPACE_TABLE) {
        ARENA_GROW(p->arena, p->tables, p->table_count, p->table_capacity);
        p->tables[p->table_count++] = n;
    }
    return n;
}

static bool is_known(const struct key_history *c, hlc_ts ts)
{
    for (size_t i = c->written.count; i-- > 0;) {
        if (c->written.all[i].ts == ts)
            return true;
    }
    return false;
}

void oracle_note_recovery(struct read_oracle *p, hlc_ts ts)
{
    p->recovered = ts;
}

static void retire(struct key_history *c, const struct retirement *r)
{
    c->retired = c->retired != 0 ? MIN(c->retired, r->ts) : r->ts;
    c->is_index_retired |= r->is_index;
}

/* Only the first replica to apply a version shows whether it arrived too late. Its range may apply
 * it after another range has applied a later retirement. */
static void note_version(struct read_oracle *p, const struct batch_op *op)
{
    struct keymap_node *n = node_of(p, op->key);
    struct key_history *c = n->value.ptr;
    struct store       *stores[ORACLE_STORES_MAX];

    if (is_known(c, op->ts))
        return;
    add_version(p, &c->written, op->ts, op->kind == BATCH_PUT ? &op->value : NULL);
    for (const struct retirement *r = p->retirements; r != NULL; r = r->next)
        if (op->ts <= r->ts && slice_starts_with(op->key, r->prefix))
            retire(c, r);
    raise_mark(n, stores, p->stores(p->ctx, stores));
    if (umap_has(&p->early, op->ts) || (p->recovered != 0 && op->ts <= p->recovered))
        c->is_unreliable = true;
    else if (op->ts <= c->closed)
        complain(p, "a version is at or below a closed timestamp", op->key, op->ts, c->closed);
}

static bool clears_one_index(struct read_oracle *p, const struct batch_op *op)
{
    slice    rest = op->key;
    uint64_t storage_id, key_id;

    return key_take_index(&rest, &storage_id, &key_id) && rest.size == 0 &&
           slice_eq(op->end, key_prefix_end(p->arena, op->key));
}

/* A cancelled schema change clears its private indexes, also after their table was dropped. */
static void note_clear(struct read_oracle *p, const struct batch_op *op)
{
    bool is_index = clears_one_index(p, op);

    for (struct keymap_node *n = keymap_seek(&p->keys, op->key);
         n != NULL && key_is_below(keymap_key(n), op->end); n = keymap_next(n)) {
        struct key_history *c = n->value.ptr;
        bool                was_retired = is_index ? c->is_index_retired : c->retired != 0;

        c->is_unreliable |= !was_retired;
        c->is_cleared |= !was_retired;
    }
}

/* A row of lib/retention/records.c. */
static void note_retirement(struct read_oracle *p, const struct batch_op *op)
{
    SCOPED(buf) struct buf prefix = {0};
    slice                  rest = slice_from(op->key, 2);
    uint64_t               storage_id, key_id;

    if (!key_take_ordered_u64(&rest, &storage_id) || !key_take_ordered_u64(&rest, &key_id))
        return;
    if (key_id == 0)
        key_append_table(&prefix, storage_id);
    else
        key_append_index(&prefix, storage_id, key_id);
    struct retirement *r = ARENA_NEW(p->arena, struct retirement);

    *r = (struct retirement){arena_copy(p->arena, buf_slice(&prefix)), op->ts, key_id != 0,
                             p->retirements};
    p->retirements = r;
    for (struct keymap_node *n = keymap_seek(&p->keys, r->prefix);
         n != NULL && slice_starts_with(keymap_key(n), r->prefix); n = keymap_next(n))
        retire(n->value.ptr, r);
}

/* The record of a large transaction precedes its chunks, and has their timestamp. Its later
 * versions are the plan of its span latches, and the commit decision. */
static void note_record(struct read_oracle *p, const struct batch_op *op)
{
    struct keymap_node *n = keymap_add(&p->keys, op->key);

    umap_put(&p->bulk, op->ts, p);
    if (n->value.ptr != NULL)
        return;
    n->value.ptr = ARENA_NEW(p->arena, struct key_history);
    ((struct key_history *)n->value.ptr)->is_unreliable = true;
    umap_put(&p->early, op->ts, p);
}

static void note_tables(struct read_oracle *p, const struct write_tables *t, hlc_ts ts)
{
    size_t position = 0;
    slice  least, greatest;

    umap_put(&p->bulk, ts, p);
    for (size_t i = 0; i < t->clear_count; i++)
        note_clear(p, &(struct batch_op){.key = t->clears[i].start, .end = t->clears[i].end});
    while (engine_runs_span(t->runs, &position, &least, &greatest)) {
        struct ingested *n = ARENA_NEW(p->arena, struct ingested);

        *n = (struct ingested){arena_copy(p->arena, least), arena_copy(p->arena, greatest), ts,
                               p->ingested};
        p->ingested = n;
    }
}

void oracle_on_apply(void *oracle, const struct arrival *a)
{
    struct read_oracle *p = oracle;
    slice           encoded_batch = a->batch != NULL ? engine_batch_encoded(a->batch) : SLICE_EMPTY;
    struct batch_op op;

    if (a->tables != NULL)
        note_tables(p, a->tables, a->ts);
    while (batch_take_op(&encoded_batch, &op)) {
        if (op.kind == BATCH_CLEAR_RANGE)
            note_clear(p, &op);
        else if (op.kind != BATCH_PUT && op.kind != BATCH_DELETE)
            continue;
        else if (op.kind == BATCH_PUT && slice_starts_with(op.key, SLICE_LIT("\x04\x42")))
            note_retirement(p, &op);
        else if (slice_starts_with(op.key, p->bulk_prefix))
            note_record(p, &op);
        else
            note_version(p, &op);
    }
}

/* ---- reads ---- */

hlc_ts oracle_pick_time(struct env *env, struct txn_system *txns, struct store *store, slice key)
{
    hlc_ts   ts = closed_at(store, key);
    uint64_t kind = env_rand_below(env, 8);

    if (ts == 0 || kind == 0)
        st_clear(kv_follower_read_ts(txn_system_kv(txns), &ts));
    else if (kind == 1)
        st_clear(kv_nearby_read_ts(txn_system_kv(txns), NULL, 0, 1, &ts));
    else if (kind == 2)
        ts++;
    if (kind >= 6 && ts != 0)
        ts -= hlc_make(env_rand_below(env, AGE_MAX_US >> env_rand_below(env, 8)), 0);
    return ts;
}

struct probe {
    struct read_oracle *oracle;
    struct txn         *t;
    struct arena       *arena;
    struct keymap_node *keys[PROBE_KEYS]; /* in order */
    size_t              count;
};

static void note_read(const struct probe *g, size_t position, const slice *value)
{
    struct key_history *c = g->keys[position]->value.ptr;

    add_version(g->oracle, &c->read, txn_read_ts(g->t), value);
}

static status get_each(const struct probe *g, bool in_batch)
{
    if (in_batch)
        txn_expect_list(g->t);
    for (size_t i = 0; i < g->count && in_batch; i++)
        txn_expect_get(g->t, keymap_key(g->keys[i]));
    for (size_t i = 0; i < g->count; i++) {
        slice value;
        bool  found;

        TRY_RETURN(txn_get(g->t, keymap_key(g->keys[i]), g->arena, &value, &found));
        note_read(g, i, found ? &value : NULL);
    }
    return STATUS_OK;
}

static status scan_all(const struct probe *g, bool reverse)
{
    struct txn_scan    scan = {.start = keymap_key(g->keys[0]),
                               .end = key_next(g->arena, keymap_key(g->keys[g->count - 1])),
                               .reverse = reverse};
    bool               is_found[PROBE_KEYS] = {0};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(txn_scan_open(g->t, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        for (size_t i = 0; i < g->count; i++) {
            if (!slice_eq(key, keymap_key(g->keys[i])))
                continue;
            is_found[i] = true;
            note_read(g, i, &value);
        }
    }
    txn_cursor_close(cursor);
    for (size_t i = 0; i < g->count && st == STATUS_NO_DATA; i++) {
        if (!is_found[i])
            note_read(g, i, NULL);
    }
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static void pick_keys(struct probe *g, struct env *env, struct keymap_node *first, slice prefix)
{
    size_t wanted = 1 + env_rand_below(env, PROBE_KEYS);

    for (struct keymap_node *n = first;
         n != NULL && g->count < wanted && slice_starts_with(keymap_key(n), prefix);
         n = keymap_next(n))
        g->keys[g->count++] = n;
}

static status read_keys(const struct probe *g, struct env *env)
{
    uint64_t kind = env_rand_below(env, 4);

    return kind < 2 ? get_each(g, kind == 1) : scan_all(g, kind == 3);
}

void oracle_probe(struct read_oracle *p, struct env *env, struct txn_system *txns,
                  struct store *store)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct probe                g = {.oracle = p, .arena = a};
    struct txn_options          o = {0};
    status                      st;

    if (p->table_count == 0)
        return;
    pick_keys(&g, env, p->tables[env_rand_below(env, p->table_count)], SLICE_EMPTY);
    o.as_of = oracle_pick_time(env, txns, store, keymap_key(g.keys[0]));
    if (o.as_of == 0)
        return;
    st = txn_begin(txns, &o, &g.t);
    if (st_ok(st))
        st = read_keys(&g, env);
    st_clear(st);
    txn_free(g.t);
}

static uint64_t storage_of(const struct keymap_node *n)
{
    slice    key = keymap_key(n);
    uint64_t storage_id, key_id;

    return key_take_index(&key, &storage_id, &key_id) ? storage_id : 0;
}

uint64_t oracle_pick_storage(const struct read_oracle *p, struct env *env)
{
    return p->table_count > 0 ? storage_of(p->tables[env_rand_below(env, p->table_count)]) : 0;
}

status oracle_read_storage(struct read_oracle *p, struct env *env, struct txn *t,
                           uint64_t storage_id)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    SCOPED(buf) struct buf      prefix = {.heap = env_heap(env)};
    struct probe                g = {.oracle = p, .t = t, .arena = a};
    size_t                      at = env_rand_below(env, p->table_count);

    while (storage_of(p->tables[at]) != storage_id)
        at = (at + 1) % p->table_count;
    key_append_table(&prefix, storage_id);
    pick_keys(&g, env, p->tables[at], buf_slice(&prefix));
    return read_keys(&g, env);
}

/* ---- range feeds ---- */

struct oracle_interval *oracle_begin_interval(struct read_oracle *p, struct kv_span span,
                                              hlc_ts from, hlc_ts to)
{
    struct oracle_interval *n = ARENA_NEW(p->arena, struct oracle_interval);

    *n = (struct oracle_interval){.oracle = p, .span = span, .from = from, .to = to};
    return n;
}

status oracle_take_version(void *interval, const struct kv_version *v)
{
    struct oracle_interval *n = interval;
    const slice            *value = v->is_tombstone ? NULL : &v->value;
    struct delivery        d = {node_of(n->oracle, v->key), version_of(MAX(v->ts, n->from), value)};
    const struct delivery *last = n->count > 0 ? &n->all[n->count - 1] : NULL;

    if (v->ts > n->to || v->is_base != (v->ts <= n->from) ||
        (last != NULL && last->key == d.key && last->version.ts <= d.version.ts))
        complain(n->oracle, "a feed has a version out of order", v->key, v->ts, n->to);
    ARENA_GROW(n->oracle->arena, n->all, n->count, n->capacity);
    n->all[n->count++] = d;
    return STATUS_OK;
}

/* A key's base, or its absence, is checked like a historical read. */
void oracle_end_interval(struct oracle_interval *n, uint64_t *versions, uint64_t *bulk_versions)
{
    struct read_oracle *p = n->oracle;

    for (size_t i = 0; i < n->count; i++) {
        const struct delivery *d = &n->all[i];
        struct key_history    *c = d->key->value.ptr;
        bool                   is_base = d->version.ts == n->from;

        *versions += !is_base;
        *bulk_versions += !is_base && umap_has(&p->bulk, d->version.ts);
        if (i + 1 < n->count && d[1].key == d->key)
            continue;
        add_version(p, &c->read, n->from, NULL);
        if (is_base)
            c->read.all[c->read.count - 1] = d->version;
    }
    n->next = p->intervals;
    p->intervals = n;
}

/* ---- the final check ---- */

static bool was_ingested(const struct read_oracle *p, slice key, hlc_ts after, hlc_ts until)
{
    for (const struct ingested *n = p->ingested; n != NULL; n = n->next) {
        if (n->ts > after && n->ts <= until && slice_cmp(n->least, key) <= 0 &&
            slice_cmp(key, n->greatest) <= 0)
            return true;
    }
    return false;
}

static void judge_read(struct read_oracle *p, slice key, const struct key_history *c,
                       struct version read)
{
    struct version right = {0, NO_VALUE};

    for (const struct version *v = c->written.all; v < c->written.all + c->written.count; v++) {
        if (v->ts <= read.ts && v->ts > right.ts)
            right = *v;
    }
    if (right.hash != read.hash && !was_ingested(p, key, right.ts, read.ts))
        complain(p, "a historical read differs from the version before it", key, read.ts, right.ts);
}

/* The key has the deliveries from `first` up to `behind`. A feed need not have the versions that
 * precede the commit of their storage, or follow its retirement. */
static void judge_deliveries(const struct oracle_interval *n, const struct keymap_node *key,
                             size_t first, size_t behind)
{
    struct read_oracle       *p = n->oracle;
    const struct key_history *c = key->value.ptr;

    for (size_t i = first; i < behind; i++) {
        hlc_ts ts = n->all[i].version.ts;

        if (ts > n->from && !is_known(c, ts) && !was_ingested(p, keymap_key(key), ts - 1, ts))
            complain(p, "a feed has a version that was never written", keymap_key(key), ts, n->to);
    }
    for (size_t k = 0; k < c->written.count && !c->is_cleared; k++) {
        struct version v = c->written.all[k];
        size_t         i = first;

        if (v.ts <= n->from || v.ts > n->to || umap_has(&p->early, v.ts) ||
            (c->retired != 0 && v.ts >= c->retired))
            continue;
        while (i < behind && n->all[i].version.ts != v.ts)
            i++;
        if (i == behind || n->all[i].version.hash != v.hash)
            complain(p, "a feed lacks a version at or below its resolved timestamp",
                     keymap_key(key), v.ts, n->to);
    }
}

static void judge_interval(const struct oracle_interval *n)
{
    size_t at = 0;

    for (const struct keymap_node *key = keymap_seek(&n->oracle->keys, n->span.start);
         key != NULL && key_is_below(keymap_key(key), n->span.end); key = keymap_next(key)) {
        size_t first = at;

        while (at < n->count && n->all[at].key == key)
            at++;
        judge_deliveries(n, key, first, at);
    }
    if (at < n->count)
        complain(n->oracle, "a feed has a key out of order", keymap_key(n->all[at].key), n->from,
                 n->to);
}

const char *oracle_check(struct read_oracle *p)
{
    for (size_t i = 0; i < p->table_count; i++) {
        const struct key_history *c = p->tables[i]->value.ptr;

        for (size_t k = 0; k < c->read.count && !c->is_unreliable; k++)
            if (c->retired == 0 || c->read.all[k].ts < c->retired)
                judge_read(p, keymap_key(p->tables[i]), c, c->read.all[k]);
    }
    for (const struct oracle_interval *n = p->intervals; n != NULL; n = n->next)
        judge_interval(n);
    return p->wrong;
}
