/* CREATE and ALTER STATISTICS. DROP, RENAME and COMMENT are the generic ones for named objects. */
#include "sql/ddl/named/statistics_object.h"

#include "sql/catalog/stored/encode_query.h"
#include "sql/system/statistics_object.h"
#include "sql/ddl/view.h"

enum { TARGET_MAX = 10000 };

/* ---- storing ---- */

static status query_text(const struct ddl *d, const struct statistics_object *s, const char **out)
{
    SCOPED(buf) struct buf text = {0};

    for (size_t i = 0; i < s->count; i++) {
        buf_append_cstr(&text, i == 0 ? "SELECT " : ", ");
        TRY_RETURN(deparse_expr(d->c, d->a, s->parts[i], s->table, DEPARSE_STORED, &text));
    }
    buf_append_cstr(&text, " FROM t");
    *out = arena_strdup(d->a, buf_cstr(&text));
    return STATUS_OK;
}

static void add_need(struct named_desc *n, const struct table_desc *t, int16_t column)
{
    n->needs[n->need_count++] =
        (struct named_need){.kind = OBJECT_TABLE, .oid = t->oid, .column = column, .is_part = true};
}

/* `n` has its name and its schema. */
static status store(const struct ddl *d, const struct statistics_object *s, struct named_desc *n)
{
    bool               *used = ARENA_ARRAY(d->a, bool, COLUMNS_MAX);
    struct view_source  source;
    struct stored_query stored = {.source_count = 1, .sources = &source};

    TRY_RETURN(catalog_new_oid(d->v, &n->oid));
    n->kind = OBJECT_EXTENDED_STATISTICS;
    n->database_oid = catalog_view_database(d->v);
    n->owner_oid = d->c->user_oid;
    TRY_RETURN(query_text(d, s, &stored.text));
    TRY_RETURN(view_describe_source(d, s->table, &source));
    source.schema = "";
    source.name = "t";
    n->data = stored_query_pack(d->a, &stored);
    n->number = statistics_number(s);
    n->needs = ARENA_ARRAY(d->a, struct named_need, s->table->column_count + 1);
    add_need(n, s->table, 0);
    for (size_t i = s->column_count; i < s->count; i++)
        expression_columns(s->parts[i], used);
    for (size_t i = 0; i < s->column_count; i++) {
        add_need(n, s->table, s->parts[i]->column.column);
        used[s->parts[i]->column.column - 1] = false;
    }
    for (size_t i = 0; i < s->table->column_count; i++)
        if (used[i])
            add_need(n, s->table, (int16_t)(i + 1));
    return catalog_put_named(d->v, n);
}

/* ---- CREATE STATISTICS ---- */

static status find_table(const struct ddl *d, const PgQuery__CreateStatsStmt *stmt,
                         const struct table_desc **out)
{
    if (stmt->n_relations != 1 || stmt->relations[0]->node_case != PG_QUERY__NODE__NODE_RANGE_VAR)
        return ddl_unsupported("CREATE STATISTICS only supports relation names in the FROM clause");
    return ddl_lock_relation(d, stmt->relations[0]->range_var, WANT_TABLE | WANT_MATERIALIZED,
                             false, TABLE_LOCK_EXTEND, out);
}

