//! The command `token`, which issues and revokes an agency's own bearer tokens (docs/guides/tokens.md).
//!
//! Issuing a token signs it, and has the agency's nodes log its content. The token itself is stored nowhere.
//! Revoking one edits the Agency's manifest, so that the revocation reaches all nodes, survives their restarts, and is not
//! undone by GitOps.

use std::collections::BTreeSet;
use std::io::Read;
use std::time::Duration;

use althing_client::jsonrpc;
use althing_crds::v1alpha1::{AccessRecord, AgencyTokens};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::AgencyName;
use althing_planner::plan::Identity;
use althing_tokens::{AgencyToken, looks_like_token, revocation_of};
use althing_types::GroupId;
use althing_types::tokens::{NAME_BYTES_MAX, Revocation, Rights, Role, is_name};
use anyhow::{Context, ensure};
use clap::{Args, Subcommand, ValueEnum};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use crate::backend::{Access, Backend};
use crate::founding::Common;
use crate::revocation::{AgencyManifest, confirm, confirmed_by, own_agency, written_lines};
use crate::terminal::output::{self, Format};

/// The maximum number of bytes that `token revoke` reads from standard input. No node accepts a longer token.
const INPUT_BYTES_MAX: u64 = 32 << 10;
/// The beginning of the claim `sub` in the token of a Kubernetes ServiceAccount.
const SERVICE_ACCOUNT: &str = "system:serviceaccount:";

// A doc comment here would replace the description of the command in its help.
#[derive(Debug, Subcommand)]
pub enum Command<F: Args> {
    /// Print a new token, which the nodes of one agency accept until it expires
    Create(CreateArgs),
    /// Add a token to the revoked ones in your Agency's manifest, apply it, and wait for your nodes
    Revoke {
        #[command(flatten)]
        args: RevokeArgs,
        #[command(flatten)]
        common: Common<F>,
    },
}

/// The arguments of `token create`.
#[derive(Debug, Args)]
pub struct CreateArgs {
    /// Who gets the token, such as explorer; limits and the audit log use this name
    #[arg(value_name = "SUBJECT", value_parser = subject)]
    pub(crate) subject: String,
    /// The agency whose nodes accept the token [default: the only one here]
    #[arg(long = "as", value_name = "AGENCY")]
    pub(crate) agency: Option<String>,
    /// What the token permits
    #[arg(long, value_enum, default_value_t = RoleArg::Read)]
    pub(crate) role: RoleArg,
    /// Limit the token to this group, by name or number; may be given several times [default: all that the agency may read]
    #[arg(long = "group", value_name = "GROUP")]
    pub(crate) groups: Vec<String>,
    /// The token's lifetime, such as 90m, 12h or 30d; at most 366d
    #[arg(long, value_name = "DURATION", default_value = "30d", value_parser = crate::lifetime::parse)]
    pub(crate) expires_in: SignedDuration,
}

/// The values of `--role`.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum RoleArg {
    /// Queries and subscriptions
    Read,
    /// Transactions too
    Send,
}

/// The arguments of `token revoke`.
#[derive(Debug, Args)]
pub struct RevokeArgs {
    /// The token itself, or - to read it from standard input; id/ID, as token create has printed it; or subject/NAME for all
    /// tokens with that claim sub. If the agency trusts a provider, write 'subject/NAME of ISSUER', as in the audit log
    #[arg(value_name = "TOKENS")]
    tokens: String,
    /// The agency whose nodes accept the token [default: the only one here]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
}

/// Parses the name of a token's holder.
pub(crate) fn subject(text: &str) -> Result<String, String> {
    let accepted = || format!("accepted: 1 to {NAME_BYTES_MAX} bytes of printable text");
    is_name(text).then(|| text.to_owned()).ok_or_else(accepted)
}

/// Runs `token create`. The token is the only line on standard output, so that a shell can capture it.
///
/// # Errors
///
/// Fails if the agency or a group is unknown, the lifetime is out of range, the agency's key cannot be read, or none of
/// the agency's nodes records the token.
pub async fn create(backend: &dyn Backend, args: &CreateArgs, format: Format) -> anyhow::Result<bool> {
    issue(backend, &prepare(&backend.applied().await?, args)?, format).await
}

/// Returns the content of a new token. Fails if the agency or a group is unknown, or the subject is revoked.
pub(crate) fn prepare(manifests: &NamespaceManifests, args: &CreateArgs) -> anyhow::Result<AgencyToken> {
    content(manifests, args, Timestamp::now(), getrandom::u64()?)
}

