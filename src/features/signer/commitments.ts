/**
 * Handles the requests that move a channel from one commitment to the next. Each request names a commitment number, so
 * the signer recognizes a repeated request, and answers it without changing anything.
 */
import { equals } from 'uint8arrays/equals';
import { affordability, feerateOf, type Version } from '../../../machines/channel/commitments/balances.ts';
import { remoteCommitment } from '../../../machines/channel/commitments/requests.ts';
import { isAwaitingRevocation, negotiated } from '../../../machines/channel/context.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import { FULFILMENT_BLOCKS } from '../../../machines/channel/resolution/deadlines.ts';
import type { Side } from '../../../machines/htlc/htlc-states.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { PACKET_LENGTH } from '../../../protocols/onion/sphinx.ts';
import type { RequestOf, Updates } from '../../../protocols/signer/messages.ts';
import { toSatCeil } from '../../../protocols/units.ts';
import { encodeMessage } from '../../../protocols/wire/messages.ts';
import { formatSat } from '../../common/amounts.ts';
import { wireMessage } from '../../lightning/channels/channel-wire.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { hasOutput } from '../../lightning/fees/htlcs-at-stake.ts';
import { NOTHING, type SignerContext } from './context.ts';
import { messageOf } from './driver.ts';
import { Refusal } from './rules.ts';

/** The signer never sees an onion or a failure message. */
const NO_ONION = new Uint8Array(PACKET_LENGTH);

/** Signs the peer's next commitment (BOLT 2, "Committing Updates So Far: commitment_signed"). */
export function sign(context: SignerContext, { channelIndex, number, updates }: RequestOf<'sign'>): Uint8Array {
  const { driver, ledger, rules } = context;
  const channel = driver.open(channelIndex);
  if (number <= channel.data.remoteCommitmentNumber) return signAgain(context, channel, number, updates);
  if (number !== channel.data.remoteCommitmentNumber + 1 || isAwaitingRevocation(channel.data))
    throw new Refusal('channel_state', `the peer has not revoked the commitments before ${number - 1}`);
  // The statechart never takes a removal back, so all of them are checked before it gets the first.
  for (const { id, paymentPreimage } of updates.removals) {
    if (paymentPreimage === undefined) ledger.expectMayFail({ channelIndex, id });
    else expectPreimage(channel, id, paymentPreimage);
  }
  const pads = updates.adds.some(({ amountMsat }) => hasOutput(channel, amountMsat));
  const wasBacked = pads && ledger.accepted().length > 0 && ledger.isBacked();
  return undoing(context, channel, () => {
    applyOurs(context, channel, updates);
    expectSound(context, channel, 'remote');
    rules.check('fee_funds', !wasBacked || ledger.isBacked(), () => PADDED);
    const record = ledger.plan(channel, updates.adds);
    const noteFeerate = expectNextFeerate(context, channel, 'remote');
    const message = messageOf(driver.tell(channel, { type: 'turnEnded' }), 'sendSigned', 'there is no update to sign');
    record();
    noteFeerate();
    return message;
  });
}

const PADDED = "with these HTLCs, the signer's wallet could no longer pay the fees to enforce the forwards in flight";

/** Revokes our commitment (BOLT 2, "Completing the Transition to the Updated State: revoke_and_ack"). */
export function revoke(context: SignerContext, request: RequestOf<'revoke'>): Uint8Array {
  const { channelIndex, number, updates, signature, htlcSignatures } = request;
  const { driver } = context;
  const channel = driver.open(channelIndex);
  const latest = channel.data.localCommitmentNumber;
  if (number >= 1 && number <= latest)
    return signedAgain(channel, { type: 'sendRevocation', revokedCommitmentNumber: number - 1 });
  if (number !== latest + 1) throw new Refusal('channel_state', `expected our commitment ${latest + 1}, got ${number}`);
  return undoing(context, channel, () => {
    applyTheirs(context, channel, updates);
    expectSound(context, channel, 'local');
    const noteFeerate = expectNextFeerate(context, channel, 'local');
    const effects = driver.hear(channel, { type: 'commitment_signed', signature, htlcSignatures });
    const message = messageOf(effects, 'sendRevocation', 'the channel accepts no new commitment');
    noteFeerate();
    return message;
  });
}

export function revoked({ driver }: SignerContext, request: RequestOf<'revoked'>): Uint8Array {
  const { channelIndex, number, perCommitmentSecret, nextPerCommitmentPoint } = request;
  const channel = driver.open(channelIndex);
  if (number >= channel.data.remoteRevocations)
    driver.hear(channel, { type: 'revoke_and_ack', perCommitmentSecret, nextPerCommitmentPoint });
  return NOTHING;
}

