#include "sql/statement/past_rows.h"

#include "sql/bind/row_spool.h"
#include "sql/catalog/history/adopt.h"
#include "sql/catalog/named/named.h"
#include "sql/eval/eval.h"
#include "sql/facts.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/system_time.h"
#include "sql/types/user.h"

status past_enter(struct sql_context *c, struct arena *a, const struct own_syntax *own,
                  const char *text, const struct runner *params, struct past *out)
{
    hlc_ts ts;

    *out = (struct past){.context = c, .present = *c};
    if (c->frame != NULL || c->facts == NULL || c->facts->switch_time == NULL)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "a statement inside a routine cannot read at a SYSTEM TIME");
    TRY_RETURN(system_time_eval(c, a, own->time, text, params, &ts));
    TRY_RETURN(historical_read_open(c, ts, &out->read));
    past_switch(out, true);
    return STATUS_OK;
}

void past_switch(struct past *p, bool is_past)
{
    p->context->facts->switch_time(p->context, is_past ? p->read : NULL);
}

void past_leave(struct past *p)
{
    if (p->read != NULL)
        past_switch(p, false);
    historical_read_unref(p->read);
}

/* ---- conversion ---- */

struct conversion {
    const struct type *from, *to;
    struct expr       *cast; /* of $1; NULL: none is needed, or it goes through text */
    bool               uses_text;
};

struct filling {
    struct past       *past;
    struct row_spool  *into;
    struct arena      *arena, *scratch;
    struct sql_context printing; /* the past one, with styles that lose nothing */
    struct conversion *conversions;
    datum             *values;
    bool              *nulls;
};

/* Whether the old values of a type are valid ones now, with the same meaning. */
static status check_type(const struct past *p, uint32_t type)
{
    uint32_t relation = row_type_relation(type),
             oid = relation != 0 ? relation : user_type_element(type);
    enum object_kind kind = relation != 0 ? OBJECT_TABLE : OBJECT_TYPE;
    const char      *why = "has been dropped";

    if (!type_oid_is_user(type) || oid < OID_FIRST_USER)
        return STATUS_OK;
    struct descriptor then = catalog_peek(p->read->view, kind, oid),
                      now = catalog_peek(p->present.catalog, kind, oid);

    if (then.any == NULL || now.any == NULL ||
        !p->context->facts->definition_fits(then, now, 0, &why))
        return status_hint(status_new(ST_WRONG_STATE,
                                      "cannot write old values of type \"%s\", which %s",
                                      type_by_oid(type)->name, why),
                           "Convert them in the query of INSERT ... SELECT ... AS OF SYSTEM TIME.");
    for (size_t i = 0; kind == OBJECT_TABLE && i < then.table->column_count; i++)
        if (!then.table->columns[i].dropped)
            TRY_RETURN(check_type(p, then.table->columns[i].type));
    return kind == OBJECT_TYPE ? check_type(p, then.named->type.over) : STATUS_OK;
}

static status plan_conversion(struct filling *f, size_t i, uint32_t type)
{
    struct conversion *k = &f->conversions[i];
    struct expr       *value;

    k->from = type_base(type_by_oid(type));
    k->to = type_base(type_by_oid(f->into->types[i]));
    if (k->from->oid == k->to->oid)
        return check_type(f->past, k->to->oid);
    /* An untyped literal of the query has become a text. */
    k->uses_text = type_oid_is_user(k->from->oid) || type_oid_is_user(k->to->oid) ||
                   (k->from->oid == OID_TEXT && k->to->category != 'S');
    if (k->uses_text)
        return STATUS_OK;
    value = expr_new(f->arena, EXPR_PARAM, k->from->oid, -1, -1);
    value->param.number = 1;
    return bind_coerce_assignment(&f->past->present, f->arena, value, k->to->oid, -1,
                                  f->into->names[i], &k->cast);
}

static status describe(void *filling, const struct result_column *columns, size_t count)
{
    struct filling *f = filling;

    if (count > f->into->column_count)
        return status_new(ST_SYNTAX_ERROR, "INSERT has more expressions than target columns");
    if (count < f->into->column_count)
        return status_hint(
            status_new(ST_SYNTAX_ERROR, "INSERT has more target columns than expressions"),
            "With AS OF SYSTEM TIME, list the target columns unless the query has all of them.");
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(plan_conversion(f, i, columns[i].type));
    return STATUS_OK;
}

static status convert(struct filling *f, size_t i)
{
    const struct conversion *k = &f->conversions[i];
    const struct type       *declared = type_by_oid(f->into->types[i]);
    struct sql_context      *now = &f->past->present;
    datum                    old = f->values[i], *v = &f->values[i];
    bool                    *null = &f->nulls[i];
    struct buf text          SCOPED(buf);

    buf_init_in(&text, f->scratch);
    if (!*null && k->uses_text) {
        TRY_RETURN(k->from->output(k->to->category == 'S' ? f->past->context : &f->printing,
                                   k->from, old, &text));
        TRY_RETURN(
            k->to->input(now, f->scratch, k->to, arena_copy(f->scratch, buf_slice(&text)), -1, v));
    } else if (!*null && k->cast != NULL) {
        TRY_RETURN(eval_for_values(now, f->scratch, k->cast, &old, &(bool){false}, 1, v, null));
    }
    if (declared == k->to)
        return STATUS_OK;
    /* Input applies the domain's length or precision too. */
    if (*null || declared->base_typmod < 0)
        return domain_check(now, declared, *v, *null);
    buf_reset(&text);
    TRY_RETURN(k->to->output(&f->printing, k->to, *v, &text));
    return declared->input(now, f->scratch, declared, arena_copy(f->scratch, buf_slice(&text)), -1,
                           v);
}

static status take_rows(void *filling, const struct batch *b)
{
    struct filling *f = filling;

    for (size_t row = 0; row < batch_live_count(b); row++) {
        arena_reset(f->scratch);
        batch_read_row(b, row, f->values, f->nulls);
        for (size_t i = 0; i < b->column_count; i++)
            TRY_RETURN(convert(f, i));
        TRY_RETURN(row_spool_add(f->into, f->values, f->nulls));
    }
    return STATUS_OK;
}

status past_fill(struct past *p, struct inner_query q, struct row_spool *into)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->context->env), p->context->account);
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), arena_account(a));
    size_t                      size = into->column_count + 1;
    struct filling              f = {.past = p,
                                     .into = into,
                                     .arena = a,
                                     .scratch = scratch,
                                     .printing = *p->context,
                                     .conversions = ARENA_ARRAY(a, struct conversion, size),
                                     .values = ARENA_ARRAY(a, datum, size),
                                     .nulls = ARENA_ARRAY(a, bool, size)};

    f.printing.settings.date_style = DATE_STYLE_ISO;
    f.printing.settings.extra_float_digits = 1;
    q.describe = describe;
    q.sink = take_rows;
    q.sink_arg = &f;
    q.fault = "a query with AS OF SYSTEM TIME cannot write";
    return inner_query_run(p->context, &q);
}

status past_fill_source(struct runner *r)
{
    const struct prepared *p = r->statement;
    struct row_spool      *source = r->planned->past_rows;
    struct inner_query     q = {
            .text = p->text, .node = p->node->insert_stmt->select_stmt, .params = inner_params_of(r)};
    struct past past;
    status st = past_enter(r->context, r->arena, own_syntax_of(p->node), p->text.data, r, &past);

    row_spool_begin(source, r->context, r->arena);
    if (st_ok(st))
        st = past_fill(&past, q, source);
    past_leave(&past);
    return st;
}
