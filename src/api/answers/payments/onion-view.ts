import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import {
  encodePayload,
  type BlindedFinalPayload,
  type FinalPayload,
  type ForwardPayload,
} from '../../../../protocols/onion/payload.ts';
import { framed, type HopPayload } from '../../../lightning/routing/hop-payloads.ts';
import type { Output } from '../../contract.ts';
import { defined } from './payment-views.ts';

/** Shows a layer of an onion without its secrets: a node that learned a keysend's preimage could take the payment. */
export function layerView({ nodeId, payload }: HopPayload): Output<'onion'>['layers'][number] {
  const records: Partial<ForwardPayload & FinalPayload & BlindedFinalPayload> = payload;
  const { shortChannelId, paymentData, customRecords = [] } = records;
  const others: (readonly [string, Uint8Array | undefined])[] = [
    ['payment_secret', paymentData?.paymentSecret],
    ['encrypted_recipient_data', records.encryptedRecipientData],
    ['current_path_key', records.currentPathKey],
    ['payment_metadata', records.paymentMetadata],
    ['keysend_preimage', records.keysendPreimage],
    ...customRecords.map(({ type, value }) => [String(type), value] as const),
  ];
  return defined({
    nodeId,
    sizeBytes: framed(encodePayload(payload).length),
    amountMsat: records.amtToForwardMsat,
    cltvExpiry: records.outgoingCltvValue,
    shortChannelId: shortChannelId === undefined ? undefined : formatScid(shortChannelId),
    totalMsat: paymentData?.totalMsat ?? records.totalAmountMsat,
    otherRecords: others.flatMap(([name, value]) => (value === undefined ? [] : [{ name, sizeBytes: value.length }])),
  });
}
