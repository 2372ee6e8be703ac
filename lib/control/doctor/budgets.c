/* Measures the use of the limits of base/budget.h, and has the doctor's rules on those that will soon
 * run out or expire. */
#include <inttypes.h>

#include "base/format.h"
#include "base/shell.h"
#include "base/sort.h"
#include "control/doctor/rules.h"
#include "control/monitor/trends.h"
#include "control/timeout.h"
#include "login/bearer.h"
#include "sql/catalog/catalog.h"
#include "sql/session/server/process_id.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/types/text/keywords.h"
#include "sql/types/type.h"

enum { SECOND_US = 1000 * 1000, HOUR_S = 3600, TENANTS_MEASURED = 20, YEARS_S = 3650 * DAY_S };

/* When to warn; 0: never. Connection pools are often exactly as large as their limit, so those are
 * reported only when they refuse. Other rules report nearly full disks and sequences, slots, and the
 * certificates of nodes. */
static const struct {
    uint64_t percent;
    int64_t  left_s;
} warnings[BUDGET_COUNT] = {
    [BUDGET_DISK] = {0, HOUR_S / 2},     [BUDGET_INODES] = {95, HOUR_S / 2},
    [BUDGET_DISK_QUOTA] = {90, HOUR_S},  [BUDGET_DESCRIPTORS] = {90, 0},
    [BUDGET_SEQUENCE] = {0, 7 * DAY_S},  [BUDGET_SLOTS] = {90, 0},
    [BUDGET_TOKENS] = {90, 0},           [BUDGET_TOKEN] = {0, 21 * DAY_S},
    [BUDGET_PASSWORD] = {0, 21 * DAY_S}, [BUDGET_CLIENT_CERTIFICATE] = {0, 21 * DAY_S},
};

/* ---- facts ---- */

void facts_add_budget(struct facts *s, struct budget b)
{
    if (budget_kind(b.id)->unit != BUDGET_EXPIRY && b.limit <= 0)
        return;
    b.holder = arena_strdup(s->a, b.holder);
    ARENA_GROW(s->a, s->budgets, s->budget_count, s->budget_capacity);
    s->budgets[s->budget_count++] = b;
}

static void add_use(struct facts *s, enum budget_id id, const char *holder, uint64_t used,
                    uint64_t limit)
{
    facts_add_budget(s, (struct budget){id, holder, (double)used, .limit = (double)limit});
}

/* Expiry is also how accounts are closed, so it is reported only for a day. */
static void add_expiry(struct facts *s, enum budget_id id, const char *holder, int64_t end_s)
{
    int64_t left_s = end_s - wall_s(s->plane->env);

    if (left_s > -DAY_S && left_s < YEARS_S)
        facts_add_budget(s, (struct budget){id, holder, .left_s = left_s});
}

/* 0 stands for any. */
static uint64_t count_sessions(const struct facts *s, uint64_t node_id, uint32_t role_oid,
                               uint32_t database_oid)
{
    uint64_t count = 0;

    for (size_t i = 0; i < s->activity.session_count; i++) {
        const struct session_info *x = &s->activity.sessions[i];

        count += (node_id == 0 || process_id_node(x->process_id) == 0 ||
                  process_id_node(x->process_id) == node_id) &&
                 (role_oid == 0 || x->user_oid == role_oid) &&
                 (database_oid == 0 || x->database_oid == database_oid);
    }
    return count;
}

static void add_node(struct facts *s, const struct cluster_node *n)
{
    const Survey__Answer *m = survey_of(s, n);
    const char           *id = arena_printf(s->a, "%" PRIu64, n->id);

    if (m == NULL)
        return;
    if (!lacks_inodes(m)) /* the node then reports no free space either */
        add_use(s, BUDGET_DISK, id, n->load.disk_size - MIN(n->load.disk_size, n->load.available),
                n->load.disk_size);
    add_use(s, BUDGET_INODES, id, m->used_inodes, m->max_inodes);
    add_use(s, BUDGET_NODE_CONNECTIONS, id, count_sessions(s, n->id, 0, 0), m->connections_max);
    add_use(s, BUDGET_DESCRIPTORS, id, m->open_fds, m->max_fds);
}

static void add_certificates(struct facts *s)
{
    struct certificate *authorities = NULL;
    size_t              count = 0;

    for (const struct node_certificate *x = s->certificates.nodes;
         s->certificates.count > 0 && x < s->certificates.nodes + s->certificates.count; x++)
        if (x->certificate != NULL)
            add_expiry(s, BUDGET_NODE_CERTIFICATE, arena_printf(s->a, "%" PRIu64, x->node_id),
                       x->certificate->not_after_s);
    if (s->plane->certs != NULL)
        st_clear(certificates_read(s->a, certs_authorities(s->plane->certs), &authorities, &count));
    for (size_t i = 0; i < count; i++)
        add_expiry(s, BUDGET_AUTHORITY, authorities[i].holder.serial, authorities[i].not_after_s);
    if (s->caller != NULL && s->caller->not_after_s != 0 && s->caller->kind != TLS_NODE)
        add_expiry(s, BUDGET_CLIENT_CERTIFICATE, s->caller->name, s->caller->not_after_s);
}

