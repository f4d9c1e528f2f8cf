import type { Msat } from '../../../../protocols/units.ts';
import type { RawRecord } from '../../../../protocols/wire/tlv.ts';

/** Describes what a tip is for, such as a podcast episode. All fields are optional. */
export interface TipSubject {
  readonly podcast?: string;
  /** The address of the podcast's feed. */
  readonly url?: string;
  readonly episode?: string;
  readonly message?: string;
  /** The tipper's self-chosen name. */
  readonly sender?: string;
}

export interface TipAmounts {
  readonly amountMsat: Msat;
  /** The total for all payees. */
  readonly totalMsat: Msat;
  /** The position in the episode, in seconds. */
  readonly ts: number | undefined;
}

/** bLIP 10, "Specification": the TLV type of podcast metadata. */
export const PODCAST_TYPE = 7_629_169n;

/** Creates the TLV record that tells the payee what a tip is for (bLIP 10, "Fields"). */
export function podcastRecord(
  { podcast, url, episode, message, sender }: TipSubject,
  { amountMsat, totalMsat, ts }: TipAmounts,
): RawRecord {
  const fields = {
    podcast,
    url,
    episode,
    ts,
    action: message === undefined ? 'stream' : 'boost',
    app_name: 'Runnel',
    message,
    sender_name: sender,
    value_msat: Number(amountMsat),
    value_msat_total: Number(totalMsat),
  };
  return { type: PODCAST_TYPE, value: new TextEncoder().encode(JSON.stringify(fields)) };
}
