#include <stdlib.h>

#include "sql/access/access.h"
#include "sql/bind/bind_internal.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/inheritance.h"
#include "sql/bind/row_spool.h"
#include "sql/bind/search_cycle.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/bind/expressions/sql_json.h"
#include "sql/bind/expressions/xml.h"
#include "sql/catalog/search.h"

/* FROM items: relations, views, common table expressions, subqueries. */

struct table_ref *table_ref_new(struct binder *b, enum table_ref_kind kind, const char *alias,
                                size_t columns)
{
    struct table_ref *t = ARENA_NEW(b->a, struct table_ref);

    t->kind = kind;
    t->alias = alias;
    t->column_count = columns;
    t->column_names = ARENA_ARRAY(b->a, const char *, columns + 1);
    t->column_types = ARENA_ARRAY(b->a, uint32_t, columns + 1);
    t->column_typmods = ARENA_ARRAY(b->a, int32_t, columns + 1);
    t->column_collations = ARENA_ARRAY(b->a, uint32_t, columns + 1);
    return t;
}

struct table_ref *table_ref_of_relation(struct binder *b, const struct table_desc *d,
                                        const char *alias, bool alias_written)
{
    struct table_ref *t = table_ref_new(b, TABLE_REF_RELATION, alias, d->column_count);

    t->table = d;
    t->alias_written = alias_written;
    t->columns_then = d->column_count;
    for (size_t i = 0; i < d->column_count; i++) {
        const struct column_desc *c = &d->columns[i];

        t->column_names[i] = c->dropped ? NULL : c->name;
        t->column_types[i] = c->type;
        t->column_typmods[i] = c->typmod;
        t->column_collations[i] = c->collation;
    }
    return t;
}

struct table_ref *table_ref_of_query(struct binder *b, struct query *q, const char *alias)
{
    size_t               visible = 0;
    const struct target *targets = q->kind == QUERY_SELECT ? q->targets : q->returning;
    size_t               count = q->kind == QUERY_SELECT ? q->target_count : q->returning_count;
    struct table_ref    *t = table_ref_new(b, TABLE_REF_SUBQUERY, alias, count);

    for (size_t i = 0; i < count; i++) {
        struct expr *e = targets[i].expr;

        if (targets[i].hidden)
            continue;
        t->column_names[visible] = targets[i].name;
        t->column_types[visible] = e->type;
        t->column_typmods[visible] = e->typmod;
        t->column_collations[visible++] = output_collation(e);
    }
    t->column_count = visible;
    t->query = q;
    return t;
}

void table_ref_need(struct arena *a, struct table_ref *t, int column, uint32_t privilege)
{
    ASSERT((size_t)column <= t->table->column_count);
    if (t->column_privileges == NULL)
        t->column_privileges = ARENA_ARRAY(a, uint8_t, t->table->column_count + 1);
    t->column_privileges[column] |= (uint8_t)privilege;
    t->privileges |= privilege;
}

void table_ref_read(struct arena *a, struct table_ref *t, int column)
{
    if (t->is_behind_view && (t->privileges & ACL_SELECT) == 0)
        return;
    t->privileges |= ACL_SELECT;
    if (column != 0)
        table_ref_need(a, t, MAX(column, 0), ACL_SELECT);
    for (size_t i = 0; column == 0 && i < t->table->column_count; i++)
        if (!t->table->columns[i].dropped)
            table_ref_need(a, t, (int)i + 1, ACL_SELECT);
}

static size_t live_columns(const struct table_ref *t)
{
    size_t live = 0;

    for (size_t i = 0; i < t->column_count; i++)
        live += t->column_names[i] != NULL;
    return live;
}

status apply_alias(struct binder *b, struct table_ref *t, const PgQuery__Alias *alias)
{
    size_t given = alias == NULL ? 0 : alias->n_colnames, at = 0, written = SIZE_MAX;

    if (alias == NULL)
        return STATUS_OK;
    t->alias = alias->aliasname;
    t->alias_written = true;
    if (given > 0 &&
        strncmp(node_string(alias->colnames[0]), NAMES_WRITTEN, sizeof NAMES_WRITTEN - 1) == 0)
        written = strtoul(node_string(alias->colnames[at++]) + sizeof NAMES_WRITTEN - 1, NULL, 10);
    for (size_t i = 0; i < t->column_count && at < given; i++) {
        if (t->column_names[i] != NULL)
            t->column_names[i] = node_string(alias->colnames[at++]);
        t->names_written = MIN(i + 1, written);
    }
    (void)b;
    if (at < given)
        return status_new(ST_INVALID_COLUMN_REFERENCE,
                          "table \"%s\" has %zu columns available but %zu columns specified",
                          t->alias, live_columns(t), given);
    return STATUS_OK;
}

