pragma solidity ^0.4.25;

contract Counter {
    uint256 public total;

    event Added(address indexed by, uint256 amount);

    function add(uint256 amount) public {
        require(amount > 0, "nothing to add");
        total += amount;
        emit Added(msg.sender, amount);
    }
}
