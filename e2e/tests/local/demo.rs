//! The example application in `examples/shipment`, with docs/tutorials/application.md and docs/guides/events.md.

use std::time::Duration;

use althing_e2e::{Page, Shell, first_missing, repository};

use crate::room;

const BOUND: Duration = Duration::from_secs(900);

#[tokio::test(flavor = "multi_thread")]
async fn shipment_completes_and_each_event_is_handled_once_while_nodes_restart() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let example = repository().join("examples/shipment");
    let tutorial = Page::read("tutorials/application.md")?;

    // The pages quote the code that this case runs.
    let mut source = String::new();
    for file in ["events.ts", "outbox.ts", "company.ts"] {
        source += &std::fs::read_to_string(example.join("backend").join(file))?;
    }
    for quote in [Page::read("guides/events.md")?.blocks("ts")?, tutorial.blocks("ts")?].concat() {
        assert_eq!(first_missing(&quote, &source, |text| text), None);
    }

    let mut shell = Shell::new()?;
    shell.set("EXAMPLE", &example);
    // The example keeps its state directory in its data folder. This one is the shell's, whose nodes end with the case.
    let shipment = r#"data=$(dirname "$ALTHING_STATE")
        npm --prefix "$EXAMPLE" test
        node "$EXAMPLE/../../e2e/clients/browser/shipment.mjs" "$data"
        mkdir -p examples/shipment
        ln -s "$data" examples/shipment/data
        ln -s "$EXAMPLE/out" examples/shipment/out
        "#;
    let printed = shell.run_commands(shipment, BOUND).await?;
    for line in printed.lines().filter(|line| line.starts_with("The first bill")) {
        println!("{line}");
    }

    // No node runs any more.
    let customs = tutorial.section("## Verify the transfer as customs")?;
    let printed = shell.run_commands(&customs.commands()?, BOUND).await?;
    let missing = first_missing(&customs.blocks("text")?.concat(), &printed, |text| text);
    assert!(missing.is_none(), "{missing:?} is not in:\n{printed}");
    Ok(())
}
