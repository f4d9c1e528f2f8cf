import { go, hrefOf, route } from '../../api/location.ts';
import { Bought } from './bought.tsx';
import { Sold } from './sold.tsx';
import './trade.css';

const PERIODS = [7, 30, 90];
const DEFAULT_DAYS = 30;

/** Shows what the node's paywalls sold by HTTP, and what its programs bought. */
export function Trade() {
  const asked = Number(route.value?.query?.days);
  const days = PERIODS.includes(asked) ? asked : DEFAULT_DAYS;
  return (
    <>
      <div class="page-head">
        <h1>Trade</h1>
        <p class="muted">Requests that were sold and bought by HTTP</p>
        <a class="end" href={hrefOf({ view: 'streams' })}>
          Stream channels
        </a>
        <label class="period">
          Period
          <select
            value={days}
            onChange={({ currentTarget }) =>
              route.value !== undefined && go({ ...route.value, query: { days: currentTarget.value } })
            }
          >
            {PERIODS.map((count) => (
              <option key={count} value={count}>
                {count} days
              </option>
            ))}
          </select>
        </label>
      </div>
      <div class="grid">
        <Sold days={days} />
        <Bought days={days} />
      </div>
    </>
  );
}
