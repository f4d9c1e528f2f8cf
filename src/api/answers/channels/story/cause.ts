/**
 * Words the event of an entry. A channel may refuse or ignore any event, so each phrase that claims a result looks at
 * the channel's data for it.
 */
import type { FundingSpent } from '../../../../../machines/channel/events.ts';
import { isOwnRevoked } from '../../../../../machines/channel/lifecycle.ts';
import { shortened } from '../../../../../protocols/harmless-text.ts';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { decodeMessage, type Message } from '../../../../../protocols/wire/messages.ts';
import { printableText } from '../../../../../protocols/wire/text.ts';
import { formatMsat, formatSat } from '../../../../common/amounts.ts';
import { perVbyte } from '../../../../common/feerates.ts';
import { peersWords } from '../../../../lightning/channels/entry-words.ts';
import { closingKindOf } from '../../closing/closing-view.ts';
import { commitmentChanges, htlcWords, knownHtlc } from './deeds.ts';
import { confirmations, type Scene } from './scene.ts';
import {
  changeWords,
  depthWords,
  fundingsWords,
  isSpliceMessageTaken,
  partialSignatureWords,
  requestWords,
  spliceMessageWords,
  subjectOf,
} from './splices.ts';

/** Longer texts of the peer are cut. The entry's message has all of them. */
const MOST_QUOTED = 120;

