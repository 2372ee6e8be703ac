#include "sql/session/server/write_pause.h"

#include "env/env.h"
#include "sql/session/session_internal.h"
#include "env/spans.h"

enum { POLL_US = 50 * 1000 };

static struct write_pause *pause_of(struct sql_server *s)
{
    return &(s->root != NULL ? s->root : s)->write_pause;
}

bool write_pause_begin(struct sql_server *s)
{
    struct write_pause *p = pause_of(s);

    p->is_on = true;
    if (p->committing > 0)
        return false;
    p->has_committed = false;
    return true;
}

void write_pause_end(struct sql_server *s)
{
    pause_of(s)->is_on = false;
}

bool write_pause_has_later_commits(struct sql_server *s)
{
    return pause_of(s)->has_committed;
}

/* Count first and check second, so that either the commit sees the pause or the pause sees the
 * commit. */
status write_pause_enter_commit(struct sql_server *s)
{
    struct write_pause *p = pause_of(s);

    for (p->committing++; UNLIKELY(p->is_on); p->committing++) {
        p->committing--;
        TRY_RETURN(env_pause_us(s->env, SPAN_THROTTLE, POLL_US));
    }
    return STATUS_OK;
}

void write_pause_leave_commit(struct sql_server *s, bool has_committed)
{
    struct write_pause *p = pause_of(s);

    if (has_committed && !p->has_committed)
        p->has_committed = true;
    p->committing--;
}
