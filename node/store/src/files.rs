//! Reads the connection settings from a folder: the file `uri`, and optionally `ca.crt` and `client.pem`. The files are
//! read again for each new connection, so a changed password needs no restart.

use std::fmt;
use std::path::{Path, PathBuf};

use althing_ledger::storage::StoreError;
use althing_types::store::{CA_FILE, CLIENT_FILE, URI_FILE};
use parking_lot::Mutex;

/// The system's root certificates on Debian and Alpine, Red Hat, and SUSE.
const SYSTEM_ROOTS: [&str; 3] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
];

/// The reason why a connection URI is refused. No variant quotes the URI, because it contains a password.
#[derive(Debug, thiserror::Error)]
enum UriError {
    #[error("is malformed; write postgresql://USER:PASSWORD@HOST:PORT/DATABASE, or the same with mongodb://")]
    Malformed,
    #[error(
        "begins with mongodb+srv://, which is not supported; write mongodb://, \
                     the hosts of the SRV record with commas between them, and the option tls=true"
    )]
    SrvScheme,
    #[error("has @, / or ? in its user, password or options; write them as %40, %2F and %3F")]
    UnescapedCharacter,
    #[error("has a password among its options; write USER:PASSWORD@ before the host")]
    PasswordOption,
}

/// The kind of database server that a connection URI names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Postgres,
    Mongo,
}

/// The folder that holds the connection URI and the TLS files for one external database.
pub(crate) struct Files {
    folder: PathBuf,
    scheme: Scheme,
    /// The server's hosts and ports, from the last successful read of the file `uri`.
    address: Mutex<String>,
}

impl Files {
    pub(crate) fn open(folder: &Path) -> Result<Self, StoreError> {
        let uri = Uri::read(folder)?;
        Ok(Self {
            folder: folder.to_owned(),
            scheme: uri.scheme,
            address: Mutex::new(uri.address),
        })
    }

    pub(crate) const fn scheme(&self) -> Scheme {
        self.scheme
    }

    pub(crate) fn address(&self) -> String {
        self.address.lock().clone()
    }

    pub(crate) fn uri(&self) -> Result<Uri, StoreError> {
        let uri = Uri::read(&self.folder)?;
        if uri.scheme != self.scheme {
            return Err(self.refuse("now names another kind of database (PostgreSQL or MongoDB) than when the node started; change it back, or restart the node"));
        }
        self.address.lock().clone_from(&uri.address);
        Ok(uri)
    }

    /// Returns a `Refused` error whose message is the path of the file `uri` followed by `fault`.
    pub(crate) fn refuse(&self, fault: impl fmt::Display) -> StoreError {
        refuse(&self.folder, fault)
    }

    pub(crate) fn own_roots(&self) -> Option<PathBuf> {
        Some(self.folder.join(CA_FILE)).filter(|path| path.exists())
    }

    /// Returns the path of the root certificates for verifying the server: the folder's `ca.crt`, or else
    /// `SSL_CERT_FILE` or the system's bundle.
    pub(crate) fn roots(&self) -> Option<PathBuf> {
        let named = std::env::var_os("SSL_CERT_FILE").map(PathBuf::from);
        let mut system = named.into_iter().chain(SYSTEM_ROOTS.map(PathBuf::from));
        self.own_roots().or_else(|| system.find(|path| path.exists()))
    }

    pub(crate) fn client(&self) -> Option<PathBuf> {
        Some(self.folder.join(CLIENT_FILE)).filter(|path| path.exists())
    }
}

impl fmt::Debug for Files {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} at {}", self.scheme, self.address())
    }
}

fn refuse(folder: &Path, fault: impl fmt::Display) -> StoreError {
    StoreError::Refused(format!("{} {fault}", folder.join(URI_FILE).display()))
}

/// The contents of the file `uri`. It has no `Debug`, since it holds the password.
#[derive(PartialEq, Eq)]
pub(crate) struct Uri {
    scheme: Scheme,
    address: String,
    /// The part of the URI before the `?`, including the credentials.
    base: String,
    options: Vec<(String, String)>,
}

impl Uri {
    fn read(folder: &Path) -> Result<Self, StoreError> {
        let text = std::fs::read_to_string(folder.join(URI_FILE)).map_err(|error| {
            let fault = format!("cannot be read: {error}; put the address of the database server there");
            refuse(folder, fault)
        })?;
        Self::parse(text.trim()).map_err(|fault| refuse(folder, fault))
    }

