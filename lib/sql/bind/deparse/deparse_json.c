/* Prints the syntax of SQL/JSON as PostgreSQL does. */
#include "base/ascii.h"
#include "sql/bind/expressions/sql_json.h"
#include "sql/types/container/record.h"

enum { INDENT_JSON = 4 };

static void put(struct deparse *d, const char *text)
{
    buf_append_cstr(d->out, text);
}

static union sql_json_options options_at(const struct expr *e, size_t position)
{
    return sql_json_options_of(e->call.args[position]->constant.value);
}

static void put_name_at(struct deparse *d, const struct expr *e, size_t position)
{
    deparse_put_name(d, arena_cstr(d->a, e->call.args[position]->constant.value.s));
}

static void put_format(struct deparse *d, union sql_json_options o)
{
    put(d, o.has_format || o.form == SQL_JSON_FORMATTED ? " FORMAT JSON" : "");
    put(d, o.has_encoding ? " ENCODING UTF8" : "");
}

static void put_returning(struct deparse *d, const struct expr *e)
{
    put(d,
        d->out->size > 0 && d->out->data[d->out->size - 1] == '(' ? "RETURNING " : " RETURNING ");
    deparse_put_type(d, e->type, e->typmod);
    put_format(d, options_at(e, SQL_JSON_OPTIONS));
}

/* ---- constructors ---- */

static void put_values(struct deparse *d, struct expr *const *args, size_t count, bool has_keys)
{
    for (size_t i = 0; i < count; i++) {
        put(d, i == 0 ? "" : has_keys && i % 2 == 1 ? " : " : ", ");
        deparse_put_entry(d, args[i], true);
    }
}

static void put_constructor_options(struct deparse *d, const struct expr *e, bool has_values)
{
    union sql_json_options o = options_at(e, SQL_JSON_OPTIONS);
    bool                   is_object = o.form == SQL_JSON_OBJECT || o.form == SQL_JSON_OBJECTAGG;
    bool                   is_array = o.form == SQL_JSON_ARRAY || o.form == SQL_JSON_ARRAYAGG;

    put(d, is_object && o.skips_nulls ? " ABSENT ON NULL" : "");
    put(d, is_array && !o.skips_nulls && has_values ? " NULL ON NULL" : "");
    put(d, o.is_unique ? " WITH UNIQUE KEYS" : "");
    if (o.form != SQL_JSON_PARSE && o.form != SQL_JSON_SCALAR)
        put_returning(d, e);
}

static void put_aggregate(struct deparse *d, const struct expr *e)
{
    const struct expr *inner = e->call.args[SQL_JSON_FIRST];
    bool               has_keys = options_at(e, SQL_JSON_OPTIONS).form == SQL_JSON_OBJECTAGG;

    if (inner->kind == EXPR_WINDOW) {
        put_values(d, inner->window.args, inner->window.arg_count, has_keys);
    } else if (inner->kind == EXPR_AGGREGATE) {
        put_values(d, inner->aggregate.args, inner->aggregate.arg_count, has_keys);
        deparse_put_aggregate_order(d, inner);
    } else { /* in a plan */
        deparse_put(d, inner);
    }
    put_constructor_options(d, e, true);
    deparse_put_call_end(d, inner);
}

static void put_predicate(struct deparse *d, const struct expr *e)
{
    static const char *const tests[] = {"", " OBJECT", " ARRAY", " SCALAR"};
    union sql_json_options   o = options_at(e, SQL_JSON_OPTIONS);

    put(d, "(");
    deparse_put_operand(d, e, e->call.args[SQL_JSON_FIRST], true, true);
    buf_printf(d->out, " IS JSON%s%s)", tests[o.variant], o.is_unique ? " WITH UNIQUE KEYS" : "");
}

/* ---- queries ---- */

static void put_path(struct deparse *d, const struct expr *path)
{
    const struct type     *t = type_by_oid(OID_JSONPATH);
    SCOPED(buf) struct buf text = {0};

    if (path->kind != EXPR_CONST || path->constant.is_null || !st_ok(d->st)) {
        deparse_put_shown(d, path, false);
        return;
    }
    buf_init_in(&text, d->a);
    d->st = t->output(d->c, t, path->constant.value, &text);
    deparse_put_literal(d, buf_slice(&text));
}

static void put_behavior(struct deparse *d, union sql_json_options o, int event,
                         const struct expr *value)
{
    static const char *const words[] = {"NULL",    "ERROR",       "TRUE",         "FALSE",
                                        "UNKNOWN", "EMPTY ARRAY", "EMPTY OBJECT", "DEFAULT "};
    enum json_behavior       usual = o.form == SQL_JSON_EXISTS  ? BEHAVE_FALSE
                                     : o.form == SQL_JSON_TABLE ? BEHAVE_EMPTY_ARRAY
                                                                : BEHAVE_NULL;

    if (o.behavior[event] == usual)
        return;
    buf_printf(d->out, " %s", words[o.behavior[event]]);
    if (o.behavior[event] == BEHAVE_DEFAULT)
        deparse_put_shown(d, value, false);
    put(d, event == ON_EMPTY ? " ON EMPTY" : " ON ERROR");
}

static void put_query_options(struct deparse *d, union sql_json_options o,
                              struct expr *const *defaults)
{
    static const char *const wrappers[] = {" WITHOUT WRAPPER", " WITH CONDITIONAL WRAPPER",
                                           " WITH UNCONDITIONAL WRAPPER"};

    if (o.form == SQL_JSON_QUERY)
        buf_printf(d->out, "%s %s QUOTES", wrappers[o.variant], o.omits_quotes ? "OMIT" : "KEEP");
    put_behavior(d, o, ON_EMPTY, defaults[ON_EMPTY]);
    put_behavior(d, o, ON_ERROR, defaults[ON_ERROR]);
}