/// Signs a token, has the agency's nodes record it, and prints it.
pub(crate) async fn issue(backend: &dyn Backend, content: &AgencyToken, format: Format) -> anyhow::Result<bool> {
    let agency = &content.agency;
    let token = content.sign(&backend.key(Identity::Admin(AgencyName::new(agency)?)).await?.to_pem())?;
    let recorded_by = record(backend, content).await?;
    let id = Revocation::Id(content.id());
    if format == Format::Json {
        let report = json!({
            "token": token,
            "id": id,
            "agency": agency,
            "expires": content.expires,
            "rights": content.rights,
            "recordedBy": recorded_by,
        });
        return output::json(&report).map(|()| true);
    }
    let groups = match &content.rights.groups {
        Some(groups) => Vec::from_iter(groups.iter().map(|id| format!("group {id}"))).join(" and "),
        None => format!("groups that everybody may read, or whose `read` permission names agency/{agency}"),
    };
    output::line_to_stderr(&format!(
        "The nodes of {agency} accept this token until {}, for {groups}. The token is not stored anywhere, but its creation is in the \
         audit log of {}. To revoke it, use the command token revoke {id}",
        content.expires.strftime("%Y-%m-%d %H:%M UTC"),
        recorded_by.join(", ")
    ));
    output::text(&format!("{token}\n")).map(|()| true)
}

/// Has each running node of the token's agency write the token's content to its audit log, and returns the names of the nodes
/// that have done so. Fails if there is none.
async fn record(backend: &dyn Backend, content: &AgencyToken) -> anyhow::Result<Vec<String>> {
    let request = jsonrpc::request("althing_recordToken", [content]);
    let mut nodes = backend.inventory()?.running;
    nodes.retain(|node| node.agency.as_str() == content.agency);
    let calls = nodes
        .iter()
        .map(|node| backend.post(&node.name, "/", &request, Access::Admin));
    let responses = futures::future::join_all(calls).await;
    let mut recorded_by = vec![];
    let mut cause = anyhow::Error::msg("none of them runs");
    for (node, response) in nodes.iter().zip(responses) {
        match response.and_then(|response| Ok(jsonrpc::result::<String>(&response)?)) {
            Ok(_) => recorded_by.push(node.name.to_string()),
            Err(error) => cause = error.context(format!("Node {}", node.name)),
        }
    }
    ensure!(
        !recorded_by.is_empty(),
        "no token was created, because no node of {} has written it to its audit log ({cause:#}); try again when one of them answers",
        content.agency
    );
    Ok(recorded_by)
}

/// Checks the arguments of `token create` against the manifests, and returns the token to sign.
fn content(
    manifests: &NamespaceManifests,
    args: &CreateArgs,
    now: Timestamp,
    nonce: u64,
) -> anyhow::Result<AgencyToken> {
    let agency = own_agency(manifests, args.agency.as_deref())?;
    ensure!(
        manifests.nodes.values().any(|node| node.spec.agency == agency),
        "{agency} has no node, and only its own nodes accept its tokens; give --as with another agency"
    );
    ensure!(
        !revoked(manifests, &agency).contains(&Revocation::Subject(args.subject.clone()).to_string()),
        "the subject {} is revoked; choose another, or remove it from spec.tokens.revoked of Agency {agency} and raise \
         spec.tokens.sequence",
        args.subject
    );
    let groups = args.groups.iter().map(|group| group_id(manifests, group));
    let groups = groups.collect::<anyhow::Result<BTreeSet<GroupId>>>()?;
    Ok(AgencyToken {
        agency,
        subject: args.subject.clone(),
        rights: Rights {
            role: match args.role {
                RoleArg::Read => Role::Read,
                RoleArg::Send => Role::Send,
            },
            groups: Some(groups).filter(|groups| !groups.is_empty()),
        },
        expires: Timestamp::from_second(now.as_second() + args.expires_in.as_secs())?,
        nonce,
    })
}

