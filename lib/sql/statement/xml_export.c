/* query_to_xml(), and the same for a table, a schema and the database. */
#include <stdlib.h>

#include "sql/access/access.h"
#include "sql/func/implement.h"
#include "sql/func/text/text.h"
#include "sql/statement/inner_query.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/xml/xml.h"

/* The name and query of each table that the user may read. */
#define TABLES_SQL                                                                                 \
    "SELECT relname::pg_catalog.text, pg_catalog.concat('TABLE ', oid::pg_catalog.regclass) "      \
    "FROM pg_catalog.pg_class WHERE relnamespace = %u AND relkind IN ('r', 'm', 'v') "             \
    "AND pg_catalog.has_table_privilege(oid, 'SELECT') ORDER BY relname"

struct export
{
    struct fn_call *call;
    bool            shows_nulls, is_forest;
    slice namespace;
    struct buf out;
};

/* Only the outermost elements declare the namespaces. */
static void open_element(struct export *e, const char *name, bool is_outermost)
{
    buf_printf(&e->out, "<%s", name);
    if (is_outermost)
        buf_append_cstr(&e->out, " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"");
    if (is_outermost && e->namespace.size > 0) {
        buf_append_cstr(&e->out, " xmlns=\"");
        buf_append_slice(&e->out, e->namespace);
        buf_put_u8(&e->out, '"');
    }
    buf_append_cstr(&e->out, ">\n");
}

/* ---- the rows of a query ---- */

struct rows_export {
    struct export *e;
    struct arena  *a;
    const char    *row_name;
    bool           is_outermost; /* each row */
    const char   **names;
    size_t         column_count;
};

static status name_columns(void *arg, const struct result_column *columns, size_t count)
{
    struct rows_export *r = arg;

    r->names = ARENA_ARRAY(r->a, const char *, count + 1);
    r->column_count = count;
    for (size_t i = 0; i < count; i++)
        r->names[i] = xml_name_of(r->a, columns[i].name, true);
    return STATUS_OK;
}

static status put_row(const struct rows_export *r, struct fn_call *call, const struct batch *b,
                      size_t at)
{
    struct buf *out = &r->e->out;

    open_element(r->e, r->row_name, r->is_outermost);
    for (size_t k = 0; k < r->column_count; k++) {
        const struct column *c = &b->columns[k];

        if (c->nulls[at] && r->e->shows_nulls)
            buf_printf(out, "  <%s xsi:nil=\"true\"/>\n", r->names[k]);
        if (c->nulls[at])
            continue;
        buf_printf(out, "  <%s>", r->names[k]);
        TRY_RETURN(xml_put_value(call, c->type, c->values[at], out));
        buf_printf(out, "</%s>\n", r->names[k]);
    }
    buf_printf(out, "</%s>\n\n", r->row_name);
    TRY_RETURN(fn_work(call, 16 * (r->column_count + 1)));
    return mem_account_check(out->account);
}

static status put_batch(void *arg, const struct batch *b)
{
    const struct rows_export   *r = arg;
    struct fn_call              call = *r->e->call;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(r->a), arena_account(r->a));

    call.arena = a;
    for (size_t i = 0; i < batch_live_count(b); i++)
        TRY_RETURN(put_row(r, &call, b, batch_live_row(b, i)));
    return STATUS_OK;
}

/* `table` NULL: the rows have no name. */
static status put_query(struct export *e, slice query, const char *table, bool is_outermost)
{
    SCOPED(arena)
    struct arena      *a = arena_new(arena_heap(e->call->arena), arena_account(e->call->arena));
    const char        *name = table != NULL ? xml_name_of(a, table, true) : "table";
    struct rows_export r = {.e = e,
                            .a = a,
                            .row_name = e->is_forest && table != NULL ? name : "row",
                            .is_outermost = e->is_forest && is_outermost};

    if (!e->is_forest) {
        open_element(e, name, is_outermost);
        buf_put_u8(&e->out, '\n');
    }
    TRY_RETURN(inner_query_run(
        e->call->context,
        &(struct inner_query){.text = query,
                              .fault = "the query must be a SELECT that writes nothing",
                              .describe = name_columns,
                              .sink = put_batch,
                              .sink_arg = &r}));
    if (!e->is_forest)
        buf_printf(&e->out, "</%s>\n", name);
    return STATUS_OK;
}

/* ---- lists from the catalog: rows of a name and a text ---- */

struct entry {
    const char *name, *text;
};

struct entries {
    struct arena *a;
    struct entry *items;
    size_t        count, capacity;
};

static status keep_entries(void *arg, const struct batch *b)
{
    struct entries *l = arg;

    for (size_t i = 0; i < batch_live_count(b); i++) {
        size_t at = batch_live_row(b, i);

        if (b->columns[0].nulls[at] || b->columns[1].nulls[at])
            continue;
        ARENA_GROW(l->a, l->items, l->count, l->capacity);
        l->items[l->count++] = (struct entry){arena_cstr(l->a, b->columns[0].values[at].s),
                                              arena_cstr(l->a, b->columns[1].values[at].s)};
    }
    return arena_check(l->a);
}

