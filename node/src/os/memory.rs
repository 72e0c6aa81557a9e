//! The memory that the node may plan with.

use althing_types::config::MEMORY_BYTES_VARIABLE;
use tracing::warn;

/// Returns the number of bytes that the environment grants the node, or 0 if it does not say.
pub(crate) fn granted_bytes() -> usize {
    let Some(value) = std::env::var_os(MEMORY_BYTES_VARIABLE) else {
        return 0;
    };
    let bytes = value.to_str().and_then(|text| text.parse().ok());
    bytes.unwrap_or_else(|| {
        warn!(
            "{MEMORY_BYTES_VARIABLE} is {value:?}, so the database gets its smallest cache; set it to a number of bytes without a \
             unit, such as 4294967296"
        );
        0
    })
}
