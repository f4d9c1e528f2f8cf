import * as fc from 'fast-check';
import type { Arbitrary } from 'fast-check';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { MAX_MSAT, MAX_SATOSHIS } from '../../../protocols/units.ts';
import type { Message, MessageName, MessageOf } from '../../../protocols/wire/messages.ts';
import { MAX_COMMITMENT_NUMBER } from '../../../protocols/wire/types.ts';

/** As the decoder makes them: `toStrictEqual` tells an object without a prototype. */
const object = <T extends object>(fields: { [K in keyof T]: Arbitrary<T[K]> }) =>
  fc.record(fields, { noNullPrototype: true }) as Arbitrary<T>;

const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });
const data = fc.uint8Array({ maxLength: 40 });
const bytes32 = bytes(32);
const u8 = fc.integer({ min: 0, max: 0xff });
const u16 = fc.integer({ min: 0, max: 0xffff });
const u32 = fc.integer({ min: 0, max: 0xffffffff });
const u64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const satoshis = fc.bigInt({ min: 0n, max: MAX_SATOSHIS });
const msat = fc.bigInt({ min: 0n, max: MAX_MSAT });
const commitmentNumber = fc.integer({ min: 0, max: MAX_COMMITMENT_NUMBER });
const signature = bytes(64);

const points = Array.from({ length: 8 }, (_, i) => secp256k1.publicKey(new Uint8Array(32).fill(i + 1)));
/** Points on the curve, each a copy: what a test changes must not change the next one. */
export const point = fc.constantFrom(...points).map((value) => value.slice());

/** An array with room for many items, to reach the lengths where a BigSize grows. */
const few = <T>(item: Arbitrary<T>) => fc.array(item, { maxLength: 40 });
const scids = fc.uniqueArray(u64, { maxLength: 40 }).map((ids) => ids.sort((a, b) => (a < b ? -1 : 1)));

/** A TLV stream of one unknown odd record, as the future may append to a signed message. */
const extension = fc.tuple(fc.constantFrom(1, 3, 251), data).map(([type, value]) => {
  return Uint8Array.of(type, value.length, ...value);
});

/** The fields of a message: those of the first table always there, those of the second now and then. */
function message<N extends MessageName>(
  type: N,
  fields: { [K in keyof Fields<N> as undefined extends Fields<N>[K] ? never : K]: Arbitrary<Fields<N>[K]> },
  records: {
    [K in keyof Fields<N> as undefined extends Fields<N>[K] ? K : never]-?: Arbitrary<Exclude<Fields<N>[K], undefined>>;
  },
): Arbitrary<MessageOf<N>> {
  const all = { ...fields, ...records } as Record<string, Arbitrary<unknown>>;
  return fc
    .record(all, { requiredKeys: Object.keys(fields), noNullPrototype: true })
    .map((values) => ({ type, ...values }) as unknown as MessageOf<N>);
}
type Fields<N extends MessageName> = Omit<MessageOf<N>, 'type'>;

const outpoint = object({ txid: bytes32, outputIndex: u16 });
const basepoints = {
  fundingPubkey: point,
  revocationBasepoint: point,
  paymentBasepoint: point,
  delayedPaymentBasepoint: point,
  htlcBasepoint: point,
  firstPerCommitmentPoint: point,
};
const limits = {
  dustLimitSatoshis: u64,
  maxHtlcValueInFlightMsat: u64,
  channelReserveSatoshis: u64,
  htlcMinimumMsat: u64,
  toSelfDelay: u16,
  maxAcceptedHtlcs: u16,
};
const openingRecords = { upfrontShutdownScript: data, channelType: data, maxHtlcOutputs: u16 };
const attributionData = object({
  htlcHoldTimes: fc.array(u32, { minLength: 20, maxLength: 20 }),
  truncatedHmacs: bytes(840),
});

const closeTerms = {
  channelId: bytes32,
  closerScriptpubkey: data,
  closeeScriptpubkey: data,
  feeSatoshis: satoshis,
  locktime: u32,
};
const closeSignatures = { closerOutputOnly: signature, closeeOutputOnly: signature, closerAndCloseeOutputs: signature };

const contribution = fc.bigInt({ min: -MAX_SATOSHIS, max: MAX_SATOSHIS });
const requireConfirmedInputs = bytes(0);
const replacementRecords = { fundingOutputContribution: contribution, requireConfirmedInputs };
const { channelReserveSatoshis: _isFixed, ...dualLimits } = limits;
const dualTerms = {
  temporaryChannelId: bytes32,
  fundingSatoshis: satoshis,
  secondPerCommitmentPoint: point,
  ...dualLimits,
  ...basepoints,
};
const numbered = { channelId: bytes32, serialId: u64 };

