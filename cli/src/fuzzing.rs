//! Entry points that expose the readers of files from other companies and chains to the fuzz targets in `fuzz/`.

/// Fuzzes the parser and the checks of an invitation, an application or a welcome.
pub fn letter(text: &str) {
    let _ = crate::founding::fuzzing::letter(text);
}

/// Fuzzes the decoder of the values in FISCO's database, and the search of code for precompiled contracts.
pub fn fisco_rows(data: &[u8]) {
    crate::import::ledger::decode(data);
}

/// Fuzzes the readers of all formats that `state convert` and `import accounts` accept.
pub fn state(data: &[u8]) {
    let _ = crate::state::convert_in_memory(data);
}
