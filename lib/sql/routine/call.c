/* The entry points for calling a routine: from an expression, FROM, a trigger, CALL and DO. */
#include "env/env.h"
#include "sql/access/access.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/trigger.h"
#include "sql/exec/cursor_rows.h"
#include "sql/routine/internal.h"

/* State of one call site. It holds no reference to the routine, or a recursive routine would
 * reference itself. */
struct site {
    struct routine     *routine;
    uint64_t            epoch;
    uint32_t            role; /* whose EXECUTE privilege was checked */
    /* For set-returning calls. */
    struct cursor_rows *rows;
    uint64_t            position, count;
    struct paused_set  *paused; /* computes the rows after these; or NULL */
};

static uint32_t collation_of_inputs(const struct fn_call *call)
{
    return call->collation != OID_COLLATION_DEFAULT ? call->collation : 0;
}

/* Defaults, checks and indexes are not authorized with their statement, so EXECUTE is checked
 * here. */
static status find_routine(struct fn_call *call, struct site **out)
{
    struct sql_context *c = call->context;
    struct site        *site = call->state;
    uint32_t            role = c->maintenance.table != 0 ? c->maintenance.owner : c->user_oid;
    struct routine_use  use = {.oid = call->fn->oid,
                               .collation = collation_of_inputs(call),
                               .types = call->arg_types,
                               .type_count = call->arg_count};

    if (site == NULL)
        site = call->state = ARENA_NEW(call->call_arena, struct site);
    *out = site;
    if (LIKELY(site->routine != NULL && site->epoch == cache_of(c)->epoch && site->role == role))
        return STATUS_OK;
    site->routine = NULL;
    if (c->routine_state->fixed_context != NULL)
        use.context = c->routine_state->fixed_context->hash;
    if (call->fn->aggregate ==
        NULL) /* else a support function of that aggregate, whose owner needs the privilege */
        TRY_RETURN(access_check_function(c->catalog, role, use.oid));
    TRY_RETURN(cache_routine(c, &use, &site->routine));
    site->epoch = c->routine_state->cache->epoch;
    site->role = role;
    return STATUS_OK;
}

static status invoke(struct fn_call *call, const datum *args, const bool *nulls,
                     struct frame_result *result)
{
    struct site *site;
    status       st = find_routine(call, &site);

    if (!st_ok(st)) {
        site->routine = NULL;
        return st;
    }
    if (type_is_trigger(site->routine->result_type))
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "trigger functions can only be called as triggers");
    return frame_run(call->context,
                     &(struct invocation){.routine = site->routine,
                                          .args = args,
                                          .nulls = nulls,
                                          .query_shape = call->result_shape},
                     result);
}

status routine_call(struct fn_call *call, const datum *args, const bool *nulls, datum *out,
                    bool *null)
{
    struct frame_result result = {.arena = call->arena};

    TRY_RETURN(invoke(call, args, nulls, &result));
    *out = result.value;
    *null = result.null;
    return STATUS_OK;
}

/* ---- sets: the body runs to its end at the first row, unless its final query can pause ---- */

static void free_rows(void *arg)
{
    struct site *site = arg;

    cursor_rows_free(site->rows);
    site->rows = NULL;
    paused_set_free(site->paused);
    site->paused = NULL;
}

static status unpack(const struct function *f, datum row, bool null, datum *out, bool *out_nulls)
{
    struct record_view fields = {0};
    const struct type *t;

    memset(out_nulls, true, f->column_count);
    if (null)
        return STATUS_OK;
    TRY_RETURN(record_open(row.s, &fields));
    for (size_t i = 0; i < f->column_count; i++)
        if (!record_next(&fields, &t, &out[i], &out_nulls[i]) ||
            type_base_oid(t->oid) != type_base_oid(f->column_types[i]))
            return status_new(ST_DATATYPE_MISMATCH,
                              "function return row and query-specified return row do not match");
    return STATUS_OK;
}

static void take_rows(struct site *site, const struct frame_result *result)
{
    free_rows(site);
    site->rows = result->rows;
    site->paused = result->paused;
    site->position = 0;
    site->count = result->row_count;
}

static status begin_set(struct fn_call *call, const datum *args, const bool *nulls)
{
    struct frame_result result = {.arena = call->arena, .pausing = call->pausing};
    status              st = invoke(call, args, nulls, &result);

    take_rows(call->state, &result);
    arena_on_end(call->call_arena, free_rows, call->state);
    return st;
}

