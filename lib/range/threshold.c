#include "range/threshold.h"

#include "range/keys.h"
#include "range/store_internal.h"

static void threshold_key(struct buf *key, struct heap *heap, enum threshold_kind kind)
{
    buf_init(key, heap);
    if (kind == THRESHOLD_RECEIVED) {
        store_own_key(key, "threshold", 0);
        return;
    }
    buf_put_u8(key, KEY_SPACE_LOCAL);
    buf_put_ordered_u64(key, 1);
    buf_append_cstr(key, "gc");
}

status threshold_load(struct engine *e, struct heap *heap, enum threshold_kind kind, hlc_ts *out)
{
    struct engine_value v;
    struct buf          key;
    status              st;

    threshold_key(&key, heap, kind);
    st = engine_get_meta(e, NULL, buf_slice(&key), &v);
    buf_deinit(&key);
    TRY_RETURN(st);
    if (v.found && v.value.size != sizeof *out)
        return status_new(ST_CORRUPT, "the garbage collection threshold is damaged");
    *out = v.found ? get_u64le(v.value.data) : 0;
    return STATUS_OK;
}

status threshold_save_own(struct engine *e, struct heap *heap, hlc_ts ts)
{
    struct engine_batch batch;
    struct buf          key;
    char                bytes[sizeof ts];
    status              st;

    engine_batch_init(&batch, heap);
    threshold_key(&key, heap, THRESHOLD_OWN);
    put_u64le(bytes, ts);
    st = engine_batch_put_meta(&batch, buf_slice(&key), slice_make(bytes, sizeof bytes));
    if (st_ok(st))
        st = engine_commit(e, &batch, true);
    buf_deinit(&key);
    engine_batch_deinit(&batch);
    /* cppcheck-suppress returnDanglingLifetime ; a status is no part of the batch */
    return st;
}

status threshold_put_received(struct engine_builder *b, struct heap *heap, hlc_ts ts)
{
    struct buf key;
    char       bytes[sizeof ts];
    status     st;

    threshold_key(&key, heap, THRESHOLD_RECEIVED);
    put_u64le(bytes, ts);
    st = engine_builder_put_meta(b, buf_slice(&key), slice_make(bytes, sizeof bytes));
    buf_deinit(&key);
    return st;
}
