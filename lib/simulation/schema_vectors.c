/* The "vectors" workload: clients change and search rows while a vector index splits and merges its
 * leaves. It records no history. Each search is compared with an exact query in the same statement.
 *
 * New vectors lie around a center that moves, so new leaves fill and old ones empty. Client 0 is
 * the only user of the table `own`, whose index is created empty. So without faults it must never
 * get a conflict. In some seeds a subscriber copies it (replication.c). The others share `item`,
 * and client 1 also changes its schema. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "simulation/schema.h"

enum {
    IDS = 96,
    DIMENSIONS = 4,
    BATCH_MAX = 16,
    SPREAD = 200, /* of a coordinate around the center's */
    CENTER_US = 2 * SECOND_US,
    PAUSE_US = 100 * MS,
    LONG_US = 600 * MS,
};

static const char *const tables[] = {
    VECTOR_OWN_TABLE,
    "create table if not exists item " VECTOR_COLUMNS "; "
    "insert into item select i, array[i % 5, i % 7, i % 11, i + 1]::vector, 0 "
    "from generate_series(0, 40) i on conflict do nothing",
    NULL,
};

/* A table may be dropped, its history may be gone, and a job may be changing it. */
static const char refusals[] = "23505 42P01 42P07 42704 22023 55000 55006 55P03";

static const struct metric {
    const char *name, *class;
    bool        finds_itself;
} metrics[] = {{"<->", "vector_l2_ops", true},
               {"<=>", "vector_cosine_ops", true},
               {"<+>", "vector_l1_ops", true},
               {"<#>", "vector_ip_ops", false}};

static bool is_alone(struct client *c)
{
    return client_number(c) == 0;
}

static const char *table_of(struct client *c)
{
    return is_alone(c) ? "own" : "item";
}

static const struct metric *item_metric(const struct client *c)
{
    return &metrics[c->work->options.seed % ARRAY_LEN(metrics)];
}

static const struct metric *metric_of(struct client *c)
{
    return is_alone(c) ? metrics : item_metric(c);
}

struct literal {
    char text[64];
};

/* No vector is zero, because that has no cosine. */
static struct literal new_vector(struct client *c)
{
    struct literal out;
    struct prng    center;
    int            x[DIMENSIONS];

    prng_init(&center, sim_now_us(client_simulation(c)->sim) / CENTER_US);
    for (int i = 0; i < DIMENSIONS; i++)
        x[i] = (int)(prng_below(&center, 3 * SPREAD) + client_below(c, SPREAD)) - 2 * SPREAD;
    snprintf(out.text, sizeof out.text, "'[%d.5,%d,%d,%d]'", x[0], x[1], x[2], x[3]);
    return out;
}

/* ---- searches ---- */

/* A result is a list of rows "id:version:distance", with a space before and after each. */
static size_t count_rows(const char *rows)
{
    size_t count = 0;

    for (; (rows = strchr(rows, ':')) != NULL; rows++)
        count++;
    return count / 2;
}

static double first_distance(const char *rows)
{
    return strtod(strchr(strchr(rows, ':') + 1, ':') + 1, NULL);
}

/* NULL: `found` is a valid approximation of the first rows of `all`. */
static const char *find_flaw(const char *found, const char *all, size_t limit)
{
    size_t count = count_rows(found);
    double distance = -INFINITY;

    if (count != MIN(limit, count_rows(all)))
        return "a wrong number of rows";
    for (; count > 0; count--) {
        const char *rest = strchr(found + 1, ' ');

        if (memmem(all, strlen(all), found, (size_t)(rest - found) + 1) == NULL)
            return "a row that its snapshot lacks";
        if (memmem(rest, strlen(rest), found, strcspn(found, ":") + 1) != NULL)
            return "a row twice";
        if (first_distance(found) < distance)
            return "rows in a wrong order";
        distance = first_distance(found);
        found = rest;
    }
    return NULL;
}

/* Half of the connections scan all leaves, and so do the final reads. */
static bool is_thorough(struct client *c)
{
    return c->target % 2 == 0 || client_number(c) >= client_simulation(c)->o.clients;
}

/* With as many probes as lists, a search would read the table instead of the leaves. */
static bool start(struct client *c)
{
    return client_run(c,
                      "set enable_seqscan = off; set hnsw.ef_search = %d; set ivfflat.probes = %d",
                      is_thorough(c) ? 1000 : 10, is_thorough(c) ? 999 : 1);
}

struct query {
    struct literal vector;
    bool           is_stored; /* a row had this vector a moment ago */
    const char    *filter;
    size_t         limit;
    int            age_ms; /* 0: it reads the present */
};

static void count_self_search(struct client *c, const char *found, const char *all)
{
    struct simulation *s = client_simulation(c);

    if (count_rows(all) == 0 || fabs(first_distance(all)) > 1e-6 || !metric_of(c)->finds_itself)
        return;
    s->result->vectors.self_searches++;
    if (first_distance(found) <= 1e-6)
        return;
    s->result->vectors.self_misses++;
    if (is_thorough(c))
        simulation_fail(s, "a search of all leaves misses the row%.40s", all);
}

