/* Schedules of backups and the doctor's view of them, in simulated clusters. */
#include "base/arena.h"
#include "objstore/sim.h"
#include "range/keys.h"
#include "tests/common/control_world.h"
#include "tests/common/test.h"
#include "tests/unit/env/sim_crashes.h"
#include "txn/txn.h"

#define SECOND_US UINT64_C(1000000)
#define SCHEDULES "GET /api/v1/backup-schedules"
#define FINDINGS  "GET /api/v1/findings"
#define CREATE    "POST /api/v1/backup-schedules\n{\"name\":\"s\",\"url\":\"sim://a\","

static struct control_world *world(int nodes)
{
    static const char *const prefixes[] = {"sim://", "/backups"};
    struct control_world    *w = control_world_new(1);

    w->backup = (struct objstore_access){
        .prefixes = prefixes, .prefix_count = 2, .sim = objstore_sim_new(1)};
    for (int i = 0; i < nodes; i++)
        control_world_add(w, "/store");
    control_node_insist(&w->nodes[1], nodes == 3 ? "GET /ready?nodes=3" : "GET /ready");
    return w;
}

static void end(struct control_world *w)
{
    struct objstore_sim *objects = w->backup.sim;

    control_world_free(w);
    objstore_sim_free(objects);
}

static int count(struct control_node *n, const char *request, const char *part)
{
    const char *at = control_node_ask(n, slice_cstr(request), NULL);
    int         found = 0;

    if (at[0] != '2')
        fail_msg("%s", at);
    while ((at = strstr(at + 1, part)) != NULL)
        found++;
    return found;
}

static int backups(struct control_node *n, const char *part)
{
    return count(n, "GET /api/v1/backups?url=sim://a", part);
}

static void await(struct control_node *n, const char *request, const char *part, int wanted)
{
    for (int i = 0; i < 120 && count(n, request, part) != wanted; i++)
        sim_run_us(n->sim, SECOND_US / 2);
    if (count(n, request, part) != wanted)
        fail_msg("not %d of %s in %s", wanted, part, buf_cstr(&n->answer));
}

static void each_run_happens_once(void **state)
{
    struct control_world *w = world(3);
    struct control_node  *n = &w->nodes[3];
    int                   before;

    (void)state;
    control_node_insist(&w->nodes[1], CREATE "\"every_us\":20000000,\"full_every_us\":60000000}");
    await(n, "GET /api/v1/backups?url=sim://a", "\"id\"", 2);
    sim_run_us(w->sim, 10 * SECOND_US); /* to the middle of a period */
    before = backups(n, "\"full\"");
    sim_crash(w->nodes[1].machine, SIM_KILL);
    sim_run_us(w->sim, 60 * SECOND_US);
    control_node_restart(&w->nodes[1]);
    assert_int_equal(backups(n, "\"id\""), 2 + 3);
    sim_run_us(w->sim, 60 * SECOND_US);
    assert_int_equal(count(n, "GET /api/v1/jobs", "\"kind\":\"backup\""), 2 + 6);
    assert_int_equal(backups(n, "\"full\""), before + 2);
    end(w);
}

static void missed_runs_become_one(void **state)
{
    struct control_world *w = world(1);
    struct control_node  *n = &w->nodes[1];

    (void)state;
    control_node_insist(n, CREATE "\"every_us\":60000000}");
    await(n, "GET /api/v1/backups?url=sim://a", "\"id\"", 2);
    sim_crash(n->machine, SIM_KILL);
    sim_run_us(w->sim, 620 * SECOND_US);
    control_node_restart(n);
    sim_run_us(w->sim, 20 * SECOND_US);
    assert_int_equal(backups(n, "\"id\""), 3);
    end(w);
}

static void failures_are_named_and_retried(void **state)
{
    struct control_world *w = world(1);
    struct control_node  *n = &w->nodes[1];

    (void)state;
    control_node_insist(n, "POST /api/v1/backups\n{\"url\":\"sim://a\"}");
    await(n, "GET /api/v1/jobs", "succeeded", 1);
    control_node_insist(n, CREATE "\"every_us\":86400000000,\"keep_last\":1}");
    objstore_sim_set_faults(w->backup.sim, &(struct objstore_sim_faults){.is_full = true});
    await(n, FINDINGS, "schedule-failing", 1);
    assert_true(count(n, "GET /api/v1/events", "schedule \\\"s\\\" has failed") > 0);
    objstore_sim_set_faults(w->backup.sim, &(struct objstore_sim_faults){.forbids_remove = true});
    await(n, FINDINGS, "could not remove old backups", 1);
    assert_int_equal(backups(n, "\"id\""), 2);
    assert_int_equal(count(n, FINDINGS, "job-failed"), 0);
    end(w);
}

