//! Access control on the RPC port: the keys that a node accepts, their roles, and changes at run time.

use std::fs;

use althing_types::Address;
use althing_types::access::AccessPolicy;
use althing_types::tokens::TokenPolicy;
use serde_json::{Value, json};

use crate::suite::client::{Client, config};
use crate::suite::folder::{Authority, Folder, key};
use crate::suite::lifecycle::METHODS;
use crate::suite::pki::Key;
use crate::suite::running::Running;

const RELOADED: &str = "certificates, lists and peers were reloaded";
/// The governance account of the node's agency.
const ACCOUNT: Address = Address::repeat_byte(7);

/// A node whose RPC port speaks TLS under its agency's client authority, and that accepts one administrator and one
/// application.
pub(crate) struct Site {
    pub(crate) folder: Folder,
    pub(crate) authority: Authority,
    pub(crate) admin: Person,
    pub(crate) sdk: Person,
    /// The key of the node's listener.
    key: Key,
}

impl Site {
    /// Writes the node's files, with this value of `tls_client_auth`.
    pub(crate) fn new(auth: &str) -> Self {
        let folder = Folder::new();
        fs::create_dir(folder.file("conf/origin_cert")).unwrap();
        let tls = ["cert=node.crt", "key=node.key", "client_ca=ca.crt"];
        let tls = tls.map(|line| format!("tls_{}\n", line.replace('=', "=conf/origin_cert/")));
        let lines = format!("[rpc]\n{}tls_client_auth={auth}\n", tls.concat());
        folder.replace("config.ini", "[rpc]\n", &lines);
        let authority = Authority::of_clients("agency-a");
        let site = Self {
            folder,
            admin: Person::of(&authority, "admin"),
            sdk: Person::of(&authority, "sdk"),
            authority,
            key: key(),
        };
        site.put("conf/origin_cert/ca.crt", site.authority.pem());
        site.put("conf/origin_cert/node.crt", &site.listener(&site.authority));
        site.put("conf/origin_cert/node.key", &site.key.serialize_pem());
        site.accept(&[&site.admin], &[&site.sdk]);
        site
    }

    pub(crate) fn start(&self) -> Running {
        Running::start(&self.folder.file("config.ini"), self.folder.ports)
    }

    /// Writes an access policy with the keys of these people, and returns it.
    pub(crate) fn accept(&self, administrators: &[&Person], applications: &[&Person]) -> AccessPolicy {
        let policy = policy(administrators, applications);
        self.put("conf/access.json", &policy.render());
        policy
    }

    /// Returns a certificate for the listener.
    fn listener(&self, authority: &Authority) -> String {
        authority.issue(&self.key, |params| params.dns_names.push("localhost".to_owned()))
    }

    pub(crate) fn client(&self, person: &Person) -> Client {
        let shown = (person.chain.as_str(), &person.key);
        Client::tls(self.folder.ports.rpc, &config(self.authority.pem(), Some(shown)))
    }

    pub(crate) fn anonymous(&self) -> Client {
        Client::tls(self.folder.ports.rpc, &config(self.authority.pem(), None))
    }

    /// Replaces a file in one step, as the node's surroundings do.
    fn put(&self, file: &str, text: &str) {
        self.folder.write("conf/next", text);
        fs::rename(self.folder.file("conf/next"), self.folder.file(file)).unwrap();
    }
}

fn policy(administrators: &[&Person], applications: &[&Person]) -> AccessPolicy {
    AccessPolicy {
        administrators: administrators.iter().map(|it| it.key.hash()).collect(),
        applications: applications.iter().map(|it| it.key.hash()).collect(),
        tokens: TokenPolicy {
            agency: "agency-a".to_owned(),
            account: ACCOUNT,
            key: None,
            issuers: vec![],
            revoked: Default::default(),
        },
    }
}

/// A client's key and certificate.
pub(crate) struct Person {
    chain: String,
    pub(crate) key: Key,
}

impl Person {
    /// Returns a new key with a certificate whose organisational unit is `role`.
    pub(crate) fn of(issuer: &Authority, role: &str) -> Self {
        let key = key();
        Self {
            chain: issuer.client(&key, role),
            key,
        }
    }
}

fn refusal(answer: &Value) -> &str {
    assert_eq!(answer["error"]["code"], 4100, "{answer}");
    answer["error"]["message"].as_str().unwrap()
}

fn reads(client: &mut Client) -> bool {
    client
        .ask("getBlockNumber", json!([1]))
        .is_ok_and(|it| it["result"] == "0x0")
}

fn status(client: &mut Client) -> Value {
    client.ask("althing_status", json!([])).unwrap()
}

