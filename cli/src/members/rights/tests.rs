//! Tests the search against a node whose history and lists a test provides.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_primitives::{I256, U256};
use alloy_sol_types::{SolEvent, SolValue};
use althing_governance::logs::Proposed;
use althing_types::rpc_code::PRUNED;
use althing_types::{B256, Bytes};
use serde_json::{Value, json};

use super::*;
use crate::ledger::Reader;
use crate::status::StatusClient;
use crate::testing::backend::FakeBackend;
use crate::testing::status::{node, status_of};

const RIVAL: Address = Address::repeat_byte(0xaa);
const PARTNER: Address = Address::repeat_byte(0xbb);

/// A transaction, which has a block of its own.
#[derive(Default)]
struct Transaction {
    from: Address,
    to: Option<Address>,
    created: Option<Address>,
    input: Vec<u8>,
    /// The changes of the proposal that the transaction opens, if any.
    proposed: Option<String>,
}

#[derive(Default)]
struct Ledger {
    /// The transactions from block 1 on.
    history: Vec<Transaction>,
    /// The oldest block that the node still has.
    oldest: u64,
    lists: BTreeMap<List, Vec<Address>>,
}

impl Ledger {
    fn deploy(&mut self, from: Address, number: u8) -> Address {
        let created = Some(Address::repeat_byte(number));
        self.history.push(Transaction {
            from,
            created,
            ..Transaction::default()
        });
        Address::repeat_byte(number)
    }

    fn call(&mut self, from: Address, to: Address, input: Vec<u8>) {
        self.history.push(Transaction {
            from,
            to: Some(to),
            input,
            ..Transaction::default()
        });
    }

    /// Returns the transactions that the node still has, with their heights.
    fn kept(&self) -> impl Iterator<Item = (u64, &Transaction)> {
        (1..).zip(&self.history).filter(|(height, _)| *height >= self.oldest)
    }

    /// Returns the result of a request, or `None` if it needs a pruned block.
    fn result(&self, method: &str, params: &Value) -> Option<Value> {
        let number = |value: &Value| U256::deserialize(value).unwrap().to::<u64>();
        Some(match method {
            "eth_blockNumber" => json!(self.history.len()),
            "eth_getBlockReceipts" => (number(&params[0]) >= self.oldest).then(|| json!([]))?,
            "althing_getTransactions" => self.page(&params[0]),
            "getTransactionReceipt" => {
                json!({"input": Bytes::from(self.history[number(&params[1]) as usize - 1].input.clone())})
            }
            "eth_getLogs" => self.logs(number(&params[0]["fromBlock"]), number(&params[0]["toBlock"]))?,
            "call" => json!({"output": Bytes::from(self.view(&Bytes::deserialize(&params[1]["data"]).unwrap()))}),
            _ => panic!("{method}"),
        })
    }

    /// Returns a page with at most one transaction.
    fn page(&self, query: &Value) -> Value {
        let account = Address::deserialize(&query["account"]).ok();
        let before = query["before"]["blockNumber"].as_u64().unwrap();
        let concerned = self
            .kept()
            .filter(|(height, it)| *height < before && [Some(it.from), it.to].contains(&account));
        let Some((height, it)) = concerned.last() else {
            return json!({"transactions": []});
        };
        let summary = json!({"hash": B256::from(U256::from(height)), "blockNumber": height, "transactionIndex": 0, "timestampMs": 0,
            "from": it.from, "to": it.to, "contractAddress": it.created, "value": 0, "inputBytes": 0, "fiscoStatus": 0,
            "authorizations": 0, "gasUsed": 0,
            "selector": Bytes::from_iter(it.input.iter().take(4))});
        json!({"transactions": [summary], "next": {"blockNumber": height, "transactionIndex": 0}})
    }

    fn logs(&self, from: u64, to: u64) -> Option<Value> {
        let in_range = self.kept().filter(|(height, _)| (from..=to).contains(height));
        let logs = in_range.filter_map(|(height, it)| {
            let event = Proposed { id: B256::ZERO, title: String::new(), changes: it.proposed.clone()? };
            Some(json!({"address": abi::ADDRESS, "topics": [], "data": Bytes::from(event.encode_data()), "blockNumber": height,
                "blockTimestamp": 0, "logIndex": 0, "transactionHash": B256::ZERO}))
        });
        (from >= self.oldest).then(|| logs.collect())
    }

