//! Founds a group of five agencies, votes the fifth out, and restarts the nodes with TLS on their RPC ports.

use std::fs;
use std::path::{Path, PathBuf};

use althing_e2e::{Consortium, Member, PATIENCE, run, until};
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::process::Child;

use crate::membership::listed;

pub(super) const FOUNDERS: [&str; 5] = ["agency-a", "agency-b", "agency-c", "agency-d", "agency-e"];

const MANIFESTS: &str = include_str!("consortium.yaml");

/// The manifests of one founder.
const FOUNDER: &str = r#"apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: NAME}
spec: {consortium: trade}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: NAME-0}
spec: {agency: NAME}
"#;

/// The TLS settings that the operator gives an RPC port on Kubernetes.
const TLS: &str = "[rpc]
tls_cert=conf/origin_cert/node.crt
tls_key=conf/origin_cert/node.key
tls_client_ca=conf/origin_cert/ca.crt
tls_client_auth=optional
";

/// Writes the manifests into `folder`, and starts them.
pub(super) async fn found(folder: &Path) -> Consortium {
    fs::write(folder.join("consortium.yaml"), MANIFESTS).unwrap();
    for agency in FOUNDERS {
        fs::write(folder.join(format!("{agency}.yaml")), FOUNDER.replace("NAME", agency)).unwrap();
    }
    Consortium::start_folder(folder).await.unwrap()
}

/// Expels agency-e, and stops all nodes. The operator takes the group's files from its node
/// `leaving`. They are put back, because a hostile agency would keep them.
pub(super) async fn vote_out(consortium: &Consortium, leaving: &Member) {
    let kept: [(String, PathBuf); 2] = ["conf/group.1.genesis", "conf/group.1.ini"].map(|name| {
        let file = leaving.folder.join(name);
        (fs::read_to_string(&file).unwrap(), file)
    });

    let report = althing(consortium, &["expel", FOUNDERS[4], "--as", FOUNDERS[0], "-o", "json"]).await;
    let report: Value = serde_json::from_str(&report).unwrap();
    let id = report["proposals"][0]["id"].as_str().unwrap();
    for agency in &FOUNDERS[1..3] {
        althing(consortium, &["vote", id, "--as", agency]).await;
    }
    let rpc = consortium.members().unwrap()[0].admin(1).unwrap();
    let has_left =
        || async { listed(&rpc, "getSealerList").await.len() == 4 && listed(&rpc, "getObserverList").await.is_empty() };
    until("the removal of agency-e's node", PATIENCE, has_left)
        .await
        .unwrap();

    consortium.down().await.unwrap();
    for (text, file) in kept {
        fs::write(file, text).unwrap();
    }
}

async fn althing(consortium: &Consortium, arguments: &[&str]) -> String {
    run(consortium.althing().unwrap().args(arguments), PATIENCE)
        .await
        .unwrap()
}

/// Starts a stopped node with TLS on its RPC port, and waits until it listens. The rest of its configuration is the
/// operator's.
pub(super) async fn start_with_tls(node: &mut Member) -> Child {
    let file = node.folder.join("config.ini");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("[rpc]\n", TLS)).unwrap();
    let process = node.start_as_it_is().unwrap();
    node.pid = process.id().unwrap();
    for port in [node.rpc_port, node.channel_port] {
        let listens = || async move { TcpStream::connect(("127.0.0.1", port)).await.is_ok() };
        until(&format!("port {port} of {}", node.name), PATIENCE, listens)
            .await
            .unwrap();
    }
    process
}