#[test]
fn list_decides_who_administers_whatever_the_certificate_says() {
    let site = Site::new("optional");
    let promoted = Person::of(&site.authority, "sdk");
    let pretender = Person::of(&site.authority, "admin");
    site.accept(&[&promoted], &[&pretender]);
    let _running = site.start();
    assert_eq!(
        status(&mut site.client(&promoted))["result"]["nodeId"],
        site.folder.node_id
    );
    for (mut client, words) in [
        (site.client(&pretender), "is an application's"),
        (site.anonymous(), "no client certificate was shown"),
    ] {
        assert!(reads(&mut client));
        let answer = status(&mut client);
        assert!(refusal(&answer).contains(words), "{answer}");
    }
}

#[test]
fn certificate_needs_both_a_listed_key_and_the_client_authority() {
    let site = Site::new("optional");
    let unlisted = Person::of(&site.authority, "admin");
    let strangers = [&Authority::of_clients("agency-a"), &*site.folder.agency].map(|it| Person::of(it, "admin"));
    site.accept(&[&site.admin, &strangers[0], &strangers[1]], &[]);
    let _running = site.start();
    assert!(reads(&mut site.client(&site.admin)));
    for person in strangers.iter().chain([&unlisted]) {
        assert!(!reads(&mut site.client(person)));
    }
}

#[test]
fn certificate_of_a_node_is_refused_even_under_a_trusted_authority() {
    let site = Site::new("optional");
    let folder = &site.folder;
    site.put(
        "conf/origin_cert/ca.crt",
        &format!("{}{}", site.authority.pem(), folder.chain.pem()),
    );
    let _running = site.start();
    let nodes = [
        (folder.agency.issue(&folder.key, |_| {}), folder.key.clone()),
        (site.listener(&site.authority), site.key.clone()),
    ];
    for (chain, key) in nodes {
        assert!(!reads(&mut site.client(&Person { chain, key })));
    }
    assert!(reads(&mut site.client(&site.sdk)));
}

#[test]
fn without_a_policy_no_certificate_is_accepted() {
    let site = Site::new("optional");
    fs::remove_file(site.folder.file("conf/access.json")).unwrap();
    let _running = site.start();
    assert!(!reads(&mut site.client(&site.admin)));
    assert!(reads(&mut site.anonymous()));
}

#[test]
fn where_client_certificates_are_required_nobody_else_is_served() {
    let site = Site::new("required");
    let _running = site.start();
    assert!(!reads(&mut site.anonymous()));
    assert!(reads(&mut site.client(&site.sdk)));
}

#[test]
fn replaced_key_is_disconnected_and_the_node_confirms_the_new_policy() {
    let site = Site::new("optional");
    let mut running = site.start();
    let mut stays = site.client(&site.sdk);
    let mut goes = site.client(&site.admin);
    assert!(reads(&mut stays) && reads(&mut goes));
    let successor = Person::of(&site.authority, "admin");
    let policy = site.accept(&[&successor], &[&site.sdk]);
    let line = running.until_said(RELOADED);
    assert!(line.contains(&site.admin.key.hash().to_string()), "{line}");
    assert!(!reads(&mut goes) && !reads(&mut site.client(&site.admin)));
    assert!(reads(&mut stays));
    assert_eq!(
        status(&mut site.client(&successor))["result"]["accessDigest"],
        json!(policy.digest())
    );
}

#[test]
fn admin_token_is_replaced_with_an_administrators_key() {
    let folder = Folder::new();
    let authority = Authority::of_clients("agency-a");
    let accept_another = || {
        folder.write("conf/next", policy(&[&Person::of(&authority, "admin")], &[]).render());
        fs::rename(folder.file("conf/next"), folder.file("conf/access.json")).unwrap();
    };
    accept_another();
    let mut running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until_said("node started");
    let token = || fs::read_to_string(folder.file("data/admin.token")).unwrap();
    let old = token();
    accept_another();
    running.until_said(RELOADED);
    assert_ne!(token(), old);
}

#[test]
fn client_authority_renewal_keeps_sessions_and_access() {
    let site = Site::new("required");
    let mut running = site.start();
    let mut session = site.client(&site.admin);
    assert!(reads(&mut session));
    let renewed = Authority::of_clients_again("agency-a", &site.authority);
    for (file, text) in [("ca.crt", renewed.pem()), ("node.crt", &site.listener(&renewed))] {
        site.put(&format!("conf/origin_cert/{file}"), text);
        running.until_said(RELOADED);
    }
    // One client has only the old certificates, the other only the renewed ones.
    let chain = renewed.client(&site.admin.key, "admin");
    let after = Client::tls(
        site.folder.ports.rpc,
        &config(renewed.pem(), Some((&chain, &site.admin.key))),
    );
    for mut client in [session, site.client(&site.admin), after] {
        assert!(status(&mut client)["result"].is_object());
    }
}

