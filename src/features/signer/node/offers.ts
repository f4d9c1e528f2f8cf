import { equals } from 'uint8arrays/equals';
import type { AddHtlcCommand } from '../../../../machines/channel/events.ts';
import { commitmentWeight } from '../../../../machines/commitment/fees.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import { coverFault, TOO_MUCH_IN_FLIGHT } from '../../../../machines/signer/cover.ts';
import type { Approval } from '../../../../protocols/signer/messages.ts';
import { maxOf, sumOf, toSatCeil, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import type { CoreParts } from '../../../api/core-parts.ts';
import { feeOf } from '../../../bitcoin/sweep/fee-policy.ts';
import { formatSat } from '../../../common/amounts.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { hasOutput } from '../../../lightning/fees/htlcs-at-stake.ts';
import { incomingOfReference } from '../../../lightning/payments/forwarding/circuits.ts';
import { htlcKey } from '../../../lightning/payments/switch/htlc-key.ts';
import type { SignerLink } from './link.ts';

export interface OfferRefusal {
  readonly code: 'signer_unreachable' | 'signer_limit' | 'signer_refused';
  readonly reason: string;
}

interface Offer {
  readonly incoming: HtlcLocation | undefined;
  readonly chargeMsat: Msat;
  readonly coverMsat: Msat;
  /** Set if the owner has approved the payment. */
  readonly approved?: Pick<AddHtlcCommand, 'paymentHash' | 'amountMsat'>;
}

type Parts = Pick<CoreParts, 'channels' | 'reserve' | 'wallet'>;

const OUTPUT_WEIGHT = commitmentWeight('anchors', 1) - commitmentWeight('anchors', 0);

/**
 * Predicts what the signer will charge for the HTLCs that the node offers. To take back a refused HTLC, a channel has to
 * disconnect from its peer. So the node offers only what the signer is going to accept.
 */
export class OfferForecast {
  readonly #node: Parts;
  readonly #link: SignerLink;
  /** The HTLCs that the signer has not signed yet. */
  readonly #offers = new Map<string, Offer>();
  #reservedMsat = 0n;
  #reservedCoverMsat = 0n;
  #checked: Offer = { incoming: undefined, chargeMsat: 0n, coverMsat: 0n };
  #ofTurn: HtlcLocation[] = [];

  constructor(node: Parts, link: SignerLink) {
    this.#node = node;
    this.#link = link;
  }

  get remainingMsat(): Msat {
    return maxOf(this.#link.remainingMsat - this.#reservedMsat, 0n);
  }

  /** Returns whether the owner has approved this much, beside the HTLCs that the signer has not signed yet. */
  isApproved({ kind, subject, amountMsat }: Approval): boolean {
    const approval = this.#link.approvals.find((each) => each.kind === kind && equals(each.subject, subject));
    if (approval === undefined) return false;
    const unsigned = [...this.#offers.values()].flatMap(({ approved }) =>
      approved && equals(approved.paymentHash, subject) ? approved.amountMsat : [],
    );
    return amountMsat + sumOf(unsigned) <= approval.amountMsat;
  }

  /** Returns why the signer would not sign a payment of this amount now, if there is a reason. */
  refusalOf(chargeMsat: Msat, what = 'the payment'): OfferRefusal | undefined {
    const { signs, problem, state } = this.#link;
    const why = state === 'catchingUp' ? 'the node is catching up with it' : problem;
    if (!signs) return { code: 'signer_unreachable', reason: `the signer is unreachable: ${why}` };
    if (chargeMsat <= this.remainingMsat) return undefined;
    const left = `the signer's daily_limit_sat leaves ${formatSat(toSatFloor(this.remainingMsat))} (rule spending_limit)`;
    return { code: 'signer_limit', reason: `${what} costs ${formatSat(toSatCeil(chargeMsat))}, and ${left}` };
  }

  check(channel: LiveChannel, add: AddHtlcCommand): OfferRefusal | undefined {
    const { index: channelIndex } = channel;
    const waits = this.#link.refusals.get(channelIndex);
    if (waits !== undefined)
      return {
        code: 'signer_refused',
        reason: `the channel waits for its signer (rule ${waits.rule}): ${waits.reason}`,
      };
    const incoming = incomingOfReference(add.reference);
    if (this.#drainsReserve(channel, add)) {
      const reason = "the signer's wallet needs its funds to enforce the forwards in flight (rule fee_funds)";
      return { code: 'signer_refused', reason };
    }
    if (incoming === undefined && this.isApproved({ kind: 'payment', subject: add.paymentHash, ...add })) {
      this.#checked = { incoming, chargeMsat: 0n, coverMsat: 0n, approved: add };
      return this.refusalOf(0n);
    }
    const fault = incoming && this.#faultOf(channelIndex, add, incoming);
    const chargeMsat = incoming !== undefined && fault === undefined ? 0n : add.amountMsat;
    this.#checked = { incoming, chargeMsat, coverMsat: add.amountMsat - chargeMsat };
    return this.refusalOf(chargeMsat, fault && `a forward that is not covered (${fault})`);
  }

  /** Called when the channel has offered the HTLC that was checked last. */
  offered(outgoing: HtlcLocation): void {
    this.ended(outgoing);
    this.#offers.set(htlcKey(outgoing), this.#checked);
    this.#reservedMsat += this.#checked.chargeMsat;
    this.#reservedCoverMsat += this.#checked.coverMsat;
    this.#ofTurn.push(outgoing);
  }

  incomingOf(outgoing: HtlcLocation): HtlcLocation | undefined {
    return this.#offers.get(htlcKey(outgoing))?.incoming;
  }

  /** Called when the signer has counted the HTLC itself, or will never see it. */
  ended(outgoing: HtlcLocation): void {
    const { chargeMsat = 0n, coverMsat = 0n } = this.#offers.get(htlcKey(outgoing)) ?? {};
    this.#reservedMsat -= chargeMsat;
    this.#reservedCoverMsat -= coverMsat;
    this.#offers.delete(htlcKey(outgoing));
  }

  committed(): void {
    this.#ofTurn = [];
  }

  reset(): void {
    for (const outgoing of this.#ofTurn.splice(0)) this.ended(outgoing);
  }

  /** Each further output makes a force close more expensive, for which the signer's wallet may have no room. */
  #drainsReserve(channel: LiveChannel, { amountMsat }: AddHtlcCommand): boolean {
    const { reserve, wallet } = this.#node;
    const unoffered = { channelIndex: channel.index, id: undefined, amountMsat, cltvExpiry: 0, shortChannelId: 0n };
    if (!hasOutput(channel, amountMsat) || reserve.backsAll([unoffered])) return false;
    const { shares, worstSat, unbackedMsat } = reserve.enforcement();
    // A forward has a share in two channels.
    const neededSat = worstSat + feeOf(OUTPUT_WEIGHT, reserve.feeratePerKw);
    return (
      unbackedMsat === 0n && shares.size > 1 && shares.has(channel.index) && neededSat > wallet.availableForFeesSat()
    );
  }

  #faultOf(outgoingChannel: number, outgoing: AddHtlcCommand, location: HtlcLocation): string | undefined {
    const { channels, reserve } = this.#node;
    const { status } = this.#link;
    if (status === undefined) return 'the signer is unreachable';
    const incoming = channels.get(location.channelIndex)?.htlcs.get('received', location.id);
    const fault = coverFault(
      { incomingChannel: location.channelIndex, incoming, isTaken: false, outgoingChannel, outgoing },
      {
        height: status.height,
        minCoverMsat: status.minCoverMsat,
        isReady: (index) => !status.unreadyChannels.includes(index),
      },
    );
    if (fault !== undefined) return fault.reason;
    if (outgoing.amountMsat > this.#link.remainingCoverMsat - this.#reservedCoverMsat) return TOO_MUCH_IN_FLIGHT.reason;
    const unoffered = { ...outgoing, channelIndex: outgoingChannel, id: undefined, shortChannelId: 0n };
    const isBacked = reserve.backsAll([unoffered]) || reserve.enforcement().unbackedMsat === 0n;
    return isBacked ? undefined : "the signer's wallet could not pay the fees to enforce it";
  }
}
