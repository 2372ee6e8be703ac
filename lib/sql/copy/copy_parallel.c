/* Lines are queued in a ring of chunks. A full chunk is offered to another worker. The thread that
 * first moves a chunk from OFFERED to PARSING parses it, so a busy worker delays nothing.
 *
 * A chunk belongs to the statement's thread, except for its parser while it is PARSING. A parser
 * also reads the COPY's constant data; copy_parallel_free() waits for that. A work item that has
 * not returned touches only the `state` and `owner` of its chunk, and keeps the chunk allocated. */
#include "sql/copy/copy_parallel.h"

#include <stdatomic.h>

#include "base/assert.h"
#include "sql/exec/parallel/worker_pool.h"
#include "sql/extension/vector/vector.h"
#include "sql/table/table_build.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/network.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"
#include "sql/types/user.h"
#include "txn/bulk/load.h"

enum {
    HELPERS_MAX = 3, /* more would wait for the statement's thread */
    CHUNKS_PER_HELPER = 5,
    OFFERS_PER_HELPER = 3,
    LINES_MAX = 2048,
    FIELDS_MAX = 16384,
    TEXT_SIZE = 128 << 10,
    VALUES_SIZE_MAX = 1 << 20,
    TEXT_AHEAD = 2048, /* bytes that are prefetched */
    FORCED_LINES = 3,  /* per chunk, with force_parallel_mode */
};

enum chunk_state { CHUNK_IDLE, CHUNK_OFFERED, CHUNK_PARSING, CHUNK_PARSED };

struct chunk {
    _Atomic int           state;
    struct copy_parallel *owner;   /* NULL once the statement has ended */
    unsigned              offers;  /* work items that have not returned */
    struct heap_foreign   foreign; /* frees `arena` if the node is destroyed first */
    struct mem_account    account;
    struct arena         *arena; /* the values' bytes; from malloc, which any thread may use */
    size_t                count, parsed_count, text_size;
    struct chunk_line {
        uint64_t    number;
        uint32_t    start, size;
        const char *bytes; /* where `arena` stood before the line was parsed */
    } lines[LINES_MAX];
    datum values[FIELDS_MAX];
    bool  nulls[FIELDS_MAX];
    char  text[TEXT_SIZE];
};

struct offer {
    struct work_item item;
    struct chunk    *chunk;
    unsigned         worker;
};

struct copy_parallel {
    /* Constant. */
    const struct copy  *copy;
    const struct type **types; /* by column; NULL: its field is not parsed */
    struct sql_settings settings;
    int64_t             txn_start_us;
    const char         *zone_name; /* NULL: there is no zone */
    uint64_t            zone_fingerprint;
    size_t              lines_max, chunk_count;
    /* Only the statement's thread uses the rest. */
    struct chunk       *chunks[HELPERS_MAX * CHUNKS_PER_HELPER];
    size_t              first, full_count; /* the chunk after the full ones is being filled */
    size_t              taken;             /* lines of the first chunk */
    size_t              line_count;
    unsigned            offers[WORKERS_MAX + 1]; /* by worker */
    struct env_cond     has_returned;
};

static const size_t chunk_memory = sizeof(struct chunk) + VALUES_SIZE_MAX;

/* ---- parsing, on any thread ---- */

bool copy_parallel_parses(const struct type *t)
{
    static const uint32_t oids[] = {
        OID_BOOL,    OID_INT2,  OID_INT4,    OID_INT8,      OID_FLOAT4,      OID_FLOAT8,
        OID_NUMERIC, OID_TEXT,  OID_VARCHAR, OID_BPCHAR,    OID_BYTEA,       OID_UUID,
        OID_INET,    OID_DATE,  OID_TIME,    OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_INTERVAL,
        OID_JSON,    OID_JSONB, OID_VECTOR,  OID_HALFVEC,   OID_SPARSEVEC};

    for (size_t i = 0; !type_oid_is_user(t->oid) && t->base_oid == 0 && i < ARRAY_LEN(oids); i++)
        if (t->oid == oids[i] || t->element_oid == oids[i])
            return true;
    return false;
}

static status parse_line(const struct copy_parallel *p, struct sql_context *c, struct chunk *k,
                         struct arena *scratch)
{
    const struct copy *copy = p->copy;
    struct chunk_line *line = &k->lines[k->parsed_count];
    slice              text = slice_make(k->text + line->start, line->size);
    datum             *values = k->values + k->parsed_count * copy->column_count;
    bool              *nulls = k->nulls + k->parsed_count * copy->column_count;
    struct copy_field *fields;
    size_t             count;