static void stalled_backups_are_named(void **state)
{
    struct control_world *w = world(1);
    struct control_node  *n = &w->nodes[1];

    (void)state;
    control_node_insist(n, CREATE "\"every_us\":10000000}");
    objstore_sim_set_faults(w->backup.sim, &(struct objstore_sim_faults){.is_away = true});
    await(n, FINDINGS, "backup-stalled", 1);
    sim_run_us(w->sim, 620 * SECOND_US);
    assert_int_equal(count(n, FINDINGS, "schedule-late"), 1);
    objstore_sim_set_faults(w->backup.sim, NULL);
    await(n, FINDINGS, "\"backup-stalled\"", 0);
    await(n, FINDINGS, "\"schedule-", 0);
    end(w);
}

static void lags_and_gaps_are_named(void **state)
{
    struct control_world *w = world(1);
    struct control_node  *n = &w->nodes[1];

    (void)state;
    control_node_insist(n, "PUT /api/v1/settings/history.gc_window_ms\n{\"value\":\"1000\"}");
    control_node_insist(n, "POST /api/v1/backups/archive\n{\"url\":\"sim://a\"}");
    await(n, "GET /api/v1/backups/status", "\"current\"", 1);
    assert_int_equal(count(n, FINDINGS, "\"archive-"), 0);
    sim_crash(n->machine, SIM_KILL);
    sim_run_us(w->sim, 3000 * SECOND_US);
    objstore_sim_set_faults(w->backup.sim, &(struct objstore_sim_faults){.slow_us = SECOND_US});
    control_node_restart(n);
    await(n, FINDINGS, "archive-lag", 1);
    objstore_sim_set_faults(w->backup.sim, NULL);
    await(n, FINDINGS, "\"archive-", 0);
    sim_crash(n->machine, SIM_KILL);
    sim_run_us(w->sim, 7200 * SECOND_US);
    control_node_restart(n);
    assert_int_equal(count(n, FINDINGS, "archive-lag"), 1);
    control_node_insist(n, "POST /api/v1/jobs/1/pause");
    sim_run_us(w->sim, 60 * SECOND_US); /* its pin has ended, so the history goes */
    control_node_insist(n, "POST /api/v1/jobs/1/resume");
    await(n, FINDINGS, "archive-gap", 1);
    await(n, FINDINGS, "archive-lag", 0);
    end(w);
}

static void write_much_data(struct env *env, void *arg)
{
    static char          value[64 << 10];
    struct control_node *n = arg;

    for (int i = 0; i < 160; i++) {
        const char  key[] = {KEY_SPACE_TABLE, 100, (char)i};
        struct txn *t;

        env_random(env, value, sizeof value);
        assert_st_ok(txn_begin(node_txns(n->node), NULL, &t));
        assert_st_ok(txn_put(t, slice_make(key, sizeof key), slice_make(value, sizeof value)));
        assert_st_ok(txn_commit(t));
        txn_free(t);
    }
}

static void an_old_backup_is_noted(void **state)
{
    struct control_world *w = world(1);
    struct control_node  *n = &w->nodes[1];

    (void)state;
    assert_st_ok(env_spawn(sim_node_env(n->machine), "writer", write_much_data, n, NULL));
    await(n, FINDINGS, "and no backup", 1);
    control_node_insist(n, "POST /api/v1/backups\n{\"url\":\"sim://a\"}");
    await(n, FINDINGS, "no-backup", 0);
    sim_crash(n->machine, SIM_KILL);
    sim_run_us(w->sim, 9 * 86400 * SECOND_US);
    control_node_restart(n);
    await(n, FINDINGS, "its last backup is 9", 1);
    end(w);
}

static void the_node_with_the_directory_is_named(void **state)
{
    struct control_world *w = world(3);

    (void)state;
    control_node_insist(&w->nodes[2], "POST /api/v1/backups\n{\"url\":\"/backups/a\"}");
    await(&w->nodes[1], "GET /api/v1/backups/status", "\"only_node\":2", 1);
    assert_int_equal(count(&w->nodes[1], "GET /api/v1/backups?url=/backups/a", "Node 2 wrote"), 1);
    assert_int_equal(count(&w->nodes[2], "GET /api/v1/backups?url=/backups/a", "\"note\""), 0);
    assert_non_null(
        strstr(control_node_ask(&w->nodes[1],
                                SLICE_LIT("POST /api/v1/restores\n{\"url\":\"/backups/a\"}"), NULL),
               "Node 2 wrote"));
    end(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("each run happens once, also while the schedule's node is down", each_run_happens_once),
        T("the runs that a stopped cluster has missed become one", missed_runs_become_one),
        T("a failed backup is retried, and it and a failed retention are named",
          failures_are_named_and_retried),
        T("a backup that stalls is named, and later its schedule", stalled_backups_are_named),
        T("the doctor names an archive that lags, and its gap", lags_and_gaps_are_named),
        T("the doctor notes data whose last backup is old", an_old_backup_is_noted),
        T("a node without the directory names the one that has it",
          the_node_with_the_directory_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
