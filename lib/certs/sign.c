/* Signs the certificate of another node, which presents a join token or a node's certificate.
 *
 * The uses of a token are counted exactly. While only one node has the authority's key, its file
 * counts them, so that a cluster can be bootstrapped. Afterwards a transaction does. */
#include "certs/certs_internal.h"
#include "range/keys.h"
#include "rpc/reachability.h"
#include "txn/txn.h"
#include "cluster/shutdown.h"

/* One use of a token. */
struct use {
    struct join_token token;
    const char       *user;
    Certs__Token     *entry; /* in `known` */
    Certs__Trust     *known; /* a copy that survives a yield */
    bool              is_committed;
};

static status refuse_token(const char *obstacle)
{
    return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE, "the join token is %s", obstacle),
                       "Make a new one with \"linera-admin join-token create\".");
}

/* Merge `t`, and check the token. */
static status check_use(const struct certs *c, struct use *u, const Certs__Trust *t,
                        struct arena *a)
{
    const Certs__Token *entry = trust_token(t, u->token.hash);
    const char         *obstacle;

    if (entry == NULL)
        return refuse_token(u->token.expires_s <= wall_s(c->env) ? "expired" : "unknown");
    u->entry = trust_add_token(a, u->known, entry);
    obstacle = join_token_obstacle(c->state.trust, u->entry, u->user, wall_s(c->env));
    return obstacle != NULL ? refuse_token(obstacle) : STATUS_OK;
}

/* /system/join-token/HASH holds a Trust with this one token. */
static status count_in(const struct certs *c, struct txn *t, struct use *u, struct arena *a)
{
    SCOPED(buf) struct buf key = {0};
    struct txn_row         row;
    ProtobufCMessage      *stored;
    Certs__Trust          *next;

    buf_init_in(&key, a);
    key_append_system(&key);
    buf_printf(&key, "join-token/%s", u->token.hash);
    TRY_RETURN(txn_get_for(t, buf_slice(&key), LOCK_UPDATE, LOCK_WAIT, a, &row));
    if (row.found) {
        TRY_RETURN(message_from_row(&certs__trust__descriptor, row.value,
                                    "the record of a join token", a, &stored));
        TRY_RETURN(check_use(c, u, (const Certs__Trust *)stored, a));
    }
    next = trust_copy(a, u->known);
    texts_add(a, &next->tokens[0]->users, &next->tokens[0]->n_users, u->user);
    TRY_RETURN(txn_put(t, buf_slice(&key), message_pack(&next->base, a)));
    return txn_commit(t);
}

/* After a conflict the new node retries. */
static status count_in_cluster(struct certs *c, struct use *u, struct arena *a)
{
    struct txn *t;
    status      st;

    if (c->txns == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW,
                          "the node needs its cluster to count the uses of a token");
    (void)exchange_with_all(c, EXCHANGE_ONLY, a); /* this node may have missed a revocation */
    TRY_RETURN(check_use(c, u, c->state.trust, a));
    TRY_RETURN(txn_begin(c->txns, NULL, &t));
    st = count_in(c, t, u, a);
    txn_free(t);
    u->is_committed = st_ok(st);
    return st;
}

static status count_in_file(const struct certs *c, struct cert_dir *d, struct use *u,
                            struct arena *a)
{
    if (d->trust->key_is_shared && !u->is_committed)
        return status_new(ST_CANNOT_CONNECT_NOW, "the authority's key was shared meanwhile");
    TRY_RETURN(check_use(c, u, d->trust, a));
    texts_add(a, &u->entry->users, &u->entry->n_users, u->user);
    (void)trust_add_token(d->arena, d->trust, u->entry);
    return STATUS_OK;
}

/* A token adds a node; it cannot replace a running one. */
static status check_address(const struct certs *c, const Certs__Sign *s)
{
    struct cluster_node n;

    for (uint64_t id = 0; c->cluster != NULL && cluster_next_node(c->cluster, id, &n); id = n.id) {
        bool is_self = n.id == cluster_self(c->cluster);

        if (n.port != s->port || strcmp(n.host, s->host) != 0 ||
            !(is_self || cluster_is_running(c->cluster, &n)))
            continue;
        if (is_self || rpc_is_connected(c->options.rpc, n.id))
            return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE, "node %llu runs at %s:%u",
                                          (unsigned long long)n.id, n.host, (unsigned)n.port),
                               "Check --rpc and --advertise.");
        /* Its liveness may be outdated. The applicant retries. */
        rpc_ping_soon(c->options.rpc, n.id);
        return status_new(ST_CANNOT_CONNECT_NOW, "node %llu may still be running",
                          (unsigned long long)n.id);
    }
    return STATUS_OK;
}

static status admit_token(struct certs *c, const Certs__Sign *s, struct use *u, struct arena *a)
{
    TRY_RETURN(join_token_parse(a, slice_cstr(s->token), &u->token));
    u->user = fingerprint_of(a, slice_cstr(s->public_key));
    u->known = trust_new(a);
    TRY_RETURN(check_use(c, u, c->state.trust, a));
    TRY_RETURN(check_address(c, s));
    return c->state.trust->key_is_shared ? count_in_cluster(c, u, a) : STATUS_OK;
}

status sign_serve(struct certs *c, const struct conn *from, const Certs__Sign *s, struct arena *a,
                  Certs__Answer *answer)
{
    SCOPED(cert_dir) struct cert_dir d = {0};
    bool                             has_token = s->token[0] != '\0';
    struct use                       use = {0};
    struct host_names                hosts = {0};
    struct key_pair                  issued;
    struct certificate_request       request = {.kind = TLS_NODE,
                                                .public_key = s->public_key,
                                                .hosts = &hosts,
                                                .validity = valid_for(c->env, NODE_VALID_S)};

    if (!has_token && conn_tls(from)->peer.kind != TLS_NODE)
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "a join token or a node's certificate is required");
    if (c->state.signer == NULL)
        return status_new(ST_CANNOT_CONNECT_NOW, "the node does not have the authority's key");
    if (s->authority[0] != '\0' && trust_authority(c->state.trust, s->authority) == NULL)
        return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                      "the new node holds the authority of another cluster"),
                           "Join with an empty store and an empty directory of certificates.");
    for (size_t i = 0; i < s->n_hosts; i++)
        TRY_RETURN(host_names_add(&hosts, s->hosts[i]));
    if (has_token)
        TRY_RETURN(admit_token(c, s, &use, a));

    TRY_RETURN(certs_begin(c, &d));
    if (has_token)
        TRY_RETURN(count_in_file(c, &d, &use, a));
    TRY_RETURN(cert_dir_issue(&d, request, &issued));
    answer->certificate = arena_strdup(a, issued.certificate);
    TRY_RETURN(certs_commit(c, &d));
    answer->trust = trust_copy(a, c->state.trust);
    log_info(
        env_log(c->env), "certificate of a node signed", kv_str("peer", conn_peer(from)),
        kv_slice("token_id", slice_make(use.token.hash, has_token ? JOIN_TOKEN_ID_LENGTH : 0)));
    return STATUS_OK;
}
