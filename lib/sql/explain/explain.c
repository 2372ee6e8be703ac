/* EXPLAIN's text format, with PostgreSQL's wording and layout. */
#include <string.h>

#include "base/assert.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/deparse/deparse.h"
#include "sql/catalog/named/routine.h"
#include "sql/explain/explain_internal.h"
#include "sql/parse/scan.h"
#include "sql/plan/planner_internal.h"
#include "sql/types/text/keywords.h"

/* ---- expressions ---- */

struct name_outer {
    struct explain     *e;
    const struct query *query;
};

static bool name_outer_visit(struct expr **place, void *ctx)
{
    struct name_outer *w = ctx;
    struct expr       *e = *place;

    if (e->kind != EXPR_OUTER)
        return expr_walk_children(e, name_outer_visit, ctx);
    size_t at = (size_t)e->outer.position;

    if (w->e->plan->outer_queries[at] == w->query ||
        (w->e->plan->outer_queries[at] == w->e->parent_query &&
         w->e->plan->outer_exprs[at]->kind == EXPR_COLUMN &&
         w->query->tables[w->e->plan->outer_exprs[at]->column.table] ==
             w->e->parent_query->tables[w->e->plan->outer_exprs[at]->column.table])) {
        *place = w->e->plan->outer_exprs[at];
    } else { /* of an outer query: $n, as PostgreSQL shows what it does not look up */
        *place = expr_new(w->e->a, EXPR_PARAM, e->type, e->typmod, -1);
        (*place)->param.number = e->outer.position;
    }
    return true;
}

static const char *const *subplan_names(struct explain *x)
{
    if (x->subplan_names != NULL)
        return x->subplan_names;
    x->subplan_names = ARENA_ARRAY(x->a, const char *, x->plan->subplan_count + 1);
    for (size_t i = 0; i < x->plan->subplan_count; i++)
        x->subplan_names[i] = x->plan->subplans[i]->name;
    return x->subplan_names;
}

/* Hide the literals in the text that was appended from `from` on. */
static void hide_values(struct explain *x, size_t from)
{
    slice              text = arena_copy(x->a, slice_from(buf_slice(x->out), from));
    const char        *copied = text.data;
    struct sql_scanner s;
    struct token       t;

    x->out->size = from;
    sql_scanner_init(&s, text, x->c->settings.standard_conforming_strings);
    for (sql_scanner_next(&s, &t); t.kind != TOKEN_END && t.kind != TOKEN_BAD;
         sql_scanner_next(&s, &t)) {
        bool is_value = t.kind >= TOKEN_STRING && t.kind <= TOKEN_NUMBER;

        buf_printf(x->out, "%s%.*s", t.start > copied ? " " : "", is_value ? 1 : (int)t.size,
                   is_value ? "?" : t.start);
        copied = t.start + t.size;
    }
}

/* Grouping sets repeat their keys, so a short statement can have a very long plan. */
static bool wants_more(struct explain *x)
{
    if (x->o->size_max > 0)
        return x->out->size <= x->o->size_max;
    if (st_ok(*x->failure))
        *x->failure = sql_maybe_yield(x->c);
    return st_ok(*x->failure);
}

void explain_expr(struct explain *x, const struct plan_node *n, const struct expr *e)
{
    if (!wants_more(x))
        return;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), NULL);
    struct deparse_level        level = {.q = n->query};
    struct deparse              d = {.c = x->c,
                                     .a = a,
                                     .out = x->out,
                                     .level = &level,
                                     .planned = true,
                                     .outer_exprs = x->plan->outer_exprs,
                                     .outer_queries = x->plan->outer_queries,
                                     .subplan_names = subplan_names(x)};
    struct name_outer           w = {.e = x, .query = n->query};
    struct expr                *copy = expr_copy(a, e);
    size_t                      from = x->out->size;

    collate_hide_default(x->c, a, &copy);
    name_outer_visit(&copy, &w);
    /* Columns of the only table are printed unqualified, unless a subquery has other tables. */
    if (n->query->table_count == 1 && n->query->tables[0]->kind == TABLE_REF_RELATION &&
        !expr_has_kind(copy, EXPR_SUBQUERY)) {
        d.level = NULL;
        d.table = n->query->tables[0]->table;
    }
    deparse_name_tables(&d, &level);
    deparse_put(&d, copy);
    st_clear(d.st);
    if (x->o->hides_values)
        hide_values(x, from);
}

