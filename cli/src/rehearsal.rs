//! The report of a rehearsed restore (docs/guides/drills.md), and the comparison of restored ledgers with the live ones.
//!
//! A verification shows that a backup's blocks are certified. A copy of the nodes that has their keys can certify other blocks,
//! so a backup passes only if a live node has its last block too.

use std::collections::BTreeMap;

use alloy_primitives::U64;
use althing_client::jsonrpc;
use althing_planner::name::NodeName;
use althing_types::B256;
use althing_types::text::printable;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::backend::{Access, Backend};
use crate::terminal::output::{self, Format};
use crate::terminal::table::{Table, or_dash};

/// The results of `althing-node backup verify --json`, by group.
#[derive(Debug, Deserialize)]
pub struct Restores(BTreeMap<u32, Restore>);

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Restore {
    Done(Restored),
    Failed { error: String },
}

/// The last block of a restored ledger.
#[derive(Clone, Copy, Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
struct Restored {
    height: u64,
    hash: B256,
    time: Timestamp,
    /// The oldest block of the ledger, or `None` if it has all blocks.
    first_block: Option<u64>,
    /// The duration of the restore.
    #[serde(rename(serialize = "restoreSeconds"))]
    seconds: u32,
}

impl Restores {
    /// Finds the results among the lines that the program has printed.
    pub fn in_log(log: &str) -> Option<Self> {
        log.lines().rev().find_map(|line| serde_json::from_str(line).ok())
    }

    /// Returns the numbers of the groups, or `None` if one of them was not restored.
    pub fn groups(&self) -> Option<Vec<u32>> {
        let restored = |(group, restore): (&u32, &Restore)| matches!(restore, Restore::Done(_)).then_some(*group);
        self.0.iter().map(restored).collect()
    }
}

/// A block of a live node.
#[derive(Clone, Copy, Debug, Deserialize)]
struct LiveBlock {
    number: U64,
    hash: B256,
}

/// Asks every running member of `group` for the block that `selector` names, and returns those that have it.
async fn live_blocks(backend: &dyn Backend, group: u32, selector: &str) -> anyhow::Result<Vec<(NodeName, LiveBlock)>> {
    let path = &format!("/group/{group}");
    let request = &jsonrpc::request("eth_getBlockByNumber", json!([selector, false]));
    let running = backend.inventory()?.running.into_iter();
    let members = running.filter(|node| node.groups.iter().any(|(id, _)| *id == group));
    let answers = members.map(|node| async move {
        let response = backend.post(&node.name, path, request, Access::Public).await.ok()?;
        Some((node.name, jsonrpc::result(&response).ok()?))
    });
    Ok(join_all(answers).await.into_iter().flatten().collect())
}

/// Returns the height of the newest block of `group` on any live node, or `None` if none answers.
async fn live_height(backend: &dyn Backend, group: u32) -> anyhow::Result<Option<u64>> {
    let heads = live_blocks(backend, group, "latest").await?;
    Ok(heads.iter().map(|(_, block)| block.number.to()).max())
}

/// The live ledgers at the moment at which a node's restore begins. The age and the lag of its backups are measured against
/// this, so that the duration of the restore does not count as lost data.
#[derive(Debug)]
pub struct Baseline {
    time: Timestamp,
    heights: BTreeMap<u32, u64>,
}

impl Baseline {
    /// Asks the running nodes for their heights. Fails only if the namespace cannot be read.
    pub async fn read(backend: &dyn Backend) -> anyhow::Result<Self> {
        let time = Timestamp::now();
        let mut heights = BTreeMap::new();
        for group in backend.inventory()?.groups.into_values() {
            let height = live_height(backend, group.get()).await?;
            heights.extend(height.map(|height| (group.get(), height)));
        }
        Ok(Self { time, heights })
    }
}

/// The outcome of a rehearsal for one ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Verdict {
    /// A live node has the restored block, and none has another block at its height.
    Sound,
    Forked,
    Ahead,
    Unconfirmed,
    Failed,
}

