/** Handles the requests that begin a channel. */
import { equals } from 'uint8arrays/equals';
import { newChannelData } from '../../../machines/channel/channel.ts';
import { remoteCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { channelTypeOf } from '../../../machines/channel/opening/channel-type.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { channelTerms, type ChannelTerms, type RequestOf } from '../../../protocols/signer/messages.ts';
import { encode } from '../../../protocols/wire/codec.ts';
import type { ChannelTest } from '../../lightning/channels/channel-table.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { expectSound, signedAgain } from './commitments.ts';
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

const isUnconfirmed: ChannelTest = ({ data, isEnded }) => data.shortChannelId === undefined && !isEnded;

/**
 * Runs the opening on the statechart, up to our first signature or, if the request has the peer's signature, to its
 * end. The statechart stores nothing before then, so the signer itself binds the keys to the terms.
 */
export function open(context: SignerContext, { channelIndex, terms, signature }: RequestOf<'open'>): Uint8Array {
  const { store, rules, ledger, channels, driver, policy } = context;
  const termsHash = sha256(encode(channelTerms, terms));
  const record = store.channel(channelIndex);
  const isSame = record === undefined || equals(record.termsHash, termsHash);
  rules.check('same_terms', isSame, () => 'the signer has used these keys for a channel with other terms');
  const known = channels.get(channelIndex);
  if (known !== undefined && !known.isEnded) return firstMessageOf(known);
  const isInRange = channelIndex >= store.firstIndex && channelIndex <= highestIndexAt(context.now());
  rules.check(
    'new_keys',
    isInRange && record?.isOpened !== true,
    () => `the keys of index ${channelIndex} may have been used before: the next free index is ${store.nextIndex}`,
  );
  const { toSelfDelay, dustLimitSatoshis, maxAcceptedHtlcs } = terms.local;
  rules.check(
    'breach_delay',
    toSelfDelay >= policy.minToSelfDelay,
    () => `channel.to_self_delay is ${toSelfDelay} blocks, and min_to_self_delay demands ${policy.minToSelfDelay}`,
  );
  // BOLT 3, "Dust Limits": a lower limit would allow outputs that keep our commitment out of every mempool.
  if (
    dustLimitSatoshis < 354n ||
    dustLimitSatoshis > context.channelPolicy.maxDustLimitSatoshis ||
    maxAcceptedHtlcs > 483
  )
    throw new Refusal('channel_state', 'expected our dust limit to be 354 to 1000 sat, and at most 483 HTLCs');
  if (record === undefined && terms.isOpener) {
    ledger.expectRoom('channels', 1n, 'this channel cannot be opened');
    ledger.expectRoom('payments', terms.pushMsat, 'the amount pushed to the peer');
  }
  makeRoom(context);
  const channel = create(context, channelIndex, terms);
  try {
    const message = negotiate(context, channel, terms, signature);
    const isOpened = signature !== undefined;
    store.putChannel(channelIndex, { termsHash, isOpened, isAdmitted: terms.isOpener, closeFeeSat: 0n });
    if (record === undefined && terms.isOpener) {
      store.charge('channels', 1n);
      store.charge('payments', terms.pushMsat);
    }
    return message;
  } finally {
    if (channel.lifecycle === 'opening') driver.rollBack(channel);
  }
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
    // The rule `commitment_fee` replaces the limits that the statechart derives from an estimate.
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
