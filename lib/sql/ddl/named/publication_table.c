/* The row filter and the column list of a published table. */
#include "sql/ddl/named/publication.h"

/* ---- row filters ---- */

static bool has_user_operator(const struct expr *e)
{
    for (size_t i = 0; e->kind == EXPR_ROW_COMPARE && i < e->row_compare.count; i++)
        if (e->row_compare.ops[i]->oid >= OID_FIRST_USER)
            return true;
    if (e->kind == EXPR_NULLIF || e->kind == EXPR_DISTINCT || e->kind == EXPR_ARRAY_OP)
        return e->binary.op != NULL && e->binary.op->oid >= OID_FIRST_USER;
    return e->kind == EXPR_CALL && e->call.op != NULL && e->call.op->oid >= OID_FIRST_USER;
}

static bool is_simple(const struct expr *e)
{
    if (e->kind == EXPR_CAST)
        return e->cast.method == CAST_RELABEL;
    return e->kind != EXPR_SUBSCRIPT && e->kind != EXPR_FIELD &&
           (e->kind != EXPR_CALL || e->call.keyword == NULL);
}

/* A filter runs long after the change, so its result must depend on the row alone. NULL: the node
 * is allowed. */
static const char *objection(const struct ddl *d, const struct expr *e)
{
    const struct function *fn = expr_function(e);

    if ((e->kind == EXPR_COLUMN && e->column.column < 0) ||
        (e->kind == EXPR_CONST && e->constant.oid_of != 0))
        return "System columns are not allowed.";
    if (has_user_operator(e))
        return "User-defined operators are not allowed.";
    if (!is_simple(e))
        return "Only columns, constants, built-in operators, built-in data types, built-in "
               "collations, and immutable built-in functions are allowed.";
    if (e->type >= OID_FIRST_USER || (e->kind == EXPR_COLUMN && e->column.column == 0))
        return "User-defined types are not allowed.";
    if ((fn != NULL && fn->oid >= OID_FIRST_USER) || expr_own_volatility(e) != VOLATILITY_IMMUTABLE)
        return "User-defined or built-in mutable functions are not allowed.";
    return catalog_peek_named(d->v, e->collation) != NULL
               ? "User-defined collations are not allowed."
               : NULL;
}

struct filter_check {
    const struct ddl *d;
    status            st;
};

static bool check_node(struct expr **e, void *ctx)
{
    struct filter_check *x = ctx;
    const char          *detail = objection(x->d, *e);

    if (detail == NULL)
        return expr_walk_children(*e, check_node, x);
    x->st = ddl_at(
        x->d, status_detail(ddl_unsupported("invalid publication WHERE expression"), "%s", detail),
        (*e)->location);
    return false;
}

status publication_bind_filter(const struct ddl *d, const struct table_desc *t,
                               const PgQuery__PublicationTable *written, const char **out)
{
    struct filter_check x = {d, STATUS_OK};
    struct expr        *e;

    *out = NULL;
    if (written->where_clause == NULL)
        return STATUS_OK;
    TRY_RETURN(ddl_expression(d, written->where_clause, t, OID_BOOL, -1,
                              "publication WHERE expression", &e, out));
    (void)check_node(&e, &x);
    return x.st;
}

status publications_follow_names(const struct ddl *d, const struct table_desc *before,
                                 const struct table_desc *after)
{
    struct descriptors users = catalog_users_of(d->v, d->a, after->oid);

    for (size_t i = 0; i < users.named_count; i++) {
        const struct publication_member *old = users.named[i]->member;
        struct named_desc               *n;

        if (old == NULL || old->target != after->oid || old->filter == NULL)
            continue;
        struct publication_member m = *old;

        TRY_RETURN(sql_maybe_yield(d->c));
        TRY_RETURN(text_rename(d, before, after, old->filter, &m.filter));
        if (ddl_equal(m.filter, old->filter))
            continue;
        TRY_RETURN(named_lock_any(d, users.named[i]->oid, false, &n));
        n->member = &m;
        TRY_RETURN(catalog_put_named(d->v, n));
    }
    return STATUS_OK;
}

/* ---- the member ---- */

static status read_columns(const struct ddl *d, const struct table_desc *t,
                           const PgQuery__PublicationTable *written, bool *listed)
{
    for (size_t i = 0; i < written->n_columns; i++) {
        const char               *name = ddl_node_string(written->columns[i]);
        const struct column_desc *c = table_column_by_name(t, name);

        if (c == NULL && !column_is_system(name))
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" of relation \"%s\" does not exist", name, t->name);
        if (c == NULL || c->generated_stored)
            return status_new(ST_INVALID_COLUMN_REFERENCE,
                              "cannot use %s column \"%s\" in publication column list",
                              c == NULL ? "system" : "generated", name);
        if (listed[c->number - 1])
            return status_new(ST_DUPLICATE_OBJECT,
                              "duplicate column \"%s\" in publication column list", name);
        listed[c->number - 1] = true;
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

static void add_need(const struct ddl *d, struct named_desc *n, size_t *capacity,
                     struct named_need need)
{
    ARENA_GROW(d->a, n->needs, n->need_count, *capacity);
    need.kind = OBJECT_TABLE;
    n->needs[n->need_count++] = need;
}

static void need_columns(const struct ddl *d, struct named_desc *n, size_t *capacity,
                         const struct table_desc *t, const bool *used)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (used[i])
            add_need(d, n, capacity,
                     (struct named_need){.oid = t->oid, .column = t->columns[i].number});
}

status publication_draft_table(const struct ddl *d, const struct table_desc *t,
                               const PgQuery__PublicationTable *written, const char *filter,
                               struct named_desc *n)
{
    struct publication_member *m = ARENA_NEW(d->a, struct publication_member);
    bool                       filtered[COLUMNS_MAX] = {0}, listed[COLUMNS_MAX] = {0};
    size_t                     capacity = n->need_count;
    uint32_t                   oid, schema;
    const char                *name;

    TRY_RETURN(read_columns(d, t, written, listed));
    if (filter != NULL)
        TRY_RETURN(text_columns(d, t, filter, filtered));
    add_need(d, n, &capacity, (struct named_need){.oid = t->oid, .is_part = true});
    for (const char *at = filter; stored_text_next_reg(&at, &oid);)
        if (oid >= OID_FIRST_USER && catalog_relation_name(d->v, oid, &schema, &name))
            add_need(d, n, &capacity, (struct named_need){.oid = oid});
    need_columns(d, n, &capacity, t, filtered);
    need_columns(d, n, &capacity, t, listed);
    m->filter = filter;
    m->listed_count = written->n_columns;
    m->listed = n->needs + n->need_count - m->listed_count;
    n->member = m;
    return STATUS_OK;
}
