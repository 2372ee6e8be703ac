/* The doctor's rules on certificates. */
#include <inttypes.h>

#include "control/doctor/rules.h"

enum {
    NODE_EXPIRY_S = 21 * DAY_S, /* automatic renewal is overdue by then */
    AUTHORITY_EXPIRY_S = 90 * DAY_S,
};

/* NULL: the node did not respond over TLS. */
static const struct node_certificate *certificate_of(const struct facts *s, uint64_t node_id)
{
    for (size_t i = 0; i < s->certificates.count; i++) {
        const struct node_certificate *x = &s->certificates.nodes[i];

        if (x->node_id == node_id && x->certificate != NULL)
            return x;
    }
    return NULL;
}

static bool expires_within(const struct facts *s, const struct certificate *x, int64_t limit_s,
                           const char *holder, struct finding *out)
{
    int64_t left_s = x->not_after_s - wall_s(s->plane->env);

    out->what = arena_printf(
        s->a, "the certificate of %s %s", holder,
        left_s <= 0 ? "has expired"
                    : arena_printf(s->a, "expires in %.1f days", (double)left_s / DAY_S));
    return left_s < limit_s;
}

bool doctor_authority_expires(const struct facts *s, struct finding *out)
{
    struct certificate *all = NULL;
    size_t              count = 0;

    if (s->plane->certs == NULL)
        return false;
    st_clear(certificates_read(s->a, certs_authorities(s->plane->certs), &all, &count));
    if (trust_newest(certs_trust(s->plane->certs)) != NULL)
        out->advice = "replace it (" COMMAND(
            "linera-admin cert rotate --authority") "), give clients the new ca.crt, "
                                                    "then revoke it";
    else
        out->advice = "add a new authority to every ca.crt, replace all certificates, then remove "
                      "the old authority";
    for (size_t i = 0; i < count; i++)
        if (expires_within(s, &all[i], AUTHORITY_EXPIRY_S,
                           arena_printf(s->a, "authority %s", all[i].holder.serial), out))
            return true;
    return false;
}

/* Names the oldest, which must be revoked first. */
bool doctor_trusts_old_authority(const struct facts *s, struct finding *out)
{
    const Certs__Trust *trust = s->plane->certs != NULL ? certs_trust(s->plane->certs) : NULL;

    for (size_t i = 0; trust != NULL && i < trust->n_authorities; i++) {
        const Certs__Authority *x = trust->authorities[i];
        struct certificate     *old = NULL;

        if (!x->revoked && x->generation > 0 && x != trust_newest(trust) &&
            trust_count_older(trust, x) == 0)
            st_clear(certificates_read(s->a, x->certificate, &old, NULL));
        if (old == NULL)
            continue;
        out->what = arena_printf(s->a, "authority %s was replaced and is still trusted",
                                 old->holder.serial);
        out->advice =
            arena_printf(s->a,
                         "give clients the new ca.crt and new certificates, then: " COMMAND(
                             "linera-admin cert revoke %s"),
                         old->holder.serial);
        return true;
    }
    return false;
}

bool doctor_certificate_expires(const struct facts *s, const struct cluster_node *n,
                                struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->advice = "replace its node.crt and node.key; the node reloads them without a restart";
    return x != NULL && expires_within(s, x->certificate, NODE_EXPIRY_S,
                                       arena_printf(s->a, "node %" PRIu64, n->id), out);
}

bool doctor_has_broken_certificate(const struct facts *s, const struct cluster_node *n,
                                   struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    if (x == NULL || x->problem == NULL)
        return false;
    out->what = arena_printf(s->a, "node %" PRIu64 " is still using its old certificates: %s",
                             n->id, x->problem);
    out->advice = "fix the files before the node restarts";
    return true;
}

bool doctor_accepts_plain_peers(const struct facts *s, const struct cluster_node *n,
                                struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->what = arena_printf(s->a, "node %" PRIu64 " still accepts nodes without TLS", n->id);
    out->advice = "restart the remaining nodes with --token, and finalize a pending upgrade";
    return x != NULL && x->accepts_plain;
}

bool doctor_is_insecure(const struct facts *s, const struct cluster_node *n, struct finding *out)
{
    const struct node_certificate *x = certificate_of(s, n->id);

    out->what = arena_printf(
        s->a, "node %" PRIu64 " runs with --insecure: anyone who can reach it controls the cluster",
        n->id);
    out->advice = "restart it without --insecure, as soon as all nodes have TLS";
    return x != NULL && x->is_insecure;
}
