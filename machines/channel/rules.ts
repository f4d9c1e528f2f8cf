import { equals } from 'uint8arrays';
import { RunnelError } from '../../protocols/errors.ts';
import { hexOf } from '../../protocols/hex.ts';
import type { bolt2Messages } from '../../protocols/wire/bolt2.ts';
import type { Message, MessageOf } from '../../protocols/wire/messages.ts';
import { closingSignedByRemote } from '../commitment/closing-transaction.ts';
import { buildCommitment } from '../commitment/commitment-transaction.ts';
import { insertSecret, secretIndex } from '../commitment/secrets.ts';
import { verifyCommitmentSignatures } from '../commitment/signatures.ts';
import { isOpReturnScript } from '../commitment/simple-closing-transaction.ts';
import { announcementViolation } from './announcement/announcing.ts';
import { closingRules } from './closing/closing-fees.ts';
import { remoteScript, remoteScriptViolation } from './closing/closing.ts';
import { closingCompleteViolation, closingSigViolation } from './closing/simple-close-rules.ts';
import { localCommitment, type CommitmentRequest } from './commitments/requests.ts';
import { addViolation, feeUpdateViolation, removalViolation, revocationViolation } from './commitments/update-rules.ts';
import { reestablishViolation } from './connection/reestablish.ts';
import { channelIdOf, negotiated, type ChannelContext } from './context.ts';
import { acceptChannelViolation, openChannelViolation } from './opening/opening-rules.ts';
import { withFunding } from './opening/opening.ts';
import { stfuViolation } from './quiescence/quiescence.ts';
import { batchViolation, isBatchIncomplete, signaturesFor } from './splice/batches.ts';
import { hasDeferredLock, onSplice, violationOnAnyFunding } from './splice/fundings.ts';
import { lockViolation } from './splice/locking.ts';
import { termsViolation } from './splice/negotiation-rules.ts';
import { nextFundingViolation } from './splice/reestablishing.ts';
import { signaturesViolation } from './splice/signing.ts';
import { ChannelViolation, must, type Verdict } from './violation.ts';

/** Peers send these messages to a channel: those of BOLT 2, and one of BOLT 7. */
type ChannelMessageName = keyof typeof bolt2Messages | 'announcement_signatures';
/** The type requires a rule for each of these messages, so that a new message cannot do without one. */
type Rules = { readonly [N in ChannelMessageName]: (context: ChannelContext, message: MessageOf<N>) => Verdict };

/** Each rule says what a peer's message must satisfy, whatever state the channel expects it in. */
const rules: Rules = {
  open_channel: ({ data, environment }, message) => openChannelViolation(data, environment.policy, message),
  accept_channel: ({ data, environment }, message) => acceptChannelViolation(data, environment.policy, message),
  funding_created: fundingCreatedViolation,
  funding_signed: fundingSignedViolation,
  channel_ready: () => undefined,
  update_add_htlc: ({ data, htlcs, environment }, message) =>
    violationOnAnyFunding(data, (channel) => addViolation(channel, environment.policy, htlcs, message)),
  update_fulfill_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fail_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fail_malformed_htlc: ({ htlcs }, message) => removalViolation(htlcs, message),
  update_fee: ({ data, htlcs, environment }, message) =>
    violationOnAnyFunding(data, (channel) => feeUpdateViolation(channel, environment.policy, htlcs, message)),
  commitment_signed: commitmentViolation,
  revoke_and_ack: ({ data }, message) =>
    revocationViolation(negotiated(data), message) ?? secretChainViolation(data, message),
  stfu: stfuViolation,
  splice_init: termsViolation,
  splice_ack: termsViolation,
  tx_init_rbf: termsViolation,
  tx_ack_rbf: termsViolation,
  // The chart of the interactive transaction checks these. Their faults end only the attempt.
  tx_add_input: () => undefined,
  tx_add_output: () => undefined,
  tx_remove_input: () => undefined,
  tx_remove_output: () => undefined,
  tx_complete: () => undefined,
  tx_abort: () => undefined,
  tx_signatures: signaturesViolation,
  splice_locked: lockViolation,
  start_batch: (_context, message) => batchViolation(message),
  shutdown: ({ data }, message) => remoteScriptViolation(negotiated(data), message.scriptpubkey),
  closing_signed: closingViolation,
  closing_complete: ({ data }, message) => closingCompleteViolation(negotiated(data), message),
  closing_sig: ({ data }, message) => closingSigViolation(negotiated(data), message),
  channel_reestablish: ({ data, environment }, message) =>
    reestablishViolation(data, message, environment.localPoint) ?? nextFundingViolation(data, message),
  announcement_signatures: ({ data }, message) => announcementViolation(negotiated(data), message),
};

const verdicts = new WeakMap<object, { readonly context: ChannelContext; readonly verdict: Verdict }>();

/**
 * Returns the rule that a peer's message breaks, or undefined. A guard and an action both ask, so the answer is kept
 * and signatures are checked once.
 */
export function violationOf(context: ChannelContext, message: Message): Verdict {
  const known = verdicts.get(message);
  if (known?.context === context) return known.verdict;
  const rule = rules[message.type as ChannelMessageName] as
    | ((context: ChannelContext, message: Message) => Verdict)
    | undefined;
  const verdict = otherChannelViolation(context, message) ?? rule?.(context, message);
  verdicts.set(message, { context, verdict });
  return verdict;
}

