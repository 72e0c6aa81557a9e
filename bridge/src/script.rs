//! The steps that create and configure a bridge's contracts on one chain (ADR 0085).
//!
//! `deploy` has the `Founder` contract run these steps. That contract keeps a running hash of them, its *transcript*,
//! which `verify` compares with the expected value. Changing the steps, or the code of `Hook` or `Founder`, therefore
//! makes every existing bridge fail verification.

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};
use alloy_sol_types::{SolCall, SolValue};
use althing_bridge_types::Side;

use crate::abi::{Charter, Founder, Hook, Lock, Mailbox, Multisig, Ownable, Router, Safe, WrappedToken};
use crate::artifacts::{self, Artifacts, Pinned};
use crate::deployment::Deployment;
use crate::settings::fee_on;

#[derive(Debug)]
enum Step {
    /// Creates a Hyperlane or Safe contract with the given encoded constructor arguments.
    Pinned(Pinned, Vec<u8>),
    Own(Vec<u8>, Vec<u8>),
    Call(Address, Vec<u8>),
}

/// The deployment steps that run in one transaction. A contract is initialised in the batch that creates it, so that
/// nobody else can initialise it first.
#[derive(Debug)]
pub(crate) struct Batch {
    pub name: &'static str,
    steps: Vec<Step>,
}

impl Batch {
    /// Returns the running hash of deployment steps that the `Founder` factory contract holds after this batch, given
    /// the hash `before` it.
    pub(crate) fn transcript(&self, before: B256) -> B256 {
        let after_steps = self.steps.iter().fold(before, |transcript, step| {
            let (to, code, data) = match step {
                Step::Pinned(pinned, data) => (Address::ZERO, pinned.1, data),
                Step::Own(code, data) => (Address::ZERO, keccak256(code), data),
                Step::Call(to, data) => (*to, keccak256([]), data),
            };
            keccak256([&transcript[..], &to[..], &code[..], data].concat())
        });
        keccak256(after_steps)
    }

    fn steps(&self, artifacts: &Artifacts) -> Vec<Founder::Step> {
        let step = |step: &Step| {
            let (to, code, data) = match step {
                Step::Pinned(pinned, data) => (Address::ZERO, artifacts.code(*pinned), data),
                Step::Own(code, data) => (Address::ZERO, code.clone().into(), data),
                Step::Call(to, data) => (*to, Bytes::new(), data),
            };
            let data = data.clone().into();
            Founder::Step { to, code, data }
        };
        self.steps.iter().map(step).collect()
    }
}

/// Returns the creation code of a `Founder` factory contract, including its constructor arguments.
pub(crate) fn founder_code(deployer: Address, charter: &Bytes) -> Bytes {
    let arguments = (deployer, charter.clone()).abi_encode_params();
    [&artifacts::FOUNDER[..], &arguments].concat().into()
}

/// Returns the creation code of a contract that creates the `Founder` with this `founder_code`, by `CREATE2`.
pub(crate) fn spawner_code(founder_code: &Bytes) -> Bytes {
    let arguments = (founder_code.clone(),).abi_encode_params();
    [&artifacts::SPAWNER[..], &arguments].concat().into()
}

/// Returns the calls to the `Founder` that run the `batches`, one for each.
pub(crate) fn runs(batches: &[Batch], artifacts: &Artifacts) -> Vec<Founder::runCall> {
    let runs = batches.iter().zip(transcripts(batches)).enumerate();
    let runs = runs.map(|(index, (batch, previous))| Founder::runCall {
        previous,
        steps: batch.steps(artifacts),
        seal: index + 1 == batches.len(),
    });
    runs.collect()
}

/// Returns the running hash of deployment steps that the `Founder` factory contract holds before each batch and after
/// the last.
pub(crate) fn transcripts(batches: &[Batch]) -> Vec<B256> {
    let after = batches.iter().scan(B256::ZERO, |transcript, batch| {
        *transcript = batch.transcript(*transcript);
        Some(*transcript)
    });
    [B256::ZERO].into_iter().chain(after).collect()
}

