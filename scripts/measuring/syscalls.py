"""System calls under a load, counted by the kernel. A tracer would slow the nodes, and so make their batches larger."""

import csv
import json
import platform
import subprocess

from .cluster import BIN, Output

EMPTY = "ret == -11"  # EAGAIN
# Column: its tracepoints, and their filter.
COLUMNS = {"sends": (("enter_sendto", "enter_sendmsg"), None),
           "receives": (("enter_recvfrom", "enter_recvmsg"), None),
           "empty_receives": (("exit_recvfrom", "exit_recvmsg"), EMPTY),
           "syncs": (("enter_fdatasync", "enter_fsync"), None),
           "polls": (("enter_epoll_pwait", *(("enter_epoll_wait",) if platform.machine() == "x86_64" else ())), None),
           "poll_changes": (("enter_epoll_ctl",), None),
           "yields": (("enter_sched_yield",), None),
           "futexes": (("enter_futex",), None)}


def Perf(file, *words):
    """The words before a command whose calls are counted."""
    events = [word for points, only in COLUMNS.values() for point in points
              for word in ("-e", f"syscalls:sys_{point}", *(("--filter", only) if only else ()))]
    return ["perf", "stat", "--field-separator=,", f"--output={file}", *events, *words, "--"]


def CanCount():
    try:
        Output([*Perf("/dev/null"), "true"])
    except (FileNotFoundError, subprocess.CalledProcessError):
        return False
    return True


def Syscalls(cluster, *load):
    """The columns for all nodes together, and for the client, per 100 requests."""
    files = {who: cluster.home / f"{who}.csv" for who in ("nodes", "client")}
    pids = ",".join(map(str, cluster.Pids()))
    words = [*Perf(files["nodes"], f"--pid={pids}"), *Perf(files["client"]), BIN / "ringfort-bench", *load, "--format=json"]
    ran = json.loads(Output(words, env=cluster.env) or "{}")  # With --pid, perf does not pass the exit code on.
    if not ran or ran["errors"]:
        raise ChildProcessError(f"the load failed (run it by hand: ringfort-bench {' '.join(load)})")
    found = {}
    for who, file in files.items():
        counts = {row[2]: int(row[0]) for row in csv.reader(file.read_text().splitlines()) if len(row) > 2}
        found[who] = {column: 100 * sum(counts[f"syscalls:sys_{point}"] for point in points) / ran["answered"]
                      for column, (points, _) in COLUMNS.items()}
    return found
