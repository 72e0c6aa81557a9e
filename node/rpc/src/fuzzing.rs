//! The readers of what clients ask, for the fuzzer (`fuzz/`) alone.

use althing_types::{Address, B256, Bytes};

use crate::backend::GethDebugTracingOptions;
use crate::http::path::Path;
use crate::types::{Arguments, BlockSelector, CallArguments, LogArguments, SimulationArguments, check_shape};

/// The parameters of a request, as each of the types that methods take; and a path.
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

/// WebSocket frames that arrive in small pieces. Unless a frame is too long, the bytes come out as they went in.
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

/// The AMOP message of a peer.
pub fn amop(data: &[u8]) {
    crate::amop::decode(data);
}

/// Frames of the channel, and their bodies.
pub fn channel(data: &[u8]) {
    crate::channel::decode_all(data);
}
