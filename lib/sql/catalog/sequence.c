#include "sql/catalog/sequence.h"

#include "sql/catalog/rows.h"

/* How many values are written ahead. */
enum { AHEAD = 32 };

/* Stored: last value (8 bytes, little end first), whether it was given out (1 byte), how often
 * setval() has set it (4 bytes, little end first). */
enum { STATE_SIZE = 13 };

struct stored_state {
    int64_t  last;
    bool     is_called;
    uint32_t sets;
};

/* What the node knows of one storage_id. Each node takes values from a block of its own; the stored
 * state is behind the last block. */
struct sequence_state {
    struct env_mutex    mutex; /* storing yields */
    bool                loaded;
    int64_t             last;
    bool                is_called;
    uint32_t            ahead;  /* values behind `last` that the stored state has passed already */
    struct stored_state stored; /* as this node last saw it */
};

/* ---- the node's state ---- */

static void state_free(struct sequence_state *s)
{
    if (s == NULL)
        return;
    env_mutex_deinit(&s->mutex);
    heap_free(s);
}

void sequences_open(struct catalog *c)
{
    umap_init(&c->sequences.states, c->heap);
}

void sequences_close(struct catalog *c)
{
    size_t   pos = 0;
    uint64_t key;
    void    *s;

    while (umap_next(&c->sequences.states, &pos, &key, &s))
        state_free(s);
    umap_deinit(&c->sequences.states);
}

void sequence_state_forget(struct catalog *c, const struct object *before,
                           const struct object *after)
{
    if (before->kind != OBJECT_TABLE || before->table->kind != RELATION_SEQUENCE)
        return;
    if (after == NULL || after->table->storage_id != before->table->storage_id)
        state_free(umap_remove(&c->sequences.states, before->table->storage_id));
}

static struct sequence_state *state_of(struct catalog *c, uint64_t storage_id)
{
    struct sequence_state *s = umap_get(&c->sequences.states, storage_id);

    if (s != NULL)
        return s;
    s = heap_must_alloc(c->heap, 1, sizeof *s);
    env_mutex_init(&s->mutex);
    umap_put(&c->sequences.states, storage_id, s);
    return s;
}

static void state_encode(const struct stored_state *s, char out[STATE_SIZE])
{
    put_u64le(out, (uint64_t)s->last);
    out[8] = s->is_called;
    put_u32le(out + 9, s->sets);
}

static status state_decode(slice value, struct stored_state *out)
{
    if (value.size != STATE_SIZE)
        return status_new(ST_CORRUPT, "the state of a sequence cannot be read");
    *out = (struct stored_state){.last = (int64_t)get_u64le(value.data),
                                 .is_called = value.data[8] != 0,
                                 .sets = get_u32le(value.data + 9)};
    return STATUS_OK;
}

static bool state_equal(const struct stored_state *a, const struct stored_state *b)
{
    return a->last == b->last && a->is_called == b->is_called && a->sets == b->sets;
}

/* What is stored, or the definition's beginning. `lock` keeps other nodes out until `t` ends. */
static status state_read(struct catalog *c, struct txn *t, const struct table_desc *d,
                         enum lock_strength lock, struct stored_state *out)
{
    SCOPED(buf) struct buf      key = {0};
    SCOPED(arena) struct arena *a = arena_new(c->heap, NULL);
    struct txn_row              row = {0};

    buf_init(&key, c->heap);
    catalog_key_sequence(&key, d->storage_id);
    *out = (struct stored_state){.last = d->sequence.first};
    if (lock == LOCK_NONE)
        TRY_RETURN(txn_get(t, buf_slice(&key), a, &row.value, &row.found));
    else
        TRY_RETURN(txn_get_for(t, buf_slice(&key), lock, LOCK_WAIT, a, &row));
    return row.found ? state_decode(row.value, out) : STATUS_OK;
}

static status state_write(struct catalog *c, struct txn *t, const struct table_desc *d,
                          const struct stored_state *s)
{
    SCOPED(buf) struct buf key = {0};
    char                   value[STATE_SIZE];

    buf_init(&key, c->heap);
    catalog_key_sequence(&key, d->storage_id);
    state_encode(s, value);
    return txn_put(t, buf_slice(&key), slice_make(value, STATE_SIZE));
}

