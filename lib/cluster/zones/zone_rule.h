/* lib/cluster/zones/zone_rule.h: zone rules and their text form, like CockroachDB's zone
 * configurations (docs/design/08-cluster.md). These are pure functions.
 *
 *     replicas=5 voters=3 voters_in=region=eu:3 leases=region=eu forbid=region=us,zone=a
 *
 * A *place* is a set of locality tiers. A node is in the place if it has all of them. A field that
 * takes places is repeated for each place. "name=" clears a field, overriding any wider rule.
 * `require` and `forbid` are hard *constraints*; the other fields are *preferences*. */
#ifndef LINERA_CLUSTER_ZONES_ZONE_RULE_H
#define LINERA_CLUSTER_ZONES_ZONE_RULE_H

#include <strings.h>

#include "base/arena.h"

enum { ZONE_PLACES_MAX = 8, ZONE_REPLICAS_MAX = 7, ZONE_TEXT_SIZE_MAX = 8192 };

#define ZONE_SETTING "range.zone" /* the cluster's rule */

struct zone_places {
    bool   is_set;
    size_t count;
    struct zone_place {
        const char *tiers; /* "region=eu,zone=a" */
        unsigned    count; /* for the fields that end in _in; otherwise 0 */
    } items[ZONE_PLACES_MAX];
};

/* The kind of failure that must leave a majority of the voters. Later values are larger
 * failures. */
enum zone_survival { SURVIVE_UNSET, SURVIVE_NODE, SURVIVE_ZONE, SURVIVE_REGION };

/* Zero means unset. */
struct zone_rule {
    unsigned           replicas; /* voters and non-voters */
    unsigned           voters;   /* odd */
    enum zone_survival survive;
    /* The constraints: each replica is in one of the required places, and in none of the forbidden
     * ones. */
    struct zone_places require, forbid;
    struct zone_places voters_in, replicas_in; /* minimum counts */
    struct zone_places leases;                 /* most preferred first */
};

/* `text` may be NULL. The strings of *out are in `a`. INVALID_PARAMETER_VALUE describes the
 * error. */
status      zone_rule_parse(struct arena *a, const char *text, struct zone_rule *out) MUST_CHECK;
/* In `a`; "" if nothing is set. Equal rules have equal texts. */
const char *zone_rule_print(struct arena *a, const struct zone_rule *r);
/* Override the fields that `narrower` sets. Its strings are borrowed. */
void        zone_rule_override(struct zone_rule *r, const struct zone_rule *narrower);
/* Add a place, whose text is borrowed. The list must not be full. */
void        zone_places_add(struct zone_places *p, const char *tiers, unsigned count);

/* The effective counts. `fallback` is the setting range.replicas. */
unsigned zone_rule_replicas(const struct zone_rule *r, unsigned fallback);
unsigned zone_rule_voters(const struct zone_rule *r, unsigned fallback);

static inline bool zone_rule_has_constraints(const struct zone_rule *r)
{
    return r->require.count + r->forbid.count > 0;
}

/* ---- localities: "region=eu,zone=a", the widest tier first. NULL has no tiers ---- */

size_t locality_tier_size(const char *tiers); /* of the first one */
bool   locality_is_in(const char *locality, const char *tiers);
/* The position of the first place that contains the locality, or p->count. */
size_t locality_find(const char *locality, const struct zone_places *p);
bool   locality_is_allowed(const char *locality, const struct zone_rule *r);
/* The value of one tier; empty if it is missing. */
slice  locality_value(const char *locality, const char *key);
/* The failure domain: the tiers up to the region or the zone. Empty if that tier is missing. */
slice  locality_domain(const char *locality, enum zone_survival failure);
/* Whether a rule can name a tier with this key or value. */
bool   locality_is_word(slice word);

/* Whether two nodes declare the same machine, in any case. NULL and "" declare none. */
static inline bool is_same_machine(const char *x, const char *y)
{
    return x != NULL && y != NULL && x[0] != '\0' && strcasecmp(x, y) == 0;
}

const char *zone_survival_name(enum zone_survival s);

#endif
