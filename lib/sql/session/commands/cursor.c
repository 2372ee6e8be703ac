/* Cursors: DECLARE, FETCH, MOVE and CLOSE. A cursor is a portal (portal.c) with a position.
 *
 * Rows stream from the execution until the cursor first moves backwards. The execution then
 * restarts, and its rows are materialized from there on. SCROLL materializes from the start, so
 * that volatile functions run once; so does a sorted query that calls any. WITH HOLD materializes
 * the remaining rows at commit. */
#include "sql/bind/walk.h"
#include "sql/exec/cursor_rows.h"
#include "sql/routine/row_layouts.h"
#include "sql/session/routines.h"
#include "sql/session/commands/utility.h"
#include "sql/types/type.h"

enum {
    CURSOR_BINARY = 1 << 0,
    CURSOR_SCROLL = 1 << 1,
    CURSOR_NO_SCROLL = 1 << 2,
    CURSOR_INSENSITIVE = 1 << 3,
    CURSOR_ASENSITIVE = 1 << 4,
    CURSOR_HOLD = 1 << 5,
};

#define ALL_ROWS ((uint64_t)INT64_MAX) /* the grammar's count for FETCH ALL */

struct cursor {
    uint64_t                  passed; /* rows passed so far; the last of them is current */
    bool                      is_at_end;
    uint64_t                  produced;  /* by the execution */
    struct cursor_rows       *rows;      /* NULL: not materialized */
    uint64_t                  skipped;   /* rows before the first materialized one */
    const struct row_layouts *layouts;   /* of the row types in its query ... */
    const struct row_layouts *exchanged; /* ... and of those that routines take or return ... */
    uint64_t                  version;   /* ... at this version of the catalog */
};

/* Where the rows of one FETCH go. */
struct fetch {
    struct sql_session *session;
    struct portal      *portal;
    const int16_t      *formats;
    bool                is_silent;
    uint64_t            count;
};

const int16_t *utility_formats(const struct sql_session *s, size_t count)
{
    size_t own_count;

    if (s->utility == NULL)
        return NULL;
    portal_columns(s->utility, &own_count);
    return own_count == count ? s->utility->formats : NULL;
}

/* ---- row types that change while the cursor is open ---- */

struct type_walk {
    struct portal *x;
    status         st;
};

static void note_type(struct type_walk *w, uint32_t type, const struct row_layouts **list)
{
    if (st_ok(w->st))
        w->st = row_layouts_add_type(w->x->run.context, w->x->run.arena, type, list);
}

static enum walk_step note_types(struct expr **place, UNUSED int depth, void *ctx)
{
    struct type_walk  *w = ctx;
    const struct expr *e = *place;

    note_type(w, e->type, &w->x->cursor->layouts);
    if ((e->kind == EXPR_CALL || e->kind == EXPR_SET_CALL) && e->call.fn->user != NULL) {
        note_type(w, e->type, &w->x->cursor->exchanged);
        for (size_t i = 0; i < e->call.arg_count; i++)
            note_type(w, e->call.args[i]->type, &w->x->cursor->exchanged);
    }
    return st_ok(w->st) ? WALK_INTO : WALK_STOP;
}

static status record_layouts(struct portal *x)
{
    struct type_walk w = {x, STATUS_OK};

    x->cursor->version = catalog_version(x->run.context->catalog);
    (void)walk_query(x->run.planned->query, 0, &(struct walker){.expr = note_types, .ctx = &w});
    return w.st;
}

static bool may_be_outdated(const struct portal *x)
{
    return x->cursor->layouts != NULL &&
           x->cursor->version != catalog_version(x->run.context->catalog);
}

/* The plan finds fields by their old positions, and routines by the new ones. */
static status check_exchanged(const struct portal *x)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->run.arena), x->run.context->account);

    return row_layouts_check_positions(x->run.context, a, x->cursor->exchanged);
}

static status send_converted(const struct fetch *f, struct batch b)
{
    const struct portal        *x = f->portal;
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->run.arena), x->run.context->account);
    struct column              *columns = ARENA_ARRAY(a, struct column, b.column_count);

    for (size_t i = 0; i < b.column_count; i++) {
        columns[i] = b.columns[i];
        if (!type_may_hold_rows(columns[i].type))
            continue;
        columns[i].values = ARENA_ARRAY(a, datum, b.rows);
        for (size_t k = 0; k < batch_live_count(&b); k++) {
            size_t       at = batch_live_row(&b, k);
            struct value v = {b.columns[i].values[at], columns[i].nulls[at], columns[i].type, -1};

            TRY_RETURN(row_layouts_rearrange(x->run.context, a, x->cursor->layouts, &v));
            columns[i].values[at] = v.datum;
        }
    }
    b.columns = columns;
    return session_send_rows(f->session, &b, f->formats);
}

