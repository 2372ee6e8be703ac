/* linera-admin recover: loss-of-quorum recovery. Ranges that have permanently lost a majority
 * continue with their surviving replicas. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin.h"

enum { PAUSE_US = 250 * 1000 };

static const struct answer_column loss_columns[] = {
    COLUMN("Range", "id", NUMBER),   COLUMN("From", "start_key", TEXT),
    COLUMN("To", "end_key", TEXT),   COLUMN("Table", "table", TEXT),
    COLUMN("Left on", "left", LIST), {0},
};

/* ---- what is lost ---- */

struct losses {
    cJSON *nodes;       /* the unresponsive nodes */
    cJSON *ranges;      /* a document with the unavailable ranges */
    int    count;       /* unavailable ranges with a surviving replica */
    int    leaderless;  /* those among them whose descriptors have a quorum */
    int    gaps;        /* spans with no surviving replica */
    bool   was_down;    /* a node has been unresponsive since the command started */
    bool   may_be_down; /* a node still counts as live, but its connection has closed */
    double named_live;  /* a node that the operator has named, and that counts as live; 0: none */
};

static void losses_free(struct losses *l)
{
    cJSON_Delete(l->nodes);
    cJSON_Delete(l->ranges);
}

static bool is_gone(const cJSON *node)
{
    const char *state = text_of(node, "state");

    return state != NULL && (strcmp(state, "lost") == 0 || strcmp(state, "decommissioned") == 0);
}

static bool is_named(const struct admin *a, double node_id)
{
    const cJSON *id;

    cJSON_ArrayForEach(id, cJSON_GetObjectItem(a->values, "node"))
    {
        if (id->valuedouble == node_id)
            return true;
    }
    return false;
}

static status find_nodes(struct admin *a, struct losses *l)
{
    cJSON       *document;
    const cJSON *node;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes"));
    l->nodes = cJSON_CreateArray();
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(document, "nodes"))
    {
        if (is_gone(node))
            continue;
        if (!flag_of(node, "live")) {
            cJSON_AddItemToArray(l->nodes, cJSON_CreateNumber(number_of(node, "id")));
            continue;
        }
        l->may_be_down |= cJSON_IsFalse(cJSON_GetObjectItem(node, "connected"));
        if (is_named(a, number_of(node, "id")))
            l->named_live = number_of(node, "id");
    }
    cJSON_Delete(document);
    return STATUS_OK;
}

static void add_text(cJSON *o, const char *name, const char *text)
{
    cJSON_AddItemToObject(o, name, text != NULL ? cJSON_CreateString(text) : cJSON_CreateNull());
}

static bool is_first_span(const cJSON *range)
{
    return number_of(range, "span") <= 1;
}

/* `range` is NULL if no known range begins there. */
static void add_loss(struct losses *l, const cJSON *range, const char *start, const char *end)
{
    cJSON       *o = cJSON_CreateObject(), *left;
    const cJSON *replica;

    cJSON_AddItemToObject(
        o, "id", range != NULL ? cJSON_CreateNumber(number_of(range, "id")) : cJSON_CreateNull());
    add_text(o, "start_key", start);
    add_text(o, "end_key", end);
    add_text(o, "table", range != NULL ? text_of(range, "table") : NULL);
    left = cJSON_AddArrayToObject(o, "left");
    cJSON_ArrayForEach(replica, cJSON_GetObjectItem(range, "replicas"))
    {
        if (cJSON_IsTrue(cJSON_GetObjectItem(replica, "live")))
            cJSON_AddItemToArray(left, cJSON_CreateNumber(number_of(replica, "node")));
    }
    cJSON_AddItemToArray(cJSON_GetObjectItem(l->ranges, "ranges"), o);
    l->count += range != NULL && is_first_span(range);
    l->gaps += range == NULL;
}

