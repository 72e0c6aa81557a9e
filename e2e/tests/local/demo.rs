//! The example application in `examples/shipment`, with docs/tutorials/application.md and docs/guides/events.md.

use althing_e2e::{Page, complete_shipment, first_missing, repository};

use crate::room;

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

    complete_shipment(&example).await
}
