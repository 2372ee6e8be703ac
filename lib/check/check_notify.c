/* Checks notifications. `notify [first, count]` sends these numbers in one transaction. `hear
 * [listener, numbers]` reports what a connection has received since its previous report. The
 * connection has been listening since its first report.
 *
 * All listeners must receive the same sequence, each a contiguous part of it. The sequence keeps
 * the numbers of each commit together, and agrees with real time. A listener may stop at any
 * point.
 *
 * `tickets [repeated, changed]` counts the sequence and random values that were committed twice, and
 * the rows whose values are not those that RETURNING has shown. Both must be 0. */
#include <inttypes.h>

#include "base/sort.h"
#include "check/check_internal.h"

struct send {
    int64_t      first, count;
    uint32_t     op;
    size_t       heard_by;       /* the last listener that received it, from 1 */
    struct send *before, *after; /* its neighbours, as some listener received them */
};

struct report {
    int64_t  listener;
    uint32_t op;
};

struct notices {
    struct check  *c;
    struct send   *sends, **by_op;
    struct report *reports;
    size_t         send_count, report_count, sent, heard;
};

/* The progress of one listener. */
struct stream {
    size_t       number;
    struct send *last;
    int64_t      taken;  /* numbers of `last` */
    uint32_t     latest; /* of the sends that it received, the one that began last */
};

static int compare_sends(const void *a, const void *b, void *ctx)
{
    const struct send *x = a, *y = b;

    (void)ctx;
    return (x->first > y->first) - (x->first < y->first);
}

static int compare_reports(const void *a, const void *b, void *ctx)
{
    const struct report *x = a, *y = b;

    (void)ctx;
    return (x->listener > y->listener) - (x->listener < y->listener);
}

static status take(struct notices *n, uint32_t id)
{
    const struct history_op *op = &n->c->history->ops[id];
    const struct value      *second = value_item(op->value, 1);
    int64_t                  first, count;

    if (second == NULL || !check_integer(&op->value->items[0], &first) || first < 0)
        return check_unknown_op(
            op, "the value of an operation is [first, count] or [listener, numbers]");
    if (slice_eq_cstr(op->name, "notify") && check_integer(second, &count) && count > 0) {
        n->sends[n->send_count++] = (struct send){.first = first, .count = count, .op = id};
        n->sent += op->outcome == HISTORY_OK ? (size_t)count : 0;
    } else if (slice_eq_cstr(op->name, "tickets") && check_integer(second, &count)) {
        if (op->outcome == HISTORY_OK && (first != 0 || count != 0))
            check_found(n->c, ELLE_READ_COMMITTED, first != 0 ? "repeated value" : "changed value",
                        id, CHECK_NOBODY,
                        "T%u found %" PRId64 " repeated and %" PRId64 " changed values", id, first,
                        count);
    } else if (!slice_eq_cstr(op->name, "hear") || second->kind != VALUE_LIST) {
        return check_unknown_op(op, "the operations on notifications are notify, hear and tickets");
    } else if (op->outcome == HISTORY_OK) {
        n->reports[n->report_count++] = (struct report){first, id};
    }
    return STATUS_OK;
}

static struct send *sender_of(const struct notices *n, int64_t number)
{
    size_t at = sort_lower_bound(n->sends, n->send_count, sizeof *n->sends,
                                 &(struct send){.first = number}, compare_sends, NULL);

    if (at < n->send_count && n->sends[at].first == number)
        return &n->sends[at];
    return at > 0 && number - n->sends[at - 1].first < n->sends[at - 1].count ? &n->sends[at - 1]
                                                                              : NULL;
}

