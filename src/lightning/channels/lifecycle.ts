/** Reads from a channel's state where it stands in its life. Stored channels and moments of a journal need that too. */
import type { ChannelSnapshot, ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isImmature } from '../../../machines/channel/opening/maturity.ts';

type UnionToIntersection<U> = (U extends unknown ? (value: U) => void : never) extends (value: infer I) => void
  ? I
  : never;

/** The top states of the chart's lifecycle, without the states inside them. */
export type Lifecycle =
  | keyof UnionToIntersection<Exclude<ChannelStateValue['lifecycle'], string>>
  | Extract<ChannelStateValue['lifecycle'], string>;

/** Returns the top state of the lifecycle, such as `opening` or `normal`. */
export const lifecycleOf = ({ lifecycle }: ChannelStateValue): Lifecycle =>
  (typeof lifecycle === 'string' ? lifecycle : Object.keys(lifecycle)[0]) as Lifecycle;

/**
 * Tells whether this node counts on the funding: a block holds it and a commitment can spend it, or the channel is
 * zero-conf and nothing speaks against it.
 */
export const isFunded = ({ data: { confirmation }, value }: Pick<ChannelSnapshot, 'data' | 'value'>): boolean =>
  confirmation === undefined ? value.announcement === 'trusted' : !isImmature(confirmation);

/** A channel that fails with one of these codes broadcasts no commitment. */
const PASSIVE_FAILURES: ReadonlySet<string> = new Set(['funding_spent', 'fallen_behind', 'data_lost']);

/** Tells whether the channel has failed so that this node broadcast its commitment. Another may have confirmed. */
export const hasForceClosed = ({ failure, localSignatures }: ChannelData): boolean =>
  failure !== undefined && localSignatures !== undefined && !PASSIVE_FAILURES.has(failure.code);

/**
 * The chart takes any old commitment in a block for the peer's. If none of its outputs but an anchor is there for this
 * node to take, it is one that this node had revoked itself.
 */
export const isOwnRevoked = ({ ending, outputs }: ChannelData): boolean =>
  ending?.perCommitmentSecret !== undefined && outputs.every(({ kind }) => kind === 'anchor' || kind === 'no_output');

/** Tells whether this node decided to force close, and a block holds a valid commitment of the peer in place of ours. */
export const hasLostRace = (data: ChannelData): boolean =>
  hasForceClosed(data) &&
  data.failure?.by === 'local' &&
  data.fundingSpend !== undefined &&
  data.ending?.owner === 'remote' &&
  data.ending.perCommitmentSecret === undefined;
