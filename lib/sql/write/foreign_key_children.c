/* Finds the rows that may reference a parent. With an index on the foreign key, each event searches
 * it. Without one, a single scan of the table serves all events of a round.
 *
 * Both see the table as it was when the round began. So the rows that actions have modified since
 * then are kept by a hash of their foreign keys, and added. The caller reads each row again under
 * its lock. */
#include "base/hmap.h"
#include "base/keyenc.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/counters.h"
#include "sql/table/large_values.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/foreign_key_internal.h"
#include "sql/table/table_shards.h"

/* The index whose leading columns are the foreign key's, the values in its order; NULL: scan. */
static const struct index_layout *child_index(const struct table_layout    *l,
                                              const struct constraint_desc *k, const datum *values,
                                              datum *parts)
{
    for (size_t i = 0; i < l->index_count; i++) {
        const struct index_layout *ix = &l->indexes[i];
        size_t                     n = 0;

        if (ix->desc->state != INDEX_PUBLIC || ix->predicate != NULL || ix->is_outdated ||
            index_is_inverted(ix->desc) || ix->part_count < k->column_count)
            continue;
        for (; n < k->column_count; n++) {
            size_t at = 0;

            while (at < k->column_count && k->columns[at] != ix->parts[n].column)
                at++;
            if (at == k->column_count)
                break;
            parts[n] = values[at];
        }
        if (n == k->column_count)
            return ix;
    }
    return NULL;
}

status fk_row_points(const struct key_match *m, const struct constraint_desc *k,
                     const struct table_row *row, const datum *values, struct arena *scratch,
                     bool *points)
{
    *points = true;
    for (size_t i = 0; *points && i < k->column_count; i++) {
        size_t at = (size_t)k->columns[i] - 1;

        if (row->nulls[at])
            *points = false;
        else
            TRY_RETURN(key_match_equal(&m[i], scratch, row->values[at], values[i], points));
    }
    return STATUS_OK;
}

/* A search for the child rows that reference some values of the parent. */
struct search {
    const struct constraint_desc *constraint;
    const struct key_match       *match;
    const datum                  *values;          /* the parent's */
    const struct index_layout    *index;           /* of the child */
    struct umap                  *seekers;         /* by hash, in place of `values`; else NULL */
    bool                          is_of_partition; /* the seekers are events of the table above */
};

/* What a scan of the whole table has found for one event. */
struct scanned_rows {
    struct found_rows      rows;
    bool                   are_all; /* else only the first */
    uint64_t               view;    /* the session's at that time */
    /* Of a partitioned table, whose partitions are scanned when the first event reaches each. */
    struct scanned_rows   *search; /* the same for all events that share the scans */
    struct fk_event       *first;  /* of those events */
    struct partition_rows *parts;  /* those with rows; `rows` stays empty */
};

struct partition_rows {
    struct partition_rows *next;
    uint32_t               constraint_oid; /* of the partition's copy */
    struct found_rows      rows;
};

/* An event that waits for the scan, in a chain of those with equal hashes. */
struct seeker {
    struct seeker   *next;
    struct fk_event *event;
};

static void add_key(struct write_session *s, struct found_rows *rows, slice key)
{
    ARENA_GROW(s->a, rows->keys, rows->count, rows->capacity);
    rows->keys[rows->count++] = key;
}

static status note_if_points(struct write_session *s, const struct search *q, const datum *values,
                             const struct table_row *row, struct arena *scratch,
                             struct found_rows *out)
{
    bool points;

    TRY_RETURN(fk_row_points(q->match, q->constraint, row, values, scratch, &points));
    if (points)
        add_key(s, out, arena_copy(s->a, row->key));
    return STATUS_OK;
}

/* NO_DATA: the row references nothing. */
static status hash_child(const struct key_match *m, const struct constraint_desc *k,
                         const struct table_row *row, struct arena *a, uint64_t *hash)
{
    *hash = k->oid;
    for (size_t i = 0; i < k->column_count; i++) {
        size_t at = (size_t)k->columns[i] - 1;

        if (row->nulls[at])
            return STATUS_NO_DATA;
        TRY_RETURN(key_match_hash_child(&m[i], a, row->values[at], hash));
    }
    return STATUS_OK;
}

