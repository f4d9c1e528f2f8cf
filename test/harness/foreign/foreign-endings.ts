/**
 * Channels between Runnel and a foreign node end here, and both wallets are held against what BOLT 3 and the blocks
 * give them, to the satoshi.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { expect } from 'vitest';
import { matchesState } from 'xstate';
import { closingFee } from '../../../machines/commitment/closing-transaction.ts';
import { SIMPLE_CLOSE_SEQUENCE } from '../../../machines/commitment/simple-closing-transaction.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { closingChannel, negotiate } from '../channel/closing-negotiation.ts';
import { closingPeers } from '../channel/closing-peers.ts';
import { ANCHOR_SAT, Books, isKeyHash, type Due, type Gains } from '../ldk/books.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import { claim, hold, outcomeOf, refuse, type HeldPayment } from './foreign-payments.ts';
import { otherSide, type ForeignWorld, type OpenSettings, type RunnelChannel, type Side } from './foreign-world.ts';

const WAIT_MS = 150_000;
/** An HTLC that waits for its expiry, the delays after it and the depth that ends it all take fewer blocks. */
const MAX_BLOCKS = 3_000;
const BLOCKS_AT_ONCE = 10;
const BLOCKS_TO_CLAIM = 5;
/** BOLT 3, "Fee Calculation", with anchors. */
const COMMITMENT_WEIGHT = 1124n;
const HTLC_WEIGHT = 172n;
/** Runnel has itself paid to P2WPKH, and those that have a simulated peer to P2TR. */
const CLOSING_OUTPUT_WEIGHTS = { runnel: 124, foreign: 172 };
/** An HTLC has this state of its chart when both commitments hold it. */
const REST = new Set(['SENT_ADD_ACK_REVOCATION', 'RCVD_ADD_ACK_REVOCATION']);

export interface PendingHtlc {
  readonly from: Side;
  readonly amountMsat: bigint;
  /** Whether its payee shows the preimage once the channel is about to end. */
  readonly isClaimed: boolean;
}

type Underway = PendingHtlc & HeldPayment;

/** A channel at rest, just before it ends. */
export interface Started {
  readonly channel: RunnelChannel;
  readonly underway: readonly Underway[];
  readonly walletsBefore: Gains<Side>;
}

/** Opens a channel and has these HTLCs wait in it. */
export async function begin(
  world: ForeignWorld,
  opener: Side,
  htlcs: readonly PendingHtlc[] = [],
  settings: OpenSettings = {},
): Promise<Started> {
  const { channelId } = await world.open(opener, settings);
  const underway: Underway[] = [];
  if (htlcs.length > 0) await world.gossipArrives();
  for (const htlc of htlcs) underway.push({ ...htlc, ...(await hold(world, htlc.from, htlc.amountMsat)) });
  return { channel: await atRest(world, channelId, htlcs.length), underway, walletsBefore: await wallets(world) };
}

/** Resolves with the channel when nothing but so many HTLCs is under way in it. */
export async function atRest({ runnel }: ForeignWorld, channelId: string, numHtlcs: number): Promise<RunnelChannel> {
  await waitUntil('the channel is at rest', WAIT_MS, async () => {
    const { htlcs } = await runnel.client.channel({ channel: channelId });
    const states = htlcs.map(({ state }) => state);
    return states.length === numHtlcs && states.every((state) => REST.has(state))
      ? undefined
      : `its HTLCs are ${states.join(', ')}`;
  });
  return runnel.client.channel({ channel: channelId });
}

export interface ForcedEnd {
  readonly opener: Side;
  readonly closer: Side;
  readonly htlcs: readonly PendingHtlc[];
  /** Runnel, or its signer if it has one, is killed once the commitment has confirmed, and started again. */
  readonly isKilled?: boolean;
}

