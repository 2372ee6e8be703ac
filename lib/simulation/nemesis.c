/* The nemesis, which injects faults, as in Jepsen.
 *
 * Every few hundred milliseconds it injects or heals one fault, independently of the others.
 * FoundationDB's most effective mix was to clog links one by one, and to unclog them in another
 * order. The faults stay within what the cluster must survive: no acknowledged byte is lost on more
 * than one machine, and clocks stay within the configured offset. */
#include "env/sim/sim_worker.h"
#include "hlc/hlc.h"
#include "simulation/simulation_internal.h"

enum {
    TURN_US = 800 * MS,         /* maximum time between two actions */
    EXTRA_US = 300 * MS,        /* the same for extra_faults() */
    REGIONS_US = 4 * SECOND_US, /* and for extra_region_faults() */
    UNHEARD_MOVES = 4,
    PAUSE_US = 3 * SECOND_US,
    APART_US = 1000 * MS,
    FAR_US = 40 * MS,
    LEARN_US = 20 * MS, /* time for a small range to get a new replica */
    LATENCY_US = 60 * MS,
    CLOCK_US = HLC_MAX_OFFSET_US * 2 / 5, /* maximum offset from the true time */
    DRIFT_PPM = 300,
    DISK_SLOWER = 30,
    SYNC_DELAY_US = 2 * SECOND_US,
};

static struct member *any_member(struct simulation *s)
{
    return &s->members[sim_rand_below(s->sim, s->member_count)];
}

static uint64_t below(struct simulation *s, uint64_t bound)
{
    return sim_rand_below(s->sim, bound);
}

/* ---- processes and machines ---- */

static void crash(struct simulation *s, struct member *m, enum sim_crash how)
{
    if (!sim_node_is_up(m->machine))
        return;
    simulation_say(s, "%s %s", member_name(m), how == SIM_KILL ? "is killed" : "loses its power");
    member_crash(m, how);
}

/* Crash now, or at one of the next file operations. For a node that is down, that is during its
 * start. */
static void crash_some_time(struct simulation *s, enum sim_crash how)
{
    struct member *m = any_member(s);

    if (below(s, 2) == 0) {
        crash(s, m, how);
        return;
    }
    simulation_say(s, "%s will %s", member_name(m), how == SIM_KILL ? "be killed" : "lose power");
    sim_crash_at_io(m->machine, 1 + below(s, 200), how);
}

static void kill_process(struct simulation *s)
{
    crash_some_time(s, SIM_KILL);
}

static void cut_power(struct simulation *s)
{
    crash_some_time(s, SIM_POWER_LOSS);
}

static void black_out(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++)
        crash(s, &s->members[i], SIM_POWER_LOSS);
}

static void stand_still(struct simulation *s)
{
    struct member *m = any_member(s);
    uint64_t       us = below(s, PAUSE_US);

    if (s->o.workers > 1 && below(s, 2) == 0) {
        unsigned number = 1 + (unsigned)below(s, s->o.workers);

        simulation_say(s, "worker %u of %s stands still for %llu us", number, member_name(m),
                       (unsigned long long)us);
        sim_block_worker(m->machine, number, us);
        return;
    }
    simulation_say(s, "%s stands still for %llu us", member_name(m), (unsigned long long)us);
    sim_pause(m->machine, us);
}

/* ---- the network ---- */

static void cut(struct simulation *s, size_t from, size_t to, bool both)
{
    struct sim_node *a = s->members[from].machine, *b = s->members[to].machine;

    simulation_say(s, "cut from n%zu to n%zu%s", from + 1, to + 1, both ? " and back" : "");
    sim_link_cut(a, b, true);
    if (both)
        sim_link_cut(b, a, true);
}

/* Each member is on one side, or on both. */
static void cut_sides(struct simulation *s, const unsigned *sides)
{
    for (size_t i = 0; i < s->member_count; i++) {
        for (size_t j = i + 1; j < s->member_count; j++) {
            if ((sides[i] & sides[j]) == 0)
                cut(s, i, j, true);
        }
    }
}

static void cut_halves(struct simulation *s, bool bridge)
{
    unsigned sides[SIMULATION_NODES_MAX];

    for (size_t i = 0; i < s->member_count; i++)
        sides[i] = below(s, 2) == 0 ? 1 : 2;
    if (bridge)
        sides[below(s, s->member_count)] = 3;
    cut_sides(s, sides);
}

