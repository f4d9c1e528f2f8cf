import assert from 'node:assert/strict';
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { expectSigned } from '../../src/features/audit/spend.ts';
import { signedClosing, signedSimpleClose } from '../../src/lightning/channels/channel-wire.ts';
import type { Party } from '../harness/channel/pair.ts';

/** BOLT 3, "Dust Limits". */
const P2WPKH_DUST_SAT = 294n;

/**
 * Returns the mutual closes that a party has broadcast. Each must be valid by Bitcoin's rules, and be known as a mutual
 * close by both sides. A simple close must take its fee from the closer alone.
 */
export function expectCloses(party: Party, peer: Party): Transaction[] {
  const keys = party.keys;
  const simple = party.told('broadcastSimpleClose').map(({ close }) => {
    const transaction = signedSimpleClose(party.data, close, keys);
    const closer = close.terms.closer === 'local' ? party : peer;
    for (const owner of [party, peer]) {
      const paidSat = transaction.outs.find(({ script }) => equals(script, owner.data.localShutdownScript))?.value;
      const dueSat = owner.data.toLocalMsat / 1000n - (owner === closer ? close.terms.feeSatoshis : 0n);
      assert.equal(paidSat, dueSat < P2WPKH_DUST_SAT ? undefined : dueSat);
    }
    return transaction;
  });
  const legacy = party.told('broadcastClosing').map((told) => signedClosing(told.closing, told.remoteSignature, keys));
  const all = [...legacy, ...simple];
  for (const transaction of new Map(all.map((each) => [each.getId(), each.toBuffer()])).values()) {
    for (const owner of [party.clone(), peer.clone()]) {
      owner.send({ type: 'fundingSpent', transaction, blockHeight: 200, depth: 1 });
      assert.equal(owner.state('lifecycle'), 'closing.mutual');
      expectSigned(owner.data);
    }
  }
  return all;
}
