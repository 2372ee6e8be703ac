/* Triggers at run time: which ones fire, the rows that they get, and their events. */
#include "sql/write/trigger.h"

#include <string.h>

#include "env/env.h"
#include "env/spans.h"
#include "sql/access/access.h"
#include "sql/bind/bind.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/bind/walk.h"
#include "sql/catalog/named/types.h"
#include "sql/routine_calls.h"
#include "sql/write/write_internal.h"

/* PostgreSQL checks foreign keys by triggers whose names begin so, and fires triggers by name. */
static const char KEYS_NAME[] = "RI_ConstraintTrigger";

/* Part of a write_plan. */
struct trigger_plan {
    const struct record_shape *shape;
    struct expr              **conditions; /* by trigger, over the old row and then the new one */
};

/* An enabled trigger. */
struct armed {
    const struct trigger_desc *desc;
    struct eval               *condition;  /* NULL: none */
    struct constraint_desc     constraint; /* identifies it for SET CONSTRAINTS */
};

/* Part of a write_target. */
struct trigger_set {
    struct armed *items;
    size_t        count;
    bool         *assigned; /* by column number - 1 */
    datum        *values;   /* space for two rows */
    bool         *nulls;
};

/* The changes of one kind that a statement and its cascades make to one table. Its statement
 * triggers fire once. */
struct trigger_group {
    struct trigger_group *next;
    uint32_t              table_oid;
    unsigned              event;
    bool                  has_begun;
    bool                  is_closed; /* a trigger has read its rows: later ones go to a new group */
    uint64_t              ends;      /* how often it has ended; only the last end fires */
    struct transition_rows old_rows, new_rows;
};

/* ---- plans ---- */

struct to_slots {
    struct arena            *a;
    const struct table_desc *t;
};

static bool shift_slots(struct expr **e, void *by)
{
    if ((*e)->kind == EXPR_SLOT)
        (*e)->slot.position += *(const int *)by;
    return expr_walk_children(*e, shift_slots, by);
}

static bool column_to_slot(struct expr **column, void *ctx)
{
    const struct to_slots *w = ctx;
    int by = (*column)->column.table == TRIGGER_NEW_ENTRY ? (int)w->t->column_count : 0;

    *column = expr_copy(w->a, *column);
    (*column)->column.table = 0;
    expr_over_row(w->a, w->t, column);
    return shift_slots(column, &by);
}

status trigger_plan_new(struct sql_context *c, struct arena *a, const struct table_desc *t,
                        const struct trigger_plan **out)
{
    struct trigger_plan *p = ARENA_NEW(a, struct trigger_plan);

    TRY_RETURN(record_shape_of(c, a, relation_row_type(t), &p->shape));
    p->conditions = ARENA_ARRAY(a, struct expr *, t->trigger_count);
    for (size_t i = 0; i < t->trigger_count; i++) {
        struct query *q;

        if (t->triggers[i].condition.text == NULL)
            continue;
        TRY_RETURN(bind_trigger_text(c, a, &t->triggers[i], &q));
        TRY_RETURN(collate_expression(c, a, q->where));
        (void)expr_walk_columns(&q->where, column_to_slot, &(struct to_slots){a, t});
        p->conditions[i] = q->where;
    }
    *out = p;
    return STATUS_OK;
}

/* ---- sets ---- */

static status arm(struct write_target *t, size_t position, struct armed *out)
{
    const struct trigger_desc *g = &target_desc(t)->triggers[position];
    struct expr               *condition = t->plan->triggers->conditions[position];

    out->desc = g;
    out->constraint.oid = g->constraint_oid;
    out->constraint.name = g->name;
    out->constraint.deferrable = g->deferrable;
    out->constraint.initially_deferred = g->initially_deferred;
    if (condition == NULL)
        return STATUS_OK;
    /* WHEN runs with the rights of the role that writes. */
    TRY_RETURN(expr_check_execute(t->session->c, condition));
    return eval_compile(&t->eval, condition, &out->condition);
}

