/** BOLT 3, "Appendix G: Dual Funded Transaction Test Vectors", has two nodes build one transaction. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { fromString } from 'uint8arrays/from-string';
import { beforeEach, describe, expect, it } from 'vitest';
import {
  newConstruction,
  unsignedTransaction,
  type Addition,
  type Construction,
  type SpentOutput,
} from '../../machines/interactive/construction.ts';
import {
  interactiveMachine,
  type InteractiveEffect,
  type InteractiveEvent,
  type InteractiveState,
} from '../../machines/interactive/interactive.machine.ts';
import { decodeWitness, encodeWitness, signsAll } from '../../machines/interactive/witnesses.ts';
import { stepOnce, type Stepped } from '../../machines/payment/stepping.ts';
import { hexOf } from '../../protocols/hex.ts';
import { boltVectors, NO_VECTORS } from '../harness/public-vectors.ts';

const vector = boltVectors('bolt03-dual-funding.json');

type Role = 'opener' | 'accepter';
type Side = Stepped<InteractiveState, Construction, InteractiveEffect>;

const bytes = (hex: string): Uint8Array => fromString(hex, 'hex');
const channelId = new Uint8Array(32);

function inputOf(role: Role): Addition {
  const { serial_id, prevtx_vout: prevtxVout, sequence } = vector[role].input;
  const prevtx = bytes(vector.parent_tx);
  return { type: 'tx_add_input', channelId, serialId: BigInt(serial_id), prevtx, prevtxVout, sequence };
}

const outputOf = ({ serial_id, sats, script }: typeof vector.opener.change): Addition => ({
  type: 'tx_add_output',
  channelId,
  serialId: BigInt(serial_id),
  sats: BigInt(sats),
  script: bytes(script),
});

const step = ({ state, data }: Pick<Side, 'state' | 'data'>, event: InteractiveEvent): Side =>
  stepOnce(interactiveMachine, state, data, event);

/** The side adds what the vector has, under the vector's serial ids. Its change may be larger by `moreSat`. */
function begin(role: Role, moreSat = 0, sharedInput?: SpentOutput): Side {
  const isInitiator = role === 'opener';
  const terms = {
    channelId,
    isInitiator,
    feeratePerKw: vector.feerate_per_kw,
    locktime: vector.locktime,
    dustLimitSatoshis: 354n,
    sharedInput,
    sharedOutput: { amountSat: BigInt(vector.funding_output.sats), script: bytes(vector.funding_output.script) },
    remoteContributionSat: BigInt(vector[isInitiator ? 'accepter' : 'opener'].funding_satoshis),
  };
  const { change } = vector[role];
  const outputs = [{ ...change, sats: change.sats + moreSat }, ...(isInitiator ? [vector.funding_output] : [])];
  const unsent = [inputOf(role), ...outputs.map(outputOf)];
  return step({ state: 'agreed', data: { ...newConstruction(terms, [], []), unsent } }, { type: 'begin' });
}

/** Lets the two take turns until one has no answer. Returns the opener and the accepter. */
function build(opener: Side, accepter: Side): [Side, Side] {
  const sides: [Side, Side] = [opener, accepter];
  for (let turn = 0; ; turn = 1 - turn) {
    const [message] = sides[turn]!.effects;
    if (message === undefined) return sides;
    sides[1 - turn] = step(sides[1 - turn]!, message);
  }
}

describe('the interactive transaction of BOLT 3', () => {
  beforeEach(({ skip }) => skip(vector === undefined, NO_VECTORS));

  it('is built by both sides, byte for byte', () => {
    for (const { state, data } of build(begin('opener'), begin('accepter'))) {
      const transaction = unsignedTransaction(data);
      expect([state, transaction.toHex(), transaction.getId()]).toEqual(['complete', vector.unsigned_tx, vector.txid]);
    }
  });

  it('is completed by the witnesses as tx_signatures carries them', () => {
    const transaction = Transaction.fromHex(vector.unsigned_tx);
    for (const [index, { witness_data }] of [vector.accepter, vector.opener].entries()) {
      const items = decodeWitness(bytes(witness_data))!;
      expect([hexOf(encodeWitness(items)), signsAll(items)]).toEqual([witness_data, true]);
      transaction.setWitness(index, items);
    }
    expect(transaction.toHex()).toBe(vector.signed_tx);
  });

  it('fails if the accepter pays less than its 395 weight units cost', () => {
    const [{ state, data }] = build(begin('opener'), begin('accepter', 2));
    expect([state, data.failure]).toEqual(['failed', 'expected a fee of at least 99 sat for your part, got 98']);
  });

  it.each([
    ['opener', 'accepter'],
    ['accepter', 'opener'],
  ] as const)('fails if the %s shows the funding transaction as its own prevtx', (liar, victim) => {
    const parent = Transaction.fromHex(vector.parent_tx);
    const outputIndex = vector[liar].input.prevtx_vout;
    const { value: amountSat, script } = parent.outs[outputIndex]!;
    const funding = { txid: parent.getHash(), outputIndex, amountSat, script };
    const { state, data } = step(begin(victim, 0, funding), inputOf(liar));
    expect([state, data.failure]).toEqual(['failed', 'expected the funding output as the shared input only']);
  });
});
