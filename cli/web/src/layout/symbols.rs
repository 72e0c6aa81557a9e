//! The SVG icons, which each page defines once as symbols and then refers to by id.

use maud::{Markup, html};

const RING: &str = "M8 1.6a6.4 6.4 0 1 0 0 12.8A6.4 6.4 0 1 0 8 1.6Z";

/// The icons, each as its name and the SVG paths of its outline and its detail, on a 16 × 16 grid.
const SYMBOLS: [(&str, &str, &str); 10] = [
    ("good", RING, "M5.3 8.2l1.9 1.9 3.6-3.9"),
    ("info", RING, "M8 7.5v3.5M8 5v.1"),
    ("neutral", RING, "M5.5 8h5"),
    (
        "unknown",
        RING,
        "M6.2 6.3a1.8 1.8 0 1 1 2.6 1.6c-.5.3-.8.5-.8 1.1M8 11.3v.1",
    ),
    ("warning", "M8 1.8l6.6 12H1.4Z", "M8 6.5v3M8 11.6v.1"),
    (
        "bad",
        "M5.3 1.6h5.4l3.7 3.7v5.4l-3.7 3.7H5.3l-3.7-3.7V5.3Z",
        "M6 6l4 4M10 6l-4 4",
    ),
    ("search", "M7 2a5 5 0 1 0 0 10A5 5 0 1 0 7 2Z", "M11 11l3 3"),
    ("system", "M2 3h12v8H2Z", "M5.5 14h5"),
    (
        "light",
        "M8 5.5a2.5 2.5 0 1 0 0 5a2.5 2.5 0 1 0 0-5Z",
        "M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
    ),
    ("dark", "M13.5 9.5A6 6 0 1 1 6.5 2.5a5.2 5.2 0 0 0 7 7Z", ""),
];

pub(super) fn all() -> Markup {
    html! {
        svg.unseen aria-hidden="true" {
            @for (name, outline, detail) in SYMBOLS {
                symbol id={ "i-" (name) } viewBox="0 0 16 16" { path d={ (outline) (detail) } {} }
            }
        }
    }
}

pub(super) fn icon(name: &str) -> Markup {
    html! { svg.icon aria-hidden="true" { use href={ "#i-" (name) } {} } }
}
