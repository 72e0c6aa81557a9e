//! Seed 004: the sample `home-chain`, and docs/add-ons/home-chain.md followed word by word.

use std::time::Duration;

use althing_e2e::{Consortium, PATIENCE, Page, Rpc, RpcError, Shell, cache, repository, seals_in_turn, until};
use serde_json::{Value, json};

use crate::room;
use crate::socket::Socket;

/// For all commands of the page.
const COMMANDS: Duration = Duration::from_secs(600);
/// The error of a client without the permission read.
const UNAUTHORIZED: i64 = 4100;

// These checks run between the page's blocks. Each ends the shell if it fails, and prints nothing to standard output.

/// Each node has four peers, and a client without a token is refused.
const CHECK_NODES: &str = r#"
letters=(a b c d e)
for node in 0 1 2 3 4; do
  token=$(althing token create reader --as agency-${letters[$node]})
  curl -s -H "Authorization: Bearer $token" http://127.0.0.1:$((port + node)) \
    -d '{"jsonrpc":"2.0","id":1,"method":"net_peerCount","params":[]}' | grep '"result":"0x4"' >&2
done
curl -s http://127.0.0.1:$port -d '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}' |
  grep 'permission read of group 1 does not admit this client' >&2
"#;
/// The user cannot send before an agency admits it.
const CHECK_SENDER: &str = r"
(node home-chain/poco.mjs register user.key hello 2>&1 || true) |
  grep 'may not send: permission send of this group does not admit it' >&2
";
/// The registry cannot create a contract for the user before it is a factory.
const CHECK_FACTORY: &str = r"
(node home-chain/poco.mjs register user.key hello 2>&1 || true) | grep 'is no factory in permission deploy' >&2
";
/// The bridge enforces its allow-list and holds what the page says, and the user still cannot deploy.
const CHECK_END: &str = r"
(althing bridge deposit 100 --key user.key --to $deployer 2>&1 || true) | grep 'the recipient is not on the allow-list' >&2
althing bridge status | tr -s ' ' | grep -x 'locked, minted 70 RLC 70 RLC' >&2
(node home-chain/poco.mjs deploy user.key 2>&1 || true) |
  grep 'may not deploy: permission deploy of this group does not admit it' >&2
";

#[tokio::test(flavor = "multi_thread")]
async fn five_authorities_have_four_peers_and_seal_in_turn() {
    let _room = room::enter().await;
    let sample = repository().join("deploy/samples/home-chain");
    let consortium = Consortium::start_folder(&sample).await.unwrap();
    let nodes = consortium.members().unwrap();
    assert_eq!(nodes.len(), 5);
    for node in &nodes {
        let rpc = node.admin(1).unwrap();
        let has_four = || async { matches!(rpc.quantity("net_peerCount", json!([])).await, Ok(4)) };
        until(&format!("four peers of {}", node.name), PATIENCE, has_four)
            .await
            .unwrap();
    }
    let rpc = nodes[4].admin(1).unwrap();
    assert_eq!(rpc.call::<String>("net_version", json!([])).await.unwrap(), "20265");
    seals_in_turn(&rpc, nodes.len(), 2).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_stakes_bridged_rlc_in_poco_and_strangers_get_nothing() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    let page = Page::read("add-ons/home-chain.md").unwrap();
    let blocks = page.blocks("sh").unwrap();
    // The last block deletes the chain, which this test still needs.
    let [install, copy, start, deploy, admit, rest @ .., _clean_up] = blocks.as_slice() else {
        panic!("the page has other blocks: {blocks:?}");
    };
    // In place of the first block: `scripts/setup.sh poco` has unpacked the same versions.
    assert!(install.contains("@iexec/poco@6.1.0") && install.contains("rlc-faucet-contract@2.0.0"));
    let [poco, rlc] = ["poco-6.1.0", "rlc-2.0.0"].map(|name| cache().unwrap().join(name));
    assert!(poco.is_dir() && rlc.is_dir(), "run scripts/setup.sh poco");
    let modules = repository().join("e2e/clients/js/node_modules");
    for (target, name) in [(poco, "poco"), (rlc, "rlc"), (modules, "node_modules")] {
        std::os::unix::fs::symlink(target, shell.folder().join(name)).unwrap();
    }
    let shorten = "sed -i 's/stepDuration: 2s/stepDuration: 500ms/' home-chain/groups.yaml\n";
    let end_anvil = "trap 'kill ${anvil:-} || true' EXIT\n";
    let commands = format!(
        "{end_anvil}{copy}{shorten}{start}{CHECK_NODES}{deploy}{CHECK_SENDER}{admit}{CHECK_FACTORY}{}{CHECK_END}",
        rest.concat()
    );
    // The page does not show what `up` prints, and abbreviates the user's address.
    let commands = commands
        .replace("althing up -f home-chain\n", "althing up -f home-chain >&2\n")
        .replace(" --key user.key\n", " --key user.key | sed \"s/$user/0x…/\"\n");
    let said = shell.run_commands(&commands, COMMANDS).await.unwrap();
    assert_eq!(said, page.blocks("text").unwrap().concat());

    let offset = shell.run_commands("echo $ALTHING_PORT_OFFSET", COMMANDS).await.unwrap();
    let first = 8545 + offset.trim().parse::<u16>().unwrap();
    for port in first..first + 5 {
        for path in ["", "group/1"] {
            no_method_answers(&format!("127.0.0.1:{port}/{path}")).await;
        }
    }
}

/// Asks every method without credentials, over HTTP and WebSocket.
async fn no_method_answers(address: &str) {
    let rpc = Rpc::new(format!("http://{address}")).unwrap();
    let mut socket = Socket::open(&format!("ws://{address}")).await;
    for method in althing_rpc::method_names() {
        let params = if method.contains('_') { json!([]) } else { json!([1]) };
        let answer = rpc.call::<Value>(method, params.clone()).await;
        let is_refused = matches!(answer, Err(RpcError::Refused { code: UNAUTHORIZED, .. }));
        assert!(is_refused, "{method} at {address}: {answer:?}");
        let answer = socket.ask(method, params).await;
        assert_eq!(answer["error"]["code"], UNAUTHORIZED, "{method} at {address}: {answer}");
    }
    let answer = socket.ask("eth_subscribe", json!(["newHeads"])).await;
    assert_eq!(answer["error"]["code"], UNAUTHORIZED, "{answer}");
}
