//! Entry points that expose this crate's parsers of untrusted input to the fuzz targets in `fuzz/`.

use althing_types::{Address, B256, Bytes};

use crate::backend::GethDebugTracingOptions;
use crate::http::path::Path;
use crate::types::{Arguments, BlockSelector, CallArguments, LogArguments, SimulationArguments, check_shape};

/// Fuzzes the request parsers: parses `text` as a URL path, and as each type of JSON-RPC parameter.
pub fn parameters(text: &str) {
    let _ = Path::parse(text);
    if check_shape(text, &crate::Limits::default()).is_err() {
        return;
    }
    let Ok(arguments) = Arguments::parse(Some(text)) else {
        return;
    };
    for index in 0..3 {
        let _ = arguments.required::<BlockSelector>(index, "block");
        let _ = arguments.required::<CallArguments>(index, "call");
        let _ = arguments.required::<GethDebugTracingOptions>(index, "options");
        let simulation = arguments.required::<SimulationArguments>(index, "simulation");
        let _ = simulation.and_then(|arguments| arguments.simulation(1, 100));
        let _ = arguments.required::<LogArguments>(index, "filter");
        let _ = arguments.required::<Address>(index, "address");
        let _ = arguments.required::<B256>(index, "hash");
        let _ = arguments.required::<Bytes>(index, "data");
    }
}

/// Fuzzes the WebSocket frame scanner with `data` in small pieces. Asserts that without a size limit the bytes pass
/// through unchanged.
pub fn frames(data: &[u8]) {
    let pass = |limit| {
        let mut frames = crate::http::websocket::Frames::default();
        let mut out = Vec::new();
        for piece in data.chunks(7) {
            frames.push(piece);
            while let Ok(Some(message)) = frames.pop(limit) {
                out.extend_from_slice(&message.bytes);
            }
        }
        out
    };
    pass(200);
    assert!(data.starts_with(&pass(usize::MAX)));
}

/// Fuzzes the decoder of AMOP messages between nodes.
pub fn amop(data: &[u8]) {
    crate::amop::decode(data);
}

/// Fuzzes the decoders of channel frames and their bodies.
pub fn channel(data: &[u8]) {
    crate::channel::decode_all(data);
}
