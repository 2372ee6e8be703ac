/* The verbs for the cluster as a whole. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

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

/* What of it is only for being read is added to the document, which then has it in every format. */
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
    status st = ask(a, &findings, "/api/v1/findings");

    if (st_ok(st)) {
        add_counts(cluster, findings);
        print_object(a, cluster, NULL, cluster_columns);
    }
    if (st_ok(st) && is_for_eyes(a)) {
        print_list(a, cluster, "nodes", operation_of_verb("node list")->columns);
        if (number_of(cluster, "finding_count") > 0)
            printf("\"%s doctor\" says what is wrong, and what to do.\n", PROGRAM);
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

/* For eyes a finding is a line, and what to do about it one below: both are too long for a table.
 */
static void print_findings(const cJSON *list)
{
    const cJSON *f;

    if (cJSON_GetArraySize(list) == 0)
        printf("nothing is wrong\n");
    cJSON_ArrayForEach(f, list) printf("%s: %s\n    %s\n", text_of(f, "severity"),
                                       text_of(f, "what"), text_of(f, "advice"));
}

status verb_doctor(struct admin *a, int *exit)
{
    cJSON       *findings;
    const cJSON *list;

    TRY_RETURN(send_request(a, &findings));
    list = cJSON_GetObjectItem(findings, "findings");
    st_clear(correct_findings(a, list)); /* after an error the node's own view is shown */
    if (a->options.format == TABLE_FORMAT_TABLE)
        print_findings(list);
    else
        print_answer(a, findings, exit);
    if (cJSON_GetArraySize(list) > 0)
        *exit = CLI_VIOLATION;
    cJSON_Delete(findings);
    return STATUS_OK;
}

/* ---- events ---- */

/* What comes later must fit below what is printed already: no frames, no second header. */
static status follow(struct admin *a, double last)
{
    cJSON       *events;
    const cJSON *e;

    if (a->options.format == TABLE_FORMAT_TABLE)
        a->options.format = TABLE_FORMAT_TSV;
    if (a->options.format == TABLE_FORMAT_JSON)
        a->options.format = TABLE_FORMAT_NDJSON;
    a->options.header = false;
    for (;;) {
        TRY_RETURN(ask(a, &events, "/api/v1/events?limit=1000&cursor=%.0f", last));
        print_list(a, events, "events", a->operation->columns);
        if (fflush(stdout) != 0)
            return STATUS_OK; /* cli_finish() says it */
        cJSON_ArrayForEach(e, cJSON_GetObjectItem(events, "events")) last = number_of(e, "id");
        cJSON_Delete(events);
        arena_reset(a->arena);
        sleep(1);
    }
}

status verb_events(struct admin *a, int *exit)
{
    return flag_of(a->values, "follow") ? follow(a, 0) : verb_plain(a, exit);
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
    TRY_RETURN(ask(a, &nodes, "/api/v1/nodes"));
    versions = cJSON_CreateObject();
    cJSON_AddNumberToObject(versions, "version", 1);
    list = cJSON_AddArrayToObject(versions, "versions");
    add_version(list, PROGRAM, NULL, LINERA_VERSION);
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(nodes, "nodes"))
        add_version(list, "linera-node", cJSON_GetObjectItem(node, "id"), text_of(node, "version"));
    print_list(a, versions, "versions", columns);
    cJSON_Delete(versions);
    cJSON_Delete(nodes);
    return STATUS_OK;
}
