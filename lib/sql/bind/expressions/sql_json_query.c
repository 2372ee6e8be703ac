/* JSON_EXISTS, JSON_QUERY, JSON_VALUE and JSON_TABLE. */
#include "sql/bind/expressions/sql_json.h"

#include "base/hmap.h"
#include "sql/bind/expressions/argument_roles.h"
#include "sql/types/container/record.h"
#include "sql/types/json/json.h"
#include "sql/types/user.h"

#define WRITTEN(name)     PG_QUERY__JSON_BEHAVIOR_TYPE__JSON_BEHAVIOR_##name
#define COLUMN_KIND(name) PG_QUERY__JSON_TABLE_COLUMN_TYPE__JTC_##name

static struct expr *constant(struct json_call *c, uint32_t type, const char *text)
{
    struct arena *a = c->s->b->a;

    return expr_const(a, type, (datum){.s = slice_cstr(arena_strdup(a, text))}, -1);
}

/* ---- ON EMPTY and ON ERROR ---- */

static enum json_behavior behavior_of(const PgQuery__JsonBehavior *n)
{
    static const uint8_t behaviors[] = {[WRITTEN(NULL)] = BEHAVE_NULL,
                                        [WRITTEN(ERROR)] = BEHAVE_ERROR,
                                        [WRITTEN(EMPTY)] = BEHAVE_EMPTY_ARRAY,
                                        [WRITTEN(TRUE)] = BEHAVE_TRUE,
                                        [WRITTEN(FALSE)] = BEHAVE_FALSE,
                                        [WRITTEN(UNKNOWN)] = BEHAVE_UNKNOWN,
                                        [WRITTEN(EMPTY_ARRAY)] = BEHAVE_EMPTY_ARRAY,
                                        [WRITTEN(EMPTY_OBJECT)] = BEHAVE_EMPTY_OBJECT,
                                        [WRITTEN(DEFAULT)] = BEHAVE_DEFAULT};

    return behaviors[n->btype];
}

static status choose_behavior(struct json_call *c, const PgQuery__JsonBehavior *n, int event)
{
    enum { OF_VALUE = 1 << BEHAVE_NULL | 1 << BEHAVE_DEFAULT };
    static const struct {
        unsigned           allowed; /* and ERROR */
        enum json_behavior fallback;
        const char        *words;
    } forms[] = {
        [SQL_JSON_EXISTS] = {1 << BEHAVE_TRUE | 1 << BEHAVE_FALSE | 1 << BEHAVE_UNKNOWN,
                             BEHAVE_FALSE, "ERROR, TRUE, FALSE, or UNKNOWN"},
        [SQL_JSON_QUERY] = {OF_VALUE | 1 << BEHAVE_EMPTY_ARRAY | 1 << BEHAVE_EMPTY_OBJECT,
                            BEHAVE_NULL,
                            "ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression"},
        [SQL_JSON_VALUE] = {OF_VALUE, BEHAVE_NULL, "ERROR, NULL, or DEFAULT expression"},
        [SQL_JSON_TABLE] = {1 << BEHAVE_EMPTY_ARRAY, BEHAVE_EMPTY_ARRAY,
                            "EMPTY [ ARRAY ] or ERROR"}};
    enum json_behavior behavior = n != NULL ? behavior_of(n) : forms[c->options.form].fallback;
    const char        *clause = event == ON_EMPTY ? "ON EMPTY" : "ON ERROR";

    c->options.behavior[event] = (uint8_t)behavior;
    if (n == NULL || behavior == BEHAVE_ERROR ||
        (forms[c->options.form].allowed & 1u << behavior) != 0)
        return STATUS_OK;
    return status_detail(
        binder_at(c->s->b, n->location, status_new(ST_SYNTAX_ERROR, "invalid %s behavior", clause)),
        "Only %s is allowed in %s here.", forms[c->options.form].words, clause);
}

static status check_default(struct binder *b, struct expr *e)
{
    const char *why = expr_contains(e, EXPR_AGGREGATE) || expr_contains(e, EXPR_WINDOW) ||
                              expr_contains(e, EXPR_SUBQUERY)
                          ? "can only specify a constant, non-aggregate function, or operator "
                            "expression for DEFAULT"
                      : expr_has_columns(e, 0)
                          ? "DEFAULT expression must not contain column references"
                      : expr_contains(e, EXPR_SET_CALL) ? "DEFAULT expression must not return a set"
                                                        : NULL;

    if (why != NULL)
        return binder_at(b, e->location, status_new(ST_DATATYPE_MISMATCH, "%s", why));
    return admit_deferred_default(b, e);
}

/* A default has the base type of the result, or is jsonb, which the function converts like an item.
 * The function checks the domain when it uses the default. */
