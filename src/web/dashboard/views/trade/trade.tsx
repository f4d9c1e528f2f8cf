import { Bought } from './bought.tsx';
import { chosenDays, PeriodChooser } from './period.tsx';
import { Sold } from './sold.tsx';
import './trade.css';

/** Shows what the node's paywalls sold by HTTP, and what its programs bought. */
export function Trade() {
  const days = chosenDays();
  return (
    <>
      <div class="page-head">
        <h1>Trade</h1>
        <p class="muted">Requests that were sold and bought by HTTP</p>
        <PeriodChooser />
      </div>
      <div class="grid">
        <Sold days={days} />
        <Bought days={days} />
      </div>
    </>
  );
}
