/* Finding the routine that a statement names, and DROP. */
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/named/routine.h"

#define OBJECT(kind) PG_QUERY__OBJECT_TYPE__OBJECT_##kind

static const char *noun_of(PgQuery__ObjectType kind)
{
    return kind == OBJECT(PROCEDURE)   ? "procedure"
           : kind == OBJECT(AGGREGATE) ? "aggregate"
                                       : "function";
}

/* table.column%TYPE */
static status type_of_column(const struct ddl *d, const PgQuery__TypeName *name, uint32_t *out)
{
    struct written_name       table;
    const char               *column = ddl_node_string(name->names[name->n_names - 1]);
    const struct table_desc  *t;
    const struct column_desc *c;

    if (name->n_names < 2)
        return status_new(ST_SYNTAX_ERROR, "improper %%TYPE reference (too few dotted names): %s",
                          column);
    table = name_of_parts(name->names, name->n_names - 1);
    TRY_RETURN(routine_find_relation(d->v, table.schema, table.name, &t));
    if (t == NULL)
        return catalog_relation_missing(d->v, table.schema, table.name);
    if ((c = table_column_by_name(t, column)) == NULL)
        return status_new(ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                          column, t->name);
    *out = c->type;
    ddl_notice(d,
               status_new(ST_SUCCESS, "type reference %s%s%s.%s%%TYPE converted to %s",
                          table.schema != NULL ? table.schema : "", table.schema != NULL ? "." : "",
                          table.name, column, ddl_type_name(d, c->type)));
    return STATUS_OK;
}

status routine_type(const struct ddl *d, const PgQuery__TypeName *name, uint32_t *out)
{
    PgQuery__TypeName plain = *name;
    PgQuery__Node     node = {.node_case = PG_QUERY__NODE__NODE_TYPE_NAME, .type_name = &plain};

    plain.setof = false;
    return name->pct_type ? type_of_column(d, name, out)
                          : bind_type_name(d->c, &node, d->text, out, &(int32_t){0});
}

struct search {
    const PgQuery__ObjectWithArgs *written;
    PgQuery__ObjectType            kind;
    const char                    *name, *arguments; /* for messages */
    uint32_t                      *types;
    bool                           has_modes;
    const struct function         *found;
    int                            rank;
    bool                           is_ambiguous;
};

static bool is_procedure(const struct function *f)
{
    return f->user != NULL && f->user->routine->kind == ROUTINE_PROCEDURE;
}

static size_t input_types(const struct function *f, uint32_t *out)
{
    size_t count = 0;

    for (size_t i = 0; i < f->arg_count; i++)
        if (!is_procedure(f) || arg_is_input(&f->user->routine->args[i]))
            out[count++] = f->arg_types[i];
    return count;
}

static bool are_same(const uint32_t *a, size_t a_count, const uint32_t *b, size_t b_count)
{
    return a_count == b_count && (a_count == 0 || memcmp(a, b, a_count * sizeof *a) == 0);
}

/* Without modes, the types of a procedure may include those of its outputs. */
static bool fits(const struct search *s, const struct function *f)
{
    uint32_t inputs[FUNCTION_ARGS_MAX];

    if (s->written->args_unspecified)
        return s->kind == OBJECT(ROUTINE) || is_procedure(f) == (s->kind == OBJECT(PROCEDURE));
    return are_same(inputs, input_types(f, inputs), s->types, s->written->n_objargs) ||
           (is_procedure(f) && !s->has_modes && s->kind != OBJECT(FUNCTION) &&
            are_same(f->arg_types, f->arg_count, s->types, s->written->n_objargs));
}

static void consider(struct search *s, const struct function *f, int rank)
{
    uint32_t own[FUNCTION_ARGS_MAX], other[FUNCTION_ARGS_MAX];

    if (!fits(s, f))
        return;
    if (s->found != NULL &&
        !are_same(own, input_types(f, own), other, input_types(s->found, other)))
        s->is_ambiguous = true;
    if (s->found == NULL || rank < s->rank) {
        s->found = f;
        s->rank = rank;
    }
}

