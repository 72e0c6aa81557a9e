//! `recover`: creates, signs, merges and checks the recovery document of a group that has permanently lost its quorum.
//! The command only prints the document and installs nothing.
//!
//! `objections` checks that the recovery is needed and gives up no block unnoticed. `sealers` shows and checks who
//! controls the group afterwards.

mod objections;
mod sealers;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use althing_governance::{ChangeRequest, Governance, Role};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::{ChainView, Names, UnverifiedKey, rpc};
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::recovery;
use althing_types::genesis::Cryptography;
use althing_types::recovery::{RECOVERY_BYTES_MAX, parse_recovery, render_recovery};
use althing_types::{Address, B256, GroupId, NodeId, Recovery, SealerSet};
use anyhow::{Context, bail, ensure};
use clap::Args;
use serde::Serialize;

use crate::backend::{Access, Backend, RunningNode};
use crate::status::{NamespaceIndex, NamespaceStatus};
use crate::terminal::output::{self, Format};
use crate::vote::check_verified;

/// The maximum size of a quorum-recovery document's file, in bytes. The text form is at most four times as long as the
/// binary encoding.
const FILE_BYTES_MAX: u64 = 4 * RECOVERY_BYTES_MAX as u64;

/// The arguments of the `recover` command.
#[derive(Debug, Default, Args)]
pub struct RecoverArgs {
    /// The group that has lost its quorum, by name or number
    group: String,
    /// The sealers with which the group restarts: a comma-separated list of Node names or nodeIDs
    #[arg(
        long,
        value_name = "NODES",
        value_delimiter = ',',
        required_unless_present_any = ["documents", "recorded"]
    )]
    sealers: Vec<String>,
    /// An existing quorum-recovery document to check, and to sign with --as; if given several times, the signatures are
    /// merged
    #[arg(long = "document", value_name = "FILE", conflicts_with_all = ["sealers", "replaces"])]
    documents: Vec<PathBuf>,
    /// Sign as this agency of yours; may be given several times
    #[arg(long = "as", value_name = "AGENCY")]
    agencies: Vec<String>,
    /// The digest of an earlier, failed quorum recovery from the same block
    #[arg(long, value_name = "DIGEST")]
    replaces: Option<B256>,
    /// Let your sealers in the new set vote although their vote logs are lost, as after a restore from backups
    #[arg(long, conflicts_with_all = ["documents", "recorded"])]
    restored: bool,
    /// Start a group that has never had a block without the founders that do not answer. Confirm with their agencies first
    /// that they have no block of it
    #[arg(long, conflicts_with_all = ["restored", "recorded"])]
    new_group: bool,
    /// Let another agency's sealer vote although its vote log is lost or new; give the incarnation from its `status -o json`.
    /// May be repeated
    #[arg(long = "incarnation", value_name = "INCARNATION", conflicts_with_all = ["documents", "recorded"])]
    incarnations: Vec<B256>,
    /// Print the newest quorum-recovery document that the group's chain has recorded, which new nodes need
    #[arg(long, conflicts_with_all = ["sealers", "documents", "agencies", "replaces"])]
    recorded: bool,
    /// Continue even if the group seems healthy, a member does not respond, later blocks may exist, the group would restart at block 0, the named sealers seem unable to vote, or the document drops your sealers or gives another agency a quorum
    #[arg(long)]
    force: bool,
    /// Whether the group may start at block 0 if no block is known to have existed. Only `sign_restored` sets it.
    #[arg(skip)]
    may_be_empty: bool,
}

impl RecoverArgs {
    /// Returns whether the command creates or signs a document, instead of only reading one.
    const fn creates_or_signs(&self) -> bool {
        !self.recorded && (self.documents.is_empty() || !self.agencies.is_empty())
    }

    /// Returns whether a failed safety check stops the command. Otherwise it is only a warning.
    const fn needs_safety_checks(&self) -> bool {
        self.creates_or_signs() && !self.force
    }
}

/// A local node that still has the group's ledger: its name, and the governance state and newest block that it reports.
type Survivor = (NodeName, ChainView);

