//! Clients that hold no certificate and reach the JSON-RPC port.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::{TxKind, hex};
use anyhow::Context;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinHandle;

use super::{Attack, pause_after};
use crate::{Account, Member, Rpc};

/// A loop that hashes 32 KiB.
const HASHES: [u8; 12] = hex!("5b6180006000205060005600");
/// A loop over the system contract's `sm3()` of 16 KiB: one of the slowest operations for its gas, by `make bench PART=gas`.
const SM3: [u8; 35] = hex!("63fb34363c5f5260206020526140006040525b5f5f614044601c6150065afa50601256");
/// A loop that writes an event of 32 KiB. It ends before its gas does, or the events would be discarded.
const LOGS: [u8; 14] = hex!("5b6180005fa05a62200000105f57");
/// The same with events of 32 bytes.
const SHORT_LOGS: [u8; 12] = hex!("5b60205fa05a614000105f57");
/// Where it is: honest clients come from 127.0.0.1.
const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 0, 0, 2));
/// The most gas a transaction may have in a group without other settings.
const GAS: u64 = 300_000_000;
/// Requests that one attacker sends a second.
const REQUESTS_PER_SECOND: u32 = 1000;

type Task = JoinHandle<anyhow::Result<()>>;

/// Begins an attack on the first of `members`, which serves the honest clients too.
pub(super) fn attacks(attack: Attack, members: &[Member]) -> anyhow::Result<Vec<Task>> {
    let member = members.first().context("nobody to attack")?.clone();
    let rpc = member.rpc(1)?.from(ADDRESS)?;
    let raw = |count: u32, is_web_socket: bool, words: Vec<u8>| {
        let words = Arc::<[u8]>::from(words);
        let open = |_| tokio::spawn(holds(member.clone(), count, is_web_socket, Arc::clone(&words)));
        (0..count).map(open).collect::<Vec<_>>()
    };
    let name = format!("{attack:?}");
    match attack {
        Attack::NonceGaps => Ok(vec![tokio::spawn(fills_the_pool(rpc))]),
        Attack::SlowTransactions => Ok(vec![tokio::spawn(sends(rpc, &SM3, name))]),
        Attack::SlowEverywhere => {
            let attack = |member: &Member| {
                let rpc = member.rpc(1)?.from(ADDRESS)?;
                Ok(tokio::spawn(sends(rpc, &SM3, member.name.clone())))
            };
            members.iter().map(attack).collect()
        }
        Attack::SlowBursts => Ok(vec![tokio::spawn(sends_bursts(rpc))]),
        Attack::LargeContracts => Ok(vec![tokio::spawn(loads_large_contracts(members.to_vec()))]),
        Attack::Events => Ok(vec![tokio::spawn(sends(rpc, &LOGS, name))]),
        Attack::SlowCalls => {
            let call = json!({"data": hex::encode_prefixed(HASHES)});
            Ok(repeats(&rpc, 8, "eth_call", &json!([call, "latest"])))
        }
        Attack::LogSearches => {
            let mut tasks = repeats(&rpc, 8, "eth_getLogs", &json!([{"fromBlock": "0x0"}]));
            tasks.push(tokio::spawn(sends(rpc, &LOGS, name)));
            Ok(tasks)
        }
        Attack::LargeReceipts => Ok(vec![tokio::spawn(asks_for_a_large_receipt(member.clone(), rpc))]),
        Attack::UnreadSubscriptions => {
            let mut tasks = raw(30, true, subscribes());
            tasks.push(tokio::spawn(sends(rpc.clone(), &LOGS, name)));
            tasks.push(tokio::spawn(sends_large_transactions(rpc)));
            Ok(tasks)
        }
        Attack::UnreadSockets => Ok(raw(50, true, asks_for_much())),
        Attack::UnfinishedBodies => Ok(raw(200, false, unfinished())),
        Attack::UnfinishedMessages => Ok(raw(100, true, b"\x81\xff\0\0\0\0\x01\0\0\0mask".to_vec())),
        // Masked pongs without a payload (RFC 6455, 5.5.3): they ask for no answer, so the node never finds them unread.
        Attack::EmptyFrames => Ok(raw(700, true, b"\x8a\x80mask".repeat(200_000))),
        Attack::SilentConnections => Ok(raw(1500, false, vec![])),
        Attack::Filters => Ok(repeats(&rpc, 4, "eth_newBlockFilter", &json!([]))),
        _ => anyhow::bail!("{attack:?} is no attack of a client"),
    }
}

