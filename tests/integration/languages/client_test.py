"""The Python package against the cluster whose node RINGFORT_SEEDS names."""

import concurrent.futures
import copy
import gc
import os
import pickle
import sys
import threading
import time
import unittest
import unittest.mock

import ringfort


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.store = ringfort.connect(os.environ["RINGFORT_SEEDS"])
        self.addCleanup(self.store.close)

    def test_entries(self):
        key = ("python", b"\x00\xff")
        version = self.store.put(key, b"a\x00b")
        self.assertEqual(self.store.get(key), ringfort.Found(b"a\x00b", version))
        self.assertGreater(self.store.put(key, "ä", if_version=version), version)
        with self.assertRaises(ringfort.ConditionFailed) as caught:
            self.store.put(key, "lost", if_version=version)
        self.assertEqual(caught.exception.effect, ringfort.Effect.NOT_APPLIED)
        self.assertEqual(self.store.get(key).value.decode(), "ä")
        self.store.delete(key)
        self.assertIsNone(self.store.get(key))

    def test_counters_and_batches(self):
        self.assertEqual(self.store.increment("visits", 2, initial=40), 42)
        with self.assertRaises(ringfort.ConditionFailed):
            self.store.increment("visits", 1, ceiling=42)
        batch = ringfort.Batch("order").put("1", "tea").put("2", "cup", if_absent=True).increment("n").increment("n")
        self.assertEqual(self.store.write(batch).counters, (1, 2))
        with self.assertRaises(ringfort.ConditionFailed):
            self.store.write(batch)
        self.store.write(ringfort.Batch("order").check("1", if_present=True).delete("2"))
        self.assertEqual([entry.sort_key for entry in self.store.scan("order")], [b"1", b"n"])

    def test_scans_go_over_pages(self):
        entries = [(("list", f"{i:03}"), str(i)) for i in range(50)]
        self.assertTrue(all(isinstance(version, int) for version in self.store.put_many(entries)))
        found = list(self.store.scan("list", begin="010", end="040", page=7))
        self.assertEqual([entry.value for entry in found], [str(i).encode() for i in range(10, 40)])
        self.assertEqual([entry.value for entry in self.store.scan("list", end="002", keys_only=True)], [b"", b""])
        found = list(self.store.scan("list", prefix="02", reverse=True, page=3))
        self.assertEqual([entry.value for entry in found], [str(i).encode() for i in range(29, 19, -1)])
        self.assertLessEqual({entry[0] for entry in entries},
                             {(e.shard_key.decode(errors="replace"), e.sort_key.decode(errors="replace"))
                              for e in self.store.scan_all(page=9)})

    def test_errors_are_pickled_and_handles_are_not_copied(self):
        self.store.put("pickled", "v")
        for call in (lambda: self.store.put("pickled", "v", if_absent=True), lambda: self.store.get("k" * 2000)):
            with self.assertRaises(ringfort.Error) as raised:
                call()
            again = pickle.loads(pickle.dumps(raised.exception))
            self.assertEqual((type(again), str(again), vars(again)),
                             (type(raised.exception), str(raised.exception), vars(raised.exception)))
        error = ringfort.Unavailable("Unavailable", "why", ringfort.Effect.UNKNOWN, 0.5)
        self.assertEqual(str(copy.copy(error)), str(error))
        for handle in (self.store, ringfort.Batch("k")):
            self.assertRaises(TypeError, copy.copy, handle)

    def test_many(self):
        keys = [f"many-{i}" for i in range(1000)]
        self.store.put_many((key, key) for key in keys)
        found = self.store.get_many([*keys, "absent"])
        self.assertEqual([each.value for each in found[:-1]], [key.encode() for key in keys])
        self.assertIsNone(found[-1])
        self.store.delete_many(keys)
        self.assertEqual(self.store.get_many(keys), [None] * len(keys))

    def test_entries_end(self):
        self.store.put("session", "Ada", ttl=0.4)
        self.assertAlmostEqual(self.store.get("session").ttl, 0.3, delta=0.2)
        self.assertIsInstance(self.store.touch("session", None), int)
        self.assertIsNone(self.store.get("session").ttl)
        self.store.touch("session", 0.2)
        time.sleep(0.25)
        self.assertIsNone(self.store.get("session"))
        self.assertIsNone(self.store.touch("session", 1))
        self.assertEqual(self.store.increment("hits", ttl=60), 1)
        self.store.write(ringfort.Batch("hits").touch("", 30).put("other", "", ttl=30))
        self.assertLess(self.store.get("hits").ttl, 31)
        with self.assertRaises(ringfort.InvalidArgument):
            self.store.put("session", "Ada", ttl=0)

    def test_ranges_are_deleted_and_reads_may_be_a_little_old(self):
        self.store.put_many((("range", f"{i:03}"), "v") for i in range(300))
        self.assertIsNotNone(self.store.get(("range", "007"), max_age=1))
        self.assertEqual(len(list(self.store.scan("range", max_age=0.2))), 300)
        self.store.delete_range("range", begin="010", end="290")
        self.store.write(ringfort.Batch("range").delete_range(prefix="29").put("new", "v"))
        self.assertEqual([entry.sort_key for entry in self.store.scan("range")],
                         [f"{i:03}".encode() for i in range(10)] + [b"new"])
        written = self.store.write(ringfort.Batch("range").put("new", "w").delete("absent"), return_previous=True)
        self.assertEqual([found and found.value for found in written.previous], [b"v", None])
        self.store.delete_range("range")
        self.assertEqual(list(self.store.scan("range")), [])
        with self.assertRaises(ringfort.InvalidArgument):
            self.store.delete_range("range", begin="b", end="a")
        with self.assertRaises(ringfort.InvalidArgument):
            self.store.get("range", max_age=1, any_replica=True)

    def test_threads_share_a_client(self):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            numbers = sorted(pool.map(lambda _: self.store.increment("together"), range(200)))
        self.assertEqual(numbers, list(range(1, 201)))

    def test_a_call_lets_go_of_the_interpreters_lock_only_to_wait(self):
        """The run: beside a thread that computes, a scan waited for the lock again and again while it read its page."""
        def count():
            while not stopped.wait(0.0001):
                turns.append(None)

        self.store.put_many({("page", str(i)): "v" for i in range(1000)})
        self.addCleanup(sys.setswitchinterval, sys.getswitchinterval())
        sys.setswitchinterval(10)
        turns, stopped, read = [], threading.Event(), ringfort._entries
        self.addCleanup(stopped.set)
        threading.Thread(target=count).start()

        def read_alone(answer):
            before = len(turns)
            entries = read(answer)
            self.assertEqual(len(turns), before)
            return entries

        with unittest.mock.patch("ringfort._entries", side_effect=read_alone) as reading:
            self.assertEqual(len(list(self.store.scan("page"))), 1000)
        reading.assert_called()
        before = len(turns)
        for _ in range(50):
            self.store.put("page", "v")
        self.assertGreater(len(turns), before)

    def test_threads_share_a_batch(self):
        def fill(batch, thread):
            for i in range(500):
                batch.put(f"{thread}/{i}", b"v" * 1000)

        for _ in range(10):
            batch = ringfort.Batch("shared")
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                list(pool.map(fill, [batch] * 8, range(8)))
            self.store.write(batch)
            self.assertEqual(len(list(self.store.scan("shared", keys_only=True))), 4000)
            self.store.delete_range("shared")

    def test_a_client_is_closed_while_other_threads_use_it(self):
        def work(store):
            with self.assertRaises(ringfort.Error):
                while True:
                    store.put("closing", b"v" * 1_000_000)

        for _ in range(30):
            with concurrent.futures.ThreadPoolExecutor(8) as pool:
                with ringfort.connect(os.environ["RINGFORT_SEEDS"]) as store:
                    ends = [pool.submit(work, store) for _ in range(8)]
                    time.sleep(0.002)
                for end in ends:
                    end.result()

    def test_what_makes_no_sense_is_refused(self):
        with self.assertRaises(ringfort.TooLarge):
            self.store.put("k" * 2000, "")
        with self.assertRaises(ringfort.InvalidArgument):
            self.store.increment("n", 1 << 63)
        with self.assertRaises(ringfort.InvalidArgument):
            self.store.get("n", timeout=0)
        with self.assertRaises(TypeError):
            self.store.put("n", 1)
        with self.assertRaises(ringfort.InvalidArgument):
            list(self.store.scan("n", page=0))

    def test_keys_are_not_taken_apart(self):
        self.store.put_many({("user:17", "name"): "Ada", "de": "Germany"})
        found = self.store.get_many([("user:17", "name"), "de"])
        self.assertEqual([one and one.value for one in found], [b"Ada", b"Germany"])
        self.assertRaises(TypeError, self.store.put_many, ("de", "fr"))
        self.assertRaises(TypeError, self.store.get_many, "de")
        self.assertRaises(TypeError, self.store.delete_many, "de")

    def test_a_put_in_a_batch_keeps_a_time_to_live(self):
        self.store.put(("lasts", "a"), "1", ttl=60)
        self.store.write(ringfort.Batch("lasts").put("a", "2", keep_ttl=True))
        self.assertIsNotNone(self.store.get(("lasts", "a")).ttl)

    def test_a_child_of_fork_connects_anew(self):
        self.store.put("forked", "1")
        child = os.fork()
        if child == 0:
            try:
                self.store.get("forked")
            except ringfort.InvalidArgument as error:
                if error.effect != ringfort.Effect.NOT_APPLIED:
                    os._exit(3)
                with ringfort.connect(os.environ["RINGFORT_SEEDS"]) as own:
                    os._exit(0 if own.get("forked").value == b"1" else 2)
            os._exit(1)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 0)
        self.assertEqual(self.store.get("forked").value, b"1")

    def test_a_connect_that_is_interrupted_leaves_no_thread(self):
        threads = set(os.listdir("/proc/self/task"))
        with unittest.mock.patch("ringfort._error", side_effect=KeyboardInterrupt), self.assertRaises(KeyboardInterrupt):
            ringfort.connect(os.environ["RINGFORT_SEEDS"])
        gc.collect()
        deadline = time.monotonic() + 10  # A thread that was joined may still be listed.
        while set(os.listdir("/proc/self/task")) - threads:
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.01)

    def test_no_cluster(self):
        with self.assertRaises(ConnectionError):
            ringfort.connect("127.0.0.1:1", timeout=0.5)
        with ringfort.connect(os.environ["RINGFORT_SEEDS"]) as store:
            store.put("closed", "1")
        with self.assertRaises(ringfort.InvalidArgument):
            store.get("closed")


class TlsTest(unittest.TestCase):
    """RINGFORT_TLS has the certificate of a reader, RINGFORT_TOKEN is a writer's."""

    def test_rights(self):
        seeds, tls, token = (os.environ[f"RINGFORT_{name}"] for name in ("SEEDS", "TLS", "TOKEN"))
        with ringfort.connect(seeds, tls=tls, token=token, timeout=20) as writer, ringfort.connect(seeds, tls=tls) as reader:
            writer.put("secret", "1")
            with self.assertRaises(ringfort.PermissionDenied):
                reader.put("secret", "2")
            self.assertEqual(reader.get("secret").value, b"1")
        for wrong in ({}, {"tls": tls, "token": "forged"}):
            with self.assertRaises(ringfort.Unauthenticated):
                ringfort.connect(seeds, **wrong)


if __name__ == "__main__":
    unittest.main()