static bool is_same(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

/* The ranges cover the key space without gaps, unless all replicas of a range are lost. */
static status find_losses(struct admin *a, struct losses *l)
{
    cJSON       *document = NULL;
    const cJSON *range;
    const char  *end = NULL;
    bool         is_first = true;

    *l = (struct losses){.was_down = l->was_down};
    TRY_RETURN(find_nodes(a, l));
    l->was_down |= cJSON_GetArraySize(l->nodes) > 0;
    TRY_RETURN(api_get_all(a, "/api/v1/ranges", "", "ranges", &document));
    l->ranges = cJSON_CreateObject();
    cJSON_AddArrayToObject(l->ranges, "ranges");
    cJSON_ArrayForEach(range, cJSON_GetObjectItem(document, "ranges"))
    {
        const char *start = text_of(range, "start_key");
        bool        has_quorum = cJSON_IsTrue(cJSON_GetObjectItem(range, "quorum"));

        if (!is_same(end, start))
            add_loss(l, NULL, end, start);
        end = text_of(range, "end_key");
        if (!has_quorum ||
            (l->was_down && !cJSON_IsNumber(cJSON_GetObjectItem(range, "leaseholder")))) {
            add_loss(l, range, start, end);
            l->leaderless += has_quorum && is_first_span(range);
        }
        is_first = false;
    }
    if (end != NULL || is_first)
        add_loss(l, NULL, end, NULL);
    cJSON_Delete(document);
    return STATUS_OK;
}

static status refresh_losses(struct admin *a, struct losses *l)
{
    losses_free(l);
    return find_losses(a, l);
}

/* A survivor that has missed replica moves lists live nodes, but they never elect a leader.
 * And a node counts as live for some seconds after it has ended. */
static status await_elections(struct admin *a, struct losses *l)
{
    enum { ELECTIONS_US = 5 * 1000 * 1000 };

    for (uint64_t deadline = now_us() + ELECTIONS_US;; usleep(PAUSE_US)) {
        TRY_RETURN(refresh_losses(a, l));
        if ((l->leaderless == 0 && !l->may_be_down && l->named_live == 0) || now_us() > deadline)
            return STATUS_OK;
    }
}

/* The range list does not show which tables lie in the gaps. */
static status name_gaps(struct admin *a, const struct losses *l)
{
    cJSON       *findings, *loss;
    const cJSON *gap;

    if (l->gaps == 0)
        return STATUS_OK;
    TRY_RETURN(api_get(a, &findings, "/api/v1/findings"));
    cJSON_ArrayForEach(loss, cJSON_GetObjectItem(l->ranges, "ranges"))
    {
        cJSON_ArrayForEach(gap, cJSON_GetObjectItem(findings, "gaps"))
        {
            if (text_of(gap, "tables") != NULL &&
                is_same(text_of(gap, "start_key"), text_of(loss, "start_key")))
                replace_text(loss, "table", text_of(gap, "tables"));
        }
    }
    cJSON_Delete(findings);
    return STATUS_OK;
}

/* ---- checking that nodes are really lost ---- */

enum { PROBE_TIMEOUT_US = 2 * 1000 * 1000 };

/* A hung process accepts connections but never responds. A node without a quorum may be unable to
 * authenticate the caller, and a node with an expired certificate is still running. */
static bool is_reply_of(struct control_reply *reply, const cJSON *node)
{
    enum status_code code = status_code(reply->st);
    cJSON           *document = cJSON_Parse(buf_cstr(&reply->text));
    bool             is_there = st_ok(reply->st)
                                    ? number_of(document, "node") == number_of(node, "id")
                                    : code == ST_TIMED_OUT || code == ST_CANNOT_CONNECT_NOW ||
                              code == ST_INSUFFICIENT_PRIVILEGE || code == ST_INVALID_AUTHORIZATION;

    cJSON_Delete(document);
    return is_there;
}

static bool is_silent(const cJSON *node)
{
    return !cJSON_IsTrue(cJSON_GetObjectItem(node, "live")) && !is_gone(node);
}

/* Find the unresponsive nodes that this machine can reach, although the queried node may not. The
 * caller frees *out. */
static status find_cut_off(struct admin *a, uint64_t timeout_us, cJSON **out)
{
    cJSON       *document;
    const cJSON *node;
    size_t       count = 0;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes"));
    const cJSON          *nodes = cJSON_GetObjectItem(document, "nodes");
    size_t                capacity = (size_t)cJSON_GetArraySize(nodes) + 1;
    const cJSON         **silent = ARENA_ARRAY(a->arena, const cJSON *, capacity);
    struct control_reply *replies = ARENA_ARRAY(a->arena, struct control_reply, capacity);

    cJSON_ArrayForEach(node, nodes)
    {
        if (!is_silent(node) || text_of(node, "http") == NULL)
            continue;
        silent[count] = node;
        replies[count++].address = text_of(node, "http");
    }
    control_get_each(a->control, "/api/v1/cluster", timeout_us, replies, count);
    *out = cJSON_CreateArray();
    for (size_t i = 0; i < count; i++) {
        if (is_reply_of(&replies[i], silent[i]))
            cJSON_AddItemToArray(*out, cJSON_Duplicate(silent[i], true));
        st_clear(replies[i].st);
        buf_deinit(&replies[i].text);
    }
    cJSON_Delete(document);
    return STATUS_OK;
}

static status refuse_node(const cJSON *node)
{
    return status_hint(status_new(ST_WRONG_STATE,
                                  "node %.0f is cut off, not lost: it responds at %s",
                                  number_of(node, "id"), text_of(node, "http")),
                       "repair the network between the nodes; otherwise writes that it "
                       "acknowledged would be lost");
}

static void replace_advice(cJSON *finding, const char *advice)
{
    replace_text(finding, "advice", advice);
    cJSON_DeleteItemFromObject(finding, "command");
    cJSON_AddNullToObject(finding, "command");
}

static void note_cut_off(struct admin *a, const cJSON *findings, const cJSON *node)
{
    cJSON *f;

    cJSON_ArrayForEach(f, findings)
    {
        if (is_same(text_of(f, "rule"), "quorum-lost"))
            replace_advice(f, "nodes are cut off, not lost; repair the network connection to them");
        if (!is_same(text_of(f, "rule"), "node-down") ||
            number_of(f, "node") != number_of(node, "id"))
            continue;
        replace_text(f, "rule", "cut-off");
        replace_text(
            f, "what",
            arena_printf(
                a->arena,
                "node %.0f is cut off from the queried node: this machine can reach it at %s",
                number_of(node, "id"), text_of(node, "http")));
        replace_advice(f, "repair the network between the nodes; the node is not lost");
    }
}

/* Uses a shorter timeout than check_lost(), because the operator is waiting and no node is declared
 * lost. */
status correct_findings(struct admin *a, const cJSON *findings)
{
    const cJSON *f, *node;
    cJSON       *cut_off;
    bool         is_any_down = false;

    cJSON_ArrayForEach(f, findings) is_any_down |= is_same(text_of(f, "rule"), "node-down");
    if (!is_any_down)
        return STATUS_OK;
    TRY_RETURN(find_cut_off(a, PROBE_TIMEOUT_US / 2, &cut_off));
    cJSON_ArrayForEach(node, cut_off) note_cut_off(a, findings, node);
    cJSON_Delete(cut_off);
    return STATUS_OK;
}

/* Check what the queried node has found at the addresses of the other nodes. */
static status check_findings(struct admin *a)
{
    cJSON       *findings;
    const cJSON *f;
    status       st = STATUS_OK;

    TRY_RETURN(api_get(a, &findings, "/api/v1/findings"));
    cJSON_ArrayForEach(f, cJSON_GetObjectItem(findings, "findings"))
    {
        const char *rule = text_of(f, "rule");

        if (st_ok(st) && (strcmp(rule, "cut-off") == 0 || strcmp(rule, "other-cluster") == 0))
            st = status_hint(status_new(ST_WRONG_STATE, "%s", text_of(f, "what")), "%s",
                             text_of(f, "advice"));
    }
    cJSON_Delete(findings);
    return st;
}

/* Probe every known address before any node is declared lost. */
static status check_lost(struct admin *a)
{
    cJSON *cut_off;
    status st;

    TRY_RETURN(check_findings(a));
    TRY_RETURN(find_cut_off(a, PROBE_TIMEOUT_US, &cut_off));
    st = cut_off->child != NULL ? refuse_node(cut_off->child) : STATUS_OK;
    cJSON_Delete(cut_off);
    return st;
}

/* Whether an earlier run of this command has already declared the node lost. Of several nodes, one
 * may have been down long enough before the others. */
static status is_declared_lost(struct admin *a, double id, bool *out)
{
    cJSON       *document;
    const cJSON *node;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes"));
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(document, "nodes"))
    {
        if (cJSON_GetObjectItem(node, "id")->valuedouble == id)
            *out = is_gone(node);
    }
    cJSON_Delete(document);
    return STATUS_OK;
}

