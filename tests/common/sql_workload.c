/* The clients of tests/sim/test_sql.c, and their checks. */
#include "tests/common/sql_workload.h"

#include "base/assert.h"
#include "simulation/pg_client.h"

enum {
    TXNS = 25, /* of each client */
    KEYS = 4,  /* of each kind of list */
    OPS_MAX = 4,
    ACCOUNTS = 5,
    BALANCE = 100,
    MS = 1000,
    TIMEOUT_US = 2000 * MS, /* of a client for each answer */
};

const char *const sql_levels[] = {"serializable", "repeatable read", "read committed"};

/* ---- statements ---- */

static uint64_t below(struct sql_client *c, uint64_t bound)
{
    return env_rand_below(c->env, bound);
}

/* The errors that a client may get under these faults. */
bool sql_is_expected(const char *sqlstate)
{
    static const char *const expected[] = {
        "40001", "40P01", /* lost a conflict */
        "08007",          /* the outcome is not known */
        "23505",          /* inserted meanwhile, below SERIALIZABLE */
        "22012",          /* 1/0, on purpose */
        "55P03", "57014", /* time-outs, cancels */
        "53100", "58030", /* the disk is full, or fails */
        "55000",          /* the clock stands back */
        "57P01",          /* the node stops */
    };

    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        if (strcmp(expected[i], sqlstate) == 0)
            return true;
    }
    return false;
}

static status refusal(struct sql_client *c, const char *sql)
{
    struct sql_load *w = c->w;
    const char      *sqlstate = pg_sqlstate(c->pg);

    if (!sql_is_expected(sqlstate) && w->unexpected[0] == '\0')
        snprintf(w->unexpected, sizeof w->unexpected, "%s %s (%s)", sqlstate, pg_message(c->pg),
                 sql);
    w->conflicts += strcmp(sqlstate, "40001") == 0;
    c->back_off_us = strcmp(sqlstate, "55000") == 0 ? 500 * MS : 30 * MS;
    return status_new(status_code_from_sqlstate(sqlstate), "%s", pg_message(c->pg));
}

/* A statement with its values as literals. */
static const char *with_literals(struct sql_client *c, const char *sql, const char *const *values)
{
    buf_reset(&c->sql);
    for (const char *at = sql; *at != '\0'; at++) {
        if (*at == '$')
            buf_printf(&c->sql, "'%s'", values[*++at - '1']);
        else
            buf_put_u8(&c->sql, (uint8_t)*at);
    }
    return buf_cstr(&c->sql);
}

/* Run one statement, by either protocol. CONNECTION_FAILURE, TIMED_OUT: it is not known what came
 * of it, and the connection is gone; else an error was the server's answer. */
static status run(struct sql_client *c, const char *sql, const char *const *values, size_t count)
{
    bool   simple = below(c, 2) == 0;
    status st;

    if (c->w->vanish && below(c, 200) == 0)
        st = status_new(ST_CONNECTION_FAILURE, "the client has vanished");
    else
        st = simple ? pg_query(c->pg, with_literals(c, sql, values))
                    : pg_execute(c->pg, sql, values, count);
    if (st_ok(st))
        return pg_sqlstate(c->pg) == NULL ? STATUS_OK : refusal(c, sql);
    pg_close(c->pg);
    c->pg = NULL;
    return st;
}

status sql_client_run(struct sql_client *c, const char *sql)
{
    return run(c, sql, NULL, 0);
}

struct number {
    char text[24];
};

static struct number number(uint64_t n)
{
    struct number x;

    snprintf(x.text, sizeof x.text, "%llu", (unsigned long long)n);
    return x;
}

static status run_numbers(struct sql_client *c, const char *sql, uint64_t a, uint64_t b)
{
    struct number x = number(a), y = number(b);
    const char   *values[] = {x.text, y.text};

    return run(c, sql, values, strchr(sql, '2') != NULL ? 2 : 1);
}

static void stay(struct sql_client *c)
{
    if (below(c, 3) == 0)
        st_clear(env_sleep_us(c->env, below(c, 2 * MS)));
}

/* ---- lists: keys below KEYS are texts, the others are sets of rows ---- */

