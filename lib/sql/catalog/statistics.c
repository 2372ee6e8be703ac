#include "sql/catalog/statistics.h"

#include "kv/kv.h"
#include "sql/catalog/counters.h"
#include "rpc/reachability.h"
#include "sql/catalog/internal.h"

enum { CHANGES_MIN = 500, GROWTH_FACTOR = 4, PAUSE_US = 60 * 1000 * 1000 };
enum { TURNS = 8, TURN_US = 7 * 1000 * 1000 };

/* ---- reading and writing ---- */

static bool has_current_storage(const struct catalog_view *v, uint32_t oid)
{
    const struct object     *today = umap_get(&v->catalog->objects, object_key(OBJECT_TABLE, oid));
    const struct table_desc *then = catalog_peek_table(v, oid);

    return today != NULL && then != NULL && today->table->storage_id == then->storage_id;
}

const struct table_statistics *catalog_statistics(struct catalog_view *v, uint32_t table_oid)
{
    struct object *o = view_peek(v, OBJECT_STATISTICS, table_oid);

    if (o == NULL || (UNLIKELY(v->past != NULL) && !has_current_storage(v, table_oid)))
        return NULL;
    view_pin_newest(v, o);
    return o->statistics;
}

const struct column_statistics *column_statistics_of(const struct table_statistics *s,
                                                     int16_t column, uint32_t type)
{
    for (size_t i = 0; s != NULL && i < s->column_count; i++) {
        if (s->columns[i].column == column)
            return s->columns[i].type == type ? &s->columns[i] : NULL;
    }
    return NULL;
}

const struct term_statistics *term_statistics_of(const struct table_statistics *s,
                                                 uint32_t                       index_oid)
{
    for (size_t i = 0; s != NULL && i < s->index_count; i++)
        if (s->indexes[i].index_oid == index_oid)
            return &s->indexes[i];
    return NULL;
}

status catalog_remove_statistics(struct catalog_view *v, uint32_t table_oid)
{
    if (view_peek(v, OBJECT_STATISTICS, table_oid) == NULL)
        return STATUS_OK;
    return catalog_remove(v, OBJECT_STATISTICS, table_oid);
}

/* ---- sets of rows ---- */

unsigned row_set_count(const struct row_set *s)
{
    unsigned count = 0;

    for (size_t i = 0; i < ARRAY_LEN(s->words); i++)
        count += (unsigned)__builtin_popcountll(s->words[i]);
    return count;
}

void row_set_unite(struct row_set *s, const struct row_set *other)
{
    for (size_t i = 0; i < ARRAY_LEN(s->words); i++)
        s->words[i] |= other->words[i];
}

void row_set_intersect(struct row_set *s, const struct row_set *other)
{
    for (size_t i = 0; i < ARRAY_LEN(s->words); i++)
        s->words[i] &= other->words[i];
}

/* ---- changes ---- */

struct changes {
    uint64_t rows; /* changed since the statistics were taken */
    int64_t  growth;
    int64_t  unseen;   /* like `growth`, but it is reset only when the new statistics arrive */
    uint64_t taken_us; /* when they were taken; 0: before the node started */
    bool     is_due;
};

/* The changes of one transaction to one table. */
struct own_changes {
    struct own_changes *next;
    uint32_t            table_oid;
    uint64_t            rows;
    int64_t             growth;
    int64_t             unseen; /* the growth after the transaction's last ANALYZE */
};

void changes_forget(struct catalog *c, const struct object *before, const struct object *after)
{
    uint32_t        oid = before != NULL ? before->oid : after->oid;
    struct changes *n;

    if (after == NULL) {
        heap_free(umap_remove(&c->changes, oid));
        return;
    }
    n = umap_get(&c->changes, oid);
    if (n != NULL)
        *n = (struct changes){.taken_us = env_mono_us(c->env)};
}

void changes_report(const struct catalog *c, struct counters *table)
{
    const struct changes *n = umap_get(&c->changes, table->of.oid);

    table->n[COUNT_CHANGED] = n != NULL ? (int64_t)n->rows : 0;
    table->n[COUNT_GROWTH] = n != NULL ? n->growth : 0;
}

void changes_free(struct catalog *c)
{
    size_t   pos = 0;
    uint64_t key;
    void    *n;

    while (umap_next(&c->changes, &pos, &key, &n))
        heap_free(n);
    umap_deinit(&c->changes);
}

/* The pause would end on all nodes simultaneously, and each would read the whole table. So the
 * pauses are staggered: the first node's statistics reset the counts of the others. */
