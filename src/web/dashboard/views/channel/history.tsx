import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { partId } from '../../../../devnet/cluster/dashboard-route.ts';
import { harmless, shortId } from '../../lib/text.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { words } from '../../ui/badge.tsx';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Id } from '../../ui/id.tsx';
import { Facts, Panel, Table } from '../../ui/panel.tsx';
import { Problem, Waiting } from '../../ui/states.tsx';
import { BothEnds, type Ends } from './both-ends.tsx';
import { Choice } from './choice.tsx';
import { ClosingTree } from './closing-tree.tsx';
import './channel.css';
import './stage.css';
import { Entry } from './entry.tsx';
import { Htlcs } from './htlcs.tsx';
import type { Detail, Shown } from './shown.ts';
import { Story } from './story.tsx';
import { Summary, type Told } from './summary/summary.tsx';
import { focusSlider, Timeline, type TimelineProps } from './timeline.tsx';
import { Transitions } from './transitions.tsx';

const VIEWS = { channel: 'Chart', htlcs: 'With HTLCs', ends: 'Both ends' };

interface Props extends TimelineProps {
  readonly story: Told['story'];
  /** Says who "this node" of the story is, where the page does not. */
  readonly source?: string;
  /** The other end of the channel, or a sentence that says why its journal is not at hand. */
  readonly ends: Ends | string;
  /** These stand below the chart. */
  readonly children: ComponentChildren;
}

/** Shows a channel's summary, and the slider over its journal. The dashboard and the viewer of audit files share it. */
export function History({ story, source, ends, children, ...timeline }: Props) {
  const { moments, shown, at, last, onMove } = timeline;
  const view = useSignal<keyof typeof VIEWS>('channel');
  const isLive = at === undefined;
  const moment = moments.shown.value;
  // A live channel is shown without the story if its journal cannot be read.
  const failure = isLive ? undefined : moments.failure.value;
  const showEntry = (sequence: number): void => {
    onMove(sequence);
    focusSlider();
  };
  const bothEnds =
    typeof ends === 'string' ? (
      <p class="muted">{ends}</p>
    ) : (
      moment && <BothEnds key={ends.warning} {...{ ends, moment, last }} reader={moments.reader} onEntry={onMove} />
    );
  const picture = (
    <>
      {failure !== undefined && <Problem failure={failure} />}
      {shown === undefined ? (
        failure === undefined && <Waiting />
      ) : view.value === 'ends' ? (
        bothEnds
      ) : (
        <Story {...{ shown, moment, isLive }} view={view.value} />
      )}
    </>
  );
  return (
    <>
      {story !== undefined && <Summary story={story} source={source} onEntry={showEntry} />}
      {/* All that comes and goes with the slider stands below the picture, so that neither of the two moves. */}
      <Timeline {...timeline} views={<Choice label="What to show" chosen={view} names={VIEWS} />} picture={picture}>
        {shown?.why === undefined ? (
          shown?.error !== undefined && <p class="problem">{harmless(shown.error, 500)}</p>
        ) : (
          <Why why={shown.why} onEntry={showEntry} />
        )}
        {shown?.closingTree !== undefined && (
          <ClosingTree root={shown.closingTree} isFolded={shown.state === 'closed'} />
        )}
        {shown !== undefined && <Htlcs htlcs={shown.htlcs} withChart={view.value !== 'htlcs'} />}
        {children}
        <Transitions reader={moments.reader} last={last} onEntry={showEntry} />
      </Timeline>
      {!isLive && moment !== undefined && <Entry moment={moment} />}
      {shown !== undefined && <State shown={shown} />}
    </>
  );
}

function State({ shown }: { readonly shown: Shown }) {
  return (
    <>
      <Balances shown={shown} />
      {shown.outputs.length > 0 && <Outputs outputs={shown.outputs} />}
      {shown.commitments !== undefined && <Commitments commitments={shown.commitments} />}
    </>
  );
}

/** Shows what each side has, and the HTLCs between them. */
function Balances({ shown }: { readonly shown: Shown }) {
  const { localMsat, remoteMsat, capacitySat, htlcs } = shown;
  const [local, remote, capacity] = [msatOf(localMsat), msatOf(remoteMsat), satToMsat(capacitySat)];
  const inFlight = capacity - local - remote;
  return (
    <Panel title="Balances" id={partId('balances')} class="balances">
      <BalanceBar
        localMsat={local}
        remoteMsat={remote}
        capacityMsat={capacity}
        label={`${formatWholeSat(local)} sat ours, ${formatWholeSat(remote)} sat theirs`}
      />
      <p class="ends">
        <span>
          ours <Sat msat={local} />
        </span>
        {inFlight > 0n && htlcs.length > 0 && (
          <span class="muted">
            in {htlcs.length} {htlcs.length === 1 ? 'HTLC' : 'HTLCs'} <Sat msat={inFlight} />
          </span>
        )}
        <span>
          theirs <Sat msat={remote} />
        </span>
      </p>
    </Panel>
  );
}