/* ---- lifecycle ---- */

/* A protocol-level portal may already have run. */
static struct cursor *cursor_of(struct portal *x)
{
    if (x->cursor == NULL) {
        x->cursor = ARENA_NEW(x->run.arena, struct cursor);
        x->cursor->passed = x->cursor->produced =
            x->run.execution != NULL ? execution_row_count(x->run.execution) : x->row_count;
        x->cursor->is_at_end = x->done;
    }
    return x->cursor;
}

void cursor_stop(struct portal *x)
{
    if (x->cursor == NULL)
        return;
    cursor_rows_free(x->cursor->rows);
    x->cursor = NULL;
}

static void begin_keeping(struct portal *x)
{
    size_t                      count;
    const struct result_column *columns = plan_result_columns(x->run.planned->plan, &count);

    x->cursor->rows = cursor_rows_new(x->run.context, columns, count);
    x->cursor->skipped = x->cursor->produced;
}

static void make_binary(struct portal *x)
{
    int16_t *formats = ARENA_ARRAY(x->run.arena, int16_t, x->column_count);

    for (size_t i = 0; i < x->column_count; i++)
        formats[i] = 1;
    x->formats = formats;
    x->binary = true;
}

static status check_options(int options, const struct query *q)
{
    const char *with_locks = q->lock_count == 0             ? NULL
                             : options & CURSOR_HOLD        ? "CURSOR WITH HOLD"
                             : options & CURSOR_SCROLL      ? "SCROLL CURSOR"
                             : options & CURSOR_INSENSITIVE ? "INSENSITIVE CURSOR"
                                                            : NULL;

    if ((options & CURSOR_SCROLL) && (options & CURSOR_NO_SCROLL))
        return status_new(ST_INVALID_CURSOR_DEFINITION, "cannot specify both SCROLL and NO SCROLL");
    if ((options & CURSOR_INSENSITIVE) && (options & CURSOR_ASENSITIVE))
        return status_new(ST_INVALID_CURSOR_DEFINITION,
                          "cannot specify both ASENSITIVE and INSENSITIVE");
    if (q->access->writes)
        return status_new(ST_FEATURE_NOT_SUPPORTED,
                          "DECLARE CURSOR must not contain data-modifying statements in WITH");
    if (with_locks == NULL)
        return STATUS_OK;
    return status_new((options & (CURSOR_HOLD | CURSOR_SCROLL)) != 0 ? ST_FEATURE_NOT_SUPPORTED
                                                                     : ST_INVALID_CURSOR_DEFINITION,
                      "DECLARE %s ... FOR UPDATE/SHARE is not supported", with_locks);
}

