import { satToMsat } from '../../../../common/short-amounts.ts';
import { ApiFailure } from '../../api/failure.ts';
import type { NodeClient, Output } from '../../api/types.ts';
import { counted, harmless } from '../../lib/text.ts';
import { ActionButton } from '../../ui/action.tsx';
import { Sat } from '../../ui/amount.tsx';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Ago } from '../../ui/time.tsx';
import './towers.css';

type Tower = Output<'towers'>['towers'][number];

const STATE_NAMES: Partial<Record<Tower['state'], string>> = { covering: 'watching', away: 'offline' };
const tones: Readonly<Record<Tower['state'], Tone>> = {
  connecting: 'busy',
  covering: 'good',
  away: 'bad',
  refused: 'bad',
};

/** Lists the towers that watch for a node. Their addresses are tickets, so the page does not show them. */
export function Towers(props: {
  readonly client: NodeClient;
  readonly towers: readonly Tower[];
  readonly onChecked: () => void;
}) {
  const { client, towers, onChecked } = props;
  if (towers.length === 0) return null;
  const check = async (tower: string): Promise<string> => {
    const { checks } = await client.call('checktowers', { tower }).finally(onChecked);
    const failed = checks.find(({ passed }) => !passed);
    if (failed !== undefined) throw new ApiFailure('check_failed', `the check failed: ${failed.failure}`);
    return `${harmless(tower, 64)} passed the check`;
  };
  return (
    <Panel title="Towers" class="towers">
      <Table label="Towers" hasCards head={['Tower', 'State', 'Not watched', 'Last check', 'Action']}>
        {towers.map((tower) => (
          <tr key={tower.name}>
            <th scope="row">
              {harmless(tower.name, 64)} {tower.own && <span class="muted">own</span>}
            </th>
            <td>
              <State tower={tower} />
            </td>
            <td>
              <Uncovered of={tower.uncovered} />
            </td>
            <td>{tower.lastCheck === undefined ? 'none yet' : <LastCheck check={tower.lastCheck} />}</td>
            <td>
              <span class="buttons in-row">
                <ActionButton busyText="Checking …" act={() => check(tower.name)}>
                  Check now
                </ActionButton>
              </span>
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}

function State({ tower: { state, problem, awaySinceMs } }: { readonly tower: Tower }) {
  return (
    <>
      <Badge tone={state === 'covering' && problem !== undefined ? 'warn' : tones[state]}>
        {STATE_NAMES[state] ?? state}
      </Badge>
      {awaySinceMs !== undefined && (
        <span class="muted">
          {' '}
          disconnected <Ago timeMs={awaySinceMs} />
        </span>
      )}
      {problem !== undefined && <p class="why-not">{harmless(problem, 300)}</p>}
    </>
  );
}

function Uncovered({ of: { numChannels, balanceSat } }: { readonly of: Tower['uncovered'] }) {
  if (numChannels === 0) return <>nothing</>;
  return (
    <>
      {counted(numChannels, 'channel')} with <Sat msat={satToMsat(balanceSat)} />
    </>
  );
}

function LastCheck({ check }: { readonly check: NonNullable<Tower['lastCheck']> }) {
  const { passed, atMs, numChannels, failure } = check;
  return (
    <>
      <Badge tone={passed ? 'good' : 'bad'}>{passed ? 'passed' : 'failed'}</Badge>{' '}
      <span class="muted">
        <Ago timeMs={atMs} />, {counted(numChannels, 'channel')}
      </span>
      {failure !== undefined && <p class="why-not">{harmless(failure, 300)}</p>}
    </>
  );
}
