/* EXPLAIN in JSON, YAML and XML: PostgreSQL's field names, in its order. */
#include <string.h>

#include "sql/catalog/named/routine.h"
#include "sql/explain/document.h"
#include "sql/explain/explain_internal.h"

struct fields {
    struct explain *x;
    struct document d;
};

/* ---- values ---- */

static void put_kilobytes(struct fields *f, const char *name, uint64_t bytes)
{
    document_number(&f->d, name, (double)((bytes + 1023) / 1024), 0);
}

/* One expression or key, as a string. */
static const char *printed(struct fields *f, const struct plan_node *n, const struct expr *e,
                           const struct plan_key *k)
{
    SCOPED(buf) struct buf text = {0};
    struct explain         x = *f->x;

    x.out = &text;
    if (k != NULL)
        explain_key(&x, n, k);
    else
        explain_expr(&x, n, e);
    return arena_strdup(x.a, buf_cstr(&text));
}

static void put_expr(struct fields *f, const struct plan_node *n, const char *name,
                     const struct expr *e)
{
    if (e != NULL)
        document_string(&f->d, name, printed(f, n, e, NULL));
}

static const char *const *all_printed(struct fields *f, const struct plan_node *n,
                                      struct expr *const *list, const struct plan_key *keys,
                                      size_t count)
{
    const char **items = ARENA_ARRAY(f->x->a, const char *, count + 1);

    for (size_t i = 0; i < count; i++)
        items[i] = printed(f, n, list != NULL ? list[i] : NULL, keys != NULL ? &keys[i] : NULL);
    return items;
}

static void put_list(struct fields *f, const struct plan_node *n, const char *name,
                     struct expr *const *list, const struct plan_key *keys, size_t count)
{
    if (count > 0)
        document_list(&f->d, name, NULL, all_printed(f, n, list, keys, count), count);
}

/* ---- fields of a node ---- */

static void put_strategy(struct fields *f, const struct plan_node *n)
{
    if (n->kind == PLAN_AGGREGATE) {
        document_string(&f->d, "Strategy",
                        n->aggregate.strategy == AGG_HASHED   ? "Hashed"
                        : n->aggregate.strategy == AGG_SORTED ? "Sorted"
                                                              : "Plain");
        document_string(&f->d, "Partial Mode", "Simple");
    } else if (n->kind == PLAN_SET_OP) {
        document_string(&f->d, "Strategy", "Hashed");
    } else if (n->kind == PLAN_MODIFY) {
        document_string(&f->d, "Operation",
                        n->modify->kind == QUERY_INSERT   ? "Insert"
                        : n->modify->kind == QUERY_UPDATE ? "Update"
                        : n->modify->kind == QUERY_MERGE  ? "Merge"
                                                          : "Delete");
    }
}

static void put_head(struct fields *f, const struct plan_node *n, const char *type,
                     const char *relationship, const char *subplan)
{
    document_string(&f->d, "Node Type", type);
    if (n != NULL)
        put_strategy(f, n);
    if (relationship != NULL)
        document_string(&f->d, "Parent Relationship", relationship);
    if (subplan != NULL)
        document_string(&f->d, "Subplan Name", subplan);
    document_bool(&f->d, "Parallel Aware", false);
    document_bool(&f->d, "Async Capable", false);
}

static void put_alias(struct fields *f, const char *field, const char *name, const char *alias)
{
    if (field != NULL)
        document_string(&f->d, field, name);
    document_string(&f->d, "Alias", alias != NULL ? alias : name);
}

static void put_scan(struct fields *f, const struct plan_node *n)
{
    if (strcmp(explain_scan_name(n), "Seq Scan") != 0 &&
        strcmp(explain_scan_name(n), "Sample Scan") != 0) {
        document_string(&f->d, "Scan Direction", n->scan.reverse ? "Backward" : "Forward");
        if (n->scan.index->desc->name != NULL)
            document_string(&f->d, "Index Name", n->scan.index->desc->name);
    }
    put_alias(f, "Relation Name", n->scan.layout->desc->name, n->scan.alias);
    if (explain_regions(n) != NULL)
        document_string(&f->d, "Regions Read", explain_regions(n));
    if (explain_shards(n) != NULL) {
        document_number(&f->d, "Shards", n->scan.index->desc->shard_count, 0);
        document_string(&f->d, "Shards Read", explain_shards(n));
    }
}

