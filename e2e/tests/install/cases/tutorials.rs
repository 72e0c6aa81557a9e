//! Follows the tutorials in the book's order, in one bash with one state directory.
//!
//! Every `sh` block runs, except those under "Before you begin". A `text` block is an excerpt of the output of the `sh`
//! block before it, in which `…` stands for any text. The case is among those of installation because the tutorial for
//! Kubernetes installs an operator for all namespaces, and so needs a cluster of its own.

use std::path::Path;
use std::time::Duration;

use althing_e2e::{Page, Shell, first_missing, repository};
use anyhow::{Context, ensure};
use regex::Regex;

use crate::site::Site;

/// The time limit for all tutorials together. It is below the harness's limit, so that the case can still stop the nodes.
pub(super) const PATIENCE: Duration = Duration::from_secs(720);
/// The section that installs programs, which the test provides instead.
pub(super) const PREPARATION: &str = "## Before you begin";
/// The tutorial that is left to the cases of the example application, because its steps need a browser and Ctrl-C.
const APPLICATION_TUTORIAL: &str = "tutorials/application.md";
/// The namespace that the tutorial for Kubernetes creates.
const NAMESPACE: &str = "grain";
/// The line that separates the outputs of two steps.
const SEPARATOR: &str = "=== next step ===";

/// Merges the error output into the output, as a terminal does. The trap ends background jobs, which would otherwise
/// keep the output open after a failure.
const PROLOGUE: &str = "exec 2>&1\ntrap 'kill $(jobs -p) 2>/dev/null || true' EXIT\n";
/// Prints what a tutorial must leave as it found it: the directory, its files, the variables and functions that pages
/// define, background jobs, and state directories.
const SURROUNDINGS: &str = r#"pwd
ls -A
compgen -v -A function | grep -E '^([[:lower:]]|ETH_)' || true
env | grep '^ALTHING_' | sort
jobs -pr
find "$HOME" "${ALTHING_STATE%/*}" -type d -name identities
"#;
/// Stops the nodes of the further state directories that a failed tutorial has left. `Shell` stops only those of its own.
const STOP_NODES: &str =
    r#"for keys in $(find "$HOME" -type d -name identities); do althing down --yes --state "${keys%/*/*}"; done"#;

/// The parts of an output that differ between runs, each as a pattern and its replacement.
const VARYING: [(&str, &str); 3] = [
    (r"\d{4}-\d{2}-\d{2}", "DATE"),
    (r"PBFT \S+ (\d+ of \d+) \d+", "PBFT LEADER $1 HEIGHT"),
    (r"(sealer|observer) \d+ \d+ \d+", "$1 HEIGHT LAG PEERS"),
];

/// One block of commands, with the excerpts of its output that the page shows.
pub(super) struct Step {
    page: String,
    pub(super) commands: String,
    excerpts: Vec<String>,
}

pub(crate) async fn tutorials_work_in_the_order_of_the_book(site: &Site) -> anyhow::Result<()> {
    ensure!(
        !has_namespace(site).await?,
        "the namespace {NAMESPACE} exists already, and a tutorial creates and deletes one of that name"
    );
    let home = tempfile::tempdir()?;
    let shell = shell(site, home.path())?;
    let offset = shell.run_commands("echo $ALTHING_PORT_OFFSET", PATIENCE).await?;
    let steps = steps(offset.trim().parse()?)?;

    let output = shell.run_commands(&script(&steps), PATIENCE).await;

    let stopped = shell.run_commands(STOP_NODES, PATIENCE).await;
    let output = match output {
        Ok(output) => output,
        Err(error) => {
            let evidence = site.case().within(NAMESPACE).evidence().await;
            let deleted = delete_namespace(site).await;
            anyhow::bail!("{evidence}\ncleaning up: {stopped:?}, {deleted:?}\n{error:#}");
        }
    };
    stopped?;
    check(&steps, &output)
}

/// Returns a shell that has what the sections "Before you begin" ask for. `home` also takes the temporary directories.
fn shell(site: &Site, home: &Path) -> anyhow::Result<Shell> {
    let mut shell = Shell::new()?;
    site.case().install_kubectl(&mut shell)?;
    std::os::unix::fs::symlink(repository().join("crds"), shell.folder().join("crds"))?;
    let clients = repository().join("e2e/clients/js");
    for tool in ["forge", "cast"] {
        let program = clients.join(format!("node_modules/@foundry-rs/{tool}-linux-amd64/bin/{tool}"));
        ensure!(program.is_file(), "{tool} is missing; run scripts/setup.sh npm");
        shell.install(tool, &program)?;
    }
    // These override foundry.toml, so that forge uses the compiler from npm and downloads none.
    shell.set("FOUNDRY_SOLC", clients.join("forge/solc.cjs"));
    shell.set("FOUNDRY_OFFLINE", "true");
    shell.set("NO_COLOR", "1");
    shell.set("HOME", home);
    shell.set("TMPDIR", home);
    Ok(shell)
}

