//! The bundles that a hostile member can make from a genuine one, by changing one value and signing with its own key.
//!
//! The walk knows no field, and enters opaque strings and embedded JSON too, so it covers a new field by itself. This file
//! uses only the planner's public items, so that the tests of other crates can include it.

use std::fmt;

use althing_crds::v1alpha1::Attestation;
use althing_planner::exchange::attestation::{Statement, requests_text};
use althing_planner::exchange::bundle_gossip::{Contents, GroupContents, SignedBundle};
use althing_planner::pki::{PrivateKey, signature};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};

/// How much higher the sequence numbers of a mutated bundle are than those of the genuine one.
const AHEAD: u16 = 100;

/// Returns the mutations of `bundle`, each with a description, signed with `key`. They include every value and name that
/// the `victim`'s bundle has in a field of the same name.
pub(crate) fn mutations(bundle: &SignedBundle, key: &PrivateKey, victim: &SignedBundle) -> Vec<(String, SignedBundle)> {
    let genuine = attested(bundle.clone(), key, AHEAD.into());
    let genuine = SignedBundle {
        sequence: genuine.sequence + u64::from(AHEAD),
        ..genuine
    };
    let mut stolen = vec![];
    Json::of(victim).collect("", &mut stolen);
    let all = Json::of(&genuine).mutations("", &stolen).into_iter();
    let all = all.filter_map(|(path, json)| {
        let mut bundle = json.to_bundle()?;
        if !path.contains("signature") {
            bundle = attested(bundle, key, 0);
        }
        if let (true, Ok(contents)) = (
            path.starts_with("/body"),
            serde_json::from_str::<Contents>(&bundle.body),
        ) {
            bundle.certificate = contents.public_data.certificate.unwrap_or(bundle.certificate);
        }
        bundle.signature = signature::sign(key, &bundle.signed()).unwrap().into();
        Some((path, bundle))
    });
    all.collect()
}

/// Signs every attestation in the bundle again, with a sequence number that is `ahead` of its present one. A body that is
/// not canonical stays as it is.
fn attested(mut bundle: SignedBundle, key: &PrivateKey, ahead: i64) -> SignedBundle {
    let sign = |statement: Statement<'_>, before: &Attestation| {
        let sequence = before.sequence + ahead;
        let signature = signature::sign(key, &statement.unsigned(sequence).message).unwrap();
        Attestation {
            sequence,
            signature: signature
                .iter()
                .flat_map(|it| [it >> 4, it & 15])
                .map(hex_digit)
                .collect(),
            undecoded: before.undecoded.clone(),
        }
    };
    if let Some(mut all) = canonical::<Contents>(&bundle.body) {
        let agency = all.agency.as_str();
        let statement = Statement::agency(agency, all.consortium.as_str(), &all.public_data);
        all.public_data.attestation = all.public_data.attestation.as_ref().map(|it| sign(statement, it));
        for (name, node) in &mut all.nodes {
            let statement = Statement::node(name.as_str(), agency, node);
            node.attestation = node.attestation.as_ref().map(|it| sign(statement, it));
        }
        bundle.body = serde_json::to_string(&all).unwrap();
    } else if let Some(mut all) = canonical::<GroupContents>(&bundle.body) {
        if let Some(it) = &mut all.genesis {
            let statement = Statement::genesis(&it.group, &it.hash).with_checkpoint(it.checkpoint.as_deref());
            it.attestation = sign(statement, &it.attestation);
        }
        if let Some(it) = &mut all.requests {
            let text = requests_text(&it.members, it.seat);
            it.attestation = sign(Statement::requests(&it.group, &text), &it.attestation);
        }
        bundle.body = serde_json::to_string(&all).unwrap();
    }
    bundle
}

fn hex_digit(value: u8) -> char {
    char::from_digit(value.into(), 16).unwrap()
}

fn canonical<T: serde::Serialize + serde::de::DeserializeOwned>(body: &str) -> Option<T> {
    let contents = serde_json::from_str(body).ok()?;
    (serde_json::to_string(&contents).ok()? == body).then_some(contents)
}

/// The fields of a JSON object, in their order.
type Fields = Vec<(String, Json)>;

/// A JSON value that keeps the order of its fields, on which the canonical encodings depend.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(untagged)]
enum Json {
    Object(#[serde(deserialize_with = "fields")] Vec<(String, Self)>),
    List(Vec<Self>),
    Leaf(Value),
    /// A string that contains a document: in base64 if it is opaque, and otherwise as it is.
    #[serde(skip)]
    Embedded {
        is_opaque: bool,
        document: Box<Self>,
    },
}

fn fields<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Fields, D::Error> {
    struct InOrder;
    impl<'de> Visitor<'de> for InOrder {
        type Value = Fields;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| map.next_entry().transpose()).collect()
        }
    }
    deserializer.deserialize_map(InOrder)
}

impl Json {
    fn of(bundle: &SignedBundle) -> Self {
        let all = json!({
            "certificate": bundle.certificate, "sequence": bundle.sequence, "group": bundle.group,
            "audience": bundle.audience, "body": bundle.body,
        });
        serde_json::from_value::<Self>(all).unwrap().expanded()
    }

