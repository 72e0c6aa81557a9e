//! Proofs for outsiders: both verifiers on the proofs of real groups, and docs/guides/proofs.md.

use std::path::Path;
use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, U256, hex, keccak256};
use althing_e2e::{
    Account, Consortium, Edition, MACHINE_FUNCTIONS, Manifests, Page, Rpc, Shell, first_missing, repository, run,
    token, until,
};
use althing_proof::{ReceiptProof, TrustAnchor};
use althing_types::genesis::parse_canonical;
use serde_json::{Value, json};
use tokio::process::Command;

use crate::room;

const BOUND: Duration = Duration::from_secs(300);
const MUTATIONS: u64 = 10_000;
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";

/// A consortium whose sealers change, and an account that transfers a token in it.
struct Scene {
    consortium: Consortium,
    manifests: String,
    rpc: Rpc,
    account: Account,
    token: Address,
    nonce: u64,
}

impl Scene {
    /// Starts with the sealers node-0 and node-1. Node-0 prunes.
    async fn start(edition: Edition, folder: &Path) -> anyhow::Result<Self> {
        let mut plan = Manifests {
            edition,
            ..Manifests::uniform(4, 1)
        };
        plan.groups[0].sealers = vec![0, 1];
        let agency = "spec: {agency: agency-a";
        let retention = "settings: {retention.blocks: '1000', retention.copies: '0'}";
        let manifests = plan.render().replacen(agency, &format!("{agency}, {retention}"), 1)
            + "    snapshotInterval: 50\n  local: {settings: {consensus.min_block_generation_time: '0'}}\n";
        std::fs::write(folder.join("consortium.yaml"), &manifests)?;
        let consortium = Consortium::start_folder(folder).await?;
        let rpc = consortium.member(0)?.rpc(1)?;
        let account = consortium.account("a shop", &rpc).await?;
        let token = token::deploy(&account, &rpc, "TEA", U256::from(1_000_000)).await?;
        Ok(Self {
            consortium,
            manifests,
            rpc,
            account,
            token,
            nonce: 1,
        })
    }

    /// Sends `count` transfers at once, and returns their hashes when all are committed.
    async fn transfer(&mut self, count: u64) -> anyhow::Result<Vec<B256>> {
        let account = self.account.at(self.rpc.height().await?);
        let nonces = self.nonce..self.nonce + count;
        self.nonce = nonces.end;
        let signed = nonces.map(|nonce| token::transfer(&account, nonce, self.token, Address::repeat_byte(0xb0), 1));
        let (raws, hashes): (Vec<_>, Vec<_>) = signed.unzip();
        let request = |raw| json!({"jsonrpc": "2.0", "id": 1, "method": "eth_sendRawTransaction", "params": [raw]});
        self.rpc.post(&raws.iter().map(request).collect()).await?;
        for hash in &hashes {
            self.rpc.mined(*hash, BOUND).await?;
        }
        Ok(hashes)
    }

    /// Gives each of these nodes its role by a vote.
    async fn agree(&self, members: &[(&str, &str)]) -> anyhow::Result<()> {
        let entry = |(node, role): &(&str, &str)| json!({"node": node, "role": role, "change": 1});
        let agreed = json!({"members": Vec::from_iter(members.iter().map(entry))});
        let text = format!("{}  agreed: {agreed}\n", self.manifests);
        std::fs::write(self.consortium.manifests().join("consortium.yaml"), text)?;
        self.consortium.up().await.map(drop)
    }

    async fn althing(&self, line: &str) -> anyhow::Result<String> {
        let mut command = self.consortium.althing()?;
        run(
            command.args(line.split(' ')).current_dir(self.consortium.scratch()),
            BOUND,
        )
        .await
    }
}

async fn proof_at(rpc: &Rpc, hash: B256) -> anyhow::Result<Bytes> {
    Ok(rpc.call("althing_getReceiptProof", json!([hash])).await?)
}

