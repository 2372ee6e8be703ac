/* Implements routine/language.h for PL/pgSQL: compiling a body, and calling it. */
#include "sql/catalog/named/event_trigger.h"
#include "sql/catalog/trigger.h"
#include "sql/plpgsql/run.h"
#include "sql/types/container/array.h"

/* SQL is parsed when it first runs, so a call pays only for the branches that it takes. */
static status compile(struct sql_context *c, struct routine *routine)
{
    struct pl_program *program;

    TRY_RETURN(pl_parse(c, routine, &pl_variables, &program));
    routine->compiled = program;
    for (struct pl_sql *sql = program->sqls; routine->is_validating && sql != NULL;
         sql = sql->next) {
        TRY_RETURN(pl_prepare(c, routine, sql));
        TRY_RETURN(sql_maybe_yield(c));
    }
    return STATUS_OK;
}

static const char *describe(void *self, struct arena *a)
{
    static const char *const words[] = {
#define X(kind, handler, text) text,
        PL_STATEMENTS(X)
#undef X
    };
    const struct pl_run *r = self;
    const char          *name = r->f->routine->signature;

    if (r->declaring != NULL)
        return arena_printf(
            a, "PL/pgSQL function %s line %d during statement block local variable initialization",
            name, r->declaring->line);
    if (r->statement == NULL)
        return arena_printf(a, "PL/pgSQL function %s", name);
    return arena_printf(a, "PL/pgSQL function %s line %d at %s", name, r->statement->line,
                        words[r->statement->kind]);
}

/* ---- the initial variables of a call ---- */

static void set_text_ref(struct pl_run *r, int variable, const char *text)
{
    pl_set_ref(r, variable, (datum){.s = slice_cstr(text != NULL ? text : "")}, text == NULL);
}

/* TG_ARGV counts from 0. */
static status init_trigger_arguments(struct pl_run *r, const struct trigger_desc *g)
{
    datum  *values = ARENA_ARRAY(r->scratch, datum, g->argument_count), array;
    bool   *nulls = ARENA_ARRAY(r->scratch, bool, g->argument_count);
    int32_t lower = 0;

    for (size_t i = 0; i < g->argument_count; i++)
        values[i].s = slice_cstr(g->arguments[i]);
    TRY_RETURN(array_build_shaped(r->f->arena, type_by_oid(OID_TEXT), 1, &g->argument_count, &lower,
                                  values, nulls, &array.s));
    pl_set_ref(r, TG_ARGV, array, false);
    return STATUS_OK;
}

static status init_trigger(struct pl_run *r, const struct trigger_call *call)
{
    const struct trigger_desc *g = call->trigger;

    pl_set_row_ref(r, TG_NEW, call->shape, call->new_row);
    pl_set_row_ref(r, TG_OLD, call->shape, call->old_row);
    set_text_ref(r, TG_NAME, g->name);
    set_text_ref(r, TG_WHEN, trigger_timing_name(g->type));
    set_text_ref(r, TG_LEVEL, trigger_level_name(g->type));
    set_text_ref(r, TG_OP, trigger_event_name(call->event));
    set_text_ref(r, TG_RELNAME, call->table->name);
    set_text_ref(r, TG_TABLE_NAME, call->table->name);
    set_text_ref(r, TG_TABLE_SCHEMA, call->schema_name);
    pl_set_ref(r, TG_RELID, (datum){.i = call->table->oid}, false);
    pl_set_ref(r, TG_NARGS, (datum){.i = (int64_t)g->argument_count}, false);
    return g->argument_count > 0 ? init_trigger_arguments(r, g) : STATUS_OK;
}

static status init_arguments(struct pl_run *r)
{
    const struct frame *f = r->f;

    if (f->routine->desc->result_type == OID_TRIGGER)
        return f->trigger != NULL ? init_trigger(r, f->trigger)
                                  : status_new(ST_FEATURE_NOT_SUPPORTED,
                                               "trigger functions can only be called as triggers");
    if (f->routine->desc->result_type == OID_EVENT_TRIGGER && f->c->event != NULL) {
        set_text_ref(r, 0, ddl_event_name(f->c->event->event));
        set_text_ref(r, 1, f->c->event->tag);
    }
    for (int i = 0; (size_t)i < f->routine->desc->arg_count; i++) {
        struct value v = {f->args[i], f->arg_nulls[i], f->routine->arg_types[i], -1};

        if (v.type == OID_RECORD) /* it takes the type of its value */
            TRY_RETURN(pl_assign(r, &(struct pl_place){.variable = i}, v));
        else
            pl_set_ref(r, i, v.datum, v.null);
    }
    return STATUS_OK;
}

/* ---- the call ---- */

/* Only the procedure can retry its last transaction, so it commits that one itself if it may. */
static status run_block(struct pl_run *r)
{
    TRY_RETURN(pl_run_statements(r, r->program->block));
    r->statement = NULL;
    if (r->flow != FLOW_RETURN)
        TRY_RETURN(pl_return_at_end(r));
    return UNLIKELY(r->checkpoint != NULL) && nested_commits_next(r->f) &&
                   txn_has_writes(r->f->c->txn)
               ? nested_commit(r->f, false)
               : STATUS_OK;
}

static status run_body(struct pl_run *r)
{
    status st;

    pl_set_found(r, false);
    TRY_RETURN(init_arguments(r));
    while (!st_ok(st = run_block(r)))
        TRY_RETURN(pl_checkpoint_restore(r, st));
    return STATUS_OK;
}

static status call(struct frame *f)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(f->arena), arena_account(f->arena));
    struct pl_run               r = {.f = f, .program = f->routine->compiled, .scratch = scratch};
    const struct trigger_call  *outer = f->c->trigger;
    struct trigger_call         own;
    status                      st;

    f->self = &r;
    f->describe = describe;
    if (f->trigger != NULL) {
        own = *f->trigger;
        own.frame = f;
        f->c->trigger = &own;
    }
    pl_cells_new(&r);
    st = run_body(&r);
    if (!st_ok(st))
        st = status_add_context(st, "%s", describe(&r, scratch));
    pl_checkpoint_free(&r);
    pl_cells_free(&r);
    f->c->trigger = outer;
    f->describe = NULL;
    f->self = NULL;
    return st;
}

const struct language plpgsql_language = {.compile = compile, .call = call};