/* Each node reaches only its neighbours. */
static void cut_ring(struct simulation *s)
{
    size_t n = s->member_count;

    for (size_t i = 0; i < n; i++) {
        for (size_t j = i + 2; j < n; j++) {
            if (i + n != j + 1)
                cut(s, i, j, true);
        }
    }
}

static void hear_one(struct sim *sim, void *member)
{
    struct member     *m = member;
    struct simulation *s = m->s;

    (void)sim;
    if (s->faults_over)
        return;
    simulation_say(s, "all hear %s", member_name(m));
    for (size_t i = 0; i < s->member_count; i++) {
        struct sim_node *other = s->members[i].machine;

        sim_link_cut(other, m->machine, false);
        sim_link_cut(m->machine, other, false);
        sim_link_latency(other, m->machine, 0, FAR_US);
        sim_link_latency(m->machine, other, 0, FAR_US);
    }
}

/* Isolate all nodes, then connect all of them to one distant node. Several candidates then request
 * the same vote concurrently. */
static void cut_star(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        for (size_t j = i + 1; j < s->member_count; j++)
            cut(s, i, j, true);
    }
    sim_after_us(s->sim, below(s, APART_US), hear_one, any_member(s));
}

static void partition(struct simulation *s)
{
    size_t n = s->member_count, one = below(s, n);
    size_t other = (one + 1 + below(s, MAX(n - 1, (size_t)1))) % n;

    switch (n > 1 ? below(s, 6) : 5) {
    case 0:
        cut_halves(s, false);
        break;
    case 1:
        cut_halves(s, true);
        break;
    case 2:
        cut_ring(s);
        break;
    case 3:
        cut(s, one, other, below(s, 2) == 0);
        break;
    case 4:
        cut_star(s);
        break;
    default: /* from clients, too */
        simulation_say(s, "n%zu is alone", one + 1);
        sim_isolate(s->members[one].machine, true);
        break;
    }
}

static void slow_link(struct simulation *s)
{
    struct member *a = any_member(s), *b = any_member(s);
    uint64_t       us = 1 + below(s, LATENCY_US);

    simulation_say(s, "%llu us from %s to %s", (unsigned long long)us, member_name(a),
                   member_name(b));
    sim_link_latency(a->machine, b->machine, us / 2, us);
}

static void reset_connections(struct simulation *s)
{
    struct member *a = any_member(s), *b = any_member(s);

    simulation_say(s, "connections from %s to %s are reset", member_name(a),
                   a != b ? member_name(b) : "clients");
    sim_reset_conns(a->machine, a != b ? b->machine : s->machine);
}

/* ---- clocks ---- */

static void disturb_clock(struct simulation *s)
{
    struct member *m = any_member(s);
    int64_t        error_us = (int64_t)below(s, 2 * CLOCK_US + 1) - CLOCK_US;
    int32_t        ppm = (int32_t)below(s, 2 * DRIFT_PPM + 1) - DRIFT_PPM;

    simulation_say(s, "%s shows %lld us more, and runs %d ppm fast", member_name(m),
                   (long long)error_us, (int)ppm);
    sim_clock_jump(m->machine, error_us - sim_clock_error_us(m->machine));
    sim_clock_drift(m->machine, ppm);
}

/* Drift accumulates, so steer clocks back when they get too far off, as a time service would. */
static void rein_in_clocks(struct simulation *s)
{
    for (size_t i = 0; i < s->member_count; i++) {
        int64_t error_us = sim_clock_error_us(s->members[i].machine);

        if (error_us > CLOCK_US || error_us < -CLOCK_US)
            sim_clock_drift(s->members[i].machine, error_us > 0 ? -DRIFT_PPM : DRIFT_PPM);
    }
}

/* ---- disks ---- */

static void end_sync_delay(struct sim *sim, void *member)
{
    struct member *m = member;

    (void)sim;
    m->disk.sync_delay_us = 0;
    sim_disk_set_faults(m->machine, &m->disk);
}