static void note_text(struct sql_client *c, uint64_t key, const char *text)
{
    uint64_t values[4096];
    size_t   count = 0;

    for (char *end; text != NULL && *text != '\0' && count < ARRAY_LEN(values); text = end) {
        values[count++] = strtoull(text, &end, 10);
        end += *end == ',';
    }
    elle_read(c->w->history, c->txn, key, values, count);
}

/* The result's rows (key, value), the key first or left out. */
static void note_rows(struct sql_client *c, uint64_t key, bool with_key)
{
    uint64_t values[4096];
    size_t   count = 0;

    for (size_t i = 0; i < pg_row_count(c->pg); i++) {
        if (!with_key || strtoull(pg_value(c->pg, i, 0), NULL, 10) == key)
            values[count++] = strtoull(pg_value(c->pg, i, with_key), NULL, 10);
    }
    elle_read(c->w->history, c->txn, key, values, count);
}

static status op_read(struct sql_client *c, uint64_t key)
{
    if (key < KEYS) {
        TRY_RETURN(run_numbers(c, "select v from lists where k = $1", key, 0));
        note_text(c, key, pg_value(c->pg, 0, 0));
    } else {
        TRY_RETURN(run_numbers(c, "select n from appends where k = $1 order by pos", key, 0));
        note_rows(c, key, false);
    }
    return STATUS_OK;
}

/* Keys [from, to) of one kind; those that are not there are read as empty. */
static status op_scan(struct sql_client *c, uint64_t from, uint64_t to)
{
    if (from >= KEYS) {
        TRY_RETURN(run_numbers(
            c, "select k, n from appends where k >= $1 and k < $2 order by k, pos", from, to));
        for (uint64_t key = from; key < to; key++)
            note_rows(c, key, true);
        return STATUS_OK;
    }
    TRY_RETURN(run_numbers(c, "select k, v from lists where k >= $1 and k < $2", from, to));
    for (uint64_t key = from; key < to; key++) {
        const char *text = NULL;

        for (size_t i = 0; i < pg_row_count(c->pg); i++) {
            if (strtoull(pg_value(c->pg, i, 0), NULL, 10) == key)
                text = pg_value(c->pg, i, 1);
        }
        note_text(c, key, text);
    }
    return STATUS_OK;
}

/* The list is made longer here, by what the client has read. */
static status append_by_client(struct sql_client *c, uint64_t key, uint64_t value)
{
    bool        lock = c->level == sql_levels[2] || below(c, 2) == 0;
    const char *values[2];
    struct buf  text;
    bool        found;
    status      st;

    TRY_RETURN(run_numbers(c,
                           lock ? "select v from lists where k = $1 for update"
                                : "select v from lists where k = $1",
                           key, 0));
    found = pg_row_count(c->pg) == 1;
    buf_init(&text, NULL);
    if (found)
        buf_printf(&text, "%s,", pg_value(c->pg, 0, 0));
    buf_printf(&text, "%llu", (unsigned long long)value);
    stay(c);
    struct number k = number(key);
    values[0] = k.text;
    values[1] = buf_cstr(&text);
    st =
        run(c, found ? "update lists set v = $2 where k = $1" : "insert into lists values ($1, $2)",
            values, 2);
    buf_deinit(&text);
    return st;
}

static status append_to_text(struct sql_client *c, uint64_t key, uint64_t value)
{
    switch (below(c, 3)) {
    case 0:
        return run_numbers(c,
                           "insert into lists values ($1, $2) on conflict (k) do update set v = "
                           "lists.v || ',' || excluded.v",
                           key, value);
    case 1:
        TRY_RETURN(run_numbers(c, "update lists set v = v || ',' || $2 where k = $1", key, value));
        if (strcmp(pg_tag(c->pg), "UPDATE 0") != 0)
            return STATUS_OK;
        return run_numbers(c, "insert into lists values ($1, $2)", key, value);
    default:
        return append_by_client(c, key, value);
    }
}

static status append(struct sql_client *c, uint64_t key, uint64_t value)
{
    if (key < KEYS)
        return append_to_text(c, key, value);
    return run_numbers(c,
                       "insert into appends select $1::int, coalesce(max(pos), 0) + 1, $2::bigint "
                       "from appends where k = $1::int",
                       key, value);
}

static status op_append(struct sql_client *c, uint64_t key)
{
    uint64_t value = ++c->w->last_value;

    /* Noted first: when the connection breaks nobody knows how far it went. */
    elle_append(c->w->history, c->txn, key, value);
    return append(c, key, value);
}

