//! The forms for the entries of a Group's `spec.agreed`: the role of a node, and an agency's seat on the governance
//! committee.

use althing_cli::status::GroupState;
use althing_crds::v1alpha1::{AgreedMember, AgreedSeat, Approval, MemberRole};
use althing_governance::{Ballot, ChangeRequest, Role};
use althing_planner::governance::{ChainView, Effect};
use althing_planner::name::{AgencyName, GroupName};
use althing_types::NodeId;
use maud::{Markup, html};

use super::controls::{Filled, Proposal, Refusal, boxes, named, number, select};
use super::draft::Sources;
use crate::change::{self, Consequences};
use crate::context::Context;
use crate::t;

const ROLES: [(&str, Role, MemberRole); 3] = [
    ("Sealer", Role::Sealer, MemberRole::Sealer),
    ("Observer", Role::Observer, MemberRole::Observer),
    ("Free", Role::Free, MemberRole::Free),
];

/// The group that a form changes, with the governance state read from its chain.
struct Target<'a> {
    name: &'a GroupName,
    group: &'a GroupState,
    chain: &'a ChainView,
}

impl<'a> Target<'a> {
    /// Renders the group selector, and returns it with the group named in the URL, or else the first group. The result
    /// is an error if that group is unknown or its chain cannot be read.
    fn chosen(cx: &'a Context, sources: &Sources<'a>) -> (Markup, Result<Self, Refusal>) {
        let names = || sources.manifests.groups.keys();
        let name = names().find(|it| cx.address.query.get("group").is_none_or(|wanted| it.as_str() == wanted));
        let control = select(
            t!(cx, "Group", "群组"),
            "group",
            name.map_or("", GroupName::as_str),
            names().map(named),
        );
        let target = name
            .ok_or_else(|| t!(cx, "Choose a group.", "请选择群组。"))
            .and_then(|name| {
                let group = cx.status.groups.iter().find(|it| it.name.as_ref() == Some(name));
                let found = group.and_then(|group| {
                    Some(Self {
                        name,
                        group,
                        chain: group.chain.as_ref()?,
                    })
                });
                found.ok_or_else(|| {
                    t!(
                        cx,
                        "The change's sequence number must be read from the chain, but no node answers for {name}.",
                        "变更序号取自链上，但没有节点为 {name} 应答。"
                    )
                })
            });
        (control, target.map_err(Refusal::from))
    }

    /// Simulates a vote for `request` on a copy of the governance state. Returns the change's sequence number and its
    /// consequences, or the reason why the chain would reject it.
    fn weigh(&self, cx: &Context, request: ChangeRequest) -> Result<(i64, Consequences), Refusal> {
        let state = &self.chain.governance;
        let now = self.chain.now;
        let number = state.next_number(&request.subject());
        let force = false;
        let ballot = Ballot { request, number, force };
        let seat = state.seats().keys().next();
        let trial = state
            .clone()
            .vote(now, seat.copied().unwrap_or_default(), &ballot, now.height);
        trial.map_err(|it| Refusal(change::refusal(cx, &it)))?;
        let consequences = Consequences::of(
            cx,
            self.group,
            Some(&ballot.request),
            &Effect::of(state, &ballot.request),
        );
        Ok((i64::try_from(number).unwrap_or(i64::MAX), consequences))
    }
}

fn approvals_link(cx: &Context) -> Markup {
    html! { a href="/approvals" { (t!(cx, "Go to the approvals.", "前往审批。")) } }
}

pub(super) fn role(cx: &Context, sources: &Sources<'_>) -> Filled {
    let (group_control, target) = Target::chosen(cx, sources);
    let nodes = &sources.manifests.nodes;
    let query = &cx.address.query;
    let state = target.as_ref().ok().map(|it| &it.chain.governance);
    // A Node that has not been applied has no nodeID yet. The all-zero id stands in for it, since that has no history
    // on any chain either.
    let id_of = |name: &str| {
        cx.status
            .index
            .nodes
            .get(name)
            .copied()
            .unwrap_or_else(|| NodeId::new([0; 64]))
    };
    let role_of = |name: &str| state.map(|it| it.role(&id_of(name)));
    let names = || nodes.keys().map(|it| it.as_str());
    let outsider = names()
        .find(|it| role_of(it) != Some(Role::Sealer))
        .or_else(|| names().next());
    let node = query.get("node").or(outsider).unwrap_or_default();
    let other = if role_of(node) == Some(Role::Sealer) {
        "Observer"
    } else {
        "Sealer"
    };
    let role = query.get("role").unwrap_or(other);
    let choice = |name: &str| match role_of(name) {
        Some(role) => (name.to_owned(), format!("{name} · {}", change::role(cx, role))),
        None => named(name),
    };
    let roles = ROLES.map(|(name, role, _)| (name.to_owned(), change::role(cx, role)));
    let controls = html! {
        div.pair { (group_control) (select(t!(cx, "Node", "节点"), "node", node, names().map(choice))) }
        (boxes("radio", t!(cx, "New role", "新角色"), "role", &[role], roles))
    };
    let propose = || -> Result<Proposal, Refusal> {
        let target = target.as_ref().map_err(Refusal::clone)?;
        if !node.is_empty() && !nodes.contains_key(node) {
            let absent = t!(
                cx,
                "{node} is not in the manifests yet. Save and apply its manifest, then load this page again.",
                "{node} 尚未写入清单。请先保存并应用其清单，再重新加载此页面。"
            );
            return Err(absent.into());
        }
        let role = if node.is_empty() {
            None
        } else {
            ROLES.iter().find(|(name, ..)| *name == role)
        };
        let (_, role, declared) = *role.ok_or_else(|| t!(cx, "Choose a node and a role.", "请选择节点和角色。"))?;
        let (change, consequences) = target.weigh(cx, ChangeRequest::Role(id_of(node), role))?;
        let entry = AgreedMember {
            node: node.to_owned(),
            role: declared,
            change,
            force: false,
        };
        let draft = sources.edit(target.name, |agreed| {
            put(&mut agreed.members, entry, |it| it.node == node)
        })?;
        let afterwards = voters(cx, sources, target, ChangeRequest::Role(id_of(node), role));
        Ok(Proposal {
            draft,
            consequences,
            afterwards,
        })
    };
    Filled {
        controls,
        outcome: propose(),
    }
}

