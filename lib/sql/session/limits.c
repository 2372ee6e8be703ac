/* Resource limits per role or tenant (docs/design/16-security.md). Those of the login role's group
 * apply, regardless of SET ROLE. Superusers are exempt. */
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/budget.h"
#include "base/crc32c.h"
#include "env/groups.h"
#include "env/store_thread.h"
#include "sql/access/access.h"
#include "sql/session/monitor/cluster_activity.h"
#include "sql/session/server/workers_internal.h"
#include "sql/session/tenants/tenants.h"
#include "sql/types/text/keywords.h"

enum { SECOND_US = 1000 * 1000 };

/* ---- memory shared between workers ---- */

/* Small changes are not published, so that short statements do not write to shared cache lines. */
static void share_memory(struct mem_account *a, struct shared_memory *own,
                         struct shared_memory *root)
{
    enum { PUBLISH_DELTA_MIN = 64 << 10 };
    size_t used = a->used - own->foreign;

    if (MAX(used, own->published) - MIN(used, own->published) >= PUBLISH_DELTA_MIN ||
        (used == 0 && own->published != 0)) {
        atomic_fetch_add_explicit(&root->used, used - own->published, memory_order_relaxed);
        own->published = used;
    }
    own->foreign = atomic_load_explicit(&root->used, memory_order_relaxed) - own->published;
    a->used = used + own->foreign;
}

static void share_role(struct role_usage *u)
{
    share_memory(&u->account, &u->memory, u->root != NULL ? &u->root->memory : &u->memory);
}

void limits_share(struct sql_session *s)
{
    node_memory_share(s->server);
    if (s->usage->account.limit != 0 || s->usage->memory.published != 0)
        share_role(s->usage);
}

void limits_share_account(const struct sql_server *s, const struct mem_account *a)
{
    uint64_t oid;
    void    *value;

    for (size_t at = 0; a->parent == &s->account && umap_next(&s->role_usages, &at, &oid, &value);)
        if (&((struct role_usage *)value)->account == a)
            share_role(value);
}

/* ---- what the sessions of a role share on this node ---- */

static void move_account(struct mem_account *a, struct mem_account *parent)
{
    mem_account_release(a->parent, a->used);
    a->parent = parent;
    mem_account_charge(parent, a->used);
}

STORE_THREAD_CALL_SYNC(struct role_usage *, usage_acquire, (struct sql_server *, server),
                       (uint32_t, oid));
STORE_THREAD_CALL_SYNC_VOID(usage_release, (struct sql_server *, server), (uint32_t, oid));

struct role_usage *usage_acquire(struct sql_server *server, uint32_t oid)
{
    struct role_usage *u = umap_get(&server->role_usages, oid);

    if (u == NULL) {
        u = heap_must_alloc(server->heap, 1, sizeof *u);
        u->oid = oid;
        mem_account_init(&u->account, &server->account, u->account_name, 0);
        umap_put(&server->role_usages, oid, u);
        if (server->root != NULL)
            u->root = usage_acquire_on_store_thread(server->root, oid);
    }
    u->session_count++;
    return u;
}

void usage_release(struct sql_server *server, uint32_t oid)
{
    struct role_usage *u = umap_get(&server->role_usages, oid);

    if (server->shares_limits)
        share_role(u);
    /* A role must not reset its rate limit by reconnecting, and a measured size is worth keeping. */
    if (--u->session_count > 0 || u->statements_per_second != 0 || u->has_quota)
        return;
    if (u->root != NULL)
        usage_release_on_store_thread(server->root, oid);
    heap_free(umap_remove(&server->role_usages, oid));
}

/* NULL: the role was dropped. A session stays in its first tenant, even if its role moves on. */
static const struct role_desc *group_of(struct sql_session *s)
{
    const struct role_desc *role = catalog_peek_role(s->view, s->identity.login_oid), *owner;

    if (!catalog_has_limits(s->view) || role == NULL || role->superuser)
        return role;
    if (s->identity.tenant_oid == 0)
        s->identity.tenant_oid = catalog_tenant_of_role(s->view, role->oid);
    if (s->identity.tenant_oid == 0)
        return role;
    owner = catalog_peek_role(s->view, s->identity.tenant_oid);
    return role_owns_tenant(owner) ? owner : role;
}

