/* What the parser and the interpreter both need: names, conditions and settings. */
#include "sql/plpgsql/program.h"

#include <string.h>
#include <strings.h>

/* ---- names ---- */

/* Among the names of one block, from `n` back to its label. */
static int find_in_block(const struct pl_program *p, const struct pl_name *n, const char *name,
                         bool must_be_row)
{
    for (; n->variable != PL_NONE; n = n->earlier)
        if (strcmp(n->name, name) == 0 && (!must_be_row || p->variables[n->variable].is_row))
            return n->variable;
    return PL_NONE;
}

int pl_look_up(const struct pl_program *p, const struct pl_name *scope, const char *const *names,
               size_t count, size_t *taken)
{
    while (scope != NULL) {
        const struct pl_name *label = scope;
        int                   variable = find_in_block(p, scope, names[0], count > 1);

        *taken = 1;
        if (variable != PL_NONE)
            return variable;
        while (label->variable != PL_NONE)
            label = label->earlier;
        *taken = 2;
        if (count > 1 && label->name != NULL && strcmp(label->name, names[0]) == 0 &&
            (variable = find_in_block(p, scope, names[1], count > 2)) != PL_NONE)
            return variable;
        scope = label->earlier;
    }
    *taken = 0;
    return PL_NONE;
}

status pl_constant_error(const struct pl_variable *v)
{
    return status_show_as(
        status_new(ST_RAISE_EXCEPTION, "variable \"%s\" is declared CONSTANT", v->name), "22005");
}

/* ---- conditions ---- */

const char *pl_condition_code(const char *name, size_t skip)
{
    static const struct {
        const char *sqlstate, *name;
    } conditions[] = {
#define CONDITION(sqlstate, name) {sqlstate, name},
#include "sql/plpgsql/conditions.def"
#undef CONDITION
    };

    for (size_t i = 0; i < ARRAY_LEN(conditions); i++)
        if (strcmp(conditions[i].name, name) == 0 && skip-- == 0)
            return conditions[i].sqlstate;
    return NULL;
}

bool pl_is_sqlstate(const char *text)
{
    return strlen(text) == 5 && strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5;
}

const char *pl_option_name(enum pl_option_kind kind)
{
    static const char *const names[] = {
#define X(name) #name,
        PL_RAISE_OPTIONS(X)
#undef X
    };

    return names[kind];
}

/* ---- settings ---- */

const char *pl_setting(struct sql_context *c, struct arena *a, const char *name)
{
    const char *value = NULL;
    effect_set  before = c->effects;

    if (c->setting_get != NULL)
        st_clear(c->setting_get(c, slice_cstr(arena_printf(a, "plpgsql.%s", name)), a, &value));
    c->effects = before; /* compiling a routine is not one of its effects */
    return cstr_or_null(value);
}

bool pl_setting_is_on(struct sql_context *c, struct arena *a, const char *name, bool fallback)
{
    const struct type *t = type_by_oid(OID_BOOL);
    const char        *text = pl_setting(c, a, name);
    datum              value = {.b = fallback};

    if (text != NULL)
        st_clear(t->input(c, a, t, slice_cstr(text), -1, &value));
    return value.b;
}

static bool lists_check(const char *list, const char *check)
{
    return list != NULL && (strcasecmp(list, "all") == 0 || strcasestr(list, check) != NULL);
}

enum pl_check pl_extra_check(struct sql_context *c, struct arena *a, const char *check)
{
    if (lists_check(pl_setting(c, a, "extra_errors"), check))
        return CHECK_FAILS;
    return lists_check(pl_setting(c, a, "extra_warnings"), check) ? CHECK_WARNS : CHECK_OFF;
}
