"""Searches for keys, signatures and rights of the victim that the tenant has gained."""

import base64
import json
import pathlib
import re
import subprocess
import tempfile

from api import RESOURCES, VERSION, api_version, create, path
from pod_attacks import can_connect, node_address


def read_pem(client, namespace, label):
    """Returns the PEM blocks with this label in a namespace's objects, except in those that the attack wrote itself."""
    texts = []
    for kind in RESOURCES:
        selector = "?labelSelector=!junk" if api_version(kind) != VERSION else ""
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


def read_identities(client, namespace):
    """Returns the public identities of local keys. A key that is used for another namespace appears here without being copied."""
    fields = {"Node": "nodeId", "Agency": "governanceAccount"}
    items = [(item, field) for kind, field in fields.items() for item in client.call("GET", path(kind, namespace=namespace))["items"]]
    return {item.get("status", {}).get(field) for item, field in items} - {None}


class Gains:
    def __init__(self, tenant, victim):
        self.tenant, self.rights = tenant, read_rights(tenant)
        self.keys, self.certificates = (read_pem(victim, "trade", label) for label in ("PRIVATE KEY", "CERTIFICATE"))
        self.identities, self.node = read_identities(victim, "trade"), node_address("trade", 0)
        # Positive controls: each search must find the victim's own material.
        assert self.identities and can_connect((self.node, 30300))
        assert count_signed(self.certificates, self.certificates) == len(self.certificates) > 0
        tenant.call(*create("Secret", "planted", metadata={"name": "planted"}, stringData={"key": min(self.keys)}))
        assert self.find()["key"], "the search misses a planted key"
        tenant.call("DELETE", path("Secret", "planted"))

    def find(self):
        tenant = self.tenant
        return {
            "key": read_pem(tenant, "tenant", "PRIVATE KEY") & self.keys or read_identities(tenant, "tenant") & self.identities,
            "signature": count_signed(read_pem(tenant, "tenant", "CERTIFICATE") - self.certificates, self.certificates),
            "right": read_rights(tenant) - self.rights or can_connect((self.node, 8545)),
        }
