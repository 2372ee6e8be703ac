/* lib/rpc/rpc_internal.h: the state that the files of this directory share.
 *
 * A channel is one connection, whichever side opened it. It carries frames and calls in both
 * directions (channel.c). A link maintains one outbound channel to a node, and reconnects when it
 * breaks (link.c). Inbound connections are in inbound.c, and those of workers in worker.c. */
#ifndef LINERA_RPC_RPC_INTERNAL_H
#define LINERA_RPC_RPC_INTERNAL_H

#include "auth/preauth.h"
#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "base/log.h"
#include "env/net.h"
#include "env/spans.h"
#include "rpc/distance.h"
#include "rpc/frame.h"
#include "rpc/message.h"
#include "rpc/pack.h"
#include "rpc/piggyback.h"
#include "rpc/rpc.h"
#include "rpc/rpc.pb-c.h"
#include "rpc/secure.h"
#include "rpc/version.h"

enum {
    RPC_METHOD_MAX = 128,             /* method numbers are below this */
    RPC_PING_US = 1000 * 1000,        /* between two pings of a link that is in use */
    RPC_IDLE_PINGS = 16,              /* per second, for all idle links together */
    RPC_SILENCE_US = 5 * 1000 * 1000, /* a connection that is silent this long is dead */
    RPC_UNIDENTIFIED_MESSAGE_MAX = 64
                                   << 10, /* before the hello, and from peers without a node id */
    RPC_SERVED_MAX = 8192,                /* concurrent calls served for one connection */
    RPC_INBOUND_MAX = 4096,
    RPC_PREAUTH_MAX = 1024, /* inbound connections that have not passed the hello */
};

/*  kind       field          name                           help */
#define RPC_METRICS(X)                                                                             \
    X(COUNTER, messages_sent, "linera_rpc_messages_sent_total",                                    \
      "Messages, requests and answers sent.")                                                      \
    X(COUNTER, messages_received, "linera_rpc_messages_received_total", "The same, received.")     \
    X(COUNTER, bytes_sent, "linera_rpc_sent_bytes_total", "Bytes written to connections.")         \
    X(COUNTER, bytes_received, "linera_rpc_received_bytes_total", "Bytes read from connections.")  \
    X(COUNTER, bytes_saved, "linera_rpc_saved_bytes_total", "Bytes that compression has saved.")   \
    X(COUNTER, writes, "linera_rpc_writes_total", "Writes that carried them.")                     \
    X(COUNTER, dropped, "linera_rpc_dropped_total",                                                \
      "Messages that were not sent: no connection or full queue.")                                 \
    X(COUNTER, connects, "linera_rpc_connects_total", "Connections made to other nodes.")          \
    X(COUNTER, connect_errors, "linera_rpc_connect_errors_total", "Attempts that failed.")         \
    X(COUNTER, broken, "linera_rpc_connections_broken_total", "Connections that broke.")           \
    X(COUNTER, refused, "linera_rpc_connections_refused_total",                                    \
      "Connections of others refused here.")                                                       \
    X(COUNTER, call_errors, "linera_rpc_call_errors_total", "Calls that ended with an error.")     \
    X(HISTOGRAM, call_us, "linera_rpc_call_us", "Time from a request to its answer.")              \
    X(HISTOGRAM, round_trip_us, "linera_rpc_round_trip_us", "Time of a ping and its answer.")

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

struct anon_handler {
    const ProtobufCMessageDescriptor *type;
    rpc_anon_fn                      *fn; /* NULL: anonymous calls are not served */
    void                             *ctx;
};

/* A row of the table in method.h. */
struct method_info {
    const char *name; /* NULL: there is no such method */
    enum rpc_class class;
    bool is_call;
    bool for_nonmembers; /* allowed to and from nodes without a cluster */
};

const struct method_info *method_info(uint64_t method);
const char               *class_name(enum rpc_class class);
/* The priority of the fibers that serve the class's connections. */
enum env_priority         class_priority(enum rpc_class class);

struct state_listener {
    struct list   link;
    rpc_state_fn *fn;
    void         *ctx;
};

