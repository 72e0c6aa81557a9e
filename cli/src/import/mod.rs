//! The `althing import fisco` command, which writes manifests for a new consortium with the same agencies, nodes,
//! groups and settings as an existing FISCO BCOS 2.x chain.
//!
//! ```text
//! folders ─▶ scan ─▶ settings (parse) ─▶ chain (names, members) ─▶ render ─▶ validate as `up` does ─▶ new files
//! ```
//!
//! The command reads only configuration files and certificates, never a private key or a ledger.
//!
//! The module `accounts` has the other subcommand, `import accounts`.

mod accounts;
mod chain;
mod render;
mod scan;
mod settings;

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use althing_planner::manifest::{self, SourceFile};
use althing_planner::name::{ConsortiumName, Namespace};
use anyhow::{Context, anyhow, ensure};
use clap::Subcommand;

use self::chain::Chain;
use crate::terminal::output::{self, Format};

const NOT_CONVERTED: &str =
    "Keys and ledgers are not converted: every node and agency gets new keys, and every group begins at block 0.";

/// The subcommands of `althing import`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write manifests from the folders of FISCO BCOS 2.x's build_chain.sh or generator; keys and ledgers are not converted
    Fisco {
        /// A folder with the folders of all nodes below it
        #[arg(value_name = "DIR")]
        folder: PathBuf,
        /// The folder for the manifests, which must be new or empty
        #[arg(short = 'f', long = "manifests", value_name = "DIR", default_value = "manifests")]
        out: PathBuf,
        /// The name of the consortium and its namespace
        #[arg(long, default_value = "fisco")]
        name: String,
    },
    /// Print spec.genesis.accounts from a genesis file of geth or Besu, or a chain specification of Parity
    Accounts {
        /// The JSON file; - is the standard input
        file: PathBuf,
    },
}

/// Runs a subcommand of `althing import`, and returns `true` on success.
///
/// # Errors
///
/// Fails if the input cannot be read or converted, or if the result cannot be written.
pub fn run(command: &Command, format: Format) -> anyhow::Result<bool> {
    match command {
        Command::Fisco { folder, out, name } => fisco(folder, out, name, format),
        Command::Accounts { file } => accounts::run(file, format),
    }
}

/// Writes the manifests for the FISCO nodes below `folder` into `out`, and prints a summary.
fn fisco(folder: &Path, out: &Path, name: &str, format: Format) -> anyhow::Result<bool> {
    let name = ConsortiumName::new(name).context("--name")?;
    let found = scan::scan(folder)?;
    let chain = Chain::of(&found)?;
    let files = render::files(&chain, name.as_str());
    manifest::read(&files, &Namespace::new(name.as_str())?).map_err(|errors| {
        let errors: Vec<_> = errors.iter().map(ToString::to_string).collect();
        let folder = folder.display();
        let errors = errors.join("; ");
        anyhow!("the chain in {folder} does not fit into manifests: {errors}; change that value in a copy of its files, and import the copy")
    })?;
    write(out, &files)?;
    let warnings: Vec<_> = found.warnings.iter().chain(&chain.warnings).collect();
    for warning in &warnings {
        output::warning(render::escaped(warning));
    }
    let agencies = chain.agencies.len();
    let nodes = chain.nodes.len();
    let groups = chain.groups.len();
    let out = out.display().to_string();
    match format {
        Format::Json => output::json(&serde_json::json!({
            "out": out, "agencies": agencies, "nodes": nodes, "groups": groups, "warnings": warnings,
        }))?,
        Format::Table => output::text(&format!(
            "Wrote {out} (agencies: {agencies}, nodes: {nodes}, groups: {groups}).\n{NOT_CONVERTED}\n\
             The comments name each setting without a counterpart. Read them, then run: althing up -f {out}\n"
        ))?,
    }
    Ok(true)
}

/// Writes the manifests into the folder `out`, which must be new or empty. `althing up` reads a whole folder, so any
/// existing files would be mixed with them.
fn write(out: &Path, files: &[SourceFile]) -> anyhow::Result<()> {
    let remedy = "name a new or empty folder with -f";
    let listed = fs::create_dir_all(out).and_then(|()| fs::read_dir(out));
    let mut listed = listed.map_err(|error| anyhow!("{}: {error}; {remedy}", out.display()))?;
    ensure!(
        listed.next().is_none(),
        "{} is not empty, and nothing is overwritten; {remedy}",
        out.display()
    );
    for file in files {
        let path = out.join(&file.name);
        let written = File::create_new(&path).and_then(|mut new| new.write_all(file.text.as_bytes()));
        written.map_err(|error| anyhow!("{}: {error}; {remedy}", path.display()))?;
    }
    Ok(())
}
