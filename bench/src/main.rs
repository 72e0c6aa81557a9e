//! `althing-bench`: what a group of four sealers on this machine does, with TLS and synced writes, in figures.
//!
//! ```text
//! throughput  ERC-20 transfers a second, and the processor time of each by stage
//! compare     the same loads on this build and another one, in alternation
//! sealers     a group of a hundred sealers
//! latency     time to receipt at half that load        idle   of one transaction on an idle group
//! memory      of an idle node, and an empty group      restart  of a node with 100,000 transactions
//! disk        bytes that a transfer takes, in small and in full blocks
//! gas         processor time of a block that is full of one operation
//! select      a select by key in a thousand rows and in a million
//! parallel    the executor alone, serial and on all cores
//! peers       the same load on public peers, and our figures by theirs
//! attacks     what honest clients see while a member or a client attacks the group
//! wan         throughput, time to receipt and bytes over lines with delay and a limited rate
//! stores      a sealer on PostgreSQL and on MongoDB beside RocksDB; its takeover
//! scale       the operator with a thousand Nodes on a real API server, their pods simulated
//! ```
//!
//! Everything is medians over `--runs`. The load is signed before the clock starts.

mod attacks;
mod chain;
mod compare;
mod disk;
mod fill;
mod gas;
mod idle;
mod latency;
mod load;
mod memory;
mod options;
mod peers;
mod report;
mod restart;
mod scale;
mod sealers;
mod stores;
mod throughput;
mod token;
mod wan;
mod workload;

use clap::{Parser, Subcommand};

use crate::options::{HsmOption, Options};

// The node's allocator, because the part `gas` runs the node's code in this process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Benchmarks of a group of four sealers on this machine.
#[derive(Debug, Parser)]
#[command(name = "althing-bench", version)]
struct Cli {
    #[command(subcommand)]
    part: Part,
    #[command(flatten)]
    options: Options,
}

#[derive(Clone, Debug, Subcommand)]
enum Part {
    /// Transfers included a second under a load beyond what the group takes
    Throughput(throughput::Settings),
    /// The same loads on this build and on another one, in alternation, and their ratios
    Compare(compare::Settings),
    /// Start and time to receipt of a group with many sealers
    Sealers(sealers::Settings),
    /// Time to receipt at half the throughput
    Latency,
    /// Time to receipt on an idle group, of single transactions and of one after another
    Idle(HsmOption),
    /// Memory of a node with two idle groups; memory, disk and processor time of each further one
    Memory,
    /// Bytes that a transfer takes on disk after compaction, in blocks of several sizes
    Disk,
    /// Restart of a node with many transactions
    Restart,
    /// Processor time of a block that is full of one operation, for every operation
    Gas(gas::Settings),
    /// Time of a select by key in a table of a thousand rows, and of a million
    Select,
    /// The executor alone, serial and on all cores, without conflicts and with nothing else
    Parallel,
    /// The same client on public peers; runs our throughput first, for the ratios
    Peers,
    /// Time to receipt and memory of the nodes under each attack of one member or client
    Attacks(attacks::Settings),
    /// The load of `throughput` over lines with delay and a limited rate, beside the same on loopback
    Wan(wan::Settings),
    /// The operator with a thousand Nodes on a cluster of its own; needs root
    Scale(scale::Settings),
    /// One sealer of four on each database server beside RocksDB, and a takeover
    Stores(stores::Settings),
    /// All of them but attacks, compare, gas, parallel, scale, sealers, select, stores and wan
    All,
}

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> anyhow::Result<()> {
    let Cli { part, options } = Cli::parse();
    report::machine()?;
    match part {
        Part::Throughput(settings) => throughput::run_with(&options, settings).await.map(|_| ()),
        Part::Compare(settings) => compare::run(&options, &settings).await,
        Part::Sealers(settings) => sealers::run(&options, settings).await,
        Part::Latency => latency::run(&options, None).await,
        Part::Idle(hsm) => idle::run(&options, hsm).await,
        Part::Memory => memory::run(&options).await,
        Part::Disk => disk::run(&options).await,
        Part::Restart => restart::run(&options).await,
        Part::Gas(settings) => gas::run(&settings),
        Part::Select => gas::select::run(options.runs),
        Part::Parallel => gas::parallel::run(options.runs),
        Part::Peers => peers::run(&options, throughput::run(&options).await?).await,
        Part::Attacks(settings) => attacks::run(&options, &settings).await,
        Part::Wan(settings) => wan::run(&options, &settings).await,
        Part::Scale(settings) => scale::run(&settings).await,
        Part::Stores(settings) => stores::run(&options, &settings).await,
        Part::All => all(&options).await,
    }
}

async fn all(options: &Options) -> anyhow::Result<()> {
    let ours = throughput::run(options).await?;
    latency::run(options, Some(ours.per_second)).await?;
    idle::run(options, HsmOption::default()).await?;
    memory::run(options).await?;
    disk::run(options).await?;
    restart::run(options).await?;
    peers::run(options, ours).await
}