/* Each batch gets its own frame, so the caller's role and settings apply in between. */
static status resume_set(struct fn_call *call, const datum *args, const bool *nulls)
{
    struct site        *site = call->state;
    struct frame_result result = {
        .arena = call->arena, .pausing = call->pausing, .paused = site->paused};
    struct invocation again = {.routine = site->paused->routine, .args = args, .nulls = nulls};
    status            st;

    site->paused = NULL;
    st = frame_run(call->context, &again, &result);
    take_rows(site, &result);
    return st;
}

status routine_call_set(struct fn_call *call, void **cursor, const datum *args, const bool *nulls,
                        datum *out, bool *out_nulls)
{
    struct site        *site;
    const struct batch *b;
    size_t              at;
    datum               value = {0};

    if (*cursor == NULL)
        TRY_RETURN(begin_set(call, args, nulls));
    *cursor = site = call->state;
    while (site->position == site->count && site->paused != NULL)
        TRY_RETURN(resume_set(call, args, nulls));
    call->has_paused = site->paused != NULL && site->position + 1 == site->count;
    if (site->position == site->count) {
        free_rows(site);
        return STATUS_NO_DATA;
    }
    TRY_RETURN(cursor_rows_get(site->rows, site->position++, false, 1, &b));
    at = batch_live_row(b, 0);
    out_nulls[0] = b->columns[0].nulls[at];
    if (!out_nulls[0])
        value = datum_copy(call->arena, type_by_oid(b->columns[0].type), b->columns[0].values[at]);
    if (call->fn->column_count > 1)
        return unpack(call->fn, value, out_nulls[0], out, out_nulls);
    *out = value;
    return STATUS_OK;
}

status routine_call_trigger(struct sql_context *c, uint32_t function_oid, uint32_t table_oid,
                            const struct trigger_call *trigger, struct arena *a, datum *out,
                            bool *null)
{
    struct invocation   call = {.trigger = trigger};
    struct frame_result result = {.arena = a};

    TRY_RETURN(cache_routine(c, &(struct routine_use){.oid = function_oid, .table_oid = table_oid},
                             &call.routine));
    if (call.routine->desc->returns_set)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "a trigger function cannot return a set");
    TRY_RETURN(frame_run(c, &call, &result));
    *out = result.value;
    *null = result.null;
    return STATUS_OK;
}

/* ---- CALL ---- */

struct call_result procedure_columns(struct arena *a, const struct expr *call)
{
    const struct function *f = call->call.fn;
    struct call_result     r = {.count = f->column_count,
                                .columns = ARENA_ARRAY(a, struct result_column, f->column_count + 1)};

    for (size_t i = 0; i < r.count; i++)
        r.columns[i] = (struct result_column){
            .name = arena_strdup(a, f->column_names[i]), .type = f->column_types[i], .typmod = -1};
    return r;
}

static status give_outputs(struct arena *a, const struct expr *call,
                           const struct frame_result *result, struct call_result *out)
{
    datum *values = ARENA_ARRAY(a, datum, call->call.fn->column_count + 1);
    bool  *nulls = ARENA_ARRAY(a, bool, call->call.fn->column_count + 1);

    *out = procedure_columns(a, call);
    out->row = (struct batch){.rows = 1,
                              .column_count = out->count,
                              .columns = ARENA_ARRAY(a, struct column, out->count + 1)};
    if (out->count > 0 && result->null)
        return status_new(ST_INTERNAL, "procedure returned null record");
    for (size_t i = 0; i < out->count; i++)
        out->row.columns[i] = (struct column){out->columns[i].type, true, &values[i], &nulls[i]};
    return unpack(call->call.fn, result->value, result->null, values, nulls);
}

status procedure_run(struct sql_context *c, struct arena *a, struct expr *call,
                     const struct plan_values *params, bool may_commit, struct call_result *out)
{
    const struct routine_desc *d = call->call.fn->user->routine;
    size_t                     count = call->call.arg_count;
    datum                     *args = ARENA_ARRAY(a, datum, count + 1);
    bool                      *nulls = ARENA_ARRAY(a, bool, count + 1);
    uint32_t                  *types = ARENA_ARRAY(a, uint32_t, count + 1);
    struct routine_use  use = {.oid = call->call.fn->oid, .types = types, .type_count = count};
    struct frame_result result = {.arena = a};
    struct invocation   invocation = {
          .args = args, .nulls = nulls, .is_statement = true, .may_commit = may_commit};

    TRY_RETURN(collate_expression(c, a, call));
    use.collation = call->input_collation;
    for (size_t i = 0; i < count; i++) {
        types[i] = call->call.args[i]->type;
        nulls[i] = true;
        if (!arg_is_input(&d->args[i]))
            continue;
        TRY_RETURN(eval_for_values(c, a, call->call.args[i], params->values, params->nulls,
                                   params->count, &args[i], &nulls[i]));
        if (!nulls[i]) /* it may point into a descriptor, which a COMMIT releases */
            args[i] = datum_copy(a, type_by_oid(types[i]), args[i]);
    }
    TRY_RETURN(cache_routine(c, &use, &invocation.routine));
    TRY_RETURN(frame_run(c, &invocation, &result));
    return give_outputs(a, call, &result, out);
}

