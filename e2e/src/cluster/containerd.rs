//! The container runtime and the network of pods.

use serde_json::{Value, json};

use super::layout::{CONTAINERD, ETC};
use super::network::Network;
use super::program::Program;

/// The image of every pod's sandbox.
pub(super) const SANDBOX: &str = "localhost/althing-e2e/pause:e2e";
/// Where Debian puts the network plugins.
const PLUGINS: &str = "/usr/lib/cni";

/// How it is started.
pub(super) fn containerd() -> Program {
    Program::installed("containerd", &format!("--config={ETC}/containerd.toml"))
}

/// Its configuration. It may not raise the out-of-memory protection of its children above its own where the machine's root
/// lacks that right.
pub(super) fn configuration() -> String {
    format!(
        r#"version = 2
root = "/var/lib/containerd"
state = "/run/containerd"
disabled_plugins = [
  "io.containerd.snapshotter.v1.aufs",
  "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs",
  "io.containerd.tracing.processor.v1.otlp",
]

[grpc]
address = "{CONTAINERD}"

[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{SANDBOX}"
restrict_oom_score_adj = true

[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{PLUGINS}"
conf_dir = "{ETC}/cni"

[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "overlayfs"
default_runtime_name = "runc"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"

[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
SystemdCgroup = false
"#
    )
}

/// The network of pods: a bridge, and addresses from the node's range. One rule of `Network` masquerades them all: the plugins would run
/// `iptables` many times for each pod.
pub(super) fn pod_network(network: Network) -> Value {
    json!({
        "cniVersion": "1.0.0",
        "name": "pods",
        "plugins": [
            {
                "type": "bridge",
                "bridge": "cni0",
                "isGateway": true,
                "hairpinMode": true,
                "ipam": {
                    "type": "host-local",
                    "ranges": [[{"subnet": network.pods()}]],
                    "routes": [{"dst": "0.0.0.0/0"}],
                },
            },
        ],
    })
}
