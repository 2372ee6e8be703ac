/* Job commands on a complete node (lib/jobs/job.h). */
#include "tests/sim/by_row_lab.h"

#include "backup/backup_internal.h"
#include "jobs/job.h"
#include "objstore/sim.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "txn/txn_internal.h"

static void expect_state(struct txn_system *txns, struct arena *a, uint64_t id, int state)
{
    job_record *j;

    assert_st_ok(job_get(txns, id, a, &j));
    assert_int_equal(j->state, state);
}

/* Of a kind that no node runs. */
static uint64_t make_job(struct env *env, struct txn_system *txns, struct arena *a, int state)
{
    job_record *j;
    struct txn *t;

    assert_st_ok(job_new(env, txns, a, "idle", SLICE_LIT("a job of a test"), &j));
    j->state = state;
    assert_st_ok(txn_begin(txns, NULL, &t));
    assert_st_ok(job_write(env, t, a, j));
    assert_st_ok(txn_commit(t));
    txn_free(t);
    return j->id;
}

static void cancel_main(struct env *env, void *lab)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct txn_system          *txns = node_txns(lab_node(lab, 1));
    uint64_t                    paused = make_job(env, txns, a, JOB_PAUSED);
    uint64_t                    ended = make_job(env, txns, a, JOB_SUCCEEDED);
    status                      st;

    sim_clock_jump(lab_machine(lab, 1), -10 * SECOND_US);
    st = job_cancel_unless_ended(env, txns, paused);
    assert_int_equal(status_code(st), ST_WRONG_STATE);
    st_clear(st);
    assert_st_ok(env_sleep_us(env, 11 * SECOND_US));
    expect_state(txns, a, paused, JOB_PAUSED);
    assert_st_ok(job_cancel_unless_ended(env, txns, paused));
    expect_state(txns, a, paused, JOB_REVERTING);
    assert_st_ok(job_cancel_unless_ended(env, txns, ended));
    expect_state(txns, a, ended, JOB_SUCCEEDED);
}

static void cancel_tells_refusals_apart(UNUSED void **state)
{
    struct world w = {0};

    w.lab = lab_open(&(struct simulation_options){.seed = test_seed(1), .nodes = 1}, &w.report);
    lab_run(w.lab, 1, cancel_main, w.lab);
    close_world(&w);
}

static uint64_t commits_of_workers(const struct node *n)
{
    uint64_t sum = 0;

    for (unsigned i = 0; node_worker_sql(n, i) != NULL; i++)
        sum += sql_server_background(node_worker_sql(n, i))->txns->stats.committed;
    return sum;
}

/* With the workload "online", a step takes three rows. */
static void steps_run_on_workers(UNUSED void **state)
{
    struct simulation_options o = {
        .seed = test_seed(1), .nodes = 1, .workers = 2, .workload = "online"};
    struct world w = {0};
    uint64_t     before;

    w.lab = lab_open(&o, &w.report);
    w.in[A] = lab_session(w.lab, 1);
    must(w.in[A], "CREATE TABLE t AS SELECT generate_series(1, 90) AS v");
    before = commits_of_workers(lab_node(w.lab, 1));
    must(w.in[A], "CREATE INDEX CONCURRENTLY ON t (v)");
    assert_true(commits_of_workers(lab_node(w.lab, 1)) - before >= 30);
    close_world(&w);
}

static void await_success(struct backups *b, uint64_t job)
{
    status outcome;

    assert_st_ok(job_runner_wait(b->jobs, job, &outcome));
    assert_st_ok(outcome);
}

enum { WIDE_ROWS = 60 }; /* each fills a tiny chunk of a restore */

static void back_up_and_restore(UNUSED struct env *env, void *node)
{
    struct backups               *b = node_backups(node);
    struct backup_restore_request restore = {
        .url = "sim://a", .point = {.database = "postgres", .table = "t"}, .into = "u"};
    uint64_t job, backup, before;

    assert_st_ok(backup_start(b, &(struct backup_request){.url = restore.url}, &job, &backup));
    await_success(b, job);
    before = commits_of_workers(node);
    assert_st_ok(backup_restore_start(b, &restore, &job));
    await_success(b, job);
    assert_in_range(commits_of_workers(node) - before, WIDE_ROWS, 2 * WIDE_ROWS);
}

static void restores_run_on_workers(UNUSED void **state)
{
    struct simulation_options o = {
        .seed = test_seed(1), .nodes = 1, .workers = 2, .workload = "online"};
    struct objstore_sim *objects = objstore_sim_new(o.seed);
    struct world         w = {0};

    w.lab = lab_open(&o, &w.report);
    w.in[A] = lab_session(w.lab, 1);
    must(w.in[A], "CREATE TABLE t AS SELECT string_agg(md5(i::text), '') AS v "
                  "FROM generate_series(1, 9000) i GROUP BY mod(i, 60)");
    node_backups(lab_node(w.lab, 1))->access =
        (struct objstore_access){.allows_all = true, .sim = objects};
    lab_run(w.lab, 1, back_up_and_restore, lab_node(w.lab, 1));
    close_world(&w);
    objstore_sim_free(objects);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a cancel that the clock refuses is an error, and one that comes too late is not",
          cancel_tells_refusals_apart),
        T("the steps of a schema change run on workers", steps_run_on_workers),
        T("the steps of a restore run on workers", restores_run_on_workers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