static status bind_default(struct json_call *c, const PgQuery__JsonBehavior *n, struct expr **out)
{
    struct binder     *b = c->s->b;
    const struct type *declared = type_by_oid(c->type), *t = type_base(declared);
    struct expr       *e;

    *out = expr_null(b->a, t->oid, -1);
    if (n == NULL || n->btype != WRITTEN(DEFAULT))
        return STATUS_OK;
    TRY_RETURN(bind_expr(c->s, n->expr, &e));
    TRY_RETURN(check_default(b, e));
    *out = e;
    if (e->type == OID_JSONB)
        return STATUS_OK;
    /* An explicit cast would cut a string that is too long. */
    bool is_string = t->category == 'S' || (t->category == 'V' && type_category(e->type) != 'N');

    TRY_RETURN(coerce_to_target(b, e, t->oid, t != declared ? declared->base_typmod : c->typmod,
                                is_string ? CAST_ASSIGNMENT : CAST_EXPLICIT, false, e->location,
                                out));
    return *out != NULL ? STATUS_OK
                        : binder_at(b, e->location,
                                    status_new(ST_CANNOT_COERCE,
                                               "cannot cast behavior expression of type %s to %s",
                                               type_text(b, e->type), type_text(b, c->type)));
}

/* Choose the behaviors of `c`, and add their defaults to `to`. */
static status add_behaviors(struct json_call *to, struct json_call *c,
                            const PgQuery__JsonBehavior *on_empty,
                            const PgQuery__JsonBehavior *on_error)
{
    const PgQuery__JsonBehavior *written[] = {[ON_EMPTY] = on_empty, [ON_ERROR] = on_error};
    struct expr                 *e;

    for (int event = ON_EMPTY; event <= ON_ERROR; event++) {
        TRY_RETURN(choose_behavior(c, written[event], event));
        TRY_RETURN(bind_default(c, written[event], &e));
        json_call_add(to, e);
    }
    return STATUS_OK;
}

static status choose_wrapper(struct json_call *c, PgQuery__JsonWrapper wrapper,
                             PgQuery__JsonQuotes quotes)
{
    c->options.variant = wrapper == PG_QUERY__JSON_WRAPPER__JSW_CONDITIONAL     ? WRAP_SEVERAL
                         : wrapper == PG_QUERY__JSON_WRAPPER__JSW_UNCONDITIONAL ? WRAP_ALWAYS
                                                                                : WRAP_NEVER;
    c->options.omits_quotes = quotes == PG_QUERY__JSON_QUOTES__JS_QUOTES_OMIT;
    if (!c->options.omits_quotes || c->options.variant == WRAP_NEVER)
        return STATUS_OK;
    return binder_at(c->s->b, c->location,
                     status_new(ST_SYNTAX_ERROR, "SQL/JSON QUOTES behavior must not be specified "
                                                 "when WITH WRAPPER is used"));
}

/* ---- the document, the path and its variables ---- */

static status add_document(struct json_call *c, const PgQuery__JsonValueExpr *n)
{
    struct expr *e;

    TRY_RETURN(bind_json_value(c->s, n, OID_JSONB, &e));
    json_call_add(c, e);
    return STATUS_OK;
}

static status add_path(struct json_call *c, const PgQuery__Node *n)
{
    struct binder *b = c->s->b;
    struct expr   *e, *path;

    TRY_RETURN(bind_expr(c->s, n, &e));
    TRY_RETURN(coerce_to_target(b, e, OID_JSONPATH, -1, CAST_EXPLICIT, true, e->location, &path));
    json_call_add(c, path);
    return path != NULL
               ? STATUS_OK
               : binder_at(
                     b, e->location,
                     status_new(ST_DATATYPE_MISMATCH,
                                "JSON path expression must be of type jsonpath, not of type %s",
                                type_text(b, e->type)));
}

static status add_variables(struct json_call *c, PgQuery__Node *const *passing, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const PgQuery__JsonArgument *n = passing[i]->json_argument;
        struct expr                 *e;

        TRY_RETURN(bind_json_value(c->s, n->val, 0, &e));
        json_call_add(c, constant(c, OID_TEXT, n->name));
        json_call_add(c, e);
    }
    return STATUS_OK;
}

static bool has_stable_path(const struct json_call *c)
{
    const struct expr *path = c->args[SQL_JSON_PATH];
    struct arena      *a = c->s->b->a;
    size_t             count = (c->count - SQL_JSON_PASSING) / 2;
    slice             *names = ARENA_ARRAY(a, slice, count + 1);
    uint32_t          *types = ARENA_ARRAY(a, uint32_t, count + 1);

    for (size_t i = 0; i < count; i++) {
        names[i] = c->args[SQL_JSON_PASSING + 2 * i]->constant.value.s;
        types[i] = type_base_oid(c->args[SQL_JSON_PASSING + 2 * i + 1]->type);
    }
    return path->kind != EXPR_CONST ||
           (!path->constant.is_null &&
            jsonpath_is_stable(c->s->b->c, a, path->constant.value.s, names, types, count));
}

