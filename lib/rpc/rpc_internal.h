/* lib/rpc/rpc_internal.h: what the files of this folder share.
 *
 * A `channel` is one connection, whoever made it: frames out and in, calls under way in both
 * directions (channel.c). A `link` keeps one channel to a node, made again when it breaks (link.c).
 * What comes in without having been asked for is a `guest` (guest.c). */
#ifndef LINERA_RPC_RPC_INTERNAL_H
#define LINERA_RPC_RPC_INTERNAL_H

#include "auth/lobby.h"
#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/log.h"
#include "env/net.h"
#include "rpc/distance.h"
#include "rpc/frame.h"
#include "rpc/message.h"
#include "rpc/pack.h"
#include "rpc/rpc.h"
#include "rpc/rpc.pb-c.h"
#include "rpc/secure.h"
#include "rpc/version.h"

enum {
    RPC_METHOD_MAX = 128,             /* numbers are below */
    RPC_PING_US = 1000 * 1000,        /* how often a link shows that it lives */
    RPC_SILENCE_US = 5 * 1000 * 1000, /* a connection without a sign of life for so long is dead */
    RPC_STRANGER_MESSAGE_MAX = 64 << 10, /* before the hello, and from peers that are no nodes */
    RPC_SERVED_MAX = 8192,               /* calls that one connection has under way here */
    RPC_GUESTS_MAX = 4096,
    RPC_LOBBY_MAX = 1024, /* guests that have not passed the hello */
};

/*  kind       field          name                           help */
#define RPC_METRICS(X)                                                                             \
    X(COUNTER, messages_sent, "rpc_messages_sent_total", "Messages, requests and answers sent.")   \
    X(COUNTER, messages_received, "rpc_messages_received_total", "The same, received.")            \
    X(COUNTER, bytes_sent, "rpc_sent_bytes_total", "Bytes written to connections.")                \
    X(COUNTER, bytes_received, "rpc_received_bytes_total", "Bytes read from connections.")         \
    X(COUNTER, bytes_saved, "rpc_saved_bytes_total", "Bytes that compression has saved.")          \
    X(COUNTER, writes, "rpc_writes_total", "Writes that carried them.")                            \
    X(COUNTER, dropped, "rpc_dropped_total",                                                       \
      "Messages that were not sent: no connection or room.")                                       \
    X(COUNTER, connects, "rpc_connects_total", "Connections made to other nodes.")                 \
    X(COUNTER, connect_errors, "rpc_connect_errors_total", "Attempts that failed.")                \
    X(COUNTER, broken, "rpc_connections_broken_total", "Connections that broke.")                  \
    X(COUNTER, refused, "rpc_connections_refused_total", "Connections of others refused here.")    \
    X(COUNTER, call_errors, "rpc_call_errors_total", "Calls that ended with an error.")            \
    X(HISTOGRAM, call_us, "rpc_call_us", "Time from a request to its answer.")                     \
    X(HISTOGRAM, round_trip_us, "rpc_round_trip_us", "Time of a ping and its answer.")

struct rpc_metrics {
    RPC_METRICS(METRIC_FIELD)
};

/* How a method is served here. */
struct handler {
    const ProtobufCMessageDescriptor *type;
    rpc_message_fn                   *on_message;
    rpc_call_fn                      *on_call;
    void                             *ctx;
    bool                              off;
    size_t                            running;
};

struct errand_handler {
    const ProtobufCMessageDescriptor *type;
    rpc_errand_fn                    *fn; /* NULL: errands are not served */
    void                             *ctx;
};

/* What the table in method.h says. */
struct method_info {
    const char *name; /* NULL: there is no such method */
    enum rpc_class class;
    bool is_call;
    bool for_strangers; /* for nodes without a cluster, too, in both directions */
};

const struct method_info *method_info(uint64_t method);
const char               *class_name(enum rpc_class class);
/* Of the fibers that serve its connections. */
enum env_priority         class_priority(enum rpc_class class);

struct state_listener {
    struct list   link;
    rpc_state_fn *fn;
    void         *ctx;
};

