//! Test fixtures for all crates: local chains run by Foundry's `anvil`, a test token, and a bridge deployed between two
//! such chains. `scripts/setup.sh npm bridge` installs what they need.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use alloy_primitives::{Address, B256, Bytes, TxKind, U256, keccak256};
use alloy_sol_types::{SolCall, SolValue, sol};
use althing_bridge_types::{Fee, Limits, Settings, Side, Sides, Signer, Token};
use anyhow::Context;
use serde_json::{Value, json};

use crate::abi::{Call, Erc20, Hook};
use crate::deploy::charter;
use crate::proposal::Proposed;
use crate::rpc::{Block, Client, Receipt};
use crate::safe::SafeState;
use crate::{Artifacts, Deployment, Key, Party, artifacts, deploy, script};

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

/// Returns bridge settings with these signers, limits that admit the whole supply, and the lowest fee. The agencies are named `agency-a`, `agency-b` and so on.
pub fn settings(signers: &[Key], threshold: u8) -> Settings {
    let signer = |(key, letter): (&Key, char)| Signer {
        agency: format!("agency-{letter}"),
        account: key.address(),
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

/// Resumes the new contracts on both sides, as their agents would. `signers` sign that, and `sender` pays for it.
pub async fn resume(
    clients: &Sides<Client>,
    deployment: &Deployment,
    signers: &[Key],
    sender: &Key,
) -> anyhow::Result<()> {
    for side in Side::BOTH {
        let contracts = &deployment.sides[side];
        let safe = SafeState::read(&clients[side], contracts.safe, Block::Latest).await?;
        let call = Call::new(contracts.hook, &Hook::setPausedCall { paused: false });
        let mut proposed = Proposed::new(side, contracts, safe.nonce, vec![call]);
        for key in signers {
            proposed.sign(deployment, key)?;
        }
        let execution = proposed.execution(deployment, &safe).context("too few signers")?;
        clients[side].transact(sender, &execution).await?;
    }
    Ok(())
}

/// A bridge deployed between two `anvil` test chains, without agents.
#[derive(Debug)]
pub struct TwoAnvils {
    pub anvils: Sides<Anvil>,
    pub clients: Sides<Client>,
    pub deployment: Deployment,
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

    /// Starts both chains, funds the signers on each, and deploys the token and the bridge, which `keys` then resume.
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
        resume(&clients, &deployment, keys, &user).await?;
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