type Both = NonNullable<Shown['commitments']>;

/** Shows both commitment transactions, and who can spend each output. */
function Commitments({ commitments: { local, remote } }: { readonly commitments: Both }) {
  return (
    <div class="grid" id={partId('commitments')}>
      <CommitmentPanel title="Our commitment" owner="ours" other="theirs" commitment={local} />
      <CommitmentPanel title="Their commitment" owner="theirs" other="ours" commitment={remote} />
    </div>
  );
}

function CommitmentPanel(props: {
  readonly title: string;
  readonly owner: string;
  readonly other: string;
  readonly commitment: Both['local'];
}) {
  const { title, owner, other, commitment } = props;
  const { commitmentNumber, toLocalMsat, toRemoteMsat, feeSat, feeratePerKw, numTrimmed, outputs, txid } = commitment;
  return (
    <Panel title={title} aside={<span class="muted">number {commitmentNumber}</span>}>
      <Facts
        pairs={{
          [owner]: <Sat msat={msatOf(toLocalMsat)} />,
          [other]: <Sat msat={msatOf(toRemoteMsat)} />,
          Fee: <Sat msat={satToMsat(feeSat)} />,
          Feerate: `${feeratePerKw} sat/kw`,
          'HTLCs too small for an output': numTrimmed === 0 ? undefined : numTrimmed,
          Transaction: txid === undefined ? undefined : <Id of={txid} what="txid" />,
        }}
      />
      <ol class="outputs" aria-label={`Outputs of ${title.toLowerCase()}`}>
        {outputs.map(({ index, kind, amountSat, words }) => (
          <li key={index}>
            <p>
              <span class="muted">{index}</span> <strong>{kind.replaceAll('_', ' ')}</strong>
              <Sat msat={satToMsat(amountSat)} />
            </p>
            <p class="muted">{words}</p>
          </li>
        ))}
      </ol>
    </Panel>
  );
}

type WatchedOutput = Shown['outputs'][number] & { readonly text?: string };

/** Shows the outputs of an ended channel that concern us, each with the chart that resolves it. */
function Outputs({ outputs }: { readonly outputs: readonly WatchedOutput[] }) {
  const opened = useSignal<number | undefined>(undefined);
  return (
    <Panel title="Outputs on chain">
      <Table
        label="Outputs on chain"
        head={['Output', { number: 'Amount' }, 'State', 'What it waits for', 'Where', 'Chart']}
      >
        {outputs.map(({ what, amountSat, state, text, outpoint, chart }, index) => {
          const isOpen = opened.value === index;
          return [
            <tr key={index}>
              <th scope="row">{what}</th>
              <td class="number">
                <Sat msat={satToMsat(amountSat)} />
              </td>
              <td>{words(state)}</td>
              <td class="wide">{text}</td>
              <td>{outpoint !== undefined && <Id of={outpoint} what="outpoint" />}</td>
              <td>
                <button
                  type="button"
                  aria-expanded={isOpen}
                  onClick={() => (opened.value = isOpen ? undefined : index)}
                >
                  {isOpen ? 'Hide' : 'Show'}
                </button>
              </td>
            </tr>,
            isOpen && (
              <tr key={`${index} chart`}>
                <td colSpan={6} class="inner">
                  <ChartView name={chart} value={state} label={`Statechart of the output: ${what}`} />
                </td>
              </tr>
            ),
          ];
        })}
      </Table>
    </Panel>
  );
}

/** Says in a sentence why the channel ended, and shows the evidence. */
function Why({
  why,
  onEntry,
}: {
  readonly why: NonNullable<Detail['why']>;
  readonly onEntry: (sequence: number) => void;
}) {
  return (
    <Panel title="Why it closed" class="why">
      <p>
        <strong>{harmless(why.text, 600)}</strong>
      </p>
      <ul class="evidence">
        {why.evidence.map(({ text, sequence, txid }, index) => (
          <li key={index}>
            {harmless(text, 400)}
            {sequence !== undefined && (
              <button type="button" class="link" onClick={() => onEntry(sequence)}>
                entry {sequence}
              </button>
            )}
            {txid !== undefined && <span class="mono muted"> {shortId(txid)}</span>}
          </li>
        ))}
      </ul>
    </Panel>
  );
}