status trigger_set_open(struct write_target *t)
{
    const struct table_desc *d = target_desc(t);
    struct sql_context      *c = t->session->c;
    struct arena            *a = t->session->a;
    struct trigger_set      *set = ARENA_NEW(a, struct trigger_set);

    if (t->session->packed == NULL)
        t->session->packed = arena_new(arena_heap(a), arena_account(a));
    set->items = ARENA_ARRAY(a, struct armed, d->trigger_count);
    for (size_t i = 0; i < d->trigger_count; i++)
        if (trigger_is_enabled(c, &d->triggers[i]))
            TRY_RETURN(arm(t, i, &set->items[set->count++]));
    set->assigned = ARENA_ARRAY(a, bool, d->column_count);
    set->values = ARENA_ARRAY(a, datum, 2 * d->column_count);
    set->nulls = ARENA_ARRAY(a, bool, 2 * d->column_count);
    t->triggers = set->count > 0 ? set : NULL;
    return STATUS_OK;
}

bool write_fires(const struct write_target *t, unsigned type)
{
    for (size_t i = 0; t->triggers != NULL && i < t->triggers->count; i++)
        if (trigger_is_for(t->triggers->items[i].desc, type))
            return true;
    return false;
}

bool write_fires_any(const struct write_target *t)
{
    return t->triggers != NULL;
}

static bool lacks_slot(struct expr **e, void *position)
{
    return ((*e)->kind != EXPR_SLOT || (*e)->slot.position != *(const int *)position) &&
           expr_walk_children(*e, lacks_slot, position);
}

/* Disabled ones count, as in PostgreSQL. */
static bool has_before_update(const struct table_desc *t)
{
    for (size_t i = 0; i < t->trigger_count; i++)
        if (trigger_is_for(&t->triggers[i], TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE))
            return true;
    return false;
}

void triggers_note_assigned(struct write_target *t, int16_t column)
{
    int position = column - 1;

    if (t->inherit != NULL)
        inherit_note_assigned(t, column);
    if (t->triggers == NULL)
        return;
    if (column == 0) {
        memset(t->triggers->assigned, false, target_desc(t)->column_count);
        return;
    }
    t->triggers->assigned[position] = true;
    /* A BEFORE trigger may change any column that a generated one is computed from. */
    for (size_t i = 0; i < t->plan->generated_count; i++)
        if (has_before_update(target_desc(t)) ||
            !lacks_slot(&t->plan->generated[i].value, &position))
            t->triggers->assigned[t->plan->generated[i].column - 1] = true;
}

/* ---- which ones fire ---- */

static unsigned event_of(const struct table_row *old, const struct table_row *row)
{
    return old == NULL ? TRIGGER_INSERT : row == NULL ? TRIGGER_DELETE : TRIGGER_UPDATE;
}

static bool has_assigned_column(const struct trigger_set *set, const struct trigger_desc *g)
{
    for (size_t i = 0; i < g->column_count; i++)
        if (set->assigned[g->columns[i] - 1])
            return true;
    return g->column_count == 0;
}

static void put_row(struct write_target *t, size_t first, const struct table_row *row)
{
    size_t count = target_desc(t)->column_count;

    if (row == NULL) {
        memset(t->triggers->nulls + first, true, count);
        return;
    }
    memcpy(t->triggers->values + first, row->values, count * sizeof *row->values);
    memcpy(t->triggers->nulls + first, row->nulls, count);
}

/* The action of a foreign key is a trigger in PostgreSQL, so WHEN (pg_trigger_depth() = 0) excludes
 * it. */
static status check_condition(struct write_target *t, const struct armed *g, bool *out)
{
    struct sql_context *c = t->session->c;
    struct trigger_call action = {.outer = c->trigger, .trigger = g->desc, .table = target_desc(t)};
    struct eval_row     rows = {.values = t->triggers->values, .nulls = t->triggers->nulls};
    status              st;

    if (t->session->depth > 0)
        /* cppcheck-suppress autoVariables ; it is set back below */
        c->trigger = &action;
    st = eval_condition(g->condition, &rows, t->trigger_scratch, out);
    c->trigger = action.outer;
    return st;
}

