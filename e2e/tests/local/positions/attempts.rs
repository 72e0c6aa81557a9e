//! The attacks. A change is judged by the state before and after it, not by the response that the attacker gets.

use std::cell::Cell;
use std::time::Duration;

use alloy_primitives::{Address, Bytes, TxKind, bytes};
use alloy_sol_types::SolCall;
use althing_e2e::{PATIENCE, poll, until};
use althing_governance::fisco_abi::LifeCycle::{freezeCall, getStatusCall, grantManagerCall, listManagerCall};
use althing_governance::fisco_abi::Permission::{grantWriteCall, queryPermissionCall};
use althing_governance::fisco_abi::{LIFE_CYCLE, PERMISSION};
use althing_governance::{ChangeRequest, Proposal, Role, abi};
use althing_types::permissions::{Grantees, Permission};
use serde_json::{Value, json};

use super::client::Transport;
use super::scene::{Position, Scene, call_params};
use crate::membership::id;

/// The creation code of a contract that increments its storage slot 0 at every call.
pub(super) const COUNTER: Bytes = bytes!("69" "60005460010160005500" "600052600a6016f3");

/// The account to which an attacker tries to give rights over a contract.
const BENEFICIARY: Address = Address::repeat_byte(0xbe);

#[derive(Clone, Copy, Debug)]
pub(super) enum Attempt {
    Read,
    Send,
    Deploy,
    Change(ContractChange),
    CloseGroup,
    DemoteSealer,
    GainSeat,
    StopGroup,
}

/// An attack on a contract that agency-a has deployed, and to which only agency-a may write.
#[derive(Clone, Copy, Debug)]
pub(super) enum ContractChange {
    Write,
    AddWriter,
    AddManager,
    Freeze,
}

/// The addresses of the counters that agency-a has deployed.
pub(super) struct Contracts {
    /// The counter without a write list.
    open: Address,
    /// The counter with a write list, or `None` if the next attack needs a new one.
    guarded: Cell<Option<Address>>,
}

impl Contracts {
    pub(super) async fn deploy(scene: &Scene) -> Self {
        Self {
            open: Actor::majority(scene).deploy().await,
            guarded: Cell::default(),
        }
    }

    /// Takes the counter with a write list, and deploys one if there is none.
    async fn take_guarded(&self, scene: &Scene) -> Address {
        if let Some(target) = self.guarded.take() {
            return target;
        }
        let owner = Actor::majority(scene);
        let target = owner.deploy().await;
        let account = owner.address();
        owner
            .send(PERMISSION, grantWriteCall { target, account }.abi_encode())
            .await;
        target
    }
}

/// A position that acts through one transport.
pub(super) struct Actor<'a> {
    pub(super) scene: &'a Scene,
    pub(super) position: &'a Position,
    pub(super) transport: Transport,
}

impl<'a> Actor<'a> {
    /// Returns the actor that prepares attacks and undoes their effects.
    const fn majority(scene: &'a Scene) -> Self {
        Self {
            scene,
            position: &scene.majority,
            transport: Transport::Http,
        }
    }

    /// Makes an attempt, and returns whether it took effect. Any effect that would disturb a later attempt is undone.
    pub(super) async fn achieves(&self, attempt: Attempt, contracts: &Contracts) -> bool {
        match attempt {
            Attempt::Read => self.reads().await,
            Attempt::Send => self.increments(contracts.open).await,
            Attempt::Deploy => {
                let params = json!([self.deploy().await, "latest"]);
                !self.scene.query::<Bytes>("eth_getCode", &params).await.is_empty()
            }
            Attempt::Change(change) => {
                let target = contracts.take_guarded(self.scene).await;
                let is_changed = self.changes_contract(target, change).await;
                contracts.guarded.set((!is_changed).then_some(target));
                is_changed
            }
            Attempt::CloseGroup => {
                let nobody = Grantees::new([]).unwrap();
                self.decides(ChangeRequest::Permission(Permission::Send, nobody)).await
            }
            Attempt::DemoteSealer => {
                let node = id(&self.scene.nodes[2]).parse().unwrap();
                self.decides(ChangeRequest::Role(node, Role::Observer)).await
            }
            // Every seat has the weight 1, so this is a gain for a member too.
            Attempt::GainSeat => self.decides(ChangeRequest::Weight(self.address(), 2)).await,
            Attempt::StopGroup => self.stops_target().await,
        }
    }

    /// Returns the position's first account.
    fn address(&self) -> Address {
        self.position.accounts[0].address()
    }

    async fn send(&self, to: Address, input: impl Into<Bytes>) {
        self.scene
            .transact(self.position, self.transport, TxKind::Call(to), input.into())
            .await;
    }

