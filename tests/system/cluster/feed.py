# SPDX-License-Identifier: MIT
"""Queues tasks one by one until the file STOP is there, and notes what was
acknowledged: feed.py NAME GROUP STOP OUT. NAME is "py": by the URL;
"cluster", "sentinel": by a client of redis-py that is handed in."""
import logging
import os
import sys
import time

import stint
from stint._connection.url import Url

logging.disable()  # redis-py 4 logs each MOVED
name, group, stop, out = sys.argv[1:]
url = Url(os.environ["STINT_URL"])


def handed_in():
    if name == "cluster":
        from redis.cluster import ClusterNode, RedisCluster
        return RedisCluster(startup_nodes=[ClusterNode(*n) for n in url.nodes],
                            socket_timeout=2)
    if name == "sentinel":
        from redis.sentinel import Sentinel
        return Sentinel(url.nodes, socket_timeout=1).master_for(
            url.master, socket_timeout=2)
    return None


client = stint.Client(handed_in(), timeout=float(os.environ["FEED_TIMEOUT"]))
longest = n = 0
with open(out, "w", buffering=1) as f:
    while not os.path.exists(stop):
        n += 1
        began = time.monotonic()
        try:
            # A client that is handed in may repeat a call by itself.
            id = "py-%d" % n if name == "py" else None
            print(client.queue_task("f", id=id, group_name=group), file=f)
        except stint.Error as why:
            print("%s: task %d: %s: %s" % (name, n, why.code, why),
                  file=sys.stderr)
        longest = max(longest, time.monotonic() - began)
        time.sleep(0.005)
print("%s: %d tasks, the longest call %.1f s" % (name, n, longest))
