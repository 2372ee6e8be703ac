/* The recent changes of schemas and cluster settings, which findings about statements quote. */
#include <inttypes.h>

#include "base/sort.h"
#include "control/doctor/rules.h"
#include "sql/session/session.h"

enum {
    RECENT_US = 15 * STATEMENT_FINE_US,
    CHANGES_SHOWN = 3,
    CALLS_MIN = 20,
    FEWER_ROWS_FACTOR = 20,
};

static int compare_changes(const void *a, const void *b, UNUSED void *ctx)
{
    const struct ddl_record *x = a, *y = b;

    return (x->wall_us < y->wall_us) - (x->wall_us > y->wall_us);
}

void facts_read_changes(struct facts *s)
{
    uint64_t           since_us = env_wall_us(s->plane->env) - RECENT_US;
    size_t             count;
    struct ddl_record *all = ddl_list(s->plane, s->a, since_us, &count);
    size_t             capacity = count;

    for (struct event e = {0}; events_next(cluster_events(s->cluster), e.id, &e);) {
        if (e.kind != EVENT_SETTING || e.wall_us < since_us)
            continue;
        ARENA_GROW(s->a, all, count, capacity);
        all[count++] =
            (struct ddl_record){0, e.wall_us, arena_printf(s->a, "the setting %s", e.text), ""};
    }
    sort_stable(arena_heap(s->a), all, count, sizeof *all, compare_changes, NULL);
    s->changes = all;
    s->change_count = count;
}

/* Since 1970; 0: the statement has no plan. */
static uint64_t first_run_us(const struct facts *s, const struct statement_info *x)
{
    int64_t first_us = INT64_MAX;

    for (size_t i = 0; x != NULL && i < x->past.plan_count; i++)
        first_us = MIN(first_us, x->past.plans[i].first_seen_us);
    return first_us == INT64_MAX
               ? 0
               : env_wall_us(s->plane->env) - (uint64_t)(sql_now_us(s->plane->env) - first_us);
}

/* A change before a statement's first run cannot have changed its behaviour. */
const char *doctor_changes_text(const struct facts *s, uint64_t statement, const char *database,
                                uint64_t since_us)
{
    uint64_t    now_us = env_wall_us(s->plane->env);
    const char *text = "";
    size_t      count = 0;

    since_us = MAX(since_us, first_run_us(s, doctor_history_of(s, statement)));
    for (size_t i = 0; since_us != 0 && i < s->change_count && s->changes[i].wall_us >= since_us;
         i++) {
        const struct ddl_record *x = &s->changes[i];

        if ((x->database[0] == '\0' || strcmp(x->database, database) == 0) &&
            count++ < CHANGES_SHOWN)
            text = arena_printf(s->a, "%s%s %s (%s ago)", text,
                                count == 1 ? "; recent changes:" : ",", x->text,
                                doctor_duration(s, (double)(now_us - MIN(now_us, x->wall_us))));
    }
    return count > CHANGES_SHOWN
               ? arena_printf(s->a, "%s and %zu more", text, count - CHANGES_SHOWN)
               : text;
}

/* It used to have a row for most calls, and now has almost none. */
static bool has_lost_rows(const struct statement_info *x)
{
    struct statement_sample recent = statement_past_total(&x->past);

    return recent.calls >= CALLS_MIN && 2 * recent.errors < recent.calls &&
           x->calls >= recent.calls + CALLS_MIN && FEWER_ROWS_FACTOR * recent.rows < recent.calls &&
           x->rows >= recent.rows + (x->calls - recent.calls) / 2;
}

/* Only after a change, since a queue that has become empty looks the same. */
size_t doctor_finds_lost_rows(const struct facts *s, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->histories.statement_count && count < WORKLOAD_SHOWN; i++) {
        const struct statement_info *x = &s->histories.statements[i];
        const char *changes = has_lost_rows(x) ? doctor_changes_text(s, x->id, x->database, 0) : "";

        if (changes[0] != '\0')
            out[count++] = (struct finding){
                .statement = x->id,
                .text_of = x->id,
                .what =
                    arena_printf(s->a,
                                 "a statement of role %s in database %s no longer finds rows%s; "
                                 "the statement: %s",
                                 x->user, x->database, changes, doctor_statement_text(s, x->id)),
                .advice = "unless this is intended, check whether a change has emptied or replaced "
                          "its table, or hides its rows behind row security or the search_path"};
    }
    return count;
}
