/* MERGE: a join of the source with the target, and the actions that the executor tries on each of
 * its rows. */
#include "sql/bind/bind_internal.h"
#include "sql/bind/rewrite/trigger.h"

struct merge {
    struct scope      *s;
    size_t             capacity; /* of the query's assignments */
    bool               has[MERGE_ONLY_TARGET + 1];
    uint32_t           privileges;
    struct scope_item *items; /* as the join condition sees them */
};

static enum merge_match match_of(const PgQuery__MergeWhenClause *n)
{
    switch (n->match_kind) {
    case PG_QUERY__MERGE_MATCH_KIND__MERGE_WHEN_MATCHED:
        return MERGE_MATCHED;
    case PG_QUERY__MERGE_MATCH_KIND__MERGE_WHEN_NOT_MATCHED_BY_SOURCE:
        return MERGE_ONLY_TARGET;
    default:
        return MERGE_ONLY_SOURCE;
    }
}

/* QUERY_SELECT: DO NOTHING. */
static enum query_kind kind_of_action(const PgQuery__MergeWhenClause *n)
{
    return n->command_type == PG_QUERY__CMD_TYPE__CMD_INSERT   ? QUERY_INSERT
           : n->command_type == PG_QUERY__CMD_TYPE__CMD_UPDATE ? QUERY_UPDATE
           : n->command_type == PG_QUERY__CMD_TYPE__CMD_DELETE ? QUERY_DELETE
                                                               : QUERY_SELECT;
}

static status survey_clauses(struct merge *m, const PgQuery__MergeStmt *n)
{
    /* DO NOTHING needs SELECT, because a statement must need some privilege on each table. */
    static const uint32_t privileges[] = {[QUERY_SELECT] = ACL_SELECT,
                                          [QUERY_INSERT] = ACL_INSERT,
                                          [QUERY_UPDATE] = ACL_UPDATE,
                                          [QUERY_DELETE] = ACL_DELETE};
    bool                  is_closed[ARRAY_LEN(m->has)] = {false};

    if (n->with_clause != NULL && n->with_clause->recursive)
        return status_new(ST_SYNTAX_ERROR, "WITH RECURSIVE is not supported for MERGE statement");
    for (size_t i = 0; i < n->n_merge_when_clauses; i++) {
        const PgQuery__MergeWhenClause *when = n->merge_when_clauses[i]->merge_when_clause;

        if (is_closed[match_of(when)])
            return status_new(ST_SYNTAX_ERROR,
                              "unreachable WHEN clause specified after unconditional WHEN clause");
        is_closed[match_of(when)] = when->condition == NULL;
        m->has[match_of(when)] |= kind_of_action(when) != QUERY_SELECT;
        m->privileges |= privileges[kind_of_action(when)];
        if (kind_of_action(when) != QUERY_SELECT)
            m->s->merge_events |= trigger_event_of(kind_of_action(when));
    }
    return STATUS_OK;
}

static int add_assignment(struct merge *m, struct assignment set)
{
    struct query *q = m->s->q;

    ARENA_GROW(q->arena, q->assignments, q->assignment_count, m->capacity);
    q->assignments[q->assignment_count] = set;
    return (int)q->assignment_count++;
}

static status add_condition(struct merge *m, const PgQuery__Node *n, enum clause clause,
                            int *position)
{
    struct expr *e;

    TRY_RETURN(bind_where(m->s, n, clause, &e));
    *position = e != NULL ? add_assignment(m, (struct assignment){.value = e}) : -1;
    return STATUS_OK;
}

/* The first item is the target, and the others belong to the source. */
static void show_items(struct merge *m, enum merge_match match)
{
    for (size_t i = 0; i < m->s->item_count; i++) {
        bool is_shown = match != (i == 0 ? MERGE_ONLY_SOURCE : MERGE_ONLY_TARGET);

        m->s->items[i].name_visible = is_shown && m->items[i].name_visible;
        m->s->items[i].columns_visible = is_shown && m->items[i].columns_visible;
    }
}

static status bind_action(struct merge *m, const PgQuery__MergeWhenClause *n,
                          struct merge_action *out)
{
    struct scope      *s = m->s;
    struct assignment *sets = NULL;

    out->match = match_of(n);
    out->kind = kind_of_action(n);
    show_items(m, out->match);
    TRY_RETURN(add_condition(m, n->condition, CLAUSE_MERGE_WHEN, &out->condition));
    if (out->kind == QUERY_INSERT)
        TRY_RETURN(bind_merge_insert(s, n, &sets, &out->count));
    else if (out->kind == QUERY_UPDATE)
        TRY_RETURN(bind_set_list(s, n->target_list, n->n_target_list, &sets, &out->count));
    out->first = s->q->assignment_count;
    for (size_t i = 0; sets != NULL && i < out->count; i++)
        (void)add_assignment(m, sets[i]);
    return STATUS_OK;
}

