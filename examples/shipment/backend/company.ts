// One company's backend: what its staff can do, how it reacts to events, and what it shows.
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Address, decodeEventLog, encodeFunctionData, type Log, stringify, toHex } from 'viem';
import { listener } from './events.ts';
import { accountOf, artifact, COMPANIES, type Company, connect, type Contract, CONTRACTS, explain } from './ledger.ts';
import { type Group, GROUP_OF, GROUPS, setting, tokenOf } from './ledger.ts';
import { outbox } from './outbox.ts';

type Call = [contract: Contract, functionName: string, args: unknown[]];

const addresses: Record<Contract, Address> = JSON.parse(readFileSync(`${setting('DATA')}/contracts.json`, 'utf8'));
const abiAt = Object.fromEntries(CONTRACTS.map((it) => [addresses[it], artifact(it).abi]));
const companies = Object.fromEntries(COMPANIES.map((it) => [accountOf(it).address, it]));
const exporter = accountOf('exporter').address;
const importer = accountOf('importer').address;

/** The call for each form of the page. The contracts decide who may make it. */
const ACTIONS: Record<string, (form: Record<string, string>) => Call> = {
  issue: (form) => ['BillOfLading', 'issue', [exporter, form.goods, form.document]],
  offer: (form) => ['Payment', 'offer', [BigInt(form.bill), importer, BigInt(form.price), toHex(randomBytes(32))]],
  accept: (form) => ['Payment', 'accept', [BigInt(form.sale)]],
  cancel: (form) => ['Payment', 'cancel', [BigInt(form.sale)]],
  credit: (form) => ['Payment', 'credit', [importer, BigInt(form.amount)]],
};

/** Repeats a step for ever. A failed step has changed nothing, so the next attempt is all the recovery that it needs. */
async function repeat(name: string, step: () => Promise<void>) {
  let lastProblem;
  while (true) {
    const problem = await step().catch(explain);
    if (problem && problem !== lastProblem) console.warn(`${name}: ${problem}; trying again`);
    lastProblem = problem;
    await sleep(problem ? 1000 : 250);
  }
}

export function start(company: Company) {
  const db = new DatabaseSync(`${setting('DATA')}/${company}.sqlite`, { timeout: 5000 });
  db.exec('CREATE TABLE IF NOT EXISTS events (ledger TEXT, block INTEGER, hash TEXT, name TEXT, args TEXT)');
  const { address } = accountOf(company);
  const clients = Object.fromEntries(GROUPS.map((it) => [it, connect(company, it)]));
  const outboxes = Object.fromEntries(GROUPS.map((it) => [it, outbox(db, it, clients[it])]));

  function queue(id: string, [contract, functionName, args]: Call) {
    const data = encodeFunctionData({ abi: artifact(contract).abi, functionName, args });
    outboxes[GROUP_OF[contract]].add(id, addresses[contract], data);
  }

  function handle(group: Group, log: Log) {
    const { eventName, args } = decodeEventLog({ abi: abiAt[log.address], ...log }) as { eventName: string; args: any };
    const record = db.prepare('INSERT INTO events VALUES (?, ?, ?, ?, ?)');
    record.run(group, log.blockNumber, log.transactionHash, eventName, stringify(args));
    // When the buyer has accepted the price, the seller hands the bill over.
    if (eventName === 'Accepted' && args.terms.seller === address) {
      queue(`lock-${args.sale}`, ['Delivery', 'lock', [args.sale, args.terms.bill, args.terms.buyer]]);
    }
  }

  for (const group of GROUPS.filter((it) => tokenOf(company, it))) {
    const watched = CONTRACTS.filter((it) => GROUP_OF[it] === group).map((it) => addresses[it]);
    repeat(`${company} reads ${group}`, listener(db, group, clients[group], watched, (log) => handle(group, log)));
    repeat(`${company} sends to ${group}`, outboxes[group].poll);
  }

  /** Returns what the page shows. Every company asks for its balance, so that an outsider sees the node's own refusal. */
  async function view() {
    const payment = { address: addresses.Payment, abi: abiAt[addresses.Payment] };
    const balance = clients[GROUP_OF.Payment].readContract({ ...payment, functionName: 'balanceOf', args: [address] });
    const newest = db.prepare('SELECT * FROM events ORDER BY rowid DESC LIMIT 2000').all();
    return {
      ...(await balance.then((euros) => ({ balance: euros }), (error) => ({ problem: explain(error) }))),
      companies,
      isInDeal: Boolean(tokenOf(company, GROUP_OF.Payment)),
      events: newest.reverse().map((it) => ({ ...it, args: JSON.parse(`${it.args}`) })),
      lastCall: db.prepare('SELECT outcome FROM outbox ORDER BY rowid DESC').get(),
    };
  }

  function act(id: string, form: Record<string, string>) {
    const call = ACTIONS[form.action](form);
    if (!tokenOf(company, GROUP_OF[call[0]])) throw new Error(`the ${company} has no token for that group`);
    queue(`page-${id}`, call);
  }

  function proof(hash: string) {
    return clients[GROUP_OF.Delivery].transport.request({ method: 'althing_getReceiptProof', params: [hash] });
  }

  return { view, act, proof };
}
