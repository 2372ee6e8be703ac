/* Row expiry: ordinary DELETEs in small batches, oldest rows first, as the table's owner. */
#include "sql/session/scheduler/internal.h"

#include <stdlib.h>

#include "env/request.h"
#include "env/spans.h"
#include "sql/catalog/policy.h"
#include "sql/ddl/upkeep.h"
#include "sql/func/text/text.h"
#include "sql/routine/nested.h"
#include "sql/types/text/keywords.h"

enum {
    POLL_MIN_US = 1000 * 1000,
    POLL_MAX_US = 60 * POLL_MIN_US,
    CLOCK_ERROR_US = 1000 * 1000, /* how far this node's clock may be ahead of a client's */
    BATCH_WRITES = 512,           /* keys, also those of indexes, cascades and triggers */
    SKIPPED_MAX = 1000,
};

void expiry_describe(struct scheduled_run *r, const struct catalog_view *v,
                     const struct table_desc *t, const started_schedule *s)
{
    struct expiry            *e = &r->expiry;
    const char               *zone = view_option(t, EXPIRE_TIME_ZONE);
    const struct column_desc *column;
    SCOPED(buf) struct buf    literal = {0};

    r->next_us = env_wall_us(r->root->env) + POLL_MAX_US;
    r->obstacle = expiry_find_column(t, &column);
    if (st_ok(r->obstacle) && (uint32_t)column->number != s->column)
        r->obstacle = status_new(ST_WRONG_STATE,
                                 EXPIRE_COLUMN " of table \"%s\" names another column "
                                               "than when it was set",
                                 t->name);
    if (st_ok(r->obstacle))
        r->obstacle = expiry_need_index(r->a, t, column);
    bool is_local = st_ok(r->obstacle) && type_base_oid(column->type) != OID_TIMESTAMPTZ;

    if (is_local && zone == NULL) /* the column's type has changed */
        r->obstacle = status_new(ST_WRONG_STATE, "table \"%s\" needs " EXPIRE_TIME_ZONE, t->name);
    if (!st_ok(r->obstacle))
        return;
    if (is_local) {
        buf_append_cstr(&literal, " AT TIME ZONE ");
        text_quote_literal(slice_cstr(zone), &literal);
    }
    e->in_zone = arena_cstr(r->a, buf_slice(&literal));
    buf_reset(&literal);
    text_quote_literal(slice_cstr(view_option(t, EXPIRE_AFTER)), &literal);
    e->schema = arena_strdup(r->a, catalog_peek_schema(v, t->schema_oid)->name);
    e->name = arena_strdup(r->a, t->name);
    e->table =
        arena_printf(r->a, "%s.%s", quoted_name(r->a, e->schema), quoted_name(r->a, e->name));
    e->column = quoted_name(r->a, column->name);
    e->type = type_base(type_by_oid(column->type))->name;
    e->after = arena_cstr(r->a, buf_slice(&literal));
    e->version = t->version;
    /* A new row is seldom due sooner than the option says. */
    e->poll_us = upkeep_interval_us(t, EXPIRE_AFTER);
    e->poll_us = e->poll_us == 0 ? POLL_MAX_US : MIN(e->poll_us, (uint64_t)POLL_MAX_US);
}

status expiry_before_commit(struct scheduled_run *r, struct sql_session *s)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    const struct table_desc    *t = catalog_peek_table(s->view, r->id.relation);
    started_schedule           *schedule;

    if (t != NULL && t->version == r->expiry.version &&
        catalog_relation_oid(s->view, r->expiry.schema, r->expiry.name) == r->id.relation) {
        TRY_RETURN(upkeep_get(s->txn, a, UPKEEP_SCHEDULE, r->id, &schedule));
        if (schedule->relation != 0)
            return STATUS_OK;
    }
    r->is_due = false;
    return status_new(ST_WRONG_STATE, "the table or its expiry has changed");
}

