/* Keeps the tables of the primary and the replica the same, and all of them in the stream. */
#include "migrate/migrate_internal.h"

status migration_publish(struct migration_side *s)
{
    TRY_RETURN(RUN(s, "unpublishable"));
    if (PQntuples(s->result) > 0)
        return status_new(ST_WRONG_STATE, "cannot publish %s at the %s: %s", side_cell(s, 0),
                          s->name, side_cell(s, 1));
    return GENERATE(s, "publish");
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

status migration_list_differences(struct migration *m, cJSON *array)
{
    TRY_RETURN(compare_shapes(m, array));
    TRY_RETURN(RUN(m->replica, "relation_names"));
    TRY_RETURN(RUN(m->primary, "unstreamed", side_cell(m->replica, 0)));
    for (int i = 0; i < PQntuples(m->primary->result); i++)
        add_text(array, PQgetvalue(m->primary->result, i, 0));
    return STATUS_OK;
}

status migration_compare_schemas(struct migration *m)
{
    cJSON *list = cJSON_CreateArray();
    status st = compare_shapes(m, list);

    if (st_ok(st) && list->child != NULL)
        st = status_hint(status_new(ST_WRONG_STATE, "%s", list->child->valuestring),
                         "make the columns, types and partitions equal, and run \"migrate start\" "
                         "again, which adopts the primary's new tables");
    cJSON_Delete(list);
    return st;
}

static status need_no_table(struct migration_side *s, const char *step)
{
    TRY_RETURN(RUN(s, step));
    if (PQntuples(s->result) == 0)
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE, "table %s has not been copied", side_cell(s, 0)),
                       "run \"migrate start\" again");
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

/* Each is created with all its indexes and constraints, and is then attached to its parent. */
status migration_adopt(struct migration *m)
{
    struct migration_side *p = m->primary, *r = m->replica;

    TRY_RETURN(RUN(r, "relation_names"));
    const char *known = side_copy_cell(r, 0);

    TRY_RETURN(RUN(p, "new_relations", known));
    const char *oids = side_copy_cell(p, 0), *defaults;

    if (oids[0] == '\0')
        return STATUS_OK;
    fprintf(stderr, "adopting %s\n", side_cell(p, 1));
    TRY_RETURN(side_print_warnings(p, STEP("adoption_warnings", oids)));
    TRY_RETURN(attempts_begin(r));
    TRY_RETURN(side_suspend_defaults(r, &defaults));
    TRY_RETURN(schema_generate(p, r, STEP("create_schemas", oids)));
    TRY_RETURN(schema_copy(p, &(struct schema_request){oids, .for_postgresql = !r->is_linera}, r));
    TRY_RETURN(schema_generate(p, r, STEP("attach_children", oids)));
    TRY_RETURN(findings_need_no_errors(m));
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