/// Asks the same again and again, whatever comes of it.
fn repeats(rpc: &Rpc, clients: u32, method: &'static str, params: &Value) -> Vec<Task> {
    let repeat = |rpc: Rpc, params: Value| async move {
        loop {
            let _ = rpc.call::<Value>(method, params.clone()).await;
            tokio::time::sleep(Duration::from_secs(1) * clients / REQUESTS_PER_SECOND).await;
        }
    };
    (0..clients)
        .map(|_| tokio::spawn(repeat(rpc.clone(), params.clone())))
        .collect()
}

/// Sends transactions of ever new accounts that run `code`. `name` keeps these accounts apart from those of other attacks, whose nonces are used.
async fn sends(rpc: Rpc, code: &'static [u8], name: String) -> anyhow::Result<()> {
    let chain_id = rpc.quantity("eth_chainId", json!([])).await?;
    for number in 0_u64.. {
        let account = Account::of(&format!("attacker {name} {number}"), chain_id)?;
        let (raw, _) = account.sign(0, TxKind::Create, code.to_vec().into(), GAS);
        let _ = rpc.send_raw(&raw).await;
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(())
}

/// Deploys more code than a block may load, and sends transactions that load all of it to every node.
async fn loads_large_contracts(members: Vec<Member>) -> anyhow::Result<()> {
    let nodes = members.iter().map(|member| member.rpc(1)?.from(ADDRESS));
    let nodes = nodes.collect::<anyhow::Result<Vec<_>>>()?;
    let first = nodes.first().context("nobody to attack")?;
    let chain_id = first.quantity("eth_chainId", json!([])).await?;
    let owner = Account::of("attacker with contracts", chain_id)?;
    let mut loader = vec![];
    for nonce in 0..130 {
        // Returns 256 KiB that begin with its own address.
        let (raw, _) = owner.sign(nonce, TxKind::Create, hex!("305f52620400005ff3").into(), GAS);
        first.send_raw(&raw).await?;
        // PUSH20, EXTCODESIZE, POP.
        loader.extend([&[0x73], owner.address().create(nonce).as_slice(), &[0x3b, 0x50]].concat());
    }
    for (number, rpc) in nodes.iter().cycle().enumerate() {
        let account = Account::of(&format!("attacker that loads {number}"), chain_id)?;
        let _ = rpc
            .send_raw(&account.sign(0, TxKind::Create, loader.clone().into(), 1_000_000).0)
            .await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

/// Alternates between transactions that do nothing and those that take longest.
async fn sends_bursts(rpc: Rpc) -> anyhow::Result<()> {
    let chain_id = rpc.quantity("eth_chainId", json!([])).await?;
    let bursts: [(&[u8], u64); 2] = [(&[], 60), (&SM3, 5)];
    for (number, (code, count)) in bursts.into_iter().cycle().enumerate() {
        let account = Account::of(&format!("attacker with bursts {number}"), chain_id)?;
        let sign = |nonce| account.sign(nonce, TxKind::Create, code.to_vec().into(), GAS);
        // The first nonce comes last, so that all become executable together.
        for nonce in (0..count).rev() {
            let _ = rpc.send_raw(&sign(nonce).0).await;
        }
        let _ = rpc.receipt_within(sign(count - 1).1, Duration::from_secs(20)).await;
    }
    Ok(())
}

/// Has one receipt made, and asks for it on many connections.
async fn asks_for_a_large_receipt(member: Member, rpc: Rpc) -> anyhow::Result<()> {
    const CONNECTIONS: u32 = 150;
    let account = Account::of("attacker with a receipt", rpc.quantity("eth_chainId", json!([])).await?)?;
    let (raw, hash) = account.sign(0, TxKind::Create, SHORT_LOGS.to_vec().into(), GAS);
    rpc.send_raw(&raw).await?;
    let ask = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_getTransactionReceipt", "params": [hash]});
    let body = json!([ask, ask, ask, ask]).to_string();
    let request = [head(body.len()), body].concat().repeat(100);
    let words = Arc::<[u8]>::from(request.into_bytes());
    let all = (0..CONNECTIONS).map(|_| holds(member.clone(), CONNECTIONS, false, Arc::clone(&words)));
    futures::future::try_join_all(all).await.map(drop)
}

/// Sends transactions of 500 kB that are never included.
async fn sends_large_transactions(rpc: Rpc) -> anyhow::Result<()> {
    let chain_id = rpc.quantity("eth_chainId", json!([])).await?;
    for number in 0_u64.. {
        let account = Account::of(&format!("large attacker {number}"), chain_id)?;
        let (raw, _) = account.sign(1, TxKind::Call(account.address()), vec![0; 500_000].into(), GAS);
        let _ = rpc.send_raw(&raw).await;
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    Ok(())
}

/// Sends transactions that wait for another one before them.
async fn fills_the_pool(rpc: Rpc) -> anyhow::Result<()> {
    let chain_id = rpc.quantity("eth_chainId", json!([])).await?;
    for batch in 0_u64.. {
        let call = |number: u64| {
            let account = Account::of(&format!("attacker {batch} {number}"), chain_id)?;
            let (raw, _) = account.nothing(5);
            Ok(json!({"jsonrpc": "2.0", "id": 1, "method": "eth_sendRawTransaction", "params": [raw]}))
        };
        let body = (0..100).map(call).collect::<anyhow::Result<Vec<_>>>()?;
        let _ = rpc.post(&Value::Array(body)).await;
    }
    Ok(())
}

/// Opens a connection, says something, and holds on to it; a connection that is closed is opened anew. `count` of them share the
/// attacker's bytes and requests.
async fn holds(member: Member, count: u32, is_web_socket: bool, words: Arc<[u8]>) -> anyhow::Result<()> {
    loop {
        let socket = TcpSocket::new_v4()?;
        socket.bind((ADDRESS, 0).into())?;
        let node = (Ipv4Addr::LOCALHOST, member.rpc_port).into();
        if let Ok(mut stream) = socket.connect(node).await
            && (!is_web_socket || upgrade(&mut stream).await.is_ok())
        {
            for part in words.chunks(64 << 10) {
                if stream.write_all(part).await.is_err() {
                    break;
                }
                tokio::time::sleep(pause_after(part.len()) * count).await;
            }
            is_closed(&stream).await?;
        }
        tokio::time::sleep(Duration::from_secs(1) * count / REQUESTS_PER_SECOND).await;
    }
}

/// Makes a WebSocket of a connection.
async fn upgrade(stream: &mut TcpStream) -> std::io::Result<()> {
    let head = "GET /group/1 HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                sec-websocket-version: 13\r\nsec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
    stream.write_all(head.as_bytes()).await?;
    stream.read_u8().await.map(drop)
}

/// Waits until the node closes a connection; what it answers stays unread.
async fn is_closed(stream: &TcpStream) -> std::io::Result<()> {
    while !stream.ready(Interest::READABLE).await?.is_read_closed() {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

/// The head of a request with a body of this length.
fn head(length: usize) -> String {
    format!(
        "POST /group/1 HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n"
    )
}

/// A body of 4 MiB without its last byte.
fn unfinished() -> Vec<u8> {
    let length = 4 << 20;
    let begun = br#"{"jsonrpc":""#;
    [
        head(length).into_bytes(),
        begun.to_vec(),
        vec![b'a'; length - begun.len() - 1],
    ]
    .concat()
}

/// Two hundred requests for large answers.
fn asks_for_much() -> Vec<u8> {
    // The identity contract answers what it is given.
    let call = json!({"to": format!("0x{:040x}", 4), "data": format!("0x{}", "00".repeat(30_000))});
    frame("eth_call", &json!([call, "latest"])).repeat(200)
}

/// As many subscriptions as a connection may have.
fn subscribes() -> Vec<u8> {
    let topics = [json!(["newPendingTransactions", true]), json!(["logs", {}])];
    topics.map(|topic| frame("eth_subscribe", &topic)).concat().repeat(32)
}

/// A request as a final text frame with a mask of zeros (RFC 6455, 5.2).
fn frame(method: &str, params: &Value) -> Vec<u8> {
    let ask = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
    // Padded, since two bytes of length are for 126 bytes and more.
    let ask = format!("{:126}", ask.to_string());
    let length = u16::try_from(ask.len()).unwrap_or(u16::MAX);
    [&[0x81, 0x80 | 126][..], &length.to_be_bytes(), &[0; 4], ask.as_bytes()].concat()
}
