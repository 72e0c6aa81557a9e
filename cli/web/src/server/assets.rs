//! The static assets (styles, script and icon) that are embedded in the executable.

const STYLES: &str = concat!(
    include_str!("../../assets/console.css"),
    include_str!("../../assets/explorer.css"),
    include_str!("../../assets/changes.css"),
    include_str!("../../assets/status.css"),
    include_str!("../../assets/bridge.css"),
);
const SCRIPT: &str = concat!(
    include_str!("../../assets/console.js"),
    include_str!("../../assets/wallet.js"),
);

/// Returns the media type and content of `/assets/<name>`, or `None` if there is no such asset.
pub(super) fn find(name: &str) -> Option<(&'static str, &'static str)> {
    Some(match name {
        "console.css" => ("text/css; charset=utf-8", STYLES),
        "console.js" => ("text/javascript; charset=utf-8", SCRIPT),
        "icon.svg" => ("image/svg+xml", include_str!("../../assets/icon.svg")),
        _ => return None,
    })
}
