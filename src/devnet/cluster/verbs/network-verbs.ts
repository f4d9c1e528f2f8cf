/** The verbs for the stand-in nodes of a cluster with a graph. */
import { Argument, Option } from 'commander';
import { ApiError } from '../../../api/api-error.ts';
import { formatMsat, formatSat } from '../../../common/amounts.ts';
import { counted, section, table } from '../../../common/text.ts';
import type { HeldHtlc, StandIn, StandInPayment, TrafficReport } from '../../stand-ins/test-network.ts';
import { numberIn, withField, type ClusterVerb } from './verb.ts';

/** The control server writes amounts as decimal strings, which `BigInt` reads. */
type Listing = Readonly<{ largest: StandIn[]; held: HeldHtlc[] }>;

const standIn = (): Argument =>
  new Argument('<stand-in>', 'Alias or id of a node in the graph, or at least the first 8 digits of its id');
const pathOf = (kind: string, ref: string | undefined, action: string): string =>
  `/cluster/network/${kind}/${encodeURIComponent(ref ?? '')}/${action}`;
/** An amount without a unit is in sat, as in all commands. */
const inSat = (text: unknown): unknown => (typeof text === 'string' && !/[a-z]{2}/i.test(text) ? `${text} sat` : text);
const msat = (digits: bigint): string => formatMsat(BigInt(digits));

const network: ClusterVerb = {
  name: 'network',
  summary: 'Show the largest stand-in nodes, and the HTLCs that stand-ins hold',
  example: 'runnel cluster network',
  async run({ cluster }) {
    const json = (await cluster.request('GET', '/cluster/network')) as Listing;
    const nodes = json.largest.map(({ originalId, nodeId, alias, capacitySat, offline }) => {
      return [originalId, nodeId, alias, formatSat(BigInt(capacitySat)), offline ? 'offline' : 'online'];
    });
    const held = json.held.map((htlc) => [
      htlc.paymentHash,
      htlc.node.originalId,
      msat(htlc.amountMsat),
      htlc.secondsLeft,
    ]);
    const largest = section(
      'largest stand-ins',
      table(['ID IN THE FILE', 'ID HERE', 'ALIAS', 'CAPACITY', 'STATE'], nodes, 'none'),
    );
    const holds = section('held HTLCs', table(['PAYMENT HASH', 'HELD BY', 'AMOUNT', 'SECONDS LEFT'], held, 'none'));
    return { json, text: `${largest}\n\n${holds}` };
  },
};

const invoice: ClusterVerb = {
  name: 'network-invoice',
  summary: 'Make a stand-in issue an invoice',
  example: 'runnel cluster network-invoice 03864ef025fd 200000',
  args: [standIn(), new Argument('[amount]', 'Amount in sat, or with a unit (default: the payer chooses)')],
  async run({ args: [node, amount], cluster }) {
    const json = await cluster.request('POST', pathOf('nodes', node, 'invoice'), { amountMsat: inSat(amount) });
    return { json, text: (json as { invoice: string }).invoice };
  },
};

const pay: ClusterVerb = {
  name: 'network-pay',
  summary: 'Make a stand-in pay an invoice',
  example: 'runnel cluster network-pay 03864ef025fd lnbcrt1…',
  args: [standIn(), new Argument('<invoice>', 'The invoice'), new Argument('[amount]', 'For an invoice without one')],
  async run({ args: [node, text, amount], cluster }) {
    const terms = { invoice: text, amountMsat: inSat(amount) };
    const json = (await cluster.request('POST', pathOf('nodes', node, 'pay'), terms)) as StandInPayment;
    const attempts = counted(json.numAttempts, 'attempt');
    if (json.failure)
      throw new ApiError('refused', json.failure.code, `failed after ${attempts}: ${json.failure.message}`);
    return { json, text: `Paid ${msat(json.amountMsat)} for a fee of ${msat(json.feeMsat)}, in ${attempts}.` };
  },
};

const set: ClusterVerb = {
  name: 'network-set',
  summary: 'Set the conditions of one stand-in, or of one channel in the graph',
  description: 'The names are offline, latencyMs, heldShare, heldSeconds, and for a channel balanceOf and balanceMsat.',
  example: 'runnel cluster network-set 03864ef025fd heldSeconds=10m',
  args: [
    new Argument('<target>', 'Id or alias of a stand-in, or a short channel id such as 800000x1x0'),
    new Argument('<name=value...>', "The conditions. An empty value restores the model's").argParser(withField),
  ],
  async run({ args: [target = '', conditions], cluster }) {
    const kind = /^([0-9]+[x:][0-9]+[x:][0-9]+|[0-9]{13,20})$/.test(target) ? 'channels' : 'nodes';
    const json = await cluster.request('POST', pathOf(kind, target, 'set'), conditions as unknown as object);
    return { json, text: `The conditions of ${target} are set.` };
  },
};

const release: ClusterVerb = {
  name: 'network-release',
  summary: 'Let the HTLCs that stand-ins hold go on',
  example: 'runnel cluster network-release',
  async run({ cluster }) {
    const json = (await cluster.request('POST', '/cluster/network/release', {})) as { numHtlcs: number };
    return { json, text: `Released ${counted(json.numHtlcs, 'HTLC')}.` };
  },
};

const traffic: ClusterVerb = {
  name: 'network-traffic',
  summary: 'Let stand-ins pay each other, also through your nodes',
  description: 'Payers and payees are drawn by their capacity. This is a model of demand, and no forecast.',
  example: 'runnel cluster network-traffic 1000 --max 100000',
  args: [new Argument('<payments>', 'Number of payments; ten are in flight at a time')],
  options: [
    new Option('--min <amount>', 'Smallest payment, in sat (default: 100)'),
    new Option('--max <amount>', 'Largest payment, in sat (default: 1000000)'),
    new Option('--payers <stand-ins...>', 'Only these pay'),
    new Option('--payees <stand-ins...>', 'Only these are paid'),
  ],
  async run({ args: [payments], options: { min, max, payers, payees }, cluster, say }) {
    const amounts = { minAmountMsat: inSat(min), maxAmountMsat: inSat(max) };
    const demand = { payments: numberIn(payments), ...amounts, payers, payees };
    say('The stand-ins pay in real time …');
    const json = (await cluster.request('POST', '/cluster/network/traffic', demand)) as TrafficReport;
    const held = json.inFlight === 0 ? '' : `, and your nodes hold ${json.inFlight}`;
    const done = `${counted(json.succeeded, 'payment')} arrived, ${json.failed} failed${held}.`;
    return { json, text: `${done} \`runnel forwards\` shows what a node has earned.` };
  },
};

export const networkVerbs: readonly ClusterVerb[] = [network, invoice, pay, set, release, traffic];
