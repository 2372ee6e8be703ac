#include "sql/plan/index_advice.h"

#include <string.h>

#include "sql/catalog/named/collation.h"
#include "sql/catalog/partition.h"
#include "sql/func/text/collated.h"
#include "sql/plan/cost/bulk.h"
#include "sql/plan/inherit.h"
#include "sql/plan/prune.h"
#include "sql/table/index_versions.h"
#include "sql/table/partition_key.h"
#include "sql/types/text/keywords.h"

enum {
    TABLE_ROWS_MIN = 2000, /* scanning fewer takes about as long as a round trip */
    CONDITIONS_MAX = 32,
    CANDIDATES_MAX = 12,
    SAMPLES_MAX = 8, /* partitions examined at each level */
    PARTS_MAX = 3,
    SCANS_MAX = 16, /* examined in one plan */
    INDEX_GAIN = 5, /* the index must divide the scan's cost by this */
    PART_GAIN = 4,  /* and each part after its first */
};

struct advisor {
    struct sql_context       *c;
    struct arena             *a;
    const struct plan        *plan;
    const struct plan_values *values;
    bool                      is_collated; /* the default collation does not order by bytes */
    size_t                    scan_count;
    struct index_advice      *best;
};

/* A join above a scan. With an index, it could look up the scan's rows for each row of its other
 * input. */
struct lookup {
    const struct plan_node *join;
    double                  runs;
    const struct lookup    *above;
};

/* One full scan, and the key parts that its conditions suggest. */
struct what_if {
    const struct advisor    *v;
    struct arena            *a;
    int                      position; /* of the table in its query level */
    const struct table_desc *table;
    const struct table_desc *sample;       /* is costed: the table, or one of its partitions */
    double                   sample_count; /* how many like it are scanned */
    const int16_t           *columns;      /* member_columns() of the sample */
    struct member_planner   *planner;
    struct member_request    request;
    double                   runs; /* of the request */
    struct index_part        candidates[CANDIDATES_MAX];
    size_t                   candidate_count;
};

/* ---- candidates ---- */

static const char *key_text(const struct what_if *w, const struct index_part *p)
{
    return p->column != 0 ? quoted_name(w->a, w->table->columns[p->column - 1].name)
                          : p->expression_text;
}

static const char *part_text(const struct what_if *w, const struct index_part *p)
{
    return p->operator_class != NULL
               ? arena_printf(w->a, "%s %s", key_text(w, p), p->operator_class)
               : key_text(w, p);
}

/* With any operator class. */
static bool is_among(const struct what_if *w, const struct index_part *p,
                     const struct index_part *parts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(key_text(w, &parts[i]), key_text(w, p)) == 0)
            return true;
    return false;
}

/* The class that orders by bytes, as LIKE needs. NULL: the type has none. */
static const char *pattern_class(uint32_t type)
{
    switch (type_base_oid(type)) {
    case OID_TEXT:
        return "text_pattern_ops";
    case OID_VARCHAR:
        return "varchar_pattern_ops";
    case OID_BPCHAR:
        return "bpchar_pattern_ops";
    default:
        return NULL;
    }
}

/* The default class comes first, so it wins at equal cost. */
static void add_candidates(struct what_if *w, struct index_part part)
{
    const struct type *type = type_by_oid(part.type);

    if (w->candidate_count + 2 > CANDIDATES_MAX || type == NULL || type->key_encode == NULL ||
        is_among(w, &part, w->candidates, w->candidate_count))
        return;
    w->candidates[w->candidate_count++] = part;
    part.operator_class = w->v->is_collated ? pattern_class(part.type) : NULL;
    if (part.operator_class != NULL)
        w->candidates[w->candidate_count++] = part;
}

/* NULL: `e` is not a stored column. */
static const struct column_desc *column_of(const struct what_if *w, struct expr *e)
{
    e = expr_strip(e);
    return e->kind == EXPR_COLUMN && e->column.column > 0 ? &w->table->columns[e->column.column - 1]
                                                          : NULL;
}