static void put_source(struct fields *f, const struct plan_node *n)
{
    switch (n->kind) {
    case PLAN_SCAN:
        put_scan(f, n);
        break;
    case PLAN_VIRTUAL_SCAN:
        put_alias(f, "Relation Name", n->virtual_scan.desc->name, n->virtual_scan.alias);
        break;
    case PLAN_FUNCTION_SCAN:
        if (n->function.call->kind == EXPR_SET_CALL)
            document_string(&f->d, "Function Name", function_shown_name(n->function.call->call.fn));
        document_string(&f->d, "Alias", n->function.alias);
        break;
    case PLAN_VALUES_SCAN:
        document_string(&f->d, "Alias", "*VALUES*");
        break;
    case PLAN_CTE_SCAN:
        put_alias(f, "CTE Name", n->cte.name, n->cte.alias);
        break;
    case PLAN_SUBQUERY_SCAN:
        document_string(&f->d, "Alias", n->subquery.alias);
        break;
    case PLAN_MODIFY:
        put_alias(f, "Relation Name", n->modify->layout->desc->name, n->modify->alias);
        break;
    case PLAN_NESTED_LOOP:
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        document_string(&f->d, "Join Type", explain_join_type(n));
        break;
    case PLAN_SET_OP:
        document_string(&f->d, "Command",
                        n->set_op.kind == SET_OP_INTERSECT
                            ? (n->set_op.all ? "Intersect All" : "Intersect")
                            : (n->set_op.all ? "Except All" : "Except"));
        break;
    default:
        break;
    }
}

static void put_numbers(struct fields *f, const struct plan_node *n, double startup)
{
    const struct op_stats *s = explain_stats(f->x, n);
    double                 loops = s != NULL && s->loops > 0 ? (double)s->loops : 0;

    if (f->x->o->costs) {
        document_number(&f->d, "Startup Cost", startup, 2);
        document_number(&f->d, "Total Cost", n->total, 2);
        document_number(&f->d, "Plan Rows", n->rows, 0);
        document_number(&f->d, "Plan Width", n->width, 0);
    }
    if (!f->x->o->analyze || n->is_secret)
        return;
    if (f->x->o->timing) {
        document_number(&f->d, "Actual Startup Time",
                        loops > 0 ? (double)s->first_us / 1000 / loops : 0, 3);
        document_number(&f->d, "Actual Total Time",
                        loops > 0 ? (double)s->total_us / 1000 / loops : 0, 3);
    }
    document_number(&f->d, "Actual Rows", loops > 0 ? (double)s->rows / loops : 0, 0);
    document_number(&f->d, "Actual Loops", loops, 0);
}

static void put_group_keys(struct fields *f, const struct plan_node *n)
{
    struct expr **keys = ARENA_ARRAY(f->x->a, struct expr *, n->aggregate.group_count + 1);

    if (n->aggregate.set_count == 0) {
        put_list(f, n, "Group Key", n->aggregate.shown_groups, NULL, n->aggregate.group_count);
        return;
    }
    struct group sets = document_open(&f->d, "Grouping Sets", NULL, '[');

    for (size_t i = 0; i < n->aggregate.set_count; i++) {
        size_t       count = explain_set_keys(n, i, keys);
        struct group set = document_open(&f->d, NULL, "Grouping Set", '{');
        struct group lists =
            document_open(&f->d, count > 0 ? "Hash Keys" : "Group Keys", NULL, '[');

        document_list(&f->d, NULL, count > 0 ? "Hash Key" : "Group Key",
                      all_printed(f, n, keys, NULL, count), count);
        document_close(&f->d, lists);
        document_close(&f->d, set);
    }
    document_close(&f->d, sets);
}

static void put_sampling(struct fields *f, const struct plan_node *n)
{
    const struct expr *call = explain_sample(n);

    if (call == NULL)
        return;
    document_string(&f->d, "Sampling Method", call->call.fn->name);
    put_list(f, n, "Sampling Parameters", call->call.args, NULL, 1);
    put_expr(f, n, "Repeatable Seed", call->call.arg_count > 1 ? call->call.args[1] : NULL);
}

