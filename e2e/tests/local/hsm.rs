//! Keys in a hardware security module, for which SoftHSM stands in (docs/guides/hsm.md).

use std::sync::Arc;
use std::time::Duration;

use althing_e2e::{Consortium, Edition, Manifests, PATIENCE, Page, Shell, run, until};
use althing_servers::{HsmFault, SoftHsm};

use crate::room;
use althing_e2e::load::{Load, is_all_there};

const COMMANDS: Duration = Duration::from_secs(180);

/// Runs `althing` with these arguments, and returns its output whether or not it succeeds.
async fn says(consortium: &Consortium, arguments: &[&str]) -> String {
    let result = run(consortium.althing().unwrap().args(arguments), COMMANDS).await;
    result.unwrap_or_else(|error| format!("{error:#}"))
}

#[tokio::test]
async fn the_sample_runs_as_the_page_says_and_mistakes_make_no_key() {
    let _room = room::enter().await;
    let page = Page::read("guides/hsm.md").unwrap();
    let commands = page.section("## Try it on one machine").unwrap().commands().unwrap();
    let shell = Shell::new().unwrap();
    let output = shell.run_commands(&commands, COMMANDS).await.unwrap();
    for key in [
        "chain-ca.trade",
        "agency-ca.bank",
        "governance.carrier",
        "node.importer-0",
    ] {
        assert!(
            output.contains(&format!("pkcs11:object=trade.{key}")),
            "{key}: {output}"
        );
    }

    let run = async |commands: &str| {
        let commands = format!("export SOFTHSM2_CONF=$PWD/softhsm2.conf\n{commands}");
        shell.run_commands(&commands, COMMANDS).await.unwrap()
    };
    let refused = async |change: &str, says: &str| {
        let up = "if althing up -f changed 2>&1; then exit 1; fi";
        let output = run(&format!(
            "rm -rf changed; cp -rL deploy/samples/hsm changed; {change}\n{up}"
        ))
        .await;
        assert!(output.contains(says), "{change}: {output}");
    };
    let objects = "find tokens -name '*-*.object' | sort";
    let keys = "cat $ALTHING_STATE/trade/identities/*/*/key.pem | grep publicKey";
    let before = run(&format!("{objects}; {keys}")).await;

    refused("sed -i s/1234/9999/ changed/pins.yaml", "the token has refused the PIN").await;
    let new_node = "sed 's/bank-0/bank-1/; /^---/,$d' changed/nodes.yaml >changed/new.yaml";
    let other_token = format!("{new_node}; sed -i s/token=bank/token=carrier/ changed/agencies.yaml");
    refused(
        &other_token,
        "no key is generated, because the HSM token must hold the earlier keys",
    )
    .await;
    let listed = "/secretName: bank-hsm/a\\    keys: {node/bank-1: pkcs11:object=trade.agency-ca.bank}";
    refused(
        &format!("{new_node}; sed -i '{listed}' changed/agencies.yaml"),
        "is the key of agency-ca/bank",
    )
    .await;
    run("althing up -f deploy/samples/hsm; althing doctor; althing down").await;

    // The same sealers must not found the same chain again.
    let elsewhere = "export ALTHING_STATE=$PWD/second; trap 'althing down' EXIT";
    refused(elsewhere, "from an earlier or another installation").await;

    // A forgotten variable is no lasting fault.
    refused("unset SOFTHSM2_CONF", "no token matches").await;
    run("althing up -f deploy/samples/hsm; althing down").await;
    assert_eq!(run(&format!("{objects}; {keys}")).await, before);

    // An empty token causes no new identity.
    let empty = "rm -r tokens/*; softhsm2-util --init-token --free --label bank --pin 1234 --so-pin 5678";
    refused(empty, "the token has no such key").await;
    assert!(before.ends_with(&run(keys).await));
    assert_eq!(run(objects).await.trim(), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_imported_node_key_is_a_sealer_that_is_down_while_its_hsm_fails() {
    let _room = room::enter().await;
    let hsm = Arc::new(SoftHsm::new(0).unwrap());
    let mut manifests = Manifests::uniform(4, 1);
    let consortium = Consortium::start(&manifests).await.unwrap();
    let key_file = consortium
        .member(0)
        .unwrap()
        .folder
        .join("../../identities/node/node-0/key.pem");
    hsm.import(&key_file, "imported").unwrap();
    let clients: Vec<_> = consortium
        .members()
        .unwrap()
        .iter()
        .map(|it| it.rpc(1).unwrap())
        .collect();
    let account = consortium.account("load", &clients[0]).await.unwrap();
    let load = Load::start(vec![account], &clients[..3]);
    let goes_on = async || {
        let before = load.count();
        let has_grown = || async { load.count() >= before + 5 };
        until("five more transactions", PATIENCE, has_grown).await.unwrap();
    };

    manifests.hsm = Some(Arc::clone(&hsm));
    let listed = r#""keys": {"node/node-0": "pkcs11:object=imported"}, "secretName""#;
    let text = manifests.render().replace(r#""secretName""#, listed);
    std::fs::write(consortium.manifests().join("consortium.yaml"), text).unwrap();
    let mut up = consortium.up_command(&[]).unwrap();
    run(up.env(SoftHsm::VARIABLE, hsm.config()), COMMANDS).await.unwrap();
    let node = consortium.member(0).unwrap();
    for file in [key_file, node.folder.join("conf/node.key")] {
        assert!(!std::fs::read_to_string(file).unwrap().contains("PRIVATE KEY"));
    }
    let status = says(&consortium, &["status"]).await;
    assert!(status.contains("pkcs11:object=imported"), "{status}");

    for (fault, cause) in [
        (HsmFault::Hang, "does not answer in time"),
        (HsmFault::WrongSignature, "wrong signature"),
    ] {
        hsm.begin(fault).unwrap();
        let is_down = || async { node.page("/readyz?group=1").await.is_none() };
        until("node-0 to be down", PATIENCE, is_down).await.unwrap();
        // The supervisor restarts a signer that hangs, and meanwhile the finding is that it cannot be reached.
        let names_cause = || async { says(&consortium, &["doctor"]).await.contains(cause) };
        let named = until("doctor to name the cause", PATIENCE, names_cause).await;
        assert!(named.is_ok(), "{}", says(&consortium, &["doctor"]).await);
        goes_on().await;
        hsm.end(fault).unwrap();
        node.votes_in(1).await.unwrap();
    }

    // Without another sealer, no block is made unless node-0 really votes.
    let other = consortium.member(3).unwrap();
    other.freeze().unwrap();
    goes_on().await;
    other.thaw().unwrap();
    assert!(node.is_alive());
    let acknowledged = load.stop().await;
    let members = consortium.members().unwrap();
    consortium.ledgers_are_equal(1, &members, PATIENCE).await.unwrap();
    is_all_there(&acknowledged, &clients[0]).await;
}

#[tokio::test]
async fn the_sm_edition_is_refused() {
    let manifests = Manifests {
        edition: Edition::Sm,
        hsm: Some(Arc::new(SoftHsm::new(0).unwrap())),
        ..Manifests::uniform(1, 1)
    };
    let error = format!("{:#}", Consortium::start(&manifests).await.unwrap_err());
    assert!(error.contains("PKCS#11 does not define SM2"), "{error}");
    assert_eq!(manifests.hsm.unwrap().objects().unwrap(), 0);
}
