//! `revoke`, with which the registrar extends the consortium's revocation list, and the other agencies adopt it
//! (docs/guides/keys.md).
//!
//! The list travels as a file, because nodes do not pass it on. The registrar's signature makes any channel safe.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use althing_crds::v1alpha1::{Consortium, Revocations};
use althing_planner::exchange::confirmed_keys::ConfirmedKeys;
use althing_planner::kinds::consortium::{self, revocation_order};
use althing_planner::manifest::FILE_BYTES_MAX;
use althing_planner::name::{AgencyName, NodeName};
use althing_types::{Address, AgencyKeyHash};
use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;

use crate::founding::members::revoked;
use crate::founding::session::Session;
use crate::founding::view::{View, error_of};
use crate::yaml_text::to_yaml;

#[derive(Debug, Args)]
pub(super) struct RevokeArgs {
    /// As the registrar, revoke this agency, with all its nodes and keys; can be repeated
    #[arg(long = "agency", value_name = "AGENCY")]
    agencies: Vec<String>,
    /// As the registrar, revoke this Node; can be repeated
    #[arg(long = "node", value_name = "NODE")]
    nodes: Vec<String>,
    /// As the registrar, revoke the CA key with this hash; can be repeated
    #[arg(long = "key", value_name = "HASH")]
    keys: Vec<AgencyKeyHash>,
    /// As the registrar, write the signed list to this file [default: CONSORTIUM-revocations.yaml]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// As any other agency, adopt the signed list in this file from the registrar
    #[arg(long, value_name = "FILE", conflicts_with_all = ["agencies", "nodes", "keys", "out"])]
    list: Option<PathBuf>,
    /// Confirm the revocation, which cannot be undone
    #[arg(long)]
    yes: bool,
}

/// Runs `revoke`.
pub(super) async fn run(session: &mut Session<'_>, args: &RevokeArgs) -> anyhow::Result<()> {
    let view = session.view().await?;
    let (name, object) = view.consortium()?;
    let is_registrar = object.spec.registrar.is_some();
    if let Some(file) = &args.list {
        ensure!(
            !is_registrar,
            "you are the registrar, so your manifests have the list already; --list is for the other agencies"
        );
        let list = read(file).with_context(|| format!("--list {}", file.display()))?;
        check_received(&view, &list).with_context(|| format!("nothing was changed: {} is refused", file.display()))?;
        return declare(session, &view, &list, args.yes).await;
    }
    ensure!(
        is_registrar,
        "only the registrar can revoke. Ask it to run this command, and give the file that it sends you to --list"
    );
    let path = session.outbox(args.out.as_deref(), name.as_str(), "revocations")?;
    let list = extended(&view, args)?;
    declare(session, &view, &list, args.yes).await?;
    let (_, signed) = session.until(|view| signed(view, list.sequence)).await?;
    fs::write(&path, to_yaml(&signed)?).with_context(|| format!("write {}", path.display()))?;
    let file = path.file_name().unwrap_or_default().display().to_string();
    session.next(
        "you",
        format!("send {} to every other agency, by any channel", path.display()),
    );
    session.next("each of them", format!("revoke --list {file} --yes"));
    session.report.send.push(path);
    Ok(())
}

/// Writes `list` into the folder, and applies it. Fails if it has new entries that the user has not confirmed.
async fn declare(session: &mut Session<'_>, view: &View, list: &Revocations, is_confirmed: bool) -> anyhow::Result<()> {
    let before: BTreeSet<_> = declared_lists(view)?.flat_map(|it| revoked(Some(it))).collect();
    let after = revoked(Some(list));
    let new: BTreeSet<_> = after.difference(&before).map(|entry| describe(view, entry)).collect();
    let new = Vec::from_iter(new).join("; ");
    ensure!(
        is_confirmed || new.is_empty(),
        "nothing was changed. This revokes for good: {new}. To go ahead, add --yes"
    );
    let mut folder = view.folder.clone();
    let consortium = ("Consortium", view.consortium()?.0.as_str());
    folder.set(consortium, &["spec", "revocations"], json!(list))?;
    session.commit(view, folder, false).await?;
    session.note(if new.is_empty() {
        format!("Revocation list {} has no entry that is new to you.", list.sequence)
    } else {
        format!(
            "Revocation list {} adds: {new}. A sealer stays connected until it is voted out, which `doctor` reports.",
            list.sequence
        )
    });
    Ok(())
}

/// Returns the lists in the folder and in the applied Consortium, which differ until the folder is applied.
fn declared_lists(view: &View) -> anyhow::Result<impl Iterator<Item = &Revocations>> {
    let (name, object) = view.consortium()?;
    let objects = [object].into_iter().chain(view.applied.consortiums.get(name));
    Ok(objects.filter_map(|it| it.spec.revocations.as_ref()))
}