/* The operator must list the nodes to declare lost. Sets *exit if the IDs are missing or do not
 * match. */
static status check_numbers(struct admin *a, const cJSON *nodes, int *exit)
{
    const cJSON *given = cJSON_GetObjectItem(a->values, "node"), *node, *id;
    int          named = 0, before = 0;

    cJSON_ArrayForEach(id, given)
    {
        bool is_done = false;

        TRY_RETURN(is_declared_lost(a, id->valuedouble, &is_done));
        before += is_done;
    }
    cJSON_ArrayForEach(node, nodes) named += is_named(a, node->valuedouble);
    if (named == cJSON_GetArraySize(nodes) && named + before == cJSON_GetArraySize(given))
        return STATUS_OK;
    fprintf(stderr, "\n%s: %s: %s recover", PROGRAM,
            cJSON_GetArraySize(given) == 0 ? "to declare them lost, list them"
                                           : "these are the nodes that are not responding",
            PROGRAM);
    cJSON_ArrayForEach(node, nodes) fprintf(stderr, " %.0f", node->valuedouble);
    fprintf(stderr, "\n");
    *exit = CLI_USAGE;
    return STATUS_OK;
}

/* ---- recovery ---- */

/* "node 2", "nodes 2, 3" */
static void print_nodes(const cJSON *nodes)
{
    const cJSON *node;

    fprintf(stderr, "node%s", cJSON_GetArraySize(nodes) > 1 ? "s" : "");
    cJSON_ArrayForEach(node, nodes)
        fprintf(stderr, "%s %.0f", node != nodes->child ? "," : "", node->valuedouble);
}

