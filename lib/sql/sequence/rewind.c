/* Rewinds nextval() calls whose values were prefetched or only guessed, and returns unused values
 * to their sequences. */
#include <string.h>

#include "base/assert.h"
#include "sql/catalog/internal.h"
#include "sql/sequence/session_values.h"
#include "sql/value_log.h"

enum {
    LOG_MAX = 16384, /* entries; more than the rows of a full queue of deferred locks need */
    LOG_KEPT = 64,   /* capacity that an idle session keeps */
};

/* Consecutive calls for one sequence. All but the first were served from the cache. */
struct logged_calls {
    uint32_t          oid, last_oid_before;
    uint64_t          count;
    enum value_source source;
    bool              had_taken;
    struct taken      before;
};

struct spare {
    uint64_t             storage_id;
    struct sequence_desc definition;
    struct sequence_run  run;
    bool                 is_ahead; /* dropped with the cache of `taker`: see struct taken */
    const void          *taker;
};

struct guess {
    uint32_t oid;
    uint32_t takes;
    int64_t  first;
};

static int64_t stepped(const struct sequence_desc *q, int64_t value, uint64_t steps)
{
    return (int64_t)((uint64_t)value + steps * (uint64_t)q->increment);
}

static int64_t stepped_back(const struct sequence_desc *q, int64_t value, uint64_t steps)
{
    return stepped(q, value, 0 - steps);
}

static uint64_t steps_between(const struct sequence_desc *q, int64_t from, int64_t to)
{
    bool     rises = q->increment > 0;
    uint64_t step = rises ? (uint64_t)q->increment : 0 - (uint64_t)q->increment;

    ASSERT(q->increment != 0);
    return (rises ? (uint64_t)to - (uint64_t)from : (uint64_t)from - (uint64_t)to) / step;
}

/* ---- spare values ---- */

/* The spare that is used next, or NULL. */
static struct spare *next_spare(const struct sequence_session *s, uint64_t storage_id)
{
    for (size_t i = s->spare_count; i > 0; i--)
        if (s->spares[i - 1].storage_id == storage_id)
            return &s->spares[i - 1];
    return NULL;
}

static void remove_spare(struct sequence_session *s, struct spare *x)
{
    s->spare_count--;
    memmove(x, x + 1, (size_t)(s->spares + s->spare_count - x) * sizeof *x);
}

/* The values are used before all other spare values. */
static void add_spare(struct sequence_session *s, const struct taken *t, struct sequence_run run)
{
    struct spare *next = next_spare(s, t->storage_id);

    if (next != NULL && next->run.origin.sets == run.origin.sets &&
        next->run.origin.position.last == run.last &&
        next->run.first == stepped(&t->definition, run.last, 1)) {
        next->run.first = run.first;
        next->run.count += run.count;
        next->run.origin.position = run.origin.position;
        return;
    }
    HEAP_GROW(s->heap, s->spares, s->spare_count, s->spare_capacity);
    s->spares[s->spare_count++] = (struct spare){t->storage_id, t->definition, .run = run};
}

/* Make the values of `takes` takes spare. A cycling sequence has one run for each round. */
static void add_rounds(struct sequence_session *s, struct spare like, uint32_t takes)
{
    const struct sequence_desc *q = &like.definition;
    struct sequence_origin      origin = like.run.origin;
    struct sequence_position    p = origin.position;
    size_t                      first = s->spare_count;

    for (uint32_t i = 0; i < takes && sequence_take(q, &p, &like.run); i++) {
        int64_t before = origin.position.last;

        if (i > 0 && (q->increment > 0 ? like.run.first > before : like.run.first < before)) {
            s->spares[s->spare_count - 1].run.last = like.run.last;
            s->spares[s->spare_count - 1].run.count += like.run.count;
        } else {
            like.run.origin = origin;
            HEAP_GROW(s->heap, s->spares, s->spare_count, s->spare_capacity);
            s->spares[s->spare_count++] = like;
        }
        origin.position = p;
    }
    /* The last spare is used first. */
    for (size_t end = s->spare_count; first + 1 < end; first++, end--) {
        like = s->spares[first];
        s->spares[first] = s->spares[end - 1];
        s->spares[end - 1] = like;
    }
}

status spares_prefetch(struct sql_context *c, const struct table_desc *d, uint32_t takes)
{
    struct spare all = {d->storage_id, d->sequence, .is_ahead = true, .taker = c->executions};

    TRY_RETURN(sequence_ask_next(catalog_view_catalog(c->catalog), d, takes, &all.run));
    add_rounds(c->sequences, all, takes);
    return STATUS_OK;
}

/* From `first` to the end of the cache. */
static struct sequence_run run_of(const struct taken *t, int64_t first)
{
    return (struct sequence_run){first, t->last, 1 + steps_between(&t->definition, first, t->last),
                                 t->origin};
}

bool spare_take(struct sequence_session *s, const struct table_desc *d, uint32_t takes,
                struct sequence_run *out)
{
    struct spare *x = next_spare(s, d->storage_id);
    uint64_t      cache = (uint64_t)d->sequence.cache;

