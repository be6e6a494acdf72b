"""Types what ringfortctl does with tokens, large files and Ctrl-C, against real nodes with TLS.

usage: tools_test.py ROOT [PYTHON_PACKAGE]      (RINGFORT_BIN_DIR names the folder of the binaries)
"""

import contextlib
import fcntl
import importlib
import json
import os
import signal
import socket
import ssl
import subprocess
import sys
import time
import unittest

sys.path[:0] = [sys.argv[1] + "/scripts", *sys.argv[2:]]
from measuring.cluster import BIN, Cluster, Output, Until  # noqa: E402

SANITIZED = not sys.argv[2:]  # The interpreter could not load that library.


class ToolsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        # Under a sanitizer one value of 8 MiB takes a loop longer than the usual timeout.
        flags = "--lease_ms=1000 --election_timeout_ms=10000" if SANITIZED else ""
        cls.cluster = cls.enterClassContext(Cluster(shards=4, secure=True, flags=flags))

    def Ctl(self, *words):
        return Output([BIN / "ringfortctl", *words], env=self.cluster.env).strip()

    def Begin(self, *words):
        return subprocess.Popen([BIN / "ringfortctl", *words], env=self.cluster.env, text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def test_status_tells_of_certificates(self):
        self.assertIn("in 364 days", self.Ctl("status"))

    def test_a_start_that_fails_ends_though_nobody_reads_why(self):
        unread, full = os.pipe()
        self.addCleanup(os.close, unread)
        self.addCleanup(os.close, full)
        os.write(full, bytes(fcntl.fcntl(full, fcntl.F_GETPIPE_SZ)))
        self.assertEqual(subprocess.run([BIN / "ringfortd", "--no_such_flag"], stderr=full, timeout=20, check=False).returncode, 2)

    def test_tls_1_2_is_refused(self):
        context = ssl.create_default_context()
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        with socket.create_connection(("127.0.0.1", 7101), 10) as plain, self.assertRaisesRegex(ssl.SSLError, "PROTOCOL_VERSION"):
            context.wrap_socket(plain, server_hostname="node")

    def test_largest_values_are_imported_and_an_export_is_interrupted(self):
        file = self.cluster.home / "large.tsv"
        file.write_text("".join(f"large-{i}\t{'v' * (8 << 20)}\n" for i in range(12)))
        self.Ctl("import", file, "--timeout=60s")
        with self.Begin("export", "-") as export:
            export.stdout.read(1)
            export.send_signal(signal.SIGINT)
            self.assertIn("it was interrupted after", export.communicate()[1])

    def test_an_export_is_interrupted_while_no_node_answers(self):
        file = self.cluster.home / "pages.tsv"
        file.write_text("".join(f"page-{i}\t{'v' * 100_000}\n" for i in range(200)))
        self.Ctl("import", file, "--timeout=60s")
        self.addCleanup(self.Ctl, "status", "--wait=60s")
        with self.Begin("export", "-", "--timeout=30s") as export, contextlib.ExitStack() as frozen:
            export.stdout.read(1)
            frozen.enter_context(self.cluster.Frozen())
            with self.assertRaises(subprocess.TimeoutExpired):
                export.communicate(timeout=1)  # It writes what it has, and then waits.
            export.send_signal(signal.SIGINT)
            self.assertIn("it was interrupted after", export.communicate(timeout=10)[1])

    def test_doctor_tells_all_of_a_node_that_has_just_frozen(self):
        self.Ctl("status", "--wait=60s")
        self.addCleanup(self.Ctl, "status", "--wait=60s")
        # Not the meta group's primary: a new one would never have heard of it.
        meta_primary = json.loads(self.Ctl("shard", "meta", "--format=json"))["primary"]
        pid = self.cluster.Pids()[1 if meta_primary == 3 else 2]
        os.kill(pid, signal.SIGSTOP)
        self.addCleanup(os.kill, pid, signal.SIGCONT)
        with self.Begin("doctor") as doctor:
            out = doctor.communicate()[0]
        self.assertIn("accepts connections but does not finish a TLS handshake", out)
        self.assertIn("end its process (kill -9)", out)
        if not SANITIZED:  # With their long timeouts, some shards have no primary yet.
            self.assertIn("shards 0, 1, 2, 3, meta are one failure from losing the majority", out)

    def test_an_interrupted_import_says_how_far_it_came(self):
        with self.Begin("import", "-") as run:
            print("first\t1", file=run.stdin, flush=True)
            Until(lambda: self.Begin("get", "first").communicate()[0], "the line was not stored")
            run.send_signal(signal.SIGINT)
            self.assertIn("interrupted after line 1", run.stderr.read())

    def test_a_nodes_certificate_names_its_hosts(self):
        self.Ctl("certs", "node", self.cluster.certs, "9", "--hosts=nine.example,10.0.0.9,::9")
        made = self.cluster.certs / "node-9"
        self.assertIn("/node/9", self.Ctl("certs", "show", made))
        for asked, is_good in ("-verify_hostname=nine.example", True), ("-verify_ip=10.0.0.9", True), ("-verify_ip=10.0.0.8", False):
            verify = subprocess.run(["openssl", "verify", "-CAfile", made / "ca.crt", asked, made / "tls.crt"], capture_output=True, check=False)
            self.assertEqual(verify.returncode == 0, is_good, verify.stderr)
        with self.Begin("certs", "node", self.cluster.certs, "8", "--hosts=URI:spiffe://measured/node/1") as run:
            self.assertIn("neither a DNS name nor an IP address", run.communicate()[1])

    def test_a_node_that_comes_later_knows_what_was_revoked(self):
        certs = self.cluster.home / "other-certs"
        for words in ("init", certs, "other"), ("node", certs, "1"), ("client", certs, "cart"), ("revoke", certs, "cart"), ("node", certs, "2"):
            self.Ctl("certs", *words)
        for node in "node-1", "node-2":
            self.assertEqual((certs / node / "crl.pem").read_text(), (certs / "crl.pem").read_text())
        for file in certs.glob("ca.*"):
            file.unlink()
        with self.Begin("certs", "init", certs, "another") as run:
            self.assertIn("crl.pem is there already", run.communicate()[1])

    def test_a_renewed_certificate_is_revoked_by_its_path(self):
        certs = self.cluster.home / "renewed-certs"
        for words in ("init", certs, "other"), ("node", certs, "3"), ("node", certs, "3", f"--out={self.cluster.home}/node-3-new"):
            self.Ctl("certs", *words)
        (certs / "node-3").rename(certs / "node-3-new")
        said = Output([BIN / "ringfortctl", "certs", "revoke", certs, "./node-3-new"], env=self.cluster.env, cwd=self.cluster.home)
        self.assertIn("revoked ./node-3-new/tls.crt and no other", said)

    def test_who_may_not_see_nodes_is_not_told_that_they_are_down(self):
        service = self.cluster.Client("service")
        for command in ["doctor"], ["status"], ["status", "--wait=60s"], ["shards"], ["verify"], ["ring"]:
            with self.subTest(command), self.Begin(*command, service) as run:
                out, err = run.communicate()
                self.assertEqual((run.returncode, out), (5 if command == ["doctor"] else 1, ""))
                self.assertIn("service is readwrite and may not", err)

    @unittest.skipIf(SANITIZED, "the interpreter has no sanitizer")
    def test_python_heeds_a_signal_while_no_node_answers(self):
        ringfort = importlib.import_module("ringfort")
        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, signal.default_int_handler))
        self.addCleanup(self.Ctl, "status", "--wait=60s")
        with ringfort.connect("127.0.0.1:7101", tls=str(self.cluster.certs / "admin")) as store, self.cluster.Frozen():
            began = time.monotonic()
            signal.setitimer(signal.ITIMER_REAL, 0.2)
            self.assertRaises(KeyboardInterrupt, store.get, "key", timeout=20)
            self.assertLess(time.monotonic() - began, 10)

    def test_a_new_key_for_tokens_brings_no_withdrawn_one_back(self):
        certs = self.cluster.certs
        self.Ctl("token", "key", certs, "leaked")
        keys = certs / "node-1" / "token-keys"
        (keys / "leaked.pem").unlink()
        self.Ctl("token", "key", certs, "next")
        self.assertTrue((keys / "next.pem").exists())
        self.assertFalse((keys / "leaked.pem").exists())

    @unittest.skipIf(SANITIZED, "the interpreter has no sanitizer")
    def test_python_renews_a_minted_token(self):
        ringfort = importlib.import_module("ringfort")
        certs = self.cluster.certs
        self.Ctl("token", "key", certs, "issuer")
        reads, writes = (self.Ctl("token", "mint", certs / "issuer.key", "ada", f"--role={role}")
                         for role in ("readonly", "readwrite"))

        def Connect():
            return ringfort.connect("127.0.0.1:7101", tls=str(certs / "admin"), token=reads)

        def Refusal(call):
            try:
                call()
            except ringfort.Error as error:
                return str(error)
            return ""

        Until(lambda: not Refusal(Connect), "the token was not taken")
        with Connect() as store:
            Until(lambda: "ada is readonly" in Refusal(lambda: store.put("key", "value")), "the put was not denied")
            store.set_token(writes)
            Until(lambda: not Refusal(lambda: store.put("key", "value")), "the new token was not taken")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
