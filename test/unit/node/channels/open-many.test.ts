// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { faultsOf, journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE, Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { attempt } from '../../../harness/mesh/adversity.ts';

const PEERS = ['bob', 'carol', 'dave'] as const;
const AMOUNT_SAT = 1_000_000n;
const FUNDS_SAT = COIN_SAT * BigInt(COINS_PER_NODE);

interface Party {
  readonly mesh: Mesh;
  readonly alice: MeshNode;
  readonly peers: readonly MeshNode[];
}

/** Alice is connected to three peers. Carol may have rules of her own. */
async function gather(seed: string, minFundingSatoshis?: bigint): Promise<Party> {
  const policyOf = (name: string) => (name === 'carol' && minFundingSatoshis ? { minFundingSatoshis } : {});
  const mesh = await Mesh.create({ seed, nodes: ['alice', ...PEERS], policyOf });
  const alice = mesh.named('alice');
  const peers = PEERS.map((name) => mesh.named(name));
  for (const peer of peers) await mesh.outcome(mesh.connect(alice, peer));
  return { mesh, alice, peers };
}

function open({ alice, peers }: Party, pushMsat = 7_000n): Promise<readonly LiveChannel[]> {
  const terms = { pushMsat, announce: true, fundingFeeratePerKw: 1_000, feeratePerKw: 1_000 };
  return alice.node.opener.open(
    peers.map(({ nodeId }, place) => ({ nodeId, amountSat: AMOUNT_SAT * BigInt(place + 1), ...terms })),
  );
}

const fundings = ({ node }: MeshNode): string[] =>
  [...node.channels.all()].map(({ data: { funding } }) => Buffer.from(funding?.txid ?? []).toString('hex'));

/** Nothing is left of the batch, and all coins are free. */
function expectNone({ mesh, alice }: Party): void {
  expect([...alice.node.channels.all()]).toEqual([]);
  expect(alice.node.wallet.balance()).toMatchObject({ confirmedSat: FUNDS_SAT, reservedSat: 0n, unconfirmedSat: 0n });
  expect([mesh.chain.hasUnconfirmed, alice.broadcasts.size]).toEqual([false, 0]);
}

/** Errors to peers belong to it. */
const others = (faults: readonly string[]): string[] => faults.filter((fault) => !fault.includes('sends error'));

