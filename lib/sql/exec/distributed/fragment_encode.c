/* Serializes running operators as a fragment (fragment.h). */
#include "sql/exec/distributed/fragment_internal.h"
#include "sql/func/aggregate/aggregate_split.h"
#include "sql/func/text/collated.h"
#include "sql/types/tid.h"
#include "sql/types/datetime/timezone.h"

enum { FRAGMENT_SIZE_MAX = 1 << 20 };

static void put_settings(struct writer *w, const struct sql_context *c)
{
    const struct time_zone *zone = c->settings.time_zone;
    struct database_traits  traits = c->settings.database;

    _Static_assert(DIALECT_COUNT == 2, "a dialect has one bit");
    put_number(w, c->settings.date_order);
    put_number(w, c->settings.date_style);
    put_number(w, c->settings.interval_style);
    put_number(w, zigzag(c->settings.extra_float_digits));
    put_number(w, c->settings.bytea_output_escape + 2u * traits.is_sql_ascii +
                      4u * traits.has_c_ctype + 8u * traits.dialect + 16u * traits.newest_dialect +
                      32u * c->settings.has_dollar);
    put_number(w, zigzag(c->txn_start_us));
    buf_put_sized(w->out, zone != NULL ? slice_cstr(time_zone_name(zone)) : SLICE_EMPTY);
    put_number(w, zone != NULL ? time_zone_fingerprint(zone) : 0);
}

/* ---- the table ---- */

uint32_t type_stored_alike(const struct type *t)
{
    static const uint32_t by_kind[] = {
        [DATUM_BOOL] = OID_BOOL,   [DATUM_INT] = OID_INT8,          [DATUM_FLOAT] = OID_FLOAT8,
        [DATUM_SLICE] = OID_BYTEA, [DATUM_INTERVAL] = OID_INTERVAL, [DATUM_UUID] = OID_UUID};

    return by_kind[t->datum_kind];
}

static void put_column(struct writer *w, const struct table_layout *l, size_t at, bool is_wanted)
{
    const struct type *t = l->types[at];

    put_number(w, t != NULL);
    if (t == NULL)
        return;
    w->is_refused |= t->datum_kind == DATUM_SLICE && type_is_tid(t);
    put_type(w, is_wanted ? t->oid : type_stored_alike(t));
    put_number(w, l->desc->columns[at].dropped);
    put_value(w, t->oid, l->missing[at], l->missing_null[at] || !is_wanted);
}

static void put_index(struct writer *w, const struct index_layout *ix)
{
    buf_put_sized(w->out, slice_cstr(ix->desc->name != NULL ? ix->desc->name : ""));
    buf_put_sized(w->out, ix->prefix);
    put_number(w, ix->desc->shard_count);
    put_number(w, ix->desc->primary);
    put_number(w, ix->desc->unique);
    put_number(w, ix->desc->nulls_not_distinct);
    put_number(w, ix->part_count);
    for (size_t i = 0; i < ix->part_count; i++) {
        put_number(w, (uint64_t)ix->parts[i].column);
        put_number(w, ix->parts[i].descending);
        if (ix->parts[i].locale != NULL)
            put_type(w, OID_COLLATED);
        put_type(w, ix->parts[i].type->oid);
    }
}

static void put_table_fields(struct writer *w, const struct plan_scan *s)
{
    const struct table_layout *l = s->layout;
    bool                       is_secondary = s->index != &l->indexes[0];

    buf_put_sized(w->out, slice_cstr(l->desc->name));
    put_number(w, (uint64_t)l->desc->region_column);
    put_number(w, l->column_count);
    for (size_t i = 0; i < l->column_count; i++)
        put_column(w, l, i, s->wanted[i]);
    put_number(w, is_secondary ? 2 : 1);
    put_index(w, &l->indexes[0]);
    if (is_secondary)
        put_index(w, s->index);
    put_number(w, s->column_count);
    for (size_t i = 0; i < s->column_count; i++) {
        w->is_refused |= s->columns[i] <= 0; /* the row's key, or its table */
        put_number(w, (uint16_t)s->columns[i]);
    }
    put_number(w, s->reads_row && is_secondary);
    put_number(w, s->unique_point);
}

static void put_table(struct writer *w, const struct plan_scan *s)
{
    SCOPED(buf) struct buf fields = {0};
    struct buf            *out = w->out;

    buf_init_like(&fields, out);
    w->out = &fields;
    put_table_fields(w, s);
    w->out = out;
    buf_put_sized(out, buf_slice(&fields));
}

/* ---- steps ---- */

static void put_tail(struct writer *w, const struct plan_node *n, bool has_same_raw_columns)
{
    put_expr(w, n->filter);
    put_exprs(w, n->outputs, n->output_count);
    put_number(w, n->identity && has_same_raw_columns);
}

