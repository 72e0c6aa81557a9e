//! Identifies a client and decides whether it may read a group or administer the node.
//!
//! | listener | administrators |
//! | --- | --- |
//! | plain, on loopback | programs that present the admin token; never web pages |
//! | plain, elsewhere | none |
//! | TLS | clients whose key the node's agency lists as an administrator's |
//!
//! A request with a bearer token has the rights of that token alone, on any listener, and is never an administrator's.

use std::collections::HashMap;
use std::fmt::Debug;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use althing_tokens::Bearer;
use althing_types::config::ADMIN_TOKEN_FILE;
use althing_types::permissions::Grantees;
use althing_types::rpc_code::UNAUTHORIZED;
use althing_types::text::with_ellipsis;
use althing_types::tokens::Role;
use althing_types::{Address, AgencyKeyHash, GroupId, NodeId};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, header};
use parking_lot::{Mutex, RwLock};
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;

use crate::audit;
use crate::backend::{GroupBackend, GroupUnavailable};
use crate::error::RpcError;
use crate::limits::flow_control::FlowControl;
use crate::limits::permits::ClientId;
use crate::token::{AdminToken, Presented};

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

/// Provides a listener's TLS settings and authenticates its clients. It is consulted at every handshake, so that
/// certificates and accepted keys can change without a restart.
pub trait ListenerTls: Send + Sync + Debug {
    /// Returns the TLS configuration for the next handshake.
    fn server_config(&self) -> Arc<ServerConfig>;
    /// Identifies the client from its certificates (leaf first) under the current settings, or returns the reason for refusing it.
    fn client(&self, chain: &[CertificateDer<'static>]) -> Result<Client, ClientRefusal>;
}

/// A client of the node's own agency, with a verified certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Client {
    /// The name of the client in its certificate.
    pub name: String,
    /// The hash of the certificate's public key, by which the agency has admitted the client.
    pub key: AgencyKeyHash,
    /// The certificate's public key in the form used by `sdk_allowlist`, or `None` for other key types such as RSA.
    pub public_key: Option<NodeId>,
    /// The governance account of the node's agency.
    pub account: Address,
    /// Whether the client may call administrative methods.
    pub is_administrator: bool,
}

impl Client {
    /// Returns the identity to which per-client limits apply.
    pub(crate) const fn id(&self) -> ClientId {
        ClientId::Certificate(self.key)
    }
}

/// A connected client's identity. A reload of the node's configuration updates it, so that open connections gain and
/// lose rights like new ones.
pub(crate) type SharedClient = Arc<RwLock<Client>>;

/// How a client has connected and authenticated, which determines what it may do.
#[derive(Clone, Debug)]
pub(crate) enum Access {
    /// A client of a loopback listener without TLS that has not presented the admin token.
    Loopback,
    /// A client of a loopback listener without TLS that has presented the admin token.
    AdminToken(Presented),
    /// A web page that calls a loopback listener without TLS. It is never an administrator.
    WebPage,
    /// A client of a listener without TLS that other machines can reach.
    Plain,
    /// A TLS client without a certificate.
    Anonymous,
    /// A TLS client with a verified certificate.
    Authenticated(SharedClient),
    /// A client of any listener that has presented a valid bearer token.
    Bearer(Arc<Bearer>),
}

impl Access {
    /// Returns the initial access level for clients of a listener without TLS at this address.
    pub(crate) const fn of_plain(listen: SocketAddr) -> Self {
        if listen.ip().to_canonical().is_loopback() {
            Self::Loopback
        } else {
            Self::Plain
        }
    }

    /// Returns the access level of one HTTP request on this connection. On loopback, the admin token raises it, unless
    /// the request comes from a web page. A page is recognised by an `Origin` header, or by a non-local `Host` (DNS
    /// rebinding).
    pub(crate) fn of(&self, headers: &HeaderMap, token: &AdminToken) -> Self {
        let is_page =
            || headers.contains_key(header::ORIGIN) || headers.get(header::HOST).is_some_and(|it| !is_local(it));
        match self {
            Self::Loopback if is_page() => Self::WebPage,
            Self::Loopback => token.presented_in(headers).map_or(Self::Loopback, Self::AdminToken),
            other => other.clone(),
        }
    }

