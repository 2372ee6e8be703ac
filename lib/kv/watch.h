/* lib/kv/watch.h: tells a node when keys have changed, so that it can cache them without polling.
 *
 * A watch is a range feed (feed.h) that resolves no timestamps. So it never pushes a writer, and
 * needs no history. While nothing changes it sends one request per minute.
 *
 * A notification is a hint to read the keys again; that read sees the change. The first one comes
 * right after the start, and there is at most one per second. While no store covers the keys, as
 * without a quorum, there is one every second.
 *
 * Use a watch on the store thread. */
#ifndef LINERA_KV_WATCH_H
#define LINERA_KV_WATCH_H

#include "env/env.h"
#include "range/span.h"

struct kv;
struct kv_watch;

/* The span is copied. `wake` is borrowed, and is signalled for each notification; it may be NULL.
 * On success *out belongs to the caller, who stops it before closing `kv`. */
status         kv_watch_start(struct kv *kv, struct kv_span span, struct env_cond *wake,
                              struct kv_watch **out) MUST_CHECK;
/* Accepts NULL. */
void MAY_YIELD kv_watch_stop(struct kv_watch *w);

/* Consume the pending notification; false: there is none. Call it before reading the keys. The
 * watch sends nothing while a notification is pending. */
bool kv_watch_take(struct kv_watch *w);
/* Consumes `st`, the result of that read. After an error a notification is pending again, but
 * `wake` is not signalled. */
void kv_watch_note_read(struct kv_watch *w, status st);

#endif
