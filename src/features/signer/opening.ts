/** Handles the requests that begin a channel. */
import { equals } from 'uint8arrays/equals';
import { newChannelData } from '../../../machines/channel/channel.ts';
import { remoteCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { channelTypeOf } from '../../../machines/channel/opening/channel-type.ts';
import { fundingOutput } from '../../../machines/commitment/funding.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { channelTerms, type ChannelTerms, type RequestOf } from '../../../protocols/signer/messages.ts';
import { toMsat } from '../../../protocols/units.ts';
import { encode } from '../../../protocols/wire/codec.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { ChannelTest, KeysOf } from '../../lightning/channels/channel-table.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { expectFeerate, expectSound, signedAgain } from './commitments.ts';
import { NOTHING, type SignerContext } from './context.ts';
import { messageOf } from './driver.ts';
import { Refusal } from './rules.ts';

/** Anybody can open a channel with a funding outpoint that does not exist, and the signer must store it for weeks. */
const MAX_UNCONFIRMED = 200;

/**
 * Returns the highest channel index that a signer may use at a time: the seconds since 2020. A signer that is restored
 * from its words begins above this index, and so never uses the keys of a channel that it has forgotten.
 */
export const highestIndexAt = (timeMs: number): number => Math.floor((timeMs - Date.UTC(2020, 0)) / 1_000);

/**
 * Indexes rise by no more than this, at first and then with each block. So they stay far below `highestIndexAt`, even if
 * the signer's clock is ahead for a while.
 */
const [FIRST_INDEXES, INDEXES_PER_BLOCK] = [100_000, 100];

const scriptOf: KeysOf<string> = ({ data }) => (data.remote ? [hexOf(fundingScriptOf(negotiated(data)))] : []);

const isUnconfirmed: ChannelTest = ({ data, isEnded }) => data.shortChannelId === undefined && !isEnded;

/**
 * Runs the opening on the statechart, up to our first signature or, if the request has the peer's signature, to its
 * end. The statechart stores nothing before then, so the signer itself binds the keys to the terms.
 */
export function open(context: SignerContext, { channelIndex, terms, signature }: RequestOf<'open'>): Uint8Array {
  const { store, rules, openings, channels, driver } = context;
  const termsHash = sha256(encode(channelTerms, terms));
  const record = store.channel(channelIndex);
  const isSame = record === undefined || equals(record.termsHash, termsHash);
  rules.check('same_terms', isSame, () => 'the signer has used these keys for a channel with other terms');
  const known = channels.get(channelIndex);
  if (known !== undefined && !known.isEnded) return firstMessageOf(known);
  expectNewKeys(context, channelIndex, terms);
  expectSafeTerms(context, terms);
  const isOpened = signature !== undefined;
  // Before that, the signer stores no channel, and the wallet funds none.
  if (isOpened) expectFeerate(context, terms.feeratePerKw, context.feerates.allowedPerKw);
  const isNewFunding = record === undefined && terms.isOpener;
  if (isNewFunding) openings.expectRoom(terms.pushMsat);
  makeRoom(context);
  const channel = create(context, channelIndex, terms);
  try {
    const message = negotiate(context, channel, terms, signature);
    const unused = { isAdmitted: false, highestFeeratePerKw: terms.feeratePerKw, payoutSat: undefined };
    store.putChannel(channelIndex, { termsHash, isOpened, ...unused });
    if (isNewFunding) openings.begun(channelIndex, terms.pushMsat);
    if (isOpened || record === undefined) logOpening(context, channel, terms, isOpened);
    return message;
  } finally {
    if (channel.lifecycle === 'opening') driver.rollBack(channel);
  }
}

function logOpening({ store }: SignerContext, channel: LiveChannel, terms: ChannelTerms, isOpened: boolean): void {
  const { isOpener, remoteNodeId, funding, fundingSatoshis } = terms;
  const step = isOpened ? `opened a channel ${isOpener ? 'to' : 'from'}` : 'signed the first commitment of';
  const text = `${step} ${hexOf(remoteNodeId)}, at ${displayTxid(funding.txid)}:${funding.outputIndex}`;
  store.log.add('open', text, { channel: nameOf(channel), amountMsat: toMsat(fundingSatoshis) });
}

function expectNewKeys(context: SignerContext, channelIndex: number, { remote }: ChannelTerms): void {
  const { store, rules, keys, channels, height, now } = context;
  const numBlocks = Math.max(height() - (store.firstHeight ?? 0), 0);
  const highest = Math.min(highestIndexAt(now()), store.firstIndex + FIRST_INDEXES + numBlocks * INDEXES_PER_BLOCK);
  rules.check(
    'new_keys',
    channelIndex >= store.firstIndex && store.channel(channelIndex)?.isOpened !== true,
    () => `the keys of index ${channelIndex} may have been used before: the next free index is ${store.nextIndex}`,
  );
  rules.check(
    'new_keys',
    channelIndex <= highest,
    () => `the signer uses no index above ${highest} yet: check the clock of its machine`,
  );
  // The script has our key for this index, so no other channel has it unless both its keys are ours. The outpoint would
  // be no test, since a false channel could name that of a real one.
  const { fundingPubkey } = keys.channel(channelIndex).publicKeys;
  const script = hexOf(fundingOutput(fundingPubkey, remote.fundingPubkey).scriptPubkey);
  rules.check(
    'new_funding',
    !equals(fundingPubkey, remote.fundingPubkey) && channels.withKey(scriptOf, script).every(({ isEnded }) => isEnded),
    () => "the peer's funding key is one of the signer's own",
  );
}

function expectSafeTerms({ rules, policy, channelPolicy }: SignerContext, { local, remote }: ChannelTerms): void {
  const { toSelfDelay, dustLimitSatoshis, maxAcceptedHtlcs } = local;
  rules.check(
    'breach_delay',
    toSelfDelay >= policy.minToSelfDelay,
    () => `channel.to_self_delay is ${toSelfDelay} blocks, and min_to_self_delay demands ${policy.minToSelfDelay}`,
  );
  // BOLT 3, "Dust Limits": a lower limit would allow outputs that keep our commitment out of every mempool.
  if (dustLimitSatoshis < 354n || dustLimitSatoshis > channelPolicy.maxDustLimitSatoshis || maxAcceptedHtlcs > 483)
    throw new Refusal('channel_state', 'expected our dust limit to be 354 to 1000 sat, and at most 483 HTLCs');
  // Once the terms allow an HTLC, an honest node cannot keep its peer from adding it.
  const numHtlcs = Math.max(maxAcceptedHtlcs, remote.maxAcceptedHtlcs);
  rules.check(
    'htlc_limit',
    numHtlcs <= policy.maxHtlcs,
    () => `the channel allows ${numHtlcs} HTLCs in one direction, and max_htlcs allows ${policy.maxHtlcs}`,
  );
}

export function ready({ driver }: SignerContext, request: RequestOf<'ready'>): Uint8Array {
  const { channelIndex, secondPerCommitmentPoint } = request;
  const channel = driver.open(channelIndex);
  if (channel.data.remoteNextPoint === undefined)
    driver.hear(channel, { type: 'channel_ready', secondPerCommitmentPoint });
  return NOTHING;
}

function makeRoom({ channels, driver, hasDiskSpace }: SignerContext): void {
  if (!hasDiskSpace()) throw new Refusal('capacity', "the signer's disk is nearly full");
  const unconfirmed = channels.where(isUnconfirmed);
  if (unconfirmed.length < MAX_UNCONFIRMED) return;
  const failed = unconfirmed.find(({ canMakeRoom }) => canMakeRoom);
  if (failed === undefined) throw new Refusal('capacity', `the signer has ${MAX_UNCONFIRMED} unconfirmed channels`);
  driver.order(failed, { type: 'placeNeeded' });
}

/**
 * The signer's statechart treats the channel as zero-conf, so that it follows the node even if its own chain backend
 * lags. The ledger decides when the signer relies on the funding output.
 */
function create(
  { keys, channels, channelPolicy, chainHash, height }: SignerContext,
  index: number,
  terms: ChannelTerms,
) {
  const { isOpener, remoteNodeId, temporaryChannelId, fundingSatoshis, feeratePerKw } = terms;
  const own = { node: keys.node, channel: keys.channel(index), onchain: keys.onchain };
  const data = newChannelData({
    channelIndex: index,
    signing: 'validating',
    isOpener,
    isZeroConf: true,
    openedAtHeight: height(),
    localNodeId: keys.node.nodeId,
    remoteNodeId,
    chainHash,
    temporaryChannelId,
    fundingSatoshis,
    features: ['option_support_large_channel'],
    announce: false,
    feeratePerKw,
    // The rule `commitment_feerate` replaces the limits that the statechart derives from an estimate.
    feeEstimatePerKw: channelPolicy.maxFeeratePerKw,
    openingFeeratePerKw: feeratePerKw,
    publicKeys: own.channel.publicKeys,
    shutdownScript: NOTHING,
    policy: channelPolicy,
  });
  return channels.add({ ...data, local: { ...data.local, ...terms.local } }, channelPolicy, own);
}

function negotiate(
  context: SignerContext,
  channel: LiveChannel,
  terms: ChannelTerms,
  signature: Uint8Array | undefined,
) {
  const { driver, chainHash } = context;
  const { temporaryChannelId, fundingSatoshis, pushMsat, feeratePerKw, firstPerCommitmentPoint, funding } = terms;
  const theirs = { ...terms.remote, temporaryChannelId, firstPerCommitmentPoint, channelType: channelTypeOf({}) };
  if (terms.isOpener) {
    driver.tell(channel, { type: 'open', pushMsat });
    driver.tell(channel, { type: 'message', message: { type: 'accept_channel', ...theirs, minimumDepth: 1 } });
    expectSound(context, channel, 'remote');
    const effects = driver.tell(channel, { type: 'fundingReady', transaction: NOTHING, ...funding });
    if (signature !== undefined) driver.hear(channel, { type: 'funding_signed', signature });
    return messageOf(effects, 'sendSigned', 'the opening was not completed');
  }
  if (signature === undefined) throw new Refusal('channel_state', "expected the opener's signature");
  const opening = { chainHash, fundingSatoshis, pushMsat, feeratePerKw, channelFlags: 0 };
  driver.tell(channel, { type: 'message', message: { type: 'open_channel', ...theirs, ...opening } });
  expectSound(context, channel, 'remote');
  const outpoint = { fundingTxid: funding.txid, fundingOutputIndex: funding.outputIndex };
  const created = { type: 'funding_created', temporaryChannelId, ...outpoint, signature } as const;
  return messageOf(
    driver.tell(channel, { type: 'message', message: created }),
    'sendSigned',
    'the opening was not completed',
  );
}

/** Repeats our first signature, unless the channel has moved on. */
function firstMessageOf(channel: LiveChannel): Uint8Array {
  const { data, htlcs } = channel;
  if (data.remoteCommitmentNumber > 0 || data.isRecovered) return NOTHING;
  const message = data.isOpener ? 'funding_created' : 'funding_signed';
  return signedAgain(channel, { type: 'sendSigned', message, commitment: remoteCommitment(negotiated(data), htlcs) });
}