static status bind_part(const struct ddl *d, const struct table_desc *t,
                        const PgQuery__StatsElem *part, struct expr **out)
{
    const struct column_desc *column;

    if (part->expr != NULL)
        return bind_expression_node(d->c, d->a, part->expr, d->text, t, 0, -1, "index expression",
                                    out);
    if (column_is_system(part->name))
        return ddl_unsupported("statistics creation on system columns is not supported");
    column = table_column_by_name(t, part->name);
    if (column == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", part->name);
    *out = expr_new(d->a, EXPR_COLUMN, column->type, column->typmod, -1);
    (*out)->collation = column->collation;
    (*out)->column.column = column->number;
    return STATUS_OK;
}

/* Columns by number, then expressions as written. */
static status add_part(struct statistics_object *s, struct expr *e)
{
    bool   is_column = e->kind == EXPR_COLUMN && e->column.column > 0;
    size_t at = s->count++;

    for (size_t i = 0; i < at; i++)
        if (expr_equal(s->parts[i], e))
            return status_new(ST_DUPLICATE_COLUMN, "duplicate %s in statistics definition",
                              is_column ? "column name" : "expression");
    for (; is_column && at > 0 &&
           (at > s->column_count || s->parts[at - 1]->column.column > e->column.column);
         at--)
        s->parts[at] = s->parts[at - 1];
    s->parts[at] = e;
    s->column_count += is_column;
    return STATUS_OK;
}

static status bind_parts(const struct ddl *d, const PgQuery__CreateStatsStmt *stmt,
                         struct statistics_object *s)
{
    if (stmt->n_exprs > STATISTICS_PARTS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
                          STATISTICS_PARTS_MAX);
    for (size_t i = 0; i < stmt->n_exprs; i++) {
        struct expr *e = NULL;

        TRY_RETURN(bind_part(d, s->table, stmt->exprs[i]->stats_elem, &e));
        if (stmt->n_exprs > 1 && type_by_oid(e->type)->compare == NULL)
            return ddl_unsupported("type %s cannot be used in multivariate statistics because it "
                                   "has no default btree operator class",
                                   type_format(d->a, e->type, -1));
        TRY_RETURN(add_part(s, e));
    }
    if (s->count == 1 && s->column_count == 1)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "extended statistics require at least 2 columns");
    return STATUS_OK;
}

static status read_kinds(const PgQuery__CreateStatsStmt *stmt, struct statistics_object *s)
{
    if (s->count == 1 && stmt->n_stat_types > 0)
        return ddl_unsupported("when building statistics on a single expression, statistics kinds "
                               "may not be specified");
    for (size_t i = 0; i < stmt->n_stat_types; i++) {
        const char *word = ddl_node_string(stmt->stat_types[i]);

        if (statistics_kind_named(word) == 0)
            return status_new(ST_SYNTAX_ERROR, "unrecognized statistics kind \"%s\"", word);
        s->kinds |= statistics_kind_named(word);
    }
    if (s->kinds == 0 && s->count > 1)
        s->kinds = STATISTICS_ALL_KINDS;
    return STATUS_OK;
}

static status choose_name(const struct ddl *d, const struct statistics_object *s, const char **out)
{
    const struct table_desc *t = s->table;
    const char              *parts = NULL;
    uint32_t                 taken = 1;

    for (size_t i = 0; i < s->count; i++) {
        const char *part =
            i < s->column_count ? t->columns[s->parts[i]->column.column - 1].name : "expr";

        parts = i == 0 ? part : arena_printf(d->a, "%s_%s", parts, part);
    }
    for (unsigned i = 0; taken != 0; i++) {
        *out = object_name_make(d->a, t->name, parts,
                                i == 0 ? "stat" : arena_printf(d->a, "stat%u", i));
        TRY_RETURN(
            catalog_claim_name(d->v, OBJECT_EXTENDED_STATISTICS, t->schema_oid, *out, &taken));
    }
    return STATUS_OK;
}

static status create_unnamed(const struct ddl *d, const PgQuery__CreateStatsStmt *stmt,
                             struct statistics_object *s)
{
    struct named_desc n = {.schema_oid = s->table->schema_oid};

    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, n.schema_oid, ACL_CREATE));
    TRY_RETURN(bind_parts(d, stmt, s));
    TRY_RETURN(read_kinds(stmt, s));
    TRY_RETURN(choose_name(d, s, &n.name));
    return store(d, s, &n);
}

status ddl_create_statistics(const struct ddl *d, const PgQuery__CreateStatsStmt *stmt)
{
    struct statistics_object  s = {.target = -1};
    PgQuery__RangeVar         name = PG_QUERY__RANGE_VAR__INIT;
    const struct schema_desc *schema;
    uint32_t                  taken;

    TRY_RETURN(find_table(d, stmt, &s.table));
    if (stmt->n_defnames == 0)
        return create_unnamed(d, stmt, &s);
    name.relname = stmt->defnames[stmt->n_defnames - 1]->string->sval;
    if (stmt->n_defnames > 1)
        name.schemaname = stmt->defnames[stmt->n_defnames - 2]->string->sval;
    TRY_RETURN(ddl_target_schema(d, &name, &schema));
    TRY_RETURN(
        catalog_claim_name(d->v, OBJECT_EXTENDED_STATISTICS, schema->oid, name.relname, &taken));
    if (taken != 0) {
        status st = status_new(ST_DUPLICATE_OBJECT, "statistics object \"%s\" already exists%s",
                               name.relname, stmt->if_not_exists ? ", skipping" : "");

        if (!stmt->if_not_exists)
            return st;
        ddl_notice(d, st);
        return STATUS_OK;
    }
    TRY_RETURN(bind_parts(d, stmt, &s));
    TRY_RETURN(read_kinds(stmt, &s));
    if (s.count > s.column_count)
        ddl_notice(d, status_new(ST_SUCCESS,
                                 "the expressions of statistics object \"%s\" have no effect",
                                 name.relname));
    return store(d, &s, &(struct named_desc){.name = name.relname, .schema_oid = schema->oid});
}

