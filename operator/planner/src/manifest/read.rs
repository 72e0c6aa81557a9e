//! Reads manifest files: splits them into YAML documents, validates each against its kind's schema and CEL rules, and
//! collects the typed objects.

use std::cell::LazyCell;
use std::collections::BTreeMap;
use std::sync::OnceLock;

use althing_crds::{API_VERSION, Kind};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube_core::cel::{CompiledSchema, ValidationErrors, Validator, compile_schema};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::lines::DocumentLines;
use super::schema::{FieldError, check};
use super::{
    DOCUMENTS_MAX, FILE_BYTES_MAX, Manifest, ManifestError, ManifestFault, Manifests, NamespaceManifests, Secret,
};
use crate::name::{NameError, Namespace};

/// One file of manifests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceFile {
    /// The file's name, used in error messages.
    pub name: String,
    /// The file's YAML text.
    pub text: String,
}

/// Parses and validates manifest files. Objects without `metadata.namespace` are placed in `default_namespace`.
///
/// # Errors
///
/// If any document is invalid, returns the errors of all documents.
pub fn read(files: &[SourceFile], default_namespace: &Namespace) -> Result<Manifests, Vec<ManifestError>> {
    let mut reader = Reader {
        validator: Validator::new(),
        default_namespace,
        manifests: Manifests::default(),
        seen: BTreeMap::new(),
        errors: vec![],
    };
    let mut documents = 0;
    for file in files {
        let values = match split_documents(file) {
            Ok(values) => values,
            Err(error) => {
                reader.errors.push(error);
                continue;
            }
        };
        documents += values.len();
        if documents > DOCUMENTS_MAX {
            let what = ManifestFault::TooMuch {
                what: "documents",
                found: documents,
                accepted: DOCUMENTS_MAX,
            };
            reader.errors.push(ManifestError {
                file: file.name.clone(),
                line: None,
                object: None,
                what,
            });
            break;
        }
        // The text is parsed a second time only if it has a mistake.
        let lines = LazyCell::new(|| DocumentLines::of(&file.text));
        let mut position = 0;
        for value in values.into_iter().filter(|value| !value.is_null()) {
            let is_indexed = value.is_object() || value.is_array();
            let line = |field: &str| {
                if is_indexed {
                    lines.get(position)?.line(field)
                } else {
                    None
                }
            };
            reader.document(&file.name, value, line);
            position += usize::from(is_indexed);
        }
    }
    if reader.errors.is_empty() {
        Ok(reader.manifests)
    } else {
        Err(reader.errors)
    }
}

fn split_documents(file: &SourceFile) -> Result<Vec<Value>, ManifestError> {
    let error = |line, what| ManifestError {
        file: file.name.clone(),
        line,
        object: None,
        what,
    };
    if file.text.len() > FILE_BYTES_MAX {
        let what = ManifestFault::TooMuch {
            what: "bytes",
            found: file.text.len(),
            accepted: FILE_BYTES_MAX,
        };
        return Err(error(None, what));
    }
    serde_yaml::from_multiple::<Value>(&file.text).map_err(|cause| {
        let line = cause.location().and_then(|it| usize::try_from(it.line()).ok());
        error(line, ManifestFault::Yaml(first_line(&cause.to_string())))
    })
}

/// Returns the OpenAPI schema of each manifest kind, by the kind's name.
fn schemas() -> &'static BTreeMap<String, Value> {
    static SCHEMAS: OnceLock<BTreeMap<String, Value>> = OnceLock::new();
    SCHEMAS.get_or_init(|| {
        let schema = |crd: CustomResourceDefinition| {
            let version = crd.spec.versions.first().and_then(|version| version.schema.as_ref());
            let schema = serde_json::to_value(version.and_then(|schema| schema.open_api_v3_schema.as_ref()));
            (crd.spec.names.kind, schema.unwrap_or_default())
        };
        althing_crds::definitions().into_iter().map(schema).collect()
    })
}

/// Returns the CEL validation rules of each kind. They are compiled once, because that takes longer than the rest of
/// reading a document. They are separate from the schemas so that the operator binary does not link the CEL
/// interpreter.
fn rules() -> &'static BTreeMap<&'static str, CompiledSchema> {
    static RULES: OnceLock<BTreeMap<&str, CompiledSchema>> = OnceLock::new();
    RULES.get_or_init(|| {
        schemas()
            .iter()
            .map(|(kind, schema)| (kind.as_str(), compile_schema(schema)))
            .collect()
    })
}

