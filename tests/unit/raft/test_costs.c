/* The memory and messages that a replica needs, and the bad input that it tolerates. */
#include "tests/common/test.h"

#include "base/prng.h"
#include "tests/common/raft_world.h"

static struct raft_world *settled_world(const struct raft_world_options *o)
{
    struct raft_world *w = raft_world_new(o);

    assert_true(raft_world_run(w, 1000));
    assert_non_null(raft_world_leader(w));
    return w;
}

static void write_many(struct raft_world *w, unsigned count)
{
    while (count-- > 0) {
        assert_true(raft_world_propose(w, raft_world_leader(w)->number) != 0);
        assert_true(raft_world_run(w, w->now + 1));
    }
    assert_true(raft_world_run(w, w->now + 1000));
}

static void quiet_memory(void **state)
{
    struct raft_world_options o = {.seed = 1, .stores = 3};
    struct raft_world        *w = settled_world(&o);

    (void)state;
    write_many(w, 200);
    for (int i = 1; i <= 3; i++)
        assert_in_range(heap_used(w->stores[i].heap), 1, 1600);
    raft_world_free(w);
}

static void memory_limit(void **state)
{
    struct raft_world_options o = {.seed = 1, .stores = 3, .memory_max = 2000};
    struct raft_world        *w = settled_world(&o);
    struct raft_store        *leader = raft_world_leader(w);

    (void)state;
    raft_world_crash(w, leader->number % 3 + 1);
    write_many(w, 2000); /* 75 KB */
    assert_in_range(heap_used(leader->heap), 2000, 12000);
    raft_world_free(w);
}

/* A write is an entry, an acknowledgement, and for the last of them the notice that it is
 * committed. */
static void messages(void **state)
{
    struct raft_world_options o = {.seed = 1, .stores = 3};
    struct raft_world        *w = settled_world(&o);
    uint64_t                  sent = w->counts.sent;

    (void)state;
    for (int i = 0; i < 1000; i++) {
        assert_true(raft_world_propose(w, raft_world_leader(w)->number) != 0);
        assert_true(raft_world_run(w, w->now + 5));
    }
    assert_in_range(w->counts.sent - sent, 3000, 4100);
    sent = w->counts.sent;
    assert_true(raft_world_run(w, w->now + 100000));
    assert_in_range(w->counts.sent - sent, 0, 8);
    raft_world_free(w);
}

/* Even with several ticks between the writes. */
static void steady_messages(void **state)
{
    struct raft_world_options o = {.seed = 1, .stores = 3};
    struct raft_world        *w = settled_world(&o);
    uint64_t                  sent = w->counts.sent;

    (void)state;
    for (int i = 0; i < 100; i++) {
        assert_true(raft_world_propose(w, raft_world_leader(w)->number) != 0);
        assert_true(raft_world_run(w, w->now + 50));
    }
    assert_in_range(w->counts.sent - sent, 400, 420);
    assert_true(raft_world_run(w, w->now + 100));
    for (int i = 1; i <= 3; i++)
        assert_int_equal(w->stores[i].applied, raft_world_leader(w)->applied);
    raft_world_free(w);
}

static void steady_writes_delay_no_conf(void **state)
{
    struct raft_world_options o = {.seed = 1, .stores = 3};
    struct raft_world        *w = settled_world(&o);
    struct raft_store        *leader = raft_world_leader(w);
    struct raft_conf          same = {.voter_count = 3};
    uint64_t                  index;

    (void)state;
    for (int i = 0; i < 3; i++)
        same.voters[i] = w->stores[i + 1].id;
    for (int i = 0; i < 20; i++) {
        assert_true(raft_world_propose(w, leader->number) != 0);
        assert_true(raft_world_run(w, w->now + 50));
    }
    index = raft_world_propose_conf(w, leader->number, &same);
    assert_true(index != 0 && raft_world_run(w, w->now + 20));
    for (int i = 1; i <= 3; i++)
        assert_int_equal(w->stores[i].applied, index);
    raft_world_free(w);
}

/* ---- messages that no replica would send ---- */

struct nonsense {
    uint64_t last, terms[400];
};

static uint64_t first_index(void *ctx)
{
    (void)ctx;
    return 1;
}

static uint64_t last_index(void *ctx)
{
    return ((struct nonsense *)ctx)->last;
}

static bool term_at(void *ctx, uint64_t index, uint64_t *term)
{
    const struct nonsense *n = ctx;

    if (index > n->last)
        return false;
    *term = n->terms[index];
    return true;
}

