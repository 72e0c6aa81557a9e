//! docs/guides/databases.md on a real chain. The node's answers over RPC are the oracle of the views.

use std::time::Duration;

use alloy_consensus::{SignableTransaction, TxEip1559, TxEip2930, TxEnvelope};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Address, B256, Signature, TxKind, U256, hex, keccak256};
use althing_e2e::{Account, Consortium, Manifests, Page, Rpc, SmChain, StorePlan, run, token};
use althing_servers::{Engine, Server};
use althing_types::{FiscoRequest, FiscoSignature};
use secp256k1::ecdsa::RecoverableSignature;
use secp256k1::{Message, SecretKey};
use serde_json::{Value, json};

use crate::room;

const BLOCK: Duration = Duration::from_secs(30);
const DATABASE: &str = "node0";
const SEED: &str = "sql";

fn sign(digest: B256) -> Signature {
    let secret = SecretKey::from_secret_bytes(keccak256(SEED).0).unwrap();
    let signed = RecoverableSignature::sign_ecdsa_recoverable(Message::from_digest(digest.0), &secret);
    let (recovery, compact) = signed.serialize_compact();
    Signature::from_bytes_and_parity(&compact, recovery.to_u8() % 2 == 1)
}

/// The formats that [`Account`] does not sign, with two nonces from `nonce` on.
fn other_formats(chain_id: u64, nonce: u64) -> [String; 3] {
    let to = TxKind::Call(Address::repeat_byte(7));
    let gas_limit = 50_000;
    let first = TxEip2930 {
        chain_id,
        nonce,
        gas_limit,
        to,
        value: U256::from(1),
        input: vec![1].into(),
        ..TxEip2930::default()
    };
    let second = TxEip1559 {
        chain_id,
        nonce: nonce + 1,
        gas_limit,
        to,
        value: U256::from(1_000_000_007),
        input: vec![2; 300].into(),
        ..TxEip1559::default()
    };
    let chain = SmChain::new(chain_id, 0).unwrap();
    let fisco = FiscoRequest {
        random_id: U256::from(99),
        gas: U256::from(gas_limit),
        block_limit: 500,
        to,
        input: vec![3; 4].into(),
        chain_id: chain.chain_id,
        group_id: chain.group.into(),
        ..FiscoRequest::default()
    };
    let signatures = [
        first.signature_hash(),
        second.signature_hash(),
        fisco.signing_hash(|it| keccak256(it)),
    ]
    .map(sign);
    let [one, two, three] = signatures;
    [
        TxEnvelope::from(first.into_signed(one)).encoded_2718(),
        TxEnvelope::from(second.into_signed(two)).encoded_2718(),
        fisco
            .signed(FiscoSignature::recoverable(three.r(), three.s(), three.v()))
            .encode()
            .to_vec(),
    ]
    .map(hex::encode_prefixed)
}

/// Fields of RPC's answer as a line of psql. Those that begin with `#` are numbers.
fn line(object: &Value, fields: &str) -> String {
    let field = |name: &str| {
        let text = object
            .pointer(&format!("/{}", name.trim_start_matches('#')))
            .and_then(Value::as_str);
        match text {
            Some(text) if name.starts_with('#') => text.parse::<U256>().unwrap().to_string(),
            Some(text) => text.to_lowercase().replacen('0', "\\", 1),
            None => String::new(),
        }
    };
    fields.split(' ').map(field).collect::<Vec<_>>().join("|")
}

