/* The doctor's rules on statements that have crashed a node. */
#include <inttypes.h>

#include "control/doctor/rules.h"

bool doctor_has_crashed(const struct facts *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "statement %s has crashed node %" PRIu64 ", and all nodes refuse it: %.*s", x->id,
        x->node_id, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a,
                     "the crash report is in the directory \"crashes\" of that node's store; to "
                     "allow the statement again: " COMMAND("linera-admin statement allow %s"),
                     x->id);
    return x->state == REFUSAL_REFUSED;
}

bool doctor_has_crashed_twice(const struct facts *s, const struct refusal *x, struct finding *out)
{
    out->what =
        arena_printf(s->a,
                     "two crashes occurred at the same site, so all nodes refuse statements of "
                     "shape %s for the role with OID %" PRIu32 ", such as: %.*s",
                     x->id, x->mark.shape.role, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(
        s->a, "to allow them again: " COMMAND("linera-admin statement allow %s"), x->id);
    return x->state == REFUSAL_SHAPE_REFUSED;
}

bool doctor_is_suspected(const struct facts *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(
        s->a, "node %" PRIu64 " crashed in other code while only statement %s was running: %.*s",
        x->node_id, x->id, STATEMENT_SHOWN, x->text);
    out->advice = arena_printf(s->a,
                               "no action needed yet: it will be refused if that happens again; to "
                               "dismiss this: " COMMAND("linera-admin statement allow %s"),
                               x->id);
    return x->state == REFUSAL_SUSPECTED;
}

bool doctor_was_heavy(const struct facts *s, const struct refusal *x, struct finding *out)
{
    out->what = arena_printf(
        s->a,
        "node %" PRIu64 " was killed when the machine ran out of memory; statement %s held %" PRIu64
        " MiB: %.*s",
        x->node_id, x->id, x->bytes >> 20, STATEMENT_SHOWN, x->text);
    out->advice =
        arena_printf(s->a,
                     "lower --sql-memory or --cache, or add memory; to dismiss this: " COMMAND(
                         "linera-admin statement allow %s"),
                     x->id);
    return x->state == REFUSAL_HEAVY;
}
