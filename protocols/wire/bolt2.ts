import { array, bytes, restBytes, struct, u16Array, u16Bytes } from './codec.ts';
import { message } from './message.ts';
import { record } from './tlv.ts';
import {
  bytes32,
  commitmentNumber,
  curvePoint,
  limitMsat,
  limitSatoshis,
  msat,
  satoshis,
  shortChannelId,
  signature,
  signedSatoshis,
  txid,
  u16,
  u32,
  u64,
  u8,
} from './types.ts';

/** Attribution data: 20 hold times, followed by 210 HMACs of 4 bytes each (BOLT 4, "Returning Errors"). */
export const attributionData = struct({ htlcHoldTimes: array(u32, 20), truncatedHmacs: bytes(210 * 4) });

const openingRecords = {
  /**
   * The raw scriptpubkey, without a length prefix. An empty value means that the sender does not commit to a script.
   */
  upfrontShutdownScript: record(0, restBytes),
  /** The channel type, as a feature bitfield. */
  channelType: record(1, restBytes),
  /** With `option_htlc_output_limit`: how many of the receiver's HTLCs may have an output in the sender's commitment. */
  maxHtlcOutputs: record(65_839, u16),
};

/**
 * The fields shared by `closing_complete` and `closing_sig`. The `closing_sig` echoes the values from the
 * `closing_complete`.
 */
const closeTerms = {
  channelId: bytes32,
  closerScriptpubkey: u16Bytes,
  closeeScriptpubkey: u16Bytes,
  feeSatoshis: satoshis,
  locktime: u32,
};

const closeSignatures = {
  closerOutputOnly: record(1, signature),
  closeeOutputOnly: record(2, signature),
  closerAndCloseeOutputs: record(3, signature),
};

/** A flag record without a value. If it is present, the sender requires the other side to use only confirmed inputs. */
const requireConfirmedInputs = record(2, bytes(0));

const replacementRecords = { fundingOutputContribution: record(0, signedSatoshis), requireConfirmedInputs };

const dualOpeningRecords = { ...openingRecords, requireConfirmedInputs };

/** The amount fields shared by `open_channel2` and `accept_channel2`, in wire order. */
const dualLimits = {
  fundingSatoshis: satoshis,
  dustLimitSatoshis: limitSatoshis,
  maxHtlcValueInFlightMsat: limitMsat,
  htlcMinimumMsat: limitMsat,
};
const dualKeys = {
  fundingPubkey: curvePoint,
  revocationBasepoint: curvePoint,
  paymentBasepoint: curvePoint,
  delayedPaymentBasepoint: curvePoint,
  htlcBasepoint: curvePoint,
  firstPerCommitmentPoint: curvePoint,
  secondPerCommitmentPoint: curvePoint,
};

