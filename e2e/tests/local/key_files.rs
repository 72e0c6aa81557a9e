//! Keys and certificates as people bring them (docs/guides/keys.md), and a node that listens as in a pod.

use std::time::Duration;

use althing_e2e::{Shell, binary, repository};

use crate::room;

const COMMANDS: Duration = Duration::from_secs(180);
/// The account in the keystores.
const ACCOUNT: &str = "0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f";

/// One node, whose registrar and governance account come from Secrets. `pair` writes a new chain key and certificate, both in DER.
/// The certificate is issued by an intermediate under an RSA root.
const START: &str = r#"
secret() { printf '{apiVersion: v1, kind: Secret, metadata: {name: %s}, stringData: {passphrase: open sesame}, data: {%s}}\n' "$@" >"all/$1.yaml"; }
pair() {
  openssl ecparam -name prime256v1 -genkey >chain.key
  key=$(openssl pkcs8 -topk8 -in chain.key -passout 'pass:open sesame' -outform DER | base64 -w0)
  openssl req -x509 -newkey rsa:2048 -nodes -keyout root.key -subj /CN=root -out root.crt 2>/dev/null
  openssl req -x509 -newkey rsa:2048 -nodes -keyout middle.key -subj /CN=middle -CA root.crt -CAkey root.key -out middle.crt 2>/dev/null
  crt=$(openssl req -x509 -key chain.key -subj /CN=trade -CA middle.crt -CAkey middle.key -outform DER | base64 -w0)
  secret chain "tls.key: $key, tls.crt: $crt, ca.crt: $(cat root.crt middle.crt | base64 -w0)"
}
mkdir -p all
cat >all/all.yaml <<'END'
{apiVersion: althing.dev/v1alpha1, kind: Consortium, metadata: {name: trade}, spec: {chainId: 20260, registrar: {secretName: chain}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: bank}, spec: {consortium: trade}}
---
{apiVersion: althing.dev/v1alpha1, kind: Node, metadata: {name: node-0}, spec: {agency: bank, p2p: {listen: "::"}}}
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: group-1}
spec: {consortium: trade, groupId: 1, genesis: {timestamp: "2026-01-01T00:00:00Z", sealers: [node-0]}}
END
"#;

#[tokio::test]
async fn keys_are_taken_in_any_form_and_under_a_passphrase() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    desk.install("althing-node", &binary("althing-node").unwrap()).unwrap();
    let run = async |commands: &str| {
        let all = format!("exec 2>&1\n{START}{commands}");
        desk.run_commands(&all, COMMANDS).await.unwrap().to_lowercase()
    };
    let keystores = repository().join("node/key-files/tests/testdata");
    std::os::unix::fs::symlink(keystores, desk.folder().join("keystores")).unwrap();
    // The consortium starts with a managed key, and moves to the Secret.
    let said = run(
        r#"pair; secret bank-governance "key.pem: $(base64 -w0 keystores/pbkdf2.json)"
        up() { sed -i "s/registrar: .*/registrar: {$1}}}/" all/all.yaml; althing up -f all; }
        up 'managed: {}'; up 'secretName: chain' || true
        up 'managed: {}, secretName: chain'; up 'secretName: chain'"#,
    )
    .await;
    assert!(said.contains("first give both fields"), "{said}");
    assert!(run("althing console getCurrentAccount").await.contains(ACCOUNT));

    let console = "althing console --key keystores/scrypt.json getCurrentAccount || true";
    for (passphrase, expected) in [
        ("", "set althing_passphrase_file or"),
        ("ALTHING_PASSPHRASE=other", "the passphrase is wrong"),
        ("ALTHING_PASSPHRASE='open sesame'", ACCOUNT),
        ("echo open sesame >words; ALTHING_PASSPHRASE_FILE=words", ACCOUNT),
    ] {
        let said = run(&format!("{passphrase} {console}")).await;
        assert!(said.contains(expected), "{said}");
    }

    let said = run(
        r#"pair; althing up -f all >/dev/null; cd "$ALTHING_STATE/default/nodes/node-0/conf"
        grep -c BEGIN ca.crt; openssl verify -partial_chain -CAfile ca.crt -untrusted node.crt node.crt
        openssl x509 -in ca.crt -noout -pubkey | cmp - <(openssl pkey -in "$OLDPWD/chain.key" -pubout)"#,
    )
    .await;
    assert!(
        said.trim().ends_with("1\nnode.crt: ok"),
        "the rollover has ended: {said}"
    );

    // By hand, because `up` would write the files anew.
    run(r#"althing down; cd "$ALTHING_STATE/default/nodes/node-0"
        openssl ec -in conf/node.key -no_public | openssl pkcs8 -topk8 -passout pass:words -outform DER >locked
        mv locked conf/node.key; echo words >conf/node.key.passphrase
        sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' conf/node.crt
        port=$(sed -n '/^\[p2p/,$s/^ *listen_port=//p' config.ini | head -1)
        althing-node -c config.ini & trap "kill $!" EXIT
        until (: </dev/tcp/127.0.0.1/$port) 2>/dev/null; do kill -0 $!; sleep 0.1; done
        ! grep -qs ' lo$' /proc/net/if_inet6 || : </dev/tcp/::1/$port"#)
    .await;
}
