/* Pins, copies and UNDROP on one simulated node, in states that a client alone cannot bring
 * about. */
#include "cluster/settings.h"
#include "retention/erasure.h"
#include "retention/history_internal.h"
#include "simulation/pg_client.h"
#include "sql/catalog/change.h"
#include "sql/catalog/history/purge.h"
#include "sql/catalog/rule.h"
#include "tests/common/control_world.h"
#include "tests/unit/env/sim_fixture.h"

enum { HOUR_S = 3600 };

static const uint64_t storage = 20000;

static void on_node(env_fn *fn, const char *window_ms)
{
    struct control_world *w = control_world_new(1);
    struct control_node  *n = control_world_add(w, "store");
    char                  request[128];

    snprintf(request, sizeof request,
             "PUT /api/v1/settings/history.gc_window_ms\n{\"value\":\"%s\"}", window_ms);
    control_node_insist(n, request);
    sim_do(w->sim, n->machine, fn, n->node);
    control_world_free(w);
}

/* ---- pins ---- */

static struct history_pin pin_now(struct history_node *h, const char *holder)
{
    return (struct history_pin){.holder = holder,
                                .ts = history_now(h),
                                .storage_ids = &storage,
                                .storage_count = 1,
                                .until_us = env_wall_us(h->env) + (uint64_t)HOUR_S * SECOND_US};
}

static status put_unchecked(struct history_node *h, struct txn *t, const void *pin)
{
    (void)h;
    return records_put_pin(t, pin, 0);
}

static void late_pin_main(struct env *env, void *node)
{
    struct history_node *h = txn_system_history(node_txns(node));
    struct history_pin   late = pin_now(h, "late"), other = late;

    assert_st_ok(env_sleep_us(env, 20 * SECOND_US));
    assert_st_ok(history_transact(h, put_unchecked, &late, NULL)); /* and then its node dies */
    other.holder = "other";
    assert_st_code(history_pin(h->o.txns, &other), ST_INVALID_PARAMETER_VALUE);
    assert_st_code(history_pin(h->o.txns, &late), ST_INVALID_PARAMETER_VALUE);
}

static void late_pin(void **state)
{
    (void)state;
    on_node(late_pin_main, "10000");
}

static void late_renewal_main(struct env *env, void *node)
{
    struct history_node *h = txn_system_history(node_txns(node));
    struct history_pin   late = pin_now(h, "late"), other = late;

    late.until_us = env_wall_us(env) + 5 * SECOND_US;
    assert_st_ok(history_pin(h->o.txns, &late));
    assert_st_ok(env_sleep_us(env, 20 * SECOND_US));
    late.until_us = other.until_us;
    assert_st_ok(history_transact(h, put_unchecked, &late, NULL));
    other.holder = "other";
    assert_st_code(history_pin(h->o.txns, &other), ST_INVALID_PARAMETER_VALUE);
}

static void late_renewal(void **state)
{
    (void)state;
    on_node(late_renewal_main, "10000");
}

static void moving_pin_main(struct env *env, void *node)
{
    struct history_node *h = txn_system_history(node_txns(node));
    struct history_pin   first = pin_now(h, "first"), second = first;

    assert_st_ok(env_sleep_us(env, 8 * SECOND_US));
    assert_st_ok(history_pin(h->o.txns, &first));
    assert_st_ok(env_sleep_us(env, 60 * SECOND_US));
    second.holder = "second";
    assert_st_ok(history_pin(h->o.txns, &second));
    assert_st_ok(history_unpin(h->o.txns, "first"));
    second.ts += hlc_make(SECOND_US, 0);
    assert_st_ok(history_pin(h->o.txns, &second));
    assert_st_code(history_pin(h->o.txns, &first), ST_INVALID_PARAMETER_VALUE);
}

static void moving_pin(void **state)
{
    (void)state;
    on_node(moving_pin_main, "10000");
}

/* ---- copies ---- */

