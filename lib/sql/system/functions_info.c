/* SQL functions that look things up in the catalog: visibility, descriptions, privileges, sizes,
 * sequences, names of types and functions. */
#include "sql/catalog/named/publication.h"
#include "sql/system/large_object/store.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/temporary.h"
#include "sql/catalog/trigger.h"
#include "sql/facts.h"
#include "sql/access/access.h"
#include "sql/catalog/policy.h"
#include "sql/system/routines.h"
#include "sql/system/rows.h"
#include "sql/catalog/search.h"
#include "sql/sequence/sequence.h"
#include "sql/system/type_rows.h"
#include "sql/func/implement.h"
#include "sql/types/container/array.h"
#include "sql/types/ops.h"
#include "sql/catalog/regtypes.h"
#include "sql/catalog/rule.h"

static void out_text(struct fn_call *call, datum *out, bool *null, const char *text)
{
    *null = text == NULL;
    if (text != NULL)
        out->s = slice_cstr(arena_strdup(call->arena, text));
}

static struct object *peek(struct fn_call *call, enum object_kind kind, uint32_t oid)
{
    struct catalog_view *v = call->context->catalog;

    return v == NULL ? NULL : view_peek(v, kind, oid);
}

/* ---- visibility ---- */

FN(pg_table_is_visible)
{
    struct catalog_view *v = call->context->catalog;
    uint32_t             schema;
    const char          *name;

    *null = v == NULL || !catalog_relation_name(v, (uint32_t)args[0].i, &schema, &name);
    if (!*null)
        out->b = catalog_relation_is_visible(v, schema, name);
    return STATUS_OK;
}

/* Built-in types, functions, operators and similar objects are all in pg_catalog. */
FN(always_visible)
{
    out->b = true;
    return STATUS_OK;
}

/* A stub for functions that describe a kind of object that LineraDB does not have. */
FN(nothing_there)
{
    *null = true;
    return STATUS_OK;
}

FN(pg_get_userbyid)
{
    const struct object *o = peek(call, OBJECT_ROLE, (uint32_t)args[0].i);

    out_text(call, out, null,
             o != NULL ? o->role->name
                       : arena_printf(call->arena, "unknown (OID=%u)", (uint32_t)args[0].i));
    return STATUS_OK;
}

/* ---- other sessions ---- */

static status signal_session(const struct fn_call *call, enum session_signal signal,
                             int64_t process_id, bool *found)
{
    struct sql_context *c = call->context;

    *found = false;
    if (c->facts != NULL)
        TRY_RETURN(c->facts->signal(c, signal, (uint32_t)process_id, found));
    if (!*found && c->notice != NULL)
        c->notice(c, "WARNING",
                  status_new(ST_SUCCESS, "PID %lld is not a PostgreSQL server process",
                             (long long)process_id));
    return STATUS_OK;
}

FN(pg_cancel_backend)
{
    return signal_session(call, SIGNAL_CANCEL, args[0].i, &out->b);
}

/* The second argument is a timeout. It is not needed, because a session ends immediately. */
FN(pg_terminate_backend)
{
    return signal_session(call, SIGNAL_TERMINATE, args[0].i, &out->b);
}

/* ---- descriptions ---- */

static const struct table_desc *table_of_part(struct fn_call *call, uint32_t oid)
{
    st_clear(catalog_view_validate(call->context->catalog));
    return catalog_table_of_part(call->context->catalog, oid);
}

static const char *constraint_comment(struct fn_call *call, uint32_t oid)
{
    const struct table_desc      *t = table_of_part(call, oid);
    const struct constraint_desc *c = t != NULL ? table_constraint_by_oid(t, oid) : NULL;
    const struct trigger_desc    *g = t != NULL ? trigger_by_oid(t, oid) : NULL;

    return c != NULL ? c->comment : g != NULL && g->oid != oid ? g->constraint_comment : NULL;
}

