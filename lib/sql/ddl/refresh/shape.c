/* Which queries can be maintained: the result must be a function of the rows of plain tables. */
#include "sql/bind/rewrite/authorize.h"
#include "sql/bind/walk.h"
#include "sql/ddl/refresh/internal.h"
#include "sql/facts.h"
#include "sql/search/objects.h"
#include "sql/types/user.h"

bool query_groups(const struct query *q)
{
    return q->has_aggregates || q->has_group || q->having != NULL || q->distinct;
}

/* The first unsupported clause; NULL: none. */
static const char *find_clause(const struct query *q)
{
    return q->set_op != NULL                       ? "UNION, INTERSECT or EXCEPT"
           : q->cte_count > 0                      ? "WITH"
           : q->from == NULL                       ? "no table"
           : q->has_subqueries                     ? "a subquery"
           : q->has_windows                        ? "a window function"
           : q->limit != NULL || q->offset != NULL ? "LIMIT or OFFSET"
           : q->distinct_on_count > 0              ? "DISTINCT ON"
           : q->grouping != NULL                   ? "grouping sets"
           : q->lock_count > 0                     ? "a locking clause"
           : q->target_count == 0                  ? "no columns"
           : query_groups(q) && q->has_set_calls   ? "a set-returning function over groups"
           : q->distinct && (q->has_aggregates || q->has_group) ? "DISTINCT over groups"
                                                                : NULL;
}

static bool has_nullable_full_join(const struct from_node *f, bool is_nullable)
{
    if (f->kind == FROM_TABLE)
        return false;
    return (f->join == JOIN_FULL && is_nullable) ||
           has_nullable_full_join(f->left,
                                  is_nullable || f->join == JOIN_RIGHT || f->join == JOIN_FULL) ||
           has_nullable_full_join(f->right,
                                  is_nullable || f->join == JOIN_LEFT || f->join == JOIN_FULL);
}

/* ---- tables ---- */

static status add_source(struct increment *x, const struct table_ref *t, struct source *s)
{
    if (t->kind != TABLE_REF_RELATION || t->table->virtual_table != NULL || t->function != NULL)
        return give_up(x, "the query reads a view, a subquery, a function or a sample");
    if (t->visible != NULL)
        return give_up(x, "row security applies to the owner");
    s->is_read = ARENA_ARRAY(x->a, bool, t->column_count + 1);
    if (t->has_members)
        return hierarchy_lock_all(x->d->v, x->a, t->table, TABLE_LOCK_READ, &s->members);
    s->members = (struct table_list){ARENA_NEW(x->a, const struct table_desc *), 1, 1};
    s->members.items[0] = t->table;
    return STATUS_OK;
}

/* ---- expressions ---- */

struct survey {
    struct increment *x;
    bool              has_system_column, has_named_values, has_own_configuration;
};

static enum walk_step survey_expr(struct expr **place, UNUSED int depth, void *survey)
{
    struct survey     *s = survey;
    const struct expr *e = *place;

    s->x->effects |= expr_own_effects(e);
    s->has_named_values |= type_oid_is_user(e->type) ||
                           strncmp(type_by_oid(e->type)->name + (type_element_oid(e->type) != 0),
                                   "reg", strlen("reg")) == 0;
    if (e->type == OID_REGCONFIG || e->type == OID_REGDICTIONARY)
        s->has_own_configuration |= e->kind != EXPR_CONST || e->constant.value.i >= OID_FIRST_USER;
    if (e->kind != EXPR_COLUMN)
        return WALK_INTO;
    if (e->column.column > 0)
        s->x->sources[e->column.table].is_read[e->column.column - 1] = true;
    else
        s->has_system_column = true;
    return WALK_INTO;
}

static status examine_expressions(struct increment *x)
{
    enum {
        TOLERATED = EFFECT_STABLE | EFFECT_SETTINGS | EFFECT_LOCALE | EFFECT_OUTPUT | EFFECT_FAILS |
                    EFFECT_LEAKS
    };
    struct survey s = {.x = x};

    (void)walk_query(x->query, 0, &(struct walker){survey_expr, NULL, &s});
    if ((x->effects & (EFFECT_ROUTINE | EFFECT_HIDDEN)) != 0)
        return give_up(x, "the query calls a user-defined function");
    if ((x->effects & ~(effect_set)TOLERATED) != 0 || s.has_own_configuration ||
        ((x->effects & EFFECT_OUTPUT) != 0 && s.has_named_values))
        return give_up(x, "an expression depends on the time, the session or the catalog");
    return s.has_system_column ? give_up(x, "the query reads a whole row or a system column")
                               : STATUS_OK;
}

status shape_examine(struct increment *x)
{
    TRY_RETURN(bind_materialized(x->c, x->a, x->view, &x->query));
    struct query *q = x->query;

    TRY_RETURN(query_authorize(x->c, x->a, q));
    for (size_t i = 0; i < q->access->count; i++)
        facts_note_relation(x->c, q->access->relations[i].oid, false);
    TRY_RETURN(query_refusal(q));
    if (find_clause(q) != NULL)
        return give_up(x, arena_printf(x->a, "the query has %s", find_clause(q)));
    if (has_nullable_full_join(q->from, false))
        return give_up(x, "the query has a FULL JOIN inside another outer join");
    x->sources = ARENA_ARRAY(x->a, struct source, q->table_count);
    for (size_t i = 0; i < q->table_count; i++)
        if (q->tables[i]->kind != TABLE_REF_JOIN)
            TRY_RETURN(add_source(x, q->tables[i], &x->sources[i]));
    return examine_expressions(x);
}