/** Plays a channel from its beginning to the end that one side forces. */
export async function playForcedEnd(
  world: ForeignWorld,
  { opener, closer, htlcs, isKilled }: ForcedEnd,
): Promise<void> {
  // At the floor eclair's claims pay too little to be relayed: it counts P2WPKH outputs (`Transactions.scala`), and its
  // wallet has longer ones.
  await world.setFeerates({ runnel: USUAL_SAT_PER_KW, foreign: USUAL_SAT_PER_KW });
  const started = await begin(world, opener, htlcs);
  const { channel, underway } = started;
  await forceClose(world, closer, channel);
  const victim = world.signer ?? world.runnel;
  if (isKilled === true) await victim.kill().then(() => victim.restart());
  for (const each of underway) if (each.isClaimed) claim(world, each);
  // Whoever has a preimage takes its HTLC to the chain meanwhile.
  for (let block = 0; block < BLOCKS_TO_CLAIM; block++) await world.mine(1);
  await finish(world, started, commitmentDues(world, started, closer));
}

/** Resolves when the closer's commitment is in a block. */
export async function forceClose(
  world: ForeignWorld,
  closer: Side,
  { channelId, fundingOutpoint }: RunnelChannel,
): Promise<void> {
  if (closer === 'runnel') await world.runnel.client.close({ channel: channelId, force: true });
  else await world.foreign.close(fundingOutpoint!, { force: true });
  await intoBlock(world);
}

/** Resolves when what waits for a block, or is about to, is in one. */
export async function intoBlock(world: ForeignWorld): Promise<void> {
  await untilWaiting(world, 1);
  await world.mine(1);
}

async function untilInMempool({ chain }: ForeignWorld, txid: string): Promise<void> {
  await waitUntil(`${txid} waits for a block`, WAIT_MS, async () => {
    const waiting = await chain.mempool();
    return waiting.includes(txid) ? undefined : `${waiting.join(', ')} do`;
  });
}

/** Resolves when at least so many transactions wait for a block. */
async function untilWaiting({ chain }: ForeignWorld, count: number): Promise<void> {
  await waitUntil(`${count} transactions wait for a block`, WAIT_MS, async () => {
    const { length } = await chain.mempool();
    return length >= count ? undefined : `${length} do`;
  });
}

/**
 * Lists what the closer's commitment holds besides the anchors, and for whom (BOLT 3, "Commitment Transaction
 * Outputs"). A revoked one is the victim's altogether.
 */
export function commitmentDues(
  { foreign }: ForeignWorld,
  { channel, underway }: Started,
  closer: Side,
  isRevoked = false,
): Due<Side>[] {
  const { dustLimitSat } = channel.limits[closer === 'runnel' ? 'local' : 'remote']!;
  const htlcs = channel.htlcs.filter(({ amountMsat }) => amountMsat / 1_000n >= dustLimitSat);
  const openerPaysSat =
    (BigInt(channel.feeratePerKw) * (COMMITMENT_WEIGHT + HTLC_WEIGHT * BigInt(htlcs.length))) / 1_000n +
    2n * ANCHOR_SAT;
  const opener = openerOf(channel);
  const due = (what: string, amountSat: bigint, by: Side): Due<Side> => ({
    what,
    amountSat,
    by: isRevoked ? otherSide(closer) : by,
  });
  const balance = (by: Side, balanceMsat: bigint): Due<Side> =>
    due(`the balance of ${by}`, balanceMsat / 1_000n - (by === opener ? openerPaysSat : 0n), by);
  return [
    balance('runnel', channel.localMsat),
    { ...balance('foreign', channel.remoteMsat), isCoin: foreign.hasToRemoteAsCoin && closer === 'runnel' },
    ...htlcs.map(({ amountMsat, paymentHash }) => {
      const { from, isClaimed } = underway.find(({ hash }) => hash === paymentHash)!;
      return due('an HTLC', amountMsat / 1_000n, isClaimed ? otherSide(from) : from);
    }),
  ];
}

/** No close with two outputs is smaller. */
const LEAST_CLOSE_VBYTES = 160n;