static void add_role(struct sql_context *c, struct arena *a, struct facts *s,
                     const struct role_desc *role)
{
    const struct type *type = type_by_oid(OID_TIMESTAMPTZ);
    datum              until;
    status             st = role->valid_until != NULL
                                ? type->input(c, a, type, slice_cstr(role->valid_until), -1, &until)
                                : STATUS_NO_DATA;

    if (st_ok(st))
        add_expiry(s, BUDGET_PASSWORD, role->name,
                   wall_s(c->env) + until.i / SECOND_US - sql_now_us(c->env) / SECOND_US);
    st_clear(st);
    if (role->connection_limit > 0)
        add_use(s, BUDGET_ROLE_CONNECTIONS, role->name, count_sessions(s, 0, role->oid, 0),
                (uint64_t)role->connection_limit);
}

static status add_accounts(struct sql_context *c, struct arena *a, struct facts *s)
{
    const struct role_desc     **roles;
    const struct database_desc **databases;
    struct bearer               *tokens;
    size_t                       count;

    TRY_RETURN(catalog_list_roles(c->catalog, a, &roles, &count));
    for (size_t i = 0; i < count; i++) {
        if (roles[i]->can_login)
            add_role(c, a, s, roles[i]);
        TRY_RETURN(sql_maybe_yield(c));
    }
    TRY_RETURN(catalog_list_databases(c->catalog, a, &databases, &count));
    for (size_t i = 0; i < count; i++)
        if (databases[i]->has_connection_limit && databases[i]->connection_limit > 0)
            add_use(s, BUDGET_DATABASE_CONNECTIONS, databases[i]->name,
                    count_sessions(s, 0, 0, databases[i]->oid),
                    (uint64_t)databases[i]->connection_limit);
    TRY_RETURN(bearer_list(c, a, &tokens, &count));
    add_use(s, BUDGET_TOKENS, "", count, BEARER_TOKENS_MAX);
    for (size_t i = 0; i < count; i++)
        add_expiry(s, BUDGET_TOKEN, tokens[i].role, (int64_t)(tokens[i].expires_us / SECOND_US));
    return STATUS_OK;
}

static status add_tenants(struct sql_context *c, struct arena *a, struct facts *s)
{
    struct tenant_query q = {.measures_disk = true, .measured_max = TENANTS_MEASURED};
    struct tenant_info *all;
    size_t              count;

    TRY_RETURN(sql_server_tenants(s->plane->sql, c, a, &q, &all, &count));
    for (size_t i = 0; i < count; i++) {
        const struct tenant_info *t = &all[i];

        add_use(s, BUDGET_DISK_QUOTA, t->name, t->disk_bytes,
                i < TENANTS_MEASURED ? t->max_disk : 0);
        add_use(s, BUDGET_HISTORY_QUOTA, t->name, t->used.history_bytes, t->max_history);
        add_use(s, BUDGET_TENANT_CONNECTIONS, t->name, t->used.connections, t->max_connections);
    }
    return STATUS_OK;
}

static status add_from_catalog(struct sql_context *c, struct arena *a, void *facts)
{
    TRY_RETURN(add_accounts(c, a, facts));
    return add_tenants(c, a, facts);
}

static status read_catalog(void *facts)
{
    return background_run(sql_server_background(((struct facts *)facts)->plane->sql),
                          &(struct background_options){.read_only = true}, add_from_catalog, facts);
}

static void predict(struct facts *s, struct budget *b)
{
    const char *key = arena_printf(s->a, "%d %s", b->id, b->holder);
    double      rate = warnings[b->id].left_s != 0 ? trends_note(s->plane->trends, slice_cstr(key),
                                                                 b->used, env_mono_us(s->plane->env))
                                                   : 0;
    double      left_s = rate > 0 ? MAX(b->limit - b->used, 0.0) / rate : YEARS_S;

    b->left_s = left_s < YEARS_S ? (int64_t)left_s : BUDGET_LASTS;
}

uint64_t budget_percent(const struct budget *b)
{
    return b->limit > 0 ? (uint64_t)(100 * b->used / b->limit) : 0;
}

static int compare_budgets(const void *a, const void *b, UNUSED void *ctx)
{
    const struct budget *x = a, *y = b;

    if (x->left_s != y->left_s)
        return x->left_s < y->left_s ? -1 : 1;
    return (budget_percent(x) < budget_percent(y)) - (budget_percent(x) > budget_percent(y));
}

void facts_read_budgets(struct facts *s)
{
    for (size_t i = 0; i < s->node_count; i++)
        add_node(s, &s->nodes[i]);
    add_certificates(s);
    add_use(s, BUDGET_SLOTS, "", s->slot_count, s->jobs != NULL ? SLOTS_MAX : 0);
    for (size_t i = 0; i < s->slot_count; i++)
        add_expiry(s, BUDGET_SLOT, s->slots[i].record->name,
                   (int64_t)(s->slots[i].expires_us / SECOND_US));
    if (s->jobs != NULL && s->plane->sql != NULL)
        (void)timeout_run(s->plane->env, read_catalog, s);
    for (size_t i = 0; i < s->budget_count; i++)
        if (budget_kind(s->budgets[i].id)->unit != BUDGET_EXPIRY)
            predict(s, &s->budgets[i]);
    sort_stable(arena_heap(s->a), s->budgets, s->budget_count, sizeof *s->budgets, compare_budgets,
                NULL);
}

