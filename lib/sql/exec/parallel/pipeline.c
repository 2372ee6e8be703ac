/* Each node is copied shallowly. Then every pointer that an operator follows is replaced by a copy,
 * and the others are cleared. A kind of node or expression that is not listed here prevents
 * parallel execution. */
#include "sql/exec/parallel/pipeline.h"

#include <string.h>

#include "range/keys.h"
#include "sql/exec/append.h"
#include "sql/exec/join/join_filter.h"
#include "sql/exec/parallel/run_maker.h"
#include "sql/exec/distributed/row_source.h"
#include "sql/exec/distributed/portable.h"
#include "sql/func/aggregate/aggregate_split.h"
#include "sql/table/large_values.h"
#include "sql/table/table_regions.h"
#include "sql/types/tid.h"

enum {
    DEPTH_MAX = 100,         /* of expressions */
    VALUE_SIZE_MAX = 1 << 20 /* a larger constant is not worth a copy */
};

/* Refusals are sticky: the copier records the first one and continues, and its result is then
 * discarded. */
struct copier {
    struct execution          *x;
    struct arena              *a;
    struct pipeline           *out;
    struct op                **origins;
    const struct index_layout *filled;   /* pipeline_source.index */
    bool                      *is_bound; /* by outer value: a nested loop of the pipeline sets it */
    int                        depth;
    bool                       is_refused;
    status                     failure; /* ends the statement; implies is_refused */
};

#define COPY_ARRAY(k, array, count) copy_bytes((k), (array), (count) * sizeof *(array))

static void *copy_bytes(const struct copier *k, const void *from, size_t size)
{
    return from != NULL ? memcpy(arena_alloc(k->a, size), from, size) : NULL;
}

static void need(struct copier *k, bool condition)
{
    k->is_refused |= !condition;
}

static datum copy_value(struct copier *k, const struct type *t, datum v, bool null)
{
    if (null || k->is_refused || t->datum_kind != DATUM_SLICE)
        return null ? (datum){0} : v;
    need(k, v.s.size <= VALUE_SIZE_MAX);
    return (datum){.s = k->is_refused ? SLICE_EMPTY : arena_copy(k->a, v.s)};
}

static const struct type **copy_types(struct copier *k, const struct type *const *types,
                                      size_t count)
{
    for (size_t i = 0; types != NULL && i < count; i++)
        need(k, types[i] != NULL && type_is_plain(types[i]->oid));
    return copy_bytes(k, types, count * sizeof(const struct type *));
}

/* ---- expressions ---- */

static void make_constant(struct copier *k, struct expr *e, datum v, bool null)
{
    *e = (struct expr){.kind = EXPR_CONST,
                       .type = e->type,
                       .typmod = e->typmod,
                       .collation = e->collation,
                       .location = -1,
                       .constant = {copy_value(k, type_by_oid(e->type), v, null), null}};
}

/* An expression that raises an error prevents parallel execution. In a serial run it may never be
 * evaluated. */
static void fold(struct copier *k, struct expr *e, const struct expr *original)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(k->a), &k->x->account);
    struct eval                *compiled;
    datum                       v = {0};
    bool                        null = true;
    status                      st = eval_compile(&k->x->eval, original, &compiled);

    if (st_ok(st))
        st = eval_one(compiled, &(struct eval_row){0}, scratch, &v, &null);
    need(k, st_ok(st));
    if (!st_ok(st) && error_ends_statement(st))
        k->failure = st;
    else
        st_clear(st);
    make_constant(k, e, v, null);
}

/* Whether it runs no user-defined code, not even a domain check. Accepts NULL. */
static bool is_silent(struct expr **place, void *depth)
{
    struct expr           *e = *place;
    const struct function *fn = e != NULL ? expr_function(e) : NULL;
    int                    below = *(const int *)depth + 1;

    return e == NULL || (below < DEPTH_MAX && e->kind != EXPR_SUBQUERY && type_is_plain(e->type) &&
                         (fn == NULL || fn->user == NULL) &&
                         (e->kind != EXPR_CAST || e->cast.element_cast == NULL) &&
                         expr_walk_children(e, is_silent, &below));
}

static bool are_silent(struct expr *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!is_silent(&(struct expr *){list[i]}, &(int){0}))
            return false;
    return true;
}