/// Returns the four transactions' worth of steps that deploy the bridge on `side`. Contracts are created in the order
/// of [`crate::Contracts::created`]. Each batch needs less than the 2^24 gas that EIP-7825 allows.
pub(crate) fn batches(deployment: &Deployment, side: Side, charter: &Charter) -> [Batch; 4] {
    let own = &deployment.sides[side];
    let peer = &deployment.sides[side.other()];
    let setup = Safe::setupCall {
        owners: charter.owners.clone(),
        threshold: U256::from(charter.threshold),
        ..Safe::setupCall::default()
    };
    let multisig = Multisig::initializeCall {
        owner: own.safe,
        validators: charter.validators.clone(),
        threshold: charter.threshold,
    };
    let signers = vec![
        Step::Pinned(artifacts::SAFE_PROXY, own.safe_code.abi_encode()),
        call(own.safe, &setup),
        Step::Pinned(artifacts::MULTI_SEND, Vec::new()),
        // Its constructor sets no owner, so only a proxy of it can change its validators.
        Step::Pinned(
            artifacts::MULTISIG,
            (Vec::<Address>::new(), U256::ZERO).abi_encode_params(),
        ),
        Step::Own(artifacts::clone_of(own.multisig_code), Vec::new()),
        call(own.multisig, &multisig),
    ];
    let mailbox = Mailbox::initializeCall {
        owner: own.safe,
        defaultIsm: own.hook,
        defaultHook: own.hook,
        requiredHook: own.hook,
    };
    let messages = vec![
        Step::Pinned(artifacts::MAILBOX, own.domain.abi_encode()),
        Step::Own(artifacts::HOOK.to_vec(), hook_arguments(deployment, side, charter)),
        call(own.mailbox, &mailbox),
    ];
    let enroll = Router::enrollRemoteRouterCall {
        domain: peer.domain,
        router: peer.router.into_word(),
    };
    let mut tokens = router(deployment, side, charter);
    tokens.push(call(own.router, &enroll));
    tokens.push(call(own.router, &Ownable::transferOwnershipCall { owner: own.safe }));
    let last = if side == Side::Foreign {
        "the lock"
    } else {
        "the wrapped token"
    };
    [
        ("Safe's code", vec![Step::Pinned(artifacts::SAFE, Vec::new())]),
        ("the Safe and the security module", signers),
        ("the mailbox and the hook", messages),
        (last, tokens),
    ]
    .map(|(name, steps)| Batch { name, steps })
}

fn hook_arguments(deployment: &Deployment, side: Side, charter: &Charter) -> Vec<u8> {
    let own = &deployment.sides[side];
    // Addresses that may not receive transfers. They include the origin's contracts, because a user who pastes such an
    // address has no key for it on the destination.
    let mut closed = vec![deployment.token];
    for side in Side::BOTH {
        closed.extend(deployment.sides[side].all().map(|(_, address)| address));
    }
    let (token, restricted, allowed) = match side {
        Side::Foreign => (deployment.token, charter.restricted, charter.allowed.clone()),
        Side::Home => (Address::ZERO, false, Vec::new()),
    };
    let limits = charter.limits.clone();
    let fee = Hook::Fee::from(fee_on(side, charter.withdrawalFee.clone().into()));
    (
        own.safe,
        own.mailbox,
        own.multisig,
        own.router,
        token,
        closed,
        limits,
        fee,
        restricted,
        allowed,
    )
        .abi_encode_params()
}

fn router(deployment: &Deployment, side: Side, charter: &Charter) -> Vec<Step> {
    let own = &deployment.sides[side];
    // Without a hook of its own, a router has the mailbox's. Amounts are scaled by 1/1.
    let hook = Address::ZERO;
    let ism = own.hook;
    let owner = own.founder;
    match side {
        Side::Foreign => vec![
            Step::Pinned(
                artifacts::LOCK,
                (deployment.token, U256::ONE, own.mailbox).abi_encode_params(),
            ),
            call(own.router, &Lock::initializeCall { hook, ism, owner }),
        ],
        Side::Home => {
            let initialize = WrappedToken::initializeCall {
                supply: U256::ZERO,
                name: charter.name.clone(),
                symbol: charter.symbol.clone(),
                hook,
                ism,
                owner,
            };
            vec![
                Step::Pinned(
                    artifacts::WRAPPED_TOKEN,
                    (U256::from(charter.decimals), U256::ONE, U256::ONE, own.mailbox).abi_encode_params(),
                ),
                call(own.router, &initialize),
                call(own.router, &WrappedToken::setFeeRecipientCall { recipient: own.hook }),
            ]
        }
    }
}

fn call(to: Address, function: &impl SolCall) -> Step {
    Step::Call(to, function.abi_encode())
}
