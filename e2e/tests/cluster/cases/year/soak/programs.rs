//! A client that sends generated programs (docs/contributing/generated-programs.md), in FISCO's format.

use std::time::Duration;

use alloy_primitives::Address;
use althing_e2e::load::Acknowledged;
use althing_e2e::{Account, Receipt, Rpc};
use althing_program_generator::{Action, Choices, Scope, bytes_of_seed};
use anyhow::ensure;
use tokio::time::MissedTickBehavior;

/// The shortest time between two transactions.
const INTERVAL: Duration = Duration::from_millis(200);
/// How long the client waits for a receipt before it goes on to the next program.
const RECEIPT_PATIENCE: Duration = Duration::from_secs(5);
const GAS: u64 = 1_000_000;
/// The number of recently deployed contracts that a program may call.
const CONTRACTS: usize = 8;

pub(super) struct Programs {
    account: Account,
    /// The seed of the next program, which is also the `randomid` of its transaction.
    seed: u64,
    contracts: Vec<Address>,
    pub(super) acknowledged: Acknowledged,
}

impl Programs {
    /// Returns a client whose programs depend on the seed of the run.
    pub(super) fn new(account: Account, run_seed: u64) -> Self {
        Self {
            account,
            seed: run_seed << 32,
            contracts: vec![],
            acknowledged: Acknowledged::new(),
        }
    }

    /// Sends programs to the nodes in turn, for as long as the future is polled.
    pub(super) async fn send(&mut self, clients: &[Rpc]) {
        let mut ticks = tokio::time::interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        for rpc in clients.iter().cycle() {
            ticks.tick().await;
            // The node may be down, and its pool rightly refuses some programs. Only a receipt is a promise.
            if let Ok(receipt) = self.send_next(rpc).await {
                self.contracts.extend(receipt.contract_address);
                self.acknowledged.insert(receipt.transaction_hash, receipt);
            }
        }
    }

    async fn send_next(&mut self, rpc: &Rpc) -> anyhow::Result<Receipt> {
        self.seed += 1;
        let sender = self.account.address();
        let recent = &self.contracts[self.contracts.len().saturating_sub(CONTRACTS)..];
        let bytes = bytes_of_seed(self.seed);
        let action = Action::draw(&mut Choices::new(&bytes), &Scope::of_client(sender, recent), sender);
        let account = self.account.in_fisco_format(rpc.height().await?)?;
        let (raw, hash) = account.sign(self.seed, action.to, action.input(), GAS);
        rpc.send_raw(&raw).await?;
        rpc.receipt_within(hash, RECEIPT_PATIENCE).await
    }

    /// Checks that some programs have succeeded and some have failed, so that both paths have been exercised.
    pub(super) fn were_varied(&self) -> anyhow::Result<()> {
        let all = self.acknowledged.len();
        let succeeded = self.acknowledged.values().filter(|it| it.status == "0x1").count();
        let report = format!("{succeeded} of {all} generated transactions have succeeded");
        ensure!(0 < succeeded && succeeded < all, report);
        eprintln!("    {report}");
        Ok(())
    }
}