/* "lower" or "upper" if `e` is a call of that function, else NULL. */
static const char *case_conversion(const struct expr *e)
{
    if (e->kind != EXPR_CALL || e->type != OID_TEXT)
        return NULL;
    if (e->call.fn->oid == FN_COLLATED_CASE) {
        int64_t flags = e->call.args[2]->constant.value.i;

        return flags == 0 ? "lower" : flags == COLLATED_UPPER ? "upper" : NULL;
    }
    const char *name = e->call.fn->name;

    return e->call.arg_count == 1 && (strcmp(name, "lower") == 0 || strcmp(name, "upper") == 0)
               ? name
               : NULL;
}

static bool find_candidates(struct expr **place, void *what_if)
{
    struct what_if           *w = what_if;
    struct expr              *e = *place;
    const char               *conversion = case_conversion(e);
    const struct column_desc *column = column_of(w, conversion != NULL ? e->call.args[0] : e);

    if (column == NULL)
        return plan_walk_children(e, find_candidates, w);
    if (conversion != NULL)
        add_candidates(
            w, (struct index_part){.expression_text = arena_printf(w->a, "%s(%s)", conversion,
                                                                   quoted_name(w->a, column->name)),
                                   .type = e->type});
    else
        add_candidates(w, (struct index_part){.column = column->number, .type = column->type});
    return true;
}

/* No guard is left out, because guards decide which other conditions an index may use. */
static void add_condition(struct what_if *w, struct expr *e)
{
    if (w->request.conditions.count >= CONDITIONS_MAX && e->guard == 0)
        return;
    exprs_add(w->a, &w->request.conditions, e);
    (void)find_candidates(&e, w);
}

/* Add the join's equalities that have a column of the table. False: there are none. */
static bool add_join_keys(struct what_if *w, const struct plan_node *join)
{
    struct exprs all = {0};
    size_t       count = w->request.conditions.count;

    exprs_add_conjuncts(w->a, &all, join->join.key_condition);
    exprs_add_conjuncts(w->a, &all, join->shown_condition);
    for (size_t i = 0; i < MIN(all.count, (size_t)CONDITIONS_MAX); i++) {
        struct expr *e = condition_for_member(w->a, all.items[i], w->position), *left, *right;

        if (is_equality(e, &left, &right) && expr_has_kind(e, EXPR_COLUMN))
            add_condition(w, e);
    }
    return w->request.conditions.count > count;
}

/* ---- costing ---- */

/* The cheapest path of the sample if it had index `x` too. Without parts, it has not. */
static status path_with(struct what_if *w, const struct index_desc *x, const struct plan_node **out)
{
    struct table_desc *t = memcpy(ARENA_NEW(w->a, struct table_desc), w->sample, sizeof *t);
    struct path_set    paths = {0};
    struct exprs       outputs = {0};

    t->indexes = memcpy(ARENA_ARRAY(w->a, struct index_desc, t->index_count + 1), t->indexes,
                        t->index_count * sizeof *x);
    if (x->part_count > 0) {
        struct index_desc *added = memcpy(&t->indexes[t->index_count], x, sizeof *x);

        for (struct index_part *p = added->parts; p < added->parts + added->part_count; p++)
            if (p->column != 0)
                p->column = w->columns[p->column - 1];
        TRY_RETURN(index_versions_record(w->v->c, w->a, t, added));
        t->index_count++;
    }
    TRY_RETURN(member_paths(w->planner, t, w->columns, &w->request, &outputs, &paths));
    *out = path_cheapest(&paths);
    return STATUS_OK;
}

static status cost_with(struct what_if *w, const struct index_desc *x, double *out)
{
    const struct plan_node *path;

    TRY_RETURN(path_with(w, x, &path));
    *out = cost_of_runs(member_planner_level(w->planner), path, w->runs, false);
    return STATUS_OK;
}

