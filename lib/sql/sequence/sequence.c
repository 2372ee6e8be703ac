#include "sql/sequence/sequence.h"

#include "base/assert.h"
#include "base/buf.h"
#include "sql/access/access.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/replication/standby.h"
#include "sql/facts.h"
#include "sql/func/function.h"
#include "sql/sequence/session_values.h"
#include "sql/value_log.h"
#include "txn/speculate.h"

status sequence_read(struct catalog_view *v, const struct table_desc *t, int64_t *last,
                     bool *is_called)
{
    struct sequence_position p;

    TRY_RETURN(txn_refuse_attempt(v->txn)); /* the leaseholder knows nothing of guessed values */
    TRY_RETURN(catalog_table_by_oid(v, t->oid, &t));
    if (t == NULL)
        return status_new(ST_UNDEFINED_TABLE, "the sequence has been dropped");
    TRY_RETURN(catalog_view_is_historical(v) ? sequence_position_then(v, v->txn, t, &p, NULL)
                                             : sequence_ask_position(v->catalog, t, &p));
    *last = p.last;
    *is_called = p.is_called;
    return STATUS_OK;
}

status sequence_give_out_first(struct catalog_view *v, const struct table_desc *t)
{
    return sequence_ask_set(v->catalog, t, (struct sequence_position){t->sequence.first, true});
}

/* ---- sessions ---- */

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
    log_clear(s);
    s->last_oid = 0;
    s->version++;
}

void sequence_session_free(struct sequence_session *s)
{
    if (s == NULL)
        return;
    sequence_session_reset(s);
    umap_deinit(&s->taken);
    heap_free(s->log);
    heap_free(s->spares);
    heap_free(s->guesses);
    heap_free(s);
}

/* The privileges for each function. One of them suffices; 0 requires none. */
enum {
    FOR_IDENTITY = 0,
    TO_READ = ACL_USAGE | ACL_SELECT,
    TO_ADVANCE = ACL_USAGE | ACL_UPDATE,
    TO_SET = ACL_UPDATE
};