/* The violation if `s` begins here, or NULL. */
static const char *fault_of_next(const struct notices *n, const struct stream *t,
                                 const struct send *s, int64_t number)
{
    const struct history_op *ops = n->c->history->ops;

    if (ops[s->op].outcome == HISTORY_FAILED)
        return "aborted notification";
    if (s->heard_by == t->number && (s != t->last || number - s->first < t->taken))
        return "duplicate notification";
    if (number != s->first || (t->last != NULL && t->taken < t->last->count))
        return "lost notification";
    if (t->last == NULL)
        return NULL;
    if ((ops[s->op].outcome == HISTORY_OK && ops[s->op].completed < ops[t->latest].invoked) ||
        (t->last->after != NULL && t->last->after != s) ||
        (s->before != NULL && s->before != t->last))
        return "notification out of order";
    return NULL;
}

/* Returns false if the stream is invalid from here on. */
static bool hear(struct notices *n, struct stream *t, uint32_t op, const struct value *v)
{
    int64_t      number = -1;
    struct send *s = check_integer(v, &number) ? sender_of(n, number) : NULL;
    const char  *fault;

    n->heard++;
    if (s != NULL && s == t->last && number - s->first == t->taken) {
        t->taken++;
        return true;
    }
    fault = s != NULL ? fault_of_next(n, t, s, number) : "garbage notification";
    if (fault != NULL) {
        check_found(n->c, ELLE_READ_COMMITTED, fault, op, s != NULL ? s->op : CHECK_NOBODY,
                    "T%u heard %" PRId64 " after %" PRId64, op, number,
                    t->last != NULL ? t->last->first + (t->taken - 1) : -1);
        return false;
    }
    if (t->last != NULL) {
        t->last->after = s;
        s->before = t->last;
    }
    s->heard_by = t->number;
    t->latest = MAX(t->latest, s->op);
    t->last = s;
    t->taken = 1;
    return true;
}

/* Only real-time order reveals a notification that all listeners missed. */
static void check_complete(struct notices *n, const struct stream *t, uint32_t since)
{
    const struct history_op *ops = n->c->history->ops;

    for (uint32_t i = since; i < t->latest; i++) {
        if (n->by_op[i] == NULL || n->by_op[i]->heard_by == t->number ||
            ops[i].outcome != HISTORY_OK || ops[i].completed > ops[t->latest].invoked)
            continue;
        check_found(n->c, ELLE_READ_COMMITTED, "lost notification", i, since,
                    "the listener of T%u did not hear T%u, but heard T%u, which began later", since,
                    i, t->latest);
        return;
    }
}

static void check_listener(struct notices *n, size_t first, size_t end)
{
    struct stream t = {.number = first + 1};

    for (size_t i = first; i < end; i++) {
        const struct value *numbers = &n->c->history->ops[n->reports[i].op].value->items[1];

        for (uint32_t k = 0; k < numbers->count; k++)
            if (!hear(n, &t, n->reports[i].op, &numbers->items[k]))
                return;
    }
    check_complete(n, &t, n->reports[first].op);
}

status check_notify(struct check *c)
{
    size_t         count = c->history->count;
    struct notices n = {.c = c,
                        .sends = ARENA_ARRAY(c->arena, struct send, count + 1),
                        .by_op = ARENA_ARRAY(c->arena, struct send *, count + 1),
                        .reports = ARENA_ARRAY(c->arena, struct report, count + 1)};

    for (uint32_t i = 0; i < count; i++)
        TRY_RETURN(take(&n, i));
    sort_stable(NULL, n.sends, n.send_count, sizeof *n.sends, compare_sends, NULL);
    sort_stable(NULL, n.reports, n.report_count, sizeof *n.reports, compare_reports, NULL);
    for (size_t i = 0; i < n.send_count; i++)
        n.by_op[n.sends[i].op] = &n.sends[i];
    for (size_t first = 0, end = 0; first < n.report_count; first = end) {
        while (end < n.report_count && n.reports[end].listener == n.reports[first].listener)
            end++;
        check_listener(&n, first, end);
    }
    c->note = arena_printf(c->arena, "%zu notifications were sent, and %zu heard", n.sent, n.heard);
    if (n.sent > 0 && n.heard == 0)
        c->undecided = "no notification was heard";
    return STATUS_OK;
}
