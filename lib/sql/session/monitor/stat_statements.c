/* The functions of the extension pg_stat_statements, on top of the statistics that all nodes always
 * keep. */
#include "sql/access/access.h"
#include "sql/func/implement.h"
#include "sql/session/session_internal.h"
#include "sql/session/tenants/tenants.h"
#include "sql/types/type.h"

/* The columns of pg_stat_statements(). Those after ROWS count pages, WAL records and JIT
 * compilations, and are always 0. */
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
    struct activity all;
    size_t          next;
};

static status open_session(struct fn_call *call, struct sql_session **out)
{
    *out = call->context->session;
    if (*out == NULL)
        return status_new(ST_WRONG_STATE, "%s() needs a session", call->fn->name);
    return catalog_view_validate(call->context->catalog);
}

static status list_all(struct fn_call *call, struct arena *a, struct activity *out)
{
    struct sql_session *s;

    TRY_RETURN(open_session(call, &s));
    TRY_RETURN(peers_survey(s, a, &(struct activity_query){.statements = true}, out));
    activity_confine(call->context->catalog, out);
    statement_infos_sort(s->heap, out->statements, out->statement_count, STATEMENTS_BY_TOTAL_TIME);
    return STATUS_OK;
}

/* The OID of a dropped object is 0. */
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
    const struct statement_info *s;
    bool                         may_see;

    if (l == NULL) {
        *cursor = l = ARENA_NEW(call->call_arena, struct listing);
        TRY_RETURN(list_all(call, call->call_arena, &l->all));
    }
    if (l->next == l->all.statement_count)
        return STATUS_NO_DATA;
    s = &l->all.statements[l->next++];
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
    struct activity all;

    if (*cursor != NULL)
        return STATUS_NO_DATA;
    TRY_RETURN(list_all(call, call->arena, &all));
    *cursor = call->context->session;
    out[0].i = (int64_t)all.statements_evicted;
    out[1].i = statement_stats_reset_us(call->context->session->server->stats);
    out_nulls[1] = out[1].i == 0;
    return STATUS_OK;
}

/* Map the OIDs to the names that entries use. NULL: no entry has that OID. */
static status find_names(struct fn_call *call, const datum *oids, const char **user,
                         const char **database)
{
    struct activity all;

    *user = oids[AT_USER].i == 0 ? "" : NULL;
    *database = oids[AT_DATABASE].i == 0 ? "" : NULL;
    if (*user != NULL && *database != NULL)
        return STATUS_OK;
    TRY_RETURN(list_all(call, call->arena, &all));
    for (size_t i = 0; i < all.statement_count; i++) {
        datum found[2];

        TRY_RETURN(find_oids(call->context->catalog, &all.statements[i], found));
        if (*user == NULL && found[AT_USER].i == oids[AT_USER].i)
            *user = all.statements[i].user;
        if (*database == NULL && found[AT_DATABASE].i == oids[AT_DATABASE].i)
            *database = all.statements[i].database;
    }
    return STATUS_OK;
}

/* (user, database, statement); 0 stands for all. */
FN(pg_stat_statements_reset)
{
    struct sql_context *c = call->context;
    struct sql_session *s;
    const char         *user, *database;

    TRY_RETURN(open_session(call, &s));
    if (!access_is_superuser(c->catalog, c->user_oid))
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied for function %s",
                          call->fn->name);
    TRY_RETURN(find_names(call, args, &user, &database));
    out->s = SLICE_EMPTY;
    return user != NULL && database != NULL
               ? peers_reset_statements(s, database, user, (uint64_t)args[2].i)
               : STATUS_OK;
}
