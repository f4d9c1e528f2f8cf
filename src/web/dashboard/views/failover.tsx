/** Shows the role and the lag of a daemon whose log is in PostgreSQL. */
import type { Output } from '../api/types.ts';
import { harmless } from '../lib/text.ts';
import { Badge } from '../ui/badge.tsx';
import { Facts, Panel } from '../ui/panel.tsx';
import { Alarms } from './overview/alarms.tsx';

type Failover = NonNullable<Output<'getinfo'>['failover']>;

const nameOf = (machine: string): string => harmless(machine, 64);
const records = (count: number): string => `${count} ${count === 1 ? 'record' : 'records'}`;

/** Stands on the overview of a leader, and on the page of a standby. */
export function FailoverPanel({ failover }: { readonly failover: Failover }) {
  const { role, name, leader, epoch, lagRecords, lagMs, standbys } = failover;
  const isLeader = role === 'leader';
  const each = standbys.map((standby) => (
    <div key={standby.name}>
      {nameOf(standby.name)}, {records(standby.lagRecords)} behind
    </div>
  ));
  return (
    <Panel title="Failover" aside={isLeader && each.length === 0 && <Badge tone="warn">no standby</Badge>}>
      <Facts
        pairs={{
          'This machine': nameOf(name),
          Role: role,
          Leader: isLeader || leader === undefined ? undefined : nameOf(leader),
          Lag: `${records(lagRecords)}, ${(lagMs / 1_000).toFixed(1)} s`,
          Epoch: epoch,
          Standbys: isLeader && each.length > 0 ? each : undefined,
        }}
      />
    </Panel>
  );
}

/** Takes the place of every view on a daemon that does not lead, since that knows nothing of channels and money. */
export function NotLeading(props: { readonly failover: Failover; readonly alarms: Output<'getinfo'>['alarms'] }) {
  const { failover, alarms } = props;
  const { problem } = failover;
  const { title, text } = wordsOf(failover);
  return (
    <div class="stack">
      <h1>{title}</h1>
      {problem !== undefined && (
        <p class="notice" role="alert">
          {harmless(problem, 1_000)}
        </p>
      )}
      <p>{text} This page turns into the full dashboard when this machine runs the node.</p>
      <Alarms alarms={alarms.filter(({ code }) => code !== 'log_unusable')} />
      <FailoverPanel failover={failover} />
    </div>
  );
}

function wordsOf({ role, name, leader }: Failover): { readonly title: string; readonly text: string } {
  const machine = nameOf(name);
  if (role === 'leader') return { title: `${machine} is taking over`, text: 'It is loading the node.' };
  if (role === 'paused')
    return { title: `${machine} is paused`, text: 'It waits for PostgreSQL, and then resumes automatically.' };
  if (role === 'refusing')
    return { title: `${machine} refuses to lead`, text: 'It waits until you have corrected the problem.' };
  const text =
    leader === undefined
      ? 'No machine leads at the moment, so a standby is about to take over.'
      : `${nameOf(leader)} leads, and its dashboard shows channels and payments.`;
  return { title: `${machine} is a standby`, text };
}
