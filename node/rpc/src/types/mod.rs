//! The JSON types of RPC parameters and results, with their parsing and validation.

mod arguments;
mod block_selector;
mod call_arguments;
mod log_query;
mod quantity;
mod simulation;

pub(crate) use arguments::{Arguments, check_shape};
pub(crate) use block_selector::BlockSelector;
pub(crate) use call_arguments::{
    AccountOverrideObject, BlockOverridesObject, CallArguments, block_overrides, state_overrides,
};
pub(crate) use log_query::{LogArguments, RangeQuery};
pub(crate) use quantity::{Quantity, slot};
pub(crate) use simulation::SimulationArguments;
