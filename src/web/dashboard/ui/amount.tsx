import type { Msat } from '../../../../protocols/units.ts';
import { amountParts, formatMsat } from '../../../common/amounts.ts';
import { formatWholeSat, share } from '../../../common/short-amounts.ts';

/** Shows an amount with its unit. `whole` rounds it down to whole sat, and puts the exact amount in the tooltip. */
export function Sat({ msat, whole = false }: { readonly msat: Msat; readonly whole?: boolean }) {
  const isRounded = whole && msat % 1_000n !== 0n;
  const { number, unit } = isRounded ? { number: formatWholeSat(msat), unit: 'sat' } : amountParts(msat);
  return (
    <span class="amount" title={isRounded ? formatMsat(msat) : undefined}>
      {number}
      <span class="unit"> {unit}</span>
    </span>
  );
}

/** Shows two sides' shares as one bar, with a description for people who cannot see it. */
export function BalanceBar(props: {
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly label: string;
  readonly capacityMsat?: Msat;
  /** The colours of the two nodes, where neither side is ours. */
  readonly colours?: readonly (string | undefined)[];
}) {
  const { localMsat, remoteMsat, label, capacityMsat = localMsat + remoteMsat, colours = [] } = props;
  const local = share(localMsat, capacityMsat);
  const remote = share(remoteMsat, capacityMsat);
  return (
    <span class="bar" role="img" aria-label={label}>
      <span class="bar-local" style={{ width: `${local * 100}%`, background: colours[0] }} />
      <span
        class="bar-between"
        style={{ width: `${capacityMsat === 0n ? 0 : Math.max(0, 1 - local - remote) * 100}%` }}
      />
      <span class="bar-remote" style={{ width: `${remote * 100}%`, background: colours[1] }} />
    </span>
  );
}