/* Throttle one disk, or with NULL all disks, for a few seconds. Short delays are likelier. */
static void delay_syncs(struct simulation *s, const struct member *only)
{
    uint64_t us = (uint64_t)SYNC_DELAY_US >> below(s, 6), for_us = us + below(s, PAUSE_US);

    for (struct member *m = s->members; m < s->members + s->member_count; m++) {
        if (only != NULL && m != only)
            continue;
        simulation_say(s, "syncs of %s take %llu us", member_name(m), (unsigned long long)us);
        m->disk.sync_delay_us = us;
        sim_disk_set_faults(m->machine, &m->disk);
        sim_after_us(s->sim, for_us, end_sync_delay, m);
    }
}

static void slow_disk(struct simulation *s)
{
    struct member *m = any_member(s);

    if (below(s, 3) == 0) {
        delay_syncs(s, below(s, 2) == 0 ? m : NULL);
        return;
    }
    m->disk.latency_factor = 1 + below(s, DISK_SLOWER);
    simulation_say(s, "the disk of %s is %llu times slower", member_name(m),
                   (unsigned long long)m->disk.latency_factor);
    sim_disk_set_faults(m->machine, &m->disk);
}

static void fill_disk(struct simulation *s)
{
    struct member *m = any_member(s);

    m->disk.space_max = sim_disk_used(m->machine) + below(s, 200000);
    s->had_full_disk = true;
    simulation_say(s, "the disk of %s gets full", member_name(m));
    sim_disk_set_faults(m->machine, &m->disk);
}

static void fail_disk(struct simulation *s)
{
    struct member         *m = any_member(s);
    struct sim_disk_faults once = m->disk;
    uint64_t               kind = below(s, 3), at = 1 + below(s, 100);

    s->had_disk_error = true;
    once.sync_eio_at = kind == 0 ? at : 0;
    once.write_eio_at = kind == 1 ? at : 0;
    once.read_eio_at = kind == 2 ? at : 0;
    simulation_say(s, "a %s of %s will fail",
                   kind == 0   ? "sync"
                   : kind == 1 ? "write"
                               : "read",
                   member_name(m));
    sim_disk_set_faults(m->machine, &once);
}

/* ---- choosing faults ---- */

static void (*const inject[SIMULATION_FAULT_COUNT])(struct simulation *s) = {
    [SIMULATION_KILL] = kill_process,
    [SIMULATION_POWER] = cut_power,
    [SIMULATION_BLACKOUT] = black_out,
    [SIMULATION_PAUSE] = stand_still,
    [SIMULATION_PARTITION] = partition,
    [SIMULATION_LATENCY] = slow_link,
    [SIMULATION_RESET] = reset_connections,
    [SIMULATION_CLOCK] = disturb_clock,
    [SIMULATION_DISK_SLOW] = slow_disk,
    [SIMULATION_DISK_FULL] = fill_disk,
    [SIMULATION_DISK_ERROR] = fail_disk,
    [SIMULATION_LEASE] = change_lease,
    [SIMULATION_SPLIT] = change_bounds,
    [SIMULATION_MOVE] = change_replicas,
    [SIMULATION_ROT] = store_corrupt,
    [SIMULATION_LOSS] = store_lose,
    [SIMULATION_OLD] = store_copy,
    [SIMULATION_JOIN] = store_join,
    [SIMULATION_LEAVE] = store_leave,
    [SIMULATION_REGION_KILL] = region_kill_any,
    [SIMULATION_REGION_CUT] = region_cut_any,
    [SIMULATION_REGION_SLOW] = region_slow_any,
    [SIMULATION_PLACEMENT] = placement_change,
};

static const char *const names[] = {
#define X(name, text, what) text,
    SIMULATION_FAULTS(X)
#undef X
};

const char *simulation_fault_name(enum simulation_fault f)
{
    return names[f];
}

static void heal_disk(struct member *m)
{
    m->disk = (struct sim_disk_faults){0};
    sim_disk_set_faults(m->machine, &m->disk);
}

static void heal_links(struct simulation *s)
{
    sim_heal(s->sim);
    regions_heal(s);
    for (size_t i = 0; i < s->member_count; i++) {
        for (size_t j = 0; j < s->member_count; j++)
            sim_link_latency(s->members[i].machine, s->members[j].machine, 0, 0);
    }
}

static void heal_something(struct simulation *s)
{
    size_t one = below(s, s->member_count), other = below(s, s->member_count);

    switch (below(s, 4)) {
    case 0:
        heal_links(s);
        break;
    case 1:
        sim_link_cut(s->members[one].machine, s->members[other].machine, false);
        break;
    default:
        heal_disk(&s->members[one]);
        break;
    }
}