/* Append the candidate that lowers *cost the most, if it lowers it enough. */
static status add_best_part(struct what_if *w, struct index_desc *x, double *cost)
{
    struct index_desc longer = *x;
    double            least = x->part_count == 0 ? *cost : *cost / PART_GAIN;

    longer.part_count++;
    for (size_t i = 0; i < w->candidate_count; i++) {
        double tried;

        if (is_among(w, &w->candidates[i], longer.parts, longer.part_count - 1))
            continue;
        longer.parts[longer.part_count - 1] = w->candidates[i];
        TRY_RETURN(cost_with(w, &longer, &tried));
        if (tried < least) {
            least = *cost = tried;
            *x = longer;
        }
    }
    return STATUS_OK;
}

static const char *create_index_text(const struct advisor *v, const struct what_if *w,
                                     const struct index_desc *x)
{
    const struct schema_desc *schema = catalog_peek_schema(v->c->catalog, w->table->schema_oid);
    const char               *parts = part_text(w, x->parts);

    if (schema == NULL)
        return NULL;
    for (size_t i = 1; i < x->part_count; i++)
        parts = arena_printf(v->a, "%s, %s", parts, part_text(w, &x->parts[i]));
    return arena_printf(v->a, "CREATE INDEX ON %s.%s (%s)", quoted_name(v->a, schema->name),
                        quoted_name(v->a, w->table->name), parts);
}

static double rows_of(const struct advisor *v, uint32_t oid)
{
    const struct table_statistics *stats = catalog_statistics(v->c->catalog, oid);

    return stats != NULL ? stats->rows : 0;
}

/* Advise an index for the request, if it is much cheaper than `scan_cost` and than all existing
 * indexes. */
static status advise_request(struct advisor *v, struct what_if *w, double scan_cost)
{
    struct index_desc x = {.key_id = w->sample->next_key_id,
                           .name = "hypothetical",
                           .heeds_locale_c = true,
                           .collates_fields = true};
    double            before, cost, saving;

    if (w->candidate_count == 0 || v->scan_count++ >= SCANS_MAX)
        return STATUS_OK;
    TRY_RETURN(cost_with(w, &x, &cost));
    before = MIN(cost, scan_cost);
    for (size_t count = 0; count == x.part_count && count < PARTS_MAX; count++)
        TRY_RETURN(add_best_part(w, &x, &cost));
    saving = (before - cost) * w->sample_count;
    if (cost * INDEX_GAIN <= before && saving > v->best->saving)
        *v->best = (struct index_advice){create_index_text(v, w, &x), w->table,
                                         rows_of(v, w->sample->oid) * w->sample_count, saving};
    return STATUS_OK;
}

/* ---- scans ---- */

static bool is_full_scan(const struct plan_node *n)
{
    return n->kind == PLAN_SCAN && n->scan.bound_count == 0 && n->child_count == 0 &&
           n->scan.index->predicate == NULL;
}

static void describe_scan(struct what_if *w, const struct plan_node *n)
{
    struct exprs conditions = {0};

    for (size_t i = 0; i < w->table->column_count; i++)
        if (n->scan.wanted[i])
            exprs_add(w->a, &w->request.columns,
                      expr_column(w->a, n->query->tables[w->position], w->position,
                                  w->table->columns[i].number));
    exprs_add_conjuncts(w->a, &conditions, n->shown_filter);
    for (size_t i = 0; i < conditions.count; i++)
        add_condition(w, conditions.items[i]);
}

/* Replace the sample by the largest of some partitions that pruning leaves; NULL: none. The
 * statistics of a pruned one would make a condition on the partition key look selective. */
static status choose_partition(struct what_if *w, const struct prune_input *in)
{
    struct pruner  *pruner;
    const uint32_t *oids;
    size_t          count, largest = 0;

    TRY_RETURN(pruner_new(in, w->sample, &pruner));
    TRY_RETURN(pruner_choose(pruner, w->a, &oids, &count));
    for (size_t i = 0; i < count; i += count / SAMPLES_MAX + 1)
        largest = rows_of(w->v, oids[i]) > rows_of(w->v, oids[largest]) ? i : largest;
    w->sample = count > 0 ? hierarchy_pin(w->v->c->catalog, oids[largest]) : NULL;
    w->sample_count *= (double)count;
    return STATUS_OK;
}

