/* lib/simulation/schema.h: the workloads that change schemas. For lib/simulation only.
 *
 * Both append to lists and read them, so the model "append" judges their histories, in strict real
 * time. What that model cannot see they report at once, by simulation_fail(). */
#ifndef LINERA_SIMULATION_SCHEMA_H
#define LINERA_SIMULATION_SCHEMA_H

#include "simulation/simulation_internal.h"

extern const struct workload workload_catalog, workload_online;

/* ---- schema.c ---- */

/* Add a step to an operation's value or answer, which stays a whole JSON array. `list` is
 * ",1,2"; NULL: not read yet. */
void        schema_put_read(struct buf *out, uint64_t key, const char *list);
void        schema_put_append(struct buf *out, uint64_t key, uint64_t value);
/* A number from 1 that no client has had. */
int         schema_new_number(struct client *c);
const char *schema_any_isolation(struct client *c);
/* As client_begin(). */
bool        schema_begin(struct client *c, const char *isolation);
/* Sometimes keep the transaction open, and rarely for long enough to meet a fault. */
void        schema_linger(struct client *c);

/* ---- schema_undo.c ---- */

/* Makes the table of schema_use_past(). */
#define SCHEMA_SAFE_TABLE                                                                          \
    "create table back.safe (id int primary key, v int, n serial unique); "                        \
    "insert into back.safe select i, 0 from generate_series(0, 19) i"

/* Drop, undrop, restore or change that table, or copy the database. */
void schema_use_past(struct client *c);
void schema_copy_database(struct client *c);

/* ---- schema_repeat.c ---- */

/* Make a private table, write to it and change it. Statements whose node dies are repeated elsewhere. */
void schema_work_alone(struct client *c);

/* ---- schema_verify.c ---- */

/* When clients have ended: whether all jobs end, and the stored keys are exactly those of the
 * tables and their indexes. Runs the simulation. */
bool verify_schema(struct simulation *s);

#endif
