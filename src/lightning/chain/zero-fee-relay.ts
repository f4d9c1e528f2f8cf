import { formatRulesOf, type Typed } from '../../../machines/channel/opening/channel-type.ts';
import type { LightningOptions } from '../options.ts';

export type RelayOptions = Pick<LightningOptions, 'relaysZeroFee'> & {
  readonly chain: Pick<LightningOptions['chain'], 'light'>;
};

/**
 * Tells whether the chain backend takes a commitment without a fee together with its child. A light node cannot rely on
 * that: it knows neither the rules of its Bitcoin peers nor their answers.
 */
export const relaysZeroFee = (options: RelayOptions): boolean =>
  options.chain.light === undefined && (options.relaysZeroFee?.() ?? true);

/** Tells whether the node can get this channel's commitment to the miners. It may have had another backend before. */
export const canRelayCommitment = (options: RelayOptions, channel: Typed): boolean =>
  formatRulesOf(channel).hasFeerate || relaysZeroFee(options);