static void put_details(struct fields *f, const struct plan_node *n)
{
    const struct op_stats *s = explain_stats(f->x, n);

    switch (n->kind) {
    case PLAN_SCAN:
        put_sampling(f, n);
        put_expr(f, n, "Index Cond", n->scan.condition);
        put_expr(f, n, "Order By", n->scan.distance);
        if (explain_vector_stats(f->x, n) != NULL) {
            document_number(&f->d, "Index Searches", (double)s->vector_searches, 0);
            document_number(&f->d, "Entries Read", (double)s->vector_entries, 0);
            document_number(&f->d, "Table Scans", (double)s->vector_table_scans, 0);
        }
        break;
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        put_expr(f, n, n->kind == PLAN_HASH_JOIN ? "Hash Cond" : "Merge Cond",
                 n->join.key_condition);
        put_expr(f, n, "Join Filter", n->shown_condition);
        break;
    case PLAN_NESTED_LOOP:
        put_expr(f, n, "Join Filter", n->shown_condition);
        break;
    case PLAN_AGGREGATE:
        put_group_keys(f, n);
        if (f->x->o->analyze && s != NULL && s->loops > 0 && n->aggregate.strategy == AGG_HASHED) {
            document_number(&f->d, "HashAgg Batches", (double)s->batches, 0);
            put_kilobytes(f, "Peak Memory Usage", s->memory_bytes);
            put_kilobytes(f, "Disk Usage", s->disk_bytes);
        }
        break;
    case PLAN_SORT:
        put_list(f, n, "Sort Key", NULL, n->sort.keys, n->sort.key_count);
        if (n->sort.presorted > 0)
            put_list(f, n, "Presorted Key", NULL, n->sort.keys, n->sort.presorted);
        if (f->x->o->analyze && s != NULL && s->loops > 0) {
            document_string(&f->d, "Sort Method", explain_sort_method(s));
            put_kilobytes(f, "Sort Space Used",
                          s->disk_bytes > 0 ? s->disk_bytes : s->memory_bytes);
            document_string(&f->d, "Sort Space Type", s->disk_bytes > 0 ? "Disk" : "Memory");
        }
        break;
    case PLAN_APPEND:
        if (n->append.key_count > 0)
            put_list(f, n, "Sort Key", NULL, n->append.keys, n->append.key_count);
        break;
    case PLAN_WINDOW:
        put_expr(f, n, "Run Condition", n->shown_condition);
        break;
    case PLAN_RESULT:
        put_expr(f, n, "One-Time Filter", n->shown_condition);
        break;
    default:
        break;
    }
    put_expr(f, n, "Filter", n->shown_filter);
    if (f->x->o->analyze && n->filter != NULL && s != NULL && !n->hides_rows)
        document_number(&f->d, "Rows Removed by Filter",
                        s->loops > 0 ? (double)s->filtered / (double)s->loops : 0, 0);
    explain_joins_fields(f->x, n, &f->d);
    explain_distributed_fields(f->x, n, &f->d);
    explain_workers_fields(f->x, n, &f->d);
}

static void put_buffers(struct fields *f, const struct op_stats *s)
{
    static const struct {
        const char     *name;
        enum usage_kind kind; /* USAGE_KINDS: there are no such blocks */
    } fields[] = {
        {"Shared Hit Blocks", USAGE_READ},        {"Shared Read Blocks", USAGE_KINDS},
        {"Shared Dirtied Blocks", USAGE_WRITTEN}, {"Shared Written Blocks", USAGE_KINDS},
        {"Local Hit Blocks", USAGE_KINDS},        {"Local Read Blocks", USAGE_KINDS},
        {"Local Dirtied Blocks", USAGE_KINDS},    {"Local Written Blocks", USAGE_KINDS},
        {"Temp Read Blocks", USAGE_TEMP_READ},    {"Temp Written Blocks", USAGE_TEMP_WRITTEN}};

    for (size_t i = 0; i < ARRAY_LEN(fields); i++)
        document_number(&f->d, fields[i].name,
                        s != NULL && fields[i].kind != USAGE_KINDS
                            ? (double)explain_blocks(s, fields[i].kind)
                            : 0,
                        0);
}

static void put_usage(struct fields *f, const struct plan_node *n)
{
    const struct op_stats *s = explain_stats(f->x, n);

    if (f->x->has_secrets)
        return;
    if (f->x->o->buffers)
        put_buffers(f, s);
    if (!f->x->o->wal)
        return;
    document_number(&f->d, "WAL Records", s != NULL ? (double)s->usage[USAGE_WRITES] : 0, 0);
    document_number(&f->d, "WAL FPI", 0, 0);
    document_number(&f->d, "WAL Bytes", s != NULL ? (double)s->usage[USAGE_WRITTEN] : 0, 0);
}

/* ---- the tree ---- */

static void put_node(struct fields *f, const struct plan_node *n, const char *relationship,
                     const char *subplan);

/* The build side of a hash join is shown below a separate Hash node. */
static void put_hash(struct fields *f, const struct plan_node *join)
{
    const struct plan_node *n = join->join.builds_left ? join->left : join->right;
    const struct op_stats  *s = explain_stats(f->x, join);
    struct group            node = document_open(&f->d, NULL, "Plan", '{'), plans;

    put_head(f, NULL, "Hash", "Inner", NULL);
    put_numbers(f, n, n->total);
    if (f->x->o->analyze && s != NULL && s->loops > 0) {
        document_number(&f->d, "Hash Buckets", (double)s->buckets, 0);
        document_number(&f->d, "Hash Batches", (double)s->batches, 0);
        put_kilobytes(f, "Peak Memory Usage", s->memory_bytes);
    }
    put_usage(f, n);
    plans = document_open(&f->d, "Plans", NULL, '[');
    put_node(f, n, "Outer", NULL);
    document_close(&f->d, plans);
    document_close(&f->d, node);
}

