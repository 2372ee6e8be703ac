"""A client of PostgreSQL's protocol 3.0, message by message, with the standard library alone.

Messages and answers are written as in tests/unit/pgwire/scripts (tests/common/wire_client.h lists them), so a sequence that
was found here can stand there as a test.

    c = Client("127.0.0.1", 5432)
    c.ask('P "" - select $1::int', 'B "" "" - 7 -', 'E "" 0', "S")     # ['1', '2', 'D 7', 'C SELECT 1', 'Z I']
    c.query("select 1 as a; select 2")[0].rows                         # [('1',)]
"""
import re
import socket
import struct
import time

ESCAPES = {"n": "\n", "t": "\t", "s": " "}
COPY_MESSAGE_SIZE = 50000


class Silent(Exception):
    """The server did not answer in time."""


class Result:
    """What one statement of a query gave."""

    def __init__(self):
        self.names, self.types = None, None      # None: no rows can come
        self.rows = []                           # tuples of str, NULL as None; a line of COPY is one value
        self.tag = None                          # "INSERT 0 1"; None after an error
        self.state = self.message = None         # the SQLSTATE and the text of an error
        self.detail = self.position = None
        self.notices = []                        # (text, detail)


# ---- messages ----

def unescape(text):
    """Bytes of a text with the escapes \\n, \\t, \\s, \\\\ and \\xNN."""
    def one(m):
        return chr(0xDC00 + int(m[1][1:], 16)) if len(m[1]) == 3 else ESCAPES.get(m[1], m[1])
    return b"".join(bytes([ord(c) - 0xDC00]) if 0xDC00 <= ord(c) <= 0xDCFF else c.encode()
                    for c in re.sub(r"\\(x[0-9a-f]{2}|.)", one, text, flags=re.S))


def escape(text):
    """The text as one line of a script."""
    return text.replace("\\", "\\\\").replace("\n", "\\n").replace("\t", "\\t")


def word(text):
    return (b"" if text == '""' else unescape(text)) + b"\0"


def numbers(text, code):
    values = [] if text == "-" else [int(v) for v in text.split(",")]
    return struct.pack(f"!H{len(values)}{code}", len(values), *values)


def parameters(text):
    if text == "-":
        return struct.pack("!H", 0)
    out = b""
    values = text.split("|")
    for value in values:
        out += struct.pack("!i", -1) if value == "NULL" else struct.pack("!i", len(unescape(value))) + unescape(value)
    return struct.pack("!H", len(values)) + out


def message(line):
    """The bytes of the message that a line of a script describes."""
    kind, rest = line[0], line[2:]
    if kind in "Qf":
        body = unescape(rest) + b"\0"
    elif kind == "d":
        body = unescape(rest)
    elif kind == "P":
        name, types, text = rest.split(" ", 2)
        body = word(name) + unescape(text) + b"\0" + numbers(types, "I")
    elif kind == "B":
        portal, statement, formats, values, results = rest.split(" ")
        body = word(portal) + word(statement) + numbers(formats, "h") + parameters(values) + numbers(results, "h")
    elif kind in "DC":
        body = rest[0].encode() + word(rest[2:])
    elif kind == "E":
        name, rows = rest.split(" ")
        body = word(name) + struct.pack("!i", int(rows))
    elif line in ("S", "H", "X", "c"):
        body = b""
    else:
        raise ValueError(f"no such message: {line}")
    return kind.encode() + struct.pack("!I", len(body) + 4) + body


# ---- answers ----

def printable(data):
    text = "".join(chr(b) if 32 <= b < 127 else {10: "\\n", 9: "\\t"}.get(b, f"\\x{b:02x}") for b in data.replace(b"\\", b"\\\\"))
    return text


def fields_of(body):
    """The fields of an error or a notice, by their letter."""
    return {part[:1].decode(): part[1:].decode("utf-8", "replace") for part in body.split(b"\0") if part}


def columns_of(body):
    """(name, type, format) of each column of a RowDescription."""
    out, at = [], 2
    for _ in range(struct.unpack_from("!H", body)[0]):
        end = body.index(b"\0", at)
        kind, _, _, form = struct.unpack_from("!IhiH", body, end + 7)
        out.append((body[at:end], kind, form))
        at = end + 19
    return out


def values_of(body):
    """The values of a DataRow, NULL as None."""
    out, at = [], 2
    for _ in range(struct.unpack_from("!H", body)[0]):
        size = struct.unpack_from("!i", body, at)[0]
        at += 4
        out.append(None if size < 0 else body[at:at + size])
        at += max(size, 0)
    return out


def describe(kind, body):
    """An answer as a line of a script."""
    if kind == "T":
        return "T" + "".join(f" {printable(name)}:{oid}:{form}" for name, oid, form in columns_of(body))
    if kind == "t":
        return "t" + "".join(f" {oid}" for oid in struct.unpack_from(f"!{(len(body) - 2) // 4}I", body, 2))
    if kind == "D":
        return "D " + "|".join("NULL" if v is None else printable(v) for v in values_of(body))
    if kind in "EN":
        f = fields_of(body)
        return f"{kind} {f.get('S')} {f.get('C')} {printable(f.get('M', '').encode())}"
    if kind == "S":
        return "S " + printable(body.rstrip(b"\0").replace(b"\0", b"="))
    if kind in "GHW":
        return f"{kind} {body[0]} {struct.unpack_from('!H', body, 1)[0]}"
    text = body[:-1] if kind == "C" else body
    return f"{kind} {printable(text)}" if text else kind