struct rpc {
    struct env           *env;
    struct rpc_options    options;
    char                 *host;
    struct listener      *listener;
    struct fiber         *acceptor;
    struct tls           *tls; /* NULL: this node has no certificates */
    enum rpc_plain        plain;
    struct errand_handler errands;
    uint8_t               cluster_id[16];
    struct rpc_peer       self;
    hlc_ts                recovered;
    struct rpc_versions   versions;
    _Atomic uint32_t      active_version; /* of those; workers read it too, and `farthest_us` */
    struct rpc_life       lives[RPC_LIVES_MAX]; /* that the store remembers, in order */
    size_t                life_count;
    bool                  answers_admissions;
    uint64_t              foreign_caller, foreign_call_us; /* see rpc_foreign_caller() */
    rpc_fault_fn         *faults;                          /* NULL but in trials */
    void                 *faults_ctx;
    rpc_refused_fn       *on_refused;
    void                 *on_refused_ctx;
    struct umap           nodes;       /* id to struct node */
    char                 *region;      /* of this node; may be NULL */
    _Atomic uint64_t      farthest_us; /* rpc_farthest_us() */
    struct list           guests;
    size_t                guest_count;
    struct lobby          lobby;
    struct list           visits;                 /* calls to addresses */
    struct channel       *loops[RPC_CLASS_COUNT]; /* to this node itself */
    struct handler        handlers[RPC_METHOD_MAX];
    struct list           listeners; /* of rpc_on_state() */
    struct message_types  types;
    struct env_cond       changed; /* a guest, a handler, a fiber or a user has ended */
    size_t                users;   /* fibers in calls, links, guests and loops */
    bool                  stopping;
    struct log_limit      refused_limit, denied_limit, broken_limit;
    struct metrics       *metrics;
    struct rpc_metrics    by_class[RPC_CLASS_COUNT];
};

/* ---- the stream below ---- */

struct stream {
    struct conn *conn; /* NULL: what is written is read again here */
};

status MAY_YIELD stream_dial(struct env *env, const char *host, uint16_t port, uint64_t deadline_us,
                             struct stream *out) MUST_CHECK;
status MAY_YIELD stream_read(struct stream *s, void *buf, size_t size, uint64_t deadline_us,
                             size_t *n) MUST_CHECK;
status MAY_YIELD stream_write(struct stream *s, slice data, uint64_t deadline_us) MUST_CHECK;
void             stream_shutdown(struct stream *s);
void             stream_close(struct stream *s);

/* ---- faults ---- */

/* Called only when there may be some, so that they cost a branch otherwise. */

struct channel;

/* Bytes that a delay holds back, in order. Each waits from its own arrival, as on a long wire. */
struct delay_line {
    struct list pieces;
    size_t      size;
};

void  delay_line_push(struct channel *ch, struct delay_line *l, slice bytes, uint64_t delay_us);
/* The first bytes, if they are due. If they are not, *wake_us (0: never) is lowered to their time. */
slice delay_line_peek(const struct channel *ch, const struct delay_line *l, uint64_t *wake_us);
void  delay_line_drop(struct delay_line *l, size_t size);

/* True: what is about to be written never arrives. Otherwise it is late by *delay_us. */
bool             fault_on_write(struct channel *ch, uint64_t *delay_us);
/* stream_read() with the network's delay. */
status MAY_YIELD fault_read(struct channel *ch, char *to, size_t size, uint64_t deadline_us,
                            size_t *n) MUST_CHECK;
/* Whether a frame never came. */
bool             fault_drops_frame(struct channel *ch);
/* OK: the node can be reached. TIMED_OUT, at the deadline: its handshake never came. */
status MAY_YIELD fault_on_hello(struct channel *ch, uint64_t node_id, uint64_t deadline_us)
    MUST_CHECK;

/* ---- channels ---- */

struct channel {
    struct rpc         *rpc;
    struct rpc_metrics *metrics;
    enum rpc_class class;
    bool                dialled;     /* by this node: it pings */
    bool                open;        /* false: it ends, nothing more is sent or served */
    bool                is_question; /* of rpc_ask_admission(): nothing comes behind the answer */
    bool                has_told_id; /* in its hello; if not, the peer takes it for a stranger */
    struct rpc_peer     peer;
    uint8_t             version;
    struct stream       stream;
    enum rpc_plain      checked_for; /* the rule that the peer was last checked against */
    struct frame_reader reader;
    struct packer      *packer; /* these two: NULL until they are needed */
    struct unpacker    *unpacker;
    struct arena       *scratch; /* the message that is being served */
    struct fiber       *serving; /* the fiber in a handler of a message; else NULL */

    struct buf      out, writing;
    uint64_t        queued, handed; /* bytes ever put into `out`, and of those given to a write */
    size_t          read_again;     /* of a way to this node itself: bytes of `writing` */
    uint64_t        ping_us;        /* when the next ping is due */
    unsigned        silence;        /* waits in a row without a sign of life */
    uint64_t        deaf_since_us; /* when the first of the frames was dropped (fault.c); 0: none */
    size_t          turn_bytes;    /* read and served since others had their turn */
    struct fiber   *writer;
    struct env_cond work, room;

