//! The `bridge` commands, which deploy a token bridge and transfer tokens over it.
//!
//! A bridge locks an ERC-20 token on a foreign chain and mints a wrapped token on a group. Each signing agency runs an
//! agent that signs and delivers the transfers. These commands talk to the two chains directly, so they also work when
//! no agent responds.

pub mod amount;
mod closure;
mod context;
mod expected;
mod propose;
mod review;
mod sign;
mod status;
mod transfer;
mod wording;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use alloy_primitives::{Address, B256};
use althing_bridge::{Artifacts, Key, Party};
use althing_bridge_types::{Side, Sides, is_mistyped};
use althing_planner::name::AgencyName;
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{KeyKind, KeyPurpose};
use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::json;

use self::context::{BridgeContext, Choice};
use crate::backend::Backend;
use crate::key_file;
use crate::terminal::output::{self, Format};

/// Arguments of the `bridge` command.
#[derive(Debug, Args)]
pub struct Options {
    #[command(flatten)]
    choice: Choice,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create the contracts on both chains, and print the Bridge's field `contracts`; after a failure, run it again
    Deploy(Senders),
    /// Lock tokens on the foreign chain, and wait for the wrapped tokens on the group
    Deposit(TransferArgs),
    /// Burn wrapped tokens on the group, and wait for the tokens on the foreign chain
    Withdraw(TransferArgs),
    /// Check the contracts and show their settings, or show the transfers of one transaction
    Status {
        /// The hash of a deposit or a withdrawal
        transaction: Option<B256>,
    },
    /// Deliver a transfer that has enough signatures, at your own cost
    Deliver {
        /// The hash of the deposit or the withdrawal
        transaction: B256,
        /// The key of any account that can send on the destination: PEM, a keystore or hex digits
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
    },
    /// Print a proposed transaction of the bridge's Safe (multisig contract), for its owners to sign
    Propose {
        #[command(subcommand)]
        action: propose::Action,
    },
    /// Show what a proposal does; with --key or --signature, add an owner's signature to its file
    Sign(sign::SignArgs),
    /// Execute a proposal that has enough signatures
    Execute(sign::ExecuteArgs),
}

/// The options that select the accounts which send a command's transactions. They get no rights over the bridge.
#[derive(Debug, Args)]
struct Senders {
    /// The key of an account that pays on the foreign chain: PEM, a keystore or hex digits
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// The agency whose governance account sends on the group [default: the account of --key]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
}

impl Senders {
    async fn keys(&self, backend: &dyn Backend) -> anyhow::Result<Sides<Key>> {
        let foreign = read_key(&self.key)?;
        let home = match &self.agency {
            Some(agency) => ethereum_key(&backend.key(backend.voting_key(&AgencyName::new(agency)?)?).await?)?,
            None => foreign.clone(),
        };
        Ok(Sides { foreign, home })
    }
}

#[derive(Debug, Args)]
struct TransferArgs {
    /// The number of tokens to transfer, such as 1.5, or `all` for the whole balance less the fee
    amount: String,
    /// The key of the account that has the tokens: PEM, a keystore or hex digits
    #[arg(long, value_name = "FILE")]
    key: PathBuf,
    /// The recipient on the other chain [default: the same account]
    #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
    to: Option<Address>,
    /// Exit as soon as the transaction is in a block, without waiting for delivery
    #[arg(long)]
    no_wait: bool,
}

