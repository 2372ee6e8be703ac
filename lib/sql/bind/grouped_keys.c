#include "sql/bind/grouped_keys.h"

#include <string.h>

#include "sql/bind/bind_internal.h"
#include "sql/bind/routines/routine_internal.h"
#include "sql/bind/rewrite/rule.h"
#include "sql/bind/walk.h"

struct search {
    struct arena        *a;
    struct grouped_keys *keys;
};

static void add_key(const struct search *s, uint32_t oid)
{
    struct grouped_keys *l = s->keys;

    for (size_t i = 0; i < l->count; i++)
        if (l->oids[i] == oid)
            return;
    ARENA_GROW(s->a, l->oids, l->count, l->capacity);
    l->oids[l->count++] = oid;
}

static enum walk_step visit_query(struct query *q, UNUSED int depth, void *ctx)
{
    for (size_t i = q->group_written_count; i < q->group_count; i++) {
        const struct expr       *e = q->targets[q->group[i]].expr;
        const struct table_desc *t =
            e->kind == EXPR_COLUMN ? q->tables[e->column.table]->table : NULL;

        for (size_t k = 0; t != NULL && k < t->constraint_count; k++)
            if (t->constraints[k].kind == CONSTRAINT_PRIMARY)
                add_key(ctx, t->constraints[k].oid);
    }
    return WALK_INTO;
}

void grouped_keys_of_query(struct arena *a, struct query *q, struct grouped_keys *out)
{
    (void)walk_query(q, 0, &(struct walker){.query = visit_query, .ctx = &(struct search){a, out}});
}

/* Most texts need not be bound. */
static bool may_group(const char *text)
{
    return text != NULL && strcasestr(text, "GROUP BY") != NULL;
}

status grouped_keys_of_text(struct sql_context *c, struct arena *a,
                            const struct stored_query *stored, struct grouped_keys *out)
{
    struct table_desc view = {.name = "query",
                              .view_text = stored->text,
                              .source_count = stored->source_count,
                              .sources = stored->sources};
    struct binder b = {.c = c, .a = a, .leaves_views = true, .takes_no_locks = true, .view = &view};
    struct query *q;

    if (!may_group(stored->text))
        return STATUS_OK;
    b.text = slice_cstr(stored->text);
    TRY_RETURN(bind_view_query(&b, &q));
    grouped_keys_of_query(a, q, out);
    return arena_check(a);
}

status grouped_keys_of_rule(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            const struct rule_desc *r, struct grouped_keys *out)
{
    struct query *q;

    if (!may_group(r->definition.text))
        return STATUS_OK;
    TRY_RETURN(bind_rule_text(c, a, t, r, &q));
    grouped_keys_of_query(a, q, out);
    return arena_check(a);
}

status grouped_keys_of_routine(struct sql_context *c, struct arena *a, const struct named_desc *n,
                               struct grouped_keys *out)
{
    bool groups = false;

    for (size_t i = 0; n->kind == OBJECT_ROUTINE && i < n->routine->statement_count; i++)
        groups |= may_group(n->routine->statements[i].text);
    if (!groups)
        return STATUS_OK;
    const struct routine_desc *d = routine_desc_copy(a, n->routine); /* binding yields */
    struct routine_inputs      inputs = {.name = arena_strdup(a, n->name), .desc = d};

    for (size_t i = 0; i < d->statement_count; i++) {
        struct bind_variables variables = {.finder = &input_finder,
                                           .scope = &inputs,
                                           .conflict = VARIABLE_COLUMN_WINS,
                                           .stored = &d->statements[i],
                                           .keeps_numbers = true};
        struct bind_params    params = {.variables = &variables};
        struct binder         b = {.c = c,
                                   .a = a,
                                   .params = &params,
                                   .leaves_views = true,
                                   .takes_no_locks = true,
                                   .text = slice_cstr(d->statements[i].text)};
        struct parse_result   parsed;
        struct query         *q;

        TRY_RETURN(parse_statements_as(c, GRAMMAR_STORED, a, b.text, &parsed));
        if (parsed.count != 1)
            return status_new(ST_CORRUPT, "the body of a function cannot be read");
        variables_begin(&b);
        TRY_RETURN(bind_query_node(&b, NULL, parsed.statements[0].node, false, CLAUSE_OTHER, &q));
        grouped_keys_of_query(a, q, out);
    }
    return arena_check(a);
}
