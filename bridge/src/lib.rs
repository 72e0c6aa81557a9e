//! The token bridge: its contracts on two chains, and the agent that each agency runs.