    if (x == NULL || !sequence_steps_alike(&x->definition, &d->sequence))
        return false;
    *out = x->run;
    out->count = x->run.count / takes < cache ? x->run.count : takes * cache;
    out->last = stepped(&x->definition, out->first, out->count - 1);
    x->run.first = stepped(&x->definition, out->last, 1);
    x->run.origin.position = (struct sequence_position){out->last, true};
    x->run.count -= out->count;
    if (x->run.count == 0)
        remove_spare(s, x);
    return true;
}

void spares_drop(struct sequence_session *s, uint64_t storage_id)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->spare_count; i++)
        if (s->spares[i].storage_id != storage_id)
            s->spares[kept++] = s->spares[i];
    s->spare_count = kept;
}

/* ---- unused values ---- */

static void empty_caches(struct sequence_session *s, const void *taker, bool spares_them)
{
    uint64_t oid;
    void    *value;

    for (size_t at = 0; umap_next(&s->taken, &at, &oid, &value);) {
        struct taken *t = value;

        if (t->last == t->current || !t->is_for_statement || (taker != NULL && t->taker != taker))
            continue;
        if (spares_them) {
            struct sequence_run run = run_of(t, stepped(&t->definition, t->current, 1));

            run.origin.position = (struct sequence_position){t->current, true};
            add_spare(s, t, run);
        }
        t->last = t->current;
        s->version++;
    }
}

void sequence_drop_unused(struct sequence_session *s, const void *taker)
{
    size_t kept = 0;

    if (s->pins > 0)
        return;
    empty_caches(s, taker, false);
    for (size_t i = 0; i < s->spare_count; i++)
        if (!s->spares[i].is_ahead || (taker != NULL && s->spares[i].taker != taker))
            s->spares[kept++] = s->spares[i];
    s->spare_count = kept;
}

void sequence_forget(struct sequence_session *s)
{
    sequence_drop_unused(s, NULL);
    if (s->pins == 0)
        s->spare_count = 0;
}

/* After some errors the request could be slow, or would only delay the next attempt. */
static bool is_worth_a_request(status why)
{
    const char *state = st_ok(why) ? "" : status_sqlstate(why);

    return strncmp(state, "08", 2) != 0 && strncmp(state, "40", 2) != 0 &&
           strncmp(state, "57", 2) != 0;
}

/* The last run of some sequence, with the rounds of a cycle that lead up to it. */
static struct spare last_values(const struct sequence_session *s)
{
    struct spare x = s->spares[0];

    for (const struct spare *y = s->spares + 1; y < s->spares + s->spare_count; y++) {
        if (y->storage_id != x.storage_id)
            continue;
        if (y->run.last != x.run.origin.position.last || y->run.origin.sets != x.run.origin.sets)
            break;
        x.run.origin.position = y->run.origin.position;
    }
    return x;
}

/* Only the last values of a sequence can be returned. An error only leaves a gap. */
void sequence_return_unused(struct sql_context *c, const void *taker, status why)
{
    struct sequence_session *s = c->sequences;

    if (s->pins > 0)
        return;
    empty_caches(s, taker, true);
    while (s->spare_count > 0) {
        struct spare      x = last_values(s);
        struct table_desc d = {.storage_id = x.storage_id, .sequence = x.definition};

        spares_drop(s, x.storage_id);
        if (is_worth_a_request(why))
            st_clear(sequence_ask_return(catalog_view_catalog(c->catalog), &d, &x.run));
    }
}

/* ---- the log ---- */

uint64_t sequence_calls(const struct sequence_session *s)
{
    return s->calls;
}

void log_clear(struct sequence_session *s)
{
    s->log_count = 0;
}

void log_call(struct sequence_session *s, uint32_t oid, const struct taken *before,
              enum value_source source)
{
    s->calls++;
    if (s->watchers == 0)
        return;
    if (source == VALUE_CACHED && s->log_count > 0 && s->log[s->log_count - 1].oid == oid) {
        s->log[s->log_count - 1].count++;
        return;
    }
    if (s->log_count >= LOG_MAX && s->pins == 0) {
        memmove(s->log, s->log + s->log_count - LOG_MAX / 2, LOG_MAX / 2 * sizeof *s->log);
        s->log_count = LOG_MAX / 2;
    }
    HEAP_GROW(s->heap, s->log, s->log_count, s->log_capacity);
    s->log[s->log_count++] =
        (struct logged_calls){.oid = oid,
                              .last_oid_before = s->last_oid,
                              .count = 1,
                              .source = source,
                              .had_taken = before != NULL,
                              .before = before != NULL ? *before : (struct taken){0}};
}

void sequence_watch(struct sequence_session *s)
{
    s->watchers++;
}

void sequence_unwatch(struct sequence_session *s)
{
    ASSERT(s->watchers > 0);
    if (--s->watchers > 0)
        return;
    log_clear(s);
    if (s->log_capacity > LOG_KEPT) {
        heap_free(s->log);
        s->log = NULL;
        s->log_capacity = 0;
    }
}

uint64_t sequence_pin(struct sequence_session *s)
{
    sequence_watch(s);
    s->pins++;
    return s->calls;
}

