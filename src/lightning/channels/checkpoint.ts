import { localCommitment, remoteCommitment } from '../../../machines/channel/commitments/requests.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { onEachOpening } from '../../../machines/channel/dual-funding/funding-views.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import { onEachFunding } from '../../../machines/channel/splice/funding-views.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { secretStoreOf, type SecretStore } from '../../../machines/commitment/secrets.ts';
import { verifyCommitmentSignatures } from '../../../machines/commitment/signatures.ts';
import type { HtlcTable } from '../../../machines/htlc/htlc-table.ts';
import { ReplayError } from './journal-keys.ts';

/** Returns the per-commitment points of our current and next commitments, for a checkpoint. */
export function pointsOf(
  { localCommitmentNumber }: ChannelData,
  pointOf: (commitmentNumber: number) => Uint8Array | undefined,
): Readonly<Record<string, Uint8Array>> {
  const numbers = [localCommitmentNumber, localCommitmentNumber + 1];
  return Object.fromEntries(
    numbers.flatMap((number) => {
      const point = pointOf(number);
      return point === undefined ? [] : [[number, point]];
    }),
  );
}

/**
 * Returns an effect that signs the latest remote commitment again. A journal checkpoint includes the resulting
 * signatures, so that the checkpoint can be verified without earlier entries. Returns undefined if the channel has no
 * signed commitment.
 */
export function repeatedSignature(
  data: ChannelData,
  htlcs: HtlcTable,
): Extract<ChannelEffect, { type: 'sendSigned' }> | undefined {
  if (data.localSignatures === undefined) return undefined;
  return { type: 'sendSigned', message: 'commitment_signed', commitment: remoteCommitment(negotiated(data), htlcs) };
}

/** Returns how many of our revocation secrets the journal has. It has none if a validating signer holds the keys. */
export const journaledSecrets = ({ signing, localCommitmentNumber }: ChannelData): number =>
  signing === 'remote' ? 0 : localCommitmentNumber;

/**
 * Throws unless each side's store of revocation secrets has exactly the expected indexes. The expected indexes depend
 * on how many commitments that side has revoked. The secrets themselves are verified when later journal entries are
 * replayed.
 */
export function expectSecretsInPlace(data: ChannelData, revokedSecrets: SecretStore): void {
  const { remoteRevocations, remoteSecrets } = data;
  const isInPlace = (store: SecretStore, count: number): boolean => {
    const due = secretStoreOf(count, () => new Uint8Array(32));
    return store.length === due.length && due.every(({ index }, position) => store[position]?.index === index);
  };
  if (isInPlace(revokedSecrets, journaledSecrets(data)) && isInPlace(remoteSecrets, remoteRevocations)) return;
  throw new ReplayError("the checkpoint's secrets do not match the revoked commitments");
}

/** Throws if the peer's signatures for our latest commitment are wrong. A channel without signatures passes. */
export function expectLatestSigned(
  data: ChannelData,
  htlcs: HtlcTable,
  pointOf: (commitmentNumber: number) => Uint8Array | undefined,
): void {
  const candidates = data.localSignatures === undefined ? [] : onEachFunding(negotiated(data));
  const point = (number: number): Uint8Array => {
    const known = pointOf(number);
    if (known === undefined) throw new ReplayError(`the checkpoint lacks the point of commitment ${number}`);
    return known;
  };
  for (const channel of [...candidates, ...onEachOpening(data)]) {
    if (channel.localSignatures === undefined) continue;
    const { parameters, commitmentNumber, keys, spec } = localCommitment(channel, htlcs, point, 'latest');
    const { signature, htlcSignatures } = channel.localSignatures;
    const built = buildCommitment(parameters, commitmentNumber, keys, spec);
    const wrong = verifyCommitmentSignatures(built, signature, htlcSignatures);
    if (wrong !== undefined) throw wrong;
  }
}
