//! The reasons for which no transfer should begin. A side's contracts accept transfers without knowing whether they can arrive.

use althing_bridge::state::Bridge;
use althing_bridge_types::Side;

use super::context::BridgeContext;
use crate::status::BridgeVerdict;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Closure {
    Deficit,
    Paused,
    /// Only this side is paused.
    HalfPaused(Side),
    Stopped,
}

impl Closure {
    /// None while the bridge carries transfers.
    pub(super) async fn find(context: &BridgeContext, bridge: &Bridge<'_>) -> anyhow::Result<Option<Self>> {
        let minted = bridge.amounts(Side::Home).await?.held;
        let locked = bridge.amounts(Side::Foreign).await?.held;
        // A withdrawal that is paid between the two readings only looks like a deficit.
        let is_short = locked < minted && locked < bridge.amounts(Side::Home).await?.held;
        let paused = [bridge.settings.foreign.paused, bridge.settings.home.paused];
        Ok(Self::of(context.stop, is_short, paused))
    }

    /// `paused` is the foreign chain's, then the group's.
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

    /// The state of a side that is not paused itself.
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
