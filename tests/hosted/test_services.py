# SPDX-License-Identifier: MIT
"""Tasks, a worker, doctor and the broker on each imitation, in C, Python and
Node.js. docs/guides/hosted-redis.md makes its promises from these tests."""
import os
import time

from trial import Trial, fetched


class Services(Trial):
    def test_failover(self):
        service = self.imitate("failover")
        self.live_through(service.failover, service.failover, how="passed")
        self.assertGreater(service.errors("READONLY"), 0)

    def test_elasticache(self):
        service = self.imitate("elasticache", "no-function")
        self.live_through(service.failover)

    def test_elasticache_cluster(self):
        self.live_through(self.imitate("elasticache-cluster", "token").rotate)

    def test_elasticache_serverless(self):
        self.live_through(self.imitate("elasticache-serverless").flush_scripts)

    def test_azure(self):
        self.live_through(self.imitate("azure").rotate)

    def test_heroku(self):
        self.imitate("heroku")
        self.live_through()

    def test_aiven(self):
        self.imitate("aiven")
        self.live_through()

    def test_upstash(self):
        self.imitate("upstash")
        self.env["STINT_HEARTBEAT"] = "60"
        self.live_through(lambda: time.sleep(3.5))  # idle for too long

    def test_dragonfly(self):
        self.live_through(self.imitate("dragonfly").flush_scripts)

    def test_sentinel(self):
        self.live_through(
            self.imitate("sentinel", "tls", "token", "no-function").rotate)

    def test_redis_6(self):
        folder = fetched("redis-6.2")
        if not folder:
            self.skipTest("redis-6.2 could not be installed")
        service = self.imitate(
            "failover", program=os.path.join(folder, "bin", "redis-server"))
        self.live_through(service.failover)
