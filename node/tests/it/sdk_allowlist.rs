//! `sdk_allowlist`, and its changes while a node runs.

use std::io::{Read, Write};
use std::net::TcpStream;

use alloy_primitives::Address;
use serde_json::{Value, json};

use crate::rpc_access::{Person, Site};
use crate::suite::account::Account;
use crate::suite::client::Client;
use crate::suite::folder::{Folder, node_id};
use crate::suite::running::PATIENCE;
use crate::suite::voted::start;

fn list(folder: &Folder, key: &str) {
    folder.write("conf/next", format!("[sync]\n\n[sdk_allowlist]\npublic_key.0={key}\n"));
    std::fs::rename(folder.file("conf/next"), folder.file("conf/group.1.ini")).unwrap();
}

/// The error code of FISCO's method, which Ethereum's must share.
fn code(client: &mut Client) -> Value {
    let asked = [("getBlockNumber", json!([1])), ("eth_blockNumber", json!([]))];
    let [fisco, ethereum] = asked.map(|(method, params)| client.ask(method, params).unwrap()["error"]["code"].clone());
    assert_eq!(fisco, ethereum);
    fisco
}

#[test]
fn allowlist_admits_its_keys_and_the_administrator() {
    let site = Site::new("optional");
    let folder = &site.folder;
    let people = [&site.sdk, &Person::of(&site.authority, "sdk"), &site.admin];
    site.accept(&people[2..], &people[..2]);
    list(folder, &node_id(&people[0].key));
    let mut running = start(folder);
    let mut clients = people.map(|person| site.client(person));
    assert_eq!(json!(clients.each_mut().map(code)), json!([null, -40012, null]));
    assert_eq!(code(&mut site.anonymous()), -40012);
    list(folder, &node_id(&people[1].key));
    running.until_said("sdk_allowlist was reloaded");
    assert_eq!(json!(clients.each_mut().map(code)), json!([-40012, null, null]));
    assert_eq!(running.times_said("applies at the next restart"), 0);
}

/// Reads until these words have come, and returns all that came.
fn read_until(socket: &mut TcpStream, words: &str) -> String {
    let mut text = String::new();
    let mut byte = [0];
    while !text.ends_with(words) {
        socket
            .read_exact(&mut byte)
            .unwrap_or_else(|error| panic!("{error} after {text:?}"));
        text.push(byte[0].into());
    }
    text
}

#[test]
fn subscription_ends_when_its_client_is_no_longer_allowed() {
    let folder = Folder::new();
    let mut running = start(&folder);
    let mut socket = TcpStream::connect(("127.0.0.1", folder.ports.rpc)).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let upgrade = "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n\
                   sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
    socket.write_all(upgrade.as_bytes()).unwrap();
    read_until(&mut socket, "\r\n\r\n");
    let request = json!({"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": ["newHeads"]}).to_string();
    // One text frame, masked with zeros.
    let head = [0x81, 0x80 | u8::try_from(request.len()).unwrap(), 0, 0, 0, 0];
    socket.write_all(&[&head, request.as_bytes()].concat()).unwrap();
    read_until(&mut socket, "result");
    list(&folder, &"ab".repeat(64));
    running.until_said("sdk_allowlist was reloaded");
    Account::new(&running, 1).send(Address::ZERO, vec![], 21_000).unwrap();
    assert!(!read_until(&mut socket, "may no longer read").contains("parentHash"));
}