status cursor_bind(struct sql_session *s, struct prepared *p, int options)
{
    if (statement_is(p->node, STATEMENT_SELECT_INTO))
        return status_at(status_new(ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here"),
                         parse_position(p->text, p->node->select_stmt->into_clause->rel->location));
    TRY_RETURN(prepared_bind(&s->context, p));
    return check_options(options, p->bound->query);
}

/* Without SCROLL, PostgreSQL allows moving backwards if its plan does: over a sort, or a single
 * scan. */
static bool may_scroll(int options, const struct query *q)
{
    if (options & (CURSOR_SCROLL | CURSOR_NO_SCROLL))
        return (options & CURSOR_SCROLL) != 0;
    return q->lock_count == 0 &&
           (q->sort_count > 0 || q->set_op != NULL ||
            (q->from != NULL && q->from->kind == FROM_TABLE && !q->has_aggregates &&
             !q->has_group && !q->distinct && !q->has_windows && !q->has_set_calls));
}

/* The names outlive the plan and the descriptors. */
static void describe_columns(struct portal *x)
{
    const struct result_column *columns = planned_columns(x->run.planned, &x->column_count);

    x->columns = result_columns_copy(x->run.arena, columns, x->column_count);
}

static status open_cursor(struct sql_session *s, struct portal *x, int options)
{
    struct prepared *p = x->run.statement;
    struct query    *q = p->bound->query;
    /* Moving backwards, PostgreSQL rereads sorted rows, but calls the functions of a scan again. */
    bool must_not_rerun = (q->sort_count > 0 || q->set_op != NULL) && query_calls_volatile(q);

    x->historical = historical_read_ref(s->historical.entered);
    x->is_scrollable = may_scroll(options, q);
    x->is_holdable = (options & CURSOR_HOLD) != 0;
    (void)cursor_of(x);
    session_inherit_params(s, &x->run);
    TRY_RETURN(runner_plan(&x->run));
    audit_plan(s, p);
    x->has_rows = p->has_rows;
    x->run.is_lasting = true;
    TRY_RETURN(runner_open_planned(&x->run));
    TRY_RETURN(execution_lock_members(x->run.execution));
    TRY_RETURN(execution_keep_view(x->run.execution));
    TRY_RETURN(current_row_begin(x));
    TRY_RETURN(record_layouts(x));
    describe_columns(x);
    if (options & CURSOR_BINARY)
        make_binary(x);
    if ((options & CURSOR_SCROLL) || (x->is_scrollable && (x->is_holdable || must_not_rerun)))
        begin_keeping(x);
    return STATUS_OK;
}

status cursor_declare(struct sql_session *s, struct prepared *p, const char *name, int options)
{
    struct portal *x = portal_new(s, name, p);
    status         st = open_cursor(s, x, options);

    if (st_ok(st) && portal_find(s, name) != NULL) /* a function in its query took the name */
        st = status_new(ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", name);
    if (st_ok(st))
        hmap_put(&s->portals, slice_cstr(x->name), x);
    else
        portal_free(s, x);
    return st;
}

status utility_declare(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__DeclareCursorStmt *stmt = u->node->declare_cursor_stmt;
    struct prepared                  *p;
    status                            st;

    p = prepared_new(&s->context, "");
    p->message = arena_copy(p->arena, s->message);
    TRY(st, prepared_parse(&s->context, p, u->text), out);
    p->node = p->node->declare_cursor_stmt->query;
    p->wants_keys = true;
    prepared_inherit_params(s, p);
    TRY(st, cursor_bind(s, p, stmt->options), out);
    if (!transaction_is_block(s) && !(stmt->options & CURSOR_HOLD))
        st = status_new(ST_NO_ACTIVE_TRANSACTION,
                        "DECLARE CURSOR can only be used in transaction blocks");
    else if (portal_find(s, stmt->portalname) != NULL)
        st = status_new(ST_DUPLICATE_CURSOR, "cursor \"%s\" already exists", stmt->portalname);
    else
        st = cursor_declare(s, p, stmt->portalname, stmt->options);

out:
    prepared_unref(p);
    return st;
}

/* ---- moving ---- */

/* The execution's next rows, or NO_DATA at the end. */
static status produce(struct portal *x, uint64_t max, const struct batch **out)
{
    struct cursor *k = x->cursor;
    status         st;

    if (!x->done && may_be_outdated(x))
        TRY_RETURN(check_exchanged(x));
    st = x->done ? STATUS_NO_DATA : execution_next(x->run.execution, max, out);
    x->done = st == STATUS_NO_DATA;
    TRY_RETURN(st);
    k->produced += batch_live_count(*out);
    return k->rows != NULL ? cursor_rows_add(k->rows, *out) : STATUS_OK;
}

static status produce_up_to(struct portal *x, uint64_t count)
{
    const struct batch *b;
    status              st = STATUS_OK;

    while (st_ok(st) && x->cursor->produced < count)
        st = produce(x, count - x->cursor->produced, &b);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status give(struct fetch *f, const struct batch *b)
{
    struct batch visible = current_row_take(f->portal, b);

    f->count += batch_live_count(b);
    if (!f->is_silent)
        TRY_RETURN(may_be_outdated(f->portal)
                       ? send_converted(f, visible)
                       : session_send_rows(f->session, &visible, f->formats));
    return sql_maybe_yield(&f->session->context);
}

static status forward(struct fetch *f, uint64_t count)
{
    struct cursor *k = f->portal->cursor;

    while (count > 0 && !k->is_at_end) {
        const struct batch *b;
        status              st = k->passed < k->produced
                                     ? cursor_rows_get(k->rows, k->passed - k->skipped, false, count, &b)
                                     : produce(f->portal, count, &b);

        k->is_at_end = st == STATUS_NO_DATA;
        if (k->is_at_end)
            break;
        TRY_RETURN(st);
        k->passed += batch_live_count(b);
        count -= batch_live_count(b);
        TRY_RETURN(give(f, b));
    }
    return STATUS_OK;
}

static status prepare_going_back(struct portal *x)
{
    struct cursor *k = x->cursor;

    if (!x->is_scrollable)
        return status_hint(status_new(ST_WRONG_STATE, "cursor can only scan forward"),
                           "Declare it with SCROLL option to enable backward scan.");
    if (k->rows != NULL)
        return STATUS_OK;
    TRY_RETURN(execution_rewind(x->run.execution));
    x->done = false;
    k->produced = 0;
    begin_keeping(x);
    TRY_RETURN(produce_up_to(x, k->passed));
    k->passed = k->produced; /* volatile functions may give fewer rows this time */
    return STATUS_OK;
}

/* The current row's number: 0 before the first row, and the last number plus one after the last
 * row. */
static uint64_t position_of(const struct cursor *k)
{
    return k->passed + k->is_at_end;
}

static status backward(struct fetch *f, uint64_t count)
{
    struct cursor *k = f->portal->cursor;

    TRY_RETURN(prepare_going_back(f->portal));
    while (count > 0 && position_of(k) > 0) {
        const struct batch *b;

        k->passed = position_of(k) - 1;
        k->is_at_end = false;
        if (k->passed == 0)
            break;
        TRY_RETURN(cursor_rows_get(k->rows, k->passed - 1, true, count, &b));
        k->passed -= b->rows - 1;
        count -= b->rows;
        TRY_RETURN(give(f, b));
    }
    return STATUS_OK;
}

/* Move to the row with that number, and return it if it exists. */
static status go_to(struct fetch *f, uint64_t number)
{
    struct cursor *k = f->portal->cursor;
    struct fetch   skip = {.session = f->session, .portal = f->portal, .is_silent = true};

    if (number <= k->passed && position_of(k) > 0) {
        TRY_RETURN(prepare_going_back(f->portal));
        k->passed = MIN(k->passed, number - (number > 0));
        k->is_at_end = false;
    }
    if (number == 0)
        return STATUS_OK;
    if (k->rows != NULL) /* skip materialized rows without reading them */
        k->passed = MAX(k->passed, MIN(number - 1, k->produced));
    TRY_RETURN(forward(&skip, number - 1 - k->passed));
    return forward(f, 1);
}

static status go_back_by(struct fetch *f, uint64_t count)
{
    TRY_RETURN(prepare_going_back(f->portal));
    return go_to(f, position_of(f->portal->cursor) - MIN(count, position_of(f->portal->cursor)));
}

static status fetch_current(struct fetch *f, bool is_move)
{
    const struct cursor *k = f->portal->cursor;

    if (k->passed == 0 || k->is_at_end)
        return STATUS_OK;
    f->count = is_move;
    return is_move ? STATUS_OK : go_to(f, k->passed);
}

static status move(struct fetch *f, const PgQuery__FetchStmt *stmt)
{
    bool     is_negative = stmt->how_many < 0;
    uint64_t count = is_negative ? -(uint64_t)stmt->how_many : (uint64_t)stmt->how_many;

    if (stmt->direction == PG_QUERY__FETCH_DIRECTION__FETCH_ABSOLUTE) {
        if (!is_negative)
            return go_to(f, count);
        TRY_RETURN(go_to(f, ALL_ROWS));
        return go_back_by(f, count);
    }
    if (count == 0)
        return fetch_current(f, stmt->ismove);
    if (stmt->direction == PG_QUERY__FETCH_DIRECTION__FETCH_RELATIVE)
        return is_negative ? go_back_by(f, count)
                           : go_to(f, position_of(f->portal->cursor) + count);
    if (count >= INT32_MAX) /* the parser truncates ALL to this */
        count = ALL_ROWS;
    if (is_negative == (stmt->direction == PG_QUERY__FETCH_DIRECTION__FETCH_BACKWARD))
        return forward(f, count);
    if (!stmt->ismove || count != ALL_ROWS)
        return backward(f, count);
    f->count = MAX(position_of(f->portal->cursor), (uint64_t)1) - 1;
    return go_to(f, 0);
}

/* ---- statements ---- */

status cursor_missing(const char *name)
{
    return status_new(ST_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
}

static status make_ready(struct sql_session *s, struct portal *x)
{
    if (x->failed || x->run.statement->node == NULL ||
        !statement_is_plannable(x->run.statement->node))
        return portal_cannot_run(x);
    for (size_t i = 0; x->is_held && i < x->column_count; i++)
        if (type_by_oid(x->columns[i].type) == NULL)
            return portal_cannot_run(x);
    TRY_RETURN(statement_admit(s, x->run.statement->text));
    historical_switch(s, x->historical);
    if (x->run.execution == NULL && !x->done) { /* a protocol-level portal that has not run yet */
        audit_plan(s, x->run.statement);
        x->run.is_lasting = true;
        TRY_RETURN(portal_open(x));
    }
    (void)cursor_of(x);
    return x->done ? STATUS_OK : execution_keep_view(x->run.execution);
}

static status end_fetch(struct portal *x, status st)
{
    if (!st_ok(st)) {
        portal_stop(x);
        x->failed = true;
    }
    return st;
}

status columns_of_fetch(struct sql_session *s, struct arena *a, const PgQuery__Node *node,
                        struct utility_rows *out)
{
    const struct portal        *x = portal_find(s, node->fetch_stmt->portalname);
    const struct result_column *columns;

    if (x == NULL)
        return STATUS_OK;
    out->has_rows = x->has_rows;
    columns = portal_columns(x, &out->count);
    out->columns = result_columns_copy(a, columns, out->count);
    return STATUS_OK;
}

status utility_fetch(struct sql_session *s, struct utility_call *u)
{
    const PgQuery__FetchStmt   *stmt = u->node->fetch_stmt;
    struct portal              *x = portal_find(s, stmt->portalname);
    struct fetch                f = {.session = s, .portal = x};
    const struct result_column *columns;
    size_t                      count;

    if (x == NULL)
        return cursor_missing(stmt->portalname);
    TRY_RETURN(make_ready(s, x));
    columns = portal_columns(x, &count);
    f.formats = x->binary && u->describe ? x->formats : utility_formats(s, count);
    f.is_silent = stmt->ismove || !x->has_rows || (s->utility != NULL && !s->utility->has_rows);
    if (u->describe && !stmt->ismove)
        TRY_RETURN(s->sink->describe(s->sink, columns, count, f.formats));
    TRY_RETURN(end_fetch(x, move(&f, stmt)));
    u->rows = f.count;
    return STATUS_OK;
}

status cursor_execute(struct sql_session *s, struct portal *x, uint32_t rows_max, bool *suspended)
{
    struct fetch f = {.session = s, .portal = x, .formats = x->formats, .is_silent = !x->has_rows};

    TRY_RETURN(forward(&f, rows_max > 0 ? rows_max : ALL_ROWS));
    *suspended = rows_max > 0 && f.count == rows_max;
    return *suspended ? STATUS_OK
                      : s->sink->complete(s->sink,
                                          command_tag(s->scratch, x->run.statement->node, f.count));
}

status utility_close(struct sql_session *s, struct utility_call *u)
{
    const char          *name = u->node->close_portal_stmt->portalname;
    const struct portal *x = portal_find(s, name);

    if (x == NULL)
        return cursor_missing(name);
    if (x == s->utility)
        return status_new(ST_INVALID_CURSOR_STATE, "cannot drop active portal \"%s\"", name);
    session_close_portal(s, name);
    return STATUS_OK;
}

status utility_close_all(struct sql_session *s, struct utility_call *u)
{
    (void)u;
    portals_close_others(s);
    return STATUS_OK;
}

status cursor_hold(struct portal *x)
{
    historical_switch(x->run.context->session, x->historical);
    if (x->cursor->rows == NULL)
        begin_keeping(x);
    TRY_RETURN(produce_up_to(x, ALL_ROWS));
    runner_stop(&x->run);
    planned_unref(x->run.planned); /* it no longer uses its tables */
    x->run.planned = NULL;
    current_row_end(x);
    historical_read_unref(x->historical);
    x->historical = NULL;
    return STATUS_OK;
}

bool cursor_is_on_row(const struct portal *x)
{
    return x->cursor->passed > 0 && !x->cursor->is_at_end;
}
