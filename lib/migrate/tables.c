/* Keeps the tables of the primary and the replica the same, and all of them in the stream. */
#include "migrate/migrate_internal.h"

status side_need_publishable(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "unpublishable"));
    if (PQntuples(s->result) == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "cannot publish %s at the %s: %s",
                                  side_cell(s, 0), s->name, side_cell(s, 1)),
                       "a new table can also be left out with --exclude-table");
}

/* The new members are yet to be copied, or are those of the replica. So they do not count as altered. */
status migration_publish(struct migration_side *s)
{
    struct migration  *m = s->migration;
    struct difference *before, *after;

    TRY_RETURN(side_need_publishable(s));
    TRY_RETURN(GENERATE(s, "unpublish_left_out"));
    TRY_RETURN(RUN(s, "unpublished_names"));
    const char *names = side_copy_cell(s, 0);

    if (names[0] == '\0')
        return STATUS_OK;
    TRY_RETURN(migration_list_altered(m, &before));
    TRY_RETURN(GENERATE(s, "publish"));
    TRY_RETURN(migration_list_altered(m, &after));
    for (; before != NULL; before = before->next)
        differences_remove(&after, before->name);
    TRY_RETURN(differences_record(m, after));
    if (s->is_linera || s != m->primary)
        return STATUS_OK;
    TRY_RETURN(RUN(s, "known_columns", names));
    return RUN(m->replica, "add_known_columns", side_cell(s, 0));
}

/* ---- differences ---- */

static void add_text(cJSON *array, const char *text)
{
    cJSON_AddItemToArray(array, cJSON_CreateString(text));
}

/* Only relations that both sides have are compared by their columns. */
static status read_shapes(struct migration *m)
{
    TRY_RETURN(RUN(&m->source, "relation_names"));
    const char *at_source = side_copy_cell(&m->source, 0);

    TRY_RETURN(RUN(&m->target, "relation_names"));
    TRY_RETURN(RUN(&m->source, "shape", side_cell(&m->target, 0)));
    return RUN(&m->target, "shape", at_source);
}

static status compare_shapes(struct migration *m, cJSON *array)
{
    TRY_RETURN(read_shapes(m));
    const PGresult *a = m->source.result, *b = m->target.result;

    for (int i = 0, k = 0; i < PQntuples(a) || k < PQntuples(b);) {
        int order = i == PQntuples(a)   ? 1
                    : k == PQntuples(b) ? -1
                                        : strcmp(PQgetvalue(a, i, 0), PQgetvalue(b, k, 0));

        if (order != 0)
            add_text(array, arena_printf(m->arena, "only the %s has %s",
                                         order < 0 ? m->source.name : m->target.name,
                                         order < 0 ? PQgetvalue(a, i, 0) : PQgetvalue(b, k, 0)));
        i += order <= 0;
        k += order >= 0;
    }
    return STATUS_OK;
}

