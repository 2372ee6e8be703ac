/* One attempt to run a portal: sends its rows and its command tag. Transactions and retries are in
 * run.c. */
#include "sql/session/portal_run.h"

#include "base/ascii.h"
#include "sql/session/buffered_rows.h"
#include "sql/session/session_internal.h"
#include "sql/session/server/workers_internal.h"

/* ---- tags ---- */

const char *counted_tag(struct arena *a, const char *word, uint64_t rows)
{
    size_t size = strlen(word);
    char  *digits = (char *)arena_alloc(a, size + 22) + size + 21; /* they grow to the left */

    *digits = '\0';
    do {
        *--digits = (char)('0' + rows % 10);
        rows /= 10;
    } while (rows > 0);
    *--digits = ' ';
    digits -= size;
    memcpy(digits, word, size);
    return digits;
}

const char *command_tag(struct arena *a, const PgQuery__Node *node, uint64_t rows)
{
    return counted_tag(a, statement_kind(node)->tag, rows);
}

/* ---- portals ---- */

status session_send_rows(struct sql_session *s, const struct batch *b, const int16_t *formats)
{
    return s->buffered != NULL ? buffered_rows_add(s->buffered, b)
                               : s->sink->rows(s->sink, &s->context, b, formats);
}

status portal_cannot_run(const struct portal *x)
{
    return status_new(ST_WRONG_STATE, "portal \"%s\" cannot be run", x->name);
}

static status send_batch(void *arg, const struct batch *b)
{
    struct portal *x = arg;
    struct batch   visible;

    if (UNLIKELY(x->run.planned->key_count > 0)) {
        visible = current_row_take(x, b);
        b = &visible;
    }
    return session_send_rows(x->run.context->session, b, x->formats);
}

status portal_send_rows(struct portal *x, uint64_t rows_max, bool *suspended)
{
    bool   wanted = x->run.statement->has_rows && !x->silent;
    status st = runner_drain(&x->run, rows_max, wanted ? send_batch : NULL, x);

    statement_log_plan(x->run.context->session, &x->run, !st_ok(st));
    /* Suspended even if no row is left: the client sends one more Execute. */
    *suspended = st_ok(st) && rows_max > 0 && x->run.drained == rows_max;
    return st;
}

/* The tag counts only the rows of this Execute, not those of earlier ones. */
static uint64_t tag_rows(const struct portal *x)
{
    return x->run.statement->has_rows ? x->run.drained : x->row_count;
}

status portal_run_planned(struct sql_session *s, struct portal *x, uint32_t rows_max,
                          bool *suspended)
{
    bool   is_done;
    status st;

    /* Drivers limit the unnamed portal just to get the first row, and should not pay a round trip
     * for that. */
    x->run.is_lasting = rows_max > 0 && x->name[0] != '\0';
    x->run.may_cache = rows_max == 0;
    st = portal_open(x);
    audit_plan(s, x->run.statement);
    TRY_RETURN(st);
    *suspended = false;
    TRY_RETURN(pipelined_inserts_run(s, x, rows_max, &is_done));
    if (!is_done) {
        TRY_RETURN(portal_send_rows(x, rows_max, suspended));
        x->was_suspended |= *suspended;
        if (*suspended)
            return STATUS_OK;
        x->row_count = execution_row_count(x->run.execution);
    }
    if (UNLIKELY(s->requested_reclaim)) /* the session or its transaction may keep that memory */
        TRY_RETURN(node_memory_settle(s));
    pipelined_inserts_advance(s);
    s->server->rows_total += s->place.is_remote ? 0 : x->row_count;
    s->statement_rows = x->row_count;
    runner_stop(&x->run);
    x->done = true;
    return s->sink->complete(s->sink,
                             command_tag(x->run.arena, x->run.statement->node, tag_rows(x)));
}

