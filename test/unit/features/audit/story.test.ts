/** The endings of test/endings/pair.test.ts compare their stories with the chain and the wallets too. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { afterEach, describe, expect, it } from 'vitest';
import { ungrouped } from '../../../../src/common/amounts.ts';
import { verifyTexts } from '../../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { renderReport } from '../../../../src/features/audit/commands/text.ts';
import { aliasesOf } from '../../../../src/features/audit/notes.ts';
import { withAliases } from '../../../../src/features/audit/story/aliases.ts';
import { Thinned } from '../../../../src/features/audit/story/record.ts';
import { JournalStories } from '../../../../src/features/audit/story/stories.ts';
import { asJson } from '../../../../src/features/audit/story/types.ts';
import { exportOf, IN, SplicedChannel } from '../../../harness/audit/spliced-channel.ts';
import { missingMsat, shareMsat, type Story } from '../../../harness/audit/story-faults.ts';
import { guarded } from '../../../harness/channel/stories.ts';
import { walletSat } from '../../../harness/endings/books.ts';
import {
  channelOf,
  isClosed,
  mine,
  mineUntil,
  openBetween,
  quiet,
  settled,
  tell,
} from '../../../harness/endings/endings.ts';
import { Htlc } from '../../../harness/endings/htlc.ts';
import { copyCommitment } from '../../../harness/endings/revoked.ts';
import { gatherTrio, openToBob } from '../../../harness/opening/trio.ts';

let channel: SplicedChannel;
afterEach(() => channel?.mesh.end());

const unsourced = (text: string): string =>
  text.replace(/^According to \S+(?: node's)? file, (.)/, (_all, letter: string) => letter.toUpperCase());

const textsOf = ({ sentences }: Story): string[] => sentences.map(({ text }) => ungrouped(unsourced(text)));

const partsOf = ({ flow }: Story): string[][] => flow!.shares.map(({ parts }) => parts.map(({ what }) => what));

/** Returns the story of a node's export, which must add up, and be the one that the node tells its dashboard. */
async function storyAt(node: MeshNode): Promise<Story> {
  const { story, channel: audited } = verifyTexts(channel.linesOf(node));
  const told = await nodeApi(node.node).journalstory({ channel: audited!.channelId });
  const aliases = { node: node.name, peer: told.story?.aliases?.peer };
  const sentences = story!.sentences.map(({ grade: _grade, reason: _reason, evidence: _evidence, ...each }) => ({
    ...each,
    text: unsourced(each.text),
  }));
  const plain = JSON.stringify({ ...story, sentences }).replace("This node's file does", 'The journal does');
  expect(asJson(told).story).toEqual({ aliases, ...JSON.parse(withAliases(plain, aliases)) });
  if (story?.flow !== undefined) expect(missingMsat(story)).toBe(0n);
  return story!;
}

const untilClosed = (node: MeshNode): Promise<void> =>
  mineUntil(channel.mesh, 'it is closed', () => isClosed(node, channel.peerOf(node)));

