/** A node whose wallet has only Taproot UTXOs opens, splices and force closes channels with eclair. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { dualEclair } from '../harness/foreign/dual-peers.ts';
import { DEPTH, DualWorld, OPENER_SAT, txidOf } from '../harness/foreign/dual-world.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import { USUAL_SAT_PER_KW } from '../harness/foreign/foreign-bitcoind.ts';
import { atRest, mineUntil } from '../harness/foreign/foreign-endings.ts';
import { claim, hold, outcomeOf, refuse, runnelPays } from '../harness/foreign/foreign-payments.ts';
import type { RunnelChannel } from '../harness/foreign/foreign-world.ts';
import { balancedBooks, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import { splicingEclair } from '../harness/foreign/splicing-peers.ts';
import { Books } from '../harness/ldk/books.ts';

const SPLICE_SAT = 200_000n;
/** Each commitment pays less than this. */
const HIGH_SAT_PER_KW = 10_000;
const INITIATOR_WEIGHT = 42 + 172;
const KEY_PATH_INPUT_WEIGHT = 230;
const P2TR_OUTPUT_WEIGHT = 172;
/** In an interactive transaction, each input pays for a witness of 107 bytes, as a P2WPKH input does. */
const INTERACTIVE_EXTRA_WEIGHT = 42;
/** Runnel rounds up to virtual bytes, and counts ECDSA signatures at their longest. */
const SLACK_WEIGHT = 8;

const sat = z.number().transform((btc) => BigInt(Math.round(btc * 1e8)));
const output = z.object({ value: sat, scriptPubKey: z.object({ type: z.string(), address: z.string().default('') }) });
const confirmedTransaction = z.object({
  txid: z.string(),
  confirmations: z.int().min(1),
  weight: z.int(),
  fee: sat,
  vin: z.array(z.object({ txid: z.string(), vout: z.int(), txinwitness: z.array(z.string()), prevout: output })),
  vout: z.array(output),
});
type Output = z.infer<typeof output>;

const dual = new DualWorld(dualEclair);
/** bitcoind derives these from the node's descriptors. */
const ownAddresses = new Set<string>();

const isOwn = ({ scriptPubKey }: Output): boolean => ownAddresses.has(scriptPubKey.address);
const totalSat = (outputs: readonly Output[]): bigint => outputs.reduce((sum, { value }) => sum + value, 0n);

const confirmed = async (txid: string) =>
  confirmedTransaction.parse(await dual.world.chain.rpc.call('getrawtransaction', [txid, 2]));

/** Returns a confirmed transaction with the wallet's part of it. The wallet's inputs must all be key-path spends. */
async function paidByKeyPath(txid: string) {
  const transaction = await confirmed(txid);
  const inputs = transaction.vin.filter(({ prevout }) => isOwn(prevout));
  const change = transaction.vout.filter(isOwn);
  expect(inputs).not.toEqual([]);
  for (const { prevout, txinwitness } of inputs) {
    expect([prevout.scriptPubKey.type, txinwitness.map((hex) => hex.length / 2)]).toEqual(['witness_v1_taproot', [64]]);
  }
  const others = transaction.vin.filter(({ prevout }) => !isOwn(prevout));
  const spentSat = totalSat(inputs.map(({ prevout }) => prevout)) - totalSat(change);
  return { ...transaction, inputs, others, change, spentSat };
}

/** The fee must reach the feerate, and may pay for at most `extraWeight` more. */
function expectFee({ fee, weight }: { fee: bigint; weight: number }, feeratePerKw: number, extraWeight = 0): void {
  expect(Number(fee)).toBeGreaterThanOrEqual(Math.floor((weight * feeratePerKw) / 1_000));
  expect(Number(fee)).toBeLessThanOrEqual(Math.ceil(((weight + extraWeight + SLACK_WEIGHT) * feeratePerKw) / 1_000));
}

/** For an interactive transaction that Runnel alone pays for. */
async function expectOwnInteractive(txid: string, feeratePerKw: number, addedSat: bigint): Promise<void> {
  const transaction = await paidByKeyPath(txid);
  expect(transaction.spentSat).toBe(addedSat + transaction.fee);
  expectFee(transaction, feeratePerKw, transaction.inputs.length * INTERACTIVE_EXTRA_WEIGHT);
}