/// Returns the running member of a group that has the most blocks, or `None` if there is none.
///
/// Unless `only_warns`, a running member that does not report its state is an error if it may have later blocks.
/// It may have reported them to clients, and restarting the group from an earlier block would discard them.
async fn newest_survivor(
    backend: &dyn Backend,
    group: &GroupName,
    only_warns: bool,
) -> anyhow::Result<Option<Survivor>> {
    let mut survivors = vec![];
    let mut silent = vec![];
    for RunningNode { name, groups, .. } in backend.inventory()?.running {
        let Some((id, _)) = groups.iter().find(|(_, it)| it == group) else {
            continue;
        };
        let answer = backend
            .post(&name, &format!("/group/{id}"), &rpc::state_request(), Access::Public)
            .await;
        match answer.and_then(|it| Ok(rpc::parse_state(&it)?)) {
            Ok(state) => survivors.push((name, state)),
            Err(error) => silent.push((name, GroupId::try_from(*id)?, error)),
        }
    }
    let newest = survivors.into_iter().min_by_key(|(_, state)| Reverse(state.now.height));
    // A node refuses the request until its ledger has the block that admitted it, but it still reports its height.
    if !silent.is_empty()
        && let Some((_, state)) = newest.as_ref()
    {
        let status = NamespaceStatus::of(&backend.observe().await?);
        silent.retain(|(name, id, _)| {
            let host = status.hosts(*id).find(|(node, _)| node.name == *name);
            let height = host.and_then(|(_, member)| member.height);
            height.is_none_or(|height| height > state.now.height)
        });
    }
    for (name, _, error) in silent {
        ensure!(
            only_warns,
            "Node {name} runs and may have the newest block, but it does not answer ({error:#}). Wait for it or \
             restart it; --force gives up any blocks that only this node has"
        );
        output::warning(format!("Node {name} runs and may have the newest block: {error:#}"));
    }
    Ok(newest)
}

/// What this namespace knows about a group that is to be restarted after losing its quorum, including its genesis and
/// the surviving node with the most blocks.
struct RecoveryContext {
    index: NamespaceIndex,
    group: GroupName,
    genesis: GenesisDocument,
    survivor: Survivor,
}

/// Creates, signs or checks a quorum-recovery document, and prints it with the committee weight that has yet to sign.
/// Returns true on success, even if signatures are missing.
///
/// # Errors
///
/// Fails if no node reports the group's state, if the document is invalid or cannot be signed, or if a safety check
/// fails and `--force` was not given.
pub async fn run(backend: &dyn Backend, options: &RecoverArgs, format: Format) -> anyhow::Result<bool> {
    let context = RecoveryContext::fetch(backend, options).await?;
    if options.recorded {
        let document = render_recovery(&context.recorded(backend).await?);
        match format {
            Format::Json => output::json(&serde_json::json!({"document": document}))?,
            Format::Table => output::text(&document)?,
        }
        return Ok(true);
    }
    prepare(backend, options, &context).await?.show(format)?;
    Ok(true)
}

/// Returns the document that `recover GROUP --restored` prints for these sealers and agencies. `may_be_empty` is the user's
/// decision that the group starts at block 0 if no block is known to have existed.
///
/// # Errors
///
/// Fails as [`run`] does without `--force`, and if the signatures of `agencies` are not enough.
pub async fn sign_restored(
    backend: &dyn Backend,
    group: &GroupName,
    sealers: Vec<String>,
    agencies: Vec<String>,
    may_be_empty: bool,
) -> anyhow::Result<String> {
    let options = RecoverArgs {
        group: group.to_string(),
        sealers,
        agencies,
        restored: true,
        may_be_empty,
        ..RecoverArgs::default()
    };
    let context = RecoveryContext::fetch(backend, &options).await?;
    let report = prepare(backend, &options, &context).await?;
    ensure!(report.signed >= report.needed, "{}", report.summary());
    output::line_to_stderr(&format!("Group {group} continues from block {}", report.height));
    Ok(report.document)
}

