/** Renders the reason for a channel's end, and the transactions of its end, for people. */

import { formatSat } from '../../common/amounts.ts';
import { lifecycleText } from '../../common/state-text.ts';
import { harmless } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

type Channel = Output<'channel'>;
type ClosingNode = NonNullable<Channel['closingTree']>;

type ClosingKind = NonNullable<Channel['closing']>['kind'];

const KIND_TEXTS: Readonly<Record<ClosingKind, string>> = {
  mutual: 'cooperative',
  local: 'by us',
  remote: 'by the peer',
  remoteNext: 'by the peer',
  revoked: 'revoked commitment',
  ahead: 'newer commitment',
  unknown: 'unknown transaction',
};

/** Names a channel's state and, once it has a closing transaction, the kind of its close. */
export function channelStateText(state: Channel['state'], kind: ClosingKind | undefined): string {
  if (kind === undefined) return lifecycleText(state);
  const isForced = (state === 'closing' || state === 'closed') && kind !== 'mutual' && kind !== 'unknown';
  return `${isForced ? 'force ' : ''}${lifecycleText(state)} (${KIND_TEXTS[kind]})`;
}

/** Returns the reason as a sentence, with the evidence below it. */
export function renderWhy({ text, evidence }: NonNullable<Channel['why']>): string {
  const lines = evidence.map(({ text: shown, sequence, txid }) => {
    const where = [...(sequence === undefined ? [] : [`entry ${sequence}`]), ...(txid === undefined ? [] : [txid])];
    return `  - ${shown}${where.length === 0 ? '' : ` (${where.join(', ')})`}`;
  });
  return [text, ...lines].map(harmless).join('\n');
}

/** Renders a transaction with its outputs below it, each with the transaction that spends it. */
export function renderClosingTree(node: ClosingNode): string {
  return linesOf(node, '', '').map(harmless).join('\n');
}

function linesOf(node: ClosingNode, first: string, rest: string): string[] {
  const last = node.children.length - 1;
  const children = node.children.flatMap((child, index) =>
    index === last ? linesOf(child, `${rest}└─ `, `${rest}   `) : linesOf(child, `${rest}├─ `, `${rest}│  `),
  );
  return [`${first}${describe(node)}`, ...children];
}

function describe({ kind, what, txid, outpoint, amountSat, feeSat, blockHeight, deadline, text }: ClosingNode): string {
  const name = kind === 'transaction' ? txid?.slice(0, 16) : outpoint && `output ${outpoint.slice(65)}`;
  const facts = [
    ...(name === undefined ? [] : [name]),
    ...(amountSat === undefined ? [] : [formatSat(amountSat)]),
    ...(feeSat === undefined ? [] : [`fee ${formatSat(feeSat)}`]),
    ...(kind === 'transaction' && blockHeight !== undefined ? [`block ${blockHeight}`] : []),
    ...(deadline === undefined ? [] : [`deadline ${deadline}`]),
  ];
  return `${what}: ${facts.join(', ')}; ${text}`;
}
