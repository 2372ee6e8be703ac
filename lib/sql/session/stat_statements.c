/* The functions of the extension pg_stat_statements, over the statistics that the node keeps anyway. */
#include "sql/access/access.h"
#include "sql/func/implement.h"
#include "sql/session/session_internal.h"
#include "sql/types/type.h"

/* Of pg_stat_statements(). Those behind ROWS count pages, log records and compilations: all 0. */
enum {
    AT_USER,
    AT_DATABASE,
    AT_IS_TOP_LEVEL,
    AT_ID,
    AT_TEXT,
    AT_PLANS,
    AT_CALLS = AT_PLANS + 6,
    AT_TOTAL,
    AT_MIN,
    AT_MAX,
    AT_MEAN,
    AT_DEVIATION,
    AT_ROWS,
};

struct listing {
    struct statement_info *statements;
    size_t                 count, next;
};

static status open_stats(struct fn_call *call, struct statement_stats **out)
{
    if (call->context->session == NULL)
        return status_new(ST_WRONG_STATE, "%s() needs a session", call->fn->name);
    *out = call->context->session->server->stats;
    return catalog_view_prove(call->context->catalog);
}

static status list_all(struct fn_call *call, struct arena *a, struct statement_stats **stats,
                       struct listing *out)
{
    bool more;

    TRY_RETURN(open_stats(call, stats));
    out->statements = statement_stats_list(*stats, a, &(struct statement_page){.limit = SIZE_MAX},
                                           &out->count, &more);
    return STATUS_OK;
}

/* 0 for what has been dropped. */
static status find_oids(struct catalog_view *v, const struct statement_info *s, datum *out)
{
    const struct role_desc     *role;
    const struct database_desc *database;

    TRY_RETURN(catalog_role_by_name(v, s->user, &role));
    TRY_RETURN(catalog_database_by_name(v, s->database, &database));
    out[AT_USER].i = role != NULL ? role->oid : 0;
    out[AT_DATABASE].i = database != NULL ? database->oid : 0;
    return STATUS_OK;
}

static status zero_row(struct fn_call *call, datum *out)
{
    const struct type *numeric = type_by_oid(OID_NUMERIC);

    for (size_t i = 0; i < call->fn->column_count; i++) {
        memset(&out[i], 0, sizeof *out);
        if (call->fn->column_types[i] == OID_NUMERIC)
            TRY_RETURN(
                numeric->input(call->context, call->arena, numeric, SLICE_LIT("0"), -1, &out[i]));
    }
    return STATUS_OK;
}

FN_SET(pg_stat_statements)
{
    struct sql_context          *c = call->context;
    struct listing              *l = *cursor;
    struct statement_stats      *stats;
    const struct statement_info *s;
    bool                         may_see;

    if (l == NULL) {
        *cursor = l = ARENA_NEW(call->call_arena, struct listing);
        TRY_RETURN(list_all(call, call->call_arena, &stats, l));
    }
    if (l->next == l->count)
        return STATUS_NO_DATA;
    s = &l->statements[l->next++];
    TRY_RETURN(zero_row(call, out));
    TRY_RETURN(find_oids(c->catalog, s, out));
    may_see = out[AT_USER].i == c->user_oid ||
              access_has_role(c->catalog, c->user_oid, OID_ROLE_READ_ALL_STATS);
    out[AT_IS_TOP_LEVEL].b = true;
    out[AT_ID].i = (int64_t)s->id;
    out[AT_TEXT].s = slice_cstr(may_see ? s->text : "<insufficient privilege>");
    out_nulls[AT_ID] = !may_see;
    out_nulls[AT_TEXT] = !args[0].b;
    out[AT_CALLS].i = (int64_t)s->calls;
    out[AT_TOTAL].f = (double)s->total_us / 1000;
    out[AT_MIN].f = (double)s->min_us / 1000;
    out[AT_MAX].f = (double)s->max_us / 1000;
    out[AT_MEAN].f = out[AT_TOTAL].f / (double)s->calls;
    out[AT_DEVIATION].f = s->deviation_us / 1000;
    out[AT_ROWS].i = (int64_t)s->rows;
    return STATUS_OK;
}

FN_SET(pg_stat_statements_info)
{
    struct statement_stats *stats;

    if (*cursor != NULL)
        return STATUS_NO_DATA;
    TRY_RETURN(open_stats(call, &stats));
    *cursor = stats;
    out[0].i = (int64_t)statement_stats_evicted(stats);
    out[1].i = statement_stats_reset_us(stats);
    out_nulls[1] = out[1].i == 0;
    return STATUS_OK;
}

/* (user, database, statement); 0 stands for all. */
FN(pg_stat_statements_reset)
{
    struct sql_context     *c = call->context;
    struct statement_stats *stats;
    struct listing          l;

    TRY_RETURN(list_all(call, call->arena, &stats, &l));
    if (!access_is_superuser(c->catalog, c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s",
                          call->fn->name);
    for (size_t i = 0; i < l.count; i++) {
        datum key[3] = {[2].i = (int64_t)l.statements[i].id};
        bool  is_meant = true;

        TRY_RETURN(find_oids(c->catalog, &l.statements[i], key));
        for (size_t k = 0; k < ARRAY_LEN(key); k++)
            is_meant &= args[k].i == 0 || args[k].i == key[k].i;
        if (is_meant)
            statement_stats_forget(stats, &l.statements[i]);
    }
    if (args[0].i == 0 && args[1].i == 0 && args[2].i == 0)
        statement_stats_note_reset(stats, sql_now_us(c->env));
    out->s = SLICE_EMPTY;
    return STATUS_OK;
}