describe("a channel's story", () => {
  it('adds up all through the life of a spliced channel, and with a dropped start or a fault', async () => {
    channel = await SplicedChannel.splicedThrice();
    const { alice, bob } = channel;
    const story = await storyAt(alice);
    const { toLocalMsat, fundingSatoshis } = channelOf(alice, bob).data;
    expect([story.headline, shareMsat(story, 'node')]).toEqual(['The channel is open', toLocalMsat]);
    expect(shareMsat(await storyAt(bob), 'peer')).toBe(toLocalMsat);
    expect(textsOf(story)).toEqual([
      'This node opened the channel with 1000000 sat, and pushed 300000 sat of it to the peer.',
      'This node paid the peer 825000.001 sat in 2 HTLCs, and the peer paid this node 11000 sat in 2 HTLCs.',
      expect.stringMatching(
        `^In 3 splices, this node added 500000 sat and took out 5\\d{4} sat, .* capacity ${fundingSatoshis} sat`,
      ),
      expect.stringMatching(/^As splice fees, this node paid \d+ sat from its wallet, and \d+ sat of what it took out/),
      expect.stringMatching(/^Now this node has/),
    ]);

    const entries = channel.entriesOf(alice);
    const headlines = new Set<string>();
    for (let length = 1; length <= entries.length; length += 13) {
      const store = alice.node.channelStore;
      const told = await new JournalStories({
        journal: (_, from, limit) => entries.slice(from, Math.min(length, from + limit)),
        journalHead: () => ({ length }),
        journalStart: () => 0,
        lastCheckpoint: (index, sequence) => store.lastCheckpoint(index, sequence),
        nextCheckpoint: () => undefined,
      }).of(0);
      headlines.add(told.story!.headline);
      if (told.story!.flow !== undefined) expect(missingMsat(asJson(told.story!))).toBe(0n);
    }
    expect([...headlines]).toEqual(['The channel is being opened', 'The channel is open']);

    const sampled = asJson(await new JournalStories(alice.node.channelStore, 20).of(0)).story!;
    expect(textsOf(sampled)[1]).toBe(
      'The two sides offered 4 HTLCs, and on balance this node paid the peer 814000.001 sat.',
    );
    expect(sampled.flow).toEqual(story.flow);

    const from = entries.findLastIndex(({ entry }) => entry.event.type === 'checkpoint');
    const late = verifyTexts(channel.linesOf(alice, entries.slice(from))).story!;
    expect([textsOf(late)[1], late.flow]).toEqual([expect.stringContaining(`before ${from} were dropped`), story.flow]);

    const lines = channel.linesOf(alice);
    const at = lines.findIndex((line) => line.includes('"$n":"800000000"'));
    const report = verifyTexts(lines.with(at, lines[at]!.replace('800000000', '100000000')));
    expect(textsOf(report.story!).slice(-2)).toEqual([
      expect.stringMatching(`^At entry ${at - 2}, this node had 1178999.999 sat`),
      expect.stringMatching(`^Entry ${at - 1} is wrong. The story ends there`),
    ]);
    expect(renderReport(report)).toMatch(/WHAT HAPPENED\n +stated +According to this node's file, this node opened/);
  });

  it('tells a force close after a splice, whose HTLC timed out, and denies no announcement', async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    await channel.splice(alice, IN);
    await channel.lock();
    await new Htlc(mesh, alice, bob, 60_000_000n).stand();
    await settled(mesh, alice, bob);
    mesh.cut(alice, bob);
    await tell(mesh, alice, bob, { type: 'forceClose' });
    await quiet(mesh);
    expect((await storyAt(alice)).headline).toBe('This node is force closing the channel');
    await mine(mesh);
    expect(shareMsat(await storyAt(alice), 'undecided')).toBe(60_000_000n);
    await untilClosed(alice);
    expect(textsOf(await storyAt(alice)).slice(4)).toEqual([
      "This node decided to force close on its owner's command.",
      'This node force closed the channel with its commitment 1.',
      expect.stringMatching(/^The closing transaction confirmed in block \d+\.$/),
      'A payment was in flight at the close: an HTLC of 60000 sat timed out on chain and went back to this node.',
      expect.stringMatching(/^In the end, this node got 119\d{4} sat, and the peer got 300000 sat/),
    ]);
    expect(textsOf(await storyAt(bob))).toContainEqual(expect.stringContaining('went back to the peer'));
    expect(verifyTexts(channel.linesOf(alice)).notChecked.join()).not.toMatch(/announcement/);
  });

  it('calls it a loss if an HTLC that this node had fulfilled timed out on chain', async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    const htlc = new Htlc(mesh, alice, bob, 60_000_000n);
    await htlc.stand();
    await settled(mesh, alice, bob);
    mesh.cut(alice, bob);
    await htlc.learn();
    bob.crash();
    await untilClosed(alice);
    bob.start();
    await mesh.until('bob has started', () => bob.isReady);
    await untilClosed(bob);
    expect(textsOf(await storyAt(bob)).join(' ')).toContain(
      'this node lost 60000 sat, because an HTLC that it had fulfilled timed out on chain and went back to the peer.',
    );
    expect(textsOf(await storyAt(alice)).join(' ')).not.toContain('lost');
  });

  it("says so if both sides broadcast and the peer's commitment confirmed", async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    const { commitment } = copyCommitment(channelOf(bob, alice), bob.node.options.signer, () => undefined);
    mesh.cut(alice, bob);
    await tell(mesh, alice, bob, { type: 'forceClose' });
    await quiet(mesh);
    mesh.chain.mineOnly([commitment]);
    await mesh.everybodySees();
    await quiet(mesh);
    expect((await storyAt(alice)).headline).toBe('Both sides force closed the channel');
    const api = nodeApi(alice.node);
    const { why, pending } = await api.channel({ channel: (await api.channels({})).channels[0]!.channelId });
    for (const text of [why?.text, pending?.reason?.text])
      expect(text).toMatch(/both sides broadcast their commitments, and the peer's confirmed/i);
  });

  it('blames the cheater in the journals of both sides, and gives the victim what its wallet got', async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    const { commitment } = copyCommitment(channelOf(bob, alice), bob.node.options.signer, () => undefined);
    await channel.pay(bob, 200_000_000n);
    const beforeSat = walletSat(alice);
    mesh.chain.mineOnly([commitment]);
    await mesh.everybodySees();
    await untilClosed(alice);
    expect
      .soft(mesh.problems.filter((each) => each.includes('peer_cheated')))
      .toEqual([expect.stringMatching(/s alice error/)]);
    expect
      .soft(mesh.problems)
      .toContainEqual(expect.stringMatching(/s bob error.*a commitment that this node had revoked/));
    const story = await storyAt(alice);
    expect(textsOf(story).slice(2, 6)).toEqual([
      'The peer cheated: it broadcast its revoked commitment 0, with an output of 300000 sat for itself.',
      "The peer's last balance before the breach was 100000 sat.",
      expect.stringMatching(/^The closing transaction confirmed/),
      'A penalty transaction claimed 300000 sat for this node.',
    ]);
    expect([shareMsat(story, 'node'), shareMsat(story, 'peer')]).toEqual([(walletSat(alice) - beforeSat) * 1_000n, 0n]);
    const own = await storyAt(bob);
    expect([own.headline, shareMsat(own, 'node')]).toEqual(['This node broadcast a revoked commitment', 0n]);
    const api = nodeApi(bob.node);
    const { channelId } = verifyTexts(channel.linesOf(bob)).channel!;
    const { why, localMsat, remoteMsat, capacitySat } = await api.channel({ channel: channelId });
    expect([localMsat, remoteMsat]).toEqual([0n, capacitySat * 1_000n]);
    expect.soft(why?.text).toMatch(/^This node's revoked commitment 0 has confirmed/);
    expect.soft(JSON.stringify(why)).not.toMatch(/cheated|revoke_and_ack/);
    expect(partsOf(story)).toEqual([
      ['balance in the revoked state', 'penalty'],
      [],
      ['closing fee, paid by this node', 'sweep fees, from this node'],
      ['for CPFP by this node', 'for CPFP by the peer'],
    ]);
  });

  it("names the nodes by their aliases, and credits a watchtower's penalty only if the file notes it", async () => {
    const [bob] = (await guarded()).slice(-1);
    const { holds, story, notChecked } = verifyTexts(bob!.exported.trimEnd().split('\n'));
    expect([holds, story!.headline]).toEqual([true, 'The peer cheated, and was punished by a watchtower']);
    expect(textsOf(story!)).toContain('A watchtower broadcast the penalty transaction.');
    // The channel was never announced, so Bob does not know Mallory's alias.
    expect(story!.aliases).toEqual({ node: 'bob' });
    expect(JSON.stringify(story)).not.toMatch(/this node/i);
    expect(notChecked.join()).toContain('the aliases of the nodes, and that a watchtower broadcast');
    const withoutNotes = verifyTexts(bob!.auditFile().trimEnd().split('\n')).story!;
    expect(textsOf(withoutNotes)[5]).toMatch(/^A penalty transaction claimed \d+ sat for this node\.$/);
    expect(textsOf(withoutNotes).join()).not.toContain('watchtower');
  });

  it('knows no balances of a restored channel before the chain shows them', async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    const backup = bob.backup!;
    await channel.pay(alice, 50_000_000n);
    mesh.cut(alice, bob);
    bob.crash();
    bob.loseData();
    bob.recovery = { backup };
    bob.start();
    await mesh.until('bob has the channel', () => bob.isReady && bob.node.channels.known().length === 1);
    await quiet(mesh);
    const told = async (): Promise<Story> => verifyTexts(await exportOf(bob)).story!;
    expect(shareMsat(await told(), 'unknown')).toBe(1_000_000_000n);
    const api = nodeApi(bob.node);
    const { error, pending } = await api.channel({ channel: (await api.channels({})).channels[0]!.channelId });
    for (const text of [error, pending?.reason?.text])
      expect.soft(text).toMatch(/was restored from a static backup, without its state$/);
    await tell(mesh, alice, bob, { type: 'forceClose' });
    await quiet(mesh);
    await mine(mesh);
    const story = await told();
    const { outs } = Transaction.fromBuffer(channelOf(bob, alice).data.fundingSpend!.transaction);
    expect(textsOf(story)[1]).toContain('restored the channel from a backup');
    expect([shareMsat(story, 'node'), shareMsat(story, 'peer')]).toEqual([350_000_000n, outs.at(-1)!.value * 1_000n]);
  });

  it.each([
    ['option_simple_close', false, 'peer'],
    ['closing_signed', true, 'node'],
  ] as const)('gives each side what its wallet got from a close by %s', async (_name, legacyClose, payer) => {
    channel = new SplicedChannel(await Mesh.create({ seed: 'story', nodes: ['alice', 'bob'], legacyClose }));
    const { mesh, alice, bob } = channel;
    await openBetween(mesh, alice, bob, 1_000_000n, 500_000_000n);
    const before = [walletSat(alice), walletSat(bob)];
    await mesh.outcome(mesh.close(bob, 0));
    await quiet(mesh);
    await untilClosed(alice);
    const story = await storyAt(alice);
    expect(textsOf(story).slice(2, 4)).toEqual([
      'The peer asked to close the channel.',
      'Both sides signed a cooperative close.',
    ]);
    expect([shareMsat(story, 'node'), shareMsat(story, 'peer')]).toEqual(
      [alice, bob].map((node, at) => (walletSat(node) - before[at]!) * 1_000n),
    );
    expect(shareMsat(story, payer) + shareMsat(story, 'miners')).toBe(500_000_000n);
    expect(partsOf(story)[2]).toEqual([`closing fee, paid by ${payer === 'node' ? 'this node' : 'the peer'}`]);
  });

  it('keeps the payments of a channel that was used without a funding', async () => {
    const trio = await gatherTrio('story');
    channel = new SplicedChannel(trio.mesh);
    const { mesh, alice, bob } = channel;
    await openToBob(trio, { isZeroConf: true });
    await channel.pay(alice, 9_000_000n);
    const { index } = channelOf(bob, alice);
    await tell(mesh, bob, alice, { type: 'fundingDoubleSpent' });
    expect(textsOf(asJson(await new JournalStories(bob.node.channelStore).of(index)).story!).slice(1)).toEqual([
      'The peer paid this node 9000 sat in 1 HTLC.',
      'The funding transaction did not confirm, so the channel was abandoned, and neither side can claim its balance.',
    ]);
  });

  it('has no flow for a channel that was never funded', async () => {
    channel = await SplicedChannel.open();
    const { mesh, alice, bob } = channel;
    await mesh.outcome(mesh.openChannel(alice, bob, 200_000n));
    await quiet(mesh);
    const event = { type: 'fundingTimedOut' } as const;
    await mesh.outcome(bob.node.dispatcher.inTurn((turn) => turn.dispatch({ to: 'channel', channelIndex: 1, event })));
    expect(asJson(await new JournalStories(bob.node.channelStore).of(1)).story).toEqual({
      headline: 'The channel was never funded',
      sentences: [{ text: expect.stringContaining('The peer began to open'), topics: ['opening'] }, expect.anything()],
    });
  });
});

