// FISCO's interface for declaring which calls may run at the same time, for Solidity 0.4.24 to 0.5.
pragma solidity >=0.4.24 <0.6.0;

// At address(0x1006).
contract ParallelConfigPrecompiled {
    function registerParallelFunctionInternal(address target, string memory signature, uint256 keys) public returns (int256);
    function unregisterParallelFunctionInternal(address target, string memory signature) public returns (int256);
}

// The base of a contract that declares its conflicts.
contract ParallelContract {
    ParallelConfigPrecompiled constant parallelConfig = ParallelConfigPrecompiled(0x1006);

    function enableParallel() public;
    function disableParallel() public;

    // Two calls conflict if they have a value in common among their first `keys` arguments. The signature has no spaces and no
    // abbreviations, such as "transfer(string,string,uint256)".
    function registerParallelFunction(string memory signature, uint256 keys) public {
        parallelConfig.registerParallelFunctionInternal(address(this), signature, keys);
    }

    function unregisterParallelFunction(string memory signature) public {
        parallelConfig.unregisterParallelFunctionInternal(address(this), signature);
    }
}
