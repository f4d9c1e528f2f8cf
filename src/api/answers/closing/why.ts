import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData, ChannelFailure } from '../../../../machines/channel/data.ts';
import {
  hasEnded,
  hasLostRace,
  isPendingClose,
  isOwnRevoked,
  type Lifecycle,
} from '../../../../machines/channel/lifecycle.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { printableText } from '../../../../protocols/wire/text.ts';
import { peersWords } from '../../../lightning/channels/entry-words.ts';
import type { JournalEntry } from '../../../lightning/channels/journal.ts';
import type { Output } from '../../contract.ts';
import { closingKindOf, closingText, type PendingSubject } from './closing-view.ts';
import type { EndingEntries } from './ending-entries.ts';

export type Why = NonNullable<Output<'channel'>['why']>;
type Evidence = Why['evidence'][number];

/** Explains why a channel failed, closes or is closed, with the journal entries that show it. */
export function whyOf(snapshot: PendingSubject['snapshot'], { moves, revocations }: EndingEntries): Why | undefined {
  if (!hasBegunToEnd(snapshot.value.lifecycle)) return undefined;
  return {
    text: `${sentence(snapshot, moves)}.`,
    evidence: [...revocationIn(snapshot.data, revocations), ...moves.map((entry) => evidenceOf(entry, snapshot))],
  };
}

/** Tells whether the channel is closing or closed. It takes the region's whole value, as a journal's entry has it. */
export function hasBegunToEnd(lifecycle: unknown): boolean {
  const state = stateOf(lifecycle) as Lifecycle;
  return isPendingClose(state) || hasEnded(state);
}

/** The outermost state of the lifecycle. */
function stateOf(lifecycle: unknown): string {
  if (typeof lifecycle === 'string') return lifecycle;
  return typeof lifecycle === 'object' && lifecycle !== null ? (Object.keys(lifecycle)[0] ?? '') : '';
}

function sentence(snapshot: PendingSubject['snapshot'], moves: readonly JournalEntry[]): string {
  const { data } = snapshot;
  const { failure, ending } = data;
  const kind = closingKindOf(snapshot);
  if (kind === 'revoked' && isOwnRevoked(data))
    return (
      `This node's revoked commitment ${ending?.commitmentNumber ?? ''} has confirmed. The peer can claim all funds ` +
      'in the channel'
    );
  if (kind === 'revoked') {
    return (
      `The peer cheated: it broadcast its commitment ${ending?.commitmentNumber ?? ''}, which it had revoked. This ` +
      'node claims all funds in the channel'
    );
  }
  const race = hasLostRace(data) ? ". Both sides broadcast their commitments, and the peer's confirmed" : '';
  if (failure !== undefined) return `${failureSentence(data, failure, kind)}${race}`;
  // A later `close` only raises the fee.
  const isAsked = moves[0]?.event.type === 'close';
  const isSigned = [data.agreedClosing, data.simpleClose?.signed, data.fundingSpend].some((each) => each !== undefined);
  const rest = isSigned
    ? 'both sides signed a closing transaction'
    : 'it closes as soon as its HTLCs are resolved and both sides have signed';
  if (isAsked) return `This node was asked to close the channel cooperatively, and ${rest}`;
  return moves.some(({ event }) => event.type === 'message' && event.name === 'shutdown')
    ? `The peer asked to close the channel, and ${rest}`
    : `Both sides close the channel cooperatively: ${rest}`;
}

