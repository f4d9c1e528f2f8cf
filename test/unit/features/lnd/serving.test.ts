import { Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const start = () => startMesh({ channels: [['alice', 'bob']] });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
});
afterAll(() => mesh.stop());

test('gRPC and REST answer GetInfo', async () => {
  const info = await alice.call(Lightning.method.getInfo);
  expect(info).toMatchObject({ identityPubkey: mesh.alice.nodeId, numActiveChannels: 1, syncedToChain: true });
  const { json } = await alice.rest('GET /v1/getinfo');
  expect(json).toMatchObject({
    identity_pubkey: mesh.alice.nodeId,
    chains: [{ chain: 'bitcoin', network: 'regtest' }],
  });
});
