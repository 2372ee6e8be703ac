/* linera-admin upgrade canary: reads the statement statistics of each node for client/canary.h.
 * The peers run the previous release, so this file uses only routes which that release has. */
#include "client/canary.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "admin.h"
#include "http/reply.h"

enum { DURATION_US = 5 * 60 * 1000 * 1000, TOLERANCE_PERCENT = 50, MARGIN_US = 1000 };

static const struct {
    const char *name;
    int         exit;
} verdicts[] = {[CANARY_PASSED] = {"passed", CLI_DONE},
                [CANARY_INCONCLUSIVE] = {"inconclusive", CLI_INCONCLUSIVE},
                [CANARY_REJECTED] = {"rejected", CLI_VIOLATION}};

static const char *const findings[] = {[CANARY_FEW_CALLS] = "few-calls",
                                       [CANARY_OK] = "ok",
                                       [CANARY_UNCLEAR] = "unclear",
                                       [CANARY_PEERS_SLOWER] = "peers-slower",
                                       [CANARY_PEERS_FAILING] = "peers-failing",
                                       [CANARY_SLOWER] = "slower",
                                       [CANARY_FAILING] = "failing"};

struct member {
    uint64_t    id;
    const char *address, *started;
    bool        holds_leases;
};

struct analysis {
    struct canary       canary;
    struct member      *members;       /* the canary first */
    bool                peers_forward; /* a peer has forwarded a transaction */
    double              round_trip_us; /* the longest between two peers, in the current reading */
    enum canary_verdict verdict;
    const char         *reason; /* NULL: no verdict yet */
};

static double option_or(const struct admin *a, const char *name, double otherwise)
{
    return cJSON_HasObjectItem(a->values, name) ? number_of(a->values, name) : otherwise;
}

/* A peer's failure disturbs all nodes, so it overrides a failure of the canary. */
static void note_failure(struct analysis *x, size_t member, const char *what)
{
    if (x->reason != NULL && member == 0)
        return;
    x->verdict = member == 0 ? CANARY_REJECTED : CANARY_INCONCLUSIVE;
    x->reason = arena_printf(x->canary.arena, "node %" PRIu64 " %s", x->members[member].id, what);
}

/* ---- the nodes to compare ---- */

static const cJSON *find_node(const cJSON *document, uint64_t id)
{
    const cJSON *node = cJSON_GetArrayItem(cJSON_GetObjectItem(document, "nodes"), 0);

    while (node != NULL && (uint64_t)number_of(node, "id") != id)
        node = node->next;
    return node;
}

static status add_member(struct analysis *x, const cJSON *document, uint64_t id)
{
    const cJSON *node = find_node(document, id);
    size_t       at = 0;

    if (node == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "there is no node %" PRIu64, id);
    while (at < x->canary.node_count && x->members[at].id != id)
        at++;
    x->canary.node_count += at == x->canary.node_count;
    x->members[at].id = id;
    x->members[at].address = arena_strdup(x->canary.arena, text_of(node, "http"));
    if (!flag_of(node, "live") || x->members[at].address == NULL)
        note_failure(x, at, "is down");
    return STATUS_OK;
}

static status choose_members(struct admin *a, struct analysis *x, const cJSON *document)
{
    const cJSON *nodes = cJSON_GetObjectItem(document, "nodes");
    const cJSON *named = cJSON_GetObjectItem(a->values, "peers"), *item;

    x->members = ARENA_ARRAY(a->arena, struct member, (size_t)cJSON_GetArraySize(nodes) + 1);
    TRY_RETURN(add_member(x, document, (uint64_t)number_of(a->values, "node")));
    cJSON_ArrayForEach(item, named)
        TRY_RETURN(add_member(x, document, (uint64_t)item->valuedouble));
    cJSON_ArrayForEach(item, nodes)
    {
        if (named == NULL && flag_of(item, "live"))
            TRY_RETURN(add_member(x, document, (uint64_t)number_of(item, "id")));
    }
    if (x->canary.node_count < 2)
        return status_new(ST_WRONG_STATE, "there is no other node to compare the canary with");
    return STATUS_OK;
}

/* ---- readings ---- */

