/* Opens the replica for writes without the primary. The transactions that have not arrived are lost
 * in any case. Any other loss stops it, unless the operator accepts that. */
#include "migrate/migrate_internal.h"

enum { PRIMARY_US = 30 * 1000 * 1000 };

/* If the primary still answers, the replica learns the current differences. Returns whether it has. */
static bool ask_primary(struct migration *m, struct migration_side *lost)
{
    uint64_t deadline_us = m->deadline_us;
    cJSON   *list = cJSON_CreateArray();

    lost->url = m->lost_url;
    m->deadline_us = MIN(deadline_us, m->now_us() + PRIMARY_US);
    status st = migration_open(m, false);

    bool has_answered = st_ok(st) && m->primary == lost;

    if (has_answered)
        st = migration_list_differences(m, list);
    has_answered &= st_ok(st);
    st_clear(st);
    cJSON_Delete(list);
    m->deadline_us = deadline_us;
    side_close(lost);
    lost->url = lost->id = NULL;
    return has_answered;
}

/* The step returns a text and, if it can be accepted, its name. */
static status add_losses(struct migration_side *s, const char *const *step, struct buf *out)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        if (PQgetisnull(s->result, i, 1) ||
            !migration_accepts(s->migration, PQgetvalue(s->result, i, 1)))
            buf_printf(out, "%s%s", out->size > 0 ? "; " : "", PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

/* `state` is that of the stream; NULL: there is none. `is_informed`: the primary has just told more
 * than the subscription has seen. */
static status check_losses(struct migration_side *s, const char *state, bool is_informed)
{
    SCOPED(buf) struct buf losses = {0};
    const char            *differences = "";

    if (state == NULL) {
        buf_append_cstr(&losses, "it has not followed the primary");
    } else {
        if (s->is_linera && !is_informed) {
            TRY_RETURN(RUN(s, "differences"));
            differences = side_copy_cell(s, 0);
        }
        TRY_RETURN(add_losses(s, STEP("losses", differences, state), &losses));
    }
    TRY_RETURN(add_losses(s, STEP("unknown_sequences"), &losses));
    if (losses.size > 0 && !s->migration->is_forced)
        return status_hint(status_new(ST_WRONG_STATE,
                                      "cannot promote the %s: its copy is incomplete: %s", s->name,
                                      buf_cstr(&losses)),
                           "correct each definition or sequence there, and give its name to "
                           "--accept; --force accepts all of this");
    if (losses.size > 0)
        fprintf(stderr, "warning: the copy is incomplete: %s\n", buf_cstr(&losses));
    return STATUS_OK;
}

status migration_promote(struct migration *m)
{
    struct migration_side *s = m->source.url != NULL ? &m->source : &m->target;
    const char            *state = NULL;
    bool                   is_informed = false;

    TRY_RETURN(side_load(s, true));
    if (s->id == NULL)
        return status_new(ST_WRONG_STATE, "the %s is not part of a migration", s->name);
    if (!s->is_fenced || s->is_finishing)
        return migration_finish(m);
    if (m->lost_url != NULL) {
        is_informed = ask_primary(m, s == &m->source ? &m->target : &m->source);
        TRY_RETURN(side_load(s, true));
    }
    TRY_RETURN(RUN(s, "is_subscribed"));
    if (side_is_true(s, 0)) {
        TRY_RETURN(migration_read_stream(s));
        state = side_copy_cell(s, 0);
    }
    TRY_RETURN(check_losses(s, state, is_informed));
    if (state != NULL)
        TRY_RETURN(RUN(s, "disable"));
    TRY_RETURN(side_print_warnings(s, STEP("promote_warnings", state != NULL ? state : "")));
    TRY_RETURN(GENERATE(s, "advance_sequences"));
    TRY_RETURN(RUN(s, "populated_views"));
    TRY_RETURN(GENERATE(s, "refresh_views", side_cell(s, 0)));
    TRY_RETURN(migration_finish(m));
    return schedules_start_own(s);
}