/* Appends that are undone again: nobody may ever see them. */
static status op_undone(struct sql_client *c, uint64_t key)
{
    TRY_RETURN(sql_client_run(c, "savepoint s"));
    if (below(c, 2) == 0) {
        status st = sql_client_run(c, "select 1/0");

        if (status_code(st) != ST_DIVISION_BY_ZERO)
            return st_ok(st) ? status_new(ST_SERIALIZATION, "one divided by zero") : st;
        st_clear(st);
    } else {
        TRY_RETURN(append(c, key, ++c->w->last_value));
    }
    TRY_RETURN(sql_client_run(c, "rollback to s"));
    return below(c, 2) == 0 ? sql_client_run(c, "release s") : STATUS_OK;
}

static status list_ops(struct sql_client *c)
{
    unsigned used = 0; /* one operation a key: READ COMMITTED may read it differently twice */

    for (uint64_t n = 1 + below(c, OPS_MAX); n > 0; n--) {
        uint64_t key = below(c, 2 * KEYS), kind = below(c, 10);
        unsigned bit = 1u << key;

        if ((used & bit) != 0 && c->level == sql_levels[2])
            continue;
        if (kind < 4) {
            TRY_RETURN(op_read(c, key));
        } else if (kind < 5 && used == 0) {
            uint64_t end = key < KEYS ? KEYS : 2 * KEYS, to = key + 1 + below(c, end - key);

            TRY_RETURN(op_scan(c, key, to));
            for (; key < to; key++)
                bit |= 1u << key;
        } else if (kind < 6) {
            TRY_RETURN(op_undone(c, key));
            continue;
        } else {
            TRY_RETURN(op_append(c, key));
        }
        used |= bit;
        stay(c);
    }
    return STATUS_OK;
}

static status begin(struct sql_client *c)
{
    char sql[64];

    snprintf(sql, sizeof sql, "begin isolation level %s", c->level);
    TRY_RETURN(sql_client_run(c, sql));
    if (c->w->timeouts && below(c, 4) == 0)
        return sql_client_run(c, below(c, 2) == 0 ? "set local lock_timeout = '3ms'"
                                                  : "set local statement_timeout = '4ms'");
    return STATUS_OK;
}

static status commit(struct sql_client *c)
{
    if (below(c, 20) == 0)
        return status_new(ST_CANCELLED, "given up");
    c->committing = true;
    TRY_RETURN(sql_client_run(c, "commit"));
    ASSERT(strcmp(pg_tag(c->pg), "COMMIT") == 0);
    return STATUS_OK;
}

/* What became of a transaction or a statement of its own. */
static enum elle_outcome outcome_of(const struct sql_client *c, status st)
{
    if (st_ok(st))
        return ELLE_OK;
    if (status_code(st) == ST_OUTCOME_UNKNOWN)
        return ELLE_UNKNOWN;
    return c->pg == NULL && c->committing ? ELLE_UNKNOWN : ELLE_FAILED;
}

/* Bring the connection back to where no transaction is open. */
static void clean_up(struct sql_client *c)
{
    if (c->pg != NULL && pg_state(c->pg) != 'I')
        st_clear(sql_client_run(c, "rollback"));
}

static void begin_list_txn(struct sql_client *c)
{
    struct sql_load *w = c->w;

    c->txn = elle_begin(w->history, sim_now_us(w->sim));
    c->committing = false;
    c->level = w->is_weak ? sql_levels[1] : w->mixed ? sql_levels[below(c, 3)] : w->level;
    if (w->mixed && c->level != sql_levels[0])
        elle_weaken(w->history, c->txn);
}

static void end_list_txn(struct sql_client *c, status st)
{
    enum elle_outcome outcome = outcome_of(c, st);

    elle_end(c->w->history, c->txn, outcome, sim_now_us(c->w->sim));
    c->w->committed += outcome == ELLE_OK;
    st_clear(st);
    clean_up(c);
}

static void list_txn(struct sql_client *c)
{
    status st;

    begin_list_txn(c);
    st = begin(c);
    if (st_ok(st))
        st = list_ops(c);
    if (st_ok(st))
        st = commit(c);
    end_list_txn(c, st);
}