    struct delay_line late_in, late_out;

    uint64_t        call_last;
    struct umap     calls;  /* id to struct call: of this node, waiting for the answer */
    struct umap     served; /* id to struct served: of the peer, in a fiber here */
    size_t          users;  /* fibers that look at the channel across a wait */
    struct env_cond idle;

    struct node *node; /* the peer; NULL: no node, or this one */
};

void channel_init(struct channel *ch, struct rpc *r, enum rpc_class class, struct stream stream);
void channel_deinit(struct channel *ch);
/* Read and serve until the connection ends, or channel_stop(); says why. Afterwards nothing of it
 * is under way any more. Never OK. */
status MAY_YIELD channel_run(struct channel *ch) MUST_CHECK;
/* Let channel_run() return soon. */
void             channel_stop(struct channel *ch);

/* Whether `size` more bytes may be queued. */
bool     channel_has_room(const struct channel *ch, size_t size);
/* Queue a frame; returns its place in the stream. */
uint64_t channel_put(struct channel *ch, enum frame_kind kind, uint16_t method, uint64_t call,
                     const ProtobufCMessage *message);
/* The next frame, for handshakes. */
status MAY_YIELD channel_read(struct channel *ch, uint64_t deadline_us, struct frame *f,
                              slice *payload) MUST_CHECK;
/* Write what is queued, for handshakes. */
status MAY_YIELD channel_flush(struct channel *ch, uint64_t deadline_us) MUST_CHECK;
/* Let this node's clock be at or above that of a frame, or refuse it. */
status MAY_YIELD channel_check_clock(struct channel *ch, const struct frame *f) MUST_CHECK;
/* The same, and remember how far the sender's clock was. */
status MAY_YIELD channel_adopt_clock(struct channel *ch, const struct frame *f) MUST_CHECK;
/* Queue why a call failed; call 0: why the connection ends. */
void             channel_put_error(struct channel *ch, uint64_t call, status st);

struct request {
    enum rpc_method                   method;
    const ProtobufCMessage           *message;
    uint64_t                          deadline_us;
    const struct rpc_watch           *watch; /* may be NULL */
    struct arena                     *arena;
    const ProtobufCMessageDescriptor *answer_type;
    ProtobufCMessage                 *answer;
    struct buf                        spans; /* the other node's report, if this has a heap */
};

/* Send the request and wait for the answer; errors as rpc_call(). */
status MAY_YIELD channel_call(struct channel *ch, struct request *q) MUST_CHECK;

/* ---- secure.c: before the hello ---- */

/* Start TLS if this node has certificates, and check the peer. */
status MAY_YIELD secure_connect(struct channel *ch, uint64_t deadline_us) MUST_CHECK;
/* Start TLS if the peer does. The peer is not checked. */
status MAY_YIELD secure_accept(struct channel *ch, uint64_t deadline_us, bool *is_errand)
    MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE: the peer may not act as a node. */
status           secure_check_peer(struct channel *ch) MUST_CHECK;
status MAY_YIELD errand_ask(struct channel *ch, const struct rpc_errand *e, struct arena *arena,
                            ProtobufCMessage **answer) MUST_CHECK;
/* The peer has been told the error. */
status MAY_YIELD errand_serve(struct channel *ch, uint64_t deadline_us) MUST_CHECK;

/* ---- handshakes ---- */

/* Say who this is and learn who is there. `to_node` 0: whoever it is. */
status MAY_YIELD hello_ask(struct channel *ch, uint64_t to_node, uint64_t deadline_us) MUST_CHECK;
/* The other side; *is_link: the peer keeps this as its one connection of the class. A refusal has
 * been sent when it fails. */
status MAY_YIELD hello_answer(struct channel *ch, uint64_t deadline_us, bool *is_link) MUST_CHECK;
/* Queue the answer to a hello that was accepted. */
void             hello_welcome(struct channel *ch);
/* Ask whether this node may begin its newest life. */
status MAY_YIELD hello_ask_admission(struct channel *ch, const uint8_t cluster_id[16],
                                     uint64_t node_id, uint64_t deadline_us) MUST_CHECK;
struct rpc_vitals;
/* Ask whether that node is there. INVALID_AUTHORIZATION: another one is; WRONG_STATE: one of
 * another cluster. */
status MAY_YIELD hello_ask_for(struct channel *ch, uint64_t node_id, uint64_t deadline_us,
                               struct rpc_vitals *out) MUST_CHECK;