export interface MutualEnd extends OpenSettings {
  readonly opener: Side;
  readonly beginner: Side;
  /** Each side thinks its own feerate right from then on, in sat per 1,000 weight. */
  readonly satPerKw: Readonly<Record<Side, number>>;
  /** They are resolved once the close has begun. */
  readonly htlcs?: readonly PendingHtlc[];
  /** Runnel pays for more in the end, with a child of the closing transaction or a replacement. */
  readonly bumpedSatPerKw?: number;
  /** The foreign node replaces the simple close in the end, with one that it pays for. */
  readonly raisedSatPerVbyte?: number;
  /** The close that confirms must be of this kind, and this side must pay for it. */
  readonly expected?: { readonly isSimple: boolean; readonly payer: Side };
}

/** Plays a channel to the end that both agree on, after fees have moved. */
export async function playMutualEnd(world: ForeignWorld, end: MutualEnd): Promise<void> {
  const { opener, beginner, satPerKw, htlcs } = end;
  await world.setFeerates({ runnel: USUAL_SAT_PER_KW, foreign: USUAL_SAT_PER_KW });
  const started = await begin(world, opener, htlcs, end);
  const { channel } = started;
  await world.setFeerates(satPerKw);
  if (beginner === 'runnel') await world.runnel.client.close({ channel: channel.channelId });
  else await world.foreign.close(channel.fundingOutpoint!);
  await finishMutualEnd(world, started, end);
}

/** Resolves once the peer's `shutdown` has come. */
export async function untilShutdown(client: Client, channelId: string): Promise<void> {
  await waitUntil('the peer has sent shutdown', WAIT_MS, async () => {
    const { entries } = await client.journal({ channel: channelId, limit: 1_000 });
    return entries.some(({ event }) => event === 'shutdown') ? undefined : 'it has not';
  });
}

/** Resolves the HTLCs of a channel whose close has begun, and plays it to its end. */
export async function finishMutualEnd(
  world: ForeignWorld,
  started: Started,
  { opener, satPerKw, bumpedSatPerKw, raisedSatPerVbyte, expected }: Omit<MutualEnd, 'beginner'>,
): Promise<void> {
  const { channel, underway } = started;
  for (const each of underway) (each.isClaimed ? claim : refuse)(world, each);
  await untilWaiting(world, 1);
  const bumpSat = bumpedSatPerKw === undefined ? 0n : await bumpClose(world, channel, bumpedSatPerKw);
  if (raisedSatPerVbyte !== undefined) await raiseByForeign(world, channel, raisedSatPerVbyte);
  await world.mine(1);
  const { closing } = await closingOf(world, channel);
  const balancesMsat = { runnel: channel.localMsat, foreign: channel.remoteMsat };
  for (const { amountMsat, paymentHash } of channel.htlcs) {
    const { from, isClaimed } = underway.find(({ hash }) => hash === paymentHash)!;
    balancesMsat[isClaimed ? otherSide(from) : from] += amountMsat;
  }
  const balancesSat = { runnel: balancesMsat.runnel / 1_000n, foreign: balancesMsat.foreign / 1_000n };
  const feeSat = closing.outs.reduce((left, { value }) => left - value, balancesSat.runnel + balancesSat.foreign);
  const isSimple = closing.ins[0]?.sequence === SIMPLE_CLOSE_SEQUENCE;
  if (!isSimple) expectSimulatedFee(world, feeSat, { opener, satPerKw, balancesSat });
  // Either side may have proposed the simple close that confirmed. The wallets show whether Runnel is right about it.
  const { ownFeeSat } = (await world.runnel.client.channel({ channel: channel.channelId })).closing ?? {};
  const payer = isSimple ? (ownFeeSat === 0n ? 'foreign' : 'runnel') : opener;
  if (expected !== undefined) expect({ isSimple, payer }).toEqual(expected);
  if (isSimple && payer === 'runnel') {
    const scripts = closing.outs.map(({ script }) => script);
    expect([ownFeeSat, closingFee((bumpSat === 0n ? bumpedSatPerKw : undefined) ?? satPerKw.runnel, scripts)]).toEqual([
      feeSat,
      feeSat,
    ]);
  }
  // BOLT 3, "Closing Transaction": one side pays the fee, and who has nothing has no output.
  const due = (by: Side): Due<Side> => ({
    what: `the balance of ${by}`,
    by,
    amountSat: balancesSat[by] - (by === payer ? feeSat : 0n),
  });
  const walletsBefore = { ...started.walletsBefore, runnel: started.walletsBefore.runnel - bumpSat };
  await finish(
    world,
    { ...started, walletsBefore },
    [due('runnel'), due('foreign')].filter(({ amountSat }) => amountSat > 0n),
  );
}

