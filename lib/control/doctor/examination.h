/* lib/control/doctor/examination.h: the doctor, which finds what is wrong with the cluster and advises
 * what to do. It applies one table of rules (rules.h) to the facts that this node collects. */
#ifndef LINERA_CONTROL_DOCTOR_EXAMINATION_H
#define LINERA_CONTROL_DOCTOR_EXAMINATION_H

#include "control/doctor/rules.h"

struct examination {
    struct finding *findings; /* in the order of their rules */
    size_t          finding_count;
    struct gaps     gaps;
    struct budget  *budgets;
    size_t          budget_count;
};

/* `caller` is the client certificate of the request, or NULL. *out is in `a`. CANCELLED. */
status MAY_YIELD doctor_examine(const struct control_plane *p, struct arena *a,
                                const struct tls_identity *caller, struct examination *out)
    MUST_CHECK;

struct rule_name {
    const char *name, *severity;
    const char *list; /* the member of the response: "findings", "workload" or "notes" */
};

/* All NULL after the last rule. */
struct rule_name doctor_rule(size_t rule);

#endif
