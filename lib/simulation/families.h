/* lib/simulation/families.h: what the simulator adds to the "owners" workload, whose tables form a
 * family. For lib/simulation only.
 *
 * Operators change the tables' schemas and zone rules, and restore them to earlier times under
 * another name. Without a topology, the seed adds either backups or a subscription. */
#ifndef LINERA_SIMULATION_FAMILIES_H
#define LINERA_SIMULATION_FAMILIES_H

#include "simulation/simulation_internal.h"

/* For a subscriber: the tables, the statement that creates its copies, and a digest of the rows. */
#define OWNERS_NAMES "chaos_owners_0, chaos_owners_1, chaos_owners_2"
#define OWNERS_COPIES                                                                              \
    "create table chaos_owners_0 (owner int8, id int8, alias int8, list text, "                    \
    "primary key (owner, id)); create table chaos_owners_1 (like chaos_owners_0 including all); "  \
    "create table chaos_owners_2 (like chaos_owners_0 including all)"
#define OWNERS_CONTENTS                                                                            \
    "select (count(*), sum(hashtext(o::text))) from (table chaos_owners_0 union all "              \
    "table chaos_owners_1 union all table chaos_owners_2) o"

/* Whether this run has backups, or a subscription. */
bool families_back_up(const struct simulation *s);
bool families_replicate(const struct simulation *s);

/* Start the operators, which count as clients. */
void families_begin(struct simulation *s, struct env *env);
/* Count the changes of a range, as its leaseholder sees it. */
void families_on_range(struct member *m, const struct range_desc *d);
/* Append the counters to the report. */
void families_report(const struct simulation *s);

#endif
