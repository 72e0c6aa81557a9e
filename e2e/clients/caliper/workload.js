// Adds 1 to the counter with each transaction.

const { WorkloadModuleBase } = require('@hyperledger/caliper-core');

class Add extends WorkloadModuleBase {
  submitTransaction() {
    return this.sutAdapter.sendRequests({ contractId: 'counter', args: { transaction_type: 'add(uint256)', amount: 1 } });
  }
}

module.exports.createWorkloadModule = () => new Add();
