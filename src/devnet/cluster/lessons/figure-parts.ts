/** Makes the parts of a figure from what the nodes report. */
import { sumOf, toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import type { Output } from '../../../sdk/client/client.ts';
import type { End } from './classroom.ts';
import type { Amount, FigureNode, FigureTransaction, Line, Link, Share } from './figure.ts';
import { msat } from './words.ts';

export type Commitment = NonNullable<Output<'channel'>['commitments']>['local'];
type Pair = Pick<End, 'name' | 'peer'>;

const ROUND_FROM_MSAT = toMsat(10_000n);

export const exact = (amountMsat: Msat): Amount => ({ amountMsat: `${amountMsat}`, text: msat(amountMsat) });
export const exactSat = (amountSat: Sat): Amount => exact(toMsat(amountSat));

/** Rounds a balance to 1,000 sat, or a small one to the satoshi. */
export function round(amountMsat: Msat): Amount {
  const unitMsat = toMsat(amountMsat < ROUND_FROM_MSAT ? 1n : 1_000n);
  const roundedMsat = ((amountMsat + unitMsat / 2n) / unitMsat) * unitMsat;
  return { amountMsat: `${amountMsat}`, text: `${roundedMsat === amountMsat ? '' : 'about '}${msat(roundedMsat)}` };
}

export const balances = ({ localMsat, remoteMsat }: Pick<End, 'localMsat' | 'remoteMsat'>): Link => ({
  balances: [round(localMsat), round(remoteMsat)],
});

export const CLOSED: Link = { isBroken: true, note: 'channel closed' };

/** Returns the two nodes of a channel, with `name` on the left. */
export const pair = (
  { name, peer }: Pair,
  link: Link,
  left: Omit<FigureNode, 'name'> = {},
  right: Omit<FigureNode, 'name'> = {},
): Line => ({
  nodes: [
    { name, ...left },
    { name: peer, ...right },
  ],
  links: [link],
});

/** Returns what a commitment pays to the node that holds it, and to its peer. */
export function payouts({ name, peer }: Pair, commitment: Commitment): [own: Share, peer: Share] {
  return [
    { owner: name, amount: round(sumOfKind(commitment, 'to_local')) },
    { owner: peer, amount: round(sumOfKind(commitment, 'to_remote')) },
  ];
}

/** The node that opened a channel pays the fee and the anchors of its commitments. */
export const openerOf = ({ name, peer, opener }: End): string => (opener === 'local' ? name : peer);

/** Draws a commitment of the channel at `end`. `shares` are its outputs without the anchors. */
export const commitmentOf = (
  end: End,
  title: string,
  commitment: Commitment,
  shares: readonly Share[],
): FigureTransaction => ({
  title,
  outputs: [
    ...shares,
    { owner: 'miners', amount: exactSat(commitment.feeSat), note: `fee, out of ${openerOf(end)}'s balance` },
    {
      owner: 'anchors',
      amount: exact(sumOfKind(commitment, 'local_anchor', 'remote_anchor', 'shared_anchor')),
      note: `for CPFP; ${openerOf(end)} pays them too`,
    },
  ],
});

const sumOfKind = ({ outputs }: Commitment, ...kinds: Commitment['outputs'][number]['kind'][]): Msat =>
  toMsat(sumOf(outputs.filter(({ kind }) => kinds.includes(kind)).map(({ amountSat }) => amountSat)));
