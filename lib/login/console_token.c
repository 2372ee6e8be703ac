#include "login/console_token.h"

#include "base/assert.h"
#include "login/login_internal.h"
#include "sql/catalog/catalog.h"

enum { TIMEOUT_US = 5 * 1000 * 1000 };

static bool is_valid(const struct login *l, const struct console_token *p)
{
    return env_mono_us(l->env) < p->until_us;
}

struct console_token *console_token_find(struct login *l, const struct digest *hash)
{
    for (struct console_token *p = l->console_tokens; p < l->console_tokens + CONSOLE_TOKENS_MAX;
         p++)
        if (is_valid(l, p) && secret_eq(digest_slice(&p->hash), digest_slice(hash)))
            return p;
    return NULL;
}

struct digest console_token_hash_password(const struct login_account *account)
{
    return digest_of(slice_cstr(account->password != NULL ? account->password : ""));
}

void console_token_remove(struct login *l, struct console_token *p)
{
    credential_cache_forget(l, digest_slice(&p->hash));
    *p = (struct console_token){0};
}

static size_t count_of_role(const struct login *l, uint32_t role)
{
    size_t count = 0;

    for (size_t i = 0; i < CONSOLE_TOKENS_MAX; i++)
        count += l->console_tokens[i].role == role;
    return count;
}

/* A role that logs in repeatedly evicts only its own tokens. */
static struct console_token *find_free_slot(struct login *l)
{
    struct console_token *victim = l->console_tokens;
    size_t                most = 0;

    for (struct console_token *p = l->console_tokens; p < l->console_tokens + CONSOLE_TOKENS_MAX;
         p++) {
        size_t count;

        if (!is_valid(l, p))
            return p;
        count = count_of_role(l, p->role);
        if (count > most || (count == most && p->until_us < victim->until_us)) {
            victim = p;
            most = count;
        }
    }
    console_token_remove(l, victim);
    return victim;
}

static struct new_console_token add(struct login *l, struct arena *a, const struct caller *owner,
                                    bool is_link)
{
    const struct login_account *account = &owner->account;
    uint64_t                    now_us = env_mono_us(l->env);
    uint64_t                    valid_us = is_link ? CONSOLE_LINK_US : CONSOLE_SESSION_US;
    struct digest               bits;
    const char                 *secret;

    ASSERT(account->oid != 0);
    if (owner->proof_until_us != 0)
        valid_us = MIN(valid_us, MAX(owner->proof_until_us, now_us) - now_us);
    env_random(l->env, &bits, sizeof bits);
    secret = arena_printf(a, CONSOLE_PREFIX "%s", hex_text(a, digest_slice(&bits)));
    *find_free_slot(l) = (struct console_token){.hash = digest_of(slice_cstr(secret)),
                                                .password = console_token_hash_password(account),
                                                .until_us = now_us + valid_us,
                                                .provider = owner->provider,
                                                .role = account->oid,
                                                .is_link = is_link};
    return (struct new_console_token){secret, owner->role, env_wall_us(l->env) + valid_us};
}

struct new_console_token console_open_session(struct login *l, struct arena *a,
                                              const struct caller *caller)
{
    return add(l, a, caller, false);
}

static status read_link_role(struct sql_context *c, struct arena *a, void *attempt)
{
    struct login_attempt   *t = attempt;
    const struct role_desc *first;

    (void)a;
    if (t->user == NULL) {
        TRY_RETURN(catalog_role_by_oid(c->catalog, OID_ROLE_BOOTSTRAP, &first));
        t->user = arena_strdup(t->arena, first->name);
    }
    return account_read(c, t, &(struct rule_query){0});
}

status console_make_link(struct login *l, struct arena *a, const struct caller_request *r,
                         const char *role, struct new_console_token *out)
{
    struct login_attempt t = {.arena = a,
                              .client = r->client,
                              .user = role,
                              .deadline_us = env_deadline(l->env, TIMEOUT_US)};

    TRY_RETURN(login_transact(l, &t, read_link_role, &t));
    if (t.account.oid == 0)
        return status_new(ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", t.user);
    if (!t.account.can_login)
        return status_new(ST_WRONG_STATE, "role \"%s\" is not permitted to log in", t.user);
    *out =
        add(l, a, &(struct caller){.role = t.user, .provider = PROVIDER_ANY, .account = t.account},
            true);
    return STATUS_OK;
}

bool console_token_end(struct login *l, const struct caller_request *r)
{
    struct digest         hash = digest_of(caller_bearer(r));
    struct console_token *p = console_token_find(l, &hash);

    if (p != NULL)
        console_token_remove(l, p);
    return p != NULL;
}