    /// Parses a connection URI. This is stricter than the drivers, which can mistake part of a password with special
    /// characters for a host, and then print it.
    fn parse(text: &str) -> Result<Self, UriError> {
        let (scheme, rest) = text.split_once("://").ok_or(UriError::Malformed)?;
        let (scheme, default_port) = match scheme {
            "postgresql" | "postgres" => (Scheme::Postgres, 5432),
            "mongodb" => (Scheme::Mongo, 27017),
            "mongodb+srv" => {
                return Err(UriError::SrvScheme);
            }
            _ => return Err(UriError::Malformed),
        };
        let (credentials, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        if credentials.contains(['@', '/', '?']) {
            return Err(UriError::UnescapedCharacter);
        }
        let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, database) = place.split_once('/').ok_or(UriError::Malformed)?;
        let hosts = hosts.split(',').map(|host| match host.rsplit_once(':') {
            Some((_, port)) if !host.ends_with(']') => port.parse::<u16>().ok().map(|_| host.to_owned()),
            _ => (!host.is_empty()).then(|| format!("{host}:{default_port}")),
        });
        let address = hosts.collect::<Option<Vec<_>>>().ok_or(UriError::Malformed)?.join(",");
        if database.is_empty() || text.contains(char::is_whitespace) {
            return Err(UriError::Malformed);
        }
        let options = query.split('&').filter(|option| !option.is_empty()).map(|option| {
            let (name, value) = option.split_once('=')?;
            Some((name.to_owned(), value.to_owned()))
        });
        let options: Vec<_> = options.collect::<Option<_>>().ok_or(UriError::Malformed)?;
        if options.iter().any(|(name, _)| name.to_lowercase().contains("password")) {
            return Err(UriError::PasswordOption);
        }
        Ok(Self {
            scheme,
            address,
            base: text.split('?').next().unwrap_or_default().to_owned(),
            options,
        })
    }

    /// Removes an option, and returns its last value.
    pub(crate) fn take(&mut self, name: &str) -> Option<String> {
        let found = self.options.extract_if(.., |(other, _)| other == name);
        found.last().map(|(_, value)| value)
    }

    /// Returns the complete URI. It includes the password, so it must only be passed to a driver.
    pub(crate) fn text(&self) -> String {
        let options: Vec<_> = self.options.iter().map(|(name, it)| format!("{name}={it}")).collect();
        let mark = if options.is_empty() { "" } else { "?" };
        format!("{}{mark}{}", self.base, options.join("&"))
    }

    /// Builds the message for a URI that the driver rejected. The driver's own message `said` is left out if it
    /// contains the password.
    pub(crate) fn complaint(&self, said: &str) -> String {
        let credentials = self.base.rsplit_once('@').and_then(|(it, _)| it.split_once("://"));
        match credentials.and_then(|(_, it)| it.split_once(':')) {
            Some((_, password)) if said.contains(password) => "is not accepted by the driver; correct it".to_owned(),
            _ => format!("is not accepted by the driver: {said}; correct it"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_has_hosts_and_ports_only() {
        for (text, address) in [
            ("postgres://u:secret@db/ledger", "db:5432"),
            ("postgresql://a:1,[::1]/ledger?sslmode=require", "a:1,[::1]:5432"),
            (
                "mongodb://u:se%40cret@a,[::1]:2/ledger?tls=true&w=majority",
                "a:27017,[::1]:2",
            ),
        ] {
            let uri = Uri::parse(text).unwrap();
            assert_eq!((uri.address.as_str(), uri.text().as_str()), (address, text));
        }
    }

    #[test]
    fn a_password_is_never_taken_for_a_host() {
        for (text, advice) in [
            ("postgres://u:se@cret@db/ledger", "%40"),
            ("postgres://u:1/cret@db/ledger", "%2F"),
            ("postgres://u:secret/ledger", "malformed"),
            ("postgres://db/ledger?password=secret", "before the host"),
            ("postgres://u:secret@db", "DATABASE"),
            ("host=db password=secret", "malformed"),
            ("mongodb+srv://u:secret@db/ledger", "tls=true"),
        ] {
            let fault = Uri::parse(text).err().unwrap().to_string();
            assert!(fault.contains(advice), "{text}: {fault}");
        }
    }

    #[test]
    fn a_complaint_that_quotes_the_password_is_withheld() {
        let uri = Uri::parse("mongodb://u:secret@db/ledger").unwrap();
        assert!(!uri.complaint("secret is too short").contains("secret"));
        assert!(uri.complaint("unknown option").contains("unknown option"));
    }
}
