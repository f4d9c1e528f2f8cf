import { equals } from 'uint8arrays';
import { matchesState } from 'xstate';
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { closingRequest } from '../../../machines/channel/closing/transaction.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { fundedBy } from '../../../machines/channel/dual-funding/funding-views.ts';
import { isMutualClose, revokedNumberOf } from '../../../machines/channel/resolution/spending.ts';
import { isSignedByPeer } from '../../../machines/channel/simple-close/rules.ts';
import {
  attemptName,
  attemptsOf,
  attemptWithTxid,
  isDualFundingPending,
} from '../../../machines/channel/splice/attempts.ts';
import { lockedSplice } from '../../../machines/channel/splice/funding-views.ts';
import { inputsOf, signingOf } from '../../../machines/channel/splice/transaction.ts';
import { closingSignedByRemote } from '../../../machines/commitment/closing-transaction.ts';
import { isSettled, isStateOf } from '../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { encodeJson } from '../../../protocols/json.ts';
import { AuditError } from './errors.ts';
import { readSpend } from './spend.ts';

/**
 * Checks the first checkpoint of a journal that was cut short. The journal then begins with its node's own statement of
 * the channel's state. The peer's signatures and hashes must prove all of it that they can; the report names the rest
 * (see `report.ts`). Throws `AuditError`.
 */
export function expectProven({ value, data, htlcs }: ChannelSnapshot): void {
  // If a channel was restored from a backup, nobody has signed its balances or HTLCs.
  if (isDualFundingPending(data)) expectOnAttempt({ value, data, htlcs });
  else if (!data.isRecovered && data.localSignatures === undefined && !isSettledByOutputs(data))
    throw unproven('it lacks the peer’s signature of the latest commitment');
  if (data.isRecovered && (data.localSignatures !== undefined || htlcs.length > 0))
    throw unproven('a channel that was restored from a backup cannot have a commitment');
  const seen = new Set<string>();
  for (const row of htlcs) {
    const { direction, id } = row.details;
    if (seen.size === seen.add(`${direction} ${id}`).size) throw unproven(`there are two ${direction} HTLCs ${id}`);
    expectLive(row, data);
  }
  expectAgreedClosing(data);
  expectCheater({ value, data });
  expectSignedSplices({ value, data });
}

/** Until a dual-funded channel has settled on its funding, its row only repeats one attempt, and it has had no update. */
function expectOnAttempt({ value, data, htlcs }: ChannelSnapshot): void {
  const attempt = data.funding && attemptWithTxid(data, data.funding.txid);
  if (attempt === undefined) throw unproven('its funding transaction is not among the attempts to open the channel');
  const { localSignatures: _signatures, ...due } = fundedBy(data, attempt);
  const isOther = (key: keyof typeof due): boolean => encodeJson(data[key]) !== encodeJson(due[key]);
  const hasUpdates = htlcs.length > 0 || data.localCommitmentNumber + data.remoteCommitmentNumber > 0;
  if (hasUpdates || (Object.keys(due) as (keyof typeof due)[]).some(isOther))
    throw unproven('its balances are not the contributions to its funding transaction');
  if (data.localSignatures === undefined && !matchesState('signing', value.funding ?? 'single'))
    throw unproven('it lacks the peer’s signature of the latest commitment');
}

/**
 * After a reorg has removed a locked splice, the peer has signed no present commitment on the funding before it. The
 * balances then come from the transaction that spends that funding.
 */
const isSettledByOutputs = (data: ChannelData): boolean =>
  data.fundingSpend !== undefined && !isMutualClose(data, readSpend(data.fundingSpend.transaction));

/** The replay checks each signature of a commitment that is there. Only one that the chart waits for may be missing. */
function expectSignedSplices({ value, data }: Pick<ChannelSnapshot, 'value' | 'data'>): void {
  const isAwaited = ['awaitingCommitment', 'withoutCoins'].some((signing) =>
    matchesState({ signing }, value.funding ?? 'single'),
  );
  const locked = lockedSplice(data);
  for (const splice of attemptsOf(data)) {
    const name = `the ${attemptName(data)} ${displayTxid(splice.funding.txid)}`;
    const isDue = locked === undefined ? !isAwaited || splice !== attemptsOf(data).at(-1) : splice === locked;
    if (isDue && splice.localSignatures === undefined)
      throw unproven(`it lacks the peer’s signature of the latest commitment on ${name}`);
    if (splice.remoteSignatures === undefined || isDualFundingPending(data)) continue;
    const signing = signingOf(data, splice);
    const { sharedSighash } = inputsOf(signing);
    if (
      !sharedSighash ||
      !secp256k1.verify(splice.remoteSignatures.sharedInput, sharedSighash, signing.remoteFundingPubkey)
    )
      throw unproven(`the peer has not signed ${name}`);
  }
}

/** Checks that an HTLC is in a commitment, or on its way into or out of one. No other HTLC changes a balance. */
function expectLive({ details, state, removal }: HtlcRow, { nextLocalHtlcId, nextRemoteHtlcId }: ChannelData): void {
  const { direction, id, paymentHash } = details;
  const name = `the ${direction} HTLC ${id}`;
  if (!isStateOf(direction, state) || isSettled(state)) throw unproven(`${name} cannot be ${state}`);
  if (id >= (direction === 'offered' ? nextLocalHtlcId : nextRemoteHtlcId))
    throw unproven(`${name} has an id that no HTLC has been given yet`);
  // When the connection is lost, the peer's removal of an HTLC is forgotten, but a preimage that came with it is kept.
  const mayEnd = state.includes('_REMOVE_') || (removal?.kind === 'fulfilled' && state === 'SENT_ADD_ACK_REVOCATION');
  if (removal === undefined ? state.includes('_REMOVE_') : !mayEnd)
    throw unproven(`${name} is ${state}, and its removal is ${removal?.kind ?? 'missing'}`);
  if (removal?.kind === 'fulfilled' && !equals(sha256(removal.paymentPreimage), paymentHash))
    throw unproven(`the preimage of ${name} does not hash to its payment hash`);
}

function expectAgreedClosing(data: ChannelData): void {
  if (data.simpleClose?.signed?.some((close) => !isSignedByPeer(negotiated(data), close)))
    throw unproven('the peer has not signed one of its closing transactions');
  if (data.agreedClosing === undefined) return;
  const { feeSatoshis, remoteSignature } = data.agreedClosing;
  closingSignedByRemote(
    closingRequest(negotiated(data), feeSatoshis, 'remote').parameters,
    feeSatoshis,
    remoteSignature,
  );
}

/**
 * Checks the claim that the peer broadcast a revoked commitment. The proof is the transaction with the peer's
 * signature, and the secret that the peer revealed.
 */
function expectCheater({ value, data }: Pick<ChannelSnapshot, 'value' | 'data'>): void {
  const { lifecycle } = value;
  if (typeof lifecycle !== 'object' || !('closing' in lifecycle) || lifecycle.closing !== 'revoked') return;
  const { fundingSpend, ending } = data;
  const number = fundingSpend && revokedNumberOf(data, readSpend(fundingSpend.transaction));
  if (number === undefined || ending?.commitmentNumber !== number)
    throw unproven('no revoked commitment shows that the peer cheated');
}

const unproven = (reason: string): AuditError =>
  new AuditError('audit_checkpoint', `the first checkpoint proves nothing: ${reason}`);