static status describe_partitions(struct what_if *w, const struct plan_node *n)
{
    struct plan_values  values = w->v->values != NULL ? *w->v->values : (struct plan_values){0};
    struct eval_context ec = {.c = w->v->c,
                              .arena = w->a,
                              .params = values.values,
                              .param_nulls = values.nulls,
                              .param_count = values.count,
                              .batch_rows = 1};
    struct prune_input  in = {
         .lv = member_planner_level(w->planner),
         .ec = &ec,
         .named = w->table,
         .table = w->position,
    };

    w->request.columns =
        (struct exprs){.items = n->inherit.columns, .count = n->inherit.column_count};
    for (size_t i = 0; i < n->inherit.condition_count; i++)
        add_condition(w, n->inherit.conditions[i]);
    in.conditions = w->request.conditions;
    while (w->sample != NULL && table_is_partitioned(w->sample))
        TRY_RETURN(choose_partition(w, &in));
    return STATUS_OK;
}

/* Try the scan's own conditions, and then those together with the keys of each join. */
static status advise_requests(struct advisor *v, struct what_if *w, const struct lookup *lookups)
{
    const struct plan_node *scan;

    TRY_RETURN(member_columns(v->a, w->table, w->sample, &w->columns));
    TRY_RETURN(path_with(w, &(struct index_desc){0}, &scan));
    if (!is_full_scan(scan))
        return STATUS_OK;
    TRY_RETURN(advise_request(v, w, scan->total));
    for (const struct lookup *l = lookups; l != NULL && v->scan_count < SCANS_MAX; l = l->above) {
        struct what_if joined = *w;

        joined.request.conditions = (struct exprs){0};
        exprs_add_all(v->a, &joined.request.conditions, &w->request.conditions);
        joined.runs = MAX(l->runs, 1);
        if (l->runs * INDEX_GAIN * COST_SEEK < scan->total && add_join_keys(&joined, l->join))
            TRY_RETURN(advise_request(v, &joined, scan->total));
    }
    return STATUS_OK;
}

/* `n` is a full scan or an inheritance scan. */
static status advise_scan(struct advisor *v, const struct plan_node *n,
                          const struct lookup *lookups)
{
    struct plan_node as_member = *n;
    struct what_if   w = {.v = v,
                          .a = v->a,
                          .position = n->kind == PLAN_SCAN ? n->scan.table : n->inherit.table,
                          .sample_count = 1,
                          .runs = 1};

    w.table = w.sample =
        n->kind == PLAN_SCAN ? n->scan.layout->desc : n->query->tables[w.position]->table;
    /* An index of an inheritance parent would not cover its children. */
    if (w.table->is_temporary || v->scan_count >= SCANS_MAX ||
        (n->kind == PLAN_SCAN ? rows_of(v, w.table->oid) < TABLE_ROWS_MIN
                              : !table_is_partitioned(w.table)))
        return STATUS_OK;
    as_member.inherit = (struct plan_inherit){.table = w.position};
    w.planner = member_planner_new(v->c, v->a, v->plan, &as_member);
    member_planner_level(w.planner)->p->values = v->values;
    if (n->kind == PLAN_SCAN)
        describe_scan(&w, n);
    else
        TRY_RETURN(describe_partitions(&w, n));
    if (w.sample == NULL || rows_of(v, w.sample->oid) * w.sample_count < TABLE_ROWS_MIN)
        return STATUS_OK;
    return advise_requests(v, &w, lookups);
}

/* ---- plans ---- */

static status advise_node(struct advisor *v, const struct plan_node *n,
                          const struct lookup *lookups);

