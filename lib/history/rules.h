/* lib/history/rules.h: the windows, floors and pins of one moment, and what follows from them. Pure.
 *
 * A *floor* is a time below which a storage cannot be read, whatever its window says. Three sets of
 * rules concern a storage: its own; those of HISTORY_CATALOG, whose floors are for all; and those of
 * HISTORY_ALL_TABLES, which are the cluster's window and its floors, for storages without a window.
 *
 * Invariants:
 * 1. rules_oldest() never falls as time passes and rules change. So a change of a window comes with a
 *    floor, and a floor goes only when something else says as much.
 * 2. A threshold follows rules_oldest() after RETENTION_GRACE_US, and passes no pin. Only pressure
 *    breaks both. */
#ifndef LINERA_HISTORY_RULES_H
#define LINERA_HISTORY_RULES_H

#include "base/buf.h"
#include "base/hmap.h"
#include "history/history.h"
#include "kv/retention.h"

/* The numbers are stored. */
enum floor_kind {
    FLOOR_END,      /* history began here, or its past was ended */
    FLOOR_WINDOW,   /* the window was changed; this is where the former one reached */
    FLOOR_PRESSURE, /* a store lacked room */
    FLOOR_CLEARED,  /* keys were cleared that reads below it may need */
    FLOOR_KINDS
};

struct floor {
    uint64_t        storage_id, txn_id;
    enum floor_kind kind;
    hlc_ts          ts, written;
};

struct pin {
    struct history_pin pin;
    hlc_ts             written;
    uint64_t           kept_until_us; /* see pin_is_proved() */
    bool               has_ended;
};

struct storage_rules {
    uint64_t      id;
    bool          has_window;
    uint64_t      window_us;
    hlc_ts        pinned; /* by its oldest pin; HLC_TS_MAX: none */
    struct floor *floors;
    size_t        floor_count, floor_capacity;
};

struct rules {
    struct arena          *arena;
    struct umap            by_id;
    struct storage_rules **sorted; /* the catalog's first, the cluster's last */
    size_t                 count, capacity;
    struct storage_rules  *catalog, *cluster;
    struct pin            *pins;
    size_t                 pin_count, pin_capacity;
    size_t                 window_count; /* of single storages */
    hlc_ts                 changed;      /* when a window was last changed, or a past ended */
};

/* ---- building ---- */

/* Without a window for the cluster: history has not begun. Never NULL. */
struct rules *rules_new(struct heap *heap);
/* Accepts NULL. */
void          rules_free(struct rules *r);
void          rules_add_window(struct rules *r, uint64_t storage_id, uint64_t window_us);
void          rules_add_floor(struct rules *r, const struct floor *f);
/* What the pin points to must live in r->arena. */
void          rules_add_pin(struct rules *r, const struct pin *p);
/* After the last addition. */
void          rules_finish(struct rules *r);

/* Append the rules as bytes for another thread of this process, which makes its own copy of them. */
void          rules_pack(const struct rules *r, struct buf *out);
struct rules *rules_unpack(struct heap *heap, slice packed);

/* ---- questions ---- */

/* NULL: the storage has no rules of its own. */
const struct storage_rules *rules_of(const struct rules *r, uint64_t storage_id);
uint64_t                    rules_window_us(const struct rules *r, uint64_t storage_id);
/* The highest floor of that kind that concerns the storage; 0: none. */
hlc_ts rules_floor(const struct rules *r, uint64_t storage_id, enum floor_kind kind);
/* As history_windows_begin(). */
hlc_ts rules_windows_begin(const struct rules *r, hlc_ts now);
/* As history_oldest(). */
hlc_ts rules_oldest(const struct rules *r, uint64_t storage_id, hlc_ts now);
/* The time of the storage's oldest pin; HLC_TS_MAX: none. */
hlc_ts rules_pinned(const struct rules *r, uint64_t storage_id);
/* How far stores may collect who have read these rules at `read_ts`, if there were no pins. */
hlc_ts rules_unpinned_threshold(const struct rules *r, uint64_t storage_id, hlc_ts read_ts);
/* The same for stores that have read these rules or any earlier ones. A new window lowers thresholds
 * for some seconds, but brings nothing back. */
hlc_ts rules_reached(const struct rules *r, uint64_t storage_id, hlc_ts read_ts);
hlc_ts rules_threshold(const struct rules *r, uint64_t storage_id, hlc_ts read_ts);
/* Whether a lack of room or a clear has taken versions that a read at `ts` needs. */
bool   rules_have_lost(const struct rules *r, uint64_t storage_id, hlc_ts ts);
/* Whether versions are gone, or may go, that the pin was to keep. */
bool   rules_break_pin(const struct rules *r, const struct history_pin *pin);
/* Whether stores have known the pin before they could collect above its time. Any other pin holds
 * thresholds back too, but what it names may be gone. */
bool   pin_is_proved(const struct pin *p);
/* Whether `p` keeps all that `other` names. */
bool   pin_covers(const struct history_pin *p, const struct history_pin *other);
/* Whether a pin of the storage keeps it readable at `ts`. Only proved pins that were written below
 * `before` count. */
bool   rules_keep(const struct rules *r, uint64_t storage_id, hlc_ts ts, hlc_ts before);

/* Whether the floor says nothing that the other rules do not say. */
bool   rules_floor_is_spare(const struct rules *r, const struct floor *f, hlc_ts read_ts);
/* The cluster's floor of cleared keys can rise so far without refusing a read that is promised. */
hlc_ts rules_forgettable(const struct rules *r, hlc_ts read_ts);

/* The keys of a storage, in `a`; for HISTORY_ALL_TABLES those of all. */
struct kv_span rules_span(struct arena *a, uint64_t storage_id);
/* *out is for kv_set_retention(). */
void           rules_retention(const struct rules *r, hlc_ts read_ts, struct retention *out);

static inline hlc_ts ts_before(hlc_ts ts, uint64_t us)
{
    return hlc_wall_us(ts) > us ? ts - hlc_make(us, 0) : 0;
}

#endif