static void read_statements(struct analysis *x, size_t member, const char *text)
{
    cJSON *document = cJSON_Parse(text), *s;

    cJSON_ArrayForEach(s, cJSON_GetObjectItem(document, "statements"))
    {
        struct canary_counts now = {number_of(s, "calls"), number_of(s, "errors"),
                                    number_of(s, "total_us"), number_of(s, "remote_calls")};
        const char          *id = text_of(s, "id");

        if (id != NULL)
            canary_note(&x->canary, member, strtoull(id, NULL, 16), text_of(s, "statement"), now);
    }
    cJSON_Delete(document);
}

/* A forwarded statement is timed at the node that runs it, which hides a slow gateway. The sum of
 * the RPC histogram includes long polls, so estimate the time from the lower buckets instead. */
static void read_rpc_time(struct analysis *x, size_t member, const char *text)
{
    enum { LONG_POLL_S = 1 };
    static const char    bucket[] = "\nlinera_rpc_call_seconds_bucket{class=\"kv\",le=\"";
    struct canary_counts now = {.calls = read_metric(text, "linera_sql_statements_total")};
    double               low_s = 0, high_s, count;

    x->peers_forward |= member > 0 && read_metric(text, "linera_sql_shipped_total") > 0;
    while ((text = strstr(text, bucket)) != NULL) {
        text += strlen(bucket);
        if (sscanf(text, "%lf\"} %lf", &high_s, &count) != 2 || high_s > LONG_POLL_S)
            break;
        now.total_us += (count - now.remote_calls) * (low_s + high_s) / 2 * 1e6;
        low_s = high_s;
        now.remote_calls = count;
    }
    canary_note(&x->canary, member, CANARY_SUMMARY, "(waiting for other nodes)", now);
}

static void read_state(struct analysis *x, size_t member, const char *text)
{
    cJSON         *document = cJSON_Parse(text);
    struct member *m = &x->members[member];
    const cJSON   *node = find_node(document, m->id);
    const char    *started = text_of(node, "started");

    if (m->started == NULL)
        m->started = arena_strdup(x->canary.arena, started);
    else if (started == NULL || strcmp(started, m->started) != 0)
        note_failure(x, member, "restarted");
    m->holds_leases = number_of(node, "leases") > 0;
    for (size_t i = 1; member > 0 && i < x->canary.node_count; i++)
        x->round_trip_us = fmax(x->round_trip_us,
                                number_of(find_node(document, x->members[i].id), "round_trip_us"));
    cJSON_Delete(document);
}

/* A failure of the first reading is an error and not a verdict: a firewall may be the cause. */
static status read_each(struct admin *a, struct analysis *x, const char *path,
                        void (*use)(struct analysis *, size_t, const char *))
{
    size_t                count = x->canary.node_count;
    struct control_reply *replies = ARENA_ARRAY(a->arena, struct control_reply, count);
    status                st = STATUS_OK;

    for (size_t i = 0; i < count; i++)
        replies[i].address = x->members[i].address;
    control_get_each(a->control, path, a->read_timeout_us, replies, count);
    for (size_t i = 0; i < count; i++) {
        if (st_ok(replies[i].st)) {
            use(x, i, buf_cstr(&replies[i].text));
        } else if (!x->canary.has_begun && st_ok(st)) {
            st = status_wrap(replies[i].st, "could not query node %" PRIu64, x->members[i].id);
        } else {
            note_failure(x, i, "stopped responding");
            st_clear(replies[i].st);
        }
        buf_deinit(&replies[i].text);
    }
    return st;
}

/* Only the peers measure the round trip, so that a slow canary cannot raise its own allowance. Load
 * only adds to a measurement, so the least one counts. */
static void update_round_trip(struct analysis *x)
{
    double *allowed_us = &x->canary.round_trip_us;

    if (x->peers_forward && x->round_trip_us > 0 &&
        (*allowed_us == 0 || x->round_trip_us < *allowed_us))
        *allowed_us = x->round_trip_us;
    x->round_trip_us = 0;
}

