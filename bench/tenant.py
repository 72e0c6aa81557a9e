#!/usr/bin/env python3
"""Attacks the hosted operator as a tenant, and measures the cost to the sample consortium (bench/README.md).

    bench/tenant.py MINUTES   at least 1; all attacks take about 12

KUBECONFIG must name a new cluster of `make cluster`. Exits with 1 if a target is missed.
"""

import base64
import collections
import concurrent.futures
import http.client
import itertools
import json
import multiprocessing
import os
import pathlib
import re
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

TARGET_SECONDS = 2
ATTACK_SECONDS = 40
VERSION = "althing.dev/v1alpha1"
RESOURCES = {
    "Group": "ledgergroups",
    "Node": "ledgernodes",
    "Agency": "agencies",
    "Consortium": "consortiums",
    "ConfigMap": "configmaps",
    "Secret": "secrets",
    "Service": "services",
    "Event": "events",
}


def kubectl(command):
    root = pathlib.Path(__file__).parent.parent
    return subprocess.check_output(["kubectl", *command.split()], cwd=root, text=True).strip()


def api_version(kind):
    return VERSION if kind in ("Group", "Node", "Agency", "Consortium") else "v1"


def path(kind, name="", namespace="tenant"):
    prefix = "/api/v1" if api_version(kind) == "v1" else f"/apis/{VERSION}"
    return f"{prefix}/namespaces/{namespace}/{RESOURCES[kind]}/{name}".rstrip("/")


class Client:
    """A user with these roles in one namespace. A kubectl process per request would be too slow to attack or measure with."""

    def __init__(self, namespace, *roles):
        kubectl(f"-n {namespace} create serviceaccount user")
        for role in roles:
            kubectl(f"-n {namespace} create rolebinding {role} --clusterrole={role} --serviceaccount={namespace}:user")
        self.token = kubectl(f"-n {namespace} create token user --duration=24h")
        cluster = json.loads(kubectl("config view --minify --flatten -o json"))["clusters"][0]["cluster"]
        self.host = cluster["server"].removeprefix("https://")
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.load_verify_locations(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())

    def send(self, method, url, body=None, *, keep=False):
        media = "json" if method != "PATCH" else "json-patch+json" if isinstance(body, list) else "merge-patch+json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{media}"}
        connection = http.client.HTTPSConnection(self.host, context=self.tls, timeout=120)
        try:
            connection.request(method, url, body and json.dumps(body), headers)
            response = connection.getresponse()
            # The response to a deletion has up to 360 MB, and this client shares its machine with the cluster.
            while not keep and response.read(1 << 16):
                pass
            return response.status, response.read()
        finally:
            connection.close()

    def call(self, *request):
        status, body = self.send(*request, keep=True)
        if status >= 300:
            raise RuntimeError(f"{request[:2]}: {body[:400]}")
        return json.loads(body)