static void put_indent(struct explain *x, int indent)
{
    for (int i = 0; i < indent; i++)
        buf_put_u8(x->out, ' ');
}

static void put_property(struct explain *x, const struct plan_node *n, int indent, const char *name,
                         const struct expr *e)
{
    if (e == NULL)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "%s: ", name);
    explain_expr(x, n, e);
    buf_put_u8(x->out, '\n');
}

void explain_key(struct explain *x, const struct plan_node *n, const struct plan_key *k)
{
    struct expr *shown = expr_copy(x->a, k->expr);

    collate_hide_default(x->c, x->a, &shown);
    bool computed = shown->kind != EXPR_COLUMN; /* below: PostgreSQL puts parentheses around */

    if (computed)
        buf_put_u8(x->out, '(');
    explain_expr(x, n, k->expr);
    if (computed)
        buf_put_u8(x->out, ')');
    if (k->descending)
        buf_append_cstr(x->out, k->nulls_first ? " DESC" : " DESC NULLS LAST");
    else if (k->nulls_first)
        buf_append_cstr(x->out, " NULLS FIRST");
}

static void put_keys(struct explain *x, const struct plan_node *n, int indent, const char *name,
                     const struct plan_key *keys, size_t count)
{
    put_indent(x, indent);
    buf_printf(x->out, "%s: ", name);
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buf_append_cstr(x->out, ", ");
        explain_key(x, n, &keys[i]);
    }
    buf_put_u8(x->out, '\n');
}

/* ---- names ---- */

static const char *join_word(struct explain *x, const struct plan_node *n)
{
    const char *type = explain_join_type(n);

    return strcmp(type, "Inner") == 0 ? "" : arena_printf(x->a, " %s", type);
}

static void put_identifier(struct explain *x, const char *before, const char *name)
{
    buf_append_cstr(x->out, before);
    reg_quote_identifier(slice_cstr(name), x->out);
}

static void put_relation(struct explain *x, const char *name, const char *alias)
{
    if (name == NULL)
        return;
    put_identifier(x, " on ", name);
    if (alias != NULL && strcmp(alias, name) != 0)
        put_identifier(x, " ", alias);
}

const char *explain_scan_name(const struct plan_node *n)
{
    bool primary = n->scan.index == &n->scan.layout->indexes[0];

    if (n->scan.by_ctid)
        return "Tid Scan";
    if (n->child_count > 0)
        return n->scan.intersects ? "Key Intersection Scan" : "Key Union Scan";
    if (index_is_inverted(n->scan.index->desc))
        return n->scan.distance != NULL ? "Vector Index Scan" : "Inverted Index Scan";
    if (primary && n->scan.bound_count == 0 && !n->scan.reverse && !n->scan.merges_shards)
        return explain_sample(n) != NULL ? "Sample Scan" : "Seq Scan";
    return !primary && !n->scan.reads_row ? "Index Only Scan" : "Index Scan";
}

const struct op_stats *explain_vector_stats(const struct explain *x, const struct plan_node *n)
{
    return n->scan.distance != NULL && x->o->analyze && !x->has_secrets ? explain_stats(x, n)
                                                                        : NULL;
}

const char *explain_shards(const struct plan_node *n)
{
    if (n->scan.index->desc->shard_count == 0)
        return NULL;
    if (n->child_count > 0 || n->scan.by_ctid || scan_names_shards(&n->scan))
        return "one for each key";
    return n->scan.merges_shards ? "all, merged" : "all";
}

const char *explain_regions(const struct plan_node *n)
{
    if (n->scan.layout->desc->region_column == 0 || n->child_count > 0 || n->scan.by_ctid)
        return NULL;
    if (n->scan.prunes)
        return "those named";
    if (n->scan.unique_point)
        return "home first";
    return n->scan.merges_shards ? "all, merged" : "all";
}

static void put_scan(struct explain *x, const struct plan_node *n)
{
    const struct plan_scan *s = &n->scan;
    const char             *name = explain_scan_name(n);

    buf_append_cstr(x->out, name);
    if (strcmp(name, "Seq Scan") != 0 && strcmp(name, "Sample Scan") != 0 && !s->by_ctid) {
        if (s->reverse)
            buf_append_cstr(x->out, " Backward");
        if (s->index->desc->name != NULL && s->index->desc->name[0] != '\0')
            put_identifier(x, " using ", s->index->desc->name);
    }
    put_relation(x, s->layout->desc->name, s->alias);
}

