//! Test fixtures for all crates: local chains run by Foundry's `anvil`, a test token, and a bridge deployed between two
//! such chains. `scripts/setup.sh npm bridge` installs what they need.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use alloy_primitives::{Address, B256, Bytes, TxKind, U256, keccak256};
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_bridge_types::{Fee, Limits, Settings, Side, Sides, Signer, Token};
use anyhow::{Context, bail};
use serde_json::{Value, json};

use crate::abi::{Call, Erc20};
use crate::change::{next_change, resumption};
use crate::deploy::charter;
use crate::rpc::{Block, Client, Receipt};
use crate::safe::{SafeState, SafeTransaction};
use crate::{Artifacts, Deployment, Key, OnChain, Party, artifacts, deploy, read_settings, script};

const ANVIL: &str = "../e2e/clients/js/node_modules/@foundry-rs/anvil-linux-amd64/bin/anvil";
/// The amount that [`deploy_token`] mints for its deployer, in the smallest unit. The token is `TEST`, with 9 decimals.
pub const SUPPLY: u64 = 1_000_000_000_000_000;

sol! {
    /// The functions that `bridge/contracts/TestToken.sol` has in addition to ERC-20.
    interface TestToken {
        /// Selects how transfers behave: 0 is normal, 1 takes a fee of 1%, 2 returns false and moves nothing, and 3
        /// returns no value.
        function adopt(uint8 habit);
        function mint(address to, uint256 amount);
        function repeat(address to, bytes data, uint256 times);
    }

    /// A stranger's contract to which a mailbox delivers any message.
    interface Stray {
        function deliver(address mailbox, uint32 domain, uint256 times);
    }
}

/// A local test chain, run by Foundry's `anvil` on a free port. By default it mines a block for each transaction.
/// Dropping it kills the process.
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

/// Derives a test key whose secret is the Keccak-256 hash of `seed`.
pub fn key(seed: &str) -> anyhow::Result<Key> {
    Ok(Key::from_secret(&keccak256(seed).0)?)
}

/// Returns the seed for the [`key`] of the owner whose agency's agent has the account `agent`.
pub fn owner_seed(agent: Address) -> String {
    format!("owner of {agent}")
}

/// Sets the balance of `account` to 1,000 ether on an `anvil` chain.
pub async fn fund(anvil: &Client, account: Address) -> anyhow::Result<()> {
    let params = json!([account, U256::from(10_u128.pow(21))]);
    Ok(anvil.request::<Value>("anvil_setBalance", params).await.map(drop)?)
}

async fn create(client: &Client, key: &Key, code: &str) -> anyhow::Result<Address> {
    let hash = client.send(key, TxKind::Create, artifacts::own(code)).await?;
    let receipt = client.confirm(hash).await?;
    receipt.contract_address.context("the contract's address")
}

/// Deploys a contract with the interface [`Stray`].
pub async fn deploy_stray(client: &Client, key: &Key) -> anyhow::Result<Address> {
    create(client, key, include_str!("../contracts/Stray.hex")).await
}

/// Deploys the test token on any chain, and gives its deployer [`SUPPLY`].
pub async fn deploy_token(client: &Client, key: &Key) -> anyhow::Result<Address> {
    let token = create(client, key, include_str!("../contracts/TestToken.hex")).await?;
    let to = key.address();
    let amount = U256::from(SUPPLY);
    client
        .transact(key, &Call::new(token, &TestToken::mintCall { to, amount }))
        .await?;
    Ok(token)
}

/// Returns bridge settings with these signers, limits that admit the whole supply, and the lowest fee.
/// The agencies are named `agency-a`, `agency-b` and so on, and their owners' keys follow from [`owner_seed`].
pub fn settings(signers: &[Key], threshold: u8) -> Settings {
    let signer = |(key, letter): (&Key, char)| Signer {
        agency: format!("agency-{letter}"),
        account: key.address(),
        owner: self::key(&owner_seed(key.address())).map_or(Address::ZERO, |it| it.address()),
    };
    Settings {
        signers: signers.iter().zip('a'..).map(signer).collect(),
        threshold,
        limits: Limits {
            minimum: U256::ONE,
            maximum: U256::from(SUPPLY),
            daily: U256::from(SUPPLY),
        },
        withdrawal_fee: Fee {
            flat: U256::ZERO,
            basis_points: 1,
        },
        ..Settings::default()
    }
}

