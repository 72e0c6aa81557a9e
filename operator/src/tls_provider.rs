//! Selects the rustls cryptography provider for connections to the API server.

/// Installs ring as the process's default rustls provider. Call this before creating the first `kube` client, which
/// uses that default. A build of the workspace with the feature `mongodb` compiles a second provider into rustls, which
/// then panics instead of choosing one.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
pub fn install() {
    // Fails only when one is installed already.
    let _ = rustls::crypto::ring::default_provider().install_default();
}