static void put_set_op(struct explain *x, const struct plan_node *n)
{
    buf_printf(x->out, "HashSetOp %s%s",
               n->set_op.kind == SET_OP_INTERSECT ? "Intersect" : "Except",
               n->set_op.all ? " All" : "");
}

const char *explain_node_type(const struct plan_node *n)
{
    switch (n->kind) {
    case PLAN_RESULT:
        return "Result";
    case PLAN_SCAN:
        return explain_scan_name(n);
    case PLAN_VIRTUAL_SCAN:
        return "Seq Scan";
    case PLAN_FUNCTION_SCAN:
        return "Function Scan";
    case PLAN_VALUES_SCAN:
        return "Values Scan";
    case PLAN_CTE_SCAN:
        return n->cte.working ? "WorkTable Scan" : "CTE Scan";
    case PLAN_SUBQUERY_SCAN:
        return "Subquery Scan";
    case PLAN_NESTED_LOOP:
        return "Nested Loop";
    case PLAN_HASH_JOIN:
        return "Hash Join";
    case PLAN_MERGE_JOIN:
        return "Merge Join";
    case PLAN_AGGREGATE:
        return "Aggregate";
    case PLAN_SORT:
        return "Sort";
    case PLAN_UNIQUE:
        return "Unique";
    case PLAN_WINDOW:
        return "WindowAgg";
    case PLAN_PROJECT_SET:
        return "ProjectSet";
    case PLAN_RECURSIVE_UNION:
        return "Recursive Union";
    case PLAN_APPEND:
        return n->append.key_count > 0 ? "Merge Append" : "Append";
    case PLAN_INHERIT_SCAN:
        return "Append";
    case PLAN_SET_OP:
        return "SetOp";
    case PLAN_LIMIT:
        return "Limit";
    case PLAN_LOCK_ROWS:
        return "LockRows";
    case PLAN_MATERIALIZE:
        return "Materialize";
    case PLAN_MODIFY:
        return "ModifyTable";
    case PLAN_ROW_SOURCE:
        break;
    }
    UNREACHABLE();
}

static void put_modify(struct explain *x, const struct plan_modify *m)
{
    buf_append_cstr(x->out, m->kind == QUERY_INSERT   ? "Insert"
                            : m->kind == QUERY_UPDATE ? "Update"
                            : m->kind == QUERY_MERGE  ? "Merge"
                                                      : "Delete");
    put_relation(x, m->layout->desc->name, m->alias);
}

static void put_name(struct explain *x, const struct plan_node *n)
{
    switch (n->kind) {
    case PLAN_SCAN:
        put_scan(x, n);
        break;
    case PLAN_VIRTUAL_SCAN:
        buf_append_cstr(x->out, "Seq Scan");
        put_relation(x, n->virtual_scan.desc->name, n->virtual_scan.alias);
        break;
    case PLAN_FUNCTION_SCAN:
        buf_append_cstr(x->out, "Function Scan");
        put_relation(x,
                     n->function.call->kind == EXPR_SET_CALL
                         ? function_shown_name(n->function.call->call.fn)
                         : n->function.alias,
                     n->function.alias);
        break;
    case PLAN_VALUES_SCAN:
        buf_append_cstr(x->out, "Values Scan");
        put_relation(x, "*VALUES*", NULL);
        break;
    case PLAN_CTE_SCAN:
        buf_append_cstr(x->out, explain_node_type(n));
        put_relation(x, n->cte.name, n->cte.alias);
        break;
    case PLAN_SUBQUERY_SCAN:
        buf_append_cstr(x->out, explain_node_type(n));
        put_relation(x, n->subquery.alias, NULL);
        break;
    case PLAN_NESTED_LOOP:
        buf_printf(x->out, "Nested Loop%s%s", join_word(x, n), *join_word(x, n) ? " Join" : "");
        break;
    case PLAN_HASH_JOIN:
        buf_printf(x->out, "Hash%s Join", join_word(x, n));
        break;
    case PLAN_MERGE_JOIN:
        buf_printf(x->out, "Merge%s Join", join_word(x, n));
        break;
    case PLAN_SET_OP:
        put_set_op(x, n);
        break;
    case PLAN_INHERIT_SCAN:
        buf_append_cstr(x->out, "Append");
        if (x->x == NULL && x->o->values == NULL) /* no member will name the table */
            put_relation(x, n->query->tables[n->inherit.table]->table->name, NULL);
        break;
    case PLAN_MODIFY:
        put_modify(x, n->modify);
        break;
    case PLAN_AGGREGATE:
        buf_printf(x->out, "%sAggregate",
                   n->aggregate.strategy == AGG_HASHED   ? "Hash"
                   : n->aggregate.strategy == AGG_SORTED ? "Group"
                                                         : "");
        break;
    default:
        buf_append_cstr(x->out, explain_node_type(n));
        break;
    }
}

