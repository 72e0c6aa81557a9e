//! The commands `bridge sign` and `bridge execute`, with which the owners of a bridge approve a proposal and anybody sends it.

use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};

use alloy_primitives::{Address, B256, FixedBytes};
use althing_bridge::proposal::{Proposal, Proposed};
use althing_bridge::rpc::Error;
use althing_bridge::safe::SafeState;
use althing_bridge::{Deployment, Key, Signature};
use anyhow::{Context, bail, ensure};
use clap::Args;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use serde_json::json;

use super::context::BridgeContext;
use super::review::{Review, failure, review, signers};
use super::{Senders, read_key, recipient};
use crate::backend::Backend;
use crate::describe_error;
use crate::terminal::output::{self, Format};

/// The size of the largest proposal that is read. A transaction of Ethereum has at most 128 KiB.
const FILE_BYTES_MAX: u64 = 1 << 20;

#[derive(Debug, Args)]
pub(super) struct SignArgs {
    /// The proposal, which gets the signature
    file: PathBuf,
    /// Sign with this key of an owner: PEM, a keystore or hex digits
    #[arg(long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Add a signature that an HSM or an offline machine has made of a digest that this command has printed: r, s and v in hex
    #[arg(long = "signature", value_name = "HEX", conflicts_with = "key")]
    signatures: Vec<FixedBytes<65>>,
    /// The account to which the fees or a refund must go [default for a refund: the transfer's refund address]
    #[arg(long, value_name = "ADDRESS", value_parser = recipient)]
    payee: Option<Address>,
    /// Sign even a proposal that can give away all tokens: a release, other calls, or a change that your manifest does not declare
    #[arg(long)]
    unrestricted: bool,
}

#[derive(Debug, Args)]
pub(super) struct ExecuteArgs {
    /// One or more copies of the proposal, whose signatures are combined
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    #[command(flatten)]
    senders: Senders,
}

/// Describes and checks a proposal. Then adds the signatures that `args` gives, or else prints the digests to sign.
///
/// A transaction that fails its checks does not keep the other from being signed. A chain that is down must not keep the
/// other one open.
pub(super) async fn sign(context: &BridgeContext, args: &SignArgs, format: Format) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let mut proposal = read(&args.file, &deployment)?;
    let unsigned = proposal.clone();
    let key = args.key.as_deref().map(read_key).transpose()?;
    let say = |text: &str| {
        if format == Format::Table {
            return output::text(text);
        }
        output::line_to_stderr(text.trim_end());
        Ok(())
    };
    let mut failures = Vec::new();
    for proposed in &mut proposal.transactions {
        let side = proposed.chain;
        let signed = match review(context, &deployment, proposed, args.payee).await {
            Ok(review) => {
                say(&review.text)?;
                sign_one(context, &deployment, proposed, &review, key.as_ref(), args)
            }
            Err(error) => Err(error),
        };
        match signed {
            Ok(report) => say(&report)?,
            Err(error) => failures.push(format!("not signed for {side}: {}", describe_error(&error))),
        }
    }
    if proposal != unsigned {
        std::fs::write(&args.file, proposal.render()).with_context(|| format!("write {}", args.file.display()))?;
    }
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    if format == Format::Json {
        output::json(&proposal)?;
    }
    Ok(())
}

/// Adds a signature to a transaction that has passed its review, and returns a line that reports the result.
fn sign_one(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &mut Proposed,
    review: &Review,
    key: Option<&Key>,
    args: &SignArgs,
) -> anyhow::Result<String> {
    let safe = &review.safe;
    check_nonce(proposed, safe)?;
    if let Some(objection) = &review.objection {
        ensure!(!review.is_routine, "{objection}");
        ensure!(
            args.unrestricted,
            "{objection}. To sign it anyway, check every call above, and add --unrestricted"
        );
    }
    let digest = proposed.transaction(deployment).hash;
    let (signer, signature) = match key {
        Some(key) => {
            let account = key.address();
            ensure!(safe.owners.contains(&account), "{account} is not an owner of the Safe");
            confirm()?;
            (account, key.sign(digest)?)
        }
        None if args.signatures.is_empty() => {
            return Ok(format!(
                "Not signed. Add --key FILE, or sign the digest {digest} elsewhere and add --signature.\n"
            ));
        }
        None => {
            let given = args.signatures.iter().map(|it| Signature::from_bytes(&it.0));
            let mut signed = given.filter_map(|it| Some((it.signer(digest)?, it)));
            let of_owner = signed.find(|(signer, _)| safe.owners.contains(signer));
            of_owner.with_context(|| {
                format!("no --signature is an owner's signature of the digest {digest} itself, without a prefix, and with v 27 or 28")
            })?
        }
    };
    proposed.add(signer, signature);
    Ok(format!(
        "Signed for {}. It now has {}.\n",
        proposed.chain,
        signers(context, proposed, safe)
    ))
}

