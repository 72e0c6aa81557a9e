//! Runs the Foundry project `bridge/invariants` on the contracts that `deploy` creates.
//!
//! `ALTHING_INVARIANT_RUNS` sets the number of runs of each invariant, and `ALTHING_INVARIANT_SEED` the fuzzer's seed. Both
//! have fixed defaults, so the test is repeatable.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use alloy_primitives::{Address, U256, keccak256};
use althing_bridge::testing;
use althing_bridge_types::{Fee, Limits, Side, Sides, Token};
use serde_json::{Value, json};

const FORGE: &str = "../e2e/clients/js/node_modules/@foundry-rs/forge-linux-amd64/bin/forge";
const SOLC: &str = "../e2e/clients/js/forge/solc.cjs";
const DEFAULT_RUNS: u32 = 10;

const INVARIANTS: [&str; 7] = [
    "invariant_lossIsBounded",
    "invariant_stolenKeysDoNothingElse",
    "invariant_bridgeRecovers",
    "invariant_lockCoversSupply",
    "invariant_transferIsPaidAtMostOnce",
    "invariant_nobodyBlocksOthers",
    "invariant_forbiddenCallsFail",
];

/// What must happen in at least one run. Otherwise the invariants might hold only because the handler achieves nothing.
const OUTCOMES: [&str; 22] = [
    "theft",
    "theft with the nonce of a real transfer",
    "pause by the attacker",
    "stolen keys refused",
    "deposit delivered",
    "withdrawal delivered",
    "delivery by the attacker",
    "delivery in a later epoch",
    "refund",
    "replay refused",
    "forgery refused",
    "cancelled transfer refused",
    "stray delivery",
    "arbitrary call accepted",
    "reentry from the token",
    "reentry from a hook",
    "deposit without a return value",
    "deposit with a fee refused",
    "deposit of everything refused",
    "deposit during a payment refused",
    "deficit after a rebase",
    "recipient on the block list",
];

/// Returns the content of `deployment.json`: the addresses and transactions of a bridge with three of five signers, and the
/// secret keys of the agents and of the owners in the order of their addresses.
fn deployment() -> Value {
    let mut seeds: Vec<_> = (0..5).map(|number| format!("signer {number}")).collect();
    seeds.sort_by_key(|seed| testing::key(seed).unwrap().address());
    let keys: Vec<_> = seeds.iter().map(|seed| testing::key(seed).unwrap()).collect();
    let mut settings = testing::settings(&keys, 3);
    let mut owners: Vec<_> = keys.iter().map(|it| testing::owner_seed(it.address())).collect();
    owners.sort_by_key(|seed| testing::key(seed).unwrap().address());
    // A few transfers use up the daily limit.
    settings.limits = Limits {
        minimum: U256::from(100),
        maximum: U256::from(1_000_000),
        daily: U256::from(3_000_000),
    };
    settings.withdrawal_fee = Fee {
        flat: U256::from(10),
        basis_points: 30,
    };
    let token = Token {
        address: Address::repeat_byte(0x70),
        name: "Odd token".to_owned(),
        symbol: "ODD".to_owned(),
        decimals: 9,
    };
    let deployers = Sides {
        foreign: Address::repeat_byte(0xd1),
        home: Address::repeat_byte(0xd2),
    };
    let (deployment, transactions) = testing::deployment_transactions(deployers, token, &settings).unwrap();
    let side = |side: Side| {
        let contracts = deployment.sides[side];
        json!({
            "domain": contracts.domain,
            "deployer": deployers[side],
            "founder": contracts.founder,
            "safeCode": contracts.safe_code,
            "safe": contracts.safe,
            "multisigCode": contracts.multisig_code,
            "multisig": contracts.multisig,
            "mailbox": contracts.mailbox,
            "hook": contracts.hook,
            "router": contracts.router,
            "transactions": transactions[side],
        })
    };
    json!({
        "token": deployment.token,
        "secrets": seeds.iter().map(keccak256).collect::<Vec<_>>(),
        "ownerSecrets": owners.iter().map(keccak256).collect::<Vec<_>>(),
        "foreign": side(Side::Foreign),
        "home": side(Side::Home),
    })
}

/// Copies the Foundry project to `folder`, because forge writes its artifacts and failures beside the sources.
fn copy_project(project: &Path, folder: &Path) {
    fs::copy(project.join("foundry.toml"), folder.join("foundry.toml")).unwrap();
    fs::create_dir(folder.join("test")).unwrap();
    for file in fs::read_dir(project.join("test")).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), folder.join("test").join(file.file_name())).unwrap();
    }
}

#[test]
fn the_invariants_hold_with_hostile_users_signers_and_tokens() {
    let runs = env::var("ALTHING_INVARIANT_RUNS").map_or(DEFAULT_RUNS, |runs| runs.parse().unwrap());
    let seed = env::var("ALTHING_INVARIANT_SEED").unwrap_or_else(|_| "1".to_owned());
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    copy_project(&package.join("invariants"), folder);
    fs::write(folder.join("deployment.json"), deployment().to_string()).unwrap();

    // One thread, because all invariants append to one file. An empty environment keeps out the user's own Foundry settings.
    let output = Command::new(package.join(FORGE))
        .args(["test", "--offline", "--threads", "1", "--fuzz-seed", &seed, "--use"])
        .arg(package.join(SOLC))
        .current_dir(folder)
        .env_clear()
        .env("PATH", env::var_os("PATH").unwrap())
        .env("HOME", folder)
        .env("NO_COLOR", "1")
        .env("FOUNDRY_INVARIANT_RUNS", runs.to_string())
        .output()
        .expect("start forge; scripts/setup.sh npm installs it");
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success(),
        "{report}{}\nThe project is kept in {}",
        String::from_utf8_lossy(&output.stderr),
        temporary.keep().display()
    );

    // forge also succeeds if it finds no test.
    let invariants = INVARIANTS.map(|name| format!("[PASS] {name}() (runs: {runs},"));
    let permissions = "[PASS] test_forbiddenCallsNeedPermission()".to_owned();
    for line in invariants.iter().chain([&permissions]) {
        assert!(report.contains(line), "expected {line:?} in: {report}");
    }
    let outcomes = fs::read_to_string(folder.join("outcomes.txt")).unwrap();
    let outcomes: BTreeSet<_> = outcomes.lines().collect();
    let missing: Vec<_> = OUTCOMES.iter().filter(|it| !outcomes.contains(*it)).collect();
    assert!(
        missing.is_empty(),
        "no run reached {missing:?}; raise ALTHING_INVARIANT_RUNS, or repair the handler"
    );
}