/// Returns the steps of the tutorials in docs/SUMMARY.md. Before the first tutorial and after each one, a further step
/// prints the surroundings.
fn steps(offset: u16) -> anyhow::Result<Vec<Step>> {
    let contents = std::fs::read_to_string(repository().join("docs/SUMMARY.md"))?;
    let link = Regex::new(r"\]\((tutorials/[^)]+)\)")?;
    let surroundings = |page: &str| Step {
        page: page.to_owned(),
        commands: SURROUNDINGS.to_owned(),
        excerpts: vec![],
    };
    let mut steps = vec![surroundings("the start")];
    for found in link.captures_iter(&contents) {
        let name = &found[1];
        if name == APPLICATION_TUTORIAL {
            continue;
        }
        steps.extend(steps_of(name, offset)?);
        steps.push(surroundings(name));
    }
    ensure!(steps.len() > 1, "docs/SUMMARY.md lists no tutorial");
    Ok(steps)
}

/// Returns the steps of the tutorial `name` that follow its preparation, with their ports moved by `offset`.
pub(super) fn steps_of(name: &str, offset: u16) -> anyhow::Result<Vec<Step>> {
    let page = Page::read(name)?;
    let mut steps = vec![];
    // The preparation is the first section of a tutorial, so its blocks are the first ones.
    let skipped = page.section(PREPARATION)?.all_blocks().len();
    for (language, block) in page.all_blocks().into_iter().skip(skipped) {
        let block = with_free_ports(block, offset);
        match language {
            "sh" => steps.push(Step {
                page: name.to_owned(),
                commands: with_wait_for_receipt(block),
                excerpts: vec![],
            }),
            "text" => steps.last_mut().context("a step")?.excerpts.push(block),
            _ => {}
        }
    }
    Ok(steps)
}

/// Returns a bash script that runs the steps, and whose output [`check`] can read.
pub(super) fn script(steps: &[Step]) -> String {
    let commands: Vec<_> = steps.iter().map(|step| step.commands.as_str()).collect();
    PROLOGUE.to_owned() + &commands.join(&format!("echo '{SEPARATOR}'\n"))
}

/// Moves the ports in a block into the shell's own range, which has room for 20 nodes from `offset` on. A second
/// consortium gets the upper half of that range, and a forwarded port its last place.
fn with_free_ports(mut block: String, offset: u16) -> String {
    let second = offset + 10;
    for (written, free) in [
        ("18545", (8545 + offset + 19).to_string()),
        ("127.0.0.1:8545", format!("127.0.0.1:{}", 8545 + offset)),
        ("127.0.0.1:8548", format!("127.0.0.1:{}", 8548 + offset)),
        ("127.0.0.1:8645", format!("127.0.0.1:{}", 8545 + second)),
        ("--port-offset 100", format!("--port-offset {second}")),
        ("ALTHING_PORT_OFFSET=100", format!("ALTHING_PORT_OFFSET={second}")),
    ] {
        block = block.replace(written, &free);
    }
    block
}

/// Makes a request for a receipt wait until the receipt exists, as the first tutorial tells its reader to do: the group
/// needs a few seconds if the stopped node was its leader. Returns other commands unchanged.
pub(super) fn with_wait_for_receipt(commands: String) -> String {
    if !(commands.starts_with("curl") && commands.contains("receipt.json")) {
        return commands;
    }
    format!("for _ in {{1..30}}; do [[ $({commands}) == *status* ]] && break; sleep 1; done\n{commands}")
}

/// Checks that each step printed what its page shows, and that each tutorial cleaned up. The error lists all differences.
pub(super) fn check(steps: &[Step], output: &str) -> anyhow::Result<()> {
    let outputs: Vec<_> = output.split(SEPARATOR).map(str::trim).collect();
    ensure!(outputs.len() == steps.len(), "the shell ended early:\n{output}");
    let at_start = outputs[0];
    let mut varying = vec![];
    for (pattern, placeholder) in VARYING {
        varying.push((Regex::new(pattern)?, placeholder));
    }
    let with_placeholders = |mut text: String| {
        for (pattern, placeholder) in &varying {
            text = pattern.replace_all(&text, *placeholder).into_owned();
        }
        text
    };
    let mut differences = vec![];
    for (step, printed) in steps.iter().zip(outputs) {
        let page = &step.page;
        if step.commands == SURROUNDINGS && printed != at_start {
            differences.push(format!("{page} leaves:\n{printed}\ninstead of:\n{at_start}"));
        }
        for excerpt in &step.excerpts {
            if let Some(missing) = first_missing(excerpt, printed, with_placeholders) {
                let commands = &step.commands;
                differences.push(format!("{page} shows {missing:?}, but\n{commands}printed:\n{printed}"));
            }
        }
    }
    ensure!(differences.is_empty(), "{}", differences.join("\n\n"));
    Ok(())
}

async fn has_namespace(site: &Site) -> anyhow::Result<bool> {
    let question = ["get", "namespace", NAMESPACE, "--ignore-not-found", "--output=name"];
    Ok(!site.kubectl(&question).await?.trim().is_empty())
}

/// Deletes the namespace that a failed tutorial has left on a cluster that outlives the case.
async fn delete_namespace(site: &Site) -> anyhow::Result<()> {
    if site.case().target().is_own() || !has_namespace(site).await? {
        return Ok(());
    }
    let allowed = "althing.dev/allow-delete=true";
    site.plain_kubectl(&["annotate", "--overwrite", "namespace", NAMESPACE, allowed])
        .await?;
    site.plain_kubectl(&["delete", "namespace", NAMESPACE]).await
}
