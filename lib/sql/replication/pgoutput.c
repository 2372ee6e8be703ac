/* pgoutput, the plugin of PostgreSQL's subscribers (PostgreSQL 15, section 55.9). Transactions are
 * sent whole after their commit, so the protocol versions do not differ. */
#include "sql/replication/output.h"
#include "sql/types/text/encoding.h"

struct described {
    uint64_t serial, hash;
};

static status set_option(struct output *o, const struct plugin_option *option)
{
    const char *name = option->name, *value = option->value != NULL ? option->value : "";

    if (strcmp(name, "publication_names") == 0)
        return output_set_publications(o, option);
    if (strcmp(name, "binary") == 0)
        return plugin_option_bool(option, &o->decoding.is_binary);
    if (strcmp(name, "proto_version") == 0) {
        o->has_version = value[0] >= '1' && value[0] <= '4' && value[1] == '\0';
        return STATUS_OK;
    }
    if (strcmp(name, "origin") == 0)
        return strcmp(value, "any") == 0
                   ? STATUS_OK
                   : status_new(ST_FEATURE_NOT_SUPPORTED, "origin \"%s\" is not supported", value);
    if (strcmp(name, "streaming") == 0 && strcmp(value, "parallel") == 0)
        return STATUS_OK;
    if (strcmp(name, "messages") == 0)
        return plugin_option_bool(option, &o->decoding.has_messages);
    if (strcmp(name, "linera_standby") == 0)
        return plugin_option_bool(option, &o->decoding.is_standby);
    if (strcmp(name, "streaming") == 0 || strcmp(name, "two_phase") == 0)
        return plugin_option_bool(option, &(bool){false});
    return STATUS_NO_DATA;
}

static status start(struct output *o)
{
    if (!o->has_version)
        return status_new(ST_FEATURE_NOT_SUPPORTED, "proto_version must be between 1 and 4");
    if (o->decoding.is_standby)
        o->decoding = (struct decoder_options){.is_standby = true};
    else if (o->decoding.publication_count == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "publication_names parameter missing");
    return STATUS_OK;
}

static status put_string(struct output *o, slice text)
{
    if (recoder_is_on(o->recoder))
        TRY_RETURN(recode(o->recoder, RECODE_OUT, text, &o->message));
    else
        buf_append_slice(&o->message, text);
    buf_put_u8(&o->message, 0);
    return STATUS_OK;
}

static status put_name(struct output *o, const char *name)
{
    return put_string(o, slice_cstr(name));
}

static status put_relation(struct output *o, const struct stream_relation *r)
{
    buf_put_u8(&o->message, 'R');
    buf_put_u32be(&o->message, r->oid);
    TRY_RETURN(put_name(o, r->schema));
    TRY_RETURN(put_name(o, r->name));
    buf_put_u8(&o->message, (uint8_t)r->identity);
    buf_put_u16be(&o->message, (uint16_t)r->column_count);
    for (size_t i = 0; i < r->column_count; i++) {
        buf_put_u8(&o->message, r->columns[i].is_key);
        TRY_RETURN(put_name(o, r->columns[i].name));
        buf_put_u32be(&o->message, r->columns[i].type);
        buf_put_u32be(&o->message, (uint32_t)r->columns[i].typmod);
    }
    return STATUS_OK;
}

static status send_relation(struct output *o, const struct stream_change *c,
                            const struct stream_relation *r)
{
    for (size_t i = 0; i < r->column_count; i++) {
        if (r->columns[i].type_schema == NULL)
            continue;
        buf_put_u8(&o->message, 'Y');
        buf_put_u32be(&o->message, r->columns[i].type);
        TRY_RETURN(put_name(o, r->columns[i].type_schema));
        TRY_RETURN(put_name(o, r->columns[i].type_name));
        TRY_RETURN(output_send(o, c, 0));
    }
    TRY_RETURN(put_relation(o, r));
    return output_send(o, c, 0);
}

/* Describe the relation, unless the consumer has this description. */
static status describe(struct output *o, const struct stream_change *c,
                       const struct stream_relation *r)
{
    struct described *last = umap_get(&o->described, r->oid);
    uint64_t          known;

    if (last == NULL)
        umap_put(&o->described, r->oid, last = ARENA_NEW(o->arena, struct described));
    else if (last->serial == r->serial)
        return STATUS_OK;
    known = last->hash;
    TRY_RETURN(put_relation(o, r));
    *last = (struct described){r->serial, hash_bytes(o->message.data, o->message.size, 0)};
    buf_reset(&o->message);
    return last->hash == known ? STATUS_OK : send_relation(o, c, r);
}

static status put_tuple(struct output *o, const struct stream_relation *r, char kind, slice tuple)
{
    struct buf        *b = &o->message;
    struct tuple_value v;

    buf_put_u8(b, (uint8_t)kind);
    buf_put_u16be(b, (uint16_t)r->column_count);
    if (!recoder_is_on(o->recoder)) {
        buf_append_slice(b, tuple);
        return STATUS_OK;
    }
    for (size_t i = 0; tuple_take(&tuple, &v); i++) {
        size_t at = b->size + 1;

        buf_put_u8(b, (uint8_t)v.form);
        if (v.form == TUPLE_NULL)
            continue;
        buf_put_u32be(b, 0);
        TRY_RETURN(v.form == TUPLE_TEXT
                       ? recode(o->recoder, RECODE_OUT, v.data, b)
                       : recode_binary(o->recoder, RECODE_OUT, r->columns[i].type, v.data, b));
        put_u32be(b->data + at, (uint32_t)(b->size - at - 4));
    }
    return STATUS_OK;
}

static status put_row(struct output *o, const struct stream_change *c)
{
    const struct stream_relation *r = c->relations[0];

    buf_put_u32be(&o->message, r->oid);
    if (c->kind == CHANGE_DELETE || c->before.size > 0)
        TRY_RETURN(put_tuple(o, r, r->identity == 'f' ? 'O' : 'K', c->before));
    return c->kind != CHANGE_DELETE ? put_tuple(o, r, 'N', c->after) : STATUS_OK;
}

static status write_change(struct output *o, const struct stream_change *c)
{
    struct buf *b = &o->message;

    for (size_t i = 0; i < c->relation_count; i++)
        TRY_RETURN(describe(o, c, c->relations[i]));
    buf_put_u8(b, (uint8_t)c->kind);
    switch (c->kind) {
    case CHANGE_BEGIN:
        buf_put_u64be(b, c->commit_lsn);
        buf_put_u64be(b, (uint64_t)c->commit_us);
        buf_put_u32be(b, c->xid);
        break;
    case CHANGE_COMMIT:
        buf_put_u8(b, 0);
        buf_put_u64be(b, c->commit_lsn);
        buf_put_u64be(b, c->lsn);
        buf_put_u64be(b, (uint64_t)c->commit_us);
        break;
    case CHANGE_TRUNCATE:
        buf_put_u32be(b, (uint32_t)c->relation_count);
        buf_put_u8(b, c->truncate_options);
        for (size_t i = 0; i < c->relation_count; i++)
            buf_put_u32be(b, c->relations[i]->oid);
        break;
    case CHANGE_MESSAGE:
        buf_put_u8(b, c->is_transactional);
        buf_put_u64be(b, c->lsn);
        TRY_RETURN(put_string(o, c->before));
        buf_put_u32be(b, (uint32_t)c->after.size);
        buf_append_slice(b, c->after);
        break;
    default:
        TRY_RETURN(put_row(o, c));
    }
    return output_send(o, c, c->lsn);
}

const struct plugin pgoutput_plugin = {"pgoutput", true, set_option, start, write_change};