static void state_adopt(struct sequence_state *s, const struct stored_state *stored)
{
    s->stored = *stored;
    s->last = stored->last;
    s->is_called = stored->is_called;
    s->ahead = 0;
}

/* Store what `next` says if nobody else has stored anything since this node looked; otherwise adopt
 * what is there, and *overtaken is true. With `force` it is stored in any case. A transaction of
 * its own: neither part of the caller's nor in its way. */
static status state_store(struct catalog *c, const struct table_desc *d, struct sequence_state *s,
                          struct stored_state next, bool force, bool *overtaken)
{
    struct stored_state now;
    struct txn         *t = NULL;
    status              st;

    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    TRY(st, state_read(c, t, d, LOCK_UPDATE, &now), done);
    *overtaken = !force && !state_equal(&now, &s->stored);
    if (*overtaken) {
        state_adopt(s, &now);
        goto done;
    }
    next.sets = now.sets + force;
    TRY(st, state_write(c, t, d, &next), done);
    TRY(st, txn_commit(t), done);
    s->stored = next;
done:
    txn_free(t);
    return st;
}

static status state_load(struct catalog *c, const struct table_desc *d, struct sequence_state *s)
{
    struct stored_state stored;
    struct txn         *t = NULL;
    status              st;

    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    s->loaded = true; /* before the read: whoever sets the sequence from now on says so again */
    st = state_read(c, t, d, LOCK_NONE, &stored);
    txn_free(t);
    if (st_ok(st))
        state_adopt(s, &stored);
    else
        s->loaded = false;
    return st;
}

void sequence_see_write(struct catalog *c, uint64_t storage_id, slice value)
{
    struct sequence_state *s = umap_get(&c->sequences.states, storage_id);
    struct stored_state    stored = {0};
    status                 st = state_decode(value, &stored);

    /* Blocks of other nodes are none of this one's business, but a setval() is. */
    if (st_ok(st) && s != NULL && stored.sets != s->stored.sets)
        s->loaded = false;
    st_clear(st);
}

/* Lock and load. On success the caller unlocks. */
static status state_enter(struct catalog *c, const struct table_desc *d,
                          struct sequence_state **out)
{
    struct sequence_state *s = state_of(c, d->storage_id);
    status                 st;

    TRY_RETURN(env_mutex_lock(c->env, &s->mutex, 0));
    st = s->loaded ? STATUS_OK : state_load(c, d, s);
    if (!st_ok(st)) {
        env_mutex_unlock(c->env, &s->mutex);
        return st;
    }
    *out = s;
    return STATUS_OK;
}

/* The value behind `v`; false when there is none. */
static bool sequence_step(const struct sequence_desc *q, int64_t v, int64_t *out)
{
    int64_t next;
    bool    past = __builtin_add_overflow(v, q->increment, &next);

    if (q->increment > 0 && (past || next > q->max))
        next = q->min;
    else if (q->increment < 0 && (past || next < q->min))
        next = q->max;
    else {
        *out = next;
        return true;
    }
    *out = next;
    return q->cycle;
}

/* The next value and up to cache - 1 behind it, as the state stands: *first to *last in steps of
 * the increment, *taken of them. */
static status find_next(const struct table_desc *d, const struct sequence_state *s, int64_t *first,
                        int64_t *last, uint32_t *taken)
{
    const struct sequence_desc *q = &d->sequence;
    int64_t                     v = s->last;

    if (s->is_called && !sequence_step(q, v, &v))
        return status_new(ST_SEQUENCE_LIMIT, "nextval: reached %s value of sequence \"%s\" (%lld)",
                          q->increment > 0 ? "maximum" : "minimum", d->name,
                          (long long)(q->increment > 0 ? q->max : q->min));
    *first = *last = v;
    *taken = 1;
    for (int64_t n = 1; n < q->cache && sequence_step(q, v, &v); n++) {
        /* Cached values run in one direction: a cycle begins a new block. */
        if ((q->increment > 0) != (v > *last))
            break;
        *last = v;
        (*taken)++;
    }
    return STATUS_OK;
}

