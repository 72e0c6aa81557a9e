import { createConfig } from 'ponder';
import { http } from 'viem';

import { abi } from './Tally.json';

const { CHAIN_ID, GROUP_TOKEN, GROUP_URL, TALLY } = process.env;

export default createConfig({
  chains: {
    group: {
      id: Number(CHAIN_ID),
      rpc: http(GROUP_URL, {
        fetchOptions: { headers: { Authorization: `Bearer ${GROUP_TOKEN}` } },
        maxResponseBodySize: 64 * 1024 * 1024,
      }),
      // Blocks are final. This also makes Ponder fetch the check's past events as history, although they are only seconds old.
      reorgWindow: 0,
    },
  },
  contracts: {
    Tally: { chain: 'group', abi, address: TALLY, includeTransactionReceipts: true, includeCallTraces: true },
  },
});
