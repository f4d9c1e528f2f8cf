import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { SIGNING_TIMEOUT_MS } from '../../../../src/lightning/chain/splice-alarms.ts';
import { PATIENCE_BLOCKS } from '../../../../src/lightning/chain/unconfirmed.ts';
import { spliceWithNewKey } from '../../../harness/endings/new-key.ts';

const stalled = ({ node }: MeshNode): string[] =>
  node.alarms.list().flatMap(({ code, message }) => (code === 'splice_stalled' ? message : []));

it("an alarm stands while the peer's signatures for a splice do not come, also after a restart", async () => {
  const mesh = await Mesh.create({ seed: 'stalled', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.settle();
  bob.loses = (type) => type === 'tx_signatures';
  const begun = await mesh.outcome(nodeApi(alice.node).spliceIn({ channel: bob.nodeId, amountSat: 50_000n }));
  expect([begun.warning, stalled(bob)]).toEqual([expect.stringContaining('do not repeat'), []]);

  bob.crash();
  bob.start();
  await mesh.runFor(SIGNING_TIMEOUT_MS + 10_000);
  expect(stalled(bob)).toEqual([expect.stringContaining('this node has signed a splice')]);
  expect(stalled(alice)).toEqual([expect.stringContaining('the peer has not finished signing')]);
  const { splices } = await mesh.outcome(nodeApi(bob.node).pending({}));
  expect(splices).toMatchObject([{ state: 'signing', txid: begun.txid }]);

  bob.loses = () => false;
  await mesh.runFor(200_000);
  expect([stalled(alice), stalled(bob)]).toEqual([[], []]);
});

it('neither the alarm nor the views suggest a replacement that is refused for a peer that looks like LDK', async () => {
  const mesh = await Mesh.create({ seed: 'like LDK', nodes: ['alice', 'bob'] });
  onTestFinished(() => mesh.end());
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.settle();
  await spliceWithNewKey(mesh, alice, bob);
  for (let block = 0; block < PATIENCE_BLOCKS; block++) mesh.chain.mineOnly([]);
  await mesh.runFor(30_000);
  const api = nodeApi(alice.node);
  const { splices: [splice] = [], alarms } = await mesh.outcome(api.pending({}));
  expect(splice).toMatchObject({ state: 'unconfirmed', initiator: 'local' });
  expect(splice).not.toHaveProperty('leastFeeratePerKw');
  expect(alarms.find(({ code }) => code === 'unconfirmed')?.advice).toMatch(/cannot replace it: .* LDK/);
  const asked = { txid: splice!.txid, feeratePerKw: 5_000 };
  const refusal = { code: 'not_bumpable', message: expect.stringContaining('LDK') };
  await expect(mesh.outcome(api.estimatefee({ action: 'bumpfee', ...asked }))).rejects.toMatchObject(refusal);
  await expect(mesh.outcome(api.bumpfee(asked))).rejects.toMatchObject(refusal);
});
