/* The doctor's rules on the catalog, roles and tokens, and the transaction that reads them. */
#include "control/doctor/rules.h"
#include "control/timeout.h"
#include "retention/service.h"
#include "login/bearer.h"
#include "sql/catalog/dependencies/validate.h"
#include "sql/ddl/salvage/orphans.h"
#include "sql/session/session.h"
#include "sql/statement/background.h"
#include "sql/system/linera/upkeep.h"

enum { NAMES_SHOWN = 10 };

struct names {
    const char *shown;
    size_t      count;
};

static void add_name(struct arena *a, struct names *n, const char *name)
{
    if (n->count++ < NAMES_SHOWN)
        n->shown =
            n->shown != NULL ? arena_printf(a, "%s, %s", n->shown, name) : arena_strdup(a, name);
}

/* NULL: there are none. */
static const char *names_text(struct arena *a, struct names n)
{
    return n.count > NAMES_SHOWN
               ? arena_printf(a, "%s and %zu more", n.shown, n.count - NAMES_SHOWN)
               : n.shown;
}

static status name_orphans(struct sql_context *c, struct arena *a, struct facts *s)
{
    struct salvage found;
    struct names   names = {0};

    TRY_RETURN(orphans_find(c, a, &found));
    /* One finding for each descriptor, and all those that a repair leaves to the operator. */
    for (size_t i = 0; i < found.finding_count; i++)
        if (i == 0 || found.findings[i].oid != found.findings[i - 1].oid ||
            found.findings[i].statement != NULL)
            add_name(s->a, &names, salvage_describe(a, &found.findings[i]));
    s->orphans = names_text(s->a, names);
    return STATUS_OK;
}

/* Only the SQLSTATE of a failure is shown, because its message may quote rows. */
static status name_schedules(struct sql_context *c, struct arena *a, struct facts *s)
{
    struct names          failing = {0}, stopped = {0};
    struct schedule_info *all;
    size_t                count;

    TRY_RETURN(schedules_describe(c, a, &all, &count));
    for (const struct schedule_info *x = all; x < all + count; x++) {
        const struct database_desc *d = catalog_peek_database(c->catalog, x->database_oid);

        if (d == NULL || !x->is_active || d->is_standby || d->is_template)
            continue;
        const char *name = x->id.job != 0 ? arena_printf(a, "job %llu in database \"%s\"",
                                                         (unsigned long long)x->id.job, d->name)
                                          : arena_printf(a, "the %s of \"%s\" in database \"%s\"",
                                                         x->kind, x->name, d->name);

        if (!x->is_started)
            add_name(s->a, &stopped, name);
        else if (x->progress->failures > 0)
            add_name(s->a, &failing, arena_printf(a, "%s (%s)", name, x->progress->sqlstate));
    }
    s->failing_schedules = names_text(s->a, failing);
    s->stopped_schedules = names_text(s->a, stopped);
    return STATUS_OK;
}

static status name_mismatches(struct sql_context *c, struct arena *a, struct facts *s)
{
    const struct table_desc **tables;
    struct names              names = {0};
    size_t                    count;

    TRY_RETURN(catalog_list_all_tables(c->catalog, a, &tables, &count));
    uint64_t version = catalog_version(c->catalog);

    for (size_t i = 0; i < count; i++) {
        const struct table_desc *t = catalog_peek(c->catalog, OBJECT_TABLE, tables[i]->oid).table;
        const char *what = t != NULL ? catalog_validate_links(c->catalog, t).what : NULL;

        if (what != NULL)
            add_name(s->a, &names,
                     arena_printf(a, "table \"%s\" (OID %u) %s", t->name, t->oid, what));
        TRY_RETURN(sql_maybe_yield(c));
    }
    if (catalog_version(c->catalog) == version) /* else two sides may be of different versions */
        s->mismatches = names_text(s->a, names);
    return STATUS_OK;
}

/* A token does not record its release. So this lists those from before the upgrade was finalized,
 * in a cluster that an older release bootstrapped: such a cluster has no template1. */
static status name_old_tokens(struct sql_context *c, struct arena *a, struct facts *s)
{
    uint64_t       finalized_us = hlc_wall_us(history_beginning(s->plane->txns));
    struct names   names = {0};
    struct bearer *tokens;
    size_t         count;

    if (catalog_peek_database(c->catalog, OID_DATABASE_TEMPLATE1) != NULL)
        return STATUS_OK;
    TRY_RETURN(bearer_list(c, a, &tokens, &count));
    for (size_t i = 0; i < count; i++) {
        const struct role_desc *role;

        if (finalized_us != 0 && tokens[i].created_us >= finalized_us)
            continue;
        TRY_RETURN(catalog_role_by_name(c->catalog, tokens[i].role, &role));
        if (role != NULL && role->can_login && (role->connection_limit != 0 || role->superuser))
            add_name(s->a, &names, arena_printf(a, "%s (role %s)", tokens[i].id, role->name));
    }
    s->old_tokens = names_text(s->a, names);
    return STATUS_OK;
}

static status name_all(struct sql_context *c, struct arena *a, void *facts)
{
    TRY_RETURN(name_orphans(c, a, facts));
    TRY_RETURN(name_mismatches(c, a, facts));
    TRY_RETURN(name_schedules(c, a, facts));
    return name_old_tokens(c, a, facts);
}

static status read_catalog(void *facts)
{
    return background_run(sql_server_background(((struct facts *)facts)->plane->sql),
                          &(struct background_options){.read_only = true}, name_all, facts);
}

void facts_read_catalog(struct facts *s)
{
    if (s->plane->sql != NULL)
        (void)timeout_run(s->plane->env, read_catalog, s);
}

bool doctor_has_orphans(const struct facts *s, struct finding *out)
{
    if (s->orphans == NULL)
        return false;
    out->what =
        arena_printf(s->a, "objects refer to something that does not exist: %s", s->orphans);
    out->advice = "run \"" COMMAND(
        "linera-admin catalog repair") "\", keep its output, and review each change";
    return true;
}

bool doctor_has_mismatches(const struct facts *s, struct finding *out)
{
    if (s->mismatches == NULL)
        return false;
    out->what = arena_printf(s->a, "definitions contradict each other: %s", s->mismatches);
    out->advice = "drop the foreign key, partition link or identity, and add it again";
    return true;
}

bool doctor_has_failing_schedules(const struct facts *s, struct finding *out)
{
    if (s->failing_schedules == NULL)
        return false;
    out->what = arena_printf(s->a, "the last run has failed for %s", s->failing_schedules);
    out->advice =
        "for the cause, in that database: " COMMAND("SELECT * FROM linera_catalog.schedules");
    return true;
}

bool doctor_has_stopped_schedules(const struct facts *s, struct finding *out)
{
    if (s->stopped_schedules == NULL)
        return false;
    out->what = arena_printf(s->a, "nobody has started %s", s->stopped_schedules);
    out->advice = "unless that database is a copy or a replica, run there: " COMMAND(
        "SELECT linera_start_schedules()");
    return true;
}

bool doctor_has_old_tokens(const struct facts *s, struct finding *out)
{
    if (s->old_tokens == NULL)
        return false;
    out->what = arena_printf(
        s->a, "tokens from before the upgrade from 0.2.0 have gained the right to run SQL: %s",
        s->old_tokens);
    out->advice = "if a role only monitors: " COMMAND(
        "ALTER ROLE name CONNECTION LIMIT 0") "; otherwise replace the token with \"linera-admin "
                                              "token create\" and \"revoke\"";
    return true;
}
