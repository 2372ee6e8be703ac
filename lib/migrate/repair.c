/* Gives the replica the primary's definitions, in one transaction. A *pass* undoes the statements of
 * the replica's dump that the primary's lacks, reads what is left, and runs the primary's statements
 * that are then missing. So whatever a DROP ... CASCADE removes is created again. */
#include "base/hmap.h"
#include "migrate/migrate_internal.h"

enum { PASSES_MAX = 4 };

/* The statements of a dump, without their terminators. */
struct dump {
    struct named_texts list; /* in their order */
    struct hmap        texts;
    struct hmap by_undo; /* the CREATE statements; two with the same undo create one object */
};

struct repair {
    struct migration      *m;
    struct migration_side *replica;
    struct arena          *a;
    struct named_texts     of_primary;
    struct dump            wanted;
    struct hmap            own_roles; /* the quoted names of those that may be changed */
    struct hmap            recreated; /* statements of `wanted` that have failed in place */
    /* Of one pass, by name. */
    struct hmap            differing, failed;
    bool                   has_changed;
};

static bool has(const struct hmap *set, const char *key)
{
    return hmap_get(set, slice_cstr(key)) != NULL;
}

static void put(struct repair *x, struct hmap *set, const char *key)
{
    hmap_put(set, slice_cstr(key), x);
}

static void index_dump(struct repair *x, const struct named_texts *list, struct dump *out)
{
    out->list = (struct named_texts){ARENA_ARRAY(x->a, struct named_text, list->count), .count = 0};
    hmap_init(&out->texts, arena_heap(x->a));
    hmap_init(&out->by_undo, arena_heap(x->a));
    for (const struct named_text *t = list->items; t < list->items + list->count; t++) {
        slice text = slice_cstr(t->text);

        if (text.size < 2 || strcmp(t->text + text.size - 2, ";\n") != 0)
            continue; /* a remark */
        struct named_text *copy = &out->list.items[out->list.count++];

        *copy = (struct named_text){t->name, arena_cstr(x->a, slice_make(t->text, text.size - 2))};
        const char *undo =
            begins_with(t->text, "CREATE ") ? statement_undo(x->a, copy->text) : NULL;

        put(x, &out->texts, copy->text);
        if (undo != NULL)
            hmap_put(&out->by_undo, slice_cstr(undo), copy);
    }
}

/* Also lists the differences that are not recorded, unless `differences` is NULL. */
static status read_replica(struct repair *x, struct dump *out, struct difference **differences)
{
    struct named_texts list;

    TRY_RETURN(definitions_of(x->replica, &list));
    index_dump(x, &list, out);
    if (differences == NULL)
        return STATUS_OK;
    *differences = x->replica == &x->m->target ? differences_between(x->a, &x->of_primary, &list)
                                               : differences_between(x->a, &list, &x->of_primary);
    return differences_remove_recorded(x->m, differences);
}

/* The statement of `other` that creates the same object. */
static const char *counterpart(struct repair *x, const char *sql, const struct dump *other)
{
    const char              *undo = begins_with(sql, "CREATE ") ? statement_undo(x->a, sql) : NULL;
    const struct named_text *t = undo != NULL ? hmap_get(&other->by_undo, slice_cstr(undo)) : NULL;

    return t != NULL ? t->text : NULL;
}

/* ---- roles ---- */

static bool is_own_role(struct repair *x, const char *sql, const char *pattern, const char *name)
{
    return has(&x->own_roles, rewrite(x->a, sql, pattern, name));
}

/* Roles also reach the replica's other databases. So only those of the migration are changed, unless
 * they are used there. None gets the privileges of a superuser or of another role. */
static bool is_allowed(struct repair *x, const char *sql, bool is_undo)
{
    if (matches(sql, "GRANT % TO %*"))
        return is_own_role(x, sql, "GRANT % TO %*", "$2") &&
               (is_undo || is_own_role(x, sql, "GRANT % TO %*", "$1"));
    if (matches(sql, "CREATE ROLE % SUPERUSER*") || matches(sql, "* ON PARAMETER *") ||
        matches(sql, "* ON TABLESPACE *") || (!is_undo && statement_grants_on_server(sql)))
        return false;
    if (matches(sql, "CREATE ROLE %*") || matches(sql, "ALTER ROLE % SET *") ||
        matches(sql, "COMMENT ON ROLE % *"))
        return is_own_role(x, sql, "* ROLE %*", "$2");
    return true;
}

/* ---- statements ---- */