/* ---- numbers ---- */

const struct op_stats *explain_stats(const struct explain *x, const struct plan_node *n)
{
    return x->x != NULL && x->x->stats != NULL && !n->is_secret ? x->x->stats[n->id] : NULL;
}

static void put_actual(struct explain *x, const struct plan_node *n)
{
    const struct op_stats *s = explain_stats(x, n);

    if (!x->o->analyze || n->is_secret)
        return;
    if (s == NULL || s->loops == 0) {
        buf_append_cstr(x->out, " (never executed)");
        return;
    }
    double loops = (double)s->loops;

    buf_append_cstr(x->out, " (actual ");
    if (x->o->timing)
        buf_printf(x->out, "time=%.3f..%.3f ", (double)s->first_us / 1000 / loops,
                   (double)s->total_us / 1000 / loops);
    buf_printf(x->out, "rows=%.0f loops=%.0f)", (double)s->rows / loops, loops);
}

static void put_numbers(struct explain *x, const struct plan_node *n)
{
    if (x->o->costs)
        buf_printf(x->out, "  (cost=%.2f..%.2f rows=%.0f width=%d)", n->startup, n->total, n->rows,
                   n->width);
    put_actual(x, n);
    buf_put_u8(x->out, '\n');
}

static void put_removed(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = explain_stats(x, n);

    if (!x->o->analyze || s == NULL || s->filtered == 0 || n->filter == NULL || n->hides_rows)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Rows Removed by Filter: %llu\n", (unsigned long long)s->filtered);
}

unsigned long long explain_blocks(const struct op_stats *s, enum usage_kind kind)
{
    return (s->usage[kind] + 8191) / 8192;
}

/* " shared hit=1 dirtied=2", without the counts that are 0. */
static void put_blocks(struct explain *x, const char *place, const char *const names[2],
                       unsigned long long first, unsigned long long second)
{
    buf_printf(x->out, " %s", place);
    if (first > 0)
        buf_printf(x->out, " %s=%llu", names[0], first);
    if (second > 0)
        buf_printf(x->out, " %s=%llu", names[1], second);
}

static void put_usage(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = x->o->analyze && !x->has_secrets ? explain_stats(x, n) : NULL;

    if (s == NULL)
        return;
    bool shared = s->usage[USAGE_READ] + s->usage[USAGE_WRITTEN] > 0;
    bool temp = s->usage[USAGE_TEMP_READ] + s->usage[USAGE_TEMP_WRITTEN] > 0;

    if (x->o->buffers && (shared || temp)) {
        put_indent(x, indent);
        buf_append_cstr(x->out, "Buffers:");
        if (shared)
            put_blocks(x, "shared", (const char *const[]){"hit", "dirtied"},
                       explain_blocks(s, USAGE_READ), explain_blocks(s, USAGE_WRITTEN));
        buf_append_cstr(x->out, shared && temp ? "," : "");
        if (temp)
            put_blocks(x, "temp", (const char *const[]){"read", "written"},
                       explain_blocks(s, USAGE_TEMP_READ), explain_blocks(s, USAGE_TEMP_WRITTEN));
        buf_put_u8(x->out, '\n');
    }
    if (x->o->wal && s->usage[USAGE_WRITES] > 0) {
        put_indent(x, indent);
        buf_printf(x->out, "WAL: records=%llu bytes=%llu\n",
                   (unsigned long long)s->usage[USAGE_WRITES],
                   (unsigned long long)s->usage[USAGE_WRITTEN]);
    }
}

/* ---- nodes ---- */