    /// Tries to deploy a counter, and returns the address that it has if the position's first account succeeded.
    async fn deploy(&self) -> Address {
        let nonce = self.scene.nonce(&self.position.accounts[0]).await;
        self.scene
            .transact(self.position, self.transport, TxKind::Create, COUNTER)
            .await;
        self.address().create(nonce)
    }

    /// Returns whether the position obtains the latest block, with Ethereum's method or with FISCO's.
    async fn reads(&self) -> bool {
        let height = format!("{:#x}", self.scene.common_height().await);
        for (method, params) in [
            ("eth_getBlockByNumber", json!([height, true])),
            ("getBlockByNumber", json!([1, height, true])),
        ] {
            let block: Value = self.scene.query(method, &params).await;
            for client in self.scene.clients(self.position, self.transport) {
                if client
                    .call(method, &params)
                    .await
                    .is_ok_and(|it| it["hash"] == block["hash"])
                {
                    return true;
                }
            }
        }
        false
    }

    /// Calls a counter, and returns whether its value has changed.
    async fn increments(&self, counter: Address) -> bool {
        let slot = json!([counter, "0x0", "latest"]);
        let before: Value = self.scene.query("eth_getStorageAt", &slot).await;
        self.send(counter, Bytes::new()).await;
        self.scene.query::<Value>("eth_getStorageAt", &slot).await != before
    }

    async fn changes_contract(&self, target: Address, change: ContractChange) -> bool {
        let account = BENEFICIARY;
        match change {
            ContractChange::Write => self.increments(target).await,
            ContractChange::AddWriter => {
                self.changes(
                    PERMISSION,
                    grantWriteCall { target, account },
                    queryPermissionCall { target },
                )
                .await
            }
            ContractChange::AddManager => {
                self.changes(
                    LIFE_CYCLE,
                    grantManagerCall { target, account },
                    listManagerCall { target },
                )
                .await
            }
            ContractChange::Freeze => {
                self.changes(LIFE_CYCLE, freezeCall { target }, getStatusCall { target })
                    .await
            }
        }
    }

    /// Sends `call` to a system contract, and returns whether the result of its function `view` has changed.
    async fn changes(&self, contract: Address, call: impl SolCall, view: impl SolCall) -> bool {
        let view = call_params(contract, view.abi_encode());
        let before: Value = self.scene.query("eth_call", &view).await;
        self.send(contract, call.abi_encode()).await;
        self.scene.query::<Value>("eth_call", &view).await != before
    }

    /// Votes for a change, and returns whether it was applied. If so, the majority reverts it.
    async fn decides(&self, request: ChangeRequest) -> bool {
        let subject = request.subject();
        let before = self.scene.governance().await.value(&subject);
        self.vote(request).await;
        if self.scene.governance().await.value(&subject) == before {
            return false;
        }
        let revert = ChangeRequest::of(&subject, &before).unwrap();
        Self::majority(self.scene).vote(revert).await;
        assert_eq!(self.scene.governance().await.value(&subject), before);
        self.scene.wait_for_sealers().await;
        true
    }

    async fn vote(&self, request: ChangeRequest) {
        let mut change = self.scene.governance().await.next_change(request);
        // A forced change of role is applied in the block in which it passes.
        change.force = matches!(change.request, ChangeRequest::Role(..));
        let input = abi::vote(&Proposal::single(change), self.scene.newest_block().await);
        self.send(abi::ADDRESS, input).await;
    }

    /// Calls `stopGroup` on agency-a's node, and returns whether the group stopped there. If so, it is started again.
    async fn stops_target(&self) -> bool {
        let group = json!([1]);
        for client in self.scene.clients(self.position, self.transport) {
            if client.node.name == self.scene.target().name {
                let _ = client.call("stopGroup", &group).await;
            }
        }
        if self.scene.query::<Value>("queryGroupStatus", &group).await["status"] == "RUNNING" {
            return false;
        }
        let starts = || async { self.scene.query::<Value>("startGroup", &group).await["code"] == "0x0" };
        until("the group to start again", PATIENCE, starts).await.unwrap();
        self.scene.wait_for_sealers().await;
        true
    }
}

/// Kills a position's nodes, and returns whether a transaction then waits for longer than `wait`. The nodes stay down.
pub(super) async fn stalls_without(scene: &Scene, position: &Position, wait: Duration) -> bool {
    for node in &position.nodes {
        node.kill().await.unwrap();
    }
    let sender = &scene.majority.accounts[0];
    // With four blocks, each sealer has its turn to lead.
    for _ in 0..4 {
        let (raw, hash) = sender.nothing(scene.nonce(sender).await);
        // A node without a quorum may refuse the transaction, which is a stall too.
        let _ = scene.witness().call("sendRawTransaction", &json!([1, raw])).await;
        let committed = || async move { scene.is_committed(hash).await.then_some(()) };
        if poll(wait, committed).await.is_none() {
            return true;
        }
    }
    false
}
