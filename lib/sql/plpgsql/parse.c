/* Parses a whole body: options, the routine's predefined variables, and the outermost block. */
#include <string.h>

#include "sql/catalog/named/types.h"
#include "sql/plpgsql/parser.h"

static bool is_pseudo(uint32_t type)
{
    const struct type *t = type_by_oid(type);

    return t != NULL && t->kind == TYPE_PSEUDO && type != OID_RECORD;
}

static status refuse_type(struct pl_parser *p, const char *verb, uint32_t type)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED, "PL/pgSQL functions cannot %s type %s", verb,
                      catalog_type_format(p->c->catalog, p->scratch, type, -1));
}

static status add_plain(struct pl_parser *p, const char *name, uint32_t type, int *out)
{
    return pl_add_variable(p, (struct pl_variable){.name = name, .type = type, .typmod = -1}, out);
}

static status add_trigger_variables(struct pl_parser *p)
{
    if (p->routine->desc->arg_count > 0)
        return status_hint(status_new(ST_INVALID_FUNCTION_DEFINITION,
                                      "trigger functions cannot have declared arguments"),
                           "Read the trigger's arguments from TG_NARGS and TG_ARGV.");
#define X(id, name, type) TRY_RETURN(add_plain(p, name, type, NULL));
    PL_TRIGGER_VARIABLES(X)
#undef X
    return STATUS_OK;
}

static status add_event_variables(struct pl_parser *p)
{
    TRY_RETURN(add_plain(p, "tg_event", OID_TEXT, NULL));
    return add_plain(p, "tg_tag", OID_TEXT, NULL);
}

static status add_argument(struct pl_parser *p, size_t position)
{
    const struct routine_arg *arg = &p->routine->desc->args[position];
    const char               *number = arena_printf(p->a, "$%zu", position + 1);
    uint32_t                  type = p->routine->arg_types[position];
    size_t                    taken;

    if (is_pseudo(type))
        return refuse_type(p, "accept", type);
    if (arg->name != NULL && pl_look_up(p->program, p->scope, &arg->name, 1, &taken) != PL_NONE)
        return status_new(ST_INVALID_FUNCTION_DEFINITION,
                          "parameter name \"%s\" used more than once", arg->name);
    TRY_RETURN(add_plain(p, arg->name != NULL ? arg->name : number, type, NULL));
    if (arg->name != NULL)
        pl_add_name(p, number, (int)position);
    p->program->output_count += arg_is_output(arg);
    return STATUS_OK;
}

static status add_arguments(struct pl_parser *p)
{
    const struct routine *r = p->routine;

    for (size_t i = 0; i < r->desc->arg_count; i++)
        TRY_RETURN(add_argument(p, i));
    if (is_pseudo(r->result_type) && r->result_type != OID_VOID)
        return refuse_type(p, "return", r->result_type);
    if (r->result_type != r->desc->result_type && p->program->output_count == 0)
        return add_plain(p, "$0", r->result_type, NULL); /* the result is polymorphic */
    return STATUS_OK;
}

static bool conflict_called(const char *name, enum variable_conflict *out)
{
    static const char *const names[] = {[VARIABLE_ERROR] = "error",
                                        [VARIABLE_WINS] = "use_variable",
                                        [VARIABLE_COLUMN_WINS] = "use_column"};

    for (size_t i = 0; name != NULL && i < ARRAY_LEN(names); i++) {
        if (strcmp(name, names[i]) == 0) {
            *out = (enum variable_conflict)i;
            return true;
        }
    }
    return false;
}

static status parse_option(struct pl_parser *p)
{
    if (pl_take(p, "option"))
        return pl_expect(p, "dump");
    if (pl_take(p, "print_strict_params")) {
        p->program->prints_params = pl_take(p, "on");
        return p->program->prints_params ? STATUS_OK : pl_expect(p, "off");
    }
    TRY_RETURN(pl_expect(p, "variable_conflict"));
    if (!pl_is_name(p->at) || !conflict_called(pl_name_of(p, p->at), &p->conflict))
        return pl_near(p, "syntax error");
    p->at++;
    return STATUS_OK;
}

static status parse_all(struct pl_parser *p)
{
    (void)conflict_called(pl_setting(p->c, p->scratch, "variable_conflict"), &p->conflict);
    p->program->prints_params = pl_setting_is_on(p->c, p->scratch, "print_strict_params", false);
    if (p->routine->is_validating)
        p->shadowing = pl_extra_check(p->c, p->scratch, "shadowed_variables");
    pl_open_scope(p, p->routine->name, NULL);
    TRY_RETURN(p->routine->desc->result_type == OID_TRIGGER         ? add_trigger_variables(p)
               : p->routine->desc->result_type == OID_EVENT_TRIGGER ? add_event_variables(p)
                                                                    : add_arguments(p));
    TRY_RETURN(add_plain(p, "found", OID_BOOL, &p->program->found));
    TRY_RETURN(pl_tokenize(p));
    while (pl_take(p, "#"))
        TRY_RETURN(parse_option(p));
    TRY_RETURN(pl_parse_body(p, &p->program->block));
    (void)pl_take(p, ";");
    return p->at == p->end ? arena_check(p->a) : pl_near(p, "syntax error");
}

status pl_parse(struct sql_context *c, const struct routine *r,
                const struct nested_variables *variables, struct pl_program **out)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(r->arena), arena_account(r->arena));
    struct pl_parser            p = {.c = c,
                                     .routine = r,
                                     .a = r->arena,
                                     .scratch = scratch,
                                     .body = slice_cstr(r->desc->body),
                                     .program = ARENA_NEW(r->arena, struct pl_program),
                                     .variables = variables};
    status                      st;

    p.sqls_tail = &p.program->sqls;
    p.program->catalog_version = c->catalog != NULL ? catalog_version(c->catalog) : 0;
    st = parse_all(&p);
    *out = p.program;
    if (st_ok(st) || status_fields(st)->position > 0)
        return st;
    return status_add_context(st, "compilation of PL/pgSQL function \"%s\" near line %d", r->name,
                              p.at != NULL ? p.at->line : 1);
}
