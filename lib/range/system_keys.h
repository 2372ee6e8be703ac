/* lib/range/system_keys.h: the fixed boundaries at which the system keys may be split
 * (docs/design/08-cluster.md). A *section* is the span between two of them, and only an operator
 * splits it. docs/reference/formats.md lists the keys. */
#ifndef LINERA_RANGE_SYSTEM_KEYS_H
#define LINERA_RANGE_SYSTEM_KEYS_H

#include "range/span.h"

enum system_section {
    SECTION_DESCRIPTORS,
    SECTION_SEQUENCES,
    SECTION_CATALOG_HEAD, /* and the DDL journal */
    SECTION_JOBS,
    SECTION_ADVISORY_LOCKS,
    SECTION_NOTIFICATIONS,
    SECTION_SETTINGS, /* and all other system keys */
    SYSTEM_SECTION_COUNT
};

/* The keys of a section, in static memory. The first section begins at the empty key, and the last
 * ends at /table. */
struct kv_span system_section_span(enum system_section s);
/* Whether a section other than the first begins at `key`. */
bool           system_key_is_boundary(slice key);
/* A boundary in (before, key] for a load-based split; empty: none. It separates the jobs, advisory
 * locks or notifications from their neighbours, and never the descriptors from the catalog head. */
slice          system_load_boundary(slice before, slice key);

#endif
