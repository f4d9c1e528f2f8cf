import { equals } from 'uint8arrays';
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { closingRequest } from '../../../machines/channel/closing.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { isSignedByPeer } from '../../../machines/channel/simple-close-rules.ts';
import { revokedNumberOf } from '../../../machines/channel/spending.ts';
import { closingSignedByRemote } from '../../../machines/commitment/closing-transaction.ts';
import { isSettled, isStateOf } from '../../../machines/htlc/htlc-states.ts';
import type { HtlcRow } from '../../../machines/htlc/htlc-table.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { AuditError } from './errors.ts';
import { readSpend } from './spend.ts';

/**
 * Checks the first checkpoint of a journal that was cut short. The journal then begins with its node's own statement of
 * the channel's state. The peer's signatures and hashes must prove all of it that they can; the report names the rest
 * (see `report.ts`). Throws `AuditError`.
 */
export function expectProven({ value, data, htlcs }: ChannelSnapshot): void {
  // If a channel was restored from a backup, nobody has signed its balances or HTLCs.
  if (!data.isRecovered && data.localSignatures === undefined)
    throw unproven('it lacks the peer’s signature of the latest commitment');
  if (data.isRecovered && (data.localSignatures !== undefined || htlcs.length > 0))
    throw unproven('a channel that came back from a backup knows of no commitment');
  const seen = new Set<string>();
  for (const row of htlcs) {
    const { direction, id } = row.details;
    if (seen.size === seen.add(`${direction} ${id}`).size) throw unproven(`there are two ${direction} HTLCs ${id}`);
    expectLive(row, data);
  }
  expectAgreedClosing(data);
  expectCheater({ value, data });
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
    throw unproven(`${name} is ${state}, and its end is ${removal?.kind ?? 'not there'}`);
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
