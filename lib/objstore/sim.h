/* lib/objstore/sim.h: the object store behind sim://, for tests. It lives in memory of its own, so it
 * outlives simulated nodes, and all nodes that have it in their objstore_access share it. Requests take
 * time on the caller's clock. One thread. Nothing here yields. */
#ifndef LINERA_OBJSTORE_SIM_H
#define LINERA_OBJSTORE_SIM_H

#include "objstore/objstore.h"

/* Zeroes: none. Chances are per million requests. */
struct objstore_sim_faults {
    bool     is_away;         /* every request fails */
    bool     is_full;         /* puts fail with DISK_FULL */
    bool     forbids_remove;  /* INSUFFICIENT_PRIVILEGE, also for OBJSTORE_RETENTION */
    uint32_t error_ppm;       /* a request fails without effect; a list may fail half way */
    uint32_t cut_ppm;         /* a put breaks off and stores nothing; a get breaks off */
    uint32_t lost_answer_ppm; /* a put or remove takes effect, and then fails */
    uint64_t slow_us;         /* a request takes up to so much longer */
};

struct objstore_sim_counts {
    uint64_t puts, gets, lists, removes; /* requests, failed ones too */
    uint64_t put_bytes, get_bytes;
    uint64_t faults;
    uint64_t objects, stored_bytes; /* now */
};

struct objstore_sim *objstore_sim_new(uint64_t seed);
/* Accepts NULL. */
void                 objstore_sim_free(struct objstore_sim *m);
/* `faults` is copied; NULL: none. */
void objstore_sim_set_faults(struct objstore_sim *m, const struct objstore_sim_faults *faults);
struct objstore_sim_counts objstore_sim_counts(const struct objstore_sim *m);

/* Here an object is named by its whole URL: "sim://a/data/1". */

/* The position-th object in the order of names; NULL behind the last. Name and *data (may be NULL)
 * live until the object is removed. */
const char *objstore_sim_object(const struct objstore_sim *m, size_t position, slice *data);
/* Flip one bit of the byte at `offset`; a second call repairs it. False: there is no such byte. */
bool        objstore_sim_flip(struct objstore_sim *m, const char *url, uint64_t offset);
/* False: there is no such object. */
bool        objstore_sim_lose(struct objstore_sim *m, const char *url);

#endif