static void announce(const struct losses *l)
{
    if (l->count == 0)
        fprintf(stderr, "%s: these keys have no replica without ", PROGRAM);
    else
        fprintf(stderr, "%s: %d range%s no quorum without ", PROGRAM, l->count,
                l->count > 1 ? "s have" : " has");
    print_nodes(l->nodes);
    fprintf(stderr,
            ". Make sure that they are shut down and stay down; otherwise there will be two "
            "diverging databases. Nodes that are declared lost can never rejoin. The surviving "
            "replicas take over: recent commits that only the lost nodes acknowledged may be "
            "missing, and indexes may be inconsistent with their tables");
    if (l->gaps > 0 && l->count > 0)
        fprintf(stderr, "; no replica survives of %d more key spans", l->gaps);
}

static status declare_lost(struct admin *a, const cJSON *nodes)
{
    const cJSON *node;

    cJSON_ArrayForEach(node, nodes)
    {
        cJSON *answer = NULL;
        status st =
            api_send(a, "POST", NULL, &answer, "/api/v1/nodes/%.0f/give-up", node->valuedouble);

        cJSON_Delete(answer);
        if (st_ok(st))
            continue;
        for (const cJSON *done = nodes->child; done != node; done = done->next)
            fprintf(stderr, "%s: node %.0f has been declared lost\n", PROGRAM, done->valuedouble);
        return status_wrap(st, "cannot declare node %.0f lost", node->valuedouble);
    }
    return STATUS_OK;
}

/* *l is replaced by the latest state. */
static status await_ranges(struct admin *a, struct losses *l)
{
    uint64_t deadline = now_us() + a->options.timeout_us;
    int      shown = 0;

    while (l->count > 0) {
        if (isatty(STDERR_FILENO) && l->count != shown)
            fprintf(stderr, "%d ranges remaining\n", shown = l->count);
        if (now_us() > deadline)
            return status_hint(status_new(ST_TIMED_OUT, "%d ranges still have no quorum", l->count),
                               "linera-admin recover --dry-run lists them; nodes started since "
                               "then must be running, or be declared lost too");
        usleep(PAUSE_US);
        TRY_RETURN(refresh_losses(a, l));
    }
    return STATUS_OK;
}

static void show(struct admin *a, const struct losses *l)
{
    print_list(a, l->ranges, "ranges", loss_columns);
}

static status recover(struct admin *a, struct losses *l, int *exit)
{
    if (l->count > 0 && cJSON_GetArraySize(l->nodes) == 0)
        return status_hint(status_new(ST_WRONG_STATE, "all nodes are responding"),
                           "The ranges should regain a quorum shortly; see linera-admin doctor.");
    TRY_RETURN(check_lost(a));
    TRY_RETURN(name_gaps(a, l));
    show(a, l);
    announce(l);
    if (!flag_of(a->values, "dry_run"))
        TRY_RETURN(check_numbers(a, l->nodes, exit));
    if (*exit != CLI_DONE)
        return STATUS_OK;
    if (flag_of(a->values, "yes") || flag_of(a->values, "dry_run"))
        fprintf(stderr, "\n");
    else
        confirm(exit);
    if (flag_of(a->values, "dry_run") || *exit != CLI_DONE)
        return STATUS_OK;
    TRY_RETURN(declare_lost(a, l->nodes));
    return await_ranges(a, l);
}

status verb_recover(struct admin *a, int *exit)
{
    struct losses l = {0};
    status        st = await_elections(a, &l);
    bool          names_nodes = cJSON_GetArraySize(cJSON_GetObjectItem(a->values, "node")) > 0;
    bool          gives_up_gaps =
        st_ok(st) && l.count == 0 && l.gaps > 0 && names_nodes && cJSON_GetArraySize(l.nodes) > 0;

    if (st_ok(st) && (l.count > 0 || gives_up_gaps))
        st = recover(a, &l, exit);
    else if (st_ok(st) && l.named_live != 0)
        st = status_hint(
            status_new(ST_WRONG_STATE, "node %.0f still counts as running", l.named_live),
            "stop it for good, wait 10 s, and run this command again");
    else if (st_ok(st) && l.gaps == 0)
        fprintf(stderr, "%s: every range has a quorum\n", PROGRAM);
    if (st_ok(st) && l.count == 0 && !gives_up_gaps)
        st = name_gaps(a, &l);
    if (st_ok(st) && l.gaps > 0 && l.count == 0 && *exit == CLI_DONE) {
        if (!gives_up_gaps)
            show(a, &l);
        fprintf(stderr, "%s: no replica of these keys survives\n", PROGRAM);
        *exit = CLI_VIOLATION;
    }
    losses_free(&l);
    return st;
}