/* Whether add_unique_semi() could reverse the join. */
static bool is_reversible_semi(const struct advisor *v, const struct plan_node *n)
{
    struct exprs keys = {0};

    if (n->kind != PLAN_HASH_JOIN || n->join.kind != JOIN_SEMI || n->shown_condition != NULL ||
        __builtin_popcountll(n->left->rels) != 1)
        return false;
    exprs_add_conjuncts(v->a, &keys, n->join.key_condition);
    for (size_t i = 0; i < keys.count; i++) {
        struct expr **sides = keys.items[i]->call.args;

        if (sides[0]->type != sides[1]->type || expr_strip(sides[1])->kind != EXPR_COLUMN)
            return false;
    }
    return true;
}

/* The joins above can look up rows of the right input only if this is an inner join. */
static status advise_join(struct advisor *v, const struct plan_node *n, const struct lookup *above)
{
    bool          is_inner = n->join.kind == JOIN_INNER, is_full = n->join.kind == JOIN_FULL;
    struct lookup left = {n, n->right->rows, above},
                  right = {n, n->left->rows, is_inner ? above : NULL};
    bool is_single = __builtin_popcountll(n->right->rels) == 1;

    if (is_full || n->join.param_count > 0) {
        TRY_RETURN(advise_node(v, n->left, is_full ? NULL : above));
        return advise_node(v, n->right, NULL);
    }
    TRY_RETURN(advise_node(v, n->left, is_inner || is_reversible_semi(v, n) ? &left : above));
    return advise_node(v, n->right, is_inner || is_single ? &right : NULL);
}

/* `lookups` are the joins of the same query level that could look up the node's rows. */
static status advise_node(struct advisor *v, const struct plan_node *n,
                          const struct lookup *lookups)
{
    if (n == NULL)
        return STATUS_OK;
    if (n->kind == PLAN_SCAN || n->kind == PLAN_INHERIT_SCAN)
        return n->kind == PLAN_INHERIT_SCAN || is_full_scan(n) ? advise_scan(v, n, lookups)
                                                               : STATUS_OK;
    if (n->kind == PLAN_NESTED_LOOP || n->kind == PLAN_HASH_JOIN || n->kind == PLAN_MERGE_JOIN)
        return advise_join(v, n, lookups);
    for (size_t i = 0; i < n->child_count; i++)
        TRY_RETURN(advise_node(v, n->children[i], NULL));
    TRY_RETURN(advise_node(v, n->left,
                           n->kind == PLAN_SORT || n->kind == PLAN_MATERIALIZE ? lookups : NULL));
    return advise_node(v, n->right, NULL);
}

status index_advise(struct sql_context *c, struct arena *a, const struct plan *p,
                    const struct plan_values *values, struct index_advice *out)
{
    struct advisor v = {.c = c, .a = a, .plan = p, .values = values, .best = out};

    v.is_collated = collation_default_locale(c->catalog, a) != NULL;
    *out = (struct index_advice){0};
    for (size_t i = 0; i < p->subplan_count; i++)
        TRY_RETURN(advise_node(&v, p->subplans[i]->node, NULL));
    return advise_node(&v, p->root, NULL);
}

struct index_advice index_advise_foreign_key(struct sql_context *c, struct arena *a)
{
    const struct table_desc      *t = catalog_peek_table(c->catalog, c->unindexed_key.table_oid);
    const struct constraint_desc *k =
        t != NULL ? table_constraint_by_oid(t, c->unindexed_key.constraint_oid) : NULL;
    const struct schema_desc *schema =
        k != NULL ? catalog_peek_schema(c->catalog, t->schema_oid) : NULL;
    const char *columns = "";

    if (schema == NULL || c->unindexed_key.rows < TABLE_ROWS_MIN)
        return (struct index_advice){0};
    for (size_t i = 0; i < k->column_count; i++)
        columns = arena_printf(a, "%s%s%s", columns, i > 0 ? ", " : "",
                               quoted_name(a, t->columns[k->columns[i] - 1].name));
    return (struct index_advice){arena_printf(a, "CREATE INDEX ON %s.%s (%s)",
                                              quoted_name(a, schema->name), quoted_name(a, t->name),
                                              columns),
                                 t, .table_rows = (double)c->unindexed_key.rows};
}
