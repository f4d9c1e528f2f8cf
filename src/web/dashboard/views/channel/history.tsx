import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { perVbyte } from '../../../../common/feerates.ts';
import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { partId } from '../../../../devnet/cluster/dashboard-route.ts';
import type { Aliases } from '../../../../features/audit/notes.ts';
import { withAliases } from '../../../../features/audit/story/aliases.ts';
import { stateTitle } from '../../../statechart/titles.ts';
import { harmless, shortId } from '../../lib/text.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { isPhone } from '../../ui/chart/channel-chart.tsx';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { isAboutPayments } from '../../ui/chart/story-links.ts';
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
import { MoneyFlow, Summary, type ShownStory } from './summary/summary.tsx';
import { focusSlider, revealChart, Timeline, type TimelineProps } from './timeline.tsx';
import { Transitions } from './transitions.tsx';

const VIEWS = { lifecycle: 'Lifecycle', payments: 'HTLCs', ends: 'Both ends' };

interface Props extends TimelineProps {
  readonly story: ShownStory | undefined;
  /** Says who "this node" of the story is, where the page does not. */
  readonly source?: string;
  /** The other end of the channel, or a sentence that says why its journal is not at hand. */
  readonly ends: Ends | string;
  /** These stand below the chart. */
  readonly children: ComponentChildren;
}

/** Shows a channel's story beside its statechart. The dashboard and the viewer of audit files share it. */
export function History({ story, source, ends, children, ...timeline }: Props) {
  const { moments, shown, at, last, onMove } = timeline;
  const isLive = at === undefined;
  const moment = moments.shown.value;
  const chosenView = useSignal<keyof typeof VIEWS | 'splice' | undefined>(undefined);
  // The slider must not switch the view, so the default follows the latest state of the channel that is known.
  const latestState = useRef<Shown['state'] | undefined>(undefined);
  if (isLive || moment?.sequence === last || latestState.current === undefined) latestState.current = shown?.state;
  const view = chosenView.value ?? (latestState.current === 'normal' && !isPhone.value ? 'payments' : 'lifecycle');
  const sentences = story?.sentences ?? [];
  // A live story gains sentences, so a sentence is identified by its topic and its place among those of that topic.
  const subjects = sentences.map(({ topics }) => (isAboutPayments(topics) ? 'payments' : topics[0]));
  const keys = subjects.map((subject, place) => `${subject} ${place - subjects.indexOf(subject)}`);
  const chosenKey = useSignal<string | undefined>(undefined);
  const index = keys.indexOf(chosenKey.value ?? '');
  const links = {
    sentences,
    chosen: index === -1 ? undefined : index,
    onToggle: (sentence: number) => void (chosenKey.value = sentence === index ? undefined : keys[sentence]),
  };
  const chooseSentence = (sentence: number): void => {
    links.onToggle(sentence);
    const topics = sentences[sentence]?.topics ?? [];
    if (sentence === index || topics.length === 0) return;
    chosenView.value = isAboutPayments(topics) ? 'payments' : topics.includes('splices') ? 'splice' : 'lifecycle';
    // Only the end of the journal has the whole path.
    onMove(undefined);
    revealChart();
  };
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
      ) : view === 'ends' ? (
        bothEnds
      ) : (
        <Story {...{ shown, moment, isLive }} subject={view} story={links} aliases={story?.aliases} />
      )}
    </>
  );
  return (
    <>
      {/* All that comes and goes with the slider stands below the picture, so that neither of the two moves. */}
      <Timeline
        {...timeline}
        views={<Choice label="What to show" chosen={view} onChoose={(key) => (chosenView.value = key)} names={VIEWS} />}
        picture={picture}
        aliases={story?.aliases}
        summary={
          story && (
            <Summary {...{ story, source }} chosen={links.chosen} onChoose={chooseSentence} onEntry={showEntry} />
          )
        }
      >
        {story?.flow && <MoneyFlow flow={story.flow} story={story} />}
        {shown?.why === undefined ? (
          shown?.error !== undefined && <p class="problem">{harmless(shown.error, 500)}</p>
        ) : (
          <Why why={shown.why} aliases={story?.aliases} onEntry={showEntry} />
        )}
        {shown?.closingTree !== undefined && (
          <ClosingTree root={shown.closingTree} isFolded={shown.state === 'closed'} />
        )}
        {shown !== undefined && <Htlcs htlcs={shown.htlcs} withChart={view !== 'payments'} />}
        {children}
        <Transitions reader={moments.reader} last={last} onEntry={showEntry} />
      </Timeline>
      {!isLive && moment !== undefined && <Entry moment={moment} />}
      {shown !== undefined && <State shown={shown} hasFlow={story?.flow !== undefined} />}
    </>
  );
}

function State({ shown, hasFlow }: { readonly shown: Shown; readonly hasFlow: boolean }) {
  // The balances are before fees. Beside the amounts that each side got in the end, they would look like a contradiction.
  const isPaidOut = hasFlow && (shown.state === 'closed' || shown.outputs.length > 0);
  return (
    <>
      {!isPaidOut && <Balances shown={shown} />}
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
      <CommitmentPanel title="Peer's commitment" owner="theirs" other="ours" commitment={remote} />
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
          Feerate: perVbyte(feeratePerKw),
          'Trimmed HTLCs': numTrimmed === 0 ? undefined : numTrimmed,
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
        head={['Output', { number: 'Amount' }, 'State', 'What it waits for', 'Outpoint', 'Chart']}
      >
        {outputs.map(({ what, amountSat, state, text, outpoint, chart }, index) => {
          const isOpen = opened.value === index;
          return [
            <tr key={index}>
              <th scope="row">{what}</th>
              <td class="number">
                <Sat msat={satToMsat(amountSat)} />
              </td>
              <td>{stateTitle(`${chart}.${state}`)}</td>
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
  aliases,
  onEntry,
}: {
  readonly why: NonNullable<Detail['why']>;
  readonly aliases: Aliases | undefined;
  readonly onEntry: (sequence: number) => void;
}) {
  return (
    <Panel title="Why it closed" class="why">
      <p>
        <strong>{harmless(withAliases(why.text, aliases), 600)}</strong>
      </p>
      <ul class="evidence">
        {why.evidence.map(({ text, sequence, txid }, index) => (
          <li key={index}>
            {harmless(withAliases(text, aliases), 400)}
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
