//! Describes what the changes of a proposal do together, and judges how severe that is. The English texts of the effects are
//! those of the command `approvals`.

use althing_cli::status::{Approval, GroupState};
use althing_governance::fisco_abi::DEPLOY_TABLE;
use althing_governance::{AccessRule, ChangeRequest, Governance, SolePower};
use althing_planner::governance::{AwaitedReason, Deployment, Effect, Majority, SealerTolerance};
use althing_types::permissions::Grantee;
use maud::{Markup, html};

use crate::context::Context;
use crate::ui::{self, Tone};
use crate::words::Language;
use crate::{change, t, tolerance};

/// The effects of a proposal for display: numbers before and after it, such as the quorum, and sentences with their severity.
#[derive(Debug, Default)]
pub(super) struct Consequences {
    /// The affected quantities, each with its label and its values before and after the proposal.
    figures: Vec<(String, [u64; 2])>,
    sentences: Vec<(Tone, Markup)>,
}

impl Consequences {
    pub(super) fn of(cx: &Context, group: &GroupState, approval: &Approval) -> Self {
        let mut all = Self::default();
        match group.chain.as_ref().zip(approval.proposal.as_ref()) {
            Some((chain, proposal)) => {
                all.add_effects(cx, group, &chain.governance, &Vec::from_iter(proposal.requests()))
            }
            None => all.quote(cx, Tone::Info, &approval.effects),
        }
        for (tone, text) in approval
            .tolerance
            .iter()
            .flat_map(|it| tolerance::describe_change(cx, it))
        {
            all.say(tone, text);
        }
        all.quote(cx, Tone::Warning, &approval.risks);
        if let Some(excess) = &approval.excess {
            all.sentences.push((Tone::Warning, english(cx, format!("{excess}."))));
        }
        if approval.changes.iter().any(|change| change.force) {
            let text = t!(
                cx,
                "A forced change does not wait for the sealers' liveness attestations, so it can stall the group.",
                "强制变更不等待在线证明，可能导致群组停止出块。"
            );
            all.say(Tone::Bad, text);
        }
        for sealer in &approval.awaited {
            let node = &sealer.name;
            let text = match &sealer.reason {
                AwaitedReason::OldVersion { supports: newest } => t!(
                    cx,
                    "It waits for an upgrade of {node}, which supports only up to {newest}.",
                    "等待 {node} 升级：它最高只支持 {newest}。"
                ),
                AwaitedReason::LacksExtension { extension, version } => t!(
                    cx,
                    "It waits for {node}, whose program lacks version {version} of the extension {extension}.",
                    "等待 {node}：它的程序缺少扩展 {extension} 的版本 {version}。"
                ),
                AwaitedReason::NoAttestation => t!(
                    cx,
                    "It waits for a liveness attestation of {node}.",
                    "等待 {node} 的在线证明。"
                ),
            };
            all.say(Tone::Info, text);
        }
        // Calling a proposal safe assumes that a new key belongs to an independent company, and that the title is true.
        if !approval.unverified.is_empty() || approval.refusal.is_some() {
            all.sentences.retain(|(tone, _)| *tone != Tone::Good);
        }
        all
    }

    /// Returns whether any consequence is severe, in which case the user must type a name to confirm the vote.
    pub(super) fn is_dangerous(&self) -> bool {
        self.sentences.iter().any(|(tone, _)| *tone == Tone::Bad)
    }

    fn say(&mut self, tone: Tone, sentence: String) {
        self.sentences.push((tone, html! { (sentence) }));
    }

    /// Adds `clauses` that exist only in English.
    fn quote(&mut self, cx: &Context, tone: Tone, clauses: &[String]) {
        let quoted = clauses.iter().map(|clause| (tone, english(cx, sentence(clause))));
        self.sentences.extend(quoted);
    }

    fn add_effects(&mut self, cx: &Context, group: &GroupState, state: &Governance, requests: &[&ChangeRequest]) {
        let after = state.after(requests.iter().copied());
        for effect in Effect::of(state, requests) {
            self.say(severity(&effect), describe(cx, &effect));
            if let Effect::Sealers { now, then } = effect {
                self.add_sealers(cx, [now, then]);
                let sealers = after.sealers();
                let live = group.live.iter().filter(|it| sealers.as_slice().contains(it)).count();
                if then.sealers < now.sealers && live < then.sealers - then.faults {
                    let text = t!(
                        cx,
                        "Too few of the remaining sealers are live. The removal would wait until they are back.",
                        "其余共识节点在线的太少，移除将等到它们恢复后才执行。"
                    );
                    self.say(Tone::Warning, text);
                }
            }
        }
        if requests.iter().any(|it| it.subject().changes_committee()) {
            self.add_committee(cx, state, &after);
        }
    }

