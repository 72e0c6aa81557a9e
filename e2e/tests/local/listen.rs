//! `spec.p2p.listen` and `spec.rpc.listen`: peers and clients at another address than 127.0.0.1.

use althing_e2e::{Consortium, MACHINE_FUNCTIONS, Manifests, Shell};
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

#[tokio::test(flavor = "multi_thread")]
async fn other_machines_reach_json_rpc_only_with_tls() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let script = r#"
cp -r deploy/samples/quickstart sample
althing up -f sample
plain=$(status | grep -o 'http://127.0.0.1:[0-9]*' | head -1); port=${plain##*:}
# The address differs, so the number of the local port is free there.
sed -i "0,/^spec:/s//spec:\n  rpc: {listen: '127.0.0.9:$port'}/" sample/nodes.yaml
refused 'spec.rpc.dnsNames' althing up -f sample
sed -i "s/$port'}/$port', dnsNames: [ledger.bank.example]}/" sample/nodes.yaml
first=$(node bank-0)
sed 's/127.0.0.9/0.0.0.0/' sample/nodes.yaml >colliding.yaml; cp -r sample colliding; mv colliding.yaml colliding/nodes.yaml
refused 'is already the local JSON-RPC port of bank-0' althing up -f colliding
[ $(node bank-0) = $first ]
althing up -f sample
althing sdk bank --out sdk
call() { local method=$1; shift; curl -sS -H 'Content-Type: application/json' --noproxy '*' --resolve ledger.bank.example:$port:127.0.0.9 -d '{"jsonrpc":"2.0","id":1,"method":"'$method'","params":['${PARAMS:-}']}' "$@"; }
remote=https://ledger.bank.example:$port
call eth_blockNumber --cacert sdk/ca.crt $remote/group/1 | grep '"result"'
call eth_blockNumber --cacert sdk/ca.crt --cert sdk/sdk.crt --key sdk/sdk.key $remote/group/1 | grep '"result"'
call eth_blockNumber --cacert sdk/ca.crt -H "Authorization: Bearer $(althing token create shop --as bank 2>/dev/null)" $remote/group/1 | grep '"result"'
call eth_blockNumber -w '%{http_code}' http://127.0.0.9:$port/group/1 | grep '400$'

# The administrator's token counts only on the local port, and that port still refuses foreign web pages.
admin="Authorization: Bearer $(cat "$ALTHING_STATE"/*/nodes/bank-0/data/admin.token)"
PARAMS=1 call stopGroup --cacert sdk/ca.crt -H "$admin" $remote/ | grep '"error"'
call eth_blockNumber -H 'Origin: https://evil.example' $plain/group/1 | grep '"error"'
call eth_blockNumber --cacert sdk/ca.crt -H 'Origin: https://shop.example' $remote/group/1 | grep '"result"'
althing doctor
"#;
    let script = format!("{MACHINE_FUNCTIONS}{script}");
    let limit = std::time::Duration::from_secs(300);
    Shell::new()?.run_commands(&script, limit).await.map(drop)
}
