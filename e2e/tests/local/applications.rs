//! The applications of deploy/samples/fisco/contracts, compiled by FISCO's compilers and run from the console.

use std::path::PathBuf;
use std::time::Duration;

use althing_e2e::{Page, Shell, cache};
use serde_json::{Value, json};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);
const COMPILERS: [&str; 2] = ["0.4.25.1", "0.5.2.0"];

fn compiler(version: &str, edition: &str) -> PathBuf {
    let program = cache().unwrap().join(format!("bin/solcJ-{version}-{edition}"));
    assert!(program.is_file(), "run scripts/setup.sh solc");
    program
}

/// Replaces addresses and hashes as the tutorial does.
fn masked(output: &str) -> String {
    let mask = |part: &str| match part.trim_start_matches(|digit: char| digit.is_ascii_hexdigit()) {
        rest if [40, 64].contains(&(part.len() - rest.len())) => format!("…{rest}"),
        _ => part.to_owned(),
    };
    output.split("0x").map(mask).collect::<Vec<_>>().join("0x")
}

#[tokio::test]
async fn the_tutorial_transfers_an_asset_in_a_table() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    let page = Page::read("add-ons/fisco-console.md").unwrap();
    let page = page.section("## Deploy and call a contract").unwrap();
    let blocks = page.blocks("sh").unwrap();
    let download = &blocks[0];
    let start = &blocks[1];
    // The bank's transfer must fail, without ending the shell.
    let steps = blocks[2..].concat().replace(" 70\n", " 70 || echo refused\n");
    let expected = page.blocks("text").unwrap().concat();
    let expected = expected.replace("may transfer\n", "may transfer\nrefused\n");
    // In place of the download.
    assert!(download.contains("solcJ-0.5.2.0.jar") && download.contains("native/ecdsa/"));
    let solc = compiler("0.5.2.0", "ecdsa");
    let link = format!("mkdir -p asset/bin\nln -s '{}' asset/bin/solc", solc.display());
    let script = format!("{link}\n{{\n{start}}} >&2\n{steps}");
    let said = shell.run_commands(&script, PATIENCE).await.unwrap();
    assert!(start.contains("--overwrite") && !steps.contains("callByCNS TableAsset "));
    assert_eq!(masked(&said), expected);
}

/// A shell beside a running sample, with the keys `bank.pem` and `alice.pem`.
struct Desk(Shell);

impl Desk {
    async fn start(sample: &str, evm_hash: &str) -> Self {
        let mut shell = Shell::new().unwrap();
        shell.set("XDG_STATE_HOME", shell.folder().join("home"));
        let desk = Self(shell);
        desk.run(&format!(
            "cp -r deploy/samples/{sample} sample\ncp deploy/samples/fisco/contracts/*.sol .\n\
             sed -i 's/evmHash: .*/evmHash: {evm_hash}/' sample/groups.yaml\nalthing up -f sample\n\
             althing console newAccount bank.pem\nalthing console newAccount alice.pem"
        ))
        .await;
        desk
    }

    async fn run(&self, commands: &str) -> String {
        self.0.run_commands(commands, PATIENCE).await.unwrap()
    }

    fn write(&self, file: &str, text: &str) {
        std::fs::write(self.0.folder().join(file), text).unwrap();
    }