static const char *trigger_comment(struct fn_call *call, uint32_t oid)
{
    const struct table_desc   *t = table_of_part(call, oid);
    const struct trigger_desc *g = t != NULL ? trigger_by_oid(t, oid) : NULL;

    return g != NULL && g->oid == oid ? g->comment : NULL;
}

static const char *policy_comment(struct fn_call *call, uint32_t oid)
{
    const struct table_desc  *t = table_of_part(call, oid);
    const struct policy_desc *p = t != NULL ? policy_by_oid(t, oid) : NULL;

    return p != NULL ? p->comment : NULL;
}

static const char *rule_comment(struct fn_call *call, uint32_t oid)
{
    const struct table_desc *t = table_of_part(call, oid);
    const struct rule_desc  *r = t != NULL ? rule_by_oid(t, oid) : NULL;

    return r != NULL ? r->comment : NULL;
}

static const char *relation_comment(struct fn_call *call, uint32_t oid)
{
    struct catalog_view *v = call->context->catalog;
    uint32_t             owner = view_table_of_index(v, oid);
    const struct object *o = view_peek(v, OBJECT_TABLE, owner != 0 ? owner : oid);

    if (o == NULL)
        return NULL;
    for (size_t i = 0; owner != 0 && i < o->table->index_count; i++)
        if (o->table->indexes[i].oid == oid)
            return o->table->indexes[i].comment;
    return o->table->comment;
}

FN(obj_description)
{
    uint32_t             oid = (uint32_t)args[0].i;
    const struct object *o;
    const char          *text = NULL;

    *null = true;
    if (call->context->catalog == NULL)
        return STATUS_OK;
    if (call->arg_count == 2 && slice_eq_cstr(args[1].s, "pg_largeobject")) {
        TRY_RETURN(large_object_find_comment(call->context, call->arena, oid, &text));
        out_text(call, out, null, text);
        return STATUS_OK;
    }
    if (call->arg_count == 1 || slice_eq_cstr(args[1].s, "pg_class"))
        text = relation_comment(call, oid);
    else if (slice_eq_cstr(args[1].s, "pg_namespace") &&
             (o = peek(call, OBJECT_SCHEMA, oid)) != NULL)
        text = o->schema->comment;
    else if (slice_eq_cstr(args[1].s, "pg_constraint"))
        text = constraint_comment(call, oid);
    else if (slice_eq_cstr(args[1].s, "pg_policy"))
        text = policy_comment(call, oid);
    else if (slice_eq_cstr(args[1].s, "pg_rewrite"))
        text = rule_comment(call, oid);
    else if (slice_eq_cstr(args[1].s, "pg_trigger"))
        text = trigger_comment(call, oid);
    if (text == NULL && call->arg_count == 1)
        text = trigger_comment(call, oid);
    if (text == NULL)
        text = named_comment(call->context->catalog, oid);
    out_text(call, out, null, text);
    return STATUS_OK;
}

FN(col_description)
{
    const struct object *o = peek(call, OBJECT_TABLE, (uint32_t)args[0].i);

    *null = true;
    if (o != NULL && args[1].i > 0 && (size_t)args[1].i <= o->table->column_count)
        out_text(call, out, null, o->table->columns[args[1].i - 1].comment);
    return STATUS_OK;
}

FN(shobj_description)
{
    bool                 role = slice_eq_cstr(args[1].s, "pg_authid");
    bool                 database = slice_eq_cstr(args[1].s, "pg_database");
    const struct object *o =
        role || database ? peek(call, role ? OBJECT_ROLE : OBJECT_DATABASE, (uint32_t)args[0].i)
                         : NULL;

    out_text(call, out, null, o == NULL ? NULL : role ? o->role->comment : o->database->comment);
    return STATUS_OK;
}

/* ---- storage ---- */

FN(pg_relation_filenode)
{
    out->i = args[0].i;
    return STATUS_OK;
}

FN(pg_tablespace_location)
{
    out->s = SLICE_LIT("");
    return STATUS_OK;
}