size_t explain_set_keys(const struct plan_node *n, size_t set, struct expr **keys)
{
    size_t width = n->aggregate.group_count, count = 0;

    for (size_t i = 0; i < width; i++)
        if (n->aggregate.set_count == 0 || n->aggregate.sets[set * width + i])
            keys[count++] = n->aggregate.shown_groups[i];
    return count;
}

const struct expr *explain_sample(const struct plan_node *n)
{
    return n->query->tables[n->scan.table]->function;
}

static void put_group_keys(struct explain *x, const struct plan_node *n, int indent)
{
    struct expr **keys = ARENA_ARRAY(x->a, struct expr *, n->aggregate.group_count + 1);
    size_t        lines =
        n->aggregate.set_count > 0 ? n->aggregate.set_count : n->aggregate.group_count > 0;

    for (size_t set = 0; set < lines; set++) {
        size_t count = explain_set_keys(n, set, keys);

        put_indent(x, indent);
        buf_append_cstr(x->out, count == 0                   ? "Group Key: ()"
                                : n->aggregate.set_count > 0 ? "Hash Key: "
                                                             : "Group Key: ");
        for (size_t i = 0; i < count; i++) {
            buf_append_cstr(x->out, i > 0 ? ", " : "");
            explain_expr(x, n, keys[i]);
        }
        buf_put_u8(x->out, '\n');
    }
}

static void put_sampling(struct explain *x, const struct plan_node *n, int indent)
{
    const struct expr *call = explain_sample(n);

    if (call == NULL)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Sampling: %s", call->call.fn->name);
    for (size_t i = 0; i < call->call.arg_count; i++) {
        buf_append_cstr(x->out, i > 0 ? " REPEATABLE (" : " (");
        explain_expr(x, n, call->call.args[i]);
        buf_put_u8(x->out, ')');
    }
    buf_put_u8(x->out, '\n');
}

static unsigned long long kilobytes(uint64_t bytes)
{
    return (unsigned long long)(bytes + 1023) / 1024;
}

const char *explain_sort_method(const struct op_stats *s)
{
    return s->disk_bytes > 0 ? "external merge" : s->top ? "top-N heapsort" : "quicksort";
}

static void put_sort_method(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = explain_stats(x, n);

    if (!x->o->analyze || s == NULL || s->loops == 0)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Sort Method: %s  %s: %llukB\n", explain_sort_method(s),
               s->disk_bytes > 0 ? "Disk" : "Memory",
               kilobytes(s->disk_bytes > 0 ? s->disk_bytes : s->memory_bytes));
}

static void put_grouping_memory(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = explain_stats(x, n);

    if (!x->o->analyze || s == NULL || s->loops == 0 || n->aggregate.strategy != AGG_HASHED)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Batches: %llu  Memory Usage: %llukB", (unsigned long long)s->batches,
               kilobytes(s->memory_bytes));
    if (s->disk_bytes > 0)
        buf_printf(x->out, "  Disk Usage: %llukB", kilobytes(s->disk_bytes));
    buf_put_u8(x->out, '\n');
}

static void put_window_storage(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = explain_stats(x, n);

    if (!x->o->analyze || s == NULL || s->disk_bytes == 0)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Memory Usage: %llukB  Disk Usage: %llukB\n", kilobytes(s->memory_bytes),
               kilobytes(s->disk_bytes));
}

static void put_shards(struct explain *x, const struct plan_node *n, int indent)
{
    if (explain_shards(n) == NULL)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Shards: %u  Read: %s\n", n->scan.index->desc->shard_count,
               explain_shards(n));
}

static void put_regions(struct explain *x, const struct plan_node *n, int indent)
{
    if (explain_regions(n) == NULL)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Regions Read: %s\n", explain_regions(n));
}

static void put_searches(struct explain *x, const struct plan_node *n, int indent)
{
    const struct op_stats *s = explain_vector_stats(x, n);

    if (s == NULL)
        return;
    put_indent(x, indent);
    buf_printf(x->out, "Index Searches: %llu  Entries Read: %llu  Table Scans: %llu\n",
               (unsigned long long)s->vector_searches, (unsigned long long)s->vector_entries,
               (unsigned long long)s->vector_table_scans);
}