    fn view(&self, input: &[u8]) -> Vec<u8> {
        let listed = |list| self.lists.get(&list).cloned().unwrap_or_default();
        if let Ok(call) = LifeCycle::listManagerCall::abi_decode(input) {
            return (I256::ZERO, listed(List::Managers(call.target))).abi_encode_params();
        }
        let list = match Writers::queryPermissionCall::abi_decode(input) {
            Ok(call) => List::ContractWriters(call.target),
            Err(_) => List::TableWriters(Writers::queryByNameCall::abi_decode(input).unwrap().table),
        };
        let rows: Value = listed(list).iter().map(|address| json!({"address": address})).collect();
        rows.to_string().abi_encode()
    }

    async fn search(self, time: Duration) -> Search {
        let respond = move |_: &_, batch: &Value| {
            // Each request takes a moment, so that a deadline can pass.
            std::thread::sleep(Duration::from_millis(1));
            let responses = batch.as_array().unwrap().iter().map(|request| {
                match self.result(request["method"].as_str().unwrap(), &request["params"]) {
                    Some(result) => json!({"id": request["id"], "result": result}),
                    None => json!({"id": request["id"], "error": {"code": PRUNED, "message": "pruned"}}),
                }
            });
            Ok(responses.collect())
        };
        let backend = FakeBackend {
            respond: Box::new(respond),
            ..FakeBackend::default()
        };
        let reader = Reader::new(StatusClient::new(Arc::new(backend)));
        let status = status_of(vec![node("a", Some(1), &["a"])]);
        let chain = Chain {
            backend: &reader,
            status: &status,
            group: &status.groups[0],
        };
        search(chain, &[RIVAL], time).await.unwrap()
    }
}

fn right(list: List, is_exclusive: bool) -> Right {
    Right {
        list,
        holders: vec![RIVAL],
        is_exclusive,
    }
}

#[tokio::test]
async fn rights_are_found_however_they_were_granted_and_only_while_they_last() {
    let mut ledger = Ledger::default();
    let deployed = ledger.deploy(RIVAL, 1);
    let handed_over = ledger.deploy(RIVAL, 2);
    let [shared, written, voted] = [3, 4, 5].map(|number| ledger.deploy(PARTNER, number));
    let from_factory = Address::repeat_byte(6);
    ledger.call(
        PARTNER,
        LIFE_CYCLE,
        LifeCycle::grantManagerCall::new((shared, RIVAL)).abi_encode(),
    );
    ledger.call(
        PARTNER,
        PERMISSION,
        Writers::grantWriteCall::new((written, RIVAL)).abi_encode(),
    );
    ledger.call(RIVAL, from_factory, vec![]);
    let proposed = Some(format!(
        "1 access manager/{voted:#x}/{RIVAL:#x} true; 1 access writer/goods/{RIVAL:#x} true"
    ));
    ledger.history.push(Transaction {
        proposed,
        ..Transaction::default()
    });
    let table = |name: &str| List::TableWriters(name.to_owned());
    let expected = [
        right(List::Managers(deployed), true),
        right(List::Managers(from_factory), true),
        right(List::ContractWriters(written), true),
        right(table("goods"), true),
        right(List::Managers(shared), false),
        right(List::Managers(voted), false),
        right(table(CNS_TABLE), false),
    ];
    for right in &expected {
        let others = (!right.is_exclusive).then_some(PARTNER);
        ledger
            .lists
            .insert(right.list.clone(), others.into_iter().chain([RIVAL]).collect());
    }
    ledger.lists.insert(List::Managers(handed_over), vec![PARTNER]);

    let search = ledger.search(Duration::from_secs(60)).await;
    assert_eq!(search.rights, expected);
    assert!(
        search
            .limits()
            .starts_with("The search covered all of the group's blocks, up to block 9. It can miss"),
        "{}",
        search.limits()
    );
}

#[tokio::test]
async fn search_says_that_older_blocks_are_pruned() {
    let mut ledger = Ledger {
        oldest: 3,
        ..Ledger::default()
    };
    let contracts = [1, 2, 3, 4].map(|number| ledger.deploy(RIVAL, number));
    ledger.lists = contracts.map(|it| (List::Managers(it), vec![RIVAL])).into();

    let search = ledger.search(Duration::from_secs(60)).await;
    assert_eq!(
        search.rights,
        [2, 3].map(|index| right(List::Managers(contracts[index]), true))
    );
    let limits = search.limits();
    assert!(
        limits.contains("ended at block 2, because none of your nodes can provide"),
        "{limits}"
    );
}

#[tokio::test]
async fn flood_of_deployments_cannot_prolong_the_search() {
    let mut ledger = Ledger::default();
    for _ in 0..5_000 {
        ledger.deploy(RIVAL, 1);
    }
    let limits = ledger.search(Duration::from_millis(50)).await.limits();
    assert!(limits.contains("because its time was over"), "{limits}");
}
