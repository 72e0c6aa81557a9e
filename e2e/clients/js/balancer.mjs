// ethers 6, default settings, behind a load balancer that gives each request to the next node, as ingress controllers do.
//
// ALTHING_RPC_URLS lists the group's endpoints, separated by commas.

import http from 'node:http';

import { ContractFactory, JsonRpcProvider, Wallet } from 'ethers';

import { erc20, supply } from './lib/contracts.mjs';
import { end, promise, same } from './lib/promises.mjs';

const nodes = process.env.ALTHING_RPC_URLS.split(',');
let turn = 0;
const balancer = http.createServer((asked, answer) => {
  // Under its own name, so that no node can tell the client by its headers.
  const options = { method: asked.method, headers: { ...asked.headers, 'user-agent': 'balancer' } };
  const forward = (got) => got.pipe(answer.writeHead(got.statusCode, got.headers));
  asked.pipe(http.request(nodes[turn++ % nodes.length], options, forward));
});
await new Promise((listens) => balancer.listen(0, '127.0.0.1', listens));

const provider = new JsonRpcProvider(`http://127.0.0.1:${balancer.address().port}`);
const wallet = Wallet.createRandom(provider);
const friend = Wallet.createRandom().address;

await promise('sends each transaction after the receipt of the one before, and reads what it did', async () => {
  const token = await new ContractFactory(erc20.abi, erc20.bytecode, wallet).deploy('Trade', 'TRD', supply, wallet);
  await token.waitForDeployment();
  for (let count = 1n; count <= 12n; count++) {
    await (await token.transfer(friend, 1n)).wait();
    same(await token.balanceOf(friend), count, 'balance of the friend');
  }
});

await end('balancer');
