"""A client of the cluster that has one level of consistency, and outlives a failover."""
import logging
import sys
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

# redis-py logs a traceback for each attempt to reach a dead node. Our one-line message is enough.
logging.getLogger("redis").setLevel(logging.CRITICAL)


class Cluster:
    def __init__(self, nodes, level):
        self.nodes = [node.rsplit(":", 1) for node in nodes]
        self.level = level
        self.client = None

    def choose_level(self, connection):
        # The consistency level is a per-connection setting, so set it on each new connection.
        connection.send_command("CLIENT", "CONSISTENCY", self.level)
        connection.read_response()

    def call(self, *command):
        """Repeats a command until it is answered. So it must be one that may run twice."""
        while True:
            try:
                self.client = self.client or RedisCluster(
                    startup_nodes=[ClusterNode(host, int(port)) for host, port in self.nodes],
                    redis_connect_func=self.choose_level, decode_responses=True, socket_timeout=5,
                    cluster_error_retry_attempts=1)
                return self.client.execute_command(*command)
            except (RedisError, RedisClusterException) as error:
                print(f"Waiting for the cluster: {error}", file=sys.stderr)
                # A new client finds the new primary. In redis-py 4.3, an existing one may not.
                self.client = None
                time.sleep(0.25)