/// Creates or merges a quorum-recovery document, checks it and signs it. Warnings about lost data go to standard error.
async fn prepare(
    backend: &dyn Backend,
    options: &RecoverArgs,
    context: &RecoveryContext,
) -> anyhow::Result<RecoveryReport> {
    let status = NamespaceStatus::of(&backend.observe().await?);
    let mut document = if options.documents.is_empty() {
        let mut document = context.create(options)?;
        if options.restored || options.new_group {
            let own = own_incarnations(&status, &document);
            if let Some(first) = first_block(&status, &document) {
                output::line_to_stderr(&format!(
                    "the nodes here have the group only from block {first} on: older transactions and receipts are lost unless another member has them"
                ));
            }
            document.incarnations.extend(own);
        }
        document.incarnations.sort_unstable();
        document.incarnations.dedup();
        document
    } else {
        merge(&options.documents, context.genesis.genesis.cryptography)?
    };
    context.check(&document)?;
    let (_, view) = &context.survivor;
    let governance = &view.governance;
    for line in sealers::describe(&status, governance, &document) {
        output::note(line);
    }
    if let Some(known) = objections::later_height(&status, &document) {
        output::warning(format!(
            "blocks up to {known} are known to have existed, and this document gives up all after block {}",
            document.height
        ));
    }
    if options.creates_or_signs() {
        let mut objections = objections::of(
            &status,
            &document,
            governance.fault_model(),
            options.restored,
            options.may_be_empty || options.new_group,
        );
        if options.new_group {
            objections.extend(objections::to_new_group(
                &document,
                objections::kept_blocks(&status, &document),
                governance.fault_model(),
            ));
        }
        if !options.documents.is_empty() {
            let unverified = unverified_sealers(&document.sealers, governance, context.index.names());
            check_verified(&unverified, backend.platform(), document.group).context("the document was not signed")?;
            objections.extend(sealers::objections(&status, governance, &document, &options.agencies));
        }
        ensure!(options.force || objections.is_empty(), "{}", objections.join("\n"));
        for objection in objections {
            output::warning(format!("overridden by --force: {objection}"));
        }
    }
    for agency in &options.agencies {
        context.sign(backend, agency, &mut document).await?;
    }
    let cryptography = context.genesis.genesis.cryptography;
    if !document.incarnations.is_empty() && !options.new_group {
        let time = jiff::Timestamp::from_millisecond(view.now.unix_ms.try_into()?)?;
        output::line_to_stderr(&format!(
            "lost, if there were any: the transactions of group {} that were acknowledged after {time}, which is the time of block {}. They \
             have no receipts in the recovered ledger, and their senders may send them again",
            context.genesis.genesis.group_id, document.height
        ));
    }
    RecoveryReport::of(&document, governance, cryptography)
}

/// Returns the `sealers` of a recovery document that do not seal yet and that no manifest names. Signing another
/// agency's document is a vote for them.
fn unverified_sealers(sealers: &SealerSet, state: &Governance, names: Names<'_>) -> Vec<UnverifiedKey> {
    let requests = sealers
        .as_slice()
        .iter()
        .map(|node| ChangeRequest::Role(*node, Role::Sealer));
    requests
        .flat_map(|request| names.unverified(state, &request, &[]))
        .collect()
}

/// Returns the oldest block of the group named in `document` for which a local node still has receipts. Returns `None`
/// if some node has the full history, or if no node runs the group.
fn first_block(status: &NamespaceStatus, document: &Recovery) -> Option<u64> {
    let running = status
        .hosts(document.group)
        .filter(|(_, member)| member.height.is_some());
    let firsts = running.map(|(_, member)| member.past.as_ref().map_or(0, |past| past.oldest.receipt));
    firsts.min().filter(|first| *first > 1)
}

/// Returns the incarnations (random identifiers of vote logs) of this namespace's sealers that the quorum-recovery
/// `document` names, and that have stopped voting because their logs may have lost votes. Listing an incarnation in the
/// document lets that sealer vote again.
fn own_incarnations(status: &NamespaceStatus, document: &Recovery) -> Vec<B256> {
    status
        .hosts(document.group)
        .filter(|(node, _)| node.node_id.is_some_and(|it| document.sealers.contains(&it)))
        .filter_map(|(_, member)| member.incarnation)
        .collect()
}