static status add_rows(struct migration_side *s, const char *const *step, cJSON *array)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        add_text(array, PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

/* The step returns names. */
static status remove_named(struct migration_side *s, const char *const *step,
                           struct difference **list)
{
    TRY_RETURN(side_run(s, step));
    for (int i = 0; i < PQntuples(s->result); i++)
        differences_remove(list, PQgetvalue(s->result, i, 0));
    return STATUS_OK;
}

/* Omits a table if PostgreSQL has not rewritten it since its copy, and the subscription itself has
 * added all newer columns. A cutover still compares it. */
static status list_unexplained(struct migration *m, struct difference **out)
{
    TRY_RETURN(migration_list_altered(m, out));
    if (*out == NULL || m->primary->is_linera)
        return STATUS_OK;
    TRY_RETURN(RUN(m->replica, "from_state", "known_columns"));
    return remove_named(m->primary, STEP("with_known_columns", side_cell(m->replica, 0)), out);
}

static status add_definitions(struct migration *m, cJSON *array)
{
    struct difference *list;
    bool               is_behind = false;

    if (m->follows_schema)
        TRY_RETURN(standby_is_behind(m, &is_behind));
    if (is_behind)
        return STATUS_OK;
    TRY_RETURN(definitions_compare(m, &list));
    for (const struct difference *d = list; d != NULL; d = d->next)
        add_text(array, difference_text(m->arena, d));
    TRY_RETURN(list_unexplained(m, &list));
    for (const struct difference *d = list; d != NULL; d = d->next)
        add_text(array,
                 arena_printf(m->arena,
                              "the rows of table %s have not been compared since its columns "
                              "changed; " OFFER_SYNC,
                              d->name));
    TRY_RETURN(migration_run_both(m, STEP("has_unstreamed")));
    if (side_is_true(m->primary, 0) && !side_is_true(m->replica, 0))
        add_text(array, "the large objects have not been copied");
    return STATUS_OK;
}

status migration_read_digest(struct migration *m, const char **out)
{
    *out = "";
    TRY_RETURN(RUN(m->primary, "has_digest"));
    if (!side_is_true(m->primary, 0))
        return STATUS_OK;
    TRY_RETURN(RUN(m->primary, "digest"));
    *out = side_copy_cell(m->primary, 0);
    return STATUS_OK;
}

status migration_remember(struct migration *m, const char *digest, const char *differences)
{
    TRY_RETURN(side_set_in_state(m->replica, "differences", differences));
    return side_set_in_state(m->primary, "digest", digest);
}

status migration_note_equal(struct migration *m)
{
    const char *digest;

    TRY_RETURN(migration_read_digest(m, &digest));
    return migration_remember(m, digest, "");
}

status migration_list_differences(struct migration *m, cJSON *array)
{
    SCOPED(buf) struct buf lines = {0};
    const cJSON           *each;
    const char            *digest;

    TRY_RETURN(migration_read_digest(m, &digest));
    TRY_RETURN(compare_shapes(m, array));
    TRY_RETURN(RUN(m->replica, "relation_names"));
    TRY_RETURN(add_rows(m->primary, STEP("unstreamed", side_cell(m->replica, 0)), array));
    if (array->child == NULL)
        TRY_RETURN(add_rows(m->replica, STEP("unsubscribed"), array));
    if (array->child == NULL)
        TRY_RETURN(add_definitions(m, array));
    cJSON_ArrayForEach(each, array)
        buf_printf(&lines, "%s%s", lines.size > 0 ? "\n" : "", each->valuestring);
    return migration_remember(m, digest, buf_cstr(&lines));
}

/* Each table that both sides have is a difference, because their texts begin with the side. */
static status read_columns(struct migration *m, const char *except, struct difference **out)
{
    struct migration_side *sides[] = {&m->source, &m->target};
    struct named_texts     lists[2];

    for (size_t i = 0; i < ARRAY_LEN(sides); i++)
        TRY_RETURN(
            side_read_texts(sides[i], STEP("column_versions", except, sides[i]->name), &lists[i]));
    *out = differences_between(m->arena, &lists[0], &lists[1]);
    return STATUS_OK;
}

status migration_list_altered(struct migration *m, struct difference **out)
{
    TRY_RETURN(read_columns(m, "{}", out));
    return differences_remove_recorded(m, out);
}

status migration_list_comparable(struct migration *m, struct difference **out)
{
    TRY_RETURN(migration_list_altered(m, out));
    differences_keep_shared(out);
    return remove_named(m->replica, STEP("uncopied"), out);
}

status migration_record_columns(struct migration *m, const char *copied)
{
    struct difference *list;

    TRY_RETURN(read_columns(m, copied, &list));
    return differences_record(m, list);
}

status migration_compare_schemas(struct migration *m)
{
    cJSON *list = cJSON_CreateArray();
    status st = compare_shapes(m, list);

    if (st_ok(st) && list->child != NULL)
        st = status_hint(status_new(ST_WRONG_STATE, "%s", list->child->valuestring), OFFER_SYNC);
    cJSON_Delete(list);
    return st;
}

static status need_no_table(struct migration_side *s, const char *step)
{
    TRY_RETURN(RUN(s, step));
    if (PQntuples(s->result) == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "table %s has not been copied", side_cell(s, 0)),
                       OFFER_SYNC);
}

