/* SQL functions that print definitions: pg_get_expr(), pg_get_indexdef(), pg_get_constraintdef(),
 * pg_get_viewdef(). psql shows these texts and pg_dump writes them, so they match PostgreSQL's
 * exactly, including white space. */
#include <stdlib.h>

#include "sql/bind/bind.h"
#include "sql/catalog/change.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/named/named.h"
#include "sql/system/pg_triggers.h"
#include "sql/system/rows.h"
#include "sql/catalog/search.h"
#include "sql/system/type_rows.h"
#include "sql/func/implement.h"
#include "sql/catalog/regtypes.h"
#include "sql/bind/rewrite/policy.h"
#include "sql/catalog/named/collation.h"
#include "sql/catalog/rule.h"
#include "sql/system/pg_partitions.h"
#include "sql/bind/partition_bound.h"

/* ---- texts ---- */

static void put_text(struct fn_call *call, datum *out, bool *null, struct buf *text)
{
    *null = false;
    out->s = arena_copy(call->arena, buf_slice(text));
}

static status print_bound(struct fn_call *call, const struct expr *e, const struct table_desc *t,
                          bool pretty, struct buf *out)
{
    return deparse_expr(call->context, call->arena, e, t, pretty ? DEPARSE_PRETTY : DEPARSE_PLAIN,
                        out);
}

/* Print a stored expression with the current names of its objects. */
static status print_stored(struct fn_call *call, const char *stored, const struct table_desc *t,
                           bool pretty, struct buf *out)
{
    struct expr *e;

    TRY_RETURN(bind_expression_text(call->context, call->arena, stored, t, 0, -1, &e));
    return print_bound(call, e, t, pretty, out);
}

static void put_name(const struct fn_call *call, struct buf *out, const char *name)
{
    quote_identifier_for(call->context, slice_cstr(name), out);
}

static void put_relation(struct fn_call *call, struct buf *out, const struct table_desc *t,
                         bool always_qualify)
{
    struct catalog_view *v = call->context->catalog;
    const struct object *schema = view_peek(v, OBJECT_SCHEMA, t->schema_oid);

    if (schema != NULL && (always_qualify || !catalog_table_is_visible(v, t))) {
        put_name(call, out, schema->schema->name);
        buf_append_cstr(out, ".");
    }
    put_name(call, out, t->name);
}

static void put_columns(struct fn_call *call, struct buf *out, const struct table_desc *t,
                        const int16_t *columns, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        buf_append_cstr(out, i > 0 ? ", " : "");
        put_name(call, out, t->columns[columns[i] - 1].name);
    }
}

/* The last argument of the longer forms. */
static bool is_pretty(const struct fn_call *call, const datum *args, size_t at)
{
    return call->arg_count > at && args[at].b;
}

/* ---- pg_get_expr ---- */