static status list(const struct export *e, const char *query, struct entries *out)
{
    *out = (struct entries){.a = e->call->arena};
    return inner_query_run(e->call->context,
                           &(struct inner_query){.text = slice_cstr(query),
                                                 .type = OID_TEXT,
                                                 .column_count = 2,
                                                 .fault = "the catalog has other columns",
                                                 .is_builtin = true,
                                                 .sink = keep_entries,
                                                 .sink_arg = out});
}

static status put_schema(struct export *e, uint32_t oid, const char *schema, bool is_outermost)
{
    const char    *name = xml_name_of(e->call->arena, schema, true);
    struct entries tables;

    TRY_RETURN(list(e, arena_printf(e->call->arena, TABLES_SQL, oid), &tables));
    open_element(e, name, is_outermost);
    buf_put_u8(&e->out, '\n');
    for (size_t i = 0; i < tables.count; i++) {
        TRY_RETURN(put_query(e, slice_cstr(tables.items[i].text), tables.items[i].name, false));
        buf_put_u8(&e->out, '\n');
    }
    buf_printf(&e->out, "</%s>\n", name);
    return STATUS_OK;
}

/* ---- the functions ---- */

typedef status export_fn(struct export *e, datum subject);

static status export_query(struct export *e, datum query)
{
    return put_query(e, query.s, NULL, true);
}

static status export_table(struct export *e, datum table)
{
    struct arena *a = e->call->arena;
    uint32_t      schema;
    const char   *name;
    slice         written;

    TRY_RETURN(text_of_value(e->call, OID_REGCLASS, table, &written));
    if (!catalog_relation_name(e->call->context->catalog, (uint32_t)table.i, &schema, &name))
        return status_new(ST_UNDEFINED_TABLE, "relation with OID %u does not exist",
                          (uint32_t)table.i);
    return put_query(e, slice_cstr(arena_printf(a, "TABLE %.*s", SLICE_FMT(written))),
                     arena_strdup(a, name), true);
}

static status export_schema(struct export *e, datum schema)
{
    struct sql_context       *c = e->call->context;
    const char               *name = arena_cstr(e->call->arena, schema.s);
    const struct schema_desc *found;

    TRY_RETURN(catalog_schema_by_name(c->catalog, name, &found));
    if (found == NULL)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name);
    TRY_RETURN(access_check(c->catalog, c->user_oid, ACL_ON_SCHEMA, found->oid, ACL_USAGE));
    return put_schema(e, found->oid, name, true);
}

static status export_database(struct export *e, UNUSED datum none)
{
    const char    *name = xml_name_of(e->call->arena, e->call->context->database, true);
    struct entries schemas;

    TRY_RETURN(
        list(e,
             "SELECT nspname::pg_catalog.text, oid::pg_catalog.text "
             "FROM pg_catalog.pg_namespace WHERE pg_catalog.has_schema_privilege(oid, 'USAGE') "
             "AND nspname !~ '^(pg_|(information_schema|linera_catalog)$)' ORDER BY nspname",
             &schemas));
    open_element(e, name, true);
    buf_put_u8(&e->out, '\n');
    for (const struct entry *s = schemas.items; schemas.count-- > 0; s++) {
        TRY_RETURN(put_schema(e, (uint32_t)strtoul(s->text, NULL, 10), s->name, false));
        buf_put_u8(&e->out, '\n');
    }
    buf_printf(&e->out, "</%s>\n", name);
    return STATUS_OK;
}

/* The last three arguments of all functions are nulls, tableforest and targetns. */
static status run_export(struct fn_call *call, const datum *args, export_fn *fn, datum *out)
{
    const datum *options = args + call->arg_count - 3;
    struct export e = {call, options[0].b, options[1].b, .namespace = options[2].s};
    status st;

    buf_init_in(&e.out, call->arena);
    st = fn(&e, args[0]);
    /* xml_name_of() has escaped a widened byte. */
    if (st_ok(st) && sql_ascii_is_on(call->context) && strstr(buf_cstr(&e.out), "_xF7") != NULL)
        st = status_new(ST_FEATURE_NOT_SUPPORTED,
                        "an XML name with non-ASCII bytes is not supported in encoding SQL_ASCII");
    if (st_ok(st))
        st = mem_account_check(e.out.account);
    if (st_ok(st))
        st = fn_return_text(call, buf_slice(&e.out), out);
    buf_deinit(&e.out);
    return st;
}

FN(query_to_xml)
{
    return run_export(call, args, export_query, out);
}

FN(table_to_xml)
{
    return run_export(call, args, export_table, out);
}

FN(schema_to_xml)
{
    return run_export(call, args, export_schema, out);
}

FN(database_to_xml)
{
    return run_export(call, args, export_database, out);
}
