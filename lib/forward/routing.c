/* Chooses the node on which a transaction runs. For each statement that has begun transactions, a
 * session keeps a hint: what these transactions cost in messages between nodes, and where they find
 * their rows. That is one node, or the leaseholder of a key that the statement's values predict. A
 * wrong choice costs only time. */
#include "base/ascii.h"
#include "forward/forward_internal.h"
#include "forward/key_pattern.h"
#include "rpc/reachability.h"
#include "sql/parse/own_syntax.h"

enum {
    HINTS_MAX = 256,
    KEY_TEXT_MAX = 256,
    STREAK_MIN = 2, /* consecutive transactions that would have gained, before forwarding */
    STREAK_MAX = 256,
    CREDIT_MAX = 8,
    ESTIMATES_MAX = 4, /* wasted estimates of similar statements; then only the hint counts */
    PENALTY = 3,       /* for a forwarded transaction that cost more than on the gateway */
    CLEAR_GAIN = 2,    /* saved RPCs that justify a remote session at each leaseholder */
    SCALE = 16,
    EPOCH_US = 4 * 1000 * 1000,
};

struct hint {
    uint64_t           node_id;
    uint64_t           gateway_cost; /* requests per SCALE round trips of the client */
    int                streak, streak_wanted;
    int                credit;      /* above 0: forward */
    uint64_t           epoch;       /* in which it was learned */
    bool               saves_reads; /* the gateway's requests were mostly reads */
    struct txn_anchor  anchor;      /* from its last forwarded commit */
    bool               needs_values;
    struct key_pattern pattern; /* overrides node_id */
    bool               is_pinning;
    size_t             pinning_seen; /* pinning_keys.count when `is_pinning` was computed */
};

void routing_free(struct sql_session *s)
{
    uint64_t key;
    void    *h;

    for (size_t at = 0; umap_next(&s->forward->hints, &at, &key, &h);)
        heap_free(h);
    umap_reset(&s->forward->hints);
}

/* ---- learning ---- */

/* A follower read lease (kv/read_lease.h) can serve reads on the gateway, but it pays off only for
 * the reads of many sessions. So all sessions of the node stop forwarding at the same time, once
 * per epoch, to try it. They also try the gateway again if the remote session sends requests,
 * because leases follow their clients, and the recorded cost may be out of date. */
static uint64_t epoch_now(const struct sql_session *s)
{
    return env_mono_us(s->server->env) / EPOCH_US + 1;
}

static struct hint *current_hint(const struct sql_session *s)
{
    return umap_get(&s->forward->hints, s->forward->key);
}

static struct hint *hint_add(struct sql_session *s)
{
    struct hint *h = heap_must_alloc(s->heap, 1, sizeof *h);

    if (umap_count(&s->forward->hints) == HINTS_MAX)
        routing_free(s);
    h->streak_wanted = STREAK_MIN;
    umap_put(&s->forward->hints, s->forward->key, h);
    return h;
}

/* The responses that the client waits for in the running transaction, including the next one. */
static uint64_t round_trips_of(const struct sql_session *s)
{
    return s->ready_count - s->forward->ready_count + 1;
}

/* A nearby node needs no permits: the extra RPC is short, and a lost session is resolved sooner. */
bool routing_uses_permits(const struct sql_session *s, uint64_t node_id)
{
    return peers_facts(s->forward->peers, node_id).distance_us > 0;
}

struct txn_anchor *routing_anchor(const struct sql_session *s)
{
    struct hint *h = current_hint(s);

    return h != NULL ? &h->anchor : NULL;
}

/* RPCs to the remote session. A commit needs an extra one, unless the client sends it separately or
 * it uses a permit. */
static uint64_t calls_of(const struct sql_session *s, uint64_t node_id, bool has_writes)
{
    uint64_t round_trips = round_trips_of(s);

    return round_trips + (round_trips == 1 && has_writes && !routing_uses_permits(s, node_id));
}

/* The values are collected only once a transaction has shown a clear gain. */
static void learn_pattern(struct sql_session *s, struct hint *h, uint64_t node_id)
{
    struct first_key key = txn_first_key_at(s->txn, node_id);

    h->needs_values = true;
    key_pattern_learn(&h->pattern, s->heap, buf_slice(&s->forward->values),
                      slice_make(key.bytes, key.size));
}

