/* Finding the rows that point at a parent. With an index on the foreign key, each event looks into
 * it. Without one, a single scan of the table serves all events of a round: they see the same rows. */
#include "base/hmap.h"
#include "sql/exec/ahead.h"
#include "sql/exec/foreign_key_internal.h"
#include "sql/exec/table_shards.h"

/* The index whose leading columns are the foreign key's, the values in its order; NULL: scan. */
static const struct index_layout *child_index(const struct table_layout    *l,
                                              const struct constraint_desc *k, const datum *values,
                                              datum *parts)
{
    for (size_t i = 0; i < l->index_count; i++) {
        const struct index_layout *ix = &l->indexes[i];
        size_t                     n = 0;

        if (ix->desc->state != INDEX_PUBLIC || ix->predicate != NULL ||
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

/* What is looked for: the child's rows that point at values of the parent. */
struct search {
    const struct constraint_desc *constraint;
    const struct key_match       *match;
    const datum                  *values;  /* the parent's */
    const struct index_layout    *index;   /* of the child */
    struct umap                  *seekers; /* by hash, in place of `values`; else NULL */
};

/* An event among those whose values hash alike. */
struct seeker {
    struct seeker   *next;
    struct fk_event *event;
};

static status note_if_points(struct write_session *s, const struct search *q, const datum *values,
                             const struct table_row *row, struct arena *scratch,
                             struct found_rows *out)
{
    bool points;

    TRY_RETURN(fk_row_points(q->match, q->constraint, row, values, scratch, &points));
    if (!points)
        return STATUS_OK;
    ARENA_GROW(s->a, out->keys, out->count, out->capacity);
    out->keys[out->count++] = arena_copy(s->a, row->key);
    return STATUS_OK;
}

static status tell_seekers(struct write_session *s, const struct search *q,
                           const struct table_row *row, struct arena *scratch)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < q->constraint->column_count; i++) {
        size_t at = (size_t)q->constraint->columns[i] - 1;

        if (row->nulls[at])
            return STATUS_OK;
        TRY_RETURN(key_match_hash_child(&q->match[i], scratch, row->values[at], &hash));
    }
    for (const struct seeker *k = umap_get(q->seekers, hash); k != NULL; k = k->next) {
        const struct fk_event *e = k->event;

        if (e->children->count == 0 || fk_changes_children(e))
            TRY_RETURN(note_if_points(s, q, e->old_values, row, scratch, e->children));
    }
    return STATUS_OK;
}

static status note_found(struct write_session *s, const struct table_layout *l,
                         const struct search *q, slice key, slice value, struct arena *scratch,
                         struct found_rows *out)
{
    struct table_row row;

    table_row_init(l, scratch, &row);
    TRY_RETURN(table_decode_entry(l, q->index, scratch, key, value, NULL, &row));
    return q->seekers != NULL ? tell_seekers(s, q, &row, scratch)
                              : note_if_points(s, q, q->values, &row, scratch, out);
}

/* The child's index to look into, and the values to look for in the order of its parts. NULL: the
 * whole table is to be read, or *none: no row can point there. */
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

/* Look at the entries of a cursor, and close it. */
static status search_entries(struct write_session *s, struct write_target *child,
                             const struct search *q, struct txn_cursor *cursor, bool first_only,
                             struct found_rows *out)
{
    slice  key, value;
    status st = STATUS_OK;

    while (st_ok(st) && !(first_only && out->count > 0)) {
        st = txn_cursor_next(cursor, &key, &value);
        arena_reset(child->scratch);
        if (st_ok(st))
            st = note_found(s, child->plan->layout, q, key, value, child->scratch, out);
        if (st_ok(st))
            st = sql_check_interrupts(s->c);
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Where the rows are that point at the event's old values. */
struct children {
    struct search     search;
    struct table_scan scan;
    struct buf        start, end; /* of the scan */
    bool              are_none, has_index, is_in_all_shards;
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
    c->scan.index = c->search.index = ix != NULL ? ix : &l->indexes[0];
    if (ix == NULL)
        return STATUS_OK;
    table_encode_parts(ix, parts, nulls, e->constraint->column_count, &c->start, NULL);
    buf_append_slice(&c->end, buf_slice(&c->start));
    if (!table_key_successor(&c->end))
        buf_reset(&c->end);
    c->scan.start = buf_slice(&c->start);
    c->scan.end = buf_slice(&c->end);
    c->is_in_all_shards = ix->desc->shard_count > 0 && ix->part_count > e->constraint->column_count;
    return STATUS_OK;
}

static status search_children(struct write_session *s, struct write_target *child,
                              const struct children *c, bool first_only, struct found_rows *out)
{
    struct txn_cursor *cursor = NULL;

    if (!c->is_in_all_shards) {
        TRY_RETURN(table_scan_open(child->table, &c->scan, &cursor));
        return search_entries(s, child, &c->search, cursor, first_only, out);
    }
    for (unsigned shard = 0; shard < c->scan.index->desc->shard_count; shard++) {
        TRY_RETURN(shard_scan_open(child->table, &c->scan, shard, &cursor));
        TRY_RETURN(search_entries(s, child, &c->search, cursor, first_only, out));
    }
    return STATUS_OK;
}

/* ---- without an index ---- */

static status hash_parent(const struct search *q, struct arena *a, const datum *values,
                          uint64_t *hash)
{
    *hash = 0;
    for (size_t i = 0; i < q->constraint->column_count; i++)
        TRY_RETURN(key_match_hash_parent(&q->match[i], a, values[i], hash));
    return STATUS_OK;
}

static status add_seekers(struct write_session *s, const struct search *q, struct fk_event *first,
                          struct arena *a)
{
    for (struct fk_event *e = first; e != NULL; e = e->next) {
        struct seeker *seeker;
        uint64_t       hash;

        if (e->kind != FK_PARENT || e->constraint != q->constraint)
            continue;
        TRY_RETURN(hash_parent(q, a, e->old_values, &hash));
        e->children = ARENA_NEW(s->a, struct found_rows);
        seeker = ARENA_NEW(a, struct seeker);
        seeker->event = e;
        seeker->next = umap_put(q->seekers, hash, seeker);
    }
    return STATUS_OK;
}

static status search_table(struct write_session *s, struct write_target *child, struct children *c,
                           struct fk_event *first)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), arena_account(s->a));
    struct umap                 seekers;
    status                      st;

    umap_init(&seekers, arena_heap(s->a));
    c->search.seekers = &seekers;
    st = add_seekers(s, &c->search, first, a);
    if (st_ok(st))
        st = search_children(s, child, c, false, NULL);
    c->search.seekers = NULL;
    umap_deinit(&seekers);
    return st;
}

