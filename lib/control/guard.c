#include "control/guard.h"

#include <strings.h>

#include "base/assert.h"
#include "cluster/settings.h"
#include "env/tls/tls.h"

/* ---- cross-site checks ---- */

/* Without port, brackets and final dot. */
static const char *name_in(struct arena *a, const char *host)
{
    bool  is_bracketed = host[0] == '[';
    slice name =
        slice_make(host + is_bracketed, strcspn(host + is_bracketed, is_bracketed ? "]" : ":"));

    name.size -= name.size > 0 && name.data[name.size - 1] == '.';
    return arena_cstr(a, name);
}

static bool is_in_setting(struct arena *a, const struct cluster *cluster, const char *name)
{
    slice rest = slice_cstr(cluster_setting_text(cluster, HOST_NAMES_SETTING)), item;

    while (rest.size > 0) {
        words_take_until(&rest, ',', &item);
        if (strcasecmp(arena_cstr(a, item), name) == 0)
            return true;
    }
    return false;
}

/* In a DNS rebinding attack, a foreign name resolves to this node. A numeric address cannot be such
 * a name, and behind a NAT the node does not know its own address. */
static bool is_own_host(const struct control_plane *p, const char *host)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(p->env), NULL);
    const char                 *name = name_in(a, host);

    if (name[0] == '\0')
        return false;
    if (ip_parse(name, &(struct ip_address){0}) || strcasecmp(name, "localhost") == 0)
        return true;
    for (size_t i = 0; i < p->name_count; i++)
        if (strcasecmp(name, p->names[i]) == 0)
            return true;
    return (p->tls != NULL && tls_has_name(p->tls, name)) ||
           (p->cluster != NULL && is_in_setting(a, p->cluster, name));
}

/* A browser names the origin of a write, and adds the user's credentials automatically. Anyone on
 * the network can forge a page at this node's http:// address. The reverse mismatch comes from a
 * proxy that terminates TLS. */
static bool is_from_elsewhere(const struct http_request *r)
{
    const char *at;

    if (r->method == HTTP_GET || r->origin == NULL)
        return false;
    if (r->tls != NULL && !slice_starts_with(slice_cstr(r->origin), SLICE_LIT("https://")))
        return true;
    at = strstr(r->origin, "://");
    return at == NULL || r->host == NULL || strcmp(at + 3, r->host) != 0;
}

status guard_site(const struct control_plane *p, const struct http_request *r)
{
    if (r->host != NULL && !is_own_host(p, r->host)) /* browsers always send one */
        return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                      "the Host \"%.100s\" is not a name of this node", r->host),
                           "Use its address, or add the name to the setting " HOST_NAMES_SETTING
                           ".");
    if (is_from_elsewhere(r))
        return status_new(ST_INSUFFICIENT_PRIVILEGE,
                          "pages of other sites may not change anything here");
    return STATUS_OK;
}

/* A GET has no Origin. The page cannot read the response, but could time it, and make the node work
 * with its user's rights. A link that the user has clicked is allowed. */
static status check_initiator(const struct http_request *r)
{
    if (r->fetch_site == NULL || strcmp(r->fetch_site, "same-origin") == 0 ||
        strcmp(r->fetch_site, "none") == 0 || (r->method == HTTP_GET && r->fetch_user != NULL))
        return STATUS_OK;
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "pages of other sites may not send requests here");
}

/* ---- the caller ---- */

static const struct {
    enum caller_rights rights;
    const char        *who;
} needs[] = {
    [FOR_ADMIN] = {RIGHTS_ADMIN, "a superuser"},
    [FOR_NODE] = {RIGHTS_ADMIN, "a superuser"},
    [FOR_MONITOR] = {RIGHTS_MONITOR, "a superuser or a member of pg_monitor"},
    [FOR_ROLE] = {RIGHTS_ROLE, "a role"},
};

struct caller_request guard_credentials(const struct call *c)
{
    return (struct caller_request){.client = login_client_of(c->request->peer, c->request->tls),
                                   .authorization = c->request->authorization,
                                   .needs_credential = c->operation->needs_credential,
                                   .is_metrics = strcmp(c->operation->path, "/metrics") == 0,
                                   .takes_link = c->operation->takes_link,
                                   .takes_cached = c->operation->is_own_state};
}

const char *guard_make_restore_token(struct call *c, uint64_t job)
{
    struct digest bits;
    const char   *token;

    env_random(c->plane->env, &bits, sizeof bits);
    token = arena_printf(c->arena, "linera_restore_%s", hex_text(c->arena, digest_slice(&bits)));
    c->plane->restore.job = job;
    c->plane->restore.token_hash = digest_of(slice_cstr(token));
    return token;
}

static bool follows_restore(const struct call *c, const struct caller_request *asked)
{
    const struct control_plane *p = c->plane;
    struct digest               hash;

    if (p->restore.job == 0 || c->request->method != HTTP_GET ||
        strcmp(c->request->path, arena_printf(c->arena, "/api/v1/jobs/%llu",
                                              (unsigned long long)p->restore.job)) != 0)
        return false;
    hash = digest_of(caller_bearer(asked));
    return secret_eq(digest_slice(&hash), digest_slice(&p->restore.token_hash));
}

status guard_caller(struct call *c)
{
    enum operation_privilege privilege = c->operation->privilege;
    const struct tls_info   *tls = c->request->tls;
    struct caller_request    asked = guard_credentials(c);
    struct caller           *caller;

    ASSERT(!c->operation->is_own_state || c->operation->method == HTTP_GET);
    if (privilege == FOR_ANYBODY)
        return STATUS_OK;
    TRY_RETURN(check_initiator(c->request));
    if (privilege == FOR_NODE && tls != NULL && tls->peer.kind == TLS_NODE)
        return http_admit(c->request);
    if (follows_restore(c, &asked)) {
        c->is_admin = true;
        return http_admit(c->request);
    }
    caller = ARENA_NEW(c->arena, struct caller);
    TRY_RETURN(login_identify_caller(c->plane->login, c->arena, &asked, caller));
    c->caller = caller;
    c->role = caller->role;
    c->is_admin = caller->rights == RIGHTS_ADMIN;
    if (caller->rights < needs[privilege].rights)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "permission denied: role \"%s\" must be %s",
                          caller->role, needs[privilege].who);
    return http_admit(c->request);
}