function failureSentence(
  { localSignatures }: ChannelData,
  { code, reason, by }: ChannelFailure,
  kind: ReturnType<typeof closingKindOf>,
): string {
  const rest = kind === undefined ? 'the peer has to force close it' : 'it was closed on chain';
  switch (code) {
    case 'force_close':
      return 'This node was asked to force close the channel';
    case 'peer_error':
      return `The peer failed the channel with an error, saying: ${reason === '' ? 'nothing' : peersWords(reason)}`;
    case 'htlc_timed_out':
    case 'fulfilment_deadline':
      return `An HTLC reached its deadline and had to be resolved on chain: ${reason}`;
    case 'fallen_behind':
      return `This node has lost the latest state of the channel, and ${rest}`;
    case 'data_lost':
      // Both kinds need a signature that a restored channel never gives.
      return kind === 'mutual' || kind === 'local'
        ? 'The channel was restored from a backup, and had been closed before the restore'
        : `The channel was restored from a backup, without its state, and ${rest}`;
    case 'funding_spent':
      return `The channel was closed unilaterally, by ${closingText[kind ?? 'unknown']}`;
    case 'wrong_funding':
      return `The funding output does not match the agreed terms: ${reason}`;
    case 'funding_replaced':
      return `The channel cannot continue: ${reason}`;
    case 'opening_aborted':
    case 'opening_timed_out':
    case 'funding_timed_out':
    case 'funding_double_spent':
    case 'funding_unavailable':
    case 'connection_lost':
      return `The channel was abandoned before it opened: ${reason}`;
    default:
      if (by === 'remote') return `The peer failed the channel: ${reason}`;
      return localSignatures === undefined
        ? `The channel was abandoned before it opened: ${reason}`
        : `The peer violated the protocol (${code}): ${reason}`;
  }
}

/** One step of the channel's end, as an entry of its journal shows it. */
function evidenceOf(
  { sequence, event, wire, transitions }: JournalEntry,
  { data }: PendingSubject['snapshot'],
): Evidence {
  const state = stateOf(transitions.lifecycle);
  switch (event.type) {
    case 'message':
      return { text: messageText(event.name, wire, state, data), sequence };
    case 'close':
      return { text: 'this node was asked to close the channel cooperatively', sequence };
    case 'forceClose':
      return { text: 'this node was asked to force close the channel', sequence };
    case 'fundingSpent': {
      const txid = Transaction.fromBuffer(event.transaction).getId();
      const what =
        event.depth === 0
          ? 'a reorg took this transaction out of its block'
          : `block ${event.blockHeight} confirmed the transaction that spends the funding output`;
      return { text: what, sequence, txid };
    }
    case 'blockConnected':
      return {
        text:
          state === 'closed'
            ? `the close became final at height ${event.height}`
            : `at height ${event.height}: ${data.failure?.reason ?? 'a deadline passed'}`,
        sequence,
      };
    case 'answerOverdue':
      return { text: 'the peer proposed no closing transaction, so this node did', sequence };
    case 'outdated':
      return { text: 'a watchtower or the peer knew a later channel state than this node had stored', sequence };
    case 'fundingFound':
      return {
        text: `block ${event.blockHeight} confirmed a funding transaction for which this node has no commitment`,
        sequence,
      };
    case 'spliceFound':
      return { text: `block ${event.blockHeight} confirmed a splice that is unknown to this node`, sequence };
    case 'recover':
      return { text: 'the channel was restored from a backup', sequence };
    default:
      return { text: `${event.type}: the channel is ${state}`, sequence };
  }
}

function messageText(name: string, wire: Uint8Array | undefined, state: string, data: ChannelData): string {
  const message = wire === undefined ? undefined : decodeMessage(wire);
  if (message?.type === 'error') return `the peer sent an error: ${peersWords(printableText(message.data))}`;
  if (name === 'shutdown') return 'the peer sent shutdown';
  if (name === 'closing_complete') return 'the peer proposed a closing transaction whose fee it pays, and we signed it';
  if (name === 'closing_sig') return 'the peer signed a closing transaction whose fee we pay';
  if (name === 'channel_reestablish' && data.failure === undefined)
    return 'the peer reconnected, and the close continued';
  if (state === 'negotiatingClose' || state === 'signingClose')
    return `the last HTLC was resolved, with the peer's ${name}`;
  if (name === 'closing_signed') return 'the peer signed the closing transaction, as we did';
  if (state === 'fallenBehind') return "the peer's message shows that this node has lost state";
  return `the peer's ${name}: ${data.failure?.reason ?? `the channel is ${state}`}`;
}

/** The `revoke_and_ack` by which a cheater had revoked the commitment that it broadcast. */
function revocationIn(data: ChannelData, revocations: EndingEntries['revocations']): Evidence[] {
  const { ending } = data;
  const secret = isOwnRevoked(data) ? undefined : ending?.perCommitmentSecret;
  const sequence = secret === undefined ? undefined : revocations.get(hexOf(secret));
  if (sequence === undefined) return [];
  return [
    {
      text: `the peer's revoke_and_ack revealed the secret of its commitment ${ending?.commitmentNumber ?? ''}`,
      sequence,
    },
  ];
}