/* `type` has one event. */
static status applies(struct write_target *t, const struct armed *g, unsigned type,
                      const struct table_row *old, const struct table_row *row, bool *out)
{
    struct trigger_set *set = t->triggers;

    *out = trigger_is_for(g->desc, type) &&
           ((type & TRIGGER_UPDATE) == 0 || has_assigned_column(set, g->desc));
    if (!*out || g->condition == NULL)
        return STATUS_OK;
    put_row(t, 0, old);
    put_row(t, target_desc(t)->column_count, row);
    arena_reset(t->trigger_scratch);
    return check_condition(t, g, out);
}

/* ---- rows as records ---- */

/* Does nothing if `row` is NULL or *out is already set. */
static status pack(struct write_target *t, const struct table_row *row, struct arena *a, slice *out)
{
    const struct record_shape *shape = t->plan->triggers->shape;
    struct trigger_set        *set = t->triggers;

    if (row == NULL || out->size > 0)
        return STATUS_OK;
    for (size_t i = 0; i < shape->count; i++) {
        set->values[i] = row->values[shape->numbers[i] - 1];
        set->nulls[i] = row->nulls[shape->numbers[i] - 1];
    }
    return record_build_shaped(a, shape, set->values, set->nulls, out);
}

static status unpack(struct write_target *t, slice record, struct table_row *row)
{
    const struct record_shape *shape = t->plan->triggers->shape;
    struct record_view         view;
    bool                       fits;

    TRY_RETURN(record_open(record, &view));
    fits = view.count == shape->count;
    for (size_t i = 0; fits && i < shape->count; i++) {
        size_t             at = (size_t)shape->numbers[i] - 1;
        const struct type *type;

        fits = record_next(&view, &type, &row->values[at], &row->nulls[at]) &&
               type->oid == shape->types[i];
    }
    return fits ? STATUS_OK
                : status_new(ST_DATATYPE_MISMATCH, "returned row structure does not match the "
                                                   "structure of the triggering table");
}

/* ---- one call ---- */

static status call_builtin(struct sql_context *c, const struct function *fn,
                           const struct trigger_call *call, struct arena *a, datum *out, bool *null)
{
    struct fn_call site = {.context = c, .fn = fn, .arena = a, .call_arena = a};
    status         st;

    c->trigger = call;
    *null = false;
    st = fn->scalar(&site, NULL, NULL, out, null);
    c->trigger = call->outer;
    return st;
}

static struct trigger_call begin_call(struct write_target *t, const struct trigger_event *e,
                                      struct arena *a)
{
    struct sql_context        *c = t->session->c;
    const struct trigger_desc *g = e->trigger;
    struct trigger_call        call = {.outer = c->trigger,
                                       .trigger = g,
                                       .table = target_desc(t),
                                       .schema_name = table_schema_name(c, target_desc(t)),
                                       .event = e->event,
                                       .shape = t->plan->triggers->shape,
                                       .old_row = e->old_row,
                                       .new_row = e->new_row};

    if (g->old_table != NULL || g->new_table != NULL) {
        e->group->is_closed = true;
        call.old_rows = &e->group->old_rows;
        call.new_rows = &e->group->new_rows;
    }
    call.stored = e->stored;
    /* As PostgreSQL's own query for it, the action of a foreign key runs as the owner of its
     * table. */
    call.is_in_cascade = t->session->depth > 0 && (g->type & TRIGGER_BEFORE) != 0;
    if (call.is_in_cascade)
        call.role = target_desc(t)->owner_oid;
    call.schema_name = arena_strdup(a, call.schema_name);
    return call;
}