/** Stores a preimage. The statechart gets it only with a commitment, or from `claimIncoming`. */
export function preimage({ channels, store }: SignerContext, request: RequestOf<'preimage'>): Uint8Array {
  const { channelIndex, id, paymentPreimage } = request;
  const channel = channels.get(channelIndex);
  const htlc = channel?.htlcs.get('received', id);
  if (channel === undefined || htlc === undefined || htlc.removal !== undefined) return NOTHING;
  expectPreimage(channel, id, paymentPreimage);
  store.putPreimage({ channelIndex, id, paymentPreimage });
  return NOTHING;
}

/**
 * Fulfills the incoming HTLCs that the node has not settled, if their channel is closing or their deadline has come.
 * The statechart then claims them on chain. Any earlier fulfillment would put an update into our next signature that
 * the node has not sent to the peer.
 *
 * `changed` comes from `ChannelTable.watch`. Without a new block, only such a channel or a new preimage can be due.
 */
export function claimIncoming(
  { store, channels, driver, height }: SignerContext,
  changed: Set<number>,
  isNewBlock: boolean,
): void {
  const indexes = isNewBlock
    ? [...store.channelsWithPreimages()]
    : [...new Set([...changed, ...store.withNewPreimages])];
  changed.clear();
  store.withNewPreimages.clear();
  for (const { channelIndex, id, paymentPreimage } of indexes.flatMap((index) => store.preimagesOf(index))) {
    const channel = channels.get(channelIndex);
    const htlc = channel?.htlcs.get('received', id);
    if (channel === undefined || htlc?.state !== 'RCVD_ADD_ACK_REVOCATION') continue;
    const { cltvExpiry, amountMsat } = htlc.details;
    const isDue = isNewBlock && height() >= cltvExpiry - FULFILMENT_BLOCKS && hasOutput(channel, amountMsat);
    if (!isDue && channel.data.failure === undefined) continue;
    driver.order(channel, { type: 'removeHtlc', id, removal: { kind: 'fulfilled', paymentPreimage } });
    if (isDue) driver.order(channel, { type: 'blockConnected', height: height(), transactions: [] });
  }
}

export function expectFeerate({ rules }: SignerContext, feeratePerKw: number, maxPerKw: number): void {
  rules.check(
    'commitment_feerate',
    feeratePerKw <= maxPerKw,
    () => `the commitment would pay ${feeratePerKw} sat/kw, and the signer's fee estimate allows ${maxPerKw}`,
  );
}

/**
 * Checks the feerate of the next commitment of `side`. A feerate that the channel has had stays allowed, since the peer
 * can broadcast that commitment anyway. Returns a function to call once the commitment is accepted.
 */
function expectNextFeerate(context: SignerContext, channel: LiveChannel, side: Side): () => void {
  const { store, feerates } = context;
  const feeratePerKw = feerateOf(channel.data, side, 'next');
  const acceptedPerKw = feerateOf(channel.data, side === 'local' ? 'remote' : 'local', 'latest');
  expectFeerate(context, feeratePerKw, Math.max(feerates.sizeOf(channel).feeratePerKw, acceptedPerKw));
  return () => {
    if (feeratePerKw > (store.channel(channel.index)?.highestFeeratePerKw ?? Infinity))
      store.updateChannel(channel.index, { highestFeeratePerKw: feeratePerKw });
  };
}

/** Checks a commitment of `side`. The next one includes the updates that the statechart has just received. */
export function expectSound(
  { rules, policy }: SignerContext,
  { data, htlcs }: Pick<LiveChannel, 'data' | 'htlcs'>,
  side: Side,
  version: Version = 'next',
): void {
  const { localMsat, remoteMsat, openerCostMsat, dustMsat } = affordability(
    negotiated(data),
    htlcs,
    side,
    version,
    side,
    0n,
  );
  const [openerMsat, accepterMsat] = data.isOpener ? [localMsat, remoteMsat] : [remoteMsat, localMsat];
  rules.check(
    'commitment_balance',
    openerMsat >= openerCostMsat && accepterMsat >= 0n,
    () => 'the commitment would spend more than a side has',
  );
  const lostSat = toSatCeil(openerCostMsat + dustMsat);
  rules.check(
    'commitment_fee',
    lostSat <= policy.maxCommitmentFeeSat,
    () =>
      `the commitment would leave ${formatSat(lostSat)} to miners, and max_commitment_fee_sat allows ${formatSat(policy.maxCommitmentFeeSat)}`,
  );
}

/** Returns the message of an effect that the statechart has emitted before, or that changes no state. */
export function signedAgain({ data, keys }: LiveChannel, effect: ChannelEffect): Uint8Array {
  const message = wireMessage(effect, data, keys);
  return message === undefined ? NOTHING : encodeMessage(message);
}

