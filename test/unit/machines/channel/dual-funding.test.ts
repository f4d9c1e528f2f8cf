import { describe, expect, it } from 'vitest';
import { channelIdOfBasepoints } from '../../../../machines/channel/opening/channel-id.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bumpCommand } from '../../../harness/channel/approvals.ts';
import { ChannelPair, confirm, fundingDepth, type PairOptions, type Party } from '../../../harness/channel/pair.ts';
import { complaintsOf, hear, talk, talkAgain, tamper } from '../../../harness/channel/splices.ts';

/** Alice opens with 1,000,000 sat and Bob adds 500,000. They talk until the message that `until` names. */
function opening(until?: string, options: PairOptions = {}): ChannelPair {
  const pair = new ChannelPair({ contributionSat: 500_000n, ...options });
  pair.alice.send({ type: 'open', pushMsat: 0n });
  talk(pair, until);
  return pair;
}

function replacing(until?: string): ChannelPair {
  const pair = opening();
  pair.alice.send(bumpCommand(pair.alice, 1_300));
  talk(pair, until);
  return pair;
}

const numAttempts = ({ data }: Party): number | undefined => data.openingAttempts?.length;
const reasonOf = (party: Party): string | undefined => party.told('channelAbandoned')[0]?.failure.reason;

describe('the opening of a dual-funded channel', () => {
  it('gives each side its amount, the reserve of the whole, and the id of the two basepoints', () => {
    const pair = opening();
    confirm(pair, 3);
    const { data } = pair.bob;
    const [low, high] = [data.local, data.remote!]
      .map((side) => Buffer.from(side.revocationBasepoint))
      .sort(Buffer.compare);
    expect(data.channelId).toEqual(sha256(Buffer.concat([low!, high!])));
    expect(channelIdOfBasepoints(low!)).toEqual(sha256(Buffer.concat([new Uint8Array(33), low!])));
    expect([data.toLocalMsat, data.toRemoteMsat, data.local.channelReserveSatoshis]).toEqual([
      500_000_000n,
      1_000_000_000n,
      15_000n,
    ]);
    expect([pair.bob.state('lifecycle'), pair.bob.state('funding'), numAttempts(pair.bob)]).toEqual([
      'normal',
      'single',
      undefined,
    ]);
  });

  it('has the accepter send tx_signatures first, even if its inputs are worth more', () => {
    const pair = new ChannelPair({ contributionSat: 5_000_000n });
    pair.alice.send({ type: 'open', pushMsat: 0n });
    expect(talk(pair).filter((line) => line.endsWith('tx_signatures'))).toEqual([
      'bob tx_signatures',
      'alice tx_signatures',
    ]);
  });

  it('waits for the depth of its own policy, whatever the accepter asks', () => {
    const pair = opening(undefined, { policies: { bob: { minimumDepth: 1 } } });
    confirm(pair, 2);
    expect(pair.alice.data.localReady).toBe(false);
  });

  it.each([
    [{ fundingSatoshis: 16_000_000n }, 'a capacity of at most'],
    [{ toSelfDelay: 5_000 }, 'to_self_delay'],
    [{ type: 'accept_channel', channelReserveSatoshis: 10_000n }, 'accept_channel does not belong'],
    [{ type: 'tx_abort', data: Buffer.from('no thanks') }, 'no thanks'],
  ] as const)('ends if the answer has %o', (changes, reason) => {
    const pair = opening('bob accept_channel2');
    tamper(pair.bob, { channelId: pair.alice.data.temporaryChannelId, ...changes } as never);
    pair.deliverOne(pair.bob);
    expect([pair.alice.state('lifecycle'), reasonOf(pair.alice)]).toEqual([
      'abandoned',
      expect.stringContaining(reason),
    ]);
  });

  it('is refused for the faults of the first protocol', () => {
    const pair = opening('alice open_channel2');
    tamper(pair.alice, { dustLimitSatoshis: 100n });
    talk(pair);
    expect(reasonOf(pair.bob)).toContain('dust_limit_satoshis');
  });

  it('is aborted if the opener could not pay above its reserve', () => {
    const pair = opening(undefined, { fundingSatoshis: 20_000n, contributionSat: 1_900_000n });
    for (const party of [pair.alice, pair.bob]) expect(reasonOf(party)).toContain('for its reserve and the commitment');
  });

  it.each(['tx_remove_input', 'tx_remove_output'])('is aborted for a %s that names nothing', (type) => {
    const pair = opening('alice tx_complete');
    hear(pair.bob, { type, serialId: 2n });
    expect(reasonOf(pair.bob)).toContain('not in the transaction');
  });

  it('signs no coin for a wrong signature of its commitment', () => {
    const pair = opening('alice commitment_signed');
    tamper(pair.alice, { signature: new Uint8Array(64).fill(1) });
    pair.deliverOne(pair.alice);
    expect([pair.bob.state('lifecycle'), pair.bob.told('sendSpliceSignatures')]).toEqual(['abandoned', []]);
  });

  it('is forgotten after an error before our signatures, and remembered after them', () => {
    const [before, after] = [opening('alice commitment_signed'), opening('alice tx_signatures')];
    for (const { bob } of [before, after]) hear(bob, { type: 'error', data: Buffer.from('gone') });
    expect([before.bob.state('lifecycle'), reasonOf(before.bob)]).toEqual(['abandoned', 'the peer says: “gone”']);
    expect([after.bob.state('lifecycle'), after.bob.told('broadcastCommitment')]).toEqual(['failed', []]);
  });
});