static status read_types(const struct ddl *d, struct search *s)
{
    const PgQuery__ObjectWithArgs *o = s->written;

    if (o->n_objargs > FUNCTION_ARGS_MAX)
        return status_new(ST_TOO_MANY_ARGUMENTS, "functions cannot have more than %d arguments",
                          FUNCTION_ARGS_MAX);
    s->types = ARENA_ARRAY(d->a, uint32_t, o->n_objargs + 1);
    s->arguments = o->n_objargs == 0 && s->kind == OBJECT(AGGREGATE) ? "*" : "";
    for (size_t i = 0; i < o->n_objargs; i++) {
        TRY_RETURN(routine_type(d, o->objargs[i]->type_name, &s->types[i]));
        s->arguments = arena_printf(d->a, "%s%s%s", s->arguments, i > 0 ? ", " : "",
                                    ddl_type_name(d, s->types[i]));
    }
    for (size_t i = 0; i < o->n_objfuncargs; i++)
        s->has_modes |= o->objfuncargs[i]->function_parameter->mode !=
                        PG_QUERY__FUNCTION_PARAMETER_MODE__FUNC_PARAM_DEFAULT;
    return STATUS_OK;
}

static status judge(const struct search *s)
{
    const char *noun = noun_of(s->kind);

    if (s->found == NULL)
        return s->written->args_unspecified
                   ? status_new(ST_UNDEFINED_FUNCTION, "could not find a %s named \"%s\"", noun,
                                s->name)
                   : status_new(ST_UNDEFINED_FUNCTION, "%s %s(%s) does not exist", noun, s->name,
                                s->arguments);
    noun = s->kind == OBJECT(ROUTINE) ? "routine" : noun;
    if (s->is_ambiguous)
        return status_hint(
            status_new(ST_AMBIGUOUS_FUNCTION, "%s name \"%s\" is not unique", noun, s->name),
            "Specify the argument list to select the %s unambiguously.", noun);
    if (s->kind == OBJECT(AGGREGATE) && s->found->kind != FUNCTION_AGGREGATE)
        return status_new(ST_WRONG_OBJECT_TYPE, "function %s(%s) is not an aggregate", s->name,
                          s->arguments);
    if (s->kind != OBJECT(ROUTINE) && is_procedure(s->found) != (s->kind == OBJECT(PROCEDURE)))
        return status_new(ST_WRONG_OBJECT_TYPE, "%s(%s) is not a %s", s->name, s->arguments, noun);
    return STATUS_OK;
}

/* A recent function is found only if nothing else matches, and `with_recent` is set. */
static status find(const struct ddl *d, const PgQuery__ObjectWithArgs *o, PgQuery__ObjectType kind,
                   bool with_recent, uint32_t *oid)
{
    struct written_name           name = name_of_parts(o->objname, o->n_objname);
    struct search                 s = {.written = o, .kind = kind};
    struct routines               routines;
    size_t                        count;
    const struct function *const *builtin = functions_by_name(slice_cstr(name.name), &count);

    s.name = name.schema != NULL ? arena_printf(d->a, "%s.%s", name.schema, name.name) : name.name;
    TRY_RETURN(read_types(d, &s));
    if (name.schema != NULL)
        TRY_RETURN(ddl_schema_oid(d, name.schema, &(uint32_t){0}));
    TRY_RETURN(catalog_find_routines(d->v, d->a, name.schema, name.name, &routines));
    for (size_t i = 0; i < count; i++)
        if (!builtin[i]->is_recent && catalog_builtin_is_in(d->v, builtin[i]->oid, name.schema))
            consider(&s, builtin[i], routines.builtin_rank);
    for (size_t i = 0; i < routines.count; i++)
        consider(&s, routine_as_function(d->a, routines.items[i].named), routines.items[i].rank);
    with_recent &= s.found == NULL;
    for (size_t i = 0; i < count && with_recent; i++)
        if (catalog_builtin_is_in(d->v, builtin[i]->oid, name.schema))
            consider(&s, builtin[i], routines.builtin_rank);
    TRY_RETURN(judge(&s));
    *oid = s.found->oid;
    return STATUS_OK;
}

status routine_find(const struct ddl *d, const PgQuery__ObjectWithArgs *o, PgQuery__ObjectType kind,
                    uint32_t *oid)
{
    return find(d, o, kind, true, oid);
}

status routine_for_change(const struct ddl *d, const PgQuery__ObjectWithArgs *o,
                          PgQuery__ObjectType kind, struct named_desc **out)
{
    uint32_t oid;

    TRY_RETURN(routine_find(d, o, kind, &oid));
    if (function_by_oid(oid) != NULL)
        return ddl_unsupported("cannot alter built-in function %s", function_by_oid(oid)->name);
    return named_lock_by_oid(d, oid, false, out);
}

