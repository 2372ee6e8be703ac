/* RAISE, ASSERT and GET DIAGNOSTICS. */
#include <string.h>

#include "sql/plpgsql/run.h"

/* ---- RAISE ---- */

static status format_message(struct pl_run *r, const struct pl_statement *s, const char **out)
{
    SCOPED(buf) struct buf message = {0};
    struct pl_sql *const  *arg = s->raise.args.items;

    buf_init_in(&message, r->scratch);
    for (const char *at = s->raise.format; *at != '\0'; at++) {
        const char *text;

        if (*at != '%' || at[1] == '%') {
            buf_put_u8(&message, (uint8_t)*at);
            at += *at == '%';
            continue;
        }
        TRY_RETURN(pl_text(r, *arg++, &text));
        buf_append_cstr(&message, text != NULL ? text : "<NULL>");
    }
    *out = arena_cstr(r->scratch, buf_slice(&message));
    return arena_check(r->scratch);
}

static status read_options(struct pl_run *r, const struct pl_statement *s, const char **texts)
{
    texts[RAISE_ERRCODE] = s->raise.condition;
    if (s->raise.format != NULL)
        TRY_RETURN(format_message(r, s, &texts[RAISE_MESSAGE]));
    for (const struct pl_option *o = s->raise.options; o != NULL; o = o->next) {
        const char *text;

        TRY_RETURN(pl_text(r, o->value, &text));
        if (text == NULL)
            return status_new(ST_NULL_NOT_ALLOWED, "RAISE statement option cannot be null");
        if (texts[o->kind] != NULL)
            return status_new(ST_SYNTAX_ERROR, "RAISE option already specified: %s",
                              pl_option_name(o->kind));
        texts[o->kind] = text;
    }
    return STATUS_OK;
}

/* Regardless of its SQLSTATE, its status code marks it as raised by a user. */
static status report_of(const struct pl_statement *s, const char *const *texts,
                        const char *sqlstate)
{
    const char *message = texts[RAISE_MESSAGE] != NULL   ? texts[RAISE_MESSAGE]
                          : texts[RAISE_ERRCODE] != NULL ? texts[RAISE_ERRCODE]
                          : s->raise.severity == NULL    ? "P0001"
                                                         : "00000";
    bool        is_plain = s->raise.severity != NULL && sqlstate == NULL;
    status      st = status_new(is_plain ? ST_SUCCESS : ST_RAISE_EXCEPTION, "%s", message);

    if (sqlstate != NULL && strcmp(sqlstate, "00000") != 0)
        st = status_show_as(st, sqlstate);
    if (texts[RAISE_DETAIL] != NULL)
        st = status_detail(st, "%s", texts[RAISE_DETAIL]);
    if (texts[RAISE_HINT] != NULL)
        st = status_hint(st, "%s", texts[RAISE_HINT]);
    return status_object_names(st, texts[RAISE_SCHEMA], texts[RAISE_TABLE], texts[RAISE_COLUMN],
                               texts[RAISE_DATATYPE], texts[RAISE_CONSTRAINT]);
}

/* The error gets the line of the statement that first raised it. */
static status raise_again(struct pl_run *r)
{
    if (r->caught == NULL)
        return status_new(ST_NO_ACTIVE_HANDLER,
                          "RAISE without parameters cannot be used outside an exception handler");
    r->statement = r->caught->statement;
    return status_copy(r->caught->error);
}

status pl_run_raise(struct pl_run *r, const struct pl_statement *s)
{
    const char *texts[RAISE_OPTION_COUNT] = {0}, *sqlstate;

    if (s->raise.condition == NULL && s->raise.format == NULL && s->raise.options == NULL)
        return raise_again(r);
    TRY_RETURN(read_options(r, s, texts));
    sqlstate = texts[RAISE_ERRCODE];
    if (sqlstate != NULL && !pl_is_sqlstate(sqlstate) &&
        (sqlstate = pl_condition_code(sqlstate, 0)) == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "unrecognized exception condition \"%s\"",
                          texts[RAISE_ERRCODE]);
    if (s->raise.severity == NULL)
        return report_of(s, texts, sqlstate);
    frame_notice(r->f, s->raise.severity, report_of(s, texts, sqlstate));
    return STATUS_OK;
}

status pl_run_assert(struct pl_run *r, const struct pl_statement *s)
{
    const char *message = NULL;
    bool        holds = true;

    if (pl_setting_is_on(r->f->c, r->scratch, "check_asserts", true))
        TRY_RETURN(pl_holds(r, s->value, &holds));
    if (holds)
        return STATUS_OK;
    if (s->message != NULL)
        TRY_RETURN(pl_text(r, s->message, &message));
    return status_new(ST_ASSERT_FAILURE, "%s", message != NULL ? message : "assertion failed");
}

/* ---- GET DIAGNOSTICS ---- */

/* The error has only the CONTEXT lines from inside this call. */
static const char *context_of_caught(struct pl_run *r)
{
    const struct pl_statement *running = r->statement;
    const char                *inner = status_fields(r->caught->error)->context, *outer;

    r->statement = r->caught->statement;
    outer = frame_context(r->f, r->scratch);
    r->statement = running;
    return inner != NULL ? arena_printf(r->scratch, "%s\n%s", inner, outer) : outer;
}

/* NULL: the error does not have it. */
static const char *item_of_caught(struct pl_run *r, enum pl_item_kind kind)
{
    const struct status_fields *fields = status_fields(r->caught->error);

    switch (kind) {
    case ITEM_RETURNED_SQLSTATE:
        return status_sqlstate(r->caught->error);
    case ITEM_MESSAGE_TEXT:
        return status_message(r->caught->error);
    case ITEM_COLUMN_NAME:
        return fields->column;
    case ITEM_CONSTRAINT_NAME:
        return fields->constraint;
    case ITEM_PG_DATATYPE_NAME:
        return fields->type;
    case ITEM_TABLE_NAME:
        return fields->table;
    case ITEM_SCHEMA_NAME:
        return fields->schema;
    case ITEM_PG_EXCEPTION_DETAIL:
        return fields->detail;
    case ITEM_PG_EXCEPTION_HINT:
        return fields->hint;
    default:
        ASSERT(kind == ITEM_PG_EXCEPTION_CONTEXT);
        return context_of_caught(r);
    }
}

static status get_item(struct pl_run *r, const struct pl_item *item)
{
    const char *text;

    if (item->kind == ITEM_ROW_COUNT)
        return pl_assign(
            r, &item->target,
            (struct value){.datum.i = (int64_t)r->row_count, .type = OID_INT8, .typmod = -1});
    if (item->kind == ITEM_PG_ROUTINE_OID)
        return pl_assign(
            r, &item->target,
            (struct value){.datum.i = r->f->routine->oid, .type = OID_OID, .typmod = -1});
    text = item->kind == ITEM_PG_CONTEXT ? frame_context(r->f, r->scratch)
                                         : item_of_caught(r, item->kind);
    return pl_assign_text(r, &item->target, text != NULL ? text : "");
}

status pl_run_diagnostics(struct pl_run *r, const struct pl_statement *s)
{
    if (s->kind == PL_STACKED && r->caught == NULL)
        return status_new(ST_NO_ACTIVE_HANDLER,
                          "GET STACKED DIAGNOSTICS cannot be used outside an exception handler");
    for (const struct pl_item *item = s->items; item != NULL; item = item->next)
        TRY_RETURN(get_item(r, item));
    return STATUS_OK;
}