impl RecoveryContext {
    async fn fetch(backend: &dyn Backend, options: &RecoverArgs) -> anyhow::Result<Self> {
        let inventory = backend.inventory()?;
        // A group whose manifest is missing still runs under its name.
        let running = inventory.running.iter().flat_map(|it| &it.groups);
        let mut groups: BTreeMap<_, _> = running.map(|(id, name)| (name, *id)).collect();
        groups.extend(inventory.groups.iter().map(|(name, id)| (name, id.get())));
        let group = crate::group_arg::find(&options.group, groups.iter().map(|(name, id)| (*name, id)))?
            .0
            .clone();
        let index = inventory.index;
        let survivor = newest_survivor(backend, &group, !options.needs_safety_checks()).await?;
        let survivor =
            survivor.with_context(|| format!("none of your nodes answers for group {group}; {}", index.remedy))?;
        let genesis = GenesisDocument::of(backend.genesis(&group).await?).ok();
        let genesis = genesis.with_context(|| format!("the recorded genesis of group {group} is not valid"))?;
        Ok(Self {
            index,
            group,
            genesis,
            survivor,
        })
    }

    /// Fetches the newest quorum-recovery document that the group's chain has recorded. The document is in the first
    /// transaction of its block.
    async fn recorded(&self, backend: &dyn Backend) -> anyhow::Result<Recovery> {
        let (node, view) = &self.survivor;
        let newest = view.governance.recoveries().last().with_context(|| {
            format!(
                "the {} blocks of group {} on Node {node} record no recovery; ask an agency whose nodes have more",
                view.now.height, self.group
            )
        })?;
        let request = rpc::recovery_request(newest.height);
        let answer = backend
            .post(
                node,
                &format!("/group/{}", self.genesis.genesis.group_id),
                &request,
                Access::Public,
            )
            .await?;
        rpc::parse_recovery(&answer).with_context(|| format!("read block {} of Node {node}", newest.height))
    }

    /// Creates an unsigned quorum-recovery document that continues the chain from the newest block of this namespace's
    /// nodes.
    fn create(&self, options: &RecoverArgs) -> anyhow::Result<Recovery> {
        let named: Vec<NodeId> = options
            .sealers
            .iter()
            .map(|text| self.node(text))
            .collect::<anyhow::Result<_>>()?;
        let sealers = SealerSet::new(named.clone());
        ensure!(sealers.len() == named.len(), "--sealers names a node twice");
        let (_, view) = &self.survivor;
        let block = &view.hash;
        Ok(Recovery {
            genesis: self.genesis.hash,
            group: self.genesis.genesis.group_id,
            height: view.now.height,
            block: *block,
            replaces: options.replaces,
            earlier: view.governance.recoveries().to_vec(),
            incarnations: options.incarnations.clone(),
            sealers,
            signatures: vec![],
        })
    }

    fn node(&self, text: &str) -> anyhow::Result<NodeId> {
        let own = NodeName::new(text).ok().and_then(|name| self.index.nodes.get(&name));
        match (own, text.parse()) {
            (Some(id), _) => Ok(*id),
            (None, Ok(id)) => Ok(id),
            (None, Err(_)) => {
                let names: Vec<_> = self.index.nodes.keys().map(NodeName::as_str).collect();
                bail!(
                    "--sealers {text}: this is neither the name of a Node nor a nodeID of 128 hex digits; the Nodes here are {}",
                    names.join(", ")
                )
            }
        }
    }

    /// Validates a quorum-recovery document against the newest block of this namespace's nodes. Whether enough
    /// committee members have signed is not checked.
    fn check(&self, document: &Recovery) -> anyhow::Result<()> {
        let (node, view) = &self.survivor;
        let block = &view.hash;
        let all_seats: BTreeSet<Address> = view.governance.seats().keys().copied().collect();
        let newest = (view.now.height, *block);
        let checked = view.governance.check_recovery(document, newest, &all_seats);
        checked.with_context(|| {
            format!(
                "Node {node}, which has the most blocks here, cannot follow this document for group {}",
                self.group
            )
        })
    }

    async fn sign(&self, backend: &dyn Backend, name: &str, document: &mut Recovery) -> anyhow::Result<()> {
        let agencies = &self.index.own;
        let agency = agencies
            .iter()
            .find(|agency| agency.as_str() == name)
            .with_context(|| {
                let names: Vec<_> = agencies.iter().map(AgencyName::as_str).collect();
                format!(
                    "--as {name}: you do not have the voting key of that agency; accepted: {}",
                    names.join(", ")
                )
            })?;
        let key = backend.key(backend.voting_key(agency)?).await?;
        let seats = self.survivor.1.governance.seats();
        let is_seat = key
            .public()
            .account()
            .is_some_and(|account| seats.contains_key(&account));
        ensure!(is_seat, "--as {name}: it has no seat in group {}", self.group);
        recovery::sign(&key, document).with_context(|| format!("sign as {name}"))
    }
}

