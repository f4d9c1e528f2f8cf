import type { StreamSigner } from '../../bitcoin/keys/signer-api.ts';
import type { BackupStream } from '../backup/backup-stream.ts';
import { isEnded, type PayerStream, type Stream } from './stream.ts';

/**
 * Whether the stream channel belongs in the backup. We back up an outgoing stream channel until it reaches a final
 * state, because until then it may still return funds to us.
 */
export const isBackedUp = (stream: Stream): stream is PayerStream => stream.role === 'payer' && !isEnded(stream);

export function toBackup({ channelIndex, terms, payee, payeeSalt, ...stream }: PayerStream): BackupStream {
  const { outpoint: funding, capacitySat, expiryHeight, payeeKey } = terms;
  const { openedAtHeight, createdAtMs } = stream;
  return {
    channelIndex,
    funding,
    capacitySat,
    expiryHeight,
    payee,
    payeeKey,
    payeeSalt,
    openedAtHeight,
    createdAtMs,
  };
}

/**
 * Rebuilds a stream channel's record from a backup. The channel starts in the state `funding`, and reaches its actual
 * state when we rescan the chain.
 */
export function fromBackup(backup: BackupStream, signer: Pick<StreamSigner, 'payerKeys'>): PayerStream {
  const { channelIndex, funding: outpoint, capacitySat, expiryHeight, payeeKey, ...rest } = backup;
  return {
    ...rest,
    role: 'payer',
    channelIndex,
    terms: { outpoint, capacitySat, expiryHeight, payeeKey, ...signer.payerKeys(channelIndex) },
    state: 'funding',
    data: { spentHeight: undefined, returned: undefined },
    confirmedHeight: undefined,
    spend: undefined,
    funding: undefined,
    tokenId: undefined,
    sweptHeight: undefined,
  };
}
