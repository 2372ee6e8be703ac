#include "sql/statement/result_cache.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/metrics.h"
#include "base/planted.h"
#include "env/env.h"
#include "kv/revalidate.h"
#include "sql/catalog/partition_change.h"
#include "sql/exec/batch_copy.h"
#include "sql/knobs.h"
#include "sql/plan/node.h"
#include "sql/statement/cacheability.h"
#include "txn/historical.h"
#include "txn/reuse.h"

enum {
    EXPIRY_US = 600 * 1000 * 1000,
    POOL_DIVISOR = 32,  /* the cache may take this part of the node's limit */
    ROLE_DIVISOR = 4,   /* a role keeps entries while it uses less than this part of its limit */
    ENTRY_DIVISOR = 16, /* an entry may take this part of the cache, and of its role's limit */
};

struct entry {
    struct list           link;      /* in the cache's `entries`; empty: being filled, or evicted */
    struct list           user_link; /* empty: charged to the pool */
    struct arena         *arena;     /* contains the entry */
    int                   references;
    uint64_t              version, used_us; /* of the catalog; of the last hit */
    slice                 key;
    struct recorded_reads reads;
    struct batch         *batches;
    size_t                batch_count, batch_capacity;
    uint64_t              row_count;
};

struct result_cache {
    struct env           *env;
    struct mem_account   *pool;
    plan_environment_fn  *environment;
    struct result_cache  *root;    /* may be this one */
    struct umap           by_hash; /* of the key; a collision replaces the older entry */
    struct list           entries; /* least recently used first */
    size_t                size, size_max;
    uint64_t              version; /* of all entries */
    /* Only in the root. */
    struct metrics       *metrics;
    struct metric_counter outcomes[CACHE_OUTCOME_COUNT];
    struct metric_gauge   bytes;
    bool                  skips_validation;
};

struct cache_user {
    struct result_cache *cache;
    struct mem_account  *account;
    struct list          entries; /* all that are charged to it */
    bool                 is_forced, has_hidden_call;
};

struct cache_run {
    struct cache_user *user;
    enum cache_outcome outcome;
    struct entry      *entry;  /* an owned reference to the one that is served or filled; or NULL */
    size_t             served; /* batches */
    struct txn        *recording; /* the transaction that fills `reads`; or NULL */
    struct readset     reads;
};

/* ---- entries ---- */

static uint64_t hash_of(slice key)
{
    return hash_bytes(key.data, key.size, 0);
}

static void entry_unref(struct entry *e)
{
    if (e == NULL || --e->references > 0)
        return;
    list_remove(&e->user_link);
    arena_free(e->arena);
}

static void evict(struct result_cache *cache, struct entry *e)
{
    if (e == NULL || list_empty(&e->link))
        return;
    umap_remove(&cache->by_hash, hash_of(e->key));
    list_remove(&e->link);
    cache->size -= arena_size(e->arena);
    metric_gauge_add(&cache->root->bytes, -(int64_t)arena_size(e->arena));
    entry_unref(e);
}

static struct entry *oldest(const struct result_cache *cache)
{
    return CONTAINER_OF(cache->entries.next, struct entry, link);
}

static void shrink(struct result_cache *cache, size_t size_max)
{
    while (cache->size > size_max)
        evict(cache, oldest(cache));
}

static void mark_used(struct result_cache *cache, struct entry *e)
{
    e->used_us = env_mono_us(cache->env);
    list_remove(&e->link);
    list_push_back(&cache->entries, &e->link);
}

static void insert(struct result_cache *cache, struct entry *e)
{
    evict(cache, umap_get(&cache->by_hash, hash_of(e->key)));
    umap_put(&cache->by_hash, hash_of(e->key), e);
    e->references++;
    mark_used(cache, e);
    cache->size += arena_size(e->arena);
    metric_gauge_add(&cache->root->bytes, (int64_t)arena_size(e->arena));
    KNOB_HIT(RESULT_CACHE_SIZE, cache->size > cache->size_max);
    shrink(cache, cache->size_max);
}

/* ---- the cache ---- */