#[test]
fn no_fault_in_another_file_delays_a_revocation() {
    let unrelated_key = key().serialize_pem();
    for (file, wrong) in [
        ("conf/origin_cert/node.key", unrelated_key.as_str()),
        ("conf/origin_cert/ca.crt", "no certificate"),
        ("conf/node.key", &unrelated_key),
        ("config.ini", "[no settings"),
    ] {
        let site = Site::new("optional");
        let mut running = site.start();
        let mut goes = site.client(&site.sdk);
        assert!(reads(&mut goes));
        let first = fs::read_to_string(site.folder.file(file)).unwrap();
        site.put(file, wrong);
        running.until_said("are not all applied");
        site.accept(&[&site.admin], &[]);
        running.until_said("are not all applied");
        assert!(!reads(&mut goes) && !reads(&mut site.client(&site.sdk)), "{file}");
        assert!(reads(&mut site.client(&site.admin)), "{file}");
        assert!(running.page("/metrics").contains("\nalthing_reload_failed 1\n"));
        site.put(file, &first);
        running.until("the end of the fault", |running| {
            running.page("/metrics").contains("\nalthing_reload_failed 0\n")
        });
    }
}

#[test]
fn only_administrators_change_groups() {
    let site = Site::new("optional");
    let folder = &site.folder;
    let _running = site.start();
    let mut sdk = site.client(&site.sdk);
    let mut admin = site.client(&site.admin);
    for method in METHODS.into_iter().filter(|method| *method != "queryGroupStatus") {
        let asked = json!({"timestamp": "1767225600000", "sealers": [folder.node_id]});
        let answer = sdk.ask(method, json!([1, asked])).unwrap();
        assert_eq!(answer["error"]["code"], 4100, "{method}: {answer}");
    }
    for client in [&mut sdk, &mut admin] {
        let answer = client.ask("queryGroupStatus", json!([1])).unwrap();
        assert_eq!(answer["result"]["status"], "RUNNING", "{answer}");
    }
    // The reason of a failure is for administrators only.
    folder.write("conf/group.2.genesis", "no genesis");
    for (client, has_reason) in [(&mut sdk, false), (&mut admin, true)] {
        let answer = client.ask("queryGroupStatus", json!([2])).unwrap();
        assert_eq!(answer["result"]["status"], "UNKNOWN", "{answer}");
        assert_eq!(answer["result"]["message"] != "", has_reason, "{answer}");
    }
}

#[test]
fn metrics_have_what_alerts_need() {
    let site = Site::new("optional");
    let running = site.start();
    running.until("ready", |running| running.page("/readyz") == "ready\n");
    let page = running.page("/metrics");
    let value = |name: &str| {
        let line = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        line.unwrap_or_else(|| panic!("no {name} in\n{page}"))
            .parse::<f64>()
            .unwrap()
    };
    for (name, expected) in [
        ("block_height", 0.0),
        ("blocks_behind", 0.0),
        ("view", 0.0),
        ("sealers", 1.0),
        ("sealers_live", 1.0),
        ("quorum", 1.0),
        ("sealing", 1.0),
        ("group_peers", 0.0),
        ("in_sync", 1.0),
        ("group_ready", 1.0),
        ("group_halted", 0.0),
        ("txpool_executable", 0.0),
        ("block_timestamp_seconds", 1_767_225_600.0),
    ] {
        assert_eq!(value(&format!("althing_{name}{{group=\"1\"}}")), expected, "{name}");
    }
    assert!(value("althing_data_free_bytes") > 0.0 && value("althing_data_size_bytes") > 0.0);
    for purpose in ["p2p", "rpc"] {
        assert!(
            value(&format!("althing_certificate_not_after_seconds{{use=\"{purpose}\"}}")) > 1.8e9 - 1e8,
            "{purpose}"
        );
    }
}

#[test]
fn applications_read_a_closed_group_as_the_agency_of_the_node() {
    for (reader, may_read) in [(ACCOUNT, true), (Address::repeat_byte(8), false)] {
        let site = Site::new("optional");
        let sections = format!(
            "[committee]\nseat.0={reader:#x}:1\n[permissions]\nread=agency/{reader:#x}\nsend=everybody\ndeploy=everybody\n[state]"
        );
        site.folder.replace("conf/group.1.genesis", "[state]", &sections);
        let _running = site.start();
        assert_eq!(reads(&mut site.client(&site.sdk)), may_read);
        assert!(!reads(&mut site.anonymous()));
    }
}