/* Distant nodes need seconds to recover. With all faults at full rate, their clients get almost
 * nothing done, and most placement changes fail. So the intensity of such runs varies by seed. */
enum intensity {
    INTENSITY_HIGH,
    INTENSITY_MEDIUM, /* links and disks are healed more often */
    INTENSITY_LOW,    /* also, other faults replace most of those that end a process */
};

static enum intensity intensity_of(const struct simulation *s)
{
    static const enum intensity turns[] = {INTENSITY_HIGH, INTENSITY_LOW, INTENSITY_MEDIUM,
                                           INTENSITY_LOW};

    if ((s->o.faults & 1u << SIMULATION_PLACEMENT) == 0)
        return INTENSITY_HIGH;
    return turns[hash_u64(~s->o.seed) % ARRAY_LEN(turns)];
}

static bool is_spared(struct simulation *s, uint64_t fault)
{
    const uint32_t deadly = 1u << SIMULATION_KILL | 1u << SIMULATION_POWER |
                            1u << SIMULATION_BLACKOUT | 1u << SIMULATION_DISK_ERROR |
                            1u << SIMULATION_OLD | 1u << SIMULATION_REGION_KILL;

    return intensity_of(s) == INTENSITY_LOW && (deadly & 1u << fault) != 0 && below(s, 6) != 0;
}

static void inject_something(struct simulation *s)
{
    uint64_t f;

    do
        f = below(s, s->o.topology != NULL ? SIMULATION_FAULT_COUNT : SIMULATION_LOCAL_FAULT_COUNT);
    while ((s->o.faults & 1u << f) == 0 || is_spared(s, f));
    s->result->faults++;
    inject[f](s);
}

/* ---- faults during replica changes ----
 *
 * These changes take milliseconds, so random faults would hardly ever hit them. */

static void strike(struct sim *sim, void *simulation)
{
    static const enum simulation_fault sudden[] = {SIMULATION_PARTITION, SIMULATION_KILL,
                                                   SIMULATION_POWER, SIMULATION_PAUSE};
    struct simulation                 *s = simulation;
    uint64_t                           which = sim_rand_below(sim, 4 * ARRAY_LEN(sudden));

    if (s->faults_over || which >= ARRAY_LEN(sudden) || (s->o.faults & 1u << sudden[which]) == 0 ||
        is_spared(s, sudden[which]))
        return;
    simulation_say(s, "in the middle of a change:");
    s->result->faults++;
    inject[sudden[which]](s);
}

static void part(struct sim *sim, void *simulation)
{
    struct simulation *s = simulation;

    (void)sim;
    if (s->faults_over)
        return;
    simulation_say(s, "before a change:");
    s->result->faults++;
    cut_sides(s, s->sides);
}

/* Put the leader and the incoming replica on one side, and the existing replicas on the other. One
 * side is a quorum of the next configuration, and the other of the previous one. */
static void part_soon(struct simulation *s, const struct member *leader, const struct range_desc *d)
{
    if (below(s, 4) != 0 || (s->o.faults & 1u << SIMULATION_PARTITION) == 0)
        return;
    for (size_t i = 0; i < s->member_count; i++) {
        const struct member       *m = &s->members[i];
        const struct replica_desc *r = range_desc_on_node(d, m->id);

        s->sides[i] = r == NULL ? 3 : m == leader || r->type == REPLICA_LEARNER ? 1 : 2;
    }
    sim_after_us(s->sim, below(s, LEARN_US), part, s);
}

static bool has_learner(const struct range_desc *d)
{
    for (size_t i = 0; i < d->replica_count; i++)
        if (d->replicas[i].type == REPLICA_LEARNER)
            return true;
    return false;
}

void nemesis_on_range(struct simulation *s, const struct member *leader, const struct range_desc *d)
{
    uint64_t key = d->id << 32 | d->generation;
    bool     is_joint = range_desc_is_joint(d);

    if (!s->tables_made || !(is_joint || has_learner(d)) || umap_has(&s->changes, key))
        return;
    umap_put(&s->changes, key, s);
    if (is_joint)
        sim_after_us(s->sim, 0, strike, s);
    else
        part_soon(s, leader, d);
}