static void erased_copy_main(struct env *env, void *node)
{
    struct history_node *h = txn_system_history(node_txns(node));
    struct history_pin   pin = pin_now(h, "copy");
    struct catalog_view *v;
    struct txn          *t;

    (void)env;
    assert_st_ok(txn_begin(h->o.txns, NULL, &t));
    assert_st_ok(catalog_view_open(node_catalog(node), t, 0, &v));
    catalog_guard_copy(v, &pin, false);
    assert_st_ok(catalog_confirm_copy(v, STATUS_OK));
    assert_st_ok(cluster_change_setting(node_cluster(node), h->o.txns, WINDOW_SETTING, "0"));
    assert_st_code(history_settle(h->o.txns), ST_LOCK_NOT_AVAILABLE);
    catalog_view_close(v);
    txn_free(t);
    assert_st_ok(history_settle(h->o.txns));
    assert_st_code(erasure_check_copy(h->o.txns, &storage, 1, pin.ts), ST_INVALID_PARAMETER_VALUE);
}

static void erased_copy(void **state)
{
    (void)state;
    on_node(erased_copy_main, "3600000");
}

/* ---- rules of version 0.2.0 ---- */

/* `sqlstate` NULL: it succeeds. */
static void run(struct pg_client *c, const char *sql, const char *sqlstate)
{
    assert_st_ok(pg_query(c, sql));
    if (sqlstate == NULL && pg_sqlstate(c) != NULL)
        fail_msg("%s: %s", sql, pg_message(c));
    if (sqlstate != NULL && (pg_sqlstate(c) == NULL || strcmp(pg_sqlstate(c), sqlstate) != 0))
        fail_msg("%s does not give %s", sql, sqlstate);
}

static uint32_t number_at(const struct pg_client *c, size_t column)
{
    return (uint32_t)strtoul(pg_value(c, 0, column), NULL, 10);
}

/* The constraint is the last of the rule's sources. */
static void make_rule_old(struct node *node, struct pg_client *c)
{
    const struct table_desc *found;
    struct catalog_view     *v;
    struct txn              *t;

    run(c, "select oid, 's'::regclass::oid from pg_database where datname = 'postgres'", NULL);
    assert_st_ok(txn_begin(node_txns(node), NULL, &t));
    assert_st_ok(catalog_view_open(node_catalog(node), t, number_at(c, 0), &v));
    assert_st_ok(catalog_view_validate(v));
    assert_st_ok(catalog_table_by_oid_for_change(v, number_at(c, 1), &found));
    struct table_desc changed = *found;
    struct rule_desc  rule = found->rules[0];

    rule.definition.source_count--;
    assert_false(rule_has_constraint(&rule, 0));
    changed.rules = &rule;
    assert_st_ok(catalog_put_table(v, &changed));
    assert_st_ok(txn_commit(t));
    catalog_view_close(v);
    txn_free(t);
}

static void old_rule_main(struct env *env, void *node)
{
    static const struct {
        const char *before, *undrop, *sqlstate;
    } cases[] = {
        {"drop table s; alter table t rename constraint \"K\" to k2", "undrop table s", NULL},
        {"drop table t cascade; create table \"K\" ()", "undrop table t", NULL},
        {"drop table s; alter table t drop constraint \"K\"", "undrop table s", "55000"},
    };
    struct pg_client *c;

    assert_st_ok(pg_connect(env, "n1", 5432, 60 * SECOND_US, &c));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        run(c,
            "drop table if exists s, t, \"K\"; create table t (a int constraint \"K\" unique); "
            "create table s (a int); create rule r as on insert to s do also "
            "insert into t values (new.a) on conflict on constraint \"K\" do nothing",
            NULL);
        make_rule_old(node, c);
        run(c, cases[i].before, NULL);
        run(c, cases[i].undrop, cases[i].sqlstate);
        if (cases[i].sqlstate != NULL)
            continue;
        run(c, "insert into s values (1), (1); table t", NULL);
        assert_int_equal(pg_row_count(c), 1);
    }
    pg_close(c);
}

static void old_rule(void **state)
{
    (void)state;
    on_node(old_rule_main, "3600000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a pin that came too late, and was never checked, proves nothing", late_pin),
        T("a pin that was renewed after its end proves nothing", late_renewal),
        T("a checked pin lets others pin its time, and can advance outside the window", moving_pin),
        T("the cluster's window cannot become 0 between the check of a copy and its commit",
          erased_copy),
        T("UNDROP follows or misses the constraint that a rule of 0.2.0 names", old_rule),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