/* ---- version.c ---- */

/* Choose the newest version that both sides speak. FEATURE_NOT_SUPPORTED: they share none. */
status channel_agree_version(struct channel *ch, const Rpc__Hello *h) MUST_CHECK;
/* Whether this node still speaks the version of the connection. */
status channel_check_version(const struct channel *ch) MUST_CHECK;

/* ---- lives.c: which process may be a node ---- */

/* Whether the sender has a right to the id that it names. OBJECT_IN_USE: it has none, for good. */
status lives_check(struct rpc *r, const Rpc__Hello *h) MUST_CHECK;
/* The sender was let in: earlier lives are refused from now on. */
void   lives_note(struct rpc *r, const Rpc__Hello *h, hlc_ts clock);

/* ---- nodes and links ---- */

enum link_state {
    LINK_IDLE, /* never needed */
    LINK_DIALLING,
    LINK_UP,
    LINK_PAUSED, /* until the next attempt */
};

struct link {
    struct node *node;
    enum rpc_class class;
    enum link_state state;
    struct channel *channel; /* while it is up */
    struct fiber   *fiber;
    unsigned        failures; /* attempts and short lives since it last held */
    status          error;    /* why the last attempt failed */
    struct env_cond changed, wake;
};

/* The last measurements of distance.c. */
struct round_trips {
    uint64_t us[4], least_us;
    size_t   count;             /* ever */
    uint64_t sent_us, taken_us; /* of the ping that began the newest */
};

struct node {
    struct rpc *rpc;
    uint64_t    id;
    char       *host; /* NULL: the address is not known */
    uint16_t    port;
    uint64_t    incarnation; /* the newest that is known; 0: none, UINT64_MAX: it was expelled */
    uint64_t    met;         /* the newest that has talked to this node itself */
    hlc_ts      met_clock;   /* the newest timestamp in its own frames, up to the life `met` */
    hlc_ts      clock_seen;  /* the newest timestamp that it has given */
    bool        forgotten;
    bool        is_given_up; /* which is why it was expelled */
    size_t      refs;        /* the map's, its links' fibers', those of calls */
    struct link links[RPC_CLASS_COUNT];
    bool        measured;
    uint64_t    round_trip_us;
    int64_t     clock_offset_us;

    struct round_trips trips;
    uint64_t           heard_us; /* by a ping; while some node is far, by any frame */
    char              *region;   /* may be NULL */
};

struct node *node_get_or_add(struct rpc *r, uint64_t id);
void         node_unref(struct node *n);
/* The node lives in this life, so earlier ones end. */
void         node_note_life(struct node *n, uint64_t incarnation);
/* It can be reached, most likely: do not wait for the next attempt. */
void         node_wake(struct node *n);
/* Close connections, also those that are being made; links that are still wanted dial again. */
void         node_interrupt(struct node *n);

/* Have the link made if need be. */
void             link_want(struct link *l);
/* NULL: it is not up. */
struct channel  *link_channel(const struct link *l);
/* Wait for the attempt under way. CONNECTION_REFUSED with the reason. */
status MAY_YIELD link_await(struct link *l, uint64_t deadline_us, struct channel **out) MUST_CHECK;

/* ---- distance.c ---- */

/* As rpc_distance_us(), of a round trip. */
uint64_t    distance_of(uint64_t round_trip_us);
/* A ping was answered. */
void        distance_note(struct node *n, uint64_t sent_us, uint64_t now_us);
/* A node was forgotten or expelled. */
void        distance_review(struct rpc *r);
rpc_call_fn distance_serve;

/* ---- guests, listeners, users ---- */

void acceptor_main(struct env *env, void *arg);
/* End those of earlier lives of a node; node 0: all. */
void guests_stop(struct rpc *r, uint64_t node_id, uint64_t incarnation);
bool guests_have_node(const struct rpc *r, uint64_t node_id);
/* False: no errand is being served. */
bool guests_stop_errands(struct rpc *r);

/* End what goes to addresses (visit.c). */
void visits_stop(struct rpc *r);

/* Count what a call has cost, when it is done; returns `st`. */
status call_ended(struct rpc *r, enum rpc_method method, status st, uint64_t start_us);

/* This node has no right to its identity. */
void rpc_tell_refused(struct rpc *r, status reason);
void rpc_tell_state(struct rpc *r, const struct rpc_peer *peer, bool connected);
/* rpc_stop() waits for whoever is between these two. */
void rpc_enter(struct rpc *r);
void rpc_leave(struct rpc *r);

#endif