struct result_cache *result_cache_new(struct env *env, struct mem_account *pool,
                                      plan_environment_fn *environment, struct result_cache *root)
{
    struct result_cache *cache = heap_must_alloc(env_heap(env), 1, sizeof *cache);

    *cache = (struct result_cache){.env = env,
                                   .pool = pool,
                                   .environment = environment,
                                   .root = root != NULL ? root : cache,
                                   .size_max = KNOB(RESULT_CACHE_SIZE)};
    if (pool->limit != 0)
        cache->size_max = MIN(cache->size_max, pool->limit / POOL_DIVISOR);
    umap_init(&cache->by_hash, env_heap(env));
    list_init(&cache->entries);
    return cache;
}

void result_cache_free(struct result_cache *cache)
{
    shrink(cache, 0);
    if (cache->metrics != NULL) {
        metrics_remove(cache->metrics, &cache->bytes);
        for (size_t i = 0; i < CACHE_OUTCOME_COUNT; i++)
            metrics_remove(cache->metrics, &cache->outcomes[i]);
    }
    umap_deinit(&cache->by_hash);
    heap_free(cache);
}

void result_cache_reclaim(struct result_cache *cache, const struct mem_account *full,
                          size_t used_max)
{
    for (struct list *it = cache->entries.next; it != &cache->entries && full->used > used_max;) {
        struct entry             *e = CONTAINER_OF(it, struct entry, link);
        const struct mem_account *a = arena_account(e->arena);

        it = it->next;
        while (a != NULL && a != full)
            a = a->parent;
        if (a != NULL)
            evict(cache, e);
    }
}

void result_cache_expire(struct result_cache *cache)
{
    while (cache->size > 0 && oldest(cache)->used_us + EXPIRY_US < env_mono_us(cache->env))
        evict(cache, oldest(cache));
}