/// Asks a person at a terminal whether to sign what was just described. The name of a file says nothing about its content.
fn confirm() -> anyhow::Result<()> {
    if !std::io::stdin().is_terminal() {
        return Ok(());
    }
    let is_agreed = crate::terminal::output::ask("Sign this? A signature cannot be withdrawn.")?;
    ensure!(is_agreed, "you have declined");
    Ok(())
}

/// Executes the transactions of a proposal. A failure or a delay on one chain does not hold up the other.
pub(super) async fn execute(
    backend: &dyn Backend,
    context: &BridgeContext,
    args: &ExecuteArgs,
    format: Format,
) -> anyhow::Result<()> {
    let deployment = context.deployment()?;
    let keys = args.senders.keys(backend).await?;
    let (first, others) = args.files.split_first().context("name a proposal")?;
    let mut proposal = read(first, &deployment)?;
    for file in others {
        let merged = proposal.merge(read(file, &deployment)?);
        merged.with_context(|| format!("{} cannot be used", file.display()))?;
    }
    let mut executed = Vec::new();
    let mut failures = Vec::new();
    let attempts = proposal.transactions.iter();
    let attempts =
        attempts.map(|it| execute_one(context, &deployment, it, &keys[it.chain]).map(|result| (it.chain, result)));
    let mut attempts: FuturesUnordered<_> = attempts.collect();
    while let Some((side, result)) = attempts.next().await {
        match result {
            Ok(hash) if format == Format::Json => executed.push(json!({"chain": side, "transaction": hash})),
            Ok(hash) => output::text(&format!("executed on {side}, in transaction {hash}\n"))?,
            Err(error) => failures.push(format!("not executed on {side}: {}", describe_error(&error))),
        }
    }
    if format == Format::Json {
        output::json(&executed)?;
    }
    failures.sort();
    ensure!(failures.is_empty(), "{}", failures.join("; "));
    Ok(())
}

async fn execute_one(
    context: &BridgeContext,
    deployment: &Deployment,
    proposed: &Proposed,
    key: &Key,
) -> anyhow::Result<B256> {
    let safe = context.safe(deployment, proposed.chain).await?;
    check_nonce(proposed, &safe)?;
    let Some(call) = proposed
        .transaction(deployment)
        .execution(&safe, &proposed.signatures())
    else {
        bail!("it has {}", signers(context, proposed, &safe));
    };
    match context.clients[proposed.chain].transact(key, &call).await {
        // The Safe hides the reason for which one of its calls has failed.
        Err(Error::Reverted(why)) => bail!("{}", failure(context, deployment, proposed).await.unwrap_or(why)),
        receipt => Ok(receipt?.transaction_hash),
    }
}

fn read(file: &Path, deployment: &Deployment) -> anyhow::Result<Proposal> {
    let read = || {
        let mut bytes = Vec::new();
        std::fs::File::open(file)?
            .take(FILE_BYTES_MAX)
            .read_to_end(&mut bytes)?;
        anyhow::Ok(Proposal::parse(&bytes, deployment)?)
    };
    read().with_context(|| format!("{} cannot be used", file.display()))
}

/// Fails unless the transaction can be executed next. A signature for a later nonce could be kept, and used long afterwards.
fn check_nonce(proposed: &Proposed, safe: &SafeState) -> anyhow::Result<()> {
    ensure!(
        proposed.nonce == safe.nonce,
        "the proposal has the nonce {}, and the Safe now needs {}. Unless it has already been executed there, propose it again",
        proposed.nonce,
        safe.nonce
    );
    Ok(())
}
