"""The parts of tests/diff/lifecycle.

An *operation* (operations.py) makes random choices and yields *steps*. A step is plain data: a session, the name of an *action*
(actions.py) and its arguments. The action runs on the cluster (cluster.py) and on PostgreSQL (oracle.py), and compares the results.
Actions make no random choices, and any subsequence of steps is a valid script. That is what lets shrink.py remove steps.
"""


class Finding(Exception):
    """The cluster is wrong. Shrinking keeps a script if it fails with the same `kind`."""

    def __init__(self, kind, detail):
        super().__init__(f"{kind}: {detail}")
        self.kind = kind
