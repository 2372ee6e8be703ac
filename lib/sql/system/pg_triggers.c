/* Triggers in pg_trigger and information_schema, and their text. */
#include "sql/system/pg_triggers.h"

#include "sql/access/access.h"
#include "sql/bind/rewrite/trigger.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/search.h"
#include "sql/func/implement.h"
#include "sql/types/text/keywords.h"

enum { CLASS_PG_CLASS = 1259, CLASS_PG_CONSTRAINT = 2606 };

static const unsigned EVENTS[] = {TRIGGER_INSERT, TRIGGER_DELETE, TRIGGER_UPDATE, TRIGGER_TRUNCATE};

/* ---- text ---- */

struct printing {
    struct sql_context        *c;
    struct arena              *a;
    const struct table_desc   *t;
    const struct trigger_desc *g;
    bool                       is_pretty;
    struct buf                *out;
};

static void put_name(const struct printing *p, const char *before, const char *name)
{
    buf_append_cstr(p->out, before);
    quote_identifier_for(p->c, slice_cstr(name), p->out);
}

static void put_relation(const struct printing *p, const char *before, const struct table_desc *t,
                         bool qualifies)
{
    if (qualifies || !catalog_table_is_visible(p->c->catalog, t)) {
        const struct schema_desc *schema = catalog_peek_schema(p->c->catalog, t->schema_oid);

        put_name(p, before, schema != NULL ? schema->name : "?");
        before = ".";
    }
    put_name(p, before, t->name);
}

static void put_events(const struct printing *p)
{
    const char *before = " ";

    for (size_t i = 0; i < ARRAY_LEN(EVENTS); i++) {
        if ((p->g->type & EVENTS[i]) == 0)
            continue;
        buf_printf(p->out, "%s%s", before, trigger_event_name(EVENTS[i]));
        before = " OR ";
        for (size_t k = 0; EVENTS[i] == TRIGGER_UPDATE && k < p->g->column_count; k++)
            put_name(p, k == 0 ? " OF " : ", ", p->t->columns[p->g->columns[k] - 1].name);
    }
}

static void put_constraint(const struct printing *p)
{
    const struct table_desc *from = catalog_pin_table(p->c->catalog, p->g->from_table_oid);

    if (from != NULL)
        put_relation(p, " FROM ", from, false);
    buf_printf(p->out, " %sDEFERRABLE INITIALLY %s", p->g->deferrable ? "" : "NOT ",
               p->g->initially_deferred ? "DEFERRED" : "IMMEDIATE");
}

static status put_condition(const struct printing *p)
{
    struct query *q;

    TRY_RETURN(bind_trigger_text(p->c, p->a, p->g, &q));
    return deparse_condition(p->c, p->a, q, p->is_pretty ? DEPARSE_PRETTY : DEPARSE_PLAIN, p->out);
}

/* The function of an extension may lie outside the search path. */
static const char *builtin_name(const struct printing *p, const struct function *f)
{
    SCOPED(buf) struct buf    text = {.heap = arena_heap(p->a)};
    const struct schema_desc *schema;

    if (catalog_builtin_is_in(p->c->catalog, f->oid, NULL))
        return f->name;
    schema = catalog_peek_schema(p->c->catalog, catalog_builtin_schema(p->c->catalog, f->oid));
    if (schema == NULL)
        return f->name;
    quote_identifier_for(p->c, slice_cstr(schema->name), &text);
    return arena_printf(p->a, "%s.%s", buf_cstr(&text), f->name);
}

static void put_call(const struct printing *p)
{
    const struct named_desc *own = catalog_pin_routine(p->c->catalog, p->g->function_oid);
    const struct function   *builtin = function_by_oid(p->g->function_oid);
    const char              *name = own != NULL ? routine_name(p->c->catalog, p->a, own, false)
                                    : builtin != NULL ? builtin_name(p, builtin)
                                                      : "?";

    buf_printf(p->out, "EXECUTE FUNCTION %s(", name);
    for (size_t i = 0; i < p->g->argument_count; i++) {
        buf_append_cstr(p->out, i > 0 ? ", '" : "'");
        for (const char *at = p->g->arguments[i]; *at != '\0'; at++) {
            if (*at == '\'' || (*at == '\\' && !p->c->settings.standard_conforming_strings))
                buf_put_u8(p->out, (uint8_t)*at);
            buf_put_u8(p->out, (uint8_t)*at);
        }
        buf_put_u8(p->out, '\'');
    }
    buf_put_u8(p->out, ')');
}

