"""Types what ringfort-bench and scripts/bench offer. No speed is judged, only that its figure is there.

usage: bench_test.py ROOT [CLASS]      (RINGFORT_BIN_DIR names the folder of the binaries)
"""

import contextlib
import io
import json
import os
import pathlib
import runpy
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock
import xml.etree.ElementTree

sys.path.insert(0, sys.argv.pop(1) + "/scripts")
from measuring import floods, long_load, store_soak, syscalls  # noqa: E402
from measuring.cluster import BIN, ROOT, Cluster, Output, Until  # noqa: E402
from measuring.faulty_disk import SlowDiskCluster  # noqa: E402

SANITIZED = b"libjemalloc" not in (BIN / "ringfortd").read_bytes()
SHORT = ("--keys=200", "--seconds=600ms", "--warmup=10ms")


class TimedTest(unittest.TestCase):
    """These need the machine to themselves."""

    def assertFails(self, cluster, why, *words):
        with self.assertRaises(subprocess.CalledProcessError) as failed:
            cluster.Bench(*words, *SHORT)
        self.assertIn(why, failed.exception.stderr)

    @unittest.skipIf(SANITIZED, "no deadline of 300 ms holds")
    def test_a_thread_that_puts_too_fast_gets_some_through(self):
        words = [ROOT / "scripts/measure", "goodput", "--seconds=1"]
        self.assertGreater(float(Output([*words, "--case=2"]).split(" a second, ")[1].split()[0]), 0.02)
        self.assertIn("there is no case 99", subprocess.run([*words, "--case=99"], capture_output=True, text=True).stderr)

    @unittest.skipUnless(syscalls.CanCount(), "needs perf and root")
    @unittest.skipIf(SANITIZED, "what goes in one send depends on the speed of the code")
    def test_puts_share_their_sends(self):
        words = "syscalls --only=put-64 --rounds=1 --seconds=1 --format=json"
        one_loop = os.environ | {"RINGFORT_NODE_FLAGS": "--io_threads=1"}
        nodes, _ = json.loads(Output([ROOT / "scripts/bench", *words.split()], env=one_loop))["syscalls"]
        self.assertLessEqual(nodes["sends"], 60)  # For 100 puts (decision 0051).

    def test_loads(self):
        with Cluster(shards=4) as cluster:
            plot = cluster.home / "plot.svg"
            ran = cluster.Bench("scan", *SHORT, "--distribution=zipfian", "--key_bytes=300", f"--plot={plot}")
            self.assertEqual((ran["values_checked"], ran["values_wrong"]), (ran["answered"], 0))
            self.assertEqual([node for node, cpu in ran["cpu_seconds_per_million"]["nodes"].items() if cpu > 0], ["1", "2", "3"])
            self.assertEqual(len(xml.etree.ElementTree.parse(plot).findall("{*}path[@class='series']")), 3)
            self.assertFails(cluster, "give another --plot", "put", f"--plot={plot}/below-a-file.svg")

            self.assertFails(cluster, "no request succeeded", "get", "--phase=run")
            self.assertFails(cluster, "leave out --plot", "get", "--phase=load", f"--plot={plot}")
            self.assertGreater(cluster.Bench("get", *SHORT, "--phase=load")["keys_per_second"], 0)
            self.assertEqual(cluster.Bench("mixed", *SHORT, "--phase=run")["errors"], {})
            for workload in "ef":
                ran = cluster.Bench("ycsb", f"--workload={workload}", *SHORT, "--blocking", "--clients=2")
                self.assertEqual((ran["workload"], ran["distribution"], ran["errors"], len(ran["kinds"])), (workload, "zipfian", {}, 2))
            ran = cluster.Bench("mixed", *SHORT, "--prefix=sizes/", "--value_bytes_max=100000")
            self.assertEqual((ran["value_bytes_max"], ran["errors"], ran["values_wrong"]), (100_000, {}, 0))
            self.assertFails(cluster, "did not find what a load writes", "get", "--phase=run", "--value_bytes_max=100000")
            self.assertFails(cluster, "is below --value_bytes", "put", "--value_bytes_max=99")
            self.assertFails(cluster, "which is 0", "put", "--value_bytes=0", "--value_bytes_max=99")
            self.assertFails(cluster, "leave out --blocking or --rate", "put", "--blocking", "--rate=1")
            self.assertFails(cluster, "at most 65,536 requests", "get", "--value_bytes=8", "--outstanding=65537")
            self.assertFails(cluster, "at most 4,096 threads", "put", "--blocking", "--outstanding=4097")
            self.assertFails(cluster, "no request succeeded: TooLarge", "put", "--prefix=" + "p" * 1024)
            self.assertNotEqual(*(cluster.Ctl("get", key)["value_base64"][12:] for key in ("bench/1", "bench/2")))
            for wrong in ("another value", ""):
                cluster.Ctl("put", "bench/199", wrong)
                self.assertFails(cluster, "did not find what a load writes", "get", "--phase=run", "--distribution=latest")

    @unittest.skipIf(SANITIZED, "a sanitizer copies by itself")
    def test_a_large_value_is_copied_as_often_as_decision_0061_says(self):
        words = "copies --only=1-MB --format=json"
        get, put = json.loads(Output([ROOT / "scripts/bench", *words.split()]))["copies"]
        for found, least, most in (get["client"], 1, 1.9), (get["nodes"], 1, 2.9), (put["client"], 1, 1.9), (put["nodes"], 9, 10.8):
            self.assertTrue(least <= found <= most, (get, put))

    @unittest.skipIf(SANITIZED, "a sanitizer copies by itself")
    def test_a_get_copies_a_small_value_once(self):
        words = "copies --only=4-KB --format=json"
        get, _ = json.loads(Output([ROOT / "scripts/bench", *words.split()]))["copies"]
        self.assertTrue(0.99 <= get["nodes"] <= 1.5, get)

    @unittest.skipIf(SANITIZED, "the node would not keep the rate")
    def test_long_load(self):
        self.assertGreater(long_load.LongLoad("2-MiB", BIN, seconds=3, keys=10_000)["compacted_per_flushed"], 0)

    def test_clients_at_a_fixed_rate_take_turns(self):
        with Cluster(shards=4) as cluster:
            ran = cluster.Bench("put", "--rate=10", "--clients=10", "--warmup=600ms", "--seconds=2s", "--interval=250ms")
            self.assertGreaterEqual(sum(interval["ok"] > 0 for interval in ran["intervals"]), 6)
            self.assertAlmostEqual(ran["ops_per_second"], 10, delta=2)

    def test_many_clients_that_cannot_keep_their_rate_end_in_time(self):
        with Cluster(shards=4) as cluster:
            ran = cluster.Bench("get", "--keys=200", "--rate=10000000", "--clients=100", "--outstanding=1000", "--warmup=1ms", "--seconds=1s")
            self.assertLess(ran["seconds"], 4)
            # Without that bound they may starve the nodes. Then the last requests end at their deadline.
            ran = cluster.Bench("get", "--keys=200", "--rate=10000000", "--clients=100", "--timeout=1s", "--warmup=1ms", "--seconds=1s")
            self.assertLess(ran["seconds"], 4)

    def test_a_rate_keeps_within_outstanding_and_counts_the_wait(self):
        with Cluster(shards=4) as cluster:
            with cluster.Under(("put", "--rate=500", "--outstanding=10", "--timeout=500ms")) as ran:
                with cluster.Frozen():
                    time.sleep(1.5)
                time.sleep(1)
            self.assertTrue(0 < sum(ran["errors"].values()) < 100, ran["errors"])  # 500 without the bound.
            self.assertGreater(ran["max_us"], 1e6)

    def test_a_rate_that_the_program_cannot_keep_is_said(self):
        with Cluster(shards=4) as cluster:
            ran = cluster.Bench("get", "--keys=200", "--rate=10000000", "--warmup=1s", "--seconds=300ms")
            self.assertGreater(ran["not_begun"], 1_000_000)
            self.assertGreater(ran["ok"] + sum(ran["errors"].values()), 0)

    def test_a_shard_that_is_down_does_not_count_for_the_others(self):
        cluster = Cluster(shards=16)
        cluster.config.write_text(cluster.config.read_text().replace("replicas: 3", "replicas: 1"))
        with cluster:
            file = cluster.home / "ledger.txt"
            cluster.Bench("ledger", "--seconds=300ms", f"--file={file}")
            with file.open("a") as more:
                more.writelines(f"never-written/{i} 0 0 0\n" for i in range(50_000))
            cluster.Do("pause", "3")
            with self.assertRaises(subprocess.CalledProcessError) as failed:
                cluster.Bench("probe", "--seconds=300ms", "--timeout=4s")
            shards = json.loads(failed.exception.stdout)["shards"]
            self.assertEqual({(shard["writes"] > 0, shard["longest_ms"] < 3000) for shard in shards}, {(True, True), (False, False)})
            began = time.monotonic()
            with self.assertRaises(subprocess.CalledProcessError) as failed:
                cluster.Bench("ledger-check", f"--file={file}", "--timeout=1s")
            self.assertIn("keys could not be read", failed.exception.stderr)
            self.assertLess(time.monotonic() - began, 60)  # A timeout for each batch of reads would be 200 s.

    def test_a_stall_that_begins_in_the_warmup_is_counted(self):
        with Cluster(shards=4) as cluster:
            words = [BIN / "ringfort-bench", "put", "--keys=200", "--warmup=2s", "--seconds=1s", "--timeout=30s", "--format=json"]
            with subprocess.Popen(words, env=cluster.env, stdout=subprocess.PIPE) as bench:
                Until(lambda: subprocess.run([BIN / "ringfortctl", "get", "bench/1"], env=cluster.env, capture_output=True,
                                             check=False).returncode == 0, "nothing was put")
                with cluster.Frozen():
                    time.sleep(3)
                self.assertGreater(json.loads(bench.communicate()[0])["max_us"], 2.5e6)

    def Stalled(self, key, seconds, *words):
        """Exit code and figures of a load whose nodes stand still for so long, from when it has written that key."""
        with Cluster(shards=4) as cluster, subprocess.Popen([BIN / "ringfort-bench", *words, "--format=json"], env=cluster.env,
                                                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as bench:
            Until(lambda: subprocess.run([BIN / "ringfortctl", "get", key], env=cluster.env, capture_output=True,
                                         check=False).returncode == 0, "nothing was written")
            with cluster.Frozen():
                time.sleep(seconds)
            out, _ = bench.communicate()
        return bench.returncode, json.loads(out)

    def test_a_stall_that_outlasts_a_pattern_is_counted(self):
        code, ran = self.Stalled("pattern/hot-key", 6, "pattern", "--name=hot-key", "--seconds=3s", "--timeout=4s")
        self.assertEqual(code, 5)  # Unavailable.
        self.assertNotEqual(ran["errors"], {})

    def test_a_rate_is_of_the_time_that_was_asked_for(self):
        _, ran = self.Stalled("bench/0", 6, "put", "--keys=1", "--warmup=1ms", "--seconds=3s", "--timeout=4s")
        self.assertGreater(ran["seconds"], 3.5)
        self.assertAlmostEqual(ran["ops_per_second"] * 3, ran["ok"], delta=64.5)  # The warm-up's puts, and rounding.
        self.assertLessEqual(ran["answered"], ran["ok"] + 64)  # Those of the warm-up; no timeout is an answer.
        self.assertNotEqual(ran["errors"], {})


class BenchTest(unittest.TestCase):
    def test_a_key_that_it_has_loaded_and_that_is_gone_is_wrong(self):
        with Cluster(shards=4) as cluster:
            words = [BIN / "ringfort-bench", "get", "--keys=2", "--seconds=60s", "--warmup=10ms", "--interval=100ms"]
            with subprocess.Popen(words, env=cluster.env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as bench:
                self.assertIn("loaded", bench.stderr.readline())
                cluster.Ctl("delete", "bench/1")
                self.assertTrue(any("NotFound" in line for line in bench.stdout))
                bench.send_signal(signal.SIGINT)
                self.assertIn("did not find what a load writes", bench.communicate()[1])
            self.assertEqual(bench.returncode, 1)

    def test_a_value_that_begins_right_may_be_wrong(self):
        with Cluster(shards=4) as cluster:
            file = cluster.home / "value"
            for wrong in (bytes(8), bytes(100)):
                file.write_bytes(wrong)
                cluster.Ctl("put", "bench/0", f"--file={file}")
                with self.assertRaises(subprocess.CalledProcessError) as failed:
                    cluster.Bench("get", "--keys=1", *SHORT[1:], "--phase=run")
                self.assertIn("did not find what a load writes", failed.exception.stderr)

    def test_requests_that_fail_give_no_figure(self):
        with Cluster(shards=4) as cluster:
            cluster.Bench("get", "--keys=100", "--phase=load")
            with self.assertRaisesRegex(ChildProcessError, "NotFound"):
                cluster.BenchWithoutErrors("get", *SHORT, "--phase=run")

    def test_the_status_tells_what_goes_together(self):
        with Cluster(shards=1) as cluster:
            cluster.Bench("put", *SHORT, "--outstanding=256")
            Until(lambda: len(cluster.Ctl("status", "--latency").get("latency", ())) == 3, "the nodes told no latencies")
            nodes = cluster.Ctl("status", "--latency")["latency"].values()
            for what in ("turn", "log_write", "sync", "send"):
                self.assertGreater(max(node[f"entries_per_{what}"] for node in nodes), 1, what)

    def test_patterns(self):
        with Cluster(shards=4) as cluster:
            for name in ("queue", "carts", "hot-key", "hot-shard", "counters", "beside-large", "beside-scans", "touches"):
                # So many of counters have more increments under way than a session may [session.counters].
                ran = cluster.Bench("pattern", f"--name={name}", "--outstanding=256", "--seconds=1s", "--timeout=30s")
                self.assertEqual(ran["errors"], {})
                self.assertGreater(ran["rounds_per_second"], 0)
                cluster.Ctl("verify", "--timeout=60s")

    def test_what_is_loaded_has_the_time_to_live(self):
        with Cluster(shards=4) as cluster:
            cluster.Bench("get", *SHORT, "--phase=load", "--ttl=1h")
            self.assertIn("ttl_ms", cluster.Ctl("get", "bench/0"))
            cluster.Bench("put", "--keys=1", *SHORT[1:], "--keep_ttl")
            self.assertIn("ttl_ms", cluster.Ctl("get", "bench/0"))

    def test_a_ledger_keeps_its_account(self):
        with Cluster(shards=4) as cluster:
            file = cluster.home / "ledger.txt"
            with subprocess.Popen([BIN / "ringfort-bench", "ledger", "--seconds=1m", f"--file={file}"], env=cluster.env) as writer:
                time.sleep(2)
                writer.terminate()
            self.assertGreater(cluster.Bench("ledger-check", f"--file={file}")["checked"], 0)
            with self.assertRaises(subprocess.CalledProcessError) as failed:
                cluster.Bench("ledger", "--seconds=300ms", f"--file={file}/below-a-file")
            self.assertEqual(json.loads(failed.exception.stdout)["violations"], [])

    def test_what_shows_nothing_does_not_pass(self):
        with Cluster(shards=4) as cluster:
            file = cluster.home / "ledger.txt"
            cluster.Bench("ledger", "--seconds=1s", f"--file={file}")
            file.write_text(file.read_text().splitlines(keepends=True)[0])
            for why, words in (("no write was acknowledged", ["ledger-check", f"--file={file}"]),
                               ("was not killed", ["failover", "--kills=1", "--cluster-script=/bin/true"])):
                with self.assertRaises(subprocess.CalledProcessError) as failed:
                    cluster.Bench(*words)
                self.assertIn(why, failed.exception.stderr)


class ScriptTest(unittest.TestCase):
    """Of the scripts that measure."""

    def test_a_frozen_client_was_at_work(self):
        with Cluster(shards=4, secure=True) as cluster, floods.Frozen(cluster, cluster.Client("greedy"), "get"):
            pass  # It raises where the load has ended by itself.

    def test_a_measurement_that_is_ended_leaves_nothing(self):
        with tempfile.TemporaryDirectory() as folder:
            with subprocess.Popen([ROOT / "scripts/measure", "idle", "--shards=4"], env=dict(os.environ, TMPDIR=folder)) as measure:
                Until(lambda: any(pathlib.Path(folder).glob("*/cluster/node-3.pid")), "no node was started")
                measure.send_signal(signal.SIGHUP)
            self.assertEqual(os.listdir(folder), [])

    def test_a_flag_that_a_measurement_would_not_use_is_refused(self):
        for words, why in ("grow --shards=1024", "usage: scripts/measure grow ["), ("idle --seconds=1,2", "not a number"):
            ended = subprocess.run([ROOT / "scripts/measure", *words.split()], capture_output=True, text=True)
            self.assertEqual(ended.returncode, 2)
            self.assertIn(why, ended.stderr)

    def assertScriptFails(self, why, words, **env):
        with self.assertRaises(subprocess.CalledProcessError) as failed:
            Output([ROOT / "scripts/bench", *words.split()], env=dict(os.environ, **env))
        self.assertIn(why, failed.exception.stderr)

    def test_the_callers_flags_reach_the_nodes(self):
        self.assertScriptFails("--write_buffer_mb", "compaction --rounds=1 --seconds=1", RINGFORT_NODE_FLAGS="--write_buffer_mb=1")

    def test_a_run_without_a_compaction_gives_no_figure(self):
        self.assertScriptFails("did not compact", "compaction --rounds=1 --seconds=1", RINGFORT_NODE_FLAGS="--write_buffer_mb=256")

    def test_nodes_without_page_cache_reads_give_no_figure_of_them(self):
        self.assertScriptFails("as was asked for", "uncached", RINGFORT_NODE_FLAGS="--page_cache_reads=false")

    def test_reads_of_a_slow_disk_overlap(self):
        """[node.disk-threads]"""
        keys = "--keys=6000", "--value_bytes=4000"
        with SlowDiskCluster(flags="--cache_mb=4 --write_buffer_mb=8 --disk_threads=8 --io_threads=1", read_us=20_000, shards=16) as cluster:
            def ThreadsAfter(pool, *load, outstanding=32):
                cluster.BenchWithoutErrors(*load, "--phase=run", f"--outstanding={outstanding}", "--seconds=600ms", "--warmup=1ms", "--timeout=30s")
                return [path.read_text().strip() for path in pathlib.Path(f"/proc/{cluster.Pids()[0]}/task").glob("*/comm")].count(pool)

            for load in ("get", *keys), ("scan", *keys, "--prefix=scan/"):
                cluster.Bench(*load, "--phase=load", "--timeout=30s")
            self.assertEqual(ThreadsAfter("pool", "get", *keys, outstanding=3), 4 + 3)
            self.assertEqual(ThreadsAfter("pool", "scan", *keys, "--prefix=scan/"), 8)
            self.assertEqual(ThreadsAfter("apply", "put", "--keep_ttl", *keys), 8)

    def test_script(self):
        words = "floods --only=handshakes --rounds=1 --seconds=1 --format=json"
        [row] = json.loads(Output([ROOT / "scripts/bench", *words.split()]))["floods"]
        self.assertEqual(row["errors"], 0)
        self.assertGreater(row["ratio"], 0)

    @unittest.skipUnless(syscalls.CanCount(), "needs perf and root")
    def test_syscalls(self):
        words = "syscalls --only=put-1 --rounds=1 --seconds=1 --format=json"
        nodes, client = json.loads(Output([ROOT / "scripts/bench", *words.split()]))["syscalls"]
        # A put that is alone shares nothing. So fewer would mean that a call is not counted.
        for column in ("sends", "receives"):
            self.assertGreaterEqual(client[column], 100)
            self.assertGreaterEqual(nodes[column], 300)
        self.assertGreaterEqual(nodes["syncs"], 200)
        nodes, client = json.loads(Output([ROOT / "scripts/bench", *words.replace("put-1", "blocking-get-1").split()]))["syscalls"]
        self.assertLess(nodes["polls"], 1.7 * nodes["receives"])  # Decision 0074.
        self.assertGreater(client["futexes"], 0)

    def test_more_than_5_percent_more_instructions_fail(self):
        def Compare(put):
            counts = [{"put": put, "get": 100}, {"put": 1000, "get": 100}]
            with (unittest.mock.patch("measuring.instructions.Instructions", side_effect=counts),
                  unittest.mock.patch("measuring.cluster.StopPolitely"), unittest.mock.patch("shutil.which"),
                  unittest.mock.patch("sys.argv", ["bench", "instructions", f"--against={BIN}"])):
                runpy.run_path(str(ROOT / "scripts/bench"), run_name="__main__")

        Compare(put=1050)
        with self.assertRaisesRegex(SystemExit, "a put takes"):
            Compare(put=1051)

    def test_paired(self):
        for name, load in ("paired", "put-64"), ("cold-log", "put-16"):
            words = f"{name} --only={load} --rounds=1 --seconds=1 --format=json"
            rows = json.loads(Output([ROOT / "scripts/bench", *words.split(), f"--against={BIN}"]))[name]
            self.assertEqual([(row["figure"], row["errors"]) for row in rows], [("per_second", 0), ("p99", 0), ("nodes_cpu", 0), ("client_cpu", 0)])

    @unittest.skipIf(SANITIZED, "their loads would take minutes")
    def test_tables(self):
        for words, column, rows, figure in (("ycsb", "workload", list("abcdef"), "times_its_mix"),
                                            ("python --only=scan-1-busy", "store", ["ringfort"], "per_second"),
                                            ("growth --only=nodes", "is", [1, 3, 5, 7], "put_cpu_us")):
            [table] = json.loads(Output([ROOT / "scripts/bench", *words.split(), "--rounds=1", "--seconds=1", "--format=json"])).values()
            self.assertEqual([row[column] for row in table if row[figure] > 0], rows)

    @unittest.skipIf(SANITIZED, "its loads would take minutes")
    def test_a_round_of_the_store_soak(self):
        with tempfile.TemporaryDirectory() as folder:
            out = pathlib.Path(folder)
            self.assertTrue(store_soak.Round(out, seed=3, seconds=8))
            with unittest.mock.patch.object(store_soak, "LARGE_LOADS", ["get --phase=run --prefix=absent/"]), contextlib.redirect_stdout(io.StringIO()) as said:
                self.assertFalse(store_soak.Round(out, seed=3, seconds=1))
            self.assertIn("NotFound", said.getvalue())
            self.assertTrue((out / "node-1.log").exists())


if __name__ == "__main__":
    unittest.main()