/* Where the stored state goes when values up to `last` are needed: some further, how many in *n. */
static int64_t block_end(const struct sequence_desc *q, int64_t last, uint32_t *n)
{
    int64_t v = last, end = last;

    for (*n = 0; *n < AHEAD && sequence_step(q, v, &v) && (q->increment > 0) == (v > end); ++*n)
        end = v;
    return end;
}

/* Take values: see find_next(). */
static status take(struct catalog *c, const struct table_desc *d, struct sequence_state *s,
                   int64_t *first, int64_t *last)
{
    bool     overtaken;
    uint32_t taken = 0, n;

    do {
        overtaken = false;
        TRY_RETURN(find_next(d, s, first, last, &taken));
        if (s->ahead >= taken) {
            s->ahead -= taken;
        } else {
            struct stored_state next = {.last = block_end(&d->sequence, *last, &n),
                                        .is_called = true};

            TRY_RETURN(state_store(c, d, s, next, false, &overtaken));
            if (!overtaken)
                s->ahead = n;
        }
    } while (overtaken);
    s->last = *last;
    s->is_called = true;
    return STATUS_OK;
}

status sequence_read(struct catalog_view *v, const struct table_desc *t, int64_t *last,
                     bool *is_called)
{
    struct sequence_state *s;

    /* The hold keeps the state from being dropped while this waits. */
    TRY_RETURN(catalog_table_by_oid(v, t->oid, &t));
    if (t == NULL)
        return status_new(ST_UNDEFINED_TABLE, "the sequence has been dropped");
    TRY_RETURN(state_enter(v->catalog, t, &s));
    *last = s->last;
    *is_called = s->is_called;
    env_mutex_unlock(v->catalog->env, &s->mutex);
    return STATUS_OK;
}

/* ---- sessions ---- */

struct taken {
    uint64_t storage_id;
    int64_t  current; /* what currval() says */
    int64_t  last;    /* cached up to here */
};

struct sequence_session {
    struct heap *heap;
    struct umap  taken; /* OID -> struct taken * */
    uint32_t     last_oid;
};

struct sequence_session *sequence_session_new(struct heap *heap)
{
    struct sequence_session *s = heap_must_alloc(heap, 1, sizeof *s);

    s->heap = heap;
    umap_init(&s->taken, heap);
    return s;
}

void sequence_session_reset(struct sequence_session *s)
{
    size_t   pos = 0;
    uint64_t key;
    void    *t;

    while (umap_next(&s->taken, &pos, &key, &t))
        heap_free(t);
    umap_reset(&s->taken);
    s->last_oid = 0;
}

void sequence_session_free(struct sequence_session *s)
{
    if (s == NULL)
        return;
    sequence_session_reset(s);
    umap_deinit(&s->taken);
    heap_free(s);
}

