//! Checks whether a bridge is closed to new transfers.
//!
//! The contracts on one chain accept a transfer without knowing whether it can be delivered on the other, so the
//! commands make this check before they send any tokens.

use althing_bridge::state::Bridge;
use althing_bridge_types::Side;

use super::context::BridgeContext;
use crate::status::BridgeVerdict;

/// The reason why no new transfer should be started over a bridge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Closure {
    Deficit,
    Paused,
    /// The contracts are paused on the given chain, but still accept transfers on the other.
    HalfPaused(Side),
    Stopped,
}

impl Closure {
    /// Determines why the bridge is closed to new transfers, from both chains and the reports of the bridge agents.
    /// Returns `None` if it is open.
    pub(super) async fn find(context: &BridgeContext, bridge: &Bridge<'_>) -> anyhow::Result<Option<Self>> {
        let minted = bridge.amounts(Side::Home).await?.held;
        let locked = bridge.amounts(Side::Foreign).await?.held;
        // Read the minted supply again, because a withdrawal that is paid between the first two reads looks like a
        // deficit.
        let is_short = locked < minted && locked < bridge.amounts(Side::Home).await?.held;
        let paused = Side::BOTH.map(|side| bridge.settings[side].paused);
        Ok(Self::of(context.stop, is_short, paused))
    }

    /// Selects the most serious reason to refuse new transfers, or `None` if the bridge is open.
    ///
    /// `stop` is the verdict of the bridge agents if they have stopped transfers. `is_short` means that
    /// fewer tokens are locked than minted. `paused` holds the pause flags of the foreign chain and of the group, in
    /// that order.
    fn of(stop: Option<BridgeVerdict>, is_short: bool, paused: [bool; 2]) -> Option<Self> {
        if is_short || stop == Some(BridgeVerdict::Deficit) {
            return Some(Self::Deficit);
        }
        match paused {
            [true, true] => Some(Self::Paused),
            [true, false] => Some(Self::HalfPaused(Side::Foreign)),
            [false, true] => Some(Self::HalfPaused(Side::Home)),
            [false, false] => stop.and(Some(Self::Stopped)),
        }
    }

    /// Returns the label in the `state` row of `bridge status` for a chain whose own contracts are not paused.
    pub(super) const fn state(self) -> &'static str {
        match self {
            Self::Deficit => "deficit",
            Self::Stopped => "stopped",
            Self::Paused | Self::HalfPaused(_) => "not paused",
        }
    }

    pub(super) fn reason(self, program: &str) -> String {
        match self {
            Self::Deficit => format!("the bridge has stopped with a deficit of locked tokens; see `{program} doctor`"),
            Self::Paused => "the bridge is paused".to_owned(),
            Self::HalfPaused(side) => format!(
                "the bridge is paused on {side}, and its contracts on {} are still open; see `{program} doctor`",
                side.other()
            ),
            Self::Stopped => format!("the bridge has stopped, so nothing would arrive; `{program} doctor` says why"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deficit_stop_and_either_pause_close_the_bridge() {
        use BridgeVerdict::{Deficit, Stopped};
        for (stop, is_short, paused, closure) in [
            (None, false, [false; 2], None),
            (None, true, [false; 2], Some(Closure::Deficit)),
            (Some(Deficit), false, [true; 2], Some(Closure::Deficit)),
            (Some(Stopped), false, [false; 2], Some(Closure::Stopped)),
            (None, false, [true; 2], Some(Closure::Paused)),
            (None, false, [false, true], Some(Closure::HalfPaused(Side::Home))),
        ] {
            assert_eq!(Closure::of(stop, is_short, paused), closure, "{stop:?}");
        }
        let reason = Closure::HalfPaused(Side::Home).reason("althing");
        assert!(
            reason.contains(&format!("{} are still open", Side::Foreign)),
            "{reason}"
        );
    }
}