/// Returns what the Rust verifier finds, without the sender, or null if it refuses the proof.
fn in_rust(genesis: &str, proof: &[u8]) -> Value {
    let genesis = parse_canonical(genesis.as_bytes()).unwrap();
    let anchor = TrustAnchor::of_genesis(&genesis, althing_planner::suite::of(genesis.cryptography)).unwrap();
    let proven = ReceiptProof::decode(proof).ok().and_then(|proof| {
        let suite = althing_planner::suite::of(proof.block.edition());
        proof.verify(&anchor, &[], suite).ok()
    });
    proven.map_or(Value::Null, |it| {
        json!({
            "height": it.block.height, "blockHash": it.block.hash, "unixMs": it.block.unix_ms, "index": it.index,
            "transactionHash": it.transaction.hash(), "status": it.receipt.status, "logs": it.receipt.logs, "signers": it.block.signers,
            "recipient": it.transaction.to(), "value": it.transaction.value().to_string(), "input": it.transaction.input(),
            "refusalCode": it.refusal_code(), "output": it.receipt.output,
        })
    })
}

/// Returns what the verifier for browsers finds for each vector in `file`.
async fn in_javascript(file: &Path) -> anyhow::Result<Vec<Value>> {
    let mut node = Command::new("node");
    let printed = run(
        node.arg(repository().join("e2e/clients/browser/verify_proofs.mjs"))
            .arg(file),
        BOUND,
    )
    .await?;
    Ok(printed.lines().map(serde_json::from_str).collect::<Result<_, _>>()?)
}

/// Returns a changed copy of `proof`. `number` selects the change, which may take a part of `other`.
fn mutated(proof: &[u8], other: &ReceiptProof, number: u64) -> Vec<u8> {
    let random = keccak256(number.to_be_bytes());
    let at = usize::from(u16::from_be_bytes([random[0], random[1]])) % proof.len();
    let mut bytes = proof.to_vec();
    let mut parts = ReceiptProof::decode(proof).unwrap();
    let other = other.clone();
    match number % 20 {
        0..=7 => bytes[at] ^= 1 << (random[2] % 8),
        8..=11 => bytes[at] ^= random[2].max(1),
        12 => bytes.truncate(at),
        13 => bytes.insert(at, random[2]),
        14 => drop(bytes.remove(at)),
        // These stay well-formed.
        _ => {
            match random[2] % 10 {
                0 => parts.index ^= 1 << (random[3] % 32),
                1 => (parts.transaction, parts.transaction_path) = (other.transaction, other.transaction_path),
                2 => (parts.receipt, parts.receipt_path) = (other.receipt, other.receipt_path),
                3 => parts.block.block.certificate = other.block.block.certificate,
                4 => parts.block.block = other.block.block,
                5 => parts.block.parent_section = other.block.parent_section,
                6 => drop(parts.block.changes.remove(usize::from(random[3] % 2))),
                7 => parts.block.changes.reverse(),
                8 => parts.receipt_path.0.insert(0, Bytes::new()),
                _ => parts.transaction_path.0.push(Bytes::copy_from_slice(&random[..])),
            }
            return parts.encode();
        }
    }
    bytes
}

