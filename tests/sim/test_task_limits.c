/* A leaseholder's limit on query tasks applies to each resource group (docs/design/13-execution.md). */
#include "tests/sim/same_rows.h"

#include "env/sim/sim_worker.h"

enum { MS = 1000, WORKERS = 2, BUSY = 40 };

#define NOT_REFUSED "\"Pieces Repeated\": 0"

/* The workers of the other nodes are blocked, so tasks accumulate at the leaseholder. They
 * wait for longer than its queue keeps them. */
static void exceed_limit(const char *busy_role, bool is_refused)
{
    SCOPED(buf) struct buf report = {0};
    struct lab            *lab =
        lab_open(&(struct simulation_options){.seed = 1, .nodes = 3, .workers = WORKERS}, &report);
    struct lab_session *admin = lab_session(lab, 1), *s[BUSY + 1];

    create_tables(admin);
    must_answer(admin, "create user light; alter role light set linera.cpu_weight = 3; grant "
                       "select on t to public; create user heavy");
    for (size_t i = 0; i <= BUSY; i++) {
        s[i] = lab_session_as(lab, 3, i < BUSY ? busy_role : "light");
        must_answer(s[i], "set linera.shipping = off; set linera.distribution = forced");
        must_answer(s[i], SUM);
    }
    for (size_t machine = 1; machine <= 2; machine++)
        for (unsigned worker = 1; worker <= WORKERS; worker++)
            sim_block_worker(lab_machine(lab, machine), worker, 3000 * MS);
    for (size_t i = 0; i <= BUSY; i++) {
        lab_send(s[i], "explain (analyze, format json) " SUM);
        lab_pass(lab, 10 * MS);
    }
    for (size_t i = 0; i <= BUSY; i++) {
        while (lab_receive(s[i]) == NULL)
            lab_pass(lab, 10 * MS);
        assert_string_equal(lab_receive(s[i])->sqlstate, "00000");
    }
    assert_int_equal(strstr(lab_receive(s[BUSY - 1])->value, NOT_REFUSED) == NULL, is_refused);
    assert_non_null(strstr(lab_receive(s[BUSY])->value, NOT_REFUSED));
    if (!lab_close(lab))
        fail_msg("%s", buf_cstr(&report));
}

static void limit_by_group(UNUSED void **state)
{
    exceed_limit("postgres", true);
}

static void tenants_wait(UNUSED void **state)
{
    exceed_limit("heavy", false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("one resource group cannot take all tasks of a node", limit_by_group),
        T("a tenant's excess tasks wait at the leaseholder", tenants_wait),
    };

    return cmocka_run_group_tests_name("task limits", tests, NULL, NULL);
}