class Client:
    """A connection as the user postgres. `seconds` limits each wait for an answer."""

    def __init__(self, host, port, database="postgres", seconds=30.0, settings=None):
        self.seconds, self.buffer, self.key = seconds, b"", b""
        self.address = f"{host}/.s.PGSQL.{port}" if host.startswith("/") else (host, port)
        self.socket = self.open()
        start = {"user": "postgres", "database": database, **(settings or {})}
        body = b"".join(f"{name}\0{value}\0".encode() for name, value in start.items()) + b"\0"
        self.socket.sendall(struct.pack("!II", len(body) + 8, 3 << 16) + body)
        self.greeting = self.answers(1)
        if not self.greeting[-1].startswith("Z"):
            self.close()
            raise OSError(f"refused: {self.greeting[-1]}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def open(self):
        family = socket.AF_UNIX if isinstance(self.address, str) else socket.AF_INET
        s = socket.socket(family)
        try:
            s.settimeout(self.seconds)
            s.connect(self.address)
            if family == socket.AF_INET:
                s.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            return s
        except OSError:
            s.close()
            raise

    def close(self):
        try:
            self.socket.sendall(message("X"))
        except OSError:
            pass
        self.socket.close()

    def receive(self, end):
        """The next message as (kind, body); None when the server has closed the connection."""
        while len(self.buffer) < 5 or len(self.buffer) <= struct.unpack_from("!I", self.buffer, 1)[0]:
            self.socket.settimeout(max(0.001, end - time.monotonic()))
            try:
                data = self.socket.recv(1 << 16)
            except TimeoutError as e:
                raise Silent(f"no answer in {self.seconds:g} s") from e
            except ConnectionError:
                data = b""
            if not data:
                return None
            self.buffer += data
        size = struct.unpack_from("!I", self.buffer, 1)[0] + 1
        kind, body, self.buffer = chr(self.buffer[0]), self.buffer[5:size], self.buffer[size:]
        if kind == "K":
            self.key = body
        return kind, body

    def answers(self, ready):
        """The answers up to the `ready`th ReadyForQuery, as lines; "closed" stands for the connection's end."""
        out, end = [], time.monotonic() + self.seconds
        while ready > 0:
            got = self.receive(end)
            if got is None:
                return out + ["closed"]
            out.append(describe(*got))
            ready -= got[0] == "Z"
        return out

    def send(self, *lines):
        """Send these messages at once. An error shows as the end of the answers."""
        try:
            self.socket.settimeout(self.seconds)
            self.socket.sendall(b"".join(message(line) for line in lines))
        except ConnectionError:
            pass

    def ask(self, *lines):
        """Send messages of which the last is a Query or a Sync; the answers to all of them, as lines.

        What the batch sends is known, how often the server says ReadyForQuery is not: it skips queries behind an error.
        A Close and a Sync of our own mark the end. A batch must not end within a COPY from the client."""
        self.send(*lines, "C S end-of-batch", "S")
        out = self.answers(1)
        while out[-1] != "closed" and not (len(out) > 2 and out[-2] == "3" and out[-3].startswith("Z")):
            out += self.answers(1)
        return out if out[-1] == "closed" else out[:-2]

    def query(self, sql, copied=None):
        """Run a simple query; a Result for each of its statements. COPY from the client gets the text `copied`, or is refused."""
        self.socket.settimeout(self.seconds)
        body = sql.encode("utf-8", "surrogateescape") + b"\0"
        self.socket.sendall(b"Q" + struct.pack("!I", len(body) + 4) + body)
        out, now, end = [], Result(), time.monotonic() + self.seconds
        while True:
            got = self.receive(end)
            if got is None:
                raise ConnectionError("the server closed the connection")
            kind, data = got
            if kind == "Z":
                return out
            if kind == "T":
                columns = columns_of(data)
                now.names, now.types = [c[0].decode() for c in columns], [c[1] for c in columns]
            elif kind == "D":
                now.rows.append(tuple(None if v is None else v.decode("utf-8", "surrogateescape") for v in values_of(data)))
            elif kind == "d":
                now.rows.append((data.decode("utf-8", "surrogateescape"),))
            elif kind == "N":
                now.notices.append((fields_of(data)["M"], fields_of(data).get("D")))
            elif kind == "G" and copied is None:
                self.send("f no data")
            elif kind == "G":
                self.send(*(f"d {escape(copied[at:at + COPY_MESSAGE_SIZE])}" for at in range(0, len(copied), COPY_MESSAGE_SIZE)), "c")
            elif kind in "CIE":
                if kind == "E":
                    f = fields_of(data)
                    now.state, now.message, now.detail, now.position = f["C"], f["M"], f.get("D"), f.get("P")
                else:
                    now.tag = data[:-1].decode()
                out.append(now)
                now = Result()

    def cancel(self):
        """Ask the server to end what this connection is doing."""
        with self.open() as s:
            s.sendall(struct.pack("!II", 16, 80877102) + self.key)