void routing_learn(struct sql_session *s)
{
    struct kv_traffic traffic = txn_traffic(s->txn);
    bool              has_writes = txn_has_writes(s->txn);
    uint64_t          round_trips = round_trips_of(s);
    struct hint      *h = current_hint(s);
    uint64_t          saved = traffic.busiest_requests + has_writes;
    /* A single statement must save an RPC. A block may need a few more: they are cheaper than KV
     * requests, and the remote session holds its locks for less time. */
    bool              gains = traffic.busiest_node != 0 &&
                 (round_trips == 1 ? saved > calls_of(s, traffic.busiest_node, has_writes)
                                   : 4 * saved >= 3 * round_trips);

    gains &= !s->cause.is_partial && (round_trips == 1 || !routing_needs_one_answer(s));
    if (h == NULL && gains)
        h = hint_add(s);
    s->forward->key = 0;
    if (h == NULL || (s->forward->is_at_home && !gains))
        return;
    if (gains && saved >= calls_of(s, traffic.busiest_node, has_writes) + CLEAR_GAIN)
        learn_pattern(s, h, traffic.busiest_node);
    else if (traffic.requests > 0)
        h->pattern = (struct key_pattern){0};
    if (!gains || (h->node_id != traffic.busiest_node && !h->pattern.is_confirmed))
        h->streak = 0;
    h->node_id = traffic.busiest_node;
    h->gateway_cost = (traffic.requests + has_writes) * SCALE / round_trips;
    h->streak += gains;
    if (h->streak >= h->streak_wanted) {
        h->credit = 1;
        h->epoch = epoch_now(s);
        h->saves_reads = 3 * traffic.reads >= 2 * traffic.requests;
        h->streak = 0;
        h->streak_wanted =
            MIN(2 * h->streak_wanted, STREAK_MAX); /* back off in case the hint is wrong */
    }
}

void routing_review(struct sql_session *s, uint64_t requests, bool has_writes)
{
    uint64_t     round_trips = round_trips_of(s);
    struct hint *h = current_hint(s);

    if (h == NULL)
        return;
    if ((h->saves_reads || requests > 0) && h->epoch != epoch_now(s))
        h->credit = 0;
    else if (requests > 0 &&
             (requests + calls_of(s, h->node_id, has_writes)) * SCALE / round_trips >
                 h->gateway_cost)
        h->credit = MAX(h->credit - PENALTY, 0);
    else if (h->credit < CREDIT_MAX)
        h->credit++;
    else
        h->streak_wanted = STREAK_MIN;
}

static bool is_pinning(const struct sql_session *s)
{
    const struct pinning_keys *b = s->forward->pinning;
    size_t                     count = b->count;

    for (size_t i = 0; i < MIN(count, ARRAY_LEN(b->keys)); i++)
        if (b->keys[i] == s->forward->key)
            return true;
    return false;
}

/* Pinning keys are rarely added, so a hint caches the result until then. */
static bool hint_is_pinning(const struct sql_session *s, struct hint *h)
{
    size_t count = s->forward->pinning->count;

    if (h->pinning_seen != count) {
        h->pinning_seen = count;
        h->is_pinning = is_pinning(s);
    }
    return h->is_pinning;
}

void routing_note_pinning(struct sql_session *s)
{
    struct pinning_keys *b = s->forward->pinning;

    if (s->forward->key == 0 || is_pinning(s))
        return;
    b->keys[b->taken++ % ARRAY_LEN(b->keys)] = s->forward->key;
    b->count++;
}

void routing_forget(struct sql_session *s)
{
    struct hint *h = current_hint(s);

    if (h != NULL)
        h->credit = 0;
}

/* ---- choosing ---- */

/* The audit log and the resource limits of a role are kept on the gateway. */
static bool is_watched(const struct sql_session *s)
{
    const unsigned of_statements =
        1U << AUDIT_CLASS_READ | 1U << AUDIT_CLASS_WRITE | 1U << AUDIT_CLASS_HISTORY;

    return (session_audit_classes(s) & of_statements) != 0 ||
           s->usage->statements_per_second != 0 || s->usage->account.limit != 0;
}

bool forward_is_possible(const struct sql_session *s)
{
    return s->block == BLOCK_NONE || (s->block == BLOCK_EXPLICIT && s->is_untouched);
}

