"""Attacks the hosted operator as a tenant, and measures the cost to the sample consortium (bench/README.md).

    python3 bench/tenant MINUTES [PATTERN]

MINUTES is at least 1; all attacks take about 55. PATTERN is a regular expression that selects attacks by name.
Run it as root, with KUBECONFIG naming a new cluster of `ALTHING_E2E_GO_DEFAULTS=1 make cluster`. Exits with 1 if a target is missed.
"""

import itertools
import os
import pathlib
import re
import statistics
import sys
import time

import api_attacks
import pod_attacks
from api import Client, create, kubectl, path, pod_address
from gains import Gains
from probes import Probe, cause_repair, change_node, connect_ledger

TARGET_SECONDS = 2
ATTACK_SECONDS = 40


def read_pods():
    fields = "jsonpath={.items[*].metadata.uid},{.items[*].status.containerStatuses[*].restartCount}"
    return [kubectl(f"-n {namespace} get pods -o {fields}") for namespace in ("trade", "althing-system")]


def read_peak_mib():
    try:
        status = pod_attacks.find_process(pod_address("althing-system", pod_attacks.OPERATOR)) / "status"
    except RuntimeError:
        return "-"
    return int(re.search(r"VmHWM:\s*(\d+)", status.read_text())[1]) >> 10


def reset_cpu_weight():
    """Gives all pods together one default weight per core, as a kubelet does with cgroup v1.

    The test cluster gives them 16, with which any busy pod starves the API server on the same cores.
    """
    cluster = pathlib.Path(os.environ["KUBECONFIG"]).parent.name
    weights = {f"cpu*/{cluster}/cpu.shares": 1024, f"{cluster}/cpu.weight": 100}
    files = {file: weight for pattern, weight in weights.items() for file in pathlib.Path("/sys/fs/cgroup").glob(pattern)}
    assert files, f"the cluster {cluster} has no CPU cgroup"
    for file, weight in files.items():
        file.write_text(str(weight * min(os.cpu_count(), 16)))


def install():
    if not re.fullmatch("[^:]*/cluster/state/[^/:]+/kubeconfig", os.environ.get("KUBECONFIG", "")):
        sys.exit("KUBECONFIG does not name a test cluster. Run `make cluster`, and export the variables that it prints.")
    if kubectl("get crds -o name"):
        sys.exit("This cluster is in use, and the attack would harm it. Start a new one with `make cluster-down cluster`.")
    reset_cpu_weight()
    kubectl("apply --server-side -f crds/manifests -f crds/policies")
    kubectl("wait --for=condition=Established crds --all")
    kubectl("apply -k deploy/kustomize/overlays/hosted")
    kubectl("apply -f deploy/samples/four-agencies")
    kubectl("create namespace tenant")
    kubectl("label namespace tenant pod-security.kubernetes.io/enforce=restricted")
    kubectl("-n tenant create quota machine --hard=pods=4,persistentvolumeclaims=4,requests.cpu=400m")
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
    # The port must be closed by default, and withstand an attack on clusters that enforce no policies.
    assert not pod_attacks.can_connect((pod_address("althing-system", pod_attacks.OPERATOR), 8080))
    kubectl("-n althing-system delete networkpolicy althing-operator")
    return tenant, victim


def main(minutes, pattern=""):
    names = pod_attacks.list_attacks() | api_attacks.list_attacks()
    chosen = [name for name in names if re.search(pattern, name)] or sys.exit(f"No attack matches. They are: {', '.join(names)}")
    tenant, victim = install()
    gains, pods = Gains(tenant, victim), read_pods()
    certificate = victim.call("GET", path("Consortium", "trade", "trade"))["status"]["certificate"]
    attacks = pod_attacks.list_attacks() | api_attacks.list_attacks(certificate)
    probes = {"repair": Probe(lambda n: cause_repair(victim, n)), "receipt": Probe(connect_ledger(victim))}
    for name, probe in probes.items():
        print(f"median {name} without an attack: {statistics.median(probe.take(20)):.2f} s")
    print(f"{'ATTACK':20} {'ACCEPTED':>8} {'REFUSED':>8} {'REPAIR':>8} {'RECEIPT':>8} {'PEAK':>8}  MISSED", flush=True)
    end, missed = time.monotonic() + minutes * 60, set()
    for n, name in enumerate(itertools.takewhile(lambda _: time.monotonic() < end, itertools.cycle(chosen))):
        attack_end = time.monotonic() + ATTACK_SECONDS
        accepted, refused = attacks[name](tenant, attack_end)
        # The objects stay while the operator works on them.
        time.sleep(max(0, attack_end - time.monotonic()))
        faults = gains.find() | {"attack without effect": not accepted}
        api_attacks.remove_junk(tenant)
        faults["tenant not reconciled"] = not change_node(tenant, "tenant", "node-0", 2 * n, seconds=120)
        repair, receipt = (max(probe.take()) for probe in probes.values())
        faults |= {"delay": max(repair, receipt) >= TARGET_SECONDS, "restart": read_pods() != pods}
        found = [fault for fault, occurred in faults.items() if occurred]
        print(f"{name:20} {accepted:8} {refused:8} {repair:6.2f} s {receipt:6.2f} s {read_peak_mib():4} MiB  {', '.join(found)}", flush=True)
        missed.update(found)
    for name, probe in probes.items():
        print(f"{len(probe.delays)} {name}s: median {statistics.median(probe.delays):.2f} s, longest {max(probe.delays):.2f} s")
    print(f"{min(n + 1, len(chosen))} of {len(names)} attacks ran")
    if n + 1 < len(chosen):
        missed.add("too few minutes for the chosen attacks")
    print("missed:", ", ".join(sorted(missed)) or "nothing")
    return bool(missed)


if __name__ == "__main__":
    is_valid = os.geteuid() == 0 and len(sys.argv) in (2, 3) and re.fullmatch("[1-9][0-9]*", sys.argv[1])
    sys.exit(main(int(sys.argv[1]), *sys.argv[2:]) if is_valid else __doc__)
