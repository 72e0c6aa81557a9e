//! Computes and describes how a governance change would affect fault tolerance, voting power and rights, so that a
//! person can see the consequences before voting.

use std::fmt;

use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_governance::{AccessRule, ChangeRequest, Governance, LinkSetting, PROTOCOL_VERSION, SolePower};
use althing_types::permissions::{Grantee, Permission};
use althing_types::{Address, FaultModel};

use super::Names;

/// The consequences of a governance change, which [`Effect::describe`] puts into words. Fields named `now` and `then`
/// hold the values before and after the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Roles of nodes change. `now` and `then` give the fault tolerance before and after, and are equal if the number
    /// of sealers does not change.
    Sealers {
        now: SealerTolerance,
        then: SealerTolerance,
    },
    /// Committee seats are added, removed or given another weight, which voids all open proposals.
    Committee {
        now: Majority,
        then: Majority,
    },
    /// The voting threshold (the percentage that a change must exceed) changes, which voids all open proposals.
    Threshold {
        now: u32,
        then: u32,
    },
    /// An account gains or loses the operator right, which lets it deploy contracts where deployment is restricted.
    Operator {
        account: Address,
        is_granted: bool,
        deployment: Deployment,
    },
    Frozen {
        account: Address,
        is_frozen: bool,
    },
    Permission {
        permission: Permission,
        added: Vec<Grantee>,
        removed: Vec<Grantee>,
    },
    /// An access rule of a contract or a table is set or cleared.
    Access {
        rule: AccessRule,
        is_set: bool,
    },
    /// The protocol version rises.
    Version,
    /// An extension is switched on or gets another version, or else is switched off.
    Extension {
        is_on: bool,
    },
    /// A link is opened, changed or closed. `abandons_messages` says whether it gets a new generation.
    Link {
        setting: Box<LinkSetting>,
        abandons_messages: bool,
    },
    /// A system configuration value changes. `voted` is the value set by an earlier vote, or `None` if the genesis
    /// value is in force.
    Setting {
        key: String,
        voted: Option<String>,
    },
}

/// How granting or revoking an account's operator right affects whether other accounts may deploy contracts.
///
/// While the `deploy` permission is open, everybody may deploy if and only if FISCO's list `_sys_tables_` is empty.
/// Each operator is a row of that list. It may have other rows, which the governance state does not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deployment {
    Stays,
    /// The last operator account is removed, which can open contract deployment to everybody.
    Opens,
    /// The first operator account is appointed, which restricts contract deployment to the listed accounts.
    Closes,
}

impl Deployment {
    /// Determines the effect on contract deployment from the number of operator accounts before (`now`) and after
    /// (`then`) a change.
    const fn of(is_permission_open: bool, now: usize, then: usize) -> Self {
        match (is_permission_open, now, then) {
            (true, 1.., 0) => Self::Opens,
            (true, 0, 1..) => Self::Closes,
            _ => Self::Stays,
        }
    }
}

/// A number of sealers, and how many of them may fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SealerTolerance {
    pub sealers: usize,
    pub faults: usize,
}

/// The voting weight that a change needs to pass, and the total weight of the committee.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Majority {
    pub needed: u64,
    pub all: u64,
}

impl Majority {
    /// Returns the majority of a committee whose weights add up to `all`: the least weight above `threshold` percent.
    pub fn of(all: u64, threshold: u32) -> Self {
        let needed = all * u64::from(threshold) / 100 + 1;
        Self { needed, all }
    }
}

impl Effect {
    /// Returns the combined effects that `requests` would have on `state`. All role changes have one effect together,
    /// and so have all changes of seats.
    pub fn of(state: &Governance, requests: &[&ChangeRequest]) -> Vec<Self> {
        let before = state.after([]);
        let after = state.after(requests.iter().copied());
        let mut effects: Vec<_> = requests.iter().map(|it| Self::of_one(&before, &after, it)).collect();
        effects.dedup();
        effects
    }

