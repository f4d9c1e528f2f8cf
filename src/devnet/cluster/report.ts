/** Writes the report of a cluster: tables for people, JSON for programs. */
import { formatMsat, formatSat } from '../../common/amounts.ts';
import { section, table } from '../../common/text.ts';
import type { CheatReport } from './cheat/check.ts';
import { earnings } from './check.ts';
import { labelOf } from './choices.ts';
import type { PaymentOutcome } from './payments.ts';
import { channelBalance, channelEnds, type NodeSnapshot } from './snapshot.ts';
import type { FailoverReport } from './standby/standby.ts';

export interface Report {
  readonly nodes: readonly NodeSnapshot[];
  readonly outcomes: readonly PaymentOutcome[];
  /** The cheat came after the payments, so `nodes` does not show it. */
  readonly cheat?: CheatReport;
  /** So did the failover, with payments of its own. */
  readonly failover?: FailoverReport;
  readonly problems: readonly string[];
  /** True if HTLCs in flight have kept the balances from being checked. */
  readonly isUnchecked?: boolean;
}

export function renderReport({ nodes, outcomes, cheat, failover }: Report): string {
  return [
    section('NODES', nodeTable(nodes, outcomes)),
    section('CHANNELS', channelTable(nodes)),
    section('PAYMENTS', paymentTable(nodes, outcomes)),
    ...(cheat === undefined ? [] : [section('CHEAT', cheatTable(cheat))]),
    ...(failover === undefined ? [] : [section('FAILOVER', failoverTable(failover))]),
  ].join('\n\n');
}

/** Returns the report as plain data, with amounts as decimal strings, as in the API. */
export function reportData({ nodes, outcomes, cheat, failover, problems }: Report): Record<string, unknown> {
  const earned = earnings(outcomes);
  return {
    nodes: nodes.map((node) => ({
      alias: node.name,
      implementation: node.implementation,
      nodeId: node.id,
      apiPort: node.apiPort,
      onchainSat: node.onchainSat.toString(),
      channelsMsat: channelBalance(node).toString(),
      earnedMsat: (node.earnedMsat ?? earned.get(node.id) ?? 0n).toString(),
    })),
    channels: channelEnds(nodes).map(({ channel, opener, accepter }) => ({
      shortChannelId: channel.shortChannelId,
      opener: opener.name,
      accepter: accepter.name,
      capacitySat: channel.capacitySat.toString(),
      openerMsat: channel.localMsat.toString(),
      accepterMsat: channel.remoteMsat.toString(),
    })),
    payments: outcomes.map((outcome) => ({
      from: outcome.from,
      to: outcome.to,
      kind: outcome.kind,
      status: outcome.status,
      amountMsat: outcome.amountMsat.toString(),
      feeMsat: outcome.feeMsat.toString(),
      hops: hopsOf(outcome),
      routes: outcome.parts.map((hops) => hops.map(({ shortChannelId }) => shortChannelId)),
      elapsedMs: outcome.elapsedMs,
      failure: outcome.failure,
    })),
    cheat: cheat && {
      cheater: cheat.cheater,
      victim: cheat.victim,
      channelId: cheat.channelId,
      stolenSat: cheat.stolenSat.toString(),
      gainedSat: cheat.gainedSat.toString(),
      feesSat: cheat.feesSat.toString(),
    },
    failover: failover && {
      killed: failover.killed,
      leader: failover.leader,
      numPayments: failover.numPayments,
      resumedMs: failover.resumedMs,
    },
    ok: problems.length === 0,
    problems,
  };
}

/** Returns one line for a payment that has just been made. */
export function renderOutcome({
  from,
  to,
  kind,
  status,
  amountMsat,
  feeMsat,
  elapsedMs,
  failure,
  ...rest
}: PaymentOutcome): string {
  const what = `${from} → ${to}  ${formatMsat(amountMsat)} by ${kind}`;
  if (status !== 'succeeded') return `${what}: ${status}${failure === undefined ? '' : `: ${failure}`}`;
  const hops = hopsOf({ status, ...rest });
  const length = hops === undefined ? '' : `${hops} ${hops === 1 ? 'hop' : 'hops'}, `;
  return `${what}  ${length}fee ${formatMsat(feeMsat)}, ${elapsedMs} ms`;
}

function nodeTable(nodes: readonly NodeSnapshot[], outcomes: readonly PaymentOutcome[]): string {
  const earned = earnings(outcomes);
  return table(
    ['NODE', 'ID', 'API PORT', 'CHANNELS', 'ON CHAIN', 'IN CHANNELS', 'EARNED'],
    nodes.map((node) => [
      labelOf(node),
      node.id,
      node.apiPort,
      node.channels.length,
      formatSat(node.onchainSat),
      formatMsat(channelBalance(node)),
      formatMsat(node.earnedMsat ?? earned.get(node.id) ?? 0n),
    ]),
    'none',
  );
}

function channelTable(nodes: readonly NodeSnapshot[]): string {
  return table(
    ['CHANNEL', 'OPENER', 'ACCEPTER', 'CAPACITY', "OPENER'S BALANCE", "ACCEPTER'S BALANCE"],
    channelEnds(nodes).map(({ channel, opener, accepter }) => [
      channel.shortChannelId,
      opener.name,
      accepter.name,
      formatSat(channel.capacitySat),
      formatMsat(channel.localMsat),
      formatMsat(channel.remoteMsat),
    ]),
    'none',
  );
}

function paymentTable(nodes: readonly NodeSnapshot[], outcomes: readonly PaymentOutcome[]): string {
  const names = new Map(nodes.map(({ id, name }) => [id, name]));
  return table(
    ['FROM', 'TO', 'BY', 'AMOUNT', 'HOPS', 'FEE', 'TIME (MS)', 'ROUTE'],
    outcomes.map((outcome) => [
      outcome.from,
      outcome.to,
      outcome.kind,
      formatMsat(outcome.amountMsat),
      outcome.status === 'succeeded' ? (hopsOf(outcome) ?? '?') : outcome.status,
      formatMsat(outcome.feeMsat),
      outcome.elapsedMs,
      outcome.parts
        .map((hops) => [outcome.from, ...hops.map(({ nodeId: id }) => names.get(id) ?? id.slice(0, 12))].join(' → '))
        .join(' and '),
    ]),
    'none',
  );
}

function cheatTable({ cheater, victim, stolenSat, gainedSat, feesSat }: CheatReport): string {
  return table(
    ['CHEATER', 'VICTIM', 'TRIED TO TAKE', 'VICTIM GOT', 'FEES'],
    [[cheater, victim, ...[stolenSat, gainedSat, feesSat].map(formatSat)]],
    'none',
  );
}

function failoverTable({ killed, leader, numPayments, resumedMs }: FailoverReport): string {
  return table(
    ['KILLED', 'TOOK OVER', 'PAYMENTS', 'RESUMED AFTER (MS)'],
    [[killed, leader, numPayments, resumedMs]],
    'none',
  );
}

/** Returns the number of hops of the longest part, or undefined if the payer does not tell its routes. */
function hopsOf({ status, parts }: Pick<PaymentOutcome, 'status' | 'parts'>): number | undefined {
  if (status === 'succeeded' && parts.length === 0) return undefined;
  return Math.max(0, ...parts.map((hops) => hops.length));
}
