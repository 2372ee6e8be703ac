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

status verb_range_list(struct admin *a, int *exit)
{
    cJSON *ranges;

    TRY_RETURN(send_request(a, &ranges));
    if (flag_of(a->values, "hot"))
        sort_by_load(a, cJSON_GetObjectItem(ranges, "ranges"));
    print_answer(a, ranges, exit);
    cJSON_Delete(ranges);
    return STATUS_OK;
}

/* ---- one range ---- */

status verb_range_show(struct admin *a, int *exit)
{
    cJSON *range;

    TRY_RETURN(send_request(a, &range));
    print_answer(a, range, exit);
    if (is_for_eyes(a))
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
    TRY_RETURN(ask(a, &ranges, "/api/v1/ranges?key=%s", escaped(a, key)));
    id = number_of(cJSON_GetArrayItem(cJSON_GetObjectItem(ranges, "ranges"), 0), "id");
    cJSON_Delete(ranges);
    body = cJSON_CreateObject();
    cJSON_AddStringToObject(body, "key", key);
    st = ask_to(a, "POST", body, &range, "/api/v1/ranges/%.0f/split", id);
    if (!st_ok(st))
        return status_wrap(st, "cannot split range %.0f at \"%s\"", id, key);
    print_answer(a, range, exit);
    cJSON_Delete(range);
    return STATUS_OK;
}