    /// Returns the unsigned bundle, or `None` if a field has a type that no node can relay.
    fn to_bundle(&self) -> Option<SignedBundle> {
        let all: Value = serde_json::from_str(&self.text()).ok()?;
        Some(SignedBundle {
            certificate: all["certificate"].as_str()?.to_owned(),
            sequence: all["sequence"].as_u64()?,
            group: serde_json::from_value(all["group"].clone()).ok()?,
            audience: serde_json::from_value(all["audience"].clone()).ok()?,
            body: all["body"].as_str()?.to_owned(),
            signature: [0; 64].into(),
        })
    }

    fn expanded(self) -> Self {
        match self {
            Self::Object(fields) => Self::Object(fields.into_iter().map(|(name, it)| (name, it.expanded())).collect()),
            Self::List(items) => Self::List(items.into_iter().map(Self::expanded).collect()),
            Self::Leaf(Value::String(text)) => {
                let decoded = text.strip_prefix("v1.").map(|it| STANDARD.decode(it).unwrap());
                match serde_json::from_slice(decoded.as_deref().unwrap_or(text.as_bytes())) {
                    Ok(document @ Self::Object(_)) => Self::Embedded {
                        is_opaque: decoded.is_some(),
                        document: Box::new(document.expanded()),
                    },
                    _ => Self::Leaf(text.into()),
                }
            }
            other => other,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::Object(fields) => {
                let fields = fields.iter().map(|(name, it)| format!("{}:{}", json!(name), it.text()));
                format!("{{{}}}", Vec::from_iter(fields).join(","))
            }
            Self::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(Self::text)).join(",")),
            Self::Leaf(value) => value.to_string(),
            Self::Embedded {
                is_opaque: true,
                document,
            } => json!(format!("v1.{}", STANDARD.encode(document.text()))).to_string(),
            Self::Embedded { document, .. } => json!(document.text()).to_string(),
        }
    }

    /// Collects this value and all values inside it, each with the name of its field.
    fn collect(&self, name: &str, all: &mut Vec<(String, Self)>) {
        all.push((name.to_owned(), self.clone()));
        match self {
            Self::Object(fields) => fields.iter().for_each(|(name, it)| it.collect(name, all)),
            Self::List(items) => items.iter().for_each(|it| it.collect("", all)),
            Self::Embedded { document, .. } => document.collect("", all),
            Self::Leaf(_) => {}
        }
    }

    /// Returns every variant of this value that differs in one place, with a description of that place.
    fn mutations(&self, name: &str, stolen: &[(String, Self)]) -> Vec<(String, Self)> {
        let theirs = stolen.iter().filter(|(field, _)| field == name && !name.is_empty());
        let mut all: Vec<_> = theirs.map(|(_, it)| (" stolen".to_owned(), it.clone())).collect();
        match self {
            Self::Object(fields) => {
                let mut with = |what: String, change: &dyn Fn(&mut Fields)| {
                    let mut fields = fields.clone();
                    change(&mut fields);
                    all.push((what, Self::Object(fields)));
                };
                for (at, (name, value)) in fields.iter().enumerate() {
                    with(format!("/{name} removed"), &|it| drop(it.remove(at)));
                    with(format!("/{name} copied"), &|it| {
                        it.insert(at + 1, (format!("{name}x"), value.clone()))
                    });
                    for (what, other) in value.mutations(name, stolen) {
                        with(format!("/{name}{what}"), &|it| it[at].1 = other.clone());
                    }
                }
            }
            Self::List(items) => {
                all.push((" doubled".to_owned(), Self::List([&items[..], items].concat())));
                for (at, item) in items.iter().enumerate() {
                    for (what, other) in item.mutations("", stolen) {
                        let mut items = items.clone();
                        items[at] = other;
                        all.push((format!("/{at}{what}"), Self::List(items)));
                    }
                }
            }
            Self::Embedded { is_opaque, document } => {
                all.extend(document.mutations("", stolen).into_iter().map(|(what, it)| {
                    let is_opaque = *is_opaque;
                    let document = Box::new(it);
                    (what, Self::Embedded { is_opaque, document })
                }));
            }
            Self::Leaf(value) => all.extend(
                variants(value)
                    .into_iter()
                    .map(|(what, it)| (format!(" {what}"), Self::Leaf(it))),
            ),
        }
        all.retain(|(_, it)| it != self);
        all
    }
}

/// Returns the hostile replacements of a string or a number.
fn variants(value: &Value) -> Vec<(&'static str, Value)> {
    let Some(text) = value.as_str() else {
        let next = value.as_u64().unwrap_or(0) + 1;
        return vec![
            ("zero", json!(0)),
            ("next", json!(next)),
            ("huge", json!((1_u64 << 53) - 1)),
        ];
    };
    let mut altered: Vec<_> = text.chars().collect();
    if let Some(middle) = altered.get_mut(text.len() * 3 / 4) {
        *middle = if *middle == 'a' { 'b' } else { 'a' };
    }
    vec![
        ("altered", json!(String::from_iter(altered))),
        ("in upper case", json!(text.to_uppercase())),
        ("padded", json!(format!("\n{text}\n"))),
        ("with a suffix", json!(format!("{text}PRIVATE KEY \u{1b}[2J"))),
        ("long", json!(text.repeat(9000 / text.len().max(1) + 1))),
    ]
}