static bool body_only_reads(const struct plan_node *n)
{
    bool ok = true;

    switch (n->kind) {
    case PLAN_SCAN:
        for (size_t i = 0; i < n->scan.bound_count + n->scan.prunes; i++)
            ok &= are_silent(n->scan.bounds[i].values, n->scan.bounds[i].value_count);
        return ok;
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
    case PLAN_NESTED_LOOP:
        return are_silent(&n->join.condition, 1) &&
               are_silent(n->join.left_keys, n->join.key_count) &&
               are_silent(n->join.right_keys, n->join.key_count) &&
               are_silent(n->join.param_values, n->join.param_count);
    case PLAN_AGGREGATE:
        for (size_t i = 0; i < n->aggregate.aggregate_count; i++)
            ok &= are_silent(&n->aggregate.aggregates[i].expr, 1);
        return ok && are_silent(n->aggregate.groups, n->aggregate.group_count);
    case PLAN_LIMIT:
        return are_silent(&n->limit.limit, 1) && are_silent(&n->limit.offset, 1);
    case PLAN_SORT:
    case PLAN_MATERIALIZE:
    case PLAN_SUBQUERY_SCAN:
        return true;
    default:
        return false;
    }
}

/* Whether running it is unobservable: it locks no row, and raises no notice. Accepts NULL. */
static bool only_reads(const struct plan_node *n, int depth)
{
    return n == NULL || (depth < DEPTH_MAX && n->child_count == 0 && body_only_reads(n) &&
                         are_silent(&n->filter, 1) && are_silent(n->outputs, n->output_count) &&
                         only_reads(n->left, depth + 1) && only_reads(n->right, depth + 1));
}

/* Such a subquery is evaluated in advance, even though no row may need it. */
static bool runs_once(const struct copier *k, const struct expr *e)
{
    const struct subplan *s = k->x->plan->subplans[e->subquery.plan_id];

    return (e->subquery.kind == SUBQUERY_SCALAR || e->subquery.kind == SUBQUERY_EXISTS) &&
           e->subquery.set_list == NULL && e->subquery.arg_count == 0 && !s->uses_outer &&
           !s->is_volatile && !s->changes_by_round && only_reads(s->node, 0);
}

static struct expr *copy_expr(struct copier *k, struct expr *original);

static bool copy_child(struct expr **child, void *copier)
{
    *child = copy_expr(copier, *child);
    return true;
}

/* Give a shallow copy its own arrays. False: this kind of expression needs the session. */
static bool own_parts(struct copier *k, struct expr *e)
{
    switch (e->kind) {
    case EXPR_CALL:
        e->call.args = COPY_ARRAY(k, e->call.args, e->call.arg_count);
        e->call.written = NULL;
        e->call.keyword = NULL;
        return call_is_portable(e);
    case EXPR_CAST:
        return e->cast.element_cast == NULL && cast_is_portable(e->cast.method);
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_COALESCE:
    case EXPR_MINMAX:
    case EXPR_ARRAY:
        e->list.args = COPY_ARRAY(k, e->list.args, e->list.count);
        return true;
    case EXPR_CASE:
        e->case_when.operand = e->case_when.shares_operand ? e->case_when.operand : NULL;
        e->case_when.conditions = COPY_ARRAY(k, e->case_when.conditions, e->case_when.count);
        e->case_when.results = COPY_ARRAY(k, e->case_when.results, e->case_when.count);
        return true;
    case EXPR_NULLIF:
    case EXPR_DISTINCT:
    case EXPR_ARRAY_OP:
        return operator_is_portable(e->binary.op);
    case EXPR_SLOT:
    case EXPR_OUTER:
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_BOOL_TEST:
    case EXPR_CASE_OPERAND:
        return true;
    default:
        return false;
    }
}

/* Accepts NULL. */
static struct expr *copy_expr(struct copier *k, struct expr *original)
{
    const struct eval_context *ec = &k->x->eval;
    struct expr               *e;

    if (original == NULL)
        return NULL;
    need(k, k->depth < DEPTH_MAX && type_is_plain(original->type) && original->context == NULL);
    if (k->is_refused)
        return original;
    e = COPY_ARRAY(k, original, 1);
    if (e->kind == EXPR_CONST) {
        make_constant(k, e, e->constant.value, e->constant.is_null);
    } else if (e->kind == EXPR_OUTER && !k->is_bound[e->outer.position]) {
        make_constant(k, e, ec->outer[e->outer.position], ec->outer_nulls[e->outer.position]);
    } else if (e->kind == EXPR_SUBQUERY ? runs_once(k, e) : expr_is_folded(original)) {
        fold(k, e, original);
    } else {
        need(k, own_parts(k, e));
        k->depth++;
        if (!k->is_refused)
            expr_walk_children(e, copy_child, k);
        k->depth--;
    }
    return e;
}

