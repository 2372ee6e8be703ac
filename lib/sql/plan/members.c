/* Members are planned by a separate planner with a single relation. Its query is the statement's,
 * with the member in place of the parent. So expressions differ only in their column numbers. */
#include "sql/plan/members.h"

#include <string.h>

#include "base/hmap.h"
#include "retention/history.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/late_lock.h"
#include "sql/catalog/partition_change.h"
#include "sql/plan/inherit.h"
#include "sql/plan/ordering.h"
#include "sql/plan/prune.h"
#include "sql/table/partition_key.h"
#include "sql/write/published.h"

/* A table of the inheritance tree that a run has reached. */
struct relative {
    struct member        member;
    const int16_t       *columns;
    struct pruner       *pruner; /* NULL: it is not partitioned */
    struct prune_checks *checks; /* of inheritance; NULL: none help */
    uint64_t             chosen_in;
};

struct members {
    const struct plan_node *node;
    struct member_planner  *planner;
    size_t                 *node_count;
    struct prune_input      input;
    struct path_keys        order;
    struct pruner          *pruner;    /* of the named table */
    struct relative        *first;     /* most runs reach no other, and need no map */
    struct umap             relatives; /* the others, by OID */
    struct member          *given, **given_tail;
    uint32_t               *descendants; /* of inheritance: the named table and all below it */
    size_t                  heir_count;
    size_t                  reached; /* children of the named table */

    /* One run. */
    uint64_t        run;
    struct arena   *a;
    const uint32_t *chosen;
    size_t          chosen_count, at;
    bool            is_merged, is_backward;
    struct member **group;
    size_t          group_count, group_capacity;
};

/* ---- planning one member ---- */

struct member_planner {
    struct planner      p;
    struct plan         plan;
    struct plan_values  values;
    const struct query *query; /* the statement's */
    int                 table;
    struct level        level;
};

struct member_planner *member_planner_new(struct sql_context *c, struct arena *a,
                                          const struct plan *plan, const struct plan_node *n)
{
    struct member_planner *m = arena_alloc(a, sizeof *m);
    const size_t           unused = offsetof(struct member_planner, level.rels[1]);
    const size_t           rest = offsetof(struct member_planner, level.pulled_depth);

    memset(m, 0, unused); /* skip the unused relations, most of its size */
    memset((char *)m + rest, 0, sizeof *m - rest);
    m->plan = (struct plan){.subplan_count = plan->subplan_count, .subplans = plan->subplans};
    m->p = (struct planner){.c = c, .a = a, .plan = &m->plan, .level = &m->level};
    /* If the node's own filter hides rows, the members' counts include those. */
    m->p.secret_depth = n->is_secret || (n->hides_rows && n->filter != NULL);
    m->query = n->query;
    m->table = n->inherit.table;
    m->level.p = &m->p;
    m->level.q = memcpy(ARENA_NEW(a, struct query), n->query, sizeof *n->query);
    m->level.rel_count = 1;
    m->level.rel_of_table = ARENA_ARRAY(a, int, n->query->table_count + 1);
    for (size_t i = 0; i <= n->query->table_count; i++)
        m->level.rel_of_table[i] = (int)i == m->table ? 0 : -1;
    m->level.rels[0].table = m->table;
    m->level.rels[0].ref = n->query->tables[m->table];
    return m;
}

struct level *member_planner_level(struct member_planner *m)
{
    return &m->level;
}

static struct query *query_of_member(const struct member_planner *m, const struct table_desc *t)
{
    struct arena     *a = m->p.a;
    struct query     *q = memcpy(arena_alloc(a, sizeof *q), m->query, sizeof *q);
    struct table_ref *ref = memcpy(arena_alloc(a, sizeof *ref), q->tables[m->table], sizeof *ref);

    q->tables = memcpy(ARENA_ARRAY(a, struct table_ref *, q->table_count), q->tables,
                       q->table_count * sizeof *q->tables);
    q->tables[m->table] = ref;
    ref->table = t;
    ref->has_members = false;
    ref->alias = ref->alias_written ? ref->alias : t->name;
    ref->names_written = 0;
    ref->column_count = ref->columns_then = t->column_count;
    ref->column_names = ARENA_ARRAY(a, const char *, t->column_count + 1);
    ref->column_types = ARENA_ARRAY(a, uint32_t, t->column_count + 1);
    ref->column_typmods = ARENA_ARRAY(a, int32_t, t->column_count + 1);
    ref->column_collations = ARENA_ARRAY(a, uint32_t, t->column_count + 1);
    for (size_t i = 0; i < t->column_count; i++) {
        ref->column_names[i] = t->columns[i].dropped ? NULL : t->columns[i].name;
        ref->column_types[i] = t->columns[i].type;
        ref->column_typmods[i] = t->columns[i].typmod;
        ref->column_collations[i] = t->columns[i].collation;
    }
    return q;
}