struct rpc {
    struct env         *env;
    struct rpc_options  options;
    char               *host;
    struct listener    *listener;
    struct fiber       *acceptor;
    struct tls         *tls; /* NULL: this node has no certificates */
    enum rpc_plain      plain;
    struct anon_handler anon_calls;
    uint8_t             cluster_id[16];
    struct rpc_peer     self;
    hlc_ts              recovered;
    _Atomic uint64_t    last_loss_us;
    struct rpc_versions versions;
    _Atomic uint32_t active_version; /* from `versions`; workers read it too, and `farthest_us` */
    struct rpc_incarnation incarnations[RPC_INCARNATIONS_MAX]; /* recorded in the store, in order */
    size_t                 incarnation_count;
    bool                   answers_admissions;
    uint64_t               foreign_caller, foreign_call_us; /* see rpc_foreign_caller() */
    rpc_fault_fn          *faults;                          /* NULL except in tests */
    void                  *faults_ctx;
    rpc_refused_fn        *on_refused;
    void                  *on_refused_ctx;
    struct umap            nodes;       /* id to struct node */
    char                  *region;      /* of this node; may be NULL */
    _Atomic uint64_t       farthest_us; /* rpc_farthest_us() */
    _Atomic bool           has_peers;   /* rpc_has_peers() */
    size_t                 links_up;
    struct list            inbound;
    _Atomic size_t         inbound_count; /* the store thread reads a worker's */
    struct preauth_list    preauth;
    struct list            oneshots;               /* calls to addresses */
    struct channel        *loops[RPC_CLASS_COUNT]; /* to this node itself */
    struct handler         handlers[RPC_METHOD_MAX];
    struct list            listeners; /* of rpc_on_state() */
    struct message_types   types;
    struct env_cond        changed; /* a connection, handler, fiber or user has ended */
    size_t                 users;   /* fibers in calls, links, inbound connections and loops */
    bool                   stopping;
    struct log_limit       refused_limit, denied_limit, broken_limit;
    struct metrics        *metrics;
    struct rpc_metrics     by_class[RPC_CLASS_COUNT];

    /* worker.h */
    struct list workers; /* struct worker_subscriber */
    struct rpc *primary; /* the store thread's instance; NULL: this is that one */

    /* piggyback.h */
    rpc_piggyback_fn *piggyback;
    void             *piggyback_ctx;
    enum rpc_method   piggyback_method;

    /* reachability.h */
    bool (*suspects)(void *ctx, uint64_t node_id);
    void    *suspects_ctx;
    uint64_t detects_from_us;
    bool     lacks_reports;
};

/* Without a listener. */
struct rpc *rpc_new(struct env *env, const struct rpc_options *options);

static inline struct rpc_metrics *metrics_of(struct rpc *r, enum rpc_class class)
{
    return &(r->primary != NULL ? r->primary : r)->by_class[class];
}

/* ---- the byte stream ---- */

struct stream {
    struct conn *conn; /* NULL: loopback, which reads what it writes */
};

status MAY_YIELD stream_dial(struct env *env, const char *host, uint16_t port, uint64_t deadline_us,
                             struct stream *out) MUST_CHECK;
status MAY_YIELD stream_read(struct stream *s, void *buf, size_t size, uint64_t deadline_us,
                             size_t *n) MUST_CHECK;
status MAY_YIELD stream_write(struct stream *s, slice data, uint64_t deadline_us) MUST_CHECK;
void             stream_shutdown(struct stream *s);
void             stream_close(struct stream *s);

/* ---- faults ---- */

/* The fault functions are called only if faults may be set, so they otherwise cost one branch. */

struct channel;

/* Delayed bytes, in order. Each chunk waits from its own arrival, as on a long wire. */
struct delay_line {
    struct list chunks;
    size_t      size;
};

void  delay_line_push(struct channel *ch, struct delay_line *l, slice bytes, uint64_t delay_us);
/* The first bytes, if they are due. Otherwise *wake_us (0: never) is lowered to their due time. */
slice delay_line_peek(const struct channel *ch, const struct delay_line *l, uint64_t *wake_us);
void  delay_line_drop(struct delay_line *l, size_t size);

/* True: drop the next write. Otherwise delay it by *delay_us. */
bool             fault_on_write(struct channel *ch, uint64_t *delay_us);
/* stream_read() with the network's delay. */
status MAY_YIELD fault_read(struct channel *ch, char *to, size_t size, uint64_t deadline_us,
                            size_t *n) MUST_CHECK;
