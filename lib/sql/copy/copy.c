/* COPY: its columns, and TO STDOUT, which runs the plan of a SELECT. */
#include <stdio.h>

#include "sql/bind/rewrite/trigger.h"
#include "sql/catalog/catalog.h"
#include "sql/catalog/database_traits.h"
#include "sql/copy/copy_binary.h"
#include "sql/copy/copy_internal.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/type.h"

/* ---- what is copied ---- */

const char *copy_quoted(struct arena *a, const char *name)
{
    char *out = arena_alloc(a, strlen(name) * 2 + 3), *at = out;

    *at++ = '"';
    for (; *name != '\0'; name++) {
        if (*name == '"')
            *at++ = '"';
        *at++ = *name;
    }
    *at++ = '"';
    *at = '\0';
    return out;
}

static status resolve_columns(struct copy *c)
{
    const struct table_desc *t = c->table;

    c->columns =
        ARENA_ARRAY(c->arena, const struct column_desc *, t->column_count + c->stmt->n_attlist);
    for (size_t i = 0; i < c->stmt->n_attlist; i++) {
        const char *name = c->stmt->attlist[i]->string->sval;

        c->columns[i] = table_column_by_name(t, name);
        if (c->columns[i] == NULL)
            return status_new(ST_UNDEFINED_COLUMN,
                              "column \"%s\" of relation \"%s\" does not exist", name, t->name);
        if (c->columns[i]->generated_stored)
            return status_detail(status_new(ST_INVALID_COLUMN_REFERENCE,
                                            "column \"%s\" is a generated column", name),
                                 "Generated columns cannot be used in COPY.");
        for (size_t k = 0; k < i; k++) {
            if (c->columns[k] == c->columns[i])
                return status_new(ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                                  name);
        }
        c->column_count++;
    }
    for (size_t i = 0; c->stmt->n_attlist == 0 && i < t->column_count; i++) {
        if (!t->columns[i].dropped && !t->columns[i].generated_stored)
            c->columns[c->column_count++] = &t->columns[i];
    }
    c->names = ARENA_ARRAY(c->arena, const char *, c->column_count);
    for (c->name_count = 0; c->name_count < c->column_count; c->name_count++)
        c->names[c->name_count] = c->columns[c->name_count]->name;
    return STATUS_OK;
}

/* Plan a generated statement or, if `text` is NULL, the query of COPY (query) TO. */
status copy_plan(struct copy *c, const char *text, slice whole)
{
    struct prepared *p = prepared_new(c->context, "");

    c->plan = p;
    if (text == NULL) {
        p->text = whole;
        p->node = c->stmt->query;
    } else {
        p->ignores_rules = true;
        TRY_RETURN(prepared_parse(c->context, p, slice_cstr(text)));
    }
    if (!statement_is_plannable(p->node))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "COPY of this statement is not supported");
    TRY_RETURN(prepared_plan(c->context, p, NULL));
    c->client->note_plan(c->context, p);
    return STATUS_OK;
}

static status resolve_query(struct copy *c, slice whole)
{
    const struct result_column *columns;

    TRY_RETURN(copy_plan(c, NULL, whole));
    if (!c->plan->has_rows)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
    columns = plan_result_columns(c->plan->planned->plan, &c->name_count);
    c->names = ARENA_ARRAY(c->arena, const char *, c->name_count);
    for (size_t i = 0; i < c->name_count; i++)
        c->names[i] = columns[i].name;
    return STATUS_OK;
}