void sequence_unpin(struct sequence_session *s)
{
    ASSERT(s->pins > 0);
    s->pins--;
    sequence_unwatch(s);
}

void sequence_note_seen(struct sequence_session *s)
{
    if (s->pins == 0)
        log_clear(s);
}

/* ---- rewinding ---- */

static struct guess *guess_of(const struct sequence_session *s, uint32_t oid)
{
    for (size_t i = 0; i < s->guess_count; i++)
        if (s->guesses[i].oid == oid)
            return &s->guesses[i];
    return NULL;
}

/* Rewind the first call of the entry. `t` is the state after that call. */
static void rewind_first(struct sequence_session *s, const struct logged_calls *e, struct taken *t)
{
    s->last_oid = e->last_oid_before;
    value_log_rewind(s->values, t->storage_id, 1);
    if (e->source == VALUE_CACHED) {
        t->current = e->before.current;
        return;
    }
    if (e->source == VALUE_DRAWN) {
        add_spare(s, t, run_of(t, t->current));
    } else if (e->source == VALUE_GUESSED) {
        struct guess *g = guess_of(s, e->oid);

        if (--g->takes == 0)
            *g = s->guesses[--s->guess_count];
    }
    if (e->had_taken)
        *t = e->before;
    else
        heap_free(umap_remove(&s->taken, e->oid));
}

void sequence_rewind(struct sequence_session *s, uint64_t position)
{
    while (s->calls > position && s->log_count > 0) {
        struct logged_calls *e = &s->log[s->log_count - 1];
        struct taken        *t = umap_get(&s->taken, e->oid);
        uint64_t             cached = MIN(e->count - 1, s->calls - position);

        s->version++;
        t->current = stepped_back(&t->definition, t->current, cached);
        value_log_rewind(s->values, t->storage_id, cached);
        e->count -= cached;
        s->calls -= cached;
        if (s->calls == position)
            break;
        rewind_first(s, e, t);
        s->log_count--;
        s->calls--;
    }
}

void sequence_rewind_between(struct sequence_session *s, uint64_t position, uint64_t end)
{
    uint64_t    calls = s->calls, at = calls;
    uint32_t    last_oid = s->last_oid;
    size_t      count = s->log_count;
    struct umap later;
    bool        is_apart;

    if (end >= calls) {
        sequence_rewind(s, position);
        return;
    }
    umap_init(&later, s->heap);
    for (; count > 0 && at > end; at -= s->log[count].count)
        umap_put(&later, s->log[--count].oid, s);
    is_apart = at == end;
    for (size_t i = count; is_apart && i > 0 && at > position; at -= s->log[i].count)
        is_apart = !umap_has(&later, s->log[--i].oid);
    umap_deinit(&later);
    if (!is_apart || s->pins > 0)
        return;
    s->log_count = count;
    s->calls = end;
    sequence_rewind(s, position);
    log_clear(s);
    s->calls = calls;
    s->last_oid = last_oid;
}

/* ---- guesses ---- */

bool guess_take(struct sequence_session *s, const struct table_desc *d, struct sequence_run *out)
{
    const struct taken *t = umap_get(&s->taken, d->oid);
    struct guess       *g = guess_of(s, d->oid);

    ASSERT(s->pins > 0);
    *out = (struct sequence_run){0};
    if (t == NULL || t->storage_id != d->storage_id ||
        (g != NULL && g->takes == SEQUENCE_TAKES_MAX) ||
        !sequence_take(&d->sequence, &(struct sequence_position){t->last, true}, out))
        return false;
    out->origin.sets = t->origin.sets;
    if (g == NULL) {
        HEAP_GROW(s->heap, s->guesses, s->guess_count, s->guess_capacity);
        g = &s->guesses[s->guess_count++];
        *g = (struct guess){.oid = d->oid, .first = out->first};
    }
    g->takes++;
    return true;
}

/* A sequence is guessed only if it has no spare values. So the values that are allocated now are
 * its only spares. */
status sequence_validate_guesses(struct sql_context *c, bool *were_right)
{
    struct sequence_session *s = c->sequences;

    *were_right = true;
    for (const struct guess *g = s->guesses; g < s->guesses + s->guess_count; g++) {
        const struct taken      *t = umap_get(&s->taken, g->oid);
        const struct table_desc *d;
        struct sequence_run      run;

        TRY_RETURN(catalog_table_by_oid(c->catalog, g->oid, &d));
        if (d == NULL || d->storage_id != t->storage_id)
            return status_new(ST_UNDEFINED_TABLE, "the sequence has been dropped");
        TRY_RETURN(sequence_ask_next(catalog_view_catalog(c->catalog), d, g->takes, &run));
        add_rounds(s, (struct spare){d->storage_id, d->sequence, .run = run}, g->takes);
        *were_right &= run.first == g->first && run.last == t->last;
    }
    return STATUS_OK;
}

void sequence_keep_guesses(struct sequence_session *s)
{
    for (size_t i = 0; i < s->guess_count; i++)
        spares_drop(s, ((const struct taken *)umap_get(&s->taken, s->guesses[i].oid))->storage_id);
    s->guess_count = 0;
    log_clear(s);
}
