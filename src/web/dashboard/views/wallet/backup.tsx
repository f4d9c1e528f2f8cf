import { useSignal } from '@preact/signals';
import { DownloadBackup, lastDownload } from '../../actions/backup-actions.tsx';
import { currentClient, isViewed } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { counted, nameOr } from '../../lib/text.ts';
import { may } from '../../state/rights.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Pager } from '../../ui/pager.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded, Warnings } from '../../ui/states.tsx';
import { Ago } from '../../ui/time.tsx';
import { useLoader } from '../../ui/use-loader.ts';
import { Alarms } from '../overview/alarms.tsx';
import '../overview/overview.css';

/** Peers get their copies without an event. */
const REFRESH_MS = 5_000;
const PAGE = 15;

/** Shows who has a copy of the static channel backup, and whether that has today's channels. */
export function Backup() {
  const client = currentClient();
  const loader = useLoader(
    'backup',
    (abort) => Promise.all([client.call('overview', {}, abort), client.call('peerbackups', {}, abort)]),
    ({ type }, node) => isViewed(node) && ['backup', 'alarm'].includes(type),
    REFRESH_MS,
  );
  return (
    <>
      <div class="page-head">
        <h1>Backup</h1>
        <div class="end">{may('exportbackup') && <DownloadBackup client={client} />}</div>
      </div>
      <Loaded from={loader}>
        {([overview, { copies, restores }]) => (
          <div class="stack">
            <Alarms
              alarms={overview.alarms.filter(({ code }) => ['backup_outdated', 'restore_failed'].includes(code))}
            />
            <Warnings
              texts={restores
                .filter(({ state }) => state === 'waiting' || state === 'scanning')
                .slice(0, PAGE)
                .map(
                  ({ numChannels, alias, nodeId }) =>
                    `The node is restoring ${counted(numChannels, 'channel')} from the peer storage backup at ${nameOr(alias, nodeId)}.`,
                )}
            />
            <div class="grid">
              <OwnCopy overview={overview} />
              <PeerCopies copies={copies} />
            </div>
          </div>
        )}
      </Loaded>
    </>
  );
}

function OwnCopy({ overview }: { readonly overview: Output<'overview'> }) {
  const { timeMs, numMissing } = lastDownload(overview);
  return (
    <Panel title="Static channel backup">
      <div class="stack">
        {timeMs === undefined ? (
          <Badge tone={numMissing > 0 ? 'warn' : 'idle'}>Never downloaded in this browser</Badge>
        ) : (
          <p>
            <Badge tone={numMissing > 0 ? 'warn' : 'good'}>
              {numMissing > 0 ? `It lacks ${counted(numMissing, 'channel')}` : 'It has every Lightning channel'}
            </Badge>{' '}
            <span class="muted">
              (downloaded <Ago timeMs={timeMs} />)
            </span>
          </p>
        )}
        <p>
          If the node's disk is lost, the seed recovers its on-chain funds. With this backup, the node also asks its
          peers to force close the channels, which returns its balances. Download the backup again after each new
          channel or stream channel.
        </p>
        <p>The file is encrypted with the seed and does not contain it. Keep the seed phrase on paper.</p>
      </div>
    </Panel>
  );
}

type Copy = Output<'peerbackups'>['copies'][number];

const STATES: Readonly<Record<Copy['state'], readonly [Tone, string]>> = {
  current: ['good', 'current'],
  outdated: ['warn', 'outdated'],
  none: ['warn', 'none yet'],
  unsupported: ['idle', 'not supported'],
};

function PeerCopies({ copies }: { readonly copies: readonly Copy[] }) {
  const offset = useSignal(0);
  const numCurrent = copies.filter(({ state }) => state === 'current').length;
  return (
    <Panel title="Peer storage backups" aside={copies.length > PAGE ? `${numCurrent} current` : undefined}>
      {copies.length === 0 ? (
        <p class="muted">None yet. Each channel peer that supports peer storage receives an encrypted backup.</p>
      ) : (
        <Table label="Backups at peers" head={['Peer', 'Backup', { number: 'Channels' }, 'Last returned']}>
          {copies
            .slice(offset.value, offset.value + PAGE)
            .map(({ nodeId, alias, state, numChannels, numLeftOut, returnedAt }) => (
              <tr key={nodeId}>
                <th scope="row">{nameOr(alias, nodeId)}</th>
                <td>
                  <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>
                </td>
                <td class="number">
                  {numChannels}
                  {numLeftOut > 0 && ` (${numLeftOut} do not fit)`}
                </td>
                <td>{returnedAt === undefined ? 'not yet' : <Ago timeMs={returnedAt * 1_000} />}</td>
              </tr>
            ))}
        </Table>
      )}
      <Pager offset={offset} size={PAGE} total={copies.length} back="Previous" on="Next" />
    </Panel>
  );
}
