#include "sql/catalog/replication/subscription.h"

#include "base/codec.h"
#include "range/pb.h"
#include "sql/catalog/replication/records.h"

status subscription_decode(const struct named_desc *n, struct arena *a, subscription_record **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__replication__subscription__descriptor, n->data,
                                "a subscription", a, &m));
    *out = (subscription_record *)m;
    return STATUS_OK;
}

status progress_decode(const job_record *j, struct arena *a, progress_record **out)
{
    ProtobufCMessage *m;

    TRY_RETURN(message_from_row(&linera__replication__progress__descriptor, pb_slice(j->checkpoint),
                                "the progress of a subscription", a, &m));
    *out = (progress_record *)m;
    return STATUS_OK;
}

status progress_write(struct env *env, struct txn *t, struct arena *a, job_record *j,
                      const progress_record *p)
{
    j->checkpoint = pb_bytes(message_pack(&p->base, a));
    return job_write(env, t, a, j);
}

/* With the table 0: the prefix of all. */
static slice key_of(struct arena *a, uint32_t subscription_oid, uint32_t table_oid)
{
    char suffix[8];

    put_u32be(suffix, subscription_oid);
    put_u32be(suffix + 4, table_oid);
    return replication_key(a, SYSTEM_SUBSCRIBED_TABLE, slice_make(suffix, table_oid != 0 ? 8 : 4));
}

status subscribed_tables_read(struct txn *t, uint32_t subscription_oid, struct arena *a,
                              subscribed_table ***out, size_t *count)
{
    ProtobufCMessage **rows;

    TRY_RETURN(replication_scan(t, key_of(a, subscription_oid, 0),
                                &linera__replication__subscribed_table__descriptor, a, &rows,
                                count));
    *out = ARENA_ARRAY(a, subscribed_table *, *count);
    for (size_t i = 0; i < *count; i++)
        (*out)[i] = (subscribed_table *)rows[i];
    return STATUS_OK;
}

status subscribed_table_write(struct txn *t, uint32_t subscription_oid, uint32_t table_oid,
                              const subscribed_table *state, struct arena *a)
{
    return txn_overwrite(t, key_of(a, subscription_oid, table_oid),
                         state != NULL ? message_pack(&state->base, a) : SLICE_EMPTY);
}

struct description {
    struct arena             *a;
    struct subscription_info *info;
};

static status read_tables(struct txn *t, void *description)
{
    const struct description *x = description;

    return subscribed_tables_read(t, x->info->desc->oid, x->a, &x->info->tables,
                                  &x->info->table_count);
}

status subscription_describe(struct txn_system *s, const struct named_desc *n, struct arena *a,
                             struct subscription_info *out)
{
    status st;

    *out = (struct subscription_info){n, .job = ARENA_NEW(a, job_record)};
    linera__jobs__job__init(out->job);
    out->job->state = JOB_PAUSED;
    TRY_RETURN(subscription_decode(n, a, &out->record));
    st = job_get(s, out->record->job, a, &out->job);
    if (!st_ok(st) && status_code(st) != ST_UNDEFINED_OBJECT)
        return st;
    st_clear(st);
    TRY_RETURN(progress_decode(out->job, a, &out->progress));
    return replication_transact(s, read_tables, &(struct description){a, out});
}

const char *subscription_state_name(const struct catalog_view *v, const struct subscription_info *s)
{
    if (s->job->state != JOB_RUNNING)
        return s->progress->error.len > 0 ? "paused" : "disabled";
    if (s->job->is_stalled)
        return "retrying";
    for (size_t i = 0; i < s->table_count; i++)
        if (!s->tables[i]->is_ready && catalog_peek_table(v, s->tables[i]->oid) != NULL)
            return "copying";
    return s->progress->is_streaming ? "streaming" : "starting";
}
