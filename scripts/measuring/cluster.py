"""A cluster that is started for one measurement, and wiped after it."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("RINGFORT_BIN_DIR", ROOT / "build/release/bin")).resolve()
WARM_S = 2  # Until a load has connected, written its keys and found its way.
WINDOW_S = 3


def Output(words, **how):
    """What the command prints. Raises CalledProcessError, with what it said, where it fails."""
    return subprocess.run(words, check=True, capture_output=True, text=True, stdin=subprocess.DEVNULL, **how).stdout


def StopPolitely():
    """From now on a kill, or a terminal that closes, ends the script as Ctrl-C does: what it has started is stopped."""
    def Stop(*_):
        for number in numbers:  # A terminal that closes says so twice.
            signal.signal(number, lambda *_: None)
        raise KeyboardInterrupt

    numbers = signal.SIGTERM, signal.SIGHUP
    for number in numbers:
        if signal.getsignal(number) != signal.SIG_IGN:  # As under nohup.
            signal.signal(number, Stop)


def Until(holds, what, seconds=60):
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what} within {seconds} s (are its ports free?)")
        time.sleep(0.1)


@contextlib.contextmanager
def Running(words, **how):
    """A process for as long as the block runs."""
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **how) as process:
        try:
            yield process
        finally:
            process.kill()


def ProcessorSeconds(pids):
    """By the processes' own clocks, as clock_getcpuclockid(3) names them: the ticks of /proc are too coarse for idle nodes."""
    return sum(time.clock_gettime(~int(pid) << 3 | 2) for pid in pids)


def StolenSeconds():
    """For how long the host has kept this virtual machine's processors waiting, on average."""
    return int(pathlib.Path("/proc/stat").read_text().split()[8]) / os.sysconf("SC_CLK_TCK") / os.cpu_count()


def Preloading(name):
    """What a process needs in its environment to begin with that library of BIN. As Machine::RunWith in tools/chaos/machine_faults.cc."""
    if not (BIN / name).exists():
        raise FileNotFoundError(f"there is no {BIN / name} (scripts/build makes it)")
    added = {"LD_LIBRARY_PATH": str(BIN), "LD_PRELOAD": name, "ASAN_OPTIONS": "verify_asan_link_order=0"}
    return {variable: ":".join(filter(None, (item, os.environ.get(variable)))) for variable, item in added.items()}


def Config(nodes, shards, first_port=7101):
    lines = [f'nodes {{ id: {i} address: "127.0.0.1:{first_port + i - 1}" zone: "zone-{i}" }}' for i in range(1, nodes + 1)]
    return "\n".join([f'cluster_name: "measured" shards: {shards} replicas: {min(nodes, 3)}', *lines, ""])


