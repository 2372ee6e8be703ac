/* FROZEN: see the header. */
#include "sql/catalog/replication/late_writes.h"

#include "cluster/version.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/primary_key.h"
#include "sql/catalog/replication/statement_log.h"

enum write_kind {
    WRITE_ANY,   /* has no publication */
    WRITE_EARLY, /* before all schema changes; the publication need not have the table */
    WRITE_PUBLISHED,
    WRITE_ALTERED,     /* to new columns or new storage */
    WRITE_NEEDS_FINAL, /* the decoder finds it only if the table is published at the commit */
    WRITE_UNPUBLISHED, /* after the table has left the publication */
};

struct written_table {
    struct written_table *next, *same_key;
    enum write_kind       kind;
    uint32_t              oid, publication, truncate_count;
    uint32_t              published_as; /* for WRITE_ALTERED: the table or an ancestor */
    uint64_t              options;      /* of the publication */
    size_t                column_changes;
    txn_savepoint_id      since;
};

static uint64_t key_of(uint32_t oid, uint32_t publication)
{
    return (uint64_t)publication << 32 | oid;
}

static size_t count_column_changes(const struct table_desc *t)
{
    size_t count = t->column_count;

    for (size_t i = 0; i < t->column_count; i++)
        count += t->columns[i].dropped;
    return count;
}

/* `p` is NULL for WRITE_ANY. */
static void add(struct catalog_view *v, const struct table_desc *t, enum write_kind kind,
                const struct named_desc *p)
{
    uint32_t              publication = p != NULL ? p->oid : 0;
    uint64_t              options = p != NULL ? p->number : 0;
    struct written_table *same_key = umap_get(&v->written_keys, key_of(t->oid, publication)), *w;

    for (w = same_key; w != NULL; w = w->same_key)
        if (w->kind == kind && w->options == options)
            return;
    w = ARENA_NEW(v->arena, struct written_table);
    *w = (struct written_table){v->written,
                                same_key,
                                kind,
                                t->oid,
                                publication,
                                t->truncate_count,
                                kind == WRITE_ALTERED ? publication_route(v, p, t).as->oid : 0,
                                options,
                                count_column_changes(t),
                                txn_innermost_savepoint(v->txn)};
    v->written = w;
    umap_put(&v->written_keys, key_of(t->oid, publication), w);
}

static bool had_member(const struct catalog_view *v, const struct named_desc *p, uint32_t target)
{
    char key[MEMBER_KEY_SIZE];

    publication_member_key(p->oid, target, key);
    for (const struct mention *m =
             mentions_open(v, mention_of_name(MENTION_NAME, p->database_oid, key)).committed;
         m != NULL; m = m->next)
        if (object_find_name(m->object, p->database_oid, key) != 0)
            return true;
    return false;
}

/* Before this transaction. */
static bool was_published(const struct catalog_view *v, const struct named_desc *p, uint32_t table)
{
    const struct object *o = view_committed(v, OBJECT_TABLE, table);

    return o != NULL && ((p->number & PUBLICATION_ALL_TABLES) != 0 || had_member(v, p, table) ||
                         had_member(v, p, o->table->schema_oid) ||
                         (o->table->hierarchy.is_partition &&
                          was_published(v, p, o->table->hierarchy.parents[0])));
}

static const struct named_desc *next_publication(struct mention_cursor   *all,
                                                 const struct table_desc *t)
{
    for (const struct object *o; (o = mentions_next(all)) != NULL;)
        if (o->named->database_oid == t->database_oid && table_is_publishable(t))
            return o->named;
    return NULL;
}

static void note_late(struct catalog_view *v, const struct table_desc *t)
{
    const struct object  *committed = view_committed(v, OBJECT_TABLE, t->oid);
    struct mention_cursor all = mentions_open(v, mention_term(MENTION_KIND, OBJECT_PUBLICATION));
    bool has_old_storage = committed != NULL && committed->table->storage_id == t->storage_id;

    if (committed != NULL)
        add(v, t, WRITE_ANY, NULL);
    for (const struct named_desc *p; (p = next_publication(&all, t)) != NULL;) {
        bool is = publication_route(v, p, t).as != NULL, was = was_published(v, p, t->oid);

        if (is)
            add(v, t, WRITE_PUBLISHED, p);
        if (is && committed != NULL &&
            (!has_old_storage || committed->table->column_count != t->column_count))
            add(v, t, WRITE_ALTERED, p);
        else if (is && !was)
            add(v, t, WRITE_NEEDS_FINAL, p);
        else if (!is && was && has_old_storage)
            add(v, t, WRITE_UNPUBLISHED, p);
    }
}

void late_writes_note(struct catalog_view *v, const struct table_desc *t)
{
    if (v == NULL || statement_log_is_available(v) || table_is_partitioned(t))
        return;
    if (UNLIKELY(v->change_count > 0)) {
        note_late(v, t);
        return;
    }
    struct mention_cursor all = mentions_open(v, mention_term(MENTION_KIND, OBJECT_PUBLICATION));

    for (const struct named_desc *p; (p = next_publication(&all, t)) != NULL;)
        add(v, t, WRITE_EARLY, p);
}

static bool has_marks(const struct catalog_view *v, const struct table_desc *t)
{
    return !t->is_temporary && !statement_log_is_available(v) &&
           gate_is_open(catalog_view_txns(v), GATE_LOGICAL_REPLICATION);
}

void late_writes_note_rewrite(struct catalog_view *v, struct table_desc *t, uint64_t old_storage_id)
{
    const struct object *committed = view_committed(v, OBJECT_TABLE, t->oid);

    if (!has_marks(v, t))
        return;
    if (committed == NULL || t->converted_from != committed->table->storage_id ||
        t->converted_to != old_storage_id)
        t->converted_from = old_storage_id;
    t->converted_to = t->storage_id;
}