static void join(struct sql_session *s, uint32_t oid, const char *name)
{
    struct role_usage *u = usage_acquire(s->server, oid);

    snprintf(u->name, sizeof u->name, "%s", name);
    snprintf(u->account_name, sizeof u->account_name, "role \"%s\" (%s)", name,
             setting_def_at(SETTING_MAX_MEMORY)->name);
    u->account.holder = u->name;
    s->usage = u;
    move_account(&s->account, &u->account);
}

void limits_join(struct sql_session *s)
{
    const struct role_desc *group = group_of(s);

    join(s, group != NULL ? group->oid : s->identity.login_oid,
         group != NULL ? group->name : s->user);
    limits_follow(s);
}

void limits_leave(struct sql_session *s)
{
    if (s->usage == &s->server->no_usage)
        return;
    move_account(&s->account, &s->server->account);
    usage_release(s->server, s->usage->oid);
    s->usage = &s->server->no_usage;
    env_set_group(s->server->env, 0, 0);
}

void limits_free(struct sql_server *server)
{
    size_t   at = 0;
    uint64_t oid;
    void    *usage;

    while (umap_next(&server->role_usages, &at, &oid, &usage))
        heap_free(usage);
    umap_deinit(&server->role_usages);
}

uint64_t group_limit(const struct role_desc *group, enum setting_id id)
{
    uint64_t number = (uint64_t)setting_number(id, role_setting(group, id));

    if (id == SETTING_MAX_HISTORY && number == 0)
        return group_limit(group, SETTING_MAX_DISK);
    return number << (id == SETTING_MAX_MEMORY                              ? 10
                      : id == SETTING_MAX_DISK || id == SETTING_MAX_HISTORY ? 20
                                                                            : 0);
}

bool group_is_suspended(const struct role_desc *group)
{
    return setting_number(SETTING_SUSPENDED, role_setting(group, SETTING_SUSPENDED)) != 0;
}

static uint64_t follow_limit(struct sql_session *s, const struct role_desc *role,
                             enum setting_id id)
{
    int64_t limit =
        setting_number(id, role->superuser ? setting_def_at(id)->fallback : role_setting(role, id));
    char text[24];

    snprintf(text, sizeof text, "%lld", (long long)limit);
    settings_force(s->settings, id, text);
    return (uint64_t)limit;
}

/* Numbers are parsed only when something has changed. */
static uint32_t checksum_of(const struct role_desc *role)
{
    uint32_t digest = role->superuser;

    for (size_t i = 0; i < role->settings.count; i++) {
        const struct stored_setting *x = &role->settings.items[i];

        digest = crc32c(digest, x->name, strlen(x->name) + 1);
        digest = crc32c(digest, x->value, strlen(x->value) + 1);
    }
    return digest;
}

static void follow_group(struct sql_session *s, const struct role_desc *role,
                         const struct role_desc *group)
{
    uint32_t weight = (uint32_t)follow_limit(s, group, SETTING_CPU_WEIGHT);

    (void)follow_limit(s, group, SETTING_GROUP_CONNECTIONS);
    (void)follow_limit(s, group, SETTING_MAX_DISK);
    (void)follow_limit(s, group, SETTING_MAX_HISTORY);
    settings_force(s->settings, SETTING_TENANT, role_setting(group, SETTING_TENANT));
    s->weight = catalog_has_limits(s->view) ? weight : 0;
    s->group = s->weight == 0 || role->superuser ? 0 : group->oid;
    s->is_suspended = s->group != 0 && group_is_suspended(group);
    env_set_group(s->server->env, s->group, s->weight);
    if (s->group != 0 && s->txn != NULL)
        quota_watch_writes(s);
}