struct Reader<'a> {
    validator: Validator,
    default_namespace: &'a Namespace,
    manifests: Manifests,
    /// The file that declares each object.
    seen: BTreeMap<(Namespace, String), String>,
    errors: Vec<ManifestError>,
}

impl Reader<'_> {
    /// Validates and adds one document of `file`. `line` gives the line of a field in that document.
    fn document(&mut self, file: &str, value: Value, line: impl Fn(&str) -> Option<usize>) {
        let text = |pointer: &str| value.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
        let object = match (text("/kind"), text("/metadata/name")) {
            (Some(kind), Some(name)) => Some(format!("{kind}/{name}")),
            (Some(kind), None) => Some(kind),
            _ => None,
        };
        if let Err(faults) = self.object(file, object.as_deref(), value) {
            let error = |what: ManifestFault| ManifestError {
                file: file.to_owned(),
                line: line(what.field()),
                object: object.clone(),
                what,
            };
            self.errors.extend(faults.into_iter().map(error));
        }
    }

    fn object(&mut self, file: &str, object: Option<&str>, mut value: Value) -> Result<(), Vec<ManifestFault>> {
        let kind_name = kind_of(&value).map_err(|e| vec![e.into()])?;
        let namespace = self.namespace_of(&value, &kind_name).map_err(|e| vec![e.into()])?;
        if kind_name == "Namespace" {
            self.namespace(namespace);
            return Ok(());
        }
        if kind_name == "Secret" {
            let secret = Secret::read(&value).map_err(|e| vec![e.into()])?;
            let name = value.pointer("/metadata/name").and_then(Value::as_str);
            self.once(file, &namespace, object)?;
            let key = (namespace, name.unwrap_or_default().to_owned());
            self.manifests.secrets.insert(key, secret);
            return Ok(());
        }
        let definition = schemas().get(&kind_name).zip(rules().get(kind_name.as_str()));
        let Some((kind, (schema, rules))) = Kind::named(&kind_name).zip(definition) else {
            return Ok(());
        };
        // Only the operator writes a status.
        if let Some(map) = value.as_object_mut() {
            map.remove("status");
        }
        let faults: Vec<_> = check_metadata(&value)
            .into_iter()
            .chain(check_body(&value, schema))
            .collect();
        if !faults.is_empty() {
            return Err(faults.into_iter().map(ManifestFault::from).collect());
        }
        self.validator
            .validate_compiled(rules, &value, None)
            .map_err(rule_faults)?;
        self.once(file, &namespace, object)?;
        insert(self.namespace(namespace), kind, value).map_err(|fault| vec![fault])
    }

    fn once(&mut self, file: &str, namespace: &Namespace, object: Option<&str>) -> Result<(), Vec<ManifestFault>> {
        let key = (namespace.clone(), object.unwrap_or_default().to_owned());
        if let Some(first_file) = self.seen.get(&key).cloned() {
            return Err(vec![ManifestFault::Twice { first_file }]);
        }
        self.seen.insert(key, file.to_owned());
        Ok(())
    }

    fn namespace(&mut self, namespace: Namespace) -> &mut NamespaceManifests {
        let entry = self.manifests.namespaces.entry(namespace.clone());
        entry.or_insert_with(|| NamespaceManifests::new(namespace))
    }

    fn namespace_of(&self, value: &Value, kind: &str) -> Result<Namespace, FieldError> {
        let pointer = if kind == "Namespace" {
            "/metadata/name"
        } else {
            "/metadata/namespace"
        };
        match value.pointer(pointer) {
            None if kind != "Namespace" => Ok(self.default_namespace.clone()),
            found => {
                let text = found.and_then(Value::as_str).unwrap_or_default();
                Namespace::new(text).map_err(|error| name_fault(pointer, &error))
            }
        }
    }
}