/** Resolves once the mempool has the foreign node's replacement, and Runnel shows it. */
async function raiseByForeign(world: ForeignWorld, channel: RunnelChannel, satPerVbyte: number): Promise<void> {
  const shown = async () => (await world.runnel.client.channel({ channel: channel.channelId })).closing;
  // Both lnd and eclair propose a close of their own at once, and no other before that is signed.
  await waitUntil("Runnel has signed the peer's close", WAIT_MS, async () => {
    const { entries } = await world.runnel.client.journal({ channel: channel.channelId });
    return entries.some(({ event }) => event === 'closing_complete') ? undefined : 'it has not';
  });
  await world.foreign.raiseClose?.(channel.fundingOutpoint!, satPerVbyte);
  await waitUntil('Runnel shows the replacement', WAIT_MS, async () => {
    const { feeSat = 0n } = (await shown()) ?? {};
    return feeSat >= BigInt(satPerVbyte) * LEAST_CLOSE_VBYTES ? undefined : `it shows a fee of ${feeSat} sat`;
  });
  await untilInMempool(world, (await shown())!.txid!);
}

/** The simulated peers stand for the live ones in many more cases than these can play, so both must agree alike. */
function expectSimulatedFee(
  { foreign }: ForeignWorld,
  feeSat: bigint,
  {
    opener,
    satPerKw,
    balancesSat,
  }: Pick<MutualEnd, 'opener' | 'satPerKw'> & { readonly balancesSat: Readonly<Record<Side, bigint>> },
): void {
  if (foreign.simulatedPeer === undefined) return;
  const accepter = otherSide(opener);
  const ending = {
    peerIsOpener: opener === 'foreign',
    openerSat: balancesSat[opener],
    accepterSat: balancesSat[accepter],
    feeratePerKw: satPerKw.foreign,
    slowFeeratePerKw: satPerKw.foreign,
    outputWeights: { opener: CLOSING_OUTPUT_WEIGHTS[opener], accepter: CLOSING_OUTPUT_WEIGHTS[accepter] },
  };
  const peer = closingPeers[foreign.simulatedPeer](ending);
  expect(feeSat).toBe(negotiate(closingChannel(ending, satPerKw.runnel), peer));
}

/**
 * Runnel pays more for the closing transaction, and resolves with the fee of the child, if it takes one.
 */
async function bumpClose(world: ForeignWorld, { channelId }: RunnelChannel, feeratePerKw: number): Promise<bigint> {
  // The peer, who signs last, may broadcast the transaction before Runnel has heard of that signature.
  await waitUntil('Runnel has the closing transaction', WAIT_MS, async () => {
    const { state, stateValue } = await world.runnel.client.channel({ channel: channelId });
    // With a signer the wallet has no output for CPFP, so Runnel must be free to propose a replacement.
    if (world.signer !== undefined && !matchesState({ lifecycle: { closing: { simple: 'ready' } } }, stateValue))
      return `its channel is ${JSON.stringify(stateValue)}`;
    return state === 'closing' ? undefined : `its channel is ${state}`;
  });
  const [txid = ''] = await world.chain.mempool();
  const bump = await world.runnel.client.bumpfee({ txid, feeratePerKw });
  const { stateValue } = await world.runnel.client.channel({ channel: channelId });
  if (matchesState({ lifecycle: { closing: 'simple' } }, stateValue)) {
    // eclair signs one replacement in three blocks, so a child may have to pay instead.
    await untilInMempool(world, bump.txid);
    return bump.kind === 'child' ? bump.feeSat : 0n;
  }
  expect(bump).toMatchObject({ kind: 'child', bumpedTxid: txid });
  await untilWaiting(world, 2);
  return bump.feeSat;
}

