#include "control/monitor/ddl_events.h"

#include "base/log.h"
#include "cluster/membership.h"
#include "env/disk_stall.h"
#include "env/fiber_stop.h"
#include "sql/catalog/history/journal.h"

enum {
    RECORDS_MAX = 500, /* a long migration must not crowd out the other events */
    TIMEOUT_US = 2000 * 1000,
};

struct fetch {
    const struct control_plane *plane;
    struct arena               *a;
    uint64_t                    after, since_us;
    struct ddl_record          *records;
    size_t                      count, capacity;
    struct env_cond             ended;
    bool                        has_ended, is_complete;
};

static status note_record(void *arg, struct journal_entry e)
{
    struct fetch         *f = arg;
    const journal_record *r = e.record;

    if (r->committed_us < f->since_us)
        return STATUS_NO_DATA;
    ARENA_GROW(f->a, f->records, f->count, f->capacity);
    f->records[f->count++] = (struct ddl_record){
        e.position, r->committed_us,
        arena_printf(f->a, "%s %s by %s", r->command, journal_objects(f->a, r),
                     r->role[0] != '\0' ? r->role : "an operator without a role"),
        arena_strdup(f->a, r->database)};
    return f->count < RECORDS_MAX ? STATUS_OK : STATUS_NO_DATA;
}

static void fetch_main(struct env *env, void *arg)
{
    struct fetch *f = arg;
    status        st = env_await_disk(env);

    if (st_ok(st))
        st = journal_scan(env, f->plane->txns, f->after, note_record, f);
    f->is_complete = st_ok(st);
    if (!st_ok(st))
        log_debug(env_log(env), "could not read the record of DDL", kv_status(st));
    st_clear(st);
    f->has_ended = true;
    env_signal(env, &f->ended);
}

static status fetch(struct fetch *f)
{
    const struct control_plane *p = f->plane;
    struct fiber               *fiber;
    status                      st;

    if (p->catalog == NULL)
        return STATUS_OK;
    env_cond_init(&f->ended);
    st = env_spawn(p->env, "events of DDL", fetch_main, f, &fiber);
    if (st_ok(st)) {
        if (!f->has_ended)
            st_clear(env_wait(p->env, &f->ended, env_deadline(p->env, TIMEOUT_US)));
        fiber_stop(fiber);
    }
    env_cond_deinit(&f->ended);
    return st;
}

status ddl_events_fetch(struct control_plane *p)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    struct fetch                f = {p, a, .after = p->ddl_position};

    TRY_RETURN(fetch(&f));
    for (size_t i = f.count; f.is_complete && i-- > 0;) {
        const struct ddl_record *r = &f.records[i];

        if (r->position <= p->ddl_position)
            continue; /* another request was faster */
        p->ddl_position = r->position;
        events_insert(
            cluster_events(p->cluster),
            &(struct event){.kind = EVENT_DDL,
                            .wall_us = r->wall_us,
                            .text = r->database[0] != '\0'
                                        ? arena_printf(a, "%s in %s", r->text, r->database)
                                        : r->text});
    }
    return STATUS_OK;
}

struct ddl_record *ddl_list(const struct control_plane *p, struct arena *a, uint64_t since_us,
                            size_t *count)
{
    struct fetch f = {p, a, .since_us = since_us};

    st_clear(fetch(&f));
    *count = f.count;
    return f.records;
}
