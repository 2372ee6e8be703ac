/* linera-admin locks, statement show and statement history. */
#include <string.h>

#include "admin.h"
#include "base/format.h"

enum { INDENT_MAX = 8 }; /* deeper levels show their blockers by ID only */

static const struct answer_column tree_columns[] = {
    COLUMN("Session", "branch", TEXT),   MINOR_COLUMN("User", "user", TEXT),
    COLUMN("State", "state", TEXT),      MINOR_COLUMN("Transaction", "transaction_us", US),
    COLUMN("Waiting", "waiting_us", US), MINOR_COLUMN("Blocked by", "blocked_by", LIST),
    MINOR_COLUMN("Lock", "lock", TEXT),  COLUMN("On", "object", TEXT),
    COLUMN("Statement", "query", TEXT),  {0},
};

/* A waiter's ID follows an arrow whose length shows its depth. The arrow has no spaces, so it never
 * wraps. */
static void add_branch(struct admin *a, cJSON *entry)
{
    int depth = (int)MIN(number_of(entry, "depth"), (double)INDENT_MAX);

    cJSON_AddStringToObject(
        entry, "branch",
        arena_printf(a->arena, "%s%.*s%s%s", depth > 0 ? "+" : "", depth > 0 ? 2 * depth - 1 : 0,
                     "----------------", depth > 0 ? ">" : "",
                     number_of(entry, "session") != 0
                         ? arena_printf(a->arena, "%.0f", number_of(entry, "session"))
                         : "(no client)"));
}

status verb_locks(struct admin *a, int *exit)
{
    cJSON *answer, *list, *entry;

    if (!is_human_format(a))
        return verb_plain(a, exit);
    TRY_RETURN(send_request(a, &answer));
    list = cJSON_GetObjectItem(answer, "locks");
    cJSON_ArrayForEach(entry, list) add_branch(a, entry);
    if (cJSON_GetArraySize(list) > 0)
        print_list(a, answer, "locks", tree_columns);
    else
        printf("no sessions are waiting for locks\n");
    if (number_of(answer, "omitted") > 0)
        printf("%.0f more sessions are not shown\n", number_of(answer, "omitted"));
    print_missing(answer);
    cJSON_Delete(answer);
    return STATUS_OK;
}

static void print_errors(const cJSON *statement)
{
    const cJSON *e;

    cJSON_ArrayForEach(e, cJSON_GetObjectItem(statement, "sqlstates"))
    {
        const char *sqlstate = text_of(e, "sqlstate");

        printf("SQLSTATE ");
        text_put(stdout, sqlstate, strlen(sqlstate), true);
        printf(": %.0f times, last at %s\n", number_of(e, "errors"), text_of(e, "last_seen"));
    }
}

static void print_plan(const char *plan)
{
    if (plan != NULL)
        text_put(stdout, plan, strlen(plan), true);
    else
        printf("No plan is stored. A node stores the plan of a query or write after running it 100 "
               "times, or for 20 ms in total.\n");
}

/* Oldest first. A node of an earlier release sends only "plan". */
static void print_plans(const cJSON *statement)
{
    const cJSON *plans = cJSON_GetObjectItem(statement, "plans");

    if (cJSON_GetArraySize(plans) == 0)
        print_plan(text_of(statement, "plan"));
    for (int i = cJSON_GetArraySize(plans) - 1; i >= 0; i--) {
        SCOPED(buf) struct buf mean = {0};
        const cJSON           *p = cJSON_GetArrayItem(plans, i);

        format_duration_us(&mean, (uint64_t)number_of(p, "mean_us"));
        printf("\n%s plan, from %s to %s: %.0f runs, mean %s\n", i == 0 ? "Current" : "Former",
               text_of(p, "first_seen"), text_of(p, "last_seen"), number_of(p, "calls"),
               buf_cstr(&mean));
        print_plan(text_of(p, "plan"));
    }
}

status verb_statement_show(struct admin *a, int *exit)
{
    cJSON *answer;

    TRY_RETURN(send_request(a, &answer));
    print_answer(a, answer, exit);
    if (a->options.format == TABLE_FORMAT_TABLE) {
        print_errors(cJSON_GetObjectItem(answer, "statement"));
        print_plans(cJSON_GetObjectItem(answer, "statement"));
    }
    cJSON_Delete(answer);
    return STATUS_OK;
}

/* One row for each sample. */
static cJSON *flatten_history(const cJSON *statements)
{
    cJSON       *rows = cJSON_CreateArray();
    const cJSON *x, *sample;

    cJSON_ArrayForEach(x, statements)
    {
        cJSON_ArrayForEach(sample, cJSON_GetObjectItem(x, "samples"))
        {
            cJSON *row = cJSON_Duplicate(sample, true);

            cJSON_AddStringToObject(row, "id", text_of(x, "id"));
            cJSON_AddStringToObject(row, "statement", text_of(x, "statement"));
            cJSON_AddItemToArray(rows, row);
        }
    }
    return rows;
}

status verb_statement_history(struct admin *a, int *exit)
{
    cJSON *answer;

    TRY_RETURN(send_request(a, &answer));
    if (a->options.format != TABLE_FORMAT_JSON)
        cJSON_ReplaceItemInObject(answer, "statements",
                                  flatten_history(cJSON_GetObjectItem(answer, "statements")));
    print_answer(a, answer, exit);
    cJSON_Delete(answer);
    return STATUS_OK;
}
