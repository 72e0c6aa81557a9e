//! Runs the example application as docs/tutorials/application.md describes, from the checkout or from a release archive.

use std::path::Path;
use std::time::Duration;

use anyhow::ensure;

use crate::{Page, Shell, first_missing, repository};

/// The time limit for each script.
const BOUND: Duration = Duration::from_secs(900);

/// Completes a shipment in a browser, runs the example's own tests, and puts the files that customs needs where the
/// tutorial expects them. The example keeps its state directory in its data folder. That directory is the shell's, so
/// the nodes end with the case.
const SHIPMENT: &str = r#"
data=$(dirname "$ALTHING_STATE")
node "$BROWSER_SCRIPT" "$data" "$EXAMPLE"
npm --prefix "$EXAMPLE" test
mkdir -p examples/shipment
ln -s "$data" examples/shipment/data
ln -s "$EXAMPLE/out" examples/shipment/out
"#;

/// Starts `demo.sh` in the folder `example`, completes a shipment while nodes restart, and verifies its proof as customs.
/// It needs `scripts/setup.sh demo browser`.
pub async fn complete_shipment(example: &Path) -> anyhow::Result<()> {
    let mut shell = Shell::new()?;
    shell.set("EXAMPLE", example);
    shell.set("BROWSER_SCRIPT", repository().join("e2e/clients/browser/shipment.mjs"));
    let printed = shell.run_commands(SHIPMENT, BOUND).await?;
    for line in printed.lines().filter(|line| line.starts_with("The first bill")) {
        eprintln!("{line}");
    }

    // No node runs any more.
    let customs = Page::read("tutorials/application.md")?.section("## Verify the transfer as customs")?;
    let commands = customs.commands()?;
    let printed = shell.run_commands(&commands, BOUND).await?;
    let missing = first_missing(&customs.blocks("text")?.concat(), &printed, |text| text);
    ensure!(missing.is_none(), "{missing:?} is not in:\n{printed}");
    Ok(())
}
