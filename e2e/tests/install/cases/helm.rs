//! Both charts by both Helms: what they do to the operator never reaches a ledger.

use std::time::Duration;

use althing_e2e::operator::Watchdog;
use anyhow::{Context, ensure};

use crate::site::{Form, Helm, SAMPLE, Site};
use crate::snapshot;

/// How long a group of four may stand still while operators come and go: it should not notice.
const PAUSE: Duration = Duration::from_secs(20);
/// The charts.
const DEFINITIONS: &str = "charts/althing-crds";
const OPERATOR: &str = "charts/althing";
/// The Helm value that the upgrade changes.
const CHANGE: [&str; 2] = ["--set", "log.level=debug"];

pub(crate) async fn helm_4_release_lifecycle_leaves_ledgers_untouched(site: &Site) -> anyhow::Result<()> {
    life(site, Helm::Four).await?;
    definitions_are_upgraded_when_another_tool_wrote_them(site).await
}

async fn definitions_are_upgraded_when_another_tool_wrote_them(site: &Site) -> anyhow::Result<()> {
    let page = std::fs::read_to_string(althing_e2e::repository().join("docs/guides/upgrade.md"))?;
    let heading = "\n### Upgrade the CRDs and the operator\n";
    let (_, section) = page.split_once(heading).context("the section on upgrades")?;
    let definition = "crd/ledgernodes.althing.dev";
    let older = r#"[{"op": "add", "path": "/spec/versions/0/schema/openAPIV3Schema/description", "value": "OLDER"}]"#;
    for program in ["helm ", "kubectl "] {
        site.kubectl(&["patch", definition, "--field-manager=other", "--type=json", "-p", older])
            .await?;
        let command = section.lines().find_map(|line| line.strip_prefix(program));
        let arguments: Vec<_> = command.context(program)?.split(' ').collect();
        match program {
            "helm " => drop(site.helm(Helm::Four, &arguments).await?),
            _ => site.plain_kubectl(&arguments).await?,
        }
        let found = site.kubectl(&["get", definition, "--output=json"]).await?;
        ensure!(!found.contains("OLDER"), "{arguments:?} left the older definition");
    }
    Ok(())
}

pub(crate) async fn helm_3_does_the_same_with_an_operator_of_one_namespace(site: &Site) -> anyhow::Result<()> {
    life(site, Helm::Three).await
}

async fn life(site: &Site, helm: Helm) -> anyhow::Result<()> {
    site.has_reference().await?;
    if site.form() == Form::Namespaced {
        site.kubectl(&["create", "namespace", SAMPLE]).await?;
    }
    install(site, helm).await?;
    site.apply_sample().await?;
    site.is_whole().await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;
    let watchdog = Watchdog::start(&site.ledger(1)).await?;
    let traces = site.traces().await?;
    let system = site.form().system();
    let log_level = "{.spec.template.spec.containers[0].env[?(@.name=='ALTHING_LOG')].value}";

    let upgrade = [
        "upgrade",
        "althing",
        OPERATOR,
        "--namespace",
        system,
        "--wait",
        "--reset-then-reuse-values",
    ];
    site.helm(helm, &["upgrade", "althing-crds", DEFINITIONS, "--wait"])
        .await?;
    site.helm(helm, &[&upgrade[..], &CHANGE].concat()).await?;
    ensure!(
        site.operator(log_level).await? == "debug",
        "the upgrade changed nothing"
    );
    site.is_whole().await?;
    site.is_untouched(&traces, "the upgrade").await?;

    site.helm(helm, &["rollback", "althing", "1", "--namespace", system, "--wait"])
        .await?;
    site.helm(helm, &["rollback", "althing-crds", "1", "--wait"]).await?;
    ensure!(
        site.operator(log_level).await? == "info",
        "the rollback changed nothing"
    );
    site.is_whole().await?;
    site.is_untouched(&traces, "the rollback").await?;

    site.helm(helm, &["uninstall", "althing", "--namespace", system, "--wait"])
        .await?;
    site.helm(helm, &["uninstall", "althing-crds", "--wait"]).await?;
    site.is_past_block_1().await?;
    site.is_untouched(&traces, "the uninstallation").await?;

    install(site, helm).await?;
    site.is_whole().await?;
    site.is_untouched(&traces, "the new installation").await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;
    watchdog.finish(PAUSE).await.map(drop)
}

/// As docs/guides/install.md has it.
async fn install(site: &Site, helm: Helm) -> anyhow::Result<()> {
    site.helm(helm, &["install", "althing-crds", DEFINITIONS, "--wait"])
        .await?;
    let arguments = [
        "install",
        "althing",
        OPERATOR,
        "--namespace",
        site.form().system(),
        "--create-namespace",
        "--wait",
    ];
    let scope: &[&str] = match site.form() {
        Form::Hosted => &["--set", "watch.allNamespaces=true"],
        Form::Namespaced => &["--set", "watch.namespaces={trade}"],
    };
    site.helm(helm, &[&arguments[..], scope].concat()).await.map(drop)
}
