/* lib/kv/cuts.h: where to cut a span, so that several workers can read it. */
#ifndef LINERA_KV_CUTS_H
#define LINERA_KV_CUTS_H

#include "kv/kv.h"
#include "storage/cuts.h"

/* A hint. */
struct kv_cuts {
    struct cuts cuts;        /* as far as this node has the rows */
    bool        is_led_here; /* this node has the leases of the whole span */
};

/* As engine_span_cuts(). Never asks another node. */
status MAY_YIELD kv_cut_span(struct kv *kv, struct kv_span span, size_t parts, struct arena *a,
                             struct kv_cuts *out) MUST_CHECK;

#endif
