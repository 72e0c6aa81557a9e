//! Every attack of `althing_e2e::hostile` on a group. `make bench PART=attacks` measures how long honest clients wait meanwhile.

use std::ops::RangeBounds;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use althing_e2e::hostile::{Attack, Attacker, LyingSealer, MEMORY_MAX};
use althing_e2e::{Account, Consortium, Manifests, Member, until};
use anyhow::{Context, ensure};
use clap::ValueEnum;
use serde_json::{Value, json};

use crate::room;

/// The bound on each step of an honest client or node under attack.
const SERVED: Duration = Duration::from_secs(30);
/// Honest transactions during each attack, one after the other: every sealer leads twice.
const BLOCKS: u64 = 8;

#[tokio::test(flavor = "multi_thread")]
async fn honest_clients_are_served_when_ports_are_flooded() {
    honest_clients_are_served(..Attack::Events).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn honest_clients_are_served_when_blocks_are_costly() {
    honest_clients_are_served(Attack::Events..Attack::FalseBodies).await;
}

/// The attacks follow each other on one consortium, so that each meets what the earlier ones left behind.
async fn honest_clients_are_served(attacks: impl RangeBounds<Attack>) {
    let _room = room::enter().await;
    let manifests = Manifests {
        nodes: 5,
        ..Manifests::uniform(4, 1)
    };
    let consortium = Consortium::start(&manifests).await.unwrap();
    let mut attacker = Attacker::new(&consortium).await.unwrap();
    let rpc = attacker.honest()[0].rpc(1).unwrap();
    for attack in Attack::value_variants()
        .iter()
        .filter(|attack| attacks.contains(attack))
    {
        let name = format!("{attack:?}");
        let account = consortium.account(&name, &rpc).await.unwrap();
        attacker.start(*attack).await.unwrap();
        let begun = Instant::now();
        let served = is_served(&account, attacker.honest()).await;
        let took = begun.elapsed().as_millis();
        let memory = attacker.honest()[0].resident_bytes().unwrap() >> 20;
        println!("{name}: {took} ms for {BLOCKS} blocks, {memory} MiB");
        served.context(name).unwrap();
        if *attack == Attack::InventedSealers {
            let series = r#"althing_messages_refused_total{group="1",reason="foreign_signers"}"#;
            let are_refused = || async { attacker.honest()[0].metric(series).await > Some(0.0) };
            until("invented votes are refused unverified", SERVED, are_refused)
                .await
                .unwrap();
        }
        attacker.ensure_running().await.unwrap();
        for sealer in attacker.honest() {
            consortium.ready(sealer, SERVED).await.unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lying_leader_halts_nobody() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await?;
    let members = consortium.members()?;
    let honest = &members[..3];
    let rpc = members[0].rpc(1)?;
    let liar = LyingSealer::in_place_of(&consortium, &members[3], honest).await?;
    is_served(&consortium.account("while it lies", &rpc).await?, honest).await?;
    ensure!(liar.lies().proposals.load(Ordering::Relaxed) > 0, "it never led");
    // From here on no block is made without the sealer that was lied to.
    drop(liar);
    is_served(&consortium.account("while it is silent", &rpc).await?, honest).await?;
    consortium.ledgers_are_equal(1, honest, SERVED).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn node_catches_up_when_its_first_source_changes_bodies() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await?;
    let members = consortium.members()?;
    let victim = &members[0];
    let others = &members[1..3];
    let liar = LyingSealer::in_place_of(&consortium, &members[3], &members[..3]).await?;
    victim.stop().await?;
    is_served(&consortium.account("meanwhile", &others[0].rpc(1)?).await?, others).await?;
    for other in others {
        other.stop().await?;
    }
    let _victim = victim.start_as_it_is()?;
    until("the liar is asked for blocks", SERVED, || async {
        liar.lies().answers.load(Ordering::Relaxed) > 0
    })
    .await?;
    let _others = (others[0].start_as_it_is()?, others[1].start_as_it_is()?);
    consortium.agreed(&members[..3], 1, BLOCKS, SERVED).await?;
    consortium.ready(victim, SERVED).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sealers_connect_when_outsiders_hold_every_peer_place() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let manifests = Manifests {
        nodes: 4,
        ..Manifests::uniform(2, 1)
    };
    let consortium = Consortium::start(&manifests).await?;
    let members = consortium.members()?;
    let victim = &members[0];
    let other = &members[1];
    victim.stop().await?;
    other.stop().await?;
    let file = victim.folder.join("config.ini");
    let limit = regex::Regex::new(r"max_nodes_limit=\d+")?;
    let text = std::fs::read_to_string(&file)?;
    ensure!(limit.is_match(&text), "{text}");
    std::fs::write(&file, &*limit.replace(&text, "max_nodes_limit=2"))?;
    let _victim = victim.start_as_it_is()?;
    until("the outsiders are connected", SERVED, || async {
        victim.metric("althing_network_peers").await == Some(2.0)
    })
    .await?;
    let _other = other.start_as_it_is()?;
    consortium.ready(victim, SERVED).await?;
    let (raw, hash) = consortium.account("after", &victim.rpc(1)?).await?.nothing(0);
    victim.rpc(1)?.send_raw(&raw).await?;
    victim.rpc(1)?.mined(hash, SERVED).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_reports_a_node_when_its_connections_are_held() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await?;
    let node = &consortium.members()?[0];
    let addresses = reqwest::Url::parse(&node.web_socket(1))?.socket_addrs(|| None)?;
    let mut held = vec![];
    for _ in 0..1_100 {
        held.push(tokio::net::TcpStream::connect(&addresses[..]).await?);
    }
    let said = consortium.althing()?.arg("doctor").output().await?;
    let text = String::from_utf8_lossy(&said.stdout);
    ensure!(
        !said.status.success() && text.contains("does not answer clients"),
        "{text}"
    );
    Ok(())
}

/// Uses the attacked node as an application does, over a new connection each time.
async fn is_served(account: &Account, sealers: &[Member]) -> anyhow::Result<()> {
    for nonce in 0..BLOCKS {
        let rpc = sealers[0].rpc(1)?;
        let (raw, hash) = account.nothing(nonce);
        rpc.send_raw(&raw).await?;
        rpc.mined(hash, SERVED).await?;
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
