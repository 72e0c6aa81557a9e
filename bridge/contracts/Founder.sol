// SPDX-License-Identifier: Apache-2.0
pragma solidity 0.8.27;

/// Creates and sets up the contracts of one side of a bridge, and keeps a hash of all that it did (docs/adr/0085).
/// Once it is sealed it does nothing more. It never holds tokens.
contract Founder {
    /// Creates a contract from `code` and the arguments `data` if `to` is 0, and otherwise calls `to` with `data`.
    struct Step {
        address to;
        bytes code;
        bytes data;
    }

    address public immutable creator = msg.sender;
    address public immutable deployer;
    /// The terms from which the steps follow.
    bytes public charter;
    bytes32 public transcript;
    bool public isSealed;
    mapping(address => bytes32) public codeHash;

    // slither-disable-next-line missing-zero-check
    constructor(address deployer_, bytes memory charter_) {
        deployer = deployer_;
        charter = charter_;
    }

    /// Nobody can come between the steps of one call, such as a creation and its initializer.
    // slither-disable-next-line reentrancy-no-eth,reentrancy-benign,calls-loop,costly-loop,assembly,low-level-calls
    function run(bytes32 previous, Step[] calldata steps, bool seal) external {
        require(msg.sender == deployer && !isSealed && transcript == previous, "not this founder's next steps");
        isSealed = seal;
        for (uint256 i = 0; i < steps.length; i++) {
            Step calldata step = steps[i];
            transcript = keccak256(abi.encodePacked(transcript, step.to, keccak256(step.code), step.data));
            if (step.to == address(0)) {
                bytes memory code = bytes.concat(step.code, step.data);
                address made;
                assembly {
                    made := create(0, add(code, 32), mload(code))
                }
                require(made != address(0), "a contract could not be created");
                codeHash[made] = made.codehash;
            } else {
                (bool done, ) = step.to.call(step.data);
                require(done, "a contract could not be set up");
            }
        }
        // The end of a call is part of the transcript. Otherwise a deployer could stop after a creation, and initialize it itself.
        transcript = keccak256(abi.encodePacked(transcript));
    }
}

/// Creates a Founder with CREATE2, so that the Founder's address proves its constructor and arguments.
contract Spawner {
    // slither-disable-next-line assembly
    constructor(bytes memory founder) {
        address made;
        assembly {
            made := create2(0, add(founder, 32), mload(founder), 0)
        }
        require(made != address(0), "the founder could not be created");
    }
}

/// Never deployed: a simulated call puts this code at the address of a token's holder.
contract Trial {
    /// Transfers `amount` of the token, and returns how much has left and arrived, and the block number that contracts see.
    // slither-disable-next-line missing-zero-check,low-level-calls
    function move(address token, address to, uint256 amount) external returns (uint256 sent, uint256 received, uint256 blockNumber) {
        uint256 ownBefore = balance(token, address(this));
        uint256 otherBefore = balance(token, to);
        (bool done, ) = token.call(abi.encodeWithSignature("transfer(address,uint256)", to, amount));
        require(done, "the token refuses a transfer");
        return (ownBefore - balance(token, address(this)), balance(token, to) - otherBefore, block.number);
    }

    // slither-disable-next-line low-level-calls
    function balance(address token, address account) private view returns (uint256) {
        (, bytes memory answer) = token.staticcall(abi.encodeWithSignature("balanceOf(address)", account));
        return abi.decode(answer, (uint256));
    }
}
