/* The verbs for the cluster as a whole. */
#include <inttypes.h>
#include <string.h>

#include "admin.h"
#include "base/version.h"

static const struct answer_column cluster_columns[] = {
    COLUMN("Cluster", "id", TEXT),
    COLUMN("State", "state", TEXT),
    COLUMN("Software", "software", TEXT),
    COLUMN("PostgreSQL", "postgresql", TEXT),
    COLUMN("Nodes", "node_count", NUMBER),
    COLUMN("Live", "live_count", NUMBER),
    COLUMN("Findings", "finding_count", NUMBER),
    {0},
};

/* ---- init, status ---- */

/* The counts that the table shows are added to the document, so that every format has them. */
static void add_counts(cJSON *cluster, const cJSON *findings)
{
    const cJSON *nodes = cJSON_GetObjectItem(cluster, "nodes"), *node;
    int          live = 0;

    cJSON_ArrayForEach(node, nodes) live += cJSON_IsTrue(cJSON_GetObjectItem(node, "live"));
    cJSON_AddNumberToObject(cluster, "node_count", cJSON_GetArraySize(nodes));
    cJSON_AddNumberToObject(cluster, "live_count", live);
    cJSON_AddNumberToObject(cluster, "finding_count",
                            cJSON_GetArraySize(cJSON_GetObjectItem(findings, "findings")));
}

/* Frees the cluster's document. */
static status show_cluster(struct admin *a, cJSON *cluster)
{
    cJSON *findings = NULL;
    status st = api_get(a, &findings, "/api/v1/findings");

    if (st_ok(st)) {
        add_counts(cluster, findings);
        print_object(a, cluster, NULL, cluster_columns);
    }
    if (st_ok(st) && is_human_format(a)) {
        print_list(a, cluster, "nodes", operation_of_verb("node list")->columns);
        if (number_of(cluster, "finding_count") > 0)
            printf("Run \"%s doctor\" for details and advice.\n", PROGRAM);
    }
    cJSON_Delete(findings);
    cJSON_Delete(cluster);
    return st;
}

status verb_status(struct admin *a, int *exit)
{
    cJSON *cluster;

    (void)exit;
    TRY_RETURN(send_request(a, &cluster));
    return show_cluster(a, cluster);
}

/* ---- doctor ---- */

/* Escapes newlines the way text_put() escapes other control characters. */
static void print_line(FILE *out, const char *text)
{
    for (const char *end; (end = strchr(text, '\n')) != NULL; text = end + 1) {
        text_put(out, text, (size_t)(end - text), true);
        fputs("\\x0A", out);
    }
    text_put(out, text, strlen(text), true);
    fputc('\n', out);
}

/* Each finding is one line, with its advice on the next; both are too long for a table. The runbook
 * lists findings by rule. Findings can contain names and statements from any user. */
static void print_findings(struct admin *a, FILE *out, const cJSON *list)
{
    const cJSON *f;

    cJSON_ArrayForEach(f, list)
    {
        print_line(out, arena_printf(a->arena, "%s: %s [%s]", text_of(f, "severity"),
                                     text_of(f, "what"), text_of(f, "rule")));
        print_line(out, arena_printf(a->arena, "    %s", text_of(f, "advice")));
    }
}

/* Scripts take rows on standard output as a verdict, so the workload's findings become rows only
 * with --strict. People get them in any case. */
static void merge_workload(const struct admin *a, cJSON *findings, bool is_strict)
{
    cJSON *workload = cJSON_GetObjectItem(findings, "workload");

    if (a->options.format == TABLE_FORMAT_JSON ||
        (a->options.format != TABLE_FORMAT_TABLE && !is_strict))
        return;
    while (cJSON_GetArraySize(workload) > 0)
        cJSON_AddItemToArray(cJSON_GetObjectItem(findings, "findings"),
                             cJSON_DetachItemFromArray(workload, 0));
}

status verb_doctor(struct admin *a, int *exit)
{
    enum { DOCTOR_US = 3 * API_TIMEOUT_US }; /* the node waits for its peers several times */
    cJSON       *findings;
    const cJSON *list, *workload;
    bool         is_strict = flag_of(a->values, "strict"), has_failed;

    a->read_timeout_us = a->options.has_timeout ? a->options.timeout_us : DOCTOR_US;
    TRY_RETURN(send_request(a, &findings));
    list = cJSON_GetObjectItem(findings, "findings");
    st_clear(correct_findings(a, list)); /* on error, show the node's own view */
    workload = cJSON_GetObjectItem(findings, "workload");
    has_failed = cJSON_GetArraySize(list) > 0 || (is_strict && cJSON_GetArraySize(workload) > 0);
    merge_workload(a, findings, is_strict);
    if (a->options.format != TABLE_FORMAT_TABLE)
        print_answer(a, findings, exit);
    else if (cJSON_GetArraySize(list) == 0)
        printf("nothing is wrong\n");
    else
        print_findings(a, stdout, list);
    fflush(stdout);
    if (a->options.format != TABLE_FORMAT_JSON) {
        print_findings(a, stderr, workload);
        print_findings(a, stderr, cJSON_GetObjectItem(findings, "notes"));
    }
    if (has_failed)
        *exit = CLI_VIOLATION;
    cJSON_Delete(findings);
    return STATUS_OK;
}

/* ---- version ---- */

static void add_version(cJSON *list, const char *program, const cJSON *node, const char *version)
{
    cJSON *o = cJSON_CreateObject();

    cJSON_AddStringToObject(o, "program", program);
    if (node != NULL)
        cJSON_AddNumberToObject(o, "node", node->valuedouble);
    else
        cJSON_AddNullToObject(o, "node");
    cJSON_AddStringToObject(o, "version", version != NULL ? version : "unknown");
    cJSON_AddItemToArray(list, o);
}

status verb_version(struct admin *a, int *exit)
{
    static const struct answer_column columns[] = {
        COLUMN("Program", "program", TEXT),
        COLUMN("Node", "node", NUMBER),
        COLUMN("Version", "version", TEXT),
        {0},
    };
    cJSON       *nodes, *versions, *list;
    const cJSON *node;

    (void)exit;
    TRY_RETURN(api_get(a, &nodes, "/api/v1/nodes"));
    versions = cJSON_CreateObject();
    cJSON_AddNumberToObject(versions, "version", 1);
    list = cJSON_AddArrayToObject(versions, "versions");
    add_version(list, PROGRAM, NULL, LINERA_VERSION);
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(nodes, "nodes"))
    {
        add_version(list, "linera-node", cJSON_GetObjectItem(node, "id"), text_of(node, "version"));
    }
    print_list(a, versions, "versions", columns);
    cJSON_Delete(versions);
    cJSON_Delete(nodes);
    return STATUS_OK;
}