/// Returns the registrar's newest list with the entries that `args` names. Its number rises only if one of them is new.
fn extended(view: &View, args: &RevokeArgs) -> anyhow::Result<Revocations> {
    let newest = declared_lists(view)?.max_by_key(|it| it.sequence);
    let mut list = newest.cloned().unwrap_or_else(|| Revocations {
        sequence: 0,
        node_ids: vec![],
        accounts: vec![],
        key_hashes: vec![],
        signature: None,
    });
    let mut entries = revoked(newest);
    let mut is_new = |entry: &String| entries.insert(entry.clone());
    for agency in &args.agencies {
        let accounts = accounts_to_revoke(view, agency).with_context(|| format!("--agency {agency}"))?;
        let accounts = accounts.iter().map(|it| format!("{it:#x}"));
        list.accounts.extend(accounts.filter(&mut is_new));
    }
    let ids = view.node_ids();
    for node in &args.nodes {
        let id = NodeName::new(node.as_str()).ok().and_then(|it| ids.get(&it));
        let id =
            id.with_context(|| format!("--node {node}: no Node with this name and a nodeID is in your manifests"))?;
        list.node_ids.extend(Some(id.to_string()).filter(&mut is_new));
    }
    let hashes = args.keys.iter().map(ToString::to_string);
    list.key_hashes.extend(hashes.filter(&mut is_new));
    ensure!(
        !entries.is_empty(),
        "nothing is revoked yet; say what to revoke with --agency, --node or --key"
    );
    if Some(&list) != newest {
        list.sequence += 1;
        list.signature = None;
    }
    Ok(list)
}

/// Returns all governance accounts that the partner `name` has had.
fn accounts_to_revoke(view: &View, name: &str) -> anyhow::Result<BTreeSet<Address>> {
    let name = AgencyName::new(name)?;
    let agency = view.known.agencies.get(&name);
    let agency = agency.context("no Agency with this name is in your manifests")?;
    ensure!(
        agency.spec.external.is_some() || view.own_agencies().count() > 1,
        "this is your own agency, whose nodes would be refused for good. If its keys are stolen, replace them with `replace-key`"
    );
    let accounts = accounts_of(view, &name);
    ensure!(!accounts.is_empty(), "its governance account is not known here yet");
    Ok(accounts)
}

fn accounts_of(view: &View, name: &AgencyName) -> BTreeSet<Address> {
    let status = view.known.agencies.get(name).and_then(|it| it.status.as_ref());
    let reported = status
        .iter()
        .flat_map(|it| it.former_accounts.iter().chain(&it.governance_account));
    let mut accounts: BTreeSet<_> = reported.filter_map(|it| it.parse().ok()).collect();
    accounts.extend(ConfirmedKeys::of(&view.known, name.as_str()).accounts());
    accounts.extend(view.accounts().get(name));
    accounts
}

/// Says whose account, node or CA key an `entry` of the list is.
fn describe(view: &View, entry: &str) -> String {
    let own = |is_external: bool| if is_external { "" } else { "your own " };
    for (name, agency) in &view.known.agencies {
        let own = own(agency.spec.external.is_some());
        if entry
            .parse::<Address>()
            .is_ok_and(|it| accounts_of(view, name).contains(&it))
        {
            return format!("{own}agency {name}, with all its nodes");
        }
        let present = agency.status.as_ref().and_then(|it| it.key_hash.as_deref());
        if present == Some(entry) {
            return format!("the CA key that {own}agency {name} still uses, with all its nodes");
        }
        if ConfirmedKeys::of(&view.known, name.as_str())
            .hashes()
            .iter()
            .any(|it| it == entry)
        {
            return format!("the CA key {entry} of {name}");
        }
    }
    let node = view.node_ids().into_iter().find(|(_, id)| id.to_string() == entry);
    match node {
        Some((name, _)) => format!("{}node {name}", own(!view.own_nodes().contains(&&name))),
        None => format!("{entry}, which no manifest here has in use"),
    }
}

/// Returns the list with this `sequence`, once the operator has signed it.
fn signed(view: &View, sequence: i64) -> anyhow::Result<Revocations> {
    let status = view.consortium()?.1.status.as_ref();
    let list = status.and_then(|it| it.revocations.clone());
    let list = list.filter(|it| it.sequence == sequence && it.signature.is_some());
    list.with_context(|| format!("the chain key has not signed revocation list {sequence} yet"))
}

fn read(file: &Path) -> anyhow::Result<Revocations> {
    let mut text = String::new();
    File::open(file)?
        .take(FILE_BYTES_MAX as u64)
        .read_to_string(&mut text)?;
    // The parser's message would quote the file, which may be a key that was named by mistake.
    let list = serde_yaml::from_str(&text).ok();
    list.context("this is not a revocation list; ask the registrar for the file that its `revoke` has written")
}

/// Fails unless the chain key has signed `list`, and it may follow the lists that this namespace has.
fn check_received(view: &View, list: &Revocations) -> anyhow::Result<()> {
    let (name, object) = view.consortium()?;
    let mut edited = Consortium::clone(object);
    edited.spec.revocations = Some(list.clone());
    let validated = consortium::validate(name, &edited).map_err(error_of)?;
    let entries = revoked(Some(list));
    if let Some(newer) = declared_lists(view)?.find(|it| !revoked(Some(it)).is_subset(&entries)) {
        anyhow::bail!(
            "it has list {}, which lacks entries of your list {}; ask the registrar for its newest file",
            list.sequence,
            newer.sequence
        );
    }
    let accepted = object.status.as_ref().and_then(|it| it.accepted_revocations.as_ref());
    revocation_order::check(accepted, &validated).map_err(error_of)
}