static status find_sequence(struct sql_context *c, uint32_t oid, uint32_t any,
                            const struct table_desc **out)
{
    TRY_RETURN(catalog_table_by_oid(c->catalog, oid, out));
    if (*out == NULL)
        return status_new(ST_UNDEFINED_TABLE, "could not open relation with OID %u", oid);
    if ((*out)->kind != RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", (*out)->name);
    if (any == FOR_IDENTITY || access_has_relation(c->catalog, c->user_oid, *out, any))
        return STATUS_OK;
    return access_denied(*out);
}

static status refuse_read_only(struct sql_context *c, const struct table_desc *d,
                               const char *function)
{
    if (c->txn != NULL && txn_is_read_only(c->txn) && !d->is_temporary)
        return status_new(ST_READ_ONLY_TRANSACTION,
                          "cannot execute %s() in a read-only transaction", function);
    return STATUS_OK;
}

/* For a caller that changes the result. */
static struct taken *taken_of(struct sequence_session *s, uint32_t oid)
{
    struct taken *t = umap_get(&s->taken, oid);

    s->version++;
    if (t == NULL) {
        t = heap_must_alloc(s->heap, 1, sizeof *t);
        umap_put(&s->taken, oid, t);
    }
    return t;
}

uint64_t sequence_session_version(const struct sequence_session *s)
{
    return s->version;
}

enum { SAVED_FIELDS = 9 };

void sequence_session_save(const struct sequence_session *s, struct buf *out)
{
    uint64_t oid;
    void    *value;

    buf_put_varint(out, s->last_oid);
    for (size_t at = 0; umap_next(&s->taken, &at, &oid, &value);) {
        const struct taken         *t = value;
        const struct sequence_desc *d = &t->definition;
        const int64_t               fields[SAVED_FIELDS] = {(int64_t)oid, (int64_t)t->storage_id,
                                                            t->current,   t->last,
                                                            d->increment, d->min,
                                                            d->max,       d->cache,
                                                            d->cycle};

        for (size_t i = 0; i < SAVED_FIELDS; i++)
            buf_put_varint(out, zigzag(fields[i]));
    }
}

bool sequence_session_load(struct sequence_session *s, slice saved)
{
    uint64_t number;

    sequence_session_reset(s);
    if (!take_varint(&saved, &number))
        return false;
    s->last_oid = (uint32_t)number;
    while (saved.size > 0) {
        int64_t f[SAVED_FIELDS];

        for (size_t i = 0; i < SAVED_FIELDS; i++) {
            if (!take_varint(&saved, &number))
                return false;
            f[i] = unzigzag(number);
        }
        *taken_of(s, (uint32_t)f[0]) = (struct taken){
            .storage_id = (uint64_t)f[1],
            .current = f[2],
            .last = f[3],
            .definition = {
                .increment = f[4], .min = f[5], .max = f[6], .cache = f[7], .cycle = f[8] != 0}};
    }
    return true;
}

void sequence_expect(struct sequence_session *s, size_t count)
{
    s->expected = count;
    s->has_prefetched = false;
}

bool sequence_expect_no_more(struct sequence_session *s)
{
    s->expected = 0;
    return s->has_prefetched;
}

uint64_t sequence_round_trips(const struct sequence_session *s)
{
    return s->round_trips;
}

/* How many runs of `cache` values to ask for. */
static uint32_t takes_of(struct sql_context *c, const struct table_desc *d)
{
    struct sequence_session *s = c->sequences;

    if (s->expected == 0 || txn_is_speculating(c->txn) ||
        (s->expected < SEQUENCE_MANY && !sequence_is_remote(catalog_view_catalog(c->catalog), d)))
        return 1;
    s->has_prefetched = true;
    return (uint32_t)MIN((s->expected - 1) / (uint64_t)d->sequence.cache + 1,
                         (uint64_t)SEQUENCE_TAKES_MAX);
}

static status draw(struct sql_context *c, const struct table_desc *d, struct sequence_run *out,
                   enum value_source *source)
{
    struct catalog *catalog = catalog_view_catalog(c->catalog);
    uint32_t        takes = takes_of(c, d);

    *source = VALUE_DRAWN;
    if (spare_take(c->sequences, d, takes, out))
        return STATUS_OK;
    if (txn_is_speculating(c->txn)) {
        *source = VALUE_GUESSED;
        return guess_take(c->sequences, d, out) ? STATUS_OK : txn_refuse_attempt(c->txn);
    }
    if (c->trigger != NULL && c->txn != NULL && txn_can_speculate(c->txn))
        c->sequences->round_trips += sequence_is_remote(catalog, d);
    if (takes == 1 || !d->sequence.cycle)
        return sequence_ask_next(catalog, d, takes, out);
    TRY_RETURN(spares_prefetch(c, d, takes));
    bool is_taken = spare_take(c->sequences, d, takes, out);

    ASSERT(is_taken);
    return STATUS_OK;
}

/* The value that this call had before a replay; out->count is 0 if there is none. RESTART gives a
 * sequence new storage, and so a new source. After setval(), others may draw the value again. */
static status find_logged(struct sql_context *c, const struct table_desc *d,
                          struct sequence_run *out)
{
    bool                       is_first;
    const struct logged_value *v = value_log_take(c, d->storage_id, &is_first);
    uint32_t                   sets;

    if (LIKELY(v == NULL))
        return STATUS_OK;
    *out = (struct sequence_run){(int64_t)v->bits, (int64_t)v->bits, 1, {.sets = v->epoch}};
    if (!is_first)
        return STATUS_OK;
    status st = txn_refuse_attempt(c->txn);

    if (st_ok(st))
        st = sequence_ask_sets(catalog_view_catalog(c->catalog), d, &sets);
    if (!st_ok(st) || sets != out->origin.sets) {
        value_log_close(c, d->storage_id);
        out->count = 0;
    }
    return st;
}

static status advance(struct sql_context *c, uint32_t oid, uint32_t any, int64_t *out)
{
    struct sequence_session *s = c->sequences;
    const struct table_desc *d;
    struct taken            *t;
    struct sequence_run      run = {0};

    sql_record_effects(c, EFFECT_NEXTVAL);
    TRY_RETURN(find_sequence(c, oid, any, &d));
    TRY_RETURN(refuse_read_only(c, d, "nextval"));
    TRY_RETURN(standby_check_write(c->catalog, d));
    TRY_RETURN(find_logged(c, d, &run));
    t = umap_get(&s->taken, oid);
    if (run.count == 0 && t != NULL && t->storage_id == d->storage_id && t->current != t->last &&
        sequence_steps_alike(&t->definition, &d->sequence)) {
        log_call(s, oid, t, VALUE_CACHED);
        t->current += d->sequence.increment;
        s->version++;
    } else {
        enum value_source source = VALUE_REUSED;

        if (run.count == 0)
            TRY_RETURN(draw(c, d, &run, &source));
        log_call(s, oid, t, source);
        t = taken_of(s, oid);
        *t = (struct taken){.storage_id = d->storage_id,
                            .current = run.first,
                            .last = run.last,
                            .origin = run.origin,
                            .definition = d->sequence,
                            .is_for_statement = d->sequence.cache == 1,
                            .taker = c->executions,
                            .drawn_at = t->drawn_at};
    }
    t->drawn_before = t->drawn_at;
    t->drawn_at = ++s->draws;
    s->expected -= s->expected > 0;
    s->last_oid = oid;
    s->values = c->values;
    value_log_add(c, d->storage_id, (uint64_t)t->current, t->origin.sets);
    *out = t->current;
    return STATUS_OK;
}

status sequence_next(struct sql_context *c, uint32_t oid, int64_t *out)
{
    facts_note_relation(c, oid, true);
    return advance(c, oid, TO_ADVANCE, out);
}

status sequence_next_internal(struct sql_context *c, uint32_t oid, int64_t last, int64_t *out)
{
    if (c->sequences == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    uint32_t user = c->user_oid, last_oid = c->sequences->last_oid;

    c->user_oid = OID_ROLE_BOOTSTRAP;
    status st = last != 0 ? sequence_set(c, oid, last, true) : STATUS_OK;

    if (st_ok(st))
        st = advance(c, oid, FOR_IDENTITY, out);
    c->user_oid = user;
    c->sequences->last_oid = last_oid;
    return st;
}

static status next_identity(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                            bool *null)
{
    (void)nulls, (void)null;
    if (call->context->sequences == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    return advance(call->context, (uint32_t)args[0].i, FOR_IDENTITY, &out->i);
}

const struct function *sequence_identity_function(struct arena *a, const struct function *nextval)
{
    struct function *f = ARENA_NEW(a, struct function);

    *f = *nextval;
    f->scalar = next_identity;
    return f;
}

uint64_t sequence_draws(const struct sequence_session *s)
{
    return s->draws;
}

void sequence_watch_draws(struct sequence_session *s, early_draws_fn *are_early)
{
    s->are_early = are_early;
}

status sequence_current(struct sql_context *c, uint32_t oid, int64_t *out)
{
    const struct table_desc *d;
    const struct taken      *t;

    sql_record_effects(c, EFFECT_SEQUENCE);
    TRY_RETURN(find_sequence(c, oid, TO_READ, &d));
    t = umap_get(&c->sequences->taken, oid);
    if (t == NULL)
        return status_new(ST_WRONG_STATE,
                          "currval of sequence \"%s\" is not yet defined in this session", d->name);
    if (c->sequences->are_early != NULL && c->sequences->are_early(c, t->drawn_before, t->drawn_at))
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "currval of sequence \"%s\" is not supported for the rows of a "
                       "data-modifying WITH query that has drawn several values",
                       d->name),
            "Return the value with RETURNING.");
    *out = t->current;
    return STATUS_OK;
}

status sequence_last(struct sql_context *c, int64_t *out)
{
    uint32_t                 oid = c->sequences->last_oid;
    const struct table_desc *d = NULL;

    sql_record_effects(c, EFFECT_SEQUENCE);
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

    facts_note_relation(c, oid, true);
    sql_record_effects(c, EFFECT_SEQUENCE | EFFECT_IRREVERSIBLE);
    TRY_RETURN(find_sequence(c, oid, TO_SET, &d));
    TRY_RETURN(refuse_read_only(c, d, "setval"));
    if (!access_is_superuser(c->catalog, c->user_oid)) /* a cutover hands over exact positions */
        TRY_RETURN(standby_check_write(c->catalog, d));
    if (value < d->sequence.min || value > d->sequence.max)
        return status_new(ST_NUMERIC_OUT_OF_RANGE,
                          "setval: value %lld is out of bounds for sequence \"%s\" (%lld..%lld)",
                          (long long)value, d->name, (long long)d->sequence.min,
                          (long long)d->sequence.max);
    c->touched_outside = true;
    c->sequences->version++;
    log_clear(c->sequences);
    spares_drop(c->sequences, d->storage_id);
    TRY_RETURN(sequence_ask_set(catalog, d, (struct sequence_position){value, is_called}));
    if (is_called || umap_has(&c->sequences->taken, oid)) {
        struct taken *t = taken_of(c->sequences, oid);

        t->storage_id = d->storage_id;
        if (is_called)
            t->current = value;
        t->last = t->current;
    }
    return STATUS_OK;
}
