#include "sql/catalog/third_release.h"

#include "cluster/version.h"
#include "sql/catalog/change.h"
#include "sql/types/user.h"

bool third_release_may_run(const struct catalog_view *v)
{
    return v != NULL && catalog_view_txns(v) != NULL &&
           !gate_is_open(catalog_view_txns(v), GATE_FOURTH_FUNCTIONS);
}

bool fourth_release_may_run(const struct catalog_view *v)
{
    return v != NULL && catalog_view_txns(v) != NULL &&
           !gate_is_open(catalog_view_txns(v), GATE_FIFTH_FUNCTIONS);
}

status third_release_admit_function(const struct catalog_view *v, const struct function *f)
{
    if (f != NULL && f->is_newest && fourth_release_may_run(v))
        return status_detail(gate_require(catalog_view_txns(v), GATE_FIFTH_FUNCTIONS),
                             "Release 1.0-beta lacks this form of the function %s.", f->name);
    if (f == NULL || !f->is_recent || !third_release_may_run(v))
        return STATUS_OK;
    return status_detail(gate_require(catalog_view_txns(v), GATE_FOURTH_FUNCTIONS),
                         "Release 1.0-alpha lacks this form of the function %s.", f->name);
}

status third_release_admit_relation(const struct catalog_view *v, uint32_t oid)
{
    enum { OID_LAST_OLD_VIEW = 15010 }; /* linera_catalog.placement */

    if (oid <= OID_LAST_OLD_VIEW || oid >= OID_FIRST_USER || !third_release_may_run(v))
        return STATUS_OK;
    return status_detail(gate_require(catalog_view_txns(v), GATE_FOURTH_QUERIES),
                         "Release 1.0-alpha lacks this system view.");
}

status third_release_admit_type(const struct catalog_view *v, uint32_t oid)
{
    uint32_t relation = row_type_relation(oid);

    if (relation == 0 || relation >= OID_FIRST_USER ||
        oid < OID_ROW_TYPE_OFFSET + OID_ARRAY_OFFSET || !third_release_may_run(v))
        return third_release_admit_relation(v, relation);
    return status_detail(gate_require(catalog_view_txns(v), GATE_FOURTH_QUERIES),
                         "Release 1.0-alpha lacks arrays of the rows of system tables.");
}
