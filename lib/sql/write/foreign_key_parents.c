/* Finds the parent of a referencing row, and locks it FOR KEY SHARE. */
#include "sql/catalog/partition_change.h"
#include "sql/table/large_values.h"
#include "sql/table/table_prefetch.h"
#include "sql/write/foreign_key_internal.h"
#include "txn/authors.h"

/* Values in the order of the index's parts. */
static bool parts_of_key(const struct index_layout *ix, const struct constraint_desc *k,
                         const int16_t *columns, const datum *values, datum *parts)
{
    for (size_t i = 0; i < ix->part_count; i++) {
        size_t at = 0;

        while (at < k->column_count && columns[at] != ix->parts[i].column)
            at++;
        if (at == k->column_count)
            return false;
        parts[i] = values[at];
    }
    return true;
}

static const struct index_layout *parent_index(const struct table_layout    *l,
                                               const struct constraint_desc *k)
{
    for (size_t i = 0; i < l->index_count; i++) {
        if (l->indexes[i].desc->oid == k->index_oid)
            return &l->indexes[i];
    }
    return NULL;
}

/* Replace a partitioned parent by its partition for these values, or NULL if it has none. *own is
 * then the foreign key as if it referenced that partition. A referenced key always includes the
 * partition key. */
static status route_to_parent(struct write_target **parent, const struct constraint_desc *k,
                              const datum *values, struct constraint_desc *own)
{
    struct write_target     *named = *parent;
    const struct index_desc *index;
    struct write_member     *m;
    struct table_row         row;

    arena_reset(named->scratch);
    table_row_init(named->plan->layout, named->scratch, &row);
    for (size_t i = 0; i < k->column_count; i++) {
        row.values[k->ref_columns[i] - 1] = values[i];
        row.nulls[k->ref_columns[i] - 1] = false;
    }
    TRY_RETURN(write_find_partition(named, &row, named->scratch, &m));
    if (m != NULL && partitions_hide(named->session->c->catalog, m->layout->desc, k->ref_table_oid))
        m = NULL;
    *parent = m != NULL ? m->target : NULL;
    if (m == NULL)
        return STATUS_OK;
    index = partition_index_of(named->session->c->catalog, m->layout->desc, k->index_oid);
    if (index == NULL)
        return status_new(ST_INTERNAL, "foreign key \"%s\" has no index to look into", k->name);
    *own = *k;
    own->index_oid = index->oid;
    for (size_t i = 0; i < k->column_count; i++)
        own->ref_columns[i] = m->columns[k->ref_columns[i] - 1];
    return STATUS_OK;
}

status fk_fetch_key(const struct write_target *t, const int16_t *columns, size_t count,
                    const struct table_row *row)
{
    bool *wanted;

    if (LIKELY(row->large == NULL))
        return STATUS_OK;
    wanted = ARENA_ARRAY(t->scratch, bool, t->plan->layout->column_count);
    for (size_t i = 0; i < count; i++)
        wanted[columns[i] - 1] = true;
    return table_fetch(t->table, t->scratch, wanted, row);
}

static status find_in_table(struct write_target *parent, const struct constraint_desc *k,
                            const datum *values, bool *found)
{
    const struct table_layout *l = parent->plan->layout;
    const struct index_layout *ix = parent_index(l, k);
    datum                      parts[INDEX_KEY_PARTS_MAX];
    struct table_row           row;
    struct txn_row             lock;

    if (ix == NULL || !parts_of_key(ix, k, k->ref_columns, values, parts))
        return status_new(ST_INTERNAL, "foreign key \"%s\" has no index to look into", k->name);
    arena_reset(parent->scratch);
    table_row_init(l, parent->scratch, &row);
    TRY_RETURN(table_lock_key(parent->table, ix, parts, parent->scratch, &row, &lock, found));
    if (!*found)
        return STATUS_OK;
    *found = lock.found;
    if (*found)
        TRY_RETURN(fk_fetch_key(parent, k->ref_columns, k->column_count, &row));
    /* The row may be newer than the lookup, and have another key. */
    for (size_t i = 0; *found && i < k->column_count; i++) {
        size_t at = (size_t)k->ref_columns[i] - 1;

        *found = !row.nulls[at] && l->types[at]->compare(row.values[at], values[i]) == 0;
    }
    if (!*found && lock.changed && txn_isolation(parent->session->c->txn) != TXN_READ_COMMITTED)
        return txn_locked_row_conflict(parent->session->c->txn, !lock.found);
    round_note_lock(parent->session, &lock, *found);
    return STATUS_OK;
}

