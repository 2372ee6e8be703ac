/* Decodes a serialized fragment (fragment.h) into a plan. */
#include "sql/exec/distributed/fragment_internal.h"
#include "sql/func/aggregate/aggregate_split.h"
#include "sql/func/text/collated.h"
#include "sql/knobs.h"
#include "sql/types/datetime/timezone.h"

/* A node whose rules for the time zone differ must refuse the fragment. */
static status take_zone(struct reader *r, struct sql_context *c)
{
    slice    name = take_slice(r);
    uint64_t fingerprint = take_number(r, UINT64_MAX);

    if (name.size == 0 || r->is_bad || c->settings.time_zone != NULL)
        return STATUS_OK;
    TRY_RETURN(time_zone_find(c->time_zones, name, &c->settings.time_zone));
    r->is_bad = time_zone_fingerprint(c->settings.time_zone) != fingerprint;
    return STATUS_OK;
}

static status take_settings(struct reader *r, struct sql_context *c)
{
    uint64_t flags;

    c->settings.date_order = (enum date_order)take_number(r, DATE_ORDER_YMD);
    c->settings.date_style = (enum date_style)take_number(r, DATE_STYLE_GERMAN);
    c->settings.interval_style = (enum interval_style)take_number(r, INTERVAL_ISO_8601);
    c->settings.extra_float_digits = (int)unzigzag(take_number(r, INT8_MAX));
    flags = take_number(r, 63);
    c->settings.has_dollar = (flags & 32) != 0;
    c->settings.bytea_output_escape = (flags & 1) != 0;
    c->settings.database = (struct database_traits){.is_sql_ascii = (flags & 2) != 0,
                                                    .has_c_ctype = (flags & 4) != 0,
                                                    .dialect = (flags & 8) != 0,
                                                    .newest_dialect = (flags & 16) != 0};
    c->txn_start_us = unzigzag(take_number(r, UINT64_MAX));
    return take_zone(r, c);
}

/* ---- the table ---- */

static void take_index(struct reader *r, size_t column_count, struct index_layout *ix)
{
    struct index_desc *desc = ARENA_NEW(r->a, struct index_desc);

    ix->desc = desc;
    desc->name = arena_cstr(r->a, take_slice(r));
    ix->prefix = take_slice(r);
    desc->shard_count = (uint32_t)take_number(r, UINT32_MAX);
    desc->primary = take_flag(r);
    desc->unique = take_flag(r);
    desc->nulls_not_distinct = take_flag(r);
    ix->part_count = (size_t)take_number(r, INDEX_KEY_PARTS_MAX);
    ix->parts = ARENA_ARRAY(r->a, struct layout_part, ix->part_count);
    for (size_t i = 0; i < ix->part_count; i++) {
        ix->parts[i].column = (int16_t)take_number(r, column_count);
        ix->parts[i].descending = take_flag(r);
        ix->parts[i].type = take_type(r);
        if (ix->parts[i].type->oid == OID_COLLATED) { /* its keys are only decoded here */
            ix->parts[i].locale = "";
            ix->parts[i].type = take_type(r);
            r->is_bad |= ix->parts[i].type->category != 'S';
        }
        r->is_bad |= ix->parts[i].type->key_decode == NULL;
    }
}

static void take_columns(struct reader *r, struct table_desc *desc, struct table_layout *l)
{
    size_t              count = (size_t)take_number(r, INT16_MAX);
    struct column_desc *columns = ARENA_ARRAY(r->a, struct column_desc, count);

    desc->columns = columns;
    desc->column_count = l->column_count = count;
    l->types = ARENA_ARRAY(r->a, const struct type *, count);
    l->missing = ARENA_ARRAY(r->a, datum, count);
    l->missing_null = ARENA_ARRAY(r->a, bool, count);
    for (size_t i = 0; i < count; i++) {
        l->missing_null[i] = true;
        if (!take_flag(r))
            continue;
        l->types[i] = take_type(r);
        columns[i].dropped = take_flag(r);
        take_value(r, l->types[i], &l->missing[i], &l->missing_null[i]);
    }
}

