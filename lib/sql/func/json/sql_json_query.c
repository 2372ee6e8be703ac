/* JSON_EXISTS, JSON_QUERY and JSON_VALUE: apply a path, convert what it finds to the requested
 * type, and handle empty results and errors. */
#include "base/ascii.h"
#include "sql/func/datetime/datetime.h"
#include "sql/func/deferred.h"
#include "sql/func/json/sql_json_internal.h"
#include "sql/types/number/numeric.h"
#include "sql/types/user.h"

/* ---- PASSING ---- */

static status make_item(struct fn_call *call, uint32_t type, datum v, bool null,
                        struct path_item *out)
{
    static const struct function to_jsonb = {.result_type = OID_JSONB};
    struct fn_call               inner = *call;
    struct jsonb_list            one = {0};

    if (!null && (is_point_in_time(type) || type == OID_TIME || type == OID_TIMETZ))
        return path_item_of_datetime(call, (struct path_datetime){.type = type, .value = v}, out);
    inner.fn = &to_jsonb;
    TRY_RETURN(json_add_value(&inner, &one, type_by_oid(type), v, null));
    *out = (struct path_item){.json = one.items[0]};
    return STATUS_OK;
}

status sql_json_variables(struct fn_call *call, const datum *args, const bool *nulls, size_t first,
                          size_t count, struct path_variables *out)
{
    struct path_variable *list = ARENA_ARRAY(call->arena, struct path_variable, count + 1);

    for (size_t i = 0, at = first; i < count; i++, at += 2) {
        list[i].name = args[at].s;
        TRY_RETURN(make_item(call, type_base_oid(call->arg_types[at + 1]), args[at + 1],
                             nulls[at + 1], &list[i].value));
    }
    *out = (struct path_variables){list, count};
    return STATUS_OK;
}

/* ---- conversions ---- */

static status convert_jsonb(struct fn_call *call, const struct json_question *q, slice json,
                            datum *out, bool *null)
{
    const struct type *t = type_by_oid(type_base_oid(q->type));
    slice              text;

    *null = false;
    out->s = json;
    if (q->options.omits_quotes && jsonb_kind(json) == JSONB_STRING)
        return sql_json_input(call, q->type, q->typmod, jsonb_string(json), out);
    if (q->type == OID_JSONB)
        return STATUS_OK;
    if (!q->options.omits_quotes && jsonb_kind(json) == JSONB_STRING &&
        (t->element_oid != 0 || type_is_record(t->oid)))
        return status_new(ST_INVALID_TEXT, "expected JSON %s",
                          t->element_oid != 0 ? "array" : "object");
    if (!q->options.omits_quotes && (t->element_oid != 0 || type_is_record(t->oid)))
        return json_populate_value(call, q->type, q->typmod, json, out, null);
    TRY_RETURN(sql_json_text(call, json, true, &text));
    return sql_json_input(call, q->type, q->typmod, text, out);
}

static status convert_scalar(struct fn_call *call, const struct json_question *q,
                             struct path_item item, datum *out, bool *null)
{
    uint32_t        base = type_base_oid(q->type);
    struct buf text SCOPED(buf);

    buf_init_in(&text, call->arena);
    *null = jsonb_kind(item.json) == JSONB_NULL;
    if (*null)
        return domain_check(call->context, type_by_oid(q->type), *out, true);
    if (base == OID_JSON || base == OID_JSONB)
        return convert_jsonb(call, q, item.json, out, null);
    if (item.datetime != NULL) {
        const struct type *t = type_by_oid(item.datetime->type);

        TRY_RETURN(t->output(call->context, t, item.datetime->value, &text));
    } else if (jsonb_kind(item.json) == JSONB_STRING) {
        buf_append_slice(&text, jsonb_string(item.json));
    } else if (jsonb_kind(item.json) == JSONB_BOOL) {
        buf_put_u8(&text, jsonb_is_true(item.json) ? 't' : 'f');
    } else {
        TRY_RETURN(jsonb_print(call->context, item.json, false, &text));
    }
    return sql_json_input(call, q->type, q->typmod, buf_slice(&text), out);
}

