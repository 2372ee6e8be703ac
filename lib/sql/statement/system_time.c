#include "sql/statement/system_time.h"

#include "env/env.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/time_clause.h"
#include "sql/eval/eval.h"
#include "sql/types/datetime/calendar.h"
#include "sql/types/datetime/hlc_value.h"
#include "sql/types/number/numeric.h"
#include "txn/historical.h"
#include "env/spans.h"

const char *system_time_text(const struct sql_context *c, struct arena *a, hlc_ts ts)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};

    datetime_format_timestamp(c, hlc_to_timestamptz(ts), true, &text);
    return arena_cstr(a, buf_slice(&text));
}

static struct hlc *clock_of(const struct sql_context *c)
{
    return txn_system_clock(txn_system_of(c->txn));
}

static status in_the_future(const struct sql_context *c, struct arena *a, hlc_ts ts, hlc_ts now)
{
    return status_detail(status_new(ST_INVALID_PARAMETER_VALUE, "system time %s is in the future",
                                    system_time_text(c, a, ts)),
                         "The newest time that can be read is %s.", system_time_text(c, a, now));
}

static status no_time(slice text)
{
    return status_hint(
        status_new(ST_INVALID_PARAMETER_VALUE, "invalid system time \"%.*s\"", (int)text.size,
                   text.data),
        "Give a negative interval such as '-10s', a timestamp, or a value of linera_hlc().");
}

/* Any user can write an exact timestamp, so unlike an RPC's timestamp it must not advance the
 * clock. */
static status from_exact(struct sql_context *c, struct arena *a, hlc_ts ts, hlc_ts *out)
{
    struct hlc *clock = clock_of(c);
    hlc_ts      now;

    TRY_RETURN(hlc_now(clock, &now));
    while (ts > now) {
        if (ts > hlc_uncertainty_limit(clock, now))
            return in_the_future(c, a, ts, now);
        TRY_RETURN(env_pause_us(c->env, SPAN_EXPIRY, hlc_wall_us(ts) - hlc_wall_us(now) + 1));
        TRY_RETURN(hlc_now(clock, &now));
    }
    *out = MAX(ts, 1);
    return STATUS_OK;
}

static status from_timestamp(struct sql_context *c, struct arena *a, int64_t t, hlc_ts *out)
{
    hlc_ts ts = hlc_from_timestamptz(t), now;

    TRY_RETURN(hlc_now(clock_of(c), &now));
    if (hlc_wall_us(ts) > hlc_wall_us(now))
        return in_the_future(c, a, ts, now);
    *out = MIN(ts, now);
    return STATUS_OK;
}

static status from_interval(struct sql_context *c, struct arena *a, struct interval i, hlc_ts after,
                            hlc_ts *out)
{
    int64_t t;
    status  st = timestamptz_add_interval(c, c->settings.time_zone,
                                          c->statement_start_us - c->clock_offset_us, i, &t);

    if (!st_ok(st))
        t = interval_span(i) < 0 ? TIMESTAMP_NEG_INFINITY : TIMESTAMP_INFINITY;
    st_clear(st);
    return from_timestamp(c, a, after != 0 ? MAX(t, hlc_to_timestamptz(after)) : t, out);
}

static bool reads_as(struct sql_context *c, struct arena *a, uint32_t type, slice text, datum *out)
{
    const struct type *t = type_by_oid(type);
    status             st = t->input(c, a, t, text, -1, out);
    bool               reads = st_ok(st);

    st_clear(st);
    return reads;
}

static status from_text(struct sql_context *c, struct arena *a, slice text, hlc_ts after,
                        hlc_ts *out)
{
    hlc_ts exact;
    datum  v;

    if (hlc_from_text(text, &exact))
        return from_exact(c, a, exact, out);
    if (reads_as(c, a, OID_TIMESTAMPTZ, text, &v))
        return from_timestamp(c, a, v.i, out);
    return reads_as(c, a, OID_INTERVAL, text, &v) ? from_interval(c, a, v.iv, after, out)
                                                  : no_time(text);
}

static status from_numeric(struct sql_context *c, struct arena *a, slice v, hlc_ts *out)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    hlc_ts                 exact;

    numeric_format(v, &text);
    return hlc_from_text(buf_slice(&text), &exact) ? from_exact(c, a, exact, out)
                                                   : no_time(buf_slice(&text));
}

status system_time_of_value_after(struct sql_context *c, struct arena *a, uint32_t type, datum v,
                                  hlc_ts after, hlc_ts *out)
{
    return type == OID_TIMESTAMPTZ ? from_timestamp(c, a, v.i, out)
           : type == OID_INTERVAL  ? from_interval(c, a, v.iv, after, out)
           : type == OID_NUMERIC   ? from_numeric(c, a, v.s, out)
                                   : from_text(c, a, v.s, after, out);
}

status system_time_of_value(struct sql_context *c, struct arena *a, uint32_t type, datum v,
                            hlc_ts *out)
{
    return system_time_of_value_after(c, a, type, v, 0, out);
}

/* The binder changes the types, so it gets a copy. */
static struct bind_params params_of(struct arena *a, const struct prepared *p)
{
    struct bind_params params = {.count = p->param_count,
                                 .types = ARENA_ARRAY(a, uint32_t, p->param_count + 1),
                                 .are_literals = p->is_shape};

    for (size_t i = 0; i < p->param_count; i++)
        params.types[i] = p->param_types[i];
    return params;
}

struct bind_params system_time_params(struct arena *a, const struct runner *r)
{
    return r != NULL && r->param_count > 0 ? params_of(a, r->statement) : (struct bind_params){0};
}

status system_time_eval_after(struct sql_context *c, struct arena *a, const PgQuery__Node *time,
                              const char *text, const struct runner *r, hlc_ts after, hlc_ts *out)
{
    struct bind_params params = system_time_params(a, r);
    struct expr       *e;
    datum              v;
    bool               null;

    params.fixed = true;
    TRY_RETURN(bind_time_clause(c, a, time, text, &params, &e));
    TRY_RETURN(collate_expression(c, a, e));
    TRY_RETURN(params.count > 0
                   ? eval_for_values(c, a, e, r->params, r->param_nulls, r->param_count, &v, &null)
                   : eval_constant(c, a, e, &v, &null));
    if (null)
        return status_new(ST_INVALID_PARAMETER_VALUE, "system time must not be null");
    return system_time_of_value_after(c, a, type_base_oid(e->type), v, after, out);
}

status system_time_eval(struct sql_context *c, struct arena *a, const PgQuery__Node *time,
                        const char *text, const struct runner *r, hlc_ts *out)
{
    return system_time_eval_after(c, a, time, text, r, 0, out);
}

status system_time_find_params(struct sql_context *c, struct prepared *p, const PgQuery__Node *time)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(p->arena), c->account);
    struct bind_params          params = params_of(a, p);
    struct expr                *e;

    TRY_RETURN(bind_time_clause(c, a, time, p->text.data, &params, &e));
    if (params.count > 0)
        prepared_set_param_types(p, params.types, params.count);
    return STATUS_OK;
}
