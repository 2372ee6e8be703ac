#include "sql/write/published.h"

static status check_kind(struct catalog_view *v, enum query_kind kind, const struct table_desc *t)
{
    if (kind != QUERY_UPDATE && kind != QUERY_DELETE)
        return STATUS_OK;
    return publications_check(v, t, kind == QUERY_UPDATE ? PUBLISH_UPDATE : PUBLISH_DELETE);
}

status write_check_published(struct catalog_view *v, const struct query *q,
                             const struct table_desc *t)
{
    for (size_t i = 0; i < q->action_count; i++)
        TRY_RETURN(check_kind(v, q->actions[i].kind, t));
    if (q->on_conflict != NULL && q->on_conflict->action == CONFLICT_UPDATE)
        return check_kind(v, QUERY_UPDATE, t);
    return check_kind(v, q->kind, t);
}
