/* lib/control/doctor/rules.h: the doctor's diagnostic rules. Each examines one subject in the
 * collected facts (facts.h), and returns true if it has put a finding into *out.
 * examination.c has their names and their order. */
#ifndef LINERA_CONTROL_DOCTOR_RULES_H
#define LINERA_CONTROL_DOCTOR_RULES_H

#include "control/doctor/facts.h"
#include "control/monitor/library_versions.h"
#include "http/reply.h"

enum { STATEMENT_SHOWN = 200 }; /* bytes */
enum { WORKLOAD_SHOWN = 10 };   /* findings of one rule */

/* Marks the one command in a finding's advice, which the response repeats in its field "command".
 * UTF-8 never contains these two bytes, so no name can end the command early. */
#define COMMAND_START     "\xfe"
#define COMMAND_END       "\xff"
#define COMMAND(literals) COMMAND_START literals COMMAND_END

struct finding {
    size_t      rule;
    uint64_t    node, range, session; /* its subject; 0: none */
    uint64_t    statement;            /* likewise; an id that "statement show" knows */
    uint64_t    text_of;              /* the statistics entry whose text it quotes; 0: none */
    const char *what, *advice;
};

typedef bool cluster_rule(const struct facts *s, struct finding *out);
typedef bool node_rule(const struct facts *s, const struct cluster_node *n, struct finding *out);
typedef bool store_rule(const struct facts *s, const struct cluster_node *n,
                        const struct store_state *x, struct finding *out);
typedef bool statement_rule(const struct facts *s, const struct refusal *x, struct finding *out);
typedef bool job_rule(const struct facts *s, const job_record *j, struct finding *out);
typedef bool slot_rule(const struct facts *s, const struct slot_info *x, struct finding *out);
typedef bool location_rule(const struct facts *s, const struct location_state *x,
                           struct finding *out);
typedef bool schedule_rule(const struct facts *s, const schedule_record *x, struct finding *out);
typedef bool index_rule(const struct facts *s, const struct changed_index *x, struct finding *out);
typedef bool range_rule(const struct facts *s, const struct range_state *r, struct finding *out);
typedef bool waiter_rule(const struct facts *s, const struct waiter *x, struct finding *out);
typedef bool session_rule(const struct facts *s, const struct session_info *x, struct finding *out);
typedef bool busy_rule(const struct facts *s, const struct busy_range *r, struct finding *out);
/* Puts up to WORKLOAD_SHOWN findings into `out`, and returns their number. */
typedef size_t workload_rule(const struct facts *s, struct finding *out);

/* nodes.c */
cluster_rule doctor_is_waiting, doctor_is_expected_elsewhere, doctor_has_gap, doctor_has_unused_gap,
    doctor_runs_ahead;
node_rule doctor_begins_silent_region, doctor_is_displaced, doctor_was_copied, doctor_is_cut_off,
    doctor_is_down, doctor_is_off_the_clock, doctor_is_mislabelled, doctor_has_stopped_clock,
    doctor_is_of_another_version, doctor_was_kept_busy, doctor_stood_still, doctor_has_met_damage,
    doctor_is_drained;

/* machines.c */
cluster_rule doctor_finds_undeclared_machine, doctor_has_few_machines;

/* catalog.c */
cluster_rule doctor_has_orphans, doctor_has_mismatches, doctor_has_old_tokens,
    doctor_has_failing_schedules, doctor_has_stopped_schedules;

/* stores.c */
node_rule     doctor_has_slow_disk, doctor_is_silent_with_slow_disk, doctor_is_not_encrypted;
store_rule    doctor_has_stopped, doctor_is_read_only, doctor_cannot_flush, doctor_is_nearly_full;
cluster_rule  doctor_has_shrunk_history;
workload_rule doctor_finds_missing_files;

/* ranges.c */
range_rule doctor_has_lost_quorum, doctor_has_no_leader, doctor_lacks_replicas,
    doctor_breaks_constraint, doctor_misses_preference, doctor_has_ascending_keys;
cluster_rule doctor_has_few_nodes;

/* crashes.c */
statement_rule doctor_has_crashed, doctor_has_crashed_twice, doctor_is_suspected, doctor_was_heavy;

