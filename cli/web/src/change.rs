//! Describes a governance change for display: its title, and its consequences for the group's quorum, committee and
//! permissions.

use std::collections::BTreeMap;

use althing_cli::status::{Approval, ChainRole, GroupState};
use althing_governance::fisco_abi::DEPLOY_TABLE;
use althing_governance::{AccessRule, ChangeRequest, GovernanceRefusal, Role};
use althing_planner::governance::tolerance::ToleranceChange;
use althing_planner::governance::{Deployment, Effect, Majority, SealerTolerance, role_text};
use althing_types::Address;
use althing_types::permissions::{Grantee, Permission};
use maud::{Markup, html};

use crate::context::Context;
use crate::ui::{self, Tone};
use crate::{states, t, tolerance};

/// Returns the name of the agency that owns `account`, or the abbreviated address if there is none.
pub(crate) fn account(cx: &Context, account: &Address) -> String {
    let known = cx.status.index.names().agency_name(account);
    known.map_or_else(|| ui::short(&account.to_string()), ToString::to_string)
}

pub(crate) fn role(cx: &Context, role: Role) -> String {
    let role = match role {
        Role::Sealer => ChainRole::Sealer,
        Role::Observer => ChainRole::Observer,
        Role::Free => ChainRole::Free,
    };
    states::role(cx, role)
}

/// Returns a translated title for a governance change, such as "node-3 becomes a sealer". The wording suits pending,
/// passed and abandoned changes alike.
pub(crate) fn title(cx: &Context, request: &ChangeRequest) -> String {
    let named = |it| account(cx, it);
    match request {
        ChangeRequest::Role(node, role) => {
            let node = cx.status.node_label(node);
            match role {
                Role::Sealer => t!(cx, "{node} becomes a sealer", "{node} 成为共识节点"),
                Role::Observer => t!(cx, "{node} becomes an observer", "{node} 成为观察节点"),
                Role::Free => t!(cx, "{node} leaves the group", "{node} 退出群组"),
            }
        }
        ChangeRequest::Weight(it, 0) => t!(cx, "{it} loses its seat", "{it} 失去席位", it = named(it)),
        ChangeRequest::Weight(it, weight) => {
            t!(
                cx,
                "{it} gets a seat of weight {weight}",
                "{it} 获得权重为 {weight} 的席位",
                it = named(it)
            )
        }
        ChangeRequest::Threshold(percent) => {
            t!(
                cx,
                "Changes need more than {percent} % of the votes",
                "变更须获得超过 {percent}% 的票数"
            )
        }
        ChangeRequest::Config(key, value) => t!(cx, "{key} is set to {value}", "{key} 设为 {value}"),
        ChangeRequest::Operator(it, true) => t!(cx, "{it} becomes an operator", "{it} 成为运维账户", it = named(it)),
        ChangeRequest::Operator(it, false) => t!(
            cx,
            "{it} is no operator any more",
            "{it} 不再是运维账户",
            it = named(it)
        ),
        ChangeRequest::Frozen(it, true) => t!(cx, "Account {it} is frozen", "冻结账户 {it}", it = named(it)),
        ChangeRequest::Frozen(it, false) => t!(cx, "Account {it} is unfrozen", "解冻账户 {it}", it = named(it)),
        ChangeRequest::Access(rule, is_set) => access_title(cx, rule, *is_set),
        ChangeRequest::Permission(permission, grantees) => {
            let act = match permission {
                Permission::Read => t!(cx, "read the group", "读取群组"),
                Permission::Send => t!(cx, "send transactions", "发送交易"),
                Permission::Deploy => t!(cx, "deploy contracts", "部署合约"),
            };
            if grantees.is_open() {
                t!(cx, "Everybody has the permission to {act}", "所有人均有权{act}")
            } else {
                t!(cx, "Only those on a new list may {act}", "仅新名单中的成员可以{act}")
            }
        }
    }
}