void limits_follow(struct sql_session *s)
{
    const struct role_desc *group = group_of(s), *role = group;
    bool                    has_limits = catalog_has_limits(s->view);
    uint64_t                digest;

    if (UNLIKELY(group == NULL) && (role = catalog_peek_role(s->view, s->group)) != NULL)
        s->is_suspended = group_is_suspended(role);
    if (group == NULL || s->usage == &s->server->no_usage) /* a dropped role keeps its limits */
        return;
    if (UNLIKELY(group->oid != s->identity.login_oid))
        role = catalog_peek_role(s->view, s->identity.login_oid);
    digest = (uint64_t)(1 + has_limits) << 32 |
             (checksum_of(group) ^ (role != group ? checksum_of(role) : 0));
    if (digest == s->limits_digest && group->oid == s->usage->oid)
        return;
    if (group->oid != s->usage->oid) {
        limits_leave(s);
        join(s, group->oid, group->name);
    }
    struct role_usage *u = s->usage;

    s->limits_digest = digest;
    settings_force(s->settings, SETTING_AUDIT, role_setting(role, SETTING_AUDIT));
    u->statements_per_second = follow_limit(s, group, SETTING_MAX_STATEMENTS_PER_SECOND);
    u->statement_time_ms = follow_limit(s, group, SETTING_MAX_STATEMENT_TIME);
    u->account.limit = (size_t)follow_limit(s, group, SETTING_MAX_MEMORY) * 1024;
    if (has_limits || s->weight != 0)
        follow_group(s, role, group);
    if (s->server->shares_limits)
        limits_share(s);
    session_renew_deadline(s);
}

void limits_follow_time(struct sql_session *s)
{
    const struct role_desc *group = group_of(s);
    uint64_t                limit_ms;

    if (group == NULL || group->oid != s->usage->oid || group->superuser)
        return;
    limit_ms = group_limit(group, SETTING_MAX_STATEMENT_TIME);
    if (limit_ms != s->usage->statement_time_ms) {
        s->usage->statement_time_ms = limit_ms;
        s->limits_digest = 0;
    }
    if (limit_ms != 0)
        session_renew_deadline(s);
}

/* ---- statements ---- */

static status who_can_raise(status st, const struct sql_session *s, enum setting_id id)
{
    SCOPED(buf) struct buf role = {0};

    reg_quote_identifier(slice_cstr(s->usage->name), &role);
    return status_hint(st, "An administrator can raise the limit: ALTER ROLE %s SET %s.",
                       buf_cstr(&role), setting_def_at(id)->name);
}

/* A token bucket that holds one second's worth. */
static bool take_token(struct role_usage *u, uint64_t rate, uint64_t now_us)
{
    uint64_t refill = MIN(now_us - MIN(now_us, u->spent_at_us), (uint64_t)SECOND_US) * rate;

    u->spent = MIN(u->spent, rate * SECOND_US);
    u->spent -= MIN(u->spent, refill);
    u->spent_at_us = MAX(u->spent_at_us, now_us);
    if (u->spent + SECOND_US > rate * SECOND_US)
        return false;
    u->spent += SECOND_US;
    return true;
}

STORE_THREAD_CALL_SYNC(bool, take_token, (struct role_usage *, u), (uint64_t, rate),
                       (uint64_t, now_us));

status limits_count_statement(struct sql_session *s, const PgQuery__Node *node)
{
    struct role_usage *u = s->usage;
    uint64_t           rate = u->statements_per_second, now_us = env_mono_us(s->server->env);

    ASSERT(rate > 0);
    if (statement_ends_transaction(node)) /* rejecting it would hold locks longer */
        return STATUS_OK;
    if (u->root != NULL ? take_token_on_store_thread(u->root, rate, now_us)
                        : take_token(u, rate, now_us))
        return STATUS_OK;
    return who_can_raise(budget_error(BUDGET_STATEMENT_RATE, u->name,
                                      "too many statements for role \"%s\": maximum is %llu per "
                                      "second",
                                      s->user, (unsigned long long)rate),
                         s, SETTING_MAX_STATEMENTS_PER_SECOND);
}

status limits_time_is_up(const struct sql_session *s)
{
    return who_can_raise(budget_error(BUDGET_STATEMENT_TIME, s->usage->name,
                                      "canceling statement due to the time limit of role \"%s\": "
                                      "maximum is %llu ms",
                                      s->user, (unsigned long long)s->usage->statement_time_ms),
                         s, SETTING_MAX_STATEMENT_TIME);
}

/* ---- connections ---- */

/* Other sessions that count against one limit. */
struct seats {
    int64_t        limit; /* -1: none */
    const char    *noun, *name, *setting;
    enum budget_id budget;
    int64_t        open, opening;
};

enum { OF_ROLE, OF_DATABASE, OF_GROUP, SEAT_KINDS };

static void count_seat(struct seats *x, const struct session_info *other)
{
    x->open += other->backend_start_us != 0;
    x->opening += other->backend_start_us == 0;
}