/**
 * Mines until the channel is over, and holds the payments and the wallets against what is due of the transaction that
 * ended it. A foreign node that is `lost` is neither waited for nor counted: none is made for having published a
 * revoked state, and lnd waits for its HTLCs for ever.
 */
export async function finish(
  world: ForeignWorld,
  { channel, underway, walletsBefore }: Started,
  dues: readonly Due<Side>[],
  lost?: Side,
): Promise<void> {
  await mineUntil(world, 'all payments have ended', async () => {
    const outcomes = await Promise.all(underway.map((each) => outcomeOf(world, each)));
    return outcomes.includes('inFlight') ? outcomes.join(', ') : undefined;
  });
  expect(await Promise.all(underway.map((each) => outcomeOf(world, each)))).toEqual(
    underway.map(({ isClaimed }) => (isClaimed ? 'succeeded' : 'failed')),
  );
  await mineUntil(world, 'the channel is over', async () => {
    const { state } = await world.runnel.client.channel({ channel: channel.channelId });
    const isOver = lost === 'foreign' || (await world.foreign.isOver(channel.fundingOutpoint!));
    const waiting = (await world.chain.mempool()).length;
    return state === 'closed' && isOver && waiting === 0
      ? undefined
      : `Runnel's is ${state}, over for ${world.foreign.process.name}: ${isOver}, ${waiting} transactions wait`;
  });
  const { books, closing } = await closingOf(world, channel);
  const now = await wallets(world);
  const gained = { runnel: now.runnel - walletsBefore.runnel, foreign: now.foreign - walletsBefore.foreign };
  const due = books.gains(closing, dues, takerOf);
  expect(gained).toEqual(lost === 'foreign' ? { ...due, foreign: gained.foreign } : due);
  expect(await world.runnel.client.pending()).toMatchObject({ channels: [], deadlines: [], totals: { limboSat: 0n } });
}

export async function mineUntil(
  world: ForeignWorld,
  what: string,
  missing: () => Promise<string | undefined>,
): Promise<void> {
  let mined = 0;
  await waitUntil(what, MAX_BLOCKS * 1_000, async () => {
    const lacking = await missing();
    if (lacking === undefined) return undefined;
    if (mined >= MAX_BLOCKS) throw new Error(`after ${mined} blocks not yet ${what}: ${lacking}`);
    await world.chain.mine(BLOCKS_AT_ONCE);
    await world.synced();
    mined += BLOCKS_AT_ONCE;
    return lacking;
  });
}

/** With a signer, Runnel's funds include what its closes have paid to the signer's descriptor. */
export async function wallets({ runnel, foreign, signer }: ForeignWorld): Promise<Gains<Side>> {
  const { confirmedSat, unconfirmedSat, immatureSat, reservedSat } = (await runnel.client.balance()).onchain;
  const paidOutSat = (await signer?.paidOutSat()) ?? 0n;
  return {
    runnel: confirmedSat + unconfirmedSat + immatureSat + reservedSat + paidOutSat,
    foreign: await foreign.onchainSat(),
  };
}

async function closingOf(
  { chain }: ForeignWorld,
  { fundingOutpoint }: RunnelChannel,
): Promise<{ books: Books<Side>; closing: Transaction }> {
  const books = new Books<Side>(chain.rpc, {
    runnel: isKeyHash,
    foreign: (script) => isKeyHash(script) || isTaproot(script),
  });
  await books.read();
  const [txid = '', index] = fundingOutpoint!.split(':');
  const closing = books.spenderOf(txid, Number(index));
  if (closing === undefined) throw new Error(`no block holds a transaction that spends ${fundingOutpoint}`);
  return { books, closing };
}

const openerOf = ({ opener }: RunnelChannel): Side => (opener === 'local' ? 'runnel' : 'foreign');

const isTaproot = (script: Uint8Array): boolean => script.length === 34 && script[0] === 0x51;

/** Of the two, only Runnel takes what it claims to a P2WPKH output. */
const takerOf = ({ outs }: Transaction): Side => (outs.some(({ script }) => isTaproot(script)) ? 'foreign' : 'runnel');