/* *out is empty for null. */
static status fire(struct write_target *t, const struct trigger_event *e, struct arena *a,
                   slice *out)
{
    struct sql_context        *c = t->session->c;
    const struct trigger_desc *g = e->trigger;
    const struct function     *builtin = function_by_oid(g->function_oid);
    struct trigger_call        call = begin_call(t, e, a);
    datum                      result;
    bool                       null;
    struct span_timer          timer;
    status                     st;

    t->session->has_fired = true;
    t->session->speculating.trigger_calls++;
    TRY_RETURN(sql_maybe_yield(c));
    span_begin_for(c->env, &timer, SPAN_TRIGGER, span_subject_in(target_desc(t)->oid, g->oid));
    st = builtin != NULL
             ? call_builtin(c, builtin, &call, a, &result, &null)
             : c->routines->call_trigger(c, g->function_oid, g->oid, &call, a, &result, &null);
    TRY_RETURN(span_end_with(c->env, &timer, st));
    *out = null ? SLICE_EMPTY : result.s;
    return STATUS_OK;
}

/* ---- BEFORE and INSTEAD OF, for each row ---- */

static status fire_before(struct write_target *t, const struct trigger_event *e, struct arena *a,
                          slice *out)
{
    struct trigger_series one = {.count = 1,
                                 .rows = &(struct trigger_rows){e->old_row, e->new_row}};

    if (batch_takes(t->session, e->trigger, TRIGGER_BEFORE)) {
        struct trigger_call call = begin_call(t, e, a);

        TRY_RETURN(batch_call(t->session, &call, &one, a, out));
    }
    return one.done == 0 ? fire(t, e, a, out) : STATUS_OK;
}

static status refuse_changed(struct write_target *t, const struct table_row *old, bool deletes,
                             struct arena *a)
{
    struct txn_row lock;

    TRY_RETURN(table_get_for(t->table, old->key, LOCK_NO_KEY_UPDATE, LOCK_WAIT, a, NULL, &lock));
    if (lock.found && !lock.by_nested)
        return STATUS_OK;
    return status_hint(status_new(ST_TRIGGERED_DATA_CHANGE,
                                  "tuple to be %s was already modified by an operation triggered "
                                  "by the current command",
                                  deletes ? "deleted" : "updated"),
                       "Consider using an AFTER trigger instead of a BEFORE trigger to propagate "
                       "changes to other rows.");
}

status triggers_before_row(struct write_target *t, const struct table_row *old,
                           struct table_row *row, struct arena *a, bool *proceeds)
{
    struct trigger_event e = {.event = event_of(old, row), .stored = t->table != NULL ? old : NULL};
    unsigned type = e.event | TRIGGER_ROW | (t->table != NULL ? TRIGGER_BEFORE : TRIGGER_INSTEAD);

    *proceeds = true;
    if (!write_fires(t, type))
        return STATUS_OK;
    for (size_t i = 0; row != NULL && i < t->plan->generated_count; i++)
        row->nulls[t->plan->generated[i].column - 1] = true; /* they are computed afterwards */
    for (size_t i = 0; *proceeds && i < t->triggers->count; i++) {
        slice result = SLICE_EMPTY;
        bool  fires;

        TRY_RETURN(applies(t, &t->triggers->items[i], type, old, row, &fires));
        if (!fires)
            continue;
        e.trigger = t->triggers->items[i].desc;
        e.new_row = SLICE_EMPTY;
        TRY_RETURN(pack(t, old, a, &e.old_row));
        TRY_RETURN(pack(t, row, a, &e.new_row));
        TRY_RETURN(fire_before(t, &e, a, &result));
        *proceeds = result.size > 0;
        if (*proceeds && row != NULL)
            TRY_RETURN(unpack(t, result, row));
    }
    if (!*proceeds || e.trigger == NULL || old == NULL || t->table == NULL)
        return STATUS_OK;
    return refuse_changed(t, old, row == NULL, a);
}

/* ---- AFTER ---- */

static struct trigger_group *group_for(struct write_target *t, unsigned event)
{
    struct write_session *s = t->session;
    struct trigger_group *g = s->groups;

