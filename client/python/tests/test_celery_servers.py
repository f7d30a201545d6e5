# SPDX-License-Identifier: MIT
"""A broker behind TLS, one behind a sentinel, and one that restarts. The
notes stay in the plain Redis of the other tests."""
import subprocess

import celery
import redis
from celery_tools import FOLDER, URL, WAIT_S, Case, flush, shop
from redis_server import Server, reserve_port

import stint


class Servers(Case):
    def serve(self, settings, *words):
        server = Server(*words, settings=settings)
        self.addCleanup(server.close)
        return server

    def use(self, stint_url, **settings):
        """Sends a task in each way, and commands."""
        flush()
        app, old = (celery.Celery(backend=URL, set_as_current=False)
                    for _ in range(2))
        old.conf.update(settings)
        app.conf.update(settings, broker_transport="stint.celery:Transport")
        for one in app, old:
            self.addCleanup(one.close)
        moved, sent = old.send_task("add", [1]), app.send_task("flaky", [1])
        later = app.send_task("add", [3], countdown=3600)
        self.start("--concurrency", "1", settings=repr(settings))
        self.assertEqual([self.get(moved), self.get(sent)], [1, 1])
        self.assertTrue(self.until(lambda: app.control.ping(limit=1)))
        later.revoke()
        self.assertRaises(celery.exceptions.TaskRevokedError, self.get, later)
        with stint.Client(stint_url) as client:
            self.assertEqual(
                client.wait([moved.id, sent.id, later.id], WAIT_S),
                {moved.id: "COMPLETED", sent.id: "COMPLETED",
                 later.id: "STOPPED"})

    def test_runs_that_end_while_redis_is_away_wait_for_it(self):
        flush()
        port = reserve_port()
        url = "redis://127.0.0.1:%d/0" % port
        settings = f"port {port}\nsave 3600 1\n"
        server = self.serve(settings)
        app = celery.Celery(broker=url, set_as_current=False)
        app.conf.broker_transport = "stint.celery:Transport"
        self.addCleanup(app.close)
        redis.Redis.from_url(url).set("celery-taskset-meta-parts.s", 1)
        held = [app.send_task("holds_and_retries", ["gate"]),
                app.send_task("holds", ["gate"],
                              chain=[app.signature("marks", ["chain"])]),
                app.send_task("holds", ["gate"], group_id="parts",
                              group_index=0, chord=app.signature(
                                  "marks", ["chord"], immutable=True,
                                  task_id="body"))]
        worker = self.start("--concurrency", "3", settings=repr({
            "broker_url": url, "result_backend": url,
            "broker_transport_options": {"max_retries": 0}}))
        self.until(lambda: all(map(self.runs, held)))
        server.process.terminate()
        server.process.wait()
        shop.note("gate")
        self.until(lambda: all(any(
            "ForkPoolWorker-%d]" % n in line and "waits for Redis" in line
            for line in worker.log().splitlines()) for n in (1, 2, 3)))
        server.start()
        self.addCleanup(worker.end)  # before its Redis
        with stint.Client(url) as client:
            self.assertEqual(
                set(client.wait([one.id for one in held], WAIT_S).values()),
                {"COMPLETED"}, worker.log())
        self.until(lambda: shop.noted(1) and shop.noted("chord"))
        self.assertEqual([shop.noted(1), shop.noted("chord")], [["chain"], [1]])
        self.assertEqual([self.runs(one) for one in held], [2, 1, 1])

    def test_tls(self):
        port, key, certificate = reserve_port(), FOLDER / "key", FOLDER / "crt"
        subprocess.run(
            ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes",
             "-keyout", key, "-out", certificate, "-subj", "/CN=redis",
             "-addext", "subjectAltName=IP:127.0.0.1"],
            check=True, capture_output=True)
        self.serve(f"port 0\ntls-port {port}\nrequirepass p@ss\n"
                   f"tls-cert-file {certificate}\ntls-key-file {key}\n"
                   f"tls-ca-cert-file {certificate}\n")
        server = f"rediss://:p%40ss@127.0.0.1:{port}/2"
        self.use(f"{server}?tls_ca={certificate}&tls_cert={certificate}"
                 f"&tls_key={key}",
                 broker_url=f"{server}?ssl_cert_reqs=required&ssl_ca_certs="
                 f"{certificate}&ssl_certfile={certificate}&ssl_keyfile={key}")

    def test_sentinel(self):
        port = reserve_port()
        self.serve(f"port {port}\nrequirepass one\n")
        own = reserve_port()
        self.serve(f"port {own}\nrequirepass two\n"
                   f"sentinel monitor m 127.0.0.1 {port} 1\n"
                   "sentinel auth-pass m one\n", "--sentinel")
        self.use(f"redis://:one@127.0.0.1:{port}/2?namespace=shop_stint",
                 broker_url=f"sentinel://:one@127.0.0.1:{own}/2",
                 broker_transport_options={
                     "master_name": "m", "global_keyprefix": "shop:",
                     "sentinel_kwargs": {"password": "two"}})
