//! Tests of a session against scripted nodes.

use alloy_sol_types::SolValue;
use althing_planner::name::NodeName;
use althing_types::{Address, FiscoTransaction};
use anyhow::bail;

use super::*;
use crate::fisco_console::parse;
use crate::testing::backend::FakeBackend;

type Answers = fn(&str, &str) -> Value;

/// Opens a session on two nodes. `answers` maps a node and a method to the response; null stands for a refused connection.
fn open_in(cryptography: Cryptography, answers: Answers) -> (Session, Arc<FakeBackend>) {
    let respond = move |node: &NodeName, request: &Value| match answers(node.as_str(), method_of(request)) {
        Value::Null => bail!("connection refused"),
        answer => Ok(answer),
    };
    let backend = Arc::new(FakeBackend {
        cryptography,
        respond: Box::new(respond),
        ..FakeBackend::default()
    });
    let options = ConsoleArgs {
        node: None,
        group: Some("1".to_owned()),
        agency: None,
        key: None,
        allow_unverified_seat: false,
        contracts: ".".into(),
        command: vec![],
    };
    (Session::new(backend.clone(), &options).unwrap(), backend)
}

fn open(answers: Answers) -> (Session, Arc<FakeBackend>) {
    open_in(Cryptography::Standard, answers)
}

fn method_of(request: &Value) -> &str {
    request["method"].as_str().unwrap_or_default()
}

/// Returns the raw transactions that were sent.
fn sent(backend: &FakeBackend) -> Vec<String> {
    let requests = backend.requests.lock().unwrap();
    let sent = requests.iter().filter(|(_, it)| method_of(it) == "sendRawTransaction");
    sent.map(|(_, it)| it["params"][1].as_str().unwrap().to_owned())
        .collect()
}

fn execute(answers: Answers, line: &str) -> (Result<Reply, Refusal>, Vec<String>) {
    let (mut session, backend) = open(answers);
    let command = parse::line(line, &session.names()).unwrap().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let response = runtime.block_on(session.execute(&command));
    let requests = backend.requests.lock().unwrap();
    let asked = requests.iter().map(|(node, it)| format!("{node} {}", method_of(it)));
    (response, asked.collect())
}

fn output(bytes: &[u8], status: &str) -> Value {
    let output = alloy_primitives::Bytes::copy_from_slice(bytes);
    json!({"result": {"currentBlockNumber": "0x1", "output": output, "status": status}})
}

#[test]
fn session_skips_unavailable_node_but_accepts_refusal() {
    let answers: Answers = |node, _| match node {
        "node-0" => json!({"error": {"code": -40_009, "message": "not in the group"}}),
        _ => json!({"result": "0x7"}),
    };
    let (response, asked) = execute(answers, "getBlockNumber");
    assert_eq!(response.unwrap().answer, Answer::Line(json!(7)));
    assert_eq!(asked, ["node-0 getBlockNumber", "node-1 getBlockNumber"]);

    let silent: Answers = |node, _| match node {
        "node-0" => Value::Null,
        _ => json!({"result": "0x7"}),
    };
    assert!(execute(silent, "getBlockNumber").0.is_ok());

    let refused: Answers = |_, _| json!({"error": {"code": -40_008, "message": "no\u{1b}[31m such key"}});
    let (response, asked) = execute(refused, "getSystemConfigByKey tx_gas_limit");
    assert_eq!((response.unwrap_err().code(), asked.len()), (Some(-40_008), 1));
}

#[test]
fn error_names_first_node_when_none_answers() {
    let (response, asked) = execute(|_, _| Value::Null, "getBlockNumber");
    let response = response.unwrap_err().to_string();
    assert!(
        response.contains("node-0") && response.contains("connection refused"),
        "{response}"
    );
    assert_eq!(asked.len(), 2);
}

#[test]
fn session_sends_nothing_when_contract_is_unknown() {
    // Where there is no code a call returns nothing; an unknown function ends as an exception, or is reverted.
    let unknown: [Answers; 3] = [
        |_, _| output(&[], "0x0"),
        |_, _| output(&[], "0x1"),
        |_, _| output(&[], "0x16"),
    ];
    for answers in unknown {
        for line in [
            "freezeAccount agency-a",
            "listOperators",
            "grantCNSManager agency-a",
            "getAccountStatus agency-a",
        ] {
            let (response, asked) = execute(answers, line);
            let response = response.unwrap_err().to_string();
            assert!(response.starts_with("Node node-0 does not know"), "{line}: {response}");
            assert_eq!(asked, ["node-0 call"], "{line}");
        }
    }
    let (response, _) = execute(unknown[0], "freezeAccount agency-a");
    assert!(response.unwrap_err().to_string().contains("0x1008"));
}

