#include "sql/catalog/counters.h"

#include "sql/catalog/internal.h"
#include "txn/txn.h"

enum { SWEEP_MIN = 1024 };

struct counted counted_database(struct catalog *c, uint32_t oid)
{
    return (struct counted){.catalog = c, .oid = oid, .database_oid = oid};
}

struct counted counted_relation(struct catalog_view *v, const struct table_desc *t,
                                uint32_t index_oid)
{
    return (struct counted){.catalog = v->catalog,
                            .oid = index_oid != 0 ? index_oid : t->oid,
                            .table_oid = t->oid,
                            .database_oid = t->database_oid};
}

static uint64_t key_of(const struct counted *x)
{
    return counted_key(x->oid, x->table_oid == 0);
}

static bool is_dropped(const struct catalog *c, const struct counted *x)
{
    return !umap_has(&c->objects, x->table_oid != 0 ? object_key(OBJECT_TABLE, x->table_oid)
                                                    : object_key(OBJECT_DATABASE, x->oid));
}

/* The totals of a database must not decrease when one of its tables is dropped. */
static void add_to_database(struct catalog *c, const struct counters *x)
{
    struct counters *database = umap_get(&c->counters, counted_key(x->of.database_oid, true));

    if (database == NULL || database == x)
        return;
    database->n[x->of.oid == x->of.table_oid ? COUNT_ROWS_READ : COUNT_ROWS_FETCHED] +=
        x->n[COUNT_ROWS_READ];
    for (enum counter k = COUNT_INSERTED; k <= COUNT_DELETED; k++)
        database->n[k] += x->n[k];
}

static void sweep(struct catalog *c)
{
    uint64_t key;
    void    *value;

    for (size_t position = 0; umap_next(&c->counters, &position, &key, &value);) {
        const struct counters *x = value;

        if (!is_dropped(c, &x->of))
            continue;
        add_to_database(c, x);
        heap_free(umap_remove(&c->counters, key));
    }
    c->counters_kept = umap_count(&c->counters);
}

static NOINLINE int64_t *add(const struct counted *x)
{
    struct catalog  *c = x->catalog;
    struct counters *found;

    if (umap_count(&c->counters) >= 2 * c->counters_kept + SWEEP_MIN)
        sweep(c);
    found = heap_must_alloc(c->heap, 1, sizeof *found);
    *found = (struct counters){.of = *x};
    found->of.catalog = NULL;
    umap_put(&c->counters, key_of(x), found);
    return found->n;
}

/* Each statement calls this twice. Inlining add() would cost every call a stack frame. */
int64_t *counters_of(const struct counted *x)
{
    struct counters *found = umap_get(&x->catalog->counters, key_of(x));

    return LIKELY(found != NULL) ? found->n : add(x);
}

void counters_reset(struct catalog *c, uint32_t database_oid, uint32_t oid, int64_t now_us)
{
    struct counted database = counted_database(c, database_oid);
    int64_t       *of_database = counters_of(&database);
    uint64_t       key;
    void          *value;

    for (size_t position = 0; umap_next(&c->counters, &position, &key, &value);) {
        struct counters *x = value;

        if (x->of.database_oid != database_oid || (oid != 0 && key != counted_key(oid, false)))
            continue;
        if (oid != 0)
            add_to_database(c, x);
        memset(x->n, 0, sizeof x->n);
    }
    of_database[COUNT_RESET_US] = now_us;
}

struct counters *counters_list(struct catalog *c, struct arena *a, size_t *count)
{
    struct counters *list = ARENA_ARRAY(a, struct counters, umap_count(&c->counters) + 1);
    uint64_t         key;
    void            *value;

    *count = 0;
    for (size_t position = 0; umap_next(&c->counters, &position, &key, &value); ++*count) {
        list[*count] = *(const struct counters *)value;
        if (list[*count].of.oid == list[*count].of.table_oid)
            changes_report(c, &list[*count]);
    }
    return list;
}

void counters_add(struct counters *sum, const int64_t *n, size_t count)
{
    for (size_t k = 0; k < MIN(count, (size_t)COUNTER_COUNT); k++) {
        if (k == COUNT_ANALYZED_US || k == COUNT_AUTO_ANALYZED_US || k == COUNT_RESET_US)
            sum->n[k] = MAX(sum->n[k], n[k]);
        else
            sum->n[k] = (int64_t)((uint64_t)sum->n[k] + (uint64_t)n[k]);
    }
}

void counters_free(struct catalog *c)
{
    uint64_t key;
    void    *value;

    for (size_t position = 0; umap_next(&c->counters, &position, &key, &value);)
        heap_free(value);
    umap_deinit(&c->counters);
}

/* ---- one transaction ---- */

enum { OWN_LOG_MAX = 256 };

/* Few transactions ever read their counters, so additions are only logged until the log is full. */
struct own_counters {
    struct heap *heap;
    uint64_t     txn_id;
    struct own_addition {
        uint64_t key, n;
    } * log;
    size_t      log_count, log_capacity;
    struct umap sums; /* own_key() -> the sum of earlier additions, in place of a pointer */
};

static uint64_t own_key(uint32_t oid, enum counter which)
{
    return (uint64_t)oid << 8 | which;
}

struct own_counters *own_counters_new(struct heap *heap)
{
    struct own_counters *o = heap_must_alloc(heap, 1, sizeof *o);

    o->heap = heap;
    umap_init(&o->sums, heap);
    return o;
}

void own_counters_free(struct own_counters *o)
{
    if (o == NULL)
        return;
    umap_deinit(&o->sums);
    heap_free(o->log);
    heap_free(o);
}

int64_t own_counter(const struct sql_context *c, uint32_t oid, enum counter which)
{
    const struct own_counters *o = c->own_counters;
    uint64_t                   key = own_key(oid, which), sum;

    if (o == NULL || c->txn == NULL || o->txn_id != txn_id(c->txn))
        return 0;
    sum = (uintptr_t)umap_get(&o->sums, key);
    for (size_t i = 0; i < o->log_count; i++)
        sum += o->log[i].key == key ? o->log[i].n : 0;
    return (int64_t)sum;
}

static void begin_own(struct own_counters *o, uint64_t txn)
{
    o->txn_id = txn;
    o->log_count = 0;
    if (umap_count(&o->sums) > 0) {
        umap_deinit(&o->sums);
        umap_init(&o->sums, o->heap);
    }
}

static void sum_log(struct own_counters *o)
{
    for (const struct own_addition *x = o->log; x < o->log + o->log_count; x++)
        umap_put(&o->sums, x->key, (void *)((uintptr_t)umap_get(&o->sums, x->key) + x->n));
    o->log_count = 0;
}

void counters_count(const struct sql_context *c, const struct counted *x, enum counter which,
                    uint64_t n)
{
    struct own_counters *o = c->own_counters;

    if (n == 0)
        return;
    counters_of(x)[which] += (int64_t)n;
    if (o == NULL || c->txn == NULL)
        return;
    if (o->txn_id != txn_id(c->txn))
        begin_own(o, txn_id(c->txn));
    if (o->log_count == OWN_LOG_MAX)
        sum_log(o);
    HEAP_GROW(o->heap, o->log, o->log_count, o->log_capacity);
    o->log[o->log_count++] = (struct own_addition){own_key(x->oid, which), n};
}
