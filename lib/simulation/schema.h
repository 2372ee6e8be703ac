/* lib/simulation/schema.h: the workloads that change schemas. For lib/simulation only.
 *
 * All but "vectors" and "documents" append to lists and read them, so the "append" model checks their histories,
 * with strict real-time order. They report violations that this model cannot see immediately,
 * through simulation_fail(). */
#ifndef LINERA_SIMULATION_SCHEMA_H
#define LINERA_SIMULATION_SCHEMA_H

#include "simulation/simulation_internal.h"

extern const struct workload workload_catalog, workload_online, workload_partitions,
    workload_vectors, workload_documents;

/* ---- schema.c ---- */

/* Add a step to an operation's value or result, which remains a complete JSON array. `list` has the
 * form ",1,2", or is NULL if it has not been read yet. */
void        schema_put_read(struct buf *out, uint64_t key, const char *list);
void        schema_put_append(struct buf *out, uint64_t key, uint64_t value);
/* A positive number that no client has used. */
int         schema_new_number(struct client *c);
const char *schema_any_isolation(struct client *c);
/* Like client_begin(). */
bool        schema_begin(struct client *c, const char *isolation);
/* Sometimes keep the transaction open for a while, occasionally long enough to be hit by a
 * fault. */
void        schema_linger(struct client *c);

/* ---- schema_undo.c ---- */

/* Creates the table that schema_use_past() works on. */
#define SCHEMA_SAFE_TABLE                                                                          \
    "create table back.safe (id int primary key, v int, n serial unique); "                        \
    "insert into back.safe select i, 0 from generate_series(0, 19) i"

/* Drop, undrop, restore or change that table, or copy the database. */
void schema_use_past(struct client *c);
void schema_copy_database(struct client *c);

/* ---- schema_retry.c ---- */

/* Create a private table, write to it and alter it. Statements whose node dies are retried on
 * another node. */
void schema_work_alone(struct client *c);

/* ---- schema_vectors.c ---- */

#define VECTOR_COLUMNS "(id int primary key, v vector(4), version int)"
#define VECTOR_OWN_TABLE                                                                           \
    "create extension if not exists vector; create table if not exists own " VECTOR_COLUMNS        \
    "; create index if not exists own_v on own using hnsw (v vector_l2_ops)"

/* ---- schema_documents.c ---- */

#define DOCUMENT_TABLE                                                                             \
    "create table if not exists doc "                                                              \
    "(id int primary key, slot int unique, n int, body text, digest text, extra bytea)"

/* ---- schema_audit.c ---- */

/* Verify all vector indexes, in a fiber of the node. *is_settled: no leaf is draining or far too
 * large. */
status MAY_YIELD vectors_audit_at(struct simulation *s, struct node *n, struct env *env,
                                  bool *is_settled) MUST_CHECK;
/* Start that on any node. */
void             vectors_audit(struct simulation *s);

/* ---- schema_verify.c ---- */

/* After the clients have finished: check that all jobs end, and that the stored keys are exactly
 * those of the tables and their indexes. Runs the simulation. */
bool verify_schema(struct simulation *s);
/* After the final reads: check that the maintenance of vector indexes ends. Runs the simulation. */
bool verify_vectors(struct simulation *s);
/* Wait until the job that follows stores_lose_two() has succeeded. Runs the simulation. */
bool verify_recovery(struct simulation *s);

#endif
