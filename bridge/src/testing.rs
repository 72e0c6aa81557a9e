//! Real chains for the tests of all crates: anvil, a token, and a bridge between two anvils. `scripts/setup.sh npm bridge` installs them.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use alloy_primitives::{Address, TxKind, U256, keccak256};
use alloy_sol_types::sol;
use althing_bridge_types::{Settings, Side, Sides, Signer};
use anyhow::Context;
use serde_json::{Value, json};

use crate::abi::{Call, Erc20};
use crate::rpc::{Client, Receipt};
use crate::{Artifacts, Deployment, Key, Party, artifacts, deploy};

const ANVIL: &str = "../e2e/clients/js/node_modules/@foundry-rs/anvil-linux-amd64/bin/anvil";
/// The tokens that [`deploy_token`] gives its deployer. The token is `TEST`, with 9 decimals.
pub const SUPPLY: u64 = 1_000_000_000_000_000;

sol! {
    /// Of `bridge/contracts/TestToken.sol`, beside ERC-20.
    interface TestToken {
        /// 0 is plain, 1 takes 1 %, 2 returns false and moves nothing, 3 returns nothing.
        function adopt(uint8 habit);
        function mint(address to, uint256 amount);
        function twice(address to, bytes data);
    }
}

/// An anvil on a free port, which ends with this value. It makes a block for each transaction unless its options say otherwise.
#[derive(Debug)]
pub struct Anvil {
    pub url: String,
    pub chain_id: u64,
    process: Child,
}

impl Anvil {
    pub fn start(chain_id: u64, options: &[&str]) -> anyhow::Result<Self> {
        let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join(ANVIL));
        command.args(["--port", "0", "--chain-id", &chain_id.to_string()]);
        let spawned = command
            .args(options)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn();
        let mut anvil = Self {
            url: String::new(),
            chain_id,
            process: spawned.context("start anvil; scripts/setup.sh npm installs it")?,
        };
        let output = anvil.process.stdout.take().context("anvil's output")?;
        let mut lines = BufReader::new(output).lines().map_while(Result::ok);
        let address = lines.find_map(|line| Some(line.strip_prefix("Listening on ")?.to_owned()));
        anvil.url = format!("http://{}", address.context("anvil ended before it listened")?);
        // It logs every request, and would stop at a full pipe.
        std::thread::spawn(move || lines.count());
        Ok(anvil)
    }

    pub fn client(&self) -> anyhow::Result<Client> {
        Client::of_urls(self.chain_id, &self.url)
    }
}

impl Drop for Anvil {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The key that `seed` names. Its secret is the Keccak-256 of `seed`.
pub fn key(seed: &str) -> anyhow::Result<Key> {
    Ok(Key::from_secret(&keccak256(seed).0)?)
}

/// Gives an account 1,000 ether on an anvil.
pub async fn fund(anvil: &Client, account: Address) -> anyhow::Result<()> {
    let params = json!([account, U256::from(10_u128.pow(21))]);
    Ok(anvil.request::<Value>("anvil_setBalance", params).await.map(drop)?)
}

/// Deploys the test token on any chain, and gives its deployer [`SUPPLY`].
pub async fn deploy_token(client: &Client, key: &Key) -> anyhow::Result<Address> {
    let code = artifacts::own(include_str!("../contracts/TestToken.hex"));
    let receipt = client.confirm(client.send(key, TxKind::Create, code).await?).await?;
    let token = receipt.contract_address.context("the token's address")?;
    let to = key.address();
    let amount = U256::from(SUPPLY);
    client
        .transact(key, &Call::new(token, &TestToken::mintCall { to, amount }))
        .await?;
    Ok(token)
}

/// Settings without limits. The agencies are `agency-a` and so on.
pub fn settings(signers: &[Key], threshold: u8) -> Settings {
    let signer = |(key, letter): (&Key, char)| Signer {
        agency: format!("agency-{letter}"),
        account: key.address(),
    };
    Settings {
        signers: signers.iter().zip('a'..).map(signer).collect(),
        threshold,
        ..Settings::default()
    }
}

/// A deployed bridge between two anvils, without agents.
#[derive(Debug)]
pub struct TwoAnvils {
    pub anvils: Sides<Anvil>,
    pub clients: Sides<Client>,
    pub deployment: Deployment,
    /// It has deployed everything, holds all tokens, and has approved the lock for them. Its seed is `user`.
    pub user: Key,
}

impl TwoAnvils {
    /// The second has more than 32 bits, as a group's may.
    pub const CHAIN_IDS: Sides<u64> = Sides {
        foreign: 31_337,
        home: 1 << 40,
    };

    /// The signers get ether on both chains. `options` are those of the foreign anvil.
    pub async fn start(settings: &Settings, options: &[&str]) -> anyhow::Result<Self> {
        let anvils = Sides {
            foreign: Anvil::start(Self::CHAIN_IDS.foreign, options)?,
            home: Anvil::start(Self::CHAIN_IDS.home, &[])?,
        };
        let foreign = anvils.foreign.client()?;
        let home = anvils.home.client()?;
        let user = key("user")?;
        let clients = Sides { foreign, home };
        for account in settings.signers.iter().map(|it| it.account).chain([user.address()]) {
            for side in Side::BOTH {
                fund(&clients[side], account).await?;
            }
        }
        let token = deploy_token(&clients.foreign, &user).await?;
        let parties = Sides::from_fn(|side| Party {
            client: &clients[side],
            key: &user,
        });
        let deployment = deploy(parties, token, settings, &Artifacts::find()?, &|_| ()).await?;
        let spender = deployment.sides.foreign.router;
        let amount = U256::MAX;
        let approve = Call::new(token, &Erc20::approveCall { spender, amount });
        clients.foreign.transact(&user, &approve).await?;
        Ok(Self {
            anvils,
            clients,
            deployment,
            user,
        })
    }

    /// Begins a transfer of the user's tokens.
    pub async fn transfer(&self, origin: Side, recipient: Address, amount: u64) -> Result<Receipt, crate::rpc::Error> {
        let call = self.deployment.transfer(origin, recipient, U256::from(amount));
        self.clients[origin].transact(&self.user, &call).await
    }
}
