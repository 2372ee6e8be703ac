/* Builds the layout of a table from its descriptor: types, keys, and the columns that each index
 * covers. */
#include <string.h>

#include "base/assert.h"
#include "range/keys.h"
#include "retention/lost_rewrites.h"
#include "sql/bind/bind.h"
#include "sql/bind/fixed_context.h"
#include "sql/bind/walk.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/named/types.h"
#include "sql/bind/expressions/collate.h"
#include "sql/func/text/collated.h"
#include "sql/table/index_versions.h"
#include "sql/table/table_internal.h"
#include "sql/table/vector/space.h"
#include "sql/types/stored_input.h"
#include "txn/historical.h"

static status layout_columns(struct sql_context *c, struct arena *a, struct table_layout *l)
{
    size_t n = l->column_count;

    l->types = ARENA_ARRAY(a, const struct type *, n);
    l->missing = ARENA_ARRAY(a, datum, n);
    l->missing_null = ARENA_ARRAY(a, bool, n);
    for (size_t i = 0; i < n; i++) {
        const struct column_desc *column = &l->desc->columns[i];

        l->types[i] = type_by_oid(column->type);
        l->missing_null[i] = column->dropped || column->missing_text == NULL;
        if (l->types[i] == NULL && !column->dropped)
            return status_new(ST_INTERNAL, "column \"%s\" of relation \"%s\" has no type",
                              column->name, l->desc->name);
        if (!l->missing_null[i])
            TRY_RETURN(stored_input(c, a, l->types[i], slice_cstr(column->missing_text),
                                    column->typmod, &l->missing[i]));
    }
    return STATUS_OK;
}

static status layout_order(struct arena *a, const struct index_desc *x, struct expr *order,
                           struct layout_part *p)
{
    struct layout_part *collated = ARENA_NEW(a, struct layout_part);
    const char         *version;

    TRY_RETURN(collator_version(a, x->locale, &version));
    *collated = (struct layout_part){.descending = p->descending,
                                     .nulls_first = p->nulls_first,
                                     .type = type_by_oid(OID_COLLATED),
                                     .expression = order};
    p->collated = collated;
    p->locale = x->locale;
    p->has_other_collator =
        x->collator_version == NULL || strcmp(version, x->collator_version) != 0;
    return STATUS_OK;
}

static status layout_part(struct sql_context *c, struct arena *a, const struct table_desc *t,
                          const struct index_desc *x, const struct index_part *in,
                          struct layout_part *out)
{
    struct expr *order = NULL;

    out->column = in->column;
    out->descending = in->descending;
    out->nulls_first = in->nulls_first;
    out->terms = in->terms;
    out->type = type_by_oid(in->column != 0 ? t->columns[in->column - 1].type : in->type);
    if (in->column == 0)
        TRY_RETURN(bind_derived_text(c, a, in->expression_text, x->context, t, in->type, -1,
                                     &out->expression));
    TRY_RETURN(collate_index_part(c, a, t, x, in, &out->expression, &order));
    if (order != NULL)
        TRY_RETURN(layout_order(a, x, order, out));
    if (out->expression != NULL && out->expression->kind == EXPR_CALL &&
        function_collates(out->expression->call.fn->oid)) {
        out->column = 0;
        out->type = type_by_oid(out->expression->type);
    }
    if (out->type == NULL)
        return status_new(ST_INTERNAL, "an index of relation \"%s\" has a part without a type",
                          t->name);
    return STATUS_OK;
}

/* An index covers its key columns, its INCLUDE columns and the primary key's columns. Each is
 * decoded from the entry's key, or from its value if the key is lossy. */
static void layout_covers(struct arena *a, const struct table_layout *l, struct index_layout *ix)
{
    const struct index_desc *primary = &l->desc->indexes[0];

    ix->covers = ARENA_ARRAY(a, bool, l->column_count);
    if (ix->desc == primary) {
        memset(ix->covers, true, l->column_count);
        return;
    }
    if (index_is_inverted(ix->desc))
        return;
    for (size_t i = 0; i < ix->part_count; i++) {
        if (ix->parts[i].column != 0)
            ix->covers[ix->parts[i].column - 1] = true;
    }
    for (size_t i = 0; i < ix->desc->include_count; i++)
        ix->covers[ix->desc->include[i] - 1] = true;
    for (size_t i = 0; i < primary->part_count; i++)
        ix->covers[primary->parts[i].column - 1] = true;
    if (table_has_regions(l))
        ix->covers[l->desc->region_column - 1] = true;
}

static slice index_prefix(struct arena *a, uint64_t storage_id, uint64_t key_id)
{
    struct buf b;
    slice      out;

    buf_init(&b, NULL);
    key_append_index(&b, storage_id, key_id);
    out = arena_copy(a, buf_slice(&b));
    buf_deinit(&b);
    return out;
}

