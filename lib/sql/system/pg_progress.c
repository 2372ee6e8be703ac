/* pg_stat_progress_create_index: the jobs of all nodes that build an index. */
#include <strings.h>

#include "jobs/job.h"
#include "sql/catalog/tenant.h"
#include "sql/system/rows.h"

#define AT(column) COLUMN_AT(pg_stat_progress_create_index, column)

static bool begins_with(const job_record *j, const char *word)
{
    return strncasecmp(j->description, word, strlen(word)) == 0;
}

static const char *command_of(const job_record *j)
{
    if (begins_with(j, "reindex"))
        return "REINDEX CONCURRENTLY";
    return strcasestr(j->description, "concurrently") != NULL ? "CREATE INDEX CONCURRENTLY"
                                                              : "CREATE INDEX";
}

status scan_pg_stat_progress_create_index(struct rows *r)
{
    job_record **jobs;
    size_t       count;

    TRY_RETURN(job_list(r->v->catalog->txns, false, r->a, &jobs, &count));
    for (size_t i = 0; i < count; i++) {
        const job_record           *j = jobs[i];
        const struct database_desc *database;

        if (j->index_oid == 0 || j->state == JOB_REVERTING || begins_with(j, "drop") ||
            catalog_hides_database(r->v, j->database_oid))
            continue;
        TRY_RETURN(catalog_database_by_oid(r->v, j->database_oid, &database));
        row_begin(r);
        for (size_t at = AT(lockers_total); at <= AT(partitions_done); at++)
            row_int(r, at, 0);
        row_int(r, AT(pid), j->process_id);
        row_int(r, AT(datid), j->database_oid);
        row_text(r, AT(datname), database != NULL ? database->name : NULL);
        row_int(r, AT(relid), j->table_oid);
        row_int(r, AT(index_relid), j->index_oid);
        row_text(r, AT(command), command_of(j));
        row_text(r, AT(phase), j->phase);
        row_int(r, AT(tuples_total), (int64_t)j->total);
        row_int(r, AT(tuples_done), (int64_t)j->done);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}