static status hash_parent(const struct key_match *m, const struct constraint_desc *k,
                          const datum *values, struct arena *a, uint64_t *hash)
{
    *hash = k->oid;
    for (size_t i = 0; i < k->column_count; i++)
        TRY_RETURN(key_match_hash_parent(&m[i], a, values[i], hash));
    return STATUS_OK;
}

/* NULL: the scan has found none. */
static struct found_rows *rows_of_partition(const struct scanned_rows *all, uint32_t constraint_oid)
{
    for (struct partition_rows *p = all->parts; p != NULL; p = p->next)
        if (p->constraint_oid == constraint_oid)
            return &p->rows;
    return NULL;
}

/* Where the search adds a row. It scans one partition at a time. */
static struct found_rows *rows_of_search(struct write_session *s, const struct search *q,
                                         struct scanned_rows *all)
{
    if (!q->is_of_partition)
        return &all->rows;
    if (all->parts == NULL || all->parts->constraint_oid != q->constraint->oid) {
        struct partition_rows *p = ARENA_NEW(s->a, struct partition_rows);

        *p = (struct partition_rows){.next = all->parts, .constraint_oid = q->constraint->oid};
        all->parts = p;
    }
    return &all->parts->rows;
}

static status tell_seekers(struct write_session *s, const struct search *q,
                           const struct table_row *row, struct arena *scratch)
{
    uint64_t hash;
    status   st = hash_child(q->match, q->constraint, row, scratch, &hash);

    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    for (const struct seeker *k = umap_get(q->seekers, hash); k != NULL; k = k->next) {
        struct found_rows *found = rows_of_search(s, q, k->event->children);

        if (found->count == 0 || k->event->children->are_all)
            TRY_RETURN(note_if_points(s, q, k->event->old_values, row, scratch, found));
    }
    return STATUS_OK;
}

static status note_found(struct write_session *s, const struct write_target *child,
                         const struct search *q, slice key, slice value, hlc_ts version,
                         struct found_rows *out)
{
    const struct table_layout *l = child->plan->layout;
    struct arena              *scratch = child->scratch;
    struct table_row           row;
    bool                       exists = true;

    table_row_init(l, scratch, &row);
    TRY_RETURN(table_decode_entry(l, q->index, scratch, key, value, NULL, &row));
    if (row.large != NULL)
        row.large->version = version;
    if (q->index->may_be_stale)
        TRY_RETURN(table_get_stored(child->table, row.key, scratch, NULL, &row, &exists));
    if (!exists)
        return STATUS_OK;
    TRY_RETURN(fk_fetch_key(child, q->constraint->columns, q->constraint->column_count, &row));
    return q->seekers != NULL ? tell_seekers(s, q, &row, scratch)
                              : note_if_points(s, q, q->values, &row, scratch, out);
}

/* The child's index to search, and the values in the order of its parts. NULL means a full scan,
 * unless *none is set: then no row can reference the values. */
static status search_index(struct write_session *s, const struct table_layout *l,
                           const struct search *q, datum *parts, const struct index_layout **out,
                           bool *none)
{
    datum values[INDEX_KEY_PARTS_MAX];
    bool  one_to_many = false;

    *none = false;
    *out = NULL;
    for (size_t i = 0; i < q->constraint->column_count; i++)
        one_to_many |= q->match[i].one_to_many;
    if (one_to_many)
        return STATUS_OK;
    for (size_t i = 0; !*none && i < q->constraint->column_count; i++) {
        bool exists;

        TRY_RETURN(key_match_find_child(&q->match[i], s->a, q->values[i], &values[i], &exists));
        *none = !exists;
    }
    if (!*none)
        *out = child_index(l, q->constraint, values, parts);
    return STATUS_OK;
}

/* Examine the entries of a cursor, and close it. */
static status search_entries(struct write_session *s, struct write_target *child,
                             const struct search *q, struct txn_cursor *cursor, bool first_only,
                             struct found_rows *out)
{
    slice  key, value;
    status st = STATUS_OK;

