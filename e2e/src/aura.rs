//! Aura's schedule, judged by the blocks' own steps and authors and by no clock.

use std::collections::BTreeSet;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::rpc::quantity;
use crate::{PATIENCE, Rpc, until};

/// Waits for a whole rotation of new blocks: one in each step of so many seconds, from each authority in turn, and then from the first again.
/// A busy machine may skip a step, so the count then begins anew.
pub async fn seals_in_turn(rpc: &Rpc, authorities: usize, step_seconds: u64) -> anyhow::Result<()> {
    const ROTATIONS: u64 = 10;
    let first = rpc.height().await? + 1;
    let mut steps = Vec::<u64>::new();
    let mut authors = Vec::new();
    for height in first..first + ROTATIONS * authorities as u64 {
        let has_come = || async { rpc.height().await.is_ok_and(|head| head >= height) };
        until(&format!("block {height}"), PATIENCE, has_come).await?;
        let number = json!([format!("{height:#x}"), false]);
        let block: Value = rpc.call("eth_getBlockByNumber", number).await?;
        let field = |name: &str| block[name].as_str().with_context(|| format!("no {name} in {block}"));
        let step: u64 = field("step")?.parse()?;
        let time = quantity(field("timestamp")?).context("a timestamp")?;
        ensure!(time / step_seconds == step, "the time is not in the step: {block}");
        if steps.last().is_some_and(|last| last + 1 != step) {
            authors.clear();
        }
        steps.push(step);
        authors.push(field("author")?.to_owned());
        if authors.len() > authorities {
            let each: BTreeSet<_> = authors.iter().collect();
            let is_in_turn = each.len() == authorities && authors.first() == authors.last();
            ensure!(is_in_turn, "the authors are {authors:?}");
            return Ok(());
        }
    }
    anyhow::bail!("every rotation skips a step: {steps:?}")
}