status routine_claim_name(const struct ddl *d, const struct named_desc *n)
{
    const struct schema_desc *schema;
    uint32_t                  taken;
    const char               *types = "";

    TRY_RETURN(catalog_claim_name(d->v, OBJECT_ROUTINE, n->schema_oid,
                                  routine_key(d->a, n->name, n->routine), &taken));
    if (taken == 0)
        return STATUS_OK;
    for (size_t i = 0; i < n->routine->arg_count; i++)
        if (arg_is_input(&n->routine->args[i]))
            types = arena_printf(d->a, "%s%s%s", types, types[0] != '\0' ? ", " : "",
                                 ddl_type_name(d, n->routine->args[i].type));
    schema = catalog_peek_schema(d->v, n->schema_oid);
    return status_new(ST_DUPLICATE_FUNCTION, "function %s(%s) already exists in schema \"%s\"",
                      n->name, types, schema != NULL ? schema->name : "?");
}

/* ---- DROP ---- */

static status skip_if_absent(const struct ddl *d, const PgQuery__DropStmt *s,
                             const PgQuery__ObjectWithArgs *o, status st)
{
    enum status_code code = status_code(st);

    if (!s->missing_ok || (code != ST_UNDEFINED_FUNCTION && code != ST_UNDEFINED_OBJECT &&
                           code != ST_UNDEFINED_SCHEMA))
        return st;
    ddl_notice(d, o->args_unspecified && code == ST_UNDEFINED_FUNCTION
                      ? status_new(ST_SUCCESS, "%s %s() does not exist, skipping",
                                   noun_of(s->remove_type),
                                   name_of_parts(o->objname, o->n_objname).name)
                      : status_new(ST_SUCCESS, "%s, skipping", status_message(st)));
    st_clear(st);
    return STATUS_OK;
}

static status lock_to_drop(const struct ddl *d, const PgQuery__DropStmt *s, uint32_t oid)
{
    const struct named_desc *n = catalog_pin_routine(d->v, oid);
    const struct function   *builtin = function_by_oid(oid);

    if (s->remove_type == OBJECT(FUNCTION) &&
        (n != NULL ? n->routine->kind == ROUTINE_AGGREGATE
                   : builtin != NULL && builtin->kind == FUNCTION_AGGREGATE))
        return status_hint(status_new(ST_WRONG_OBJECT_TYPE, "\"%s\" is an aggregate function",
                                      n != NULL ? n->name : builtin->name),
                           "Use DROP AGGREGATE to drop aggregate functions.");
    if (builtin != NULL)
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop this %s because it is required by the database system",
                          noun_of(s->remove_type));
    return named_lock_to_drop(d, OBJECT_ROUTINE, oid);
}

status routine_drop(const struct ddl *d, const PgQuery__DropStmt *s)
{
    struct drop_item *items;
    size_t            count = 0;

    if (s->remove_type != OBJECT(FUNCTION) && s->remove_type != OBJECT(PROCEDURE) &&
        s->remove_type != OBJECT(ROUTINE) && s->remove_type != OBJECT(AGGREGATE))
        return STATUS_NO_DATA;
    d->result->tag = s->remove_type == OBJECT(FUNCTION)    ? "DROP FUNCTION"
                     : s->remove_type == OBJECT(PROCEDURE) ? "DROP PROCEDURE"
                     : s->remove_type == OBJECT(ROUTINE)   ? "DROP ROUTINE"
                                                           : "DROP AGGREGATE";
    items = ARENA_ARRAY(d->a, struct drop_item, s->n_objects + 1);
    for (size_t i = 0; i < s->n_objects; i++) {
        const PgQuery__ObjectWithArgs *o = s->objects[i]->object_with_args;
        uint32_t                       oid = 0;

        TRY_RETURN(sql_maybe_yield(d->c));
        TRY_RETURN(skip_if_absent(d, s, o, find(d, o, s->remove_type, !s->missing_ok, &oid)));
        if (oid == 0)
            continue;
        TRY_RETURN(lock_to_drop(d, s, oid));
        items[count++] = (struct drop_item){.kind = DROP_NAMED, .oid = oid};
    }
    return count > 0
               ? drop_items(d, items, count, s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE)
               : STATUS_OK;
}