async fn assert_views_equal_rpc(ask: impl Fn(&str) -> String, rpc: &Rpc) {
    let mut blocks = Vec::new();
    let mut transactions = Vec::new();
    let mut receipts = Vec::new();
    let mut logs = Vec::new();
    for height in 0..=rpc.height().await.unwrap() {
        let number = format!("{height:#x}");
        let block: Value = rpc.call("eth_getBlockByNumber", json!([number, true])).await.unwrap();
        let signed = block["transactions"].as_array().unwrap();
        blocks.push(format!(
            "{}|{}",
            line(&block, "#number hash parentHash #timestamp #gasUsed stateRoot"),
            signed.len()
        ));
        transactions.extend(
            signed
                .iter()
                .map(|it| line(it, "#blockNumber #transactionIndex hash from to #value input")),
        );
        for receipt in rpc
            .call::<Vec<Value>>("eth_getBlockReceipts", json!([number]))
            .await
            .unwrap()
        {
            receipts.push(line(
                &receipt,
                "#blockNumber #transactionIndex transactionHash #status #gasUsed contractAddress",
            ));
            let fields = "#blockNumber #transactionIndex transactionHash #logIndex address topics/0 topics/1 topics/2 topics/3 data";
            logs.extend(receipt["logs"].as_array().unwrap().iter().map(|log| line(log, fields)));
        }
    }
    for (expected, query) in [
        (
            blocks,
            "block, hash, parent_hash, floor(extract(epoch FROM time)), gas_used, state_root, transactions FROM blocks ORDER BY 1",
        ),
        (
            transactions,
            "block, index, hash, sender, recipient, value, input FROM transactions ORDER BY 1, 2",
        ),
        (
            receipts,
            "block, index, hash, (status = 0)::int, gas_used, contract FROM receipts ORDER BY 1, 2",
        ),
        (logs, "* FROM logs ORDER BY block, log_index"),
    ] {
        assert!(!expected.is_empty());
        assert_eq!(ask(&format!("SELECT {query}")), expected.join("\n"), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_auditor_reads_the_chain_and_changes_nothing() {
    let _room = room::enter().await;
    let server = Server::start(Engine::PostgreSql).unwrap();
    let mut manifests = Manifests::uniform(1, 1);
    manifests
        .stores
        .insert(0, StorePlan::new(server.uri(DATABASE).unwrap()));
    manifests.funded = Some(Account::of(SEED, 0).unwrap().address());
    let consortium = Consortium::start(&manifests).await.unwrap();
    let rpc = consortium.member(0).unwrap().rpc(1).unwrap();
    let bank = consortium.account(SEED, &rpc).await.unwrap();
    let holder = Address::repeat_byte(9);

    let coin = token::deploy(&bank, &rpc, "COIN", U256::from(1_000)).await.unwrap();
    let transfers =
        [(1, 300), (2, 5_000), (3, 20)].map(|(nonce, value)| token::transfer(&bank, nonce, coin, holder, value));
    let failed = transfers[1].1;
    let others = other_formats(rpc.quantity("eth_chainId", json!([])).await.unwrap(), 4);
    let mut hashes = Vec::new();
    // A later nonce waits for the earlier ones, so that a block has several transactions.
    for raw in transfers.map(|(raw, _)| raw).iter().chain(&others).rev() {
        hashes.push(rpc.send_raw(raw).await.unwrap());
    }
    for hash in hashes {
        rpc.mined(hash, BLOCK).await.unwrap();
    }
    let example = Page::read("add-ons/fisco-console.md")
        .unwrap()
        .section("## Query tables with SQL")
        .unwrap()
        .commands()
        .unwrap();
    for statement in example.lines().skip(1).take_while(|line| *line != "END") {
        let mut console = consortium.althing().unwrap();
        run(console.args(["console", "--as", "agency-a", statement]), BLOCK)
            .await
            .unwrap();
    }

    let page = Page::read("guides/databases.md").unwrap();
    let section = page.section("## Query the ledger with SQL").unwrap();
    let statements = section.blocks("sql").unwrap();
    let [role, sealers, failures, contracts, balances, goods, by_hash] = statements.as_slice() else {
        panic!("the page has other statements: {statements:?}");
    };
    server.sql(DATABASE, role).unwrap();
    let attempt = |query: &str| server.sql_as("auditor", DATABASE, query);
    let ask = |query: &str| attempt(query).unwrap();
    assert_views_equal_rpc(ask, &rpc).await;
    assert_eq!(
        ask("SELECT DISTINCT format FROM transactions ORDER BY 1"),
        "fisco\nlegacy\ntype 1\ntype 2"
    );

    let [bank, coin, holder] = [bank.address(), coin, holder].map(|it| format!("\\x{}", hex::encode(it)));
    let counts = ask(sealers);
    let counts = counts
        .lines()
        .map(|line| line.rsplit('|').next().unwrap().parse::<u64>().unwrap());
    assert_eq!(
        counts.sum::<u64>().to_string(),
        ask("SELECT count(*) FROM transaction_places")
    );
    let failed = format!("\\x{}", hex::encode(failed));
    // In FISCO's format, a call of an address without code fails too.
    let failures = ask(failures);
    assert_eq!(failures.lines().count(), 2, "{failures}");
    assert!(failures.contains(&format!("|{failed}|{bank}|{coin}|22")), "{failures}");
    assert_eq!(ask(contracts).rsplit_once('|').unwrap().0, format!("{coin}|{bank}"));
    assert_eq!(ask(balances), format!("{coin}|{bank}|680\n{coin}|{holder}|320"));
    assert_eq!(ask(goods), "top|green tea|6");
    assert_eq!(ask("SELECT count(*) FROM table_rows WHERE table_name = 'u_goods'"), "1");
    assert!(ask(&by_hash.replace("\\x12ab", &failed)).ends_with(&format!("|{bank}|{coin}|0")));
    assert_eq!(
        ask(r"SELECT as_text('\x6f6b'), as_text('\xff'), as_text('\x00')"),
        r"ok|\xff|\x00"
    );
    assert_eq!(
        ask("SELECT as_number(decode(repeat('ff', 32), 'hex')), as_number(decode(repeat('ff', 60000), 'hex')) IS NULL"),
        format!("{}|t", U256::MAX)
    );

    for forbidden in [
        "TABLE store_1.votes",
        "DELETE FROM store_1.slots",
        "DELETE FROM transaction_places",
        "CREATE TABLE notes ()",
    ] {
        let refusal = attempt(forbidden).unwrap_err().to_string();
        assert!(refusal.contains("permission denied"), "{refusal}");
    }
}
