/* linera-admin range ... */
#include <inttypes.h>
#include <string.h>

#include "admin.h"
#include "base/sort.h"

static const struct answer_column replica_columns[] = {
    COLUMN("Node", "node", NUMBER),   COLUMN("Replica", "id", NUMBER), COLUMN("Type", "type", TEXT),
    COLUMN("Match", "match", NUMBER), COLUMN("Live", "live", BOOLEAN), {0},
};

/* ---- the list ---- */

static int compare_load(const void *a, const void *b, void *ctx)
{
    const cJSON *const *x = a, *const *y = b;
    double load_x = number_of(*x, "reads_per_second") + number_of(*x, "writes_per_second"),
           load_y = number_of(*y, "reads_per_second") + number_of(*y, "writes_per_second");

    (void)ctx;
    return (load_x < load_y) - (load_x > load_y);
}

/* The busiest first. */
static void sort_by_load(struct admin *a, cJSON *list)
{
    size_t  count = (size_t)cJSON_GetArraySize(list);
    cJSON **items = ARENA_ARRAY(a->arena, cJSON *, count + 1);

    for (size_t i = 0; i < count; i++)
        items[i] = cJSON_DetachItemViaPointer(list, list->child);
    sort_stable(NULL, items, count, sizeof *items, compare_load, NULL);
    for (size_t i = 0; i < count; i++)
        cJSON_AddItemToArray(list, items[i]);
}

static const struct answer_column key_columns[] = {
    COLUMN("Range", "range", NUMBER),
    COLUMN("Hot key of", "table", TEXT),
    COLUMN("Key", "key", TEXT),
    COLUMN("% of range", "percent", NUMBER),
    COLUMN("Reads/s", "reads_per_second", NUMBER),
    COLUMN("Writes/s", "writes_per_second", NUMBER),
    COLUMN("Waiters", "waiters", NUMBER),
    {0},
};

static const struct answer_column statement_columns[] = {
    COLUMN("Range", "range", NUMBER),
    MINOR_COLUMN("Id", "id", TEXT),
    COLUMN("Calls", "calls", NUMBER),
    COLUMN("Statement on its table", "statement", TEXT),
    {0},
};

/* Add the members "keys" and "statements" to each range. They are empty unless the range is in
 * `hot`. They move from there, so only one entry of a range with several spans gets them. */
static void add_causes(cJSON *ranges, cJSON *hot)
{
    static const char *const names[] = {"keys", "statements"};
    cJSON                   *range;

    cJSON_ArrayForEach(range, ranges)
    {
        cJSON *same = hot != NULL ? hot->child : NULL;

        while (same != NULL && number_of(same, "id") != number_of(range, "id"))
            same = same->next;
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            cJSON *list = cJSON_DetachItemFromObject(same, names[i]);

            cJSON_AddItemToObject(range, names[i], list != NULL ? list : cJSON_CreateArray());
        }
    }
}

/* Print the named lists of the busiest ranges as one table. */
static void print_causes(struct admin *a, const cJSON *ranges, const char *name,
                         const struct answer_column *columns)
{
    cJSON       *all = cJSON_CreateArray();
    const cJSON *range, *item;

    cJSON_ArrayForEach(range, ranges)
    {
        cJSON_ArrayForEach(item, cJSON_GetObjectItem(range, name))
        {
            cJSON *row = cJSON_Duplicate(item, true);

            cJSON_AddNumberToObject(row, "range", number_of(range, "id"));
            if (cJSON_IsNull(cJSON_GetObjectItem(row, "key")))
                replace_text(row, "key", "(needs --values)");
            cJSON_AddItemToArray(all, row);
        }
    }
    if (all->child != NULL)
        print_list(a, all, NULL, columns);
    cJSON_Delete(all);
}

static status print_hot(struct admin *a, cJSON *answer, int *exit)
{
    cJSON *ranges = cJSON_GetObjectItem(answer, "ranges"), *hot;

    TRY_RETURN(api_get(a, &hot, "/api/v1/hot-ranges%s",
                       flag_of(a->values, "values") ? "?values=true" : ""));
    sort_by_load(a, ranges);
    add_causes(ranges, cJSON_GetObjectItem(hot, "ranges"));
    print_answer(a, answer, exit);
    if (is_human_format(a)) {
        print_causes(a, ranges, "keys", key_columns);
        print_causes(a, ranges, "statements", statement_columns);
    }
    print_missing(hot);
    cJSON_Delete(hot);
    return STATUS_OK;
}

/* "table" is the table of a range's first key. If that key has none, show the tables that follow it. */
static void name_tables(cJSON *ranges)
{
    cJSON *range;

    cJSON_ArrayForEach(range, ranges)
    {
        if (text_of(range, "table") == NULL && text_of(range, "tables") != NULL)
            cJSON_ReplaceItemInObject(range, "table", cJSON_CreateString(text_of(range, "tables")));
    }
}

status verb_range_list(struct admin *a, int *exit)
{
    cJSON *answer;
    status st = STATUS_OK;

    if (flag_of(a->values, "values") && !flag_of(a->values, "hot"))
        return status_new(ST_SYNTAX_ERROR, "--values requires --hot");
    TRY_RETURN(send_request(a, &answer));
    if (is_human_format(a))
        name_tables(cJSON_GetObjectItem(answer, "ranges"));
    if (flag_of(a->values, "hot"))
        st = print_hot(a, answer, exit);
    else
        print_answer(a, answer, exit);
    cJSON_Delete(answer);
    return st;
}

/* ---- one range ---- */

status verb_range_show(struct admin *a, int *exit)
{
    cJSON *range;

    TRY_RETURN(send_request(a, &range));
    print_answer(a, range, exit);
    if (is_human_format(a))
        print_list(a, cJSON_GetObjectItem(range, "range"), "replicas", replica_columns);
    cJSON_Delete(range);
    return STATUS_OK;
}

status verb_range_split(struct admin *a, int *exit)
{
    const char *key = text_of(a->values, "table");
    cJSON      *body, *ranges, *range;
    double      id;
    status      st;

    if (key[0] != '/') /* a table, not a key */
        return verb_plain(a, exit);
    TRY_RETURN(api_get(a, &ranges, "/api/v1/ranges?key=%s", escaped(a, key)));
    id = number_of(cJSON_GetArrayItem(cJSON_GetObjectItem(ranges, "ranges"), 0), "id");
    cJSON_Delete(ranges);
    body = cJSON_CreateObject();
    cJSON_AddStringToObject(body, "key", key);
    st = api_send(a, "POST", body, &range, "/api/v1/ranges/%.0f/split", id);
    if (!st_ok(st))
        return status_wrap(st, "cannot split range %.0f at \"%s\"", id, key);
    print_answer(a, range, exit);
    cJSON_Delete(range);
    return STATUS_OK;
}