    arena_reset(scratch);
    line->bytes = arena_alloc(k->arena, 0);
    TRY_RETURN(string_check(text));
    TRY_RETURN(copy_split(&copy->options, scratch, text, &fields, &count));
    if (count != copy->column_count)
        return STATUS_NO_DATA;
    for (size_t i = 0; i < count; i++) {
        const struct type *t = p->types[i];

        nulls[i] = fields[i].is_null;
        if (nulls[i])
            continue;
        if (t == NULL)
            TRY_RETURN(arena_try_copy(k->arena, fields[i].text, &values[i].s));
        else
            TRY_RETURN(
                t->input(c, k->arena, t, fields[i].text, copy->columns[i]->typmod, &values[i]));
    }
    return mem_account_check(&k->account);
}

/* Each thread has its own copies of the time zones. */
static bool find_zone(const struct copy_parallel *p, struct sql_context *c)
{
    status st;
    bool   is_same;

    if (p->zone_name == NULL)
        return true;
    st = time_zone_find(c->time_zones, slice_cstr(p->zone_name), &c->settings.time_zone);
    is_same = st_ok(st) && time_zone_fingerprint(c->settings.time_zone) == p->zone_fingerprint;
    st_clear(st);
    return is_same;
}

/* Does nothing unless the chunk is OFFERED. Parsing stops at the first line that fails. */
static void MAY_YIELD parse_chunk(struct chunk *k, struct env *env, struct time_zones *zones)
{
    const struct copy_parallel *p;
    struct sql_context          c = {.env = env, .account = &k->account, .time_zones = zones};
    struct arena               *scratch;
    status                      st = STATUS_OK;

    if (!atomic_compare_exchange_strong(&k->state, &(int){CHUNK_OFFERED}, CHUNK_PARSING))
        return;
    p = k->owner;
    c.settings = p->settings;
    c.txn_start_us = p->txn_start_us;
    scratch = arena_new(env_heap(env), NULL);
    if (find_zone(p, &c))
        while (k->parsed_count < k->count && st_ok(st = parse_line(p, &c, k, scratch)))
            k->parsed_count++;
    st_clear(st);
    arena_free(scratch);
    atomic_store(&k->state, CHUNK_PARSED);
}

static void run_offer(struct work_item *e, struct pool_member *helper)
{
    const struct thread_resources *resources = worker_pool_resources(helper);

    parse_chunk(CONTAINER_OF(e, struct offer, item)->chunk, resources->env, resources->time_zones);
}

/* ---- chunks ---- */

static void free_values(struct heap_foreign *f)
{
    arena_free(CONTAINER_OF(f, struct chunk, foreign)->arena);
}

static struct chunk *chunk_new(struct copy_parallel *p)
{
    struct heap  *heap = env_heap(p->copy->context->env);
    struct chunk *k = heap_must_alloc(heap, 1, sizeof *k);

    k->owner = p;
    mem_account_init(&k->account, NULL, "parallel worker", VALUES_SIZE_MAX);
    k->arena = arena_new(NULL, &k->account);
    k->foreign.close = free_values;
    heap_attach(heap, &k->foreign);
    return k;
}

static void free_if_unused(struct chunk *k)
{
    if (k->owner != NULL || k->offers > 0)
        return;
    heap_foreign_close(&k->foreign);
    heap_free(k);
}

static struct chunk *chunk_at(const struct copy_parallel *p, size_t position)
{
    return p->chunks[(p->first + position) % p->chunk_count];
}

static void on_return(struct work_item *e)
{
    struct offer *o = CONTAINER_OF(e, struct offer, item);
    struct chunk *k = o->chunk;

    k->offers--;
    if (k->owner != NULL) {
        k->owner->offers[o->worker]--;
        env_broadcast(k->owner->copy->context->env, &k->owner->has_returned);
    }
    heap_free(o);
    free_if_unused(k);
}