describe('the replacement of a dual funding', () => {
  it('must spend a coin of the attempt before it', () => {
    const pair = opening(undefined, { contributionSat: 0n });
    const other = { signer: pair.bob.signer, contributionSat: 1_000_000n };
    pair.alice.send(bumpCommand(other, 1_300));
    talk(pair);
    expect([numAttempts(pair.bob), complaintsOf(pair.bob)[0]]).toEqual([
      1,
      expect.stringContaining('an input of each earlier'),
    ]);
  });

  it.each([
    [{ fundingOutputContribution: 100_000n }, 'about 1000000 sat as before'],
    [{ fundingOutputContribution: -1n }, 'no negative contribution'],
    [{ feerate: 1_020 }, 'a feerate of at least 1041'],
  ])('is declined with %o', (changes, reason) => {
    const pair = replacing('alice tx_init_rbf');
    tamper(pair.alice, changes);
    talk(pair);
    expect([pair.alice.state('funding'), pair.alice.told('spliceFailed')[0]?.reason]).toEqual([
      'pending',
      expect.stringContaining(reason),
    ]);
  });

  it('cannot take the channel far below the least funding', () => {
    const pair = opening(undefined, { contributionSat: 0n });
    pair.alice.send(bumpCommand({ signer: pair.alice.signer, contributionSat: 5_000n }, 1_300));
    talk(pair);
    expect([numAttempts(pair.bob), complaintsOf(pair.bob)[0]]).toEqual([1, expect.stringContaining('about 20000 sat')]);
  });

  it.each(['alice tx_init_rbf', 'bob commitment_signed'])('can be given up before %s arrives', (until) => {
    const pair = replacing(until);
    pair.alice.send({ type: 'abortSplice', reason: 'too slow' });
    talk(pair);
    talkAgain(pair);
    expect(numAttempts(pair.alice)).toBe(1);
    for (const party of [pair.alice, pair.bob])
      party.send({ type: 'attemptConfirmed', txid: pair.alice.data.funding!.txid });
    confirm(pair, 3);
    expect([pair.alice.state('lifecycle'), pair.bob.state('lifecycle')]).toEqual(['normal', 'normal']);
  });

  it.each(['bob tx_ack_rbf', 'bob commitment_signed', undefined])(
    'ends before %s arrives if a block holds an attempt that the node has lost',
    (until) => {
      const pair = replacing(until);
      const { alice } = pair;
      const { depth: _depth, ...place } = fundingDepth(pair, 1);
      const funding = { txid: new Uint8Array(32).fill(7), outputIndex: 1 };
      alice.send({ ...place, type: 'fundingFound', funding });
      expect(['lifecycle', 'connection', 'funding'].map((region) => alice.state(region as 'funding'))).toEqual([
        'fallenBehind',
        'refusing',
        'single',
      ]);
      expect(alice.data).toMatchObject({ funding, confirmation: { depth: 1 }, localSignatures: undefined });
      expect(alice.told('broadcastCommitment')).toEqual([]);
    },
  );

  it('is declined by a side that has signed one which its peer has given up', () => {
    const pair = replacing('bob commitment_signed');
    pair.deliverOne(pair.alice);
    pair.bob.outbox = [];
    pair.alice.send({ type: 'abortSplice', reason: 'too slow' });
    talk(pair);
    pair.alice.send(bumpCommand(pair.alice, 1_600));
    talk(pair);
    expect([pair.bob.state('funding'), pair.alice.told('spliceFailed').at(-1)?.reason]).toEqual([
      'signing.signedFirst',
      expect.stringContaining('have not all arrived'),
    ]);
  });

  it("ends at the peer's shutdown, which is answered once the funding is deep", () => {
    const pair = replacing('alice tx_init_rbf');
    const { alice, bob } = pair;
    const sent = () =>
      alice
        .told('send')
        .map(({ message }) => message.type)
        .slice(-2);
    hear(alice, { type: 'shutdown', scriptpubkey: bob.data.localShutdownScript });
    hear(alice, { type: 'tx_abort', data: new Uint8Array() });
    expect(sent()).toEqual(['tx_init_rbf', 'tx_abort']);
    alice.send(fundingDepth(pair, 3));
    expect(sent()).toEqual(['tx_abort', 'shutdown']);
  });

  it('leaves a failed channel a commitment on the attempt that confirms', () => {
    const pair = replacing();
    const { bob } = pair;
    const { txid } = bob.data.openingAttempts![0]!.funding;
    bob.send({ type: 'forceClose' });
    bob.send({ type: 'attemptConfirmed', txid });
    for (const depth of [1, 3]) bob.send(fundingDepth(pair, depth));
    expect(bob.told('broadcastCommitment').map(({ commitment }) => commitment.parameters.fundingTxid)).toEqual([txid]);
    expect([numAttempts(bob), bob.state('funding')]).toEqual([undefined, 'single']);
  });

  it('keeps the peer from making us revoke the commitment that the other attempts have', () => {
    const pair = replacing();
    const { alice, bob } = pair;
    const point = alice.signer.channel(0).perCommitmentPoint(1);
    hear(bob, { type: 'shutdown', scriptpubkey: alice.data.localShutdownScript });
    hear(bob, { type: 'tx_init_rbf', locktime: 100, feerate: 2_000, fundingOutputContribution: 1_000_000n });
    hear(bob, { type: 'tx_abort', data: new Uint8Array() });
    hear(bob, { type: 'channel_ready', secondPerCommitmentPoint: point });
    hear(bob, { type: 'update_fee', feeratePerKw: 1_100 });
    hear(bob, { type: 'commitment_signed', signature: new Uint8Array(64).fill(1), htlcSignatures: [] });
    expect([bob.told('sendRevocation'), complaintsOf(bob, ['warning'])]).toEqual([
      [],
      [expect.stringContaining('expected channel_ready before')],
    ]);
  });
});