FN(pg_relation_is_publishable)
{
    const struct object *o = peek(call, OBJECT_TABLE, (uint32_t)args[0].i);
    uint32_t             schema;
    const char          *name;

    *null = call->context->catalog == NULL ||
            !catalog_relation_name(call->context->catalog, (uint32_t)args[0].i, &schema, &name);
    out->b = o != NULL && table_is_publishable(o->table);
    return STATUS_OK;
}

FN(pg_is_in_recovery)
{
    out->b = false;
    return STATUS_OK;
}

FN(pg_my_temp_schema)
{
    out->i = call->context->catalog != NULL ? catalog_temp_schema(call->context->catalog) : 0;
    return STATUS_OK;
}

FN(pg_is_other_temp_schema)
{
    out->b = peek(call, OBJECT_SCHEMA, (uint32_t)args[0].i) != NULL &&
             catalog_is_other_temp(call->context->catalog, (uint32_t)args[0].i);
    return STATUS_OK;
}

/* ---- schemas ---- */

/* The temporary schema is created with its first object, but has a name before that. *out is NULL
 * unless the search path begins with such a schema. */
static status pending_temp_schema(const struct fn_call *call, const char **out)
{
    struct catalog_view *v = call->context->catalog;
    uint32_t             oid;

    *out = NULL;
    if (!catalog_path_is_temporary(v) || catalog_temp_schema(v) != 0 ||
        call->context->session == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_reserve_temp(v, &oid));
    *out = arena_printf(call->arena, TEMP_SCHEMA_ALIAS "_%u", oid);
    return STATUS_OK;
}

FN(current_schema)
{
    const char                *temp;
    const struct schema_desc **path;
    size_t                     count = 0;

    *null = true;
    if (call->context->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_search_path(call->context->catalog, call->arena, false, &path, &count));
    TRY_RETURN(pending_temp_schema(call, &temp));
    out_text(call, out, null, temp != NULL ? temp : count > 0 ? path[0]->name : NULL);
    return STATUS_OK;
}

FN(current_schemas)
{
    const struct schema_desc **path;
    size_t                     count = 0;
    const char                *temp;
    datum                     *names;

    *null = true;
    if (call->context->catalog == NULL)
        return STATUS_OK;
    *null = false;
    TRY_RETURN(pending_temp_schema(call, &temp));
    TRY_RETURN(catalog_search_path(call->context->catalog, call->arena, args[0].b, &path, &count));
    names = ARENA_ARRAY(call->arena, datum, count + 1);
    for (size_t i = 0; i < count; i++)
        names[i].s = slice_cstr(arena_strdup(call->arena, path[i]->name));
    if (temp != NULL) { /* after pg_catalog, if that is implicit */
        const struct schema_desc **named;
        size_t                     named_count = 0, at;

        TRY_RETURN(
            catalog_search_path(call->context->catalog, call->arena, false, &named, &named_count));
        at = count - named_count;
        memmove(&names[at + 1], &names[at], named_count * sizeof *names);
        names[at].s = slice_cstr(temp);
        count++;
    }
    return array_build(call->arena, type_by_oid(OID_NAME), names, NULL, count, &out->s);
}

/* ---- sequences ---- */

