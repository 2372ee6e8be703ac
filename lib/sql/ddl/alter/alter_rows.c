/* ALTER TABLE: the work on rows, which the subcommands record and which is done after the last
 * one. */
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/index.h"

#include "sql/ddl/online/online.h"
#include "sql/catalog/history/gc_window.h"
#include "sql/ddl/hierarchy/hierarchy.h"

/* ---- recording ---- */

void alter_add_step(const struct ddl *d, const struct alter_step *step)
{
    struct alteration *al = d->alteration;

    ARENA_GROW(d->a, al->steps, al->step_count, al->step_capacity);
    al->steps[al->step_count++] = *step;
}

void alter_add_check(const struct ddl *d, uint32_t table, uint32_t constraint)
{
    struct alteration *al = d->alteration;

    for (size_t i = 0; i < al->check_count; i++)
        if (al->checks[i].constraint == constraint)
            return;
    ARENA_GROW(d->a, al->checks, al->check_count, al->check_capacity);
    al->checks[al->check_count++] = (struct alter_check){.table = table, .constraint = constraint};
}

status alter_new_storage(const struct ddl *d, struct table_desc *t)
{
    if (t->storage_id != d->alteration->before->storage_id)
        return STATUS_OK;
    return catalog_new_storage(d->v, t);
}

status alter_put_constraint(const struct ddl *d, struct table_desc *t,
                            const struct constraint_added *added)
{
    struct alteration *al = d->alteration;

    al->null_check |= added->not_null;
    if (added->index_oid != 0) {
        ARENA_GROW(d->a, al->new_indexes, al->new_index_count, al->new_index_capacity);
        al->new_indexes[al->new_index_count++] = added->index_oid;
    }
    if (added->constraint_oid != 0)
        alter_add_check(d, t->oid, added->constraint_oid);
    return catalog_put_table(d->v, t);
}

/* ---- foreign keys over columns of new types ---- */

static bool uses_retyped(const struct alteration *al, const int16_t *columns, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (al->retyped[columns[i] - 1])
            return true;
    return false;
}

static status check_key(const struct ddl *d, const struct table_desc *from,
                        const struct table_desc *to, const struct constraint_desc *k)
{
    TRY_RETURN(foreign_key_check_types(d, from, to, k));
    if (k->validated)
        alter_add_check(d, from->oid, k->oid);
    return STATUS_OK;
}

status alter_check_keys(const struct ddl *d)
{
    const struct alteration *al = d->alteration;
    const struct table_desc *t, *other;

    TRY_RETURN(catalog_table_by_oid(d->v, al->table, &t));
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];

        if (k->kind != CONSTRAINT_FOREIGN || k->parent_oid != 0 ||
            !uses_retyped(al, k->columns, k->column_count))
            continue;
        TRY_RETURN(catalog_table_by_oid(d->v, k->ref_table_oid, &other));
        if (other != NULL)
            TRY_RETURN(check_key(d, t, other, k));
    }
    for (size_t i = 0; i < t->inbound_count; i++) {
        const struct constraint_desc *k;

        TRY_RETURN(catalog_table_by_oid_for_change(d->v, t->inbound[i].table_oid, &other));
        k = other == NULL ? NULL : table_constraint_by_oid(other, t->inbound[i].constraint_oid);
        if (k != NULL && uses_retyped(al, k->ref_columns, k->column_count))
            TRY_RETURN(check_key(d, other, t, k));
    }
    return STATUS_OK;
}

/* ---- executing ---- */

static status fill_index(const struct ddl *d, const struct table_desc *t, uint32_t oid)
{
    for (size_t i = 1; i < t->index_count; i++) {
        if (t->indexes[i].oid != oid)
            continue;
        TRY_RETURN(index_fill(d, t, i));
        txn_step_within_statement(d->c->txn);
    }
    return STATUS_OK;
}

static status verify_exclusions(const struct ddl *d, const struct table_desc *t, bool rewritten)
{
    const struct alteration *al = d->alteration;

    for (size_t i = 1; i < t->index_count; i++) {
        bool is_new = rewritten;

        for (size_t k = 0; k < al->new_index_count; k++)
            is_new |= al->new_indexes[k] == t->indexes[i].oid;
        if (is_new)
            TRY_RETURN(index_verify(d, t, i));
    }
    return STATUS_OK;
}

static status run_checks(const struct ddl *d)
{
    const struct alteration *al = d->alteration;

    for (size_t i = 0; i < al->check_count; i++) {
        const struct table_desc      *t;
        const struct constraint_desc *k;

        TRY_RETURN(catalog_table_by_oid(d->v, al->checks[i].table, &t));
        k = t == NULL ? NULL : table_constraint_by_oid(t, al->checks[i].constraint);
        if (k != NULL && (k->kind != CONSTRAINT_CHECK || t->storage_id == al->before->storage_id))
            TRY_RETURN(verify_constraint(d, t, k, NULL));
    }
    return STATUS_OK;
}