    /// Returns whether the client may read a group whose read permission is granted to `readers`. Administrators always
    /// may: they can read the node's disk anyway, and the operator, which is one, must read the chain to cast
    /// governance votes.
    fn may_read(&self, readers: &Grantees) -> bool {
        let is_named = || match self {
            Self::Authenticated(client) => {
                let client = client.read();
                readers.name_client(client.account, &client.name)
            }
            Self::Bearer(bearer) => readers.name_agency(bearer.account),
            _ => false,
        };
        readers.is_open() || is_named() || self.is_administrator()
    }

    /// Returns whether the client's token, if it has one, gives it `role` in `group`.
    pub(crate) fn token_allows(&self, role: Role, group: GroupId) -> bool {
        match self {
            Self::Bearer(bearer) => bearer.role_in(group) >= Some(role),
            _ => true,
        }
    }

    /// Returns the client's name for the audit log, or `None` if it has presented no valid credential.
    pub(crate) fn subject(&self) -> Option<String> {
        match self {
            Self::AdminToken(_) => Some("admin token".to_owned()),
            Self::Authenticated(client) => {
                let client = client.read();
                let name = with_ellipsis(&client.name, NAME_CHARS_MAX);
                Some(format!("certificate {name} (key {})", client.key))
            }
            Self::Bearer(bearer) => Some(audit::subject_of(bearer)),
            Self::Loopback | Self::WebPage | Self::Plain | Self::Anonymous => None,
        }
    }

    /// Returns the id of the client's bearer token, if it has presented a token with an id.
    pub(crate) fn token_id(&self) -> Option<&str> {
        match self {
            Self::Bearer(bearer) => bearer.id.as_deref(),
            _ => None,
        }
    }

    /// Returns whether the client may call administrative methods.
    pub(crate) fn is_administrator(&self) -> bool {
        match self {
            Self::Authenticated(client) => client.read().is_administrator,
            other => matches!(other, Self::AdminToken(token) if token.is_current()),
        }
    }

    /// Checks the client against a group's `sdk_allowlist` and read permission, and against the groups of its token.
    /// Administrators, such as the operator, always pass.
    pub(crate) fn authorize(&self, group: &dyn GroupBackend) -> Result<(), GroupUnavailable> {
        let public_key = match self {
            Self::Authenticated(client) => client.read().public_key,
            _ => None,
        };
        if !self.is_administrator() && !group.allows(public_key.as_ref()) {
            Err(GroupUnavailable::NotOnAllowlist(group.info().group))
        } else if !self.may_read(&group.readers()) {
            Err(match self {
                Self::Bearer(_) => GroupUnavailable::AgencyNotPermitted(group.info().group),
                _ => GroupUnavailable::NotPermitted(group.info().group),
            })
        } else if !self.token_allows(Role::Read, group.info().group) {
            Err(GroupUnavailable::NotInToken(group.info().group))
        } else {
            Ok(())
        }
    }

    /// Checks that the client may call the administrative `method`. The error explains which credential is needed.
    pub(crate) fn authorize_admin(&self, method: &str) -> Result<(), RpcError> {
        let needed = "the admin certificate of this node's own agency";
        let found = match self {
            Self::AdminToken(token) if token.is_current() => return Ok(()),
            Self::Loopback | Self::AdminToken(_) => {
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
                    "{method} administers the node and is not served on a port without TLS that other machines can reach; set tls_cert, \
                     tls_key and tls_client_ca in config.ini [rpc] and show {needed}, or let jsonrpc_listen_ip be a loopback address"
                );
                return Err(RpcError::new(UNAUTHORIZED, message));
            }
            Self::Bearer(_) => {
                let message = format!("{method} administers the node, which a bearer token never permits");
                return Err(RpcError::new(UNAUTHORIZED, message));
            }
            Self::Anonymous => "no client certificate was shown".to_owned(),
            Self::Authenticated(client) => {
                format!("the certificate shown, {:?}, is an application's", client.read().name)
            }
        };
        Err(RpcError::new(
            UNAUTHORIZED,
            format!("{method} administers the node and needs {needed}; {found}"),
        ))
    }
}

