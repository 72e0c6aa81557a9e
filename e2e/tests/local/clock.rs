//! A machine whose clock jumps.

use althing_e2e::{Consortium, Manifests};

use crate::room;

#[tokio::test(flavor = "multi_thread")]
async fn up_asks_before_it_renews_and_mends_when_the_clock_was_wrong() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let consortium = Consortium::start_with_clock(&Manifests::uniform(2, 1)).await?;
    let file = consortium.member(0)?.folder.join("conf/node.crt");
    let before = std::fs::read(&file)?;
    consortium.set_ahead(4000)?;
    let refused = consortium.up_with(&[]).await.unwrap_err().to_string();
    assert!(
        refused.contains("hours ahead") && refused.contains("--accept-clock"),
        "{refused}"
    );
    assert_eq!(std::fs::read(&file)?, before);

    consortium.up_with(&["--accept-clock"]).await?;
    assert_ne!(std::fs::read(&file)?, before);
    consortium.down().await?;
    consortium.set_ahead(0)?;
    consortium.up_with(&["--accept-clock"]).await?;
    Ok(())
}