/* The first column is the search, and the second has all rows: no index serves "+ 0". */
static void put_search(struct buf *sql, const char *table, const struct metric *m,
                       const struct query *q)
{
    for (int is_exact = 0; is_exact < 2; is_exact++)
        buf_printf(sql,
                   "%s ' ' || array_to_string(array(select concat(id, ':', version, ':', "
                   "coalesce(v %s %s, 'infinity'), ' ') from %s where %s order by (v %s %s) %s "
                   "limit %zu), '')",
                   is_exact ? "," : "select", m->name, q->vector.text, table, q->filter, m->name,
                   q->vector.text, is_exact ? "+ 0" : "", is_exact ? 2 * (size_t)IDS : q->limit);
    if (q->age_ms > 0)
        buf_printf(sql, " from (select) s as of system time '-%dms'", q->age_ms);
}

static bool run_search(struct client *c, const struct query *q)
{
    SCOPED(buf) struct buf sql = {0};
    const char            *flaw;

    put_search(&sql, table_of(c), metric_of(c), q);
    if (!client_run(c, "%s", buf_cstr(&sql)))
        return false;
    flaw = find_flaw(client_text(c, 0, 0), client_text(c, 0, 1), q->limit);
    client_simulation(c)->result->vectors.searches++;
    client_simulation(c)->result->vectors.past_searches += q->age_ms > 0;
    if (flaw != NULL)
        simulation_fail(client_simulation(c), "a search returns %s:%s; the rows are%s", flaw,
                        client_text(c, 0, 0), client_text(c, 0, 1));
    else if (q->is_stored)
        count_self_search(c, client_text(c, 0, 0), client_text(c, 0, 1));
    return true;
}

static bool search(struct client *c, int age_ms)
{
    static const char *const filters[] = {"true", "true", "id % 3 = 0", "id % 40 = 1"};
    static const size_t      limits[] = {1, 5, 5, 20, IDS};
    struct query             q = {.vector = new_vector(c), .age_ms = age_ms};

    q.filter = filters[client_below(c, ARRAY_LEN(filters))];
    q.limit = limits[client_below(c, ARRAY_LEN(limits))];
    return run_search(c, &q);
}

static bool search_for(struct client *c, struct literal vector)
{
    return run_search(c, &(struct query){vector, true, "true", 1, 0});
}

/* ---- writes ---- */

/* *last is the vector of the last row. Some batches have one vector many times. */
static bool upsert(struct client *c, struct literal *last)
{
    SCOPED(buf) struct buf values = {0};
    int                    count = 1 + (int)client_below(c, BATCH_MAX);
    int                    first = (int)client_below(c, IDS - count + 1);
    bool                   repeats = client_below(c, 16) == 0;

    for (int i = 0; i < count; i++) {
        if (i == 0 || !repeats)
            *last = new_vector(c);
        buf_printf(&values, "%s(%d, %s, %d)", i > 0 ? ", " : "", first + i,
                   i + 1 < count && client_below(c, 30) == 0 ? "null" : last->text,
                   schema_new_number(c));
    }
    return client_run(c,
                      "insert into %s values %s on conflict (id) do update "
                      "set v = excluded.v, version = excluded.version",
                      table_of(c), buf_cstr(&values));
}

static bool change_rows(struct client *c, struct literal *last)
{
    const char *t = table_of(c);
    int         id = (int)client_below(c, IDS), other = (int)client_below(c, IDS);
    int         version = schema_new_number(c);

    switch (client_below(c, 10)) {
    case 0:
        *last = new_vector(c);
        return client_run(c, "update %s set v = %s, version = %d where id = %d", t, last->text,
                          version, id);
    case 1:
        return client_run(c, "update %s set version = %d where id between %d and %d", t, version,
                          id, id + BATCH_MAX);
    case 2:
        return client_run(c, "delete from %s where id = %d; update %s set id = %d where id = %d", t,
                          other, t, other, id);
    case 3:
        return client_run(c, "delete from %s where id between %d and %d", t, id - other, id);
    case 4:
        return client_run(c,
                          "delete from %s where id in (select id from %s order by v %s %s limit 8)",
                          t, t, metric_of(c)->name, new_vector(c).text);
    default:
        return upsert(c, last);
    }
}

static bool run_step(struct client *c, struct literal *last)
{
    switch (client_below(c, 6)) {
    case 0:
        return search(c, 0);
    case 1:
        return client_run(c, "savepoint s") && change_rows(c, last) &&
               client_run(c, "%s s", client_below(c, 2) == 0 ? "rollback to" : "release");
    case 2:
        return upsert(c, last) && search_for(c, *last);
    default:
        return change_rows(c, last);
    }
}

/* The tree changes under the snapshot and the locks of a long transaction. */
static void run_transaction(struct client *c)
{
    struct literal last = new_vector(c);
    bool           is_long = client_below(c, 4) == 0;

    if (!schema_begin(c, schema_any_isolation(c)))
        return;
    for (uint64_t left = 1 + client_below(c, 4); left > 0; left--) {
        if (!run_step(c, &last))
            return;
        if (is_long)
            client_sleep(c, client_below(c, LONG_US));
    }
    if (search_for(c, last) && client_below(c, 8) != 0)
        (void)client_commit(c);
}

