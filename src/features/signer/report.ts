/** Describes the signer for its owner. Nothing in the report comes from the node's word. */
import { channelIdOf } from '../../../machines/channel/context.ts';
import type { Lifecycle } from '../../../machines/channel/lifecycle.ts';
import type { Custody } from '../../../machines/signer/custody.machine.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import type { Approval } from '../../../protocols/signer/messages.ts';
import { toSatCeil, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { addressOfScript, bitcoinNetwork } from '../../bitcoin/wallet/address.ts';
import type { Alarm } from '../../common/alarms/alarms.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { APPROVAL_MS } from './approvals.ts';
import type { SignerContext } from './context.ts';
import { mayHoldFunds } from './lockout.ts';
import { closeCostSat, maxLossOf, type CloseSize, type MaxLoss } from './max-loss.ts';
import type { SignerPolicy } from './rules.ts';

export interface SignerReport {
  readonly nodeId: string;
  readonly network: string;
  readonly height: number;
  readonly custody: Custody;
  readonly policy: SignerPolicy;
  readonly maxLoss: MaxLoss;
  readonly approvals: readonly {
    readonly kind: Approval['kind'];
    /** A payment hash, or an address. */
    readonly subject: string;
    readonly amountSat: Sat;
    readonly expiresAtMs: number;
  }[];
  readonly remaining: { readonly paymentsSat: Sat; readonly feesSat: Sat; readonly channels: number };
  readonly wallet: { readonly confirmedSat: Sat; readonly unconfirmedSat: Sat; readonly address: string };
  readonly channels: readonly {
    readonly channelIndex: number;
    readonly channelId: string;
    readonly shortChannelId: string | undefined;
    readonly state: Lifecycle;
    readonly capacitySat: Sat;
    readonly balanceSat: Sat;
    readonly numHtlcs: number;
    /** The most that a force close can cost, or 0 if the wallet pays nothing for this channel. */
    readonly maxLossSat: Sat;
  }[];
  readonly alarms: readonly Pick<Alarm, 'code' | 'message'>[];
}

export const subjectOf = ({ chainName }: SignerContext, { kind, subject }: Approval): string =>
  (kind === 'withdrawal' ? addressOfScript(subject, bitcoinNetwork(chainName)) : undefined) ?? hexOf(subject);

export function reportOf(context: SignerContext, alarms: readonly Alarm[]): Uint8Array {
  const { keys, ledger, wallet, channels, policy, store, feerates } = context;
  const { estimatePerKw, allowedPerKw } = feerates;
  const { perChannelSat } = maxLossOf(policy, [], estimatePerKw, allowedPerKw);
  // A channel that waits to be admitted is one of the day's new channels, unless it is more expensive than those.
  const counts = (channel: LiveChannel): boolean =>
    channel.data.isRecovered ||
    store.channel(channel.index)?.isAdmitted === true ||
    closeCostSat(feerates.sizeOf(channel), estimatePerKw) > perChannelSat;
  // The owner waits for the end of a lockout, which a channel without a funding output must not hold up.
  const listed = [...channels.all()].filter((channel) => store.custody === 'serving' || mayHoldFunds(context, channel));
  const exposed = new Map(listed.filter(counts).map((channel) => [channel.index, feerates.sizeOf(channel)]));
  const costOf = (size?: CloseSize): Sat => (size === undefined ? 0n : closeCostSat(size, estimatePerKw));
  const { confirmedSat, unconfirmedSat } = wallet.balance();
  const report: SignerReport = {
    nodeId: hexOf(keys.node.nodeId),
    network: context.chainName,
    height: context.height(),
    custody: store.custody,
    policy,
    maxLoss: maxLossOf(policy, [...exposed.values()], estimatePerKw, allowedPerKw),
    approvals: store.approvals.list().map((each) => ({
      kind: each.kind,
      subject: subjectOf(context, each),
      amountSat: toSatCeil(each.amountMsat),
      expiresAtMs: each.timeMs + APPROVAL_MS,
    })),
    remaining: {
      paymentsSat: toSatFloor(ledger.remaining('payments')),
      feesSat: toSatFloor(ledger.remaining('fees')),
      channels: Number(ledger.remaining('channels')),
    },
    wallet: { confirmedSat, unconfirmedSat, address: wallet.addressOf(wallet.payoutScript()) },
    channels: listed.map(({ data, lifecycle, htlcs }) => ({
      channelIndex: data.channelIndex,
      channelId: hexOf(channelIdOf(data)),
      shortChannelId: data.shortChannelId === undefined ? undefined : formatScid(data.shortChannelId),
      state: lifecycle === 'normal' && data.confirmation === undefined ? 'confirming' : lifecycle,
      capacitySat: data.fundingSatoshis,
      balanceSat: toSatFloor(data.toLocalMsat),
      numHtlcs: htlcs.size,
      maxLossSat: costOf(exposed.get(data.channelIndex)),
    })),
    // After a lockout the wallet is meant to be empty.
    alarms: alarms
      .filter(({ code }) => code !== 'fee_reserve_low' || store.custody !== 'sweeping')
      .map(({ code, message }) => ({ code, message })),
  };
  return new TextEncoder().encode(encodeJson(report));
}
