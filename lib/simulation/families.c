#include "simulation/families.h"

#include <inttypes.h>

#include "cluster/placement/families.h"
#include "cluster/placement/placement.h"
#include "simulation/actor.h"

enum { TABLES = 3, PAUSE_US = 4 * SECOND_US, RETRY_US = 500 * MS };

static bool has_extras(const struct simulation *s)
{
    return s->workload == &workload_owners && s->o.topology == NULL;
}

bool families_back_up(const struct simulation *s)
{
    return has_extras(s) && hash_u64(~s->o.seed) % 2 == 0;
}

bool families_replicate(const struct simulation *s)
{
    return has_extras(s) && !families_back_up(s);
}

/* ---- watching the ranges ---- */

struct seen_range {
    const struct member *leaseholder;
    uint64_t             generation, keys, voters, merges; /* the last three are hashes */
    size_t               spans;
};

static struct seen_range look_at(const struct member *m, const struct range_desc *d)
{
    struct seen_range r = {.leaseholder = m, .generation = d->generation};

    RANGE_FOR_EACH_SPAN (span, d) {
        r.keys = hash_bytes(span.start.data, span.start.size, r.keys);
        r.keys = hash_bytes(span.end.data, span.end.size, r.keys);
        r.spans++;
    }
    for (size_t i = 0; i < d->replica_count; i++)
        if (d->replicas[i].type == REPLICA_VOTER || d->replicas[i].type == REPLICA_INCOMING)
            r.voters += hash_u64(d->replicas[i].node_id);
    for (size_t i = 0; i < d->merge_count; i++)
        r.merges += hash_u64(d->merges[i].range_id);
    return r;
}

void families_on_range(struct member *m, const struct range_desc *d)
{
    struct simulation          *s = m->s;
    struct simulation_families *counts = &s->result->families;
    const struct families      *all = placement_families(node_placement(m->node));
    struct seen_range          *before = umap_get(&s->seen_ranges, d->id), now;

    counts->members = MAX(counts->members, (uint64_t)all->count);
    if (before != NULL && before->leaseholder == m && before->generation == d->generation)
        return;
    now = look_at(m, d);
    if (before == NULL) {
        before = ARENA_NEW(s->arena, struct seen_range);
        umap_put(&s->seen_ranges, d->id, before);
    } else if (before->spans > 1 && families_next_in(all, d, NULL) != NULL) {
        counts->merges += now.merges != before->merges;
        counts->splits += now.merges == before->merges && now.keys != before->keys;
        counts->replica_changes += now.voters != before->voters;
        counts->lease_changes += m != before->leaseholder;
    }
    *before = now;
}

/* ---- the operators ---- */

/* A statement may meet an unfinished job, or the locks of clients. */
#define REFUSALS "55000 55006 55P03"

/* "@" stands for the table. */
static const char *on_table(const char *sql, unsigned table, struct buf *out)
{
    buf_reset(out);
    for (; *sql != '\0'; sql++) {
        if (*sql == '@')
            buf_printf(out, "chaos_owners_%u", table);
        else
            buf_put_u8(out, (uint8_t)*sql);
    }
    return buf_cstr(out);
}

/* Returns whether it is known to have succeeded. */
static bool change(struct actor *x, const char *sql, unsigned table, const char *expected)
{
    SCOPED(buf) struct buf text = {0};

    return actor_try(x, on_table(sql, table, &text), expected) != NULL &&
           pg_sqlstate(x->pg) == NULL;
}

/* None of them changes a list. A subscriber would lack the last one's column. */
static bool change_schema(struct actor *x, unsigned table)
{
    static const char *const changes[] = {
        "create index if not exists @_extra on @ (owner, id, alias)",
        "drop index if exists @_extra",
        "reindex table @",
        "alter table @ alter alias type int8 using alias + 0",
        "alter table @ drop if exists extra, add extra int default (random() * 99)::int",
    };

    return change(x, changes[actor_below(x, ARRAY_LEN(changes) - x->s->replicates)], table,
                  REFUSALS);
}

/* The rule has no effect of its own, but it separates the table from the others. */
static bool change_zone(struct actor *x, unsigned table)
{
    return change(x,
                  actor_below(x, 3) == 0 ? "alter table @ configure zone using 'replicas=3'"
                                         : "alter table @ configure zone discard",
                  table, REFUSALS);
}

/* Restore the table under another name, and compare it with a historical read. The time may be too
 * old, or in the future of another node. */
static bool restore_copy(struct actor *x, unsigned table)
{
    static const char digest[] = "select (count(*), sum(hashtext(o::text))) from";
    static const char expected[] = REFUSALS " 22023 42P01 42P07";
    struct arena     *a = x->s->arena;
    const char       *time = actor_try(x, "select now() - interval '300 ms'", ""), *then;

    if (time == NULL)
        return false;
    time = arena_strdup(a, time);
    if (!change(x, "drop table if exists earlier", table, REFUSALS) ||
        !change(x, arena_printf(a, "restore table @ to system time '%s' as earlier", time), table,
                expected) ||
        !change(x, arena_printf(a, "%s @ o as of system time '%s'", digest, time), table, expected))
        return false;
    then = arena_strdup(a, pg_value(x->pg, 0, 0));
    if (!change(x, arena_printf(a, "%s earlier o", digest), table, expected))
        return false;
    if (strcmp(then, pg_value(x->pg, 0, 0)) != 0)
        simulation_fail(x->s, "table %u had %s at %s, and its restored copy has %s", table, then,
                        time, pg_value(x->pg, 0, 0));
    return true;
}

struct chore {
    struct simulation *s;
    bool (*MAY_YIELD run)(struct actor *x, unsigned table);
    uint64_t *count;
};

static void operator_main(struct env *env, void *chore)
{
    const struct chore *c = chore;
    struct actor        x = {c->s, env, "postgres", NULL};

    st_clear(env_sleep_us(env, actor_below(&x, PAUSE_US)));
    while (!x.s->load_over) {
        bool has_family = x.s->result->families.members > 0;
        bool is_done = c->run(&x, actor_below(&x, TABLES));

        *c->count += is_done && has_family;
        st_clear(env_sleep_us(env, actor_below(&x, is_done ? PAUSE_US : RETRY_US)));
    }
    pg_close(x.pg);
    x.s->clients_left--;
}

static void start_operator(struct env *env, struct chore chore)
{
    struct chore *c = ARENA_NEW(chore.s->arena, struct chore);

    *c = chore;
    c->s->clients_left++;
    simulation_spawn(env, "operator", operator_main, c);
}

/* With a topology, placement.c changes the zone rules. */
void families_begin(struct simulation *s, struct env *env)
{
    struct simulation_families *counts = &s->result->families;

    start_operator(env, (struct chore){s, change_schema, &counts->schema_changes});
    start_operator(env, (struct chore){s, restore_copy, &counts->undos});
    if (s->o.topology == NULL)
        start_operator(env, (struct chore){s, change_zone, &counts->zone_changes});
}

void families_report(const struct simulation *s)
{
    const struct simulation_families *f = &s->result->families;

    buf_printf(s->report,
               "%" PRIu64 " indexes in families, %" PRIu64 " splits, %" PRIu64 " merges, %" PRIu64
               " replica changes, %" PRIu64 " lease changes, %" PRIu64 " schema changes, %" PRIu64
               " undos, %" PRIu64 " zone changes, ",
               f->members, f->splits, f->merges, f->replica_changes, f->lease_changes,
               f->schema_changes, f->undos, f->zone_changes + s->result->placements);
}