status fk_find_parent(struct write_target *parent, const struct constraint_desc *k,
                      const datum *values, bool *found)
{
    struct constraint_desc own;

    if (!table_is_partitioned(parent->plan->layout->desc))
        return find_in_table(parent, k, values, found);
    *found = false;
    TRY_RETURN(route_to_parent(&parent, k, values, &own));
    return parent != NULL ? find_in_table(parent, &own, values, found) : STATUS_OK;
}

/* The child row may have been deleted or changed since. Then there is nothing to check. */
static status child_still_points(struct write_target *child, const struct fk_event *e, bool *points)
{
    const struct table_layout *l = child->plan->layout;
    struct table_row           row;

    arena_reset(child->scratch);
    table_row_init(l, child->scratch, &row);
    TRY_RETURN(table_get_stored(child->table, e->row_key, child->scratch, NULL, &row, points));
    TRY_RETURN(fk_fetch_key(child, e->constraint->columns, e->constraint->column_count, &row));
    for (size_t i = 0; *points && i < e->constraint->column_count; i++) {
        size_t at = (size_t)e->constraint->columns[i] - 1;

        *points = !row.nulls[at] && l->types[at]->compare(row.values[at], e->new_values[i]) == 0;
    }
    return STATUS_OK;
}

/* The child's values in the parent's types. *exist is false if these cannot represent them. */
static status parent_values(struct write_session *s, const struct fk_event *e,
                            const struct table_desc *parent, datum *out, bool *exist)
{
    const struct key_match *m;

    TRY_RETURN(fk_matches(s, e->child, parent, e->constraint, &m));
    *exist = true;
    for (size_t i = 0; *exist && i < e->constraint->column_count; i++)
        TRY_RETURN(key_match_find_parent(&m[i], s->a, e->new_values[i], &out[i], exist));
    return STATUS_OK;
}

status fk_look_for_parent(struct write_session *s, const struct fk_event *e,
                          const struct table_desc **parent_desc, bool *found)
{
    struct write_target *parent;
    datum                values[INDEX_KEY_PARTS_MAX];

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, e->constraint->ref_table_oid, parent_desc));
    if (*parent_desc == NULL)
        return status_new(ST_INTERNAL, "foreign key \"%s\" points at no table",
                          e->constraint->name);
    TRY_RETURN(write_target_for(s, *parent_desc, &parent));
    TRY_RETURN(parent_values(s, e, *parent_desc, values, found));
    return *found ? fk_find_parent(parent, e->constraint, values, found) : STATUS_OK;
}

status fk_run_child(struct write_session *s, const struct fk_event *e)
{
    const struct table_desc *parent;
    bool                     points, found;

    TRY_RETURN(child_still_points(e->target, e, &points));
    if (!points)
        return STATUS_OK;
    TRY_RETURN(fk_look_for_parent(s, e, &parent, &found));
    return found ? STATUS_OK : fk_child_violation(s, e, e->target->plan->layout, parent);
}

status fk_expect_parent(struct write_session *s, const struct fk_event *e, enum fk_pass pass)
{
    const struct constraint_desc *k = e->constraint;
    const struct table_desc      *desc;
    const struct index_layout    *ix;
    struct write_target          *parent;
    struct constraint_desc        own;
    datum                         values[INDEX_KEY_PARTS_MAX], parts[INDEX_KEY_PARTS_MAX];
    bool                          exists;

    TRY_RETURN(catalog_table_by_oid(s->c->catalog, k->ref_table_oid, &desc));
    if (desc == NULL)
        return STATUS_OK;
    TRY_RETURN(write_target_for(s, desc, &parent));
    if (!table_is_partitioned(desc) && !table_is_remote(parent->table))
        return STATUS_OK;
    TRY_RETURN(parent_values(s, e, desc, values, &exists));
    if (exists && table_is_partitioned(desc)) {
        TRY_RETURN(route_to_parent(&parent, k, values, &own));
        exists = parent != NULL && table_is_remote(parent->table);
        k = &own;
    }
    ix = exists ? parent_index(parent->plan->layout, k) : NULL;
    if (ix == NULL || !parts_of_key(ix, k, k->ref_columns, values, parts))
        return STATUS_OK;
    return table_expect_lock_key(parent->table, ix, parts, pass == FK_PASS_ROWS);
}