static status put_definition(const struct printing *p)
{
    const struct trigger_desc *g = p->g;

    put_name(p, g->constraint_oid != 0 ? "CREATE CONSTRAINT TRIGGER " : "CREATE TRIGGER ", g->name);
    buf_printf(p->out, " %s", trigger_timing_name(g->type));
    put_events(p);
    put_relation(p, " ON ", p->t, !p->is_pretty);
    if (g->constraint_oid != 0)
        put_constraint(p);
    if (g->old_table != NULL)
        put_name(p, " REFERENCING OLD TABLE AS ", g->old_table);
    if (g->new_table != NULL)
        put_name(p, g->old_table != NULL ? " NEW TABLE AS " : " REFERENCING NEW TABLE AS ",
                 g->new_table);
    buf_printf(p->out, " FOR EACH %s ", trigger_level_name(g->type));
    if (g->condition.text != NULL) {
        buf_append_cstr(p->out, "WHEN (");
        TRY_RETURN(put_condition(p));
        buf_append_cstr(p->out, ") ");
    }
    put_call(p);
    return STATUS_OK;
}

/* Printing WHEN needs a lock on the relation, which may change during the wait. p->g is NULL if the
 * trigger was dropped. */
static status lock_for_printing(struct printing *p)
{
    uint32_t oid = p->g->oid;

    if (p->g->condition.text == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_by_oid(p->c->catalog, p->t->oid, TABLE_LOCK_READ, &p->t));
    p->g = p->t != NULL ? trigger_by_oid(p->t, oid) : NULL;
    return STATUS_OK;
}

FN(pg_get_triggerdef)
{
    SCOPED(buf) struct buf text = {0};
    uint32_t               oid = (uint32_t)args[0].i;
    struct printing        p = {call->context, call->arena, .out = &text};

    *null = true;
    if (p.c->catalog == NULL)
        return STATUS_OK;
    TRY_RETURN(catalog_view_validate(p.c->catalog));
    p.is_pretty = call->arg_count > 1 && args[1].b;
    p.t = catalog_table_of_part(p.c->catalog, oid);
    p.g = p.t != NULL ? trigger_by_oid(p.t, oid) : NULL;
    if (p.g != NULL)
        TRY_RETURN(lock_for_printing(&p));
    if (p.g == NULL || p.g->oid != oid)
        return STATUS_OK;
    buf_init_in(&text, call->arena);
    TRY_RETURN(put_definition(&p));
    *null = false;
    return arena_try_copy(call->arena, buf_slice(&text), &out->s);
}

const char *trigger_constraint_text(const struct trigger_desc *g)
{
    return g->initially_deferred ? "TRIGGER DEFERRABLE INITIALLY DEFERRED"
           : g->deferrable       ? "TRIGGER DEFERRABLE"
                                 : "TRIGGER";
}

/* ---- pg_catalog ---- */

typedef status trigger_rows_fn(struct rows *r, const struct table_desc *t,
                               const struct trigger_desc *g);

