import { nodeClient } from '../../api/server.ts';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Alarms } from '../overview/alarms.tsx';
import { SyncLine } from '../overview/sync-line.tsx';
import { COVER_REFRESH_MS } from './cover-line.tsx';
import { Guests } from './guests.tsx';

/** Shows the overview of a daemon that is only a tower. */
export function TowerOverview() {
  const loader = useLoader(
    'tower',
    (abort) => nodeClient().call('towerguests', {}, abort),
    () => true,
    COVER_REFRESH_MS,
  );
  return (
    <Loaded from={loader}>
      {(tower) => (
        <div class="stack">
          <div class="page-head">
            <h1>Tower</h1>
            <p class="muted">block {tower.blockHeight}</p>
          </div>
          <SyncLine sync={tower.sync} daemon="tower" />
          <Alarms alarms={tower.alarms} />
          <Guests tower={tower} />
        </div>
      )}
    </Loaded>
  );
}