/// The output of `recover`: a quorum-recovery document, and the committee weight that has signed it.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct RecoveryReport {
    digest: B256,
    group: u32,
    height: u64,
    block: B256,
    sealers: Vec<NodeId>,
    /// The number of sealers that must agree on a block once the group has restarted with its new sealers.
    quorum: usize,
    /// The total voting weight of the committee members that have signed the quorum-recovery document.
    signed: u64,
    /// The committee weight that must sign before the quorum-recovery document is valid.
    needed: u64,
    /// The text of the quorum-recovery document, as it goes into a Group's `spec.recovery` and a node's
    /// `group.N.recovery` file.
    document: String,
}

impl RecoveryReport {
    fn of(document: &Recovery, governance: &Governance, cryptography: Cryptography) -> anyhow::Result<Self> {
        Ok(Self {
            digest: recovery::digest(document, cryptography),
            group: document.group.into(),
            height: document.height,
            block: document.block,
            sealers: document.sealers.as_slice().to_vec(),
            quorum: governance.fault_model().quorum(document.sealers.len()),
            signed: governance.weight_of(&recovery::signers(document, cryptography)?),
            needed: governance.required_weight(),
            document: render_recovery(document),
        })
    }

    /// Describes the quorum-recovery document and the signatures that it still needs.
    fn summary(&self) -> String {
        let lacks = match self.needed.saturating_sub(self.signed) {
            0 => "enough: the recovery takes effect once the nodes have it, so every agency must put the document into spec.recovery of its \
                Group"
                .to_owned(),
            missing => {
                format!("weight {missing} is missing: let another agency sign it with --document FILE --as AGENCY")
            }
        };
        let Self {
            digest,
            group,
            height,
            sealers,
            quorum,
            signed,
            needed,
            ..
        } = self;
        format!(
            "recovery {digest}: group {group} continues from block {height} with {} sealers, of which {quorum} must agree on a block; signed with weight {signed} of {needed} needed, {lacks}",
            sealers.len()
        )
    }

    /// Prints the quorum-recovery document to standard output and its summary to standard error, so that redirecting
    /// the output yields a valid file. In JSON format, prints the whole report as one object instead.
    fn show(&self, format: Format) -> anyhow::Result<()> {
        match format {
            Format::Json => output::json(self),
            Format::Table => {
                output::text(&self.document)?;
                output::line_to_stderr(&self.summary());
                Ok(())
            }
        }
    }
}

/// Reads several copies of one quorum-recovery document, and returns the document with the signatures of all copies.
/// Fails if the files hold different documents.
fn merge(files: &[PathBuf], cryptography: Cryptography) -> anyhow::Result<Recovery> {
    let digest = |recovery: &Recovery| recovery::digest(recovery, cryptography);
    let mut merged: Option<Recovery> = None;
    for file in files {
        let found = read(file)?;
        match &mut merged {
            None => merged = Some(found),
            Some(merged) => {
                ensure!(
                    digest(merged) == digest(&found),
                    "{}: it is recovery {}, the first file is {}; only signatures of the same document can be merged",
                    file.display(),
                    digest(&found),
                    digest(merged)
                );
                merged.add_signatures(found.signatures);
            }
        }
    }
    merged.context("no document was given")
}

fn read(file: &Path) -> anyhow::Result<Recovery> {
    let name = file.display().to_string();
    let length = fs::metadata(file).with_context(|| format!("read {name}"))?.len();
    ensure!(
        length <= FILE_BYTES_MAX,
        "{name} has {length} bytes; at most {FILE_BYTES_MAX} are accepted"
    );
    let text = fs::read_to_string(file).with_context(|| format!("read {name}"))?;
    Ok(parse_recovery(&name, &text)?)
}

#[cfg(test)]
mod tests {
    use althing_types::genesis::{Committee, Genesis, Seat};
    use althing_types::{GroupId, SealerSet};

    use super::*;