static void put_scan(struct writer *w, const struct plan_node *step, const struct plan_node *scan)
{
    put_table(w, &scan->scan);
    put_tail(w, scan, true);
    put_number(w, step != scan);
    if (step != scan)
        put_tail(w, step, step->raw_count == scan->output_count);
}

static void put_hash_join(struct writer *w, const struct plan_node *n)
{
    put_number(w, n->right->output_count);
    for (size_t i = 0; i < n->right->output_count; i++)
        put_type(w, n->right->outputs[i]->type);
    put_number(w, n->join.key_count);
    for (size_t i = 0; i < n->join.key_count; i++) {
        put_expr(w, n->join.left_keys[i]);
        put_expr(w, n->join.right_keys[i]);
        put_type(w, n->join.key_types[i]->oid);
    }
}

static void put_lookups(struct writer *w, const struct plan_node *inner)
{
    put_table(w, &inner->scan);
    w->is_inner = true;
    put_number(w, inner->scan.bound_count);
    for (size_t i = 0; i < inner->scan.bound_count; i++)
        put_expr(w, inner->scan.bounds[i].values[0]);
    put_expr(w, inner->filter);
    w->is_inner = false;
}

static void put_join(struct writer *w, const struct plan_node *n)
{
    enum join_kind kind = n->join.kind;

    w->lookup = n->kind == PLAN_NESTED_LOOP ? n : NULL;
    put_number(w, kind == JOIN_SEMI ? 1 : kind == JOIN_ANTI ? 2 : kind == JOIN_LEFT ? 3 : 0);
    put_number(w, w->lookup != NULL);
    if (w->lookup != NULL)
        put_lookups(w, n->right);
    else
        put_hash_join(w, n);
    put_expr(w, n->join.condition);
    put_tail(w, n, w->lookup == NULL);
    w->lookup = NULL;
}

static void put_aggregate_call(struct writer *w, const struct plan_aggregate *g)
{
    const struct expr *e = g->expr;

    w->is_refused = w->is_refused || g->grouping != NULL || e->aggregate.distinct ||
                    e->aggregate.order_count > 0 || e->aggregate.fn->is_recent ||
                    aggregate_partial_type(e->aggregate.fn, e->type) == 0;
    if (w->is_refused)
        return;
    put_number(w, e->aggregate.fn->oid);
    put_type(w, e->type);
    put_number(w, e->collation);
    put_exprs(w, e->aggregate.args, e->aggregate.arg_count);
    put_expr(w, e->aggregate.filter);
}

static void put_aggregate(struct writer *w, const struct plan_node *n)
{
    w->is_refused |= n->aggregate.set_count > 0 || n->aggregate.carried != NULL;
    put_number(w, n->aggregate.strategy == AGG_PLAIN    ? 0
                  : n->aggregate.strategy == AGG_SORTED ? 1
                                                        : 2);
    put_exprs(w, n->aggregate.groups, n->aggregate.group_count);
    for (size_t i = 0; i < n->aggregate.group_count; i++)
        put_type(w, n->aggregate.group_types[i]->oid);
    put_number(w, n->aggregate.aggregate_count);
    for (size_t i = 0; i < n->aggregate.aggregate_count; i++)
        put_aggregate_call(w, &n->aggregate.aggregates[i]);
}

static void put_sort(struct writer *w, const struct plan_node *n, size_t kept)
{
    put_number(w, kept);
    put_number(w, n->sort.key_count);
    for (size_t i = 0; i < n->sort.key_count; i++) {
        const struct plan_key *k = &n->sort.keys[i];

        put_number(w, (uint64_t)k->position);
        put_type(w, k->type->oid);
        put_number(w, k->descending);
        put_number(w, k->nulls_first);
    }
}

status fragment_encode(const struct fragment_source *f, const struct plan_node *scan,
                       struct buf *out, bool *is_sendable)
{
    struct execution           *x = f->steps[0]->x;
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(x->arena), &x->account);
    struct writer               w = {.eval = &x->eval, .scratch = scratch, .out = out};

    put_settings(&w, x->c);
    put_number(&w, x->eval.batch_rows);
    put_scan(&w, f->steps[0]->node, scan);
    put_number(&w, f->step_count - 1);
    for (size_t i = 1; i < f->step_count; i++)
        put_join(&w, f->steps[i]->node);
    put_number(&w, f->top);
    if (f->top == TOP_PARTIALS)
        put_aggregate(&w, f->top_node);
    if (f->top == TOP_FIRST)
        put_sort(&w, f->top_node, f->kept);
    *is_sendable = !w.is_refused && out->size <= FRAGMENT_SIZE_MAX;
    return st_ok(w.failure) ? mem_account_check(&x->account) : w.failure;
}