static struct expr **copy_exprs(struct copier *k, struct expr *const *list, size_t count)
{
    struct expr **copy = ARENA_ARRAY(k->a, struct expr *, count);

    for (size_t i = 0; i < count; i++)
        copy[i] = copy_expr(k, list[i]);
    return copy;
}

/* ---- tables ---- */

static void copy_collated_part(const struct copier *k, struct layout_part *p)
{
    struct layout_part *collated = COPY_ARRAY(k, p->collated, 1);

    collated->expression = NULL;
    p->collated = collated;
    p->locale = arena_strdup(k->a, p->locale);
}

static void copy_index(struct copier *k, const struct table_layout *l,
                       const struct index_layout *from, struct index_layout *ix)
{
    struct index_desc *desc = COPY_ARRAY(k, from->desc, 1);
    slice              prefix = arena_copy(k->a, from->prefix);

    need(k, !from->may_be_stale && !index_is_inverted(desc));
    desc->name = arena_strdup(k->a, desc->name);
    desc->predicate_text = arena_strdup(k->a, desc->predicate_text);
    *ix = (struct index_layout){.desc = desc,
                                .part_count = from->part_count,
                                .parts = COPY_ARRAY(k, from->parts, from->part_count),
                                .covers = COPY_ARRAY(k, from->covers, l->column_count),
                                .prefix = prefix};
    for (size_t i = 0; i < ix->part_count; i++) {
        need(k, type_is_plain(ix->parts[i].type->oid));
        ix->parts[i].expression = NULL;
        if (ix->parts[i].locale != NULL)
            copy_collated_part(k, &ix->parts[i]);
    }
}

static void share_writes(struct copier *k, slice prefix)
{
    struct kv_span keys = {prefix, key_prefix_end(k->a, prefix)};

    need(k, k->is_refused || txn_share_writes(k->x->c->txn, keys, k->a, &k->out->writes));
}

static void copy_read_index(struct copier *k, const struct table_layout *l,
                            const struct index_layout *from, struct index_layout *ix)
{
    copy_index(k, l, from, ix);
    share_writes(k, from->prefix);
}

/* A column that is only skipped may have any type. */
static void copy_column(struct copier *k, struct table_layout *l, size_t at, bool is_wanted)
{
    const struct type *t = l->types[at];

    if (t != NULL && !type_is_plain(t->oid)) {
        need(k, !is_wanted && !(t->datum_kind == DATUM_SLICE && type_is_tid(t)));
        l->types[at] = type_by_oid(type_stored_alike(t));
    }
    l->missing_null[at] |= t == NULL || !is_wanted;
    l->missing[at] = copy_value(k, l->types[at], l->missing[at], l->missing_null[at]);
}

static struct table_desc *copy_desc(const struct copier *k, const struct table_desc *from)
{
    struct table_desc  *desc = ARENA_NEW(k->a, struct table_desc);
    struct column_desc *columns = ARENA_ARRAY(k->a, struct column_desc, from->column_count);

    for (size_t i = 0; i < from->column_count; i++)
        columns[i] = (struct column_desc){.name = arena_strdup(k->a, from->columns[i].name),
                                          .typmod = from->columns[i].typmod,
                                          .dropped = from->columns[i].dropped};
    *desc = (struct table_desc){.oid = from->oid,
                                .name = arena_strdup(k->a, from->name),
                                .storage_id = from->storage_id,
                                .has_row_id = from->has_row_id,
                                .columns = columns,
                                .column_count = from->column_count};
    return desc;
}