static bool is_free(struct sql_session *s)
{
    return !s->server->draining && !is_watched(s) && !forward_is_pinned(s) &&
           !historical_is_default(&s->historical) && s->historical.entered == NULL &&
           hmap_count(&s->portals) == (s->block != BLOCK_NONE && portal_find(s, "") != NULL);
}

static bool mode_is(const struct sql_session *s, const char *mode)
{
    return strcmp(settings_get(s->settings, SETTING_SHIPPING), mode) == 0;
}

bool forward_is_cautious(const struct sql_session *s)
{
    return mode_is(s, "auto");
}

bool routing_expects_no_conflict(const struct sql_session *s)
{
    enum setting_id read_only = s->block != BLOCK_NONE ? SETTING_TRANSACTION_READ_ONLY
                                                       : SETTING_DEFAULT_TRANSACTION_READ_ONLY;

    return session_is_read_committed(s) || settings_get_int(s->settings, read_only) != 0;
}

bool routing_needs_one_answer(const struct sql_session *s)
{
    return forward_is_cautious(s) && routing_expects_no_conflict(s);
}

bool routing_has_hint(const struct sql_session *s)
{
    return current_hint(s) != NULL;
}

/* Hash the beginning of the text, without numbers and strings. Never 0. */
static uint64_t key_of(slice text, bool is_in_block)
{
    char   kept[KEY_TEXT_MAX];
    size_t size = 0;
    bool   is_in_string = false, is_in_name = false;

    for (size_t i = 0; i < MIN(text.size, sizeof kept); i++) {
        char c = text.data[i];

        is_in_string ^= c == '\'';
        is_in_name = ascii_is_word(c) && (is_in_name || !ascii_is_digit(c));
        if (!is_in_string && is_in_name)
            kept[size++] = c;
    }
    return hash_bytes(kept, text.size > sizeof kept ? MIN(size, sizeof kept / 8) : size,
                      is_in_block) |
           1;
}

static slice first_word(slice text)
{
    slice word = slice_make(ascii_skip_space(text).data, 0);

    while (word.data + word.size < text.data + text.size && ascii_is_letter(word.data[word.size]))
        word.size++;
    return word;
}

static bool is_one_of(slice word, const char *const *words)
{
    char initial = word.size > 0 ? ascii_to_lower(word.data[0]) : '\0';

    while (*words != NULL && (**words != initial || !ascii_eq_any_case(word, *words)))
        words++;
    return *words != NULL;
}

static bool has_several(slice text)
{
    const char *semicolon = memchr(text.data, ';', text.size);

    return semicolon != NULL &&
           ascii_skip_space(slice_from(text, (size_t)(semicolon - text.data) + 1)).size > 0;
}

static const char *const reading_verbs[] = {"select", "values", "table", NULL};
static const char *const writing_verbs[] = {"insert", "update", "delete", "merge", "with", NULL};
static const char *const beginning_verbs[] = {"begin", "start", NULL};

/* Other statements may commit more than once, or end before they access a key. A remote session
 * declines a CALL that commits in its procedure. */
static bool may_come_first(slice text)
{
    slice verb = first_word(text);

    return is_one_of(verb, reading_verbs) || is_one_of(verb, writing_verbs) ||
           ascii_eq_any_case(verb, "call") ||
           (is_one_of(verb, beginning_verbs) && has_several(text));
}

/* Good enough for a hint: a nested comment ends too early. */
static slice behind_comments(slice text)
{
    for (;;) {
        slice       mark, rest = ascii_skip_space(text);
        const char *end;

        if (slice_starts_with(rest, SLICE_LIT("--")))
            mark = SLICE_LIT("\n");
        else if (slice_starts_with(rest, SLICE_LIT("/*")))
            mark = SLICE_LIT("*/");
        else
            return rest;
        end = memmem(rest.data, rest.size, mark.data, mark.size);
        if (end == NULL)
            return rest;
        text = slice_from(rest, (size_t)(end - rest.data) + mark.size);
    }
}

/* A quick check that spares most statements the parser. */
static bool may_begin_with_write(slice text)
{
    slice verb = first_word(behind_comments(text));

    if (is_one_of(verb, beginning_verbs) || ascii_eq_any_case(verb, "set"))
        return has_several(text);
    return is_one_of(verb, writing_verbs) || ascii_eq_any_case(verb, "create");
}