async fn verifiers_agree(edition: Edition) -> anyhow::Result<()> {
    let _room = room::enter().await;
    let folder = tempfile::tempdir()?;
    let mut scene = Scene::start(edition, folder.path()).await?;
    let mut roles = vec![];
    let mut proofs = Vec::new();
    let mut hashes = scene.transfer(1).await?;
    for change in [("node-2", "Sealer"), ("node-1", "Observer")] {
        roles.push(change);
        scene.agree(&roles).await?;
        hashes.extend(scene.transfer(1).await?);
    }
    // Some of these blocks have the totals of a snapshot, and some its commitment.
    while scene.rpc.height().await? < 130 {
        hashes.extend(scene.transfer(1).await?);
    }
    for hash in &hashes {
        proofs.push(proof_at(&scene.rpc, *hash).await?);
    }
    let sections = proofs
        .iter()
        .map(|it| ReceiptProof::decode(it).unwrap().block.block.section);
    let sections: Vec<_> = sections.collect();
    assert!(sections.iter().any(|it| it.totals.is_some()) && sections.iter().any(|it| it.snapshot.is_some()));
    println!(
        "a proof has {} bytes, and {} after two changes",
        proofs[0].len(),
        proofs[2].len()
    );

    let after_changes = hashes[2];
    while proof_at(&scene.rpc, after_changes).await.is_ok() {
        anyhow::ensure!(scene.nonce < 3_000, "node-0 does not prune");
        scene.transfer(1).await?;
    }
    let refusal = proof_at(&scene.rpc, after_changes).await.unwrap_err().to_string();
    assert!(refusal.contains("pruned"), "{refusal}");
    // The command asks the other nodes for what one has pruned.
    scene
        .althing(&format!("proof get {after_changes} --out old.proof"))
        .await?;
    proofs.push(std::fs::read(scene.consortium.scratch().join("old.proof"))?.into());

    // Node-3 joins from a snapshot, so it has never had the blocks of the changes either.
    roles.push(("node-3", "Observer"));
    scene.agree(&roles).await?;
    let crowd = scene.transfer(40).await?;
    for number in [3, 0] {
        let rpc = scene.consortium.member(number)?.rpc(1)?;
        let has_all = || async { rpc.receipt(crowd[39]).await.is_ok_and(|it| it.is_some()) };
        until("the last receipt", BOUND, has_all).await?;
        for hash in &crowd {
            proofs.push(proof_at(&rpc, *hash).await?);
        }
    }

    let valid = proofs.len();
    let other = ReceiptProof::decode(&proofs[0])?;
    let original = proofs[valid - 1].clone();
    proofs.extend((0..MUTATIONS).map(|number| Bytes::from(mutated(&original, &other, number))));
    scene.althing("proof genesis --group 1 --out genesis.json").await?;
    let genesis = std::fs::read_to_string(scene.consortium.scratch().join("genesis.json"))?;
    let mut vectors: Vec<_> = proofs.iter().map(|proof| json!({"proof": proof})).collect();
    vectors[0]["anchor"] = json!(genesis);
    vectors[0]["recoveries"] = json!([]);
    let file = scene.consortium.scratch().join("vectors.json");
    std::fs::write(&file, serde_json::to_vec(&vectors)?)?;
    let found = in_javascript(&file).await?;
    assert_eq!(found.len(), proofs.len());
    for (number, (proof, found)) in proofs.iter().zip(found).enumerate() {
        let mut expected = in_rust(&genesis, proof);
        assert_eq!(expected.is_null(), number >= valid, "{number}: {proof}");
        if number < valid {
            expected["sender"] = json!(scene.account.address());
        }
        assert_eq!(found, expected, "{number}: {proof}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn both_verifiers_accept_a_standard_groups_proofs_and_refuse_their_mutations() -> anyhow::Result<()> {
    verifiers_agree(Edition::Standard).await
}

#[tokio::test(flavor = "multi_thread")]
async fn both_verifiers_accept_an_sm_groups_proofs_and_refuse_their_mutations() -> anyhow::Result<()> {
    verifiers_agree(Edition::Sm).await
}

#[tokio::test]
async fn javascript_verifier_agrees_with_the_test_vectors() -> anyhow::Result<()> {
    for name in ["standard", "sm"] {
        let file = repository().join(format!("node/proof/tests/vectors/{name}.json"));
        let vectors: Vec<Value> = serde_json::from_slice(&std::fs::read(&file)?)?;
        let found = in_javascript(&file).await?;
        assert_eq!(found.len(), vectors.len());
        for (vector, found) in vectors.iter().zip(found) {
            assert_eq!(found, vector["expected"], "{name}: {}", vector["name"]);
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn page_is_followed_on_the_command_line_and_in_a_browser() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let page = Page::read("guides/proofs.md")?;
    let shell = Shell::new()?;
    shell.install("cast", &repository().join(CAST))?;
    let sample = repository().join("deploy/samples/quickstart");
    let summary = shell
        .run_commands(&format!("althing up -f {}", sample.display()), BOUND)
        .await?;
    let url = summary
        .split_whitespace()
        .find(|word| word.ends_with("/group/1"))
        .unwrap();
    let tonnes = json!({"name": "tonnes", "type": "uint256"});
    let supplier = json!({"name": "supplier", "type": "address", "indexed": true});
    let abi = json!([
        {"type": "function", "name": "deliver", "inputs": [tonnes], "outputs": [], "stateMutability": "nonpayable"},
        {"type": "event", "name": "Delivered", "inputs": [supplier, tonnes], "anonymous": false},
    ]);
    std::fs::write(shell.folder().join("Warehouse.json"), abi.to_string())?;
    // The contract emits its argument with the caller, and reverts for a call without one.
    let topic = hex::encode(keccak256("Delivered(address,uint256)"));
    let code = format!("366007575f5ffd5b602060045f37337f{topic}60205fa2");
    let functions = format!(
        r#"{MACHINE_FUNCTIONS}
        send() {{ cast send --rpc-url {url} --private-key 0x{key} --gas-limit 200000 "$@" >receipt.txt || true; }}
        field() {{ awk -v name=$1 '$1 == name {{ print $2 }}' receipt.txt; }}
        [ -f contract.txt ] || {{ send --create 0x60{:02x}8060095f395ff3{code}; field contractAddress >contract.txt; }}
        send $(cat contract.txt) 'deliver(uint256)' 12
        hash=$(field transactionHash)
        "#,
        code.len() / 2,
        key = "07".repeat(32),
    );
    let run_after_delivery = async |commands: &str| shell.run_commands(&format!("{functions}{commands}"), BOUND).await;
    for heading in ["## Publish the genesis", "## Make a proof", "## Check a proof"] {
        let section = page.section(heading)?;
        let printed = run_after_delivery(&section.commands()?).await?;
        let missing = first_missing(&section.blocks("text")?[0], &printed, |text| text);
        assert!(missing.is_none(), "{missing:?} is not in:\n{printed}");
    }
    for block in page.section("## Use a checkpoint")?.blocks("sh")? {
        run_after_delivery(&block).await?;
    }
    run_after_delivery(
        r#"refused 'Use the genesis, or a checkpoint from before' althing proof verify delivery.proof --checkpoint checkpoint.json
        refused 'is a checkpoint, which needs --checkpoint' althing proof verify delivery.proof --genesis checkpoint.json
        refused 'is not a proof' althing proof verify genesis.json --genesis genesis.json
        refused 'exists already' althing proof get $hash --out delivery.proof
        refused 'no block of group 1 has this transaction' althing proof get $(cast keccak nothing)
        send $(cat contract.txt)
        althing proof get $(field transactionHash) --checkpoint checkpoint.json --out failed.proof
        althing proof verify failed.proof --checkpoint checkpoint.json >last.txt
        grep 'the transaction FAILED' last.txt
        grep "SHA-256 $(sha256sum <checkpoint.json | cut -c -64)" last.txt
        shown() { rm -f one.proof; althing proof get $(field transactionHash) --out one.proof; althing proof verify one.proof --genesis genesis.json "$@"; }
        send 0x0000000000000000000000000000000000001000 'setValueByKey(string,string)' tx_count_limit 5
        shown >last.txt
        grep 'REFUSED the call with the code -50000' last.txt
        # Neither a selector of the other hash function nor a number beyond its type may be shown as a call.
        send $(cat contract.txt) $(printf 'deliver(uint256)' | openssl dgst -sm3 -r | cut -c -8)$(printf %064x 12)
        shown --abi Warehouse.json >last.txt
        grep '^input' last.txt
        sed s/uint256/uint8/g Warehouse.json >Small.json
        send $(cat contract.txt) $(cast sig 'deliver(uint8)')$(printf %064x 257)
        shown --abi Small.json >last.txt
        grep '^input' last.txt"#,
    )
    .await?;

    let mut browser = Command::new("node");
    browser.arg(repository().join("e2e/clients/browser/verifier.mjs"));
    browser.args(["delivery.proof", "genesis.json", "Warehouse.json"].map(|name| shell.folder().join(name)));
    let said = run(browser.args(["Delivered", "tonnes"]), BOUND).await?;
    assert!(said.contains("verified in the browser"), "{said}");
    Ok(())
}