    /// Returns the effect of one of the requests that lead from `state` to `after`.
    fn of_one(state: &Governance, after: &Governance, request: &ChangeRequest) -> Self {
        match request {
            ChangeRequest::Role(..) => {
                Self::of_sealers(state.sealers().len(), after.sealers().len(), state.fault_model())
            }
            ChangeRequest::Weight(..) => {
                let majority = |state: &Governance| {
                    let all = state.seats().values().copied().map(u64::from).sum();
                    Majority::of(all, state.threshold())
                };
                Self::Committee {
                    now: majority(state),
                    then: majority(after),
                }
            }
            ChangeRequest::Threshold(percent) => Self::Threshold {
                now: state.threshold(),
                then: *percent,
            },
            &ChangeRequest::Operator(account, is_granted) => {
                let now = state.operators().len();
                let then = after.operators().len();
                let is_open = state.permissions().get(Permission::Deploy).is_open();
                Self::Operator {
                    account,
                    is_granted,
                    deployment: Deployment::of(is_open, now, then),
                }
            }
            &ChangeRequest::Frozen(account, is_frozen) => Self::Frozen { account, is_frozen },
            ChangeRequest::Permission(permission, grantees) => {
                let before = state.permissions().get(*permission).entries();
                let after = grantees.entries();
                Self::Permission {
                    permission: *permission,
                    added: after.difference(before).cloned().collect(),
                    removed: before.difference(after).cloned().collect(),
                }
            }
            ChangeRequest::Access(rule, is_set) => Self::Access {
                rule: rule.clone(),
                is_set: *is_set,
            },
            ChangeRequest::Extension(setting) => Self::Extension { is_on: setting.is_on() },
            ChangeRequest::Link(setting) => {
                let old = state.links().get(&setting.peer.chain_id);
                Self::Link {
                    setting: setting.clone(),
                    abandons_messages: old.is_some_and(|old| old.generation != setting.generation),
                }
            }
            ChangeRequest::Config(key, _) if key == PROTOCOL_VERSION => Self::Version,
            ChangeRequest::Config(key, _) => Self::Setting {
                key: key.clone(),
                voted: state.config(key).map(str::to_owned),
            },
        }
    }

    /// Returns the effect on fault tolerance of going from `now` sealers to `then`.
    pub fn of_sealers(now: usize, then: usize, fault_model: FaultModel) -> Self {
        let [now, then] = [now, then].map(|sealers| SealerTolerance {
            sealers,
            faults: fault_model.faults_tolerated(sealers),
        });
        Self::Sealers { now, then }
    }

    /// Returns whether the change reduces the number of faults that the group tolerates.
    pub const fn lowers_tolerance(&self) -> bool {
        matches!(self, Self::Sealers { now, then } if then.faults < now.faults)
    }
}

impl fmt::Display for SealerTolerance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.sealers {
            1 => f.write_str("1 sealer, which must not fail"),
            sealers => write!(f, "{sealers} sealers, of which {} may fail", self.faults),
        }
    }
}

impl Effect {
    /// Describes the effect for voters, with agencies shown by name.
    pub fn describe(&self, names: Names<'_>) -> String {
        match self {
            Self::Sealers { now, then } if now == then => format!("the group still has {now}"),
            Self::Sealers { now, then } => format!("the group will have {then}; now it has {now}"),
            Self::Committee { now, then } if now == then => format!(
                "a change still needs {} of {} votes; votes on other open proposals must be cast again",
                now.needed, now.all
            ),
            Self::Committee { now, then } => format!(
                "a change needs {} of {} votes instead of {} of {}; votes on other open proposals must be cast again",
                then.needed, then.all, now.needed, now.all
            ),
            Self::Threshold { now, then } => format!(
                "a change needs more than {then}% of the votes instead of more than {now}%; votes on other open proposals must be cast again"
            ),
            Self::Operator {
                account,
                is_granted,
                deployment,
            } => {
                let may = if *is_granted { "may" } else { "may no longer" };
                let others = match deployment {
                    Deployment::Stays => "",
                    Deployment::Opens => {
                        "; no operator remains, so everybody may deploy, unless listDeployAndCreateManager names others"
                    }
                    Deployment::Closes => {
                        "; accounts that listDeployAndCreateManager does not name then may not deploy"
                    }
                };
                format!(
                    "{} {may} deploy contracts as an operator{others}",
                    names.agency(account)
                )
            }
            Self::Frozen {
                account,
                is_frozen: true,
            } => {
                format!(
                    "transactions of {} have no effect until a vote unfreezes it",
                    names.agency(account)
                )
            }
            Self::Frozen { account, .. } => format!("transactions of {} take effect again", names.agency(account)),
            Self::Permission {
                permission,
                added,
                removed,
            } => {
                let added = added.iter().map(|entry| format!("adds {}", names.grantee(entry)));
                let removed = removed.iter().map(|entry| format!("removes {}", names.grantee(entry)));
                let entries: Vec<_> = added.chain(removed).collect();
                format!("permission {permission} {}", entries.join("; "))
            }
            Self::Access { rule, is_set } => access_text(rule, *is_set),
            Self::Version => String::from(
                "passes once every sealer's program supports it; cannot be undone, and observers with older programs stop",
            ),
            Self::Extension { is_on: true } => {
                "passes once every sealer's program has this version; observers without it stop".to_owned()
            }
            Self::Extension { is_on: false } => "calls to the extension fail, and its storage is kept".to_owned(),
            Self::Link {
                setting,
                abandons_messages,
            } => link_text(setting, *abandons_messages),
            Self::Setting {
                key,
                voted: Some(value),
            } => format!("replaces the {key} of {value} that an earlier vote set"),
            Self::Setting { key, voted: None } => format!("replaces the {key} with which the group was founded"),
        }
    }
}

