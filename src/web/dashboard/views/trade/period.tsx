import { go, route } from '../../api/location.ts';

const PERIODS = [7, 30, 90, 365];
const DEFAULT_DAYS = 30;

/** Returns the number of days that the address names. */
export function chosenDays(): number {
  const asked = Number(route.value?.query?.days);
  return PERIODS.includes(asked) ? asked : DEFAULT_DAYS;
}

export function PeriodChooser() {
  return (
    <label class="period end">
      Period
      <select
        value={chosenDays()}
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
  );
}
