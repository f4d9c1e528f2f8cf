/** Renders probes for people. */
import { formatMsat } from '../../common/amounts.ts';
import { harmless, list, section, table, time } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';
import { msatCell } from './cells.ts';
import { fullNodeName, type Aliases } from './names.ts';
import { renderHops, routeText, withTotal } from './payments.ts';

type Probe = Output<'probe'>;

const ANSWERS: Readonly<Record<Probe['status'], string>> = { arrived: 'yes', failed: 'no', inFlight: 'not known yet' };

/**
 * Renders a probe that was just made. If it did not arrive, or somebody holds it, that is left out here, since it is
 * printed as an error.
 */
export const renderProbeOutcome = (probe: Probe, aliases?: Aliases): string => withAttempts(probe, {}, aliases);

export const briefProbe = (probe: Probe, aliases?: Aliases): string =>
  list({
    'would arrive': ANSWERS[probe.status],
    'to node': fullNodeName(probe.destination, aliases?.get(probe.destination)),
    amount: formatMsat(probe.amountMsat),
    fee: msatCell(probe.feeMsat),
    'time lock (blocks)': probe.cltvExpiryDelta,
    route: probe.route && routeText(probe.route, aliases),
    attempts: probe.attempts.length,
  });

const renderProbe = (probe: Probe): string =>
  withAttempts(probe, { reason: probe.failure?.message, held: probe.held?.text });

function withAttempts(probe: Probe, more: Readonly<Record<string, string | undefined>>, aliases?: Aliases): string {
  const { status, route, feeMsat, cltvExpiryDelta, attempts } = probe;
  const head = list({
    'would arrive': ANSWERS[status],
    'to node': probe.destination,
    amount: formatMsat(probe.amountMsat),
    fee: feeMsat === undefined ? undefined : formatMsat(feeMsat),
    'time lock (blocks)': cltvExpiryDelta,
    hops: route?.hops.length,
    attempts: attempts.length,
    description: probe.description,
    'payment hash': `${probe.paymentHash} (random)`,
    created: time(probe.createdAt),
    finished: time(probe.finishedAt),
    ...more,
  });
  const shown = attempts.map(({ text, route: { hops }, failedHop, learnt }, index) => {
    const lessons = learnt.map((lesson) => harmless(`- ${lesson.text}`));
    const body = [
      renderHops(hops, aliases, failedHop),
      ...(lessons.length === 0 ? [] : ['pathfinding learned:', ...lessons]),
    ];
    return section(`attempt ${index + 1}: ${text}`, body.join('\n'));
  });
  return [head, ...shown].join('\n\n');
}

export function renderProbes({ probes, total }: Output<'probes'>): string {
  const [only] = probes;
  if (total === 1 && only !== undefined) return renderProbe(only);
  const rows = probes.map((probe) => [
    probe.paymentHash,
    ANSWERS[probe.status],
    formatMsat(probe.amountMsat),
    probe.feeMsat === undefined ? undefined : formatMsat(probe.feeMsat),
    probe.attempts.length,
    time(probe.createdAt),
    probe.destination.slice(0, 12),
  ]);
  const titles = ['PAYMENT HASH', 'WOULD ARRIVE', 'AMOUNT', 'FEE', 'ATTEMPTS', 'CREATED', 'TO NODE'];
  return withTotal(
    table(titles, rows, 'No probes; `runnel probe <node id or invoice> [amount in sat]` makes one.'),
    rows.length,
    total,
  );
}
