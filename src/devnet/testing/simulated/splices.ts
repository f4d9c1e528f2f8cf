/** Lets the owner of a simulated node ask for splices. */
import { minOf, type Sat } from '../../../../protocols/units.ts';
import type { Node } from '../../../features/all/node.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { minFeerateAfter } from '../../../lightning/channels/splicing/splice-plans.ts';
import type { SpliceOrder } from '../../../lightning/channels/splicing/splicer.ts';

/** No wallet of a mesh has this script. */
export const ELSEWHERE = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(2));

/** A splice adds coins of the wallet, or pays to the wallet or to an address outside. */
export const spliceWays = ['in', 'toWallet', 'toAddress'] as const;
export type SpliceWay = (typeof spliceWays)[number];

/** The amount of a splice out is cut to what the channel can give. */
export function spliceOrder(
  node: Node,
  channel: LiveChannel,
  way: SpliceWay,
  amountSat: Sat,
  feeratePerKw: number,
): SpliceOrder {
  if (way === 'in') return { kind: 'in', amountSat, feeratePerKw };
  const script = way === 'toWallet' ? node.wallet.newAddress().script : ELSEWHERE;
  const mostSat = node.splicer.maxSpliceOutSat(channel, script, feeratePerKw);
  return { kind: 'out', output: { script, amountSat: minOf(amountSat, mostSat) }, feeratePerKw };
}

/** The replacement pays `byPerKw` more than it must. The node refuses it if no splice is pending. */
export function replacementOrder({ data }: LiveChannel, byPerKw: number): SpliceOrder {
  const pending = data.splices?.at(-1);
  return { kind: 'replace', feeratePerKw: (pending === undefined ? 1_000 : minFeerateAfter(pending)) + byPerKw };
}