/// Returns the addresses of a bridge, and for each side the transactions with which [`deploy`] creates it: the first creates
/// a contract, and the others are calls to the `Founder`. `deployers` must not have sent a transaction before.
pub fn deployment_transactions(
    deployers: Sides<Address>,
    token: Token,
    settings: &Settings,
) -> anyhow::Result<(Deployment, Sides<Vec<Bytes>>)> {
    let artifacts = Artifacts::find()?;
    let charter = charter(TwoAnvils::CHAIN_IDS, token, settings);
    let code = Sides::from_fn(|side| script::founder_code(deployers[side], &charter.abi_encode().into()));
    let founders = Sides::from_fn(|side| deployers[side].create(0).create2_from_code(B256::ZERO, &code[side]));
    let deployment = Deployment::new(charter.token, TwoAnvils::CHAIN_IDS, founders);
    let transactions = Sides::from_fn(|side| {
        let runs = script::runs(&script::batches(&deployment, side, &charter), &artifacts);
        let runs = runs.iter().map(|run| run.abi_encode().into());
        [script::spawner_code(&code[side])].into_iter().chain(runs).collect()
    });
    Ok((deployment, transactions))
}

/// The owners of a bridge that was deployed with [`settings`].
#[derive(Clone, Copy, Debug)]
pub struct Owners<'a> {
    pub clients: &'a Sides<Client>,
    pub deployment: &'a Deployment,
    /// The keys of agents whose agencies' owners sign.
    pub agents: &'a [Key],
    /// The account that pays for the gas.
    pub sender: &'a Key,
}

impl Owners<'_> {
    /// Has the Safe on `side` make `calls`.
    pub async fn execute(self, side: Side, calls: &[Call]) -> anyhow::Result<Receipt> {
        let contracts = &self.deployment.sides[side];
        let safe = SafeState::read(&self.clients[side], contracts.safe, Block::Latest).await?;
        let transaction = SafeTransaction::new(contracts, safe.nonce, calls);
        let mut signatures = BTreeMap::new();
        for agent in self.agents {
            let key = key(&owner_seed(agent.address()))?;
            signatures.insert(key.address(), key.sign(transaction.hash)?);
        }
        let execution = transaction.execution(&safe, &signatures).context("too few owners")?;
        Ok(self.clients[side].transact(self.sender, &execution).await?)
    }

    /// Executes changes until `side` has the `desired` settings, and returns their number.
    pub async fn change(self, side: Side, desired: &Settings) -> anyhow::Result<usize> {
        for count in 0..10 {
            let on_chain = read_settings(&self.clients[side], self.deployment, side).await?;
            let calls = next_change(self.deployment, side, &on_chain, desired).calls;
            if calls.is_empty() {
                return Ok(count);
            }
            self.execute(side, &calls).await?;
        }
        bail!("the changes do not end")
    }

    /// Resumes both sides in the next epoch.
    pub async fn resume(self) -> anyhow::Result<()> {
        let read = |side| read_settings(&self.clients[side], self.deployment, side);
        let on_chain = Sides {
            foreign: read(Side::Foreign).await?,
            home: read(Side::Home).await?,
        };
        for side in Side::BOTH {
            self.execute(side, &[resumption(self.deployment, side, &on_chain)])
                .await?;
        }
        Ok(())
    }
}

/// A bridge deployed between two `anvil` test chains, without agents.
#[derive(Debug)]
pub struct TwoAnvils {
    pub anvils: Sides<Anvil>,
    pub clients: Sides<Client>,
    pub deployment: Deployment,
    /// The settings after the first resumption.
    pub opened: Sides<OnChain>,
    /// The key of the account that deployed the bridge and the token, derived from the seed `user`. It starts with all
    /// tokens and has approved the router to spend them.
    pub user: Key,
}

impl TwoAnvils {
    /// The ids of the two test chains. The home chain's id exceeds 32 bits, as a group's may.
    pub const CHAIN_IDS: Sides<u64> = Sides {
        foreign: 31_337,
        home: 1 << 40,
    };

    /// Starts both chains, funds the signers on each, and deploys the token and the bridge, which the owners of `keys` then resume.
    /// `options` are passed to the foreign chain's `anvil`.
    pub async fn start(settings: &Settings, keys: &[Key], options: &[&str]) -> anyhow::Result<Self> {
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
        let mut chains = Self {
            opened: Sides::default(),
            anvils,
            clients,
            deployment,
            user,
        };
        chains.owners(keys).resume().await?;
        for side in Side::BOTH {
            chains.opened[side] = read_settings(&chains.clients[side], &deployment, side).await?;
        }
        Ok(chains)
    }

    /// Returns the owners of the agencies whose agents have these keys. The user pays for their transactions.
    pub const fn owners<'a>(&'a self, agents: &'a [Key]) -> Owners<'a> {
        Owners {
            clients: &self.clients,
            deployment: &self.deployment,
            agents,
            sender: &self.user,
        }
    }

    /// Begins a transfer of the user's tokens.
    pub async fn transfer(&self, origin: Side, recipient: Address, amount: u64) -> Result<Receipt, crate::rpc::Error> {
        let call = self.deployment.transfer(origin, recipient, U256::from(amount));
        self.clients[origin].transact(&self.user, &call).await
    }
}