static status resolve(struct copy *c, slice whole)
{
    const PgQuery__RangeVar *r = c->stmt->relation;
    const char              *schema;

    if (r == NULL) {
        TRY_RETURN(copy_set_options(c));
        if (c->stmt->query->node_case == PG_QUERY__NODE__NODE_MERGE_STMT &&
            !dialect_has(c->context, SINCE_17_MERGE))
            return status_new(ST_FEATURE_NOT_SUPPORTED, "MERGE not supported in COPY");
        return resolve_query(c, whole);
    }
    schema = cstr_or_null(r->schemaname);
    TRY_RETURN(catalog_lock_by_name(c->context->catalog, schema, r->relname,
                                    c->stmt->is_from ? TABLE_LOCK_WRITE : TABLE_LOCK_READ,
                                    &c->table));
    if (c->table == NULL)
        return catalog_relation_missing(c->context->catalog, schema, r->relname);
    if (relation_is_materialized(c->table))
        return status_new(ST_WRONG_OBJECT_TYPE, "cannot copy %s materialized view \"%s\"",
                          c->stmt->is_from ? "to" : "from", r->relname);
    if (c->table->kind != RELATION_TABLE &&
        !(c->stmt->is_from && triggers_take_over(c->table, QUERY_INSERT)))
        return status_hint(
            status_new(ST_WRONG_OBJECT_TYPE, "cannot copy %s \"%s\"",
                       c->table->kind == RELATION_VIEW ? "view" : "non-table relation", r->relname),
            "Try the COPY (SELECT ...) TO variant.");
    if (!c->stmt->is_from && table_is_partitioned(c->table))
        return status_hint(status_new(ST_WRONG_OBJECT_TYPE,
                                      "cannot copy from partitioned table \"%s\"", r->relname),
                           "Try the COPY (SELECT ...) TO variant.");
    TRY_RETURN(resolve_columns(c));
    return copy_set_options(c);
}

const char *copy_relation_text(struct copy *c)
{
    const PgQuery__RangeVar *r = c->stmt->relation;

    if (r->schemaname[0] == '\0')
        return copy_quoted(c->arena, r->relname);
    return arena_printf(c->arena, "%s.%s", copy_quoted(c->arena, r->schemaname),
                        copy_quoted(c->arena, r->relname));
}

/* ---- TO ---- */

static status send_line(struct copy *c, struct buf *line)
{
    if (recoder_is_on(&c->recoder) && !c->options.binary)
        TRY_RETURN(recode_tail(&c->recoder, 0, line, 0));
    TRY_RETURN(arena_check(c->arena)); /* it is whole */
    TRY_RETURN(sql_maybe_yield(c->context));
    return c->sink->copy_out_row(c->sink, buf_slice(line));
}

static status put_row(struct copy *c, const struct batch *b, size_t row, struct buf *line,
                      struct buf *cell)
{
    buf_reset(line);
    for (size_t i = 0; i < b->column_count; i++) {
        const struct column *column = &b->columns[i];
        bool                 is_null = column->may_be_null && column->nulls[row];
        const struct type   *t = type_by_oid(column->type);

        buf_reset(cell);
        if (!is_null)
            TRY_RETURN(t->output(c->context, t, column->values[row], cell));
        if (i > 0)
            buf_put_u8(line, (uint8_t)c->options.delimiter);
        copy_put_field(&c->options, line, buf_slice(cell), is_null,
                       c->options.force_quote != NULL && c->options.force_quote[i]);
    }
    buf_put_u8(line, '\n');
    return send_line(c, line);
}

static status put_binary_row(struct copy *c, const struct batch *b, size_t row, struct buf *line)
{
    buf_put_u16be(line, (uint16_t)b->column_count);
    for (size_t i = 0; i < b->column_count; i++) {
        const struct column *column = &b->columns[i];
        const struct type   *t = type_by_oid(column->type);
        size_t               at = line->size;

        buf_put_u32be(line, UINT32_MAX); /* null, unless a value follows */
        if (column->may_be_null && column->nulls[row])
            continue;
        TRY_RETURN(t->send(c->context, t, column->values[row], line));
        if (recoder_is_on(&c->recoder))
            TRY_RETURN(recode_tail(&c->recoder, t->oid, line, at + 4));
        put_u32be(line->data + at, (uint32_t)(line->size - at - 4));
    }
    TRY_RETURN(send_line(c, line));
    buf_reset(line); /* not earlier: as in PostgreSQL, the header is sent with the first row */
    return STATUS_OK;
}