    while (st_ok(st) && !(first_only && out->count > 0)) {
        st = txn_cursor_next(cursor, &key, &value);
        arena_reset(child->scratch);
        child->rows_searched += st_ok(st);
        if (st_ok(st))
            st = note_found(s, child, q, key, value, txn_cursor_version(cursor), out);
        if (st_ok(st))
            st = sql_check_interrupts(s->c);
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Where to find the rows that reference the event's old values. */
struct children {
    struct search     search;
    struct table_scan scan;
    struct buf        start, end; /* of the scan */
    struct subspans   subspans;
    bool              are_none, has_index;
};

static void children_deinit(struct children *c)
{
    buf_deinit(&c->start);
    buf_deinit(&c->end);
}

static status locate_children(struct write_session *s, const struct write_target *child,
                              const struct fk_event *e, struct children *c)
{
    const struct table_layout *l = child->plan->layout;
    datum                      parts[INDEX_KEY_PARTS_MAX];
    bool                       nulls[INDEX_KEY_PARTS_MAX] = {false};
    const struct index_layout *ix;

    c->search = (struct search){.constraint = e->constraint, .values = e->old_values};
    TRY_RETURN(
        fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &c->search.match));
    TRY_RETURN(search_index(s, l, &c->search, parts, &ix, &c->are_none));
    c->has_index = ix != NULL;
    c->scan.is_current = txn_isolation(s->c->txn) != TXN_READ_COMMITTED;
    c->scan.scan_time = &s->scan_time;
    c->scan.index = c->search.index = ix != NULL ? ix : &l->indexes[0];
    c->subspans.region_partitions = l->region_partitions;
    if (ix == NULL)
        return STATUS_OK;
    table_encode_parts(ix, parts, nulls, e->constraint->column_count, &c->start, NULL);
    buf_append_slice(&c->end, buf_slice(&c->start));
    if (!keyenc_prefix_end(&c->end))
        buf_reset(&c->end);
    c->scan.start = buf_slice(&c->start);
    c->scan.end = buf_slice(&c->end);
    c->subspans =
        (struct subspans){regions_of_parts(l, ix, parts, nulls, e->constraint->column_count),
                          ix->part_count > e->constraint->column_count ? ix->desc->shard_count : 0};
    return STATUS_OK;
}

static status search_spans(struct write_session *s, struct write_target *child,
                           const struct children *c, bool first_only, struct found_rows *out)
{
    struct txn_cursor *cursor = NULL;

    for (size_t subspan = 0; subspan < subspan_count(c->subspans); subspan++) {
        TRY_RETURN(subspan_scan_open(child->table, &c->scan, c->subspans, subspan, &cursor));
        TRY_RETURN(search_entries(s, child, &c->search, cursor, first_only, out));
    }
    return STATUS_OK;
}

/* For pg_stat_user_tables and for index advice. */
static void count_search(struct sql_context *sql, const struct write_target *child,
                         const struct children *c)
{
    struct counted of = counted_relation(sql->catalog, target_desc(child),
                                         c->has_index ? c->search.index->desc->oid : 0);

    counters_count(sql, &of, COUNT_SCANS, 1);
    counters_count(sql, &of, COUNT_ROWS_READ, child->rows_searched);
    if (!c->has_index &&
        (sql->unindexed_key.table_oid == 0 || child->rows_searched > sql->unindexed_key.rows)) {
        sql->unindexed_key.table_oid = of.oid;
        sql->unindexed_key.constraint_oid = c->search.constraint->oid;
        sql->unindexed_key.rows = child->rows_searched;
    }
}

/* A snapshot misses children that were added later, and the commit would not notice. So the search
 * reads what is committed at a timestamp after the parent was locked. At SNAPSHOT such a child is a
 * conflict. One timestamp serves the whole search, or a child could escape by changing its primary
 * key. */
static status search_children(struct write_session *s, struct write_target *child,
                              struct children *c, bool first_only, struct found_rows *out)
{
    struct txn_scan_time scan_time = s->scan_time;
    status               st = STATUS_OK;