static void put_details(struct explain *x, const struct plan_node *n, int indent)
{
    switch (n->kind) {
    case PLAN_SCAN:
        put_sampling(x, n, indent);
        put_property(x, n, indent, "Index Cond", n->scan.condition);
        put_property(x, n, indent, "Order By", n->scan.distance);
        put_searches(x, n, indent);
        put_regions(x, n, indent);
        put_shards(x, n, indent);
        break;
    case PLAN_HASH_JOIN:
    case PLAN_MERGE_JOIN:
        put_property(x, n, indent, n->kind == PLAN_HASH_JOIN ? "Hash Cond" : "Merge Cond",
                     n->join.key_condition);
        put_property(x, n, indent, "Join Filter", n->shown_condition);
        break;
    case PLAN_NESTED_LOOP:
        put_property(x, n, indent, "Join Filter", n->shown_condition);
        break;
    case PLAN_AGGREGATE:
        put_group_keys(x, n, indent);
        put_grouping_memory(x, n, indent);
        break;
    case PLAN_SORT:
        put_keys(x, n, indent, "Sort Key", n->sort.keys, n->sort.key_count);
        if (n->sort.presorted > 0)
            put_keys(x, n, indent, "Presorted Key", n->sort.keys, n->sort.presorted);
        put_sort_method(x, n, indent);
        break;
    case PLAN_APPEND:
        if (n->append.key_count > 0)
            put_keys(x, n, indent, "Sort Key", n->append.keys, n->append.key_count);
        break;
    case PLAN_WINDOW:
        put_property(x, n, indent, "Run Condition", n->shown_condition);
        put_window_storage(x, n, indent);
        break;
    case PLAN_RESULT:
        put_property(x, n, indent, "One-Time Filter", n->shown_condition);
        break;
    default:
        break;
    }
    put_property(x, n, indent, "Filter", n->shown_filter);
    put_removed(x, n, indent);
    explain_joins(x, n, indent);
    explain_distributed(x, n, indent);
    explain_workers(x, n, indent);
    put_usage(x, n, indent);
}

static void put_node(struct explain *x, const struct plan_node *n, int indent);

static void put_child(struct explain *x, const struct plan_node *n, int indent)
{
    put_indent(x, indent);
    buf_append_cstr(x->out, "->  ");
    put_node(x, n, indent + 4);
}

/* The build side of a hash join is shown below a separate Hash node. */
static void put_hash(struct explain *x, const struct plan_node *join, int indent)
{
    const struct plan_node *n = join->join.builds_left ? join->left : join->right;
    const struct op_stats  *s = explain_stats(x, join);

    put_indent(x, indent);
    buf_append_cstr(x->out, "->  Hash");
    if (x->o->costs)
        buf_printf(x->out, "  (cost=%.2f..%.2f rows=%.0f width=%d)", n->total, n->total, n->rows,
                   n->width);
    put_actual(x, n);
    buf_put_u8(x->out, '\n');
    if (x->o->analyze && s != NULL && s->loops > 0 && !s->in_tasks && s->tasks == NULL) {
        put_indent(x, indent + 6);
        buf_printf(x->out, "Buckets: %llu  Batches: %llu  Memory Usage: %llukB\n",
                   (unsigned long long)s->buckets, (unsigned long long)s->batches,
                   kilobytes(s->memory_bytes));
    }
    put_child(x, n, indent + 6);
}

static void put_members(struct explain *x, const struct plan_node *n, int indent)
{
    struct shown_members shown = explain_members(x, n);

    if (n->order_count > 0)
        put_keys(x, n, indent, "Sort Key", n->inherit.keys, n->order_count);
    if (shown.removed > 0) {
        put_indent(x, indent);
        buf_printf(x->out, "Subplans Removed: %zu\n", shown.removed);
    }
    x->parent_query = n->query;
    for (const struct member *m = shown.first; m != NULL; m = m->next)
        put_child(x, m->node, indent);
    x->parent_query = NULL;
}