/// Describes what the group relies on once it has this `setting` of a link.
fn link_text(setting: &LinkSetting, abandons_messages: bool) -> String {
    let loss = if abandons_messages {
        "; all messages that have not been executed yet are lost"
    } else {
        ""
    };
    if !setting.is_open() {
        return format!("no message is sent, accepted or executed until a vote reopens the link{loss}");
    }
    format!(
        "contracts here believe whatever the peer's sealers certify. By the peer's own account, {}. Confirm the fingerprint {} \
         with several of its members{loss}",
        describe_sole_power(setting.peer.sole_power),
        setting.peer.fingerprint()
    )
}

/// Describes what one company of a link's peer can do.
pub const fn describe_sole_power(power: SolePower) -> &'static str {
    match power {
        SolePower::Nothing => "no company can stop, fork or forge its messages alone",
        SolePower::Stop => "one company can stop its messages alone, but not forge them",
        SolePower::Fork => "one company can fork it alone, and so send messages that its other members never see",
        SolePower::Forge => "one company can FORGE ANY MESSAGE alone",
    }
}

/// Describes the consequence of setting or clearing an access rule. The subject of the change names the account.
fn access_text(rule: &AccessRule, is_set: bool) -> String {
    let may = if is_set { "may" } else { "may no longer" };
    match rule {
        AccessRule::Frozen { .. } if is_set => "nobody can call the contract until a vote unfreezes it".to_owned(),
        AccessRule::Frozen { .. } => "the contract can be called again".to_owned(),
        AccessRule::Manager { .. } => {
            format!("the account {may} freeze the contract and choose its managers and writers")
        }
        AccessRule::Writer { table, .. } => {
            let act = match table.as_str() {
                DEPLOY_TABLE => "deploy while the permission deploy is open",
                CNS_TABLE => "register names of contracts",
                _ => "write to the table",
            };
            let others = if is_set {
                "accounts that are not on the list may not"
            } else {
                "if the list becomes empty, everybody may"
            };
            format!("the account {may} {act}; {others}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losing_a_sealer_lowers_tolerance_by_the_fault_model() {
        let leaves = |sealers, model| Effect::of_sealers(sealers, sealers - 1, model);
        let names = Names {
            nodes: &[].into(),
            accounts: &[].into(),
        };
        let of_four = leaves(4, FaultModel::Byzantine);
        assert_eq!(
            of_four.describe(names),
            "the group will have 3 sealers, of which 0 may fail; now it has 4 sealers, of which 1 may fail"
        );
        assert!(of_four.lowers_tolerance() && !leaves(4, FaultModel::Crash).lowers_tolerance());
    }

    #[test]
    fn one_sealer_and_an_unchanged_majority_have_their_own_wording() {
        let names = Names {
            nodes: &[].into(),
            accounts: &[].into(),
        };
        let text = Effect::of_sealers(2, 1, FaultModel::Byzantine).describe(names);
        assert!(text.starts_with("the group will have 1 sealer, which"), "{text}");
        let [now, then] = [Majority::of(2, 50); 2];
        let text = Effect::Committee { now, then }.describe(names);
        assert!(text.starts_with("a change still needs 2 of 2 votes;"), "{text}");
    }

    #[test]
    fn last_operator_opens_deployment_and_the_first_closes_it() {
        let changes = [(1, 0), (0, 1), (2, 1), (1, 2)];
        let of = |is_open| changes.map(|(now, then)| Deployment::of(is_open, now, then));
        assert_eq!(
            of(true),
            [
                Deployment::Opens,
                Deployment::Closes,
                Deployment::Stays,
                Deployment::Stays
            ]
        );
        assert_eq!(of(false), [Deployment::Stays; 4]);
    }
}
