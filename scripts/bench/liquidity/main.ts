/** Measures how soon an empty shop has its first payment, beside ldk-node, and the block space that a buyer takes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, sum, table } from '../shared/figures.ts';
import { ldkNodeProgram, type Contact } from './ldk-node.ts';
import { Market, PATIENCE_MS } from './market.ts';

const amountMsat = 100_000_000n;
const ORDER_SAT = 1_000_000n;
/**
 * The nodes rest before each payment, so that a shop's start is not measured. LDK takes no HTLC during its first two
 * seconds (`INIT_FWD_DELAY`).
 */
const REST_MS = 3_000;

interface Shop {
  readonly invoice: string;
  /** Resolves when the shop's node tells its app that the invoice is paid. */
  receipt(): Promise<unknown>;
}

interface Sample {
  readonly receiptMs: number;
  readonly preimageMs: number;
  readonly txids: readonly string[];
}

interface Side {
  readonly name: string;
  readonly newShop: () => Promise<Shop>;
  readonly samples: Sample[];
}

const numBuyers = countArgument(process.argv[2], 10, 'the number of buyers');
const market = new Market();
const runnelShops: Client[] = [];
try {
  await market.start();
  const sides = await startSides();
  for (let round = 0; round < numBuyers; round++) {
    process.stderr.write(`buyer ${round + 1} of ${numBuyers}\n`);
    for (const { newShop, samples } of round % 2 === 0 ? sides : sides.toReversed())
      samples.push(await payFirst(await newShop()));
  }
  console.log(table([['ms from pay', 'median', 'least', 'most'], ...sides.flatMap(timeRows)]));
  const sizes = [['fundings', 'transactions', 'vB', 'vB a buyer']];
  for (const { name, samples } of sides) {
    const txids = samples.flatMap((sample) => sample.txids);
    sizes.push(await sizeRow(`${name}, singly`, txids));
  }
  sizes.push(await sizeRow('Runnel, together', await orderTogether()));
  console.log(`\n${table(sizes)}`);
} finally {
  await market.stop();
}

async function startSides(): Promise<Side[]> {
  const ours = await market.runnelProvider();
  const runnel = { name: 'Runnel', newShop: () => runnelShop(ours.contact), samples: [] };
  if (ldkNodeProgram === undefined) {
    console.log('ldk-node is left out: name its program in RUNNEL_LDK_NODE');
    return [runnel];
  }
  const theirs = await market.ldkProvider();
  return [runnel, { name: 'ldk-node', newShop: () => ldkShop(theirs.contact), samples: [] }];
}

async function runnelShop(provider: Contact): Promise<Shop> {
  const { client } = await market.runnelShop(provider);
  runnelShops.push(client);
  const { invoice } = await client.invoice({ amountMsat });
  const events = await client.events(['invoice']);
  return {
    invoice,
    async receipt() {
      for await (const event of events) if (event.type === 'invoice' && event.status === 'paid') return;
      throw new Error('the shop ended before it was paid');
    },
  };
}

async function ldkShop(provider: Contact): Promise<Shop> {
  const node = await market.ldkNode({ buysFrom: provider, waivesReserve: true });
  const invoice = await node.call('jitInvoice', { amountMsat });
  const paymentHash = hexOf(decodeInvoice(invoice).paymentHash);
  return { invoice, receipt: () => node.call('receipt', { paymentHash }) };
}

async function payFirst({ invoice, receipt }: Shop): Promise<Sample> {
  await sleep(REST_MS);
  const startMs = performance.now();
  const elapsed = (): number => performance.now() - startMs;
  const paid = market.payer.pay({ invoice }).then(({ status, failure }) => {
    if (status !== 'succeeded') throw new Error(`a shop was not paid: ${failure?.message ?? status}`);
  });
  const [receiptMs, preimageMs] = await Promise.all([receipt().then(elapsed), paid.then(elapsed)]);
  return { receiptMs, preimageMs, txids: await market.confirm() };
}

/** All of Runnel's shops order a second channel at once, and pay for it from their first. Returns the fundings. */
async function orderTogether(): Promise<readonly string[]> {
  const orders = runnelShops.map(async (shop) => {
    const { paymentHash } = await shop.liquidityBuy({ amountSat: ORDER_SAT });
    await waitUntil('an order is funded', PATIENCE_MS, async () => {
      const [purchase] = (await shop.liquidityPurchases({ paymentHash })).purchases;
      return purchase?.state === 'confirming' ? undefined : String(purchase?.text);
    });
  });
  await Promise.all(orders);
  return market.confirm();
}

function timeRows({ name, samples }: Side): string[][] {
  const row = (what: string, key: 'receiptMs' | 'preimageMs'): string[] => {
    const times = samples.map((sample) => sample[key]);
    return [`${name}, ${what}`, ...[50, 0, 100].map((percent) => percentile(times, percent).toFixed(0))];
  };
  return [row("shop's receipt", 'receiptMs'), row("payer's preimage", 'preimageMs')];
}

async function sizeRow(name: string, txids: readonly string[]): Promise<string[]> {
  const sizeOf = async (txid: string): Promise<number> =>
    z.object({ vsize: z.int() }).parse(await market.chain.rpc.call('getrawtransaction', [txid, true])).vsize;
  const vsize = sum(await Promise.all(txids.map(sizeOf)));
  return [name, String(txids.length), String(vsize), (vsize / numBuyers).toFixed(1)];
}