status fk_find_children(struct write_session *s, struct write_target *child, struct fk_event *e,
                        struct found_rows *out)
{
    struct children c = {0};
    status          st = e->children == NULL ? locate_children(s, child, e, &c) : STATUS_OK;

    if (st_ok(st) && e->children == NULL && !c.are_none)
        st = c.has_index || e->next == NULL
                 ? search_children(s, child, &c, !fk_changes_children(e), out)
                 : search_table(s, child, &c, e);
    if (e->children != NULL)
        *out = *e->children;
    children_deinit(&c);
    return st;
}

/* ---- rows at other nodes ---- */

static status expect_span(struct write_target *child, const struct table_scan *scan,
                          enum fk_pass pass)
{
    struct txn_expected_lock how = table_row_lock(child->table, LOCK_UPDATE);

    if (pass == FK_PASS_ROWS)
        return table_expect_rows_at(child->table, scan->index, scan->start, &how);
    table_expect_scan(child->table, scan);
    return STATUS_OK;
}

status fk_expect_children(struct write_session *s, struct write_target *child,
                          const struct fk_event *e, enum fk_pass pass)
{
    struct children c = {0};
    status          st;

    st = locate_children(s, child, e, &c);
    if (st_ok(st) && c.has_index && !c.is_in_all_shards)
        st = expect_span(child, &c.scan, pass);
    for (unsigned i = 0; st_ok(st) && c.is_in_all_shards && i < c.scan.index->desc->shard_count;
         i++) {
        SCOPED(buf) struct buf start = {0}, end = {0};
        struct table_scan      part = shard_scan(&c.scan, i, &start, &end);

        st = expect_span(child, &part, pass);
    }
    children_deinit(&c);
    return st;
}