static status find_sequence(struct sql_context *c, uint32_t oid, const struct table_desc **out)
{
    TRY_RETURN(catalog_table_by_oid(c->catalog, oid, out));
    if (*out == NULL)
        return status_new(ST_UNDEFINED_TABLE, "could not open relation with OID %u", oid);
    if ((*out)->kind != RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", (*out)->name);
    return STATUS_OK;
}

static status refuse_read_only(struct sql_context *c, const char *function)
{
    if (c->txn != NULL && txn_is_read_only(c->txn))
        return status_new(ST_READ_ONLY_TRANSACTION,
                          "cannot execute %s() in a read-only transaction", function);
    return STATUS_OK;
}

static struct taken *taken_of(struct sequence_session *s, const struct table_desc *d)
{
    struct taken *t = umap_get(&s->taken, d->oid);

    if (t == NULL) {
        t = heap_must_alloc(s->heap, 1, sizeof *t);
        umap_put(&s->taken, d->oid, t);
    }
    return t;
}

status sequence_next(struct sql_context *c, uint32_t oid, int64_t *out)
{
    struct catalog          *catalog = catalog_view_catalog(c->catalog);
    const struct table_desc *d;
    struct sequence_state   *s;
    struct taken            *t;
    int64_t                  first = 0, last = 0;
    status                   st;

    TRY_RETURN(find_sequence(c, oid, &d));
    TRY_RETURN(refuse_read_only(c, "nextval"));
    t = umap_get(&c->sequences->taken, oid);
    if (t != NULL && t->storage_id == d->storage_id && t->current != t->last) {
        t->current += d->sequence.increment;
        c->sequences->last_oid = oid;
        *out = t->current;
        return STATUS_OK;
    }
    TRY_RETURN(state_enter(catalog, d, &s));
    st = take(catalog, d, s, &first, &last);
    env_mutex_unlock(catalog->env, &s->mutex);
    TRY_RETURN(st);
    *taken_of(c->sequences, d) =
        (struct taken){.storage_id = d->storage_id, .current = first, .last = last};
    c->sequences->last_oid = oid;
    *out = first;
    return STATUS_OK;
}

status sequence_current(struct sql_context *c, uint32_t oid, int64_t *out)
{
    const struct table_desc *d;
    const struct taken      *t;

    TRY_RETURN(find_sequence(c, oid, &d));
    t = umap_get(&c->sequences->taken, oid);
    if (t == NULL)
        return status_new(ST_WRONG_STATE,
                          "currval of sequence \"%s\" is not yet defined in this session", d->name);
    *out = t->current;
    return STATUS_OK;
}

status sequence_last(struct sql_context *c, int64_t *out)
{
    uint32_t                 oid = c->sequences->last_oid;
    const struct table_desc *d = NULL;

    if (oid != 0)
        TRY_RETURN(catalog_table_by_oid(c->catalog, oid, &d));
    if (d == NULL)
        return status_new(ST_WRONG_STATE, "lastval is not yet defined in this session");
    return sequence_current(c, oid, out);
}

status sequence_set(struct sql_context *c, uint32_t oid, int64_t value, bool is_called)
{
    struct catalog          *catalog = catalog_view_catalog(c->catalog);
    const struct table_desc *d;
    struct sequence_state   *s;
    bool                     overtaken;
    status                   st;

    TRY_RETURN(find_sequence(c, oid, &d));
    TRY_RETURN(refuse_read_only(c, "setval"));
    if (value < d->sequence.min || value > d->sequence.max)
        return status_new(ST_NUMERIC_OUT_OF_RANGE,
                          "setval: value %lld is out of bounds for sequence \"%s\" (%lld..%lld)",
                          (long long)value, d->name, (long long)d->sequence.min,
                          (long long)d->sequence.max);
    TRY_RETURN(state_enter(catalog, d, &s));
    st = state_store(catalog, d, s, (struct stored_state){.last = value, .is_called = is_called},
                     true, &overtaken);
    c->touched_outside = true;
    if (st_ok(st)) {
        s->last = value;
        s->is_called = is_called;
        s->ahead = 0;
    }
    env_mutex_unlock(catalog->env, &s->mutex);
    TRY_RETURN(st);
    if (is_called || umap_has(&c->sequences->taken, oid)) {
        struct taken *t = taken_of(c->sequences, d);

        t->storage_id = d->storage_id;
        if (is_called)
            t->current = value;
        t->last = t->current;
    }
    return STATUS_OK;
}

/* ---- SELECT ... FROM a sequence ---- */

static const struct virtual_column sequence_columns[] = {
    {.name = "last_value", .type = OID_INT8, .not_null = true},
    {.name = "log_cnt", .type = OID_INT8, .not_null = true},
    {.name = "is_called", .type = OID_BOOL, .not_null = true},
};

static status scan_sequence(struct sql_context *c, struct arena *a, const struct table_desc *table,
                            int key_column, const datum *key, struct row_sink *sink)
{
    datum values[3];
    bool  nulls[3] = {false};

    (void)a;
    (void)key_column;
    (void)key;
    TRY_RETURN(sequence_read(c->catalog, table, &values[0].i, &values[2].b));
    values[1].i = 0;
    return sink->row(sink, values, nulls);
}

const struct virtual_table virtual_table_sequence = {
    .schema = "",
    .name = "sequence",
    .columns = sequence_columns,
    .column_count = ARRAY_LEN(sequence_columns),
    .scan = scan_sequence,
};
