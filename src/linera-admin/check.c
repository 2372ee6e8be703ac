/* linera-admin range check: requests the steps of a consistency check one at a time, and combines
 * their results. */
#include <string.h>
#include <unistd.h>

#include "admin.h"

enum { FINDINGS_MAX = 10000 };

static const struct answer_column columns[] = {
    COLUMN("Problem", "problem", TEXT), COLUMN("Range", "range", NUMBER),
    COLUMN("Node", "node", NUMBER),     COLUMN("Table", "table", TEXT),
    COLUMN("Index", "index", TEXT),     COLUMN("Key", "key", TEXT),
    COLUMN("What", "what", TEXT),       {0},
};

static const struct {
    const char *field, *singular;
} counters[] = {{"ranges", "range"}, {"keys", "key"}, {"indexes", "index"}, {"rows", "row"}};

struct total {
    cJSON *document, *findings;
    double counts[ARRAY_LEN(counters)];
    size_t differences, unchecked;
    bool   is_truncated;
};

/* All steps of a large range report the same missing replica. */
static bool is_known(const struct total *t, const cJSON *finding)
{
    for (const cJSON *f = t->findings->child; f != NULL; f = f->next) {
        if (number_of(f, "range") == number_of(finding, "range") && cJSON_Compare(f, finding, true))
            return true;
    }
    return false;
}

static void add_finding(struct total *t, const cJSON *finding)
{
    const char *problem = text_of(finding, "problem");
    size_t     *count =
        problem != NULL && strcmp(problem, "unchecked") == 0 ? &t->unchecked : &t->differences;

    if (*count == FINDINGS_MAX) {
        t->is_truncated = true;
    } else if (text_of(finding, "key") != NULL || !is_known(t, finding)) {
        cJSON_AddItemToArray(t->findings, cJSON_Duplicate(finding, true));
        ++*count;
    }
}

static void add_step(struct total *t, const cJSON *step)
{
    const cJSON *findings = cJSON_GetObjectItem(step, "findings"), *finding;

    for (size_t i = 0; i < ARRAY_LEN(counters); i++)
        t->counts[i] += number_of(step, counters[i].field);
    t->is_truncated |= cJSON_IsTrue(cJSON_GetObjectItem(step, "truncated"));
    cJSON_ArrayForEach(finding, findings) add_finding(t, finding);
}

static void print_counts(const struct total *t)
{
    for (size_t i = 0; i < ARRAY_LEN(counters); i++)
        fprintf(stderr, "%s %.0f %s", i == 0 ? "checked" : ",", t->counts[i],
                t->counts[i] == 1 ? counters[i].singular : counters[i].field);
}

/* `range_id` 0: do not restrict the check to one range. */
static status run_steps(struct admin *a, uint64_t range_id, struct total *t)
{
    bool        shows_progress = isatty(STDERR_FILENO);
    const char *cursor = NULL;

    do {
        cJSON *body = cJSON_CreateObject(), *step;
        status st;

        if (text_of(a->values, "table") != NULL)
            cJSON_AddStringToObject(body, "table", text_of(a->values, "table"));
        if (range_id != 0)
            cJSON_AddNumberToObject(body, "range", (double)range_id);
        if (cursor != NULL)
            cJSON_AddStringToObject(body, "cursor", cursor);
        if (shows_progress)
            print_counts(t);
        st = control_call(a->control, "POST", "/api/v1/ranges/check", body, a->options.timeout_us,
                          &step);
        cJSON_Delete(body);
        if (shows_progress)
            terminal_control(stderr, TERMINAL_CLEAR_LINE);
        if (!st_ok(st))
            return status_wrap(st, "could not finish the check");
        add_step(t, step);
        cursor = arena_strdup(a->arena, text_of(step, "next_cursor"));
        cJSON_Delete(step);
    } while (cursor != NULL);
    return STATUS_OK;
}

status check_everything(struct admin *a, cJSON *findings)
{
    return run_steps(a, 0, &(struct total){.findings = findings});
}

static void print_total(struct admin *a, const struct total *t)
{
    cJSON_AddBoolToObject(t->document, "truncated", t->is_truncated);
    for (size_t i = 0; i < ARRAY_LEN(counters); i++)
        cJSON_AddNumberToObject(t->document, counters[i].field, t->counts[i]);
    if (t->findings->child != NULL || !is_human_format(a))
        print_list(a, t->document, "findings", columns);
    fflush(stdout);
    print_counts(t);
    if (t->differences == 0)
        fputs(": no differences", stderr);
    else
        fprintf(stderr, ": %s%zu difference%s", t->is_truncated ? "at least " : "", t->differences,
                t->differences == 1 ? "" : "s");
    if (t->unchecked > 0)
        fprintf(stderr, "; %zu %s could not be checked", t->unchecked,
                t->unchecked == 1 ? "part" : "parts");
    fputc('\n', stderr);
}

status verb_range_check(struct admin *a, int *exit)
{
    const cJSON *range = cJSON_GetArrayItem(cJSON_GetObjectItem(a->values, "ranges"), 0);
    struct total t = {0};
    status       st = STATUS_OK;

    if (range != NULL && text_of(a->values, "table") != NULL)
        return status_new(ST_SYNTAX_ERROR,
                          "\"range check\" accepts either ranges or --table, not both");
    t.document = cJSON_CreateObject();
    cJSON_AddNumberToObject(t.document, "version", 1);
    t.findings = cJSON_AddArrayToObject(t.document, "findings");
    if (range == NULL)
        st = run_steps(a, 0, &t);
    for (; st_ok(st) && range != NULL; range = range->next)
        st = run_steps(a, (uint64_t)range->valuedouble, &t);
    if (st_ok(st) || t.findings->child != NULL)
        print_total(a, &t);
    cJSON_Delete(t.document);
    if (!st_ok(st))
        *exit = cli_fail(PROGRAM, st);
    else if (t.unchecked > 0)
        *exit = CLI_FAILED;
    if (t.differences > 0)
        *exit = CLI_VIOLATION;
    return STATUS_OK;
}
