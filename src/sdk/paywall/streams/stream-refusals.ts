/** Why a stream channel does not pay for a request. */
import { hexOf } from '../../../../protocols/hex.ts';
import type { StreamState } from '../../../../protocols/http402/stream-method.ts';
import { Refusal } from '../admission/refusal.ts';
import type { StreamAccount } from '../credit/stream-account.ts';
import type { StreamOffer } from './node-terms.ts';

/** The client should forget the channel. The payer gets its money back at the expiry, or before. */
export const unknownChannel = (): Refusal =>
  new Refusal('session/channel-not-found', 'This server has no such channel. Pay in another way.');

export const wrongSignature = (): Refusal =>
  new Refusal(
    'verification-failed',
    'The payer’s signature is not valid for this total, or the total exceeds the channel’s funds.',
  );

export const notThePayer = (): Refusal =>
  new Refusal(
    'verification-failed',
    'Only the payer of this channel may use it, and the credential has no keyProof of that payer. Upgrade the program that pays.',
  );

/** `offer` says on which chain the funding waits. Blocks of a test chain come when somebody asks for them. */
export const unconfirmed = (offer: StreamOffer | undefined): Refusal =>
  new Refusal(
    'session/unconfirmed',
    'The channel cannot pay yet. It needs more confirmations, or this server must first check it with its node.',
    {
      retrySeconds: offer?.network === 'regtest' ? 1 : 30,
    },
  );

export const closes = (account: StreamAccount): Refusal =>
  new Refusal('session/closing', 'This channel is closing, and pays for nothing more.', { more: standingOf(account) });

export const insufficient = (account: StreamAccount): Refusal =>
  new Refusal('payment-insufficient', 'The total that you signed does not cover this request.', {
    more: standingOf(account),
  });

export const notWhatWasSpent = (account: StreamAccount): Refusal =>
  new Refusal(
    'verification-failed',
    `A channel must close with the total that was spent: sign ${account.spentMsat} msat.`,
    {
      more: standingOf(account),
    },
  );

/**
 * Says how far the channel is, so that a client that lost its memory can go on. Only the payer may see this: who has the
 * signature can spend what is left of the total.
 */
export const standingOf = ({ channel, latest, spentMsat }: StreamAccount): StreamState => ({
  channel,
  totalMsat: String(latest.totalMsat),
  signature: hexOf(latest.signature),
  spentMsat: String(spentMsat),
});
