/* The least that a replicated write costs on this machine: no SQL, no engine, no Raft, no TLS.
 *
 * Clients send entries over TCP to a leader, one at a time each. The leader sends all that has
 * arrived to two followers, and appends and syncs it; a follower appends, syncs and answers. A
 * client gets its answer when the leader and one follower have its entry on disk. Each of the four
 * parties is a process, and the files are written once before, so that a sync has no metadata.
 *
 * Usage: bare_log DIRECTORY CLIENTS SECONDS; prints the entries a second. tests/bench/kv-rate
 * compiles and runs it. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { ENTRY_SIZE = 128, FOLLOWERS = 2, CLIENTS_MAX = 256, FILE_SIZE = 16 << 20 };

struct log {
    int   fd;
    off_t end;
};

static void must(int holds, const char *what)
{
    if (holds)
        return;
    perror(what);
    exit(1);
}

static double now_s(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Both ends of a connection over loopback. */
static void connect_pair(int *near, int *far)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t          size = sizeof at;
    int                listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;

    must(bind(listener, (struct sockaddr *)&at, size) == 0 && listen(listener, 1) == 0, "listen");
    must(getsockname(listener, (struct sockaddr *)&at, &size) == 0, "getsockname");
    *near = socket(AF_INET, SOCK_STREAM, 0);
    must(connect(*near, (struct sockaddr *)&at, size) == 0, "connect");
    *far = accept(listener, NULL, NULL);
    must(*far >= 0, "accept");
    setsockopt(*near, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(*far, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    close(listener);
}

static void put(int fd, const void *data, size_t size)
{
    must(write(fd, data, size) == (ssize_t)size, "write");
}

static void get(int fd, void *data, size_t size)
{
    must(recv(fd, data, size, MSG_WAITALL) == (ssize_t)size, "recv");
}

static struct log log_open(const char *directory)
{
    static const char zeros[4096];
    struct log        l = {.fd = open(directory, O_TMPFILE | O_WRONLY, 0600)};

    must(l.fd >= 0, directory);
    for (size_t at = 0; at < FILE_SIZE; at += sizeof zeros)
        put(l.fd, zeros, sizeof zeros);
    must(fsync(l.fd) == 0, "fsync");
    return l;
}

static void log_append(struct log *l, const char *data, size_t size)
{
    if (l->end + (off_t)size > FILE_SIZE)
        l->end = 0;
    must(pwrite(l->fd, data, size, l->end) == (ssize_t)size && fdatasync(l->fd) == 0, "append");
    l->end += (off_t)size;
}

/* It answers with the number of bytes that it has stored. */
static _Noreturn void follow(struct log l, int leader)
{
    char data[CLIENTS_MAX * ENTRY_SIZE];

    for (uint64_t stored = 0;;) {
        ssize_t size = read(leader, data, sizeof data);

        must(size > 0, "read");
        log_append(&l, data, (size_t)size);
        stored += (uint64_t)size;
        put(leader, &stored, sizeof stored);
    }
}

/* `peers` are the followers, then the clients. */
static _Noreturn void lead(struct log l, struct pollfd *peers, int count)
{
    char     data[CLIENTS_MAX * ENTRY_SIZE];
    int      senders[CLIENTS_MAX]; /* of entry i, at i modulo CLIENTS_MAX */
    uint64_t appended = 0, answered = 0;

    for (;;) {
        size_t size = 0;

        must(poll(peers, (nfds_t)count, -1) > 0, "poll");
        for (int i = 0; i < count; i++) {
            uint64_t stored;

            if (peers[i].revents == 0)
                continue;
            if (i >= FOLLOWERS) {
                get(peers[i].fd, data + size, ENTRY_SIZE);
                size += ENTRY_SIZE;
                senders[appended++ % CLIENTS_MAX] = peers[i].fd;
                continue;
            }
            get(peers[i].fd, &stored, sizeof stored);
            for (; answered < stored / ENTRY_SIZE; answered++)
                put(senders[answered % CLIENTS_MAX], "", 1);
        }
        for (int i = 0; i < FOLLOWERS && size > 0; i++)
            put(peers[i].fd, data, size);
        if (size > 0)
            log_append(&l, data, size);
    }
}

static double send_entries(struct pollfd *clients, int count, double seconds)
{
    const char entry[ENTRY_SIZE] = "entry";
    double     began = now_s();
    uint64_t   done = 0;

    for (int i = 0; i < count; i++)
        put(clients[i].fd, entry, sizeof entry);
    while (now_s() < began + seconds) {
        must(poll(clients, (nfds_t)count, 10000) > 0, "no answer for 10 s");
        for (int i = 0; i < count; i++) {
            char answer;

            if (clients[i].revents == 0)
                continue;
            get(clients[i].fd, &answer, 1);
            put(clients[i].fd, entry, sizeof entry);
            done++;
        }
    }
    return (double)done / (now_s() - began);
}

/* True in the child, which ends with its parent. */
static int in_child(void)
{
    pid_t pid = fork();

    must(pid >= 0, "fork");
    return pid == 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0;
}

int main(int argc, char **argv)
{
    struct pollfd peers[FOLLOWERS + CLIENTS_MAX], ends[FOLLOWERS + CLIENTS_MAX];
    int           clients = argc == 4 ? atoi(argv[2]) : 0;

    if (clients < 1 || clients > CLIENTS_MAX) {
        fprintf(stderr, "usage: bare_log DIRECTORY CLIENTS SECONDS; at most %d clients\n",
                CLIENTS_MAX);
        return 2;
    }
    for (int i = 0; i < FOLLOWERS + clients; i++) {
        connect_pair(&peers[i].fd, &ends[i].fd);
        peers[i].events = ends[i].events = POLLIN;
    }
    for (int i = 0; i <= FOLLOWERS; i++) {
        struct log l = log_open(argv[1]);

        if (!in_child())
            continue;
        if (i < FOLLOWERS)
            follow(l, ends[i].fd);
        lead(l, peers, FOLLOWERS + clients);
    }
    printf("%.0f\n", send_entries(ends + FOLLOWERS, clients, atof(argv[3])));
    return 0;
}
