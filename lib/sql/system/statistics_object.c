/* Statistics objects: their definition, pg_statistic_ext, and the functions that print them. */
#include "sql/system/statistics_object.h"

#include "sql/catalog/stored/encode_query.h"
#include "sql/system/rows.h"
#include "sql/catalog/search.h"
#include "sql/func/implement.h"
#include "sql/catalog/database_traits.h"

static const struct {
    const char *word;
    char        letter;
} kinds[] = {{"ndistinct", 'd'}, {"dependencies", 'f'}, {"mcv", 'm'}}; /* by bit */

uint32_t statistics_kind_named(const char *word)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if (strcmp(word, kinds[i].word) == 0)
            return 1u << i;
    return 0;
}

size_t statistics_columns(const struct named_desc *n, int32_t columns[STATISTICS_PARTS_MAX])
{
    size_t count = n->number >> 4 & 0xf;

    if (n->number >> 8 == 1 || count > STATISTICS_PARTS_MAX || count >= n->need_count)
        return 0;
    for (size_t i = 0; i < count; i++)
        columns[i] = n->needs[i + 1].column;
    return count;
}

status statistics_objects_of(struct catalog_view *v, struct arena *a, uint32_t table_oid,
                             const struct named_desc ***out, size_t *count)
{
    TRY_RETURN(catalog_view_validate(v));
    struct descriptors users = catalog_users_of(v, a, table_oid);

    *out = users.named;
    *count = 0;
    for (size_t i = 0; i < users.named_count; i++) {
        const struct named_desc *n = users.named[i];

        if (n->kind == OBJECT_EXTENDED_STATISTICS && n->need_count > 0 &&
            n->needs[0].oid == table_oid)
            (*out)[(*count)++] = n;
    }
    return STATUS_OK;
}

status statistics_object_read(struct sql_context *c, struct arena *a, const struct named_desc *n,
                              struct statistics_object *out)
{
    struct stored_query stored;
    struct query       *q;

    TRY_RETURN(stored_query_unpack(a, n->data, &stored));
    TRY_RETURN(bind_view_text(c, a,
                              &(struct table_desc){.name = n->name,
                                                   .view_text = stored.text,
                                                   .source_count = stored.source_count,
                                                   .sources = stored.sources},
                              &q));
    if (q->table_count != 1 || q->tables[0]->table == NULL ||
        q->target_count > STATISTICS_PARTS_MAX)
        return status_new(ST_CORRUPT, "statistics object \"%s\" cannot be read", n->name);
    *out = (struct statistics_object){.table = q->tables[0]->table,
                                      .kinds = n->number & STATISTICS_ALL_KINDS,
                                      .target = (int32_t)(n->number >> 8) - 1,
                                      .count = q->target_count};
    for (size_t i = 0; i < q->target_count; i++) {
        out->parts[i] = q->targets[i].expr;
        if (i == out->column_count && out->parts[i]->kind == EXPR_COLUMN)
            out->column_count++;
    }
    return STATUS_OK;
}

/* ---- printing ---- */

/* The parts from `first` on. */
static status print_parts(struct sql_context *c, struct arena *a, const struct statistics_object *s,
                          size_t first, enum deparse_form form, struct buf *out)
{
    for (size_t i = first; i < s->count; i++) {
        bool is_bare = i < s->column_count || expr_is_function(s->parts[i]);

        buf_printf(out, "%s%s", i > first ? ", " : "", is_bare ? "" : "(");
        TRY_RETURN(deparse_expr(c, a, s->parts[i], s->table, form, out));
        buf_append_cstr(out, is_bare ? "" : ")");
    }
    return STATUS_OK;
}

static void print_kinds(const struct statistics_object *s, struct buf *out)
{
    const char *before = " (";

    if (s->kinds == STATISTICS_ALL_KINDS || s->count == 1)
        return;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if ((s->kinds & 1u << i) == 0)
            continue;
        buf_printf(out, "%s%s", before, kinds[i].word);
        before = ", ";
    }
    buf_append_cstr(out, ")");
}

static void print_name(const struct catalog_view *v, uint32_t schema_oid, const char *name,
                       struct buf *out)
{
    const struct schema_desc *schema = catalog_peek_schema(v, schema_oid);

