/** Words what this node did in an entry. Each phrase follows "we". */
import { feerateOf } from '../../../../../machines/channel/commitments/balances.ts';
import type { ChannelEffect } from '../../../../../machines/channel/effects.ts';
import { stageOf, type Side } from '../../../../../machines/htlc/htlc-states.ts';
import { htlcKey, type HtlcRow } from '../../../../../machines/htlc/htlc-table.ts';
import type { HtlcDetails } from '../../../../../machines/htlc/htlc.machine.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import type { Message, MessageOf } from '../../../../../protocols/wire/messages.ts';
import { printableText } from '../../../../../protocols/wire/text.ts';
import { formatMsat, formatSat } from '../../../../common/amounts.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { listed } from '../../../../common/listed.ts';
import type { Scene } from './scene.ts';
import {
  changeWords,
  fundingsWords,
  newFundingWords,
  signsNewFunding,
  spliceMessageWords,
  subjectOf,
} from './splices.ts';

export function deedsOf(scene: Scene): string[] {
  const { entry, effects } = scene;
  // A checkpoint only repeats an earlier signature.
  if (entry.event.type === 'checkpoint') return [];
  const isHeard = hasConnection(scene);
  const others = effects.filter(({ type }) => isHeard || type !== 'disconnect');
  return [...(isHeard ? sentWords(scene) : []), ...new Set(others.flatMap((each) => effectWords(scene, each) ?? []))];
}

/** The node drops a message for a peer that is not connected. */
function hasConnection({ entry: { event }, before }: Scene): boolean {
  if (event.type === 'disconnected' || event.type === 'restored') return false;
  return event.type === 'connected' || before.value.connection !== 'offline';
}

function sentWords(scene: Scene): string[] {
  const { entry } = scene;
  // A batch is one deed, which its first signature stands for.
  const first = scene.sent.find(({ type }) => type === 'commitment_signed');
  const sent = scene.sent.filter((each) => each === first || !['start_batch', 'commitment_signed'].includes(each.type));
  const isResuming = entry.event.type === 'message' && entry.event.name === 'channel_reestablish';
  // A new connection may repeat hundreds of messages, and none of them is a new step.
  if (sent.length > 3 || (isResuming && sent.length > 0))
    return [`sent ${listed([...new Set(sent.map(({ type }) => type))])}`];
  return sent.map((message) => messageWords(scene, message));
}

function messageWords(scene: Scene, message: Message): string {
  const { before, after, peer } = scene;
  switch (message.type) {
    case 'open_channel':
      return `asked ${peer} for a channel of ${formatSat(message.fundingSatoshis)}`;
    case 'open_channel2':
      return `asked ${peer} for a dual-funded channel, contributing ${formatSat(message.fundingSatoshis)}`;
    case 'accept_channel2':
      return `accepted the channel, ${changeWords(message.fundingSatoshis)}`;
    case 'accept_channel':
      return 'accepted it';
    case 'funding_created':
    case 'funding_signed':
      return `signed ${peer}'s first commitment`;
    case 'channel_ready':
      return 'sent channel_ready';
    case 'update_add_htlc':
      return `offered ${peer} ${htlcWords(message)}`;
    case 'update_fulfill_htlc':
      return `fulfilled ${peer}'s ${knownHtlc(scene, 'received', message.id)} with its preimage`;
    case 'update_fail_htlc':
    case 'update_fail_malformed_htlc':
      return `failed ${peer}'s ${knownHtlc(scene, 'received', message.id)}`;
    case 'update_fee':
      return `proposed a feerate of ${perVbyte(message.feeratePerKw)}`;
    case 'commitment_signed': {
      const signed = `signed ${peer}'s commitment ${after.data.remoteCommitmentNumber}`;
      return signsNewFunding(scene, message)
        ? `${signed}${newFundingWords(after.data)}`
        : `${signed}${fundingsWords(after.data)}${commitmentChanges(scene, 'remote')}`;
    }
    case 'tx_abort':
      return abortWords(scene, message);
    case 'revoke_and_ack':
      return `revoked our commitment ${before.data.localCommitmentNumber}`;
    case 'closing_signed':
      return `signed a closing transaction with a fee of ${formatSat(message.feeSatoshis)}`;
    case 'closing_complete':
      return `proposed a closing transaction and offered to pay its fee of ${formatSat(message.feeSatoshis)}`;
    case 'closing_sig':
      return 'signed it';
    case 'announcement_signatures':
      return "signed the channel's announcement";
    case 'warning':
      return 'sent a warning';
    case 'error':
      return 'sent an error';
    default:
      return spliceMessageWords(scene, message) ?? `sent ${message.type}`;
  }
}