/* ---- scheduling ---- */

static void tick(struct sim *sim, void *arg)
{
    struct simulation *s = arg;

    if (s->faults_over)
        return;
    rein_in_clocks(s);
    if (s->tables_made) {
        if (below(s, 3) == 0)
            heal_something(s);
        else
            inject_something(s);
    }
    sim_after_us(sim, below(s, TURN_US), tick, s);
}

/* One node misses a lease transfer, and so its transactions lose their locks. */
static void move_lease_unheard(struct simulation *s)
{
    size_t one = below(s, s->member_count);

    for (size_t i = 0; i < s->member_count; i++)
        if (i != one)
            cut(s, one, i, true);
    change_lease(s);
}

/* Runs with schema changes are short. They get more of the faults that locks and descriptor
 * versions must survive, and links are healed while clients still have open transactions. */
static void extra_faults(struct sim *sim, void *arg)
{
    static const struct {
        uint32_t faults;
        void (*run)(struct simulation *s);
    } actions[] = {
        {1u << SIMULATION_LEASE, change_lease},
        {1u << SIMULATION_LEASE, change_lease},
        {1u << SIMULATION_SPLIT, change_bounds},
        {1u << SIMULATION_SPLIT, change_bounds},
        {1u << SIMULATION_CLOCK, disturb_clock},
        {1u << SIMULATION_LEASE | 1u << SIMULATION_PARTITION, move_lease_unheard},
        {0, heal_links},
        {0, heal_links},
    };
    struct simulation *s = arg;
    size_t             which = below(s, ARRAY_LEN(actions));

    if (s->faults_over)
        return;
    if (s->tables_made && (actions[which].faults & ~s->o.faults) == 0)
        actions[which].run(s);
    sim_after_us(sim, below(s, EXTRA_US), extra_faults, s);
}

static void heal_soon(struct sim *sim, void *simulation)
{
    (void)sim;
    heal_links(simulation);
}

static void heal_often(struct sim *sim, void *arg)
{
    struct simulation *s = arg;

    if (s->faults_over)
        return;
    heal_links(s);
    for (size_t i = 0; i < s->member_count; i++)
        heal_disk(&s->members[i]);
    sim_after_us(sim, below(s, REGIONS_US), heal_often, s);
}

/* Like extra_faults(), for regions. Placement changes take seconds, so most of those that tick()
 * starts fail. A region that misses a lease transfer still holds its read leases. */
static void extra_region_faults(struct sim *sim, void *arg)
{
    const uint32_t     unheard = 1u << SIMULATION_LEASE | 1u << SIMULATION_REGION_CUT;
    struct simulation *s = arg;
    uint64_t           which = below(s, 6);

    if (s->faults_over)
        return;
    if (s->tables_made && which < 3) {
        placement_change(s);
    } else if (s->tables_made && which == 3 && (unheard & ~s->o.faults) == 0) {
        region_cut_any(s);
        for (int i = 0; i < UNHEARD_MOVES; i++)
            change_lease(s);
        sim_after_us(sim, APART_US + below(s, APART_US), heal_soon, s);
    }
    sim_after_us(sim, below(s, REGIONS_US), extra_region_faults, s);
}

void nemesis_start(struct simulation *s)
{
    if (s->o.faults != 0)
        sim_after_us(s->sim, TURN_US, tick, s);
    if (s->changes_schemas)
        sim_after_us(s->sim, 0, extra_faults, s);
    if ((s->o.faults & 1u << SIMULATION_PLACEMENT) != 0)
        sim_after_us(s->sim, TURN_US, extra_region_faults, s);
    if (intensity_of(s) != INTENSITY_HIGH)
        sim_after_us(s->sim, TURN_US, heal_often, s);
}

void nemesis_stop(struct simulation *s)
{
    s->faults_over = true;
    heal_links(s);
    for (size_t i = 0; i < s->member_count; i++) {
        heal_disk(&s->members[i]);
        sim_crash_at_io(s->members[i].machine, 0, SIM_KILL);
        sim_pause(s->members[i].machine, 0);
        for (unsigned number = 1; number <= s->o.workers; number++)
            sim_block_worker(s->members[i].machine, number, 0);
        sim_clock_drift(s->members[i].machine, 0); /* nothing corrects it from here on */
    }
    stores_replace_corrupt(s);
}
