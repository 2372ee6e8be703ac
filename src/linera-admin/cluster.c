/* The verbs for the cluster as a whole. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "admin.h"
#include "base/version.h"

static const struct column cluster_columns[] = {
    {"Cluster", "id", COLUMN_TEXT},
    {"State", "state", COLUMN_TEXT},
    {"Software", "software", COLUMN_TEXT},
    {"PostgreSQL", "postgresql", COLUMN_TEXT},
    {"Nodes", "node_count", COLUMN_NUMBER},
    {"Live", "live_count", COLUMN_NUMBER},
    {"Findings", "finding_count", COLUMN_NUMBER},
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
        print_object(a, cluster, NULL, cluster_columns, ARRAY_LEN(cluster_columns));
    }
    if (st_ok(st) && is_for_eyes(a)) {
        print_list(a, cluster, "nodes", node_columns, node_column_count);
        if (number_of(cluster, "finding_count") > 0)
            printf("\"%s doctor\" says what is wrong, and what to do.\n", PROGRAM);
    }
    cJSON_Delete(findings);
    cJSON_Delete(cluster);
    return st;
}

status verb_init(struct admin *a, int *exit)
{
    cJSON *cluster;
    status st = ask_to(a, "POST", NULL, &cluster, "/api/v1/cluster");

    (void)exit;
    if (!st_ok(st))
        return status_wrap(st, "cannot found a cluster");
    return show_cluster(a, cluster);
}

status verb_status(struct admin *a, int *exit)
{
    cJSON *cluster;

    (void)exit;
    TRY_RETURN(ask(a, &cluster, "/api/v1/cluster"));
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
    static const struct column columns[] = {
        {"Severity", "severity", COLUMN_TEXT}, {"Rule", "rule", COLUMN_TEXT},
        {"Node", "node", COLUMN_NUMBER},       {"Range", "range", COLUMN_NUMBER},
        {"What", "what", COLUMN_TEXT},         {"Advice", "advice", COLUMN_TEXT},
    };
    cJSON       *findings;
    const cJSON *list;

    TRY_RETURN(ask(a, &findings, "/api/v1/findings"));
    list = cJSON_GetObjectItem(findings, "findings");
    st_clear(correct_findings(a, list)); /* after an error the node's own view is shown */
    if (a->options.format == TABLE_FORMAT_TABLE)
        print_findings(list);
    else
        print_list(a, findings, "findings", columns, ARRAY_LEN(columns));
    if (cJSON_GetArraySize(list) > 0)
        *exit = CLI_VIOLATION;
    cJSON_Delete(findings);
    return STATUS_OK;
}

/* ---- events ---- */

static const struct column event_columns[] = {
    {"Time", "time", COLUMN_TEXT},   {"Type", "type", COLUMN_TEXT},
    {"Node", "node", COLUMN_NUMBER}, {"Range", "range", COLUMN_NUMBER},
    {"Event", "text", COLUMN_TEXT},
};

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
        print_list(a, events, "events", event_columns, ARRAY_LEN(event_columns));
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
    cJSON *events;

    (void)exit;
    if (a->options.follow)
        return follow(a, 0);
    TRY_RETURN(ask_all(a, "/api/v1/events", "", "events", &events));
    print_list(a, events, "events", event_columns, ARRAY_LEN(event_columns));
    cJSON_Delete(events);
    return STATUS_OK;
}

/* ---- settings ---- */

static const struct column setting_columns[] = {
    {"Setting", "name", COLUMN_TEXT},
    {"Value", "value", COLUMN_TEXT},
    {"Default", "default", COLUMN_TEXT},
    {"For", "text", COLUMN_TEXT},
};

status verb_settings(struct admin *a, int *exit)
{
    cJSON *settings;

    (void)exit;
    TRY_RETURN(ask(a, &settings, "/api/v1/settings"));
    print_list(a, settings, "settings", setting_columns, ARRAY_LEN(setting_columns));
    cJSON_Delete(settings);
    return STATUS_OK;
}

/* The bare value, which is what scripts want; with json the whole setting. */
static void show_setting(struct admin *a, cJSON *document)
{
    const cJSON *setting = cJSON_GetObjectItem(document, "setting");

    if (a->options.format == TABLE_FORMAT_JSON || a->options.format == TABLE_FORMAT_NDJSON)
        print_json(a->options.format == TABLE_FORMAT_JSON ? document : setting);
    else
        printf("%s\n", text_of(setting, "value"));
    cJSON_Delete(document);
}

status verb_settings_get(struct admin *a, int *exit)
{
    cJSON *setting;

    (void)exit;
    TRY_RETURN(ask(a, &setting, "/api/v1/settings/%s", escaped(a, a->words[0])));
    show_setting(a, setting);
    return STATUS_OK;
}

status verb_settings_set(struct admin *a, int *exit)
{
    cJSON *body = cJSON_CreateObject(), *setting;
    status st;

    (void)exit;
    cJSON_AddStringToObject(body, "value", a->words[1]);
    st = ask_to(a, "PUT", body, &setting, "/api/v1/settings/%s", escaped(a, a->words[0]));
    if (!st_ok(st))
        return status_wrap(st, "cannot set \"%s\"", a->words[0]);
    show_setting(a, setting);
    return STATUS_OK;
}

status verb_settings_reset(struct admin *a, int *exit)
{
    cJSON *setting;
    status st = ask_to(a, "DELETE", NULL, &setting, "/api/v1/settings/%s", escaped(a, a->words[0]));

    (void)exit;
    if (!st_ok(st))
        return status_wrap(st, "cannot reset \"%s\"", a->words[0]);
    show_setting(a, setting);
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
    static const struct column columns[] = {{"Program", "program", COLUMN_TEXT},
                                            {"Node", "node", COLUMN_NUMBER},
                                            {"Version", "version", COLUMN_TEXT}};
    cJSON                     *nodes, *versions, *list;
    const cJSON               *node;

    (void)exit;
    TRY_RETURN(ask(a, &nodes, "/api/v1/nodes"));
    versions = cJSON_CreateObject();
    cJSON_AddNumberToObject(versions, "version", 1);
    list = cJSON_AddArrayToObject(versions, "versions");
    add_version(list, PROGRAM, NULL, LINERA_VERSION);
    cJSON_ArrayForEach(node, cJSON_GetObjectItem(nodes, "nodes"))
        add_version(list, "linera-node", cJSON_GetObjectItem(node, "id"), text_of(node, "version"));
    print_list(a, versions, "versions", columns, ARRAY_LEN(columns));
    cJSON_Delete(versions);
    cJSON_Delete(nodes);
    return STATUS_OK;
}
