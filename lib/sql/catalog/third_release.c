#include "sql/catalog/third_release.h"

#include "cluster/version.h"
#include "sql/catalog/change.h"

bool third_release_may_run(const struct catalog_view *v)
{
    return v != NULL && catalog_view_txns(v) != NULL &&
           !gate_is_open(catalog_view_txns(v), GATE_FOURTH_FUNCTIONS);
}

status third_release_admit_function(const struct catalog_view *v, const struct function *f)
{
    if (f == NULL || !f->is_recent || !third_release_may_run(v))
        return STATUS_OK;
    return status_detail(gate_require(catalog_view_txns(v), GATE_FOURTH_FUNCTIONS),
                         "Release 1.0-alpha lacks this form of the function %s.", f->name);
}
