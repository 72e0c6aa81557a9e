//! Merkle paths, against the trees that nodes build.

use althing_proof::MerklePath;
use althing_types::ProofTree;
use althing_types::genesis::Cryptography;

use crate::chain::Chain;

#[test]
fn path_leads_to_the_root_only_from_its_own_item_and_index() {
    let chain = Chain::new(Cryptography::Standard, 0..1, |_| {});
    let hash = chain.suite.hash_fn();
    let all: Vec<_> = (0..274).map(|index| chain.transaction(index)).collect();
    // The encoding of an index grows at 128 and at 256.
    for count in [1, 2, 15, 16, 17, 32, 33, 129, 256, 257, 274] {
        let tree = ProofTree::of_transactions(all[..count].iter(), hash);
        let root = Some(tree.root());
        for (index, transaction) in (0..).zip(&all[..count]) {
            let path = MerklePath::of(&tree, index);
            let item = transaction.hash();
            assert_eq!(path.root(item, index, hash), root, "{index} of {count}");
            assert_ne!(path.root(!item, index, hash), root);
            for other in [index + 1, index + 16, index + 256, index + 4_096] {
                assert_ne!(path.root(item, other, hash), root, "{index} as {other} of {count}");
            }
        }
    }
}