/* A comparison has removed the name of the database. */
static const char *executable(struct repair *x, const char *sql)
{
    static const char *const on_database[] = {"ALTER DATABASE *", "ALTER ROLE % IN DATABASE *",
                                              "* ON DATABASE *"};
    PGconn                  *conn = x->replica->conn;

    for (size_t i = 0; i < ARRAY_LEN(on_database); i++) {
        if (!matches(sql, on_database[i]))
            continue;
        char *name = PQescapeIdentifier(conn, PQdb(conn), strlen(PQdb(conn)));

        sql = arena_printf(x->a, "%s DATABASE %s %s", rewrite(x->a, sql, "* DATABASE *", "$1"),
                           name != NULL ? name : "", rewrite(x->a, sql, "* DATABASE *", "$2"));
        PQfreemem(name);
        break;
    }
    return begins_with(sql, "SET ROLE ") ? arena_printf(x->a, "%s; RESET ROLE", sql) : sql;
}

/* *outcome is the statement's own error. */
static status run(struct repair *x, const struct named_text *t, const char *sql, const char *action,
                  status *outcome)
{
    TRY_RETURN(schema_try(x->replica, executable(x, sql), outcome));
    if (x->m->is_dry_run && has_state(*outcome, "55P04")) { /* it uses an uncommitted enum value */
        st_clear(*outcome);
        *outcome = STATUS_OK;
    }
    if (st_ok(*outcome)) {
        x->has_changed = true;
        sync_report(x->m, t->name, action);
    }
    return STATUS_OK;
}

/* An error is no finding: the object may have gone with another, and a later comparison tells. */
static status undo_all(struct repair *x, const struct dump *old)
{
    for (const struct named_text *t = old->list.items + old->list.count; t-- > old->list.items;) {
        bool is_wanted = !has(&x->differing, t->name) || has(&x->wanted.texts, t->text);

        if ((is_wanted && !has(&x->recreated, t->text)) || !is_allowed(x, t->text, true))
            continue;
        const char *new = counterpart(x, t->text, &x->wanted), *sql;
        struct alteration change;
        status            outcome;
        bool              is_altered =
            new != NULL &&statement_alter(x->a, t->text, new, &change) && !has(&x->recreated, new);

        sql = is_altered ? change.drops : statement_undo(x->a, t->text);
        if (sql == NULL || sql[0] == '\0' || (new != NULL &&begins_with(new, "CREATE ROLE ")))
            continue;
        TRY_RETURN(run(x, t, sql, is_altered ? "alter" : "drop", &outcome));
        st_clear(outcome);
    }
    return STATUS_OK;
}

/* The replica's rows may satisfy it when they have caught up. */
static bool depends_on_rows(status st)
{
    return begins_with(status_sqlstate(st), "22") || begins_with(status_sqlstate(st), "23");
}

/* A dump assumes that both relations of these statements are new. */
static status prepare_for(struct repair *x, const char *sql)
{
    static const char *const steps[][2] = {
        {"ALTER TABLE %.% ATTACH PARTITION %.% *", "inherit_checks"},
        {"ALTER SEQUENCE %.% OWNED BY %.%.%", "give_sequence"}};

    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        if (matches(sql, steps[i][0]))
            return schema_generate(x->replica, x->replica,
                                   STEP(steps[i][1], rewrite(x->a, sql, steps[i][0], "$1.$2"),
                                        rewrite(x->a, sql, steps[i][0], "$3.$4")));
    return STATUS_OK;
}

/* `failures` gets the statements that could not change their object in place. */
static status apply(struct repair *x, const struct named_text *t, const struct dump *left,
                    struct named_texts *failures)
{
    const char       *old = counterpart(x, t->text, left);
    struct alteration change = {"", t->text};
    status            outcome = STATUS_OK;
    bool              is_altered = old != NULL && !has(&x->recreated, t->text);

    TRY_RETURN(prepare_for(x, t->text));
    bool is_possible =
        !is_altered || (statement_alter(x->a, old, t->text, &change) && change.drops[0] == '\0');

    if (is_possible && change.changes[0] != '\0')
        TRY_RETURN(run(x, t, change.changes, is_altered ? "alter" : "create", &outcome));
    if (is_possible && st_ok(outcome))
        return STATUS_OK;
    put(x, &x->failed, t->name);
    if (is_altered && !begins_with(t->text, "CREATE ROLE ")) {
        ARENA_GROW(x->a, failures->items, failures->count, failures->capacity);
        failures->items[failures->count++] = *t;
        st_clear(outcome);
    } else if (depends_on_rows(outcome)) {
        finding_add_status(x->m, "warning", t->name, outcome, "it is tried again after the copy");
    } else {
        schema_add_finding(x->m, t->text, outcome);
    }
    return STATUS_OK;
}