static void put_children(struct fields *f, const struct plan_node *n)
{
    const struct plan   *p = f->x->plan;
    bool                 is_root = n == p->root && p->subplan_count > 0;
    struct shown_members shown = {0};

    if (n->kind == PLAN_INHERIT_SCAN) {
        shown = explain_members(f->x, n);
        document_number(&f->d, "Subplans Removed", (double)shown.removed, 0);
    }
    if (n->left == NULL && n->right == NULL && n->child_count == 0 && shown.first == NULL &&
        !is_root)
        return;
    struct group plans = document_open(&f->d, "Plans", NULL, '[');

    for (size_t i = 0; is_root && i < p->subplan_count; i++) {
        if (!subplan_is_used(p->subplans[i]))
            continue;
        put_node(f, p->subplans[i]->node,
                 strncmp(p->subplans[i]->name, "SubPlan", 7) == 0 ? "SubPlan" : "InitPlan",
                 p->subplans[i]->name);
        if (explain_grouped_plan(f->x, p->subplans[i]) != NULL)
            put_node(f, p->subplans[i]->grouped, "InitPlan", p->subplans[i]->name);
    }
    for (const struct member *m = shown.first; m != NULL; m = m->next) {
        f->x->parent_query = n->query;
        put_node(f, m->node, "Member", NULL);
        f->x->parent_query = NULL;
    }
    if (n->left != NULL)
        put_node(f, explain_outer(n), n->kind == PLAN_SUBQUERY_SCAN ? "Subquery" : "Outer", NULL);
    if (n->right != NULL && n->kind == PLAN_HASH_JOIN)
        put_hash(f, n);
    else if (n->right != NULL)
        put_node(f, n->right, "Inner", NULL);
    if (explain_hashed_side(f->x, n) != NULL)
        put_hash(f, n->join.hashed);
    for (size_t i = 0; i < n->child_count; i++)
        put_node(f, n->children[i],
                 n->kind == PLAN_APPEND ? "Member"
                 : i == 0               ? "Outer"
                                        : "Inner",
                 NULL);
    document_close(&f->d, plans);
}

static void put_node(struct fields *f, const struct plan_node *n, const char *relationship,
                     const char *subplan)
{
    struct group node = document_open(&f->d, relationship == NULL ? "Plan" : NULL, "Plan", '{');

    put_head(f, n, explain_node_type(n), relationship, subplan);
    put_source(f, n);
    put_numbers(f, n, n->startup);
    put_details(f, n);
    put_usage(f, n);
    put_children(f, n);
    document_close(&f->d, node);
}

static void put_effort(struct fields *f)
{
    const struct explain  *x = f->x;
    const struct op_stats *s = x->has_secrets ? NULL : explain_stats(x, x->plan->root);

    if (s != NULL) {
        document_number(&f->d, "Blocks Read", (double)explain_blocks(s, USAGE_READ), 0);
        document_number(&f->d, "Blocks Written", (double)explain_blocks(s, USAGE_WRITTEN), 0);
        document_number(&f->d, "Messages", (double)x->o->messages, 0);
    }
    document_number(&f->d, "Lock Waits", (double)x->o->lock_waits, 0);
    if (x->o->timing)
        document_number(&f->d, "Lock Wait Time", (double)x->o->lock_wait_us / 1000, 3);
    document_number(&f->d, "Replays", (double)x->o->replays, 0);
}

void explain_fields(struct explain *x)
{
    struct fields f = {.x = x};
    struct group  query = document_begin(&f.d, x->out, x->o->format), g;

    put_node(&f, x->plan->root, NULL, NULL);
    if (x->o->settings) {
        g = document_open(&f.d, "Settings", NULL, '{');
        for (size_t i = 0; i < x->o->changed_count; i++)
            document_string(&f.d, x->o->changed[i].name, x->o->changed[i].value);
        document_close(&f.d, g);
    }
    if (x->o->buffers) { /* planning reads no table */
        g = document_open(&f.d, "Planning", NULL, '{');
        put_buffers(&f, NULL);
        document_close(&f.d, g);
    }
    if (x->o->result_cache != NULL)
        document_string(&f.d, "Result Cache", x->o->result_cache);
    if (x->o->summary)
        document_number(&f.d, "Planning Time", (double)x->o->planning_us / 1000, 3);
    if (x->o->analyze)
        document_close(&f.d, document_open(&f.d, "Triggers", NULL, '['));
    if (x->o->summary && x->o->analyze && x->o->has_regions)
        document_number(&f.d, "Round Trips Between Regions", (double)x->o->cross_region_waits, 0);
    if (x->o->summary && x->o->analyze) {
        put_effort(&f);
        document_number(&f.d, "Execution Time", (double)x->o->execution_us / 1000, 3);
    }
    document_end(&f.d, query);
}
