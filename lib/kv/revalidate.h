/* lib/kv/revalidate.h: checks whether the reads of an earlier transaction can serve as those of
 * another one. */
#ifndef LINERA_KV_REVALIDATE_H
#define LINERA_KV_REVALIDATE_H

#include "kv/kv.h"

/* Like kv_refresh() up to read->ts, but a write up to read->limit is a change too. `from` may be as
 * old as the spans' history. The caller sets read->txn_id. */
status MAY_YIELD kv_revalidate(struct kv *kv, const struct kv_read *read,
                               const struct kv_span *spans, size_t count, hlc_ts from,
                               bool *changed) MUST_CHECK;

#endif