it.each([
  ['bob', 'alice paid bob'],
  ['this node', 'alice paid “this node”'],
  ['nobody', 'alice paid “nobody”'],
  ['\u0430lice', 'alice paid “\u0430lice”'],
  ['alice\u3164', 'alice paid “alice\u3164”'],
  ['$& 5 sat', 'alice paid “$& 5 sat”'],
  ['bob” twice, and “bob', 'alice paid the peer'],
  ['bob\u001b[2J', 'alice paid the peer'],
  ['Alice', 'This node paid the peer'],
  [undefined, 'alice paid the peer'],
  ['03cdd0693e5cb1d6', 'alice paid the peer'],
])('the alias %j cannot change the meaning of a sentence', (remoteAlias, text) => {
  const aliases = aliasesOf({ localAlias: 'alice', remoteAlias, towerPenalties: [] });
  expect(withAliases('This node paid the peer', aliases)).toBe(text);
  expect(withAliases('It said: “this node” and the peer”', aliases)).toBe('It said: “this node” and the peer”');
});

it('a plot of 100,000 entries stays small, and keeps its end and its rare marks', () => {
  const marks = new Thinned<{ sequence: number; label: string }>(100, ({ label }) => label);
  for (let sequence = 0; sequence < 100_000; sequence++)
    marks.add({ sequence, label: sequence === 777 ? 'splice in' : 'attempt failed' });
  expect(marks.items.length).toBeLessThanOrEqual(100);
  expect([marks.items[0], marks.items.at(-1)?.sequence]).toEqual([{ sequence: 777, label: 'splice in' }, 99_999]);
});
