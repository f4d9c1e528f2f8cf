/** Payments on simulated meshes, whose journals have a checkpoint after every 12 entries. */
// @module-tag long
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { sequenceApi } from '../../../../src/api/answers/payments/sequence-api.ts';
import { sequenceOf, type Sequence } from '../../../../src/api/sequence/sequence.ts';
import { isMessage, type Trace } from '../../../../src/api/sequence/trace.ts';
import { gapWords, rowWords } from '../../../../src/api/sequence/words.ts';
import { renderSequence } from '../../../../src/cli/render/sequence.ts';
import { formatMsat } from '../../../../src/common/amounts.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { ChannelReplay } from '../../../../src/lightning/channels/replay.ts';
import { checkFiles } from '../../../../src/web/viewer/check-files.ts';
import { FileApi } from '../../../../src/web/viewer/file-api.ts';
import { FileJournal } from '../../../../src/web/viewer/file-journal.ts';
import { channelOf, loseFrom, mineUntil, tell, usable } from '../../../harness/endings/endings.ts';
import { copyCommitment } from '../../../harness/endings/revoked.ts';
import {
  arrowsOf,
  CAPACITY_MSAT,
  fileOf,
  filesOf,
  lineOfThree,
  meshOf,
  nameIn,
  rest,
  tracesOf,
} from '../../../harness/mesh/sequences.ts';

const dance = (a: string, b: string, update: string): string[] => [
  `${a} ${update} ${b}`,
  `${a} commitment_signed ${b}`,
  `${b} revoke_and_ack ${a}`,
  `${b} commitment_signed ${a}`,
  `${a} revoke_and_ack ${b}`,
];

const threeOf = (mesh: Mesh) => mesh.nodes as readonly MeshNode[] as readonly [MeshNode, MeshNode, MeshNode];

async function ended(mesh: Mesh, begun: Promise<Uint8Array>): Promise<Uint8Array> {
  const hash = await mesh.outcome(begun);
  await rest(mesh);
  return hash;
}

/** Returns the sequence from all nodes. Each of its commitments must add up to the capacity. */
async function whole(mesh: Mesh, hash: Uint8Array): Promise<Sequence> {
  const sequence = sequenceOf(await tracesOf(mesh.nodes, hash), new Set(mesh.nodes.map(({ nodeId }) => nodeId)));
  for (const each of sequence.rows.flatMap(({ commitments }) => commitments))
    expect(each.ownerMsat + each.otherMsat + each.paymentMsat + each.otherHtlcsMsat).toBe(CAPACITY_MSAT);
  return sequence;
}

const outcomesOf = ({ htlcs }: Sequence): string[] => htlcs.map(({ outcome }) => outcome);
const wordsOf = (mesh: Mesh, { rows }: Sequence): string[] =>
  rows.map((row) => rowWords(row, { nameOf: nameIn(mesh), formatMsat }));
const between = (arrows: readonly string[], name: string): string[] => arrows.filter((each) => each.includes(name));

