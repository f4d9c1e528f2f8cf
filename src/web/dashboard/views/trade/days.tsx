import type { Msat } from '../../../../../protocols/units.ts';
import { formatMsat, grouped } from '../../../../common/amounts.ts';
import { msatOf, share } from '../../../../common/short-amounts.ts';
import { everyDay } from '../../lib/days.ts';
import { nowMs } from '../../state/clock.ts';

/** Returns the number of requests in sums, in groups of digits. */
export const countOf = (sums: readonly { readonly requests: number }[]): string =>
  grouped(BigInt(sums.reduce((sum, { requests }) => sum + requests, 0)));

/** Shows the amount of each day as a bar. */
export function Days(props: {
  readonly label: string;
  readonly sums: readonly { readonly day?: string | undefined; readonly amountMsat: string }[];
  readonly first: Date;
}) {
  const days = everyDay(props.sums, props.first, new Date(nowMs())).map(({ day, sum }) => ({
    day,
    msat: msatOf(sum?.amountMsat),
  }));
  const most = days.reduce<Msat>((largest, { msat }) => (msat > largest ? msat : largest), 0n);
  return (
    <figure class="days">
      <p class="muted">daily maximum: {formatMsat(most)}</p>
      <ol aria-label={props.label}>
        {days.map(({ day, msat }) => (
          <li key={day} title={`${day}: ${formatMsat(msat)}`}>
            <span class="hidden">
              {day}: {formatMsat(msat)}
            </span>
            {msat > 0n && <span class="day-bar" style={{ height: `${share(msat, most) * 100}%` }} />}
          </li>
        ))}
      </ol>
      <figcaption class="muted" aria-hidden="true">
        <span>{days[0]?.day}</span>
        <span>{days.at(-1)?.day}</span>
      </figcaption>
    </figure>
  );
}
