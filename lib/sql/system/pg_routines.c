/* User-defined routines in pg_proc and pg_aggregate, and all routines in information_schema. */
#include "sql/access/access.h"
#include "sql/catalog/builtin/positions.h"
#include "sql/catalog/named/types.h"
#include "sql/system/aclitem.h"
#include "sql/system/routines.h"

status rows_each_routine(struct rows *r, routine_fn *put)
{
    const struct named_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_named(r->v, r->a, OBJECT_ROUTINE, &all, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(put(r, all[i]));
    return STATUS_OK;
}

/* ---- pg_proc ---- */

#define AT(column) COLUMN_AT(pg_proc, column)

static uint32_t variadic_element(uint32_t type)
{
    return type == OID_ANYARRAY             ? OID_ANYELEMENT
           : type == OID_ANYCOMPATIBLEARRAY ? OID_ANYCOMPATIBLE
                                            : type_element_oid(type);
}

static status put_inputs(struct rows *r, const struct routine_desc *d)
{
    int64_t     types[FUNCTION_ARGS_MAX];
    size_t      count = 0, defaults = 0;
    const char *texts = NULL;

    row_int(r, AT(provariadic), 0);
    for (const struct routine_arg *arg = d->args; arg < d->args + d->arg_count; arg++) {
        if (arg_is_input(arg))
            types[count++] = arg->type;
        if (arg->mode == ARG_VARIADIC)
            row_int(r, AT(provariadic), variadic_element(arg->type));
        if (arg->default_text != NULL) /* a list, as pg_get_expr() reads it */
            texts = defaults++ == 0 ? arg->default_text
                                    : arena_printf(r->a, "%s, %s", texts, arg->default_text);
    }
    row_int(r, AT(pronargs), (int64_t)count);
    row_int(r, AT(pronargdefaults), (int64_t)defaults);
    row_text(r, AT(proargdefaults), texts);
    return row_numbers(r, AT(proargtypes), types, count, true);
}

static status put_all_arguments(struct rows *r, const struct routine_desc *d)
{
    datum *types = ARENA_ARRAY(r->a, datum, 3 * d->arg_count + 1);
    datum *modes = types + d->arg_count, *names = modes + d->arg_count;
    bool   has_modes = false, has_names = false;

    for (size_t i = 0; i < d->arg_count; i++) {
        types[i].i = d->args[i].type;
        modes[i].i = d->args[i].mode;
        names[i].s = slice_cstr(d->args[i].name != NULL ? d->args[i].name : "");
        has_modes |= d->args[i].mode != ARG_IN;
        has_names |= d->args[i].name != NULL;
    }
    if (has_modes) {
        TRY_RETURN(row_array(r, AT(proallargtypes), OID_OID, types, d->arg_count));
        TRY_RETURN(row_array(r, AT(proargmodes), OID_CHAR, modes, d->arg_count));
    }
    return has_names ? row_array(r, AT(proargnames), OID_TEXT, names, d->arg_count) : STATUS_OK;
}

static status put_settings(struct rows *r, const struct routine_desc *d)
{
    size_t                       count;
    const struct stored_setting *list = routine_shown_settings(r->a, d, sql_dialect(r->c), &count);
    datum                       *items = ARENA_ARRAY(r->a, datum, count + 1);

    for (size_t i = 0; i < count; i++)
        items[i].s = slice_cstr(arena_printf(r->a, "%s=%s", list[i].name, list[i].value));
    return count > 0 ? row_array(r, AT(proconfig), OID_TEXT, items, count) : STATUS_OK;
}

static status proc_row(struct rows *r, const struct named_desc *n)
{
    const struct routine_desc *d = n->routine;

    if (!rows_want_int(r, AT(oid), n->oid) || !rows_want_name(r, AT(proname), n->name))
        return STATUS_OK;
    row_begin(r);
    row_int(r, AT(oid), n->oid);
    row_text(r, AT(proname), n->name);
    row_int(r, AT(pronamespace), n->schema_oid);
    row_int(r, AT(proowner), n->owner_oid);
    row_int(r, AT(prolang), d->language);
    row_float(r, AT(procost), d->cost);
    row_float(r, AT(prorows), d->rows);
    row_int(r, AT(prosupport), 0);
    row_char(r, AT(prokind), (char)d->kind);
    row_bool(r, AT(prosecdef), d->is_security_definer);
    row_bool(r, AT(proleakproof), d->is_leakproof);
    row_bool(r, AT(proisstrict), d->is_strict);
    row_bool(r, AT(proretset), d->returns_set);
    row_char(r, AT(provolatile), (char)d->volatility);
    row_char(r, AT(proparallel), d->parallel);
    row_int(r, AT(prorettype), d->result_type);
    row_text(r, AT(prosrc), d->body);
    row_text(r, AT(prosqlbody), d->body_form != BODY_STRING ? "()" : NULL);
    TRY_RETURN(row_acl_of(r, AT(proacl), ACL_ON_FUNCTION, n->oid, 0));
    TRY_RETURN(put_inputs(r, d));
    TRY_RETURN(put_all_arguments(r, d));
    TRY_RETURN(put_settings(r, d));
    return row_end(r);
}

status routine_proc_rows(struct rows *r)
{
    return rows_each_routine(r, proc_row);
}

/* ---- pg_aggregate ---- */

#undef AT
#define AT(column) COLUMN_AT(pg_aggregate, column)

static status aggregate_row(struct rows *r, const struct named_desc *n)
{
    const struct aggregate_desc *g = &n->routine->aggregate;

    if (n->routine->kind != ROUTINE_AGGREGATE)
        return STATUS_OK;
    row_begin(r);
    for (size_t at = 0; at < r->table->column_count; at++)
        if (r->table->columns[at].not_null)
            row_int(r, at, 0);
    row_int(r, AT(aggfnoid), n->oid);
    row_char(r, AT(aggkind), 'n');
    row_int(r, AT(aggtransfn), g->transition);
    row_int(r, AT(aggfinalfn), g->final);
    row_bool(r, AT(aggfinalextra), g->final_takes_args);
    row_bool(r, AT(aggmfinalextra), false);
    row_char(r, AT(aggfinalmodify), 'r');
    row_char(r, AT(aggmfinalmodify), 'r');
    row_int(r, AT(aggtranstype), g->state_type);
    row_text(r, AT(agginitval), g->initial);
    return row_end(r);
}

status routine_aggregate_rows(struct rows *r)
{
    return rows_each_routine(r, aggregate_row);
}

/* ---- information_schema ---- */

/* rows_each_routine() with the built-in functions first. */
static status each_function(struct rows *r, routine_fn *put)
{
    const struct function *f;

    for (size_t i = 0; (f = function_at(i)) != NULL; i++) {
        struct routine_desc d = {.kind = f->kind == FUNCTION_SCALAR ? ROUTINE_FUNCTION
                                                                    : ROUTINE_AGGREGATE,
                                 .volatility = f->volatility,
                                 .is_strict = f->strict,
                                 .result_type = f->result_type,
                                 .body = f->source,
                                 .arg_count = f->arg_count + f->column_count};
        struct named_desc   n = {.oid = f->oid,
                                 .name = f->name,
                                 .schema_oid = catalog_builtin_schema(r->v, f->oid),
                                 .owner_oid = OID_ROLE_BOOTSTRAP,
                                 .routine = &d};

        if (n.schema_oid == 0)
            continue;
        d.args = ARENA_ARRAY(r->a, struct routine_arg, d.arg_count + 1);
        for (size_t k = 0; k < f->arg_count; k++)
            d.args[k] = (struct routine_arg){
                .name = f->arg_names != NULL ? cstr_or_null(f->arg_names[k]) : NULL,
                .type = f->arg_types[k],
                .mode = ARG_IN};
        for (size_t k = 0; k < f->column_count; k++)
            d.args[f->arg_count + k] = (struct routine_arg){
                .name = f->column_names[k], .type = f->column_types[k], .mode = ARG_OUT};
        TRY_RETURN(put(r, &n));
    }
    return rows_each_routine(r, put);
}

static bool is_shown(const struct rows *r, const struct named_desc *n)
{
    return rows_user_owns(r, n->owner_oid) ||
           access_has(r->v, r->c->user_oid, ACL_ON_FUNCTION, n->oid, ACL_EXECUTE);
}

void row_place(struct rows *r, size_t at, uint32_t schema, const char *name)
{
    row_text(r, at, r->c->database);
    row_text(r, at + 1, row_schema_name(r, schema));
    row_text(r, at + 2, name);
}

static void put_type(struct rows *r, size_t data_type_at, size_t place_at, uint32_t oid)
{
    const struct type *t = type_by_oid(oid);
    struct type_place  place;

    if (t == NULL || !catalog_type_place(r->v, oid, &place))
        return;
    row_text(r, data_type_at,
             t->element_oid != 0 && t->size == -1        ? "ARRAY"
             : place.schema_oid == OID_SCHEMA_PG_CATALOG ? type_format(r->a, oid, -1)
                                                         : "USER-DEFINED");
    row_place(r, place_at, place.schema_oid, catalog_type_name(r->v, r->a, oid));
}

const char *routine_specific_name(struct rows *r, const struct named_desc *n)
{
    return arena_printf(r->a, "%.52s_%u", n->name, n->oid);
}

#undef AT
#define AT(column) COLUMN_AT(routines, column)

static status routine_row(struct rows *r, const struct named_desc *n)
{
    const struct routine_desc *d = n->routine;
    bool                       is_sql = d->language == OID_LANGUAGE_SQL;

    if (!is_shown(r, n))
        return STATUS_OK;
    row_begin(r);
    row_place(r, AT(specific_catalog), n->schema_oid, routine_specific_name(r, n));
    row_place(r, AT(routine_catalog), n->schema_oid, n->name);
    row_text(r, AT(routine_type),
             d->kind == ROUTINE_FUNCTION    ? "FUNCTION"
             : d->kind == ROUTINE_PROCEDURE ? "PROCEDURE"
                                            : NULL);
    if (d->kind != ROUTINE_PROCEDURE) {
        put_type(r, AT(data_type), AT(type_udt_catalog), d->result_type);
        row_text(r, AT(dtd_identifier), "0");
        row_text(r, AT(is_null_call), d->is_strict ? "YES" : "NO");
    }
    row_text(r, AT(routine_body), is_sql ? "SQL" : "EXTERNAL");
    row_text(r, AT(routine_definition), rows_user_owns(r, n->owner_oid) ? d->body : NULL);
    row_text(r, AT(external_language),
             is_sql                                ? "SQL"
             : d->language == OID_LANGUAGE_PLPGSQL ? "PLPGSQL"
             : n->oid >= OID_FIRST_EXTENSION       ? "C"
                                                   : "INTERNAL");
    row_text(r, AT(parameter_style), "GENERAL");
    row_text(r, AT(is_deterministic), d->volatility == VOLATILITY_IMMUTABLE ? "YES" : "NO");
    row_text(r, AT(sql_data_access), "MODIFIES");
    row_text(r, AT(schema_level_routine), "YES");
    row_int(r, AT(max_dynamic_result_sets), 0);
    row_text(r, AT(security_type), d->is_security_definer ? "DEFINER" : "INVOKER");
    row_text(r, AT(as_locator), "NO");
    row_text(r, AT(is_udt_dependent), "NO");
    return row_end(r);
}

status scan_routines(struct rows *r)
{
    return each_function(r, routine_row);
}

#undef AT
#define AT(column) COLUMN_AT(parameters, column)

static status parameter_rows(struct rows *r, const struct named_desc *n)
{
    for (size_t i = 0; i < n->routine->arg_count && is_shown(r, n); i++) {
        const struct routine_arg *arg = &n->routine->args[i];
        const char               *value = NULL;

        if (rows_user_owns(r, n->owner_oid))
            TRY_RETURN(print_routine_default(r->c, r->a, arg, &value));
        row_begin(r);
        row_place(r, AT(specific_catalog), n->schema_oid, routine_specific_name(r, n));
        row_int(r, AT(ordinal_position), (int64_t)i + 1);
        row_text(r, AT(parameter_mode),
                 !arg_is_output(arg) ? "IN"
                 : arg_is_input(arg) ? "INOUT"
                                     : "OUT");
        row_text(r, AT(is_result), "NO");
        row_text(r, AT(as_locator), "NO");
        row_text(r, AT(parameter_name), arg->name);
        put_type(r, AT(data_type), AT(udt_catalog), arg->type);
        row_text(r, AT(dtd_identifier), arena_printf(r->a, "%zu", i + 1));
        row_text(r, AT(parameter_default), value);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_parameters(struct rows *r)
{
    return each_function(r, parameter_rows);
}
