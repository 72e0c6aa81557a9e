//! `link offer`, which writes a group's identity and checkpoint for the committee of another.

use std::path::PathBuf;
use std::sync::Arc;

use althing_planner::governance::describe_sole_power;
use althing_planner::links::sole_power;
use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;

use crate::backend::Backend;
use crate::ledger::Reader;
use crate::ledger::chain::Chain;
use crate::proof::{Known, find_group, write_new};
use crate::status::StatusClient;
use crate::terminal::output::{self, Format};

/// The arguments of `link offer`.
#[derive(Debug, Args)]
pub struct OfferArgs {
    /// Your group, by name or number
    #[arg(long, value_name = "GROUP")]
    group: String,
    /// The file to write [default: only print the fingerprint, to confirm another member's offer]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

/// Runs `link offer`.
///
/// # Errors
///
/// Fails if the group uses Raft or has no committee, no node proves its newest block, or the file cannot be written.
pub async fn offer(backend: Arc<dyn Backend>, args: &OfferArgs, format: Format) -> anyhow::Result<bool> {
    let reader = Reader::new(StatusClient::new(Arc::clone(&backend)));
    let status = reader.client().fetch().await?;
    let group = find_group(&*backend, &status, &args.group)?;
    let id = group.id;
    let known = Known::of(&*backend, group).await;
    let known = known.with_context(|| format!("group {id} cannot be linked"))?;
    let chain = Chain {
        backend: &reader,
        status: &status,
        group,
    };
    let head = chain.head().await?;
    let tolerance = group.tolerance.as_ref();
    let tolerance = tolerance.with_context(|| format!("no node has supplied the members of group {id}"))?;
    ensure!(
        tolerance.has_committee,
        "group {id} cannot be linked, because it has no committee, so any account could choose its sealers"
    );
    let newest = if head > known.genesis.height() {
        Some(known.block(chain, head).await?.0)
    } else {
        None
    };
    let genesis_hash = known.anchor.genesis_hash();
    let power = sole_power(tolerance);
    let peer = althing_link::offer(
        &known.genesis,
        genesis_hash,
        newest.as_ref(),
        power,
        known.suite.hash_fn(),
    )?;
    if let Some(out) = &args.out {
        write_new(out, format!("{peer}\n").as_bytes())?;
    }
    let fingerprint = peer.fingerprint();
    if format == Format::Json {
        output::json(&json!({"offer": peer.to_string(), "chainId": peer.chain_id, "fingerprint": fingerprint}))?;
        return Ok(true);
    }
    let written = args
        .out
        .as_ref()
        .map_or_default(|out| format!("Wrote {}.\n", out.display()));
    output::text(&format!(
        "{written}The offer of group {id}, whose chain id is {}, has the fingerprint {fingerprint}.\nIt says that {}.\n",
        peer.chain_id,
        describe_sole_power(power)
    ))?;
    Ok(true)
}
