import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { statesToRevoke } from '../../../../machines/tower/revoked-state.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import { settle } from '../../../../scripts/bench/audit/channel-ends.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { compareAudits } from '../../../../src/features/audit/compare.ts';
import { auditedChannel, linesOf, more } from '../../../harness/audit/audited-channel.ts';
import {
  addHtlc,
  ChannelPair,
  commitmentOf,
  crossSign,
  reachNormal,
  type Party,
} from '../../../harness/channel/pair.ts';

const HIGH = 5_000;
const warning = (channelId: Uint8Array): Message => ({ type: 'warning', channelId, data: new Uint8Array() });

/**
 * Bob refuses Alice's update_fee: he warns, hangs up, and reads nothing more. `signed` is Bob as he would be had he
 * taken it.
 */
function refusing(pushMsat = 0n): { readonly pair: ChannelPair; readonly signed: Party } {
  const pair = new ChannelPair();
  reachNormal(pair, { pushMsat });
  addHtlc(pair.alice, 10_000_000n);
  pair.alice.send({ type: 'setFeerate', feeratePerKw: HIGH });
  pair.alice.send({ type: 'turnEnded' });
  const other = pair.clone();
  while (other.deliverOne(other.alice));
  pair.alice.send({ type: 'message', message: warning(channelIdOf(pair.alice.data)) });
  pair.disconnect();
  return { pair, signed: other.bob };
}

const txidOf = (bytes: Uint8Array): string => hexOf(Transaction.fromBuffer(bytes).getHash());

/** The `channel_reestablish` of a peer that did not get the last commitment_signed. */
const reestablishOf = ({ data, signer }: Party): Message => ({
  type: 'channel_reestablish',
  channelId: channelIdOf(data),
  nextCommitmentNumber: data.remoteCommitmentNumber,
  nextRevocationNumber: data.localCommitmentNumber,
  yourLastPerCommitmentSecret:
    data.localCommitmentNumber === 0
      ? new Uint8Array(32)
      : signer.channel(0).perCommitmentSecret(data.localCommitmentNumber - 1, data.localCommitmentNumber),
  myCurrentPerCommitmentPoint: data.remoteCurrentPoint!,
});

describe('an update_fee that the peer refuses (BOLT 2, "Updating Fees: update_fee")', () => {
  it('comes again without its feerate, and what was signed with it goes through', () => {
    const { pair } = refusing();
    pair.reconnect();
    crossSign(pair);
    for (const party of [pair.alice, pair.bob]) {
      expect(party.data).toMatchObject({ feeratePerKw: 1_000, feeUpdates: [] });
      expect(party.actor.getSnapshot().context.htlcs.size).toBe(1);
      expect(party.told('disconnect')).toEqual([]);
    }
    expect(pair.alice.data.refusedFeeratePerKw).toBe(HIGH);
  });

  it('gives the towers both txids of the commitment that was signed twice', () => {
    const { pair, signed } = refusing(300_000_000n);
    pair.reconnect();
    const { alice, bob } = pair;
    const held = new Set([commitmentOf(signed)].map(txidOf));
    const noted = new Map<number, string[]>();
    for (const step of [() => {}, () => addHtlc(alice, 5_000_000n, 2)]) {
      step();
      do {
        if (bob.data.localCommitmentNumber === 1) held.add(txidOf(commitmentOf(bob)));
        const { data, htlcs } = alice.actor.getSnapshot().context;
        const states = statesToRevoke(data, htlcs);
        if (states.length > 0)
          noted.set(
            data.remoteRevocations,
            states.map(({ txid }) => hexOf(txid)),
          );
        for (const party of [alice, bob]) party.send({ type: 'turnEnded' });
      } while (pair.deliverOne(alice) || pair.deliverOne(bob));
    }
    expect(held.size).toBe(2);
    expect(new Set(noted.get(1))).toEqual(held);
  });

  it('comes again as it was where only the link was lost', () => {
    const pair = new ChannelPair();
    reachNormal(pair);
    pair.alice.send({ type: 'setFeerate', feeratePerKw: HIGH });
    pair.alice.send({ type: 'turnEnded' });
    pair.disconnect();
    pair.reconnect();
    expect(pair.bob.data.feeratePerKw).toBe(HIGH);
  });

  it('may have been signed all the same: its commitment is known on chain', () => {
    const { pair, signed } = refusing();
    const spent = { type: 'fundingSpent', transaction: commitmentOf(signed), blockHeight: 200, depth: 1 } as const;
    const endings = [() => {}, () => pair.reconnect()].map((then) => {
      then();
      const { alice } = pair.clone();
      alice.send(spent);
      return alice.state('lifecycle');
    });
    expect(endings).toEqual(['closing.remote.next', 'closing.remote.current']);
  });

  it.each<[string, string, (pair: ChannelPair) => void]>([
    [
      'another warning for what took its place',
      'closing.remote.next',
      ({ alice }) => {
        for (const type of ['disconnected', 'connected'] as const) alice.send({ type });
        alice.send({ type: 'message', message: reestablishOf(alice) });
        alice.send({ type: 'message', message: warning(channelIdOf(alice.data)) });
      },
    ],
    [
      'a refusal of the next feerate',
      'closing.remote.current',
      (pair) => {
        pair.reconnect();
        crossSign(pair);
        pair.alice.send({ type: 'setFeerate', feeratePerKw: 2 * HIGH });
        pair.alice.send({ type: 'turnEnded' });
        pair.alice.send({ type: 'message', message: warning(channelIdOf(pair.alice.data)) });
        pair.disconnect();
        pair.alice.send({ type: 'connected' });
        pair.alice.send({ type: 'message', message: reestablishOf(pair.alice) });
      },
    ],
  ])('is still known on chain after %s', (_, lifecycle, then) => {
    const { pair, signed } = refusing();
    then(pair);
    pair.alice.send({ type: 'fundingSpent', transaction: commitmentOf(signed), blockHeight: 200, depth: 1 });
    expect(pair.alice.state('lifecycle')).toBe(lifecycle);
    expect(pair.alice.data.outputs.filter(({ kind }) => kind === 'htlc')).toHaveLength(1);
  });

  it('leaves the audit files of both ends in agreement', () => {
    const ends = auditedChannel(1_000, 2);
    const [alice, bob] = ends;
    alice.turn([{ type: 'setFeerate', feeratePerKw: HIGH }]);
    alice.outbox = [];
    alice.receive([encodeMessage(warning(channelIdOf(alice.channel.data)))]);
    for (const end of ends) end.turn([{ type: 'disconnected' }]);
    for (const end of ends) end.turn([{ type: 'connected' }]);
    settle(ends);
    more(ends, 2, 'later');
    expect([alice, bob].map(({ channel }) => channel.data.feeratePerKw)).toEqual([1_000, 1_000]);
    const files = [linesOf(alice), linesOf(bob)] as const;
    expect(
      compareAudits([(options) => verifyTexts(files[0], options), (options) => verifyTexts(files[1], options)]),
    ).toMatchObject({ agrees: true });
  });
});