/* The value of the column up to which rows are due at that time. */
static const char *cutoff_at(struct arena *a, const struct expiry *e, uint64_t us)
{
    return arena_printf(a,
                        "((pg_catalog.to_timestamp(%llu::pg_catalog.float8) OPERATOR(pg_catalog.-) "
                        "%s::interval)%s)::pg_catalog.%s",
                        (unsigned long long)(us - CLOCK_ERROR_US) / 1000000, e->after, e->in_zone,
                        e->type);
}

/* The first row that is due by then, in whole seconds from now; -1: there is none. */
static status probe(struct scheduled_run *r, struct sql_session *s, struct arena *a,
                    int64_t *seconds)
{
    const struct expiry *e = &r->expiry;
    const char          *sql = arena_printf(
                 a,
                 "SELECT pg_catalog.ceil(pg_catalog.date_part('epoch', greatest(%s, %s)::timestamptz "
                          "OPERATOR(pg_catalog.-) %s::timestamptz))::bigint FROM %s WHERE %s OPERATOR(pg_catalog.<=) "
                          "%s "
                          "ORDER BY %s LIMIT 1",
                 e->column, cutoff_at(a, e, r->now_us), cutoff_at(a, e, r->now_us), e->table, e->column,
                 cutoff_at(a, e, r->now_us + e->poll_us), e->column);

    r->number = -1;
    TRY_RETURN(session_simple_query(s, slice_cstr(sql)));
    *seconds = r->number;
    return STATUS_OK;
}

static status delete_batch(struct scheduled_run *r, struct sql_session *s, uint64_t skipped,
                           uint64_t limit, uint64_t *deleted)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    const struct expiry        *e = &r->expiry;

    TRY_RETURN(session_simple_query(
        s, slice_cstr(arena_printf(a,
                                   "DELETE FROM %s WHERE ctid OPERATOR(pg_catalog.=) ANY "
                                   "(ARRAY(SELECT ctid FROM %s WHERE %s "
                                   "OPERATOR(pg_catalog.<=) %s ORDER BY %s OFFSET %llu LIMIT %llu "
                                   "FOR UPDATE SKIP LOCKED))",
                                   e->table, e->table, e->column, cutoff_at(a, e, r->now_us),
                                   e->column, (unsigned long long)skipped,
                                   (unsigned long long)limit))));
    *deleted = strtoull(r->tag + strcspn(r->tag, " "), NULL, 10);
    return STATUS_OK;
}

/* A foreign key or a trigger may keep a row. It must not keep all later rows too, so a failed batch
 * is halved until that row is found. */
static status delete_due(struct scheduled_run *r, struct sql_session *s)
{
    struct env *env = s->server->env;
    uint64_t    limit = 8, skipped = 0;
    status      failure = STATUS_OK, st = STATUS_OK;

    while (st_ok(st) && skipped < SKIPPED_MAX) {
        uint64_t began_us = env_mono_us(env), deleted = 0;

        env_begin_request(env, 0, REQUEST_LOW);
        st = delete_batch(r, s, skipped, limit, &deleted);
        if (st_ok(st) ? deleted == 0 : !nested_may_catch(st) || !r->is_due)
            break;
        skipped += !st_ok(st) && limit == 1;
        limit = st_ok(st) ? MIN(2 * limit, BATCH_WRITES * deleted / MAX(r->writes, deleted))
                          : limit / 2;
        limit = MAX(limit, UINT64_C(1));
        if (!st_ok(st)) {
            st_clear(failure);
            failure = st;
        }
        st = env_pause_us(env, SPAN_THROTTLE, env_mono_us(env) - began_us);
    }
    if (st_ok(st))
        return failure;
    st_clear(failure);
    return st;
}

status expiry_run(struct scheduled_run *r, struct sql_session *s)
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    int64_t                     seconds;

    TRY_RETURN(probe(r, s, a, &seconds));
    status st = seconds == 0 ? delete_due(r, s) : STATUS_OK;

    if (!r->is_due) { /* it has changed */
        st_clear(st);
        st = STATUS_OK;
    }
    if (st_ok(st))
        r->next_us =
            r->now_us + MAX(seconds < 0 ? r->expiry.poll_us : (uint64_t)seconds * POLL_MIN_US,
                            (uint64_t)POLL_MIN_US);
    return st;
}
