import { formatRulesOf, type Typed } from '../../../machines/channel/opening/channel-type.ts';
import type { LightningOptions } from '../options.ts';

export type RelayOptions = Pick<LightningOptions, 'relaysZeroFee'> & {
  readonly chain: Pick<LightningOptions['chain'], 'light'>;
};

/**
 * Returns true if the chain backend accepts a zero-fee commitment in a package with its CPFP transaction. Always
 * returns false for a light node, which does not know the relay policy of its Bitcoin peers and is not told when they
 * reject a transaction.
 */
export const relaysZeroFee = (options: RelayOptions): boolean =>
  options.chain.light === undefined && (options.relaysZeroFee?.() ?? true);

/**
 * Returns true if the backend can relay this channel's commitment. This can be false for an existing channel if the
 * node has switched backends since the channel opened.
 */
export const canRelayCommitment = (options: RelayOptions, channel: Typed): boolean =>
  formatRulesOf(channel).hasFeerate || relaysZeroFee(options);
