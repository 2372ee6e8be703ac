"""A proxy between one replication consumer and a cluster. It cuts connections at chosen places of the protocol. No TLS."""
import collections
import contextlib
import socket
import threading
import time

COPY, STREAM_IN_COPY, INSIDE, BETWEEN = "in COPY", "stream during COPY", "inside a transaction", "between commits"
COPY_ROWS = 100  # a COPY is disturbed after so many rows
STREAM_SECONDS = 1, 8  # the range of a stream's lifetime


def spawn(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def cut(connection):
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


def place_before(message):
    """Where a stream of pgoutput or linera_json is just before this message."""
    return BETWEEN if message.startswith((b"B", b'{"op":"begin"')) else INSIDE


class CuttingProxy:
    """Each connection goes to a random node that is up."""

    def __init__(self, addresses, rng):
        self.addresses, self.rng = addresses, rng
        self.cuts = collections.Counter()
        self.is_cutting = True
        self.changed = threading.Condition()
        self.stream = None  # the server's side of the main stream, as opposed to the stream of a table that is being copied
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        spawn(self._accept)

    def _accept(self):
        while True:
            spawn(self._serve, self.listener.accept()[0])

    def _connect(self):
        for address in self.rng.sample(self.addresses, len(self.addresses)):
            with contextlib.suppress(ConnectionError):
                return socket.create_connection(address.rsplit(":", 1))
        raise ConnectionRefusedError

    def _serve(self, client):
        with client, contextlib.suppress(OSError), self._connect() as server:
            spawn(self._forward_requests, client, server)
            try:
                self._forward_responses(server, client)
            finally:
                with self.changed:
                    if self.stream is server:
                        self.stream = None
                cut(server)
                cut(client)

    def _forward_requests(self, client, server):
        with contextlib.suppress(OSError):
            while data := client.recv(65536):
                if b"START_REPLICATION" in data and b"_sync_" not in data:
                    with self.changed:
                        self.stream = server
                        self.changed.notify_all()
                server.sendall(data)
        cut(server)

    def _forward_responses(self, server, client):
        """Whole messages. Those that arrive together leave together, because consumers depend on that."""
        data, mode, count = b"", None, 0
        due = time.monotonic() + self.rng.uniform(*STREAM_SECONDS)
        while received := server.recv(65536):
            data, start = data + received, 0
            while len(data) >= start + 5 and (end := start + 1 + int.from_bytes(data[start + 1:start + 5], "big")) <= len(data):
                kind, body, is_cut = data[start:start + 1], data[start + 5:end], False
                if kind in b"HW":  # CopyOutResponse, CopyBothResponse
                    mode, count = kind, 0
                elif kind == b"d" and mode == b"H":
                    count += 1
                    is_cut = count == COPY_ROWS and self._disturb_copy()
                elif kind == b"d" and body.startswith(b"w") and self.stream is server:
                    count += 1
                    is_cut = count > 1 and time.monotonic() > due and self._cuts_stream(place_before(body[25:]))
                if is_cut:
                    client.sendall(data[:start])
                    return
                start = end
            client.sendall(data[:start])
            data = data[start:]

    def _disturb_copy(self):
        """Whether to cut this COPY. One COPY is instead held while the main stream is cut and reconnects."""
        with self.changed:
            if not self.cuts[COPY]:
                self.cuts[COPY] += 1
                return True
            stream = self.changed.wait_for(lambda: self.stream)
            if not self.cuts[STREAM_IN_COPY]:
                self.cuts[STREAM_IN_COPY] += 1
                cut(stream)
                self.changed.wait_for(lambda: self.stream not in (None, stream))
            return False

    def _cuts_stream(self, place):
        is_cut = self.is_cutting and place == min(INSIDE, BETWEEN, key=lambda p: self.cuts[p]) and self.rng.random() < 0.2
        self.cuts[place] += is_cut
        return is_cut
