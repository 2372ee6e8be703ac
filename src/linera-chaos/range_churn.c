#include "range_churn.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "client.h"
#include "clock.h"
#include "http.h"

enum { ASK_MS = 3000, PAUSE_US_MAX = 400000, SPLITS_PER_RANGE_MAX = 20 };

/* One request to the control plane. */
struct change {
    enum churn_kind kind;
    int             range; /* 0: a split, which is identified by its row */
    char            body[300];
};

const char *churn_name(enum churn_kind kind)
{
    static const char *const names[CHURN_KINDS] = {"split", "merge", "move", "lease"};

    return names[kind];
}

void churn_add(struct range_churn *r, struct load *l)
{
    const char *database = PQdb(l->clients[l->options.clients].conn);

    for (const char *const *sql = l->work.workload->tables; *sql != NULL; sql++) {
        struct relation found = {.work = &l->work};
        char            table[40], column[16];

        if (sscanf(*sql, "create table %39s", table) == 1)
            snprintf(found.name, sizeof found.name, "%s.public.%s", database, table);
        else if (sscanf(*sql, "create index on %39s (%15[a-z])", table, column) == 2)
            snprintf(found.name, sizeof found.name, "%s.public.%s_%s_idx", database, table, column);
        else
            continue;
        ASSERT(r->relation_count < CHURN_RELATIONS_MAX);
        r->relations[r->relation_count++] = found;
    }
}

/* ---- choosing a change ---- */

static uint64_t below(struct range_churn *r, uint64_t bound)
{
    return prng_below(&r->rng, bound);
}

/* Returns NULL if the list is empty. */
static const cJSON *any_of(struct range_churn *r, const cJSON *list)
{
    int size = cJSON_GetArraySize(list);

    return size > 0 ? cJSON_GetArrayItem(list, (int)below(r, (uint64_t)size)) : NULL;
}

static int number_in(const cJSON *item)
{
    return cJSON_IsNumber(item) ? item->valueint : 0;
}

static bool contains(const cJSON *list, int number)
{
    const cJSON *item;

    cJSON_ArrayForEach(item, list)
    {
        if (number_in(item) == number)
            return true;
    }
    return false;
}

/* Split among the keys in use. For workloads that rotate their keys, also split among the upcoming
 * ones, so that the split still divides busy keys a little later. */
static void choose_split(struct range_churn *r, struct change *c)
{
    const struct relation *relation = &r->relations[below(r, r->relation_count)];
    struct work           *w = relation->work;
    uint64_t               first, span;

    pthread_mutex_lock(&w->lock);
    first = w->next_key - w->options.keys;
    pthread_mutex_unlock(&w->lock);
    span = MAX(w->options.keys * (first > 0 ? 3 : 1), r->wanted * 3 / 2 / r->relation_count);
    c->kind = CHURN_SPLIT;
    snprintf(c->body, sizeof c->body, "{\"table\":\"%s\",\"values\":[\"%" PRIu64 "\"]}",
             relation->name, first + below(r, span));
}

/* Returns false if the random choice would change nothing. */
static bool choose(struct range_churn *r, const cJSON *ranges, const cJSON *nodes, struct change *c)
{
    const cJSON *range = any_of(r, ranges), *replicas = cJSON_GetObjectItem(range, "nodes");
    int          holder = number_in(any_of(r, replicas));
    int          other = number_in(cJSON_GetObjectItem(any_of(r, nodes), "id"));

    c->kind = (enum churn_kind)below(r, CHURN_KINDS);
    if (r->done[CHURN_SPLIT] == 0) { /* so that even the shortest run has a split */
        choose_split(r, c);
        return true;
    }
    if (c->kind == CHURN_SPLIT || c->kind == MERGE_LEFT) {
        if ((uint64_t)cJSON_GetArraySize(ranges) <= r->wanted ||
            (r->always_splits && below(r, 3) == 0)) {
            choose_split(r, c);
            return true;
        }
        c->kind = MERGE_LEFT;
    }
    c->range = number_in(cJSON_GetObjectItem(range, "id"));
    if (c->kind == CHURN_MOVE) {
        snprintf(c->body, sizeof c->body, "{\"from\":%d,\"to\":%d}", holder, other);
        return !contains(replicas, other);
    }
    if (c->kind == CHURN_LEASE) {
        snprintf(c->body, sizeof c->body, "{\"to\":%d}", holder);
        return holder != number_in(cJSON_GetObjectItem(range, "leaseholder"));
    }
    snprintf(c->body, sizeof c->body, "{}");
    return true;
}

/* ---- applying it ---- */

