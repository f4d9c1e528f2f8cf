import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import type { Msat } from '../../../../../protocols/units.ts';
import { grouped } from '../../../../common/amounts.ts';
import { formatWholeSat, msatOf, satToMsat } from '../../../../common/short-amounts.ts';
import { currentClient, isViewed } from '../../api/server.ts';
import type { Output } from '../../api/types.ts';
import { harmless, shortId } from '../../lib/text.ts';
import { BalanceBar, Sat } from '../../ui/amount.tsx';
import { Badge, words, type Tone } from '../../ui/badge.tsx';
import { ChartView } from '../../ui/chart/chart-view.tsx';
import { Panel, Table } from '../../ui/panel.tsx';
import { Loaded } from '../../ui/states.tsx';
import { useLoader } from '../../ui/use-loader.ts';

type Stream = Output<'streams'>['streams'][number];

/** Payments are no events, so the page asks for the sums. */
const ASK_MS = 2_000;

const HEAD = [
  'Channel',
  'Peer',
  'State',
  { number: 'Paid' },
  { number: 'Per minute' },
  'Balance',
  { number: 'Left' },
  { number: 'Expires in blocks' },
];

const tones: Readonly<Record<string, Tone>> = {
  open: 'good',
  preparing: 'busy',
  funding: 'busy',
  closing: 'warn',
  refunding: 'warn',
  lost: 'bad',
};

/** Shows the node's stream channels: what flows, what is left, and how long they last. */
export function Streams() {
  const client = currentClient();
  const withEnded = useSignal(false);
  const chosen = useSignal<string | undefined>(undefined);
  const rates = useMemo(() => new Rates(), []);
  const loader = useLoader(
    `streams ${withEnded.value}`,
    async (abort) => {
      const [{ streams }, { blockHeight }] = await Promise.all([
        client.call('streams', { all: withEnded.value }, abort),
        client.call('getinfo', {}, abort),
      ]);
      const now = Date.now();
      return {
        blockHeight,
        streams: streams.map((stream) => ({
          ...stream,
          perMinuteMsat: rates.note(stream.channel, msatOf(stream.paidMsat), now),
        })),
      };
    },
    ({ type }, node) => isViewed(node) && (type === 'stream' || type === 'block'),
  );
  useEffect(() => {
    const timer = setInterval(() => {
      if (!document.hidden) loader.invalidate();
    }, ASK_MS);
    return () => clearInterval(timer);
  }, [loader]);
  return (
    <>
      <div class="page-head">
        <h1>Stream channels</h1>
        <p class="muted">Unidirectional (Spilman) channels, in which a payment is one signature</p>
        <label class="check end">
          <input
            type="checkbox"
            checked={withEnded.value}
            onChange={({ currentTarget }) => {
              withEnded.value = currentTarget.checked;
            }}
          />{' '}
          Show closed channels
        </label>
      </div>
      <Loaded from={loader}>
        {({ streams, blockHeight }) => {
          if (streams.length === 0) return <Start />;
          const shown = streams.find(({ channel }) => channel === chosen.value) ?? streams[0];
          return (
            <div class="stack">
              <div class="panel">
                <Table label="Stream channels" hasCards head={HEAD}>
                  {streams.map((stream) => (
                    <Row
                      key={stream.channel}
                      stream={stream}
                      blockHeight={blockHeight}
                      isChosen={stream === shown}
                      onChoose={() => {
                        chosen.value = stream.channel;
                      }}
                    />
                  ))}
                </Table>
              </div>
              {shown !== undefined && (
                <Panel title={`Chart of ${shortId(shown.channel)}`}>
                  <ChartView name={`stream-${shown.role}`} value={shown.state} label="Statechart of the channel" />
                </Panel>
              )}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}

function Row(props: {
  readonly stream: Stream & { readonly perMinuteMsat: bigint };
  readonly blockHeight: number;
  readonly isChosen: boolean;
  readonly onChoose: () => void;
}) {
  const { stream, blockHeight, isChosen, onChoose } = props;
  const { channel, role, peer = '', state, capacitySat, expiryHeight, perMinuteMsat } = stream;
  const [paidMsat, leftMsat] = [msatOf(stream.paidMsat), msatOf(stream.leftMsat)];
  return (
    <tr aria-selected={isChosen}>
      <th scope="row">
        <button type="button" class="link mono" aria-pressed={isChosen} onClick={onChoose}>
          {shortId(channel)}
        </button>
      </th>
      <td class="long">
        {role === 'payer' ? 'pays' : 'is paid at'} {harmless(peer, 60)}
      </td>
      <td>
        <Badge tone={tones[state] ?? 'idle'}>{words(state)}</Badge>
      </td>
      <td class="number">
        <Sat msat={paidMsat} />
      </td>
      <td class="number">
        <Sat msat={perMinuteMsat} whole />
      </td>
      <td class="bar-cell">
        <BalanceBar
          localMsat={leftMsat}
          remoteMsat={paidMsat}
          capacityMsat={satToMsat(capacitySat)}
          label={`${formatWholeSat(leftMsat)} of ${grouped(BigInt(capacitySat))} sat left`}
        />
      </td>
      <td class="number">
        <Sat msat={leftMsat} />
      </td>
      <td class="number">{grouped(BigInt(Math.max(0, expiryHeight - blockHeight)))}</td>
    </tr>
  );
}

function Start() {
  return (
    <Panel title="No stream channels yet" class="start">
      <p>A stream channel is for a server that you pay repeatedly, per request or per second:</p>
      <p>
        <code class="wrap">runnel stream open https://radio.example 20000</code>
      </p>
      <p class="muted">
        The page <code>docs/building/streams.md</code> in Runnel's folder has the details.
      </p>
    </Panel>
  );
}

interface Sample {
  readonly timeMs: number;
  readonly paidMsat: Msat;
}

/** A rate is that of this time. */
const SPAN_MS = 10_000;

/** Finds out how fast money flows through stream channels, from what was paid at several times. */
class Rates {
  readonly #samples = new Map<string, readonly Sample[]>();

  /** Notes what was paid through a channel until now, and returns what is paid in a minute at this pace. */
  note(channel: string, paidMsat: Msat, timeMs: number): Msat {
    const recent = (this.#samples.get(channel) ?? []).filter((sample) => timeMs - sample.timeMs <= SPAN_MS);
    this.#samples.set(channel, [...recent, { timeMs, paidMsat }]);
    const [first] = recent;
    if (first === undefined || timeMs <= first.timeMs) return 0n;
    return ((paidMsat - first.paidMsat) * 60_000n) / BigInt(timeMs - first.timeMs);
  }
}