/* Where the hint expects the transaction's rows; 0: on this node, or unknown. */
static uint64_t predict_node(struct sql_session *s, const struct hint *h, slice text, slice bind)
{
    struct forward_state  *t = s->forward;
    SCOPED(buf) struct buf key = {.heap = s->heap};
    uint64_t               node_id;

    if (h->needs_values && bind.size > 0)
        key_values_of_bind(bind, &t->values);
    if (h->needs_values && t->values.size == 0)
        key_values_of_text(text, &t->values);
    if (!key_pattern_apply(&h->pattern, buf_slice(&t->values), &key))
        return h->pattern.is_confirmed ? 0 : h->node_id; /* its Bind may not have arrived */
    node_id = kv_leaseholder_of(t->peers->kv, buf_slice(&key));
    t->is_at_home = node_id == kv_node_id(t->peers->kv);
    return t->is_at_home ? 0 : node_id;
}

uint64_t forward_choose_node(struct sql_session *s, slice text, slice bind)
{
    bool         is_in_block = s->block != BLOCK_NONE;
    struct hint *h;
    uint64_t     node_id = 0;

    s->forward->key = 0;
    s->forward->is_at_home = false;
    buf_reset(&s->forward->values);
    s->forward->ready_count = s->ready_count;
    s->forward->was_pinned = s->forward->was_pinned || forward_is_pinned(s);
    s->forward->was_in_block = is_in_block;
    s->forward->may_estimate = false;
    if (!rpc_has_peers(kv_rpc(s->forward->peers->kv)) || mode_is(s, "off") || s->settings_changed ||
        (is_in_block && routing_needs_one_answer(s)))
        return 0;
    s->forward->may_estimate = text.size == 0 || may_begin_with_write(text);
    if (text.size == 0 || (!is_in_block && !may_come_first(text)))
        return 0;
    s->forward->key = key_of(text, is_in_block);
    h = current_hint(s);
    /* It might pin a remote session. */
    if ((h == NULL || s->forward->was_pinned || hint_is_pinning(s, h)) && !mode_is(s, "always"))
        return 0;
    if (h != NULL)
        node_id = predict_node(s, h, text, bind);
    if (node_id != 0 && (h->credit == 0 || peers_facts(s->forward->peers, node_id).is_silent))
        node_id = 0;
    if (node_id == 0 && mode_is(s, "always"))
        node_id = peers_any(s->forward->peers);
    if (node_id == 0 || !is_free(s) || peers_facts(s->forward->peers, node_id).may_be_older ||
        own_syntax_mentions_time(text)) /* any replica can serve it */
        return 0;
    s->forward->may_estimate = false;
    return node_id;
}

/* ---- estimates ---- */

/* Some clients give each statement a comment of its own. */
static uint64_t estimate_key(const struct sql_session *s, slice text)
{
    return key_of(behind_comments(text), s->forward->was_in_block);
}

bool routing_take_estimate(struct sql_session *s, slice text)
{
    struct umap *counts = &s->forward->estimates;
    uint64_t     key = estimate_key(s, text);
    uintptr_t    count = (uintptr_t)umap_get(counts, key);

    if (count == ESTIMATES_MAX ||
        settings_get_int(s->settings, SETTING_SHIP_LARGE_STATEMENTS) == 0 ||
        s->forward->was_pinned || is_pinning(s) || !is_free(s))
        return false;
    if (umap_count(counts) == HINTS_MAX)
        umap_reset(counts);
    umap_put(counts, key, (void *)(count + 1));
    return true;
}

/* Similar transactions are forwarded there immediately, until one of them needs a third node. */
void routing_note_large(struct sql_session *s, slice text, uint64_t node_id)
{
    struct hint *h = current_hint(s);

    umap_remove(&s->forward->estimates, estimate_key(s, text));
    if (s->forward->key == 0)
        return;
    h = h != NULL ? h : hint_add(s);
    *h = (struct hint){.node_id = node_id, .streak_wanted = h->streak_wanted, .credit = 1};
}

slice forward_statement_text(struct sql_session *s, const char *name)
{
    const struct prepared *p = hmap_get(&s->statements, slice_cstr(name));

    return p != NULL ? p->text : SLICE_EMPTY;
}
