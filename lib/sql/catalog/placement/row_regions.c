#include "sql/catalog/placement/row_regions.h"

#include <string.h>

#include "cluster/zones/zones_worker.h"
#include "sql/types/type.h"
#include "txn/historical.h"

bool regions_next(const char **list, slice *name)
{
    if (*list == NULL || **list == '\0')
        return false;
    *name = slice_make(*list, strcspn(*list, ","));
    *list += name->size + ((*list)[name->size] == ',');
    return true;
}

bool regions_have(const char *list, slice name)
{
    for (slice each; regions_next(&list, &each);)
        if (slice_eq(each, name))
            return true;
    return false;
}

bool regions_have_all(const char *list, const char *others)
{
    for (slice each; regions_next(&others, &each);)
        if (!regions_have(list, each))
            return false;
    return true;
}

const char *regions_merge(struct arena *a, const char *x, const char *y, const char *without)
{
    SCOPED(buf) struct buf out = {.heap = arena_heap(a)};
    slice                  p, q;
    bool                   has_p = regions_next(&x, &p), has_q = regions_next(&y, &q);

    while (has_p || has_q) {
        int   order = !has_p ? 1 : !has_q ? -1 : slice_cmp(p, q);
        slice name = order <= 0 ? p : q;

        if (without == NULL || !slice_eq_cstr(name, without))
            buf_printf(&out, "%s%.*s", out.size > 0 ? "," : "", (int)name.size, name.data);
        if (order <= 0)
            has_p = regions_next(&x, &p);
        if (order >= 0)
            has_q = regions_next(&y, &q);
    }
    return out.size > 0 ? arena_cstr(a, buf_slice(&out)) : NULL;
}

bool column_can_be_region(const struct column_desc *c)
{
    return !c->dropped && c->not_null && (c->type == OID_TEXT || c->type == OID_VARCHAR);
}

slice gateway_region(const struct sql_context *c)
{
    struct zones *z = c->txn != NULL ? zones_of(txn_system_of(c->txn)) : NULL;

    if (z == NULL)
        return SLICE_EMPTY;
    return zones_region_of_node(z, c->gateway_id != 0 ? c->gateway_id
                                                      : cluster_self(zones_cluster(z)));
}