void result_cache_register_metrics(struct result_cache *root, struct metrics *m)
{
    static const struct metric_desc bytes = {METRIC_GAUGE, "linera_sql_result_cache_bytes",
                                             "Memory held by cached query results.", 0};
    static const struct metric_desc lookups = {
        METRIC_COUNTER, "linera_sql_result_cache_lookups_total",
        "Statements that ran with the result cache on, by outcome.", 0};

    root->metrics = m;
    metrics_add(m, &bytes, 1, &root->bytes, NULL);
#define X(name, label, text)                                                                       \
    metrics_add(m, &lookups, 1, &root->outcomes[CACHE_##name], "outcome=\"" label "\"");
    CACHE_OUTCOMES(X)
#undef X
}

uint64_t result_cache_hits(const struct result_cache *root)
{
    return metric_get(&root->outcomes[CACHE_HIT]);
}

void result_cache_plant_bug(struct result_cache *root)
{
    root->skips_validation = true;
}

/* ---- users ---- */

struct cache_user *cache_user_new(struct result_cache *cache, struct mem_account *account)
{
    struct cache_user *u = heap_must_alloc(env_heap(cache->env), 1, sizeof *u);

    *u = (struct cache_user){.cache = cache, .account = account};
    list_init(&u->entries);
    return u;
}

void cache_user_force(struct cache_user *u, bool is_forced)
{
    u->is_forced = is_forced;
}

void cache_user_note_hidden_call(struct cache_user *u)
{
    if (u != NULL)
        u->has_hidden_call = true;
}

void cache_user_free(struct cache_user *u)
{
    for (struct list *it; u != NULL && (it = list_pop_front(&u->entries)) != NULL;)
        arena_set_account(CONTAINER_OF(it, struct entry, user_link)->arena, u->cache->pool);
    heap_free(u);
}

static void charge(struct cache_user *u, struct entry *e)
{
    arena_set_account(e->arena, u->account);
    list_push_back(&u->entries, &e->user_link);
}

/* ---- storing ---- */

/* Invariant 2. */
static bool sees_version(struct sql_context *c, uint64_t version)
{
    return catalog_version(c->catalog) == version && catalog_view_is_newest(c->catalog);
}

/* An entry cannot be reclaimed while it is filled, so it must stay far below every limit. */
static bool has_space(const struct cache_run *run, size_t more)
{
    size_t limit = run->user->cache->size_max;

    for (const struct mem_account *a = run->user->account; a != NULL; a = a->parent)
        if (a->limit != 0)
            limit = MIN(limit, a->limit);
    return arena_size(run->entry->arena) + more <= limit / ENTRY_DIVISOR;
}

static void begin_entry(struct runner *r, slice key)
{
    struct cache_run *run = r->cached;
    struct arena     *a = arena_new(env_heap(r->context->env), NULL);

    run->entry = ARENA_NEW(a, struct entry);
    *run->entry = (struct entry){
        .arena = a, .references = 1, .version = r->planned->version, .key = arena_copy(a, key)};
    list_init(&run->entry->link);
    list_init(&run->entry->user_link);
    charge(run->user, run->entry);
    run->user->has_hidden_call = false;
    readset_init(&run->reads, arena_heap(a));
    run->recording = r->context->txn;
    txn_record_reads(run->recording, &run->reads);
}

static void release_entry(struct cache_run *run)
{
    if (run->recording != NULL) {
        txn_record_reads(run->recording, NULL);
        readset_deinit(&run->reads);
    }
    entry_unref(run->entry);
    run->recording = NULL;
    run->entry = NULL;
}

static void add_rows(struct cache_run *run, const struct batch *b)
{
    struct entry *e = run->entry;

    if (!has_space(run, batch_copy_size(b))) {
        run->outcome = CACHE_LARGE;
        release_entry(run);
        return;
    }
    ARENA_GROW(e->arena, e->batches, e->batch_count, e->batch_capacity);
    e->batches[e->batch_count++] = batch_copy(e->arena, b);
    e->row_count += batch_live_count(b);
}

static void finish_entry(struct sql_context *c, struct cache_run *run)
{
    struct entry *e = run->entry;

    e->reads = txn_recorded_reads(run->recording, e->arena);
    if (e->reads.count == 0)
        run->outcome = CACHE_NO_TABLE;
    else if (run->user->has_hidden_call)
        run->outcome = CACHE_FUNCTION;
    else if (!has_space(run, 0))
        run->outcome = CACHE_LARGE;
    else if (!sees_version(c, e->version))
        run->outcome = CACHE_SCHEMA;
    else
        insert(run->user->cache, e);
    release_entry(run);
}

/* ---- lookups ---- */

static bool is_expensive(const struct plan *p)
{
    double cost = p->root->total;

    for (size_t i = 0; i < p->subplan_count; i++)
        cost += p->subplans[i]->node->total;
    return KNOB_HIT(RESULT_CACHE_COST_MIN, cost >= (double)KNOB(RESULT_CACHE_COST_MIN));
}

/* Returns CACHE_MISS, or why the run cannot use the cache. */
static enum cache_outcome find_key(struct runner *r, const struct plan_values *params,
                                   struct buf *key)
{
    struct sql_context        *c = r->context;
    const struct cacheability *k = r->planned->cacheability;

    if (k->outcome != CACHE_MISS)
        return k->outcome;
    if (!c->result_cache->is_forced && !is_expensive(r->planned->plan))
        return CACHE_CHEAP;
    if (txn_as_of(c->txn) != 0)
        return CACHE_HISTORICAL;
    if (txn_has_writes(c->txn))
        return CACHE_WRITTEN;
    if (r->instrument && k->hides_rows)
        return CACHE_RESTRICTED;
    if (!c->result_cache->cache->environment(c, key))
        return CACHE_TEMPORARY;
    return sees_version(c, r->planned->version) ? cache_key_append(c, r->statement, params, key)
                                                : CACHE_SCHEMA;
}

/* Set the outcome for the run's entry. */
static status validate(struct runner *r)
{
    struct sql_context *c = r->context;
    struct cache_run   *run = r->cached;
    struct entry       *e = run->entry;
    bool                is_valid = true;

    /* A partition may have been truncated during the wait for its lock. */
    if (sees_version(c, e->version) && !PLANTED(run->user->cache->root->skips_validation))
        TRY_RETURN(txn_reuse_reads(c->txn, &e->reads, &is_valid));
    if (!is_valid) {
        run->outcome = txn_reads_before(c->txn, e->reads.ts) ? CACHE_NEWER : CACHE_CHANGED;
        return STATUS_OK;
    }
    TRY_RETURN(partitions_confirm(c->catalog, r->execution));
    run->outcome = sees_version(c, e->version) ? CACHE_HIT : CACHE_SCHEMA;
    return STATUS_OK;
}

/* The execution stays open only after a hit or an error. */
static status look_up(struct runner *r, const struct plan_values *params, slice key)
{
    struct cache_run    *run = r->cached;
    struct result_cache *cache = run->user->cache;
    struct entry        *e;

    if (cache->version != r->planned->version)
        shrink(cache, 0);
    cache->version = r->planned->version;
    e = umap_get(&cache->by_hash, hash_of(key));
    if (e == NULL || !slice_eq(e->key, key))
        return STATUS_OK;
    run->entry = e;
    e->references++;
    mark_used(cache, e);
    if (list_empty(&e->user_link))
        charge(run->user, e);
    TRY_RETURN(execution_open_skipped(r->context, r->planned->plan, params, &r->account,
                                      e->row_count, &r->execution));
    TRY_RETURN(validate(r));
    if (run->outcome == CACHE_HIT)
        return STATUS_OK;
    if (run->outcome == CACHE_CHANGED)
        evict(cache, e);
    release_entry(run);
    execution_close(r->execution);
    r->execution = NULL;
    return STATUS_OK;
}

/* ---- runs ---- */

static status open_run(struct runner *r)
{
    SCOPED(buf) struct buf   key = {.heap = env_heap(r->context->env)};
    const struct plan_values params = {r->params, r->param_nulls, r->param_count};
    struct cache_run        *run = r->cached;

    run->outcome = find_key(r, &params, &key);
    if (run->outcome == CACHE_MISS)
        TRY_RETURN(look_up(r, &params, buf_slice(&key)));
    if (run->outcome == CACHE_HIT)
        return STATUS_OK;
    if (run->outcome == CACHE_MISS || run->outcome == CACHE_CHANGED)
        begin_entry(r, buf_slice(&key)); /* opening may already run subqueries */
    return execution_open(r->context, r->planned->plan, r->params, r->param_nulls, r->param_count,
                          &r->account, r->instrument, &r->execution);
}

status cache_run_open(struct runner *r)
{
    status st;

    r->cached = ARENA_NEW(r->arena, struct cache_run);
    r->cached->user = r->context->result_cache;
    st = open_run(r);
    if (!st_ok(st)) {
        cache_run_close(r);
        runner_stop(r);
    }
    return st;
}

status cache_run_next(struct runner *r, const struct batch **out)
{
    struct cache_run *run = r->cached;
    status            st;

    if (run->outcome == CACHE_HIT && run->served < run->entry->batch_count) {
        *out = &run->entry->batches[run->served++];
        return sql_check_interrupts(r->context);
    }
    st = execution_next(r->execution, 0, out);
    if (run->recording == NULL)
        return st;
    if (st_ok(st))
        add_rows(run, *out);
    else if (st == STATUS_NO_DATA)
        finish_entry(r->context, run);
    else
        release_entry(run);
    return st;
}

/* At a role's limit, a statement cannot evict the entries of other workers. */
static void leave_room(const struct cache_user *u)
{
    const struct mem_account *role = u->account->parent;

    if (role != u->cache->pool && role->limit != 0)
        result_cache_reclaim(u->cache, role, role->limit / ROLE_DIVISOR);
}

void cache_run_close(struct runner *r)
{
    metric_add(&r->cached->user->cache->root->outcomes[r->cached->outcome], 1);
    release_entry(r->cached);
    leave_room(r->cached->user);
    r->cached = NULL;
}

const char *cache_run_text(const struct cache_run *run)
{
#define X(name, label, text) text,
    static const char *const texts[] = {CACHE_OUTCOMES(X)};
#undef X

    return run != NULL ? texts[run->outcome] : NULL;
}