fn access_title(cx: &Context, rule: &AccessRule, is_set: bool) -> String {
    match rule {
        AccessRule::Frozen { contract } if is_set => t!(cx, "Contract {contract} is frozen", "冻结合约 {contract}"),
        AccessRule::Frozen { contract } => t!(cx, "Contract {contract} is unfrozen", "解冻合约 {contract}"),
        AccessRule::Manager { contract, account: it } => {
            let it = account(cx, it);
            if is_set {
                t!(
                    cx,
                    "{it} becomes a manager of contract {contract}",
                    "{it} 成为合约 {contract} 的管理员"
                )
            } else {
                t!(
                    cx,
                    "{it} no longer manages contract {contract}",
                    "{it} 不再是合约 {contract} 的管理员"
                )
            }
        }
        AccessRule::Writer { table, account: it } => {
            let it = account(cx, it);
            if is_set {
                t!(
                    cx,
                    "{it} becomes a writer of table {table}",
                    "{it} 获得表 {table} 的写权限"
                )
            } else {
                t!(
                    cx,
                    "{it} is no longer a writer of table {table}",
                    "{it} 失去表 {table} 的写权限"
                )
            }
        }
    }
}

fn access_consequence(cx: &Context, rule: &AccessRule, is_set: bool) -> String {
    match rule {
        AccessRule::Frozen { .. } if is_set => t!(
            cx,
            "Nobody can call the contract until a vote unfreezes it.",
            "在投票解冻之前，任何人都不能调用该合约。"
        ),
        AccessRule::Frozen { .. } => t!(cx, "The contract can be called again.", "该合约恢复可调用。"),
        AccessRule::Manager { .. } => t!(
            cx,
            "A manager can freeze the contract, and choose its managers and writers.",
            "管理员可以冻结该合约，并决定其管理员和可写账户。"
        ),
        AccessRule::Writer { table, .. } if table.as_str() == DEPLOY_TABLE => t!(
            cx,
            "If this table has writers, only they may deploy contracts, even while everybody has the permission to deploy.",
            "部署权限开放时，若该表设有可写账户，则只有这些账户可以部署合约。"
        ),
        AccessRule::Writer { .. } => t!(
            cx,
            "Only a table's writers may write to it. If it has none, everybody may.",
            "只有名单中的账户可以写入该表；名单为空时，所有账户都可以写入。"
        ),
    }
}

/// Returns the translated title of a pending governance change. If the chain could not be read, the title is derived
/// from the text in the Group's status.
pub(crate) fn title_of(cx: &Context, approval: &Approval) -> String {
    let Approval { subject, from, to, .. } = approval;
    let index = &cx.status.index;
    let of_node = || {
        let mut roles = [Role::Sealer, Role::Observer, Role::Free].into_iter();
        let role = roles.find(|it| role_text(*it) == to)?;
        Some(ChangeRequest::Role(*index.nodes.get(subject.as_str())?, role))
    };
    let of_seat = || {
        Some(ChangeRequest::Weight(
            *index.accounts.get(subject.as_str())?,
            to.parse().ok()?,
        ))
    };
    let request = approval.ballot.as_ref().map(|it| it.request.clone());
    match request.or_else(of_node).or_else(of_seat) {
        Some(request) => title(cx, &request),
        None if from.is_empty() => t!(cx, "{subject} is set to {to}", "{subject} 设为 {to}"),
        None => t!(
            cx,
            "{subject} changes from {from} to {to}",
            "{subject} 由 {from} 改为 {to}"
        ),
    }
}

/// Renders the reason why the chain would reject a vote. Common reasons are translated, and the others are quoted in
/// English.
pub(crate) fn refusal(cx: &Context, refusal: &GovernanceRefusal) -> Markup {
    let text = match refusal {
        GovernanceRefusal::NoChange => t!(cx, "The chain has this value already.", "链上已经是这个值。"),
        GovernanceRefusal::LastSealer => t!(cx, "The last sealer cannot be removed.", "不能移除最后一个共识节点。"),
        GovernanceRefusal::LastSeat => t!(cx, "The last seat cannot be removed.", "不能移除最后一个席位。"),
        GovernanceRefusal::NoCommittee => t!(
            cx,
            "This group was made without a committee, and cannot get one.",
            "该群组创建时没有委员会，之后也无法设立。"
        ),
        other => return ui::foreign(other.to_string()),
    };
    html! { (text) }
}