static void take_read_columns(struct reader *r, struct fragment_table *t)
{
    const struct table_layout *l = t->layout;
    size_t                     count = take_count(r);
    int16_t                   *columns = ARENA_ARRAY(r->a, int16_t, count);
    bool                      *wanted = ARENA_ARRAY(r->a, bool, l->column_count);

    t->types = ARENA_ARRAY(r->a, uint32_t, count);
    for (size_t i = 0; i < count; i++) {
        columns[i] = (int16_t)take_number(r, l->column_count);
        r->is_bad = r->is_bad || columns[i] == 0 || l->types[columns[i] - 1] == NULL;
        if (r->is_bad)
            break;
        t->types[i] = l->types[columns[i] - 1]->oid;
        wanted[columns[i] - 1] = true;
    }
    t->columns = columns;
    t->column_count = count;
    t->wanted = wanted;
}

static void take_table_fields(struct reader *r, struct fragment_table *t)
{
    struct table_desc   *desc = ARENA_NEW(r->a, struct table_desc);
    struct table_layout *l = ARENA_NEW(r->a, struct table_layout);

    *t = (struct fragment_table){.bytes = r->in, .layout = l};
    l->desc = desc;
    desc->name = arena_cstr(r->a, take_slice(r));
    desc->region_column = (int16_t)take_number(r, INT16_MAX);
    take_columns(r, desc, l);
    l->index_count = (size_t)take_number(r, 2);
    r->is_bad |= l->index_count == 0 || (size_t)desc->region_column > l->column_count;
    l->indexes = ARENA_ARRAY(r->a, struct index_layout, 2);
    for (size_t i = 0; i < l->index_count; i++)
        take_index(r, l->column_count, &l->indexes[i]);
    t->index = &l->indexes[l->index_count == 2];
    take_read_columns(r, t);
    t->reads_row = take_flag(r);
    t->is_unique = take_flag(r);
    r->is_bad |= r->in.size > 0;
}

static void take_table(struct reader *r, struct fragment_table *t)
{
    struct reader fields = {.a = r->a, .in = take_slice(r)};

    take_table_fields(&fields, t);
    r->is_bad |= fields.is_bad;
}

/* ---- steps ---- */

static void take_tail(struct reader *r, struct plan_node *n)
{
    n->filter = take_optional_expr(r, n->raw_count);
    n->outputs = take_exprs(r, n->raw_count, &n->output_count);
    n->identity = take_flag(r);
    r->is_bad |= n->identity && n->output_count != n->raw_count;
}

/* A node above `left` with `raw_count` raw columns. The first ones are the outputs of `left`. */
static struct plan_node *node_above(struct reader *r, enum plan_kind kind, struct plan_node *left,
                                    size_t raw_count)
{
    struct plan_node *n = ARENA_NEW(r->a, struct plan_node);

    n->kind = kind;
    n->id = left->id + 1;
    n->left = left;
    n->raw_count = raw_count;
    n->raw_types = ARENA_ARRAY(r->a, uint32_t, raw_count);
    for (size_t i = 0; i < MIN(raw_count, left->output_count); i++)
        n->raw_types[i] = left->outputs[i]->type;
    return n;
}

static struct plan_node *take_scan(struct reader *r, struct row_source *row_source,
                                   struct fragment *f)
{
    struct plan_node *n, *parent;

    take_table(r, &f->table);
    n = row_source_node(r->a, row_source, f->table.types, f->table.column_count);
    take_tail(r, n);
    if (!take_flag(r))
        return n;
    parent = node_above(r, PLAN_RESULT, n, n->output_count);
    parent->id = 0;
    n->id = ID_OF_PARTITION;
    take_tail(r, parent);
    return parent;
}

static void take_join_keys(struct reader *r, struct plan_node *n)
{
    size_t count = n->join.key_count = take_count(r);

    n->join.left_keys = ARENA_ARRAY(r->a, struct expr *, count);
    n->join.right_keys = ARENA_ARRAY(r->a, struct expr *, count);
    n->join.key_types = ARENA_ARRAY(r->a, const struct type *, count);
    for (size_t i = 0; i < count; i++) {
        n->join.left_keys[i] = take_expr(r, n->left->output_count);
        n->join.right_keys[i] = take_expr(r, n->right->output_count);
        n->join.key_types[i] = take_type(r);
    }
}

