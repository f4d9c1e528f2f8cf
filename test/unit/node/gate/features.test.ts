/** A feature puts the gate before its own outputs, so these tests look at a whole node. */
import { expect, it } from 'vitest';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi, type NodeOptions } from '../../../../src/features/all/node.ts';
import type { RelayHandlers } from '../../../../src/features/nwc/transport.ts';
// Virtual time would race ahead while the node waits for this module.
import '../../../../src/features/nwc/service.ts';

async function nodeWith(options: (mesh: Mesh) => Partial<NodeOptions>) {
  const mesh = await Mesh.create({ seed: 'gate', nodes: ['a'] });
  const owner = mesh.named('a');
  owner.options = options(mesh);
  owner.crash();
  await mesh.settle();
  return { mesh, gate: owner.node.gate, api: nodeApi(owner.node) };
}

it('a webhook is posted only when the commits before it are acknowledged', async () => {
  const posted: string[] = [];
  const { mesh, gate, api } = await nodeWith(() => ({
    sendWebhook: async ({ url }) => (posted.push(url), { status: 200 }),
  }));
  const { id, url } = await mesh.outcome(api.createwebhook({ url: 'https://shop.invalid/paid' }));
  gate.wrote(1);
  const tested = api.testwebhook({ id });
  await mesh.runFor(100);
  expect(posted).toEqual([]);
  gate.acknowledge(1);
  await mesh.outcome(tested);
  expect(posted).toEqual([url]);
});

it('a Nostr relay hears of the node only when the commits before are acknowledged', async () => {
  const sent: string[] = [];
  const dialled = Promise.withResolvers<RelayHandlers>();
  const { mesh, gate, api } = await nodeWith(({ clock }) => ({
    nostr: {
      clock,
      defaultRelays: async () => ['wss://relay.invalid'],
      open: (_url, handlers) => (dialled.resolve(handlers), { send: (text) => void sent.push(text), close() {} }),
    },
  }));
  // The relay never answers, so no connection is made in the end.
  api.createnwc({ name: 'app' }).catch(() => {});
  const relay = await dialled.promise;
  gate.wrote(1);
  relay.onOpen();
  await mesh.runFor(100);
  expect(sent).toEqual([]);
  gate.acknowledge(1);
  expect(sent.map((text) => JSON.parse(text)[0])).toContain('REQ');
});
