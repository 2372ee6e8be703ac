#include "sql/session/monitor/suspects.h"

#include "base/utf8.h"
#include "range/pb.h"
#include "sql/session/session_internal.h"

/* The text may have been cut inside a character. */
static char *copy_statement(struct arena *a, slice text)
{
    size_t bad;

    if (!utf8_is_valid(text, &bad))
        text.size = bad;
    return arena_cstr(a, text);
}

static Sessions__Suspect *encode_suspect(struct arena *a, uint32_t item,
                                         const struct txn_suspect *s)
{
    char              *text = copy_statement(a, s->author.text);
    Sessions__Suspect *m = ARENA_NEW(a, Sessions__Suspect);

    sessions__suspect__init(m);
    m->item = item;
    m->doubt = s->doubt;
    m->process_id = s->author.process_id;
    m->user_oid = s->author.role;
    m->query = text;
    return m;
}

Sessions__Answer *suspects_describe(struct arena *a, const struct sql_server *server,
                                    slice evidence)
{
    Sessions__Answer *m = ARENA_NEW(a, Sessions__Answer);
    struct evidence   e;

    sessions__answer__init(m);
    m->suspects = ARENA_ARRAY(a, Sessions__Suspect *, SUSPECTS_MAX);
    m->found = true;
    for (uint32_t i = 0; i < SUSPECTS_MAX && evidence_take(&evidence, &e); i++) {
        struct txn_suspect s;

        if (i == 0 && e.ts == 0)
            continue;
        if (txn_find_author(server->txns, &e, &s))
            m->suspects[m->n_suspects++] = encode_suspect(a, i, &s);
        m->found &= s.doubt == 0;
    }
    return m;
}

static void keep_likeliest(const Sessions__Answer *m, const Sessions__Suspect *out[SUSPECTS_MAX])
{
    for (size_t i = 0; i < m->n_suspects; i++) {
        const Sessions__Suspect *s = m->suspects[i];

        if (s->item < SUSPECTS_MAX && (out[s->item] == NULL || s->doubt < out[s->item]->doubt))
            out[s->item] = s;
    }
}

void suspects_find(struct sql_server *server, struct arena *a, slice evidence,
                   const Sessions__Suspect *out[SUSPECTS_MAX])
{
    const Sessions__Answer *own = suspects_describe(a, server, evidence);
    Sessions__Request       q = SESSIONS__REQUEST__INIT;
    Sessions__Answer      **answers;
    size_t                  count;

    for (size_t i = 0; i < SUSPECTS_MAX; i++)
        out[i] = NULL;
    keep_likeliest(own, out);
    if (own->found)
        return;
    q.evidence = pb_bytes(evidence);
    answers = peers_search(server, a, &q, &count);
    for (size_t i = 0; i < count; i++)
        keep_likeliest(answers[i], out);
}
