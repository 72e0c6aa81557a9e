//! The files and reports that the operator, the agent of a token bridge and the command line share.