/* Copies the primary index, and the index that is read or built. */
static void copy_table(struct copier *k, struct plan_scan *s)
{
    static const slice         no_label = {.data = ""};
    const struct table_layout *from = s->layout;
    struct table_layout       *l = ARENA_NEW(k->a, struct table_layout);
    size_t                     count = from->column_count;

    need(k, !table_has_regions(from) && from->desc->locality != LOCALITY_GLOBAL);
    *l = (struct table_layout){.desc = copy_desc(k, from->desc),
                               .column_count = count,
                               .region_partitions = {&no_label, 1},
                               .types = copy_bytes(k, from->types, count * sizeof *l->types),
                               .missing = COPY_ARRAY(k, from->missing, count),
                               .missing_null = COPY_ARRAY(k, from->missing_null, count),
                               .index_count = s->index == &from->indexes[0] ? 1 : 2,
                               .indexes = ARENA_ARRAY(k->a, struct index_layout, 2)};
    for (size_t i = 0; i < count; i++)
        copy_column(k, l, i, s->wanted[i]);
    copy_read_index(k, from, &from->indexes[0], &l->indexes[0]);
    if (l->index_count == 2)
        copy_read_index(k, from, s->index, &l->indexes[1]);
    if (may_be_unfetched(from, s->wanted))
        share_writes(k, large_values_prefix(from, k->a));
    s->layout = l;
    s->index = &l->indexes[l->index_count - 1];
    if (k->filled != NULL)
        copy_index(k, from, k->filled, &l->indexes[l->index_count++]);
}

/* ---- nodes ---- */

static struct plan_node *copy_tree(struct copier *k, struct op *op, bool is_step);

/* Morsels replace the bounds of the first step. */
static void copy_scan(struct copier *k, struct plan_node *n, bool is_step)
{
    struct plan_scan *s = &n->scan;

    need(k, !s->by_ctid && !s->locked_above && !s->is_for_update && !s->keys_only && !s->prunes);
    if (k->is_refused)
        return;
    s->alias = NULL;
    s->condition = NULL;
    s->columns = COPY_ARRAY(k, s->columns, s->column_count);
    s->wanted = COPY_ARRAY(k, s->wanted, s->layout->column_count);
    s->bound_count = is_step ? 0 : s->bound_count;
    s->merges_shards &= !is_step;
    s->bounds = COPY_ARRAY(k, s->bounds, s->bound_count);
    for (size_t i = 0; i < s->bound_count; i++)
        s->bounds[i].values = copy_exprs(k, s->bounds[i].values, s->bounds[i].value_count);
    copy_table(k, s);
    if (is_step)
        k->out->scan_id = n->id;
}

/* A node that is never asked for a row. */
static struct plan_node *unread_node(struct copier *k, const struct plan_node *from, int id)
{
    uint32_t         *types = ARENA_ARRAY(k->a, uint32_t, from->output_count);
    struct plan_node *n;

    for (size_t i = 0; i < from->output_count; i++) {
        types[i] = from->outputs[i]->type;
        need(k, type_is_plain(types[i]));
    }
    n = row_source_node(k->a, NULL, types, from->output_count);
    n->id = id;
    n->rows = from->rows;
    return n;
}

/* The owner builds the table of a hash join. The copy never switches its method or swaps its
 * sides. */
static void copy_join(struct copier *k, struct op *op, struct plan_node *n, bool is_step)
{
    size_t keys = n->join.key_count, params = n->join.param_count;

    need(k, is_step || n->kind == PLAN_NESTED_LOOP);
    n->join.condition = copy_expr(k, n->join.condition);
    n->join.left_keys = copy_exprs(k, n->join.left_keys, keys);
    n->join.right_keys = copy_exprs(k, n->join.right_keys, keys);
    n->join.key_types = copy_types(k, n->join.key_types, keys);
    n->join.param_values = copy_exprs(k, n->join.param_values, params);
    n->join.param_slots = COPY_ARRAY(k, n->join.param_slots, params);
    n->join.descending = NULL;
    n->join.key_condition = NULL;
    n->join.may_swap = false;
    n->join.hashed = NULL;
    n->join.look_up = NULL;
    for (size_t i = 0; i < params; i++)
        k->is_bound[n->join.param_slots[i]] = true;
    n->right = n->kind == PLAN_HASH_JOIN ? unread_node(k, op->node->right, PIPELINE_NODES_MAX)
                                         : copy_tree(k, op->right, false);
    for (size_t i = 0; i < params; i++)
        k->is_bound[n->join.param_slots[i]] = false;
}

static struct plan_key *copy_keys(struct copier *k, const struct plan_key *from, size_t count)
{
    struct plan_key *keys = COPY_ARRAY(k, from, count);

    for (size_t i = 0; i < count; i++) {
        need(k, keys[i].type != NULL && type_is_plain(keys[i].type->oid));
        keys[i].expr = NULL;
    }
    return keys;
}