/** Closes and sweeps pay to P2WPKH, so those UTXOs are moved, once confirmed, to a Taproot address. */
async function keepOnlyTaproot(): Promise<void> {
  const { client } = dual.world.runnel;
  const others = async () =>
    (await client.utxos()).utxos.filter(
      ({ address, confirmations }) => confirmations > 0 && !address.startsWith('bcrt1p'),
    );
  const utxos = (await others()).map(({ outpoint }) => outpoint);
  if (utxos.length === 0) return;
  const { address } = await client.newaddress();
  const { txid } = await client.withdraw({ address, all: true, utxos });
  await dual.world.chain.rpc.call('generateblock', ['raw(51)', [txid]]);
  await dual.world.synced();
  expect(await others()).toEqual([]);
}

async function bump(txid: string, feeratePerKw: number): Promise<void> {
  await dual.mineAbove(Infinity, dualEclair.blocksBetweenAttempts);
  await dual.world.runnel.client.bumpfee({ txid, feeratePerKw });
}

describe.skipIf(!splicingEclair.isInstalled || bitcoind === undefined)(
  'Taproot UTXOs beside eclair',
  { timeout: TIMEOUT_MS },
  () => {
    let channel: RunnelChannel;

    beforeAll(async () => {
      await dual.start({ flags: ['--wallet-address-type', 'p2tr'] });
      const { runnel, chain } = dual.world;
      for (const { descriptor } of (await runnel.client.descriptors()).descriptors) {
        const addresses = z.array(z.string()).parse(await chain.rpc.call('deriveaddresses', [descriptor, 200]));
        for (const address of addresses) ownAddresses.add(address);
      }
      await dual.connect();
      await dual.world.openBeyond('runnel', 'foreign');
    }, TIMEOUT_MS);
    beforeEach(keepOnlyTaproot, TIMEOUT_MS);
    afterAll(() => dual.stop(), TIMEOUT_MS);

    it('fund a dual-funded channel that Runnel opens, and its RBF attempt', async () => {
      const first = await dual.begin('runnel');
      await bump(txidOf(first), 1_500);
      const opened = await dual.confirm(await dual.replaced(first));
      await expectOwnInteractive(txidOf(opened), 1_500, OPENER_SAT);
      await dual.close('runnel', opened);
    });

    it("sign beside eclair's inputs, also after a crash, and in an RBF attempt of each side", async () => {
      const { world } = dual;
      // The signature covers eclair's inputs, which Runnel must then have stored.
      const cut = await dual.cutOff('foreign', ['signing'], () => dual.ask('foreign'));
      await world.runnel.kill().then(() => world.runnel.restart());
      await dual.reconnect();
      const first = await dual.broadcast(txidOf(cut));
      await dualEclair.replace(world, first, 1_500);
      const second = await dual.replaced(first);
      await bump(txidOf(second), 2_250);
      channel = await dual.confirm(await dual.replaced(second));

      const { inputs, others, change, spentSat, fee, weight } = await paidByKeyPath(txidOf(channel));
      expect(others).not.toEqual([]);
      expect((Number(fee) * 1_000) / weight).toBeGreaterThanOrEqual(2_250);
      // Runnel began the last attempt, and so pays for the common fields and the funding output.
      const ownWeight = INITIATOR_WEIGHT + inputs.length * KEY_PATH_INPUT_WEIGHT + change.length * P2TR_OUTPUT_WEIGHT;
      expectFee({ fee: spentSat - OPENER_SAT, weight: ownWeight }, 2_250, inputs.length * INTERACTIVE_EXTRA_WEIGHT);
      await dual.payBothWays(channel);
    });

    // To push money, Runnel reconnects and opens by the first protocol. This comes after the first lasting channel,
    // since eclair can lose the new connection of a peer that has none.
    it('fund a single-funded channel', async () => {
      const { world } = dual;
      const txid = await dual.ask('runnel', 400_000_000n);
      await eventually(async () => expect(await world.chain.mempool()).toEqual([txid]));
      await world.mine(DEPTH);
      const opened = await world.usable(txid);
      const funding = await paidByKeyPath(txid);
      expect(funding).toMatchObject({ others: [], spentSat: OPENER_SAT + funding.fee });
      expectFee(funding, USUAL_SAT_PER_KW);
      await dual.close('runnel', opened);
    });

    it('are spliced in, with an RBF attempt', async () => {
      const { world } = dual;
      const first = await world.runnel.client.spliceIn({ channel: channel.channelId, amountSat: SPLICE_SAT });
      await eventually(async () => expect(await world.chain.mempool()).toEqual([first.txid]));
      await bump(first.txid, 2_000);
      const [txid = ''] = await eventually(async () => {
        const txids = await world.chain.mempool();
        expect(txids).toEqual([expect.not.stringContaining(first.txid)]);
        return txids;
      });
      await world.mine(DEPTH);
      const { capacitySat, fundingOutpoint } = channel;
      channel = await world.usable(txid);
      expect(channel.capacitySat).toBe(capacitySat + SPLICE_SAT);
      await expectOwnInteractive(txid, 2_000, SPLICE_SAT);
      expect((await paidByKeyPath(txid)).others.map((input) => `${input.txid}:${input.vout}`)).toEqual([
        fundingOutpoint,
      ]);
      await runnelPays(world, 1_000_000n);
      await world.balancesAgree(channel);
    });

    it('pay for the CPFP of a force close, and for its HTLC-success and HTLC-timeout transactions', async () => {
      const { world } = dual;
      const { client } = world.runnel;
      const ref = { channel: channel.channelId };
      const books = new Books(world.chain.rpc, {});
      const spenderOf = async (txid: string, index: number): Promise<string | undefined> =>
        books.read().then(() => books.spenderOf(txid, index)?.getId());
      // The earlier channels must be over, or their gossip would be waited for.
      await world.mine(100);
      await world.gossipArrives();
      const offered = await hold(world, 'runnel', 120_000_000n);
      const received = await hold(world, 'foreign', 130_000_000n);
      const { htlcs } = await atRest(world, channel.channelId, 2);

      // eclair is stopped, or it would answer with its own commitment.
      await world.stopNode('foreign');
      world.bitcoind.ofRunnel.fees.satPerKw = HIGH_SAT_PER_KW;
      await world.mine(1);
      await client.close({ ...ref, force: true });
      await eventually(async () => expect(await world.chain.mempool()).toHaveLength(2));
      await world.mine(1);
      const [fundingTxid = '', fundingIndex] = channel.fundingOutpoint!.split(':');
      const commitment = await confirmed((await spenderOf(fundingTxid, Number(fundingIndex)))!);
      const anchors = [...commitment.vout.keys()].filter((index) => commitment.vout[index]!.value === 330n);
      const spenders = await Promise.all(anchors.map((index) => spenderOf(commitment.txid, index)));
      const cpfp = await paidByKeyPath(spenders.find((txid) => txid !== undefined)!);
      expect((Number(commitment.fee) * 1_000) / commitment.weight).toBeLessThan(HIGH_SAT_PER_KW);
      expectFee({ fee: commitment.fee + cpfp.fee, weight: commitment.weight + cpfp.weight }, HIGH_SAT_PER_KW);

      async function expectHtlcTransaction({ hash }: { hash: string }): Promise<void> {
        const { amountMsat } = htlcs.find(({ paymentHash }) => paymentHash === hash)!;
        const index = commitment.vout.findIndex(({ value }) => value === amountMsat / 1_000n);
        await eventually(async () =>
          expect(await world.chain.rpc.call('gettxout', [commitment.txid, index])).toBeNull(),
        );
        await world.mine(1);
        const transaction = await paidByKeyPath((await spenderOf(commitment.txid, index))!);
        expect(transaction.spentSat).toBe(transaction.fee);
        expectFee(transaction, HIGH_SAT_PER_KW);
      }

      await keepOnlyTaproot();
      claim(world, received);
      await expectHtlcTransaction(received);
      await keepOnlyTaproot();
      const { cltvExpiry } = htlcs.find(({ paymentHash }) => paymentHash === offered.hash)!;
      // eclair comes back after the HTLC-success transaction, and must learn the preimage from it.
      await world.startNode('foreign');
      await world.synced();
      await eventually(async () => expect(await outcomeOf(world, received)).toBe('succeeded'));
      refuse(world, offered);
      await world.mine(cltvExpiry - (await world.chain.height()) - 2);
      await keepOnlyTaproot();
      await dual.mineAbove(Infinity, cltvExpiry - (await world.chain.height()));
      await expectHtlcTransaction(offered);

      await mineUntil(world, 'the channel is closed', async () => {
        const { state } = await client.channel(ref);
        return state === 'closed' ? undefined : `it is ${state}`;
      });
      expect(await outcomeOf(world, offered)).toBe('failed');
      await balancedBooks(client);
    });
  },
);