/// Describes which agencies vote automatically when a manifest that changes a node's role is applied, and whether the
/// change then passes. Votes already on the chain are counted too.
fn voters(cx: &Context, sources: &Sources<'_>, target: &Target<'_>, request: ChangeRequest) -> Markup {
    let state = &target.chain.governance;
    let number = state.next_number(&request.subject());
    let force = false;
    let ballot = Ballot { request, number, force };
    let follows = |name: &AgencyName| {
        let spec = sources.manifests.agencies.get(name).map(|it| &it.spec);
        spec.is_some_and(|it| it.external.is_none() && it.approval != Some(Approval::Manual))
    };
    let accounts = cx.status.index.accounts.iter();
    let voters: Vec<_> = accounts
        .filter(|(name, account)| follows(name) && state.may_decide(account) && !state.has_voted(account, &ballot))
        .collect();
    let voted = state.seats().iter().filter(|(it, _)| state.has_voted(it, &ballot));
    let earlier: u64 = voted.map(|(_, weight)| u64::from(*weight)).sum();
    let cast: u64 = voters
        .iter()
        .map(|(_, it)| u64::from(state.seats().get(*it).copied().unwrap_or(1)))
        .sum();
    let names = cx
        .language
        .list(&voters.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>());
    let weight = earlier + cast;
    let needed = state.required_weight().max(1);
    html! {
        @if cast > 0 && weight >= needed {
            (t!(cx, "That casts the votes of {names}, which pass the change.", "这会投出 {names} 的票，变更随即通过。"))
        } @else {
            @if cast > 0 { (t!(cx, "That casts the votes of {names}. ", "这会投出 {names} 的票。")) }
            (t!(cx, "The change then has {weight} of the {needed} votes that it needs. ", "届时变更已得 {weight} 票，共需 {needed} 票。"))
            (approvals_link(cx))
        }
    }
}

pub(super) fn seat(cx: &Context, sources: &Sources<'_>) -> Filled {
    let (group_control, target) = Target::chosen(cx, sources);
    let query = &cx.address.query;
    let state = target.as_ref().ok().map(|it| &it.chain.governance);
    let account_of = |name: &str| cx.status.index.accounts.get(name).copied();
    let weight_of = |name: &str| state?.seats().get(&account_of(name)?).copied();
    let names = || sources.manifests.agencies.keys().map(|it| it.as_str());
    let outsider = names().find(|it| weight_of(it).is_none()).or_else(|| names().next());
    let agency = query.get("agency").or(outsider).unwrap_or_default();
    let more = (weight_of(agency).unwrap_or_default() + 1).to_string();
    let weight = query.all("weight").next().unwrap_or(&more);
    let choice = |name: &str| {
        let text = match weight_of(name) {
            Some(weight) => t!(cx, "{name} · weight {weight}", "{name} · 权重 {weight}"),
            None if state.is_some() => t!(cx, "{name} · no seat", "{name} · 无席位"),
            None => name.to_owned(),
        };
        (name.to_owned(), text)
    };
    let controls = html! {
        div.pair { (group_control) (select(t!(cx, "Agency", "机构"), "agency", agency, names().map(choice))) }
        (number(t!(cx, "New weight", "新权重"), "weight", weight, [0, 1_000_000], t!(cx, "0 takes its seat away.", "填 0 表示取消席位。")))
    };
    let propose = || -> Result<Proposal, Refusal> {
        let target = target.as_ref().map_err(Refusal::clone)?;
        let account = if names().any(|it| it == agency) {
            account_of(agency)
        } else {
            None
        };
        let account = account.ok_or_else(|| {
            t!(
                cx,
                "Choose an agency that has been applied, and so has an account.",
                "请选择已应用并已拥有账户的机构。"
            )
        })?;
        let weight = weight.parse::<i32>().ok().filter(|it| (0..=1_000_000).contains(it));
        let weight = weight.ok_or_else(|| t!(cx, "A weight is 0 to 1,000,000.", "权重为 0 至 1,000,000。"))?;
        let (change, consequences) = target.weigh(cx, ChangeRequest::Weight(account, weight.unsigned_abs()))?;
        let entry = AgreedSeat {
            agency: agency.to_owned(),
            weight,
            change,
        };
        let draft = sources.edit(target.name, |agreed| {
            put(&mut agreed.committee, entry, |it| it.agency == agency)
        })?;
        let afterwards =
            html! { (t!(cx, "Only people vote on a seat. ", "席位变更只能由人工投票。")) (approvals_link(cx)) };
        Ok(Proposal {
            draft,
            consequences,
            afterwards,
        })
    };
    Filled {
        controls,
        outcome: propose(),
    }
}

/// Replaces the entry that `is_same` matches, or appends `entry` if there is none, so that each node or agency is
/// listed once.
fn put<T>(entries: &mut Vec<T>, entry: T, is_same: impl Fn(&T) -> bool) {
    match entries.iter_mut().find(|it| is_same(it)) {
        Some(old) => *old = entry,
        None => entries.push(entry),
    }
}
