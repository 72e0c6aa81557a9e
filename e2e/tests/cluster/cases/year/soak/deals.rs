//! Deals over a link: the asset is in the main group, and the payment in a second one (docs/guides/links.md).

use std::time::Duration;

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::SolCall;
use althing_e2e::cluster::Case;
use althing_e2e::load::commit;
use althing_e2e::operator::{Ledger, Object};
use althing_e2e::trade::{self, OPEN, SUPPLY, Terms, Trader, balanceOfCall, deal_id, offerCall, payCall, statesCall};
use althing_e2e::{Rpc, until};
use anyhow::{Context, ensure};
use serde_json::json;

use super::super::super::consortium::whole;
use super::super::super::links::open_link;
use super::super::super::sovereign::group;
use super::RECOVERY;
use super::setup::RETAINED_BLOCKS;

/// The sealers of the second group.
const SEALERS: [&str; 4] = ["bank-0", "carrier-0", "exporter-0", "importer-0"];
/// The account that gets the asset in one group, and the money in the other. Each deal is worth one token of both.
const RECIPIENT: Address = Address::repeat_byte(0xb0);
/// The pause between two deals.
const INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct Deals {
    seller: Trader,
    payer: Trader,
    /// The second group.
    pub(super) payments: Ledger,
    /// The number of payments that have been acknowledged.
    paid: u64,
}

impl Deals {
    /// Starts the second group, deploys the contracts, opens the link, and declares a relayer of the bank.
    pub(super) async fn set_up(case: &Case, main: &Ledger) -> anyhow::Result<Self> {
        let mut manifest = group(2, &SEALERS, &["bank"]);
        manifest["spec"]["genesis"]["snapshotInterval"] = json!(RETAINED_BLOCKS / 2);
        case.apply(&manifest.to_string()).await?;
        let [delivery, payment] = trade::compile().await?;
        whole(case, RECOVERY).await?;
        let payments = Ledger::new(case, 2, &SEALERS);
        let trader = async |ledger: &Ledger, code| {
            let account = ledger.account("a trader").await?;
            Trader::deploy(ledger.following_rpc(SEALERS[0]).await?, account, code).await
        };
        let mut seller = trader(main, &delivery).await?;
        let mut payer = trader(&payments, &payment).await?;
        seller.pair_with(&payer).await?;
        payer.pair_with(&seller).await?;
        open_link(case, "group-1", "group-2", &["bank", "carrier", "exporter"]).await?;
        open_link(case, "group-2", "group-1", &["bank"]).await?;
        let relayers = json!([{"chainId": payer.chain_id, "agency": "bank"}]);
        let change = json!({"spec": {"local": {"relayers": relayers}}});
        Object::group(case, "group-1").change(&change).await?;
        Ok(Self {
            seller,
            payer,
            payments,
            paid: 0,
        })
    }

    /// Makes one deal after the other, and returns only if one fails. `clients` are those of the main group.
    pub(super) async fn trade(&mut self, clients: &[Rpc]) -> anyhow::Error {
        while self.paid < SUPPLY {
            if let Err(error) = self.make_deal(clients).await {
                return error.context(format!("deal {}", self.paid));
            }
            self.paid += 1;
            tokio::time::sleep(INTERVAL).await;
        }
        std::future::pending().await
    }

    async fn make_deal(&mut self, clients: &[Rpc]) -> anyhow::Result<()> {
        let Self { seller, payer, .. } = self;
        let terms = Terms {
            payer: payer.account.address(),
            payee: RECIPIENT,
            price: U256::ONE,
            deadline: U256::from(u64::MAX),
        };
        let salt = B256::from(U256::from(self.paid));
        let offer = offerCall::new((salt, RECIPIENT, U256::ONE, Address::ZERO, terms));
        let offered = commit(seller.sign(seller.contract, &offer), clients, 2 * RECOVERY).await;
        ensure!(offered.status == "0x1", "the offer has failed: {offered:?}");

        let id = deal_id(seller.account.address(), salt);
        let has_arrived = || async { payer.read(payer.contract, statesCall::new((id,))).await == Some(OPEN) };
        until("the offer to cross the link", 2 * RECOVERY, has_arrived).await?;
        let payment = payer.sign(payer.contract, &payCall::new((id,)));
        let paid = commit(payment, std::slice::from_ref(&payer.rpc), 2 * RECOVERY).await;
        ensure!(paid.status == "0x1", "the payment has failed: {paid:?}");
        Ok(())
    }

    /// Checks that every acknowledged payment is in the ledger, and that each payment has released its asset once.
    pub(super) async fn are_settled(&self) -> anyhow::Result<()> {
        let received = async |trader: &Trader| {
            let balance = trader.read(trader.token, balanceOfCall::new((RECIPIENT,))).await;
            balance.context("read the balance")
        };
        let (assets, money) = (received(&self.seller).await?, received(&self.payer).await?);
        ensure!(
            self.paid > 0 && money >= self.paid && assets == money,
            "{} payments were acknowledged, {money} were made, and {assets} assets were delivered",
            self.paid
        );
        eprintln!("    {money} deals were settled over the link");
        Ok(())
    }
}