/** The channel messages of BOLT 2. */
export const bolt2Messages = {
  open_channel: message(
    32,
    {
      chainHash: bytes32,
      temporaryChannelId: bytes32,
      fundingSatoshis: satoshis,
      pushMsat: msat,
      dustLimitSatoshis: limitSatoshis,
      maxHtlcValueInFlightMsat: limitMsat,
      channelReserveSatoshis: limitSatoshis,
      htlcMinimumMsat: limitMsat,
      feeratePerKw: u32,
      toSelfDelay: u16,
      maxAcceptedHtlcs: u16,
      fundingPubkey: curvePoint,
      revocationBasepoint: curvePoint,
      paymentBasepoint: curvePoint,
      delayedPaymentBasepoint: curvePoint,
      htlcBasepoint: curvePoint,
      firstPerCommitmentPoint: curvePoint,
      channelFlags: u8,
    },
    {
      ...openingRecords,
      /**
       * This record is used only by taproot channels, which we do not support. We parse the record anyway, because an
       * unknown record with an even type would force us to disconnect. This way we can reject the channel and stay
       * connected.
       */
      nextLocalNonce: record(4, bytes(66)),
    },
  ),
  accept_channel: message(
    33,
    {
      temporaryChannelId: bytes32,
      dustLimitSatoshis: limitSatoshis,
      maxHtlcValueInFlightMsat: limitMsat,
      channelReserveSatoshis: limitSatoshis,
      htlcMinimumMsat: limitMsat,
      minimumDepth: u32,
      toSelfDelay: u16,
      maxAcceptedHtlcs: u16,
      fundingPubkey: curvePoint,
      revocationBasepoint: curvePoint,
      paymentBasepoint: curvePoint,
      delayedPaymentBasepoint: curvePoint,
      htlcBasepoint: curvePoint,
      firstPerCommitmentPoint: curvePoint,
    },
    openingRecords,
  ),
  funding_created: message(34, {
    temporaryChannelId: bytes32,
    fundingTxid: txid,
    fundingOutputIndex: u16,
    signature,
  }),
  funding_signed: message(35, { channelId: bytes32, signature }),
  channel_ready: message(
    36,
    { channelId: bytes32, secondPerCommitmentPoint: curvePoint },
    {
      /** The BOLT calls this record `short_channel_id`, but it contains an alias. */
      shortChannelIdAlias: record(1, shortChannelId),
    },
  ),
  shutdown: message(38, { channelId: bytes32, scriptpubkey: u16Bytes }),
  closing_signed: message(
    39,
    { channelId: bytes32, feeSatoshis: satoshis, signature },
    { feeRange: record(1, struct({ minFeeSatoshis: limitSatoshis, maxFeeSatoshis: limitSatoshis })) },
  ),
  closing_complete: message(40, closeTerms, closeSignatures),
  closing_sig: message(41, closeTerms, closeSignatures),
  open_channel2: message(
    64,
    {
      chainHash: bytes32,
      temporaryChannelId: bytes32,
      fundingFeeratePerkw: u32,
      commitmentFeeratePerkw: u32,
      ...dualLimits,
      toSelfDelay: u16,
      maxAcceptedHtlcs: u16,
      locktime: u32,
      ...dualKeys,
      channelFlags: u8,
    },
    dualOpeningRecords,
  ),
  accept_channel2: message(
    65,
    {
      temporaryChannelId: bytes32,
      ...dualLimits,
      minimumDepth: u32,
      toSelfDelay: u16,
      maxAcceptedHtlcs: u16,
      ...dualKeys,
    },
    dualOpeningRecords,
  ),
  tx_add_input: message(
    66,
    { channelId: bytes32, serialId: u64, prevtx: u16Bytes, prevtxVout: u32, sequence: u32 },
    { sharedInputTxid: record(0, txid) },
  ),
  tx_add_output: message(67, { channelId: bytes32, serialId: u64, sats: limitSatoshis, script: u16Bytes }),
  tx_remove_input: message(68, { channelId: bytes32, serialId: u64 }),
  tx_remove_output: message(69, { channelId: bytes32, serialId: u64 }),
  tx_complete: message(70, { channelId: bytes32 }),
  tx_signatures: message(
    71,
    { channelId: bytes32, txid, witnesses: u16Array(u16Bytes) },
    { sharedInputSignature: record(0, signature) },
  ),
  tx_init_rbf: message(72, { channelId: bytes32, locktime: u32, feerate: u32 }, replacementRecords),
  tx_ack_rbf: message(73, { channelId: bytes32 }, replacementRecords),
  tx_abort: message(74, { channelId: bytes32, data: u16Bytes }),
  splice_locked: message(77, { channelId: bytes32, spliceTxid: txid }),
  splice_init: message(
    80,
    {
      channelId: bytes32,
      fundingContributionSatoshis: signedSatoshis,
      fundingFeeratePerkw: u32,
      locktime: u32,
      fundingPubkey: curvePoint,
    },
    { requireConfirmedInputs },
  ),
  splice_ack: message(
    81,
    { channelId: bytes32, fundingContributionSatoshis: signedSatoshis, fundingPubkey: curvePoint },
    { requireConfirmedInputs },
  ),
  start_batch: message(127, { channelId: bytes32, batchSize: u16 }, { messageType: record(1, u16) }),
  update_add_htlc: message(
    128,
    {
      channelId: bytes32,
      id: u64,
      amountMsat: msat,
      paymentHash: bytes32,
      cltvExpiry: u32,
      onionRoutingPacket: bytes(1366),
    },
    {
      /** The BOLT calls this record `blinded_path`. */
      pathKey: record(0, curvePoint),
      /** The fee that an LSP has deducted, leaving the HTLC short of the amount in the onion (bLIP 25). */
      extraFeeMsat: record(65537, limitMsat),
    },
  ),
  update_fulfill_htlc: message(
    130,
    { channelId: bytes32, id: u64, paymentPreimage: bytes32 },
    { attributionData: record(1, attributionData), fulfillmentPayload: record(3, restBytes) },
  ),
  update_fail_htlc: message(
    131,
    { channelId: bytes32, id: u64, reason: u16Bytes },
    { attributionData: record(1, attributionData) },
  ),
  commitment_signed: message(
    132,
    { channelId: bytes32, signature, htlcSignatures: u16Array(signature) },
    { fundingTxid: record(1, txid) },
  ),
  revoke_and_ack: message(133, {
    channelId: bytes32,
    perCommitmentSecret: bytes32,
    nextPerCommitmentPoint: curvePoint,
  }),
  stfu: message(2, { channelId: bytes32, initiator: u8 }),
  update_fee: message(134, { channelId: bytes32, feeratePerKw: u32 }),
  update_fail_malformed_htlc: message(135, {
    channelId: bytes32,
    id: u64,
    sha256OfOnion: bytes32,
    failureCode: u16,
  }),
  channel_reestablish: message(
    136,
    {
      channelId: bytes32,
      nextCommitmentNumber: commitmentNumber,
      nextRevocationNumber: commitmentNumber,
      yourLastPerCommitmentSecret: bytes32,
      myCurrentPerCommitmentPoint: curvePoint,
    },
    {
      nextFunding: record(1, struct({ nextFundingTxid: txid, retransmitFlags: u8 })),
      myCurrentFundingLocked: record(5, struct({ myCurrentFundingLockedTxid: txid, retransmitFlags: u8 })),
    },
  ),
};