status migration_check_complete(struct migration *m)
{
    TRY_RETURN(migration_compare_schemas(m));
    TRY_RETURN(need_no_table(m->primary, "unpublished"));
    return need_no_table(m->replica, "uncopied");
}

/* ---- new tables ---- */

status side_suspend_defaults(struct migration_side *s, const char **restore)
{
    TRY_RETURN(RUN(s, "own_defaults"));
    *restore = side_copy_cell(s, 1);
    return side_query(s, side_copy_cell(s, 0));
}

/* Record how the replica spells the definitions of the new tables, but not what it lacks. */
static status record_spellings(struct migration *m, struct named_texts *of_primary,
                               const char *known)
{
    struct named_texts of_replica = {0};
    struct difference *list;

    TRY_RETURN(RUN(m->replica, "new_relations", known));
    TRY_RETURN(definitions_add(m->replica, side_copy_cell(m->replica, 0), &of_replica));
    list = m->primary == &m->source ? differences_between(m->arena, of_primary, &of_replica)
                                    : differences_between(m->arena, &of_replica, of_primary);
    differences_keep_shared(&list);
    return differences_record(m, list);
}

/* A relation that only the replica has may be the old name of a "new" one. */
static status need_no_leftovers(struct migration *m)
{
    TRY_RETURN(RUN(m->primary, "relation_names"));
    TRY_RETURN(RUN(m->replica, "new_relations", side_cell(m->primary, 0)));
    if (side_cell(m->replica, 0)[0] == '\0')
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "only the %s has %s", m->replica->name,
                                  side_cell(m->replica, 1)),
                       OFFER_SYNC ", or rename it there as at the %s, which saves a copy",
                       m->primary->name);
}

/* Each is created with all its indexes and constraints, and is then attached to its parent. */
status migration_adopt(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;

    TRY_RETURN(RUN(r, "relation_names"));
    const char *known = side_copy_cell(r, 0);

    TRY_RETURN(RUN(p, "new_relations", known));
    const char        *oids = side_copy_cell(p, 0), *names = side_copy_cell(p, 1), *defaults;
    struct named_texts definitions = {0};

    if (oids[0] == '\0')
        return STATUS_OK;
    TRY_RETURN(need_no_leftovers(m));
    fprintf(stderr, "adopting %s\n", names);
    TRY_RETURN(definitions_add(p, oids, &definitions));
    TRY_RETURN(attempts_begin(r));
    TRY_RETURN(side_suspend_defaults(r, &defaults));
    TRY_RETURN(schema_generate(p, r, STEP("create_schemas", oids)));
    TRY_RETURN(schema_copy(p, &(struct schema_request){oids, .for_postgresql = !r->is_linera}, r));
    TRY_RETURN(schema_generate(p, r, STEP("attach_children", oids)));
    TRY_RETURN(findings_need_no_errors(m));
    TRY_RETURN(migration_compare_schemas(m));
    TRY_RETURN(record_spellings(m, &definitions, known));
    TRY_RETURN(migration_record_columns(m, known));
    TRY_RETURN(side_postpone(r, known));
    TRY_RETURN(GENERATE(r, "add_triggers"));
    TRY_RETURN(side_query(r, defaults));
    return side_query(r, "COMMIT");
}

status side_postpone(struct migration_side *s, const char *copied)
{
    TRY_RETURN(GENERATE(s, "postpone_unvalidated", copied));
    return GENERATE(s, "drop_unvalidated", copied);
}

status side_add_postponed(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "has_postponed"));
    return side_is_true(s, 0) ? GENERATE(s, "add_postponed") : STATUS_OK;
}