status bind_json_query(struct scope *s, const PgQuery__JsonFuncExpr *n, struct expr **out)
{
    enum sql_json_form form = n->op == PG_QUERY__JSON_EXPR_OP__JSON_EXISTS_OP  ? SQL_JSON_EXISTS
                              : n->op == PG_QUERY__JSON_EXPR_OP__JSON_QUERY_OP ? SQL_JSON_QUERY
                                                                               : SQL_JSON_VALUE;
    struct json_call   c = json_call_begin(s, form, n->location);

    c.type = form == SQL_JSON_EXISTS ? OID_BOOL : form == SQL_JSON_QUERY ? OID_JSONB : OID_TEXT;
    if (form == SQL_JSON_VALUE && n->output != NULL &&
        n->output->returning->format->format_type > PG_QUERY__JSON_FORMAT_TYPE__JS_FORMAT_DEFAULT)
        return binder_at(s->b, n->output->returning->format->location,
                         status_new(ST_SYNTAX_ERROR, "cannot specify FORMAT JSON in RETURNING "
                                                     "clause of JSON_VALUE()"));
    TRY_RETURN(choose_wrapper(&c, n->wrapper, n->quotes));
    TRY_RETURN(add_document(&c, n->context_item));
    TRY_RETURN(add_path(&c, n->pathspec));
    TRY_RETURN(json_call_returning(&c, n->output));
    TRY_RETURN(add_behaviors(&c, &c, n->on_empty, n->on_error));
    TRY_RETURN(add_variables(&c, n->passing, n->n_passing));
    c.is_stable = has_stable_path(&c);
    *out = json_call_end(&c);
    return STATUS_OK;
}

/* ---- JSON_TABLE ---- */

struct table {
    struct json_call     call;
    struct record_shape *shape;
    struct hmap          names; /* of columns and paths */
    size_t               path_count;
};

static status claim_name(struct table *t, const char *name, int location)
{
    if (hmap_put(&t->names, slice_cstr(name), t) == NULL)
        return STATUS_OK;
    return binder_at(
        t->call.s->b, location,
        status_new(ST_DUPLICATE_ALIAS, "duplicate JSON_TABLE column or path name: %s", name));
}

static void add_entry(struct table *t, union sql_json_options options, const char *name)
{
    json_call_add(&t->call, expr_const(t->call.s->b->a, OID_INT8, (datum){.i = options.bits}, -1));
    json_call_add(&t->call, constant(&t->call, OID_TEXT, name));
}

static status add_column_path(struct table *t, const PgQuery__JsonTableColumn *n)
{
    SCOPED(buf) struct buf path = {0};

    if (n->pathspec != NULL)
        return add_path(&t->call, n->pathspec->string);
    buf_init_in(&path, t->call.s->b->a);
    buf_append_cstr(&path, "$.");
    json_quote(slice_cstr(n->name), &path);
    json_call_add(&t->call, constant(&t->call, OID_JSONPATH, buf_cstr(&path)));
    return STATUS_OK;
}

/* A column that may hold an array or an object is a JSON_QUERY. */
static enum sql_json_form form_of_column(const PgQuery__JsonTableColumn *n, uint32_t type)
{
    const struct type *t = type_base(type_by_oid(type));

    if (n->coltype == COLUMN_KIND(EXISTS))
        return SQL_JSON_EXISTS;
    return n->coltype == COLUMN_KIND(FORMATTED) ||
                   n->wrapper > PG_QUERY__JSON_WRAPPER__JSW_UNSPEC ||
                   n->quotes > PG_QUERY__JSON_QUOTES__JS_QUOTES_UNSPEC || t->oid == OID_JSON ||
                   t->oid == OID_JSONB || t->element_oid != 0 || type_is_record(t->oid)
               ? SQL_JSON_QUERY
               : SQL_JSON_VALUE;
}

static status add_column(struct table *t, const PgQuery__JsonTableColumn *n)
{
    struct json_call       c = json_call_begin(t->call.s, SQL_JSON_VALUE, n->location);
    PgQuery__JsonReturning returning = {0};
    PgQuery__JsonOutput    output = {.type_name = n->type_name, .returning = &returning};
    size_t                 at = t->shape->count++, entry = t->call.count;

    if (at == TARGETS_MAX)
        return status_new(ST_TOO_MANY_COLUMNS, "JSON_TABLE can have at most %d columns",
                          TARGETS_MAX);
    TRY_RETURN(claim_name(t, n->name, n->location));
    c.type = OID_INT4;
    c.options.is_ordinality = n->coltype == COLUMN_KIND(FOR_ORDINALITY);
    TRY_RETURN(json_call_returning(&c, c.options.is_ordinality ? NULL : &output));
    c.options.form = (uint8_t)form_of_column(n, c.type);
    TRY_RETURN(json_call_format(&c, n->format));
    TRY_RETURN(choose_wrapper(&c, n->wrapper, n->quotes));
    t->shape->names[at] = arena_strdup(c.s->b->a, n->name);
    t->shape->types[at] = c.type;
    t->shape->typmods[at] = c.typmod;
    add_entry(t, c.options, n->name);
    TRY_RETURN(add_column_path(t, n));
    TRY_RETURN(add_behaviors(&t->call, &c, n->on_empty, n->on_error));
    t->call.args[entry + ENTRY_OPTIONS]->constant.value.i = c.options.bits;
    return STATUS_OK;
}

