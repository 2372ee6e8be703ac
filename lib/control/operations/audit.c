/* The audit logs of the nodes. */
#include <inttypes.h>

#include "audit/query.h"
#include "base/sort.h"
#include "control/call.h"
#include "control/state.h"

enum { LINES_DEFAULT = 20 };

/* The nodes that the call is about. */
static status list_nodes(struct call *c, uint64_t **ids, size_t *count)
{
    uint64_t             only = call_number(c, "node", 0);
    size_t               all;
    struct cluster_node *nodes = state_list_nodes(c->plane, c->arena, &all);

    *ids = ARENA_ARRAY(c->arena, uint64_t, all);
    *count = 0;
    for (size_t i = 0; i < all; i++)
        if (nodes[i].state < NODE_LOST && (only == 0 || nodes[i].id == only))
            (*ids)[(*count)++] = nodes[i].id;
    return *count > 0 ? STATUS_OK
                      : status_new(ST_UNDEFINED_OBJECT, "there is no node %" PRIu64, only);
}

/* Consumes `st`. */
static status unanswered(uint64_t node_id, status st)
{
    status out = status_new(ST_CANNOT_CONNECT_NOW, "node %" PRIu64 " has given no answer: %s",
                            node_id, status_message(st));

    st_clear(st);
    return status_hint(out, "Ask the other nodes one by one, with --node.");
}

/* ---- tail ---- */

/* A node's clock may step back; its entries still keep their order. */
struct timed_entry {
    const char *time;
    cJSON      *entry;
};

static int compare_times(const void *x, const void *y, void *ctx)
{
    (void)ctx;
    return strcmp(((const struct timed_entry *)x)->time, ((const struct timed_entry *)y)->time);
}

static size_t parse_entries(const Audit__Answer *answer, struct timed_entry *out)
{
    const char *latest = "";
    size_t      count = 0;

    for (size_t i = 0; i < answer->n_entries; i++) {
        cJSON      *entry = cJSON_Parse(answer->entries[i]);
        const char *time = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(entry, "time"));

        if (time != NULL && strcmp(time, latest) > 0)
            latest = time;
        if (entry != NULL)
            out[count++] = (struct timed_entry){latest, entry};
    }
    return count;
}

static void merge(struct call *c, Audit__Answer *const *answers, size_t answer_count, size_t limit)
{
    cJSON              *list = cJSON_AddArrayToObject(c->answer, "entries");
    size_t              count = 0;
    struct timed_entry *all;

    for (size_t i = 0; i < answer_count; i++)
        count += answers[i]->n_entries;
    all = ARENA_ARRAY(c->arena, struct timed_entry, count);
    count = 0;
    for (size_t i = 0; i < answer_count; i++)
        count += parse_entries(answers[i], all + count);
    sort_stable(arena_heap(c->arena), all, count, sizeof *all, compare_times, NULL);
    for (size_t i = 0; i < count; i++) {
        if (count - i <= limit)
            cJSON_AddItemToArray(list, all[i].entry);
        else
            cJSON_Delete(all[i].entry);
    }
}

static char *filter(const struct call *c, const char *name)
{
    return arena_strdup(c->arena, call_text(c, name) != NULL ? call_text(c, name) : "");
}

status serve_audit(struct call *c)
{
    Audit__Tail     q;
    Audit__Answer **answers;
    uint64_t       *ids;
    size_t          count;

    audit__tail__init(&q);
    q.limit = (uint32_t)call_number(c, "lines", LINES_DEFAULT);
    q.has_after = call_value(c, "after") != NULL;
    q.after = call_number(c, "after", 0);
    q.user = filter(c, "user");
    q.class_name = filter(c, "class");
    q.outcome = filter(c, "outcome");
    if (strcmp(q.class_name, "refused") ==
        0) { /* a class of audit.classes, but an outcome of entries */
        if (q.outcome[0] != '\0' && strcmp(q.outcome, "refused") != 0)
            return status_new(ST_INVALID_PARAMETER_VALUE, "the class refused has no outcome %s",
                              q.outcome);
        q.outcome = q.class_name;
        q.class_name = arena_strdup(c->arena, "");
    }
    TRY_RETURN(list_nodes(c, &ids, &count));
    if (q.has_after && count > 1)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "each node numbers its own entries: \"after\" needs \"node\"");
    answers = ARENA_ARRAY(c->arena, Audit__Answer *, count);
    for (size_t i = 0; i < count; i++) {
        status st = audit_query(c->plane->audit, ids[i], &q, c->arena, &answers[i]);

        if (!st_ok(st))
            return unanswered(ids[i], st);
    }
    merge(c, answers, count, q.limit);
    return STATUS_OK;
}

/* ---- verify ---- */

/* `first` 0: no entries. */
static cJSON *result(uint64_t node_id, const char *state, uint64_t first, uint64_t last,
                     const char *detail)
{
    cJSON *o = cJSON_CreateObject();

    http_add_number(o, "node", node_id);
    http_add_text(o, "state", state);
    http_add_number(o, "first", first > 0 ? first : HTTP_UNKNOWN);
    http_add_number(o, "last", first > 0 ? last : HTTP_UNKNOWN);
    http_add_text(o, "detail", detail);
    return o;
}

static cJSON *good_result(struct arena *a, uint64_t node_id, const Audit__Answer *m)
{
    bool        has_entries = m->first <= m->last;
    const char *text = has_entries ? arena_printf(a, "last hash %s", m->hash) : "no entries";

    if (m->waiting > 0)
        text =
            arena_printf(a, "%s; %" PRIu64 " entries could not be written yet", text, m->waiting);
    return result(node_id, "ok", has_entries ? m->first : 0, m->last, text);
}

static void add_findings(uint64_t node_id, const Audit__Answer *m, cJSON *list)
{
    for (size_t i = 0; i < m->n_findings; i++) {
        const Audit__Finding *f = m->findings[i];

        cJSON_AddItemToArray(list, result(node_id, f->kind, f->first, f->last, f->detail));
    }
}

status serve_audit_verify(struct call *c)
{
    cJSON    *results = cJSON_AddArrayToObject(c->answer, "results");
    cJSON    *violations = cJSON_AddArrayToObject(c->answer, "violations");
    status    unchecked = STATUS_OK;
    uint64_t *ids;
    size_t    count;

    TRY_RETURN(list_nodes(c, &ids, &count));
    for (size_t i = 0; i < count; i++) {
        Audit__Answer *m;
        status         st = audit_query(c->plane->audit, ids[i], NULL, c->arena, &m);

        if (!st_ok(st)) {
            cJSON_AddItemToArray(results, result(ids[i], "unchecked", 0, 0, status_message(st)));
            st_clear(unchecked);
            unchecked = unanswered(ids[i], st);
        } else if (m->n_findings == 0) {
            cJSON_AddItemToArray(results, good_result(c->arena, ids[i], m));
        } else {
            add_findings(ids[i], m, results);
            add_findings(ids[i], m, violations);
        }
    }
    if (cJSON_GetArraySize(violations) == 0)
        return unchecked;
    st_clear(unchecked); /* a violation matters more, and the results show both */
    return STATUS_OK;
}
