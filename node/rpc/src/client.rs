//! Identifies a client and decides whether it may read a group or administer the node.
//!
//! | listener | administrators |
//! | --- | --- |
//! | plain, on loopback | programs that present the admin token; never web pages |
//! | plain, elsewhere | none |
//! | TLS | clients that present the *admin* certificate of the node's own agency |

use std::collections::HashMap;
use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use althing_types::NodeId;
use althing_types::config::ADMIN_TOKEN_FILE;
use althing_types::permissions::Grantees;
use althing_types::rpc_code::UNAUTHORIZED;
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, header};
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;

use crate::backend::{GroupBackend, GroupUnavailable};
use crate::error::RpcError;
use crate::limits::flow_control::FlowControl;
use crate::token::AdminToken;

/// The reason why a TLS client is not admitted.
#[derive(Debug, thiserror::Error)]
pub enum ClientRefusal {
    #[error("the TLS handshake took too long")]
    HandshakeTimeout,
    #[error("TLS: {0}")]
    Handshake(std::io::Error),
    #[error("no client certificates are asked for")]
    UnexpectedCertificate,
    /// The listener's policy refuses the client's certificate.
    #[error(transparent)]
    Certificate(Box<dyn std::error::Error + Send + Sync>),
}

/// TLS of a listener. It is asked at every handshake, so that certificates and lists change while connections live.
pub trait ListenerTls: Send + Sync + Debug {
    /// The configuration for the next handshake.
    fn server_config(&self) -> Arc<ServerConfig>;
    /// Identifies the client from its certificates (leaf first) under the current settings, or returns the reason for refusing it.
    fn client(&self, chain: &[CertificateDer<'static>]) -> Result<Client, ClientRefusal>;
}

/// A client with a verified certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    /// The role in the certificate, if any: `sdk`, `admin` or `node`.
    pub role: Option<String>,
    /// The agency that issued it, by its name.
    pub agency: String,
    /// The certificate's own name.
    pub name: String,
    /// Whether the key of this node's own agency issued it.
    pub own_agency: bool,
    /// The certificate's key, as `sdk_allowlist` has it; none for other kinds of keys, such as RSA.
    pub public_key: Option<NodeId>,
}

/// The role whose certificates administer nodes.
const ADMIN: &str = "admin";

/// A connection's privileges beyond reading and submitting.
#[derive(Clone, Debug)]
pub(crate) enum Access {
    /// A plain listener on loopback.
    Loopback,
    /// The same, with the admin token.
    Token,
    /// The same, asked by a web page.
    WebPage,
    /// A plain listener that other machines may reach.
    Plain,
    /// TLS, without a certificate of the client's.
    Anonymous,
    /// TLS, with one.
    Authenticated(Arc<Client>),
}

impl Access {
    /// Of a plain listener at this address.
    pub(crate) const fn of_plain(listen: SocketAddr) -> Self {
        if listen.ip().to_canonical().is_loopback() {
            Self::Loopback
        } else {
            Self::Plain
        }
    }

    /// Of one request. Browsers name the page that asks (`Origin`), and where its name leads to this machine by a trick of its DNS, the name
    /// (`Host`).
    pub(crate) fn of(&self, headers: &HeaderMap, token: &AdminToken) -> Self {
        let is_page =
            || headers.contains_key(header::ORIGIN) || headers.get(header::HOST).is_some_and(|it| !is_local(it));
        match self {
            Self::Loopback if is_page() => Self::WebPage,
            Self::Loopback if token.is_presented_in(headers) => Self::Token,
            other => other.clone(),
        }
    }

    /// Whether a group with these readers answers it. Administrators can read the node's disk, and the operator needs the state to vote.
    fn may_read(&self, readers: &Grantees) -> bool {
        let is_named =
            || matches!(self, Self::Authenticated(client) if readers.name_client(&client.agency, &client.name));
        readers.is_open() || is_named() || self.is_administrator()
    }

    /// Whether it may ask administrative methods.
    pub(crate) fn is_administrator(&self) -> bool {
        match self {
            Self::Authenticated(client) => client.own_agency && client.role.as_deref() == Some(ADMIN),
            other => matches!(other, Self::Token),
        }
    }

    /// Applies a group's `sdk_allowlist` and its permission read. Administrators always pass: the operator is one.
    pub(crate) fn authorize(&self, group: &dyn GroupBackend) -> Result<(), GroupUnavailable> {
        let public_key = match self {
            Self::Authenticated(client) => client.public_key.as_ref(),
            _ => None,
        };
        if !self.is_administrator() && !group.allows(public_key) {
            Err(GroupUnavailable::NotOnAllowlist(group.info().group))
        } else if !self.may_read(&group.readers()) {
            Err(GroupUnavailable::NotPermitted(group.info().group))
        } else {
            Ok(())
        }
    }