#[test]
fn session_sends_nothing_when_the_simulation_is_refused() {
    let answers: Answers = |_, _| {
        let code = alloy_primitives::I256::try_from(-52_006).unwrap();
        output(&code.abi_encode(), "0x0")
    };
    let (response, asked) = execute(answers, "grantOperator agency-a");
    assert_eq!(response.unwrap_err().code(), Some(-52_006));
    assert_eq!(asked, ["node-0 call"]);
}

#[test]
fn decision_is_sent_in_fisco_format_with_edition_key() {
    let answers: Answers = |_, method| match method {
        "call" => output(&alloy_primitives::I256::ONE.abi_encode(), "0x0"),
        "getTransactionReceipt" => {
            let one = alloy_primitives::Bytes::from(alloy_primitives::I256::ONE.abi_encode());
            json!({"result": {"status": "0x0", "output": one}})
        }
        "getClientVersion" => json!({"result": {"Chain Id": "20260"}}),
        "getBlockNumber" => json!({"result": "0x7"}),
        _ => json!({"result": "0x"}),
    };
    for (cryptography, bytes_of_v) in [(Cryptography::Standard, 1), (Cryptography::Sm, 64)] {
        let (mut session, backend) = open_in(cryptography, answers);
        let command = parse::line("grantOperator agency-a", &session.names())
            .unwrap()
            .unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(session.execute(&command)).unwrap();
        let sent = sent(&backend);
        let [raw] = &sent[..] else { panic!("{sent:?}") };
        let sent = FiscoTransaction::decode(&alloy_primitives::hex::decode(raw).unwrap()).unwrap();
        let request = &sent.request;
        assert_eq!((request.chain_id, request.group_id), (20_260, 1));
        assert!(request.block_limit > 7);
        assert_eq!(sent.signature.v.len(), bytes_of_v, "{cryptography}");
    }
}

#[test]
fn session_fails_when_a_response_has_no_result() {
    let answers: Answers = |_, _| json!({"id": 1});
    let (response, _) = execute(answers, "getSealerList");
    assert!(response.unwrap_err().to_string().contains("is not a valid response"));
}

#[test]
fn a_group_that_nobody_runs_is_not_switched_to() {
    let (mut session, _) = open(|_, _| json!({"error": {"code": -40_001, "message": "no such group"}}));
    let command = parse::line("switch 9", &session.names()).unwrap().unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    assert_eq!(
        runtime.block_on(session.execute(&command)).unwrap_err().code(),
        Some(-40_001)
    );
    assert_eq!(session.prompt(), "[group:1]> ");
}

#[tokio::test]
async fn foreign_code_is_signed_only_by_a_chosen_account() {
    let (mut session, backend) = open(|_, method| match method {
        "eth_call" => json!({"result": alloy_primitives::keccak256([0_u8; 0])}),
        "call" => {
            let abi = json!([{"type": "function", "name": "balanceOf", "inputs": [], "outputs": []}]).to_string();
            let rows = json!([{"name": "A", "version": "2", "address": Address::ZERO, "abi": abi}]);
            output(&rows.to_string().abi_encode(), "0x0")
        }
        "getClientVersion" => json!({"result": {"Chain Id": "1"}}),
        "getTransactionReceipt" => output(&[], "0x0"),
        _ => json!({"result": "0x7"}),
    });
    let folder = tempfile::tempdir().unwrap();
    let abi = json!([{"type": "function", "name": "f", "inputs": [], "outputs": []}]);
    std::fs::write(
        folder.path().join("A.json"),
        json!({"abi": abi, "bytecode": "0x00"}).to_string(),
    )
    .unwrap();
    session.contracts = folder.path().into();
    let call = format!("call A {} f", Address::ZERO);
    for line in ["callByCNS A balanceOf", "deploy A", "deployByCNS A 1", &call] {
        let refused = answer(&mut session, line).await.unwrap_err().to_string();
        assert!(refused.contains("no account is chosen"), "{line}: {refused}");
    }
    assert!(sent(&backend).is_empty());
    answer(&mut session, "loadAccount agency-a").await.unwrap();
    answer(&mut session, "callByCNS A balanceOf").await.unwrap();
    assert_eq!(sent(&backend).len(), 1);
}

async fn answer(session: &mut Session, line: &str) -> Result<Reply, Refusal> {
    let command = parse::line(line, &session.names()).unwrap().unwrap();
    session.execute(&command).await
}

