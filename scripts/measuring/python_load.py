"""Calls of the Python package that PYTHONPATH names, at RINGFORT_SEEDS. Prints how many were made in a second.

usage: python_load.py LOAD SECONDS
"""

import concurrent.futures
import importlib
import os
import sys
import time

KEYS = [("python", f"{number:03}") for number in range(100)]
VALUE = bytes(100)
CALLS = {"get": lambda store, key: store.get(key).value, "put": lambda store, key: store.put(key, VALUE),
         "scan": lambda store, key: list(store.scan(key[0]))}
# Name: its call, how many threads make it, and whether another one computes meanwhile.
LOADS = {f"{name}-{threads}{'-busy' * busy}": (call, threads, busy)
         for name, call in CALLS.items() for threads, busy in ((1, False), (16, False), (1, True))}


def Repeat(call, store, end):
    """Returns how often it was made."""
    count = 0
    while time.monotonic() < end:
        call(store, KEYS[count % len(KEYS)])
        count += 1
    return count


def PerSecond(call, threads, busy, seconds):
    with (importlib.import_module("ringfort").connect(os.environ["RINGFORT_SEEDS"]) as store,
          concurrent.futures.ThreadPoolExecutor(threads) as pool):
        store.put_many(dict.fromkeys(KEYS, VALUE))
        began = time.monotonic()
        counts = [pool.submit(Repeat, call, store, began + seconds) for _ in range(threads)]
        while busy and not counts[0].done():
            sum(range(1000))
        return sum(count.result() for count in counts) / (time.monotonic() - began)


if __name__ == "__main__":
    print(PerSecond(*LOADS[sys.argv[1]], float(sys.argv[2])))