static status observe(struct admin *a, struct analysis *x)
{
    uint64_t pause_us = (uint64_t)(option_or(a, "duration_us", DURATION_US) / CANARY_INTERVALS);
    struct timespec pause = {(time_t)(pause_us / 1000000), (long)(pause_us % 1000000 * 1000)};

    for (int i = 0; i <= CANARY_INTERVALS && x->reason == NULL; i++) {
        if (i > 0 && isatty(STDERR_FILENO))
            fprintf(stderr, "measuring interval %d of %d\n", i, CANARY_INTERVALS);
        if (i > 0)
            nanosleep(&pause, NULL);
        TRY_RETURN(read_each(a, x, "/api/v1/statements?sort=calls&limit=1000", read_statements));
        TRY_RETURN(read_each(a, x, "/metrics", read_rpc_time));
        TRY_RETURN(read_each(a, x, "/api/v1/nodes", read_state));
        update_round_trip(x);
        canary_end_reading(&x->canary, x->members[0].holds_leases);
    }
    const char         *reason;
    enum canary_verdict verdict = canary_judge(&x->canary, &reason);

    if (x->reason == NULL) {
        x->verdict = verdict;
        x->reason = reason;
    }
    return STATUS_OK;
}

/* ---- the report ---- */

static void add_counts(struct arena *a, cJSON *o, const char *prefix, struct canary_counts x)
{
    cJSON_AddNumberToObject(o, arena_printf(a, "%scalls", prefix), x.calls);
    cJSON_AddNumberToObject(o, arena_printf(a, "%serrors", prefix), x.errors);
    cJSON_AddItemToObject(o, arena_printf(a, "%smean_us", prefix),
                          x.calls > 0 ? cJSON_CreateNumber(round(x.total_us / x.calls))
                                      : cJSON_CreateNull());
}

static cJSON *describe_statement(struct arena *a, const struct canary_statement *s)
{
    cJSON *o = cJSON_CreateObject();

    http_add_text(o, "id", s->id != CANARY_SUMMARY ? arena_printf(a, "%016" PRIx64, s->id) : NULL);
    http_add_text(o, "statement", s->text);
    http_add_text(o, "finding", findings[s->finding]);
    add_counts(a, o, "", s->own);
    add_counts(a, o, "peers_", s->peers);
    add_counts(a, o, "before_", s->before);
    cJSON_AddNumberToObject(o, "samples", s->samples);
    cJSON_AddNumberToObject(o, "slower_samples", s->slower_samples);
    cJSON_AddNumberToObject(o, "peers_slower_samples", s->peers_slower_samples);
    return o;
}

static void report(struct admin *a, const struct analysis *x, bool is_drained, int *exit)
{
    cJSON *document = http_document(), *list;

    http_add_number(document, "node", x->members[0].id);
    http_add_text(document, "verdict", verdicts[x->verdict].name);
    http_add_text(document, "reason", x->reason);
    cJSON_AddBoolToObject(document, "drained", is_drained);
    list = cJSON_AddArrayToObject(document, "warnings");
    if (x->verdict == CANARY_PASSED && !x->canary.held_leases)
        cJSON_AddItemToArray(
            list,
            cJSON_CreateString("the canary held no leases, so it was tested only as a gateway"));
    list = cJSON_AddArrayToObject(document, "statements");
    for (size_t i = 0; i < x->canary.count; i++) {
        const struct canary_statement *s = &x->canary.statements[i];

        if (s->own.calls + s->peers.calls > 0)
            cJSON_AddItemToArray(list, describe_statement(a->arena, s));
    }
    if (list->child != NULL || !is_human_format(a))
        print_answer(a, document, exit);
    cJSON_Delete(document);
    (void)cli_flush(stdout);
    fprintf(stderr, "canary %s%s: %s\n", verdicts[x->verdict].name,
            is_drained ? " and drained" : "", x->reason);
    *exit = verdicts[x->verdict].exit;
}

status verb_upgrade_canary(struct admin *a, int *exit)
{
    struct analysis x = {.canary = {.arena = a->arena,
                                    .tolerance = option_or(a, "tolerance", TOLERANCE_PERCENT) / 100,
                                    .margin_us = option_or(a, "margin_us", MARGIN_US)}};
    cJSON          *nodes;
    bool            is_drained = false;
    status          st;

    TRY_RETURN(api_get(a, &nodes, "/api/v1/nodes"));
    st = choose_members(a, &x, nodes);
    cJSON_Delete(nodes);
    TRY_RETURN(st);
    TRY_RETURN(observe(a, &x));
    if (x.verdict == CANARY_REJECTED && flag_of(a->values, "drain")) {
        st = drain_node(a, x.members[0].id);
        is_drained = st_ok(st);
        if (!is_drained) /* the exit code still reports the rejection */
            (void)report_error(status_wrap(st, "could not drain the canary"));
    }
    report(a, &x, is_drained, exit);
    return STATUS_OK;
}