/* The condition is bound twice, because no subquery may have two parents, and the executor rechecks
 * it for a row that has changed. */
static status join_source(struct merge *m, const PgQuery__MergeStmt *n)
{
    struct scope     *s = m->s;
    struct from_node *join = ARENA_NEW(s->b->a, struct from_node);
    int               first;

    s->items[0].lateral_only = true;
    s->items[0].lateral_ok = false;
    TRY_RETURN(bind_from(s, &n->source_relation, 1));
    *join = (struct from_node){.kind = FROM_JOIN, .left = s->q->from};
    join->join = m->has[MERGE_ONLY_TARGET] ? (m->has[MERGE_ONLY_SOURCE] ? JOIN_FULL : JOIN_RIGHT)
                                           : (m->has[MERGE_ONLY_SOURCE] ? JOIN_LEFT : JOIN_INNER);
    join->right = ARENA_NEW(s->b->a, struct from_node);
    *join->right = (struct from_node){.kind = FROM_TABLE, .table = s->q->target_table};
    s->q->from = join;
    TRY_RETURN(bind_where(s, n->join_condition, CLAUSE_JOIN_ON, &join->on));
    TRY_RETURN(add_condition(m, n->join_condition, CLAUSE_JOIN_ON, &first));
    (void)add_assignment(m, (struct assignment){.value = m->has[MERGE_ONLY_TARGET]
                                                             ? from_presence(s->b->a, join->left)
                                                             : expr_const(s->b->a, OID_BOOL,
                                                                          (datum){.b = true}, -1)});
    m->items = ARENA_ARRAY(s->b->a, struct scope_item, s->item_count);
    memcpy(m->items, s->items, s->item_count * sizeof *s->items);
    return STATUS_OK;
}

/* RETURNING * lists the source before the target. */
static status bind_merge_returning(struct merge *m, const PgQuery__MergeStmt *n)
{
    struct scope *s = m->s;

    for (size_t i = 0; i < s->item_count; i++)
        s->items[i] = m->items[(i + 1) % s->item_count];
    return bind_returning(s, n->returning_list, n->n_returning_list);
}

static status return_action(struct fn_call *call, UNUSED const datum *args,
                            UNUSED const bool *nulls, datum *out, UNUSED bool *null)
{
    out->s = slice_cstr(call->context->merge_action);
    return STATUS_OK;
}

static const struct function merge_action_function = {.name = "merge_action",
                                                      .kind = FUNCTION_SCALAR,
                                                      .volatility = VOLATILITY_VOLATILE,
                                                      .result_type = OID_TEXT,
                                                      .effects = EFFECT_SESSION,
                                                      .scalar = return_action};

/* Its argument ties it to the row, so that a subquery with it runs again for each. */
status bind_merge_action(struct scope *s, int location, struct expr **out)
{
    struct arena       *a = s->b->a;
    const struct scope *at = s;
    int                 levels = 0;

    for (; at != NULL && (at->q->kind != QUERY_MERGE || at->clause != CLAUSE_RETURNING); levels++)
        at = at->parent;
    if (at == NULL)
        return binder_at(s->b, location,
                         status_new(ST_SYNTAX_ERROR, "MERGE_ACTION() can only be used in the "
                                                     "RETURNING list of a MERGE command"));
    *out = expr_new(a, EXPR_CALL, OID_TEXT, -1, location);
    (*out)->call.fn = &merge_action_function;
    (*out)->call.keyword = "MERGE_ACTION()";
    (*out)->call.args = ARENA_NEW(a, struct expr *);
    (*out)->call.args[(*out)->call.arg_count++] =
        expr_shift_levels(a, from_presence(a, at->q->from->left), levels);
    return STATUS_OK;
}

NOINLINE status bind_merge(struct scope *s, const PgQuery__MergeStmt *n)
{
    struct merge  m = {.s = s};
    struct query *q = s->q;

    TRY_RETURN(survey_clauses(&m, n));
    TRY_RETURN(bind_with(s, n->with_clause));
    TRY_RETURN(bind_target_relation(s, n->relation));
    for (int i = q->target_table; i <= s->named_table; i++)
        q->tables[i]->privileges = m.privileges;
    TRY_RETURN(scope_add_item(s, s->named_table));
    TRY_RETURN(join_source(&m, n));
    q->actions = ARENA_ARRAY(s->b->a, struct merge_action, n->n_merge_when_clauses);
    for (size_t i = 0; i < n->n_merge_when_clauses; i++)
        TRY_RETURN(bind_action(&m, n->merge_when_clauses[i]->merge_when_clause,
                               &q->actions[q->action_count++]));
    TRY_RETURN(bind_merge_returning(&m, n));
    return view_chain_leave(s);
}