    /// Whether it may ask an administrative method; else what is needed.
    pub(crate) fn authorize_admin(&self, method: &str) -> Result<(), RpcError> {
        let needed = "the admin certificate of this node's own agency";
        let found = match self {
            Self::Token => return Ok(()),
            Self::Loopback => {
                let message = format!(
                    "{method} administers the node and needs the header `Authorization: Bearer TOKEN`, which is missing or wrong; the node writes a new \
                     token to {ADMIN_TOKEN_FILE} in its data folder at each start, and `althing console` reads it there. If that file was changed, restart the node"
                );
                return Err(RpcError::new(UNAUTHORIZED, message));
            }
            Self::WebPage => {
                let message = format!(
                    "{method} administers the node and is not served to web pages; ask at 127.0.0.1 or localhost (the header `Host`), \
                     without the header `Origin`"
                );
                return Err(RpcError::new(UNAUTHORIZED, message));
            }
            Self::Authenticated(_) if self.is_administrator() => return Ok(()),
            Self::Plain => {
                let message = format!(
                    "{method} administers the node and is not served on a plain port that other machines reach; \
                     set tls_cert, tls_key and tls_client_ca in config.ini [rpc] and show {needed}, \
                     or let jsonrpc_listen_ip be a loopback address"
                );
                return Err(RpcError::new(UNAUTHORIZED, message));
            }
            Self::Anonymous => "no client certificate was shown".to_owned(),
            Self::Authenticated(client) => {
                let role = client.role.as_deref().unwrap_or("no");
                let agency: &str = &client.agency;
                let whose = if client.own_agency {
                    "its own agency"
                } else {
                    "another agency"
                };
                format!(
                    "the certificate shown, {:?} of {agency:?} ({whose}), has the role {role}",
                    client.name
                )
            }
        };
        Err(RpcError::new(
            UNAUTHORIZED,
            format!("{method} administers the node and needs {needed}; {found}"),
        ))
    }
}

/// Whether a `Host` is a name of this machine's loopback.
fn is_local(host: &HeaderValue) -> bool {
    let authority = host.to_str().ok().and_then(|text| text.parse::<Authority>().ok());
    let host = authority.as_ref().map(|it| it.host().trim_matches(['[', ']']));
    host.is_some_and(|host| {
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|it| it.to_canonical().is_loopback())
    })
}

/// A connection whose client showed certificates.
#[derive(Debug)]
struct LiveClient {
    chain: Vec<CertificateDer<'static>>,
    flow: Arc<FlowControl>,
}

/// The connected clients with certificates, by the number of the connection.
#[derive(Debug, Default)]
pub(crate) struct LiveClients(Mutex<HashMap<u64, LiveClient>>);

impl LiveClients {
    /// Registers a client until the guard is dropped.
    pub(crate) fn register(
        self: &Arc<Self>,
        number: u64,
        chain: Vec<CertificateDer<'static>>,
        flow: Arc<FlowControl>,
    ) -> ClientRegistration {
        self.0.lock().insert(number, LiveClient { chain, flow });
        ClientRegistration {
            clients: Arc::clone(self),
            number,
        }
    }

    /// Ends the connections of all clients that are refused now, and returns the reasons.
    pub(crate) fn recheck(&self, tls: &dyn ListenerTls) -> Vec<String> {
        let live = self.0.lock();
        let refused = live.values().filter_map(|live| {
            let why = tls.client(&live.chain).err()?;
            live.flow.abort();
            Some(why.to_string())
        });
        refused.collect()
    }
}

/// Removes the client from [`LiveClients`] when dropped.
#[derive(Debug)]
pub(crate) struct ClientRegistration {
    clients: Arc<LiveClients>,
    number: u64,
}

impl Drop for ClientRegistration {
    fn drop(&mut self) {
        self.clients.0.lock().remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use althing_types::permissions::Permission;

    use super::*;

    #[test]
    fn a_reader_is_known_by_its_agency_or_by_agency_and_name() {
        let readers = Grantees::parse(Permission::Read, "agency/a,certificate/b/audit").unwrap();
        for (agency, name, role, own_agency, may) in [
            ("a", "any", "sdk", false, true),
            ("b", "audit", "sdk", false, true),
            ("b", "b-sdk", "sdk", true, false),
            ("c", "audit", "sdk", false, false),
            ("c", "a", ADMIN, false, false),
            ("c", "c-admin", ADMIN, true, true),
        ] {
            let access = Access::Authenticated(Arc::new(Client {
                role: Some(role.to_owned()),
                agency: agency.to_owned(),
                name: name.to_owned(),
                own_agency,
                public_key: None,
            }));
            assert_eq!(access.may_read(&readers), may, "{access:?}");
        }
        for access in [Access::Loopback, Access::WebPage, Access::Plain, Access::Anonymous] {
            assert!(!access.may_read(&readers) && access.may_read(&Grantees::default()));
        }
    }
}
