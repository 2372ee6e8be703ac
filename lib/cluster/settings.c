#include "cluster/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/codec.h"
#include "cluster/audit_classes.h"
#include "cluster/autoscale_settings.h"
#include "cluster/cluster_internal.h"
#include "cluster/node_state.h"
#include "cluster/setting_read.h"
#include "cluster/version.h"
#include "env/store_thread.h"
#include "range/keys.h"

static status check_rules(struct arena *a, const char *value)
{
    return rules_check_new(a, value);
}

static status check_name_map(struct arena *a, const char *value)
{
    struct name_map map;

    TRY_RETURN(name_map_parse(a, value, &map));
    for (size_t i = 0; i < map.count; i++) /* PostgreSQL 16's forms would silently match no user */
        if (map.mappings[i].role[0] == '/' || map.mappings[i].role[0] == '+')
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "line %d: a regular expression or a group in the place of the role "
                              "is not supported",
                              map.mappings[i].line);
    return STATUS_OK;
}

static status check_host_names(struct arena *a, const char *value)
{
    (void)a;
    if (strlen(value) > WORDS_TEXT_SIZE_MAX)
        return status_too_large("the text", strlen(value), WORDS_TEXT_SIZE_MAX);
    for (const char *c = value; *c != '\0'; c++)
        if (!ascii_is_letter(*c) && !ascii_is_digit(*c) && strchr(".-_:,", *c) == NULL)
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "expected host names or addresses, with commas and without blanks");
    return STATUS_OK;
}

static status check_zone(struct arena *a, const char *value)
{
    struct zone_rule rule;

    return zone_rule_parse(a, value, &rule);
}

static status check_audit_classes(struct arena *a, const char *value)
{
    (void)a;
    return audit_classes_parse(value, &(unsigned){0});
}

static status check_size_bounds(struct arena *a, const char *value)
{
    (void)a;
    return size_bounds_parse(value, "", &(struct size_bounds){0});
}

const struct cluster_setting_info cluster_settings[] = {
    {AUDIT_CLASSES_SETTING, "none", 0, 0,
     "what the audit log records: login, ddl, refused, all ...", check_audit_classes},
    {AUDIT_SIZE_SETTING, "1024", 1, 1 << 20, "MiB of audit log that each node keeps", NULL},
    {AUTOSCALE_CPU, "60", 1, 100, "CPU usage above which a region grows", NULL},
    {AUTOSCALE_DISK, "70", 1, 100, "disk usage above which a region grows", NULL},
    {AUTOSCALE_GROW, "60000", 1000, 1000000000, "how long a region lacks nodes before it grows",
     NULL},
    {AUTOSCALE_NODES, "", 0, 0,
     "bounds on each region's size, such as 3..9,eu=5..20; empty: no autoscaling",
     check_size_bounds},
    {AUTOSCALE_QUEUE, "4", 0, 1000000,
     "queued transactions per node at which a region grows; 0: never", NULL},
    {AUTOSCALE_SHRINK, "1800000", 1000, 1000000000,
     "how long a region has spare nodes before it shrinks", NULL},
#define X(name, default_value, check, text) {name, default_value, 0, 0, text, check},
    CLUSTER_TEXT_SETTINGS(X)
#undef X
#define X(name, default_value, least, most, text) {name, default_value, least, most, text, NULL},
        CLUSTER_SETTINGS(X)
#undef X
            {0}};

static const struct cluster_setting_info *find_setting(const char *name)
{
    for (const struct cluster_setting_info *s = cluster_settings; s->name != NULL; s++)
        if (strcmp(s->name, name) == 0)
            return s;
    return NULL;
}

const char *cluster_setting_from_stored(const char *name, const char *stored)
{
    return strcmp(name, RULES_SETTING) == 0 ? rules_from_stored(stored) : stored;
}

static const char *to_stored(const char *name, const char *value)
{
    return strcmp(name, RULES_SETTING) == 0 ? rules_to_stored(value) : value;
}

const char *cluster_setting_text(const struct cluster *c, const char *name)
{
    const struct cluster_setting_info *s = find_setting(name);
    uint64_t                           version;
    const char                        *value = cluster_setting(c, name, &version);

    ASSERT(s != NULL);
    return value != NULL ? cluster_setting_from_stored(name, value) : s->default_value;
}

bool cluster_setting_is_default(const struct cluster *c, const char *name)
{
    const struct cluster_setting_info *s = find_setting(name);

    ASSERT(s != NULL);
    return strcmp(cluster_setting_text(c, name), s->default_value) == 0;
}

bool cluster_setting_is_about_logins(const char *name)
{
    return strcmp(name, RULES_SETTING) == 0 || strcmp(name, NAME_MAP_SETTING) == 0;
}