static struct from_node *from_table(struct binder *b, int table)
{
    struct from_node *f = ARENA_NEW(b->a, struct from_node);

    f->kind = FROM_TABLE;
    f->table = table;
    return f;
}

status add_to_from(struct scope *s, struct table_ref *t, struct from_node **out)
{
    int table = scope_add_table(s, t);

    *out = from_table(s->b, table);
    return scope_add_item(s, table);
}

/* ---- relations ---- */

/* Find a WITH item that is defined after the one that references it. */
static const PgQuery__CommonTableExpr *later_cte(const struct scope *s, const char *name)
{
    for (; s != NULL; s = s->parent)
        for (size_t i = (size_t)s->visible_ctes; s->with != NULL && i < s->with->n_ctes; i++)
            if (strcmp(s->with->ctes[i]->common_table_expr->ctename, name) == 0)
                return s->with->ctes[i]->common_table_expr;
    return NULL;
}

static status relation_missing(struct scope *s, const PgQuery__RangeVar *r)
{
    struct binder                  *b = s->b;
    const PgQuery__CommonTableExpr *c = r->schemaname[0] == '\0' ? later_cte(s, r->relname) : NULL;
    status                          st;

    if (b->c->catalog != NULL &&
        catalog_relation_oid(b->c->catalog, cstr_or_null(r->schemaname), r->relname) != 0)
        return binder_at(b, r->location,
                         status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an index", r->relname));
    st = r->schemaname[0] != '\0'
             ? status_new(ST_UNDEFINED_TABLE,
                          "relation \"" NAME_FMT "." NAME_FMT "\" does not exist", r->schemaname,
                          r->relname)
             : status_new(ST_UNDEFINED_TABLE, "relation " QUOTED_NAME_FMT " does not exist",
                          r->relname);
    if (c != NULL) {
        st = status_detail(st,
                           "There is a WITH item named \"%s\", but it cannot be referenced from "
                           "this part of the query.",
                           r->relname);
        st = status_hint(st, "Use WITH RECURSIVE, or re-order the WITH items to remove forward "
                             "references.");
    }
    return binder_at(b, r->location, st);
}

/* What the name referred to when the view's definition was stored. */
static const struct view_source *source_called(const struct binder *b, const PgQuery__RangeVar *r)
{
    for (size_t i = 0; b->view != NULL && i < b->view->source_count; i++) {
        const struct view_source *source = &b->view->sources[i];

        if (strcmp(source->name, r->relname) == 0 && strcmp(source->schema, r->schemaname) == 0)
            return source;
    }
    return NULL;
}

/* The OID for a name in a view's definition; 0: look the name up. A view's reader needs no USAGE on
 * the schemas that the view reads. */
static uint32_t oid_in_view(const struct binder *b, const PgQuery__RangeVar *r)
{
    const struct view_source *source = source_called(b, r);

    if (source != NULL)
        return source->oid;
    for (size_t i = 0; b->view != NULL && i < b->view->depends_count; i++) {
        const struct schema_desc *schema;
        uint32_t                  oid = b->view->depends[i].table_oid, schema_oid;
        const char               *name;

        if (b->view->source_count > 0 ||
            !catalog_relation_name(b->c->catalog, oid, &schema_oid, &name))
            continue;
        schema = catalog_peek_schema(b->c->catalog, schema_oid);
        if (schema != NULL && strcmp(name, r->relname) == 0 &&
            strcmp(schema->name, r->schemaname) == 0)
            return oid;
    }
    return 0;
}

static status find_relation(struct scope *s, const PgQuery__RangeVar *r, enum table_lock_mode hold,
                            const struct table_desc **out)
{
    struct binder *b = s->b;
    const char    *schema = cstr_or_null(r->schemaname);
    uint32_t       oid = oid_in_view(b, r);
    status         st = STATUS_OK;

    *out = NULL;
    if (oid != 0 && b->takes_no_locks && (*out = catalog_pin_table(b->c->catalog, oid)) != NULL)
        return STATUS_OK;
    if (oid != 0) {
        TRY_RETURN(catalog_lock_by_oid(b->c->catalog, oid, hold, out));
        return *out != NULL ? STATUS_OK : relation_missing(s, r);
    }
    if (r->catalogname[0] != '\0' && strcmp(r->catalogname, b->c->database) != 0)
        return binder_at(b, r->location,
                         status_new(ST_FEATURE_NOT_SUPPORTED,
                                    "cross-database references are not implemented: \"%s.%s.%s\"",
                                    r->catalogname, r->schemaname, r->relname));
    if (b->c->catalog != NULL)
        st = catalog_lock_by_name(b->c->catalog, schema, r->relname, hold, out);
    if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
        return binder_at(b, r->location, st);
    return st_ok(st) && *out == NULL ? relation_missing(s, r) : st;
}

/* Give the columns the names that the view's definition uses, including columns dropped since.
 * Columns added since have no name. */
void use_old_names(struct binder *b, const PgQuery__RangeVar *r, struct table_ref *t)
{
    const struct view_source *source = source_called(b, r);

    if (source == NULL)
        return;
    t->column_count = t->columns_then = MIN(t->column_count, source->column_count);
    for (size_t i = 0; i < t->column_count; i++)
        t->column_names[i] = source->columns[i];
    ARENA_GROW(b->a, b->old_names, b->old_name_count, b->old_name_capacity);
    b->old_names[b->old_name_count++] = t;
}

/* After the definition is bound: switch to the current names, except for the definition's own
 * aliases. */
static void rename_to_current(struct table_ref *t)
{
    const struct table_desc *d = t->table;

    if (!t->alias_written)
        t->alias = d->name;
    t->column_count = d->column_count;
    if (d->virtual_table != NULL) /* the view keeps the columns of its dialect */
        return;
    for (size_t i = 0; i < d->column_count; i++) {
        if (d->columns[i].dropped)
            t->column_names[i] = NULL;
        else if (i >= t->names_written)
            t->column_names[i] = d->columns[i].name;
    }
}

void use_current_names(struct binder *b)
{
    for (size_t i = 0; i < b->old_name_count; i++)
        rename_to_current(b->old_names[i]);
}

status bind_view_query(struct binder *b, struct query **out)
{
    const struct table_desc *view = b->view;
    struct parse_result      parsed;

    TRY_RETURN(
        parse_statements_as(b->c, GRAMMAR_STORED, b->a, slice_cstr(view->view_text), &parsed));
    if (parsed.count != 1)
        return status_new(ST_CORRUPT, "the text of view \"%s\" cannot be read", view->name);
    TRY_RETURN(bind_query_node(b, NULL, parsed.statements[0].node, false, CLAUSE_OTHER, out));
    use_current_names(b);
    return STATUS_OK;
}

static status check_view_depth(const struct binder *b, const struct table_desc *d)
{
    for (const struct binder *outer = b; outer != NULL; outer = outer->outer)
        if (outer->view != NULL && outer->view->oid == d->oid)
            return status_new(ST_INVALID_OBJECT_DEFINITION,
                              "infinite recursion detected in rules for relation \"%s\"", d->name);
    if (b->view_depth > VIEW_DEPTH_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX,
                          "views are nested too deeply: maximum is %d levels", VIEW_DEPTH_MAX);
    return STATUS_OK;
}

/* Expand a view by binding its SELECT in place. It has its own text, so positions in it mean
 * nothing to the client. */
status expand_view(struct scope *s, const struct table_desc *d, struct query **out)
{
    struct binder *b = s->b;
    struct binder  inner = {.c = b->c, .a = b->a, .depth = b->depth, .view = d, .outer = b};
    status         st;

    inner.view_depth = b->view_depth + 1;
    inner.text = slice_cstr(d->view_text);
    TRY_RETURN(check_view_depth(b, d));
    st = bind_view_query(&inner, out);
    if (status_code(st) == ST_INVALID_OBJECT_DEFINITION)
        return st; /* no single view causes a cycle */
    return status_wrap(st, "view \"%s\"", d->name);
}

static status view_ref(struct scope *s, const struct table_desc *d, const char *alias,
                       struct table_ref **out)
{
    struct query     *q;
    struct table_ref *t;

    TRY_RETURN(expand_view(s, d, &q));
    t = table_ref_of_query(s->b, q, alias);
    t->table = d;
    t->columns_then = t->column_count;
    /* CREATE VIEW v (a, b) renames the query's columns. */
    for (size_t i = 0; i < t->column_count && i < d->column_count; i++)
        t->column_names[i] = d->columns[i].name;
    *out = t;
    return STATUS_OK;
}

static void find_cte(struct scope *s, const char *name, int *index, int *levels)
{
    *index = -1;
    *levels = 0;
    for (struct scope *at = s; at != NULL; at = at->parent, ++*levels)
        for (int i = at->visible_ctes - 1; i >= 0; i--)
            if (strcmp(at->q->ctes[i].name, name) == 0) {
                at->q->ctes[i].ref_count++;
                *index = i;
                return;
            }
}

/* NULL: the query writes, and returns no rows. */
static struct table_ref *cte_ref(struct scope *s, const char *name, int index, int levels)
{
    struct scope     *at = s;
    struct table_ref *t;

    for (int i = 0; i < levels; i++)
        at = at->parent;
    if (query_writes(at->q->ctes[index].query) && at->q->ctes[index].query->returning_count == 0)
        return NULL;
    t = table_ref_of_query(s->b, at->q->ctes[index].query, name);
    for (size_t i = 0; i < t->column_count && i < at->q->ctes[index].column_name_count; i++)
        t->column_names[i] = at->q->ctes[index].column_names[i];
    t->kind = TABLE_REF_CTE;
    t->query = NULL;
    t->cte = index;
    t->cte_levels_up = levels;
    t->cte_name = at->q->ctes[index].name;
    t->reads_itself = at->recursing_cte == index + 1;
    if (levels > 0 && at->q->ctes[index].search_cycle != NULL)
        t->unlisted_count = at->q->ctes[index].search_cycle->added_count;
    return t;
}

static struct table_ref *computed_rows_ref(struct binder *b, const PgQuery__RangeVar *r)
{
    for (struct row_spool *set = b->params != NULL ? b->params->row_spools : NULL; set != NULL;
         set = set->next)
        if (r->schemaname[0] == '\0' && strcmp(r->relname, set->name) == 0)
            return row_spool_ref(b->a, set);
    return transition_table_ref(b, r);
}

static status bind_range_var(struct scope *s, const PgQuery__RangeVar *r, struct from_node **out)
{
    const struct table_desc *d;
    struct table_ref        *t;
    int                      cte = -1, levels;

    if (r->schemaname[0] == '\0')
        find_cte(s, r->relname, &cte, &levels);
    if (cte >= 0) {
        t = cte_ref(s, r->relname, cte, levels);
        if (t == NULL)
            return binder_at(s->b, r->location,
                             status_new(ST_FEATURE_NOT_SUPPORTED,
                                        "WITH query \"%s\" does not have a RETURNING clause",
                                        r->relname));
    } else if ((t = computed_rows_ref(s->b, r)) == NULL) {
        TRY_RETURN(find_relation(s, r, TABLE_LOCK_READ, &d));
        if (d->kind == RELATION_VIEW && d->virtual_table == NULL && !s->b->leaves_views)
            TRY_RETURN(view_ref(s, d, r->relname, &t));
        else if (d->kind == RELATION_INDEX)
            return binder_at(s->b, r->location,
                             status_detail(status_new(ST_WRONG_OBJECT_TYPE,
                                                      "cannot open relation \"%s\"", d->name),
                                           "This operation is not supported for indexes."));
        else
            t = table_ref_of_relation(s->b, d, r->relname, false);
        table_ref_set_only(t, !r->inh);
        use_old_names(s->b, r, t);
    }
    TRY_RETURN(apply_alias(s->b, t, r->alias));
    return add_to_from(s, t, out);
}

/* The target of a rule's action, with the names that the stored definition uses. */
static const struct table_desc *with_old_names(struct binder *b, const PgQuery__RangeVar *r,
                                               const struct table_desc *d)
{
    const struct view_source *source = source_called(b, r);
    struct table_desc        *then;

    if (source == NULL)
        return d;
    then = ARENA_NEW(b->a, struct table_desc);
    *then = *d;
    then->name = source->name;
    then->columns = ARENA_ARRAY(b->a, struct column_desc, d->column_count + 1);
    for (size_t i = 0; i < d->column_count; i++) {
        bool was_there = i < source->column_count && source->columns[i] != NULL;

        then->columns[i] = d->columns[i];
        then->columns[i].name = was_there ? source->columns[i] : "";
    }
    return then;
}

status bind_target_relation(struct scope *s, const PgQuery__RangeVar *r)
{
    const struct table_desc *d;
    struct table_ref        *t;

    if (transition_table_ref(s->b, r) != NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "relation \"%s\" cannot be the target of a modifying statement",
                          r->relname);
    TRY_RETURN(find_relation(s, r, TABLE_LOCK_WRITE, &d));
    d = with_old_names(s->b, r, d);
    TRY_RETURN(view_chain_find(s, &d));
    if (d->kind == RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot change sequence \"%s\"", d->name);
    if (d->virtual_table != NULL ||
        (d->is_internal && !access_is_superuser(s->b->c->catalog, s->b->c->user_oid)))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "permission denied: \"%s\" is a system catalog", d->name);
    if (d->kind != RELATION_TABLE && d->view_text == NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot change %s \"%s\"",
                          d->kind == RELATION_SEQUENCE ? "sequence" : "relation", d->name);
    t = table_ref_of_relation(s->b, d, d->name, false);
    table_ref_set_only(t, s->step_count > 0 ? view_chain_is_only(s) : !r->inh);
    t->has_members &= s->q->kind != QUERY_INSERT || table_is_partitioned(d);
    t->used_for_write = true;
    t->privileges = s->q->kind == QUERY_INSERT   ? ACL_INSERT
                    : s->q->kind == QUERY_UPDATE ? ACL_UPDATE
                                                 : ACL_DELETE;
    s->q->target_table = scope_add_table(s, t);
    s->target_desc = d;
    view_chain_enter(s);
    if (r->alias != NULL) {
        s->q->tables[s->named_table]->alias = r->alias->aliasname;
        s->q->tables[s->named_table]->alias_written = true;
    }
    return STATUS_OK;
}