struct translation {
    struct arena  *a;
    struct rel    *r;
    const int16_t *columns;
};

static bool translate_visit(struct expr **place, void *ctx)
{
    const struct translation *w = ctx;
    struct expr              *e = *place;

    if (e->kind != EXPR_COLUMN)
        return plan_walk_children(e, translate_visit, ctx);
    if (e->column.column > 0) {
        e->column.column = w->columns[e->column.column - 1];
        w->r->needed[e->column.column - 1] = true;
    }
    return true;
}

static struct expr *translate(struct translation *w, const struct expr *e)
{
    struct expr *copy = plan_copy_expr(w->a, e);

    translate_visit(&copy, w);
    return copy;
}

status member_paths(struct member_planner *m, const struct table_desc *t, const int16_t *columns,
                    const struct member_request *request, struct exprs *outputs,
                    struct path_set *out)
{
    struct level      *lv = &m->level;
    struct rel        *r = &lv->rels[0];
    struct translation w = {m->p.a, r, columns};

    lv->q = query_of_member(m, t);
    *r = (struct rel){.table = m->table, .ref = lv->q->tables[m->table]};
    m->plan.table_count = m->plan.estimate_count = 0;
    TRY_RETURN(rel_setup(lv, r));
    r->needed = ARENA_ARRAY(w.a, bool, t->column_count);
    for (size_t i = 0; i < request->conditions.count; i++) {
        exprs_add(w.a, &r->quals, translate(&w, request->conditions.items[i]));
        if (request->conditions.items[i]->guard != 0)
            exprs_add(w.a, &r->guards, r->quals.items[i]);
    }
    memset(r->needed, 0, t->column_count * sizeof *r->needed); /* `quals` do not count */
    for (size_t i = 0; i < request->columns.count; i++)
        exprs_add(w.a, outputs, translate(&w, request->columns.items[i]));
    lv->extremes = (struct exprs){0};
    for (size_t i = 0; i < request->extremes.count; i++)
        exprs_add(w.a, &lv->extremes, translate(&w, request->extremes.items[i]));
    lv->wanted.count = request->order.count;
    lv->wanted.keys = ARENA_ARRAY(w.a, struct path_key, request->order.count);
    for (size_t i = 0; i < request->order.count; i++) {
        lv->wanted.keys[i] = request->order.keys[i];
        lv->wanted.keys[i].expr = translate(&w, request->order.keys[i].expr);
        exprs_add(w.a, outputs, lv->wanted.keys[i].expr);
    }
    lv->wanted_rows = request->wanted_rows;
    lv->nearest = request->may_approximate ? lv->wanted.keys[0].expr : NULL;
    lv->sorts_top = true; /* a partial order is useful */
    return rel_paths(lv, r, out);
}

static struct plan_node *best_path(struct level *lv, const struct path_set *paths)
{
    struct plan_node *best = path_cheapest(paths);

    if (lv->wanted.count > 0 && !order_satisfied(lv, &lv->wanted, best))
        best = sort_node(lv, best, &(struct path_keys){lv->wanted.count, lv->wanted.keys});
    for (size_t i = 0; lv->wanted.count > 0 && i < paths->count; i++)
        if (order_satisfied(lv, &lv->wanted, paths->paths[i]) &&
            cost_of_first(paths->paths[i], lv->wanted_rows) < cost_of_first(best, lv->wanted_rows))
            best = paths->paths[i];
    return best;
}

static status plan_member(struct members *m, struct relative *r)
{
    const struct plan_inherit *f = &m->node->inherit;
    struct member_planner     *planner = m->planner;
    struct sql_context        *c = planner->p.c;
    struct member_request      request = {.conditions = m->input.conditions,
                                          .columns = {.items = f->columns, .count = f->column_count},
                                          .extremes = {.items = f->extremes, .count = f->extreme_count},
                                          .order = m->order,
                                          .wanted_rows = f->wanted_rows,
                                          .may_approximate = f->is_approximate};
    struct path_set            paths = {0};
    struct exprs               outputs = {0};
    struct plan_node          *n;

    if (UNLIKELY(catalog_view_is_historical(c->catalog)))
        TRY_RETURN(status_context(history_protect(c->txn, r->member.desc->storage_id),
                                  "table \"%s\"", r->member.desc->name));
    if (planner->query->kind != QUERY_SELECT && f->table == planner->query->target_table)
        TRY_RETURN(write_check_published(c->catalog, planner->query, r->member.desc));
    r->member.first_id = planner->plan.node_count = *m->node_count;
    TRY_RETURN(member_paths(planner, r->member.desc, r->columns, &request, &outputs, &paths));
    n = best_path(&planner->level, &paths);
    if (n->kind == PLAN_SCAN) {
        n->scan.locked_above = f->locked_above && m->node->filter == NULL;
        n->scan.is_for_update = f->is_for_update;
    }
    TRY_RETURN(resolve_plan(&planner->p, n, outputs.items, outputs.count));
    r->member.end_id = *m->node_count = planner->plan.node_count;
    r->member.node = n;
    *m->given_tail = &r->member;
    m->given_tail = &r->member.next;
    return arena_check(planner->p.a);
}