/// Runs `token revoke`.
///
/// # Errors
///
/// Fails if the folder lacks the Agency, or cannot be written or applied, and if a running node does not confirm the
/// revocation in time.
pub async fn revoke<F: Args>(
    backend: &dyn Backend,
    args: &RevokeArgs,
    common: &Common<F>,
    format: Format,
) -> anyhow::Result<bool> {
    let applied = backend.applied().await?;
    let mut manifest = AgencyManifest::load(backend, &applied, common, args.agency.as_deref())?;
    let agency = manifest.name.clone();
    let text = match args.tokens.as_str() {
        "-" => std::io::read_to_string(std::io::stdin().take(INPUT_BYTES_MAX)).context("read standard input")?,
        given => given.to_owned(),
    };
    let spec = applied.agencies.get(&agency).and_then(|it| it.spec.tokens.clone());
    let (revocation, doubt) = revocation_in(text.trim(), &spec.unwrap_or_default())?;
    // The folder may lack what somebody else has revoked since, and should list it again.
    let declared = manifest.spec.tokens.clone().unwrap_or_default().revoked;
    let known = [&declared, revoked(&applied, agency.as_str())].concat();
    let list = with_revocation(&known, &revocation, Timestamp::now());
    let written = manifest
        .change(backend, &[(&["spec", "tokens", "revoked"], json!(list))])
        .await?;
    doubt.iter().for_each(|doubt| output::line_to_stderr(doubt));
    let mut confirmed = None;
    if !common.no_apply {
        let entry = revocation.to_string();
        let is_recorded =
            |record: &AccessRecord| record.revoked_tokens.contains(&entry) || revocation.is_obsolete(Timestamp::now());
        confirmed = Some(confirm(backend, &agency, Duration::from_secs(common.timeout), is_recorded).await?);
    }
    if format == Format::Json {
        let report =
            json!({"revoked": revocation, "written": written, "applied": !common.no_apply, "confirmedBy": confirmed});
        return output::json(&report).map(|()| true);
    }
    let result = match confirmed {
        Some(nodes) => format!("The nodes of {agency} refuse {revocation}. {}", confirmed_by(&nodes)),
        None => format!(
            "The nodes of {agency} refuse {revocation} once that is applied. The Agency's condition InSync shows when all have confirmed it."
        ),
    };
    output::text(&format!("{}{result}\n", written_lines(&written))).map(|()| true)
}

/// Returns the entry for the argument of `token revoke`, and a note if it may not match the tokens that the user means.
/// `spec` has the issuers that the agency trusts.
fn revocation_in(text: &str, spec: &AgencyTokens) -> anyhow::Result<(Revocation, Option<String>)> {
    if looks_like_token(text) {
        let id = revocation_of(text)
            .context("this token is cut off or has no id (claim jti); revoke subject/NAME instead")?;
        return Ok((id, None));
    }
    // The audit log writes a subject as "NAME of ISSUER".
    let is_issuer = |name: &str| name.starts_with("agency/") || name.contains("://");
    let in_audit_log = text.rsplit_once(" of ").filter(|(_, issuer)| is_issuer(issuer));
    // The text may be a damaged token, so no error quotes it.
    let revocation = in_audit_log.map_or(text, |(subject, _)| subject).parse().ok();
    let revocation = revocation.context("TOKENS: accepted are a token, id/ID or subject/NAME")?;
    let doubt = match &revocation {
        Revocation::Id(_) if revocation.last_day().is_none() => {
            let shape = "the ids of your own tokens look like id/2027-04-01-5f0c2b7e91d4a386";
            let has_other_issuers = !spec.issuers.is_empty() || !spec.service_accounts.is_empty();
            ensure!(has_other_issuers, "no token can have {revocation}: {shape}");
            Some(format!("This revokes only a token of another issuer: {shape}."))
        }
        Revocation::Id(_) => None,
        Revocation::Subject(subject) => doubt_about(subject, in_audit_log.map(|(_, issuer)| issuer), spec)?,
    };
    Ok((revocation, doubt))
}