    fn add_sealers(&mut self, cx: &Context, both: [SealerTolerance; 2]) {
        self.figures.extend([
            (t!(cx, "Sealers", "共识节点"), both.map(|it| it.sealers as u64)),
            (
                t!(cx, "Quorum", "法定人数"),
                both.map(|it| (it.sealers - it.faults) as u64),
            ),
            (t!(cx, "May fail", "可容错"), both.map(|it| it.faults as u64)),
        ]);
    }

    fn add_committee(&mut self, cx: &Context, now: &Governance, then: &Governance) {
        let both = [now, then];
        self.figures.extend([
            (t!(cx, "Seats", "席位"), both.map(|it| it.seats().len() as u64)),
            (t!(cx, "Total weight", "总权重"), both.map(|it| majority(it).all)),
            (t!(cx, "Votes needed", "所需票数"), both.map(|it| majority(it).needed)),
        ]);
        for account in now.seats().keys().filter(|it| !then.seats().contains_key(*it)) {
            let text = t!(
                cx,
                "{name} cannot vote any more, not even to get its seat back.",
                "{name} 将无法再投票，也无法投票恢复自己的席位。",
                name = change::account(cx, account)
            );
            self.say(Tone::Bad, text);
        }
    }

    pub(super) fn render(&self, cx: &Context) -> Markup {
        html! {
            @if !self.figures.is_empty() {
                div.shifts {
                    @for (label, [now, then]) in &self.figures {
                        (ui::figure(label, then, if now == then { t!(cx, "as now", "不变") } else { t!(cx, "instead of {now}", "现为 {now}") }))
                    }
                }
            }
            ul.consequences {
                @for (tone, text) in &self.sentences { li { (ui::icon(*tone)) span.strong[*tone == Tone::Bad] { (text) } } }
            }
        }
    }
}

/// Returns a committee's total weight, and the weight that passes a proposal.
pub(super) fn majority(state: &Governance) -> Majority {
    Majority::of(state.seats().values().copied().map(u64::from).sum(), state.threshold())
}

pub(super) fn severity(effect: &Effect) -> Tone {
    match effect {
        Effect::Sealers { now, then } if now == then => Tone::Info,
        Effect::Sealers { now, then } if then.faults == 0 && then.sealers < now.sealers => Tone::Bad,
        Effect::Sealers { .. } if effect.lowers_tolerance() => Tone::Bad,
        Effect::Sealers { then, .. } if then.faults == 0 => Tone::Warning,
        Effect::Sealers { .. } => Tone::Good,
        // Opening a group exposes it, and closing it stops the applications that are not on the list.
        Effect::Permission { added, removed, .. }
            if added.iter().chain(removed).any(|it| *it == Grantee::Everybody) =>
        {
            Tone::Bad
        }
        Effect::Permission { removed, .. } if !removed.is_empty() => Tone::Warning,
        Effect::Operator { deployment, .. } => match deployment {
            Deployment::Stays => Tone::Info,
            Deployment::Opens => Tone::Bad,
            Deployment::Closes => Tone::Warning,
        },
        Effect::Link {
            abandons_messages: true,
            ..
        } => Tone::Bad,
        Effect::Link { setting, .. } if setting.is_open() && setting.peer.sole_power >= SolePower::Fork => Tone::Bad,
        Effect::Link { .. }
        | Effect::Frozen { is_frozen: true, .. }
        | Effect::Access { .. }
        | Effect::Version
        | Effect::Extension { .. } => Tone::Warning,
        _ => Tone::Info,
    }
}

/// Renders an English text, which a Chinese page marks as program output.
fn english(cx: &Context, text: String) -> Markup {
    match cx.language {
        Language::English => html! { (text) },
        Language::Chinese => ui::foreign(text),
    }
}

/// Gives a clause a capital letter and a full stop.
fn sentence(clause: &str) -> String {
    let (first, rest) = clause.split_at_checked(1).unwrap_or(("", clause));
    format!("{}{rest}.", first.to_uppercase())
}

fn describe(cx: &Context, effect: &Effect) -> String {
    let names = cx.status.index.names();
    match (cx.language, effect) {
        (Language::Chinese, _) => in_chinese(cx, effect),
        // This clause begins with a name, which keeps its case.
        (Language::English, Effect::Operator { .. }) => format!("{}.", effect.describe(names)),
        (Language::English, _) => sentence(&effect.describe(names)),
    }
}