/* Turn a hash join into one that probes buckets. */
static void probe_buckets(struct reader *r, struct plan_node *n, struct probe_join_options *o)
{
    struct layout_part *parts = ARENA_ARRAY(r->a, struct layout_part, n->join.key_count);

    for (size_t i = 0; i < n->join.key_count; i++) {
        parts[i].type = key_type_of_join(n->join.left_keys[i]->type, n->join.right_keys[i]->type);
        r->is_bad |= parts[i].type == NULL;
    }
    o->keys = (struct key_recipe){
        .count = n->join.key_count, .values = n->join.left_keys, .parts = parts};
    o->condition = n->join.condition;
    n->kind = PLAN_ROW_SOURCE;
    n->right = NULL;
    n->row_source = probe_join_source(r->a, o);
}

static struct plan_node *take_hash_join(struct reader *r, struct plan_node *left,
                                        struct row_source *rows, struct probe_join_options *o)
{
    size_t            width = take_count(r), at = left->output_count;
    struct plan_node *n = node_above(r, PLAN_HASH_JOIN, left, at + width);

    for (size_t i = at; i < n->raw_count; i++)
        n->raw_types[i] = take_type(r)->oid;
    n->right = row_source_node(r->a, rows, n->raw_types + at, width);
    n->right->id = ID_OF_RIGHT_SIDES;
    left->total = (double)KNOB(JOIN_FILTER_COST_MIN); /* a task's input is worth a runtime filter */
    n->join.kind = o->kind;
    take_join_keys(r, n);
    n->join.condition = take_optional_expr(r, n->raw_count);
    if (o->target.buckets.size > 0)
        probe_buckets(r, n, o);
    return n;
}

static struct plan_node *take_lookups(struct reader *r, struct plan_node *left,
                                      struct probe_join_options *o)
{
    struct fragment_table *t = ARENA_NEW(r->a, struct fragment_table);
    struct plan_node      *n;

    take_table(r, t);
    if (r->is_bad)
        return left;
    n = node_above(r, PLAN_ROW_SOURCE, left, left->output_count + t->column_count);
    for (size_t i = 0; i < t->column_count; i++)
        n->raw_types[left->output_count + i] = t->types[i];
    o->target = (struct probe_target){.table = t};
    o->keys = (struct key_recipe){.prefix = t->index->prefix,
                                  .parts = t->index->parts,
                                  .has_markers = !t->index->desc->primary};
    o->keys.values = take_exprs(r, left->output_count, &o->keys.count);
    r->is_bad |= o->keys.count > t->index->part_count || index_has_locale(t->index, o->keys.count);
    o->filter = take_optional_expr(r, n->raw_count);
    o->condition = take_optional_expr(r, n->raw_count);
    n->row_source = probe_join_source(r->a, o);
    return n;
}

static struct plan_node *take_join(struct reader *r, struct plan_node *left,
                                   const struct fragment_sources *sources, size_t at,
                                   struct fragment *f)
{
    static const enum join_kind kinds[] = {JOIN_INNER, JOIN_SEMI, JOIN_ANTI, JOIN_LEFT};
    struct probe_join_options   o = {.kind = kinds[take_number(r, ARRAY_LEN(kinds) - 1)],
                                     .prober = sources->prober,
                                     .target.buckets = sources->joins[at].buckets,
                                     .counts = &f->inner[1 + at]};
    struct plan_node           *n = take_flag(r) ? take_lookups(r, left, &o)
                                                 : take_hash_join(r, left, sources->joins[at].rows, &o);

    take_tail(r, n);
    return n;
}

static struct expr *take_aggregate_call(struct reader *r, size_t width)
{
    const struct function *fn = function_by_oid((uint32_t)take_number(r, UINT32_MAX));
    uint32_t               whole_type = take_type(r)->oid;
    uint32_t               type = fn != NULL ? aggregate_partial_type(fn, whole_type) : 0;
    struct expr           *e = expr_new(r->a, EXPR_AGGREGATE, type, -1, -1);

    r->is_bad |= type == 0;
    e->collation = (uint32_t)take_number(r, UINT32_MAX);
    e->aggregate.args = take_exprs(r, width, &e->aggregate.arg_count);
    e->aggregate.filter = take_optional_expr(r, width);
    if (type != 0)
        e->aggregate.fn = aggregate_partial_stage(r->a, fn);
    return e;
}

/* Make the node's outputs equal to its raw columns. */
static void output_raw_columns(struct reader *r, struct plan_node *n)
{
    n->identity = true;
    n->output_count = n->raw_count;
    n->outputs = ARENA_ARRAY(r->a, struct expr *, n->raw_count);
    for (size_t i = 0; i < n->raw_count; i++)
        n->outputs[i] = slot_of_type(r->a, n->raw_types[i], i);
}