/* ---- LIKE ---- */

/* LIKE keeps the column names, so the text of a part is valid for the new table too. */
static status move_to_table(const struct ddl *d, struct statistics_object *s,
                            const struct table_desc *t)
{
    for (size_t i = 0; i < s->count; i++) {
        SCOPED(buf) struct buf text = {0};

        TRY_RETURN(deparse_expr(d->c, d->a, s->parts[i], s->table, DEPARSE_STORED, &text));
        TRY_RETURN(bind_expression_text(d->c, d->a, buf_cstr(&text), t, 0, -1, &s->parts[i]));
    }
    s->table = t;
    s->target = -1;
    return STATUS_OK;
}

status statistics_copy_all(const struct ddl *d, const struct table_desc *from,
                           const struct table_desc *t, bool with_comments)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(statistics_objects_of(d->v, d->a, from->oid, &list, &count));
    for (size_t i = 0; i < count; i++) {
        struct named_desc        n = {.schema_oid = t->schema_oid,
                                      .comment = with_comments ? list[i]->comment : NULL};
        struct statistics_object s;

        TRY_RETURN(statistics_object_read(d->c, d->a, list[i], &s));
        TRY_RETURN(move_to_table(d, &s, t));
        TRY_RETURN(choose_name(d, &s, &n.name));
        TRY_RETURN(store(d, &s, &n));
    }
    return STATUS_OK;
}

/* ---- ALTER STATISTICS ... SET STATISTICS ---- */

/* *out is NULL when there is none. */
static status find_for_change(const struct ddl *d, const char *schema, const char *name,
                              const struct named_desc **out)
{
    for (uint32_t locked = 0;; locked = (*out)->oid) {
        TRY_RETURN(catalog_find_named(d->v, OBJECT_EXTENDED_STATISTICS, schema, name, out));
        if (*out != NULL && !access_has_role(d->v, d->c->user_oid, (*out)->owner_oid))
            return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of statistics object %s",
                              name);
        if (*out == NULL || (*out)->oid == locked)
            return STATUS_OK;
        TRY_RETURN(catalog_lock(d->v, OBJECT_EXTENDED_STATISTICS, (*out)->oid, true));
    }
}

status ddl_alter_statistics(const struct ddl *d, const PgQuery__AlterStatsStmt *stmt)
{
    size_t                   n = stmt->n_defnames;
    const char              *name = ddl_node_string(stmt->defnames[n - 1]);
    const struct named_desc *before;
    struct named_desc        after;
    struct statistics_object s;
    int target = stmt->stxstattarget != NULL ? stmt->stxstattarget->integer->ival : -1;

    if (target < -1)
        return status_new(ST_INVALID_PARAMETER_VALUE, "statistics target %d is too low", target);
    TRY_RETURN(
        find_for_change(d, n > 1 ? ddl_node_string(stmt->defnames[n - 2]) : NULL, name, &before));
    if (before == NULL && !stmt->missing_ok)
        return status_new(ST_UNDEFINED_OBJECT, "statistics object \"%s\" does not exist", name);
    if (before == NULL) {
        ddl_notice(
            d, status_new(ST_SUCCESS, "statistics object \"%s\" does not exist, skipping", name));
        return STATUS_OK;
    }
    TRY_RETURN(statistics_object_read(d->c, d->a, before, &s));
    s.target = MIN(target, TARGET_MAX);
    after = *before;
    after.number = statistics_number(&s);
    return catalog_put_named(d->v, &after);
}
