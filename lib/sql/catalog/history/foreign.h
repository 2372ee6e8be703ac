/* lib/sql/catalog/history/foreign.h: what a catalog of another cluster has stored. Its OIDs mean other
 * things here, so nothing of it may reach the cache or the register of types. No call yields. */
#ifndef LINERA_SQL_CATALOG_FOREIGN_H
#define LINERA_SQL_CATALOG_FOREIGN_H

#include "sql/catalog/history/adopt.h"

/* The prefixes of all descriptors, and of all positions of sequences; in `a`. */
slice foreign_descriptors_prefix(struct arena *a);
slice foreign_positions_prefix(struct arena *a);

/* False: the key is not that of a descriptor. */
bool   foreign_parse_key(slice key, enum object_kind *kind, uint32_t *oid);
/* A descriptor in `a`, from its stored form. Errors as object_decode(). Statistics hold values, so
 * they must have the OIDs of this cluster. */
status foreign_decode(struct arena *a, slice stored, struct descriptor *out) MUST_CHECK;
/* CORRUPT. */
status foreign_decode_position(slice stored, struct sequence_position *out) MUST_CHECK;

/* What has the name in a proved view, of any database; 0: nothing. `parent` as in catalog_claim_name(). */
uint32_t catalog_find_name(const struct catalog_view *v, enum object_kind kind, uint32_t parent,
                           const char *name);

#endif
