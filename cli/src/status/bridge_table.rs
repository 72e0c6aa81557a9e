//! Formats the table of token bridges that `status` and `up` print.

use crate::bridge::amount;
use crate::status::{AgentHealth, BridgeState, BridgeVerdict};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::table::{Table, or_dash};

/// Formats a table with a row for each pair of display name and bridge. Returns an empty string if there are no
/// bridges.
pub(super) fn text<'a>(
    bridges: impl Iterator<Item = (String, &'a BridgeState)>,
    width: usize,
    paint: Painter,
) -> String {
    let mut table = Table::new(&["BRIDGE", "AGENTS", "THRESHOLD", "LOCKED", "UNDER WAY", "VERDICT"]);
    for (name, bridge) in bridges {
        let locked = bridge.sums.zip(bridge.token.as_ref());
        let locked = locked.map(|(sums, it)| format!("{} {}", amount::number(sums.locked, it.decimals), it.symbol));
        let under_way = (bridge.chains.as_ref()).map(|it| it.foreign.under_way.saturating_add(it.home.under_way));
        let style = match bridge.verdict {
            BridgeVerdict::Healthy => Style::Good,
            BridgeVerdict::Stopped | BridgeVerdict::Deficit => Style::Bad,
            BridgeVerdict::Suspended => Style::Dim,
            _ => Style::Waiting,
        };
        let working = bridge.count(AgentHealth::Works);
        let own = bridge.own_signers().count();
        let cells = vec![
            name,
            format!("{working} of {own}"),
            format!("{} of {}", bridge.threshold, bridge.signers.len()),
            or_dash(locked),
            or_dash(under_way),
            bridge.verdict.as_str().to_owned(),
        ];
        table.painted_row(cells, 5, style);
    }
    table.fitted(width, paint)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::bridge_status;

    #[test]
    fn row_counts_the_agents_that_work() {
        let status = bridge_status([Some(&[]), Some(&[]), None]);
        let text = text(status.bridges.iter().map(|it| ("rlc".to_owned(), it)), 80, Painter::OFF);
        assert!(text.contains("rlc     2 of 3  2 of 3     0 R"), "{text}");
        assert!(text.ends_with("an agent fails\n") && !status.bridges[0].is_ready());
    }
}
