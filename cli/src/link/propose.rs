//! `link open` and `link close`, which open a proposal about a group's end of a link.

use std::path::PathBuf;
use std::sync::Arc;

use althing_governance::{ChangeRequest, Governance, LinkPeer, LinkSetting, Proposal, TRUST_DAYS_MAX};
use althing_planner::health::status::abridge_list;
use althing_types::status::LinkStatus;
use anyhow::{Context, bail, ensure};
use clap::Args;

use crate::backend::Backend;
use crate::founding::session::Session;
use crate::founding::{Common, Workspace};
use crate::key_file;
use crate::status::Review;
use crate::terminal::output::Format;
use crate::vote::own_agency;

const TRUST_DAYS_DEFAULT: u32 = 14;

/// The arguments of `link open`.
#[derive(Debug, Args)]
pub struct OpenArgs {
    /// The file that `link offer` has written for the other group
    #[arg(value_name = "OFFER")]
    offer: PathBuf,
    #[command(flatten)]
    proposer: Proposer,
    /// For how many days after the peer's newest announcement its sealers are believed [default: as before, or 14]
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(1..=i64::from(TRUST_DAYS_MAX)))]
    trust_days: Option<u32>,
    /// A number that both ends must share. Raising it abandons all messages that are not executed [default: as before, or 1]
    #[arg(long, value_name = "NUMBER")]
    generation: Option<u32>,
}

/// The arguments of `link close`.
#[derive(Debug, Args)]
pub struct CloseArgs {
    /// The chain id of the other group, as status shows it
    chain_id: u64,
    #[command(flatten)]
    proposer: Proposer,
}

#[derive(Debug, Args)]
struct Proposer {
    /// Your group, by name or number
    #[arg(long, value_name = "GROUP")]
    group: String,
    /// Your agency [default: your only one]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
}

/// Runs `link open`.
///
/// # Errors
///
/// Fails if the offer is malformed, the group would refuse the proposal, or the vote is not committed.
pub async fn open<P: Args>(
    backend: Arc<dyn Backend>,
    args: &OpenArgs,
    common: &Common<P>,
    format: Format,
) -> anyhow::Result<bool> {
    let read = || {
        anyhow::Ok(
            String::from_utf8_lossy(&key_file::beginning(&args.offer)?)
                .trim()
                .parse::<LinkPeer>()?,
        )
    };
    let peer = read().with_context(|| format!("read {}", args.offer.display()))?;
    let setting_in = |state: &Governance, links: &[LinkStatus]| {
        let old = state.links().get(&peer.chain_id);
        let damaged = links
            .iter()
            .find(|it| it.chain_id == peer.chain_id && it.has_lost_messages);
        if let Some(link) = damaged.filter(|_| args.generation.is_none()) {
            bail!(
                "one of the groups has lost messages, so the link would freeze again. Both committees must close it, and then open it with \
                 --generation {} (docs/guides/links.md#when-a-link-stops)",
                link.generation + 1
            );
        }
        let old_days = old.filter(|it| it.is_open()).map(|it| it.trust_days);
        Ok(LinkSetting {
            peer,
            trust_days: args.trust_days.or(old_days).unwrap_or(TRUST_DAYS_DEFAULT),
            generation: args.generation.or_else(|| old.map(|it| it.generation)).unwrap_or(1),
        })
    };
    run(Workspace::new(backend, common), &args.proposer, setting_in, format).await
}

/// Runs `link close`.
///
/// # Errors
///
/// Fails if the group has no such open link, or the vote is not committed.
pub async fn close<P: Args>(
    backend: Arc<dyn Backend>,
    args: &CloseArgs,
    common: &Common<P>,
    format: Format,
) -> anyhow::Result<bool> {
    let setting_in = |state: &Governance, _: &[LinkStatus]| {
        let old = state.links().get(&args.chain_id).filter(|it| it.is_open());
        let old = old.with_context(|| {
            format!(
                "the group has no open link to chain {}; status lists its links",
                args.chain_id
            )
        })?;
        Ok(LinkSetting { trust_days: 0, ..*old })
    };
    run(Workspace::new(backend, common), &args.proposer, setting_in, format).await
}

async fn run(
    workspace: Workspace,
    proposer: &Proposer,
    setting_in: impl FnOnce(&Governance, &[LinkStatus]) -> anyhow::Result<LinkSetting>,
    format: Format,
) -> anyhow::Result<bool> {
    let mut session = workspace.session();
    let done = Box::pin(propose(&mut session, proposer, setting_in)).await;
    // What has been written or opened is reported even if a later step fails.
    let (report, done) = session.finish(done);
    if done.is_ok() || !report.is_empty() {
        report.print(format, "Your agency's phrase")?;
    }
    done.map(|()| true)
}

async fn propose(
    session: &mut Session<'_>,
    proposer: &Proposer,
    setting_in: impl FnOnce(&Governance, &[LinkStatus]) -> anyhow::Result<LinkSetting>,
) -> anyhow::Result<()> {
    let (view, status) = session.view_with_status().await?;
    let own = match (&proposer.agency, Vec::from_iter(&status.index.own).as_slice()) {
        (Some(name), _) => own_agency(&status, name)?,
        (None, [only]) => *only,
        (None, all) => bail!(
            "say which of your agencies proposes, with --as: {}",
            abridge_list(all.iter()).join(", ")
        ),
    };
    let named = status.groups.iter().filter_map(|it| Some((it.name.as_ref()?, &it.id)));
    let (name, id) = crate::group_arg::find(&proposer.group, named)?;
    let review = status.group(*id).and_then(|group| Review::of(&status, group));
    let review = review.with_context(|| format!("no node has supplied the state of {name}; see status"))?;
    let setting = setting_in(review.state(), status.group(*id).map_or(&[], |it| &it.links))?;
    let request = ChangeRequest::Link(Box::new(setting));
    ensure!(
        !review.state().is_in_force(&request),
        "{name} has voted for this offer and these values already. If the other group was recovered or has changed its sealers, get \
         a new offer from it. Otherwise, to reopen a link that has expired, pass another --trust-days"
    );
    let approval = review.proposal(Proposal::single(review.state().next_change(request)));
    session.propose(&view, &status, vec![approval], own).await
}
