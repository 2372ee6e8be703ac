/* The doctor's rules on statements that have crashed a node. */
#include <inttypes.h>

#include "control/doctor/rules.h"

bool doctor_has_crashed(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "statement %s has crashed node %" PRIu64 ", and all nodes refuse it: %.*s", x->id,
        x->node_id, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a,
                     "the report is in the directory \"crashes\" of that node's store; to "
                     "have it run again: linera-admin statement allow %s",
                     x->id);
    return x->state == REFUSAL_REFUSED;
}

bool doctor_has_crashed_twice(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "two crashes had the same place, so all nodes refuse statements of "
                             "shape %s to the role with OID %" PRIu32 ", such as: %.*s",
                             x->id, x->mark.shape.role, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a, "to have them run again: linera-admin statement allow %s", x->id);
    return x->state == REFUSAL_SHAPE_REFUSED;
}

bool doctor_is_suspected(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what =
        arena_printf(s->a, "node %" PRIu64 " crashed while only statement %s ran, elsewhere: %.*s",
                     x->node_id, x->id, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(s->a,
                               "nothing yet: it is refused if that happens again; to forget this: "
                               "linera-admin statement allow %s",
                               x->id);
    return x->state == REFUSAL_SUSPECTED;
}

bool doctor_was_heavy(const struct scene *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(s->a,
                             "node %" PRIu64 " was killed when the machine had no memory left; "
                             "statement %s held %" PRIu64 " MiB: %.*s",
                             x->node_id, x->id, x->bytes >> 20, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(s->a,
                               "lower --sql-memory or --cache, or add memory; to forget this: "
                               "linera-admin statement allow %s",
                               x->id);
    return x->state == REFUSAL_HEAVY;
}
