// @module-tag long
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { WalletKit } from 'lightning/generated/walletkit_pb.js';
import { toString } from 'uint8arrays';
import { expect, onTestFinished, test } from 'vitest';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const L = Lightning.method;

async function start() {
  const topology = topologyOf({ nodes: ['alice', 'bob', 'carol'], channels: [['alice', 'bob']] });
  const { mesh, host } = await startInProcess(topology, { seed: 'backups', date: START_MS });
  onTestFinished(() => mesh.stop());
  return { mesh, host, alice: new LndClient(mesh.node('alice').lnd), bob: new LndClient(mesh.node('bob').lnd) };
}

test('the backup that a subscriber receives recovers the funds of all channels, which ListSweeps then shows', async () => {
  const { mesh, host, alice } = await start();
  const backups = alice.stream(L.subscribeChannelBackups);
  await alice.call(L.getInfo);
  const { nodeId } = mesh.node('carol');
  await mesh.node('alice').connect({ nodeId });
  await alice.call(L.openChannelSync, { nodePubkeyString: nodeId, localFundingAmount: 300_000n });
  const { multiChanBackup } = await backups.next();
  expect(multiChanBackup!.chanPoints).toHaveLength(2);
  await mesh.mine(6);
  const { totalBalance: beforeSat } = await alice.call(L.walletBalance);
  const { balance: inChannelsSat } = await alice.call(L.channelBalance);

  await mesh.kill('alice');
  host.simulated('alice').recovery = { backup: toString(multiChanBackup!.multiChanBackup) };
  host.simulated('alice').loseData();
  await mesh.restart('alice');
  for (const peer of ['bob', 'carol']) await mesh.node('alice').connect({ nodeId: mesh.node(peer).nodeId });
  await mesh.wait(60_000);
  for (let round = 0; round < 4; round++) await mesh.mine(10);
  const { totalBalance: afterSat } = await alice.call(L.walletBalance);
  expect(beforeSat + inChannelsSat - afterSat).toBeLessThan(10_000n);

  const { sweeps } = await alice.call(WalletKit.method.listSweeps, { verbose: true });
  const swept = sweeps.case === 'transactionDetails' ? sweeps.value.transactions : [];
  expect(swept.reduce((sum, { amount }) => sum + amount, 0n)).toBe(afterSat - beforeSat);
  const idsSince = async (startHeight: number) =>
    (await alice.call(WalletKit.method.listSweeps, { startHeight })).sweeps.value;
  expect(await idsSince(0)).toMatchObject({ transactionIds: swept.map(({ txHash }) => txHash).toReversed() });
  expect(await idsSince(swept[0]!.blockHeight + 1)).toMatchObject({ transactionIds: [] });
});

test('only the node itself verifies its backup', async () => {
  const { alice, bob } = await start();
  const { multiChanBackup } = await alice.call(L.exportAllChannelBackups);
  const chanPoints = (await alice.call(L.listChannels)).channels.map(({ channelPoint }) => channelPoint);
  expect(await alice.call(L.verifyChanBackup, { multiChanBackup })).toMatchObject({ chanPoints });
  await expect(bob.call(L.verifyChanBackup, { multiChanBackup })).rejects.toThrow('invalid multi channel backup');

  const { json } = await alice.rest(`GET /v1/channels/backup/${chanPoints[0]!.replace(':', '/')}`);
  const verified = await alice.rest('POST /v1/channels/backup/verify', {
    single_chan_backups: { chan_backups: [json] },
  });
  expect(verified.json).toEqual({ chan_points: chanPoints });
  const unknown = await alice.rest(`GET /v1/channels/backup/${'ab'.repeat(32)}/0`);
  expect(unknown.json.message).toBe('unable to find target channel');
});