    while (g != NULL && (g->table_oid != target_desc(t)->oid || g->event != event))
        g = g->next;
    if (g == NULL || g->is_closed) {
        g = ARENA_NEW(s->a, struct trigger_group);
        *g = (struct trigger_group){
            .next = s->groups, .table_oid = target_desc(t)->oid, .event = event};
        s->groups = g;
    }
    return g;
}

struct trigger_group *trigger_groups_save(const struct write_session *s, struct arena *a)
{
    struct trigger_group *saved = NULL;
    size_t                count = 0, capacity = 0;

    for (const struct trigger_group *g = s->groups; g != NULL; g = g->next) {
        ARENA_GROW(a, saved, count, capacity);
        saved[count++] = *g;
    }
    return saved;
}

static void cut_rows(const struct write_session *s, struct transition_rows *rows, uint64_t count)
{
    rows->count = count;
    if (rows->spool != NULL)
        s->c->routines->spool_cut(rows->spool, count);
}

void trigger_groups_restore(struct write_session *s, struct trigger_group *newest,
                            const struct trigger_group *saved)
{
    for (struct trigger_group *g = s->groups; g != newest; g = g->next) {
        cut_rows(s, &g->old_rows, 0);
        cut_rows(s, &g->new_rows, 0);
    }
    s->groups = newest;
    for (struct trigger_group *g = newest; g != NULL; g = g->next, saved++) {
        g->has_begun = saved->has_begun;
        g->is_closed = saved->is_closed;
        g->ends = saved->ends;
        cut_rows(s, &g->old_rows, saved->old_rows.count);
        cut_rows(s, &g->new_rows, saved->new_rows.count);
    }
}

static status queue(struct write_target *t, const struct armed *g, struct trigger_event *e)
{
    e->trigger = g->desc;
    return trigger_queue(t, &g->constraint, e);
}

static status keep_row(struct write_target *t, const struct table_row *row, slice *packed,
                       struct transition_rows *to)
{
    struct write_session *s = t->session;

    TRY_RETURN(pack(t, row, s->packed, packed));
    if (to->spool == NULL)
        to->spool = s->c->routines->spool_new(s->c, s->a);
    to->count++;
    return s->c->routines->spool_add(to->spool, *packed);
}

static status keep_rows(struct write_target *t, const struct table_row *old,
                        const struct table_row *row, struct trigger_event *e)
{
    bool keeps_old = false, keeps_new = false;

    for (size_t i = 0; i < t->triggers->count; i++) {
        const struct trigger_desc *g = t->triggers->items[i].desc;

        keeps_old |= (g->type & e->event) != 0 && g->old_table != NULL && old != NULL;
        keeps_new |= (g->type & e->event) != 0 && g->new_table != NULL && row != NULL;
    }
    if (keeps_old)
        TRY_RETURN(keep_row(t, old, &e->old_row, &e->group->old_rows));
    return keeps_new ? keep_row(t, row, &e->new_row, &e->group->new_rows) : STATUS_OK;
}

status trigger_capture(struct write_target *t, unsigned event, const struct table_row *old,
                       const struct table_row *row)
{
    struct trigger_event e = {.event = event, .group = group_for(t, event)};

    arena_reset(t->session->packed);
    TRY_RETURN(keep_rows(t, old, row, &e));
    return arena_check(t->session->a);
}

static status queue_for_row(struct write_target *t, const struct armed *g,
                            const struct table_row *old, const struct table_row *row,
                            struct trigger_event *e)
{
    bool fires;

    TRY_RETURN(applies(t, g, e->event | TRIGGER_ROW | TRIGGER_AFTER, old, row, &fires));
    if (!fires)
        return STATUS_OK;
    TRY_RETURN(pack(t, old, t->session->packed, &e->old_row));
    TRY_RETURN(pack(t, row, t->session->packed, &e->new_row));
    return queue(t, g, e);
}