/** An answer to the peer's tx_abort has no text, and the story tells of an attempt's end with its reason. */
function abortWords({ effects }: Scene, { data }: MessageOf<'tx_abort'>): string {
  if (data.length === 0) return 'answered with our own tx_abort';
  return effects.some(({ type }) => type === 'spliceFailed') ? 'sent tx_abort' : `declined (${printableText(data)})`;
}

function effectWords(scene: Scene, effect: ChannelEffect): string | undefined {
  const {
    entry: { event },
    after,
  } = scene;
  switch (effect.type) {
    case 'broadcastFunding':
      return 'broadcast the funding transaction';
    case 'broadcastCommitment':
      return `broadcast our commitment ${after.data.localCommitmentNumber}`;
    case 'broadcastClosing':
    case 'broadcastSimpleClose':
      return 'broadcast the closing transaction';
    case 'broadcastSplice':
      return event.type === 'message' && event.name === 'tx_signatures'
        ? 'broadcast it'
        : `broadcast ${subjectOf(scene)}`;
    case 'broadcastTransaction':
      return 'broadcast it again';
    case 'announceChannel':
      return 'announced the channel to the network';
    case 'disconnect':
      return `disconnected (${effect.reason})`;
    default:
      return undefined;
  }
}

// Words the updates of a channel: its HTLCs, and what a new commitment changes.

export const htlcWords = ({ id, amountMsat }: { readonly id: bigint; readonly amountMsat: Msat }): string =>
  `HTLC ${id} of ${formatMsat(amountMsat)}`;

/** Names an HTLC with its amount, if the channel had it before the entry. */
export function knownHtlc({ before }: Scene, direction: HtlcDetails['direction'], id: bigint): string {
  const row = before.htlcs.find(({ details }) => details.direction === direction && details.id === id);
  return row === undefined ? `HTLC ${id}` : htlcWords(row.details);
}

const keyOf = ({ details }: HtlcRow): string => htlcKey(details.direction, details.id);

/** Says how the commitment that the entry made for `side` differs from the one before, with a space in front. */
export function commitmentChanges({ before, after }: Scene, side: Side): string {
  const isIn = ({ state }: HtlcRow): boolean => stageOf(state, side) === 'in';
  const [had, has] = [before.htlcs.filter(isIn), after.htlcs.filter(isIn)];
  const [hadKeys, hasKeys] = [new Set(had.map(keyOf)), new Set(has.map(keyOf))];
  const added = has.filter((row) => !hadKeys.has(keyOf(row))).length;
  const removed = had.filter((row) => !hasKeys.has(keyOf(row)));
  const fulfilled = removed.filter(({ removal }) => removal?.kind === 'fulfilled').length;
  const feerate = feerateOf(after.data, side, 'latest');
  const some = (count: number, kind: string): string | false =>
    count > 0 && (count === 1 ? `the ${kind} HTLC` : `${count} ${kind} HTLCs`);
  const gained = listed([
    some(added, 'new'),
    feerate !== feerateOf(before.data, side, 'latest') && `a feerate of ${perVbyte(feerate)}`,
  ]);
  const lost = listed([some(fulfilled, 'fulfilled'), some(removed.length - fulfilled, 'failed')]);
  const changes = listed([gained !== '' && `with ${gained}`, lost !== '' && `without ${lost}`]);
  return changes === '' ? '' : ` ${changes}`;
}
