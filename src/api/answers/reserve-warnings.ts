/** Tells the owner when a command leaves the node without the UTXOs that its channels may need for fees. */
import { formatRulesOf } from '../../../machines/channel/opening/channel-type.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { feeReserveWarning } from '../../bitcoin/wallet/fee-reserve.ts';
import type { FeeReserve as Coins } from '../../bitcoin/wallet/wallet.ts';
import { formatSat } from '../../common/amounts.ts';
import { depositAddress } from '../../common/deposit-address.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { slotsWarning } from '../../lightning/fees/htlc-slots.ts';
import type { NodeApi, Output } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { isAllowed } from '../rights.ts';
import type { Token } from '../tokens/token.ts';
import { withDeposits } from './deposit-notes.ts';
import { inboundNotes } from './inbound-warning.ts';
import { signerMark } from './signer-advice.ts';

export interface Warned {
  readonly reserveWarning?: string;
}

/** Warns if the wallet has spent UTXOs of the reserve since it had the UTXOs `before`. */
export function spendingWarning({ wallet, reserve }: ApiNode, before: Coins): Warned {
  const after = wallet.feeReserve();
  const shortage = feeReserveWarning(after);
  if (before.neededSat === 0n || after.availableSat >= before.availableSat || shortage === undefined) return {};
  // The reserve of closed channels comes back as change, and backs no payment meanwhile.
  if (reserve.parts().closedSat === after.neededSat && !reserve.hasHtlcOutputs) return {};
  const inFlightSat = reserve.inFlightSat();
  const risk =
    inFlightSat === 0n ? '' : `, and a peer that force closes could steal HTLCs of ${formatSat(inFlightSat)}`;
  const unconfirmedSat = wallet.balance().unconfirmedSat + wallet.deposits.totalSat();
  const pending =
    after.availableSat + unconfirmedSat < after.neededSat
      ? ''
      : `. Unconfirmed funds of ${formatSat(unconfirmedSat)}, such as change, restore the reserve when they confirm`;
  return {
    reserveWarning:
      `this spends the fee reserve: ${shortage}. Until more funds are confirmed, the node accepts at most ` +
      `${formatSat(reserve.maxUnbackedSat)} at a time${risk}${pending}`,
  };
}

/** Warns if the wallet could not pay for the claims that a force close of the channel makes necessary. */
export function forceCloseWarning(node: ApiNode, channel: LiveChannel): Warned {
  const { reserveWarning } = claimsWarning(node, channel);
  return reserveWarning === undefined ? {} : { reserveWarning: withDeposits(node, reserveWarning) };
}

function claimsWarning({ wallet, reserve, remoteSigner }: ApiNode, channel: LiveChannel): Warned {
  const { feeSat, htlcs } = reserve.forceClose(channel);
  const { availableSat } = wallet.feeReserve();
  if (htlcs.length === 0) return formatRulesOf(channel.data).hasFeerate ? {} : zeroFeeWarning(feeSat, availableSat);
  if (availableSat >= feeSat) return {};
  const amountSat = toSatFloor(sumOf(htlcs.map(({ amountMsat }) => amountMsat)));
  const height = Math.min(...htlcs.map(({ cltvExpiry }) => cltvExpiry));
  return {
    reserveWarning:
      `the wallet has ${formatSat(availableSat)} of the ${formatSat(feeSat)} that it may need to claim the HTLCs of ` +
      `this channel, so the peer can take ${formatSat(amountSat)} from block ${height} on. Send funds to ` +
      `${depositAddress(remoteSigner !== undefined)} well before that block`,
  };
}

/** Warns if this node will not get a commitment without a fee and without HTLCs into a block. */
function zeroFeeWarning(feeSat: Sat, availableSat: Sat): Warned {
  if (availableSat >= feeSat) return {};
  return {
    reserveWarning:
      `the commitment has no fee of its own, and the wallet has ${formatSat(availableSat)} of the ` +
      `${formatSat(feeSat)} that it may need for CPFP. Send funds to an address from \`runnel newaddress\`, or wait ` +
      "for the peer's commitment",
  };
}

/** Adds to a new invoice the channel that it buys, or the warnings if it cannot be paid. */
export const withReceivingWarnings =
  <Args extends [unknown, (Token | undefined)?, ...unknown[]], Result extends Output<'invoice'>>(
    node: ApiNode,
    method: (...args: Args) => Promise<Result>,
  ) =>
  async (...args: Args): Promise<Result & Warned> => {
    const [, caller] = args;
    const made = await method(...args);
    const { amountMsat = 0n } = made;
    const isJudged = made.status !== 'open' || made.unpayable === true;
    const result = isJudged ? made : { ...inboundNotes(node, made, caller), ...made };
    if (made.status !== 'open' || node.reserve.receivableMsat(amountMsat) >= amountMsat) return result;
    const reserveWarning =
      `the node will refuse this payment: until the wallet has ${node.reserve.neededFor(amountMsat)} to enforce ` +
      `it, the node accepts at most ${formatSat(node.reserve.maxUnbackedSat)} at a time. Send funds to ` +
      `${depositAddress(node.remoteSigner !== undefined)}, or ${node.unbackedLimit.hasAny ? 'run `runnel confirmloss`' : 'raise channel.max_unbacked_sat'}`;
    return {
      ...result,
      reserveWarning: isAllowed(caller, ['read']) ? withDeposits(node, reserveWarning) : reserveWarning,
    };
  };

/** Adds the warning to the methods that spend the wallet's UTXOs, and to invoices that cannot be paid. */
export function withReserveWarnings(node: ApiNode, api: NodeApi): NodeApi {
  const spending =
    <Args extends unknown[], Result>(method: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result & Warned> => {
      const before = node.wallet.feeReserve();
      const result = await method(...args);
      return { ...result, ...spendingWarning(node, before) };
    };
  const opening =
    <Args extends unknown[], Result extends { fundingTxid: string }>(method: (...args: Args) => Promise<Result>) =>
    async (...args: Args): Promise<Result & Warned> => {
      const result = await spending(method)(...args);
      const isNew = ({ data: { funding } }: LiveChannel): boolean =>
        !!funding && displayTxid(funding.txid) === result.fundingTxid;
      const [warning] = [...node.channels.all()]
        .filter(isNew)
        .flatMap(({ data }) => slotsWarning(data, node.options) ?? []);
      return { ...result, ...(warning !== undefined && { slotsWarning: warning }) };
    };
  return {
    ...api,
    estimatefee: async (...args) => ({ ...(await api.estimatefee(...args)), ...signerMark(node) }),
    estimatewithdrawal: async (...args) => ({ ...(await api.estimatewithdrawal(...args)), ...signerMark(node) }),
    withdraw: spending(api.withdraw),
    bumpfee: spending(api.bumpfee),
    open: opening(api.open),
    openmany: opening(api.openmany),
    spliceIn: spending(api.spliceIn),
    // A restricted token may open a stream channel, and must not learn what the wallet holds.
    openstream: (input, caller, hangup) =>
      (caller === undefined ? spending(api.openstream) : api.openstream)(input, caller, hangup),
    close: spending(api.close),
    order: withReceivingWarnings(node, api.order),
    renewinvoice: withReceivingWarnings(node, api.renewinvoice),
    invoice: withReceivingWarnings(node, api.invoice),
    holdinvoice: withReceivingWarnings(node, api.holdinvoice),
  };
}
