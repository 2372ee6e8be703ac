/* lib/cluster/placement/families.h: the list of families (docs/design/08-cluster.md). A *family* is
 * a set of indexes, its *members*, whose first key column has the same meaning. Its first member is
 * its *anchor*.
 *
 * A *cut* is what follows the head of a member's key (kv/load_links.h), usually one value. It names
 * the same place in all members. No I/O, and nothing yields. */
#ifndef LINERA_CLUSTER_PLACEMENT_FAMILIES_H
#define LINERA_CLUSTER_PLACEMENT_FAMILIES_H

#include "kv/load_links.h"
#include "range/descriptor.h"

enum {
    FAMILY_MEMBERS_MAX = 100, /* each takes a span of a range */
    FAMILIES_MEMBERS_MAX = 4096,
};

struct family_member {
    struct index_head head;
    uint64_t          family; /* not 0 */
};

/* The members of all families, or of one, in key order. Initialise with zeroes. */
struct families {
    struct family_member *at;
    size_t                count, capacity;
};

/* ---- the list; its memory is in `a` ---- */

/* Decoding ends at the first invalid member. */
struct families families_decode(struct arena *a, slice record);
void            families_encode(const struct families *all, struct buf *record);

/* Whether the link would change the list. A secondary index joins only the family of its table's
 * primary index, because a lookup needs both. */
bool families_would_link(const struct families *all, const struct load_link *link);
/* Put both indexes into one family, if families_would_link(). */
void families_link(struct families *all, struct arena *a, const struct load_link *link);
/* Remove the member that has the key, the secondary indexes that depend on it, and a member that
 * would be left alone. */
void families_remove(struct families *all, slice key);

/* The member that has the key, or NULL. */
const struct family_member *families_find(const struct families *all, slice key);
/* The first member after `after` (NULL: the first of all) that has keys in the range, or NULL. */
const struct family_member *families_next_in(const struct families *all, const struct range_desc *d,
                                             const struct family_member *after);
/* A copy of one family. */
struct families families_select(const struct families *all, struct arena *a, uint64_t family);

/* ---- the keys of one family; results are in `a`, or point into the arguments ---- */

/* The member's key at the cut; for an empty cut, its first key. */
slice family_key(struct arena *a, const struct family_member *m, slice cut);
/* The cut at a key of the member; empty if the key precedes all values, or follows them. */
slice family_cut_of(const struct family_member *m, slice key);

/* The keys of all members between two cuts. An empty cut is unbounded. */
struct span_list family_spans(struct arena *a, const struct families *f, slice from, slice to);

/* Keys are *misplaced* if their range lacks the anchor's keys at the same cuts. Find a member with
 * such keys, and the cut at which they begin. Returns NULL if the range has none. */
const struct family_member *family_find_misplaced(struct arena *a, const struct families *f,
                                                  const struct range_desc *d, slice *cut);

#endif
