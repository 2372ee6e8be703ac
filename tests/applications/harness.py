"""Runs an unmodified application against a new cluster of three nodes. See README.md."""
import abc
import argparse
import collections
import concurrent.futures
import contextlib
import http.cookiejar
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Callable, Iterator, NoReturn

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/trials"))
from cluster import CLONE_NEWNS, Cluster, enter_namespace, enter_own_network, running_cluster

PACKAGES = Path(os.environ.get("LINERA_APPLICATIONS", ROOT / "build/applications")).resolve()
USERS = 4
NAME = "app"  # of the role, and of its database
PASSWORD = "a-password-for-tests"
HOST = "127.0.0.1"
WEB_PORT = 8080  # always free, because each run has its own network namespace
DEADLINE = 900  # seconds; it only catches hangs


def skip(reason: str) -> NoReturn:
    print(reason)
    sys.exit(77)


def expect(found: object, expected: object) -> None:
    if found != expected:
        raise AssertionError(f"expected {expected!r}, found {found!r}")


def run(*command: object, stdin: str = "") -> str:
    """Return the command's standard output; raise an error unless it succeeds."""
    words = [str(word) for word in command]
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, errors="replace", timeout=DEADLINE, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(words)}: exit code {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


# ---- packages ----------------------------------------------------------------------------------------------

@contextlib.contextmanager
def downloading(directory: Path) -> Iterator[None]:
    """Skip the test if the block cannot fill the directory."""
    try:
        yield
    except (OSError, RuntimeError) as error:
        shutil.rmtree(directory, ignore_errors=True)
        print(error)
        skip(f"could not download {directory.name}")
    (directory / "complete").touch()


def from_debian(*names: str) -> str:
    """Unpack packages and their missing dependencies, and return the version of the first.

    Installing them would start services. Their files appear in /usr instead, for this process and its children only."""
    directory = PACKAGES / names[0]
    if not (directory / "complete").exists():
        with downloading(directory):
            directory.mkdir(parents=True, exist_ok=True)
            plan = run("apt-get", "install", "--simulate", "--reinstall", "--no-install-recommends", *names)
            run("env", "-C", directory, "apt-get", "download", *re.findall(r"^Inst (\S+)", plan, re.MULTILINE))
            for package in directory.glob("*.deb"):
                run("dpkg-deb", "--extract", package, directory)
            if (directory / "lib").exists():  # on Debian, /lib is a link to /usr/lib
                run("cp", "--archive", directory / "lib", directory / "usr")
    enter_namespace("mount", CLONE_NEWNS)
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "overlay", "-o", f"lowerdir={directory}/usr:/usr", "overlay", "/usr")
    return run("dpkg-deb", "--field", next(directory.glob(names[0] + "_*.deb")), "Version").strip()


def from_conda(name: str, version: str, *dependencies: str) -> str:
    directory = PACKAGES / f"{name}-{version}"
    if not (directory / "complete").exists():
        with downloading(directory):
            run("micromamba", "create", "-q", "-y", "-p", directory, "-c", "conda-forge", f"{name}={version}", *dependencies)
    os.environ["PATH"] = f"{directory}/bin:{os.environ['PATH']}"
    return version


def from_npm(name: str, version: str) -> str:
    directory = PACKAGES / f"{name}-{version}"
    if not (directory / "complete").exists():
        with downloading(directory):
            run("npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", directory, f"{name}@{version}")
    os.environ["NODE_PATH"] = f"{directory}/node_modules"
    return version


# ---- an application ----------------------------------------------------------------------------------------

class Browser:
    """An HTTP client of the application, with its own cookies."""

    def __init__(self) -> None:
        self.headers: dict[str, str] = {}
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))

    def request(self, method: str, path: str, body: object = None) -> Any:
        """Send bytes as a form and any other body as JSON. The response is JSON, or empty."""
        headers = dict(self.headers)
        if body is not None and not isinstance(body, bytes):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        request = urllib.request.Request(f"http://{HOST}:{WEB_PORT}{path}", body, headers, method=method)
        try:
            with self.opener.open(request, timeout=DEADLINE) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{method} {path}: {error.code} {error.read()[:1000]!r}") from None


