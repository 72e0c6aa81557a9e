//! A sealer whose ledger is in a database server, beside one with RocksDB.

use std::time::{Duration, Instant};

use alloy_primitives::TxKind;
use althing_e2e::{Consortium, Manifests, StorePlan, until};
use althing_servers::{Engine, Server};
use anyhow::{Context, ensure};
use clap::{Args, ValueEnum};

use crate::chain::{Chain, GROUP, SEALERS};
use crate::load::{self, Counter, Senders, WARM_UP, bodies};
use crate::options::{Length, Options};
use crate::{report, token};

const PART: &str = "stores";
const DATABASE: &str = "bench";
const PATIENCE: Duration = Duration::from_secs(600);
/// Slots that one transaction writes, and its gas.
const SLOTS: u16 = 500;
const GAS: u64 = 12_000_000;
/// Such transactions that wait in the pool together.
const WINDOW: u64 = 40;

#[derive(Clone, Debug, Args)]
pub(crate) struct Settings {
    /// The engines to measure
    #[arg(long, value_enum, value_delimiter = ',', default_value = "postgresql,mongodb")]
    engines: Vec<Kind>,
    /// Measure only this
    #[arg(long, value_enum)]
    only: Option<Measure>,
    /// Storage slots of the ledger that is taken over
    #[arg(long, default_value_t = 1_000_000)]
    slots: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Measure {
    /// Throughput, memory and bytes a transfer
    Load,
    Takeover,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Kind {
    Postgresql,
    Mongodb,
}

impl Kind {
    /// The server's engine, and the aim for its throughput.
    const fn facts(self) -> (Engine, &'static str) {
        match self {
            Self::Postgresql => (Engine::PostgreSql, "at least 70 %"),
            Self::Mongodb => (Engine::MongoDb, "at least 40 %"),
        }
    }
}

/// The figures of the last sealer.
struct Run {
    per_second: f64,
    megabytes: f64,
    bytes_a_transfer: f64,
}

/// Runs the part, once.
pub(crate) async fn run(options: &Options, settings: &Settings) -> anyhow::Result<()> {
    let engines = || settings.engines.iter().map(|kind| kind.facts());
    if settings.only != Some(Measure::Takeover) {
        let local = under_load(options, None).await?;
        show("rocksdb", &local)?;
        for (engine, aim) in engines() {
            let name = engine.name();
            let stored = under_load(options, Some(engine)).await?;
            show(name, &stored)?;
            let share = format!("{:.0} %", 100.0 * stored.per_second / local.per_second);
            report::figure(PART, &format!("{name}: throughput by RocksDB's"), &share, aim)?;
            let more = format!("{:+.0} MB", stored.megabytes - local.megabytes);
            report::figure(
                PART,
                &format!("{name}: memory beside RocksDB's"),
                &more,
                "at most +100 MB",
            )?;
        }
    }
    if settings.only != Some(Measure::Load) {
        for (engine, _) in engines() {
            takeover(engine, settings.slots).await?;
        }
    }
    report::command(
        PART,
        &format!("--slots {} {}", settings.slots, options.load_arguments()),
    )
}

fn show(name: &str, run: &Run) -> anyhow::Result<()> {
    let figures = [
        ("transfers a second", run.per_second),
        ("resident MB of the node", run.megabytes),
        ("stored bytes a transfer", run.bytes_a_transfer),
    ];
    let line = |(what, value)| report::figure(PART, &format!("{name}: {what}"), &format!("{value:.0}"), "");
    figures.into_iter().try_for_each(line)
}

/// Sealers of which the last has its ledger in the server, if there is one.
fn manifests(sealers: usize, server: Option<&Server>) -> anyhow::Result<Manifests> {
    let mut manifests = Manifests::uniform(sealers, 1);
    if let Some(server) = server {
        let store = StorePlan::new(server.uri(DATABASE)?);
        manifests.stores.insert(sealers - 1, store);
    }
    Ok(manifests)
}

async fn under_load(options: &Options, engine: Option<Engine>) -> anyhow::Result<Run> {
    let server = engine.map(Server::start).transpose()?;
    let manifests = Manifests {
        edition: options.edition,
        ..manifests(SEALERS, server.as_ref())?
    };
    let chain = Chain::from_manifests(&manifests, options.accounts).await?;
    let node = chain.members.last().context("a node")?;
    let bytes = || {
        server
            .as_ref()
            .map_or_else(|| node.disk_bytes(), |it| it.size(DATABASE))
    };
    let signed = token::sign_all(
        &chain.accounts,
        options.transfers_per_account(Length::Time(options.duration())),
        chain.token,
    );
    let queues = bodies(&signed, options.accounts, SEALERS, options.batch);
    let empty = bytes()?;
    // The other three are a quorum, so the group's throughput would hide a sealer that falls behind.
    let counter = Counter::start(node.rpc(GROUP)?).await?;
    let senders = Senders::start(queues, &chain.clients, &counter)?;
    load::until(Instant::now() + WARM_UP).await;
    let began = Instant::now();
    let before = counter.included();
    load::until(began + options.duration()).await;
    let per_second = (counter.included() - before) as f64 / began.elapsed().as_secs_f64();
    let megabytes = node.resident_bytes()? as f64 / 1e6;
    ensure!(
        !senders.is_done(),
        "everything was sent before the time was over: raise --offered"
    );
    senders.stop().await?;
    // Blocks that come later would be in the size and not in the count.
    for other in &chain.members[..SEALERS - 1] {
        other.kill().await?;
    }
    let full = bytes()?;
    let transfers = counter.stop().await?;
    Ok(Run {
        per_second,
        megabytes,
        bytes_a_transfer: full.saturating_sub(empty) as f64 / transfers as f64,
    })
}

/// From the start of a sole sealer with an empty disk to its first block.
async fn takeover(engine: Engine, slots: u64) -> anyhow::Result<()> {
    let name = engine.name();
    let server = Server::start(engine)?;
    let consortium = Consortium::start(&manifests(1, Some(&server))?).await?;
    let node = consortium.member(0)?;
    let rpc = node.rpc(GROUP)?;
    let account = consortium.account("filler", &rpc).await?;
    // A constructor that stores i at slot i, from SLOTS down to 1.
    let count = SLOTS.to_be_bytes();
    let code = [&[0x61], &count[..], b"\x5b\x80\x80\x55\x60\x01\x90\x03\x80\x60\x03\x57"].concat();
    let transactions = slots.div_ceil(SLOTS.into());
    let empty = server.size(DATABASE)?;
    for nonce in 0..transactions {
        let (raw, hash) = account.sign(nonce, TxKind::Create, code.clone().into(), GAS);
        rpc.send_raw(&raw).await?;
        if (transactions - 1 - nonce).is_multiple_of(WINDOW) {
            ensure!(rpc.mined(hash, PATIENCE).await?.status == "0x1", "writing slots failed");
        }
    }
    let each = format!(
        "{:.0}",
        server.size(DATABASE)?.saturating_sub(empty) as f64 / slots as f64
    );
    report::figure(PART, &format!("{name}: bytes a slot, with its history"), &each, "")?;
    node.kill().await?;
    node.lose_disk()?;
    let began = Instant::now();
    let _successor = node.start_as_it_is()?;
    let (raw, hash) = account.nothing(transactions);
    until("the successor takes a transaction", PATIENCE, || async {
        rpc.send_raw(&raw).await.is_ok()
    })
    .await?;
    rpc.mined(hash, PATIENCE).await?;
    let took = format!("{:.1} s", began.elapsed().as_secs_f64());
    report::figure(
        PART,
        &format!("{name}: takeover with {slots} slots"),
        &took,
        "30 s for a million",
    )
}