/* Other aggregates may read the catalog or the settings. */
static bool is_portable(const struct expr *e)
{
    return e->aggregate.fn->is_portable || aggregate_partial_type(e->aggregate.fn, e->type) != 0;
}

static void copy_call(struct copier *k, struct plan_aggregate *g)
{
    struct expr *e = COPY_ARRAY(k, g->expr, 1);

    need(k, g->grouping == NULL && e->aggregate.order_count == 0 && type_is_plain(e->type) &&
                is_portable(e));
    if (k->is_refused)
        return;
    e->aggregate.args = copy_exprs(k, e->aggregate.args, e->aggregate.arg_count);
    e->aggregate.filter = copy_expr(k, e->aggregate.filter);
    g->expr = e;
    g->order = ARENA_NEW(k->a, struct plan_key);
}

static void copy_aggregate(struct copier *k, struct plan_node *n)
{
    size_t groups = n->aggregate.group_count, calls = n->aggregate.aggregate_count;

    need(k, n->aggregate.set_count == 0);
    n->aggregate.groups = copy_exprs(k, n->aggregate.groups, groups);
    n->aggregate.shown_groups = NULL;
    n->aggregate.group_types = copy_types(k, n->aggregate.group_types, groups);
    n->aggregate.carried = COPY_ARRAY(k, n->aggregate.carried, groups);
    n->aggregate.aggregates = COPY_ARRAY(k, n->aggregate.aggregates, calls);
    for (size_t i = 0; i < calls && !k->is_refused; i++)
        copy_call(k, &n->aggregate.aggregates[i]);
}

/* Without inputs, filter and outputs. */
static struct plan_node *copy_flat(struct copier *k, const struct plan_node *from, int id)
{
    struct plan_node *n = COPY_ARRAY(k, from, 1);

    need(k, n->child_count == 0 || n->kind == PLAN_APPEND);
    for (size_t i = 0; i < n->raw_count; i++)
        need(k, type_is_plain(n->raw_types[i]));
    n->id = id;
    n->raw_types = COPY_ARRAY(k, n->raw_types, n->raw_count);
    n->query = NULL;
    n->left = n->right = NULL;
    n->filter = n->shown_filter = n->shown_condition = NULL;
    n->outputs = n->provides = n->want = NULL;
    n->order = NULL;
    n->want_count = n->order_count = 0;
    return n;
}

static void copy_branches(struct copier *k, const struct op *op, struct plan_node *n, bool is_step)
{
    need(k, is_step);
    n->append.keys = NULL;
    n->children = ARENA_ARRAY(k->a, struct plan_node *, n->child_count);
    for (size_t i = 0; i < n->child_count && !k->is_refused; i++) {
        n->children[i] = copy_tree(k, append_child(op, i), true);
        k->out->branch_ids[k->out->branch_count++] = k->out->scan_id;
    }
    k->out->scan_id = n->id;
}

static void copy_body(struct copier *k, struct op *op, struct plan_node *n, bool is_step)
{
    switch (n->kind) {
    case PLAN_SCAN:
        copy_scan(k, n, is_step);
        break;
    case PLAN_HASH_JOIN:
    case PLAN_NESTED_LOOP:
        copy_join(k, op, n, is_step);
        break;
    case PLAN_AGGREGATE:
        copy_aggregate(k, n);
        break;
    case PLAN_APPEND:
        copy_branches(k, op, n, is_step);
        break;
    case PLAN_SUBQUERY_SCAN:
        n->subquery.alias = NULL;
        break;
    case PLAN_MATERIALIZE:
        break;
    default:
        k->is_refused = true;
    }
}

static const struct join_filter *copy_filters(const struct copier *k, const struct op *op)
{
    struct join_filter *first = NULL, **last = &first;

    for (const struct join_filter *f = op->join_filters; f != NULL; f = f->next) {
        *last = ARENA_NEW(k->a, struct join_filter);
        **last = (struct join_filter){.column = f->column, .keys = key_filter_copy(k->a, f->keys)};
        last = &(*last)->next;
    }
    return first;
}

/* `is_step` is false on the inner side of a nested loop. */
static struct plan_node *copy_tree(struct copier *k, struct op *op, bool is_step)
{
    struct plan_node *n;