/* ---- DO ---- */

status language_find(struct sql_context *c, const char *name, uint32_t *oid)
{
    *oid = strcmp(name, "sql") == 0       ? OID_LANGUAGE_SQL
           : strcmp(name, "plpgsql") == 0 ? OID_LANGUAGE_PLPGSQL
                                          : 0;
    if (*oid == 0 && strcmp(name, "c") != 0 && strcmp(name, "internal") != 0)
        return status_new(ST_UNDEFINED_OBJECT, "language \"%s\" does not exist", name);
    if (*oid == 0 || c->routines == NULL || c->routines->language(*oid) == NULL)
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED, "language \"%s\" is not supported", name),
            "Write the function in SQL or PL/pgSQL.");
    TRY_RETURN(catalog_view_validate(c->catalog));
    return access_check(c->catalog, c->user_oid, ACL_ON_LANGUAGE, *oid, ACL_USAGE);
}

static status read_block(struct sql_context *c, const PgQuery__DoStmt *stmt, struct routine_desc *d)
{
    const char *language = NULL;

    for (size_t i = 0; i < stmt->n_args; i++) {
        const PgQuery__DefElem *option = stmt->args[i]->def_elem;
        const char            **value = strcmp(option->defname, "as") == 0 ? &d->body : &language;

        if (*value != NULL)
            return status_new(ST_SYNTAX_ERROR, "conflicting or redundant options");
        *value = option->arg->string->sval;
    }
    if (d->body == NULL)
        return status_new(ST_SYNTAX_ERROR, "no inline code specified");
    TRY_RETURN(language_find(c, language != NULL ? language : "plpgsql", &d->language));
    if (d->language == OID_LANGUAGE_SQL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "language \"sql\" does not support inline code execution");
    return STATUS_OK;
}

status block_run(struct sql_context *c, const PgQuery__DoStmt *stmt, bool may_commit)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct routine_desc         d = {.kind = ROUTINE_PROCEDURE,
                                     .volatility = VOLATILITY_VOLATILE,
                                     .result_type = OID_VOID,
                                     .dialect = sql_dialect(c)};
    struct named_desc   n = {.kind = OBJECT_ROUTINE, .name = "inline_code_block", .routine = &d};
    struct invocation   call = {.is_statement = true, .may_commit = may_commit};
    struct frame_result result = {.arena = a};
    status              st;

    TRY_RETURN(read_block(c, stmt, &d));
    TRY_RETURN(routine_new(c, &n, &(struct routine_use){0}, false, &call.routine));
    st = frame_run(c, &call, &result);
    routine_unref(call.routine);
    return st;
}

/* ---- CREATE FUNCTION ---- */

status routine_validate(struct sql_context *c, uint32_t oid)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct named_desc           n = *catalog_pin_routine(c->catalog, oid);
    struct routine_desc        *d = routine_desc_copy(a, n.routine);
    uint32_t                    types[FUNCTION_ARGS_MAX];
    struct routine_use          use = {.oid = oid, .types = types};
    bool                        is_polymorphic = false;
    struct routine             *r = NULL;
    struct settings_before      before = {0};
    status                      st;

    n.routine = d;
    for (size_t i = 0; i < d->arg_count; i++) {
        is_polymorphic |= type_is_polymorphic(d->args[i].type);
        if (d->args[i].type == OID_ANYENUM) /* the placeholder int4 is not an enum */
            d->args[i].type = OID_ANYELEMENT;
        if (routine_takes(d, &d->args[i]))
            types[use.type_count++] = type_placeholder(d->args[i].type);
    }
    if (d->result_type == OID_ANYENUM)
        d->result_type = OID_ANYELEMENT;
    if (c->host != NULL && d->setting_count > 0)
        TRY_RETURN(c->host->set_settings(c, d->settings, d->setting_count, &before));
    st = routine_new(c, &n, &use, true, &r);
    if (st_ok(st))
        st = routine_compile(c, r);
    if (st_ok(st) && d->language == OID_LANGUAGE_SQL && !is_polymorphic)
        st = sql_language_check(c, r);
    routine_unref(r);
    if (c->host != NULL && d->setting_count > 0)
        c->host->restore_settings(c, &before, false);
    return st;
}