FN(nextval)
{
    struct sql_context *c = call->context;

    if (c->sequence_next == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    return c->sequence_next(c, (uint32_t)args[0].i, &out->i);
}

FN(currval)
{
    struct sql_context *c = call->context;

    if (c->sequence_current == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    return c->sequence_current(c, (uint32_t)args[0].i, &out->i);
}

FN(lastval)
{
    struct sql_context *c = call->context;

    if (c->sequence_last == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    return c->sequence_last(c, &out->i);
}

FN(setval)
{
    struct sql_context *c = call->context;

    if (c->sequence_set == NULL)
        return status_new(ST_WRONG_STATE, "sequences cannot be used here");
    out->i = args[1].i;
    return c->sequence_set(c, (uint32_t)args[0].i, args[1].i, call->arg_count < 3 || args[2].b);
}

FN(pg_sequence_last_value)
{
    const struct object *o = peek(call, OBJECT_TABLE, (uint32_t)args[0].i);
    bool                 is_called = false;

    if (o == NULL || o->table->kind != RELATION_SEQUENCE)
        return status_new(ST_WRONG_OBJECT_TYPE, "relation %u is not a sequence",
                          (uint32_t)args[0].i);
    TRY_RETURN(access_check_relation(call->context->catalog, call->context->user_oid, o->table,
                                     ACL_SELECT | ACL_USAGE));
    TRY_RETURN(sequence_read(call->context->catalog, o->table, &out->i, &is_called));
    *null = !is_called;
    return STATUS_OK;
}

FN(pg_get_serial_sequence)
{
    struct catalog_view      *v = call->context->catalog;
    const struct table_desc  *t = NULL;
    const struct column_desc *c;
    struct reg_name           name;
    const char               *schema, *relation;
    uint32_t                  oid;

    *null = true;
    TRY_RETURN(reg_name_parse(call->arena, args[0].s, &name));
    if (v == NULL || name.count == 0)
        return STATUS_OK;
    schema = name.count > 1 ? name.parts[name.count - 2] : NULL;
    relation = name.parts[name.count - 1];
    TRY_RETURN(catalog_view_validate(v));
    TRY_RETURN(catalog_check_usage(v, schema));
    oid = catalog_relation_oid(v, schema, relation);
    if (oid != 0)
        TRY_RETURN(catalog_lock_by_oid(v, oid, TABLE_LOCK_READ, &t));
    if (t == NULL)
        return catalog_relation_missing(v, schema, relation);
    c = table_column_by_name(t, arena_cstr(call->arena, args[1].s));
    if (c == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%s\" does not exist",
                          SLICE_FMT(args[1].s), t->name);
    struct descriptors owned = catalog_owned_sequences(v, call->arena, t->oid, c->number);

    if (owned.table_count > 0) {
        SCOPED(buf) struct buf text = {0};
        uint32_t sequence = c->sequence_oid != 0 ? c->sequence_oid : owned.tables[0]->oid;
        const struct object *o = view_peek(v, OBJECT_TABLE, sequence), *in;

        in = o == NULL ? NULL : view_peek(v, OBJECT_SCHEMA, o->table->schema_oid);
        if (in == NULL)
            return STATUS_OK;
        reg_quote_identifier(slice_cstr(in->schema->name), &text);
        buf_append_cstr(&text, ".");
        reg_quote_identifier(slice_cstr(o->table->name), &text);
        out_text(call, out, null, buf_cstr(&text));
    }
    return STATUS_OK;
}

/* ---- names ---- */

/* to_regclass('x'): returns null where the cast would fail, except for an invalid name or a missing
 * privilege. A number returns null too. */
static status find_or_null(struct fn_call *call, uint32_t type, slice text, datum *out, bool *null)
{
    uint32_t oid = 0;
    int64_t  number;
    bool     overflow;
    status   st;

    *null = type_parse_int64(text, &number, &overflow);
    if (*null)
        return STATUS_OK;
    st = reg_find(call->context, call->arena, type, text, &oid);
    if (status_code(st) == ST_INVALID_NAME || status_code(st) == ST_INSUFFICIENT_PRIVILEGE)
        return st;
    *null = !st_ok(st) || oid == 0;
    st_clear(st);
    out->i = oid;
    return STATUS_OK;
}

/* to_regclass(), to_regtype() and similar functions. */
FN(to_reg)
{
    return find_or_null(call, call->result_type, args[0].s, out, null);
}

FN(to_regtypemod)
{
    uint32_t oid;
    int32_t  typmod = -1;
    status   st = reg_type_parse(call->context, call->arena, args[0].s, &oid, &typmod);

    *null = status_code(st) == ST_UNDEFINED_OBJECT || status_code(st) == ST_UNDEFINED_SCHEMA;
    out->i = typmod;
    if (!*null)
        return st;
    st_clear(st);
    return STATUS_OK;
}

FN(pg_basetype)
{
    *null =
        type_by_oid((uint32_t)args[0].i) == NULL ||
        !catalog_type_place(call->context->catalog, (uint32_t)args[0].i, &(struct type_place){0});
    out->i = *null ? 0 : type_base_oid((uint32_t)args[0].i);
    return STATUS_OK;
}

FN(text_regclass)
{
    uint32_t oid = 0;

    TRY_RETURN(reg_find(call->context, call->arena, OID_REGCLASS, args[0].s, &oid));
    out->i = oid;
    return STATUS_OK;
}

/* ---- functions ---- */

static const char *arguments(struct arena *a, const struct function *f, bool out_columns)
{
    SCOPED(buf) struct buf text = {0};

    for (size_t i = 0; i < f->arg_count; i++) {
        buf_append_cstr(&text, i > 0 ? ", " : "");
        if (f->variadic && i + 1u == f->arg_count)
            buf_append_cstr(&text, "VARIADIC ");
        if (f->arg_names != NULL && f->arg_names[i] != NULL && f->arg_names[i][0] != '\0')
            buf_printf(&text, "%s ", f->arg_names[i]);
        buf_append_cstr(&text, type_format(a, f->arg_types[i], -1));
    }
    for (size_t i = 0; out_columns && i < f->column_count; i++)
        buf_printf(&text, "%sOUT %s %s", f->arg_count + i > 0 ? ", " : "", f->column_names[i],
                   type_format(a, f->column_types[i], -1));
    return arena_strdup(a, buf_cstr(&text));
}

static status answer_arguments(struct fn_call *call, uint32_t oid, bool is_whole, datum *out,
                               bool *null)
{
    const struct named_desc *n = catalog_pin_routine(call->context->catalog, oid);
    const struct function   *f = function_by_oid(oid);
    const char              *text = f != NULL ? arguments(call->arena, f, is_whole) : NULL;

    if (n != NULL)
        TRY_RETURN(
            print_routine_arguments(call->context, call->arena, n->routine, is_whole, &text));
    out_text(call, out, null, text);
    return STATUS_OK;
}

FN(pg_get_function_arguments)
{
    return answer_arguments(call, (uint32_t)args[0].i, true, out, null);
}

FN(pg_get_function_identity_arguments)
{
    return answer_arguments(call, (uint32_t)args[0].i, false, out, null);
}

FN(pg_get_function_result)
{
    const struct named_desc *n = catalog_pin_routine(call->context->catalog, (uint32_t)args[0].i);
    const struct function   *f = function_by_oid((uint32_t)args[0].i);

    out_text(call, out, null,
             n != NULL   ? print_routine_result(call->context, call->arena, n->routine)
             : f == NULL ? NULL
                         : arena_printf(call->arena, "%s%s", f->returns_set ? "SETOF " : "",
                                        type_format(call->arena, f->result_type, -1)));
    return STATUS_OK;
}

/* ---- sets ---- */

/* Each element is NAME=VALUE, or a name alone. */
FN_SET(pg_options_to_table)
{
    struct array_view *v = *cursor;
    const char        *equals;
    datum              option;

    if (v == NULL) {
        *cursor = v = ARENA_NEW(call->call_arena, struct array_view);
        TRY_RETURN(array_open(arena_copy(call->call_arena, args[0].s), v));
    }
    if (!array_next(v, &option, &out_nulls[0]))
        return STATUS_NO_DATA;
    if (out_nulls[0])
        return status_new(ST_NULL_NOT_ALLOWED, "null array element not allowed in this context");
    equals = option.s.size > 0 ? memchr(option.s.data, '=', option.s.size) : NULL;
    out[0] = option;
    out_nulls[1] = equals == NULL;
    if (equals != NULL) {
        out[0].s.size = (size_t)(equals - option.s.data);
        out[1].s = slice_from(option.s, out[0].s.size + 1);
    }
    return STATUS_OK;
}