/* The table and the relations in the policy's subqueries are locked while it is printed. */
static status print_policy(struct fn_call *call, const datum *args, datum *out, bool *null)
{
    SCOPED(buf) struct buf     text = {0};
    const struct table_desc   *t;
    const struct stored_query *clause;

    TRY_RETURN(
        catalog_lock_by_oid(call->context->catalog, (uint32_t)args[1].i, TABLE_LOCK_READ, &t));
    clause = t != NULL ? policy_clause_of_tree(call->arena, t, args[0].s) : NULL;
    if (clause == NULL)
        return STATUS_OK;
    TRY_RETURN(deparse_policy(call->context, call->arena, clause,
                              is_pretty(call, args, 2) ? DEPARSE_PRETTY : DEPARSE_PLAIN, &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

/* pg_class.relpartbound only names the table that has the bound. */
static status print_partition_bound(struct fn_call *call, uint32_t oid, datum *out, bool *null)
{
    SCOPED(buf) struct buf   text = {0};
    const struct table_desc *t = catalog_peek_table(call->context->catalog, oid);
    const struct table_desc *parent =
        t != NULL ? partition_parent(call->context->catalog, t) : NULL;

    if (parent == NULL)
        return STATUS_OK;
    TRY_RETURN(
        partition_bound_print(call->context, call->arena, parent, t->hierarchy.bound, &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

FN(pg_get_expr)
{
    SCOPED(buf) struct buf   text = {0};
    const struct object     *o = NULL;
    const struct table_desc *t = NULL;
    struct expr             *e;

    *null = true;
    if (call->context->catalog == NULL || args[0].s.size == 0)
        return STATUS_OK;
    if (slice_starts_with(args[0].s, slice_cstr(PARTITION_BOUND_TREE)))
        return print_partition_bound(
            call,
            (uint32_t)strtoul(arena_cstr(call->arena, args[0].s) + strlen(PARTITION_BOUND_TREE),
                              NULL, 10),
            out, null);
    if (args[0].s.data[0] == '{') /* from policy_clause_tree(); no expression begins with it */
        return print_policy(call, args, out, null);
    if (args[1].i != 0) {
        o = view_peek(call->context->catalog, OBJECT_TABLE, (uint32_t)args[1].i);
        if (o == NULL)
            return STATUS_OK;
        t = o->table;
    }
    TRY_RETURN(bind_expression_text(call->context, call->arena, arena_cstr(call->arena, args[0].s),
                                    t, 0, -1, &e));
    /* pg_index.indexprs is a list, which reads as a row. */
    bool is_list = e->kind == EXPR_ROW && e->type == OID_RECORD;

    for (size_t i = 0; is_list && i < e->list.count; i++) {
        buf_append_cstr(&text, i > 0 ? ", " : "");
        TRY_RETURN(print_bound(call, e->list.args[i], t, is_pretty(call, args, 2), &text));
    }
    if (!is_list)
        TRY_RETURN(print_bound(call, e, t, is_pretty(call, args, 2), &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

/* ---- pg_get_indexdef ---- */

static status put_part(struct fn_call *call, struct buf *out, const struct table_desc *t,
                       const struct index_part *p, bool pretty)
{
    SCOPED(buf) struct buf text = {0};
    struct expr           *e;
    bool                   bare;

    if (p->column != 0) {
        put_name(call, out, t->columns[p->column - 1].name);
        return STATUS_OK;
    }
    TRY_RETURN(bind_expression_text(call->context, call->arena, p->expression_text, t, 0, -1, &e));
    TRY_RETURN(print_bound(call, e, t, pretty, &text));
    bare = expr_is_function(e); /* CREATE INDEX takes it without parentheses */
    buf_append_cstr(out, bare ? "" : "(");
    buf_append_slice(out, buf_slice(&text));
    buf_append_cstr(out, bare ? "" : ")");
    return STATUS_OK;
}

/* " WITH (a='1', b=off)" and the like, from "a=1,b=off" or NULL. */
static void put_options(struct buf *out, const char *opening, const char *text)
{
    if (text == NULL)
        return;
    buf_append_cstr(out, opening);
    for (const char *at = text; at[0] != '\0';) {
        slice                  name = slice_make(at, strcspn(at, "="));
        slice                  value = slice_from(slice_make(at, strcspn(at, ",")), name.size + 1);
        SCOPED(buf) struct buf quoted = {0};

        reg_quote_identifier(value, &quoted);
        buf_printf(out, quoted.size == value.size ? "%s%.*s=%.*s" : "%s%.*s='%.*s'",
                   at != text ? ", " : "", SLICE_FMT(name), SLICE_FMT(value));
        at += strcspn(at, ",");
        at += at[0] == ',';
    }
    buf_append_cstr(out, ")");
}

/* The schema of an extension's object if it is not on the search path, otherwise NULL. */
static const char *hidden_schema(struct fn_call *call, uint32_t oid)
{
    struct catalog_view *v = call->context->catalog;
    uint32_t             schema = oid >= OID_FIRST_EXTENSION ? catalog_builtin_schema(v, oid) : 0;
    const struct object *o = schema != 0 ? view_peek(v, OBJECT_SCHEMA, schema) : NULL;
    const struct schema_desc **path;
    size_t                     count = 0;

    if (o == NULL)
        return NULL;
    st_clear(catalog_search_path(v, call->arena, true, &path, &count));
    for (size_t i = 0; i < count; i++)
        if (path[i]->oid == schema)
            return NULL;
    return o->schema->name;
}

static void put_class(struct fn_call *call, struct buf *out, const struct index_desc *x,
                      const struct index_part *p)
{
    const struct index_class *k =
        index_class_find(call->context->catalog, x->method, p->operator_class, p->type);
    const char *schema = k != NULL ? hidden_schema(call, k->oid) : NULL;

    if (k == NULL)
        return;
    buf_append_cstr(out, " ");
    if (schema != NULL) {
        put_name(call, out, schema);
        buf_append_cstr(out, ".");
    }
    put_name(call, out, k->name);
    put_options(out, " (", p->class_options);
}

static void put_exclusion(struct fn_call *call, struct buf *out, uint32_t oid)
{
    const struct operator_def *op = operator_by_oid(oid);
    const char                *schema = hidden_schema(call, oid);

    if (op == NULL)
        return;
    buf_append_cstr(out, " WITH ");
    if (schema != NULL) {
        buf_append_cstr(out, "OPERATOR(");
        put_name(call, out, schema);
    }
    buf_printf(out, schema != NULL ? ".%s)" : "%s", op->name);
}

static void put_order(struct fn_call *call, struct buf *out, const struct index_desc *x,
                      const struct index_part *p)
{
    if (p->collation != 0) {
        buf_append_cstr(out, " COLLATE ");
        collation_put_name(call->context->catalog, call->arena, p->collation, false, out);
    }
    if (p->operator_class != NULL || p->class_options != NULL)
        put_class(call, out, x, p);
    if (p->descending)
        buf_append_cstr(out, p->nulls_first ? " DESC" : " DESC NULLS LAST");
    else if (p->nulls_first)
        buf_append_cstr(out, " NULLS FIRST");
}

static void put_includes(struct fn_call *call, struct buf *out, const struct table_desc *t,
                         const struct index_desc *x)
{
    if (x->include_count == 0)
        return;
    buf_append_cstr(out, " INCLUDE (");
    put_columns(call, out, t, x->include, x->include_count);
    buf_append_cstr(out, ")");
}

/* Print the part of CREATE INDEX or EXCLUDE that starts at USING. */
static status put_using(struct fn_call *call, struct buf *out, const struct table_desc *t,
                        const struct index_desc *x, bool pretty, bool as_exclusion)
{
    SCOPED(buf) struct buf predicate = {0};

    buf_append_cstr(out, " USING ");
    put_name(call, out, index_method_def(x->method)->name);
    buf_append_cstr(out, " (");
    for (size_t i = 0; i < x->part_count; i++) {
        buf_append_cstr(out, i > 0 ? ", " : "");
        TRY_RETURN(put_part(call, out, t, &x->parts[i], pretty));
        put_order(call, out, x, &x->parts[i]);
        if (as_exclusion)
            put_exclusion(call, out, x->parts[i].exclusion_operator);
    }
    buf_append_cstr(out, ")");
    put_includes(call, out, t, x);
    if (x->nulls_not_distinct)
        buf_append_cstr(out, " NULLS NOT DISTINCT");
    put_options(out, " WITH (", x->options_text);
    if (x->predicate_text != NULL) {
        TRY_RETURN(print_stored(call, x->predicate_text, t, pretty, &predicate));
        buf_printf(out, as_exclusion ? " WHERE (%s)" : " WHERE %s", buf_cstr(&predicate));
    }
    return STATUS_OK;
}

static status put_index(struct fn_call *call, struct buf *out, const struct table_desc *t,
                        const struct index_desc *x, bool pretty)
{
    buf_printf(out, "CREATE %sINDEX ", index_is_unique_key(x) ? "UNIQUE " : "");
    put_name(call, out, x->name);
    buf_append_cstr(out, table_is_partitioned(t) ? " ON ONLY " : " ON ");
    put_relation(call, out, t, !pretty);
    return put_using(call, out, t, x, pretty, false);
}

FN(pg_get_indexdef)
{
    SCOPED(buf) struct buf   text = {0};
    const struct table_desc *t;
    const struct index_desc *x;
    int64_t                  column = call->arg_count > 1 ? args[1].i : 0;
    bool                     pretty = is_pretty(call, args, 2);

    *null = !catalog_peek_index(call->context->catalog, (uint32_t)args[0].i, &t, &x);
    if (*null)
        return STATUS_OK;
    if (column == 0)
        TRY_RETURN(put_index(call, &text, t, x, pretty));
    else if (column > 0 && (size_t)column <= x->part_count)
        TRY_RETURN(put_part(call, &text, t, &x->parts[column - 1], pretty));
    else if (column > 0 && (size_t)column <= x->part_count + x->include_count)
        put_name(call, &text, t->columns[x->include[(size_t)column - x->part_count - 1] - 1].name);
    put_text(call, out, null, &text);
    return STATUS_OK;
}

/* ---- partitions ---- */

static const struct table_desc *peek_table(const struct fn_call *call, datum oid)
{
    return call->context->catalog != NULL
               ? catalog_peek_table(call->context->catalog, (uint32_t)oid.i)
               : NULL;
}

FN(pg_get_partkeydef)
{
    SCOPED(buf) struct buf   text = {0};
    const struct table_desc *t = peek_table(call, args[0]);

    *null = true;
    if (t == NULL || !table_is_partitioned(t))
        return STATUS_OK;
    const struct partitioning *p = &t->hierarchy.partitioning;
    struct index_desc         *x = ARENA_NEW(call->arena, struct index_desc);

    x->method = p->strategy == PARTITION_HASH ? METHOD_HASH : METHOD_BTREE;
    buf_append_cstr(&text, p->strategy == PARTITION_HASH   ? "HASH ("
                           : p->strategy == PARTITION_LIST ? "LIST ("
                                                           : "RANGE (");
    for (size_t i = 0; i < p->part_count; i++) {
        buf_append_cstr(&text, i > 0 ? ", " : "");
        TRY_RETURN(put_part(call, &text, t, &p->parts[i], false));
        put_order(call, &text, x, &p->parts[i]);
    }
    buf_append_cstr(&text, ")");
    put_text(call, out, null, &text);
    return STATUS_OK;
}

FN(pg_get_partition_constraintdef)
{
    SCOPED(buf) struct buf   text = {0};
    const struct table_desc *t = peek_table(call, args[0]);
    struct expr             *e = NULL;

    *null = true;
    if (t != NULL)
        TRY_RETURN(partition_constraint(call->context, call->arena, t, &e));
    if (e == NULL)
        return STATUS_OK;
    TRY_RETURN(print_bound(call, e, t, false, &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

/* ---- pg_get_constraintdef ---- */

static void put_action(struct buf *out, const char *event, enum fk_action action)
{
    switch (action) {
    case FK_NO_ACTION:
        return;
    case FK_RESTRICT:
        buf_printf(out, " ON %s RESTRICT", event);
        return;
    case FK_CASCADE:
        buf_printf(out, " ON %s CASCADE", event);
        return;
    case FK_SET_NULL:
        buf_printf(out, " ON %s SET NULL", event);
        return;
    case FK_SET_DEFAULT:
        buf_printf(out, " ON %s SET DEFAULT", event);
        return;
    }
}

static void put_foreign_key(struct fn_call *call, struct buf *out, const struct table_desc *t,
                            const struct constraint_desc *c)
{
    const struct object *ref = view_peek(call->context->catalog, OBJECT_TABLE, c->ref_table_oid);

    buf_append_cstr(out, "FOREIGN KEY (");
    put_columns(call, out, t, c->columns, c->column_count);
    buf_append_cstr(out, ") REFERENCES ");
    if (ref == NULL)
        return;
    put_relation(call, out, ref->table, false);
    buf_append_cstr(out, "(");
    put_columns(call, out, ref->table, c->ref_columns, c->column_count);
    buf_append_cstr(out, c->match_full ? ") MATCH FULL" : ")");
    put_action(out, "UPDATE", c->on_update);
    put_action(out, "DELETE", c->on_delete);
    if (c->on_delete_set_count > 0) {
        buf_append_cstr(out, " (");
        put_columns(call, out, t, c->on_delete_set, c->on_delete_set_count);
        buf_append_cstr(out, ")");
    }
}

static void put_key(struct fn_call *call, struct buf *out, const struct table_desc *t,
                    const struct constraint_desc *c)
{
    size_t                   position = table_index_position(t, c->index_oid);
    const struct index_desc *x = position < t->index_count ? &t->indexes[position] : NULL;

    buf_append_cstr(out, c->kind == CONSTRAINT_PRIMARY ? "PRIMARY KEY" : "UNIQUE");
    if (c->kind == CONSTRAINT_UNIQUE && x != NULL && x->nulls_not_distinct)
        buf_append_cstr(out, " NULLS NOT DISTINCT");
    buf_append_cstr(out, " (");
    put_columns(call, out, t, c->columns, c->column_count);
    buf_append_cstr(out, ")");
    if (x != NULL)
        put_includes(call, out, t, x);
    /* PostgreSQL omits storage parameters, but they are needed to recreate the key from this
     * text. */
    if (x != NULL && x->shard_count > 0)
        put_options(out, " WITH (", x->options_text);
}

static status put_constraint(struct fn_call *call, struct buf *out, const struct table_desc *t,
                             const struct constraint_desc *c, bool pretty)
{
    SCOPED(buf) struct buf check = {0};

    switch (c->kind) {
    case CONSTRAINT_PRIMARY:
    case CONSTRAINT_UNIQUE:
        put_key(call, out, t, c);
        break;
    case CONSTRAINT_EXCLUSION:
        buf_append_cstr(out, "EXCLUDE");
        TRY_RETURN(put_using(call, out, t, &t->indexes[table_index_position(t, c->index_oid)],
                             pretty, true));
        break;
    case CONSTRAINT_FOREIGN:
        put_foreign_key(call, out, t, c);
        break;
    case CONSTRAINT_CHECK:
        TRY_RETURN(print_stored(call, c->check_text, t, pretty, &check));
        buf_append_cstr(out, "CHECK (");
        buf_append_slice(out, buf_slice(&check));
        buf_append_cstr(out, c->no_inherit ? ") NO INHERIT" : ")");
        break;
    }
    if (c->deferrable)
        buf_append_cstr(out, " DEFERRABLE");
    if (c->initially_deferred)
        buf_append_cstr(out, " INITIALLY DEFERRED");
    if (!c->validated)
        buf_append_cstr(out, " NOT VALID");
    return STATUS_OK;
}

FN(pg_get_constraintdef)
{
    SCOPED(buf) struct buf text = {0};

    *null = true;
    if (call->context->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(call->context->catalog));
    uint32_t                      oid = (uint32_t)args[0].i;
    const struct table_desc      *t = catalog_table_of_part(call->context->catalog, oid);
    const struct constraint_desc *c = t != NULL ? table_constraint_by_oid(t, oid) : NULL;

    if (c != NULL) {
        TRY_RETURN(put_constraint(call, &text, t, c, is_pretty(call, args, 1)));
        put_text(call, out, null, &text);
        return STATUS_OK;
    }
    if (t != NULL && trigger_by_oid(t, oid) != NULL && trigger_by_oid(t, oid)->oid != oid) {
        *null = false;
        out->s = slice_cstr(trigger_constraint_text(trigger_by_oid(t, oid)));
        return STATUS_OK;
    }
    TRY_RETURN(domain_check_print(call->context, call->arena, (uint32_t)args[0].i,
                                  is_pretty(call, args, 1), &text));
    if (text.size > 0)
        put_text(call, out, null, &text);
    return STATUS_OK;
}

/* ---- pg_get_viewdef ---- */

static status put_view(struct fn_call *call, const struct table_desc *view, bool pretty, int wrap,
                       struct buf *text)
{
    struct query *q;

    TRY_RETURN(bind_view_text(call->context, call->arena, view, &q));
    TRY_RETURN(deparse_query(call->context, call->arena, q, pretty ? DEPARSE_PRETTY : DEPARSE_PLAIN,
                             wrap, text));
    buf_append_cstr(text, ";");
    return STATUS_OK;
}

/* Returns NULL unless the OID is that of a view with a stored definition. */
static const struct table_desc *find_view(const struct fn_call *call, uint32_t oid)
{
    const struct object *o = call->context->catalog == NULL
                                 ? NULL
                                 : view_peek(call->context->catalog, OBJECT_TABLE, oid);

    return o != NULL && o->table->view_text != NULL ? o->table : NULL;
}

/* The second argument is the pretty flag or the wrap column. */
static status print_view(struct fn_call *call, uint32_t oid, const datum *args, datum *out,
                         bool *null)
{
    bool                     wide = call->arg_count > 1 && call->fn->arg_types[1] == OID_INT4;
    const struct table_desc *view = find_view(call, oid);
    SCOPED(buf) struct buf   text = {0};

    *null = true;
    if (view == NULL)
        return STATUS_OK;
    TRY_RETURN(
        put_view(call, view, wide || is_pretty(call, args, 1), wide ? (int)args[1].i : 0, &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

FN(pg_get_viewdef)
{
    return print_view(call, (uint32_t)args[0].i, args, out, null);
}

FN(pg_get_viewdef_name)
{
    uint32_t oid = 0;

    TRY_RETURN(reg_find(call->context, call->arena, OID_REGCLASS, args[0].s, &oid));
    return print_view(call, oid, args, out, null);
}

/* ---- pg_get_ruledef ---- */

/* In PostgreSQL a view has a rule. Here that rule has a synthetic OID. */
FN(pg_get_ruledef)
{
    uint32_t                 oid = (uint32_t)args[0].i;
    const struct table_desc *view =
        (oid & OID_MADE_UP) != 0 ? find_view(call, oid & ~OID_MADE_UP) : NULL;
    bool                   pretty = is_pretty(call, args, 1);
    SCOPED(buf) struct buf text = {0};

    if (view == NULL) {
        const char *written;

        TRY_RETURN(rule_definition(call->context, call->arena, oid, pretty, &written));
        *null = written == NULL;
        out->s = slice_cstr(*null ? "" : written);
        return STATUS_OK;
    }
    buf_append_cstr(&text, "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO ");
    put_relation(call, &text, view, !pretty);
    buf_append_cstr(&text, " DO INSTEAD ");
    TRY_RETURN(put_view(call, view, pretty, 0, &text));
    put_text(call, out, null, &text);
    return STATUS_OK;
}

/* ---- pg_indexes ---- */

static status index_row(struct rows *r, const struct table_desc *t, const struct index_desc *x)
{
    SCOPED(buf) struct buf text = {0};
    struct fn_call         call = {.context = r->c, .arena = r->a};
    const struct object   *schema = view_peek(r->v, OBJECT_SCHEMA, t->schema_oid);

    TRY_RETURN(put_index(&call, &text, t, x, false));
    row_begin(r);
    row_text(r, COLUMN_AT(pg_indexes, schemaname), schema != NULL ? schema->schema->name : NULL);
    row_text(r, COLUMN_AT(pg_indexes, tablename), t->name);
    row_text(r, COLUMN_AT(pg_indexes, indexname), x->name);
    row_text(r, COLUMN_AT(pg_indexes, indexdef), arena_strdup(r->a, buf_cstr(&text)));
    return row_end(r);
}

status scan_pg_indexes(struct rows *r)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < list[i]->index_count; j++)
            if (list[i]->indexes[j].oid != 0)
                TRY_RETURN(index_row(r, list[i], &list[i]->indexes[j]));
    return STATUS_OK;
}