/** Returns undefined for an event of this node that its messages tell in full. */
export function causeOf(scene: Scene): string | undefined {
  const { entry, before, after, effects, sent, peer } = scene;
  const { event } = entry;
  const unlessSent = (words: string): string | undefined => (sent.length === 0 ? words : undefined);
  switch (event.type) {
    case 'message':
      return `${peer} ${messageWords(scene, decodeMessage(entry.wire ?? new Uint8Array()))}`;
    case 'created':
      return `this node began the journal of a channel with ${peer}`;
    case 'checkpoint':
      return 'this node wrote a checkpoint of the channel state to the journal';
    case 'restored':
      return 'this node restarted and loaded the channel from disk';
    case 'recover':
      return 'the channel was restored from a backup';
    case 'outdated':
      return 'a watchtower or the peer knew a later channel state than this node had stored';
    case 'signatureRefused':
      return "this node's signer refused the HTLCs or the feerate that this node had proposed";
    case 'feerateRefused':
      return `${peer} proposed a higher feerate than this node's signer allows`;
    case 'connected':
      return `${peer} connected`;
    case 'disconnected':
      return `the connection to ${peer} was closed`;
    case 'answerOverdue':
      return `${peer} did not send ${event.message} in time`;
    case 'open':
      return unlessSent('this node was asked to open the channel');
    case 'openingTimedOut':
      return 'the channel open timed out';
    case 'placeNeeded':
      return `${peer} asked for more unfunded channels than this node allows`;
    case 'closeTo':
      return 'we chose a cold storage address for the cooperative close';
    case 'giveAlias':
      return 'this node chose an SCID alias for the channel';
    case 'fundingReady':
      return 'our wallet built the funding transaction';
    case 'fundingUnavailable':
      return before.data.funding === undefined
        ? 'no funding transaction could be built'
        : 'the funding transaction can no longer confirm';
    case 'attemptConfirmed':
      return `the funding transaction ${displayTxid(event.txid).slice(0, 16)}… confirmed`;
    case 'fundingTimedOut':
      return 'the funding transaction did not confirm in time';
    case 'fundingMissing':
      return 'the funding transaction is neither confirmed nor in the mempool';
    case 'fundingSeen':
      return 'the funding transaction is in the mempool';
    case 'fundingDoubleSpent':
      return 'an input of the funding transaction was double-spent';
    case 'fundingDepth':
      return event.depth === 0
        ? 'a reorg took the funding transaction out of its block'
        : `the funding transaction has ${confirmations(event.depth)}`;
    case 'fundingSpent':
      return spendWords(scene, event);
    case 'fundingFound':
      return `block ${event.blockHeight} confirmed a funding transaction for which this node has no commitment`;
    case 'spliceFound':
      return event.depth === 0
        ? `a reorg removed block ${event.blockHeight}, which contained a splice unknown to this node`
        : `block ${event.blockHeight} confirmed a possible splice that is unknown to this node`;
    case 'outputRuledOut':
      return `output ${event.outputIndex} of the possible splice was spent without our funding key`;
    case 'preimageSeen':
      return 'a transaction in the mempool revealed the preimage of an HTLC that this node had offered';
    case 'blockConnected':
      return `block ${event.height} arrived`;
    case 'blockDisconnected':
      return `a reorg removed block ${event.height}`;
    case 'addHtlc': {
      const refusal = effects.find((effect) => effect.type === 'htlcRefused');
      return refusal && `this node could not offer an HTLC of ${formatMsat(event.amountMsat)} (${refusal.reason})`;
    }
    case 'removeHtlc': {
      const verb = event.removal.kind === 'fulfilled' ? 'fulfill' : 'fail';
      return unlessSent(`this node chose to ${verb} ${knownHtlc(scene, 'received', event.id)}, and sent nothing`);
    }
    case 'setFeerate':
      return unlessSent(`this node considered a feerate of ${perVbyte(event.feeratePerKw)}, and did not propose it`);
    case 'feeEstimate':
      return `the feerate estimate that limits commitment fees changed to ${perVbyte(event.feeratePerKw)}`;
    case 'closingFeerate':
      return `the feerate estimate for a close changed to ${perVbyte(event.feeratePerKw)}`;
    case 'quiesce':
      return 'this node was asked to request quiescence';
    case 'quiescenceTimedOut':
      return 'quiescence timed out';
    case 'splice':
      return requestWords(scene, event);
    case 'spliceApproved':
      if (event.part !== undefined && event.part.contribution.inputs.length > 0)
        return `our wallet reserved UTXOs to contribute ${formatSat(event.part.contribution.amountSat)} to the channel`;
      return `this node approved ${event.coin === undefined ? 'the terms' : 'an input'} of ${subjectOf(scene)}`;
    case 'abortSplice':
      return (
        'this node chose to abort ' +
        `${before.data.openingAttempts === undefined ? 'the splice' : 'this funding transaction'}`
      );
    case 'spliceCoinsFreed':
      return `the wallet released the UTXOs of the splice, since ${peer} had not signed it`;
    case 'spliceCoinsReserved':
      return 'the wallet reserved the UTXOs of the splice again';
    case 'rivalDepth':
      return event.depth === 0
        ? `a reorg removed the transaction that had double-spent an input of ${subjectOf(scene)}`
        : `an input of ${subjectOf(scene)} was double-spent in block ${event.blockHeight}, which is at depth ` +
            `${event.depth}`;
    case 'spliceDepth':
      return depthWords(event);
    case 'close':
      return `this node was asked to close the channel with ${peer} cooperatively, at ${perVbyte(event.feeratePerKw)}`;
    case 'forceClose':
      return `this node was asked to force close the channel with ${peer}`;
    case 'turnEnded':
      return after.data.remoteCommitmentNumber > before.data.remoteCommitmentNumber
        ? undefined
        : 'this node ended a turn without signing a commitment';
  }
}

