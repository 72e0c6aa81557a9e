//! The one trait that a kind implements by hand.

use althing_crds::Kind;
use althing_crds::v1alpha1::{Agency, Bridge, Consortium, Group, Node, Template};

/// The parts of a spec that code for all kinds needs.
pub trait Declared {
    /// The objects that it always needs. The first is the one that it belongs to.
    fn references(&self) -> Vec<(Kind, &str)>;

    /// Whether it is somebody else's. Such an object has no children, and no accepted spec.
    fn is_external(&self) -> bool {
        false
    }

    /// Its own `spec.template`.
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

/// Founders are not among the references: they may leave once the genesis is recorded.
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
        let groups = [&self.spec.group].into_iter().chain(&self.spec.foreign.group);
        let agencies = self.spec.signers.iter().map(|it| (Kind::Agency, it.agency.as_str()));
        groups.map(|it| (Kind::Group, it.as_str())).chain(agencies).collect()
    }
}
