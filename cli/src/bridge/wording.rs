//! Puts the calls of a proposal into words. Every amount and account comes from the calls, which the signature covers.

use std::collections::BTreeMap;

use alloy_primitives::{Address, U256};
use alloy_sol_types::SolInterface;
use althing_bridge::abi::Hook::HookCalls;
use althing_bridge::abi::Multisig::MultisigCalls;
use althing_bridge::abi::Safe::SafeCalls;
use althing_bridge::{Call, Deployment};
use althing_bridge_types::{Side, Token};
use althing_planner::name::AgencyName;

use super::amount;

/// What is needed to describe calls on one side of a bridge.
pub(super) struct Wording<'a> {
    pub deployment: &'a Deployment,
    pub side: Side,
    /// The token, unless it cannot be read.
    pub token: Option<Token>,
    /// The accounts of the agents and of the owners that the reader's manifest knows.
    pub accounts: [&'a BTreeMap<AgencyName, Address>; 2],
}

/// Decodes a call of `contract`. Returns `None` for any other call.
pub(super) fn exact<T: SolInterface>(contract: Address, call: &Call) -> Option<T> {
    // A decoder ignores surplus bits and bytes, which could otherwise hide something from the reader.
    let decoded = T::abi_decode(&call.data).ok();
    decoded.filter(|it| call.to == contract && it.abi_encode() == call.data.as_ref())
}

impl Wording<'_> {
    /// Describes `calls` in indented lines. Any call that this program does not propose itself is shown in full.
    pub(super) fn list(&self, calls: &[Call]) -> String {
        let line = |call: &Call| {
            let known = self.of_hook(call).or_else(|| self.of_signers(call));
            known.unwrap_or_else(|| {
                let name = self.deployment.sides[self.side].all().find(|(_, address)| *address == call.to);
                format!(
                    "call the {} {} with {}\n  warning: this program cannot explain that call, which could take all tokens. Decode it before you sign",
                    name.map_or("contract", |(name, _)| name),
                    call.to,
                    call.data
                )
            })
        };
        calls
            .iter()
            .flat_map(|call| ["  ".to_owned(), line(call), "\n".to_owned()])
            .collect()
    }

    /// Lists accounts with their agencies, each on a new line.
    pub(super) fn accounts(&self, accounts: &[Address]) -> String {
        accounts
            .iter()
            .flat_map(|it| ["\n    ".to_owned(), self.account(*it)])
            .collect()
    }

    fn account(&self, account: Address) -> String {
        let mut known = ["agent", "owner"].into_iter().zip(self.accounts);
        let role = known.find_map(|(role, all)| Some((role, all.iter().find(|it| *it.1 == account)?.0)));
        match role {
            Some((role, agency)) => format!("{account} ({role} of {agency})"),
            None => format!("{account} (no signer of your manifest)"),
        }
    }

    fn tokens(&self, units: U256) -> String {
        match &self.token {
            Some(token) => amount::of(token, units),
            None => format!("{units} of the token's smallest unit"),
        }
    }

    fn of_hook(&self, call: &Call) -> Option<String> {
        let side = self.side;
        Some(match exact(self.deployment.sides[side].hook, call)? {
            HookCalls::pause(_) => "pause the bridge until its owners resume it".to_owned(),
            HookCalls::resume(it) => format!("resume the bridge in epoch {}", it.epoch),
            HookCalls::cancel(it) => {
                let amount = self.tokens(it.amount);
                format!(
                    "cancel the {} with nonce {}, of {amount} for {}",
                    side.other().transfer(),
                    it.nonce,
                    it.recipient
                )
            }
            HookCalls::refund(it) => {
                let amount = self.tokens(it.amount);
                format!(
                    "pay {amount} to {}, as the refund of the {} with nonce {} for {}",
                    it.payee,
                    side.transfer(),
                    it.nonce,
                    it.recipient
                )
            }
            HookCalls::collectFees(it) => format!("pay all withdrawal fees to {}", it.recipient),
            HookCalls::release(it) => {
                let verb = if side == Side::Foreign {
                    "pay from the lock"
                } else {
                    "mint"
                };
                format!("{verb} {} to {}", self.tokens(it.amount), it.recipient)
            }
            HookCalls::configure(it) => {
                let [minimum, maximum, daily, flat] =
                    [it.limits.minimum, it.limits.maximum, it.limits.daily, it.fee.flat]
                        .map(|units| self.tokens(units));
                let recipients = if it.restricted {
                    "those on the allow-list"
                } else {
                    "all"
                };
                let mut text = format!(
                    "allow transfers of {minimum} to {maximum}, and {daily} a day, to {recipients}, for {flat} and {} basis points",
                    it.fee.basisPoints
                );
                text.extend(it.add.iter().map(|it| format!("\n    add {it} to the allow-list")));
                text.extend(
                    it.remove
                        .iter()
                        .map(|it| format!("\n    remove {it} from the allow-list")),
                );
                text
            }
            _ => return None,
        })
    }

    fn of_signers(&self, call: &Call) -> Option<String> {
        let contracts = &self.deployment.sides[self.side];
        if let Some(MultisigCalls::setValidatorsAndThreshold(it)) = exact(contracts.multisig, call) {
            return Some(format!(
                "require {} of these agents:{}",
                it.threshold,
                self.accounts(&it.validators)
            ));
        }
        Some(match exact(contracts.safe, call)? {
            SafeCalls::addOwnerWithThreshold(it) => format!(
                "add the owner {}, and require {} owners",
                self.account(it.owner),
                it.threshold
            ),
            SafeCalls::removeOwner(it) => format!(
                "remove the owner {}, and require {} owners",
                self.account(it.owner),
                it.threshold
            ),
            SafeCalls::changeThreshold(it) => format!("require {} owners", it.threshold),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use althing_bridge::abi::{Hook, Multisig};
    use althing_bridge_types::Sides;

    use super::*;

    #[test]
    fn only_exact_calls_of_the_bridges_contracts_are_put_into_words() {
        let founders = Sides::from_fn(|side| Address::repeat_byte(1 + side as u8));
        let deployment = Deployment::new(Address::ZERO, Sides { foreign: 1, home: 2 }, founders);
        let contracts = deployment.sides.foreign;
        let [known, stranger] = [7, 8].map(Address::repeat_byte);
        let agents = [(AgencyName::new("bank").unwrap(), known)].into();
        let wording = Wording {
            deployment: &deployment,
            side: Side::Foreign,
            token: None,
            accounts: [&agents, &BTreeMap::new()],
        };
        let replace = Multisig::setValidatorsAndThresholdCall {
            validators: vec![known, stranger],
            threshold: 2,
        };
        let replace = Call::new(contracts.multisig, &replace);
        assert_eq!(
            wording.list(std::slice::from_ref(&replace)),
            format!(
                "  require 2 of these agents:\n    {known} (agent of bank)\n    {stranger} (no signer of your manifest)\n"
            )
        );

        let pause = Call::new(contracts.hook, &Hook::pauseCall::default());
        let elsewhere = Call {
            to: contracts.router,
            ..replace
        };
        let longer = Call {
            data: [&pause.data[..], &[1]].concat().into(),
            ..pause
        };
        for call in [elsewhere, longer] {
            assert!(wording.list(&[call]).contains("cannot explain"));
        }
    }
}