/* ---- choosing members ---- */

static enum table_lock_mode lock_mode_of(const struct members *m)
{
    return m->node->query->tables[m->node->inherit.table]->used_for_write ? TABLE_LOCK_WRITE
                                                                          : TABLE_LOCK_READ;
}

/* NULL: no run has reached it. */
static struct relative *known_relative(const struct members *m, uint32_t oid)
{
    return m->first != NULL && m->first->member.desc->oid == oid ? m->first
                                                                 : umap_get(&m->relatives, oid);
}

static status relative_of(struct members *m, uint32_t oid, struct relative **out)
{
    const struct planner    *p = &m->planner->p;
    struct relative         *r = known_relative(m, oid);
    const struct table_desc *t = m->input.named;

    if (r == NULL) {
        r = ARENA_NEW(p->a, struct relative);
        if (oid != t->oid)
            TRY_RETURN(late_lock(p->c->catalog, oid, lock_mode_of(m),
                                 late_lock_snapshot(p->c->catalog), &t));
        r->member.desc = t;
        TRY_RETURN(member_columns(p->a, m->input.named, t, &r->columns));
        if (table_is_partitioned(t))
            TRY_RETURN(pruner_new(&m->input, t, &r->pruner));
        else if (!t->hierarchy.is_partition)
            TRY_RETURN(prune_checks_new(m->pruner, t, r->columns, &r->checks));
        if (m->first == NULL)
            m->first = r;
        else
            umap_put(&m->relatives, oid, r);
    }
    *out = r;
    return STATUS_OK;
}

static status list_descendants(struct members *m)
{
    const struct planner *p = &m->planner->p;
    hlc_ts                snapshot = late_lock_snapshot(p->c->catalog);
    struct table_list     all;

    TRY_RETURN(hierarchy_lock_all(p->c->catalog, p->a, m->input.named, lock_mode_of(m), &all));
    for (size_t i = 1; snapshot != 0 && i < all.count; i++)
        TRY_RETURN(
            late_lock(p->c->catalog, all.items[i]->oid, lock_mode_of(m), snapshot, &all.items[i]));
    m->descendants = ARENA_ARRAY(p->a, uint32_t, all.count);
    for (; m->heir_count < all.count; m->heir_count++)
        m->descendants[m->heir_count] = all.items[m->heir_count]->oid;
    return STATUS_OK;
}

status members_open(struct eval_context *ec, const struct plan *plan, const struct plan_node *n,
                    size_t *node_count, struct members **out)
{
    struct members        *m = ARENA_NEW(ec->arena, struct members);
    struct member_planner *planner = member_planner_new(ec->c, ec->arena, plan, n);

    umap_init(&m->relatives, arena_heap(ec->arena));
    *out = m;
    planner->values = (struct plan_values){ec->params, ec->param_nulls, ec->param_count};
    planner->p.values = ec->param_count > 0 && !ec->params_vary ? &planner->values : NULL;
    m->node = n;
    m->planner = planner;
    m->node_count = node_count;
    m->given_tail = &m->given;
    m->order = (struct path_keys){n->order_count, n->order};
    m->input = (struct prune_input){
        .lv = &planner->level,
        .ec = ec,
        .named = n->query->tables[n->inherit.table]->table,
        .table = n->inherit.table,
        .conditions = {.items = n->inherit.conditions, .count = n->inherit.condition_count}};
    return pruner_new(&m->input, m->input.named, &m->pruner);
}

void members_close(struct members *m)
{
    if (m != NULL)
        umap_deinit(&m->relatives);
}

static status choose_partitions(const struct members *m, struct pruner *pruner,
                                const struct table_desc *parent, const uint32_t **oids,
                                size_t *count)
{
    const struct eval_context *ec = m->input.ec;

    TRY_RETURN(pruner_choose(pruner, m->a, oids, count));
    if (ec->execution == NULL || pruner_chose_by_key(pruner))
        return STATUS_OK;
    return partitions_watch(ec->c->catalog, ec->execution, parent);
}

