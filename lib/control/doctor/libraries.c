/* The doctor's rules on the versions of libraries. */
#include <inttypes.h>

#include "cluster/version.h"
#include "control/doctor/rules.h"

bool doctor_has_other_libraries(const struct facts *s, const struct cluster_node *n,
                                struct finding *out)
{
    const char *changes = s->answers[n - s->nodes] && n->id != s->self
                              ? libraries_of_node(s->plane, s->a, n->id)
                              : NULL;

    if (changes == NULL)
        return false;
    out->what = arena_printf(
        s->a, "node %" PRIu64 " has different library versions than node %" PRIu64 ": %s", n->id,
        s->self, changes);
    out->advice = "install the same packages on all nodes and restart them, then run the doctor "
                  "again; until then their query results and index keys may differ";
    return true;
}

bool doctor_needs_rebuild(const struct facts *s, const struct changed_index *x, struct finding *out)
{
    out->what =
        arena_printf(s->a, "%s %s was %s with different library versions%s: %s%s",
                     x->is_partition_key ? "table" : "index", x->name,
                     x->is_partition_key ? "partitioned" : "built",
                     x->is_unused && !x->is_partition_key ? ", and no query uses it" : "",
                     x->changes, x->is_unwritable ? "; this node refuses writes to it" : "");
    out->advice = arena_printf(
        s->a,
        "%swhen all nodes have the same versions, in database %s%s: " COMMAND("REINDEX %s %s"),
        x->is_unwritable || gate_is_open(s->plane->txns, GATE_CORRECTED_RESULTS)
            ? ""
            : "after \"upgrade finalize\", and ",
        x->database,
        x->has_stale_collator ? ", in one transaction with ALTER COLLATION ... REFRESH VERSION"
                              : "",
        x->is_partition_key ? "TABLE" : "INDEX", x->name);
    return true;
}