/// Returns a note on the tokens that revoking `subject` may miss. `issuer` is the issuer that the user has named, if any.
///
/// # Errors
///
/// Fails if `subject` may be a user's name at a provider. Most providers put an id into the claim `sub`, so the entry would
/// revoke nobody, and this program cannot ask the provider.
fn doubt_about(subject: &str, issuer: Option<&str>, spec: &AgencyTokens) -> anyhow::Result<Option<String>> {
    let account = spec.service_accounts.iter().find(|it| it.name == subject);
    let about_account = account.map(|account| {
        let namespace = &account.namespace;
        format!("The ServiceAccount {subject} is NOT affected. For that, revoke subject/{SERVICE_ACCOUNT}{namespace}:{subject}")
    });
    let is_own = issuer.is_some_and(|issuer| issuer.starts_with("agency/"));
    let mut grants = spec.issuers.iter().flat_map(|issuer| &issuer.grants);
    let is_granted = grants.any(|grant| grant.claim == "sub" && grant.value == subject);
    let is_certain = is_own || is_granted || subject.starts_with(SERVICE_ACCOUNT);
    let Some(provider) = spec.issuers.first().filter(|_| !is_certain) else {
        return Ok(about_account);
    };
    let about_account = about_account.map(|note| format!(" {note}")).unwrap_or_default();
    ensure!(
        issuer.is_some() || is_uuid(subject),
        "nothing was revoked, because subject/{subject} matches only the claim sub, in which {url} may have an id instead of that name. \
         Find the user's id at the provider, or search a node's log for {subject}: the lines token_used have the user_name beside the \
         subject. Then revoke 'subject/ID of {url}'. For the tokens from token create, revoke 'subject/{subject} of agency/AGENCY'.{about_account}",
        url = provider.url
    );
    Ok(Some(format!(
        "This revokes only the tokens whose claim sub is exactly {subject}. Althing cannot ask the provider whether it has such a \
         subject, so compare it with the lines token_used in a node's log.{about_account}"
    )))
}

/// Returns whether `text` has the form of a UUID, as the subjects of Keycloak and Amazon Cognito do.
fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && text.chars().all(|it| it == '-' || it.is_ascii_hexdigit())
}

/// Returns the list of revoked tokens with `new` in it, and without the agency's own tokens that expired before yesterday.
fn with_revocation(list: &[String], new: &Revocation, now: Timestamp) -> Vec<String> {
    let is_needed = |entry: &&String| !entry.parse::<Revocation>().is_ok_and(|it| it.is_obsolete(now));
    let new = new.to_string();
    let mut seen = BTreeSet::new();
    let all = list.iter().filter(is_needed).chain([&new]);
    all.filter(|entry| seen.insert(*entry)).cloned().collect()
}

/// Returns the tokens that an agency has revoked: those in its status, which has all that are in force, or else in its spec.
fn revoked<'a>(manifests: &'a NamespaceManifests, agency: &str) -> &'a [String] {
    let Some(agency) = manifests.agencies.get(agency) else {
        return &[];
    };
    let recorded = agency
        .status
        .as_ref()
        .and_then(|it| Some(&it.access.as_ref()?.revoked_tokens));
    recorded
        .or_else(|| Some(&agency.spec.tokens.as_ref()?.revoked))
        .map_or(&[], Vec::as_slice)
}

/// Returns the id of the group with this name or number.
pub(crate) fn group_id(manifests: &NamespaceManifests, wanted: &str) -> anyhow::Result<GroupId> {
    let (_, group) = crate::group_arg::in_manifests(wanted, manifests)?;
    Ok(GroupId::try_from(u32::try_from(group.spec.group_id)?)?)
}

#[cfg(test)]
mod tests {
    use althing_crds::examples;
    use althing_planner::name::{GroupName, Namespace, NodeName};
    use clap::Parser;

    use super::*;
    use crate::testing::backend::FakeBackend;

    const NOW: Timestamp = Timestamp::constant(1_798_761_600, 0);

    fn created(line: &str) -> Result<AgencyToken, String> {
        #[derive(Parser)]
        struct Line {
            #[command(flatten)]
            args: CreateArgs,
        }
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let mut own = examples::agency();
        own.spec.tokens.get_or_insert_default().revoked = vec!["subject/thief".to_owned()];
        manifests.agencies.insert(AgencyName::new("a").unwrap(), own);
        manifests
            .agencies
            .insert(AgencyName::new("b").unwrap(), examples::external_agency());
        let mut node = examples::node();
        node.spec.agency = "a".to_owned();
        manifests.nodes.insert(NodeName::new("node-0").unwrap(), node);
        let mut group = examples::group();
        group.spec.group_id = 7;
        manifests.groups.insert(GroupName::new("main").unwrap(), group);
        let line = Line::try_parse_from(["create"].into_iter().chain(line.split(' ')));
        let line = line.map_err(|error| error.to_string())?;
        content(&manifests, &line.args, NOW, 1).map_err(|error| error.to_string())
    }

    #[test]
    fn token_reads_all_groups_for_thirty_days_by_default() {
        let token = created("explorer").unwrap();
        assert_eq!(json!(token.rights), json!({"role": "read"}));
        assert_eq!(token.id(), "2027-01-31-0000000000000001");
        let token = created("shop --role send --group main --group 7").unwrap();
        assert_eq!(json!(token.rights), json!({"role": "send", "groups": [7]}));
    }

