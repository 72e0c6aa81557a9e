// The companies' connections to the ledger. All settings are environment variables:
//   DATA                     the folder for the database and the contracts' addresses
//   CARRIER_URL              the company's own node, such as https://carrier-0.shipment:8545
//   CARRIER_KEY              the private key of its account
//   CARRIER_TRADE_TOKEN, …   its bearer token for each group that it belongs to
//   NODE_EXTRA_CA_CERTS      for https, a file with the certificates to trust
import { readFileSync } from 'node:fs';
import { type Abi, BaseError, createWalletClient, decodeErrorResult, type Hex, http, publicActions, RpcRequestError } from 'viem';
import { privateKeyToAccount } from 'viem/accounts';

export const COMPANIES = ['carrier', 'exporter', 'importer', 'bank'] as const;
export const GROUPS = ['trade', 'deal'] as const;
export const GROUP_OF = { BillOfLading: 'trade', Delivery: 'trade', Payment: 'deal' } as const;
export const CONTRACTS = Object.keys(GROUP_OF) as Contract[];
export type Company = (typeof COMPANIES)[number];
export type Group = (typeof GROUPS)[number];
export type Contract = keyof typeof GROUP_OF;
export type Client = ReturnType<typeof connect>;

const variable = (name: string) => name.toUpperCase().replaceAll('-', '_');

export function setting(name: string): string {
  const value = process.env[variable(name)];
  if (!value) throw new Error(`set the environment variable ${variable(name)}`);
  return value;
}

export const accountOf = (company: Company) => privateKeyToAccount(setting(`${company}_KEY`) as Hex);
export const tokenOf = (company: Company, group: Group) => process.env[variable(`${company}_${group}_TOKEN`)];

/** Returns a client that signs as the company, and uses one group at the company's own node. */
export function connect(company: Company, group: Group) {
  const token = tokenOf(company, group);
  const transport = http(`${setting(`${company}_URL`)}/group/${group}`, {
    fetchOptions: { headers: token ? { Authorization: `Bearer ${token}` } : {} },
    maxResponseBodySize: 64 * 1024 * 1024,
    retryCount: 0,
  });
  return createWalletClient({ account: accountOf(company), transport, cacheTime: 0 }).extend(publicActions);
}

/** Returns what `forge build` has made of a contract. */
export function artifact(name: Contract): { abi: Abi; bytecode: { object: Hex } } {
  return JSON.parse(readFileSync(new URL(`../out/${name}.sol/${name}.json`, import.meta.url), 'utf8'));
}

/** Returns the node's JSON-RPC error inside one of viem's errors, or null if the node has sent none. */
export function rpcError(error: unknown) {
  return error instanceof BaseError ? (error.walk((it) => it instanceof RpcRequestError) as RpcRequestError | null) : null;
}

/** Returns an error as one sentence. The node does not know the contracts' custom errors, so they are decoded here. */
export function explain(error: unknown): string {
  const message = (error instanceof BaseError && error.details) || String(error);
  if (message !== 'execution reverted') return message;
  try {
    const abi = CONTRACTS.flatMap((it) => artifact(it).abi);
    const { errorName, args = [] } = decodeErrorResult({ abi, data: rpcError(error)?.data as Hex });
    return `${message}: ${errorName}(${args.join(', ')})`;
  } catch {
    return message;
  }
}
