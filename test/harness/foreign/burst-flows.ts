/**
 * An honest foreign node and a Runnel node with a poor wallet send each other bursts of payments above the dust limit.
 * Each such HTLC makes a force close more expensive. Runnel may delay or refuse payments, but must keep the channel working.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { sumOf, type Msat, type Sat } from '../../../protocols/units.ts';
import { payFromFaucet } from '../../../src/devnet/cluster/chain/faucet.ts';
import { bitcoind } from '../chain/bitcoind.ts';
import { eventually } from './eventually.ts';
import { intoBlock } from './foreign-endings.ts';
import { foreignPays, outcomeOf, runnelPays, type HeldPayment } from './foreign-payments.ts';
import { ForeignWorld, type RunnelChannel, type Side } from './foreign-world.ts';
import { hashOf } from './invoice-hash.ts';
import { TIMEOUT_MS } from './liquidity.ts';
import type { ForeignProgram } from './programs.ts';

/** This is the fee reserve for one channel. */
export const RESERVE_SAT: Sat = 10_000n;
/** This backs a channel with 483 slots. A channel that is opened with this much in the wallet has room for a whole burst. */
export const FULL_RESERVE_SAT: Sat = 215_060n;
const SMALL_MSAT: Msat[] = Array.from({ length: 150 }, () => 1_000_000n);
/** The large payments together exceed `channel.max_unbacked_sat`. */
const MIXED_MSAT: Msat[] = SMALL_MSAT.map((amountMsat, index) => (index % 40 === 10 ? 80_000_000n : amountMsat));
/** In this time the foreign node sends the HTLCs of the payments that it has begun. */
const PILE_UP_MS = 2_000;

interface Burst {
  readonly payers: readonly Side[];
  readonly amountsMsat: readonly Msat[];
  readonly reconnects?: boolean;
}

const BURSTS: Readonly<Record<string, Burst>> = {
  '150 payments of 1,000 sat to Runnel': { payers: ['foreign'], amountsMsat: SMALL_MSAT },
  '150 payments of 1,000 sat from Runnel': { payers: ['runnel'], amountsMsat: SMALL_MSAT },
  'small and large payments in both directions': { payers: ['foreign', 'runnel'], amountsMsat: MIXED_MSAT },
  'the same with a reconnection': { payers: ['foreign', 'runnel'], amountsMsat: MIXED_MSAT, reconnects: true },
};

export interface BurstSettings {
  readonly channelType: string;
  /** Runnel's wallet has each of these amounts in turn, so they must rise. */
  readonly walletsSat: readonly Sat[];
  readonly foreignArgs?: readonly string[];
  readonly runnelFlags?: readonly string[];
}