describe('channels that are opened together', () => {
  it('share one transaction, and their journals hold', async () => {
    const party = await gather('together');
    const { mesh, alice, peers } = party;
    await attempt(mesh, async () => {
      const opened = await mesh.outcome(open(party));
      expect(opened.map(({ nodeId }) => nodeId)).toEqual(peers.map(({ nodeId }) => nodeId));
      expect(alice.broadcasts.size).toBe(1);
      expect(new Set(fundings(alice)).size).toBe(1);
      await mesh.settle();
      expect(opened.map(({ isUsable, data }) => [isUsable, data.fundingSatoshis])).toEqual([
        [true, AMOUNT_SAT],
        [true, 2n * AMOUNT_SAT],
        [true, 3n * AMOUNT_SAT],
      ]);
      expect(faultsOf(mesh)).toEqual([]);
      expect(journalFaults(mesh)).toEqual([]);
    });
  });

  it('all come to nothing if one peer refuses, and the error names it', async () => {
    const party = await gather('refused', 5_000_000n);
    const [bob, carol, dave] = party.peers.map(({ nodeId }) => nodeId);
    await attempt(party.mesh, async () => {
      const error = await party.mesh.outcome(open(party).catch((reason: unknown) => reason));
      expect(error).toMatchObject({
        code: 'open_failed',
        message: expect.stringMatching(
          new RegExp(`^none of the 3 channels was opened: ${carol}: .*funding of 5000000`),
        ),
        details: {
          channels: [
            { peer: bob, reason: expect.stringContaining('another channel') },
            { peer: carol, reason: expect.stringContaining('funding of 5000000') },
            { peer: dave, reason: expect.stringContaining('another channel') },
          ],
        },
      });
      await party.mesh.settle();
      expectNone(party);
      expect(others(faultsOf(party.mesh))).toEqual([]);
    });
  });

  it.each(['accept_channel', 'funding_signed'])('are all cancelled if a %s is lost with its link', async (lost) => {
    const party = await gather(`lost ${lost}`);
    const { mesh, alice } = party;
    const carol = mesh.named('carol');
    let isLost = false;
    carol.loses = (type) => (isLost ||= type === lost);
    await attempt(mesh, async () => {
      const error = open(party).catch((reason: unknown) => reason);
      await mesh.until('the message is lost', () => isLost);
      carol.loses = () => false;
      // The others get on as far as they can.
      await mesh.runFor(1_000);
      mesh.cut(alice, carol);
      expect(await mesh.outcome(error)).toMatchObject({ message: expect.stringContaining('the connection was lost') });
      await mesh.settle();
      expectNone(party);
      expect(others(faultsOf(mesh))).toEqual([]);
    });
  });

  it.each([[['carol']], [PEERS]])("come to nothing with %j if carol's signature is wrong", async (names) => {
    const { mesh, alice } = await gather('wrong signature');
    const party = { mesh, alice, peers: names.map((name) => mesh.named(name)) };
    const { opener } = alice.node;
    const signed = opener.signed.bind(opener);
    vi.spyOn(opener, 'signed').mockImplementation((channel, message, ...rest) => {
      const flip = Number(channel.nodeId === mesh.named('carol').nodeId);
      const signature = message.signature.map((byte, at) => (at === 63 ? byte ^ flip : byte));
      signed(channel, { ...message, signature }, ...rest);
    });
    await expect(mesh.outcome(open(party))).rejects.toMatchObject({
      code: 'open_failed',
      message: expect.stringMatching(/commitment 0: .*signature/),
    });
    await mesh.runFor(1_000);
    expectNone(party);
  });

  it('blame the peer that falls silent, and no other', async () => {
    const party = await gather('silent');
    const carol = party.mesh.named('carol');
    carol.loses = (type) => type === 'funding_signed';
    const error = await party.mesh.outcome(open(party).catch((reason: unknown) => reason));
    expect(error).toMatchObject({
      message: `none of the 3 channels was opened: ${carol.nodeId}: the peer did not go on with the opening in time`,
    });
    await party.mesh.runFor(1_000);
    expectNone(party);
  });

  it('can be opened after any number of failures, also with peers that had signed', async () => {
    const party = await gather('stubborn');
    const { mesh } = party;
    const carol = mesh.named('carol');
    carol.loses = (type) => type === 'funding_signed';
    for (let failures = 0; failures < 5; failures += 1)
      await expect(mesh.outcome(open(party, 0n))).rejects.toThrow('did not go on with the opening in time');
    carol.loses = () => false;
    expect(await mesh.outcome(open(party, 0n))).toHaveLength(PEERS.length);
  });

  it('are not begun while a peer is offline, and the error names all of these', async () => {
    const party = await gather('offline');
    const [, carol, dave] = party.peers;
    for (const peer of [carol!, dave!]) party.mesh.cut(party.alice, peer);
    await party.mesh.runFor(1_000);
    await expect(party.mesh.outcome(open(party))).rejects.toMatchObject({
      code: 'open_peer_offline',
      message: `${carol!.nodeId}, ${dave!.nodeId} are not connected: connect to them first`,
    });
    expectNone(party);
  });

  it('say once what the wallet lacks', async () => {
    const party = await gather('poor');
    await party.mesh.outcome(open(party));
    const error = await party.mesh.outcome(open(party).catch((reason: unknown) => reason));
    expect(error).toMatchObject({
      message: expect.stringMatching(/^none of the 3 channels was opened: the wallet can spend [\d\s]+ sat[^;]*$/),
    });
  });

  it.each(['alice', 'carol'])('are all there or none, wherever the process of %s ends', async (victim) => {
    const outcomes = new Set<number>();
    for (let boundary = 1; ; boundary += 1) {
      const party = await gather(`the end of ${victim}`);
      const { mesh, alice } = party;
      const process = mesh.named(victim);
      const before = process.mishaps.crashes;
      await attempt(mesh, async () => {
        process.crashAfter(boundary);
        // Nobody is left to answer where Alice's own process ends.
        open(party).catch(() => {});
        await mesh.runFor(200);
        mesh.mend();
        await mesh.runFor(5_000);
        await mesh.settle();
        const count = new Set([...alice.node.channels.all()].map(({ index }) => index)).size;
        outcomes.add(count);
        expect([0, PEERS.length], `boundary ${boundary}`).toContain(count);
        if (count === 0) expectNone(party);
        expect(others(faultsOf(mesh)), `boundary ${boundary}`).toEqual([]);
      });
      if (process.mishaps.crashes === before) break;
    }
    expect([...outcomes].sort()).toEqual([0, PEERS.length]);
  });
});