/** Repeats our signature for the peer's latest commitment, as long as the peer may need it. */
function signAgain(
  context: SignerContext,
  channel: LiveChannel,
  number: number,
  { feeratePerKw }: Updates,
): Uint8Array {
  const { data, htlcs } = channel;
  if (number < data.remoteCommitmentNumber || !isAwaitingRevocation(data)) return NOTHING;
  // If the peer has rejected our update_fee, the node signs the commitment again at the old feerate. The statechart
  // must know both versions, since the peer can broadcast either.
  if (feeratePerKw === feerateOf(data, 'remote', 'previous') && feeratePerKw !== feerateOf(data, 'remote', 'latest')) {
    try {
      expectSound(context, { data: { ...data, feeratePerKw, feeUpdates: [] }, htlcs }, 'remote', 'latest');
    } catch (error) {
      // The node must not take back the HTLCs of a commitment that is signed: see `refusesOffers`.
      throw error instanceof Refusal ? new Refusal('channel_state', error.message) : error;
    }
    context.driver.hear(channel, { type: 'warning', data: NOTHING });
    context.driver.rollBack(channel);
    return messageOf(context.driver.reconnect(channel, true), 'sendSigned', 'the commitment cannot be signed again');
  }
  const commitment = remoteCommitment(negotiated(data), htlcs);
  return signedAgain(channel, { type: 'sendSigned', message: 'commitment_signed', commitment });
}

function applyOurs(
  { driver, store, ledger, hasDiskSpace }: SignerContext,
  channel: LiveChannel,
  updates: Updates,
): void {
  const { removals, feeratePerKw, adds } = updates;
  for (const { id, paymentPreimage } of removals) {
    const removal = paymentPreimage
      ? ({ kind: 'fulfilled', paymentPreimage } as const)
      : ({ kind: 'failed', reason: NOTHING } as const);
    driver.tell(channel, { type: 'removeHtlc', id, removal });
    const applied = channel.htlcs.get('received', id);
    if (applied?.state !== 'SENT_REMOVE_HTLC' || applied.removal?.kind !== removal.kind)
      throw new Refusal('channel_state', `HTLC ${id} is not irrevocably committed, or is resolved already`);
    store.deletePreimage({ channelIndex: channel.index, id });
    if (removal.kind === 'failed') ledger.failed({ channelIndex: channel.index, id });
  }
  if (feeratePerKw !== undefined) {
    driver.tell(channel, { type: 'setFeerate', feeratePerKw });
    if (feerateOf(channel.data, 'remote', 'next') !== feeratePerKw)
      throw new Refusal('channel_state', `we cannot propose a feerate of ${feeratePerKw} sat/kw now`);
  }
  if (adds.length > 0 && !hasDiskSpace()) throw new Refusal('capacity', "the signer's disk is nearly full");
  for (const { id, amountMsat, paymentHash, cltvExpiry } of adds) {
    if (id !== channel.data.nextLocalHtlcId)
      throw new Refusal('channel_state', `expected HTLC id ${channel.data.nextLocalHtlcId}, got ${id}`);
    const htlc = { amountMsat, paymentHash, cltvExpiry, onionRoutingPacket: NO_ONION };
    driver.tell(channel, { type: 'addHtlc', reference: '', ...htlc });
  }
}

/** The node lists the peer's updates until we have signed them in turn, so the signer skips those that it has. */
function applyTheirs({ driver, hasDiskSpace }: SignerContext, channel: LiveChannel, updates: Updates): void {
  const { removals, feeratePerKw, adds } = updates;
  for (const { id, paymentPreimage } of removals) {
    if (channel.htlcs.get('offered', id)?.state === 'SENT_REMOVE_REVOCATION') continue;
    if (paymentPreimage === undefined) driver.hear(channel, { type: 'update_fail_htlc', id, reason: NOTHING });
    else driver.hear(channel, { type: 'update_fulfill_htlc', id, paymentPreimage });
  }
  if (feeratePerKw !== undefined) driver.hear(channel, { type: 'update_fee', feeratePerKw });
  for (const { id, amountMsat, paymentHash, cltvExpiry } of adds) {
    if (id < channel.data.nextRemoteHtlcId) continue;
    if (!hasDiskSpace()) throw new Refusal('capacity', "the signer's disk is nearly full");
    driver.hear(channel, {
      type: 'update_add_htlc',
      id,
      amountMsat,
      paymentHash,
      cltvExpiry,
      onionRoutingPacket: NO_ONION,
    });
  }
}

function expectPreimage({ htlcs }: LiveChannel, id: bigint, paymentPreimage: Uint8Array): void {
  if (equals(htlcs.get('received', id)?.details.paymentHash ?? NOTHING, sha256(paymentPreimage))) return;
  throw new Refusal('channel_state', `expected the preimage of an incoming HTLC ${id}`);
}

/** Runs a step, and undoes its unsigned updates if the step is refused. */
function undoing({ driver }: SignerContext, channel: LiveChannel, step: () => Uint8Array): Uint8Array {
  try {
    return step();
  } catch (error) {
    if (error instanceof Refusal) driver.rollBack(channel);
    throw error;
  }
}