/* ---- the schema of `item` ---- */

static bool create_index(struct client *c, const char *how, const char *name)
{
    bool is_hnsw = client_below(c, 2) == 0 || strcmp(item_metric(c)->name, "<+>") == 0;

    return client_run(c, "create index %s if not exists %s on item using %s (v %s) %s", how, name,
                      is_hnsw ? "hnsw" : "ivfflat", item_metric(c)->class,
                      is_hnsw ? "" : "with (lists = 1000)");
}

/* Without history, a dropped table cannot come back. */
static bool provide_item(struct client *c)
{
    if (!client_run(c, "select to_regclass('item') is null"))
        return false;
    if (client_text(c, 0, 0)[0] == 't' && !client_run(c, "undrop table item") &&
        !client_run(c, "create table if not exists item " VECTOR_COLUMNS))
        return false;
    return create_index(c, client_below(c, 2) == 0 ? "concurrently" : "", "item_v");
}

static bool change_schema(struct client *c)
{
    int id = (int)client_below(c, IDS);

    switch (client_below(c, 8)) {
    case 0:
        return client_run(c, "reindex index concurrently item_v");
    case 1:
        return client_run(c, "drop index if exists item_w") &&
               create_index(c, "concurrently", "item_w");
    case 2:
        return client_run(c, "drop table item") && provide_item(c);
    case 3:
        return client_run(c, "restore table item to system time '-%dms'", 10 * id + 1);
    case 4:
        return client_run(c, "alter table item alter version type %s", id % 2 ? "int8" : "int4");
    default:
        if (!client_run(c, "delete from item where id between %d and %d purge", id, id + BATCH_MAX))
            return false;
        client_simulation(c)->result->vectors.purges++;
        return true;
    }
}

/* ---- the clients ---- */

/* The audit sees the merges before new rows cause splits. */
static void thin_out(struct client *c)
{
    if (!client_run(c, "delete from own where id %% 8 <> %d", (int)client_below(c, 8)) ||
        !search(c, 0))
        return;
    client_sleep(c, LONG_US / 2);
    vectors_audit(client_simulation(c));
}

static void use_table(struct client *c)
{
    struct literal last = new_vector(c);

    switch (client_below(c, 8)) {
    case 0:
        (void)search(c, 0);
        break;
    case 1:
        (void)search(c, 1 + (int)client_below(c, 2000));
        break;
    case 2:
    case 3:
    case 4:
        if (change_rows(c, &last))
            (void)search_for(c, last);
        break;
    default:
        run_transaction(c);
    }
}

static void operate(struct client *c)
{
    struct simulation *s = client_simulation(c);

    client_sleep(c, client_below(c, PAUSE_US));
    client_expect(c, refusals);
    c->error[0] = '\0';
    if (client_below(c, is_alone(c) ? 3 : 20) == 0)
        vectors_audit(s);
    if (is_alone(c) && s->audited.leaf_count > 2 &&
        client_below(c, s->result->vectors.merges > 0 ? 24 : 2) == 0)
        thin_out(c);
    else if (client_number(c) != 1 || client_below(c, 2) != 0)
        use_table(c);
    else if (provide_item(c) && client_below(c, 2) == 0)
        s->result->vectors.schema_changes += change_schema(c);
    if (is_alone(c) && s->o.faults == 0 && strncmp(c->error, "40", 2) == 0)
        simulation_fail(s, "the only client of a table gets %s", c->error);
}

/* A crash loses the queue of leaves that need maintenance. A search of all leaves restores it. */
static void scan_all_leaves(struct client *c, const char *table, const struct metric *m)
{
    SCOPED(buf) struct buf sql = {0};
    size_t                 scans = 0;

    put_search(&sql, table, m, &(struct query){new_vector(c), false, "true", 1, 0});
    if (!client_run(c, "explain analyze %s", buf_cstr(&sql)))
        return;
    for (size_t i = 0; i < client_rows(c); i++)
        scans += strstr(client_text(c, i, 0), "Index Searches: 1 ") != NULL;
    if (scans != 1)
        simulation_fail(client_simulation(c), "%zu parts of a query search %s", scans, table);
    client_succeed(c);
}

/* A search uses only one index of a table. */
static bool read_last(struct client *c, uint64_t i)
{
    client_expect(c, refusals);
    c->outcome = HISTORY_FAILED;
    if (i == 0)
        scan_all_leaves(c, "own", metrics);
    else if (provide_item(c) && client_run(c, "drop index if exists item_w"))
        scan_all_leaves(c, "item", item_metric(c));
    return i == 0 || c->outcome != HISTORY_OK;
}

const struct workload workload_vectors = {.name = "vectors",
                                          .tables = tables,
                                          .start = start,
                                          .operate = operate,
                                          .read_last = read_last};