/* A worker that parses for this statement is not idle, but may take more. 0: there is none. */
static unsigned find_helper(const struct copy_parallel *p)
{
    const struct sql_context *c = p->copy->context;
    uint64_t                  helping = 0;
    unsigned                  best = 0, count = 0, idle = 0;

    for (unsigned worker = 1; worker <= WORKERS_MAX; worker++) {
        if (p->offers[worker] == 0)
            continue;
        helping |= UINT64_C(1) << (worker - 1);
        count++;
        if (p->offers[worker] < (best != 0 ? p->offers[best] : OFFERS_PER_HELPER))
            best = worker;
    }
    if (count < p->chunk_count / CHUNKS_PER_HELPER)
        idle = worker_pool_find(c->worker_pool, helping, c->settings.forces_parallel);
    return idle != 0 ? idle : best;
}

static void offer_chunk(struct copy_parallel *p, struct chunk *k)
{
    struct sql_context *c = p->copy->context;
    unsigned            worker = find_helper(p);
    struct offer       *o;

    if (worker == 0)
        return;
    o = heap_must_alloc(env_heap(c->env), 1, sizeof *o);
    *o = (struct offer){{.run = run_offer, .on_return = on_return}, k, worker};
    k->offers++;
    p->offers[worker]++;
    worker_pool_send(c->worker_pool, worker, &o->item);
}

static void finish_chunk(struct copy_parallel *p)
{
    atomic_store(&chunk_at(p, p->full_count++)->state, CHUNK_OFFERED);
}

/* The first chunk is needed now, and is not worth sending. */
static void offer_chunks(struct copy_parallel *p)
{
    for (size_t i = 1; i < p->full_count; i++) {
        struct chunk *k = chunk_at(p, i);

        if (k->offers == 0 && atomic_load(&k->state) == CHUNK_OFFERED)
            offer_chunk(p, k);
    }
}

/* ---- the queue ---- */

struct copy_parallel *copy_parallel_new(const struct copy *copy)
{
    const struct sql_context *c = copy->context;
    const struct time_zone   *zone = c->settings.time_zone;
    size_t                    helpers = MIN(c->settings.helpers_max, (size_t)HELPERS_MAX);
    struct copy_parallel     *p;

    helpers = MIN(helpers, worker_pool_other_count(c->worker_pool));
    helpers = MIN(helpers, table_chunk_size(c) / 2 / (CHUNKS_PER_HELPER * chunk_memory));
    if (helpers == 0 || copy->column_count == 0 || txn_memory_is_short(c->txn))
        return NULL;
    p = ARENA_NEW(copy->arena, struct copy_parallel);
    *p = (struct copy_parallel){
        .copy = copy,
        .types = ARENA_ARRAY(copy->arena, const struct type *, copy->column_count),
        .settings = c->settings,
        .txn_start_us = c->txn_start_us,
        .zone_name = zone != NULL ? arena_strdup(copy->arena, time_zone_name(zone)) : NULL,
        .zone_fingerprint = zone != NULL ? time_zone_fingerprint(zone) : 0,
        .lines_max = c->settings.forces_parallel
                         ? FORCED_LINES
                         : MIN(FIELDS_MAX / copy->column_count, (size_t)LINES_MAX),
        .chunk_count = helpers * CHUNKS_PER_HELPER};
    for (size_t i = 0; i < copy->column_count; i++) {
        const struct type *t = type_by_oid(copy->columns[i]->type);

        p->types[i] = copy_parallel_parses(t) ? t : NULL;
    }
    for (size_t i = 0; i < p->chunk_count; i++)
        p->chunks[i] = chunk_new(p);
    env_cond_init(&p->has_returned);
    if (c->account != NULL)
        mem_account_charge(c->account, p->chunk_count * chunk_memory);
    return p;
}

void copy_parallel_free(struct copy_parallel *p)
{
    if (p == NULL)
        return;
    for (size_t i = 0; i < p->chunk_count; i++)
        atomic_compare_exchange_strong(&p->chunks[i]->state, &(int){CHUNK_OFFERED}, CHUNK_IDLE);
    for (size_t i = 0; i < p->chunk_count; i++) {
        struct chunk *k = p->chunks[i];

        while (atomic_load(&k->state) == CHUNK_PARSING)
            env_wait_uncancelled(p->copy->context->env, &p->has_returned);
        k->owner = NULL;
        free_if_unused(k);
    }
    env_cond_deinit(&p->has_returned);
    if (p->copy->context->account != NULL)
        mem_account_release(p->copy->context->account, p->chunk_count * chunk_memory);
}