    /// Pipes lines into a console of the bank, and returns the answers up to the first refusal.
    async fn pipe(&self, options: &str, lines: &str) -> Vec<Value> {
        self.write("lines", lines);
        let said = self
            .run(&format!(
                "althing console -o json --key bank.pem {options} <lines || true"
            ))
            .await;
        said.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    async fn one(&self, line: &str) -> Value {
        self.pipe("", line).await.remove(0)
    }

    /// Compiles into a folder that is named after the version.
    async fn compile(&self, version: &str, edition: &str) {
        let solc = compiler(version, edition);
        self.run(&format!("'{}' --abi --bin -o {version} *Asset.sol", solc.display()))
            .await;
    }

    /// `setup` is a function to call after the deployment.
    async fn trade(&self, version: &str, contract: &str, arguments: &str, setup: &str) {
        let call = format!("call {contract} latest");
        let lines = format!(
            "deployByCNS {contract} {version} {arguments}\n{call} {setup}\n{call} open shop\n\
             loadAccount alice.pem\n{call} open alice\nloadAccount bank.pem\n{call} issue alice 100\n\
             loadAccount alice.pem\n{call} transfer alice shop 30\n\
             callByCNS {contract}:{version} balanceOf shop\n{call} transfer alice shop 71\n"
        );
        let said = self.pipe(&format!("--contracts {version}"), &lines).await;
        let [_, _, _, alice, opened, _, _, _, paid, balance, refused] = said.as_slice() else {
            panic!("{contract} of {version}: {said:?}");
        };
        assert_eq!(opened["events"][0]["values"], json!(["alice", alice["account"]]));
        assert_eq!(paid["values"], json!(["70"]));
        assert_eq!(paid["events"][0]["event"], "Transferred");
        assert_eq!(paid["events"][0]["values"], json!(["alice", "shop", "30"]));
        assert_eq!(*balance, json!({"status": "0x0", "values": ["30"]}));
        assert_eq!(refused["error"], "reverted: the balance is too low");
    }
}

async fn applications_run(sample: &str, evm_hash: &str, edition: &str) {
    let _room = room::enter().await;
    let desk = Desk::start(sample, evm_hash).await;
    for (number, version) in COMPILERS.into_iter().enumerate() {
        desk.compile(version, edition).await;
        for contract in ["TableAsset", "KVAsset"] {
            let table = format!("{contract}{number}");
            desk.trade(version, contract, &table, "table").await;
            let rows = desk
                .one(&format!("select balance from {table} where account = alice"))
                .await;
            assert_eq!(rows, json!([{"balance": "70"}]));
        }
    }
    for version in COMPILERS {
        desk.trade(version, "ParallelAsset", "", "enableParallel").await;
        let disabled = desk
            .one(&format!("callByCNS ParallelAsset:{version} disableParallel"))
            .await;
        assert_eq!(disabled["status"], "0x0");
    }
}

#[tokio::test]
async fn three_applications_run_in_the_standard_edition() {
    applications_run("fisco", "Keccak256", "ecdsa").await;
}

#[tokio::test]
async fn three_applications_run_in_the_sm_edition_with_sm3() {
    applications_run("fisco-sm", "SM3", "sm").await;
}

#[tokio::test]
async fn three_applications_run_in_the_sm_edition_with_keccak() {
    applications_run("fisco-sm", "Keccak256", "ecdsa").await;
}

#[tokio::test]
async fn console_runs_sql_and_stores_large_values_and_abis() {
    let _room = room::enter().await;
    let desk = Desk::start("fisco-sm", "SM3").await;
    let page = Page::read("add-ons/fisco-console.md")
        .unwrap()
        .section("## Query tables with SQL")
        .unwrap();
    let said = desk.run(&page.commands().unwrap()).await;
    assert_eq!(said, page.blocks("text").unwrap().concat());

    let value = "é'\"\u{1b} #12".repeat(100 * 1024 / 9 + 1);
    let insert = format!("insert into goods values (big, '{}', 1)", value.replace('\'', "''"));
    assert_eq!(desk.one(&insert).await["rows"], 1);
    let select = "select name from goods where shelf = big";
    assert_eq!(desk.one(select).await, json!([{ "name": value }]));
    assert!(!desk.run(&format!("althing console {select}")).await.contains('\u{1b}'));
    for (line, code) in [
        ("desc nothing", -50_100),
        ("create table goods (a text primary key, b text)", -50_001),
        ("create table twice (a text primary key, b text, b text)", -50_007),
        ("update goods set shelf = low where shelf = big", -51_503),
    ] {
        assert_eq!(desk.one(line).await["code"], code, "{line}");
    }

    desk.compile("0.5.2.0", "sm").await;
    let abi = desk.run("cp 0.5.2.0/KVAsset.bin .\ncat 0.5.2.0/KVAsset.abi").await;
    let mut abi: Vec<Value> = serde_json::from_str(&abi).unwrap();
    abi.extend(
        (0..600).map(|n| json!({"type": "function", "name": format!("unused{n}"), "inputs": [], "outputs": []})),
    );
    let abi = json!(abi).to_string();
    assert!(abi.len() > 40_000);
    desk.write("KVAsset.abi", &abi);
    let lines = "deploy KVAsset kv\nregisterCNS KVAsset latest 1\nqueryCNS KVAsset 1\ncallByCNS KVAsset table\ndeployByCNS KVAsset 1 other";
    let said = desk.pipe("", lines).await;
    assert_eq!(said[2][0]["abi"], abi);
    assert_eq!(said[2][0]["address"], said[0]["contractAddress"]);
    assert_eq!(
        (&said[3]["values"], &said[4]["code"]),
        (&json!(["kv"]), &json!(-51_200))
    );
    assert_eq!(desk.one("desc other").await["code"], -50_100);
    desk.compile("0.4.25.1", "ecdsa").await;
    let wrong = desk.one("deploy 0.4.25.1/KVAsset.bin other").await;
    assert!(wrong["error"].as_str().unwrap().contains("another evmHash"), "{wrong}");

    // Only a stored account may write to the table.
    let writer = desk.one("newAccount").await;
    let writer = writer["account"].as_str().unwrap();
    let delete = "delete from goods where shelf = big";
    let lines = format!(
        "loadAccount agency-a\ngrantUserTableManager goods {writer}\nlistUserTableManager goods\n\
         loadAccount {writer}\nlistAccount\n{delete}\nloadAccount bank.pem\n{delete}"
    );
    let said = desk.pipe("", &lines).await;
    assert_eq!(said[2][0]["address"], writer);
    assert_eq!(said[4][0], json!({"account": writer, "agency": null, "current": true}));
    assert_eq!((&said[5]["rows"], &said[7]["code"]), (&json!(1), &json!(-50_000)));
    assert!(said[7]["msg"].as_str().unwrap().contains("listUserTableManager goods"));
    let lines = format!("loadAccount agency-a\nrevokeUserTableManager goods {writer}\n{delete}");
    assert_eq!(desk.pipe("", &lines).await[2]["rows"], 0);
}