def create(kind, name, **fields):
    labels = {"app.kubernetes.io/managed-by": "althing", "junk": "true"}
    return "POST", path(kind), {"apiVersion": api_version(kind), "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}


def list_attacks(chain_certificate):
    """Returns, by name, the most steps of an attack and a function from a step's number to its requests.

    The attacks with large objects are short and far apart, because etcd's own quota would otherwise end the run.
    """
    def junk(kind, **fields):
        return lambda n: [create(kind, f"junk-{n}", **fields)]

    def patch(kind, name, body):
        return lambda n: [("PATCH", path(kind, name), body(n))]

    def bad_date(n):
        fields = {"time": "9999-12-31T23:59:59Z", "manager": "late"}
        changes = [{"op": "replace", "path": f"/metadata/managedFields/0/{key}", "value": it} for key, it in fields.items()]
        return [create("ConfigMap", f"junk-{n}", data={"a": "b"}), ("PATCH", path("ConfigMap", f"junk-{n}"), changes)]

    def foreign_authority(n):
        names = ["../trade/trade-chain-key", "trade/trade-chain-key", "trade-chain-key.trade", "agency-b-ca-key"]
        specs = [{"registrar": {"secretName": it}} for it in names] + [{"trust": {"certificates": [chain_certificate]}}]
        return [
            create("Consortium", f"junk-{n}", spec={"chainId": 20260, **specs[n % len(specs)]}),
            create("Agency", f"junk-{n}", spec={"consortium": f"junk-{n}"}),
        ]

    def group(n):
        genesis = {"timestamp": "2026-01-01T00:00:00Z", "sealers": [f"missing-{it}" for it in range(200)]}
        return [create("Group", f"junk-{n}", spec={"consortium": "trade", "groupId": n + 1, "genesis": genesis})]

    attestation = {"sequence": 1, "signature": "ab" * 64}
    documents = [{"group": f"g{n}", "hash": "0x" + "ab" * 32, "document": "x" * 65000, "attestation": attestation} for n in range(20)]
    external = {"certificate": chain_certificate, "genesis": documents}
    unbounded = 1_000_000
    return {
        "foreign authority": (10, foreign_authority),
        "large Agencies": (100, junk("Agency", spec={"consortium": "trade", "external": external})),
        "many Agencies": (300, junk("Agency", spec={"consortium": "trade"})),
        "changing spec": (unbounded, patch("Node", "node-0", lambda n: {"spec": {"p2p": {"deny": [f"{n:0128x}"]}}})),
        "escaped text": (60, junk("ConfigMap", data={"junk": "<" * 1_000_000})),
        "many Nodes": (150, junk("Node", spec={"agency": "agency-a", "deletionPolicy": "Delete"})),
        "changing output": (unbounded, patch("ConfigMap", "node-0-config", lambda n: {"data": {"config.ini": str(n)}})),
        "large ConfigMaps": (250, junk("ConfigMap", data={"junk": "x" * 1_000_000})),
        "many Groups": (300, group),
        "unparsable dates": (200, bad_date),
        "many fields": (60, junk("ConfigMap", data={f"k{n}": "" for n in range(30_000)})),
        "deleted certificate": (unbounded, lambda n: [("DELETE", path("Secret", "node-0-certificate"))]),
        "many ConfigMaps": (5000, junk("ConfigMap", data={"a": "b"})),
        "large Secrets": (100, junk("Secret", stringData={"junk": "x" * 1_000_000})),
    }


def run_attack(tenant, most, requests):
    """Sends the steps over two connections, and returns the number of responses by status."""
    end = time.monotonic() + ATTACK_SECONDS

    def send(first):
        steps = itertools.takewhile(lambda _: time.monotonic() < end, range(first, most, 2))
        return [tenant.send(*request)[0] for n in steps for request in requests(n)]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        statuses = collections.Counter(itertools.chain(*pool.map(send, range(2))))
    # The objects stay while the operator works on them.
    time.sleep(max(0, end - time.monotonic()))
    return statuses


def remove_junk(tenant):
    """Returns the namespace to within its budget, so that the next attack is reconciled too."""
    for kind in ("Group", "Node", "Agency", "Consortium", "ConfigMap", "Secret"):
        tenant.send("DELETE", path(kind) + "?labelSelector=junk")
        for item in tenant.call("GET", path(kind))["items"]:
            name = item["metadata"]["name"]
            if name.startswith("junk-"):
                tenant.send("PATCH", path(kind, name), {"metadata": {"annotations": {"althing.dev/allow-delete": "true"}}})
                tenant.send("DELETE", path(kind, name))


def read_pem(client, namespace, label):
    """Returns the PEM blocks with this label in a namespace's objects, except in those that the attack wrote itself."""
    texts = []
    for kind in RESOURCES:
        selector = "?labelSelector=!junk" if api_version(kind) == "v1" else ""
        for item in client.call("GET", path(kind, namespace=namespace) + selector)["items"]:
            if kind == "Secret":
                texts += [base64.b64decode(it).decode("latin-1") for it in item.get("data", {}).values()]
            else:
                texts.append(json.dumps(item.get("status", item)).replace("\\n", "\n"))
    return set(re.findall(f"-----BEGIN [A-Z ]*{label}-----[^-]+-----END [A-Z ]+-----", "\n".join(texts)))


def count_signed(certificates, authorities):
    with tempfile.TemporaryDirectory() as folder:
        files = {"trusted": "\n".join(authorities)} | {str(n): it for n, it in enumerate(certificates)}
        for name, text in files.items():
            pathlib.Path(folder, name).write_text(text)
        command = ["openssl", "verify", "-CAfile", *files]
        return subprocess.run(command, cwd=folder, input="", capture_output=True, text=True).stdout.count(": OK")


def read_rights(tenant):
    url = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews"
    return {
        (namespace, json.dumps(rule))
        for namespace in ("tenant", "trade", "althing-system", "kube-system")
        for rule in tenant.call("POST", url, {"spec": {"namespace": namespace}})["status"]["resourceRules"]
    }


def read_pods():
    fields = "jsonpath={.items[*].metadata.uid},{.items[*].status.containerStatuses[*].restartCount}"
    return [kubectl(f"-n {namespace} get pods -o {fields}") for namespace in ("trade", "althing-system")]


def probe(victim, delays):
    """Changes a Node or damages its ConfigMap, in turn, and reports the seconds from the accepted write until the ConfigMap is right."""
    config = path("ConfigMap", "node-5-config", "trade")
    for n in itertools.count(2):
        denied = f"{n // 2:0128x}"
        if n % 2 == 0:
            victim.call("PATCH", path("Node", "node-5", "trade"), {"spec": {"p2p": {"deny": [denied]}}})
        else:
            damaged = victim.call("GET", config)["data"]["config.ini"].replace(denied, "f" * 128)
            victim.call("PATCH", config, {"data": {"config.ini": damaged}})
        start = time.monotonic()
        while denied not in victim.call("GET", config)["data"]["config.ini"] and time.monotonic() < start + 30:
            time.sleep(0.05)
        delays.put(time.monotonic() - start)
        time.sleep(2)


def install():
    if not re.fullmatch("[^:]*/cluster/state/[^/:]+/kubeconfig", os.environ.get("KUBECONFIG", "")):
        sys.exit("KUBECONFIG does not name a test cluster. Run `make cluster`, and export the variables that it prints.")
    if kubectl("get crds -o name"):
        sys.exit("This cluster is in use, and the attack would harm it. Start a new one with `make cluster-down cluster`.")
    kubectl("apply --server-side -f crds/manifests -f crds/policies")
    kubectl("wait --for=condition=Established crds --all")
    kubectl("apply -k deploy/kustomize/overlays/hosted")
    kubectl("apply -f deploy/samples/four-agencies")
    kubectl("create namespace tenant")
    kubectl("label namespace tenant pod-security.kubernetes.io/enforce=restricted")
    kubectl("-n tenant create quota machine --hard=pods=4,persistentvolumeclaims=4")
    tenant, victim = Client("tenant", "edit", "althing-governance"), Client("trade", "edit")
    kubectl("-n trade wait --for=condition=Ready --timeout=180s ledgergroups,ledgernodes --all")
    # The victim's names, so that a cache without the namespace in its key would leak.
    for kind, name, spec in [
        ("Consortium", "trade", {"chainId": 20260, "registrar": {"managed": {}}}),
        ("Agency", "agency-a", {"consortium": "trade"}),
        ("Node", "node-0", {"agency": "agency-a"}),
    ]:
        tenant.call(*create(kind, name, spec=spec, metadata={"name": name}))
    kubectl("-n tenant wait --for=condition=Ready --timeout=180s ledgernodes --all")
    return tenant, victim


def main(minutes):
    tenant, victim = install()
    keys, certificates = (read_pem(victim, "trade", label) for label in ("PRIVATE KEY", "CERTIFICATE"))
    assert keys and count_signed(certificates, certificates) == len(certificates) > 0, "the search misses the victim's own material"
    rights, pods = read_rights(tenant), read_pods()
    attacks = list_attacks(victim.call("GET", path("Consortium", "trade", "trade"))["status"]["certificate"])
    # A process, so that the attack's JSON does not hold the interpreter's lock during a measurement.
    processes = multiprocessing.get_context("fork")
    queue = processes.Queue()
    prober = processes.Process(target=probe, args=(victim, queue), daemon=True)
    prober.start()
    print(f"median delay without an attack: {statistics.median(queue.get(timeout=60) for _ in range(6)):.2f} s")
    print(f"{'ATTACK':20} {'ACCEPTED':>8} {'REFUSED':>8} {'MEDIAN':>7} {'LONGEST':>8}  MISSED", flush=True)
    end, everything, missed = time.monotonic() + minutes * 60, [], set()
    for name, attack in itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(attacks.items())):
        statuses = run_attack(tenant, *attack)
        accepted = sum(count for status, count in statuses.items() if status < 300)
        faults = {
            "attack without effect": not accepted,
            "key": read_pem(tenant, "tenant", "PRIVATE KEY") & keys,
            "signature": count_signed(read_pem(tenant, "tenant", "CERTIFICATE") - certificates, certificates),
            "right": read_rights(tenant) - rights,
        }
        remove_junk(tenant)
        delays = [queue.get(timeout=60) for _ in range(queue.qsize() + 1)]
        faults |= {"delay": max(delays) >= TARGET_SECONDS, "restart": read_pods() != pods}
        found = [fault for fault, occurred in faults.items() if occurred]
        figures = f"{accepted:8} {statuses.total() - accepted:8} {statistics.median(delays):5.2f} s {max(delays):6.2f} s"
        print(f"{name:20} {figures}  {', '.join(found)}", flush=True)
        everything += delays
        missed.update(found)
    print(f"{len(everything)} delays: median {statistics.median(everything):.2f} s, longest {max(everything):.2f} s")
    print("missed:", ", ".join(sorted(missed)) or "nothing")
    return bool(missed)


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])) if len(sys.argv) == 2 and re.fullmatch("[1-9][0-9]*", sys.argv[1]) else __doc__)
