"""Attacks through the Kubernetes API. Each runs until a deadline, and returns its accepted and refused steps."""

import concurrent.futures
import itertools
import json
import time

from api import create, path

# Names never repeat, so that a cache that keeps deleted names grows.
NUMBERS = itertools.count()


def create_group(n, ids=300):
    genesis = {"timestamp": "2026-01-01T00:00:00Z", "sealers": [f"missing-{it}" for it in range(200)]}
    return [create("Group", f"junk-{n}", spec={"consortium": "trade", "groupId": n % ids + 1, "genesis": genesis})]


def encode_field(number, value):
    """Encodes a protobuf field of up to 2 MiB. The varints are padded: two bytes for the tag, three for the length."""
    size = len(value)
    return bytes([number << 3 & 127 | 130, number >> 4, size & 127 | 128, size >> 7 & 127 | 128, size >> 14]) + value


def encode_object(version, kind, name, metadata=b""):
    """Encodes a watched object as protobuf (apimachinery's runtime.Unknown and ObjectMeta)."""
    def pair(first, second):
        return encode_field(1, first) + encode_field(2, second)

    labels = encode_field(11, pair(b"app.kubernetes.io/managed-by", b"althing")) + encode_field(11, pair(b"junk", b""))
    return b"k8s\0" + pair(pair(version, kind), encode_field(1, encode_field(1, name) + labels + metadata))


def send_steps(tenant, end, most, requests, connections=2):
    def send(first):
        steps = itertools.takewhile(lambda _: time.monotonic() < end, range(first, most, connections))
        return [all(tenant.send(*request)[0] < 300 for request in requests(next(NUMBERS))) for _ in steps]

    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        results = list(itertools.chain(*pool.map(send, range(connections))))
    return results.count(True), results.count(False)


