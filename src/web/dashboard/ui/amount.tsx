import type { Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { formatWholeSat, share } from '../../../common/short-amounts.ts';

/** Shows an amount in sat. With `whole`, the decimals are only in the title. */
export function Sat({
  msat,
  whole = false,
  unit = true,
}: {
  readonly msat: Msat;
  readonly whole?: boolean;
  readonly unit?: boolean;
}) {
  const exact = formatMsat(msat);
  return (
    <span class="amount" title={whole && exact !== formatWholeSat(msat) ? `${exact} sat` : undefined}>
      {whole ? formatWholeSat(msat) : exact}
      {unit && <span class="unit"> sat</span>}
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