    c->scan.scan_time = &scan_time;
    child->rows_searched = 0;
    do {
        scan_time.has_moved = false;
        st = search_spans(s, child, c, first_only, out);
    } while (st_ok(st) && scan_time.has_moved);
    c->scan.scan_time = NULL;
    count_search(s->c, child, c);
    return st;
}

/* ---- without an index ---- */

/* The first event from `e` on that looks for children of this foreign key; NULL: none. */
static struct fk_event *next_alike(struct fk_event *e, const struct constraint_desc *k)
{
    while (e != NULL && (e->kind != FK_PARENT || e->constraint != k))
        e = e->next;
    return e;
}

/* The event and those like it get empty lists. */
static void begin_search(struct write_session *s, struct fk_event *first, bool all)
{
    for (struct fk_event *e = first; e != NULL; e = next_alike(e->next, first->constraint)) {
        e->children = ARENA_NEW(s->a, struct scanned_rows);
        e->children->are_all = all || fk_changes_children(e);
        e->children->view = s->view;
        e->children->search = first->children;
        e->children->first = first;
    }
}

/* Add all events that share this event's scans. That includes earlier ones: this one may only be
 * prefetching, and they have not run yet. */
static status add_seekers(const struct search *q, const struct fk_event *asker, struct arena *a)
{
    for (struct fk_event *e = asker->children->first; e != NULL;
         e = next_alike(e->next, asker->constraint)) {
        struct seeker *seeker;
        uint64_t       hash;

        if (e->children == NULL || e->children->search != asker->children->search)
            continue;
        seeker = ARENA_NEW(a, struct seeker);
        TRY_RETURN(hash_parent(q->match, q->constraint, e->old_values, a, &hash));
        seeker->event = e;
        seeker->next = umap_put(q->seekers, hash, seeker);
    }
    return STATUS_OK;
}

static status search_table(struct write_session *s, struct write_target *child, struct children *c,
                           const struct fk_event *asker)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), arena_account(s->a));
    struct umap                 seekers;
    status                      st;

    umap_init(&seekers, arena_heap(s->a));
    c->search.seekers = &seekers;
    st = add_seekers(&c->search, asker, a);
    if (st_ok(st))
        st = search_children(s, child, c, false, NULL);
    if (!st_ok(st))
        s->view++; /* what was found is incomplete */
    c->search.seekers = NULL;
    umap_deinit(&seekers);
    return st;
}

static bool was_scanned(const struct write_session *s, const struct fk_event *e, bool all)
{
    return e->children != NULL && e->children->view == s->view && (e->children->are_all || !all);
}

static bool shares_scan(const struct write_session *s, const struct children *c,
                        const struct fk_event *e)
{
    const struct fk_event *whole = e->whole != NULL ? e->whole : e;

    return !c->are_none && !c->has_index &&
           (next_alike(e->next, whole->constraint) != NULL ||
            (e->whole != NULL && was_scanned(s, whole, false)));
}

/* Find the rows of the event, by a scan that also serves similar events. */
static status share_scan(struct write_session *s, struct write_target *child, struct children *c,
                         struct fk_event *e, bool all, struct found_rows *out)
{
    struct fk_event         *whole = e->whole != NULL ? e->whole : e;
    const struct found_rows *rows;

    if (!was_scanned(s, whole, all))
        begin_search(s, whole, all && !fk_changes_children(e));
    c->search.is_of_partition = e->whole != NULL;
    if (umap_put(&s->scanned, e->constraint->oid, whole->children->search) !=
        whole->children->search)
        TRY_RETURN(search_table(s, child, c, whole));
    rows = e->whole != NULL ? rows_of_partition(whole->children, e->constraint->oid)
                            : &e->children->rows;
    *out = rows != NULL ? *rows : (struct found_rows){0};
    return STATUS_OK;
}

/* ---- rows that actions have modified ---- */

struct revised_row {
    struct revised_row *next; /* with the same hash */
    uint32_t            constraint_oid;
    slice               key;
};

