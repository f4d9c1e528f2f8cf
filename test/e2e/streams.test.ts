/** Many payers pay one app through stream channels while nodes are killed: all is accounted for to the millisatoshi. */
import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Block, type Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parsePurse } from '../../protocols/stream/purse.ts';
import { sumOf, toSatCeil } from '../../protocols/units.ts';
import type { AppProcess } from '../../scripts/bench/paywall/app-process.ts';
import { waitForChain } from '../../src/devnet/cluster/funding.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { fundingFor } from '../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf } from '../../src/sdk/pay/stream/stream-offer.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { effort } from '../harness/effort.ts';
import { startApp } from '../harness/paywall/compiled-app.ts';
import { buyAtRate, fetchingBuyer, leanBuyer, type Customer } from '../harness/streams/load.ts';

const TIMEOUT_MS = 600_000;
const PAYERS = 20;
const PER_SECOND = 100;
const REQUESTS = effort({ usual: 40, thorough: 2_000 });
const CAPACITY_SAT = 100_000n;
/**
 * Each channel pays some 60,000 sat, so that it is worth a closing transaction of its own. The price is odd, so that
 * totals are no whole satoshis.
 */
const PRICE_MSAT = 60_000_000n / BigInt(REQUESTS) + 1n;
const PAID_MSAT = PRICE_MSAT * BigInt(REQUESTS);

const agent = new Agent({ keepAlive: true });
let cluster: TestCluster;
let alice: NodeProcess;
let bob: NodeProcess;
let app: AppProcess;
let url: string;

beforeAll(async () => {
  cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }], [], await freePorts(2));
  [alice, bob] = cluster.nodes as [NodeProcess, NodeProcess];
  const { token } = await bob.client.createtoken({ can: ['invoice', 'refund'] });
  app = await startApp('quote-app', [bob.api.url, token, String(PRICE_MSAT)]);
  url = `${app.url}/quote`;
  await mine(1, (await alice.client.newaddress()).address);
  await mine(100);
});
afterAll(async () => {
  agent.destroy();
  await app?.stop();
  await cluster?.stop();
});

async function mine(blocks: number, address?: string): Promise<void> {
  await cluster.chain.mine(blocks, address);
  await waitForChain(cluster);
}

const served = async (): Promise<number> => Number(await (await fetch(`${app.url}/served`)).text());

async function openChannels(): Promise<Customer[]> {
  const customers: Customer[] = [];
  while (customers.length < PAYERS) {
    // Each answer has a key of its own, so each payer gets a channel of its own.
    const offer = streamOfferOf(await fetch(url));
    if (offer === undefined) await sleep(100);
    else {
      const { purse } = await alice.client.fundstream(fundingFor(url, offer.terms, CAPACITY_SAT));
      customers.push({ url, purse, challenge: offer.challenge, priceMsat: PRICE_MSAT, agent });
    }
  }
  await mine(1);
  return customers;
}

/** Spreads the kills over the time for which the payers pay. */
async function killNodes(): Promise<void> {
  for (const node of [bob, alice, bob]) {
    await sleep((REQUESTS * 1_000) / PER_SECOND / 6);
    await node.kill();
    await node.restart();
  }
}

const shown = async ({ client }: NodeProcess, channels: readonly string[]) =>
  (await client.streams({ all: true })).streams.filter(({ channel }) => channels.includes(channel));

/** Has the payee close the channels, and returns the closing transactions as the blocks have them. */
async function closeChannels(channels: readonly string[]): Promise<Transaction[]> {
  const { rpc } = cluster.chain;
  const mined: Transaction[] = [];
  for (const channel of channels) await bob.client.closestream({ channel });
  await waitUntil('all channels are closed', TIMEOUT_MS, async () => {
    await mine(1);
    const hash = String(await rpc.call('getbestblockhash'));
    mined.push(...(Block.fromHex(String(await rpc.call('getblock', [hash, 0]))).transactions ?? []));
    const left = (await shown(alice, channels)).filter(({ state }) => state === 'open');
    return left.length === 0 ? undefined : `${left.length} are open`;
  });
  const txids = (await shown(alice, channels)).map(({ closingTxid }) => closingTxid);
  return mined.filter((transaction) => txids.includes(transaction.getId()));
}

it.each([
  ['runnel/pay', fetchingBuyer],
  ['node:http', leanBuyer],
])('nothing is lost or paid twice by payers with %s', async (name, buyerOf) => {
  const customers = await openChannels();
  const channels = customers.map(({ purse }) => parsePurse(purse).channel);
  const buyers = customers.map(buyerOf);
  const servedBefore = await served();
  // The app has its node look at each new channel, so that node must run for the first payments.
  const firstMsat = await Promise.all(buyers.map((buy) => buy()));
  const [appMicros, usage] = [await app.cpuMicros(), process.cpuUsage()];
  const startMs = performance.now();
  const load = Promise.all(buyers.map((buy) => buyAtRate(buy, REQUESTS - 1, PER_SECOND)));
  const [costsMsat, endMs] = await Promise.all([load, load.then(() => performance.now()), killNodes()]);
  const seconds = (endMs - startMs) / 1_000;
  const count = PAYERS * (REQUESTS - 1);
  const { user, system } = process.cpuUsage(usage);
  const [payers, seller] = [user + system, (await app.cpuMicros()) - appMicros].map((all) => Math.round(all / count));
  process.stdout.write(
    `${name}: ${count} payments in ${seconds.toFixed(1)} s, ${Math.round(count / seconds)} a second; ` +
      `processor time of each: ${payers} µs in the payers, ${seller} µs in the app\n`,
  );
  expect(new Set([firstMsat, ...costsMsat].flat())).toEqual(new Set([PRICE_MSAT]));
  expect((await served()) - servedBefore).toBe(PAYERS * REQUESTS);

  const totalsMsat = async () => (await shown(bob, channels)).map(({ paidMsat }) => paidMsat);
  await expect.poll(totalsMsat, { timeout: TIMEOUT_MS / 10 }).toEqual(channels.map(() => PAID_MSAT));
  const beforeSat = (await bob.client.balance()).onchain.confirmedSat;
  const closings = await closeChannels(channels);
  const returnedSat = (await shown(alice, channels)).map((stream) => stream.returnedSat);
  expect(returnedSat).toEqual(channels.map(() => CAPACITY_SAT - toSatCeil(PAID_MSAT)));
  const outputsSat = sumOf(closings.flatMap(({ outs }) => outs.map(({ value }) => value)));
  const feesSat = BigInt(PAYERS) * CAPACITY_SAT - outputsSat;
  expect(feesSat).toBeGreaterThan(0n);
  const earnedSat = (await bob.client.balance()).onchain.confirmedSat - beforeSat;
  expect(earnedSat).toBe(BigInt(PAYERS) * toSatCeil(PAID_MSAT) - feesSat);
  expect(cluster.failed).toEqual([]);
});
