//! Every attack of `althing_e2e::hostile` on one group. `make bench PART=attacks` measures how long honest clients wait meanwhile.

use std::time::Duration;

use althing_e2e::hostile::{Attack, Attacker, MEMORY_MAX, Peer};
use althing_e2e::{Account, Consortium, Manifests, Member};
use anyhow::{Context, ensure};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(30);
/// Honest transactions during each attack, one after the other: every sealer leads twice.
const BLOCKS: u64 = 8;

#[tokio::test(flavor = "multi_thread")]
async fn honest_clients_are_served_during_every_attack() {
    let _room = room::enter().await;
    let manifests = Manifests {
        nodes: 5,
        ..Manifests::uniform(4, 1)
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let sealers = &consortium.members().unwrap()[..4];
    let peer = Peer::observer(&consortium, sealers).await.unwrap();
    let rpc = sealers[0].rpc(1).unwrap();
    for attack in Attack::value_variants() {
        let name = format!("{attack:?}");
        let account = consortium.account(&name, &rpc).await.unwrap();
        let mut attacker = Attacker::start(*attack, sealers, Some(&peer)).unwrap();
        is_served(&account, sealers).await.context(name).unwrap();
        attacker.goes_on().await.unwrap();
        for sealer in sealers {
            consortium.ready(sealer, PATIENCE).await.unwrap();
        }
    }
}

/// Uses the attacked node as an application does, over a new connection each time.
async fn is_served(account: &Account, sealers: &[Member]) -> anyhow::Result<()> {
    for nonce in 0..BLOCKS {
        let rpc = sealers[0].rpc(1)?;
        let (raw, hash) = account.nothing(nonce);
        rpc.send_raw(&raw).await?;
        rpc.mined(hash, PATIENCE).await?;
        rpc.call::<Value>("eth_call", json!([{"to": account.address()}, "latest"]))
            .await?;
        rpc.call::<Value>("eth_newBlockFilter", json!([])).await?;
        for sealer in sealers {
            let bytes = sealer.resident_bytes()?;
            ensure!(bytes < MEMORY_MAX, "{} has {} MiB", sealer.name, bytes >> 20);
        }
    }
    Ok(())
}