/// Translates [`Effect::describe`].
fn in_chinese(cx: &Context, effect: &Effect) -> String {
    const VOIDS: &str = "其他未决提案的投票须重新投出。";
    let names = cx.status.index.names();
    let sealers = |it: &SealerTolerance| format!("{} 个共识节点，可容错 {} 个", it.sealers, it.faults);
    match effect {
        Effect::Sealers { now, then } if now == then => format!("群组仍有 {}。", sealers(now)),
        Effect::Sealers { now, then } => format!("群组将有 {}；现有 {}。", sealers(then), sealers(now)),
        Effect::Committee { now, then } => format!(
            "变更需要 {} 票中的 {} 票，现为 {} 票中的 {} 票；{VOIDS}",
            then.all, then.needed, now.all, now.needed
        ),
        Effect::Threshold { now, then } => format!("变更须获得超过 {then}% 的票数，现为超过 {now}%；{VOIDS}"),
        Effect::Operator {
            account,
            is_granted,
            deployment,
        } => {
            let may = if *is_granted { "可以" } else { "不能再" };
            let others = match deployment {
                Deployment::Stays => "",
                Deployment::Opens => {
                    "此后没有运维账户：除非 listDeployAndCreateManager 还列有其他账户，否则所有账户都可以部署合约。"
                }
                Deployment::Closes => "此后 listDeployAndCreateManager 未列出的账户不能部署合约。",
            };
            format!("{} {may}作为运维账户部署合约。{others}", names.agency(account))
        }
        Effect::Frozen {
            account,
            is_frozen: true,
        } => format!("在投票解冻之前，{} 的交易不会生效。", names.agency(account)),
        Effect::Frozen { account, .. } => format!("{} 的交易恢复生效。", names.agency(account)),
        Effect::Permission {
            permission,
            added,
            removed,
        } => {
            let added = added.iter().map(|it| format!("授予 {}", names.grantee(it)));
            let removed = removed.iter().map(|it| format!("收回 {}", names.grantee(it)));
            format!(
                "{permission} 权限：{}。",
                Vec::from_iter(added.chain(removed)).join("；")
            )
        }
        Effect::Access { rule, is_set } => String::from(match rule {
            AccessRule::Frozen { .. } if *is_set => "在投票解冻之前，任何人都不能调用该合约。",
            AccessRule::Frozen { .. } => "该合约恢复可调用。",
            AccessRule::Manager { .. } => "管理员可以冻结该合约，并决定其管理员和可写账户。",
            AccessRule::Writer { table, .. } if table.as_str() == DEPLOY_TABLE => {
                "部署权限开放时，若该表设有可写账户，则只有这些账户可以部署合约。"
            }
            AccessRule::Writer { .. } => "只有名单中的账户可以写入该表；名单为空时，所有账户都可以写入。",
        }),
        Effect::Version => {
            "所有共识节点的程序都支持该版本后才会通过。此变更无法撤销，运行旧程序的观察节点将停止。".to_owned()
        }
        Effect::Extension { is_on: true } => {
            "所有共识节点的程序都包含该版本后才会通过。缺少该版本的观察节点将停止。".to_owned()
        }
        Effect::Extension { is_on: false } => "对该扩展的调用将失败，其存储仍会保留。".to_owned(),
        Effect::Link {
            setting,
            abandons_messages,
        } => {
            let loss = if *abandons_messages {
                "所有尚未执行的消息都将丢失。"
            } else {
                ""
            };
            if !setting.is_open() {
                return format!("在投票重新开通之前，不会发送、接收或执行任何消息。{loss}");
            }
            let power = match setting.peer.sole_power {
                SolePower::Nothing => "没有任何一家机构能单独中止、分叉或伪造其消息",
                SolePower::Stop => "有一家机构能单独中止其消息，但不能伪造",
                SolePower::Fork => "有一家机构能单独使其分叉，从而发出其他成员看不到的消息",
                SolePower::Forge => "有一家机构能单独伪造任何消息",
            };
            let fingerprint = setting.peer.fingerprint();
            format!(
                "本群组的合约将相信对方共识节点所认证的一切。据对方自述，{power}。请向其多个成员核对指纹 {fingerprint}。{loss}"
            )
        }
        Effect::Setting { key, voted: Some(old) } => format!("取代此前投票为 {key} 设定的 {old}。"),
        Effect::Setting { key, voted: None } => format!("取代创世配置中 {key} 的值。"),
    }
}