static uint64_t some_epoch(void *ctx, uint64_t id)
{
    (void)ctx;
    return id % 2;
}

static uint64_t some_time(void *ctx, uint64_t id, uint64_t epoch)
{
    (void)ctx;
    return (id + epoch) % 3;
}

static bool never(void *ctx, uint64_t id)
{
    (void)ctx;
    (void)id;
    return false;
}

static bool always(void *ctx, uint64_t id)
{
    (void)ctx, (void)id;
    return true;
}

static void do_ready(struct raft *r, struct nonsense *n)
{
    struct raft_ready rd;

    for (raft_ready(r, &rd); !raft_ready_is_empty(&rd); raft_ready(r, &rd)) {
        for (uint64_t i = rd.append_first; i < rd.append_end; i++) {
            n->terms[i] = raft_entry(r, i)->term;
            n->last = i;
        }
        if (rd.write_id != 0)
            raft_written(r, rd.write_id);
        if (rd.apply_end > rd.apply_first)
            raft_applied(r, rd.apply_end - 1);
    }
}

static void step_nonsense(struct raft *r, struct prng *p)
{
    struct raft_entry   entries[3];
    struct raft_message m = {
        .type = (enum raft_message_type)prng_below(p, RAFT_SNAPSHOT + 2),
        .from = prng_below(p, 5),
        .to = 1,
        .term = prng_below(p, 8),
        .index = prng_below(p, 30),
        .log_term = prng_below(p, 8),
        .commit = prng_below(p, 30),
        .reject = prng_below(p, 2) != 0,
        .transfer = prng_below(p, 8) == 0,
        .hint = prng_below(p, 30),
        .hint_term = prng_below(p, 8),
        .context = prng_below(p, 30),
        .epoch = prng_below(p, 3),
        .entry_count = prng_below(p, 4),
    };

    for (size_t i = 0; i < m.entry_count; i++)
        entries[i] = (struct raft_entry){.index = m.index + 1 + i,
                                         .term = m.log_term + prng_below(p, 2),
                                         .type = (uint8_t)prng_below(p, 4)};
    m.entries = prng_below(p, 10) != 0 ? entries : NULL;
    raft_step(r, &m);
}

static void any_message(void **state)
{
    const struct raft_conf conf = {.voters = {1, 2, 3}, .voter_count = 3};
    struct prng            p;

    (void)state;
    prng_init(&p, test_seed(1));
    for (int attempt = 0; attempt < 2000; attempt++) {
        struct nonsense     n = {0};
        struct raft_driver  driver = {&n,        first_index, last_index, term_at, some_epoch,
                                      some_time, always,      never,      NULL,    NULL};
        struct raft_options o = {.id = 1, .seed = prng_next(&p), .conf = &conf, .driver = &driver};
        struct raft        *r;

        assert_st_ok(raft_new(NULL, &o, &r));
        for (int i = 0; i < 100; i++) {
            if (prng_below(&p, 5) == 0)
                raft_tick(r);
            else
                step_nonsense(r, &p);
            raft_check(r);
            do_ready(r, &n);
        }
        raft_free(r);
    }
}

/* A leader that was cut off hears of its successor by the snapshot that this one sends; the state
 * in it may end with an entry of the old leader's own term. */
static void snapshot_for_a_leader(void **state)
{
    const struct raft_conf alone = {.voters = {1}, .voter_count = 1},
                           others = {.voters = {1, 2, 3}, .voter_count = 3};
    struct nonsense     n = {.last = 1, .terms = {0, 1}};
    struct raft_driver  driver = {&n,        first_index, last_index, term_at, some_epoch,
                                  some_time, always,      never,      NULL,    NULL};
    struct raft_options o = {.id = 1, .seed = 1, .conf = &alone, .driver = &driver, .applied = 1};
    struct raft_status  now;
    struct raft        *r;

    (void)state;
    o.hard_state = (struct raft_hard_state){.term = 1, .commit = 1};
    assert_st_ok(raft_new(NULL, &o, &r));
    raft_campaign(r);
    do_ready(r, &n);
    raft_status(r, &now);
    assert_int_equal(now.role, RAFT_LEADER);
    assert_false(raft_wants_snapshot(r, now.term, 100, now.term)); /* from whom? it leads itself */
    assert_false(raft_wants_snapshot(r, now.term + 1, UINT64_MAX, now.term));
    assert_true(raft_wants_snapshot(r, now.term + 1, 100, now.term));
    n.last = 100;
    n.terms[100] = now.term;
    raft_restore(r, 100, now.term, &others);
    raft_check(r);
    do_ready(r, &n);
    raft_status(r, &now);
    assert_int_equal(now.role, RAFT_FOLLOWER);
    assert_int_equal(now.applied, 100);
    assert_int_equal(now.leader, RAFT_NONE);
    raft_free(r);
}