static status request(const char *address, const struct change *c)
{
    char path[64];

    if (c->range == 0)
        snprintf(path, sizeof path, "/api/v1/ranges/%s", churn_name(c->kind));
    else
        snprintf(path, sizeof path, "/api/v1/ranges/%d/%s", c->range, churn_name(c->kind));
    return http_call_node(address, "POST", path, c->body, ASK_MS, NULL);
}

/* Record the change before requesting it, because a request without a response may still take
 * effect. */
static void record(const struct range_churn *r, const struct change *c)
{
    SCOPED(buf) struct buf value = {0};

    if (c->range == 0)
        buf_append_cstr(&value, c->body);
    else
        buf_printf(&value, "{\"range\":%d%s%s", c->range, c->body[1] == '}' ? "" : ",",
                   c->body + 1);
    for (size_t i = 0; i < r->relation_count; i++) {
        if (i > 0 && r->relations[i].work == r->relations[i - 1].work)
            continue;
        recorder_write(r->relations[i].work->recorder,
                       &(struct recorder_event){.process = RECORDER_NEMESIS,
                                                .type = "info",
                                                .f = churn_name(c->kind),
                                                .value = buf_cstr(&value),
                                                .node = -1});
    }
}

/* The response has an item for each span. Keep only the first of each range. */
static status list_ranges(const char *address, cJSON **out)
{
    cJSON *list;

    TRY_RETURN(http_call_node(address, "GET", "/api/v1/ranges?limit=1000", NULL, ASK_MS, out));
    list = cJSON_GetObjectItem(*out, "ranges");
    for (cJSON *item = list != NULL ? list->child : NULL, *next; item != NULL; item = next) {
        next = item->next;
        if (number_in(cJSON_GetObjectItem(item, "span")) > 1)
            cJSON_Delete(cJSON_DetachItemViaPointer(list, item));
    }
    return STATUS_OK;
}

static status change_once(struct range_churn *r)
{
    const char   *address = r->addresses[below(r, (uint64_t)r->address_count)];
    cJSON        *ranges = NULL, *nodes = NULL;
    struct change c = {0};
    status        st;

    TRY(st, list_ranges(address, &ranges), out);
    TRY(st, http_call_node(address, "GET", "/api/v1/nodes", NULL, ASK_MS, &nodes), out);
    if (choose(r, cJSON_GetObjectItem(ranges, "ranges"), cJSON_GetObjectItem(nodes, "nodes"), &c)) {
        record(r, &c);
        st = request(address, &c);
        r->done[c.kind] += st_ok(st);
    }

out:
    cJSON_Delete(ranges);
    cJSON_Delete(nodes);
    return st;
}

/* Faults make many changes fail, and the cluster may reject any of them. Only successes count. */
static void *churn_main(void *arg)
{
    struct range_churn *r = arg;

    while (!atomic_load(&r->stopped)) {
        st_clear(change_once(r));
        clock_sleep_us(below(r, PAUSE_US_MAX));
    }
    return NULL;
}

/* A split fails if a range already begins at its key, so a failure counts only when the attempts
 * run out. */
static status cut(struct range_churn *r)
{
    status last = STATUS_OK;

    for (uint64_t tries = 0; tries < r->wanted * SPLITS_PER_RANGE_MAX; tries++) {
        struct change c = {0};
        cJSON        *document;
        int           count;

        st_clear(last);
        TRY_RETURN(list_ranges(r->addresses[0], &document));
        count = cJSON_GetArraySize(cJSON_GetObjectItem(document, "ranges"));
        cJSON_Delete(document);
        if ((uint64_t)count >= r->wanted)
            return STATUS_OK;
        choose_split(r, &c);
        last = request(r->addresses[0], &c);
    }
    return st_ok(last) ? status_new(ST_WRONG_STATE, "splits did not add any ranges") : last;
}

status churn_start(struct range_churn *r, const struct cluster *c, uint64_t wanted, uint64_t seed)
{
    status st;

    ASSERT(r->relation_count > 0);
    r->wanted = wanted;
    prng_init(&r->rng, ~seed); /* the nemesis uses the seed itself */
    r->address_count = c->count;
    for (int i = 0; i < c->count; i++)
        snprintf(r->addresses[i], sizeof r->addresses[i], "%s", c->nodes[i].http);
    st = cut(r);
    if (!st_ok(st))
        return status_wrap(st, "could not create %" PRIu64 " ranges", wanted);
    r->started = pthread_create(&r->thread, NULL, churn_main, r) == 0;
    return r->started ? STATUS_OK : status_new(ST_SYSTEM_ERROR, "could not start a thread");
}

void churn_stop(struct range_churn *r)
{
    atomic_store(&r->stopped, true);
    if (r->started)
        pthread_join(r->thread, NULL);
    r->started = false;
}
