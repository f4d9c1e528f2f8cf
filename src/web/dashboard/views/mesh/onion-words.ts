/** Says what a node learns from its layer of an onion, and what it does not (BOLT 4, "`payload` format"). */
import { msatOf } from '../../../../common/short-amounts.ts';
import type { Output } from '../../api/types.ts';
import { counted, satText } from '../../lib/text.ts';

export type Layer = Output<'onion'>['layers'][number];

export interface ShownRecord {
  /** The record's name in the specification, or the type of a custom record. */
  readonly name: string;
  readonly title: string;
  readonly value: string;
}

const TITLES: Readonly<Record<string, string>> = {
  payment_secret: 'Payment secret',
  payment_metadata: 'Payment metadata',
  keysend_preimage: 'The preimage',
  encrypted_recipient_data: 'Encrypted data from the payee',
  current_path_key: 'Path key',
};

export const isBlinded = ({ otherRecords }: Layer): boolean =>
  otherRecords.some(({ name }) => name === 'encrypted_recipient_data');

export function recordsOf(layer: Layer, isPayee: boolean): ShownRecord[] {
  const { amountMsat, cltvExpiry, shortChannelId, totalMsat, otherRecords } = layer;
  const records: (readonly [string, string, string | undefined])[] = [
    ['amt_to_forward', isPayee ? 'Amount to receive' : 'Amount to forward', amountMsat && satText(msatOf(amountMsat))],
    [
      'outgoing_cltv_value',
      isPayee ? 'Earliest expiry' : 'Expiry of the next HTLC',
      cltvExpiry === undefined ? undefined : `block ${cltvExpiry}`,
    ],
    ['short_channel_id', 'Next channel', shortChannelId],
    [
      isBlinded(layer) ? 'total_amount_msat' : 'total_msat',
      'Total of all MPP parts',
      totalMsat && satText(msatOf(totalMsat)),
    ],
    ...otherRecords.map(
      ({ name, sizeBytes }) => [name, TITLES[name] ?? 'Custom record', counted(sizeBytes, 'byte')] as const,
    ),
  ];
  return records.flatMap(([name, title, value]) => (value === undefined ? [] : [{ name, title, value }]));
}

/** Lists what the onion keeps from a node between these neighbours. The payee has no `next`. */
export function unknownsOf(previous: string, next: string | undefined): string[] {
  const payer = `Who pays: ${previous} may be the payer, or just another hop.`;
  if (next === undefined) return [payer, 'Which route the payer chose, and what that cost.'];
  return [
    payer,
    `Who is paid: ${next} may be the payee, or just another hop.`,
    'How long the route is: the onion never shrinks.',
    'What the payee gets, and in how many parts.',
  ];
}