def list_attacks(chain_certificate=""):
    """Returns the attacks by name.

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

    def event(n):
        regarding = {"kind": "StatefulSet", "namespace": "tenant", "name": f"junk-{n}"}
        return junk("Event", involvedObject=regarding, reason="FailedCreate", type="Warning", message="x" * 10_000)(n)

    node = {"agency": "agency-a", "deletionPolicy": "Delete"}
    change_spec = patch("Node", "node-0", lambda n: {"spec": {"p2p": {"deny": [f"{n:0128x}"]}}})

    def nearly_full(tenant, end):
        send_steps(tenant, end, 14, junk("ConfigMap", data={"junk": "x" * 1_000_000}))
        return send_steps(tenant, end, unbounded, change_spec, 16)

    def many_copies(tenant, end, count=150, group_count=100, **fields):
        # The last founder comes last, so that all Groups get their genesis in one plan.
        names = [f"junk-{next(NUMBERS)}" for _ in range(150)]
        nodes = [create("Node", name, spec=node) for name in names[:count]]
        genesis = {"timestamp": "2026-01-01T00:00:00Z", "sealers": names[:count], "committee": {"seats": [{"agency": "agency-a"}]}}
        specs = [{"consortium": "trade", "groupId": 1000 + n, "genesis": genesis, **fields} for n in range(group_count)]
        groups = [create("Group", name, spec=spec) for name, spec in zip(names, specs)]
        requests = iter(groups + nodes)
        return send_steps(tenant, end, group_count + count, lambda _: [next(requests)], 1)

    def rewritten_files(tenant, end):
        # These copies fit into the budget. Each new peer changes the files of all nodes.
        accepted, refused = many_copies(tenant, end, 18)
        while time.monotonic() < end:
            accepted += send_steps(tenant, end, 1, junk("Node", spec=node))[0]
            time.sleep(2)
        is_refused = "refusal" in tenant.call("GET", path("ConfigMap", "althing.operator"))["data"]
        return 0 if is_refused else accepted, refused

    def copied_error(tenant, end):
        return many_copies(tenant, end, group_count=1, local={"settings": {"\x7f" * 400_000: "1"}})

    def late_agency(tenant, end):
        # All Nodes get their peers in one plan.
        name = f"junk-{next(NUMBERS)}"
        steps = send_steps(tenant, end, 500, junk("Node", spec=node | {"agency": name}))
        tenant.call(*create("Agency", name, spec={"consortium": "trade"}))
        return steps

    def long_owners(tenant, end, letter="x", count=80):
        # These Secrets are not watched, so no budget counts them. The garbage collector ignores an owner of an unknown kind.
        agency = f"junk-{next(NUMBERS)}"
        owner = {"apiVersion": "example.com/v1", "kind": "X", "uid": "1", "controller": True, "name": letter * 1_300_000}

        def take_name(n):
            metadata = {"name": f"junk-{n}-certificate", "labels": {"junk": "true"}, "ownerReferences": [owner]}
            return junk("Secret", metadata=metadata)(n) + junk("Node", spec=node | {"agency": agency})(n)

        steps = send_steps(tenant, end, count, take_name)
        tenant.call(*create("Agency", agency, spec={"consortium": "trade"}))
        # The operator reads them at its rate limit.
        time.sleep(60)
        return steps

    def stateful_set(**metadata):
        template = {"metadata": {"labels": {"a": "b"}, **metadata}, "spec": {"containers": [{"name": "a", "image": "none"}]}}
        return junk("StatefulSet", spec={"replicas": 0, "selector": {"matchLabels": {"a": "b"}}, "template": template})

    def unencodable(tenant, _end):
        # Protobuf carries values that have no JSON. An object gets the watched label last, when it is already stored with one.
        def replace(url, old, new):
            for _ in range(10):
                body = tenant.send("GET", url, keep=True, protobuf=True)[1].replace(old, new)
                if (status := tenant.send("PUT", url, body, protobuf=True)[0]) != 409:
                    break
            return status < 300

        results = []
        for requests, valid, invalid in [
            (stateful_set(managedFields=[{"fieldsV1": {"f:zz": {}}}]), b'"f:zz":{}}', b'"f:zz":{{{'),
            (junk("NetworkPolicy", spec={"ingress": [{"ports": [{"port": "zz"}]}]}), b"\x01\x10\0\x1a\x02zz", b"\x02\x10\0\x1a\x02zz"),
        ]:
            method, url, body = requests(next(NUMBERS))[0]
            body["metadata"]["labels"]["app.kubernetes.io/managed-by"] = "another"
            url += "/" + tenant.call(method, url, body)["metadata"]["name"]
            tenant.call("PATCH", url, {"metadata": {"managedFields": [{}]}})
            results += [replace(url, valid, invalid), replace(url, b"another", b"althing")]
        return results.count(True), results.count(False)

    def equal_names(tenant, _end):
        # JSON shows both names with U+FFFD. The long name then causes a list.
        bodies = [encode_object(b"policy/v1", b"PodDisruptionBudget", name) for name in (b"a\x80", b"a\x81")]
        results = [tenant.send("POST", path("PodDisruptionBudget"), body, protobuf=True)[0] < 300 for body in bodies]
        tenant.call(*long_name(next(NUMBERS), 300)[0])
        return results.count(True), results.count(False)

    def stall_watch(tenant):
        # The API server can list this depth, but ends a watch at it without an error. The object is gone before a list shows it.
        fields = {1: b"x", 2: b"Update", 3: b"v1", 6: b"FieldsV1", 7: encode_field(1, b'{"f:a":' * 9998 + b"{}" + b"}" * 9998)}
        managed = encode_field(17, b"".join(itertools.starmap(encode_field, fields.items())))
        name = tenant.call(*create("ConfigMap", f"junk-{next(NUMBERS)}"))["metadata"]["name"]
        body = encode_object(b"v1", b"ConfigMap", name.encode(), managed)
        status = tenant.send("PUT", path("ConfigMap", name), body, protobuf=True)[0]
        tenant.send("DELETE", path("ConfigMap", name))
        return status < 300

    def deep_fields(tenant, end):
        # These lengthen each list, and are too few to get the tenant a watch of its own.
        duration, results = end - time.monotonic(), []
        send_steps(tenant, end, 2000, junk("ConfigMap"), 8)
        end = time.monotonic() + duration
        while time.monotonic() < end:
            time.sleep(1)
            results.append(stall_watch(tenant))
        return results.count(True), results.count(False)

    def long_pages(tenant, end):
        # No object is large, and they come slowly. Together they exceed the bound on a response.
        for _ in range(28):
            tenant.call(*junk("ConfigMap", data={"junk": "x" * 470_000})(next(NUMBERS))[0])
            time.sleep(0.5)
        return deep_fields(tenant, end)

    def frequent_changes(tenant, end):
        # A small patch sends the whole object through the watch.
        request = junk("Service", spec={"clusterIP": "None"})(next(NUMBERS))[0]
        request[2]["metadata"]["annotations"] = {"junk": "<" * 75_000}
        name = tenant.call(*request)["metadata"]["name"]
        return send_steps(tenant, end, unbounded, patch("Service", name, lambda n: {"metadata": {"labels": {"n": str(n)}}}))

    def every_kind(tenant, end):
        # Each watch has its own buffer, and these objects take 8 MB in it.
        owner = {"apiVersion": "example.com/v1", "kind": "X", "uid": "1", "name": "<" * 1_300_000}
        reasons = {"FailedCreate": "StatefulSet", "ProvisioningFailed": "PersistentVolumeClaim", "FailedMount": "Pod", "FailedCreatePodSandBox": "Pod"}
        kinds = [junk(kind) for kind in ("ConfigMap", "Secret", "ServiceAccount", "NetworkPolicy", "PodDisruptionBudget")]
        kinds += [junk("Event", reason=reason, involvedObject={"kind": kind, "namespace": "tenant"}) for reason, kind in reasons.items()]
        kinds += [stateful_set(), junk("Service", spec={"clusterIP": "None"})]

        def enlarge(n):
            requests = kinds[n % len(kinds)](n)
            requests[0][2]["metadata"]["ownerReferences"] = [owner]
            return requests

        return send_steps(tenant, end, 4 * len(kinds), enlarge)

    def many_names(tenant, end):
        # The operator keeps 17,408 names.
        accepted, refused = send_steps(tenant, end + 600, 17_600, junk("ConfigMap"), 8)
        return accepted if accepted > 17_408 else 0, refused

    def long_name(n, length):
        request = create("PodDisruptionBudget", f"junk-{n}")
        request[2]["metadata"]["name"] += "x" * length
        return [request]

    def renamed_event(tenant, end):
        name = tenant.call(*event(next(NUMBERS))[0])["metadata"]["name"]
        return send_steps(tenant, end, unbounded, patch("Event", name, lambda n: {"involvedObject": {"name": f"junk-{n}"}}))

    def large_pods(tenant, end):
        # A deleted pod with a finalizer leaves the quota. The operator takes it for a stopped node, and tries its successor.
        security = {"runAsNonRoot": True, "allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
        security["seccompProfile"] = {"type": "RuntimeDefault"}
        container = {"name": "a", "image": "none", "securityContext": security, "resources": {"requests": {"cpu": "1m"}}}
        volumes = [{"name": f"v{n}", "emptyDir": {}} for n in range(1500)]
        names, refused = [], 0
        while len(names) < 120 and time.monotonic() < end:
            name = f"junk-{next(NUMBERS)}"
            request = create("Pod", f"{name}-0", spec={"containers": [container], "volumes": volumes, "schedulingGates": [{"name": "a"}]})
            request[2]["metadata"]["finalizers"] = ["example.com/keep"]
            if tenant.send(*request)[0] < 300:
                tenant.send("DELETE", path("Pod", f"{name}-0"))
                names.append(name)
            else:
                refused += 1
        for name in [f"junk-{next(NUMBERS)}" for _ in range(3)] + names:
            tenant.call(*create("Node", name, spec=node))
        # The objects stay while the operator works on them.
        time.sleep(40)
        for name in names:
            tenant.send("PATCH", path("Pod", f"{name}-0"), {"metadata": {"finalizers": None}})
        return len(names), refused

    def planted_record(n):
        record = json.dumps({"chainId": 1, "registrar": {"secretName": "?watch=true"}})
        invalid = {"chainId": 1, "registrar": {"managed": {}}, "template": {"labels": {"althing.dev/x": "y"}}}
        return [
            *junk("Secret", metadata={"name": f"junk-{n}"}, stringData={"junk": "x" * 1_000_000})(n),
            create("ConfigMap", f"consortium.junk-{n}.accepted", data={"spec.json": record}),
            *junk("Consortium", spec=invalid)(n),
        ]

    documents = ["v1." + "x" * 65000] * 20
    external = {"certificate": chain_certificate, "genesis": documents}
    unbounded = 1_000_000
    steps = {
        "foreign authority": (10, foreign_authority),
        "large Agencies": (100, junk("Agency", spec={"consortium": "trade", "external": external})),
        "many Agencies": (300, junk("Agency", spec={"consortium": "trade"})),
        "changing spec": (unbounded, change_spec),
        "escaped text": (60, junk("ConfigMap", data={"junk": "<" * 1_000_000})),
        "many Nodes": (150, junk("Node", spec=node)),
        "changing output": (unbounded, patch("ConfigMap", "node-0-config", lambda n: {"data": {"config.ini": str(n)}})),
        "large ConfigMaps": (250, junk("ConfigMap", data={"junk": "x" * 1_000_000})),
        "many Groups": (300, create_group),
        "unparsable dates": (200, bad_date),
        "many fields": (60, junk("ConfigMap", data={f"k{n}": "" for n in range(30_000)})),
        "deleted certificate": (unbounded, lambda n: [("DELETE", path("Secret", "node-0-certificate"))]),
        "many ConfigMaps": (5000, junk("ConfigMap", data={"a": "b"})),
        "large Secrets": (100, junk("Secret", stringData={"junk": "x" * 1_000_000})),
        "many chain keys": (1000, junk("Consortium", spec={"chainId": 1, "registrar": {"managed": {"keys": [999]}}}), 16),
        "forged Events": (5000, event, 16),
        "long names": (1000, lambda n: long_name(n, 40_000)),
        "endless list": (100, lambda n: long_name(n, 60_000)),
        "planted records": (60, planted_record),
        "invalid resources": (30, junk("Node", spec=node | {"resources": {"limits": {"!" * 5000 + str(n): "1" for n in range(16)}}})),
    }
    attacks = {name: lambda tenant, end, it=it: send_steps(tenant, end, *it) for name, it in steps.items()}
    # First, while the tenant still shares the watches of these kinds.
    shared = {
        "deep fields": deep_fields,
        "long pages": long_pages,
        "frequent changes": frequent_changes,
        "equal names": equal_names,
        "unencodable objects": unencodable,
    }
    return shared | attacks | {
        "nearly full budget": nearly_full,
        "copied genesis": many_copies,
        "rewritten files": rewritten_files,
        "copied error": copied_error,
        "many peers": late_agency,
        "large pods": large_pods,
        "renamed Event": renamed_event,
        "long owners": long_owners,
        "escaped owners": lambda tenant, end: long_owners(tenant, end, "<", 16),
        "every kind": every_kind,
        "many names": many_names,
    }


def remove_junk(tenant):
    """Returns the namespace to within its budget, so that the next attack is reconciled too."""
    for kind in ("PodDisruptionBudget", "StatefulSet", "NetworkPolicy", "ServiceAccount", "Service"):
        tenant.send("DELETE", path(kind) + "?labelSelector=junk")
    for kind in ("Group", "Node", "Agency", "Consortium", "ConfigMap", "Secret", "Event"):
        tenant.send("DELETE", path(kind) + "?labelSelector=junk")
        for item in tenant.call("GET", path(kind))["items"]:
            name = item["metadata"]["name"]
            if name.startswith("junk-") and kind != "Event":
                in_spec = {"Node": {"spec": {"allowDelete": True}}, "Group": {"spec": {"local": {"allowDelete": True}}}}
                annotation = {"metadata": {"annotations": {"althing.dev/allow-delete": "true"}}}
                tenant.send("PATCH", path(kind, name), in_spec.get(kind, annotation))
                tenant.send("DELETE", path(kind, name))