uint64_t cluster_setting_number(const struct cluster *c, const char *name)
{
    return strtoull(cluster_setting_text(c, name), NULL, 10);
}

/* ---- changing: the stored value is a version, 8 bytes little-endian, and the text ---- */

static void setting_key(struct buf *key, const char *name)
{
    key_append_system(key);
    buf_append_cstr(key, "setting/");
    buf_append_cstr(key, name);
}

/* *version is 0 for the default. */
static status read_stored(struct txn *t, struct arena *a, const char *name, const char **out,
                          uint64_t *version)
{
    const struct cluster_setting_info *s = find_setting(name);
    SCOPED(buf) struct buf             key = {.heap = arena_heap(a)};
    slice                              value;
    bool                               found;

    ASSERT(s != NULL);
    setting_key(&key, name);
    TRY_RETURN(txn_get(t, buf_slice(&key), a, &value, &found));
    *version = found && value.size >= sizeof *version ? get_u64le(value.data) : 0;
    *out = found ? arena_cstr(a, slice_from(value, sizeof *version)) : s->default_value;
    return STATUS_OK;
}

status cluster_setting_read(struct txn *t, struct arena *a, const char *name, const char **out)
{
    TRY_RETURN(read_stored(t, a, name, out, &(uint64_t){0}));
    *out = cluster_setting_from_stored(name, *out);
    return STATUS_OK;
}

status cluster_refresh_setting(struct cluster *c, struct txn_system *txns, const char *name)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct txn                 *t = NULL;
    const char                 *value = NULL;
    uint64_t                    version = 0;
    status                      st;

    TRY_RETURN(txn_begin(txns, NULL, &t));
    st = read_stored(t, a, name, &value, &version);
    txn_rollback(t);
    txn_free(t);
    if (st_ok(st) && version != 0)
        cluster_put_setting(c, name, value, version);
    return st;
}

/* A decommissioned node never returns, even if a node that does not know this yet tries to change
 * its state. */
static bool is_final(slice value)
{
    return slice_eq_cstr(value, node_state_name(NODE_DECOMMISSIONED));
}

/* The new version is above the stored one and above *version: after a recovery, nodes may know a
 * newer value than the surviving replica. If the stored value is final, *final receives its
 * version. */
static status put_next(struct txn *t, slice key, const char *value, uint64_t *version,
                       uint64_t *final)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      bytes = {0};
    struct txn_row              row;
    char                        number[8];

    TRY_RETURN(txn_get_for(t, key, LOCK_UPDATE, LOCK_WAIT, a, &row));
    if (row.found && row.value.size >= sizeof number &&
        is_final(slice_from(row.value, sizeof number)) && !is_final(slice_cstr(value))) {
        *final = get_u64le(row.value.data);
        return status_hint(
            status_new(ST_WRONG_STATE, "the node is decommissioned: it never comes back"),
            "Start it with an empty store: it joins as a new node.");
    }
    if (row.found && row.value.size >= sizeof number)
        *version = MAX(*version, get_u64le(row.value.data));
    ++*version;
    put_u64le(number, *version);
    buf_init(&bytes, NULL);
    buf_append(&bytes, number, sizeof number);
    buf_append_cstr(&bytes, value);
    return txn_put(t, key, buf_slice(&bytes));
}

status cluster_setting_write(struct txn *t, const char *name, const char *value)
{
    SCOPED(buf) struct buf key = {0};

    setting_key(&key, name);
    return put_next(t, buf_slice(&key), to_stored(name, value), &(uint64_t){0}, &(uint64_t){0});
}

static status store_setting(struct txn_system *txns, const char *name, const char *value,
                            uint64_t *version, uint64_t *final)
{
    SCOPED(buf) struct buf key = {0};
    status                 st;

    buf_init(&key, NULL);
    setting_key(&key, name);
    do {
        struct txn *t = NULL;

        TRY_RETURN(txn_begin(txns, NULL, &t));
        st = put_next(t, buf_slice(&key), value, version, final);
        if (st_ok(st))
            st = txn_commit(t);
        txn_free(t);
    } while (status_code(st) == ST_SERIALIZATION && (st_clear(st), true));
    return st;
}

static status change(struct cluster *c, struct txn_system *txns, const char *name,
                     const char *value)
{
    uint64_t version = 0, final = 0;
    status   st;

    (void)cluster_setting(c, name, &version);
    st = store_setting(txns, name, value, &version, &final);
    if (st_ok(st))
        cluster_put_setting(c, name, value, version);
    else if (final != 0) /* the node that decommissioned it may have died before gossiping that */
        cluster_put_setting(c, name, node_state_name(NODE_DECOMMISSIONED), final);
    /* Nodes read their copies instead of the ranges, so a crash must not lose the only copy. */
    if (st_ok(st))
        st_clear(knowledge_save(c, true));
    return st;
}