/// Runs a `bridge` subcommand on the backend's namespace. Returns `true` on success; every failure is an error.
pub async fn run(backend: Arc<dyn Backend>, options: &Options, format: Format) -> anyhow::Result<bool> {
    let context = Box::pin(BridgeContext::open(&backend, &options.choice)).await?;
    let result = match &options.command {
        Command::Deploy(senders) => Box::pin(deploy(&*backend, &context, senders, format)).await,
        Command::Deposit(args) => Box::pin(transfer::begin(&context, Side::Foreign, args, format)).await,
        Command::Withdraw(args) => Box::pin(transfer::begin(&context, Side::Home, args, format)).await,
        Command::Status { transaction: None } => Box::pin(status::show(&context, format)).await,
        Command::Status {
            transaction: Some(hash),
        } => Box::pin(transfer::show(&context, *hash, format)).await,
        Command::Deliver { transaction, key } => Box::pin(transfer::deliver(&context, *transaction, key, format)).await,
        Command::Propose { action } => Box::pin(propose::propose(&context, action)).await,
        Command::Sign(args) => Box::pin(sign::sign(&context, args, format)).await,
        Command::Execute(args) => Box::pin(sign::execute(&*backend, &context, args, format)).await,
    };
    for side in Side::BOTH {
        for fault in context.clients[side].faults() {
            output::warning(format!("on {side}, {fault}"));
        }
    }
    result.map(|()| true)
}

async fn deploy(
    backend: &dyn Backend,
    context: &BridgeContext,
    senders: &Senders,
    format: Format,
) -> anyhow::Result<()> {
    let name = &context.declared.name;
    ensure!(
        context.declared.contracts.is_none(),
        "Bridge {name} has spec.contracts already; `{} bridge status` checks them",
        context.program
    );
    if let Some(hazard) = &context.hazard {
        bail!("Bridge {name} is not deployed: {hazard}");
    }
    let settings = context.settings()?;
    let artifacts = Artifacts::find()?;
    let keys = senders.keys(backend).await?;
    let parties = Sides::from_fn(|side| Party {
        client: &context.clients[side],
        key: &keys[side],
    });
    let deployed = althing_bridge::deploy(
        parties,
        context.declared.token,
        &settings,
        &artifacts,
        &output::line_to_stderr,
    );
    let sides = deployed.await?.sides;
    output::line_to_stderr(&format!(
        "Add this field to the spec of Bridge {name}, at every agency. The agents' accounts need coins on the foreign chain, \
         and must be permitted to send on the group: `{program} bridge status` lists them. The bridge is paused until its owners have \
         signed `{program} bridge propose resume`.",
        program = context.program
    ));
    let foreign = sides.foreign.founder.to_string();
    let home = sides.home.founder.to_string();
    match format {
        Format::Json => output::json(&json!({"spec": {"contracts": {"foreign": foreign, "home": home}}})),
        Format::Table => output::text(&format!(
            "  contracts:\n    foreign: \"{foreign}\"\n    home: \"{home}\"\n"
        )),
    }
}

/// Converts the key of an account for signing Ethereum transactions. Fails for a key of the SM edition.
fn ethereum_key(key: &PrivateKey) -> anyhow::Result<Key> {
    anyhow::ensure!(
        key.kind() == KeyKind::Secp256k1,
        "found {}; a bridge needs a secp256k1 key",
        key.kind()
    );
    Ok(Key::new(std::sync::Arc::clone(key.signing_key(KeyPurpose::Account)?)))
}

fn read_key(file: &Path) -> anyhow::Result<Key> {
    let read = || {
        let bytes = key_file::beginning(file)?;
        if let Ok(key) = Key::parse(str::from_utf8(&bytes).unwrap_or_default()) {
            return anyhow::Ok(key);
        }
        let key = key_file::open(KeyPurpose::Account, file, &bytes)?;
        ethereum_key(&key)
    };
    read().with_context(|| format!("read the key in {}", file.display()))
}

/// Parses the recipient address of a transfer. Fails if its capitalisation contradicts its EIP-55 checksum, because
/// tokens sent to a mistyped address are lost.
fn recipient(text: &str) -> Result<Address, &'static str> {
    let address = text.parse().map_err(|_| "expected 0x and 40 hex digits")?;
    (!is_mistyped(address, text))
        .then_some(address)
        .ok_or("its checksum is wrong; look for a typing error")
}