status members_choose(struct members *m, struct arena *a)
{
    const struct table_desc *named = m->input.named;
    bool                     is_sequence = pruner_gives_order(m->pruner, &m->order);

    m->run++;
    m->a = a;
    m->at = m->group_capacity = 0;
    m->group = NULL;
    if (table_is_partitioned(named)) {
        TRY_RETURN(choose_partitions(m, m->pruner, named, &m->chosen, &m->chosen_count));
    } else {
        if (m->descendants == NULL)
            TRY_RETURN(list_descendants(m));
        m->chosen = m->descendants;
        m->chosen_count = m->heir_count;
    }
    if (m->chosen_count > 0 &&
        m->chosen[m->chosen_count - 1] == named->hierarchy.partitioning.default_oid)
        is_sequence = false;
    m->is_merged = m->order.count > 0 && !is_sequence;
    m->is_backward = is_sequence && m->order.keys[0].descending;
    return STATUS_OK;
}

static status lock_chosen(struct members *m, const uint32_t *oids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct relative *r = NULL;
        const uint32_t  *below = NULL;
        size_t           below_count = 0;

        TRY_RETURN(relative_of(m, oids[i], &r));
        if (r->pruner != NULL)
            TRY_RETURN(choose_partitions(m, r->pruner, r->member.desc, &below, &below_count));
        TRY_RETURN(lock_chosen(m, below, below_count));
        TRY_RETURN(sql_maybe_yield(m->planner->p.c));
    }
    return STATUS_OK;
}

/* A single child is one group, and members_next() locks a whole group before any member is read. */
status members_lock(struct members *m)
{
    return m->given == NULL && m->chosen_count > 1 ? lock_chosen(m, m->chosen, m->chosen_count)
                                                   : STATUS_OK;
}

status members_lock_possible(struct eval_context *ec, const struct plan *plan,
                             const struct plan_node *n)
{
    struct plan_node ahead = *n;
    struct exprs     known = {0};
    struct members  *m;
    size_t           node_count = plan->node_count;
    status           st;

    for (size_t i = 0; i < n->inherit.condition_count; i++)
        if (!expr_has_kind(n->inherit.conditions[i], EXPR_OUTER) &&
            !expr_has_kind(n->inherit.conditions[i], EXPR_SUBQUERY))
            exprs_add(ec->arena, &known, n->inherit.conditions[i]);
    ahead.inherit.conditions = known.items;
    ahead.inherit.condition_count = known.count;
    st = members_open(ec, plan, &ahead, &node_count, &m);
    if (st_ok(st))
        st = members_choose(m, ec->arena);
    if (st_ok(st))
        st = lock_chosen(m, m->chosen, m->chosen_count);
    members_close(m);
    return st;
}

bool members_have(const struct members *m, uint32_t oid)
{
    return m != NULL && known_relative(m, oid) != NULL;
}

/* Add the table to the group, or the chosen ones of its partitions. */
static status add_to_group(struct members *m, uint32_t oid, bool is_top)
{
    struct relative *r = NULL;
    const uint32_t  *below = NULL;
    size_t           count = 0;
    bool             is_excluded = false;

    TRY_RETURN(relative_of(m, oid, &r));
    if (r->checks != NULL)
        TRY_RETURN(pruner_excludes(m->pruner, r->checks, m->a, &is_excluded));
    if (is_excluded || r->chosen_in == m->run)
        return STATUS_OK;
    m->reached += is_top && r->chosen_in == 0;
    r->chosen_in = m->run;
    if (r->pruner == NULL) {
        if (r->member.node == NULL)
            TRY_RETURN(plan_member(m, r));
        ARENA_GROW(m->a, m->group, m->group_count, m->group_capacity);
        m->group[m->group_count++] = &r->member;
        return STATUS_OK;
    }
    TRY_RETURN(choose_partitions(m, r->pruner, r->member.desc, &below, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(add_to_group(m, below[i], false));
    return STATUS_OK;
}

status members_next(struct members *m, struct member ***out, size_t *count)
{
    m->group_count = 0;
    for (; m->at < m->chosen_count && (m->is_merged || m->group_count == 0); m->at++) {
        TRY_RETURN(
            add_to_group(m, m->chosen[m->is_backward ? m->chosen_count - 1 - m->at : m->at], true));
        TRY_RETURN(sql_maybe_yield(m->planner->p.c));
    }
    *out = m->group;
    *count = m->group_count;
    return *count > 0 ? STATUS_OK : STATUS_NO_DATA;
}

const struct member *members_given(const struct members *m)
{
    return m->given;
}

size_t members_removed(const struct members *m)
{
    return (m->descendants != NULL ? m->heir_count : m->input.named->hierarchy.child_count) -
           m->reached;
}
