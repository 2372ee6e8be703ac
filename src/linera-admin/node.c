/* linera-admin node ... */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "admin.h"

/* When a node operation is complete, and which count shows its progress. */
struct goal {
    const char *left;  /* "leases" */
    const char *state; /* NULL: complete when the count is 0 */
};

/* The lease count of an unresponsive node is unknown. */
static bool is_known(const cJSON *node, const char *name)
{
    return cJSON_IsNumber(cJSON_GetObjectItem(node, name));
}

static bool is_reached(const struct goal *g, const cJSON *node)
{
    const char *state = text_of(node, "state");

    if (g->state == NULL)
        return is_known(node, g->left) && number_of(node, g->left) == 0;
    return state != NULL && strcmp(state, g->state) == 0;
}

/* Poll until the goal is reached. *document is replaced by the node's latest state. */
static status wait_for(struct admin *a, uint64_t id, const struct goal *g, cJSON **document)
{
    enum { PAUSE_US = 250 * 1000 };
    uint64_t     deadline = now_us() + a->options.timeout_us;
    double       left, shown = -1;
    const cJSON *node;

    while (node = cJSON_GetObjectItem(*document, "node"), !is_reached(g, node)) {
        left = number_of(node, g->left);
        if (isatty(STDERR_FILENO) && left != shown && is_known(node, g->left))
            fprintf(stderr, "node %" PRIu64 ": %.0f %s left\n", id, shown = left, g->left);
        if (now_us() > deadline && !is_known(node, g->left))
            return status_new(ST_TIMED_OUT, "node %" PRIu64 " is not responding", id);
        if (now_us() > deadline)
            return status_hint(
                status_new(ST_TIMED_OUT, "node %" PRIu64 " still has %.0f %s", id, left, g->left),
                "the operation continues; run the same command to keep waiting");
        usleep(PAUSE_US);
        cJSON_Delete(*document);
        *document = NULL;
        TRY_RETURN(api_get(a, document, "/api/v1/nodes/%" PRIu64, id));
    }
    return STATUS_OK;
}

static uint64_t node_of(const struct admin *a)
{
    return (uint64_t)number_of(a->values, "node");
}

static status change_and_wait(struct admin *a, const struct goal *goal, int *exit)
{
    cJSON *node;
    status st;

    TRY_RETURN(send_request(a, &node));
    st = wait_for(a, node_of(a), goal, &node);
    if (st_ok(st))
        print_answer(a, node, exit);
    cJSON_Delete(node);
    return st;
}

static const struct goal drained = {.left = "leases"};

status verb_node_drain(struct admin *a, int *exit)
{
    return change_and_wait(a, &drained, exit);
}

status drain_node(struct admin *a, uint64_t id)
{
    cJSON *node;
    status st;

    TRY_RETURN(
        api_send(a, "POST", cJSON_CreateObject(), &node, "/api/v1/nodes/%" PRIu64 "/drain", id));
    st = wait_for(a, id, &drained, &node);
    cJSON_Delete(node);
    return st;
}

/* Describe the action and ask for confirmation. Sets *exit to nonzero if it must not proceed. */
static status confirm_decommission(struct admin *a, uint64_t id, int *exit)
{
    cJSON       *document;
    const cJSON *node;

    TRY_RETURN(api_get(a, &document, "/api/v1/nodes/%" PRIu64, id));
    node = cJSON_GetObjectItem(document, "node");
    fprintf(stderr,
            "%s: node %" PRIu64
            " will move its %.0f replicas to other nodes and then be removed permanently",
            PROGRAM, id, number_of(node, "ranges"));
    cJSON_Delete(document);
    confirm(exit);
    return STATUS_OK;
}

status verb_node_decommission(struct admin *a, int *exit)
{
    static const struct goal goal = {.left = "ranges", .state = "decommissioned"};

    if (!flag_of(a->values, "yes"))
        TRY_RETURN(confirm_decommission(a, node_of(a), exit));
    return *exit == CLI_DONE ? change_and_wait(a, &goal, exit) : STATUS_OK;
}

/* ---- node latency ---- */

/* The node pairs of a response, row by row. */
struct matrix {
    struct arena *arena;
    const cJSON **pairs;
    int           size;
};

static const char *matrix_name(const void *source, int column)
{
    const struct matrix *m = source;

    if (column < 2)
        return column == 0 ? "From" : "Region";
    return arena_printf(m->arena, "To %.0f, ms", number_of(m->pairs[column - 2], "to"));
}

static const char *matrix_cell(const void *source, int row, int column)
{
    const struct matrix *m = source;
    const cJSON         *pair = m->pairs[row * m->size + MAX(column - 2, 0)];

    if (column < 2)
        return column == 0 ? arena_printf(m->arena, "%.0f", number_of(pair, "from"))
                           : text_of(pair, "from_region");
    if (row == column - 2)
        return "-";
    if (!cJSON_IsNumber(cJSON_GetObjectItem(pair, "round_trip_us")))
        return "?";
    return arena_printf(m->arena, "%.1f", number_of(pair, "round_trip_us") / 1000);
}

static enum table_kind matrix_kind(const void *source, int column)
{
    (void)source;
    return column == 1 ? TABLE_TEXT : TABLE_NUMBER;
}

static void print_matrix(struct admin *a, const cJSON *list)
{
    int           count = 0;
    struct matrix m = {
        a->arena, ARENA_ARRAY(a->arena, const cJSON *, (size_t)cJSON_GetArraySize(list) + 1), 0};
    const cJSON *pair;

    cJSON_ArrayForEach(pair, list) m.pairs[count++] = pair;
    while ((m.size + 1) * (m.size + 1) <= count)
        m.size++;
    table_print(&(struct table){&m, m.size + 2, m.size, matrix_name, matrix_cell, matrix_kind},
                &(struct table_style){.format = TABLE_FORMAT_TABLE,
                                      .uncounted = true,
                                      .bare = a->options.no_header,
                                      .out = stdout,
                                      .terminal = isatty(STDOUT_FILENO)});
}

status verb_node_latency(struct admin *a, int *exit)
{
    cJSON *document;

    TRY_RETURN(send_request(a, &document));
    if (a->options.format == TABLE_FORMAT_TABLE)
        print_matrix(a, cJSON_GetObjectItem(document, "latencies"));
    else
        print_answer(a, document, exit);
    cJSON_Delete(document);
    return STATUS_OK;
}