/* Returns false if it is not a number, or is too large for any setting. */
static bool parse_number(const char *value, uint64_t *out)
{
    size_t digits = strspn(value, "0123456789");

    *out = strtoull(value, NULL, 10);
    return digits > 0 && digits < 19 && value[digits] == '\0';
}

static status check_value(const struct cluster_setting_info *s, const char *value)
{
    bool     is_odd = strcmp(s->name, "range.replicas") == 0;
    uint64_t number;

    if (!parse_number(value, &number) || number < s->least || number > s->most)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "%s takes a number from %llu to %llu, not \"%.100s\"", s->name,
                          (unsigned long long)s->least, (unsigned long long)s->most, value);
    if (is_odd && number % 2 == 0)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "%s takes an odd number, not %s",
                                      s->name, value),
                           "An even number of replicas survives no more failures than one less.");
    return STATUS_OK;
}

static status check_text(const struct txn_system *txns, const struct cluster_setting_info *s,
                         const char *value)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    struct auth_rules           rules;

    TRY_RETURN(s->check(a, value));
    if (strcmp(s->name, RULES_SETTING) != 0)
        return STATUS_OK;
    TRY_RETURN(rules_parse(a, rules_to_stored(value), &rules));
    if (rules_use_method(&rules, AUTH_LDAP) || rules_use_method(&rules, AUTH_OAUTH))
        TRY_RETURN(gate_require(txns, GATE_SINGLE_SIGN_ON));
    return rules_use_method(&rules, AUTH_TRUST_OR_PASSWORD) ? gate_require(txns, GATE_LOCAL_LOGINS)
                                                            : STATUS_OK;
}

status cluster_check_setting(const struct txn_system *txns, const char *name, const char **value)
{
    const struct cluster_setting_info *s = find_setting(name);

    if (s == NULL)
        return status_new(ST_UNDEFINED_OBJECT, "there is no setting \"%s\"", name);
    if (*value == NULL)
        *value = s->default_value;
    return s->check != NULL ? check_text(txns, s, *value) : check_value(s, *value);
}

status cluster_change_setting(struct cluster *c, struct txn_system *txns, const char *name,
                              const char *value)
{
    TRY_RETURN(cluster_check_setting(txns, name, &value));
    return change(c, txns, name, to_stored(name, value));
}

/* ---- the first password of a superuser ---- */

#define SUPERUSER_PASSWORD "auth.superuser_password"

STORE_THREAD_CALL_SYNC_VOID(cluster_note_superuser_password, (struct cluster *, c));

void cluster_note_superuser_password(struct cluster *c)
{
    if (on_worker())
        cluster_note_superuser_password_on_store_thread(c);
    else
        cluster_put_setting(c, SUPERUSER_PASSWORD, "set", 1);
}

bool cluster_may_have_superuser_password(const struct cluster *c)
{
    return cluster_setting(c, SUPERUSER_PASSWORD, &(uint64_t){0}) != NULL;
}

/* ---- the states of nodes ---- */

enum { STATE_SETTING_SIZE = 48 };

static const char *state_setting(uint64_t node_id, char name[STATE_SETTING_SIZE])
{
    snprintf(name, STATE_SETTING_SIZE, "node.%llu.state", (unsigned long long)node_id);
    return name;
}

status cluster_change_node_state(struct cluster *c, struct txn_system *txns, uint64_t node_id,
                                 enum node_state state)
{
    struct cluster_node n;
    char                name[STATE_SETTING_SIZE];

    /* A caller that decommissions a node knows that it existed. */
    if (state != NODE_DECOMMISSIONED && !cluster_node(c, node_id, &n))
        return status_new(ST_UNDEFINED_OBJECT, "there is no node %llu",
                          (unsigned long long)node_id);
    return change(c, txns, state_setting(node_id, name), node_state_name(state));
}

status node_state_lock(struct cluster *c, struct txn *t, uint64_t node_id)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf      key = {0};
    struct txn_row              row;
    char                        name[STATE_SETTING_SIZE];

    setting_key(&key, state_setting(node_id, name));
    TRY_RETURN(txn_get_for(t, buf_slice(&key), LOCK_UPDATE, LOCK_WAIT, a, &row));
    if (row.found && row.value.size >= sizeof(uint64_t))
        cluster_put_setting(c, name, arena_cstr(a, slice_from(row.value, sizeof(uint64_t))),
                            get_u64le(row.value.data));
    return STATUS_OK;
}

status node_state_put(struct txn *t, uint64_t node_id, enum node_state state)
{
    SCOPED(buf) struct buf key = {0};
    char                   name[STATE_SETTING_SIZE];

    setting_key(&key, state_setting(node_id, name));
    return put_next(t, buf_slice(&key), node_state_name(state), &(uint64_t){0}, &(uint64_t){0});
}