static status for_each_trigger(struct rows *r, trigger_rows_fn *fn)
{
    const struct table_desc **list;
    size_t                    count;

    TRY_RETURN(catalog_list_tables(r->v, r->a, &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < list[i]->trigger_count; k++)
            TRY_RETURN(fn(r, list[i], &list[i]->triggers[k]));
    return STATUS_OK;
}

/* Each argument ends with a zero byte. */
static void row_arguments(struct rows *r, size_t at, const struct trigger_desc *g)
{
    SCOPED(buf) struct buf bytes = {0};

    buf_init_in(&bytes, r->a);
    for (size_t i = 0; i < g->argument_count; i++)
        buf_append(&bytes, g->arguments[i], strlen(g->arguments[i]) + 1);
    r->values[at].s = slice_make(arena_cstr(r->a, buf_slice(&bytes)), bytes.size);
    r->nulls[at] = false;
}

static status pg_trigger_row(struct rows *r, const struct table_desc *t,
                             const struct trigger_desc *g)
{
    if (!rows_want_int(r, COLUMN_AT(pg_trigger, tgrelid), t->oid))
        return STATUS_OK;
    int64_t *columns = ARENA_ARRAY(r->a, int64_t, g->column_count + 1);

    for (size_t i = 0; i < g->column_count; i++)
        columns[i] = g->columns[i];
    row_begin(r);
    row_int(r, COLUMN_AT(pg_trigger, oid), g->oid);
    row_int(r, COLUMN_AT(pg_trigger, tgrelid), t->oid);
    row_int(r, COLUMN_AT(pg_trigger, tgparentid), g->parent_oid);
    row_text(r, COLUMN_AT(pg_trigger, tgname), g->name);
    row_int(r, COLUMN_AT(pg_trigger, tgfoid), g->function_oid);
    row_int(r, COLUMN_AT(pg_trigger, tgtype), g->type);
    row_char(r, COLUMN_AT(pg_trigger, tgenabled), (char)g->firing);
    row_bool(r, COLUMN_AT(pg_trigger, tgisinternal), false);
    row_int(r, COLUMN_AT(pg_trigger, tgconstrrelid), g->from_table_oid);
    row_int(r, COLUMN_AT(pg_trigger, tgconstrindid), 0);
    row_int(r, COLUMN_AT(pg_trigger, tgconstraint), g->constraint_oid);
    row_bool(r, COLUMN_AT(pg_trigger, tgdeferrable), g->deferrable);
    row_bool(r, COLUMN_AT(pg_trigger, tginitdeferred), g->initially_deferred);
    row_int(r, COLUMN_AT(pg_trigger, tgnargs), (int64_t)g->argument_count);
    TRY_RETURN(row_numbers(r, COLUMN_AT(pg_trigger, tgattr), columns, g->column_count, true));
    row_arguments(r, COLUMN_AT(pg_trigger, tgargs), g);
    row_text(r, COLUMN_AT(pg_trigger, tgqual), g->condition.text);
    row_text(r, COLUMN_AT(pg_trigger, tgoldtable), g->old_table);
    row_text(r, COLUMN_AT(pg_trigger, tgnewtable), g->new_table);
    return row_end(r);
}

status scan_pg_trigger(struct rows *r)
{
    return for_each_trigger(r, pg_trigger_row);
}

static status depends_of_trigger(struct rows *r, const struct table_desc *t,
                                 const struct trigger_desc *g)
{
    struct depend d = {CLASS_PG_TRIGGER, g->oid, 0, CLASS_PG_CLASS, t->oid, 0, 'a'};

    TRY_RETURN(depend_row(r, d));
    d.type = 'n';
    for (d.ref_part = 1; (size_t)d.ref_part <= t->column_count; d.ref_part++)
        if (trigger_uses_column(t, g, (int16_t)d.ref_part))
            TRY_RETURN(depend_row(r, d));
    if (g->from_table_oid != 0)
        TRY_RETURN(depend_row(r, (struct depend){CLASS_PG_TRIGGER, g->oid, 0, CLASS_PG_CLASS,
                                                 g->from_table_oid, 0, 'a'}));
    if (g->constraint_oid == 0)
        return STATUS_OK;
    return depend_row(r, (struct depend){CLASS_PG_CONSTRAINT, g->constraint_oid, 0,
                                         CLASS_PG_TRIGGER, g->oid, 0, 'i'});
}

status trigger_depend_rows(struct rows *r, const struct table_desc *t)
{
    for (size_t i = 0; i < t->trigger_count; i++)
        TRY_RETURN(depends_of_trigger(r, t, &t->triggers[i]));
    return STATUS_OK;
}

/* ---- information_schema ---- */

static bool may_see(const struct rows *r, const struct table_desc *t)
{
    status st = access_check_relation(r->v, r->c->user_oid, t,
                                      ACL_INSERT | ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE |
                                          ACL_REFERENCES | ACL_TRIGGER);
    bool   has_any = st_ok(st);

    st_clear(st);
    return has_any || rows_user_owns(r, t->owner_oid);
}

/* The columns trigger_catalog, trigger_schema and trigger_name come first in both views. */
static void begin_named_row(struct rows *r, const struct table_desc *t,
                            const struct trigger_desc *g, size_t table_at)
{
    row_begin(r);
    row_text(r, 0, r->c->database);
    row_text(r, 1, row_schema_name(r, t->schema_oid));
    row_text(r, 2, g->name);
    row_text(r, table_at, r->c->database);
    row_text(r, table_at + 1, row_schema_name(r, t->schema_oid));
    row_text(r, table_at + 2, t->name);
}

static status event_row(struct rows *r, const struct printing *p, unsigned event,
                        const char *condition, const char *statement)
{
    const struct trigger_desc *g = p->g;
    int64_t                    order = 0;

    for (const struct trigger_desc *earlier = p->t->triggers; earlier <= g; earlier++)
        order += trigger_is_for(earlier, (g->type & ~TRIGGER_EVENTS) | event);
    begin_named_row(r, p->t, g, COLUMN_AT(triggers, event_object_catalog));
    row_text(r, COLUMN_AT(triggers, event_manipulation), trigger_event_name(event));
    row_int(r, COLUMN_AT(triggers, action_order), order);
    row_text(r, COLUMN_AT(triggers, action_condition), condition);
    row_text(r, COLUMN_AT(triggers, action_statement), statement);
    row_text(r, COLUMN_AT(triggers, action_orientation), trigger_level_name(g->type));
    row_text(r, COLUMN_AT(triggers, action_timing), trigger_timing_name(g->type));
    row_text(r, COLUMN_AT(triggers, action_reference_old_table), g->old_table);
    row_text(r, COLUMN_AT(triggers, action_reference_new_table), g->new_table);
    return row_end(r);
}

static status standard_rows(struct rows *r, const struct table_desc *t,
                            const struct trigger_desc *g)
{
    SCOPED(buf) struct buf text = {0};
    struct printing        p = {r->c, r->a, t, g, false, &text};
    const char            *condition = NULL;

    if (!may_see(r, t))
        return STATUS_OK;
    TRY_RETURN(lock_for_printing(&p));
    if (p.g == NULL)
        return STATUS_OK;
    buf_init_in(&text, r->a);
    if (p.g->condition.text != NULL && rows_user_owns(r, t->owner_oid)) {
        TRY_RETURN(put_condition(&p));
        condition = arena_cstr(r->a, buf_slice(&text));
        buf_reset(&text);
    }
    put_call(&p);
    for (size_t i = 0; i < ARRAY_LEN(EVENTS); i++)
        if ((p.g->type & EVENTS[i] & ~TRIGGER_TRUNCATE) != 0)
            TRY_RETURN(event_row(r, &p, EVENTS[i], condition, arena_cstr(r->a, buf_slice(&text))));
    return STATUS_OK;
}

status scan_triggers(struct rows *r)
{
    return for_each_trigger(r, standard_rows);
}

static status column_rows(struct rows *r, const struct table_desc *t, const struct trigger_desc *g)
{
    for (size_t i = 0; i < g->column_count && may_see(r, t); i++) {
        begin_named_row(r, t, g, COLUMN_AT(triggered_update_columns, event_object_catalog));
        row_text(r, COLUMN_AT(triggered_update_columns, event_object_column),
                 t->columns[g->columns[i] - 1].name);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_triggered_update_columns(struct rows *r)
{
    return for_each_trigger(r, column_rows);
}