/* An entry behind what is committed cannot be of an earlier term. */
static void entry_of_an_older_term(void **state)
{
    const struct raft_conf conf = {.voters = {1, 2, 3}, .voter_count = 3};
    struct nonsense        n = {.last = 2, .terms = {0, 1, 5}};
    struct raft_driver     driver = {&n,        first_index, last_index, term_at, some_epoch,
                                     some_time, always,      never,      NULL,    NULL};
    struct raft_options    o = {.id = 1, .seed = 1, .conf = &conf, .driver = &driver, .applied = 2};
    struct raft_entry      entries[] = {{.index = 2, .term = 1}, {.index = 3, .term = 1}};
    struct raft_message    m = {.type = RAFT_APPEND,
                                .from = 2,
                                .to = 1,
                                .term = 6,
                                .index = 1,
                                .log_term = 1,
                                .entries = entries,
                                .entry_count = 2};
    struct raft_status     now;
    struct raft           *r;

    (void)state;
    o.hard_state = (struct raft_hard_state){.term = 5, .commit = 2};
    assert_st_ok(raft_new(NULL, &o, &r));
    raft_step(r, &m);
    raft_check(r);
    raft_status(r, &now);
    assert_int_equal(now.last, 2);
    m.term = UINT64_MAX; /* the last that anybody could campaign in */
    raft_step(r, &m);
    raft_status(r, &now);
    assert_int_equal(now.term, 6);
    raft_free(r);
}

enum { DISTANCE_TICKS = 1000 };

static uint32_t distant(void *ctx, uint64_t id)
{
    (void)ctx, (void)id;
    return DISTANCE_TICKS;
}

static unsigned ticks_from_resignation_to_campaign(uint64_t leader)
{
    const struct raft_conf conf = {.voters = {1, 2, 3}, .voter_count = 3};
    struct nonsense        n = {.last = 1, .terms = {0, 1}};
    struct raft_driver     driver = {&n,        first_index, last_index, term_at, some_epoch,
                                     some_time, always,      never,      distant, NULL};
    struct raft_options    o = {.id = 1, .seed = 1, .conf = &conf, .driver = &driver, .applied = 1};
    struct raft_message    m = {.type = RAFT_CONFIRM, .from = leader, .to = 1, .term = 1};
    struct raft_status     now = {.role = RAFT_FOLLOWER};
    struct raft           *r;
    unsigned               ticks = 0;

    o.hard_state = (struct raft_hard_state){.term = 1, .commit = 1};
    assert_st_ok(raft_new(NULL, &o, &r));
    raft_step(r, &m);
    m.type = RAFT_RESIGN;
    raft_step(r, &m);
    for (; now.role == RAFT_FOLLOWER && ticks < 10 * DISTANCE_TICKS; ticks++) {
        raft_tick(r);
        do_ready(r, &n);
        raft_status(r, &now);
    }
    raft_free(r);
    return ticks;
}

static void successor_goes_first(void **state)
{
    enum { VOTER = 3, REMOVED = 5 };

    (void)state;
    assert_in_range(ticks_from_resignation_to_campaign(VOTER), 1, DISTANCE_TICKS / 2);
    assert_in_range(ticks_from_resignation_to_campaign(REMOVED), DISTANCE_TICKS,
                    5 * DISTANCE_TICKS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a quiet replica takes about a kilobyte", quiet_memory),
        T("entries for a follower that is away are kept up to the limit", memory_limit),
        T("a write takes a message each way, and silence none", messages),
        T("steady writes need no notice that they are committed", steady_messages),
        T("but followers are told at once that a configuration is", steady_writes_delay_no_conf),
        T("no message stops a replica", any_message),
        T("a leader that gets its successor's snapshot steps down", snapshot_for_a_leader),
        T("entries and terms that no leader has change nothing", entry_of_an_older_term),
        T("a follower waits for a removed leader's distant successor", successor_goes_first),
    };

    return cmocka_run_group_tests_name("raft_costs", tests, NULL, NULL);
}
