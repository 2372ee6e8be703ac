/* lib/sql/catalog/rule_checks.h: what is wrong with a zone rule that somebody is about to set. */
#ifndef LINERA_SQL_CATALOG_RULE_CHECKS_H
#define LINERA_SQL_CATALOG_RULE_CHECKS_H

#include "sql/catalog/placement.h"

/* INVALID_PARAMETER_VALUE: with this rule of the cluster, or this new version of a database, some
 * database, table or index would lose the last node that it may use. Either may be NULL: it stays. */
status MAY_YIELD rule_check_narrower(struct catalog_view *v, const char *cluster_rule,
                                     const struct database_desc *database) MUST_CHECK;

struct rule_warnings {
    const char **items;
    size_t       count, capacity;
};

/* Sentences about the valid `fields` that have no effect, in `a`. `is_pinned`: see placement_pins(). */
struct rule_warnings rule_list_warnings(const struct zones *z, struct arena *a, const char *fields,
                                        bool is_pinned);

#endif
