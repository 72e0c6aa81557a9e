//! Validates an Agency's spec and parses it into a [`ValidatedAgency`].

use althing_crds::v1alpha1::Agency;

use crate::exchange::check::AgencyData;
use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError, consortium_named, template};
use crate::name::{AgencyName, ConsortiumName};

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
        certificate: Option<Box<Certificate>>,
    },
    /// An agency that is managed in another namespace. Only its public data is known here.
    External(Box<AgencyData>),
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
            certificate: certificate("spec.certificate", spec.certificate.as_deref())?.map(Box::new),
        },
        Some(_) if spec.certificate.is_some() => {
            return Err(PlanError::field(
                "spec.certificate",
                "a certificate beside spec.external",
                "one of them",
            ));
        }
        Some(external) => {
            AgencyData::parse(external).map_or_else(AgencyForm::Unreadable, |it| AgencyForm::External(Box::new(it)))
        }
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