/* One statement that is a transaction of its own, at the session's level. */
static void lone_append(struct sql_client *c)
{
    uint64_t key = KEYS + below(c, KEYS);
    char     sql[80];
    status   st;

    begin_list_txn(c);
    snprintf(sql, sizeof sql, "set default_transaction_isolation = '%s'", c->level);
    st = sql_client_run(c, sql);
    if (st_ok(st)) {
        c->committing = true;
        st = op_append(c, key);
    }
    end_list_txn(c, st);
}

/* ---- bank and counters ---- */

static status transfer_ops(struct sql_client *c, uint64_t from, uint64_t to, uint64_t amount)
{
    TRY_RETURN(begin(c));
    TRY_RETURN(
        run_numbers(c, "update accounts set balance = balance - $2 where id = $1", from, amount));
    stay(c);
    TRY_RETURN(
        run_numbers(c, "update accounts set balance = balance + $2 where id = $1", to, amount));
    return commit(c);
}

static void transfer(struct sql_client *c)
{
    c->level = c->w->level;
    st_clear(transfer_ops(c, below(c, ACCOUNTS), below(c, ACCOUNTS), below(c, 20)));
    clean_up(c);
}

/* Account by account, which needs a snapshot of the transaction; or in one statement. */
static status sum_accounts(struct sql_client *c, long *sum)
{
    *sum = 0;
    if (c->level == sql_levels[2] || below(c, 2) == 0) {
        TRY_RETURN(sql_client_run(c, "select sum(balance) from accounts"));
        *sum = atol(pg_value(c->pg, 0, 0));
        return STATUS_OK;
    }
    for (uint64_t id = 0; id < ACCOUNTS; id++) {
        TRY_RETURN(run_numbers(c, "select balance from accounts where id = $1", id, 0));
        *sum += atol(pg_value(c->pg, 0, 0));
    }
    return STATUS_OK;
}

static void audit(struct sql_client *c)
{
    long   sum = 0;
    status st;

    c->level = c->w->level;
    st = begin(c);
    if (st_ok(st))
        st = sum_accounts(c, &sum);
    /* What SERIALIZABLE has read counts once it has committed. */
    if (st_ok(st))
        st = sql_client_run(c, "commit");
    if (st_ok(st)) {
        c->w->bank_checks++;
        if (sum != ACCOUNTS * BALANCE)
            c->w->bank_wrong = true;
    }
    st_clear(st);
    clean_up(c);
}

/* Exactly once, or honestly unknown. */
static void count(struct sql_client *c)
{
    status st;

    c->committing = true;
    st = run_numbers(c, "update counters set n = n + 1 where id = $1", c->number, 0);
    switch (outcome_of(c, st)) {
    case ELLE_OK:
        c->counted++;
        break;
    case ELLE_UNKNOWN:
        c->perhaps_counted++;
        break;
    case ELLE_FAILED:
        break;
    }
    st_clear(st);
}

/* ---- clients ---- */

void sql_client_connect(struct sql_client *c)
{
    while (c->pg == NULL) {
        status st = pg_connect(c->env, "db", SQL_PORT, TIMEOUT_US, &c->pg);

        if (!st_ok(st))
            st_clear(env_sleep_us(c->env, 20 * MS));
        st_clear(st);
    }
}

/* Pause after an error, so that a client does not spend all its transactions on one fault. A node
 * whose clock has stepped back refuses statements for seconds. */
static void back_off(struct sql_client *c)
{
    if (c->back_off_us != 0)
        st_clear(env_sleep_us(c->env, below(c, c->back_off_us)));
    c->back_off_us = 0;
}

static void client_main(struct env *env, void *arg)
{
    struct sql_client *c = arg;

    (void)env;
    for (; c->done < TXNS; c->done++) {
        uint64_t kind = below(c, 12);

        sql_client_connect(c);
        if (kind < 7)
            list_txn(c);
        else if (kind < 8)
            lone_append(c);
        else if (kind < 10)
            transfer(c);
        else if (kind < 11)
            audit(c);
        else
            count(c);
        back_off(c);
    }
    pg_close(c->pg);
    c->pg = NULL;
    c->w->clients_left--;
}

/* Cancels the statements of other clients. */
static void nuisance_main(struct env *env, void *arg)
{
    struct sql_load *w = arg;

    while (w->clients_left > 0) {
        struct sql_client *c = &w->clients[env_rand_below(env, SQL_CLIENTS)];

        if (c->pg != NULL)
            pg_cancel(c->pg);
        st_clear(env_sleep_us(env, env_rand_below(env, 20 * MS)));
    }
}