static status convert_truth(struct fn_call *call, const struct json_question *q, bool truth,
                            datum *out, bool *null)
{
    *null = false;
    *out = (datum){.b = truth};
    if (q->type == OID_BOOL)
        return STATUS_OK;
    if (type_base_oid(q->type) == OID_INT4)
        return sql_json_input(call, q->type, q->typmod, slice_cstr(truth ? "1" : "0"), out);
    return convert_jsonb(call, q, jsonb_make_bool(truth), out, null);
}

/* ---- one answer ---- */

static status refuse(const struct json_question *q, const char *sqlstate, const char *what)
{
    return status_show_as(
        q->column != NULL ? status_new(ST_DATA_EXCEPTION, "%s for column \"%s\"", what, q->column)
                          : status_new(ST_DATA_EXCEPTION, "%s", what),
        sqlstate);
}

static status convert_items(struct fn_call *call, const struct json_question *q,
                            struct path_items *found, datum *out, bool *null)
{
    struct path_item  first = *path_item_at(found, 0);
    struct jsonb_list all = {0};

    if (q->options.form == SQL_JSON_VALUE)
        return found->count == 1 && jsonb_is_scalar(first.json)
                   ? convert_scalar(call, q, first, out, null)
                   : refuse(q, found->count > 1 ? "22034" : "2203F",
                            "JSON path expression in JSON_VALUE must return single scalar item");
    if (found->count > 1 && q->options.variant == WRAP_NEVER)
        return status_hint(refuse(q, "22034",
                                  "JSON path expression in JSON_QUERY must return "
                                  "single item when no wrapper is requested"),
                           "Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.");
    if (found->count > 1 || q->options.variant == WRAP_ALWAYS) {
        for (size_t i = 0; i < found->count; i++)
            TRY_RETURN(jsonb_list_add(call->arena, &all, path_item_at(found, i)->json));
        TRY_RETURN(jsonb_make_array(call->arena, &all, &first.json));
    }
    return convert_jsonb(call, q, first.json, out, null);
}

/* *out and *null are the event's default. */
static status apply_behavior(struct fn_call *call, const struct json_question *q, int event,
                             datum *out, bool *null)
{
    enum json_behavior behavior = q->options.behavior[event];

    if (behavior == BEHAVE_TRUE || behavior == BEHAVE_FALSE)
        return convert_truth(call, q, behavior == BEHAVE_TRUE, out, null);
    if (behavior == BEHAVE_EMPTY_ARRAY || behavior == BEHAVE_EMPTY_OBJECT)
        return convert_jsonb(
            call, q, behavior == BEHAVE_EMPTY_ARRAY ? JSONB_EMPTY_ARRAY : JSONB_EMPTY_OBJECT, out,
            null);
    *null |= behavior != BEHAVE_DEFAULT;
    if (!*null && type_base_oid(q->type) != OID_JSONB &&
        fn_argument_type(call, q->args, q->defaults + event) == OID_JSONB) {
        struct json_question as_item = *q;

        as_item.options.omits_quotes |= q->options.form == SQL_JSON_VALUE;
        return convert_jsonb(call, &as_item, out->s, out, null);
    }
    return domain_check(call->context, type_by_oid(q->type), *out, *null);
}

/* An error of the behavior itself is not handled. */
static status behave(struct fn_call *call, const struct json_question *q, int event, datum *out,
                     bool *null)
{
    status st;

    TRY_RETURN(fn_argument(call, q->args, q->nulls, q->defaults + event, out, null));
    st = apply_behavior(call, q, event, out, null);
    if (!sql_json_may_catch(st))
        return st;
    status mismatch = status_detail(
        status_new(ST_DATATYPE_MISMATCH, "could not coerce %s expression to the RETURNING type",
                   event == ON_EMPTY ? "ON EMPTY" : "ON ERROR"),
        "%s", status_message(st));

    st_clear(st);
    return mismatch;
}

status sql_json_answer(struct fn_call *call, const struct json_question *q, slice document,
                       datum *out, bool *null)
{
    struct path_items found = {.wants_one = q->options.form == SQL_JSON_EXISTS};
    bool              is_test = found.wants_one, is_fatal;
    status            st = jsonpath_query(call, q->path, document, q->variables, &found, &is_fatal);

    if (st_ok(st) && found.count == 0 && !is_test)
        return q->options.behavior[ON_EMPTY] == BEHAVE_ERROR
                   ? refuse(q, "22035", "no SQL/JSON item found for specified path")
                   : behave(call, q, ON_EMPTY, out, null);
    if (st_ok(st))
        st = is_test ? convert_truth(call, q, found.count > 0, out, null)
                     : convert_items(call, q, &found, out, null);
    if (is_fatal || q->options.behavior[ON_ERROR] == BEHAVE_ERROR || !sql_json_may_catch(st))
        return st;
    st_clear(st);
    return behave(call, q, ON_ERROR, out, null);
}