/* The tag for the rows of one Execute: "FETCH 3" may become "FETCH 0", while "SHOW" stays. */
static const char *tag_for(struct arena *a, const char *tag, uint64_t rows)
{
    const char *count = strrchr(tag, ' ');

    return count != NULL && ascii_is_digit(count[1])
               ? arena_printf(a, "%.*s %llu", (int)(count - tag), tag, (unsigned long long)rows)
               : tag;
}

/* Send the next buffered rows. */
static status send_buffered(struct sql_session *s, struct portal *x, uint32_t rows_max,
                            bool *suspended)
{
    uint64_t     sent = 0;
    struct batch b;

    while (x->buffered != NULL && (rows_max == 0 || sent < rows_max) &&
           buffered_rows_take(x->buffered, rows_max == 0 ? SIZE_MAX : rows_max - sent, &b)) {
        TRY_RETURN(session_send_rows(s, &b, x->formats));
        sent += b.rows;
    }
    *suspended = rows_max > 0 &&
                 sent == rows_max; /* also when nothing is left, as in portal_run_planned() */
    return *suspended ? STATUS_OK : s->sink->complete(s->sink, tag_for(s->scratch, x->tag, sent));
}

/* The statement runs to completion. Rows beyond the limit are buffered for the next Execute. */
static status run_utility(struct sql_session *s, struct portal *x, uint32_t rows_max,
                          bool *suspended)
{
    const char *tag = NULL;
    bool        has_rows = x->has_rows; /* without rows, it may close its own portal */
    status      st;

    x->done = true;
    if (has_rows && rows_max > 0)
        s->buffered = x->buffered = buffered_rows_new(s->heap, &s->account);
    s->utility = x;
    st = utility_run(s, x->run.statement->node, x->run.statement->text, false, &tag);
    s->utility = NULL;
    s->buffered = NULL;
    if (!st_ok(st))
        return st;
    if (!has_rows)
        return s->sink->complete(s->sink, tag);
    x->tag = arena_strdup(x->run.arena, tag);
    return x->buffered != NULL ? send_buffered(s, x, rows_max, suspended)
                               : s->sink->complete(s->sink, tag);
}

status portal_run(struct sql_session *s, struct portal *x, uint32_t rows_max, bool *suspended)
{
    const PgQuery__Node *node = x->run.statement->node;

    *suspended = false;
    if (node == NULL)
        return s->sink->empty(s->sink);
    if (x->failed)
        return portal_cannot_run(x);
    historical_switch(s, x->historical);
    if (!statement_is_plannable(node)) {
        if (x->tag != NULL)
            return send_buffered(s, x, rows_max, suspended);
        return x->done ? portal_cannot_run(x) : run_utility(s, x, rows_max, suspended);
    }
    if (x->cursor != NULL)
        return cursor_execute(s, x, rows_max, suspended);
    if (x->done) { /* drained: no rows, and a tag that says so */
        if (!x->run.statement->has_rows)
            return portal_cannot_run(x);
        return s->sink->complete(s->sink, command_tag(x->run.arena, node, 0));
    }
    return statement_retry_run(s, x, portal_run_planned, rows_max, suspended);
}

void portal_leave_spent(struct sql_session *s, const PgQuery__Node *node, bool has_rows)
{
    static PgQuery__TransactionStmt rollback = {
        .kind = PG_QUERY__TRANSACTION_STMT_KIND__TRANS_STMT_ROLLBACK};
    static const PgQuery__Node an_end = {.node_case = PG_QUERY__NODE__NODE_TRANSACTION_STMT,
                                         .transaction_stmt = &rollback};
    static const PgQuery__Node another = {.node_case = PG_QUERY__NODE__NODE_CHECK_POINT_STMT};
    struct prepared           *p;
    struct portal             *x;

    p = prepared_new(&s->context, "");
    p->node = node != NULL && statement_ends_transaction(node) ? &an_end : &another;
    p->has_rows = has_rows;
    x = portal_new(s, "", p);
    x->failed = true;
    prepared_unref(p);
    session_close_portal(s, "");
    hmap_put(&s->portals, slice_cstr(x->name), x);
}