/* A column that is only copied keeps its missing_text, so that the rows do not grow. */
static status rewrite(const struct ddl *d, const struct table_desc *now)
{
    const struct alteration *al = d->alteration;
    struct table_desc       *t = table_desc_copy(d->a, now, 0);
    bool                     changes_values = false;

    for (size_t i = 0; i < t->column_count; i++) {
        bool changes = i >= al->before->column_count || al->computed[i] != NULL || al->retyped[i];

        if (changes || t->columns[i].dropped)
            t->columns[i].missing_text = NULL;
        changes_values |= changes;
    }
    TRY_RETURN(catalog_put_table(d->v, t));
    return rewrite_table(d, al->before, t, changes_values ? al->computed : NULL);
}

static status finish_rows(const struct ddl *d)
{
    const struct alteration *al = d->alteration;
    const struct table_desc *t;
    bool                     rewritten;

    TRY_RETURN(catalog_table_by_oid(d->v, al->table, &t));
    if (t == NULL) /* CASCADE has dropped it */
        return STATUS_OK;
    rewritten = t->storage_id != al->before->storage_id;
    if (rewritten) {
        TRY_RETURN(rewrite(d, t));
    } else {
        if (al->null_check)
            TRY_RETURN(verify_not_null(d, t, NULL));
        for (size_t i = 0; i < al->new_index_count; i++)
            TRY_RETURN(fill_index(d, t, al->new_indexes[i]));
    }
    return verify_exclusions(d, t, rewritten);
}

status alter_finish(const struct ddl *d)
{
    const struct alter_group *group = d->alteration->group;
    struct alteration *const *all = group != NULL ? group->items : &d->alteration;
    size_t                    count = group != NULL ? group->count : 1;
    const struct table_desc  *t;
    struct ddl                one = *d;

    if (d->job != NULL) {
        TRY_RETURN(catalog_table_by_oid(d->v, d->alteration->table, &t));
        return online_begin_alteration(d, t);
    }
    for (size_t i = 0; i < count; i++) {
        one.alteration = all[i];
        TRY_RETURN(finish_rows(&one));
    }
    if (count > 1) /* a foreign key may read the new rows of any of them */
        txn_step_within_statement(d->c->txn);
    for (size_t i = 0; i < count; i++) {
        one.alteration = all[i];
        TRY_RETURN(run_checks(&one));
    }
    return STATUS_OK;
}

/* ---- the tables of one statement ---- */

static struct alteration *add_alteration(const struct ddl *d, struct alter_group *group,
                                         const struct table_desc *t)
{
    struct alteration *al = ARENA_NEW(d->a, struct alteration);

    *al = (struct alteration){.group = group, .table = t->oid, .before = t};
    al->computed = ARENA_ARRAY(d->a, struct expr *, COLUMNS_MAX);
    al->retyped = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    ARENA_GROW(d->a, group->items, group->count, group->capacity);
    group->items[group->count++] = al;
    umap_put(&group->by_table, t->oid, al);
    return al;
}

status alter_run(const struct ddl *d, const struct table_desc *t, bool is_only, alter_fn *fn,
                 const void *arg)
{
    struct alter_group group = {.is_only = is_only};
    struct ddl         at_work = *d;

    umap_init(&group.by_table, arena_heap(d->a));
    at_work.alteration = add_alteration(d, &group, t);
    status st = fn(&at_work, t, arg);

    if (st_ok(st) && t->kind == RELATION_TABLE)
        st = alter_finish(&at_work);
    umap_deinit(&group.by_table);
    return st;
}

struct alteration *alter_of(const struct ddl *d, uint32_t table)
{
    if (d->alteration == NULL || d->alteration->table == table)
        return d->alteration;
    return d->alteration->group != NULL ? umap_get(&d->alteration->group->by_table, table) : NULL;
}

/* Checks and indexes run as the owner of their table, so no other role may add one. */
status alter_enter(const struct ddl *d, uint32_t oid, struct ddl *at_work,
                   struct table_desc **draft)
{
    TRY_RETURN(hierarchy_draft(d, oid, draft));
    *at_work = *d;
    at_work->alteration = alter_of(d, oid);
    if (at_work->alteration != NULL)
        return STATUS_OK;
    TRY_RETURN(access_check_owner(d->v, d->c->user_oid, *draft));
    TRY_RETURN(ddl_refuse_in_use(d, *draft, "ALTER TABLE"));
    at_work->alteration = add_alteration(d, d->alteration->group, catalog_peek_table(d->v, oid));
    return STATUS_OK;
}