status trigger_note(struct write_target *t, const struct table_row *old,
                    const struct table_row *row)
{
    struct trigger_event e = {.event = event_of(old, row)};
    const struct armed  *g = t->triggers->items, *end = g + t->triggers->count;

    arena_reset(t->session->packed);
    e.group = group_for(t, e.event);
    TRY_RETURN(keep_rows(t, old, row, &e));
    for (; g < end && strcmp(g->desc->name, KEYS_NAME) < 0; g++)
        TRY_RETURN(queue_for_row(t, g, old, row, &e));
    if (t->has_fks)
        TRY_RETURN(fk_note(t, old, row));
    for (; g < end; g++)
        TRY_RETURN(queue_for_row(t, g, old, row, &e));
    return arena_check(t->session->a);
}

status trigger_fire(struct write_target *t, const struct trigger_event *e)
{
    slice ignored;

    if ((e->trigger->type & TRIGGER_ROW) == 0 && e->end != e->group->ends)
        return STATUS_OK;
    arena_reset(t->trigger_scratch);
    return fire(t, e, t->trigger_scratch, &ignored);
}

status trigger_fire_series(struct write_target *t, const struct trigger_event *e,
                           struct trigger_series *series)
{
    struct trigger_call call;
    slice               ignored;

    arena_reset(t->trigger_scratch);
    call = begin_call(t, e, t->trigger_scratch);
    return batch_call(t->session, &call, series, t->trigger_scratch, &ignored);
}

/* ---- for each statement ---- */

static status fire_statement(struct write_target *t, unsigned type)
{
    for (size_t i = 0; i < t->triggers->count; i++) {
        struct trigger_event e = {t->triggers->items[i].desc, .event = type & TRIGGER_EVENTS};
        slice                ignored;
        bool                 fires;

        TRY_RETURN(applies(t, &t->triggers->items[i], type, NULL, NULL, &fires));
        if (fires)
            TRY_RETURN(fire(t, &e, t->trigger_scratch, &ignored));
    }
    return STATUS_OK;
}

static const unsigned EVENT_ORDER[] = {TRIGGER_INSERT, TRIGGER_UPDATE, TRIGGER_DELETE};

status triggers_begin(struct write_target *t, unsigned events)
{
    for (size_t i = 0; t->triggers != NULL && i < ARRAY_LEN(EVENT_ORDER); i++) {
        struct trigger_group *g = events & EVENT_ORDER[i] ? group_for(t, EVENT_ORDER[i]) : NULL;

        if (g == NULL || g->has_begun)
            continue;
        g->has_begun = true;
        TRY_RETURN(fire_statement(t, g->event | TRIGGER_BEFORE | TRIGGER_STATEMENT));
    }
    return STATUS_OK;
}

static status queue_for_statement(struct write_target *t, unsigned event)
{
    struct trigger_event e = {.event = event, .group = group_for(t, event)};

    e.end = ++e.group->ends;
    for (const struct armed *g = t->triggers->items; g < t->triggers->items + t->triggers->count;
         g++) {
        bool fires;

        TRY_RETURN(applies(t, g, event | TRIGGER_AFTER | TRIGGER_STATEMENT, NULL, NULL, &fires));
        if (fires)
            TRY_RETURN(queue(t, g, &e));
    }
    return STATUS_OK;
}

status triggers_end(struct write_target *t, unsigned events)
{
    for (size_t i = ARRAY_LEN(EVENT_ORDER); t->triggers != NULL && i > 0; i--)
        if (events & EVENT_ORDER[i - 1])
            TRY_RETURN(queue_for_statement(t, EVENT_ORDER[i - 1]));
    return STATUS_OK;
}

status triggers_truncate(struct sql_context *c, const struct table_desc *t, unsigned timing)
{
    if (!triggers_exist(t, timing | TRIGGER_TRUNCATE))
        return STATUS_OK;
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct write_session       *s = write_session_new(c, a);
    struct write_target        *target;
    status                      st = write_target_for(s, t, &target);

    if (st_ok(st) && target->triggers != NULL)
        st = fire_statement(target, timing | TRIGGER_TRUNCATE);
    write_session_close(s);
    return st;
}
