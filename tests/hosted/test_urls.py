# SPDX-License-Identifier: MIT
"""What the parameters of a URL let in and keep out, in each client library.
tests/system/security/test_tls.sh does the same for C."""
import glob
import hashlib
import os
import re
import threading
from unittest import mock

from server import until
from trial import BUILD, STINT, Trial

OTHER = "0" * 64  # the fingerprint of no certificate


class Urls(Trial):
    def setUp(self):
        super().setUp()
        self.apps_start()

    def answers(self, url, **options):
        return [(name, text) for name, texts in
                self.order("attempt", url, options).items() for text in texts]

    def accepted(self, url, **options):
        for name, text in self.answers(url, **options):
            self.assertEqual(text, "ok", name + ": " + url)

    def refused(self, url, pattern, **options):
        """Clients try until their time is up. On a busy machine that can be
        before they have seen the reason, so they get more."""
        for timeout in 1, 4, 16:
            answers = self.answers(url, timeout=timeout, **options)
            self.assertEqual([name for name, text in answers if text == "ok"],
                             [], url)
            wrong = [(name, text) for name, text in answers
                     if not re.search(pattern, text)]
            if not wrong:
                return
        self.fail("%s: no %r in %s" % (url, pattern, wrong))

    def test_self_signed(self):
        service = self.imitate("self-signed")
        at = service.address + "?"
        self.refused(service.address, "self.signed certificate")
        self.refused(at + "ssl_cert_reqs=required", "self.signed certificate")
        self.refused(at + "tls_ca=" + service.ca, "mismatch|does not match")
        self.refused(at + "tls_verify=ca", "self.signed certificate")
        for query in ["tls_verify=none", "ssl_cert_reqs=CERT_NONE",
                      "tls_verify=ca&tls_ca=" + service.ca,
                      "ssl_check_hostname=False&ssl_ca_certs=" + service.ca,
                      "tls_name=elsewhere.invalid&tls_ca=" + service.ca,
                      "tls_fingerprint=%s,%s" % (
                          OTHER, bytes.fromhex(service.fingerprint).hex(":")
                          .upper())]:
            self.accepted(at + query)

    def test_fingerprint(self):
        """No password goes to a server with another certificate, even if an
        authority has signed that."""
        for mode in [], ["cluster"], ["sentinel"]:
            service = self.imitate("tls", "token", *mode)
            url = service.url + "&tls_fingerprint="
            for server in service.servers:  # a password would be WRONGPASS
                server.call("ACL", "SETUSER", "app", "off")
            self.refused(url + OTHER + "&tls_verify=none",
                         "has the fingerprint " + service.fingerprint)
            self.assertEqual(service.errors("WRONGPASS"), 0)
            service.rotate()
            self.accepted(url + service.fingerprint)

    def test_names_in_a_cluster(self):
        """The nodes go by address. Their certificate has the host name."""
        service = self.imitate("tls", "cluster", "addresses")
        self.accepted(service.url)
        url = service.url.replace("localhost", "127.0.0.1")
        self.refused(url, "mismatch|does not match")
        self.accepted(url + "&tls_name=localhost")

    def test_names_by_sentinel(self):
        self.accepted(self.imitate("tls", "sentinel", "addresses").url)

    def test_durability_without_config(self):
        url = self.imitate("no-config").url
        self.refused(url + "?server_durability=3", "no append-only file",
                     task={"durability": 2})
        url = self.imitate("no-config", "durable").url
        self.refused(url, "state its level by server_durability",
                     task={"durability": 2})
        self.refused(url + "?server_durability=1", "keeps only level 1",
                     task={"durability": 2})
        self.accepted(url + "?server_durability=2", task={"durability": 2})
        self.refused(url + "?server_durability=2", "keeps only level 2",
                     task={"durability": 3})
        url = self.imitate("durable").url  # what CONFIG shows counts
        self.refused(url + "?server_durability=3", "min-replicas-to-write is 0",
                     task={"durability": 3})

    def test_scripts_are_those_of_c(self):
        service = self.imitate("no-function")
        self.accepted(service.url)
        server, shared = service.servers[0], []
        for path in glob.glob(os.path.join(BUILD, "lua", "*.lua")):
            with open(path, "rb") as f:
                sha1 = hashlib.sha1(f.read()).hexdigest()
            if server.call("SCRIPT", "EXISTS", sha1) == [1]:
                shared.append(os.path.basename(path))
        self.assertIn("queue_task.lua", shared)
        self.assertEqual(int(server.info("memory")["number_of_cached_scripts"]),
                         len(shared))

    def test_a_missing_script_and_a_group_in_parts(self):
        service = self.imitate("no-function")
        self.stint("group", "main", "--parts", "4")
        self.order("open", service.url)
        for name, app in list(self.apps.items()):
            with self.subTest(name), mock.patch.object(self, "apps",
                                                       {name: app}):
                service.flush_scripts()
                self.apps_queue("noop", 1)

    def test_clients_name_their_group_again_after_redis_lost_it(self):
        service = self.imitate("failover")
        self.order("open", service.url)
        self.apps_queue("noop", 1)
        server = service.servers[0]

        def is_named():
            self.apps_queue("noop", 1)
            return server.call("EXISTS", "{stint}:groups") == 1

        for name, app in list(self.apps.items()):
            with self.subTest(name), mock.patch.object(self, "apps",
                                                       {name: app}):
                server.call("FLUSHALL")
                until("it names the group", is_named)

    def test_a_broker_that_only_reads_becomes_ready_again(self):
        service = self.imitate("failover")
        self.broker_start()
        until("it is ready", self.broker_is_ready)
        service.failover()
        until("it is ready again", self.broker_is_ready)

    def test_a_connection_that_is_silent_from_its_start_is_left(self):
        service = self.imitate("failover")
        service._forwarder.silence_new()
        self.order("open", service.url)
        recovery = threading.Timer(2, service.silence)
        recovery.start()
        self.apps_queue("noop", 4)
        recovery.join()

    def test_a_silent_connection_is_left(self):
        service = self.imitate("failover")
        # A client of redis-py that was passed in has its own timeouts.
        self.order("open", service.url, "passed in Node.js")
        self.apps_queue("noop", 1)
        service.silence()
        self.apps_queue("noop", 1)
        self.apps_end()

    def test_the_program_waits_for_the_name_to_move(self):
        service, started = self.imitate("failover"), []

        def hellos():
            stats = service.servers[1].info("commandstats")
            return stats.get("cmdstat_hello")

        def start():
            before = hellos()
            started.append(self.start([STINT, "queue-task", "noop"]))
            until("it has met the replica", lambda: hellos() != before)

        service.failover(start)
        self.assertEqual(started[0].wait(), 0)

    def test_a_missing_file_is_named(self):
        self.refused("rediss://localhost:1?tls_ca=/no/such.crt", "/no/such.crt")

    def test_long_passwords(self):
        service = self.imitate("token")
        with open(service.password_file) as f:
            token = f.read().strip()
        self.accepted(service.address.replace("@", ":%s@" % token))
        self.refused(service.address.replace("@", ":%sx@" % token), "too long")
        path = os.path.join(self.folder, "long")
        with open(path, "w") as f:
            f.write(token + "x")
        self.refused(service.address + "?password_file=" + path, "too long")
