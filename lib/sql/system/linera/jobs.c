/* linera_catalog.jobs: the jobs of all nodes and databases. */
#include "jobs/job.h"
#include "retention/erasure.h"
#include "sql/access/access.h"
#include "sql/catalog/replication/slot.h"
#include "sql/catalog/tenant.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(jobs, column)

static void row_known(struct rows *r, size_t at, uint64_t number)
{
    if (number != 0)
        row_int(r, at, (int64_t)number);
}

static void row_names(struct rows *r, const job_record *j, const struct table_desc *t)
{
    const struct database_desc *database = catalog_peek_database(r->v, j->database_oid);

    row_text(r, AT(database_name), database != NULL ? database->name : NULL);
    row_known(r, AT(table_oid), j->table_oid);
    if (t == NULL)
        return;
    row_text(r, AT(schema_name), row_schema_name(r, t->schema_oid));
    row_text(r, AT(table_name), t->name);
    for (size_t i = 0; j->index_oid != 0 && i < t->index_count; i++)
        if (t->indexes[i].oid == j->index_oid)
            row_text(r, AT(index_name), t->indexes[i].name);
}

static void row_error(struct rows *r, const job_record *j, bool sees_rows)
{
    status error = job_error(j);

    if (st_ok(error))
        return;
    row_text(r, AT(sqlstate), arena_strdup(r->a, status_sqlstate(error)));
    if (sees_rows) /* an error may quote row data */
        row_text(r, AT(error), arena_strdup(r->a, status_message(error)));
    if (sees_rows && status_fields(error)->detail != NULL)
        row_text(r, AT(detail), arena_strdup(r->a, status_fields(error)->detail));
    st_clear(error);
}

/* The phase of a stalled job or of an erasure describes the whole cluster. A tenant gets a constant
 * text instead, and the names of its own slots that the job waits for. */
static status row_phase(struct rows *r, const job_record *j)
{
    const char *text =
        j->is_stalled ? "waiting for a slot, a backup, a reader or a node" : "erasing";
    struct slot_info *slots;
    size_t            count;

    if (j->phase[0] == '\0' || catalog_view_tenant(r->v) == 0 ||
        (!j->is_stalled && strcmp(j->kind, ERASURE_JOB_KIND) != 0)) {
        row_text(r, AT(phase), cstr_or_null(j->phase));
        return STATUS_OK;
    }
    TRY_RETURN(slots_list(r->c->env, r->v->catalog->txns, r->a, &slots, &count));
    for (size_t i = 0; i < count; i++) {
        const char *pin = arena_printf(r->a, HISTORY_SLOT_PIN "\"%s\"", slots[i].record->name);

        if (strstr(j->phase, pin) != NULL &&
            !catalog_hides_database(r->v, slots[i].record->database_oid))
            text = arena_printf(r->a, "%s; waiting for the pin of %s", text, pin);
    }
    row_text(r, AT(phase), text);
    return STATUS_OK;
}

static status job_row(struct rows *r, const job_record *j)
{
    const struct table_desc *t = catalog_peek_table(r->v, j->table_oid);
    uint32_t                 user = r->c->user_oid;
    bool                     owns = t != NULL ? rows_user_owns_in(r, t->database_oid, t->owner_oid)
                                              : access_is_superuser(r->v, user);

    if ((!owns && !rows_user_monitors(r)) || catalog_hides_database(r->v, j->database_oid))
        return STATUS_OK;
    row_begin(r);
    row_int(r, AT(id), (int64_t)j->id);
    row_text(r, AT(kind), j->kind);
    row_text(r, AT(state), job_state_name(j));
    row_known(r, AT(node), j->node);
    TRY_RETURN(row_phase(r, j));
    row_int(r, AT(rows_done), (int64_t)j->done);
    row_known(r, AT(rows_total), j->total);
    row_wall_time(r, AT(created), j->created_us);
    row_wall_time(r, AT(updated), j->updated_us);
    row_known(r, AT(pid), j->process_id);
    row_names(r, j, t);
    row_text(r, AT(statement), owns ? j->description : NULL);
    row_error(r, j, owns && (t == NULL || !policies_apply(r->v, user, t)));
    return row_end(r);
}

status scan_jobs(struct rows *r)
{
    job_record **jobs;
    size_t       count;

    TRY_RETURN(job_list(r->v->catalog->txns, true, r->a, &jobs, &count));
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(job_row(r, jobs[i]));
    return STATUS_OK;
}
