//! The `Declared` trait, which each manifest kind implements by hand. The other code common to all kinds is generated
//! in `objects`.

use althing_crds::Kind;
use althing_crds::v1alpha1::{Agency, Bridge, Consortium, Group, Node, Template};

/// Access to the parts of a spec that are handled alike for every manifest kind.
pub trait Declared {
    /// Returns the kind and name of each object that this one always depends on. The first is its parent, such as a
    /// Node's Agency.
    fn references(&self) -> Vec<(Kind, &str)>;

    /// Returns whether the object is external, meaning that another namespace holds its keys. The operator creates no
    /// child resources and records no accepted spec for such an object.
    fn is_external(&self) -> bool {
        false
    }

    /// Returns the object's own `spec.template`, without anything inherited from its parents.
    fn template(&self) -> Option<&Template> {
        None
    }
}

impl Declared for Consortium {
    fn references(&self) -> Vec<(Kind, &str)> {
        vec![]
    }

    fn template(&self) -> Option<&Template> {
        self.spec.template.as_ref()
    }
}

impl Declared for Agency {
    fn references(&self) -> Vec<(Kind, &str)> {
        vec![(Kind::Consortium, &self.spec.consortium)]
    }

    fn is_external(&self) -> bool {
        self.spec.external.is_some()
    }

    fn template(&self) -> Option<&Template> {
        self.spec.template.as_ref()
    }
}

/// A Group does not depend on its founding nodes and agencies, which may leave once the genesis is recorded.
impl Declared for Group {
    fn references(&self) -> Vec<(Kind, &str)> {
        vec![(Kind::Consortium, &self.spec.consortium)]
    }
}

impl Declared for Node {
    fn references(&self) -> Vec<(Kind, &str)> {
        vec![(Kind::Agency, &self.spec.agency)]
    }

    fn is_external(&self) -> bool {
        self.spec.external.is_some()
    }

    fn template(&self) -> Option<&Template> {
        self.spec.template.as_ref()
    }
}

impl Declared for Bridge {
    fn references(&self) -> Vec<(Kind, &str)> {
        let agencies = self.spec.signers.iter().map(|it| (Kind::Agency, it.agency.as_str()));
        [(Kind::Group, self.spec.group.as_str())]
            .into_iter()
            .chain(agencies)
            .collect()
    }
}