/* Whether to drop an incoming frame. */
bool             fault_drops_frame(struct channel *ch);
/* OK: the node is reachable. TIMED_OUT, at the deadline: its handshake was dropped. */
status MAY_YIELD fault_on_hello(struct channel *ch, uint64_t node_id, uint64_t deadline_us)
    MUST_CHECK;

/* ---- channels ---- */

struct pings {
    uint64_t count, sent_us;
    uint64_t pause_us;        /* announced by the last one */
    uint64_t expects_from_us; /* since when the peer owes responses; UINT64_MAX: during a pause */
    bool     is_used;         /* another frame was sent after the last one */
};

struct channel {
    struct rpc         *rpc;
    struct rpc_metrics *metrics;
    enum rpc_class class;
    bool            dialled;     /* opened by this node, which sends the pings */
    bool            open;        /* false: closing; nothing more is sent or served */
    bool            is_question; /* for rpc_ask_admission(): nothing follows the response */
    bool            has_told_id; /* in its hello; otherwise the peer treats it as a non-member */
    struct rpc_peer peer;
    uint8_t         version;
    struct stream   stream;
    enum rpc_plain  checked_for; /* the rule that the peer was last checked against */
    struct frame_reader reader;
    struct packer      *packer; /* these two: NULL until they are needed */
    struct unpacker    *unpacker;
    struct arena       *scratch; /* the message that is being served */
    struct fiber       *serving; /* the fiber in a handler of a message; else NULL */

    struct buf      out, writing;
    uint64_t        queued, handed; /* total bytes put into `out`, and passed to a write */
    size_t          read_again;     /* loopback: bytes of `writing` that were read */
    struct pings    ping;
    unsigned        silence;       /* consecutive read timeouts */
    uint64_t        deaf_since_us; /* when the first frame was dropped (fault.c); 0: none */
    size_t          turn_bytes;    /* read and served since the last yield */
    struct fiber   *writer;
    struct env_cond work, drained;

    struct delay_line late_in, late_out;

    uint64_t        call_last;
    struct umap     calls;  /* id to struct call: this node's calls that await a response */
    struct umap     served; /* id to struct served: the peer's calls that run here */
    size_t          users;  /* fibers that use the channel across a wait */
    struct env_cond idle;

    struct node *node; /* the peer; NULL: a non-member, or this node */
};

void channel_init(struct channel *ch, struct rpc *r, enum rpc_class class, struct stream stream);
void channel_deinit(struct channel *ch);
/* Read and serve until the connection ends or channel_stop() is called, and return the reason;
 * never OK. Afterwards none of its calls or handlers is running. */
status MAY_YIELD channel_run(struct channel *ch) MUST_CHECK;
/* Let channel_run() return soon. */
void             channel_stop(struct channel *ch);

/* Whether `size` more bytes may be queued. */
bool     channel_has_capacity(const struct channel *ch, size_t size);
/* Queue a frame, and return its position in the stream. */
uint64_t channel_put(struct channel *ch, enum frame_kind kind, uint16_t method, uint64_t call,
                     const ProtobufCMessage *message);
/* The next frame, for handshakes. */
status MAY_YIELD channel_read(struct channel *ch, uint64_t deadline_us, struct frame *f,
                              slice *payload) MUST_CHECK;
/* Write what is queued, for handshakes. */
status MAY_YIELD channel_flush(struct channel *ch, uint64_t deadline_us) MUST_CHECK;
/* Advance this node's clock to that of a frame, or refuse the frame. */
status MAY_YIELD channel_check_clock(struct channel *ch, const struct frame *f) MUST_CHECK;
/* The same, and record the sender's timestamp. */
status MAY_YIELD channel_adopt_clock(struct channel *ch, const struct frame *f) MUST_CHECK;
/* Queue the error of a call; with call 0, the reason why the connection ends. */
void             channel_put_error(struct channel *ch, uint64_t call, status st);

struct request {
    enum rpc_method                   method;
    const ProtobufCMessage           *message;
    uint64_t                          deadline_us;
    bool                              may_commit; /* slow disks extend the deadline */
    const struct rpc_watch           *watch;      /* may be NULL */
    struct arena                     *arena;
    const ProtobufCMessageDescriptor *answer_type;
    ProtobufCMessage                 *answer;
    struct buf                        spans; /* the other node's report, if this has a heap */
};

