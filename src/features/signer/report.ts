/** Describes the signer for its owner. Nothing in the report comes from the node's word. */
import { channelIdOf } from '../../../machines/channel/context.ts';
import type { Lifecycle } from '../../../machines/channel/lifecycle.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { decodeJson, encodeJson } from '../../../protocols/json.ts';
import { toSatFloor, type Sat } from '../../../protocols/units.ts';
import type { Alarm } from '../../common/alarms/alarms.ts';
import type { SignerContext } from './context.ts';
import type { SignerPolicy } from './rules.ts';

export interface SignerReport {
  readonly nodeId: string;
  readonly height: number;
  readonly policy: SignerPolicy;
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
  }[];
  readonly alarms: readonly Pick<Alarm, 'code' | 'message'>[];
}

export function reportOf(context: SignerContext, alarms: readonly Alarm[]): Uint8Array {
  const { keys, ledger, wallet, channels, policy } = context;
  const { confirmedSat, unconfirmedSat } = wallet.balance();
  const report: SignerReport = {
    nodeId: hexOf(keys.node.nodeId),
    height: context.height(),
    policy,
    remaining: {
      paymentsSat: toSatFloor(ledger.remaining('payments')),
      feesSat: toSatFloor(ledger.remaining('fees')),
      channels: Number(ledger.remaining('channels')),
    },
    wallet: { confirmedSat, unconfirmedSat, address: wallet.addressOf(wallet.payoutScript()) },
    channels: [...channels.all()].map(({ data, lifecycle, htlcs }) => ({
      channelIndex: data.channelIndex,
      channelId: hexOf(channelIdOf(data)),
      shortChannelId: data.shortChannelId === undefined ? undefined : formatScid(data.shortChannelId),
      state: lifecycle === 'normal' && data.confirmation === undefined ? 'confirming' : lifecycle,
      capacitySat: data.fundingSatoshis,
      balanceSat: toSatFloor(data.toLocalMsat),
      numHtlcs: htlcs.size,
    })),
    alarms: alarms.map(({ code, message }) => ({ code, message })),
  };
  return new TextEncoder().encode(encodeJson(report));
}

export const readReport = (bytes: Uint8Array): SignerReport =>
  decodeJson(new TextDecoder().decode(bytes)) as SignerReport;
