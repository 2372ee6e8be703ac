/* lib/kv/store/inspect.h: the inside of a node's store, for tests and simulations. */
#ifndef LINERA_KV_STORE_INSPECT_H
#define LINERA_KV_STORE_INSPECT_H

#include "kv/kv.h"
#include "kv/store/eval.h"

/* Of the gateway's node; borrowed. */
struct evaluator *kv_evaluator(const struct kv *kv);
/* The writes that the store has announced to borrowers. */
uint64_t          kv_loan_warnings(const struct kv *kv);

#endif