status index_layout_bind(struct sql_context *c, struct arena *a, const struct table_desc *t,
                         const struct index_desc *d, struct index_layout *ix)
{
    ix->desc = d;
    ix->part_count = d->part_count;
    ix->parts = ARENA_ARRAY(a, struct layout_part, d->part_count);
    for (size_t i = 0; i < d->part_count; i++)
        TRY_RETURN(layout_part(c, a, t, d, &d->parts[i], &ix->parts[i]));
    if (index_is_vector(d)) {
        struct vector_space *space = ARENA_NEW(a, struct vector_space);

        TRY_RETURN(vector_space_of(t, ix, space));
        ix->space = space;
    }
    if (d->predicate_text == NULL)
        return STATUS_OK;
    TRY_RETURN(
        bind_derived_text(c, a, d->predicate_text, d->context, t, OID_BOOL, -1, &ix->predicate));
    return collate_in_index(c, a, d, ix->predicate);
}

status table_check_vector_part(struct sql_context *c, struct arena *a, const struct table_desc *t,
                               const struct index_desc *x)
{
    struct layout_part part = {0};

    TRY_RETURN(layout_part(c, a, t, x, x->parts, &part));
    return vector_space_of(t, &(struct index_layout){.desc = x, .part_count = 1, .parts = &part},
                           &(struct vector_space){0});
}

static status layout_index(struct sql_context *c, struct arena *a, struct table_layout *l,
                           size_t position)
{
    struct index_layout     *ix = &l->indexes[position];
    const struct index_desc *d = &l->desc->indexes[position];

    TRY_RETURN(index_layout_bind(c, a, l->desc, d, ix));
    if (position > 0)
        index_versions_judge(c, a, ix);
    for (size_t i = 0; i < d->part_count; i++)
        l->has_expressions |= ix->parts[i].expression != NULL;
    l->has_expressions |= ix->predicate != NULL;
    l->has_expressions |= d->enforces == CONSTRAINT_EXCLUSION;
    l->has_inverted |= index_is_inverted(d);
    ix->prefix = index_prefix(a, l->desc->storage_id, d->key_id);
    return STATUS_OK;
}

status table_layout_new(struct sql_context *c, struct arena *a, const struct table_desc *desc,
                        const struct table_layout **out)
{
    struct table_layout *l = ARENA_NEW(a, struct table_layout);

    ASSERT(desc->index_count > 0 || desc->kind == RELATION_VIEW); /* indexes[0] stores the rows */
    l->desc = desc;
    l->column_count = desc->column_count;
    TRY_RETURN(layout_columns(c, a, l));
    layout_regions(a, l);
    layout_large_columns(a, l);
    l->index_count = desc->index_count;
    l->indexes = ARENA_ARRAY(a, struct index_layout, desc->index_count);
    for (size_t i = 0; i < desc->index_count; i++)
        TRY_RETURN(layout_index(c, a, l, i));
    for (size_t i = 0; i < desc->index_count; i++)
        layout_covers(a, l, &l->indexes[i]);
    layout_field_forms(a, l);
    *out = l;
    return STATUS_OK;
}

void table_row_init(const struct table_layout *l, struct arena *a, struct table_row *row)
{
    row->values = ARENA_ARRAY(a, datum, l->column_count);
    row->nulls = arena_alloc(a, l->column_count);
    memset(row->nulls, true, l->column_count);
    row->key = SLICE_EMPTY;
    row->writer = 0;
    row->large = NULL;
}

struct marked_columns {
    bool  *marks;
    size_t count;
};

static bool mark_columns(struct expr **place, void *marked)
{
    const struct marked_columns *m = marked;
    struct expr                 *e = *place;

    if (e->kind == EXPR_COLUMN && e->column.column > 0)
        m->marks[e->column.column - 1] = true;
    else if (e->kind == EXPR_COLUMN)
        memset(m->marks, true, m->count);
    else if (e->kind == EXPR_SLOT && (size_t)e->slot.position < m->count)
        m->marks[e->slot.position] = true;
    for (size_t i = 0; e->kind == EXPR_SUBQUERY && i < e->subquery.arg_count; i++)
        (void)mark_columns(&e->subquery.args[i], marked);
    return expr_walk_children(e, mark_columns, marked);
}

void expr_mark_columns(const struct expr *e, bool *marks, size_t count)
{
    if (e != NULL)
        (void)mark_columns(&(struct expr *){(struct expr *)(uintptr_t)e},
                           &(struct marked_columns){marks, count});
}

void index_mark_inputs(const struct table_layout *l, const struct index_layout *ix, bool *marks)
{
    expr_mark_columns(ix->predicate, marks, l->column_count);
    for (const struct layout_part *p = ix->parts; p < ix->parts + ix->part_count; p++) {
        expr_mark_columns(p->expression, marks, l->column_count);
        if (p->column > 0)
            marks[p->column - 1] = true;
    }
}

/* ---- opening ---- */

struct over_row {
    struct arena            *a;
    const struct table_desc *t;
};

/* A column's slot is its number - 1. */
static struct expr *slot_of_column(struct arena *a, const struct column_desc *c, int location)
{
    struct expr *slot = expr_new(a, EXPR_SLOT, c->type, c->typmod, location);

    slot->collation = c->collation;
    slot->slot.position = c->number - 1;
    return slot;
}

static struct expr *whole_row(const struct over_row *o, int location)
{
    struct expr *row = expr_new(o->a, EXPR_ROW, relation_row_type(o->t), -1, location);

