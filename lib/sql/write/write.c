#include "sql/write/write.h"

#include <string.h>

#include "sql/bind/bind.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/replication/inline_log.h"
#include "sql/catalog/replication/lsn.h"
#include "sql/catalog/replication/standby.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/tenant.h"
#include "sql/facts.h"
#include "sql/table/large_values.h"
#include "sql/table/table_load.h"
#include "sql/write/row_log.h"
#include "sql/write/write_internal.h"

/* ---- plans ---- */

status write_bind_over_row(struct sql_context *c, struct arena *a, const char *text,
                           const struct table_desc *t, uint32_t type, int32_t typmod,
                           struct expr **out)
{
    TRY_RETURN(bind_expression_text(c, a, text, t, type, typmod, out));
    TRY_RETURN(collate_expression(c, a, *out));
    expr_over_row(a, t, out);
    return STATUS_OK;
}

static status plan_checks(struct sql_context *c, struct arena *a, struct write_plan *p)
{
    const struct table_desc *t = p->layout->desc;

    p->checks = ARENA_ARRAY(a, struct write_check, t->constraint_count);
    for (size_t i = 0; i < t->constraint_count; i++) {
        const struct constraint_desc *k = &t->constraints[i];
        struct write_check           *check;
        size_t                        at = p->check_count;

        if (k->kind != CONSTRAINT_CHECK)
            continue;
        /* Sorted by name, as in PostgreSQL, because the first that fails is reported. */
        for (; at > 0 && strcmp(p->checks[at - 1].constraint->name, k->name) > 0; at--)
            p->checks[at] = p->checks[at - 1];
        p->check_count++;
        check = &p->checks[at];
        check->constraint = k;
        TRY_RETURN(write_bind_over_row(c, a, k->check_text, t, OID_BOOL, -1, &check->condition));
    }
    return STATUS_OK;
}

static status plan_generated(struct sql_context *c, struct arena *a, struct write_plan *p)
{
    const struct table_desc *t = p->layout->desc;

    p->generated = ARENA_ARRAY(a, struct write_generated, t->column_count);
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *column = &t->columns[i];
        struct write_generated   *g;

        if (!column->generated_stored || column->dropped)
            continue;
        g = &p->generated[p->generated_count++];
        g->column = column->number;
        TRY_RETURN(bind_derived_text(c, a, column->default_text, column->context, t, column->type,
                                     column->typmod, &g->value));
        TRY_RETURN(collate_expression(c, a, g->value));
        expr_over_row(a, t, &g->value);
    }
    return STATUS_OK;
}

status write_plan_new(struct sql_context *c, struct arena *a, const struct table_layout *l,
                      const struct write_plan **out)
{
    struct write_plan *p = ARENA_NEW(a, struct write_plan);

    p->layout = l;
    p->is_restricted = publications_restrict(c->catalog, l->desc);
    p->key_columns = row_log_key_columns(c, a, l);
    TRY_RETURN(plan_checks(c, a, p));
    TRY_RETURN(plan_generated(c, a, p));
    if (l->desc->trigger_count > 0)
        TRY_RETURN(trigger_plan_new(c, a, l->desc, &p->triggers));
    *out = p;
    return STATUS_OK;
}

/* ---- sessions ---- */

struct write_session *write_session_new(struct sql_context *c, struct arena *a)
{
    struct write_session *s = ARENA_NEW(a, struct write_session);

    s->c = c;
    s->a = a;
    s->events_tail = &s->events;
    umap_init(&s->revised, arena_heap(a));
    umap_init(&s->scanned, arena_heap(a));
    return s;
}

void write_session_close(struct write_session *s)
{
    if (s == NULL)
        return;
    for (struct write_target *t = s->targets; t != NULL; t = t->next) {
        table_close(t->table);
        inherit_close(t);
        arena_free(t->scratch);
        arena_free(t->case_arena);
        arena_free(t->trigger_scratch);
    }
    s->targets = NULL;
    umap_deinit(&s->revised);
    umap_deinit(&s->scanned);
    arena_free(s->unchecked_arena);
    s->unchecked_arena = NULL;
    arena_free(s->packed);
    s->packed = NULL;
    fk_forget_parents(s);
}

static bool has_fks(const struct table_desc *t)
{
    for (size_t i = 0; i < t->constraint_count; i++) {
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN)
            return true;
    }
    return t->inbound_count > 0;
}

static bool is_logged(const struct write_target *t)
{
    return statement_log_wants_rows(t->session->c->catalog, target_desc(t));
}

status write_target_open(struct write_session *s, const struct write_plan *p,
                         struct write_target **out)
{
    return write_target_open_below(s, p, NULL, out);
}

status write_target_open_below(struct write_session *s, const struct write_plan *p,
                               struct write_target *named, struct write_target **out)
{
    struct write_target *t = ARENA_NEW(s->a, struct write_target);