/// Judges a restored block by the live nodes' `blocks` at its height, and by their greatest height before those were read.
/// The error has the verdict, and what it means for the user.
fn judge(
    restored: &Restored,
    blocks: &[(NodeName, LiveBlock)],
    live_height: Option<u64>,
) -> Result<(), (Verdict, String)> {
    const FIND_COPY: &str = "Find out whether a copy of this namespace writes to the target, and stop it; then move the backups \
                             aside (docs/guides/backup.md#move-backups-aside)";
    let Restored { height, hash, .. } = *restored;
    if let Some((node, block)) = blocks.iter().find(|(_, block)| block.hash != hash) {
        let live = block.hash;
        let why = format!("block {height} is {hash} in the backup, but {live} on {node}. {FIND_COPY}");
        return Err((Verdict::Forked, why));
    }
    if !blocks.is_empty() {
        return Ok(());
    }
    Err(match live_height {
        Some(live) if live < height => {
            let why = format!(
                "the backup ends at block {height}, but the live nodes at block {live}. If they are catching up, rehearse again \
                 later; if they have lost blocks, keep the backup. If neither applies, other nodes have written it. {FIND_COPY}"
            );
            (Verdict::Ahead, why)
        }
        _ => {
            let why = format!(
                "the backup restores, but no live node has answered with its block {height}, so it may be of another chain; \
                 kubectl althing doctor shows why the nodes do not answer"
            );
            (Verdict::Unconfirmed, why)
        }
    })
}

/// One node's backup of one group.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Ledger {
    node: NodeName,
    group: u32,
    result: Verdict,
    #[serde(flatten)]
    restored: Option<Restored>,
    /// The time from the restored block to the [`Baseline`].
    age_seconds: Option<i64>,
    /// The number of blocks that the live ledger had beyond the restored one at the [`Baseline`].
    blocks_behind: Option<u64>,
}

/// The period in which the restored ledgers of a node answered queries.
#[derive(Debug, Serialize)]
pub struct Served {
    node: NodeName,
    from: Timestamp,
    until: Timestamp,
}

impl Served {
    pub fn new(node: &NodeName, from: Timestamp, until: Timestamp) -> Self {
        Self {
            node: node.clone(),
            from: whole_seconds(from),
            until: whole_seconds(until),
        }
    }
}

fn whole_seconds(time: Timestamp) -> Timestamp {
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

/// The record of one rehearsal.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    passed: bool,
    namespace: String,
    started: Timestamp,
    /// The duration of the rehearsal, without the time for which ledgers were served.
    duration_seconds: i64,
    /// The name of the key backup that was decrypted.
    pub key_backup: Option<String>,
    ledgers: Vec<Ledger>,
    pub served: Option<Served>,
    /// The reasons why the rehearsal has not passed.
    problems: Vec<String>,
}

impl Report {
    pub fn new(namespace: &str, started: Timestamp) -> Self {
        Self {
            passed: true,
            namespace: namespace.to_owned(),
            started: whole_seconds(started),
            duration_seconds: 0,
            key_backup: None,
            ledgers: Vec::new(),
            served: None,
            problems: Vec::new(),
        }
    }

    /// Records a reason why the rehearsal fails. It is also shown at once, because the report may be hours away.
    pub fn fail(&mut self, problem: String) {
        output::error(printable(&problem));
        self.passed = false;
        self.problems.push(problem);
    }

    /// Compares the restored ledgers of `node` with the live ones, and records them. Fails only if the namespace cannot be read.
    pub async fn add(
        &mut self,
        backend: &dyn Backend,
        node: &NodeName,
        restores: Restores,
        baseline: &Baseline,
    ) -> anyhow::Result<()> {
        for (group, restore) in restores.0 {
            let (restored, judged) = match restore {
                Restore::Done(restored) => {
                    let height = live_height(backend, group).await?;
                    let blocks = live_blocks(backend, group, &format!("{:#x}", restored.height)).await?;
                    (Some(restored), judge(&restored, &blocks, height))
                }
                Restore::Failed { error } => (None, Err((Verdict::Failed, error))),
            };
            let result = match judged {
                Ok(()) => Verdict::Sound,
                Err((verdict, why)) => {
                    self.fail(format!("{node}, group {group}: {why}"));
                    verdict
                }
            };
            let heights = restored.zip(baseline.heights.get(&group));
            self.ledgers.push(Ledger {
                node: node.clone(),
                group,
                result,
                restored,
                age_seconds: restored.map(|it| baseline.time.duration_since(it.time).as_secs().max(0)),
                blocks_behind: heights.map(|(restored, live)| live.saturating_sub(restored.height)),
            });
        }
        Ok(())
    }