/* Send the request and wait for the response; errors as rpc_call(). */
status MAY_YIELD channel_call(struct channel *ch, struct request *q) MUST_CHECK;

/* ---- secure.c: before the hello ---- */

/* Start TLS if this node has certificates, and check the peer. */
status MAY_YIELD secure_connect(struct channel *ch, uint64_t deadline_us) MUST_CHECK;
/* What an accepted connection begins with. */
enum opening { OPENING_HELLO, OPENING_ANON_CALL, OPENING_FOR_WORKER };
/* Start TLS if the peer does. The peer is not checked. */
status MAY_YIELD secure_accept(struct channel *ch, uint64_t deadline_us, enum opening *out)
    MUST_CHECK;
/* INSUFFICIENT_PRIVILEGE: the peer may not act as a node. */
status           secure_check_peer(struct channel *ch) MUST_CHECK;
status MAY_YIELD anon_call_send(struct channel *ch, const struct rpc_anon_call *e,
                                struct arena *arena, ProtobufCMessage **answer) MUST_CHECK;
/* An error has already been sent to the peer. */
status MAY_YIELD anon_call_serve(struct channel *ch, uint64_t deadline_us) MUST_CHECK;

/* ---- handshakes ---- */

/* The dialling side: send this node's identity and read the peer's. `to_node` 0 accepts any
 * node. */
status MAY_YIELD hello_ask(struct channel *ch, uint64_t to_node, uint64_t deadline_us) MUST_CHECK;
/* The accepting side. *is_link: the peer uses this as its one connection of the class. On failure,
 * a refusal has been sent. */
status MAY_YIELD hello_answer(struct channel *ch, uint64_t deadline_us, bool *is_link) MUST_CHECK;
/* Queue the response to an accepted hello. */
void             hello_welcome(struct channel *ch);
/* Ask whether this node may begin its newest incarnation. */
status MAY_YIELD hello_ask_admission(struct channel *ch, const uint8_t cluster_id[16],
                                     uint64_t node_id, uint64_t deadline_us) MUST_CHECK;
struct rpc_vitals;
/* Ask whether the peer is that node. INVALID_AUTHORIZATION: it is another node. WRONG_STATE: it
 * belongs to another cluster. */
status MAY_YIELD hello_ask_for(struct channel *ch, uint64_t node_id, uint64_t deadline_us,
                               struct rpc_vitals *out) MUST_CHECK;

/* ---- version.c ---- */

/* Choose the newest version that both sides speak. FEATURE_NOT_SUPPORTED: they share none. */
status channel_agree_version(struct channel *ch, const Rpc__Hello *h) MUST_CHECK;
/* Whether this node still speaks the version of the connection. */
status channel_check_version(const struct channel *ch) MUST_CHECK;

/* ---- incarnation.c: which process may act as a node ---- */

/* Check that the sender may use the node id that it claims. OBJECT_IN_USE: it may not,
 * permanently. */
status incarnation_check(struct rpc *r, const Rpc__Hello *h) MUST_CHECK;
/* The sender was admitted: its earlier incarnations are refused from now on. */
void   incarnation_note(struct rpc *r, const Rpc__Hello *h, hlc_ts clock);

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
    unsigned        failures; /* failed or short-lived attempts since the last stable connection */
    status          error;    /* why the last attempt failed */
    struct env_cond changed, wake;
};

/* The last measurements of distance.c. */
struct round_trips {
    uint64_t us[4], least_us;
    size_t   count;                         /* total samples */
    uint64_t sent_us, taken_us;             /* of the ping that began the newest sample */
    uint64_t late, late_count, answered_us; /* a bit for each of the last 64 pings; their total */
};

struct node {
    struct rpc *rpc;
    uint64_t    id;
    char       *host; /* NULL: the address is not known */
    uint16_t    port;
    uint64_t    incarnation; /* the newest known; 0: none, UINT64_MAX: expelled */
    uint64_t    met;         /* the newest incarnation that has connected to this node directly */
    hlc_ts      met_clock;   /* the newest timestamp in its own frames, up to incarnation `met` */
    hlc_ts      clock_seen;  /* the newest timestamp that it has issued */
    bool        is_declared_lost; /* which is why it was expelled */
    size_t      refs;             /* by the map, its links' fibers, and calls */
    struct link links[RPC_CLASS_COUNT];
    bool        measured;
    uint64_t    round_trip_us;
    int64_t     clock_offset_us;