function messageWords(scene: Scene, message: Message): string {
  const [was, is] = [scene.before.data, scene.after.data];
  const plain = `sent ${message.type}`;
  const ifTaken = (isTaken: boolean, words: string): string => (isTaken ? words : plain);
  const hasSignedFirst = was.localSignatures === undefined && is.localSignatures !== undefined;
  switch (message.type) {
    case 'open_channel':
      return `asked for a channel of ${formatSat(message.fundingSatoshis)}`;
    case 'open_channel2':
      return `asked for a dual-funded channel, contributing ${formatSat(message.fundingSatoshis)}`;
    case 'accept_channel2':
      return ifTaken(
        was.remote === undefined && is.remote !== undefined,
        `accepted the channel, ${changeWords(message.fundingSatoshis)}`,
      );
    case 'accept_channel':
      return ifTaken(was.remote === undefined && is.remote !== undefined, 'accepted the channel');
    case 'funding_created':
      return ifTaken(hasSignedFirst, 'sent the funding outpoint and signed our first commitment');
    case 'funding_signed':
      return ifTaken(hasSignedFirst, 'signed our first commitment');
    case 'channel_ready':
      return 'sent channel_ready';
    case 'update_add_htlc':
      return `offered us ${htlcWords(message)}`;
    case 'update_fulfill_htlc':
    case 'update_fail_htlc':
    case 'update_fail_malformed_htlc': {
      const stateIn = ({ htlcs }: Scene['after']): string | undefined =>
        htlcs.find(({ details }) => details.direction === 'offered' && details.id === message.id)?.state;
      const htlc = knownHtlc(scene, 'offered', message.id);
      return ifTaken(
        stateIn(scene.after) === 'RCVD_REMOVE_HTLC' && stateIn(scene.before) !== 'RCVD_REMOVE_HTLC',
        message.type === 'update_fulfill_htlc' ? `fulfilled our ${htlc} with its preimage` : `failed our ${htlc}`,
      );
    }
    case 'update_fee':
      return `proposed a feerate of ${perVbyte(message.feeratePerKw)}`;
    case 'commitment_signed':
      return is.localCommitmentNumber > was.localCommitmentNumber
        ? `signed our commitment ${is.localCommitmentNumber}${fundingsWords(was)}${commitmentChanges(scene, 'local')}`
        : (partialSignatureWords(scene) ?? plain);
    case 'start_batch':
      return ifTaken(
        is.commitmentBatch !== undefined,
        `announced ${message.batchSize} signatures for our next commitment, one for each funding transaction`,
      );
    case 'revoke_and_ack':
      return ifTaken(is.remoteRevocations > was.remoteRevocations, `revoked its commitment ${was.remoteRevocations}`);
    case 'channel_reestablish':
      return 'sent channel_reestablish';
    case 'shutdown':
      return 'sent shutdown, to close the channel cooperatively';
    case 'closing_signed':
      return `proposed a closing fee of ${formatSat(message.feeSatoshis)}`;
    case 'closing_complete':
      return `proposed a closing transaction and offered to pay its fee of ${formatSat(message.feeSatoshis)}`;
    case 'closing_sig':
      return ifTaken(
        scene.effects.some(({ type }) => type === 'broadcastSimpleClose'),
        'signed our closing transaction',
      );
    case 'stfu':
      return message.initiator === 1 ? 'asked for quiescence' : 'agreed to quiescence';
    case 'warning':
    case 'error':
    case 'tx_abort': {
      const text = printableText(message.data);
      const quoted = peersWords(shortened(text, MOST_QUOTED));
      if (message.type !== 'tx_abort') return `sent the ${message.type} ${quoted}`;
      if (scene.before.value.funding === 'aborting') return 'acknowledged our tx_abort';
      return text === '' ? plain : `sent tx_abort, saying ${quoted}`;
    }
    default:
      return ifTaken(isSpliceMessageTaken(scene, message), spliceMessageWords(scene, message) ?? plain);
  }
}

function spendWords({ after, peer }: Scene, { depth, blockHeight }: FundingSpent): string {
  if (depth === 0) return `a reorg took a spend of the funding output out of block ${blockHeight}`;
  const number = after.data.ending?.commitmentNumber;
  const kind = after.data.fundingSpend === undefined ? undefined : closingKindOf(after);
  const spends = {
    mutual: 'the closing transaction',
    local: `our commitment ${number}`,
    remote: `${peer}'s commitment ${number}`,
    remoteNext: `${peer}'s commitment ${number}`,
    revoked: isOwnRevoked(after.data)
      ? `our commitment ${number}, which we had revoked`
      : `commitment ${number}, which ${peer} had revoked, so ${peer} cheated`,
    ahead: `a commitment of ${peer} that is newer than our stored state`,
    unknown: 'an unrecognized spend of the funding output',
  };
  return (
    `block ${blockHeight} confirmed ` +
    `${kind === undefined ? 'a transaction that this node watched for' : spends[kind]}`
  );
}
