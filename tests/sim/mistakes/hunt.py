#!/usr/bin/env python3
"""Runs the simulator with a planted mistake until that is found, and fails where one is not.

Each patch says in its head "Found within: N seeds", and "Found by: CHECKER" once or several times.
The seeds 1 to N are run, with 3 and with 5 nodes, until such a checker complains. The complaint of
another is shown, and is no find: it may have nothing to do with the mistake.

"Run with: FLAG" adds a flag of the simulator. "Begin at: seed K"
changes only their order, to K...N and 1...K-1: it names the seed that found a slow one last.
A change of the protocol moves those seeds; --write names them anew.
"""

import argparse
import os
import pathlib
import re
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
SECONDS = 20  # Of faults in each run, simulated.
SLOW_S = 10


def head_of(name):
    """What the patch says before its diff."""
    return (HERE / f"{name}.patch").read_text().split("\n--- ", 1)[0]


def seeds_of(name):
    """How many seeds the mistake may take."""
    head = head_of(name)
    found = re.search(r"^Found within: (\d+) seeds?$", head, re.MULTILINE)
    if not found:
        sys.exit(f"error: {name}.patch does not say 'Found within: N seeds' before its diff")
    return int(found.group(1))


def checkers_of(name):
    """Those whose complaint is a find."""
    checkers = re.findall(r"^Found by: (.+)$", head_of(name), re.MULTILINE)
    if not checkers:
        sys.exit(f"error: {name}.patch does not say 'Found by: CHECKER' before its diff")
    return checkers


def order_of(name):
    """All of its seeds, as ranges in the order in which they are run."""
    seeds = seeds_of(name)
    named = re.search(r"^Begin at: seed (\d+)$", head_of(name), re.MULTILINE)
    first = int(named.group(1)) if named else 1
    if not 1 <= first <= seeds:
        sys.exit(f"error: {name}.patch begins at seed {first} (name one from 1 to {seeds})")
    return [part for part in (range(first, seeds + 1), range(1, first)) if part]


def begin_at(name, seed):
    path = HERE / f"{name}.patch"
    text = re.sub(r"^Begin at: .*\n", "", path.read_text(), flags=re.MULTILINE)
    path.write_text(re.sub(r"^Found within: .*\n", rf"\g<0>Begin at: seed {seed}\n", text, flags=re.MULTILINE))


def hunt(bin_dir, name):
    """As hunt_among, for all of its seeds and only its checkers."""
    checkers = checkers_of(name)
    for seeds in order_of(name):
        while seeds:
            found, seed, checker, _, what = result = hunt_among(bin_dir, name, seeds)
            if not found:
                break
            if checker in checkers:
                return result
            print(f"no find: {name}, seed {seed}, {checker}: {what} (if the mistake causes that, add "
                  f"'Found by: {checker}'; else it is a bug)", flush=True)
            seeds = range(int(seed.split()[0]) + 1, seeds.stop)
    return False, "-", "NOT FOUND", "-", "none of its checkers noticed it"


def hunt_among(bin_dir, name, seeds):
    """Found or not, at which seed, by what, and after how many simulated seconds."""
    simulator = bin_dir / "ringfort-sim-planted"
    if not simulator.exists():
        sys.exit(f"error: there is no {simulator} (build it: cmake --build --target {simulator.name})")
    run = subprocess.run(
        [str(simulator), "--stop", "--nodes=3,5", f"--seconds={SECONDS}", f"--seed={seeds.start}",
         f"--runs={len(seeds)}", *re.findall(r"^Run with: (--\S+)$", head_of(name), re.MULTILINE)],
        env=dict(os.environ, RINGFORT_MISTAKE=name), capture_output=True, text=True)
    wrong = re.search(r"seed (\d+), (\d+) nodes: WRONG.*\n  (.*)", run.stdout)
    total = re.search(r"calls, (\d+) simulated s", run.stdout)
    if wrong:
        checker, _, what = wrong.group(3).partition(": ")
        return True, f"{wrong.group(1)} ({wrong.group(2)} nodes)", checker, total.group(1), what
    check = re.search(r"\S+: check failed: .*", run.stderr)
    if run.returncode != 0 and check:
        seed = re.search(r"--seed=(\d+) .*--nodes=(\d+)", run.stderr)
        return True, f"{seed.group(1)} ({seed.group(2)} nodes)", "a check in src/", "-", check[0]
    if run.returncode != 0:
        sys.exit(f"error: the simulator with {name} ended with {run.returncode}:\n{run.stderr}")
    return False, "-", "NOT FOUND", total.group(1), "no checker noticed it"


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bin", required=True, type=pathlib.Path, help="where ringfort-sim-planted is")
    parser.add_argument("--all", action="store_true", help="every mistake")
    parser.add_argument("--write", action="store_true", help="each patch is to begin at the seed that found it")
    parser.add_argument("names", nargs="*")
    args = parser.parse_args()
    names = sorted(path.stem for path in HERE.glob("*.patch")) if args.all else args.names
    if not names:
        parser.error("name mistakes, or give --all")

    rows = []
    for i, name in enumerate(names, 1):
        began = time.monotonic()
        found, seed, checker, simulated, what = hunt(args.bin, name)
        rows.append((name, seed, checker, simulated))
        took = time.monotonic() - began
        print(f"[{i}/{len(names)}] {name}: seed {seed}, {checker}: {what} ({took:.1f} s)", flush=True)
        if found and (number := int(seed.split()[0])) != order_of(name)[0].start:
            if args.write:
                begin_at(name, number)
            elif took > SLOW_S:
                print(f"slow hunt: {took:.0f} s (tests/sim/mistakes/hunt.py --bin={args.bin} --write {name})")

    titles = ("mistake", "found at seed", "by", "simulated s")
    widths = [max(len(row[i]) for row in [titles, *rows]) for i in range(4)]
    print()
    for row in [titles, *rows]:
        print("  ".join(text.ljust(width) for text, width in zip(row, widths)).rstrip())
    missed = [row[0] for row in rows if row[2] == "NOT FOUND"]
    if missed:
        sys.exit(f"error: not found: {', '.join(missed)} (strengthen faults, workload or checkers, "
                 "never the mistake)")


if __name__ == "__main__":
    main()