static void put_variable(struct deparse *d, const struct expr *e, size_t at)
{
    deparse_put_entry(d, e->call.args[at + 1], false);
    put(d, " AS ");
    put_name_at(d, e, at);
}

static void put_query(struct deparse *d, const struct expr *e)
{
    union sql_json_options o = options_at(e, SQL_JSON_OPTIONS);

    deparse_put_entry(d, e->call.args[SQL_JSON_DOCUMENT], true);
    put(d, ", ");
    put_path(d, e->call.args[SQL_JSON_PATH]);
    for (size_t at = SQL_JSON_PASSING; at < e->call.arg_count; at += 2) {
        put(d, at == SQL_JSON_PASSING ? " PASSING " : ", ");
        put_variable(d, e, at);
    }
    if (o.form != SQL_JSON_EXISTS)
        put_returning(d, e);
    put_query_options(d, o, e->call.args + SQL_JSON_DEFAULTS);
}

/* ---- JSON_TABLE ---- */

static void put_line(struct deparse *d, const char *words, int before, int after)
{
    put(d, d->breaks ? "" : " ");
    deparse_put_keyword(d, words, before, after, 0);
}

static void put_column(struct deparse *d, const struct expr *e, size_t at, size_t column)
{
    union sql_json_options o = options_at(e, at + ENTRY_OPTIONS);

    put_name_at(d, e, at + ENTRY_NAME);
    put(d, o.is_ordinality ? " FOR ORDINALITY" : " ");
    if (o.is_ordinality)
        return;
    deparse_put_type(d, e->call.shape->types[column], e->call.shape->typmods[column]);
    put(d, o.form == SQL_JSON_EXISTS ? " EXISTS" : "");
    put_format(d, o);
    put(d, " PATH ");
    put_path(d, e->call.args[at + ENTRY_PATH]);
    put_query_options(d, o, e->call.args + at + ENTRY_DEFAULTS);
}

static void put_named_path(struct deparse *d, const struct expr *e, size_t at)
{
    put_path(d, e->call.args[at + ENTRY_PATH]);
    put(d, " AS ");
    put_name_at(d, e, at + ENTRY_NAME);
}

static void put_entries(struct deparse *d, const struct expr *e, size_t first)
{
    size_t open = 1, column = 0;
    bool   is_first = true;

    put_line(d, "COLUMNS (", 0, INDENT_JSON);
    for (size_t at = first + ENTRY_SIZE; at < e->call.arg_count; at += ENTRY_SIZE) {
        union sql_json_options o = options_at(e, at + ENTRY_OPTIONS);
        bool                   is_path = o.form == SQL_JSON_TABLE;

        for (; is_path && open > o.depth; open--)
            put_line(d, ")", -INDENT_JSON, 0);
        put(d, is_first ? "" : ",");
        put_line(d, is_path ? "NESTED PATH " : "", 0, 0);
        is_first = is_path;
        if (is_path) {
            put_named_path(d, e, at);
            put_line(d, "COLUMNS (", 0, INDENT_JSON);
            open++;
        } else {
            put_column(d, e, at, column++);
        }
    }
    for (; open > 0; open--)
        put_line(d, ")", -INDENT_JSON, 0);
}

static void put_table(struct deparse *d, const struct expr *e)
{
    size_t count = (size_t)e->call.args[JSON_TABLE_VARIABLE_COUNT]->constant.value.i;
    size_t first = JSON_TABLE_PASSING + 2 * count;

    put_line(d, "", INDENT_JSON, 0);
    deparse_put_entry(d, e->call.args[SQL_JSON_DOCUMENT], true);
    put(d, ", ");
    put_named_path(d, e, first);
    for (size_t at = JSON_TABLE_PASSING; at < first; at += 2) {
        if (at == JSON_TABLE_PASSING)
            put_line(d, "PASSING", 0, INDENT_JSON);
        put(d, at > JSON_TABLE_PASSING ? "," : "");
        put_line(d, "", 0, at + 2 == first ? -INDENT_JSON : 0);
        put_variable(d, e, at);
    }
    put_entries(d, e, first);
    put_behavior(d, options_at(e, SQL_JSON_OPTIONS), ON_ERROR, NULL);
    put_line(d, "", -INDENT_JSON, 0);
}

bool deparse_put_json(struct deparse *d, const struct expr *e)
{
    enum sql_json_form form = sql_json_form_of(e->call.fn);

    if (form == SQL_JSON_FORM_COUNT)
        return false;
    if (form == SQL_JSON_IS) {
        put_predicate(d, e);
        return true;
    }
    if (form == SQL_JSON_FORMATTED) {
        deparse_put_entry(d, e->call.args[SQL_JSON_FIRST], true);
        put_format(d, options_at(e, SQL_JSON_OPTIONS));
        return true;
    }
    for (const char *letter = e->call.fn->name; *letter != '\0'; letter++)
        buf_put_u8(d->out, (uint8_t)ascii_to_upper(*letter));
    put(d, "(");
    if (form == SQL_JSON_OBJECTAGG || form == SQL_JSON_ARRAYAGG) {
        put_aggregate(d, e);
        return true;
    }
    if (form == SQL_JSON_TABLE) {
        put_table(d, e);
    } else if (form >= SQL_JSON_EXISTS) {
        put_query(d, e);
    } else {
        put_values(d, e->call.args + SQL_JSON_FIRST, e->call.arg_count - SQL_JSON_FIRST,
                   form == SQL_JSON_OBJECT);
        put_constructor_options(d, e, e->call.arg_count > SQL_JSON_FIRST);
    }
    put(d, ")");
    return true;
}
