import { Transaction } from 'bitcoinjs-lib';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import type { Sat } from '../../protocols/units.ts';
import type { NegotiatedChannel } from '../channel/data.ts';
import { formatOf } from '../channel/opening/channel-type.ts';
import { basepointsOf } from '../channel/resolution/spending.ts';
import { obscureCommitmentNumber } from '../commitment/commitment-number.ts';
import { deriveCommitmentKeys } from '../commitment/keys.ts';
import { p2wsh, toLocalScript } from '../commitment/scripts.ts';
import { lookupSecret, secretIndex } from '../commitment/secrets.ts';

/**
 * The `to_local` amount of the dummy commitment with which we test a watchtower. The amount is large enough to be worth
 * a penalty transaction at any feerate.
 */
export const DRILL_SAT: Sat = 1_000_000n;

/**
 * Builds a dummy revoked commitment for testing a watchtower. The dummy encodes `commitmentNumber`, and its only output
 * uses the `to_local` script of the real commitment. The dummy is unsigned, so it can never confirm. Throws
 * `RangeError` if the peer has not revoked `commitmentNumber`.
 */
export function madeUpCommitment(channel: NegotiatedChannel, commitmentNumber: number): Transaction {
  const { funding, local, remote, remoteSecrets } = channel;
  const secret = lookupSecret(remoteSecrets, secretIndex(commitmentNumber));
  if (funding === undefined || secret === undefined)
    throw new RangeError(`the peer has not revoked commitment ${commitmentNumber}`);
  const keys = deriveCommitmentKeys(formatOf(channel), secp256k1.publicKey(secret), remote, local);
  const { locktime, sequence } = obscureCommitmentNumber(basepointsOf(channel), commitmentNumber);
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.locktime = locktime;
  transaction.addInput(funding.txid, funding.outputIndex, sequence);
  transaction.addOutput(p2wsh(toLocalScript(keys, local.toSelfDelay)), DRILL_SAT);
  return transaction;
}
