#include "sql/catalog/cache/recovery.h"

#include "sql/catalog/internal.h"
#include "sql/catalog/search.h"

void catalog_note_recovery(struct catalog *c)
{
    c->recoveries++;
    c->noted++;
    c->version = ++c->version_last; /* so that the workers refresh */
    lease_forget(c);
}

status catalog_uses_storage(struct catalog *c, uint64_t first, uint64_t count, uint64_t deadline_us,
                            bool *out)
{
    struct catalog_view *v;

    TRY_RETURN(catalog_validate_until(c, deadline_us));
    TRY_RETURN(catalog_view_open_cached(c, &v));
    *out = false;
    for (uint64_t i = 0; i < count && !*out; i++)
        *out = catalog_table_of_storage(v, first + i) != NULL;
    catalog_view_close(v);
    return STATUS_OK;
}