status fk_note_revised(struct write_target *child, const struct constraint_desc *k,
                       const struct table_row *row, struct arena *scratch)
{
    struct write_session    *s = child->session;
    const struct table_desc *parent;
    const struct key_match  *m;
    struct revised_row      *r;
    uint64_t                 hash;
    status                   st;

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, k->ref_table_oid, &parent));
    if (parent == NULL)
        return STATUS_OK;
    TRY_RETURN(fk_matches(s, child->plan->layout->desc, parent, k, &m));
    st = hash_child(m, k, row, scratch, &hash);
    if (!st_ok(st))
        return st == STATUS_NO_DATA ? STATUS_OK : st;
    r = ARENA_NEW(s->a, struct revised_row);
    r->constraint_oid = k->oid;
    r->key = arena_copy(s->a, row->key);
    r->next = umap_put(&s->revised, hash, r);
    return STATUS_OK;
}

static status add_revised(struct write_session *s, const struct fk_event *e, struct found_rows *out)
{
    const struct key_match *m;
    uint64_t                hash;

    if (umap_count(&s->revised) == 0)
        return STATUS_OK;
    TRY_RETURN(fk_matches(s, e->child, e->target->plan->layout->desc, e->constraint, &m));
    TRY_RETURN(hash_parent(m, e->constraint, e->old_values, s->a, &hash));
    for (const struct revised_row *r = umap_get(&s->revised, hash); r != NULL; r = r->next) {
        if (r->constraint_oid == e->constraint->oid)
            add_key(s, out, r->key);
    }
    return STATUS_OK;
}

/* ---- all together ---- */

status fk_find_children(struct write_session *s, struct write_target *child, struct fk_event *e,
                        bool all, struct found_rows *out)
{
    struct children c = {0};
    status          st = STATUS_OK;

    if (was_scanned(s, e, all)) {
        *out = e->children->rows;
    } else {
        st = locate_children(s, child, e, &c);
        if (st_ok(st) && shares_scan(s, &c, e))
            st = share_scan(s, child, &c, e, all, out);
        else if (st_ok(st) && !c.are_none)
            st = search_children(s, child, &c, !all, out);
        children_deinit(&c);
    }
    return st_ok(st) ? add_revised(s, e, out) : st;
}

/* ---- rows at other nodes ---- */

static status expect_span(const struct fk_event *e, struct write_target *child,
                          const struct table_scan *scan, enum fk_pass pass)
{
    struct txn_expected_lock how = table_row_lock(child->table, fk_child_strength(child, e));

    if (pass == FK_PASS_ROWS)
        return table_expect_rows_at(child->table, scan->index, scan->start, &how);
    table_expect_scan(child->table, scan);
    return STATUS_OK;
}

static status expect_subspans(const struct fk_event *e, struct write_target *child,
                              const struct children *c, enum fk_pass pass)
{
    for (size_t subspan = 0; subspan < subspan_count(c->subspans); subspan++) {
        SCOPED(buf) struct buf start = {0}, end = {0};
        struct table_scan      part = subspan_scan(&c->scan, c->subspans, subspan, &start, &end);

        TRY_RETURN(expect_span(e, child, &part, pass));
    }
    return STATUS_OK;
}

void fk_expect_rows(struct write_target *child, const struct fk_event *e, const slice *keys,
                    size_t count)
{
    struct txn_expected_lock how = table_row_lock(child->table, fk_child_strength(child, e));

    for (size_t i = 0; i < count; i++)
        table_expect_lock(child->table, &child->plan->layout->indexes[0], keys[i], &how);
}

status fk_expect_children(struct write_session *s, struct write_target *child, struct fk_event *e,
                          enum fk_pass pass)
{
    struct children   c = {0};
    struct found_rows rows = {0};
    status            st = STATUS_OK;

    if (!table_is_remote(child->table))
        return STATUS_OK;
    if (was_scanned(s, e, false)) {
        rows = e->children->rows;
    } else {
        st = locate_children(s, child, e, &c);
        if (st_ok(st) && shares_scan(s, &c, e))
            st = pass == FK_PASS_ROWS ? share_scan(s, child, &c, e, false, &rows) : STATUS_OK;
        else if (st_ok(st) && c.has_index)
            st = expect_subspans(e, child, &c, pass);
        children_deinit(&c);
    }
    /* Only as many as an index lookup would prefetch. The event announces further ones when it
     * runs. */
    if (st_ok(st) && pass == FK_PASS_ROWS)
        fk_expect_rows(child, e, rows.keys, MIN(rows.count, (size_t)TXN_PREVIEW_ROWS_MAX));
    return st;
}
