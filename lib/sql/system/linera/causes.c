/* linera_catalog.waits and errors: where statements spend their time, and why they fail. */
#include "sql/access/access.h"
#include "sql/facts.h"
#include "sql/system/rows.h"

static status survey(struct rows *r, struct activity_query q, struct activity *out)
{
    *out = (struct activity){0};
    return r->c->facts != NULL ? r->c->facts->activity(r->c, r->a, &q, out) : STATUS_OK;
}

static bool may_see(const struct rows *r, uint32_t role_oid)
{
    return rows_user_monitors(r) ||
           (role_oid != 0 && access_has_role(r->c->catalog, r->c->user_oid, role_oid));
}

#define AT(column) COLUMN_AT(waits, column)

static status time_row(struct rows *r, const struct time_fact *x)
{
    row_begin(r);
    row_wall_time(r, AT(sampled), x->start_us);
    row_int(r, AT(node), (int64_t)x->node);
    row_text(r, AT(wait_class), x->wait_class);
    row_text(r, AT(culprit), cstr_or_null(x->culprit));
    row_int(r, AT(time_us), (int64_t)x->us);
    if (x->statement != 0)
        row_int(r, AT(queryid), (int64_t)x->statement);
    row_text(r, AT(role_name), cstr_or_null(x->role));
    row_text(r, AT(database_name), cstr_or_null(x->database));
    row_text(r, AT(application_name), cstr_or_null(x->application));
    return row_end(r);
}

status scan_waits(struct rows *r)
{
    struct activity all;

    TRY_RETURN(survey(r, (struct activity_query){.times.detail = TIMES_ALL}, &all));
    for (size_t i = 0; i < all.time_count; i++)
        if (may_see(r, all.times[i].role_oid))
            TRY_RETURN(time_row(r, &all.times[i]));
    return STATUS_OK;
}

#undef AT
#define AT(column) COLUMN_AT(errors, column)

static status error_row(struct rows *r, const struct error_count *x)
{
    row_begin(r);
    row_text(r, AT(source), x->of.source);
    row_text(r, AT(sqlstate), x->of.sqlstate);
    row_text(r, AT(cause), x->of.cause);
    row_text(r, AT(budget), cstr_or_null(x->of.budget));
    row_text(r, AT(object), cstr_or_null(x->of.object));
    row_int(r, AT(recent), (int64_t)x->recent);
    row_int(r, AT(total), (int64_t)x->total);
    row_wall_time(r, AT(first_seen), x->first_us);
    row_wall_time(r, AT(last_seen), x->last_us);
    if (x->of.statement != 0)
        row_int(r, AT(queryid), (int64_t)x->of.statement);
    row_text(r, AT(role_name), cstr_or_null(x->of.role));
    row_text(r, AT(database_name), cstr_or_null(x->of.database));
    row_text(r, AT(application_name), cstr_or_null(x->of.application));
    return row_end(r);
}

status scan_errors(struct rows *r)
{
    struct activity all;

    TRY_RETURN(survey(r, (struct activity_query){.errors = true}, &all));
    for (size_t i = 0; i < all.error_count; i++)
        if (may_see(r, all.errors[i].count.of.role_oid))
            TRY_RETURN(error_row(r, &all.errors[i].count));
    return STATUS_OK;
}
