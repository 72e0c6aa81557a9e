"""Measures the victim's delays, each from before its request until the result is visible."""

import concurrent.futures
import http.client
import itertools
import json
import multiprocessing
import ssl
import time

from api import path, read_secret
from pod_attacks import node_address

# A stall of the operator is measured too short by at most one pause, and that of a single watch by three pauses and two steps.
PAUSE_SECONDS = 0.2
# The x coordinate of secp256k1's generator (SEC 2, 2.4.1).
GENERATOR = bytes.fromhex("79be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798")


def wait(condition, seconds=30):
    end = time.monotonic() + seconds
    while not (is_met := condition()) and time.monotonic() < end:
        time.sleep(0.05)
    return is_met


def change_node(client, namespace, node, n, seconds=30):
    """Changes a Node if `n` is even, else damages its ConfigMap. Returns whether the ConfigMap became correct."""
    config, denied = path("ConfigMap", f"{node}-config", namespace), f"a{n // 2:0127x}"

    def read():
        return client.call("GET", config)["data"]["config.ini"]

    if n % 2 == 0:
        client.call("PATCH", path("Node", node, namespace), {"spec": {"p2p": {"deny": [denied]}}})
    else:
        client.call("PATCH", config, {"data": {"config.ini": read().replace(denied, "f" * 128)}})
    return wait(lambda: denied in read(), seconds)


def cause_repair(victim, n):
    """Every third step damages a label of four other children at once, because each kind has its own watch."""
    def damage(kind):
        child, label = path(kind, "node-5", "trade"), "app.kubernetes.io/name"
        victim.call("PATCH", child, {"metadata": {"labels": {label: "damaged"}}})
        return wait(lambda: victim.call("GET", child)["metadata"]["labels"][label] != "damaged")

    if n % 3 < 2:
        return change_node(victim, "trade", "node-5", n - n // 3)
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        return all(pool.map(damage, ("StatefulSet", "PodDisruptionBudget", "Service", "NetworkPolicy")))


def connect_ledger(victim):
    """Returns a function that sends transaction `n` to the sample's first group and waits for its receipt."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.load_verify_locations(cadata=read_secret(victim, "trade", "agency-a-sdk", "ca.crt"))
    tls.check_hostname = False
    connection = http.client.HTTPSConnection(node_address("trade", 0), 8545, context=tls, timeout=30)

    def call(method, *params):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        connection.request("POST", "/group/1", body, {"Content-Type": "application/json"})
        response = json.load(connection.getresponse())
        assert "result" in response, response
        return response["result"]

    v = 35 + 2 * int(call("eth_chainId"), 16)

    def transact(n):
        # RLP of an EIP-155 transfer. Each `s` recovers to a new account with nonce 0, so no signing library is needed.
        v_bytes, s = v.to_bytes((v.bit_length() + 7) // 8, "big"), (2**248 + n).to_bytes(32, "big")
        fields = [b"", b"", (100_000).to_bytes(3, "big"), b"\xaa" * 20, b"", b"", v_bytes, GENERATOR, s]
        payload = b"".join(bytes([0x80 + len(field)]) + field for field in fields)
        sent = call("eth_sendRawTransaction", f"0xf8{len(payload):02x}{payload.hex()}")
        wait(lambda: call("eth_getTransactionReceipt", sent))

    return transact


class Probe:
    """Times a step continuously. It has its own process, so that an attack's JSON does not hold the interpreter's lock."""

    def __init__(self, step):
        def run():
            for n in itertools.count():
                start = time.monotonic()
                step(n)
                self.queue.put(time.monotonic() - start)
                time.sleep(PAUSE_SECONDS)

        processes = multiprocessing.get_context("fork")
        self.queue, self.delays = processes.Queue(), []
        processes.Process(target=run, daemon=True).start()

    def take(self, more=1):
        """Returns the delays since the last call, including the step in progress."""
        delays = [self.queue.get(timeout=60) for _ in range(self.queue.qsize() + more)]
        self.delays += delays
        return delays