class Application(abc.ABC):
    """All methods but install() run in an empty working directory."""

    rounds = 6  # calls of work() by each user
    creates_database = False  # in migrate()

    def __init__(self) -> None:
        self.ports: list[int] = []  # the nodes' SQL ports
        self.servers: list[subprocess.Popen[bytes]] = []

    @abc.abstractmethod
    def install(self) -> str:
        """Get the packages, and return the application's version."""

    @abc.abstractmethod
    def migrate(self) -> None:
        """Configure the application, and run its installer or migrations."""

    @abc.abstractmethod
    def start(self) -> None:
        """Start its servers, and create what the users share."""

    @abc.abstractmethod
    def work(self, user: int, item: int) -> None:
        """Do one item of work, while the other users do theirs. Item numbers are unique, and count from 0."""

    @abc.abstractmethod
    def verify(self, items: list[int]) -> None:
        """Check, through the application, that it has the results of exactly these items."""

    def port(self, user: int = 0) -> int:
        """An application with one server uses the second node, which holds no lease at first."""
        return self.ports[(user + 1) % len(self.ports)]

    def url(self, user: int = 0, scheme: str = "postgresql") -> str:
        return f"{scheme}://{NAME}:{PASSWORD}@{HOST}:{self.port(user)}/{NAME}"

    def serve(self, *command: object) -> None:
        with open(f"server{len(self.servers)}.log", "wb") as log:
            self.servers.append(subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                 start_new_session=True))

    def wait_for(self, condition: Callable[[], object]) -> None:
        """A refused connection counts as false."""
        deadline = time.monotonic() + DEADLINE
        while time.monotonic() < deadline:
            expect([server.args for server in self.servers if server.poll() is not None], [])
            with contextlib.suppress(OSError):
                if condition():
                    return
            time.sleep(0.3)
        raise TimeoutError("the condition did not become true")

    def stop(self) -> None:
        for server in self.servers:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)
            server.wait()


class Library(Application):
    """A Python library. Each user is a process of its own that runs `program`, at one of the nodes.

    The program defines functions, and has its database's URL in `url`."""

    program = ""
    SERVER = """
import json, sys
answers, sys.stdout, url = sys.stdout, sys.stderr, sys.argv[2]
exec(sys.argv[1])
for line in sys.stdin:
    name, *arguments = json.loads(line)
    print(json.dumps(globals()[name](*arguments)), file=answers, flush=True)
"""

    def __init__(self) -> None:
        super().__init__()
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def call(self, user: int, *call: object) -> Any:
        log = Path(f"user{user}.log")
        if user not in self.processes:
            with log.open("wb") as errors:
                self.processes[user] = subprocess.Popen(["python", "-c", self.SERVER, self.program, self.url(user)], bufsize=0,
                                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, start_new_session=True)
            self.servers.append(self.processes[user])
        requests, answers = self.processes[user].stdin, self.processes[user].stdout
        assert requests and answers
        requests.write(json.dumps(call).encode() + b"\n")
        if not (line := answers.readline()):
            raise RuntimeError(f"{call}: {log.read_text()[-4000:]}")
        return json.loads(line)

    def migrate(self) -> None:
        self.call(0, "migrate")

    def start(self) -> None:
        self.call(0, "start")

    def work(self, user: int, item: int) -> None:
        self.call(user, "work", item)


# ---- a run -------------------------------------------------------------------------------------------------

def create_role(cluster: Cluster, isolation: str | None, creates_database: bool) -> None:
    with contextlib.closing(cluster.connect(1)) as connection:
        connection.autocommit = True
        cursor = connection.cursor()
        cursor.execute(f"create user {NAME} password '{PASSWORD}'")
        cursor.execute(f"alter user {NAME} createdb" if creates_database else f"create database {NAME} owner {NAME}")
        if isolation:
            cursor.execute(f"alter user {NAME} set default_transaction_isolation = %s", (isolation.replace("-", " "),))


def exercise(application: Application) -> None:
    def work(user: int) -> None:
        for item in items[user::USERS]:
            application.work(user, item)

    items = list(range(USERS * application.rounds))
    application.migrate()
    print("migrated", flush=True)
    application.start()
    with concurrent.futures.ThreadPoolExecutor(USERS) as pool:
        list(pool.map(work, range(USERS)))
    application.verify(items)
    print(f"verified {len(items)} items of {USERS} users")


def failed_statements(cluster: Cluster) -> collections.Counter[str]:
    """Count the SQLSTATEs in the nodes' logs, which also have the errors that the application hides."""
    lines = [line for log in Path(cluster.directory).glob("n*.log") for line in log.read_text().splitlines() if "statement failed" in line]
    return collections.Counter(code for line in lines for code in re.findall(r'sqlstate\W+(\w{5})', line))


def main(application: Application) -> None:
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__)
    parser.add_argument("--isolation", choices=["read-committed", "repeatable-read"], help="the role's default isolation level")
    parser.add_argument("--dialect", choices=["15", "17"], default="15")
    options = parser.parse_args()
    print("version", application.install(), flush=True)
    enter_own_network()
    with running_cluster(3, "--default-dialect", options.dialect) as cluster:
        cluster.lead(1)
        create_role(cluster, options.isolation, application.creates_database)
        application.ports = [int(node["sql"].rsplit(":", 1)[1]) for node in cluster.nodes.values()]
        os.environ["HOME"] = cluster.directory + "/application"
        os.mkdir(os.environ["HOME"])
        os.chdir(os.environ["HOME"])
        try:
            exercise(application)
        finally:
            application.stop()
            failures = failed_statements(cluster)
            print("failed statements:", dict(failures))
        expect([code for code in failures if code.startswith(("0A", "XX"))], [])