/** Checks the signature for our first commitment as the accepter (BOLT 2, "The funding_created Message"). */
function fundingCreatedViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'funding_created'>,
): Verdict {
  const channel = negotiated(withFunding(data, message));
  const request = localCommitment(channel, htlcs, environment.localPoint, 'latest');
  return signatureViolation(request, message.signature, [], 'error');
}

/** Checks the signature for our first commitment as the opener (BOLT 2, "The funding_signed Message"). */
function fundingSignedViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'funding_signed'>,
): Verdict {
  return signatureViolation(
    localCommitment(negotiated(data), htlcs, environment.localPoint, 'latest'),
    message.signature,
    [],
    'error',
  );
}

/** Checks all signatures for our next commitment (BOLT 2, "Committing Updates So Far: commitment_signed"). */
function commitmentViolation(
  { data, htlcs, environment }: ChannelContext,
  message: MessageOf<'commitment_signed'>,
): Verdict {
  if (data.remoteNextPoint === undefined) {
    return new ChannelViolation('commitment_before_ready', 'expected channel_ready before the first commitment_signed');
  }
  const splice = data.splices?.at(-1);
  if (splice !== undefined && splice.localSignatures === undefined) {
    // The first signature on a splice is for our present commitment (BOLT 2, "The commitment_signed Message").
    const request = localCommitment(onSplice(data, splice), htlcs, environment.localPoint, 'latest');
    return signatureViolation(request, message.signature, message.htlcSignatures, 'warning');
  }
  if (data.commitmentBatch !== undefined && message.fundingTxid === undefined)
    return new ChannelViolation('batch_funding_txid', 'expected funding_txid in each message of a batch', 'error');
  // The row and the journal take a message of a batch unchecked, and one for an ended funding is never checked.
  const { length } = message.htlcSignatures;
  if (data.commitmentBatch !== undefined && length > htlcs.size)
    return new ChannelViolation('batch_signatures', `expected at most ${htlcs.size} HTLC signatures, got ${length}`);
  if (isBatchIncomplete(data)) return undefined;
  return violationOnAnyFunding(data, (channel) => {
    const signed = signaturesFor(data, message, channel.funding);
    // The peer rightly signs for the locked splice only. It repeats its signature on a later connection.
    if (signed === undefined && hasDeferredLock(data))
      return new ChannelViolation(
        'splice_removed',
        'a reorg has removed the locked splice: wait until it is deep again',
      );
    if (signed === undefined)
      return new ChannelViolation('batch_incomplete', 'expected a commitment_signed for each funding', 'error');
    const request = localCommitment(channel, htlcs, environment.localPoint, 'next');
    return signatureViolation(request, signed.signature, signed.htlcSignatures, 'warning');
  });
}

function signatureViolation(
  request: CommitmentRequest,
  signature: Uint8Array,
  htlcSignatures: readonly Uint8Array[],
  answer: 'warning' | 'error',
): Verdict {
  const built = buildCommitment(request.parameters, request.commitmentNumber, request.keys, request.spec);
  const wrong = verifyCommitmentSignatures(built, signature, htlcSignatures);
  if (wrong === undefined) return undefined;
  return new ChannelViolation(
    wrong.code,
    `commitment ${request.commitmentNumber}: ${wrong.message}`,
    answer,
    wrong.details,
  );
}

/**
 * Checks that the secret comes from the same seed as those before it (BOLT 2, "Completing the Transition to the Updated
 * State: revoke_and_ack").
 */
function secretChainViolation(data: ChannelContext['data'], message: MessageOf<'revoke_and_ack'>): Verdict {
  return refused('error', () =>
    insertSecret(data.remoteSecrets, secretIndex(data.remoteRevocations), message.perCommitmentSecret),
  );
}

/** Checks the signature first, then the fee (BOLT 2, "Legacy Closing Negotiation: closing_signed"). */
function closingViolation({ data, environment }: ChannelContext, message: MessageOf<'closing_signed'>): Verdict {
  const channel = negotiated(data);
  // The peer may have named an OP_RETURN while `option_simple_close` held. The old transaction would give that output
  // an amount, and bitcoind broadcasts nothing that burns money (`maxburnamount`).
  if (isOpReturnScript(remoteScript(channel)))
    return new ChannelViolation('shutdown_script', 'expected closing_complete, since the script is an OP_RETURN');
  const rules = closingRules(environment.policy);
  const { parameters } = rules.request(channel, message.feeSatoshis, 'remote');
  const wrong = refused('warning', () => closingSignedByRemote(parameters, message.feeSatoshis, message.signature));
  if (wrong !== undefined) return wrong;
  const answer = rules.answer(channel, message);
  return answer.kind === 'refuse' ? answer.violation : undefined;
}

/** Turns the typed error of a check into a violation. Any other error is a fault of ours and is thrown on. */
function refused(answer: 'warning' | 'error', check: () => unknown): Verdict {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return new ChannelViolation(error.code, error.message, answer, error.details);
  }
}

/**
 * A message must name this channel, or its temporary id before the funding is known (BOLT 2, "Definition of
 * channel_id").
 */
function otherChannelViolation({ data }: ChannelContext, message: Message): Verdict {
  const [expected, got] =
    'temporaryChannelId' in message
      ? [data.temporaryChannelId, message.temporaryChannelId]
      : [channelIdOf(data), 'channelId' in message ? message.channelId : undefined];
  if (got === undefined) return undefined;
  const answer = data.localSignatures === undefined ? 'error' : 'warning';
  return must(equals(expected, got), 'wrong_channel_id', `the channel's id ${hexOf(expected)}`, hexOf(got), answer);
}
