#include "sql/catalog/stored/encode_terms.h"

#include "base/codec.h"

static void encode_index(struct arena *a, const struct term_statistics *s,
                         Linera__Catalog__TermStatistics *m)
{
    linera__catalog__term_statistics__init(m);
    m->index_oid = s->index_oid;
    m->sample_rows = s->sample_rows;
    m->rare_share = s->rare_share;
    m->n_terms = m->n_rows = m->n_before = s->count;
    m->terms = ARENA_ARRAY(a, ProtobufCBinaryData, s->count + 1);
    m->rows = ARENA_ARRAY(a, ProtobufCBinaryData, s->count + 1);
    m->before = ARENA_ARRAY(a, uint32_t, s->count + 1);
    for (size_t i = 0; i < s->count; i++) {
        const struct sampled_term *t = &s->terms[i];
        uint8_t                   *bits = arena_alloc(a, sizeof t->rows);

        for (size_t k = 0; k < ARRAY_LEN(t->rows.words); k++)
            put_u64le(bits + k * sizeof(uint64_t), t->rows.words[k]);
        m->terms[i] = (ProtobufCBinaryData){t->term.size, (uint8_t *)(uintptr_t)t->term.data};
        m->rows[i] = (ProtobufCBinaryData){sizeof t->rows, bits};
        m->before[i] = t->before;
    }
}

void encode_terms(struct arena *a, const struct table_statistics *d, Linera__Catalog__Statistics *m)
{
    m->n_indexes = d->index_count;
    m->indexes = ARENA_ARRAY(a, Linera__Catalog__TermStatistics *, d->index_count + 1);
    for (size_t i = 0; i < d->index_count; i++) {
        m->indexes[i] = ARENA_NEW(a, Linera__Catalog__TermStatistics);
        encode_index(a, &d->indexes[i], m->indexes[i]);
    }
}

static bool decode_index(struct arena *a, const Linera__Catalog__TermStatistics *m,
                         struct term_statistics *s)
{
    if (m->n_rows != m->n_terms || m->n_before != m->n_terms || m->sample_rows > TERM_SAMPLE_ROWS ||
        !(m->rare_share >= 0 && m->rare_share <= 1))
        return false;
    *s = (struct term_statistics){.index_oid = m->index_oid,
                                  .sample_rows = m->sample_rows,
                                  .rare_share = m->rare_share,
                                  .count = m->n_terms,
                                  .terms = ARENA_ARRAY(a, struct sampled_term, m->n_terms + 1)};
    for (size_t i = 0; i < s->count; i++) {
        struct sampled_term *t = &s->terms[i];

        if (m->rows[i].len != sizeof t->rows)
            return false;
        t->term = slice_make(m->terms[i].data, m->terms[i].len);
        t->before = m->before[i];
        for (size_t k = 0; k < ARRAY_LEN(t->rows.words); k++)
            t->rows.words[k] = get_u64le(m->rows[i].data + k * sizeof(uint64_t));
    }
    return true;
}

void decode_terms(struct arena *a, const Linera__Catalog__Statistics *m, struct table_statistics *d)
{
    d->indexes = ARENA_ARRAY(a, struct term_statistics, m->n_indexes + 1);
    for (size_t i = 0; i < m->n_indexes; i++)
        d->index_count += decode_index(a, m->indexes[i], &d->indexes[d->index_count]);
}
