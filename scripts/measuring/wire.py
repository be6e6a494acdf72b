"""The loopback as one wire that all share."""

import contextlib
import os
import pathlib
import sys

from measuring.cluster import Output

OWN_NETWORK = "RINGFORT_MEASURE_OWN_NETWORK"


def LoopbackBytes():
    for line in pathlib.Path("/proc/net/dev").read_text().splitlines():
        name, _, rest = line.partition(":")
        if name.strip() == "lo":
            return int(rest.split()[0])
    raise RuntimeError("this machine has no loopback interface 'lo'")


def EnterOwnNetwork():
    """Starts this script anew in a network namespace of its own, unless that has been done. Needs root."""
    if OWN_NETWORK not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], os.environ | {OWN_NETWORK: "1"})
    Output(["ip", "link", "set", "lo", "up", "mtu", "9000"])


@contextlib.contextmanager
def SlowWire(mbit):
    """For as long as the block runs."""
    assert OWN_NETWORK in os.environ, "it would slow down the machine's own loopback"
    Output(["tc", "qdisc", "add", "dev", "lo", "root", "tbf", "rate", f"{mbit}mbit", "burst", "100k", "latency", "10ms"])
    try:
        yield
    finally:
        Output(["tc", "qdisc", "del", "dev", "lo", "root"])