static void put_node(struct explain *x, const struct plan_node *n, int indent)
{
    put_name(x, n);
    put_numbers(x, n);
    put_details(x, n, indent + 2);
    if (n == x->plan->root) {
        for (size_t i = 0; i < x->plan->subplan_count; i++) {
            if (!subplan_is_used(x->plan->subplans[i]))
                continue;
            put_indent(x, indent + 2);
            buf_printf(x->out, "%s\n", x->plan->subplans[i]->name);
            put_child(x, x->plan->subplans[i]->node, indent + 4);
            if (explain_grouped_plan(x, x->plan->subplans[i]) != NULL)
                put_child(x, x->plan->subplans[i]->grouped, indent + 4);
        }
    }
    if (n->kind == PLAN_INHERIT_SCAN)
        put_members(x, n, indent + 2);
    if (n->left != NULL)
        put_child(x, explain_outer(n), indent + 2);
    if (n->right != NULL && n->kind == PLAN_HASH_JOIN)
        put_hash(x, n, indent + 2);
    else if (n->right != NULL)
        put_child(x, n->right, indent + 2);
    if (explain_hashed_side(x, n) != NULL)
        put_hash(x, n->join.hashed, indent + 2);
    for (size_t i = 0; i < n->child_count; i++)
        put_child(x, n->children[i], indent + 2);
}

/* Print the statement and its rule actions, in execution order. The actions have no statistics. */
static void put_statements(struct explain *x)
{
    const struct query    *q = x->plan->query;
    struct explain_options unmeasured = *x->o;

    unmeasured.analyze = false;
    for (size_t i = 0; i <= q->rule_action_count; i++) {
        struct explain one = *x;

        if (i != q->rule_actions_before) {
            one.plan = x->plan->rule_actions[i - (i > q->rule_actions_before)];
            one.x = NULL;
            one.o = &unmeasured;
        }
        buf_append_cstr(x->out, i > 0 ? "\n" : "");
        put_node(&one, one.plan->root, 0);
    }
}

static void put_settings(struct explain *x)
{
    for (size_t i = 0; i < x->o->changed_count; i++)
        buf_printf(x->out, "%s%s = '%s'", i > 0 ? ", " : "Settings: ", x->o->changed[i].name,
                   x->o->changed[i].value);
    buf_append_cstr(x->out, x->o->changed_count > 0 ? "\n" : "");
}

/* Counts of blocks and messages would reveal rows that a policy hides. */
static void put_effort(struct explain *x)
{
    const struct op_stats *s = x->has_secrets ? NULL : explain_stats(x, x->plan->root);

    if (s != NULL)
        buf_printf(x->out, "Blocks: read=%llu written=%llu\nMessages: %llu\n",
                   explain_blocks(s, USAGE_READ), explain_blocks(s, USAGE_WRITTEN),
                   (unsigned long long)x->o->messages);
    buf_printf(x->out, "Lock Waits: %llu", (unsigned long long)x->o->lock_waits);
    if (x->o->lock_waits > 0 && x->o->timing)
        buf_printf(x->out, " (%.3f ms)", (double)x->o->lock_wait_us / 1000);
    buf_printf(x->out, "\nReplays: %llu\n", (unsigned long long)x->o->replays);
}

static bool has_secrets(const struct plan_node *n)
{
    if (n == NULL)
        return false;
    for (size_t i = 0; i < n->child_count; i++)
        if (has_secrets(n->children[i]))
            return true;
    return n->is_secret || n->hides_rows || has_secrets(n->left) || has_secrets(n->right);
}

status plan_explain(struct sql_context *c, const struct plan *p, const struct execution *execution,
                    const struct explain_options *options, struct buf *out)
{
    status         st = STATUS_OK;
    struct explain x = {
        .c = c, .plan = p, .x = execution, .o = options, .out = out, .failure = &st};

    TRY_RETURN(query_refusal(p->query));
    x.a = arena_new(heap_current(), NULL);
    x.has_secrets = has_secrets(p->root);
    for (size_t i = 0; i < p->subplan_count; i++)
        x.has_secrets |= has_secrets(p->subplans[i]->node);
    if (options->format != EXPLAIN_TEXT) {
        explain_fields(&x);
    } else {
        put_statements(&x);
        put_settings(&x);
        if (options->result_cache != NULL)
            buf_printf(out, "Result Cache: %s\n", options->result_cache);
        if (options->summary)
            buf_printf(out, "Planning Time: %.3f ms\n", (double)options->planning_us / 1000);
        if (options->summary && options->analyze && options->has_regions)
            buf_printf(out, "Round Trips Between Regions: %llu\n",
                       (unsigned long long)options->cross_region_waits);
        if (options->summary && options->analyze) {
            put_effort(&x);
            buf_printf(out, "Execution Time: %.3f ms\n", (double)options->execution_us / 1000);
        }
    }
    arena_free(x.a);
    return st;
}
