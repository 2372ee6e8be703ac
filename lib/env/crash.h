/* lib/env/crash.h: what a process leaves behind when it crashes, and what it does then.
 *
 * A record lies in a mapped file, so that it outlives the process without a system call: the signal
 * handler fills it in. What the crashed fiber did for a client is known from env_set_task(). The
 * handler then runs a reporter, a fresh process of the same program, and waits for it: until the
 * process ends its connections stay open, so whoever lost a statement here hears of it after the
 * others do.
 *
 * Of the process, not of a worker; in the real world only. docs/design/09-failures.md has the
 * reasons. */
#ifndef LINERA_ENV_CRASH_H
#define LINERA_ENV_CRASH_H

#include "base/buf.h"
#include "base/slice.h"
#include "base/status.h"

enum {
    CRASH_VERSION = 1,
    CRASH_FRAMES_MAX = 64,
    CRASH_TASK_SIZE = 4096,
    CRASH_HEAVY_SIZE = 1024,
    CRASH_PEERS_SIZE = 2048,
    CRASH_DIR_SIZE = 1024,
};

enum crash_state {
    CRASH_NONE,    /* the process runs, or was killed */
    CRASH_STOPPED, /* it ended by itself */
    CRASH_SIGNAL,  /* it crashed */
};

/* How sure it is that the task is the reason. */
enum crash_blame {
    CRASH_BLAMES_NOBODY,
    CRASH_BLAMES_ONLY, /* nothing else ran, but the crash was elsewhere */
    CRASH_BLAMES_TASK, /* the crashed code worked for it */
};

/* What tasks have in common that may crash in the same way. */
struct crash_shape {
    uint64_t form; /* 0: not known */
    uint64_t tables;
    uint32_t role, reserved;
};

/* The file. Read by programs on the same machine, so it has their integers. */
struct crash_record {
    char     magic[8];
    uint32_t version;
    uint32_t state;                  /* enum crash_state */
    uint64_t started_us, crashed_us; /* since 1970 */
    uint64_t node_id;                /* 0: not known */
    char     boot[40];               /* of the system */
    uint64_t oom_kills;              /* by the system since its boot, as of late */
    char     build[48];
    uint64_t program; /* where it was loaded */

    /* Of the crash. */
    int32_t  signal;
    uint32_t has_shape; /* the last two members hold; a program without them writes 0 */
    uint64_t address, frame_count, frames[CRASH_FRAMES_MAX];
    char     fiber[64], assertion[256];
    uint32_t blame; /* enum crash_blame */
    char     task[CRASH_TASK_SIZE];

    /* Of the process while it runs. */
    char     reports[CRASH_DIR_SIZE]; /* the directory for them */
    char     peers[CRASH_PEERS_SIZE]; /* "HOST:PORT,...": control planes that are to hear of it */
    uint64_t heavy_bytes;             /* the most that one task held lately */
    char     heavy[CRASH_HEAVY_SIZE];

    /* Of the crash. A file may end before these. */
    uint64_t place; /* a digest of the assertion, or else of where in the program it was */
    struct crash_shape shape; /* of the task */
};

struct env;

struct crash_options {
    struct env *env;   /* whose fibers are looked at */
    char      **argv;  /* of the process */
    bool        again; /* start the program again after a crash, as the same process */
    /* The task as it may be written down, without its literals; called in the signal handler:
     * `out` has room for CRASH_TASK_SIZE bytes, and nothing may be allocated. */
    void (*describe)(slice task, struct buf *out);
};

/* Begin a record in memory, and handle the signals of crashes from now on. Borrows the options'
 * texts for good. */
status               crash_watch(const struct crash_options *options) MUST_CHECK;
/* Keep the record in a file from now on. NULL: in memory, from where the process that follows by
 * crash_start_again() has it. *former: what the process before has left; its state is
 * CRASH_STOPPED when there is nothing. */
status               crash_keep(const char *path, struct crash_record *former) MUST_CHECK;
/* The record of this process, to be kept up to date; NULL: it is not watched. */
struct crash_record *crash_record(void);
/* Of the running fiber's task, until env_set_task() is called again. Also in simulations. */
void                 crash_note_shape(struct env *env, const struct crash_shape *shape);
/* The process ends by itself now. */
void                 crash_unwatch(void);

/* Like putenv(), but only for the reporter and the process that follows a crash: changing this
 * process's environment is unsafe once threads run. `entry` is borrowed for good. Call it after
 * crash_watch(), with at most four names. */
void crash_putenv(char *entry);

/* End the process with SIGKILL: it leaves no report, and does not start again. */
void crash_kill(void);

/* Replace the process by a new one of the same program, arguments and process id, after a while
 * that grows from time to time. Returns when that is not wanted (crash_options.again), or not
 * possible. */
void     crash_start_again(void);
/* The process has been told to stop: a crash on its way out does not start it again. */
void     crash_stay_down(void);
/* In such a new process: wait for that while. How many times it was started in a row, 0: by
 * somebody. */
unsigned crash_await_turn(void);

/* The record in a file. UNDEFINED_FILE; CORRUPT: it is something else, or of another version. */
status crash_read(const char *path, struct crash_record *out) MUST_CHECK;

/* Kills for want of memory by the system since its boot. */
uint64_t crash_oom_kills(void);

#endif
