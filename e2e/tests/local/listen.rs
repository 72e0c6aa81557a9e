//! `spec.p2p.listen`: peers at another address than 127.0.0.1.

use althing_e2e::{Consortium, Manifests};
use tokio::net::TcpStream;

use crate::room;

#[tokio::test(flavor = "multi_thread")]
async fn only_the_peers_port_moves_when_listen_is_given() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let folder = tempfile::tempdir()?;
    let text = Manifests::uniform(2, 1).render();
    let text = text.replace(
        "spec: {agency: agency-a}",
        "spec: {agency: agency-a, p2p: {listen: 127.0.0.9}}",
    );
    std::fs::write(folder.path().join("trade.yaml"), text)?;
    // It returns after the first block, for which the two sealers have to connect.
    let consortium = Consortium::start_folder(folder.path()).await?;
    let node = consortium.member(0)?;
    let config = std::fs::read_to_string(node.folder.join("config.ini"))?;
    let config = althing_types::config::parse_node_config("config.ini", &config)?;
    TcpStream::connect(("127.0.0.9", config.p2p.listen_port)).await?;
    let rpc = reqwest::Url::parse(&node.web_socket(1))?.port().unwrap();
    assert!(TcpStream::connect(("127.0.0.9", rpc)).await.is_err());
    let status = consortium.althing()?.args(["status", "-o", "json"]).output().await?;
    assert!(String::from_utf8(status.stdout)?.contains("127.0.0.9:"));
    Ok(())
}
