"""A client of the Kubernetes API with the rights of one namespace."""

import base64
import http.client
import json
import pathlib
import ssl
import subprocess

VERSION = "althing.dev/v1alpha1"
RESOURCES = {
    "Group": "ledgergroups",
    "Node": "ledgernodes",
    "Agency": "agencies",
    "Consortium": "consortiums",
    "ConfigMap": "configmaps",
    "Secret": "secrets",
    "Service": "services",
    "Pod": "pods",
    "Event": "events",
    "PodDisruptionBudget": "poddisruptionbudgets",
    "StatefulSet": "statefulsets",
    "NetworkPolicy": "networkpolicies",
    "ServiceAccount": "serviceaccounts",
}
VERSIONS = {"PodDisruptionBudget": "policy/v1", "StatefulSet": "apps/v1", "NetworkPolicy": "networking.k8s.io/v1"}


def kubectl(command):
    root = pathlib.Path(__file__).resolve().parents[2]
    return subprocess.check_output(["kubectl", *command.split()], cwd=root, text=True).strip()


def api_version(kind):
    return VERSION if kind in ("Group", "Node", "Agency", "Consortium") else VERSIONS.get(kind, "v1")


def path(kind, name="", namespace="tenant"):
    prefix = "/api/v1" if api_version(kind) == "v1" else f"/apis/{api_version(kind)}"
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

    def send(self, method, url, body=None, *, keep=False, protobuf=False):
        media = "json" if method != "PATCH" else "json-patch+json" if isinstance(body, list) else "merge-patch+json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{media}"}
        if protobuf:
            headers |= dict.fromkeys(("Accept", "Content-Type"), "application/vnd.kubernetes.protobuf")
        connection = http.client.HTTPSConnection(self.host, context=self.tls, timeout=120)
        try:
            connection.request(method, url, body if protobuf else body and json.dumps(body), headers)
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
    labels = {"app.kubernetes.io/managed-by": "althing", "althing.dev/owner": name, "junk": "true"}
    return "POST", path(kind), {"apiVersion": api_version(kind), "kind": kind, "metadata": {"name": name, "labels": labels}, **fields}


def pod_address(namespace, selector):
    return kubectl(f"-n {namespace} get pods -l {selector} -o jsonpath={{.items[0].status.podIP}}")


def read_secret(client, namespace, name, file):
    return base64.b64decode(client.call("GET", path("Secret", name, namespace))["data"][file]).decode()
