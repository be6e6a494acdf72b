"""What one client sees of others who take all they can."""

import concurrent.futures
import contextlib
import itertools
import signal
import socket
import threading
import time

from .cluster import BIN, WARM_S, Cluster, Running, StolenSeconds


@contextlib.contextmanager
def Strangers(count, slow_handshakes):
    """So many connections, spread over three nodes, that say nothing, or one byte of a TLS handshake a second.

    Nodes send them away at once, or after five seconds. So each is replaced when it is that old.
    """
    def Connect(i):
        return socket.create_connection(("127.0.0.1", 7101 + i % 3), 10, ("127.0.0.2", 0))

    def KeepUp():
        for second, first in ((second, first) for second in itertools.count() for first in range(0, count, count // 50)):
            for i in range(first, first + count // 50):
                age = (second + i) % 5
                if age == 0:
                    connections[i].close()
                    connections[i] = Connect(i)
                if slow_handshakes and second >= age:
                    with contextlib.suppress(OSError):  # The node has sent it away.
                        connections[i].send(b"\x16\x03\x01\x10\x00"[age:age + 1])
            if over.wait(1 / 50):
                return

    over = threading.Event()
    connections = []
    with contextlib.ExitStack() as stack:
        stack.callback(lambda: [connection.close() for connection in connections])
        connections.extend(Connect(i) for i in range(count))
        kept_up = stack.enter_context(concurrent.futures.ThreadPoolExecutor(1)).submit(KeepUp)
        stack.callback(over.set)
        yield {}
    kept_up.result()


@contextlib.contextmanager
def Frozen(cluster, who, *load):
    """A client with 30 connections that stands still in the middle of its load: frames half sent, answers not read."""
    words = [who, "--prefix=flood/", "--value_bytes=8000000", "--keys=8", "--outstanding=16"]
    cluster.Load("get", *words)
    with Running([BIN / "ringfort-bench", *load, *words, "--phase=run", "--clients=10", "--seconds=30m"], env=cluster.env) as process:
        time.sleep(WARM_S)
        if process.poll() is not None:
            raise ChildProcessError(f"the flood ended with code {process.returncode} before it was frozen (run it by hand: {process.args})")
        process.send_signal(signal.SIGSTOP)
        time.sleep(WARM_S)  # Until the nodes have done what had arrived whole.
        yield {}


def Puts(*words):
    return lambda cluster, who: cluster.Under(["put", "--prefix=flood/", "--warmup=1ms", who, *words])


def HotKey(cluster, who):
    words = [who, "--prefix=flood/", "--keys=1"]
    cluster.Load("get", *words)
    return cluster.Under(["get", *words, "--phase=run", "--warmup=1ms", "--outstanding=16000", "--clients=2"])


LARGE = Puts("--value_bytes=1000000", "--outstanding=8", "--keys=200")
# Name: the nodes' flags, and the flood. One at a fixed rate comes every 2 ms, or its generator would fill the machine by itself.
FLOODS = {
    "5,000 idle strangers": ("", lambda *_: Strangers(5000, False)),
    "1,000 slow handshakes": ("", lambda *_: Strangers(1000, True)),
    "half-sent frames": ("", lambda *given: Frozen(*given, "put")),
    "answers that are not read": ("", lambda *given: Frozen(*given, "get")),
    "puts at 10 x a limit of 300/s": ("--client_requests_per_s=300", Puts("--rate=9000", "--burst=18")),
    "puts at 10 x a limit of 1,000/s": ("--client_requests_per_s=1000", Puts("--rate=30000", "--burst=60")),
    "1 MB puts, limit 2 MiB/s": ("--client_mb_per_s=2", LARGE),
    "1 MB puts, limit 8 MiB/s": ("--client_mb_per_s=8", LARGE),
    "1 MB puts, no limit": ("", LARGE),
    "small puts, no limit": ("", Puts()),
    "gets of one key": ("", HotKey),
    "gets of one key, 4 loops": ("--io_threads=4", HotKey),
}


def Flood(name, programs, rounds, seconds):
    """For each round: the p99 of 600 gets a second, alone and beside the flood. With TLS, each with a name of its own."""
    flags, flood = FLOODS[name]
    with Cluster(programs=programs, secure=True, flags=flags) as cluster:
        cluster.Load("get", "--keys=1000")
        gets = ["get", "--keys=1000", "--phase=run", "--rate=600", "--warmup=300ms", f"--seconds={seconds}s", cluster.Client("good")]
        greedy = cluster.Client("greedy")
        for _ in range(rounds):
            time.sleep(1)  # Until the nodes have worked off what came before.
            alone = cluster.Bench(*gets)["p99_us"]
            with flood(cluster, greedy) as own:
                stolen, began = StolenSeconds(), time.monotonic()
                beside = cluster.Bench(*gets)
                stolen = 100 * (StolenSeconds() - stolen) / (time.monotonic() - began)
            yield {"alone_p99_ms": alone / 1000, "beside_p99_ms": beside["p99_us"] / 1000, "ratio": beside["p99_us"] / alone,
                   "errors": sum(beside["errors"].values()), "flood_per_second": own.get("ops_per_second", 0),
                   "stolen_per_cent": stolen}  # From 1 on, the p99 may be the host's.