/** Any value of each message. */
export const arbitraries: { [N in MessageName]: Arbitrary<MessageOf<N>> } = {
  warning: message('warning', { channelId: bytes32, data }, {}),
  init: message('init', { globalfeatures: data, features: data }, { networks: few(bytes32), remoteAddr: data }),
  error: message('error', { channelId: bytes32, data }, {}),
  ping: message('ping', { numPongBytes: u16, ignored: data }, {}),
  peer_storage: message('peer_storage', { blob: data }, {}),
  peer_storage_retrieval: message('peer_storage_retrieval', { blob: data }, {}),
  pong: message('pong', { ignored: data }, {}),
  open_channel: message(
    'open_channel',
    {
      chainHash: bytes32,
      temporaryChannelId: bytes32,
      fundingSatoshis: satoshis,
      pushMsat: msat,
      feeratePerKw: u32,
      channelFlags: u8,
      ...limits,
      ...basepoints,
    },
    { ...openingRecords, nextLocalNonce: bytes(66) },
  ),
  accept_channel: message(
    'accept_channel',
    { temporaryChannelId: bytes32, minimumDepth: u32, ...limits, ...basepoints },
    openingRecords,
  ),
  open_channel2: message(
    'open_channel2',
    {
      chainHash: bytes32,
      fundingFeeratePerkw: u32,
      commitmentFeeratePerkw: u32,
      locktime: u32,
      channelFlags: u8,
      ...dualTerms,
    },
    { ...openingRecords, requireConfirmedInputs },
  ),
  accept_channel2: message(
    'accept_channel2',
    { minimumDepth: u32, ...dualTerms },
    { ...openingRecords, requireConfirmedInputs },
  ),
  funding_created: message(
    'funding_created',
    { temporaryChannelId: bytes32, fundingTxid: bytes32, fundingOutputIndex: u16, signature },
    {},
  ),
  funding_signed: message('funding_signed', { channelId: bytes32, signature }, {}),
  channel_ready: message(
    'channel_ready',
    { channelId: bytes32, secondPerCommitmentPoint: point },
    { shortChannelIdAlias: u64 },
  ),
  shutdown: message('shutdown', { channelId: bytes32, scriptpubkey: data }, {}),
  closing_signed: message(
    'closing_signed',
    { channelId: bytes32, feeSatoshis: satoshis, signature },
    { feeRange: object({ minFeeSatoshis: u64, maxFeeSatoshis: u64 }) },
  ),
  closing_complete: message('closing_complete', closeTerms, closeSignatures),
  closing_sig: message('closing_sig', closeTerms, closeSignatures),
  update_add_htlc: message(
    'update_add_htlc',
    {
      channelId: bytes32,
      id: u64,
      amountMsat: msat,
      paymentHash: bytes32,
      cltvExpiry: u32,
      onionRoutingPacket: bytes(1366),
    },
    { pathKey: point, extraFeeMsat: u64 },
  ),
  update_fulfill_htlc: message(
    'update_fulfill_htlc',
    { channelId: bytes32, id: u64, paymentPreimage: bytes32 },
    { attributionData, fulfillmentPayload: data },
  ),
  update_fail_htlc: message('update_fail_htlc', { channelId: bytes32, id: u64, reason: data }, { attributionData }),
  commitment_signed: message(
    'commitment_signed',
    { channelId: bytes32, signature, htlcSignatures: few(signature) },
    { fundingTxid: bytes32 },
  ),
  revoke_and_ack: message(
    'revoke_and_ack',
    { channelId: bytes32, perCommitmentSecret: bytes32, nextPerCommitmentPoint: point },
    {},
  ),
  stfu: message('stfu', { channelId: bytes32, initiator: u8 }, {}),
  tx_add_input: message(
    'tx_add_input',
    { ...numbered, prevtx: data, prevtxVout: u32, sequence: u32 },
    { sharedInputTxid: bytes32 },
  ),
  tx_add_output: message('tx_add_output', { ...numbered, sats: u64, script: data }, {}),
  tx_remove_input: message('tx_remove_input', numbered, {}),
  tx_remove_output: message('tx_remove_output', numbered, {}),
  tx_complete: message('tx_complete', { channelId: bytes32 }, {}),
  tx_signatures: message(
    'tx_signatures',
    { channelId: bytes32, txid: bytes32, witnesses: few(data) },
    { sharedInputSignature: signature },
  ),
  tx_init_rbf: message('tx_init_rbf', { channelId: bytes32, locktime: u32, feerate: u32 }, replacementRecords),
  tx_ack_rbf: message('tx_ack_rbf', { channelId: bytes32 }, replacementRecords),
  tx_abort: message('tx_abort', { channelId: bytes32, data }, {}),
  splice_locked: message('splice_locked', { channelId: bytes32, spliceTxid: bytes32 }, {}),
  splice_init: message(
    'splice_init',
    {
      channelId: bytes32,
      fundingContributionSatoshis: contribution,
      fundingFeeratePerkw: u32,
      locktime: u32,
      fundingPubkey: point,
    },
    { requireConfirmedInputs },
  ),
  splice_ack: message(
    'splice_ack',
    { channelId: bytes32, fundingContributionSatoshis: contribution, fundingPubkey: point },
    { requireConfirmedInputs },
  ),
  start_batch: message('start_batch', { channelId: bytes32, batchSize: u16 }, { messageType: u16 }),
  update_fee: message('update_fee', { channelId: bytes32, feeratePerKw: u32 }, {}),
  update_fail_malformed_htlc: message(
    'update_fail_malformed_htlc',
    { channelId: bytes32, id: u64, sha256OfOnion: bytes32, failureCode: u16 },
    {},
  ),
  channel_reestablish: message(
    'channel_reestablish',
    {
      channelId: bytes32,
      nextCommitmentNumber: commitmentNumber,
      nextRevocationNumber: commitmentNumber,
      yourLastPerCommitmentSecret: bytes32,
      myCurrentPerCommitmentPoint: point,
    },
    {
      nextFunding: object({ nextFundingTxid: bytes32, retransmitFlags: u8 }),
      myCurrentFundingLocked: object({ myCurrentFundingLockedTxid: bytes32, retransmitFlags: u8 }),
    },
  ),
  channel_announcement: message(
    'channel_announcement',
    {
      nodeSignature1: signature,
      nodeSignature2: signature,
      bitcoinSignature1: signature,
      bitcoinSignature2: signature,
      features: data,
      chainHash: bytes32,
      shortChannelId: u64,
      nodeId1: point,
      nodeId2: point,
      bitcoinKey1: point,
      bitcoinKey2: point,
    },
    { extension },
  ),
  node_announcement: message(
    'node_announcement',
    { signature, features: data, timestamp: u32, nodeId: point, rgbColor: bytes(3), alias: bytes32, addresses: data },
    { extension },
  ),
  channel_update: message(
    'channel_update',
    {
      signature,
      chainHash: bytes32,
      shortChannelId: u64,
      timestamp: u32,
      messageFlags: u8,
      channelFlags: u8,
      cltvExpiryDelta: u16,
      htlcMinimumMsat: u64,
      feeBaseMsat: u32,
      feeProportionalMillionths: u32,
      htlcMaximumMsat: u64,
    },
    { extension },
  ),
  announcement_signatures: message(
    'announcement_signatures',
    { channelId: bytes32, shortChannelId: u64, nodeSignature: signature, bitcoinSignature: signature },
    {},
  ),
  query_short_channel_ids: message(
    'query_short_channel_ids',
    { chainHash: bytes32, shortChannelIds: scids },
    { queryFlags: few(u64) },
  ),
  reply_short_channel_ids_end: message('reply_short_channel_ids_end', { chainHash: bytes32, fullInformation: u8 }, {}),
  query_channel_range: message(
    'query_channel_range',
    { chainHash: bytes32, firstBlocknum: u32, numberOfBlocks: u32 },
    { queryOption: u64 },
  ),
  reply_channel_range: message(
    'reply_channel_range',
    { chainHash: bytes32, firstBlocknum: u32, numberOfBlocks: u32, syncComplete: u8, shortChannelIds: scids },
    {
      timestamps: few(object({ timestampNodeId1: u32, timestampNodeId2: u32 })),
      checksums: few(object({ checksumNodeId1: u32, checksumNodeId2: u32 })),
    },
  ),
  gossip_timestamp_filter: message(
    'gossip_timestamp_filter',
    { chainHash: bytes32, firstTimestamp: u32, timestampRange: u32 },
    {},
  ),
  onion_message: message('onion_message', { pathKey: point, onionMessagePacket: data }, {}),
  channel_attestation: message(
    'channel_attestation',
    { channelId: bytes32, nodeSignature: signature, fundingSignature: signature, flags: u8 },
    {},
  ),
  ask_stream_terms: message('ask_stream_terms', {}, {}),
  stream_terms: message(
    'stream_terms',
    { payeeKey: point, payeeSalt: bytes(16), minCapacitySatoshis: satoshis, leastBlocks: u32, mostBlocks: u32 },
    {},
  ),
  offer_stream: message(
    'offer_stream',
    {
      outpoint,
      capacitySatoshis: satoshis,
      expiryHeight: u32,
      payerKey: point,
      refundKey: point,
      payeeSalt: bytes(16),
      totalMsat: msat,
      signature,
    },
    {},
  ),
  stream_payment: message('stream_payment', { outpoint, totalMsat: msat, signature }, { text: data }),
  close_stream: message('close_stream', { outpoint, totalMsat: msat, signature }, {}),
  stream_total: message('stream_total', { outpoint, status: u8, totalMsat: msat, signature }, {}),
  lsps: message('lsps', { payload: data }, {}),
  stream_refused: message('stream_refused', { outpoint, data }, {}),
};

/** Any value of any message. */
export const anyMessage: Arbitrary<Message> = fc.oneof(...(Object.values(arbitraries) as Arbitrary<Message>[]));
