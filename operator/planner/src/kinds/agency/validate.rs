//! Validates an Agency's spec and parses it into a [`ValidatedAgency`].

use althing_crds::v1alpha1::{Agency, ExternalAgency};
use althing_types::Address;

use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError, consortium_named, template};
use crate::name::{AgencyName, ConsortiumName};
use crate::pki::{Request, request};

/// An Agency whose spec has been parsed and validated. References to other objects are not checked yet.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedAgency {
    pub name: AgencyName,
    pub consortium: ConsortiumName,
    pub form: AgencyForm,
}

/// Whether an agency is local (its keys are in this namespace) or external, with the data specific to each case.
#[derive(Clone, Debug, PartialEq)]
pub enum AgencyForm {
    /// A local agency, whose private keys are in this namespace.
    Own {
        /// The certificate in `spec.certificate`, which a registrar (the consortium's root CA) in another namespace has
        /// issued.
        certificate: Option<Certificate>,
    },
    /// An agency that is managed in another namespace. Only its public data is known here.
    External {
        certificate: Option<Certificate>,
        /// The agency's certificate signing request: parsed and verified, and as the original PEM text.
        request: Option<(Request, String)>,
        /// The address of the agency's voting account, as stated in the manifest.
        governance_account: Option<Address>,
    },
    /// An external agency whose `spec.external` cannot be parsed, with the error. The last accepted data stays in
    /// force.
    Unreadable(PlanError),
}

/// Validates an Agency's spec. Fails with a `PlanError::Stalled` that names the invalid field.
pub fn validate(name: &AgencyName, object: &Agency) -> Outcome<ValidatedAgency> {
    let spec = &object.spec;
    template::check(spec.template.as_ref())?;
    let consortium = consortium_named(&spec.consortium)?;
    let form = match &spec.external {
        None => AgencyForm::Own {
            certificate: certificate("spec.certificate", spec.certificate.as_deref())?,
        },
        Some(_) if spec.certificate.is_some() => {
            return Err(PlanError::field(
                "spec.certificate",
                "a certificate beside spec.external",
                "one of them",
            ));
        }
        Some(external) => external_form(external).unwrap_or_else(AgencyForm::Unreadable),
    };
    Ok(ValidatedAgency {
        name: name.clone(),
        consortium,
        form,
    })
}

fn certificate(field: &str, pem: Option<&str>) -> Outcome<Option<Certificate>> {
    let read =
        |pem| Certificate::read(pem).map_err(|error| PlanError::field(field, error, "an agency certificate in PEM"));
    pem.map(read).transpose()
}

fn external_form(external: &ExternalAgency) -> Outcome<AgencyForm> {
    let field = "spec.external.certificateSigningRequest";
    let request = external
        .certificate_signing_request
        .as_deref()
        .map(|pem| match request::verify(pem) {
            Ok(request) => Ok((request, pem.to_owned())),
            Err(error) => Err(PlanError::field(field, error, "a certificate signing request in PEM")),
        });
    let account = external.governance_account.as_deref().map(|text| {
        let accepted = "0x and 40 hex digits";
        text.parse::<Address>()
            .map_err(|_| PlanError::field("spec.external.governanceAccount", format!("{text:?}"), accepted))
    });
    Ok(AgencyForm::External {
        certificate: certificate("spec.external.certificate", external.certificate.as_deref())?,
        request: request.transpose()?,
        governance_account: account.transpose()?,
    })
}
