"""What the comparisons with DuckDB share. DuckDB is $DUCKDB, or duckdb in PATH (conda-forge: duckdb-cli), and gets two threads."""
import os
import re
import statistics
import subprocess
import sys
import time

import psycopg2
import rig

DUCKDB = os.environ.get("DUCKDB", "duckdb")


def spread(salt: int, values: int, of: str = "i") -> str:
    """A number below `values` that depends only on `of`."""
    return f"(abs(hashint8extended({of}, {salt})) % {values})"


def read_queries(name: str) -> dict[str, str]:
    """Each query in the file follows a comment with its name."""
    with open(f"{rig.HERE}/{name}", encoding="utf-8") as source:
        return dict(re.findall(r"^-- ([^\n]*)\n((?:select|with).*?;\n)", source.read(), re.M | re.S))


def duckdb(path: str, script: str) -> str:
    return subprocess.run([DUCKDB, "-bail", "-list", "-noheader", "-nullvalue", "", path], input="set threads = 2;\n" + script, capture_output=True,
                          text=True, check=True).stdout


def psql(url: str, statement: str) -> str:
    return rig.run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", url, "-c", statement)


def time_duckdb(path: str, query: str, rounds: int) -> float:
    output = duckdb(path, f".mode trash\n{query}.timer on\n" + query * rounds * 3)
    return max(statistics.mean(map(float, re.findall(r"^Run Time \(s\): real (\S+)", output, re.M))) * 1000, 0.5)  # it prints whole ms


def time_node(url: str, query: str, rounds: int) -> float:
    times = []
    with psycopg2.connect(url) as connection, connection.cursor() as cursor:
        for _ in range(rounds):
            began = time.monotonic()
            cursor.execute(query)
            times.append((time.monotonic() - began) * 1000)
    connection.close()
    return statistics.median(times)


def compare(url: str, path: str, queries: dict[str, str], rounds: int) -> dict[str, list[float]]:
    """The node's and DuckDB's milliseconds for each query. It exits if their answers differ."""
    def values(text: str) -> list[str]:
        return [re.sub(r"(\.\d*?)0+$", r"\1", value).rstrip(".") for value in re.split(r"[|\n]", text)]

    for name, query in queries.items():
        if values(psql(url, query)) != values(duckdb(path, query)):
            sys.exit(f"the answers differ: {name}")
    return {name: [time_node(url, query, rounds), time_duckdb(path, query, rounds)] for name, query in queries.items()}


def conclude(times: dict[str, list[float]], *more_headings: str) -> None:
    rig.table(("query", "LineraDB ms", "DuckDB ms", "speed", *more_headings),
              [(name, *map(rig.number, (ours, theirs, theirs / ours, *more))) for name, (ours, theirs, *more) in times.items()])
    speeds = [each[1] / each[0] for each in times.values()]
    print(f"speed relative to DuckDB: geometric mean {statistics.geometric_mean(speeds):.2f}, worst {min(speeds):.2f}")
