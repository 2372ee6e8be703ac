/* The WHERE of COPY FROM, computed on the values of a row before they are inserted. */
#include "sql/bind/default.h"
#include "sql/bind/expressions/collate.h"
#include "sql/eval/eval.h"
#include "sql/copy/copy_internal.h"

struct copy_filter {
    struct copy        *copy;
    struct eval_context context;
    struct eval        *condition;
    struct eval       **defaults; /* of the columns after those that the client sends */
    struct eval       **unread;   /* the other defaults, if they are volatile */
    size_t              unread_count;
    status              error;
};

static status add_default(struct copy_filter *f, const struct column_desc *column)
{
    struct copy *c = f->copy;
    struct expr *e;

    if (column->generated_stored)
        return status_new(ST_INVALID_COLUMN_REFERENCE,
                          "generated columns are not supported in COPY FROM WHERE conditions");
    TRY_RETURN(bind_omitted_value(c->context, c->arena, c->table, column, &e));
    TRY_RETURN(collate_expression(c->context, c->arena, e));
    c->columns[c->column_count + c->computed_count] = column;
    return eval_compile(&f->context, e, &f->defaults[c->computed_count++]);
}

/* Its position among the sent and computed columns, or their count if it is neither. */
static size_t position_of(const struct copy *c, int number)
{
    size_t position = 0;

    while (position < c->column_count + c->computed_count && c->columns[position]->number != number)
        position++;
    return position;
}

/* A default that the condition reads is computed here, so that the row gets the same value. */
static bool to_slots(struct expr **at, void *filter)
{
    struct copy_filter *f = filter;
    struct copy        *c = f->copy;
    struct expr        *e = *at;
    size_t              position, count = c->column_count + c->computed_count;

    f->error = sql_check_stack(c->context);
    if (!st_ok(f->error) || e->kind != EXPR_COLUMN)
        return st_ok(f->error) && expr_walk_children(e, to_slots, f);
    position = position_of(c, e->column.column);
    if (e->column.column <= 0)
        f->error = status_new(ST_FEATURE_NOT_SUPPORTED,
                              "whole rows are not supported in COPY FROM WHERE conditions");
    else if (position == count)
        f->error = add_default(f, &c->table->columns[e->column.column - 1]);
    *at = expr_new(c->arena, EXPR_SLOT, e->type, e->typmod, e->location);
    (*at)->collation = e->collation;
    (*at)->slot.position = (int)position;
    return st_ok(f->error);
}

static bool reads_only_sent(struct expr **at, void *copy)
{
    struct copy *c = copy;

    if ((*at)->kind == EXPR_COLUMN)
        return position_of(c, (*at)->column.column) < c->column_count;
    return expr_walk_children(*at, reads_only_sent, c);
}

/* PostgreSQL computes all defaults in column order, and then the condition. So a filtered row
 * consumes sequence values too. If the condition cannot observe the difference, a row that passes
 * gets these defaults from the INSERT, which then needs no privilege on their columns. */
static status add_volatile_defaults(struct copy_filter *f, bool come_first)
{
    struct copy *c = f->copy;

    f->unread = ARENA_ARRAY(c->arena, struct eval *, c->table->column_count + 1);
    for (size_t i = 0; i < c->table->column_count; i++) {
        const struct column_desc *column = &c->table->columns[i];
        struct expr              *e;

        if (column->dropped || column->generated_stored ||
            position_of(c, column->number) < c->column_count)
            continue;
        TRY_RETURN(bind_omitted_value(c->context, c->arena, c->table, column, &e));
        if (expr_is_stable(e))
            continue;
        TRY_RETURN(come_first ? add_default(f, column)
                              : eval_compile(&f->context, e, &f->unread[f->unread_count++]));
    }
    return STATUS_OK;
}

status copy_filter_new(struct copy *c, slice text, struct copy_filter **out)
{
    struct copy_filter *f = ARENA_NEW(c->arena, struct copy_filter);
    struct expr        *e;
    status              st;

    *out = f;
    f->copy = c;
    f->context = (struct eval_context){.c = c->context, .arena = c->arena, .batch_rows = 1};
    f->defaults = ARENA_ARRAY(c->arena, struct eval *, c->table->column_count + 1);
    st = bind_expression_node(c->context, c->arena, c->stmt->where_clause, text.data, c->table, 0,
                              -1, "check constraint", &e);
    if (!st_ok(st))
        return status_context(st, "the WHERE of COPY FROM has the limits of a check constraint");
    TRY_RETURN(collate_expression(c->context, c->arena, e));
    TRY_RETURN(add_volatile_defaults(f, expr_calls_volatile(e) || !reads_only_sent(&e, c)));
    (void)to_slots(&e, f);
    return st_ok(f->error) ? eval_compile(&f->context, e, &f->condition) : f->error;
}

bool copy_filter_sees_rows(const struct copy_filter *f)
{
    return f->context.is_order_sensitive;
}

status copy_filter_run(struct copy_filter *f, struct arena *a, datum *values, bool *nulls,
                       bool *passes)
{
    struct eval_row row = {.values = values, .nulls = nulls};
    size_t          first = f->copy->column_count;

    for (size_t i = 0; i < f->copy->computed_count; i++)
        TRY_RETURN(eval_one(f->defaults[i], &row, a, &values[first + i], &nulls[first + i]));
    TRY_RETURN(eval_condition(f->condition, &row, a, passes));
    for (size_t i = 0; !*passes && i < f->unread_count; i++)
        TRY_RETURN(eval_one(f->unread[i], &row, a, &(datum){0}, &(bool){false}));
    return STATUS_OK;
}