describe('a payment over two channels', () => {
  let mesh: Mesh;
  let alice: MeshNode, bob: MeshNode, carol: MeshNode;
  let hash: Uint8Array;
  beforeAll(async () => {
    mesh = await lineOfThree('sequence');
    [alice, bob, carol] = threeOf(mesh);
    hash = await ended(mesh, mesh.pay(alice, carol, 25_000_001n));
  });

  function expectForwarded(sequence: Sequence): void {
    const arrows = arrowsOf(mesh, sequence);
    expect(arrows.slice(0, 11)).toEqual([
      ...dance('alice', 'bob', 'update_add_htlc'),
      ...dance('bob', 'carol', 'update_add_htlc'),
      'carol update_fulfill_htlc bob',
    ]);
    expect(between(arrows.slice(10), 'alice')).toEqual(dance('bob', 'alice', 'update_fulfill_htlc'));
    expect(between(arrows.slice(10), 'carol')).toEqual(dance('carol', 'bob', 'update_fulfill_htlc'));
    expect(sequence.lanes.map(nameIn(mesh))).toEqual(['alice', 'bob', 'carol']);
  }

  it('has each message once, from both journals, and ends with the balances that the nodes have', async () => {
    const sequence = await whole(mesh, hash);
    expectForwarded(sequence);
    expect([outcomesOf(sequence), sequence.gaps]).toEqual([['paid', 'paid'], []]);
    expect(sequence.rows.map(({ witnesses }) => witnesses.length)).toEqual(Array(20).fill(2));
    expect(wordsOf(mesh, sequence).slice(5, 8)).toEqual([
      'bob offers HTLC 0 of 25\u202f000.001 sat.',
      "bob signs carol's commitment 1, with HTLC 0.",
      'carol revokes its commitment 0, which lacked HTLC 0.',
    ]);
    const held = sequence.rows
      .slice(5, 10)
      .map(({ commitments }) => commitments.map(({ paymentMsat }) => paymentMsat > 0n));
    expect(held).toEqual([
      [false, false],
      [false, true],
      [false, true],
      [true, true],
      [true, true],
    ]);
    const last = sequence.rows.findLast(({ channel }) => channel.nodeIds.includes(carol.nodeId));
    expect(last?.commitments[1]).toMatchObject({ ownerMsat: channelOf(carol, bob).data.toLocalMsat, paymentMsat: 0n });
  });

  it('keeps its order whatever the clocks say, also without the journals of the node that forwards', async () => {
    const traces = await tracesOf(mesh.nodes, hash);
    const clocks: ((trace: Trace, timeMs: number) => number)[] = [
      ({ nodeId }, timeMs) => timeMs - 3_600_000 * mesh.nodes.findIndex((node) => node.nodeId === nodeId),
      ({ nodeId }, timeMs) => (nodeId === bob.nodeId ? timeMs + 3_600_000 : timeMs),
      (_, timeMs) => 2e12 - timeMs,
      () => 0,
    ];
    for (const clock of clocks) {
      const skewed = traces
        .map((trace) => ({
          ...trace,
          steps: trace.steps.map((step) => ({ ...step, timeMs: clock(trace, step.timeMs) })),
        }))
        .reverse();
      expectForwarded(sequenceOf(skewed, new Set()));
      expectForwarded(
        sequenceOf(
          skewed.filter(({ nodeId }) => nodeId !== bob.nodeId),
          new Set(),
        ),
      );
    }
  });

  it('is told by one node for its own channels, with what is missing', async () => {
    const text = renderSequence(await nodeApi(bob.node).sequence({ paymentHash: hexOf(hash).slice(0, 6) }));
    expect(text).toMatch(/ 0 +bob +carol +25\u202f000\.001 sat +paid\n/);
    expect(text).toMatch(/is shown without alice's journal[^]*channels of alice or carol/);
    expectForwarded(sequenceOf(await tracesOf([bob], hash), new Set()));
  });

  it('is the same in audit files, and in one that ends early it is in flight', async () => {
    const files = mesh.nodes.flatMap(filesOf).map((bytes) => new FileApi(new FileJournal(bytes)));
    const traces = await Promise.all(files.map((file) => file.trace(hexOf(hash), file.journal(0, 1).total - 1)));
    expect(traces).toEqual(await tracesOf(mesh.nodes, hash));
    const early = await files[0]!.trace(hexOf(hash), traces[0]!.steps[2]!.sequence);
    expect([early.steps.length, early.htlcs[0]?.outcome]).toEqual([3, 'inFlight']);
    const withEarly = sequenceOf([early, ...traces.slice(1)], new Set());
    expect(withEarly.rows.filter(({ isUnreceived }) => isUnreceived)).toEqual([]);
    expect(withEarly.gaps).toContainEqual(expect.objectContaining({ kind: 'cut', nodeId: alice.nodeId }));
    expect(sequenceOf([early, ...traces, early], new Set())).toEqual(sequenceOf(traces, new Set()));
  });

  it('goes back only after the failure is irrevocable, and the payee tells of it without a record', async () => {
    const sequence = await whole(mesh, await ended(mesh, mesh.probe(alice, carol, 1_000n, true)));
    expect(arrowsOf(mesh, sequence).slice(10)).toEqual([
      ...dance('carol', 'bob', 'update_fail_htlc'),
      ...dance('bob', 'alice', 'update_fail_htlc'),
    ]);
    expect([outcomesOf(sequence), sequence.gaps]).toEqual([['failed', 'failed'], []]);
  });

  it('shares dances with payments in both directions, and still has exactly its own messages', async () => {
    const begun = [1n, 2n, 3n].flatMap((n) => [mesh.pay(alice, carol, n * 700_000n), mesh.pay(carol, alice, n * 900n)]);
    const hashes = await mesh.outcome(Promise.all(begun));
    await rest(mesh);
    const sequences = await Promise.all(hashes.map((each) => whole(mesh, each)));
    for (const { rows } of sequences) expect(rows.map(({ witnesses }) => witnesses.length)).toEqual(Array(20).fill(2));
    expect(sequences.flatMap((each) => wordsOf(mesh, each)).join()).toMatch(/Shared with \d other HTLC/);
  });

  it('shows a message that was lost, and the one that was sent again', async () => {
    const { hasLost } = loseFrom(carol, bob.nodeId, 'update_fulfill_htlc');
    const lost = await mesh.outcome(mesh.pay(alice, carol, 5_000_000n));
    await mesh.until('the preimage is lost', hasLost);
    carol.loses = () => false;
    mesh.cut(bob, carol);
    await rest(mesh);
    mesh.heal(bob, carol);
    await usable(mesh);
    const sequence = await whole(mesh, lost);
    expect(wordsOf(mesh, sequence).filter((words) => /^carol (reveals|loses)/.test(words))).toEqual([
      expect.stringMatching(/preimage.*Not in bob's journal\.$/),
      'carol loses the connection to bob.',
      expect.stringMatching(/preimage.*Sent again\.$/),
    ]);
    expect(outcomesOf(sequence)).toEqual(['paid', 'paid']);
  });

  it('is found among old entries by its records, and what passed while it was held is not replayed', async () => {
    const held = await ended(mesh, mesh.pay(alice, carol, 2_000_000n, {}));
    for (let count = 0; count < 25; count++) await ended(mesh, mesh.pay(alice, carol, 1_000n));
    const briefly = async (of: Uint8Array) =>
      Promise.all(mesh.nodes.map(({ node }) => sequenceApi(node, 2).sequence({ paymentHash: hexOf(of) })));
    const traced = async (of: Uint8Array) => (await briefly(of)).flatMap(({ traces }) => traces);
    expect(await traced(held)).toEqual(await tracesOf(mesh.nodes, held));
    await mesh.outcome(nodeApi(carol.node).settleinvoice({ paymentHash: hexOf(held) }));
    await rest(mesh);
    await ended(mesh, mesh.pay(alice, carol, 1_000n));
    expect(await traced(hash)).toEqual(await tracesOf(mesh.nodes, hash));
    expect((await briefly(hash)).map(({ isSearchWhole }) => isSearchWhole)).toEqual([false, false, false]);
    const steps = vi.spyOn(ChannelReplay.prototype, 'step');
    const traces = await traced(held);
    const numReplayed = steps.mock.calls.length;
    steps.mockRestore();
    expectForwarded(sequenceOf(traces, new Set()));
    expect(traces).toHaveLength(4);
    // Each of the four journals has some 200 entries between the HTLC's beginning and its end.
    expect(numReplayed).toBeLessThan(4 * 50);
  });

  it('says so where a journal has dropped its beginning, or all of it', async () => {
    const held = await ended(mesh, mesh.pay(alice, carol, 2_000_000n, {}));
    for (let count = 0; count < 4; count++) await ended(mesh, mesh.pay(alice, bob, 1_000n));
    for (let round = 0; round < 10; round++) alice.node.channelStore.pruneJournal(channelOf(alice, bob).index, 1);
    const nameOf = nameIn(mesh);
    for (const [each, outcomes] of [
      [held, ['inFlight']],
      [hash, []],
    ] as const) {
      const own = sequenceOf(await tracesOf([alice], each), new Set());
      expect([own.rows, outcomesOf(own)]).toEqual([[], outcomes]);
      expect(gapWords(own.gaps, { nameOf })[0]).toMatch(/^alice's journal of \d+x1x\d begins after the payment did/);
    }
    const sequence = await whole(mesh, hash);
    expectForwarded(sequence);
    expect(wordsOf(mesh, sequence).join()).not.toContain('Not in');
  });
});

describe('a payment with two ways', () => {
  let mesh: Mesh;
  beforeAll(async () => {
    mesh = await meshOf('parts', [
      ['alice', 'bob'],
      ['bob', 'dave'],
      ['alice', 'carol'],
      ['carol', 'dave'],
    ]);
  });

  it('in parts has both, and no part is paid before the last has arrived', async () => {
    const hash = await ended(mesh, mesh.pay(mesh.named('alice'), mesh.named('dave'), 700_000_000n));
    const sequence = await whole(mesh, hash);
    const arrived = sequence.htlcs.filter(
      ({ receiverId, outcome }) => nameIn(mesh)(receiverId) === 'dave' && outcome === 'paid',
    );
    expect(arrived.reduce((sum, { amountMsat }) => sum + amountMsat, 0n)).toBe(700_000_000n);
    expect(sequence.lanes.map(nameIn(mesh)).join()).toMatch(/^alice,(bob,carol|carol,bob),dave$/);
    const firstPaid = sequence.rows.findIndex(({ step }) => step.kind === 'update_fulfill_htlc');
    expect(sequence.rows.findLastIndex(({ step }) => step.added.length > 0)).toBeLessThan(firstPaid);
    expect(sequence.rows.filter(({ witnesses }) => witnesses.length !== 2)).toEqual([]);
  });

  it('in attempts begins the second once the first has failed, also if the clocks differ', async () => {
    const [dave, alice] = [mesh.named('dave'), mesh.named('alice')];
    const tried = await whole(mesh, await ended(mesh, mesh.pay(dave, alice, 1_000_000n)));
    mesh.cut(mesh.named(nameIn(mesh)(tried.lanes[1]!)), alice);
    const traces = await tracesOf(mesh.nodes, await ended(mesh, mesh.pay(dave, alice, 1_000_000n)));
    const skewed = traces.map((trace) => ({
      ...trace,
      steps: trace.steps.map((step) => ({
        ...step,
        timeMs: step.timeMs - (trace.nodeId === dave.nodeId ? 60_000 : 0),
      })),
    }));
    const sequence = sequenceOf(skewed, new Set());
    expect(outcomesOf(sequence)).toEqual(['failed', 'paid', 'paid']);
    expect(sequence.rows.slice(0, 11).map(({ htlcs }) => htlcs[0]?.outcome)).toEqual([
      ...Array(10).fill('failed'),
      'paid',
    ]);
    expect(sequence.gaps).toContainEqual({ kind: 'clock', nodeId: dave.nodeId });
  });
});

describe('an HTLC that ends on chain', () => {
  const eventsOf = (mesh: Mesh, sequence: Sequence): string[] =>
    wordsOf(mesh, { ...sequence, rows: sequence.rows.filter(({ step }) => !isMessage(step)) });

  it('is claimed with the preimage, which then goes back as a message; one that is dust has no output', async () => {
    const mesh = await lineOfThree('claimed');
    const [alice, bob, carol] = threeOf(mesh);
    const hash = await ended(mesh, mesh.pay(alice, carol, 90_000_000n, {}));
    const dust = await ended(mesh, mesh.pay(alice, carol, 1_000n, {}));
    mesh.cut(bob, carol);
    await rest(mesh);
    await mesh.outcome(nodeApi(carol.node).settleinvoice({ paymentHash: hexOf(hash) }));
    await tell(mesh, carol, bob, { type: 'forceClose' });
    await mineUntil(mesh, 'alice has no HTLC', () => channelOf(alice, bob).htlcs.size === 0);
    const sequence = await whole(mesh, hash);
    expect(outcomesOf(sequence)).toEqual(['paid', 'claimed']);
    expect(eventsOf(mesh, sequence).slice(2)).toEqual([
      'carol fails the channel with bob, which must now close on chain.',
      expect.stringMatching(/^carol's commitment 2 closes the channel in block/),
      expect.stringMatching(/^carol claims HTLC 0 with the preimage in block/),
    ]);
    expect(arrowsOf(mesh, sequence).slice(-6)).toEqual([
      'carol claimed bob',
      ...dance('bob', 'alice', 'update_fulfill_htlc'),
    ]);
    expect(outcomesOf(await whole(mesh, dust))).toEqual(['failed', 'noOutput']);
    const { files } = checkFiles([fileOf(bob, channelOf(bob, carol).index)], () => {});
    expect(files[0]?.payments.map(({ outcome }) => outcome)).toEqual(['claimed', 'noOutput']);
  });

  it('times out while the payee is away, whose journal ends with it in flight', async () => {
    const mesh = await meshOf('timeout', [['alice', 'bob']]);
    const [alice, bob] = threeOf(mesh);
    const hash = await ended(mesh, mesh.pay(alice, bob, 90_000_000n, { blocks: 1 }));
    const bobs = await tracesOf([bob], hash);
    bob.crash();
    await mineUntil(mesh, 'the payment fails', () => alice.node.payments.getPayment(hash).status === 'failed');
    const sequence = sequenceOf([...bobs, ...(await tracesOf([alice], hash))], new Set());
    expect(outcomesOf(sequence)).toEqual(['timedOut']);
    expect(eventsOf(mesh, sequence).at(-1)).toMatch(/^alice reclaims HTLC 0 after its expiry/);
  });

  it('stays paid if a revoked commitment brings it back, and the penalty is shown', async () => {
    const mesh = await meshOf('revoked', [['alice', 'bob']]);
    const [alice, bob] = threeOf(mesh);
    const hash = await ended(mesh, mesh.pay(alice, bob, 90_000_000n, {}));
    const { commitment } = copyCommitment(channelOf(alice, bob), alice.node.options.signer, () => undefined);
    await mesh.outcome(nodeApi(bob.node).settleinvoice({ paymentHash: hexOf(hash) }));
    await rest(mesh);
    alice.crash();
    mesh.chain.mineOnly([commitment]);
    await mesh.everybodySees();
    await mineUntil(mesh, 'bob has all', () => bob.node.channels.ofPeer(alice.nodeId).length === 0);
    const sequence = sequenceOf(await tracesOf([bob], hash), new Set());
    expect(outcomesOf(sequence)).toEqual(['paid']);
    expect(eventsOf(mesh, sequence)).toEqual([
      expect.stringMatching(/^alice's commitment 1 closes the channel/),
      expect.stringMatching(/^bob claims the HTLC as a penalty/),
    ]);
  });
});