status fn_sql_json_query(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                         bool *null)
{
    struct json_question q = {.options = sql_json_options_of(args[SQL_JSON_OPTIONS]),
                              .type = call->result_type,
                              .typmod = (int32_t)args[SQL_JSON_TYPMOD].i,
                              .args = args,
                              .nulls = nulls,
                              .defaults = SQL_JSON_DEFAULTS};

    *null = nulls[SQL_JSON_DOCUMENT] || nulls[SQL_JSON_PATH];
    if (*null)
        return domain_check(call->context, type_by_oid(q.type), *out, true);
    TRY_RETURN(jsonpath_of_call(call, args[SQL_JSON_PATH].s, &q.path));
    TRY_RETURN(sql_json_variables(call, args, nulls, SQL_JSON_PASSING,
                                  (call->arg_count - SQL_JSON_PASSING) / 2, &q.variables));
    return sql_json_answer(call, &q, args[SQL_JSON_DOCUMENT].s, out, null);
}

/* ---- stability ---- */

enum zoning { NO_DATETIME, ZONED, UNZONED, EITHER };

struct stability {
    struct sql_context *c;
    const slice        *names;
    const uint32_t     *types;
    size_t              count;
    enum zoning         current; /* of @ */
    bool                is_stable;
};

static enum zoning zoning_of_variable(const struct stability *s, slice name)
{
    for (size_t i = 0; i < s->count; i++) {
        uint32_t type = s->types[i];

        if (slice_eq(s->names[i], name))
            return type == OID_TIMETZ || type == OID_TIMESTAMPTZ ? ZONED
                   : is_point_in_time(type) || type == OID_TIME  ? UNZONED
                                                                 : NO_DATETIME;
    }
    return NO_DATETIME;
}

static enum zoning zoning_of_template(slice text)
{
    for (size_t i = 0; i + 1 < text.size; i++)
        if (ascii_eq_any_case(slice_make(text.data + i, 2), "TZ") ||
            ascii_eq_any_case(slice_make(text.data + i, 2), "OF"))
            return ZONED;
    return UNZONED;
}

/* Returns the kind of dates and times that the chain of nodes produces. */
static enum zoning follow(struct stability *s, const struct path_node *n)
{
    enum zoning now = NO_DATETIME;
    status      st = sql_check_stack(s->c);

    s->is_stable |= !st_ok(st);
    st_clear(st);
    for (; n != NULL && !s->is_stable; n = n->next) {
        enum zoning outer = s->current, left, right;

        s->current = n->kind == PATH_FILTER ? now : outer;
        left = follow(s, n->left);
        right = follow(s, n->right);
        s->current = outer;
        for (const struct path_range *r = n->ranges; r != NULL; r = r->next)
            (void)follow(s, r->from), (void)follow(s, r->to);
        s->is_stable |=
            path_converts_datetime(n->kind) ||
            (left != NO_DATETIME && right != NO_DATETIME && (left == EITHER || left != right));
        if (n->kind == PATH_DATETIME)
            now = n->has_template ? zoning_of_template(n->text) : EITHER;
        else if (n->kind == PATH_CURRENT || n->kind == PATH_VARIABLE)
            now = n->kind == PATH_CURRENT ? s->current : zoning_of_variable(s, n->text);
        else if (n->kind < PATH_ELEMENTS || n->kind > PATH_FILTER)
            now = NO_DATETIME;
    }
    return now;
}

bool jsonpath_is_stable(struct sql_context *c, struct arena *a, slice path, const slice *names,
                        const uint32_t *types, size_t count)
{
    struct stability s = {.c = c, .names = names, .types = types, .count = count};
    struct jsonpath  parsed;
    status           st = jsonpath_parse(c, a, path, &parsed);

    s.is_stable = !st_ok(st);
    st_clear(st);
    (void)follow(&s, s.is_stable ? NULL : parsed.root);
    return s.is_stable;
}