/* A partition that already has its indexes keeps their names when it is attached. */
static bool is_late(const char *sql)
{
    return matches(sql, "ALTER * ATTACH PARTITION *") || matches(sql, "ALTER TABLE * TRIGGER %");
}

static status apply_all(struct repair *x, const struct dump *left, struct named_texts *failures)
{
    const struct named_texts *list = &x->wanted.list;

    for (int late = 0; late <= 1; late++) {
        for (const struct named_text *t = list->items; t < list->items + list->count; t++) {
            if (!has(&x->differing, t->name) || has(&left->texts, t->text) ||
                is_late(t->text) != late)
                continue;
            if (is_allowed(x, t->text, false))
                TRY_RETURN(apply(x, t, left, failures));
            else
                put(x, &x->failed, t->name);
        }
    }
    return STATUS_OK;
}

/* ---- passes ---- */

static size_t count_named(const struct dump *d, const char *name)
{
    size_t count = 0;

    for (size_t i = 0; i < d->list.count; i++)
        count += strcmp(d->list.items[i].name, name) == 0;
    return count;
}

/* What still differs although the primary's statement has just created it is only spelled
 * differently. They are moved from *list to *spellings. */
static void take_spellings(struct repair *x, const struct dump *new, struct difference **list,
                           struct difference **spellings)
{
    for (struct difference *d; (d = *list) != NULL;) {
        if (!has(&x->differing, d->name) || has(&x->failed, d->name) ||
            !(begins_with(d->name, "CREATE ") || begins_with(d->name, "ALTER TABLE ")) ||
            count_named(new, d->name) != count_named(&x->wanted, d->name)) {
            list = &d->next;
            continue;
        }
        *list = d->next;
        d->next = *spellings;
        *spellings = d;
    }
}

/* *is_complete is false if some object must be recreated instead. A partition's change fails, but its
 * parent's has the same effect. */
static status try_pass(struct repair *x, struct dump *current, struct difference **differences,
                       struct difference **spellings, bool *is_complete)
{
    struct dump        left;
    struct named_texts failures = {0};

    hmap_init(&x->differing, arena_heap(x->a));
    hmap_init(&x->failed, arena_heap(x->a));
    for (const struct difference *d = *differences; d != NULL; d = d->next)
        put(x, &x->differing, d->name);
    TRY_RETURN(undo_all(x, current));
    TRY_RETURN(read_replica(x, &left, NULL));
    for (size_t i = 0; i < current->list.count; i++) {
        const struct named_text *t = &current->list.items[i];

        if (!has(&left.texts, t->text) && !has(&x->differing, t->name)) {
            put(x, &x->differing, t->name);
            sync_report(x->m, t->name, "drop");
        }
    }
    TRY_RETURN(apply_all(x, &left, &failures));
    TRY_RETURN(read_replica(x, current, differences));
    take_spellings(x, current, differences, spellings);
    *is_complete = true;
    for (size_t i = 0; i < failures.count; i++) {
        if (!has(&current->texts, failures.items[i].text)) {
            put(x, &x->recreated, failures.items[i].text);
            *is_complete = false;
        }
    }
    return STATUS_OK;
}

/* A later pass removes what the first has caused, such as the grants of default privileges. */
static status run_passes(struct repair *x, struct difference **spellings, bool *is_complete)
{
    struct dump        current;
    struct difference *differences;

    *is_complete = true;
    TRY_RETURN(read_replica(x, &current, &differences));
    for (int i = 0; i < PASSES_MAX && differences != NULL && *is_complete; i++) {
        bool had_changed = x->has_changed;

        x->has_changed = false;
        TRY_RETURN(try_pass(x, &current, &differences, spellings, is_complete));
        bool is_stuck = !x->has_changed || x->m->has_errors;

        x->has_changed |= had_changed;
        if (is_stuck)
            break;
    }
    return STATUS_OK;
}

/* Each try that fails adds a statement to x->recreated, and leaves nothing in the report. */
static status change_objects(struct repair *x, struct difference **spellings)
{
    struct migration *m = x->m;
    cJSON            *report = m->report;
    status            st = side_query(x->replica, "SAVEPOINT repair; SAVEPOINT attempt");

    for (bool is_complete = false; st_ok(st) && !is_complete;) {
        m->report = cJSON_Duplicate(report, true);
        m->has_errors = x->has_changed = false;
        *spellings = NULL;
        st = run_passes(x, spellings, &is_complete);
        if (is_complete) {
            cJSON *kept = report->child;

            report->child = m->report->child;
            m->report->child = kept;
        } else if (st_ok(st)) {
            st = side_query(x->replica, "ROLLBACK TO repair; SAVEPOINT attempt");
        }
        cJSON_Delete(m->report);
        m->report = report;
    }
    return st;
}

/* ---- the transaction ---- */

