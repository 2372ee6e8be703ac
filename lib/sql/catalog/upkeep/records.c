#include "sql/catalog/upkeep/records.h"

#include "range/keys.h"
#include "rpc/message.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/replication/records.h"
#include "txn/historical.h"

enum { PREFIX_SIZE = 2 };

slice upkeep_key(struct arena *a, enum upkeep_record kind, struct upkeep_id id)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_system(&key);
    buf_put_u8(&key, (uint8_t)kind);
    buf_put_u32be(&key, id.relation);
    buf_put_u64be(&key, id.job);
    return arena_copy(a, buf_slice(&key));
}

struct kv_span upkeep_schedule_span(struct arena *a)
{
    slice prefix =
        slice_make(upkeep_key(a, UPKEEP_SCHEDULE, (struct upkeep_id){0}).data, PREFIX_SIZE);

    return (struct kv_span){prefix, key_prefix_end(a, prefix)};
}

static status decode(struct arena *a, enum upkeep_record kind, slice value, void *out)
{
    return message_from_row(kind == UPKEEP_SCHEDULE   ? &linera__upkeep__schedule__descriptor
                            : kind == UPKEEP_PROGRESS ? &linera__upkeep__progress__descriptor
                                                      : &linera__upkeep__refresh__descriptor,
                            value, "the record of a schedule or a refresh", a, out);
}

status upkeep_get(struct txn *t, struct arena *a, enum upkeep_record kind, struct upkeep_id id,
                  void *out)
{
    slice value = SLICE_EMPTY;
    bool  found;

    TRY_RETURN(txn_get(t, upkeep_key(a, kind, id), a, &value, &found));
    return decode(a, kind, value, out);
}

status upkeep_lock(struct txn *t, struct arena *a, enum upkeep_record kind, struct upkeep_id id,
                   void *out)
{
    struct txn_stored row;

    TRY_RETURN(txn_lock_read(t, upkeep_key(a, kind, id), LOCK_UPDATE, LOCK_WAIT, a, &row));
    return decode(a, kind, row.found ? row.value : SLICE_EMPTY, out);
}

status upkeep_put(struct txn *t, struct arena *a, enum upkeep_record kind, struct upkeep_id id,
                  const void *record)
{
    return txn_overwrite(t, upkeep_key(a, kind, id),
                         record != NULL ? message_pack(record, a) : SLICE_EMPTY);
}

/* ---- schedules ---- */

status schedule_start(struct txn *t, struct arena *a, started_schedule s)
{
    hlc_ts now;

    TRY_RETURN(hlc_now(txn_system_clock(txn_system_of(t)), &now));
    s.base = (ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&linera__upkeep__schedule__descriptor);
    s.since_us = s.since_us != 0 ? MIN(s.since_us, hlc_wall_us(now)) : hlc_wall_us(now);
    return upkeep_put(t, a, UPKEEP_SCHEDULE, upkeep_id_of(&s), &s);
}

status schedule_stop(struct txn *t, struct arena *a, struct upkeep_id id)
{
    schedule_progress *p;

    TRY_RETURN(upkeep_put(t, a, UPKEEP_SCHEDULE, id, NULL));
    TRY_RETURN(upkeep_lock(t, a, UPKEEP_PROGRESS, id, &p));
    return p->attempt == 0 ? upkeep_put(t, a, UPKEEP_PROGRESS, id, NULL) : STATUS_OK;
}

status schedules_list(struct txn *t, struct arena *a, started_schedule ***out, size_t *count)
{
    return replication_scan(t, upkeep_schedule_span(a).start, &linera__upkeep__schedule__descriptor,
                            a, (ProtobufCMessage ***)out, count);
}

bool relation_has_schedule(const struct table_desc *t)
{
    return t->kind == RELATION_TABLE &&
           view_option(t, relation_is_materialized(t) ? REFRESH_INTERVAL : EXPIRE_COLUMN) != NULL;
}

started_schedule relation_schedule(const struct table_desc *t)
{
    const char               *name = view_option(t, EXPIRE_COLUMN);
    const struct column_desc *c = name != NULL ? table_column_by_name(t, name) : NULL;

    return (started_schedule){
        .relation = t->oid, .database = t->database_oid, .column = c != NULL ? c->number : 0};
}

/* ---- dropped relations ---- */

static status stop_jobs(struct catalog_view *v, uint32_t table)
{
    started_schedule **all;
    size_t             count;

    TRY_RETURN(schedules_list(v->txn, v->arena, &all, &count));
    for (size_t i = 0; i < count; i++)
        if (all[i]->relation == table)
            TRY_RETURN(schedule_stop(v->txn, v->arena, upkeep_id_of(all[i])));
    return STATUS_OK;
}

status upkeep_follow_changes(struct catalog_view *v)
{
    uint64_t key;
    void    *value;

    for (size_t pos = 0; umap_next(&v->overlay, &pos, &key, &value);) {
        const struct change *c = value;
        const struct object *before = c->kind == OBJECT_TABLE && c->object == NULL
                                          ? view_committed(v, c->kind, c->oid)
                                          : NULL;
        struct upkeep_id     id = {c->oid, 0};

        if (before == NULL)
            continue;
        bool has_schedule = relation_has_schedule(before->table);
        bool may_have_jobs = strcmp(before->table->name, "job") == 0;

        if (relation_is_materialized(before->table))
            TRY_RETURN(upkeep_put(v->txn, v->arena, UPKEEP_REFRESH, id, NULL));
        if (has_schedule)
            TRY_RETURN(schedule_stop(v->txn, v->arena, id));
        if (may_have_jobs)
            TRY_RETURN(stop_jobs(v, id.relation));
    }
    return STATUS_OK;
}
