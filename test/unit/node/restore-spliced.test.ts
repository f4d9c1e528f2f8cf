// @module-tag long
import { opcodes, Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { RETURN_MS } from '../../../machines/backup/peer-storage.machine.ts';
import { fundingOf, negotiated } from '../../../machines/channel/context.ts';
import { basepointsOf } from '../../../machines/channel/resolution/spending.ts';
import { obscureCommitmentNumber } from '../../../machines/commitment/commitment-number.ts';
import { fundingOutput, fundingWitness } from '../../../machines/commitment/funding.ts';
import { p2wsh } from '../../../machines/commitment/scripts.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { expectSigned } from '../../../src/features/audit/spend.ts';
import { decodeBackup } from '../../../src/lightning/backup/backup-codec.ts';
import {
  anchorOf,
  channelsOf,
  LossyMesh,
  paidTo,
  statesOf,
  toRemoteOf,
  walletSat,
} from '../../harness/backup/lossy-mesh.ts';
import { summaryOf } from '../../harness/books/books.ts';
import { makeLight } from '../../harness/chain/as-light.ts';
import { ELSEWHERE } from '../../harness/channel/splices.ts';
import { quiet, tell } from '../../harness/endings/endings.ts';
import { commitmentsOn, lock, splice, SPLICE_IN, spliceOutTo } from '../../harness/endings/splices.ts';
import { spenderOf } from '../../harness/mesh/adversity.ts';

/** Anybody can spend a P2WSH output with this script. */
const OPEN_SCRIPT = Uint8Array.of(opcodes.OP_TRUE!);
const OPEN_OUTPUT = p2wsh(OPEN_SCRIPT);
/** A light chain filters the blocks that have so many above them. */
const BURIED_BLOCKS = 8;

/** alice has opened a channel with bob. He has a backup and a copy of his database from before any splice. */
async function setUp(chain: 'full' | 'light' = 'full') {
  const lossy = await LossyMesh.create('restore spliced', ['alice', 'bob']);
  const { mesh } = lossy;
  const [alice, bob] = [lossy.named('alice'), lossy.named('bob')];
  if (chain === 'light') await makeLight(mesh, bob);
  await lossy.openAndPay(alice, bob);
  await mesh.runFor(RETURN_MS + 5_000);
  const [channel, backup, database] = [channelsOf(bob)[0]!, bob.backup!, bob.copyDatabase()];

  /** bob starts with what he has kept, when the last blocks are buried. */
  async function comeBack(from: 'backup' | "peer's copy" | 'old database'): Promise<void> {
    bob.crash();
    mesh.chain.mineOnly([]);
    await mesh.mine(BURIED_BLOCKS);
    if (from === 'old database') bob.database = database;
    else {
      bob.loseData();
      bob.recovery = from === 'backup' ? { backup } : { seed: 'restored' };
    }
    bob.start();
    await mesh.until('bob has the channel', () => bob.isReady && bob.node.channels.known().length === 1);
    await quiet(mesh);
  }

  /** The channel ends, and bob's wallet takes this much out of the commitment, less the fee of that. */
  async function expectToGet(amountSat: bigint): Promise<void> {
    await lossy.mineUntil('all is resolved', () => channelsOf(bob).length === 0, 20);
    const { fundingSpend } = bob.node.channels.known()[0]!;
    const commitment = Transaction.fromBuffer(fundingSpend!.transaction);
    expect(paidTo(commitment, toRemoteOf(channel))).toBe(amountSat);
    const place = commitment.outs.findIndex(({ value }) => value === amountSat);
    const sweep = spenderOf(mesh, commitment.getHash(), place)!.transaction;
    expect(bob.node.wallet.listUnspent().map(({ txid }) => txid)).toContain(sweep.getId());
    const api = nodeApi(bob.node);
    const [shown] = (await api.channels({ closed: true })).channels;
    expect(shown?.localMsat).toBe(amountSat * 1_000n);
    expect(await api.channel({ channel: shown!.channelId })).toMatchObject({ closingTxid: commitment.getId() });
    expect([lossy.problems(), journalFaults({ nodes: [bob] })]).toEqual([[], []]);
  }

  const balanceSat = (): bigint => channelsOf(alice)[0]!.data.toRemoteMsat / 1_000n;
  return { lossy, mesh, alice, bob, channel, backup, comeBack, expectToGet, balanceSat };
}

type Scene = Awaited<ReturnType<typeof setUp>>;

/** Returns a transaction that spends an output with `OPEN_SCRIPT`. */
function spendOfOpenOutput(parent: Transaction): Transaction {
  const index = parent.outs.findIndex(({ script }) => Buffer.from(script).equals(OPEN_OUTPUT));
  const transaction = new Transaction();
  transaction.addInput(parent.getHash(), index);
  transaction.addOutput(ELSEWHERE, parent.outs[index]!.value - 1_000n);
  transaction.setWitness(0, [OPEN_SCRIPT]);
  return transaction;
}

/**
 * Returns two splices in which alice changes her funding key, as other implementations do, and a commitment on the
 * second that pays bob 500,000 sat. Each splice has another P2WSH output before the funding.
 */
function withNewKeys({ alice, channel }: Scene): Transaction[] {
  const data = negotiated(channel.data);
  const ownKey = data.local.fundingPubkey;
  const { channel: aliceKeys } = channelsOf(alice)[0]!.keys;
  let spent = { ...fundingOf(data), amountSat: data.fundingSatoshis };
  let peer = { key: data.remote.fundingPubkey, sign: (sighash: Uint8Array) => aliceKeys.signSplice(sighash) };
  const spend = (sequence: number, locktime: number, outputs: [Uint8Array, bigint][]): Transaction => {
    const transaction = Object.assign(new Transaction(), { version: 2, locktime });
    transaction.addInput(spent.txid, spent.outputIndex, sequence);
    for (const output of outputs) transaction.addOutput(...output);
    const { witnessScript } = fundingOutput(ownKey, peer.key);
    const sighash = transaction.hashForWitnessV0(0, witnessScript, spent.amountSat, Transaction.SIGHASH_ALL);
    const ours = { fundingPubkey: ownKey, signature: channel.keys.channel.signSplice(sighash) };
    transaction.setWitness(0, fundingWitness(ours, { fundingPubkey: peer.key, signature: peer.sign(sighash) }));
    return transaction;
  };
  const splices = [1, 2].map((seed) => {
    const secret = new Uint8Array(32).fill(seed);
    const key = secp256k1.publicKey(secret);
    const amountSat = spent.amountSat - 51_000n;
    const transaction = spend(0xfffffffd, 0, [
      [OPEN_OUTPUT, 50_000n],
      [fundingOutput(ownKey, key).scriptPubkey, amountSat],
    ]);
    spent = { txid: transaction.getHash(), outputIndex: 1, amountSat };
    peer = { key, sign: (sighash) => secp256k1.sign(sighash, secret) };
    return transaction;
  });
  const { sequence, locktime } = obscureCommitmentNumber(basepointsOf(data), 1_000);
  const commitment = spend(sequence, locktime, [
    [anchorOf(channel), 330n],
    [OPEN_OUTPUT, spent.amountSat - 502_000n],
    [toRemoteOf(channel), 500_000n],
  ]);
  return [...splices, commitment];
}

describe('a node that has lost what it knew of splices', () => {
  it.each([
    ['backup', 'full'],
    ['backup', 'light'],
    ["peer's copy", 'light'],
    ['old database', 'full'],
  ] as const)('has the peer close after three of them: from its %s, on a %s chain', async (from, chain) => {
    const { lossy, mesh, alice, bob, backup, comeBack, expectToGet, balanceSat } = await setUp(chain);
    for (const [node, peer, order] of [
      [bob, alice, SPLICE_IN],
      [alice, bob, spliceOutTo(OPEN_OUTPUT)],
      [bob, alice, spliceOutTo(ELSEWHERE)],
    ] as const) {
      await splice(mesh, node, peer, order);
      await lock(mesh, node, peer);
      await lossy.pay(alice, bob, 1_000_000n);
    }
    const channelsIn = (text: string) => decodeBackup(text, bob.node.backups.owner).channels;
    expect(channelsIn(bob.backup!)).toEqual(channelsIn(backup));
    expect(bob.node.peerStorage.copies.status()).toMatchObject([{ state: 'current' }]);
    const amountSat = balanceSat();
    await comeBack(from);
    await mesh.until('alice closes', () => statesOf(alice)[0] === 'failed');
    expect(statesOf(bob)).toEqual(['fallenBehind']);
    await expectToGet(amountSat);
  });

  it.each(['backup', 'old database'] as const)('has books that end with its money, from its %s', async (from) => {
    const { mesh, alice, bob, comeBack, expectToGet, balanceSat } = await setUp();
    const firstMsat = channelsOf(bob)[0]!.data.toLocalMsat;
    for (const order of [SPLICE_IN, spliceOutTo(bob.node.wallet.newAddress().script)]) {
      await splice(mesh, bob, alice, order);
      await lock(mesh, bob, alice);
    }
    const amountSat = balanceSat();
    await comeBack(from);
    await expectToGet(amountSat);
    const books = await summaryOf(mesh, bob);
    const [wallet, account] = books.accounts;
    expect([books.closingMsat, wallet!.remainderMsat]).toEqual([walletSat(bob) * 1_000n, 0n]);
    expect(account).toMatchObject({ closingMsat: 0n, notes: [expect.stringMatching(/splices.* a remainder/)] });
    // An old database still has the balance from before the splices, and a backup has none.
    const knownMsat = from === 'backup' ? 0n : firstMsat;
    expect(account!.remainderMsat).toBe(amountSat * 1_000n - knownMsat);
  });

  it('learns of its old database from a splice alone, without a later commitment', async () => {
    const { mesh, alice, bob, comeBack, expectToGet, balanceSat } = await setUp();
    await splice(mesh, alice, bob, SPLICE_IN);
    await lock(mesh, alice, bob);
    const amountSat = balanceSat();
    await comeBack('old database');
    expect(channelsOf(bob)[0]!.data.failure?.reason).toContain('a splice that it does not remember');
    await expectToGet(amountSat);
  });

  it.each(['backup', 'old database'] as const)(
    'finds a commitment in the block of the splice, from its %s',
    async (from) => {
      const { mesh, alice, bob, comeBack, expectToGet } = await setUp('light');
      const made = await splice(mesh, bob, alice, SPLICE_IN);
      const amountSat = channelsOf(bob)[0]!.data.toLocalMsat / 1_000n + SPLICE_IN.amountSat;
      const [, commitment] = commitmentsOn(alice, bob);
      for (const node of [alice, bob]) node.crash();
      mesh.chain.mineOnly([made, commitment!]);
      await comeBack(from);
      await expectToGet(amountSat);
    },
  );

  it.each([
    ['backup', 'full', 'one block'],
    ['backup', 'light', 'a block each'],
    ["peer's copy", 'light', 'a block each'],
    ["peer's copy", 'full', 'one block'],
  ] as const)('follows a peer that changes its key: from its %s, on a %s chain, in %s', async (from, chain, blocks) => {
    const scene = await setUp(chain);
    const { mesh, alice, bob, comeBack, expectToGet } = scene;
    const [first, second, commitment] = withNewKeys(scene) as [Transaction, Transaction, Transaction];
    // Her node did not make these transactions. It stays only to return the copy.
    alice.isChainAway = true;
    mesh.allowsHardship = true;
    bob.crash();
    const all = [first, spendOfOpenOutput(first), second, commitment, spendOfOpenOutput(second)];
    for (const block of blocks === 'one block' ? [all] : all.map((each) => [each])) mesh.chain.mineOnly(block);
    await comeBack(from);
    await expectToGet(500_000n);

    // An auditor takes neither a splice without signatures, nor a breach that only a new key has signed.
    const data = bob.node.channels.known()[0]!;
    const unsigned = first.clone();
    unsigned.setWitness(0, []);
    const foundSplices = data.foundSplices!.with(0, { ...data.foundSplices![0]!, transaction: unsigned.toBuffer() });
    expect(() => expectSigned({ ...data, foundSplices })).toThrow('its witness is not that of the funding output');
    const ending = { ...data.ending!, perCommitmentSecret: new Uint8Array(32).fill(1) };
    expect(() => expectSigned({ ...data, ending })).toThrow("a signature of the peer's");
  });

  it('goes back to the first funding when a reorg removes the splice', async () => {
    const { mesh, alice, bob, comeBack, expectToGet, balanceSat } = await setUp();
    const [commitment] = commitmentsOn(alice, bob);
    const amountSat = balanceSat();
    await splice(mesh, alice, bob, SPLICE_IN);
    alice.crash();
    await comeBack('backup');
    expect(channelsOf(bob)[0]!.data.foundSplices).toHaveLength(1);
    await mesh.reorg(BURIED_BLOCKS, [commitment!]);
    expect(channelsOf(bob)[0]!.data.foundSplices).toBeUndefined();
    await expectToGet(amountSat);
  });

  it('takes a cooperative close to P2WSH for one as soon as that output is spent', async () => {
    const { lossy, mesh, alice, bob, channel, comeBack, balanceSat } = await setUp();
    const dueSat = walletSat(bob) + balanceSat();
    await tell(mesh, alice, bob, { type: 'close', scriptpubkey: OPEN_OUTPUT, feeratePerKw: 1_000 });
    await mesh.runFor(1_000);
    await comeBack('backup');
    expect([statesOf(bob), walletSat(bob)]).toEqual([['fallenBehind'], dueSat]);
    mesh.chain.mineOnly([spendOfOpenOutput(lossy.spendOf(channel)!)]);
    await mesh.everybodySees();
    expect(channelsOf(bob)[0]!.value.lifecycle).toEqual({ closing: 'mutual' });
    await mesh.mine(1);
    expect([statesOf(bob), bob.node.alarms.list(), journalFaults({ nodes: [bob] })]).toEqual([[], [], []]);
  });
});