/// The effects of a governance change for display: before-and-after numbers such as the quorum, and explanatory
/// sentences with their severity.
#[derive(Debug, Default)]
pub(crate) struct Consequences {
    /// The affected quantities, each as its label, its value after the change, and its current value if there is one.
    figures: Vec<(String, String, Option<String>)>,
    sentences: Vec<(Tone, String)>,
}

impl Consequences {
    pub(crate) fn of(cx: &Context, group: &GroupState, request: Option<&ChangeRequest>, effect: &Effect) -> Self {
        let mut all = Self::default();
        if let Some(ChangeRequest::Role(id, _)) = request
            && let Some(agency) = cx.status.owners.of_node(id)
        {
            let node = cx.status.node_label(id);
            all.say(
                Tone::Info,
                t!(cx, "{node} belongs to {agency}.", "{node} 属于 {agency}。"),
            );
        }
        match effect {
            Effect::Sealers { now, then } => {
                all.sealers(cx, Some(*now), *then);
                if let Some(ChangeRequest::Role(node, _)) = request
                    && then.sealers < now.sealers
                    && group.live.iter().filter(|it| *it != node).count() < then.sealers - then.faults
                {
                    let text = t!(
                        cx,
                        "Too few of the remaining sealers are live. The change would wait until they are back.",
                        "其余共识节点在线的太少，变更将等到它们恢复后才执行。"
                    );
                    all.say(Tone::Warning, text);
                }
            }
            Effect::Committee { now, then } => {
                let seats = group.chain.as_ref().map(|it| it.governance.seats().clone());
                let before = seats.clone().unwrap_or_default();
                let mut after = seats.unwrap_or_default();
                if let Some(ChangeRequest::Weight(account, weight)) = request {
                    after.insert(*account, *weight);
                    after.retain(|_, weight| *weight > 0);
                }
                let before = Power::named(cx, &before, *now);
                let after = Power::named(cx, &after, *then);
                all.committee(cx, Some(&before), &after);
            }
            Effect::Threshold { now, then } => {
                let seats = group.chain.as_ref().map(|it| it.governance.seats().clone());
                let seats = seats.unwrap_or_default();
                let [before, after] = [now, then].map(|it| Power::named(cx, &seats, majority(seats.values(), *it)));
                all.committee(cx, Some(&before), &after);
            }
            Effect::Permission { added, removed } => all.permission(cx, added, removed),
            Effect::Operator {
                is_granted, deployment, ..
            } => all.operator(cx, *is_granted, *deployment),
            Effect::Frozen { is_frozen: true, .. } => all.say(
                Tone::Warning,
                t!(
                    cx,
                    "Its transactions have no effect until a vote unfreezes it.",
                    "在投票解冻之前，该账户的交易不会生效。"
                ),
            ),
            Effect::Frozen { .. } => all.say(
                Tone::Info,
                t!(cx, "Its transactions take effect again.", "该账户的交易恢复生效。"),
            ),
            Effect::Access { rule, is_set } => all.say(Tone::Warning, access_consequence(cx, rule, *is_set)),
            Effect::Version => all.say(
                Tone::Warning,
                t!(
                    cx,
                    "It passes once every sealer's program supports it. It cannot be undone, and observers with older programs stop.",
                    "所有共识节点的程序都支持该版本后才会通过。此变更无法撤销，运行旧程序的观察节点将停止。"
                ),
            ),
            Effect::Setting { voted, .. } => all.say(
                Tone::Info,
                match voted {
                    Some(old) => t!(
                        cx,
                        "It replaces {old}, which an earlier vote set.",
                        "它取代此前投票设定的 {old}。"
                    ),
                    None => t!(cx, "It replaces the value of the genesis.", "它取代创世配置中的值。"),
                },
            ),
        }
        let bridges = cx.status.bridges.iter().filter(|it| it.uses(&group.label()));
        let bridges: Vec<_> = bridges.map(|it| it.name.to_string()).collect();
        if let (Some(chain), Some(request)) = (&group.chain, request)
            && let Some(change) = ToleranceChange::of(chain, &cx.status.owners, std::slice::from_ref(request), &bridges)
        {
            all.sentences.extend(tolerance::describe_change(cx, &change));
        }
        all
    }