#[tokio::test]
async fn a_key_of_the_other_edition_is_not_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.pem");
    Account::generate(Cryptography::Sm).unwrap().save(Some(&file)).unwrap();
    let refused = open(|_, _| Value::Null).0.load_key(&file);
    assert!(refused.unwrap_err().to_string().contains("other edition"));
}

#[tokio::test]
async fn a_missing_permission_names_its_list() {
    let (mut session, _) = open(|_, method| match method {
        "getCode" => json!({"result": "0x00"}),
        _ => output(&(-50_000_i64).abi_encode(), "0x0"),
    });
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("A.abi"), "[]").unwrap();
    session.contracts = folder.path().into();
    for (line, list) in [
        (
            "create table t (k text primary key, a text)",
            "listDeployAndCreateManager",
        ),
        (&format!("registerCNS A {} 1", Address::ZERO), "listCNSManager"),
    ] {
        let refused = answer(&mut session, line).await.unwrap_err();
        assert_eq!(refused.code(), Some(-50_000));
        assert!(refused.to_string().contains(list), "{refused}");
    }
}

#[test]
fn too_many_versions_bring_advice_to_name_one() {
    let answers: Answers = |_, _| output(&[], "0xc");
    let said = |line| execute(answers, line).0.unwrap_err().to_string();
    assert!(said("callByCNS A f").contains("NAME:VERSION"));
    assert!(!said("queryCNS A 1").contains("NAME:VERSION"));
}

/// The response of a node that serves the group, and refuses traces and receipts with this error.
fn refusing(method: &str, code: i64, data: Option<&str>) -> Value {
    match method {
        "getBlockNumber" => json!({"result": "0x7"}),
        _ => json!({"error": {"code": code, "message": "ask node-9", "data": data}}),
    }
}

fn with_hash(command: &str) -> String {
    format!("{command} 0x{}", "ab".repeat(32))
}

#[test]
fn traces_and_receipts_come_from_the_node_that_has_the_history() {
    fn only_second(node: &str, refusal: Value) -> Value {
        if node == "node-0" {
            refusal
        } else {
            json!({"result": {"type": "CALL"}})
        }
    }
    let cases: [(&str, Answers); 5] = [
        ("trace", |node, method| {
            only_second(node, refusing(method, -32_000, Some("NoState")))
        }),
        ("trace", |node, method| {
            only_second(node, refusing(method, -32_002, Some("Syncing")))
        }),
        ("trace", |node, method| {
            only_second(node, refusing(method, 4_444, Some("0x9")))
        }),
        ("trace", |node, method| {
            only_second(node, refusing(method, -32_601, None))
        }),
        ("getTransactionReceipt", |node, method| {
            only_second(node, refusing(method, 4_444, Some("0x9")))
        }),
    ];
    for (command, answers) in cases {
        let (response, asked) = execute(answers, &with_hash(command));
        assert_eq!(response.unwrap().note, None);
        assert!(asked.last().unwrap().starts_with("node-1"), "{asked:?}");
    }
}

#[test]
fn trace_tells_missing_history_from_an_unknown_transaction() {
    let lacking: Answers = |node, method| match node {
        "node-0" => Value::Null,
        _ => refusing(method, -32_000, Some("NoState")),
    };
    let error = execute(lacking, &with_hash("trace")).0.unwrap_err().to_string();
    for words in [
        "none of the nodes asked",
        "connection refused",
        "Node node-1: ask node-9",
    ] {
        assert!(error.contains(words), "{error}");
    }
    let (response, asked) = execute(|_, method| refusing(method, -32_000, None), &with_hash("trace"));
    assert_eq!(response.unwrap_err().to_string(), "Node node-0: ask node-9");
    assert!(asked.iter().all(|it| it.starts_with("node-0")), "{asked:?}");
}

#[test]
fn refusal_about_a_contract_says_who_can_act() {
    let denied: Answers = |_, _| output(&(-50_000_i64).abi_encode(), "0x0");
    let no_authority: Answers = |_, _| output(&(-51_905_i64).abi_encode(), "0x0");
    let contract = Address::repeat_byte(7);
    for (answers, line, advice) in [
        (
            denied,
            format!("grantContractWritePermission {contract} agency-a"),
            "only a manager",
        ),
        (
            denied,
            format!("revokeContractWritePermission {contract} agency-a"),
            "only a manager",
        ),
        (no_authority, format!("unfreezeContract {contract}"), "only a vote"),
    ] {
        let refused = execute(answers, &line).0.unwrap_err();
        assert!(refused.to_string().contains(advice), "{refused}");
    }
}