    if (p->layout->desc->kind != RELATION_VIEW)
        TRY_RETURN(standby_check_write(s->c->catalog, p->layout->desc));
    t->named = named;
    t->session = s;
    t->plan = p;
    t->has_fks = has_fks(p->layout->desc);
    for (size_t i = 1; i < p->layout->index_count; i++)
        t->has_exclusions |= p->layout->indexes[i].desc->enforces != 0;
    t->eval = (struct eval_context){.c = s->c, .arena = s->a, .batch_rows = 1};
    t->next = s->targets;
    t->scratch = arena_new(arena_heap(s->a), NULL);
    s->targets = t;
    t->was_logged = is_logged(t);
    if (s->c->facts != NULL && catalog_has_limits(s->c->catalog))
        s->c->facts->note_write(s->c, p->layout->desc);
    if (p->layout->desc->kind != RELATION_VIEW)
        TRY_RETURN(table_open(s->c, s->a, p->layout, &t->table));
    if (table_is_in_hierarchy(p->layout->desc))
        TRY_RETURN(inherit_open(t));
    if (p->triggers != NULL) {
        t->trigger_scratch = arena_new(arena_heap(s->a), arena_account(s->a));
        TRY_RETURN(trigger_set_open(t));
    }
    t->checks = ARENA_ARRAY(s->a, struct eval *, p->check_count);
    for (size_t i = 0; i < p->check_count; i++)
        TRY_RETURN(eval_compile(&t->eval, p->checks[i].condition, &t->checks[i]));
    t->generated = ARENA_ARRAY(s->a, struct eval *, p->generated_count);
    for (size_t i = 0; i < p->generated_count; i++)
        TRY_RETURN(eval_compile(&t->eval, p->generated[i].value, &t->generated[i]));
    if (named != NULL && !write_is_unobserved(t))
        fk_forget_parents(s);
    *out = t;
    return STATUS_OK;
}

bool write_is_unobserved(const struct write_target *t)
{
    return t->triggers == NULL && !t->has_exclusions && !t->eval.is_order_sensitive;
}

struct table *write_target_table(struct write_target *t)
{
    return t->table;
}

status write_target_for(struct write_session *s, const struct table_desc *desc,
                        struct write_target **out)
{
    const struct table_layout *l;
    const struct write_plan   *p;

    for (struct write_target *t = s->targets; t != NULL; t = t->next) {
        if (t->named == NULL && t->plan->layout->desc->oid == desc->oid) {
            *out = t;
            return STATUS_OK;
        }
    }
    TRY_RETURN(table_layout_new(s->c, s->a, desc, &l));
    TRY_RETURN(write_plan_new(s->c, s->a, l, &p));
    return write_target_open(s, p, out);
}

const bool *write_used_columns(struct write_target *t)
{
    const struct write_plan *p = t->plan;
    const struct table_desc *d = p->layout->desc;

    if (t->used_columns != NULL || p->triggers != NULL || t->has_exclusions ||
        table_is_in_hierarchy(d))
        return t->used_columns;
    t->used_columns = ARENA_ARRAY(t->session->a, bool, d->column_count + 1);
    for (size_t i = 0; i < d->column_count; i++)
        t->used_columns[i] = table_is_key_column(p->layout, (int16_t)(i + 1)) ||
                             (p->key_columns != NULL && p->key_columns[i]);
    for (size_t i = 0; i < p->check_count; i++)
        expr_mark_columns(p->checks[i].condition, t->used_columns, d->column_count);
    for (size_t i = 0; i < p->generated_count; i++)
        expr_mark_columns(p->generated[i].value, t->used_columns, d->column_count);
    for (const struct constraint_desc *k = d->constraints; k < d->constraints + d->constraint_count;
         k++)
        for (size_t i = 0; k->kind == CONSTRAINT_FOREIGN && i < k->column_count; i++)
            t->used_columns[k->columns[i] - 1] = true;
    return t->used_columns;
}

/* ---- row constraints ---- */

/* Takes ownership of `st`. */
static status with_whole_row(status st, struct write_target *t, struct arena *scratch,
                             const struct table_row *row, const uint8_t *given)
{
    status fetched = t->table != NULL ? table_fetch(t->table, scratch, NULL, row) : STATUS_OK;

    if (st_ok(fetched))
        return write_failing_row(st, t, row, given);
    st_clear(st);
    return fetched;
}

static status check_not_null(struct write_target *t, struct arena *scratch,
                             const struct table_row *row, const uint8_t *given)
{
    const struct table_desc *d = t->plan->layout->desc;

    if (memchr(row->nulls, 1, d->column_count) == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < d->column_count; i++) {
        status st;

        if (!row->nulls[i] || !(d->columns[i].not_null || d->columns[i].refuses_null) ||
            d->columns[i].dropped)
            continue;
        st = status_new(ST_NOT_NULL_VIOLATION,
                        "null value in column " QUOTED_NAME_FMT " of relation " QUOTED_NAME_FMT
                        " violates not-null constraint",
                        d->columns[i].name, d->name);
        st = with_whole_row(st, t, scratch, row, given);
        return status_object_names(st, table_schema_name(t->session->c, d), d->name,
                                   d->columns[i].name, NULL, NULL);
    }
    return STATUS_OK;
}