    /// Prints the report of a rehearsal that ends `now`, and returns whether it has passed. Fails if it cannot be printed.
    pub fn finish(mut self, now: Timestamp, format: Format) -> anyhow::Result<bool> {
        let end = self.served.as_ref().map_or(now, |served| served.from);
        self.duration_seconds = end.duration_since(self.started).as_secs();
        match format {
            Format::Json => output::json(&self)?,
            Format::Table => output::text(&self.text())?,
        }
        Ok(self.passed)
    }

    fn text(&self) -> String {
        let duration = |seconds: i64| format!("{:#}", SignedDuration::from_secs(seconds));
        let mut lines = vec![
            format!("Rehearsal:  {}", if self.passed { "passed" } else { "FAILED" }),
            format!("Namespace:  {}", self.namespace),
            format!("Started:    {}", self.started),
            format!("Duration:   {}", duration(self.duration_seconds)),
            format!("Key backup: {}", self.key_backup.as_deref().unwrap_or("not opened")),
        ];
        if let Some(Served { node, from, until }) = &self.served {
            lines.push(format!("Served:     {node}, from {from} until {until}"));
        }
        let mut table = Table::new(&["NODE", "GROUP", "RESULT", "BLOCK", "AGE", "BEHIND", "RESTORE", "HASH"]);
        for ledger in &self.ledgers {
            let restored = ledger.restored;
            table.row(vec![
                ledger.node.to_string(),
                ledger.group.to_string(),
                format!("{:?}", ledger.result).to_lowercase(),
                or_dash(restored.map(|it| it.height)),
                or_dash(ledger.age_seconds.map(duration)),
                or_dash(ledger.blocks_behind),
                or_dash(restored.map(|it| duration(it.seconds.into()))),
                or_dash(restored.map(|it| it.hash)),
            ]);
            if let Some(first) = restored.and_then(|it| it.first_block) {
                let Ledger { node, group, .. } = ledger;
                lines.push(format!(
                    "Note:       {node}, group {group}: the backup has only the blocks from {first} on"
                ));
            }
        }
        lines.extend(self.problems.iter().map(|it| format!("Problem:    {}", printable(it))));
        format!("{}\n\n{table}", lines.join("\n"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restores() -> Restores {
        let done = json!({
            "height": 7, "hash": B256::repeat_byte(1), "time": "2027-01-01T00:00:00Z", "transactions": 9, "firstBlock": null, "seconds": 3,
        });
        let results = json!({"1": done, "2": {"error": "no backup"}});
        Restores::in_log(&format!("group 1: block 5\n{results}\nthe end\n")).unwrap()
    }

    #[test]
    fn results_are_found_among_other_lines_and_a_failed_group_is_not_served() {
        let mut restores = restores();
        assert_eq!(restores.groups(), None);
        restores.0.remove(&2);
        assert_eq!(restores.groups(), Some(vec![1]));
        assert!(Restores::in_log("group 1: block 5\n{\"1\":{\"height\"").is_none());
    }

    #[test]
    fn backup_is_sound_only_if_a_live_node_has_its_block_and_none_has_another() {
        let Restore::Done(restored) = restores().0[&1] else {
            panic!()
        };
        let verdict = |hashes: &[u8], height| {
            let block = |byte: &u8| LiveBlock {
                number: U64::from(7),
                hash: B256::repeat_byte(*byte),
            };
            let blocks: Vec<_> = hashes
                .iter()
                .map(|it| (NodeName::new("node-0").unwrap(), block(it)))
                .collect();
            judge(&restored, &blocks, height).map_or_else(|(verdict, _)| verdict, |()| Verdict::Sound)
        };
        assert_eq!(verdict(&[1, 1], Some(9)), Verdict::Sound);
        // The block has arrived between the two queries.
        assert_eq!(verdict(&[1], Some(6)), Verdict::Sound);
        assert_eq!(verdict(&[1, 2], Some(9)), Verdict::Forked);
        assert_eq!(verdict(&[], Some(6)), Verdict::Ahead);
        assert_eq!(verdict(&[], Some(7)), Verdict::Unconfirmed);
        assert_eq!(verdict(&[], None), Verdict::Unconfirmed);
    }
}