    pub(crate) fn say(&mut self, tone: Tone, sentence: String) {
        self.sentences.push((tone, sentence));
    }

    /// Removes the sentences that call the change safe. They assume that a new key belongs to an independent company,
    /// which is not known of an unverified one.
    pub(crate) fn remove_reassurances(&mut self) {
        self.sentences.retain(|(tone, _)| *tone != Tone::Good);
    }

    /// Returns whether any consequence is severe, in which case the user must type a name to confirm the vote.
    pub(crate) fn is_dangerous(&self) -> bool {
        self.sentences.iter().any(|(tone, _)| *tone == Tone::Bad)
    }

    fn figure<T>(&mut self, label: String, (now, then): (Option<T>, T), text: impl Fn(T) -> String) {
        self.figures.push((label, text(then), now.map(&text)));
    }

    /// Adds the effects on the number of sealers, the quorum and the fault tolerance. `now` is the current state
    /// (`None` for a new group), and `then` the state after the change.
    pub(crate) fn sealers(&mut self, cx: &Context, now: Option<SealerTolerance>, then: SealerTolerance) {
        let both = (now, then);
        self.figure(t!(cx, "Sealers", "共识节点"), both, |it| it.sealers.to_string());
        self.figure(t!(cx, "Quorum", "法定人数"), both, |it| {
            (it.sealers - it.faults).to_string()
        });
        self.figure(t!(cx, "May fail", "可容错"), both, |it| it.faults.to_string());
        let faults = then.faults;
        let fragile = t!(
            cx,
            "No sealer may fail afterwards: the group is stalled while any one is down.",
            "此后不容许任何共识节点故障：只要一个停机，群组就停止出块。"
        );
        let (tone, text) = match now {
            Some(now) if now == then => (
                Tone::Info,
                t!(
                    cx,
                    "The sealers and their quorum stay as they are.",
                    "共识节点和法定人数保持不变。"
                ),
            ),
            Some(now) if faults == 0 && then.sealers < now.sealers => (Tone::Bad, fragile),
            _ if faults == 0 => (Tone::Warning, fragile),
            Some(now) if faults < now.faults => (
                Tone::Bad,
                t!(
                    cx,
                    "The group loses a spare: the number of sealers that may fail drops from {now} to {faults}.",
                    "群组的冗余减少：可容错节点从 {now} 个降为 {faults} 个。",
                    now = now.faults
                ),
            ),
            _ => (
                Tone::Good,
                t!(
                    cx,
                    "The group continues with {faults} of its sealers down.",
                    "即使 {faults} 个共识节点停机，群组仍可继续出块。"
                ),
            ),
        };
        self.say(tone, text);
    }

    /// Adds the effects on the seats and weights of the committee. `now` is the current committee (`None` for a new
    /// group), and `then` the committee after the change.
    pub(crate) fn committee(&mut self, cx: &Context, now: Option<&Power>, then: &Power) {
        let both = (now, then);
        self.figure(t!(cx, "Seats", "席位"), both, |it| it.seats.len().to_string());
        self.figure(t!(cx, "Total weight", "总权重"), both, |it| {
            it.majority.all.to_string()
        });
        self.figure(t!(cx, "Votes needed", "所需票数"), both, |it| {
            it.majority.needed.to_string()
        });
        let Some(now) = now else { return };
        let has_seat = |name: &str| then.seats.iter().any(|(it, _)| it == name);
        for (name, _) in now.seats.iter().filter(|(name, _)| !has_seat(name)) {
            let text = t!(
                cx,
                "{name} cannot vote any more, not even to get its seat back.",
                "{name} 将无法再投票，也无法投票恢复自己的席位。"
            );
            self.say(Tone::Bad, text);
        }
        self.say(
            Tone::Info,
            t!(
                cx,
                "All other open votes of the group become void.",
                "该群组其他未决的投票全部作废。"
            ),
        );
    }