static status add_own_roles(struct repair *x, struct migration_side *s, const char *const *step)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        put(x, &x->own_roles, arena_strdup(x->a, PQgetvalue(s->result, i, 0)));
    return STATUS_OK;
}

/* A role that the replica lacks will be one of the migration's. *existing is an array of the others. */
static status read_own_roles(struct repair *x, const char **existing)
{
    struct migration *m = x->m;

    TRY_RETURN(RUN(&m->target, "from_state", "roles"));
    m->own_roles = side_copy_cell(&m->target, 0);
    TRY_RETURN(RUN(x->replica, "role_names"));
    *existing = side_copy_cell(x->replica, 0);
    TRY_RETURN(add_own_roles(x, x->replica, STEP("unshared_roles", m->own_roles)));
    return add_own_roles(x, m->primary, STEP("new_roles", *existing, m->own_roles));
}

/* A dump for comparisons has no passwords, and without one a role may need no credentials. */
static status set_passwords(struct repair *x, const char *new_roles,
                            const struct difference *differences)
{
    struct migration *m = x->m;
    cJSON            *names = cJSON_CreateArray();

    for (const struct difference *d = differences; d != NULL; d = d->next) {
        if (m->source.is_superuser && matches(d->name, "ALTER ROLE % PASSWORD") &&
            is_own_role(x, d->name, "ALTER ROLE % *", "$1")) {
            cJSON_AddItemToArray(names, cJSON_CreateString(d->name));
            sync_report(m, d->name, "alter");
        }
    }
    const char *changed = json_take_text(m->arena, names);

    return schema_generate(
        m->primary, x->replica,
        STEP(m->primary->is_superuser ? "copy_passwords" : "lock_new_roles", new_roles, changed));
}

/* If the database has moved into a tenant, new roles follow it. The source lacks those statements. */
static status confine_roles(struct repair *x, const char *new_roles, struct difference **expected)
{
    struct migration  *m = x->m;
    struct difference *list, *d;

    TRY_RETURN(RUN(&m->source, "connecting_roles"));
    TRY_RETURN(RUN(&m->target, "confine_roles", new_roles, side_cell(&m->source, 0)));
    if (PQntuples(m->target.result) == 0)
        return STATUS_OK;
    TRY_RETURN(side_execute_result(&m->target, &m->target));
    TRY_RETURN(read_replica(x, &(struct dump){0}, &list));
    while ((d = list) != NULL) {
        list = d->next;
        if (d->source[0] == '\0' && (matches(d->name, "GRANT ON DATABASE TO %") ||
                                     matches(d->name, "ALTER ROLE % SET linera.tenant"))) {
            d->next = *expected;
            *expected = d;
        }
    }
    return STATUS_OK;
}

static status repair(struct repair *x, const struct difference *differences,
                     struct difference **spellings)
{
    struct migration_side *r = x->replica;
    const char            *existing;

    TRY_RETURN(definitions_of(x->m->primary, &x->of_primary));
    index_dump(x, &x->of_primary, &x->wanted);
    TRY_RETURN(read_own_roles(x, &existing));
    TRY_RETURN(RUN(r, "left_out_names"));
    const char *left_out = side_copy_cell(r, 0);

    TRY_RETURN(side_query(r, "SET LOCAL check_function_bodies = off"));
    TRY_RETURN(change_objects(x, spellings));
    TRY_RETURN(RUN(r, "created_roles", existing, x->m->own_roles));
    const char *new_roles = side_copy_cell(r, 0);

    x->m->own_roles = side_copy_cell(r, 1);
    TRY_RETURN(set_passwords(x, new_roles, differences));
    if (r == &x->m->target)
        TRY_RETURN(confine_roles(x, new_roles, spellings));
    TRY_RETURN(RUN(r, "dropped_left_out", left_out));
    if (PQntuples(r->result) > 0)
        return status_hint(
            status_new(ST_WRONG_STATE,
                       "the changes would drop an object at the %s that was left out: %s", r->name,
                       side_cell(r, 0)),
            "drop it there first, or repeat the changes there yourself");
    if (x->m->has_errors)
        return status_hint(status_new(ST_WRONG_STATE, "the %s refuses some changes", r->name),
                           "remove the causes, or leave those objects out with --exclude");
    return STATUS_OK;
}

status repair_definitions(struct migration *m, const struct difference *differences,
                          struct difference **spellings, bool *has_changed)
{
    struct repair x = {m, m->replica, .a = m->arena};

    hmap_init(&x.own_roles, arena_heap(x.a));
    hmap_init(&x.recreated, arena_heap(x.a));
    status st = repair(&x, differences, spellings);

    *has_changed = x.has_changed;
    return st;
}