    #[test]
    fn token_that_no_node_would_accept_is_refused() {
        for (line, why) in [
            ("shop --as b", "one of your agencies: a"),
            ("shop --group 1", "the groups are: main (7)"),
            ("shop --expires-in 367d", "1s to 366d"),
            ("shop --expires-in 0s", "1s to 366d"),
            ("thief", "is revoked"),
        ] {
            let refusal = created(line).unwrap_err();
            assert!(refusal.contains(why), "{line}: {refusal}");
        }
    }

    #[test]
    fn revocation_that_would_match_no_token_is_corrected_refused_or_doubted() {
        let pods = json!({"serviceAccounts": [{"namespace": "shop", "name": "indexer", "role": "Read"}]});
        let (pods, none) = (serde_json::from_value(pods).unwrap(), AgencyTokens::default());
        let entry = |text, spec| revocation_in(text, spec).map(|(entry, doubt)| (entry.to_string(), doubt.is_some()));
        // The second part is {"jti":"7"}.
        assert_eq!(
            entry("eyJ9.eyJqdGkiOiI3In0.", &none).unwrap(),
            ("id/7".to_owned(), false)
        );
        assert_eq!(
            entry("subject/a of agency/b", &none).unwrap(),
            ("subject/a".to_owned(), false)
        );
        assert!(entry("subject/indexer", &pods).unwrap().1 && entry("id/7", &pods).unwrap().1);
        for text in ["id/2027-02-01-c9a94d88d0fe4bc", "eyJ9.secret", "secret"] {
            assert!(!entry(text, &none).unwrap_err().to_string().contains("secret"));
        }
    }

    #[test]
    fn name_of_a_user_is_not_taken_for_the_subject_at_a_provider() {
        let grants = json!([{"claim": "sub", "value": "indexer", "role": "Read"}]);
        let provider = json!({"url": "https://login.example", "audience": "ledger", "grants": grants});
        let spec: AgencyTokens = serde_json::from_value(json!({"issuers": [provider]})).unwrap();
        for name in ["subject/alice", "subject/alice@bank.example"] {
            let refusal = revocation_in(name, &spec).unwrap_err().to_string();
            assert!(refusal.contains("nothing was revoked") && refusal.contains("token_used"));
            assert!(refusal.contains("'subject/ID of https://login.example'"), "{refusal}");
        }
        let uuid = "subject/0b7e4d52-6f1c-4a39-9c55-2d8e7a41f3b6";
        for (text, entry, has_note) in [
            (uuid, uuid, true),
            ("subject/00u1a of https://login.example", "subject/00u1a", true),
            ("subject/alice of agency/bank", "subject/alice", false),
            ("subject/indexer", "subject/indexer", false),
        ] {
            let (found, note) = revocation_in(text, &spec).unwrap();
            assert_eq!((found.to_string().as_str(), note.is_some()), (entry, has_note));
        }
        assert_eq!(
            revocation_in("subject/alice", &AgencyTokens::default()).unwrap().1,
            None
        );
    }

    #[tokio::test]
    async fn token_needs_a_record_at_one_node_of_its_own_agency() {
        let mut content = created("explorer").unwrap();
        let backend = FakeBackend {
            respond: Box::new(|node, _| match node.as_str() {
                "node-1" => Ok(json!({"jsonrpc": "2.0", "id": 1, "result": "id"})),
                _ => anyhow::bail!("connection refused"),
            }),
            ..FakeBackend::default()
        };
        let refusal = record(&backend, &content).await.unwrap_err();
        assert!(format!("{refusal:#}").contains("none of them runs"));

        content.agency = "agency-a".to_owned();
        assert_eq!(record(&backend, &content).await.unwrap(), ["node-1"]);
        let refusal = record(&FakeBackend::default(), &content).await.unwrap_err();
        assert!(format!("{refusal:#}").contains("Node node-1: connection refused"));
    }

    #[test]
    fn revoking_drops_only_own_tokens_that_have_expired() {
        let list = [
            "id/2026-12-30-0000000000000001",
            "id/2026-12-31-0000000000000001",
            "id/2020-01-01-7",
            "subject/a",
        ];
        let list = list.map(str::to_owned);
        let again = with_revocation(&list, &Revocation::Subject("a".to_owned()), NOW);
        assert_eq!(again, list[1..]);
    }
}