    if (schema != NULL) {
        catalog_quote(v, schema->name, out);
        buf_append_cstr(out, ".");
    }
    catalog_quote(v, name, out);
}

/* *n is NULL if no statistics object has this OID. */
static status find(struct fn_call *call, datum oid, const struct named_desc **n,
                   struct statistics_object *out)
{
    struct catalog_view *v = call->context->catalog;

    *n = NULL;
    if (v == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(v));
    *n = catalog_pin_named(v, (uint32_t)oid.i);
    if (*n != NULL && (*n)->kind != OBJECT_EXTENDED_STATISTICS)
        *n = NULL;
    return *n != NULL ? statistics_object_read(call->context, call->arena, *n, out) : STATUS_OK;
}

static status print_object(struct fn_call *call, datum oid, bool is_whole, datum *out, bool *null)
{
    struct catalog_view     *v = call->context->catalog;
    SCOPED(buf) struct buf   text = {0};
    const struct named_desc *n;
    struct statistics_object s;

    TRY_RETURN(find(call, oid, &n, &s));
    *null = n == NULL;
    if (*null)
        return STATUS_OK;
    if (is_whole) {
        buf_append_cstr(&text, "CREATE STATISTICS ");
        print_name(v, n->schema_oid, n->name, &text);
        print_kinds(&s, &text);
        buf_append_cstr(&text, " ON ");
    }
    TRY_RETURN(print_parts(call->context, call->arena, &s, 0, DEPARSE_PRETTY, &text));
    if (is_whole) {
        buf_append_cstr(&text, " FROM ");
        print_name(v, catalog_table_is_visible(v, s.table) ? 0 : s.table->schema_oid, s.table->name,
                   &text);
    }
    return fn_return_text(call, buf_slice(&text), out);
}

FN(pg_get_statisticsobjdef)
{
    return print_object(call, args[0], true, out, null);
}

FN(pg_get_statisticsobjdef_columns)
{
    return print_object(call, args[0], false, out, null);
}

/* ---- pg_statistic_ext ---- */

static status object_row(struct rows *r, const struct named_desc *n)
{
    SCOPED(buf) struct buf   letters = {0}, expressions = {0};
    int64_t                  keys[STATISTICS_PARTS_MAX];
    struct statistics_object s;

    TRY_RETURN(statistics_object_read(r->c, r->a, n, &s));
    TRY_RETURN(print_parts(r->c, r->a, &s, s.column_count, DEPARSE_STORED, &expressions));
    for (size_t i = 0; i < s.column_count; i++)
        keys[i] = s.parts[i]->column.column;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        if ((s.kinds & 1u << i) != 0)
            buf_printf(&letters, ",%c", kinds[i].letter);
    buf_append_cstr(&letters, expressions.size > 0 ? ",e}" : "}");
    row_begin(r);
    row_int(r, COLUMN_AT(pg_statistic_ext, oid), n->oid);
    row_int(r, COLUMN_AT(pg_statistic_ext, stxrelid), s.table->oid);
    row_text(r, COLUMN_AT(pg_statistic_ext, stxname), n->name);
    row_int(r, COLUMN_AT(pg_statistic_ext, stxnamespace), n->schema_oid);
    row_int(r, COLUMN_AT(pg_statistic_ext, stxowner), n->owner_oid);
    if (s.target >= 0 || !dialect_has(r->c, SINCE_17_CATALOGS))
        row_int(r, COLUMN_AT(pg_statistic_ext, stxstattarget), s.target);
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_statistic_ext, stxkeys), keys, s.column_count, true));
    TRY_RETURN(row_input(r, COLUMN_AT(pg_statistic_ext, stxkind),
                         arena_printf(r->a, "{%s", buf_cstr(&letters) + 1)));
    if (expressions.size > 0)
        row_text(r, COLUMN_AT(pg_statistic_ext, stxexprs),
                 arena_strdup(r->a, buf_cstr(&expressions)));
    return row_end(r);
}

status scan_pg_statistic_ext(struct rows *r)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_EXTENDED_STATISTICS, &list, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(object_row(r, list[i]));
    return STATUS_OK;
}