    fn report() -> RecoveryReport {
        let group = GroupId::try_from(1).unwrap();
        let sealers = SealerSet::new((1..=4).map(|number| NodeId::new([number; 64])).collect());
        let plain = Genesis::with_defaults(20_260, group, sealers).unwrap();
        let seat = |number| Seat {
            account: Address::repeat_byte(number),
            weight: 2,
        };
        let genesis = Genesis {
            committee: Committee {
                seats: vec![seat(1), seat(2)],
                threshold: 50,
            },
            ..plain
        };
        let document = Recovery {
            genesis: B256::repeat_byte(9),
            group,
            height: 7,
            block: B256::repeat_byte(8),
            replaces: None,
            incarnations: vec![],
            earlier: vec![],
            sealers: SealerSet::new(vec![NodeId::new([1; 64]), NodeId::new([2; 64])]),
            signatures: vec![],
        };
        let governance = Governance::new(&genesis, B256::repeat_byte(9));
        RecoveryReport::of(&document, &governance, genesis.cryptography).unwrap()
    }

    #[test]
    fn only_a_new_sealer_without_a_manifest_is_unverified() {
        let [old, named, stranger] = [1, 2, 3].map(|number| NodeId::new([number; 64]));
        let genesis = Genesis::with_defaults(7, GroupId::try_from(1).unwrap(), SealerSet::new(vec![old])).unwrap();
        let names = Names {
            nodes: &[(NodeName::new("named").unwrap(), named)].into(),
            accounts: &[].into(),
        };
        let sealers = SealerSet::new(vec![old, named, stranger]);
        let found = unverified_sealers(&sealers, &Governance::new(&genesis, B256::ZERO), names);
        assert_eq!(found, [UnverifiedKey::Node(stranger)]);
    }

    #[test]
    fn recovery_json_has_the_document_and_its_weight() {
        let report = report();
        let shown = serde_json::to_value(&report).unwrap();
        let text = shown["document"].as_str().unwrap();
        let read = parse_recovery("document", text).unwrap();
        assert_eq!(
            shown["digest"],
            recovery::digest(&read, Cryptography::Standard).to_string()
        );
        assert_eq!(
            (&shown["group"], &shown["height"], &shown["quorum"]),
            (&1.into(), &7.into(), &2.into())
        );
        assert_eq!((&shown["signed"], &shown["needed"]), (&0.into(), &3.into()));
        assert_eq!(shown["sealers"][1], "02".repeat(64));
    }

    #[test]
    fn a_recovery_that_too_few_signed_says_what_is_missing() {
        let mut report = report();
        let summary = report.summary();
        assert!(
            summary.contains("signed with weight 0 of 3 needed, weight 3 is missing"),
            "{summary}"
        );
        report.signed = 4;
        let summary = report.summary();
        assert!(
            summary.contains("signed with weight 4 of 3 needed, enough"),
            "{summary}"
        );
    }

    #[tokio::test]
    async fn silent_running_member_prevents_a_recovery_unless_it_is_forced() {
        let backend = crate::testing::backend::FakeBackend::default();
        let group = GroupName::new("group-1").unwrap();
        let refusal = newest_survivor(&backend, &group, false).await.unwrap_err().to_string();
        assert!(
            refusal.starts_with("Node node-0 runs and may have the newest block"),
            "{refusal}"
        );
        assert_eq!(newest_survivor(&backend, &group, true).await.unwrap(), None);

        // The silent nodes are not members of this group.
        let other = GroupName::new("group-2").unwrap();
        assert_eq!(newest_survivor(&backend, &other, false).await.unwrap(), None);
    }

    #[test]
    fn safety_checks_apply_only_to_creating_and_signing() {
        for (flags, expected) in [
            ("--recorded", false),
            ("--document f", false),
            ("--document f --as a", true),
            ("--sealers n", true),
            ("--sealers n --force", false),
        ] {
            let command = RecoverArgs::augment_args(clap::Command::new("recover"));
            let matches = command.try_get_matches_from(format!("recover group-1 {flags}").split(' '));
            let options: RecoverArgs = clap::FromArgMatches::from_arg_matches(&matches.unwrap()).unwrap();
            assert_eq!(options.needs_safety_checks(), expected, "{flags}");
        }
    }
}
