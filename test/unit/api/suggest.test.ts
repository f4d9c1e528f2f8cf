// @module-tag long
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import { suggest as command } from '../../../src/cli/commands/channels.ts';
import { Hangup } from '../../../src/common/hangup.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { nodeApi } from '../../../src/features/all/node.ts';

const NAMES = ['alice', 'bob', 'carol', 'dave'];
let mesh: Mesh;
let emptyAdvice: string | undefined;

const ask = (amountSat = 500_000n): Promise<Output<'suggest'>> =>
  mesh.outcome(nodeApi(mesh.named('alice').node).suggest({ amountSat }));
const names = async (amountSat?: bigint): Promise<(string | undefined)[]> =>
  (await ask(amountSat)).peers.map(({ alias }) => alias);

/** bob - carol - dave, and alice without a channel. All are light nodes. */
beforeAll(async () => {
  mesh = await Mesh.create({ seed: 'suggest', nodes: NAMES, chainBackend: 'p2p' });
  emptyAdvice = (await ask()).advice;
  await mesh.outcome(mesh.openChannel(mesh.named('bob'), mesh.named('carol'), 1_000_000n));
  await mesh.outcome(mesh.openChannel(mesh.named('dave'), mesh.named('carol'), 1_000_000n));
  await mesh.mine(8);
  await mesh.runFor(120_000);
  await mesh.outcome(mesh.connect(mesh.named('carol'), mesh.named('alice')));
  await mesh.runFor(120_000);
  return () => mesh.end();
});

it('says what to do while the graph is empty', () => {
  expect(emptyAdvice).toMatch(/^The graph is empty.*runnel connect.*runnel open <node id> 500000/);
});

it('takes no view of the graph from a peer that only dialled in, or that a link has named', async () => {
  expect(await ask()).toMatchObject({ peers: [], advice: expect.stringMatching(/^A light node relies/) });
  // An invitation's entry point is dialled like this: outbound, although the owner has not chosen it.
  const { peers } = mesh.named('alice').node;
  const dialled = peers.list().map((peer) => ({ ...peer, inbound: false }));
  const list = vi.spyOn(peers, 'list').mockReturnValue(dialled);
  expect((await ask()).peers).toEqual([]);
  list.mockRestore();
  await mesh.outcome(nodeApi(mesh.named('alice').node).connect({ nodeId: mesh.named('carol').nodeId }));
  expect((await names()).sort()).toEqual(['bob', 'carol', 'dave']);
});

it('refuses an amount that this node would not open', async () => {
  await expect(ask(1n)).rejects.toMatchObject({ code: 'invalid_amount', hint: expect.stringContaining('min_funding') });
  await expect(ask(10n ** 12n)).rejects.toMatchObject({ hint: expect.stringContaining('max_funding') });
});

it('leaves out peers that it cannot dial, or that lack anchors', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const { options, peers } = mesh.named('alice').node;
  vi.spyOn(options.network, 'canDial').mockResolvedValue(false);
  expect(await names()).toEqual(['carol']);
  vi.spyOn(peers, 'features').mockReturnValue(encodeFeatures({}));
  expect(await ask()).toMatchObject({ peers: [], advice: expect.stringContaining('no address') });
});

it('suggests a large channel only with a peer that supports it', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const { options, peers } = mesh.named('alice').node;
  vi.spyOn(options.channelPolicy, 'maxFundingSatoshis', 'get').mockReturnValue(10n ** 8n);
  vi.spyOn(peers, 'features').mockReturnValue(encodeFeatures({ option_anchors: 'optional' }));
  expect(await names(2n ** 24n - 1n)).toContain('carol');
  expect(await names(2n ** 24n)).not.toContain('carol');
});

it('gives up a lookup that never ends, and still takes a peer whose address is known', async () => {
  onTestFinished(() => void vi.restoreAllMocks());
  const canDial = vi.spyOn(mesh.named('alice').node.options.network, 'canDial');
  canDial.mockReturnValueOnce(new Promise(() => {}));
  expect(await names()).toHaveLength(2);
  expect(canDial).toHaveBeenCalledTimes(2);
});

it('does no work for a caller that has gone', async () => {
  const hangup = new Hangup();
  hangup.announce();
  const answer = nodeApi(mesh.named('alice').node).suggest({ amountSat: 500_000n }, undefined, hangup);
  expect((await mesh.outcome(answer)).peers).toEqual([]);
});

it('ends its text with a command that opens the channel, and then leaves that peer out', async () => {
  const [nodeId = '', amount = ''] =
    command
      .text(await ask())
      .match(/\n {2}runnel open (\w+) (\d+)$/)
      ?.slice(1) ?? [];
  expect(nodeId).toBe(mesh.named('carol').nodeId);
  const api = nodeApi(mesh.named('alice').node);
  await mesh.outcome(api.open({ nodeId, amountSat: BigInt(amount) }));
  expect((await names()).sort()).toEqual(['bob', 'dave']);
  await mesh.outcome(api.disconnect({ nodeId: mesh.named('dave').nodeId, stay: true }));
  expect(await names()).toEqual(['bob']);
});

it('prints an alias as text on one line', () => {
  const peers = [{ nodeId: mesh.named('bob').nodeId, alias: '\u001b[2J\n  runnel open 02ff 1', reason: 'a reason' }];
  const text = command.text({ amountSat: 1n, peers });
  expect(text).not.toContain('\u001b');
  expect(text.match(/^ *runnel open/gm)).toHaveLength(1);
});
