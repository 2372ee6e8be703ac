/* The session state that is rolled back with a transaction's writes, and for which causes
 * (statement/undo.h). Four things are not parts:
 * - Output. Only a statement retry, pipelined inserts or a replay discard it, and only if the sink
 *   has not sent it.
 * - Session-level advisory locks. No rollback releases them. A statement that takes one gets no
 *   statement retry, and one that restarts its transaction calls advisory_undo_statement().
 * - Sequence values. They are lost, unless nobody has seen them (sequence/sequence.h).
 * - Prepared statements, and the positions of older cursors. PostgreSQL keeps them too. */
#include "sql/session/large_object/descriptors.h"
#include "sql/write/write.h"

static size_t mark_portals(struct sql_context *c)
{
    return c->undo->depth;
}

/* The portals that exist during a replay were created after its steps, or survived them. */
static void close_portals(struct sql_context *c, size_t depth)
{
    if (c->undo->portal_depth >= depth && !replay_is_running(c->session))
        portals_close_since(c->session, depth);
}

/* Depth 0: the mark was not set for one of this part's causes. */
static void release_portals(struct sql_context *c, size_t depth)
{
    if (depth > 0 && c->undo->portal_depth >= depth && !replay_is_running(c->session))
        portals_release(c->session, depth);
}

static void fail_portals(struct sql_context *c, size_t depth)
{
    portals_fail_since(c->session, depth);
}

static size_t mark_checks(struct sql_context *c)
{
    return deferred_checks_count(c->deferred);
}

static void undo_checks(struct sql_context *c, size_t count)
{
    deferred_checks_cut(c->deferred, count);
}

static size_t mark_notifications(struct sql_context *c)
{
    return notify_mark(c->session->notifier);
}

static void undo_notifications(struct sql_context *c, size_t mark)
{
    notify_rollback_to(c->session->notifier, mark);
}

static size_t mark_advisory(struct sql_context *c)
{
    return txn_innermost_savepoint(c->txn);
}

static void undo_advisory(struct sql_context *c, size_t savepoint)
{
    advisory_end_since(c->session, (txn_savepoint_id)savepoint);
}

static size_t mark_settings(struct sql_context *c)
{
    return settings_mark(c->session->settings);
}

static void undo_settings(struct sql_context *c, size_t mark)
{
    settings_rollback_to(c->session->settings, mark);
}

static size_t mark_writable(struct sql_context *c)
{
    return c->session->txn != NULL && !txn_is_read_only(c->session->txn);
}

/* READ ONLY ends with its savepoint or routine block, even if that succeeds. */
static void restore_writable(struct sql_context *c, size_t was_writable)
{
    if (was_writable == 0 || !txn_is_read_only(c->session->txn))
        return;
    txn_restore_read_only(c->session->txn, false);
    settings_force(c->session->settings, SETTING_TRANSACTION_READ_ONLY, "off");
}

static void end_pipelined_inserts(struct sql_context *c, size_t unused)
{
    (void)unused;
    pipelined_inserts_end(c->session);
}

static void end_snapshots(struct sql_context *c, size_t unused)
{
    (void)unused;
    snapshots_end(c->session);
}

enum {
    TO_A_MARK = UNDO_ROLLBACK_TO | UNDO_STATEMENT_RETRY | UNDO_PIPELINED,
    ALWAYS = TO_A_MARK | UNDO_ERROR | UNDO_END,
};

static const struct undo_part parts[] = {
    /* Portals outlive a replay, so COMMIT and ROLLBACK close them themselves. */
    {TO_A_MARK, mark_portals, close_portals, release_portals, .precedes_writes = true},
    /* A failed block still knows their names. */
    {UNDO_ERROR, mark_portals, fail_portals, .precedes_writes = true},
    {UNDO_STATEMENT_RETRY | UNDO_PIPELINED, lo_descriptors_mark_changes,
     lo_descriptors_undo_changes, .precedes_writes = true},
    {UNDO_ROLLBACK_TO | UNDO_ERROR | UNDO_END, lo_descriptors_mark_opens, lo_descriptors_undo_opens,
     .precedes_writes = true},
    {ALWAYS, mark_checks, .undo = undo_checks},
    {ALWAYS, mark_notifications, .undo = undo_notifications},
    {ALWAYS, mark_advisory, .undo = undo_advisory},
    /* A restored role is looked up in the catalog, so this part comes after the writes. At the end
     * of the transaction it must wait for the view to close, and a commit keeps the settings: see
     * settings_end_transaction(). */
    {TO_A_MARK | UNDO_ERROR, mark_settings, .undo = undo_settings},
    {UNDO_ROLLBACK_TO, mark_writable, restore_writable, .release = restore_writable},
    /* Later pipelined inserts survive a statement retry, but not an error. */
    {UNDO_ERROR | UNDO_END, .undo = end_pipelined_inserts},
    /* No snapshot is exported inside a savepoint. */
    {UNDO_END, .undo = end_snapshots},
};
_Static_assert(ARRAY_LEN(parts) <= UNDO_PARTS_MAX, "a mark has a position for each part");

struct undo_list session_undo_list(void)
{
    return (struct undo_list){.parts = parts, .count = ARRAY_LEN(parts)};
}