static status put_header(struct copy *c, const struct result_column *columns, size_t count,
                         struct buf *line)
{
    for (size_t i = 0; i < count; i++) {
        if (i > 0)
            buf_put_u8(line, (uint8_t)c->options.delimiter);
        copy_put_field(&c->options, line, slice_cstr(columns[i].name), false, false);
    }
    buf_put_u8(line, '\n');
    return send_line(c, line);
}

struct output {
    struct copy *c;
    struct buf  *line, *cell;
};

static status put_rows(void *arg, const struct batch *b)
{
    const struct output *o = arg;

    for (size_t i = 0; i < batch_live_count(b); i++)
        TRY_RETURN(o->c->options.binary ? put_binary_row(o->c, b, batch_live_row(b, i), o->line)
                                        : put_row(o->c, b, batch_live_row(b, i), o->line, o->cell));
    return sql_check_interrupts(o->c->context);
}

enum copy_format copy_format_of(const struct copy *c)
{
    return c->options.binary ? COPY_BINARY : c->options.csv ? COPY_CSV : COPY_TEXT;
}

static status plan_select(struct copy *c)
{
    const char *list = "";

    for (size_t i = 0; i < c->column_count; i++)
        list = arena_printf(c->arena, "%s%s%s", list, i > 0 ? ", " : "",
                            copy_quoted(c->arena, c->columns[i]->name));
    return copy_plan(c,
                     arena_printf(c->arena, "SELECT %s FROM ONLY %s", list, copy_relation_text(c)),
                     SLICE_EMPTY);
}

static status copy_to(struct copy *c, uint64_t *rows)
{
    const struct result_column *columns;
    struct runner               r;
    struct buf                  line, cell;
    struct output               output = {c, &line, &cell};
    size_t                      count;
    status                      st;

    if (c->table != NULL)
        TRY_RETURN(plan_select(c));
    columns = plan_result_columns(c->plan->planned->plan, &count);
    runner_init(&r, c->context, c->plan, c->context->account);
    buf_init_in(&line, c->arena);
    buf_init_in(&cell, c->arena);
    r.is_lasting = true;
    TRY(st, runner_open(&r), out);
    TRY(st, c->sink->copy_out_begin(c->sink, copy_format_of(c), count), out);
    if (c->options.binary)
        copy_binary_put_header(&line);
    if (c->options.header)
        TRY(st, put_header(c, columns, count, &line), out);
    TRY(st, runner_run(&r, put_rows, &output, rows), out);
    if (c->options.binary) {
        copy_binary_put_trailer(&line);
        TRY(st, c->sink->copy_out_row(c->sink, buf_slice(&line)), out);
    }
    st = c->sink->copy_out_end(c->sink);

out:
    buf_deinit(&line);
    buf_deinit(&cell);
    runner_deinit(&r);
    return st;
}

/* ---- entry point ---- */

status copy_run(const struct copy_client *client, const PgQuery__CopyStmt *stmt, slice text,
                uint64_t *rows)
{
    SCOPED(arena)
    struct arena *a = arena_new(env_heap(client->context->env), client->context->account);
    struct copy   c = {.client = client,
                       .context = client->context,
                       .sink = client->sink,
                       .arena = a,
                       .stmt = stmt};
    status        st;

    if (stmt->filename[0] != '\0' || stmt->is_program)
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED,
                       "COPY to or from a file or program of the server is not supported"),
            "Use COPY ... FROM STDIN or TO STDOUT; psql's \\copy does.");
    TRY(st, resolve(&c, text), out);
    TRY(st, copy_set_columns(&c), out);
    if (c.encoding == NULL || c.options.binary)
        c.encoding = client->encoding;
    TRY(st, catalog_check_encoding(c.context), out);
    c.options.is_sql_ascii = sql_ascii_is_on(c.context);
    if (c.options.is_sql_ascii)
        recoder_keep_bytes(&c.recoder, c.encoding);
    else if (c.encoding != NULL)
        TRY(st, recoder_set(&c.recoder, c.encoding), out);
    st = stmt->is_from ? copy_from(&c, text, rows) : copy_to(&c, rows);

out:
    recoder_deinit(&c.recoder);
    prepared_unref(c.plan);
    return st;
}
