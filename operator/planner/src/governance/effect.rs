//! Computes and describes how a governance change would affect fault tolerance, voting power and rights, so that a
//! person can see the consequences before voting.

use std::fmt;

use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_governance::{AccessRule, ChangeRequest, Governance, PROTOCOL_VERSION, Role};
use althing_types::permissions::{Grantee, Permission};
use althing_types::{Address, FaultModel};

use super::Names;

/// The consequences of a governance change, which [`Effect::describe`] puts into words. Fields named `now` and `then`
/// hold the values before and after the change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// A node's role changes. `now` and `then` give the fault tolerance before and after, and are equal if the number
    /// of sealers does not change.
    Sealers {
        now: SealerTolerance,
        then: SealerTolerance,
    },
    /// A committee seat is added, removed or given another weight, which discards all open votes.
    Committee {
        now: Majority,
        then: Majority,
    },
    /// The voting threshold (the percentage that a change must exceed) changes, which discards all open votes.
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
    /// Returns the effect that `request` would have on the governance state `state`.
    pub fn of(state: &Governance, request: &ChangeRequest) -> Self {
        match request {
            ChangeRequest::Role(node, to) => {
                Self::of_role(state.sealers().len(), state.role(node), *to, state.fault_model())
            }
            ChangeRequest::Weight(account, weight) => {
                let all: u64 = state.seats().values().copied().map(u64::from).sum();
                let own = state.seats().get(account).copied().unwrap_or_default();
                let majority = |all| Majority::of(all, state.threshold());
                Self::Committee {
                    now: majority(all),
                    then: majority(all - u64::from(own) + u64::from(*weight)),
                }
            }
            ChangeRequest::Threshold(percent) => Self::Threshold {
                now: state.threshold(),
                then: *percent,
            },
            &ChangeRequest::Operator(account, is_granted) => {
                let now = state.operators().len();
                let then = now - usize::from(state.operators().contains_key(&account)) + usize::from(is_granted);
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
                    added: after.difference(before).cloned().collect(),
                    removed: before.difference(after).cloned().collect(),
                }
            }
            ChangeRequest::Access(rule, is_set) => Self::Access {
                rule: rule.clone(),
                is_set: *is_set,
            },
            ChangeRequest::Config(key, _) if key == PROTOCOL_VERSION => Self::Version,
            ChangeRequest::Config(key, _) => Self::Setting {
                key: key.clone(),
                voted: state.config(key).map(str::to_owned),
            },
        }
    }

    /// Returns the effect on fault tolerance of changing one node's role in a group that currently has `sealers`
    /// sealers.
    pub fn of_role(sealers: usize, from: Role, to: Role, fault_model: FaultModel) -> Self {
        let then = match (from, to) {
            (Role::Sealer, Role::Observer | Role::Free) => sealers.saturating_sub(1),
            (Role::Observer | Role::Free, Role::Sealer) => sealers + 1,
            _ => sealers,
        };
        let [now, then] = [sealers, then].map(|sealers| SealerTolerance {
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
        write!(f, "{} sealers, of which {} may fail", self.sealers, self.faults)
    }
}

impl Effect {
    /// Describes the effect for voters, with agencies shown by name.
    pub fn describe(&self, names: Names<'_>) -> String {
        match self {
            Self::Sealers { now, then } if now == then => format!("the group still has {now}"),
            Self::Sealers { now, then } => format!("the group will have {then}; now it has {now}"),
            Self::Committee { now, then } => format!(
                "a change needs {} of {} votes instead of {} of {}; votes on other pending changes must be cast again",
                then.needed, then.all, now.needed, now.all
            ),
            Self::Threshold { now, then } => format!(
                "a change needs more than {then}% of the votes instead of more than {now}%; votes on other pending changes must be cast again"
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
            Self::Permission { added, removed } => {
                let added = added.iter().map(|entry| format!("adds {}", names.grantee(entry)));
                let removed = removed.iter().map(|entry| format!("removes {}", names.grantee(entry)));
                added.chain(removed).collect::<Vec<_>>().join("; ")
            }
            Self::Access { rule, is_set } => access_text(rule, *is_set),
            Self::Version => String::from(
                "passes once every sealer's program supports it; cannot be undone, and observers with older programs stop",
            ),
            Self::Setting {
                key,
                voted: Some(value),
            } => format!("replaces the {key} of {value} that an earlier vote set"),
            Self::Setting { key, voted: None } => format!("replaces the {key} with which the group was founded"),
        }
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
        let leaves = |sealers, model| Effect::of_role(sealers, Role::Sealer, Role::Free, model);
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