    fn operator(&mut self, cx: &Context, is_granted: bool, deployment: Deployment) {
        let own = if is_granted {
            t!(
                cx,
                "It may deploy contracts as an operator.",
                "该账户可以作为运维账户部署合约。"
            )
        } else {
            t!(
                cx,
                "It may no longer deploy contracts as an operator.",
                "该账户不能再作为运维账户部署合约。"
            )
        };
        self.say(Tone::Info, own);
        match deployment {
            Deployment::Stays => {}
            Deployment::Opens => self.say(Tone::Bad, t!(
                cx,
                "No operator remains, so everybody may deploy contracts, unless listDeployAndCreateManager names other accounts.",
                "此后没有运维账户：除非 listDeployAndCreateManager 还列有其他账户，否则所有账户都可以部署合约。"
            )),
            Deployment::Closes => self.say(Tone::Warning, t!(
                cx,
                "It is the first operator: afterwards, only the accounts that listDeployAndCreateManager names may deploy contracts.",
                "这是第一个运维账户：此后 listDeployAndCreateManager 未列出的账户不能部署合约。"
            )),
        }
    }

    fn permission(&mut self, cx: &Context, added: &[Grantee], removed: &[Grantee]) {
        // These lists are never abridged, because the voter must see every entry that changes.
        let list = |entries: &[Grantee]| {
            let name = |entry| cx.status.index.names().grantee(entry);
            cx.language.list(&entries.iter().map(name).collect::<Vec<_>>())
        };
        if !added.is_empty() {
            self.say(
                Tone::Info,
                t!(cx, "It is given to {it}.", "授予：{it}。", it = list(added)),
            );
        }
        if !removed.is_empty() {
            self.say(
                Tone::Warning,
                t!(cx, "It is taken from {it}.", "收回：{it}。", it = list(removed)),
            );
        }
        if added.contains(&Grantee::Everybody) {
            let text = t!(
                cx,
                "The group opens: everybody gets this permission, including unknown accounts.",
                "群组将对外开放：此权限不再阻挡任何人。"
            );
            self.say(Tone::Bad, text);
        }
        if removed.contains(&Grantee::Everybody) {
            let text = t!(
                cx,
                "Applications that need this permission stop working, unless it is given to them.",
                "需要此权限而未获授权的应用将停止工作。"
            );
            self.say(Tone::Bad, text);
        }
    }

    pub(crate) fn render(&self, cx: &Context) -> Markup {
        html! {
            @if !self.figures.is_empty() {
                div.shifts {
                    @for (label, then, now) in &self.figures {
                        (ui::figure(label, then, match now {
                            Some(now) if now == then => t!(cx, "as now", "不变"),
                            Some(now) => t!(cx, "instead of {now}", "现为 {now}"),
                            None => String::new(),
                        }))
                    }
                }
            }
            ul.consequences {
                @for (tone, text) in &self.sentences { li { (ui::icon(*tone)) span.strong[*tone == Tone::Bad] { (text) } } }
            }
        }
    }
}

/// Computes a committee's total weight, and the least weight that exceeds `threshold` percent of it and so passes a
/// change.
pub(crate) fn majority<'a>(weights: impl Iterator<Item = &'a u32>, threshold: u32) -> Majority {
    Majority::of(weights.copied().map(u64::from).sum(), threshold)
}

/// The distribution of voting power in a committee: each member's name and weight, and the weight needed to pass a
/// change.
#[derive(Debug)]
pub(crate) struct Power {
    pub(crate) seats: Vec<(String, u32)>,
    pub(crate) majority: Majority,
}

impl Power {
    pub(crate) fn named(cx: &Context, seats: &BTreeMap<Address, u32>, majority: Majority) -> Self {
        let mut seats: Vec<_> = seats.iter().map(|(it, weight)| (account(cx, it), *weight)).collect();
        seats.sort();
        Self { seats, majority }
    }
}
