"""A throwaway cluster of three nodes on disk, with default options."""
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import tempfile
import time
import urllib.request

from servers import Node

TIMEOUT_SECONDS = 120


def wait_until(what, condition):
    end = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {TIMEOUT_SECONDS} s until {what}")
        time.sleep(0.05)


class Member(Node):
    """A node that keeps all its addresses when it restarts."""

    def start(self):
        super().start()
        self.http, self.rpc = self.addresses["http"], self.addresses["rpc"]

    @property
    def id(self):
        return self.addresses["node"]

    def start_peer(self):
        """Start a further node that joins this one."""
        folder = tempfile.mkdtemp(dir=os.path.dirname(self.folder))
        peer = Member(folder + "/n", *itertools.takewhile(lambda flag: flag != "--join", self.flags), "--join", self.rpc)
        peer.start()
        return peer

    def replace(self, peer):
        """Start with an empty store, as a new node that joins `peer`."""
        shutil.rmtree(self.folder)
        self.flags = (*itertools.takewhile(lambda flag: flag != "--join", self.flags), "--join", peer.rpc)
        self.start()

    def admin(self, *arguments, fallbacks=()):
        """Run linera-admin against this node. Returns the completed process, whose output is JSON."""
        program = os.path.join(os.path.dirname(self.program), "linera-admin")
        addresses = ",".join(node.http for node in (self, *fallbacks))
        return subprocess.run([program, "--http", addresses, "--format", "json", "--timeout", f"{TIMEOUT_SECONDS}s", *map(str, arguments)],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def get(self, path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{self.http}/{path}", timeout=TIMEOUT_SECONDS) as reply:
            return reply.read().decode()

    def metric(self, name):
        return sum(int(line.split()[1]) for line in self.get("metrics").splitlines() if line.startswith(name + " "))

    def ranges(self):
        return json.loads(self.get("api/v1/ranges?limit=1000"))["ranges"]

    def await_replicas(self):
        """Wait until the cluster can lose any one node."""
        wait_until("each range has three voters", lambda: all([p["type"] for p in r["replicas"]] == ["voter"] * 3 for r in self.ranges()))


@contextlib.contextmanager
def three_nodes(backups, key=None):
    """The started nodes. They may write backups below the directory `backups`. With $LINERA_KEEP their stores and logs are kept."""
    folder, nodes = tempfile.mkdtemp(prefix="linera-cluster-"), []
    try:
        for number in 1, 2, 3:
            nodes.append(Member(f"{folder}/n{number}", "--backup-to", backups, "--subscribe-from", "127.0.0.1",
                                *(["--store-key", key] if key else []), *(["--join", nodes[0].rpc] if nodes else [])))
            nodes[-1].start()
        nodes[0].await_replicas()
        yield nodes
    finally:
        for node in nodes:
            if node.process is not None:
                node.kill()
        if "LINERA_KEEP" in os.environ:
            print(f"the stores and logs are in {folder}")
        else:
            shutil.rmtree(folder)