/* One chunk stays free for a line that does not fit in the one being filled. */
bool copy_parallel_wants_lines(const struct copy_parallel *p)
{
    return p->full_count + 1 < p->chunk_count;
}

bool copy_parallel_add(struct copy_parallel *p, slice line, uint64_t number)
{
    struct chunk *k = chunk_at(p, p->full_count);

    ASSERT(copy_parallel_wants_lines(p));
    if (line.size > TEXT_SIZE)
        return false;
    if (k->count == p->lines_max || k->text_size + line.size > TEXT_SIZE) {
        finish_chunk(p);
        offer_chunks(p);
        k = chunk_at(p, p->full_count);
    }
    for (size_t at = k->text_size + TEXT_AHEAD;
         at < MIN(k->text_size + TEXT_AHEAD + line.size, (size_t)TEXT_SIZE); at += CACHE_LINE_SIZE)
        PREFETCH_WRITE(k->text + at);
    k->lines[k->count++] =
        (struct chunk_line){number, (uint32_t)k->text_size, (uint32_t)line.size, NULL};
    if (line.size > 0)
        memcpy(k->text + k->text_size, line.data, line.size);
    k->text_size += line.size;
    p->line_count++;
    return true;
}

size_t copy_parallel_count(const struct copy_parallel *p)
{
    return p->line_count;
}

static void recycle_first(struct copy_parallel *p)
{
    struct chunk *k = chunk_at(p, 0);

    atomic_store(&k->state, CHUNK_IDLE);
    k->count = k->parsed_count = k->text_size = 0;
    arena_reset(k->arena);
    k->account.failed = false;
    p->first = (p->first + 1) % p->chunk_count;
    p->full_count--;
    p->taken = 0;
}

/* If no helper has begun the first chunk, the statement parses its lines as it inserts them.
 * While a helper finishes it, this thread parses later chunks. */
static void MAY_YIELD await_first(struct copy_parallel *p)
{
    struct sql_context *c = p->copy->context;
    struct chunk       *k = chunk_at(p, 0);

    if (p->full_count == 0)
        finish_chunk(p);
    env_yield(c->env); /* lets work items return */
    offer_chunks(p);
    if (atomic_compare_exchange_strong(&k->state, &(int){CHUNK_OFFERED}, CHUNK_PARSED))
        return;
    for (size_t i = p->full_count; --i > 0 && atomic_load(&k->state) == CHUNK_PARSING;)
        parse_chunk(chunk_at(p, i), c->env, c->time_zones);
    while (atomic_load(&k->state) == CHUNK_PARSING)
        env_wait_uncancelled(c->env, &p->has_returned);
}

/* A trigger may change them in the middle of the statement. */
static bool has_same_settings(const struct copy_parallel *p)
{
    const struct sql_settings *now = &p->copy->context->settings;

    return now->date_order == p->settings.date_order &&
           now->interval_style == p->settings.interval_style &&
           now->time_zone == p->settings.time_zone;
}

/* The values are in the cache of another core. Their bytes are rarely longer than their line. */
static void prefetch_values(const struct chunk *k, size_t position, size_t column_count)
{
    const struct chunk_line *line = &k->lines[position];

    for (size_t at = 0; at < column_count * sizeof(datum); at += CACHE_LINE_SIZE)
        PREFETCH((const char *)(k->values + position * column_count) + at);
    for (size_t at = 0; at < MIN(line->size, (size_t)TEXT_AHEAD); at += CACHE_LINE_SIZE)
        PREFETCH((const char *)((uintptr_t)line->bytes + at));
}

void copy_parallel_take(struct copy_parallel *p, struct parsed_line *out)
{
    const struct chunk      *k;
    const struct chunk_line *line;

    ASSERT(p->line_count > 0);
    if (p->taken == chunk_at(p, 0)->count)
        recycle_first(p);
    if (p->taken == 0)
        await_first(p);
    k = chunk_at(p, 0);
    line = &k->lines[p->taken];
    *out = (struct parsed_line){.text = slice_make(k->text + line->start, line->size),
                                .number = line->number};
    if (p->taken < k->parsed_count && has_same_settings(p)) {
        out->values = k->values + p->taken * p->copy->column_count;
        out->nulls = k->nulls + p->taken * p->copy->column_count;
    }
    if (++p->taken < k->parsed_count)
        prefetch_values(k, p->taken, p->copy->column_count);
    p->line_count--;
}