/* ---- subqueries ---- */

static status bind_range_subselect(struct scope *s, const PgQuery__RangeSubselect *r,
                                   struct from_node **out)
{
    bool              saved = s->lateral_active;
    struct query     *q;
    struct table_ref *t;
    status            st;

    s->lateral_active = r->lateral;
    st = bind_query_node(s->b, s, r->subquery, false, CLAUSE_FROM_SUBSELECT, &q);
    s->lateral_active = saved;
    TRY_RETURN(st);
    t = table_ref_of_query(s->b, q, "unnamed_subquery");
    t->lateral = r->lateral;
    if (r->alias ==
        NULL) { /* its name is only printed: no other item can refer to it or clash with it */
        *out = from_table(s->b, scope_add_table(s, t));
        scope_push_item(s, (*out)->table);
        s->items[s->item_count - 1].name_visible = false;
        return STATUS_OK;
    }
    TRY_RETURN(apply_alias(s->b, t, r->alias));
    return add_to_from(s, t, out);
}

status bind_from_item(struct scope *s, const PgQuery__Node *n, struct from_node **out)
{
    status st;

    LEVEL_DOWN(s->b);
    switch (n->node_case) {
    case NODE(RANGE_VAR):
        st = bind_range_var(s, n->range_var, out);
        break;
    case NODE(RANGE_SUBSELECT):
        st = bind_range_subselect(s, n->range_subselect, out);
        break;
    case NODE(RANGE_FUNCTION):
        st = bind_range_function(s, n->range_function, out);
        break;
    case NODE(JOIN_EXPR):
        st = bind_join(s, n->join_expr, out);
        break;
    case NODE(RANGE_TABLE_SAMPLE):
        st = bind_table_sample(s, n->range_table_sample, out);
        break;
    case NODE(RANGE_TABLE_FUNC):
        st = bind_xml_table(s, n->range_table_func, out);
        break;
    default:
        st = bind_newer_from_item(s, n, out);
        break;
    }
    LEVEL_UP(s->b);
    return st;
}

status bind_from(struct scope *s, PgQuery__Node *const *items, size_t count)
{
    enum {
        ITEMS_MAX = 1024
    }; /* far more than the planner joins; each name is compared with all others */

    if (count > ITEMS_MAX)
        return status_new(ST_STATEMENT_TOO_COMPLEX, "FROM has %zu items, maximum is %d", count,
                          ITEMS_MAX);
    for (size_t i = 0; i < count; i++) {
        struct from_node *f, *cross;
        size_t            first = s->item_count;

        TRY_RETURN(bind_from_item(s, items[i], &f));
        for (size_t j = first; j < s->item_count; j++)
            s->items[j].lateral_only = true;
        if (s->q->from == NULL) {
            s->q->from = f;
            continue;
        }
        cross = ARENA_NEW(s->b->a, struct from_node);
        cross->kind = FROM_JOIN;
        cross->join = JOIN_CROSS;
        cross->left = s->q->from;
        cross->right = f;
        cross->join_table = -1;
        s->q->from = cross;
    }
    scope_end_lateral(s);
    return STATUS_OK;
}