/* ---- texts ---- */

/* Within a command, the holder is quoted for the shell or for SQL. */
static const char *fill_in(struct arena *a, const char *template, const char *holder)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(a)};
    const char            *command = NULL;

    for (const char *at = template; *at != '\0'; at++) {
        if (*at == '`') {
            buf_append_cstr(&text, command == NULL ? COMMAND_START : COMMAND_END);
            command = command == NULL ? at + 1 : NULL;
        } else if (*at != '%') {
            buf_put_u8(&text, (uint8_t)*at);
        } else if (command == NULL) {
            buf_append_cstr(&text, holder);
        } else if (strncmp(command, "linera-", strlen("linera-")) == 0) {
            buf_append_cstr(&text, holder[0] == '-' && at[1] == '`' ? "-- " : "");
            shell_put_word(&text, holder);
        } else {
            reg_quote_identifier(slice_cstr(holder), &text);
        }
    }
    return arena_strdup(a, buf_cstr(&text));
}

const char *budget_remedy(struct arena *a, enum budget_id id, const char *holder)
{
    return fill_in(a, budget_kind(id)->remedy, holder);
}

static const char *use_text(const struct facts *s, const struct budget *b)
{
    SCOPED(buf) struct buf text = {.heap = arena_heap(s->a)};

    if (budget_kind(b->id)->unit == BUDGET_BYTES) {
        format_size(&text, (uint64_t)b->used);
        buf_append_cstr(&text, " of ");
        format_size(&text, (uint64_t)b->limit);
    } else {
        buf_printf(&text,
                   budget_kind(b->id)->unit == BUDGET_PERCENT ? "%.0f%% of %.0f%%" : "%.0f of %.0f",
                   b->used, b->limit);
    }
    return arena_strdup(s->a, buf_cstr(&text));
}

const char *doctor_describe_budget(const struct facts *s, enum budget_id id, const char *holder)
{
    const char *subject = fill_in(s->a, budget_kind(id)->subject, holder);

    for (size_t i = 0; i < s->budget_count; i++)
        if (s->budgets[i].id == id && strcmp(s->budgets[i].holder, holder) == 0 &&
            s->budgets[i].limit > 0)
            return arena_printf(s->a, "%s (%s used)", subject, use_text(s, &s->budgets[i]));
    return subject;
}

/* ---- the rules ---- */

static bool is_due(const struct budget *b)
{
    return (warnings[b->id].percent != 0 && budget_percent(b) >= warnings[b->id].percent) ||
           (warnings[b->id].left_s != 0 && b->left_s < warnings[b->id].left_s);
}

/* The rule limit-reached reports a limit that refuses already. */
static bool has_refused(const struct facts *s, const struct budget *b)
{
    for (size_t i = 0; i < s->causes.error_count && s->causes.errors[i].count.recent > 0; i++) {
        const struct error_cause *x = &s->causes.errors[i].count.of;

        if (b->id == BUDGET_DISK_QUOTA && budget_by_name(x->budget) == b->id &&
            strcmp(x->object, b->holder) == 0)
            return true;
    }
    return false;
}

static const char *state_text(const struct facts *s, const struct budget *b)
{
    const char *left =
        b->left_s != BUDGET_LASTS ? doctor_duration(s, 1e6 * (double)MAX(b->left_s, 1)) : NULL;

    if (budget_kind(b->id)->unit == BUDGET_EXPIRY)
        return b->left_s <= 0 ? "has expired" : arena_printf(s->a, "expires in %s", left);
    if (b->used >= b->limit)
        return "is used up";
    return left != NULL ? arena_printf(s->a, "will be used up in %s at its recent rate", left)
                        : "is nearly used up";
}

static size_t find_due(const struct facts *s, bool expires, struct finding *out)
{
    size_t count = 0;

    for (size_t i = 0; i < s->budget_count && count < WORKLOAD_SHOWN; i++) {
        const struct budget *b = &s->budgets[i];

        if ((budget_kind(b->id)->unit == BUDGET_EXPIRY) == expires && is_due(b) &&
            !has_refused(s, b))
            out[count++] = (struct finding){
                .what = arena_printf(s->a, "%s %s", doctor_describe_budget(s, b->id, b->holder),
                                     state_text(s, b)),
                .advice = budget_remedy(s->a, b->id, b->holder)};
    }
    return count;
}

size_t doctor_finds_near_limits(const struct facts *s, struct finding *out)
{
    return find_due(s, false, out);
}

size_t doctor_finds_expiring_credentials(const struct facts *s, struct finding *out)
{
    return find_due(s, true, out);
}