class Cluster:
    """Nodes on the ports from `first_port` on, by scripts/cluster. `programs` has the nodes' own; loads are always BIN's.

    The nodes get `flags`, and after them those of RINGFORT_NODE_FLAGS, which so have the last word.
    """

    def __init__(self, shards=64, nodes=3, programs=BIN, secure=False, flags="", first_port=7101, pin=False):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="ringfort-measure-"))
        self.shards = shards
        self.programs = programs
        self.flags = [*flags.split(), *os.environ.get("RINGFORT_NODE_FLAGS", "").split()]
        self.env = dict(os.environ, RINGFORT_CLUSTER_DIR=str(self.home / "cluster"), RINGFORT_BIN_DIR=str(programs),
                        RINGFORT_NODE_FLAGS=" ".join(self.flags), RINGFORT_SEEDS=f"127.0.0.1:{first_port}")
        self.certs = self.home / "cluster/certs"
        self.options = [option for option, wanted in (("--secure", secure), ("--pin", pin)) if wanted]
        self.env.pop("RINGFORT_TLS", None)
        if secure:
            self.env["RINGFORT_TLS"] = str(self.certs / "admin")
        self.config = self.home / "cluster.textproto"
        self.config.write_text(Config(nodes, shards, first_port))

    def __enter__(self):
        with contextlib.ExitStack() as failed:
            failed.callback(self.__exit__)
            self.Start()
            failed.pop_all()
        return self

    def __exit__(self, *_):
        self.Do("down", "--wipe")
        shutil.rmtree(self.home)

    def Start(self, **env):
        self.Do("up", f"--config={self.config}", *self.options, **env)

    def Do(self, *words, **env):
        Output([ROOT / "scripts/cluster", *words], env=self.env | env, start_new_session=words[0] == "down")  # That is to end its work.

    def Pids(self):
        return [int(path.read_text()) for path in sorted((self.home / "cluster").glob("node-*.pid"))]

    def Rest(self):
        """Waits until the nodes take less than a tenth of a processor, for 10 s at most. Returns the processor seconds until then."""
        pids = self.Pids()
        first = last = ProcessorSeconds(pids)
        for _ in range(200):
            time.sleep(0.05)
            if (now := ProcessorSeconds(pids)) - last < 0.005:
                break
            last = now
        return last - first

    def Log(self, node):
        return (self.home / f"cluster/node-{node}.log").read_text()

    def KillAll(self):
        """As by a loss of power: none takes over from another."""
        pids = self.Pids()
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
        for node in range(1, len(pids) + 1):
            self.Do("kill", str(node))

    def Uncache(self, pattern):
        """These files of each node leave the page cache, as far as they are on the disk."""
        for path in filter(pathlib.Path.is_file, self.home.glob(f"cluster/node-*/{pattern}")):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # It may have got another name.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    @contextlib.contextmanager
    def Frozen(self, nodes=None):
        """These nodes, or all, stand still for as long as the block runs."""
        with contextlib.ExitStack() as frozen:
            for pid in [self.Pids()[node - 1] for node in nodes] if nodes else self.Pids():
                os.kill(pid, signal.SIGSTOP)
                frozen.callback(os.kill, pid, signal.SIGCONT)
            yield

    def Bench(self, *words, programs=BIN, **env):
        return json.loads(Output([programs / "ringfort-bench", *words, "--format=json"], env=self.env | env) or "{}")

    def Load(self, kind, *words):
        """Writes the keys of a load. They go in large batches, which may take long on a busy machine."""
        self.Bench(kind, "--timeout=60s", *words, "--phase=load")

    def BenchWithoutErrors(self, *words, **how):
        """For a figure that would look better if requests failed."""
        ran = self.Bench(*words, **how)
        if ran["errors"]:
            raise ChildProcessError(f"requests failed: {ran['errors']} (run it by hand: ringfort-bench {' '.join(words)})")
        return ran

    def Ctl(self, *words):
        return json.loads(Output([BIN / "ringfortctl", *words, "--format=json"], env=self.env))

    def Client(self, name):
        """The flag with which a load is a new service of that name."""
        Output([BIN / "ringfortctl", "certs", "client", self.certs, name, "--role=readwrite"])
        return f"--tls={self.certs / name}"

    @contextlib.contextmanager
    def Under(self, load):
        """Load for as long as the block runs; its figures are in what it yields when the block is left."""
        words = [BIN / "ringfort-bench", *load, "--format=json", "--seconds=30m", f"--interval={WINDOW_S}s"]
        process = subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, env=self.env)
        figures = {}
        try:
            time.sleep(WARM_S)
            yield figures
        finally:
            process.send_signal(signal.SIGINT)
            out, _ = process.communicate()
        figures.update(json.loads(out))
        if figures["values_wrong"]:
            raise ChildProcessError(f"{figures['values_wrong']} values that the load read were wrong or missing (run it by hand: {words})")

    def Shards(self):
        return self.Ctl("status")["shards"]

    def Join(self, node):
        log = open(self.home / f"node-{node}.log", "w", encoding="utf-8")
        return subprocess.Popen([BIN / "ringfortd", "--join=127.0.0.1:7101,127.0.0.1:7102", f"--node={node}",
                                 f"--listen=127.0.0.1:{7100 + node}", f"--data_dir={self.home}/node-{node}",
                                 f"--nodes_on_machine={len(self.Pids())}", *self.flags],
                                stdout=log, stderr=log)
