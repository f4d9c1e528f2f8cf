/**
 * Decides whether an incoming HTLC covers an outgoing one, so that a forward cannot cost us its amount. A validating
 * signer charges every other outgoing HTLC to its spending limit. The node applies the same rule before it offers an
 * HTLC, so that the signer need not refuse an honest node.
 */
import { equals } from 'uint8arrays/equals';
import type { Msat } from '../../protocols/units.ts';
import { GRACE_BLOCKS } from '../channel/resolution/deadlines.ts';
import { MAX_HTLC_CLTV } from '../forwarding/rules.ts';
import type { HtlcRow } from '../htlc/htlc-table.ts';
import type { HtlcDetails } from '../htlc/htlc.machine.ts';

/** BOLT 2, "`cltv_expiry_delta` Selection", recommends at least 3R + 2G + 2S blocks. */
export const MIN_EXPIRY_DELTA = 34;

export interface CoverTerms {
  readonly height: number;
  /** A smaller HTLC is not worth claiming on chain, so a peer could keep it. */
  readonly minCoverMsat: Msat;
  /** Returns whether the signer relies on the channel: it is confirmed deeply enough, and within the daily number. */
  readonly isReady: (channelIndex: number) => boolean;
}

export interface Forward {
  readonly incomingChannel: number;
  readonly incoming: HtlcRow | undefined;
  /** True if the incoming HTLC repays another outgoing HTLC already. */
  readonly isTaken: boolean;
  readonly outgoingChannel: number;
  readonly outgoing: Pick<HtlcDetails, 'amountMsat' | 'paymentHash' | 'cltvExpiry'>;
}

type Condition = (forward: Forward & { readonly incoming: HtlcRow }, terms: CoverTerms) => string | false;

/** Without these conditions, the two HTLCs are not a forward at all. Each returns what is wrong, or false. */
export const PAIRING = {
  cover_once: ({ isTaken }) => isTaken && 'the incoming HTLC covers another HTLC already',
  // BOLT 2, "Forwarding HTLCs": the incoming HTLC must be irrevocably committed.
  cover_committed: ({ incoming }) =>
    incoming.state !== 'RCVD_ADD_ACK_REVOCATION' && 'the incoming HTLC is not irrevocably committed, or is resolved',
  cover_hash: ({ incoming, outgoing }) =>
    !equals(incoming.details.paymentHash, outgoing.paymentHash) && 'the incoming HTLC has another payment hash',
  cover_amount: ({ incoming, outgoing }) =>
    incoming.details.amountMsat < outgoing.amountMsat && 'the incoming HTLC is smaller',
} satisfies Record<string, Condition>;

/** With these conditions too, the signer can enforce the forward on chain. */
export const ENFORCING = {
  cover_confirmed: ({ incomingChannel, outgoingChannel }, { isReady }) =>
    !(isReady(incomingChannel) && isReady(outgoingChannel)) && 'the signer does not rely on both channels yet',
  cover_size: ({ outgoing }, { minCoverMsat }) =>
    outgoing.amountMsat < minCoverMsat && 'the HTLC is too small to be worth claiming on chain',
  cover_delta: ({ incoming, outgoing }) =>
    incoming.details.cltvExpiry - outgoing.cltvExpiry < MIN_EXPIRY_DELTA &&
    `the incoming HTLC expires less than ${MIN_EXPIRY_DELTA} blocks later`,
  cover_expiry: ({ outgoing: { cltvExpiry } }, { height }) =>
    (height >= cltvExpiry + GRACE_BLOCKS || cltvExpiry > height + MAX_HTLC_CLTV + GRACE_BLOCKS) &&
    `the HTLC has expired, or expires in more than ${MAX_HTLC_CLTV} blocks`,
} satisfies Record<string, Condition>;

export type CoverRule = keyof typeof PAIRING | keyof typeof ENFORCING;
export const coverRules = Object.keys({ ...PAIRING, ...ENFORCING }) as readonly CoverRule[];

export interface CoverFault {
  readonly reason: string;
  /** True if the incoming HTLC will repay the outgoing one, provided that the peer settles it. */
  readonly isPaired: boolean;
}

export const TOO_MUCH_IN_FLIGHT: CoverFault = {
  reason: 'the forwards in flight would exceed max_forwards_sat',
  isPaired: true,
};

/** Returns why the forward is not covered, or undefined if it is. Whether the wallet can pay the fees is not checked. */
export function coverFault(forward: Forward, terms: CoverTerms): CoverFault | undefined {
  const { incoming } = forward;
  if (incoming === undefined) return { reason: 'no incoming HTLC covers it', isPaired: false };
  for (const conditions of [PAIRING, ENFORCING]) {
    for (const condition of Object.values<Condition>(conditions)) {
      const reason = condition({ ...forward, incoming }, terms);
      if (reason !== false) return { reason, isPaired: conditions === ENFORCING };
    }
  }
  return undefined;
}