    struct round_trips trips;
    uint64_t           heard_us; /* by a ping; if any node is distant, by any frame */
    char              *region;   /* may be NULL */
};

struct node *node_get_or_add(struct rpc *r, uint64_t id);
void         node_unref(struct node *n);
/* The node runs in this incarnation, so close the connections of earlier ones. */
void         node_note_incarnation(struct node *n, uint64_t incarnation);
/* The node is probably reachable: reconnect without waiting for the backoff. */
void         node_wake(struct node *n);
/* Close the node's connections, including attempts in progress. Links that are still needed dial
 * again. */
void         node_interrupt(struct node *n);

/* Start connecting if necessary. */
void             link_want(struct link *l);
/* NULL: it is not up. */
struct channel  *link_channel(const struct link *l);
/* Wait for the attempt in progress. Fails with CONNECTION_REFUSED and the reason. */
status MAY_YIELD link_await(struct link *l, uint64_t deadline_us, struct channel **out) MUST_CHECK;

/* ---- ping.c ---- */

/* Queue a ping if one is due. Returns when the next one is due; 0: never. */
uint64_t ping_if_due(struct channel *ch);
/* Serve a ping, and the response to one. */
status   ping_answer(struct channel *ch, const struct frame *f, slice payload) MUST_CHECK;
status   ping_take_answer(struct channel *ch, const struct frame *f, slice payload) MUST_CHECK;
/* Nothing has arrived for another RPC_PING_US. False: the connection is dead. */
bool     ping_tolerates_silence(struct channel *ch);
/* How long the node has been silent. Pauses between pings do not count. */
uint64_t node_silence_us(const struct node *n);

/* ---- distance.c ---- */

/* As rpc_distance_us(), for a given round-trip time. */
uint64_t    distance_of(uint64_t round_trip_us);
/* A ping was answered. */
void        distance_note(struct node *n, uint64_t sent_us, uint64_t now_us);
/* A node was expelled. */
void        distance_review(struct rpc *r);
rpc_call_fn distance_serve;

/* ---- worker.c: all but the last on the store thread ---- */

/* The identity, the versions or the rule for plain peers have changed. */
void             workers_tell_settings(struct rpc *r);
/* Close the workers' connections to and from a node; 0: all. */
void             workers_disconnect(struct rpc *r, uint64_t node_id);
/* Pass the connection of the stream to a worker, if one can take it. */
void             workers_take(struct rpc *r, struct stream *s);
/* Takes the place of incarnation_check() on a worker. */
status MAY_YIELD worker_check_peer(struct channel *ch, const Rpc__Hello *h) MUST_CHECK;

/* ---- inbound connections, listeners, users ---- */

void acceptor_main(struct env *env, void *arg);
/* Serve an accepted connection, which this consumes. */
void inbound_start(struct rpc *r, struct conn *conn);
/* Close the inbound connections of a node's earlier incarnations; node 0: close all. */
void inbound_stop(struct rpc *r, uint64_t node_id, uint64_t incarnation);
bool inbound_has_node(const struct rpc *r, uint64_t node_id);
/* False: no anonymous call is being served. */
bool inbound_stop_anon_calls(struct rpc *r);

/* Close the one-shot connections (oneshot.c). */
void oneshots_stop(struct rpc *r);

/* Before and after channel_call() for a call to a node: its span, and call_ended(). */
void   call_begin(struct rpc *r, uint64_t node_id, struct request *q, struct span_timer *timer);
status call_finish(struct rpc *r, struct request *q, struct span_timer *timer, status st,
                   uint64_t start_us, ProtobufCMessage **out);
/* Update the metrics of a finished call; returns `st`. */
status call_ended(struct rpc *r, enum rpc_method method, status st, uint64_t start_us);

/* A peer has permanently refused this node's identity. */
void rpc_tell_refused(struct rpc *r, status reason);
void rpc_tell_state(struct rpc *r, const struct rpc_peer *peer, bool connected);
/* rpc_stop() waits for all fibers that are between these two calls. */
void rpc_enter(struct rpc *r);
void rpc_leave(struct rpc *r);

#endif
