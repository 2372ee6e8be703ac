/* lib/sql/statement/shared_plans.h: parse trees and plans that the sessions of one worker share
 * (docs/design/15-sessions.md). Each session still has its own struct prepared, which borrows the
 * text and the tree of a *shared statement*, and holds references to its plans.
 *
 * The *environment* of a statement is all session state that can change its meaning or its plan,
 * such as database, roles and settings. Sessions share only if their environments are equal.
 *
 * Everything here belongs to one thread, and nothing yields.
 *
 * Invariants. tests/programs/shared-plans.bats checks their effects.
 * 1. All plans of a shared statement were made in its environment, from committed descriptors, and
 *    without reading the clock.
 * 2. A session adopts a statement only with a plan for the catalog version at which its parameter
 *    types were inferred.
 * 3. A shared plan is validated before each run, like any cached plan.
 * 4. Shared memory never exceeds the limit, including what only sessions still reference. */
#ifndef LINERA_SQL_STATEMENT_SHARED_PLANS_H
#define LINERA_SQL_STATEMENT_SHARED_PLANS_H

#include "base/buf.h"
#include "sql/context.h"

struct planned;
struct prepared;
struct shared_plans;
struct shared_statement;

/* Append the context's environment. False: it cannot share plans now. */
typedef bool plan_environment_fn(const struct sql_context *c, struct buf *out);

/* Shared memory is charged to `pool`. */
struct shared_plans *shared_plans_new(struct heap *heap, struct mem_account *pool, size_t size_max,
                                      plan_environment_fn *environment);
/* No struct prepared may still use it. Accepts NULL. */
void                 shared_plans_free(struct shared_plans *all);
/* Drop all statements and plans. Those that sessions use are freed with their last reference. */
void                 shared_plans_evict(struct shared_plans *all);
/* Call while the worker has no session. Evicts everything, unless a session has released a
 * statement since the last call. Returns when to call again; 0: not needed. */
uint64_t             shared_plans_expire(struct shared_plans *all, uint64_t now_us);

/* A new statement with one reference, or NULL if none is shared under `key` in this environment. If
 * it is plannable, the caller must discard it unless prepared_lock_tables() finds it current. */
struct prepared *shared_plans_open(struct shared_plans *all, struct sql_context *c, slice key,
                                   const char *name);
/* Share `p` if possible. It has just been parsed, and planned if it is plannable. `key` identifies
 * its text and the given parameter types. */
void             shared_plans_add(struct shared_plans *all, struct sql_context *c, slice key,
                                  struct prepared *p);

/* ---- for prepared.c ---- */

/* The shared plans that `p` may use in this context, newest first. They may be stale. Borrowed
 * until the next check of a memory account, or yield. */
struct planned *const *shared_statement_plans(const struct sql_context *c, struct prepared *p,
                                              size_t *count);
/* Share p->planned if possible. It has just been made. */
void                   shared_statement_add_plan(const struct sql_context *c, struct prepared *p);
/* Accepts NULL. */
void                   shared_statement_unref(struct shared_statement *s);

#endif