void late_writes_note_truncate(struct catalog_view *v, struct table_desc *t, uint8_t options)
{
    struct mention_cursor all = mentions_open(v, mention_term(MENTION_KIND, OBJECT_PUBLICATION));

    if (!has_marks(v, t))
        return;
    for (const struct named_desc *p; (p = next_publication(&all, t)) != NULL;)
        if (publication_has(p, PUBLISH_TRUNCATE) && publication_route(v, p, t).as == t)
            add(v, t, WRITE_NEEDS_FINAL, p);
    t->truncate_count++;
    t->truncate_options = options;
    t->converted_from = t->converted_to = 0;
}

/* The dropping transaction may have created or undropped the table. Or it may have added columns,
 * whose values were not streamed; an id that no storage has makes the decoder send all rows. */
void late_writes_note_undrop(struct catalog_view *v, struct table_desc *t,
                             const struct table_desc *committed)
{
    if (has_marks(v, t) && committed != NULL)
        t->undropped_storage_id = committed->column_count == t->column_count ? committed->storage_id
                                                                             : STORAGE_ID_UNMATCHED;
}

void late_writes_undo(struct catalog_view *v, txn_savepoint_id savepoint)
{
    for (struct written_table *w; (w = v->written) != NULL && w->since >= savepoint;
         v->written = w->next) {
        if (w->same_key != NULL)
            umap_put(&v->written_keys, key_of(w->oid, w->publication), w->same_key);
        else
            umap_remove(&v->written_keys, key_of(w->oid, w->publication));
    }
}

/* After a late write, old rows are sent with the final columns. A subscriber without a key compares
 * all of its own. */
static bool loses_full_identity(const struct catalog_view *v, const struct written_table *w,
                                const struct table_desc *t)
{
    return t->replica_identity == 'f' && identifying_index(t)->part_count == 0 &&
           w->column_changes != count_column_changes(t) &&
           umap_has(&v->written_keys, key_of(t->oid, 0));
}

/* By this transaction. The decoder then has no old descriptor. `o` may be NULL. */
static bool was_undropped(const struct catalog_view *v, const struct object *o)
{
    return o != NULL && o->table->undropped_storage_id != 0 &&
           view_committed(v, OBJECT_TABLE, o->oid) == NULL;
}

/* The decoder reads a table that has left the publication, or whose TRUNCATE is not sent, from its
 * old storage with its old columns. */
static bool is_decoded_wrongly(struct catalog_view *v, const struct written_table *w,
                               const struct named_desc *p)
{
    const struct table_desc *t = catalog_peek_table(v, w->oid);

    if (w->kind == WRITE_UNPUBLISHED)
        return true;
    if (t == NULL) /* the rows of a dropped partition stay in the subscriber's root */
        return (w->kind == WRITE_ALTERED && catalog_peek_table(v, w->published_as) != NULL) ||
               was_undropped(v, view_last_version(v, OBJECT_TABLE, w->oid));
    const struct table_desc *as = publication_route(v, p, t).as;

    if (w->kind == WRITE_NEEDS_FINAL && (as != t || table_is_partitioned(t)) &&
        t->undropped_storage_id != t->storage_id &&
        was_undropped(v, view_peek(v, OBJECT_TABLE, t->oid)))
        return true;
    if (w->kind == WRITE_EARLY || w->kind == WRITE_PUBLISHED)
        return as != NULL && was_published(v, p, t->oid) &&
               ((w->options != p->number &&
                 umap_has(&v->overlay, object_key(OBJECT_PUBLICATION, p->oid))) ||
                loses_full_identity(v, w, t));
    if (as == NULL || w->kind != WRITE_ALTERED || t->truncate_count == w->truncate_count)
        return as == NULL;
    const struct object *root = view_committed(v, OBJECT_TABLE, as->oid);

    return !publication_has(p, PUBLISH_TRUNCATE) || root == NULL ||
           root->table->truncate_count == as->truncate_count;
}

static status refuse(const struct table_desc *t, const struct named_desc *p)
{
    status st =
        status_new(ST_FEATURE_NOT_SUPPORTED,
                   "publication \"%s\" cannot send this transaction's writes to table \"%s\"",
                   p->name, t->name);

    st = status_detail(st, "The transaction also altered or truncated the table, or changed its "
                           "publication, and the order of its statements is not recorded.");
    return status_hint(st, "Use separate transactions.");
}

status late_writes_finish(struct catalog_view *v)
{
    if (statement_log_is_available(v))
        return STATUS_OK;
    for (const struct written_table *w = v->written; w != NULL && v->change_count > 0;
         w = w->next) {
        const struct change     *c = umap_get(&v->overlay, object_key(OBJECT_TABLE, w->oid));
        const struct named_desc *p =
            w->publication != 0 ? catalog_peek_named(v, w->publication) : NULL;

        if (p != NULL && is_decoded_wrongly(v, w, p))
            return refuse(view_last_version(v, OBJECT_TABLE, w->oid)->table, p);
        if (w->kind != WRITE_ANY || c == NULL || c->object == NULL)
            continue;
        struct table_desc t = *c->object->table;

        if (!gate_is_open(catalog_view_txns(v), GATE_LOGICAL_REPLICATION))
            continue;
        t.late_write_count++;
        t.converted_from = 0;
        TRY_RETURN(view_put(v, OBJECT_TABLE, t.oid, &t));
    }
    return STATUS_OK;
}
