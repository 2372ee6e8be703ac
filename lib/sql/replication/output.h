/* lib/sql/replication/output.h: the output plugins, which format the events of a stream: pgoutput,
 * test_decoding and linera_json. */
#ifndef LINERA_SQL_REPLICATION_OUTPUT_H
#define LINERA_SQL_REPLICATION_OUTPUT_H

#include "base/hmap.h"
#include "sql/replication/decoder.h"

struct output;
struct recoder;

struct plugin_option {
    const char *name;
    const char *value; /* NULL: none was given */
};

struct plugin {
    const char *name;
    bool        is_binary;
    /* NO_DATA: the option is unknown. */
    status (*set_option)(struct output *o, const struct plugin_option *option);
    status (*start)(struct output *o); /* after the options; may be NULL */
    status (*MAY_YIELD write)(struct output *o, const struct stream_change *c);
};

/* FEATURE_NOT_SUPPORTED: there is no such plugin. */
status plugin_find(const char *name, const struct plugin **out) MUST_CHECK;

struct output {
    /* The caller sets these, and zeroes the rest. */
    struct sql_context   *c;
    const struct recoder *recoder;    /* to the client's encoding */
    bool                  makes_text; /* the messages become SQL text, not bytes */
    /* Receives each message, which is borrowed. The LSN of a message with metadata is 0. */
    status (*MAY_YIELD send)(void *ctx, const struct stream_change *c, uint64_t lsn, slice message);
    void *ctx;

    const struct plugin   *plugin;
    struct decoder_options decoding; /* as the options ask */
    struct arena          *arena;
    struct buf             message;
    struct umap            described; /* relation OID -> what pgoutput has last sent */
    bool                   has_version, omits_xids, has_timestamps;
    uint64_t               position; /* of the change in its transaction */
};

/* The options are borrowed. INVALID_PARAMETER_VALUE. Close the output even after an error. */
status output_open(struct output *o, const char *plugin, const struct plugin_option *options,
                   size_t count) MUST_CHECK;
/* Accepts a zeroed output. */
void   output_close(struct output *o);

/* An option without a value is true. INVALID_PARAMETER_VALUE. */
status plugin_option_bool(const struct plugin_option *option, bool *out) MUST_CHECK;

/* ---- for the plugins ---- */

extern const struct plugin pgoutput_plugin, test_decoding_plugin, json_plugin;

/* The option "publication_names". */
status output_set_publications(struct output *o, const struct plugin_option *option) MUST_CHECK;
/* Send `message`, and clear it. */
status MAY_YIELD output_send(struct output *o, const struct stream_change *c, uint64_t lsn)
    MUST_CHECK;

#endif