status write_check_row(struct write_target *t, struct arena *scratch, const struct table_row *row,
                       const uint8_t *given)
{
    const struct table_desc *d = t->plan->layout->desc;
    struct eval_row          r = {.values = row->values, .nulls = row->nulls};

    TRY_RETURN(check_not_null(t, scratch, row, given));
    for (size_t i = 0; i < t->plan->check_count; i++) {
        datum  v;
        bool   null;
        status st;

        TRY_RETURN(eval_one(t->checks[i], &r, scratch, &v, &null));
        if (null || v.b)
            continue;
        st = status_new(ST_CHECK_VIOLATION,
                        "new row for relation " QUOTED_NAME_FMT
                        " violates check constraint " QUOTED_NAME_FMT,
                        d->name, t->plan->checks[i].constraint->name);
        st = with_whole_row(st, t, scratch, row, given);
        return status_object_names(st, table_schema_name(t->session->c, d), d->name, NULL, NULL,
                                   t->plan->checks[i].constraint->name);
    }
    return STATUS_OK;
}

status write_generate(struct write_target *t, struct arena *scratch, struct table_row *row)
{
    struct eval_row r = {.values = row->values, .nulls = row->nulls};

    for (size_t i = 0; i < t->plan->generated_count; i++) {
        size_t at = (size_t)t->plan->generated[i].column - 1;

        TRY_RETURN(eval_one(t->generated[i], &r, scratch, &row->values[at], &row->nulls[at]));
    }
    return STATUS_OK;
}

/* ---- writing ---- */

/* Called after each change of a row. */
static status note_change(struct write_target *t, const struct table_row *old,
                          const struct table_row *row)
{
    if (UNLIKELY(t->plan->key_columns != NULL))
        txn_delay_commit(t->session->c->txn, LSN_ROW_NS);
    if (t->named != NULL && !t->is_moving)
        TRY_RETURN(inherit_capture(t, old, row));
    if (t->has_exclusions)
        TRY_RETURN(conflicts_note(t, old, row));
    if (t->triggers != NULL)
        return trigger_note(t, old, row);
    return t->has_fks ? fk_note(t, old, row) : STATUS_OK;
}

/* The transaction may have deleted a row with the key of the one that was just inserted. */
static bool may_replace_own(const struct write_target *t, bool is_load)
{
    if (t->plan->key_columns == NULL)
        return false;
    return is_load ? inline_log_has_deleted(t->session->c->catalog, target_desc(t))
                   : table_inserted_successor(t->table);
}

/* Before an update or a deletion, and after an insert. */
static status must_log(struct write_target *t, const struct table_row *old,
                       const struct table_row *row, bool *out)
{
    *out = is_logged(t);
    if (*out || t->plan->key_columns == NULL)
        return STATUS_OK;
    return row_log_is_needed(t->session->c, t->table, t->plan->key_columns, old, row, out);
}

static status note_insert(struct write_target *t, const struct table_row *row, bool is_load)
{
    bool logs = may_replace_own(t, is_load);

    if (!logs)
        TRY_RETURN(must_log(t, NULL, row, &logs));
    if (logs)
        TRY_RETURN(row_log_insert(t->session->c, t->table, row));
    return note_change(t, NULL, row);
}

status write_insert(struct write_target *t, struct table_row *row)
{
    TRY_RETURN(table_insert(t->table, row));
    return note_insert(t, row, false);
}

status write_insert_to(struct write_target *t, struct table_row *row, struct entry_sink *sink)
{
    TRY_RETURN(table_insert_to(t->table, row, sink));
    return note_insert(t, row, true);
}

status write_insert_or_find(struct write_target *t, struct table_row *row,
                            const struct table_arbiters *arbiters, struct arena *a,
                            struct table_conflict *out)
{
    TRY_RETURN(table_insert_or_find(t->table, row, arbiters, a, out));
    return out->found ? STATUS_OK : note_insert(t, row, false);
}

status write_update(struct write_target *t, const struct table_row *old, struct table_row *row)
{
    bool logs;

    TRY_RETURN(must_log(t, old, row, &logs));
    TRY_RETURN(logs ? row_log_update(t->session->c, t->table, old, row)
                    : table_update(t->table, old, row));
    return note_change(t, old, row);
}

bool write_delete_needs_columns(const struct write_target *t)
{
    const struct table_desc *d = t->plan->layout->desc;

    return t->has_fks || t->triggers != NULL || d->log_key_id != 0 || t->was_logged;
}

status write_delete(struct write_target *t, const struct table_row *old)
{
    bool logs;

    TRY_RETURN(must_log(t, old, NULL, &logs));
    TRY_RETURN(logs ? row_log_delete(t->session->c, t->table, old, write_delete_needs_columns(t))
                    : table_delete(t->table, old));
    return note_change(t, old, NULL);
}