static uint64_t pause_us(const struct catalog *c, uint32_t table_oid)
{
    const struct kv *kv = txn_system_kv(c->txns);

    if (!rpc_has_peers(kv_rpc(kv)))
        return PAUSE_US;
    return PAUSE_US + (hash_u64(table_oid) + kv_node_id(kv)) % TURNS * TURN_US;
}

static struct own_changes *find_own_changes(const struct catalog_view *v, uint32_t table_oid)
{
    struct own_changes *n = v->own_changes;

    while (n != NULL && n->table_oid != table_oid)
        n = n->next;
    return n;
}

static struct own_changes *own_changes_of(struct catalog_view *v, uint32_t table_oid)
{
    struct own_changes *n = find_own_changes(v, table_oid);

    if (n == NULL) {
        n = ARENA_NEW(v->arena, struct own_changes);
        *n = (struct own_changes){.next = v->own_changes, .table_oid = table_oid};
        v->own_changes = n;
    }
    return n;
}

void catalog_note_changes(struct catalog_view *v, uint32_t table_oid, uint64_t rows, int64_t growth)
{
    struct own_changes *n;

    if (rows == 0)
        return;
    n = own_changes_of(v, table_oid);
    n->rows += rows;
    n->growth += growth;
    n->unseen += growth;
}

void changes_note_analyzed(struct catalog_view *v, uint32_t table_oid)
{
    struct own_changes *n = find_own_changes(v, table_oid);

    if (n != NULL)
        n->unseen = 0;
}

/* Another worker may have inserted the rows that this one deletes. So a negative count does not
 * show that the table has shrunk. */
double catalog_growth(const struct catalog_view *v, uint32_t table_oid)
{
    const struct own_changes *own = find_own_changes(v, table_oid);
    const struct changes     *earlier = umap_get(&v->catalog->changes, table_oid);
    int64_t                   rows = own != NULL ? own->unseen : 0;

    if (earlier != NULL && earlier->unseen > 0 &&
        umap_get(&v->overlay, object_key(OBJECT_STATISTICS, table_oid)) == NULL)
        rows += earlier->unseen;
    return (double)MAX(rows, 0);
}

bool catalog_lacks_term_statistics(struct catalog_view *v, const struct table_desc *t)
{
    const struct table_statistics *s = catalog_statistics(v, t->oid);

    for (size_t i = 1; s != NULL && s->rows >= CHANGES_MIN && i < t->index_count; i++)
        if (index_has_terms(&t->indexes[i]) && term_statistics_of(s, t->indexes[i].oid) == NULL)
            return true;
    return false;
}

/* Pretend that the table has grown so much that no pause applies. */
void catalog_outdate_statistics(struct catalog_view *v, uint32_t table_oid)
{
    const struct table_statistics *s = catalog_statistics(v, table_oid);
    struct own_changes            *n;
    int64_t                        rows;

    if (s == NULL)
        return;
    rows = (int64_t)(CHANGES_MIN + GROWTH_FACTOR * s->rows);
    n = own_changes_of(v, table_oid);
    n->rows += (uint64_t)rows;
    n->growth += rows;
}

static void count(struct catalog *c, const struct own_changes *own)
{
    struct changes      *n = umap_get(&c->changes, own->table_oid);
    const struct object *o = umap_get(&c->objects, object_key(OBJECT_STATISTICS, own->table_oid));
    double               known = o != NULL ? o->statistics->rows : 0;

    if (n == NULL) {
        n = heap_must_alloc(c->heap, 1, sizeof *n);
        umap_put(&c->changes, own->table_oid, n);
    }
    n->rows += own->rows;
    n->growth += own->growth;
    n->unseen += own->unseen;
    if (!n->is_due && (double)n->rows >= CHANGES_MIN + known / 10 &&
        (n->taken_us == 0 || env_mono_us(c->env) >= n->taken_us + pause_us(c, own->table_oid) ||
         (double)n->growth >= CHANGES_MIN + (GROWTH_FACTOR - 1) * known)) {
        n->is_due = true;
        c->due_count++;
    }
}

void changes_count(struct catalog_view *v)
{
    for (; v->own_changes != NULL; v->own_changes = v->own_changes->next)
        count(v->catalog, v->own_changes);
}

bool catalog_has_due(const struct catalog *c)
{
    return c->due_count > 0;
}

uint32_t catalog_take_due(struct catalog *c)
{
    size_t   pos = 0;
    uint64_t key;
    void    *value;

    if (c->due_count == 0)
        return 0;
    while (umap_next(&c->changes, &pos, &key, &value)) {
        struct changes *n = value;

        if (!n->is_due)
            continue;
        *n = (struct changes){.unseen = n->unseen, .taken_us = env_mono_us(c->env)};
        c->due_count--;
        return (uint32_t)key;
    }
    c->due_count = 0;
    return 0;
}
