//! The sample for delivery against payment, `deploy/samples/links/src/Trade.sol`, and an account that uses it in one group.

use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, U256, hex, keccak256};
use alloy_sol_types::{SolCall, SolValue, sol};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::{Account, Page, Rpc, Shell, repository, token};

const BOUND: Duration = Duration::from_secs(300);
/// The tokens that each trader starts with.
pub const SUPPLY: u64 = 1_000;
/// The values of the sample's `State`.
pub const OPEN: u64 = 1;
pub const SETTLED: u64 = 2;
pub const LAPSED: u64 = 3;

sol! {
    struct Terms { address payer; address payee; uint256 price; uint256 deadline; }
    function pair(uint256 chainId, address account);
    function approve(address spender, uint256 value);
    function balanceOf(address owner);
    function offer(bytes32 salt, address buyer, uint256 amount, address arbiter, Terms terms);
    function pay(bytes32 id);
    function lapse(bytes32 id);
    function deals(bytes32 id);
    function states(bytes32 id);
}

/// Returns shell functions that stand for `npm install` and `forge`, and download nothing.
pub fn offline_tools() -> String {
    let js = repository().join("e2e/clients/js");
    format!(
        r#"npm() {{ mkdir -p node_modules/@openzeppelin; cp -r {js}/node_modules/@openzeppelin/contracts-5 node_modules/@openzeppelin/contracts; }}
        forge() {{ HOME=$PWD {js}/node_modules/@foundry-rs/forge-linux-amd64/bin/forge "$@" --use {js}/forge/solc.cjs --offline >forge.log 2>&1; }}
        "#,
        js = js.display()
    )
}

/// Compiles the sample as its page says, and returns the creation code of `Delivery` and of `Payment`.
pub async fn compile() -> anyhow::Result<[Vec<u8>; 2]> {
    let shell = Shell::new()?;
    let commands = &Page::read("guides/links.md")?
        .section("## Send a message")?
        .blocks("sh")?[0];
    shell.run_commands(&(offline_tools() + commands), BOUND).await?;
    let [delivery, payment] = ["Delivery", "Payment"].map(|name| {
        let file = shell.folder().join(format!("contracts/out/Trade.sol/{name}.json"));
        let artifact: Value = serde_json::from_slice(&std::fs::read(file)?)?;
        anyhow::Ok(hex::decode(
            artifact["bytecode"]["object"].as_str().context("read the code")?,
        )?)
    });
    Ok([delivery?, payment?])
}

/// Returns the id of the deal that `seller` offers with `salt`.
pub fn deal_id(seller: Address, salt: B256) -> B256 {
    keccak256((seller, salt).abi_encode())
}

/// An account that has deployed a token and one of the sample's contracts.
#[derive(Debug)]
pub struct Trader {
    pub rpc: Rpc,
    pub chain_id: u64,
    pub account: Account,
    pub token: Address,
    pub contract: Address,
    nonce: u64,
}

impl Trader {
    /// Deploys a token, and the contract with this `code` for it. `account` must have sent nothing.
    pub async fn deploy(rpc: Rpc, account: Account, code: &[u8]) -> anyhow::Result<Self> {
        let token = token::deploy(&account, &rpc, "TEA", U256::from(SUPPLY)).await?;
        let (raw, hash) = account.sign(
            1,
            TxKind::Create,
            [code, &token.abi_encode()].concat().into(),
            5_000_000,
        );
        rpc.send_raw(&raw).await?;
        Ok(Self {
            contract: rpc
                .mined(hash, BOUND)
                .await?
                .contract_address
                .context("deploy the contract")?,
            chain_id: rpc.quantity("eth_chainId", json!([])).await?,
            rpc,
            account,
            token,
            nonce: 2,
        })
    }

    /// Tells the contract about that of `peer`, and lets it take the account's tokens.
    pub async fn pair_with(&mut self, peer: &Self) -> anyhow::Result<()> {
        ensure!(
            self.send(
                self.contract,
                [pairCall::new((U256::from(peer.chain_id), peer.contract))]
            )
            .await?
                == 1
        );
        ensure!(
            self.send(self.token, [approveCall::new((self.contract, U256::MAX))])
                .await?
                == 1
        );
        Ok(())
    }

    /// Signs a call with the account's next nonce, and returns it as hex with its hash.
    pub fn sign(&mut self, to: Address, call: &impl SolCall) -> (String, B256) {
        let nonce = self.nonce;
        self.nonce += 1;
        self.account
            .sign(nonce, TxKind::Call(to), call.abi_encode().into(), 1_000_000)
    }

    /// Sends calls at once, and returns how many have succeeded.
    pub async fn send(&mut self, to: Address, calls: impl IntoIterator<Item = impl SolCall>) -> anyhow::Result<usize> {
        let calls = Vec::from_iter(calls);
        self.account = self.account.at(self.rpc.height().await?);
        let mut hashes = vec![];
        for call in calls {
            let (raw, _) = self.sign(to, &call);
            hashes.push(self.rpc.send_raw(&raw).await?);
        }
        let mut successes = 0;
        for hash in hashes {
            successes += usize::from(self.rpc.mined(hash, BOUND).await?.status == "0x1");
        }
        Ok(successes)
    }

    /// Returns the first word that a call returns, or `None` if it fails.
    pub async fn read(&self, to: Address, call: impl SolCall) -> Option<u64> {
        let request = json!([{"to": to, "data": Bytes::from(call.abi_encode())}, "latest"]);
        let output: Bytes = self.rpc.call("eth_call", request).await.ok()?;
        U256::from_be_slice(output.get(..32)?).try_into().ok()
    }
}