/// The length at which the audit log cuts off a name from a certificate, in characters. It is the limit of RFC 5280.
const NAME_CHARS_MAX: usize = 64;

/// Returns whether a `Host` header names `localhost` or a loopback address.
fn is_local(host: &HeaderValue) -> bool {
    let authority = host.to_str().ok().and_then(|text| text.parse::<Authority>().ok());
    let host = authority.as_ref().map(|it| it.host().trim_matches(['[', ']']));
    host.is_some_and(|host| {
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|it| it.to_canonical().is_loopback())
    })
}

/// The certificate chain of a connected client, and the handle for aborting its connection.
#[derive(Debug)]
struct LiveClient {
    chain: Vec<CertificateDer<'static>>,
    flow: Arc<FlowControl>,
    /// The client's identity, or `None` until its chain has been verified.
    client: Option<SharedClient>,
}

/// The connected clients that presented certificates, by connection number. They are tracked so that revoked clients
/// can be disconnected.
#[derive(Debug, Default)]
pub(crate) struct LiveClients(Mutex<HashMap<u64, LiveClient>>);

impl LiveClients {
    /// Identifies a client by its certificates, and tracks it until the registration is dropped.
    pub(crate) fn admit(
        self: &Arc<Self>,
        tls: &dyn ListenerTls,
        number: u64,
        chain: &[CertificateDer<'static>],
        flow: Arc<FlowControl>,
    ) -> Result<(SharedClient, ClientRegistration), ClientRefusal> {
        // Register before verifying: a reload in between is then seen either here or by `recheck`, whose result wins.
        self.0.lock().insert(
            number,
            LiveClient {
                chain: chain.to_vec(),
                flow,
                client: None,
            },
        );
        let registration = ClientRegistration {
            clients: Arc::clone(self),
            number,
        };
        let mut client = Arc::new(RwLock::new(tls.client(chain)?));
        if let Some(live) = self.0.lock().get_mut(&number) {
            client = Arc::clone(live.client.get_or_insert(client));
        }
        Ok((client, registration))
    }

    /// Verifies the certificates of all connected clients again, and updates their identities. Disconnects those that
    /// are no longer accepted, and returns the reasons.
    pub(crate) fn recheck(&self, tls: &dyn ListenerTls) -> Vec<String> {
        let mut refused = Vec::new();
        let mut all = self.0.lock();
        for live in all.values_mut() {
            match (tls.client(&live.chain), &live.client) {
                (Ok(client), Some(shared)) => *shared.write() = client,
                (Ok(client), None) => live.client = Some(Arc::new(RwLock::new(client))),
                (Err(why), _) => {
                    live.flow.abort();
                    refused.push(why.to_string());
                }
            }
        }
        refused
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
    fn open_connection_loses_its_rights_with_the_admin_token() {
        let token = AdminToken::generate();
        let value = format!("Bearer {}", token.expose()).parse().unwrap();
        let access = Access::Loopback.of(&HeaderMap::from_iter([(header::AUTHORIZATION, value)]), &token);
        assert!(access.is_administrator() && access.authorize_admin("stopGroup").is_ok());
        token.replace();
        assert!(!access.is_administrator() && access.authorize_admin("stopGroup").is_err());
    }

    #[test]
    fn a_reader_is_known_by_its_agency_or_by_agency_and_name() {
        let [a, b, c] = [1, 2, 3].map(Address::repeat_byte);
        let readers = Grantees::parse(Permission::Read, &format!("agency/{a},certificate/{b}/audit")).unwrap();
        for (account, name, is_administrator, may) in [
            (a, "any", false, true),
            (b, "audit", false, true),
            (b, "b-sdk", false, false),
            (c, "audit", false, false),
            (c, "c-admin", true, true),
        ] {
            let access = Access::Authenticated(Arc::new(RwLock::new(Client {
                name: name.to_owned(),
                key: AgencyKeyHash::default(),
                public_key: None,
                account,
                is_administrator,
            })));
            assert_eq!(access.may_read(&readers), may, "{access:?}");
        }
        for access in [Access::Loopback, Access::WebPage, Access::Plain, Access::Anonymous] {
            assert!(!access.may_read(&readers) && access.may_read(&Grantees::default()));
        }
    }
}