status sql_make_tables(struct sql_client *c)
{
    TRY_RETURN(
        sql_client_run(c, "create table if not exists lists (k int primary key, v text not null)"));
    TRY_RETURN(
        sql_client_run(c, "create table if not exists appends (k int, pos int, n bigint not null "
                          "unique, primary key (k, pos))"));
    TRY_RETURN(sql_client_run(
        c, "create table if not exists accounts (id int primary key, balance bigint)"));
    TRY_RETURN(
        sql_client_run(c, "create table if not exists counters (id int primary key, n bigint)"));
    for (uint64_t i = 0; i < ACCOUNTS; i++)
        TRY_RETURN(run_numbers(c, "insert into accounts values ($1, $2) on conflict do nothing", i,
                               BALANCE));
    for (uint64_t i = 0; i < SQL_CLIENTS; i++)
        TRY_RETURN(
            run_numbers(c, "insert into counters values ($1, $2) on conflict do nothing", i, 0));
    return STATUS_OK;
}

void sql_load_main(struct env *env, void *arg)
{
    struct sql_load  *w = arg;
    struct sql_client c = {.w = w, .env = env};
    bool              made = false;

    buf_init(&c.sql, env_heap(env));
    while (!made) {
        status st;

        sql_client_connect(&c);
        st = sql_make_tables(&c);
        made = st_ok(st);
        st_clear(st);
    }
    pg_close(c.pg);
    buf_deinit(&c.sql);
    for (size_t i = 0; i < SQL_CLIENTS; i++) {
        w->clients[i].env = env;
        buf_init(&w->clients[i].sql, env_heap(env));
        assert_st_ok(env_spawn(env, "client", client_main, &w->clients[i], NULL));
    }
    if (w->cancel)
        assert_st_ok(env_spawn(env, "nuisance", nuisance_main, w, NULL));
}

/* ---- final checks ---- */

static status check_counters(struct sql_client *c)
{
    for (uint64_t i = 0; i < SQL_CLIENTS; i++) {
        const struct sql_client *o = &c->w->clients[i];
        uint64_t                 n;

        TRY_RETURN(run_numbers(c, "select n from counters where id = $1", i, 0));
        n = strtoull(pg_value(c->pg, 0, 0), NULL, 10);
        if (n < o->counted || n > o->counted + o->perhaps_counted)
            c->w->counter_wrong = true;
    }
    return STATUS_OK;
}

/* The secondary index must lead to the row that the table shows. */
static status check_index(struct sql_client *c)
{
    uint64_t n[16];
    size_t   count;

    TRY_RETURN(sql_client_run(c, "select n from appends order by k, pos limit 16"));
    count = pg_row_count(c->pg);
    for (size_t i = 0; i < count; i++)
        n[i] = strtoull(pg_value(c->pg, i, 0), NULL, 10);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(run_numbers(c, "select k, pos from appends where n = $1", n[i], 0));
        if (pg_row_count(c->pg) != 1)
            c->w->index_wrong = true;
    }
    return STATUS_OK;
}

static status look_at_all(struct sql_client *c)
{
    long sum;

    TRY_RETURN(sql_client_run(c, "begin isolation level serializable"));
    TRY_RETURN(op_scan(c, 0, KEYS));
    TRY_RETURN(op_scan(c, KEYS, 2 * KEYS));
    TRY_RETURN(sum_accounts(c, &sum));
    c->w->bank_wrong |= sum != ACCOUNTS * BALANCE;
    TRY_RETURN(check_counters(c));
    TRY_RETURN(check_index(c));
    return sql_client_run(c, "commit");
}

void sql_audit_main(struct env *env, void *arg)
{
    struct sql_load  *w = arg;
    struct sql_client c = {.w = w, .env = env, .level = sql_levels[0]};
    bool              done = false;

    buf_init(&c.sql, env_heap(env));
    while (!done) {
        status st;

        sql_client_connect(&c);
        c.txn = elle_begin(w->history, sim_now_us(w->sim));
        st = look_at_all(&c);
        done = st_ok(st);
        end_list_txn(&c, st);
        back_off(&c);
    }
    pg_close(c.pg);
    buf_deinit(&c.sql);
    w->audits_left--;
}