    row->list.args = ARENA_ARRAY(o->a, struct expr *, o->t->column_count + 1);
    for (size_t i = 0; i < o->t->column_count; i++)
        if (!o->t->columns[i].dropped)
            row->list.args[row->list.count++] = slot_of_column(o->a, &o->t->columns[i], location);
    return row;
}

static bool columns_to_slots(struct expr **e, void *ctx)
{
    const struct over_row *o = ctx;
    int                    column = (*e)->column.column, location = (*e)->location;

    if ((*e)->kind != EXPR_COLUMN)
        return expr_walk_children(*e, columns_to_slots, ctx);
    if (column == TABLE_OID_COLUMN)
        *e = expr_const(o->a, OID_OID, (datum){.i = o->t->oid}, location);
    else
        *e = column == 0 ? whole_row(o, location)
                         : slot_of_column(o->a, &o->t->columns[column - 1], location);
    return true;
}

void expr_over_row(struct arena *a, const struct table_desc *t, struct expr **e)
{
    struct over_row o = {.a = a, .t = t};

    (void)columns_to_slots(e, &o);
}

static status compile_over_row(struct table *t, const struct expr *e, struct eval **out)
{
    struct expr *copy = expr_copy(t->arena, e);

    expr_over_row(t->arena, t->layout->desc, &copy);
    return eval_compile(&t->eval, copy, out);
}

static status open_evals(struct table *t)
{
    const struct table_layout *l = t->layout;

    t->eval = (struct eval_context){.c = t->c, .arena = t->arena, .batch_rows = 1};
    t->evals = ARENA_ARRAY(t->arena, struct index_evals, l->index_count);
    for (size_t i = 0; i < l->index_count; i++) {
        const struct index_layout *ix = &l->indexes[i];

        t->evals[i].parts = ARENA_ARRAY(t->arena, struct eval *, ix->part_count);
        t->evals[i].exclusions = ARENA_ARRAY(t->arena, struct eval *, ix->part_count);
        for (size_t k = 0; k < ix->part_count; k++) {
            if (ix->parts[k].expression != NULL)
                TRY_RETURN(compile_over_row(t, ix->parts[k].expression, &t->evals[i].parts[k]));
        }
        if (ix->predicate != NULL)
            TRY_RETURN(compile_over_row(t, ix->predicate, &t->evals[i].predicate));
    }
    return STATUS_OK;
}

static status check_after_recovery(const struct sql_context *c, const struct table_desc *t)
{
    bool is_unchecked = false;

    if (UNLIKELY(t->is_unpopulated) && !relation_is_materialized(t))
        return status_hint(
            status_detail(status_new(ST_WRONG_STATE,
                                     "table \"%s\" may have lost rows in a recovery", t->name),
                          "A rewrite of the table left it with fewer rows, and the cluster has "
                          "lost commits."),
            "RESTORE TABLE it to the time that \"linera-admin job show\" gives for the recovery "
            "job. To accept its present rows, restore it to '-1s'.");
    if (c->txn != NULL)
        TRY_RETURN(rewrite_is_unchecked(txn_system_of(c->txn), t->oid, &is_unchecked));
    if (LIKELY(!is_unchecked))
        return STATUS_OK;
    return status_hint(
        status_new(ST_SERIALIZATION,
                   "table \"%s\" was rewritten before a recovery, and has not been checked yet",
                   t->name),
        "Try again. \"linera-admin job list\" shows the phase of the recovery job.");
}

status table_open(struct sql_context *c, struct arena *a, const struct table_layout *l,
                  struct table **out)
{
    struct table *t = ARENA_NEW(a, struct table);

    t->layout = l;
    t->c = c;
    t->txn = c->txn;
    t->arena = a;
    t->scratch = arena_new(arena_heap(a), l->has_inverted ? c->account : NULL);
    buf_init(&t->key, arena_heap(a));
    buf_init(&t->value, arena_heap(a));
    buf_init(&t->key_old, arena_heap(a));
    buf_init(&t->value_old, arena_heap(a));
    *out = t;
    TRY_RETURN(check_after_recovery(c, l->desc));
    TRY_RETURN(temp_mark_rows(c->txn, l->desc));
    return l->has_expressions ? open_evals(t) : STATUS_OK;
}

void table_close(struct table *t)
{
    if (t == NULL)
        return;
    arena_free(t->scratch);
    arena_free(t->removals.arena);
    arena_free(t->unique_removals.arena);
    buf_deinit(&t->key);
    buf_deinit(&t->value);
    buf_deinit(&t->key_old);
    buf_deinit(&t->value_old);
}

const struct table_layout *table_layout_of(const struct table *t)
{
    return t->layout;
}

bool table_is_key_column(const struct table_layout *l, int16_t column)
{
    if (column > 0 && column == l->desc->region_column)
        return true;
    for (size_t i = 0; i < l->index_count; i++) {
        for (size_t k = 0; l->indexes[i].desc->unique && k < l->indexes[i].part_count; k++) {
            if (l->indexes[i].parts[k].column == column)
                return true;
        }
    }
    return false;
}