static status count_seats(struct sql_session *s, struct seats seats[SEAT_KINDS])
{
    SCOPED(arena) struct arena *a = arena_new(s->heap, NULL);
    struct activity_query       q = {.sessions = true, .without_text = true};
    struct activity             all;

    if (seats[OF_GROUP].limit < 0) {
        q.user_oid = seats[OF_DATABASE].limit < 0 ? s->identity.login_oid : 0;
        q.database_oid = seats[OF_ROLE].limit < 0 ? s->context.database_oid : 0;
    }
    TRY_RETURN(peers_survey(s, a, &q, &all));
    for (size_t i = 0; i < SEAT_KINDS; i++)
        seats[i].open = seats[i].opening = 0;
    for (size_t i = 0; i < all.session_count; i++) {
        const struct session_info *other = &all.sessions[i];
        const struct role_desc    *group =
            catalog_group_of_session(s->view, other->database_oid, other->user_oid);

        if (other->process_id == s->process_id || other->user_oid == 0)
            continue;
        if (other->user_oid == s->identity.login_oid)
            count_seat(&seats[OF_ROLE], other);
        if (other->database_oid == s->context.database_oid)
            count_seat(&seats[OF_DATABASE], other);
        if (group != NULL && group->oid == s->usage->oid)
            count_seat(&seats[OF_GROUP], other);
    }
    return STATUS_OK;
}

static bool is_full(const struct seats *x, bool count_opening)
{
    return x->limit >= 0 && x->open + (count_opening ? x->opening : 0) >= x->limit;
}

static status too_many(const struct seats *x)
{
    return status_detail(
        budget_error(x->budget, x->name, "too many connections for %s \"%s\"", x->noun, x->name),
        "Its %s is %lld, counted over all nodes.", x->setting, (long long)x->limit);
}

/* A session publishes itself before it counts the others. So if two race for the last connection,
 * at least one sees the other. If both do, each withdraws for a random time and counts again. */
static status take_seat(struct sql_session *s, struct seats seats[SEAT_KINDS])
{
    enum { ROUNDS_MAX = 10, PAUSE_US = 10 * 1000 };
    struct env *env = s->server->env;

    for (uint64_t round = 1;; round++) {
        bool is_last = round == ROUNDS_MAX, is_contested = false;

        s->is_counted = true;
        TRY_RETURN(count_seats(s, seats));
        for (size_t i = 0; i < SEAT_KINDS; i++) {
            if (is_full(&seats[i], is_last))
                return too_many(&seats[i]);
            is_contested |= is_full(&seats[i], true);
        }
        if (!is_contested)
            return STATUS_OK;
        s->is_counted = false;
        TRY_RETURN(env_sleep_us(env, 1 + env_rand_below(env, round * PAUSE_US)));
    }
}

status limits_admit_connection(struct sql_session *s, const struct database_desc *database)
{
    const struct role_desc *role = catalog_peek_role(s->view, s->identity.login_oid);
    int64_t                 of_group = settings_get_int(s->settings, SETTING_GROUP_CONNECTIONS);
    struct seats            seats[] = {
                   [OF_ROLE] = {role != NULL ? role->connection_limit : -1, "role", s->user,
                                "CONNECTION LIMIT", .budget = BUDGET_ROLE_CONNECTIONS},
                   [OF_DATABASE] = {database->has_connection_limit ? database->connection_limit : -1,
                                    "database", s->database, "CONNECTION LIMIT",
                                    .budget = BUDGET_DATABASE_CONNECTIONS},
                   [OF_GROUP] = {of_group > 0 ? of_group : -1, "tenant", s->usage->name,
                                 setting_def_at(SETTING_GROUP_CONNECTIONS)->name,
                                 .budget = BUDGET_TENANT_CONNECTIONS},
    };

    TRY_RETURN(admission_check(s));
    s->is_counted = !s->is_upkeep;
    if (s->is_upkeep || access_is_superuser(s->view, s->identity.login_oid) ||
        (seats[OF_ROLE].limit < 0 && seats[OF_DATABASE].limit < 0 && of_group == 0))
        return STATUS_OK;
    TRY_RETURN(take_seat(s, seats));
    umap_reset(&s->silent_nodes); /* the first statement queries them again, and warns */
    return STATUS_OK;
}
