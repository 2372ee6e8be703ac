#include "sql/catalog/stored/encode_routine.h"

#include "sql/catalog/stored/encode_query.h"

/* protobuf-c has nothing const; it only reads what it packs. */
static char *borrowed(const char *text)
{
    return (char *)(uintptr_t)text;
}

static Linera__Catalog__Argument *encode_arg(struct arena *a, const struct routine_arg *d)
{
    Linera__Catalog__Argument *m = arena_alloc(a, sizeof *m);

    linera__catalog__argument__init(m);
    m->name = borrowed(d->name);
    m->type = d->type;
    m->mode = d->mode;
    m->default_text = borrowed(d->default_text);
    return m;
}

static Linera__Catalog__Setting *encode_setting(struct arena *a, const struct stored_setting *d)
{
    Linera__Catalog__Setting *m = arena_alloc(a, sizeof *m);

    linera__catalog__setting__init(m);
    m->name = borrowed(d->name);
    m->value = borrowed(d->value);
    return m;
}

Linera__Catalog__Routine *encode_routine(struct arena *a, const struct routine_desc *d)
{
    Linera__Catalog__Routine *m = arena_alloc(a, sizeof *m);

    linera__catalog__routine__init(m);
    m->kind = d->kind;
    m->language = d->language;
    m->volatility = d->volatility;
    m->parallel = (uint32_t)d->parallel;
    m->is_strict = d->is_strict;
    m->is_security_definer = d->is_security_definer;
    m->is_leakproof = d->is_leakproof;
    m->dialect = d->dialect;
    m->returns_set = d->returns_set;
    m->result_type = d->result_type;
    m->body = borrowed(d->body);
    m->body_form = d->body_form;
    m->cost = d->cost;
    m->rows = d->rows;
    m->transition = d->aggregate.transition;
    m->final = d->aggregate.final;
    m->state_type = d->aggregate.state_type;
    m->has_initial = d->aggregate.initial != NULL;
    m->initial = borrowed(d->aggregate.initial);
    m->final_takes_args = d->aggregate.final_takes_args;
    m->arguments = ARENA_ARRAY(a, Linera__Catalog__Argument *, d->arg_count + 1);
    for (; m->n_arguments < d->arg_count; m->n_arguments++)
        m->arguments[m->n_arguments] = encode_arg(a, &d->args[m->n_arguments]);
    m->statements = ARENA_ARRAY(a, Linera__Catalog__Query *, d->statement_count + 1);
    for (; m->n_statements < d->statement_count; m->n_statements++)
        m->statements[m->n_statements] = encode_clause(a, &d->statements[m->n_statements]);
    m->settings = ARENA_ARRAY(a, Linera__Catalog__Setting *, d->setting_count + 1);
    for (; m->n_settings < d->setting_count; m->n_settings++)
        m->settings[m->n_settings] = encode_setting(a, &d->settings[m->n_settings]);
    return m;
}

static bool is_among(uint32_t letter, const char *letters)
{
    return letter > 0 && letter < 128 && strchr(letters, (int)letter) != NULL;
}

static bool is_sound(const Linera__Catalog__Routine *m)
{
    size_t inputs = 0;

    for (size_t i = 0; i < m->n_arguments; i++) {
        if (!is_among(m->arguments[i]->mode, "iobvt") || m->arguments[i]->type == 0)
            return false;
        inputs += m->kind == ROUTINE_PROCEDURE || is_among(m->arguments[i]->mode, "ibv");
    }
    return is_among(m->kind, "fpa") && is_among(m->volatility, "isv") &&
           is_among(m->parallel, "sru") && m->body_form <= BODY_RETURN && m->result_type != 0 &&
           inputs <= FUNCTION_ARGS_MAX && (m->body_form != BODY_RETURN || m->n_statements == 1);
}

const struct routine_desc *decode_routine(struct arena *a, const Linera__Catalog__Routine *m,
                                          const char *name)
{
    struct routine_desc *d = ARENA_NEW(a, struct routine_desc);

    if (m == NULL || !is_sound(m))
        return NULL;
    *d = (struct routine_desc){
        .kind = (enum routine_kind)m->kind,
        .language = m->language,
        .volatility = (enum volatility)m->volatility,
        .parallel = (char)m->parallel,
        .is_strict = m->is_strict,
        .is_security_definer = m->is_security_definer,
        .is_leakproof = m->is_leakproof,
        .dialect = (enum dialect)MIN(m->dialect, (uint32_t)DIALECT_17),
        .returns_set = m->returns_set,
        .result_type = m->result_type,
        .arg_count = m->n_arguments,
        .args = ARENA_ARRAY(a, struct routine_arg, m->n_arguments + 1),
        .body = m->body,
        .body_form = (enum body_form)m->body_form,
        .cost = m->cost,
        .rows = m->rows,
        .statement_count = m->n_statements,
        .statements = ARENA_ARRAY(a, struct stored_query, m->n_statements + 1),
        .setting_count = m->n_settings,
        .settings = ARENA_ARRAY(a, struct stored_setting, m->n_settings + 1),
        .aggregate = {m->transition, m->final, m->state_type, m->has_initial ? m->initial : NULL,
                      m->final_takes_args}};
    for (size_t i = 0; i < m->n_arguments; i++) {
        const Linera__Catalog__Argument *arg = m->arguments[i];

        d->args[i] =
            (struct routine_arg){cstr_or_null(arg->name), arg->type, (enum arg_mode)arg->mode,
                                 cstr_or_null(arg->default_text)};
    }
    for (size_t i = 0; i < m->n_statements; i++)
        d->statements[i] = decode_clause(a, m->statements[i]);
    for (size_t i = 0; i < m->n_settings; i++)
        d->settings[i] = (struct stored_setting){0, m->settings[i]->name, m->settings[i]->value};
    d->key = routine_key(a, name, d);
    d->facts = routine_derive_facts(a, d);
    return d;
}
