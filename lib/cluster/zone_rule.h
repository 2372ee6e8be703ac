/* lib/cluster/zone_rule.h: a zone rule, and its text (docs/design/22-placement.md). Pure.
 *
 *     replicas=5 voters=3 voters_in=region=eu:3 leases=region=eu forbid=region=us,zone=a
 *
 * A *place* is some tiers of a locality; a node is there if it has them all. A field that takes
 * places is repeated for each. "name=" sets it to none, whatever a wider rule says. */
#ifndef LINERA_CLUSTER_ZONE_RULE_H
#define LINERA_CLUSTER_ZONE_RULE_H

#include "base/arena.h"

enum { ZONE_PLACES_MAX = 8, ZONE_REPLICAS_MAX = 7, ZONE_TEXT_SIZE_MAX = 8192 };

#define ZONE_SETTING "range.zone" /* the cluster's rule */

struct zone_places {
    bool   is_set;
    size_t count;
    struct zone_place {
        const char *tiers; /* "region=eu,zone=a" */
        unsigned    count; /* of the fields that end in _in; else 0 */
    } items[ZONE_PLACES_MAX];
};

/* The failure that must leave a majority of the voters; a later one is wider. */
enum zone_survival { SURVIVE_UNSET, SURVIVE_NODE, SURVIVE_ZONE, SURVIVE_REGION };

/* Zeroes are not set. */
struct zone_rule {
    unsigned           replicas; /* voters and non-voters */
    unsigned           voters;   /* odd */
    enum zone_survival survive;
    /* The musts: each replica is in one of the first places, and in none of the second. */
    struct zone_places require, forbid;
    struct zone_places voters_in, replicas_in; /* at least so many */
    struct zone_places leases;                 /* the best first */
};

/* `text` may be NULL. The texts of *out are in `a`. INVALID_PARAMETER_VALUE says what is wrong. */
status      zone_rule_parse(struct arena *a, const char *text, struct zone_rule *out) MUST_CHECK;
/* In `a`; "" if nothing is set. Equal rules have equal texts. */
const char *zone_rule_print(struct arena *a, const struct zone_rule *r);
/* Take over the fields that `narrower` sets. Its texts are borrowed. */
void        zone_rule_override(struct zone_rule *r, const struct zone_rule *narrower);
/* Add a place, whose text is borrowed. There must be room. */
void        zone_places_add(struct zone_places *p, const char *tiers, unsigned count);

/* The numbers that hold. `fallback` is the setting range.replicas. */
unsigned zone_rule_replicas(const struct zone_rule *r, unsigned fallback);
unsigned zone_rule_voters(const struct zone_rule *r, unsigned fallback);

static inline bool zone_rule_has_musts(const struct zone_rule *r)
{
    return r->require.count + r->forbid.count > 0;
}

/* ---- localities: "region=eu,zone=a", the widest tier first. NULL has no tiers ---- */

size_t locality_tier_size(const char *tiers); /* of the first one */
bool   locality_is_in(const char *locality, const char *tiers);
/* The position of the first place that has the locality; p->count if none has. */
size_t locality_find(const char *locality, const struct zone_places *p);
bool   locality_is_allowed(const char *locality, const struct zone_rule *r);
/* The value of one tier; empty if it is missing. */
slice  locality_value(const char *locality, const char *key);
/* What fails together: the tiers up to the region or the zone. Empty if that tier is missing. */
slice  locality_domain(const char *locality, enum zone_survival failure);
/* Whether a rule can name a tier with this key or value. */
bool   locality_is_word(slice word);

const char *zone_survival_name(enum zone_survival s);

#endif