/* certificates.c */
cluster_rule doctor_authority_expires, doctor_trusts_old_authority;
node_rule    doctor_certificate_expires, doctor_has_broken_certificate, doctor_accepts_plain_peers,
    doctor_is_insecure;

/* jobs.c */
job_rule doctor_is_paused, doctor_has_failed, doctor_is_erasure_waiting, doctor_is_backup_stalled,
    doctor_is_erasure_cancelled;

/* replication.c */
slot_rule doctor_is_slot_behind, doctor_is_slot_lost;
job_rule  doctor_is_subscription_stopped, doctor_has_schema_differences;

/* backups.c */
location_rule doctor_has_unchecked_backup, doctor_has_stalled, doctor_lags,
    doctor_is_archive_paused, doctor_has_archive_gap;
schedule_rule doctor_is_failing, doctor_is_late, doctor_is_schedule_paused;
cluster_rule  doctor_lacks_backups;
node_rule     doctor_lacks_backup_prefix;
workload_rule doctor_finds_vanished_backups;

/* libraries.c */
node_rule  doctor_has_other_libraries;
index_rule doctor_needs_rebuild;

/* sessions.c */
waiter_rule        doctor_blocks_others;
session_rule       doctor_stays_open;
busy_rule          doctor_has_hot_key;
/* The key that doctor_has_hot_key() would report; NULL: none. */
const Survey__Key *doctor_hot_key_of(const struct facts *s, const struct busy_range *r);
/* The start of a statement. Always without its literals, because findings are pasted into bug
 * reports and chats. */
const char        *doctor_shape_of(const struct facts *s, const char *statement);
/* As an SQL identifier. */
const char        *doctor_quote(const struct facts *s, const char *name);
/* As an argument of a command that the operator may paste into a shell. */
const char        *doctor_shell_word(const struct facts *s, const char *word);

/* connections.c */
workload_rule doctor_finds_full_nodes, doctor_finds_leaks;

/* statements.c */
workload_rule doctor_finds_missing_retries, doctor_finds_worse_plans, doctor_finds_full_scans;
/* Its statistics, and its sum for the last minute or two; NULL: it is not known. */
const struct statement_info *doctor_history_of(const struct facts *s, uint64_t id);
/* The shape of a statement that a finding has named in `text_of`. */
const char                  *doctor_statement_text(const struct facts *s, uint64_t id);
/* Of such a statement: "Seq Scan on t"; NULL: its plan has none, or is not known. */
const char                  *doctor_full_scan_of(const struct facts *s, uint64_t id);
const char                  *doctor_duration(const struct facts *s, double us);

/* changes.c */
workload_rule doctor_finds_lost_rows;
/* "; recent changes: ..." or "": those since the statement's first run, and since `since_us`. If
 * neither is known (0), there are none. */
const char   *doctor_changes_text(const struct facts *s, uint64_t statement, const char *database,
                                  uint64_t since_us);

/* errors.c */
workload_rule doctor_finds_error_bursts, doctor_finds_refused_logins, doctor_finds_ended_sessions,
    doctor_finds_job_errors, doctor_finds_reached_limits, doctor_finds_broken_links;
const char *doctor_client_text(const struct facts *s, const char *role, const char *application);

/* waits.c */
workload_rule doctor_finds_slow_statements, doctor_finds_busy_statements,
    doctor_finds_connection_churn;
node_rule doctor_is_saturated;
/* Extend the finding by the largest part of the job's time, if that is known. */
void      doctor_add_job_waits(const struct facts *s, uint64_t job, struct finding *out);

/* replication.c */
workload_rule doctor_finds_replication_lag;

/* budgets.c */
workload_rule doctor_finds_near_limits, doctor_finds_expiring_credentials;
uint64_t      budget_percent(const struct budget *b);
const char   *budget_remedy(struct arena *a, enum budget_id id, const char *holder);
/* Its subject, followed by its use if that was measured. */
const char   *doctor_describe_budget(const struct facts *s, enum budget_id id, const char *holder);

/* outliers.c */
workload_rule doctor_finds_outliers, doctor_finds_slow_links;

/* sequences.c */
workload_rule doctor_finds_ending_sequences;
cluster_rule  doctor_has_unread_sequences;

#endif