fn kind_of(value: &Value) -> Result<String, FieldError> {
    let fault = |field: &str, found: Option<&Value>, accepted: &str| FieldError {
        field: field.to_owned(),
        found: found.map_or_else(|| "nothing".to_owned(), Value::to_string),
        accepted: accepted.to_owned(),
    };
    let kind = value.get("kind").and_then(Value::as_str).unwrap_or_default();
    let accepted = match kind {
        "Namespace" | "Secret" => "v1",
        _ if Kind::named(kind).is_some() => API_VERSION,
        _ => {
            let accepted = format!("{}, Namespace, Secret", Kind::list());
            let mut fault = fault("kind", value.get("kind"), &accepted);
            fault.found += &crate::name::suggestion(kind, accepted.split(", "));
            return Err(fault);
        }
    };
    if value.get("apiVersion").and_then(Value::as_str) == Some(accepted) {
        Ok(kind.to_owned())
    } else {
        Err(fault("apiVersion", value.get("apiVersion"), accepted))
    }
}

fn check_metadata(value: &Value) -> Vec<FieldError> {
    let Some(metadata) = value.get("metadata").and_then(Value::as_object) else {
        let found = if value.get("metadata").is_some() {
            "something else"
        } else {
            "nothing"
        };
        return vec![FieldError {
            field: "metadata".into(),
            found: found.into(),
            accepted: "a mapping with a name".into(),
        }];
    };
    let texts = serde_json::json!({"type": "object", "additionalProperties": {"type": "string"}});
    let text = serde_json::json!({"type": "string", "maxLength": 253});
    let properties = serde_json::json!({"name": text, "namespace": text, "labels": texts, "annotations": texts});
    let schema = serde_json::json!({"type": "object", "required": ["name"], "properties": properties});
    let prefixed = |error: FieldError| FieldError {
        field: format!("metadata.{}", error.field),
        ..error
    };
    check(&Value::Object(metadata.clone()), &schema)
        .into_iter()
        .map(prefixed)
        .collect()
}

/// Parses a spec of this `kind` that was recorded as JSON, or returns `None` if it is invalid. It is validated against
/// the schema here, because the API server does not check recorded specs.
pub(crate) fn read_spec<T: Serialize + DeserializeOwned>(kind: &str, text: &str) -> Option<T> {
    // Parsed first, which drops the fields of other versions.
    let spec = serde_json::from_str(text).ok()?;
    let schema = schemas().get(kind)?.pointer("/properties/spec")?;
    check(&serde_json::to_value(&spec).ok()?, schema)
        .is_empty()
        .then_some(spec)
}

/// Validates an object against its CRD schema, ignoring `apiVersion`, `kind` and `metadata`, which are checked
/// separately.
fn check_body(value: &Value, schema: &Value) -> Vec<FieldError> {
    let mut body = value.clone();
    if let Some(map) = body.as_object_mut() {
        for field in ["apiVersion", "kind", "metadata"] {
            map.remove(field);
        }
    }
    check(&body, schema)
}

fn rule_faults(errors: ValidationErrors) -> Vec<ManifestFault> {
    let fault = |error: &kube_core::cel::ValidationError| ManifestFault::Rule {
        field: if error.field_path.is_empty() {
            "the object".to_owned()
        } else {
            error.field_path.clone()
        },
        rule: error.message.clone(),
    };
    // The validator visits fields in the order of a hash map.
    let mut errors = errors.into_vec();
    errors.sort_by(|one, other| one.field_path.cmp(&other.field_path));
    errors.iter().map(fault).collect()
}

fn name_fault(field: &str, error: &NameError) -> FieldError {
    FieldError {
        field: field.trim_start_matches('/').replace('/', "."),
        found: format!("{:?}", error.found),
        accepted: format!("1 to {} of a-z, 0-9 and '-', beginning with a letter", error.accepted),
    }
}

fn insert(namespace: &mut NamespaceManifests, kind: Kind, value: Value) -> Result<(), ManifestFault> {
    // The schema has passed, so what fails here is a part the schema does not describe.
    let manifest = Manifest::parse(kind, value).map_err(|error| ManifestFault::Yaml(error.to_string()))?;
    let name = manifest.metadata().name.clone().unwrap_or_default();
    let inserted = namespace.insert(&name, manifest).map(drop);
    inserted.map_err(|error| name_fault("/metadata/name", &error).into())
}

/// Returns the first line of a YAML parser's error, which gives the cause and position, without the source excerpt that
/// follows.
fn first_line(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default();
    line.trim_start_matches("error: ").trim_end_matches(':').to_owned()
}
