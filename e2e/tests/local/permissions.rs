//! The three permissions, with the commands and manifests of docs/guides/access-control.md.

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell, repository};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";

/// Checks that a stranger cannot read the sample `regulator`, that a bank admits a customer, that the regulator reads
/// but cannot act, and that a manifest changes a permission.
const REGULATOR_CHECKS: &str = r#"
regulator=http://127.0.0.1:8549
curl -s --data '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}' $regulator | grep -o 'permission read[^;]*'

bank_token=$(althing token create teller --as bank-a --role send)
regulator_token=$(althing token create inspector --as regulator)
at_bank() { ETH_RPC_URL=http://127.0.0.1:8545 ETH_RPC_HEADERS="Authorization: Bearer $bank_token" cast "$@"; }
at_regulator() { ETH_RPC_URL=$regulator ETH_RPC_HEADERS="Authorization: Bearer $regulator_token" cast "$@"; }

key=0x$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')
customer=$(cast wallet address $key)
pay() { at_bank send --private-key $key $customer 0x01 --json 2>&1 || true; }
pay | grep -o 'may not send: [^;]*' | head -1
althing console --as bank-a addPermittedAccounts send $customer
payment=$(pay | grep -o '"transactionHash":"[^"]*' | head -1 | cut -d'"' -f4)
(at_bank send --private-key $key --create 0x00 2>&1 || true) | grep -o 'may not deploy: [^;]*' | head -1

until at_regulator receipt $payment status 2>/dev/null; do sleep 1; done
althing console --node regulator-0 listPermittedAccounts send bank-a | grep -ic $customer
(althing console --as regulator freezeAccount $customer 2>&1 || true) | grep -c -- -52002

cp -rL deploy/samples/regulator manifests
echo '    permissions: [{permission: Deploy, allow: [agency/bank-a, agency/bank-b], change: 1}]' >>manifests/groups.yaml
althing up -f manifests >&2
althing console listPermissions | tail -1

sed -i 's|permissions: \[|&{permission: Send, allow: [agency/regulator], change: 1}, |' manifests/groups.yaml
id=$(althing approvals -f manifests | grep -o '^0x[0-9a-f]*')
(althing vote $id --as regulator -f manifests 2>&1 || true) | grep -o 'regulator has no seat'
"#;

const REGULATOR_RESULTS: &str = "\
permission read of group 1 does not admit this client
may not send: permission send of this group does not admit it
added 1 of 1
may not deploy: permission deploy of this group does not admit it
true
1
1
deploy (change 1): agency/bank-a, agency/bank-b
regulator has no seat
";

/// Checks that the refusals name `app admit`, and that the command obtains a permission that the agency lacks by a vote.
const ADMISSION_CHECKS: &str = r#"
url=http://token:$token@127.0.0.1:8545/group/payments
refused 'althing app admit' cast chain-id --rpc-url http://127.0.0.1:8545/group/payments
stranger=$(cast wallet new | awk '/^Private key/ { print $3 }')
refused 'may not send.*althing app admit' cast send --rpc-url $url --private-key $stranger $account
reader=$(althing app admit reports --as bank-a --group payments)
refused 'only read.*althing app admit' cast send --rpc-url http://token:$reader@127.0.0.1:8545/group/1 --private-key $key $account

sed -i 's/^  consortium: banks$/&\n  approval: Manual/' banks/agencies.yaml
althing up -f banks
admit="althing app admit audit --as regulator --group payments --account $(cast wallet address $stranger) --deploy"
refused 'must first give regulator the permission to send and to deploy' $admit
eventually 'althing approvals | grep agency/regulator'
id=$(althing approvals -o json | sed -n 's/^    "id": "\(.*\)",$/\1/p')
for bank in bank-a bank-b bank-c; do althing vote $id --as $bank; done
token=$($admit)
cast send --rpc-url http://token:$token@127.0.0.1:8549/group/payments --private-key $stranger --create 0x00
"#;

fn section(heading: &str) -> Page {
    let page = Page::read("guides/access-control.md").unwrap();
    page.section(heading).unwrap()
}

/// Runs commands at the shell's own ports, and returns what they print apart from the output of `althing up`.
async fn follow(shell: &Shell, commands: &str) -> String {
    let commands = commands
        .replace("althing up", ">&2 althing up")
        .replace(":8545", ":$((8545 + ALTHING_PORT_OFFSET))")
        .replace(":8549", ":$((8549 + ALTHING_PORT_OFFSET))");
    shell.run_commands(&commands, PATIENCE).await.unwrap()
}

#[tokio::test]
async fn a_running_group_is_restricted_by_its_manifest() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    let start = "cp -rL deploy/samples/quickstart quickstart\nalthing up -f quickstart\n";
    follow(&shell, start).await;
    let file = shell.folder().join("quickstart/groups.yaml");
    let append = |lines: &str| std::fs::write(&file, std::fs::read_to_string(&file).unwrap() + lines).unwrap();
    let on_the_copy = |blocks: &[String]| blocks.concat().replace("deploy/samples/quickstart", "quickstart");

    // The later blocks of this section need a cluster or a certificate.
    let reading = section("## Restrict reading");
    append(reading.blocks("yaml").unwrap()[0].strip_prefix("spec:\n").unwrap());
    let said = follow(&shell, &on_the_copy(&reading.blocks("sh").unwrap()[..4])).await;
    for shown in reading.blocks("text").unwrap() {
        assert!(said.contains(shown.trim_end_matches(['\n', '…'])), "{said}");
    }

    let sending = section("## Restrict sending and deploying");
    for line in sending.blocks("yaml").unwrap()[0].lines() {
        append(&format!("      {line}\n"));
    }
    let said = follow(&shell, &on_the_copy(&sending.blocks("sh").unwrap())).await;
    assert_eq!(said, sending.blocks("text").unwrap().concat());
    let listed = follow(&shell, "althing console listPermissions").await;
    assert!(listed.contains("send (change 1): agency/bank, "), "{listed}");
    assert!(listed.ends_with("deploy (change 1): agency/bank\n"), "{listed}");
}

#[tokio::test]
async fn a_regulator_reads_a_group_that_strangers_cannot_use() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    shell.install("cast", &repository().join(CAST)).unwrap();
    let page = section("## Add a regulator");
    let said = follow(&shell, &page.commands().unwrap()).await;
    assert_eq!(said, page.blocks("text").unwrap().concat());
    assert_eq!(follow(&shell, REGULATOR_CHECKS).await, REGULATOR_RESULTS);
}

#[tokio::test]
async fn one_command_admits_an_application() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    shell.install("cast", &repository().join(CAST)).unwrap();
    let page = Page::read("guides/applications.md").unwrap();
    let page = page.section("## Admit an application to a closed group").unwrap();
    let script = [MACHINE_FUNCTIONS, &page.commands().unwrap(), ADMISSION_CHECKS];
    let said = follow(&shell, &script.concat()).await;
    let success = page.blocks("text").unwrap().concat();
    assert_eq!(said.matches(&success).count(), 2, "{said}");
}