static struct plan_node *take_aggregate(struct reader *r, struct plan_node *left)
{
    static const enum aggregate_strategy strategies[] = {AGG_PLAIN, AGG_SORTED, AGG_HASHED};
    struct plan_node                    *n = node_above(r, PLAN_AGGREGATE, left, 0);
    size_t                               groups, calls;

    n->aggregate.strategy = strategies[take_number(r, ARRAY_LEN(strategies) - 1)];
    n->aggregate.groups = take_exprs(r, left->output_count, &groups);
    n->aggregate.group_count = groups;
    n->aggregate.group_types = ARENA_ARRAY(r->a, const struct type *, groups);
    for (size_t i = 0; i < groups; i++)
        n->aggregate.group_types[i] = take_type(r);
    n->aggregate.aggregate_count = calls = take_count(r);
    n->aggregate.aggregates = ARENA_ARRAY(r->a, struct plan_aggregate, calls);
    for (size_t i = 0; i < calls; i++)
        n->aggregate.aggregates[i].expr = take_aggregate_call(r, left->output_count);
    n->raw_count = groups + calls;
    n->raw_types = ARENA_ARRAY(r->a, uint32_t, n->raw_count);
    for (size_t i = 0; i < n->raw_count; i++)
        n->raw_types[i] = i < groups ? n->aggregate.groups[i]->type
                                     : n->aggregate.aggregates[i - groups].expr->type;
    output_raw_columns(r, n);
    return n;
}

static struct plan_node *take_sort(struct reader *r, struct plan_node *left, size_t *kept)
{
    struct plan_node *n = node_above(r, PLAN_SORT, left, left->output_count);

    *kept = (size_t)take_number(r, 2 * SORT_TOP_MAX);
    n->sort.key_count = take_count(r);
    n->sort.keys = ARENA_ARRAY(r->a, struct plan_key, n->sort.key_count);
    for (size_t i = 0; i < n->sort.key_count; i++) {
        struct plan_key *k = &n->sort.keys[i];

        k->position = (int)take_number(r, INT32_MAX);
        k->type = take_type(r);
        k->descending = take_flag(r);
        k->nulls_first = take_flag(r);
        r->is_bad |= (size_t)k->position >= n->raw_count;
    }
    output_raw_columns(r, n);
    return n;
}

static struct plan_node *take_steps(struct reader *r, const struct fragment_sources *sources,
                                    struct fragment *f)
{
    struct plan_node *n = take_scan(r, sources->scan, f);

    r->is_bad |= take_number(r, FRAGMENT_JOINS_MAX) != sources->join_count;
    f->step_count = 1 + sources->join_count;
    for (size_t i = 0; i < sources->join_count && !r->is_bad; i++)
        n = take_join(r, n, sources, i, f);
    switch (take_number(r, TOP_FIRST)) {
    case TOP_PARTIALS:
        return take_aggregate(r, n);
    case TOP_FIRST:
        return take_sort(r, n, &f->kept);
    default:
        return n;
    }
}

static status cannot_run(void)
{
    return status_new(ST_PROTOCOL_VIOLATION, "malformed or unsupported plan fragment");
}

status fragment_decode_table(struct arena *a, slice bytes, struct fragment_table *out)
{
    struct reader r = {.a = a, .in = bytes};

    take_table_fields(&r, out);
    return r.is_bad ? cannot_run() : STATUS_OK;
}

status fragment_decode(struct sql_context *c, struct arena *a, slice bytes,
                       const struct fragment_sources *sources, struct fragment *out)
{
    struct reader r = {.a = a, .in = bytes};

    *out = (struct fragment){0};
    TRY_RETURN(take_settings(&r, c));
    out->plan.batch_rows = (size_t)take_number(&r, BATCH_ROWS_MAX);
    out->plan.root = take_steps(&r, sources, out);
    if (r.is_bad || r.in.size > 0 || out->plan.batch_rows == 0)
        return cannot_run();
    out->plan.query = ARENA_NEW(a, struct query);
    out->plan.node_count = ID_OF_PARTITION + 1;
    out->plan.column_count = out->plan.root->output_count;
    return STATUS_OK;
}
