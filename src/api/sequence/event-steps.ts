/** Finds what happened to a payment beside the messages: lost connections, restarts, and the channel's end on chain. */
import { equals } from 'uint8arrays';
import { stageIn } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import type { OutputRow } from '../../../machines/onchain/output.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { confirmedCommitment, htlcTakingOf } from '../../lightning/channels/settlement.ts';
import type { Outcome } from './trace.ts';
import { keyOf, nodeOf, roleOf, rowsOf, type StepFacts, type Transition } from './transition.ts';

export const eventSteps = (transition: Transition): StepFacts[] => [
  ...ownEvents(transition),
  ...closingEvents(transition),
  ...spends(transition),
];

/** Returns what only this end has noted, while the payment was in the channel. */
function ownEvents({ paymentHash, entry, before, after: { data, isOnline } }: Transition): StepFacts[] {
  if (rowsOf(paymentHash, before.rows).length === 0 || before.data.fundingSpend !== undefined) return [];
  const noted = (kind: StepFacts['kind']): StepFacts[] => [
    { id: `${kind} ${roleOf(data, 'local')} ${entry.sequence}`, kind, actorId: nodeOf(data, 'local') },
  ];
  if (entry.transitions.lifecycle === 'failed') return noted('channelFailed');
  if (entry.event.type === 'restored') return noted('restarted');
  return before.isOnline && !isOnline ? noted('disconnected') : [];
}

function closingEvents({ paymentHash, before, after: { data, rows } }: Transition): StepFacts[] {
  const { ending, fundingSpend } = data;
  const isConcerned = rowsOf(paymentHash, rows).length > 0 || outputsOf(paymentHash, data).length > 0;
  if (ending === undefined || !isConcerned || fundingSpend?.blockHeight === before.data.fundingSpend?.blockHeight)
    return [];
  const kind = fundingSpend === undefined ? 'reorganized' : 'closedOnChain';
  const txid = displayTxid(ending.txid);
  const { blockHeight } = fundingSpend ?? before.data.fundingSpend ?? {};
  const { commitmentNumber, owner } = ending;
  return [
    { id: `${kind} ${txid} ${blockHeight}`, kind, actorId: nodeOf(data, owner), commitmentNumber, txid, blockHeight },
  ];
}

/** Returns the transactions that took the payment's outputs in this entry, and those that a reorg took back. */
function spends({ paymentHash, before, after: { data, rows } }: Transition): StepFacts[] {
  const earlier = outputsOf(paymentHash, before.data);
  return outputsOf(paymentHash, data).flatMap((output): StepFacts[] => {
    const was = earlier.find(({ outpoint }) => outpoint?.outputIndex === output.outpoint?.outputIndex)?.spend;
    const spend = output.spend ?? was;
    if (spend === undefined || was?.blockHeight === output.spend?.blockHeight) return [];
    const kind = output.spend === undefined ? 'reorganized' : htlcTakingOf(output);
    const txid = displayTxid(spend.txid);
    return [
      {
        id: `${kind} ${txid} ${spend.blockHeight} ${output.outpoint?.outputIndex}`,
        kind,
        actorId: nodeOf(data, spend.by === 'us' ? 'local' : 'remote'),
        removed: rows.filter((row) => isOutputOf(row, output)).map((row) => keyOf(data, row)),
        txid,
        blockHeight: spend.blockHeight,
      },
    ];
  });
}

/** Returns how far an HTLC has come that the channel still has. Its row no longer changes after a close on chain. */
export function outcomeOf(data: ChannelData, row: HtlcRow): Outcome {
  if (data.fundingSpend === undefined) return 'inFlight';
  const output = outputsOf(row.details.paymentHash, data).find((each) => isOutputOf(row, each));
  if (output !== undefined) return output.spend === undefined ? 'inFlight' : htlcTakingOf(output);
  const confirmed = confirmedCommitment(data);
  return confirmed !== undefined && stageIn(row.state, ...confirmed) === 'gone' ? lastOutcomeOf(row) : 'noOutput';
}

/** Returns the outcome of an HTLC that left the channel with this row. */
export const lastOutcomeOf = ({ removal }: HtlcRow): Outcome =>
  removal === undefined ? 'dropped' : removal.kind === 'fulfilled' ? 'paid' : 'failed';

/** Returns the payment's outputs in the commitment on chain. */
export const outputsOf = (paymentHash: Uint8Array, { outputs = [] }: ChannelData): OutputRow[] =>
  outputs.filter(
    ({ kind, htlc }) =>
      (kind === 'htlc' || kind === 'revoked_htlc') && htlc !== undefined && equals(htlc.paymentHash, paymentHash),
  );

const isOutputOf = ({ details }: HtlcRow, { htlc }: OutputRow): boolean =>
  htlc?.direction === details.direction && htlc.id === details.id;