static const char *name_of_path(struct table *t, const PgQuery__JsonTablePathSpec *n)
{
    const char *name = n->name;

    while (name[0] == '\0' || (name != n->name && hmap_get(&t->names, slice_cstr(name)) != NULL))
        name = arena_printf(t->call.s->b->a, "json_table_path_%zu", t->path_count++);
    return name;
}

static status add_level(struct table *t, const PgQuery__JsonTablePathSpec *path,
                        PgQuery__Node *const *columns, size_t count, uint16_t depth)
{
    struct json_call entry = json_call_begin(t->call.s, SQL_JSON_TABLE, -1);
    const char      *name = name_of_path(t, path);
    size_t           ordinalities = 0;

    LEVEL_DOWN(t->call.s->b);
    entry.options.depth = depth;
    entry.type = OID_INT4;
    TRY_RETURN(claim_name(t, name, path->name_location));
    add_entry(t, entry.options, name);
    TRY_RETURN(add_path(&t->call, path->string));
    TRY_RETURN(add_behaviors(&t->call, &entry, NULL, NULL));
    for (size_t i = 0; i < count; i++) {
        const PgQuery__JsonTableColumn *n = columns[i]->json_table_column;

        if (n->coltype == COLUMN_KIND(FOR_ORDINALITY) && ordinalities++ > 0)
            return binder_at(
                t->call.s->b, n->location,
                status_new(ST_SYNTAX_ERROR, "only one FOR ORDINALITY column is allowed"));
        if (n->coltype != COLUMN_KIND(NESTED))
            TRY_RETURN(add_column(t, n));
    }
    for (size_t i = 0; i < count; i++) {
        const PgQuery__JsonTableColumn *n = columns[i]->json_table_column;

        if (n->coltype == COLUMN_KIND(NESTED))
            TRY_RETURN(add_level(t, n->pathspec, n->columns, n->n_columns, depth + 1));
    }
    LEVEL_UP(t->call.s->b);
    return STATUS_OK;
}

static status add_table_arguments(struct table *t, const PgQuery__JsonTable *n)
{
    struct json_call *c = &t->call;

    TRY_RETURN(choose_behavior(c, n->on_error, ON_ERROR));
    TRY_RETURN(add_document(c, n->context_item));
    json_call_add(c, expr_const(c->s->b->a, OID_INT4, (datum){.i = (int64_t)n->n_passing}, -1));
    TRY_RETURN(add_variables(c, n->passing, n->n_passing));
    return add_level(t, n->pathspec, n->columns, n->n_columns, 0);
}

/* The parser has limited the depth. */
static size_t count_columns(PgQuery__Node *const *columns, size_t count)
{
    size_t total = count;

    for (size_t i = 0; i < count; i++)
        total += count_columns(columns[i]->json_table_column->columns,
                               columns[i]->json_table_column->n_columns);
    return total;
}

status bind_json_table(struct scope *s, const PgQuery__JsonTable *n, struct from_node **out)
{
    struct arena *a = s->b->a;
    size_t        count = count_columns(n->columns, n->n_columns);
    struct table  t = {.call = json_call_begin(s, SQL_JSON_TABLE, n->location),
                       .shape = ARENA_NEW(a, struct record_shape)};
    bool          was_lateral = s->lateral_active;
    enum clause   clause = s->clause;
    status        st;

    *t.shape = (struct record_shape){.type = OID_RECORD,
                                     .names = ARENA_ARRAY(a, const char *, count),
                                     .types = ARENA_ARRAY(a, uint32_t, count),
                                     .typmods = ARENA_ARRAY(a, int32_t, count)};
    hmap_init(&t.names, arena_heap(a));
    s->lateral_active = true;
    s->clause = CLAUSE_FROM_FUNCTION;
    st = add_table_arguments(&t, n);
    s->lateral_active = was_lateral;
    s->clause = clause;
    hmap_deinit(&t.names);
    TRY_RETURN(st);
    t.call.type = OID_RECORD;
    t.call.is_stable = true;
    return add_table_function(s, json_call_end(&t.call), t.shape, n->alias, out);
}