    need(k, k->out->node_count < PIPELINE_NODES_MAX && !op->is_loose);
    if (k->is_refused)
        return NULL;
    k->origins[k->out->node_count] = op;
    k->out->filters[k->out->node_count] = copy_filters(k, op);
    n = copy_flat(k, op->node, (int)k->out->node_count++);
    n->filter = copy_expr(k, op->node->filter);
    n->outputs = copy_exprs(k, op->node->outputs, n->output_count);
    copy_body(k, op, n, is_step);
    if (op->left != NULL)
        n->left = copy_tree(k, op->left, is_step);
    return n;
}

/* ---- the top ---- */

static void halve_calls(struct copier *k, struct plan_node *n)
{
    for (size_t i = 0; i < n->aggregate.aggregate_count && !k->is_refused; i++) {
        struct expr *e = n->aggregate.aggregates[i].expr;

        e->type = aggregate_partial_type(e->aggregate.fn, e->type);
        need(k, e->type != 0 && !e->aggregate.distinct);
        if (k->is_refused)
            return;
        e->aggregate.fn = aggregate_partial_stage(k->a, e->aggregate.fn);
        n->raw_types[n->aggregate.group_count + i] = e->type;
    }
}

/* The copy returns its raw rows. */
static struct plan_node *copy_top(struct copier *k, const struct pipeline_source *s)
{
    struct plan_node *n = copy_flat(k, s->top_op->node, PIPELINE_NODES_MAX);

    n->left = unread_node(k, s->last->node, PIPELINE_NODES_MAX);
    if (s->top == PIPELINE_PARTIALS) {
        copy_aggregate(k, n);
        halve_calls(k, n);
    } else {
        n->sort.keys = copy_keys(k, n->sort.keys, n->sort.key_count);
        k->out->kept = sort_top(s->top_op);
    }
    n->identity = true;
    n->output_count = n->raw_count;
    n->outputs = ARENA_ARRAY(k->a, struct expr *, n->raw_count);
    for (size_t i = 0; i < n->raw_count; i++)
        n->outputs[i] = slot_of_type(k->a, n->raw_types[i], i);
    return n;
}

static struct plan_node *copy_top_of_runs(struct copier *k, const struct pipeline_source *s)
{
    struct plan_node *sort = copy_flat(k, s->top_op->node, PIPELINE_NODES_MAX),
                     *n = node_of_blocks(k->a);

    sort->sort.keys = copy_keys(k, sort->sort.keys, sort->sort.key_count);
    k->out->sort = sort;
    n->id = PIPELINE_NODES_MAX;
    return n;
}

static struct plan_node *node_of_entries(struct arena *a)
{
    uint32_t         *types = ARENA_ARRAY(a, uint32_t, ENTRY_COLUMNS);
    struct plan_node *n;

    for (size_t i = 0; i < ENTRY_COLUMNS; i++)
        types[i] = i == ENTRY_IS_UNIQUE ? OID_BOOL : OID_BYTEA;
    n = row_source_node(a, NULL, types, ENTRY_COLUMNS);
    n->id = PIPELINE_NODES_MAX;
    return n;
}

status pipeline_copy(const struct pipeline_source *source, struct arena *a, struct pipeline *out,
                     struct op **origins, bool *is_possible)
{
    struct execution *x = source->scan->x;
    struct copier     k = {.x = x,
                           .a = a,
                           .out = out,
                           .origins = origins,
                           .filled = source->index,
                           .is_bound = ARENA_ARRAY(a, bool, x->plan->outer_count)};
    struct plan_node *root = NULL, *last;

    *out = (struct pipeline){.top = source->top};
    if (pipeline_reduces(out))
        root = copy_top(&k, source);
    else if (source->top == PIPELINE_RUNS)
        root = copy_top_of_runs(&k, source);
    else if (source->top == PIPELINE_ENTRIES)
        root = node_of_entries(a);
    out->last = last = copy_tree(&k, source->last, true);
    *is_possible = !k.is_refused;
    if (k.is_refused)
        return k.failure;
    root = root != NULL ? root : last;
    out->plan = (struct plan){.root = root,
                              .query = ARENA_NEW(a, struct query),
                              .column_count = root->output_count,
                              .outer_count = x->plan->outer_count,
                              .node_count = PIPELINE_NODES_MAX + 1,
                              .batch_rows = x->eval.batch_rows};
    return STATUS_OK;
}
