//! The files of a release, used as the tutorials say. `make test-release` runs these cases on `dist/`.

use std::path::{Path, PathBuf};
use std::time::Instant;

use althing_e2e::{Page, Shell, cache, complete_shipment, run};
use anyhow::{Context, ensure};
use tokio::process::Command;

use super::tutorials::{PATIENCE, PREPARATION, check, script, steps_of, with_wait_for_receipt};
use crate::site::{Site, program_of_the_cache};

const FIRST_TUTORIAL: &str = "tutorials/first-ledger.md";
const KUBERNETES_TUTORIAL: &str = "tutorials/kubernetes.md";

/// Runs `$HOME/script` as an ordinary user in the root file system `$1`, with `$2` as that user's home. `unshare` gives
/// it a network of its own, and ends all its processes with it.
const ENTER: &str = r#"
ip link set lo up
mount --bind -o ro "$1" "$1"
mount --bind "$2" "$1/home"
mount --rbind /dev "$1/dev"
mount -t proc proc "$1/proc"
mount -t tmpfs tmpfs "$1/tmp"
chown -R 1000:1000 "$2"
chroot --userspec=1000:1000 "$1" env -i -C /home HOME=/home PATH=/usr/bin:/bin bash -e -u -o pipefail script
"#;
const HAS_NO_TOOLS: &str =
    "for tool in cc gcc cargo python3 python make git; do if type -P $tool; then exit 1; fi; done\n";

/// Returns the path in a variable that `scripts/release/test.sh` sets.
fn given(variable: &str) -> anyhow::Result<PathBuf> {
    let path = std::env::var_os(variable).with_context(|| format!("{variable} is not set; run make test-release"))?;
    Ok(path.into())
}

/// Runs `commands` in a minimal Debian, in a home folder that has only the archive. Returns their output.
async fn in_clean_debian(commands: &str) -> anyhow::Result<String> {
    let archive = given("ALTHING_ARCHIVE")?;
    let home = tempfile::tempdir()?;
    std::fs::copy(
        &archive,
        home.path().join(archive.file_name().context("the archive's name")?),
    )?;
    let name = archive.to_string_lossy();
    let commands = if name.ends_with("arm64.tar.gz") {
        commands.replace("amd64", "arm64")
    } else {
        commands.to_owned()
    };
    std::fs::write(home.path().join("script"), format!("{HAS_NO_TOOLS}{commands}"))?;
    let mut command = Command::new("unshare");
    command
        .args([
            "--mount",
            "--net",
            "--pid",
            "--fork",
            "--kill-child",
            "sh",
            "-ec",
            ENTER,
            "enter",
        ])
        .args([&cache()?.join("debian-root"), home.path()])
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    run(&mut command, PATIENCE).await
}

/// Returns the commands with which the first tutorial unpacks and installs the archive.
fn installation() -> anyhow::Result<String> {
    let blocks = Page::read(FIRST_TUTORIAL)?.section(PREPARATION)?.blocks("sh")?;
    let found = blocks.into_iter().find(|block| block.contains("install.sh"));
    found.context("the first tutorial does not install the archive")
}

pub(crate) async fn archive_runs_the_first_tutorial_in_a_clean_debian(_site: &Site) -> anyhow::Result<()> {
    let steps = steps_of(FIRST_TUTORIAL, 0)?;
    let output = in_clean_debian(&(installation()? + &script(&steps))).await?;
    check(&steps, &output)?;

    // This is the shortest way from the archive to a receipt.
    let sending = Page::read(FIRST_TUTORIAL)?.section("## Send a transaction")?;
    let requests = sending.blocks("sh")?[..2].concat();
    let requests = requests.lines().map(|line| with_wait_for_receipt(format!("{line}\n")));
    let requests: String = requests.collect();
    let versions =
        "for program in althing-node althing-bridge althing-signer kubectl-althing; do $program --version; done";
    let commands = format!(
        "{}althing up -f deploy/samples/quickstart\n{requests}{versions}",
        installation()?
    );
    let begun = Instant::now();
    let output = in_clean_debian(&commands).await?;
    eprintln!("    from the archive to the first receipt: {:.1?}", begun.elapsed());
    ensure!(
        output.contains(r#""status":"0x1""#),
        "there is no receipt in:\n{output}"
    );
    Ok(())
}

pub(crate) async fn install_script_refuses_a_damaged_archive(_site: &Site) -> anyhow::Result<()> {
    for damage in ["echo >>althing-node", "rm deploy/samples/quickstart/requests/send.json"] {
        let commands = format!("tar xzf *.tar.gz\ncd althing-*/\n{damage}\n./install.sh 2>&1 || echo refused\nls -A ~");
        let output = in_clean_debian(&commands).await?;
        ensure!(
            output.contains("damaged or missing") && output.contains("refused"),
            "{output}"
        );
        ensure!(!output.contains(".local"), "something was installed:\n{output}");
    }
    Ok(())
}

/// Runs the example application in the unpacked archive, with the programs that were installed from that archive.
pub(crate) async fn archive_runs_the_example_application(_site: &Site) -> anyhow::Result<()> {
    let example = given("ALTHING_UNPACKED")?.join("examples/shipment");
    complete_shipment(&example).await
}

/// Follows the tutorial in the unpacked archive, but installs the operator from the packaged charts, as the guide to
/// installation does with their folders.
pub(crate) async fn packaged_charts_and_images_run_the_kubernetes_tutorial(site: &Site) -> anyhow::Result<()> {
    let mut shell = Shell::new()?;
    site.case().install_kubectl(&mut shell)?;
    shell.install("helm", &program_of_the_cache("helm4")?)?;
    shell.set("HOME", shell.folder());
    let offset = shell.run_commands("echo $ALTHING_PORT_OFFSET", PATIENCE).await?;
    let mut steps = steps_of(KUBERNETES_TUTORIAL, offset.trim().parse()?)?;

    let archive = given("ALTHING_ARCHIVE")?;
    let install = helm_installation(archive.parent().context("the release's folder")?)?;
    let first = &mut steps.first_mut().context("a step")?.commands;
    let wait = first.lines().last().context("a command that waits for the operator")?;
    *first = format!("cd '{}'\n{install}{wait}\n", given("ALTHING_UNPACKED")?.display());
    let last = &mut steps.last_mut().context("a step")?.commands;
    let uninstall = "kubectl delete -k deploy/kustomize/overlays/hosted";
    ensure!(last.contains(uninstall), "the tutorial does not remove the operator");
    *last = last.replace(uninstall, "helm uninstall althing --namespace althing-system");

    let output = shell.run_commands(&script(&steps), PATIENCE).await?;
    check(&steps, &output)
}

/// Returns the guide's commands for Helm, with the packaged charts in `release` and the images that the cluster has.
/// The operator watches all namespaces, as the tutorial's does, because the tutorial creates its namespace later.
fn helm_installation(release: &Path) -> anyhow::Result<String> {
    let mut commands = Page::read("guides/install.md")?
        .section("## Install with Helm")?
        .commands()?;
    for chart in ["althing-crds", "althing"] {
        let package = release.join(format!("{chart}-{}.tgz", env!("CARGO_PKG_VERSION")));
        let folder = format!(" charts/{chart}");
        ensure!(commands.contains(&folder), "the guide does not install{folder}");
        commands = commands.replace(&folder, &format!(" '{}'", package.display()));
    }
    let listed = "'watch.namespaces={trade}'";
    ensure!(commands.contains(listed), "the guide does not set {listed}");
    commands = commands.replace(listed, "watch.allNamespaces=true");
    Ok(commands.replace("registry.example.com", "localhost"))
}