export function burstFlows(program: ForeignProgram, settings: BurstSettings): void {
  const { channelType, walletsSat, foreignArgs, runnelFlags } = settings;
  const title = `bursts with ${program.name} in a channel with ${channelType}`;
  describe.skipIf(program.path === undefined || bitcoind === undefined)(title, { timeout: TIMEOUT_MS }, () => {
    let world: ForeignWorld;
    let channel: RunnelChannel;

    beforeAll(async () => {
      world = await ForeignWorld.start(program, foreignArgs, runnelFlags);
      await world.runnel.client.withdraw({ address: await world.foreign.newAddress(), all: true });
      await intoBlock(world);
      await fillWallet(world, walletsSat[0]!);
      channel = await world.open('foreign', { fundingSat: 8_000_000n, pushMsat: 4_000_000_000n });
      expect(channel.channelType).toContain(channelType);
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    describe.each(walletsSat)("and %s sat in Runnel's wallet", (walletSat) => {
      beforeAll(() => fillWallet(world, walletSat), TIMEOUT_MS);

      it.for(Object.keys(BURSTS))('%s: all end, and the channel carries later payments', (name, context) =>
        play(world, channel, BURSTS[name]!, context, walletsSat[0]! >= FULL_RESERVE_SAT),
      );
    });
  });
}

async function fillWallet(world: ForeignWorld, walletSat: Sat): Promise<void> {
  const { client } = world.runnel;
  const amountSat = walletSat - (await client.balance()).onchain.confirmedSat;
  if (amountSat > 0n) {
    await payFromFaucet(world.chain.rpc, [{ address: (await client.newaddress()).address, amountSat }]);
    await world.mine(1);
  }
  expect((await client.balance()).onchain).toMatchObject({ confirmedSat: walletSat, unconfirmedSat: 0n });
}

async function play(
  world: ForeignWorld,
  channel: RunnelChannel,
  burst: Burst,
  context: TestContext,
  hasRoom: boolean,
): Promise<void> {
  const { client } = world.runnel;
  const ref = { channel: channel.channelId };
  const before = await client.channel(ref);
  const { total: from } = await client.journal({ ...ref, limit: 1 });
  const payments = await send(world, burst);
  const paidMsat: Record<Side, Msat[]> = { runnel: [], foreign: [] };
  for (const payment of payments) {
    const outcome = await eventually(async () => {
      const status = await outcomeOf(world, payment);
      expect(status).not.toBe('inFlight');
      return status;
    });
    if (outcome === 'succeeded') paidMsat[payment.from].push(payment.amountMsat);
  }
  const { entries } = await client.journal({ ...ref, from, limit: 1_000 });
  const batches = entries
    .map(({ event }) => event)
    .join()
    .split('commitment_signed');
  const largest = Math.max(...batches.map((batch) => batch.split('update_add_htlc').length - 1));
  await context.annotate(
    `Runnel paid ${paidMsat.runnel.length} times, and was paid ${paidMsat.foreign.length} times, with up to ${largest} new HTLCs in a commitment`,
  );
  // A lost connection may fail all payments of one side.
  if (burst.reconnects !== true) for (const payer of burst.payers) expect(paidMsat[payer]).not.toEqual([]);
  if (hasRoom && burst.amountsMsat === SMALL_MSAT) expect(paidMsat[burst.payers[0]!]).toHaveLength(SMALL_MSAT.length);

  await world.linked();
  await world.balancesAgree(channel);
  expect(await client.channel(ref)).toMatchObject({
    state: 'normal',
    localMsat: before.localMsat + sumOf(paidMsat.foreign) - sumOf(paidMsat.runnel),
  });
  expect(await world.chain.mempool()).toEqual([]);
  await runnelPays(world, 20_000_000n);
  await foreignPays(world, 20_000_000n);
  await world.balancesAgree(channel);
}

/** Begins all payments. Runnel is paused while the foreign node sends its HTLCs, so that one commitment has most of them. */
async function send(world: ForeignWorld, { payers, amountsMsat, reconnects }: Burst): Promise<HeldPayment[]> {
  const { runnel, foreign } = world;
  const invoicesOf = (payer: Side): Promise<(HeldPayment & { readonly invoice: string })[]> =>
    Promise.all(
      (payers.includes(payer) ? amountsMsat : []).map(async (amountMsat) => {
        const invoice =
          payer === 'runnel'
            ? await foreign.invoice(amountMsat)
            : (await runnel.client.invoice({ amountMsat })).invoice;
        return { from: payer, amountMsat, invoice, hash: hashOf(invoice) };
      }),
    );
  const [incoming, outgoing] = [await invoicesOf('foreign'), await invoicesOf('runnel')];
  process.kill(runnel.process.pid!, 'SIGSTOP');
  const answers = outgoing.map(({ invoice }) => runnel.client.pay({ invoice }));
  try {
    await Promise.all(incoming.map(({ invoice }) => foreign.pay(invoice)));
    await sleep(PILE_UP_MS);
  } finally {
    process.kill(runnel.process.pid!, 'SIGCONT');
  }
  if (reconnects === true) {
    await eventually(async () => expect((await runnel.client.channels()).channels[0]!.numHtlcs).toBeGreaterThan(0));
    await runnel.client.disconnect({ nodeId: foreign.nodeId, force: true });
  }
  await Promise.all(answers);
  return [...incoming, ...outgoing];
}
