/* lib/sql/access/role_set.h: a role and the transitive closure of its memberships. */
#ifndef LINERA_SQL_ACCESS_ROLE_SET_H
#define LINERA_SQL_ACCESS_ROLE_SET_H

#include "base/hmap.h"
#include "sql/catalog/catalog.h"

struct role_set {
    uint32_t   *oids; /* the role itself, then the others by distance */
    size_t      count, capacity;
    struct umap seen;
};

enum role_reach {
    ROLES_ALL,
    ROLES_INHERITED, /* only memberships that inherit */
    ROLES_SETTABLE,  /* only those that allow SET ROLE */
};

void role_set_init(struct role_set *s, const struct catalog_view *v, uint32_t role,
                   enum role_reach reach);
void role_set_deinit(struct role_set *s);
bool role_set_has(const struct role_set *s, uint32_t role);

#endif
