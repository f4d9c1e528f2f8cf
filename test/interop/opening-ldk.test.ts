/** Runnel and LDK open large, promised, private and zero-conf channels with each other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatScid } from '../../protocols/gossip/short-channel-id.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../protocols/wire/messages.ts';
import { fundWallets } from '../../src/devnet/cluster/funding.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { UNKNOWN_MESSAGE } from '../harness/ldk/log.ts';
import type { LdkNode } from '../harness/ldk/node.ts';
import { Interop, lightningAddress } from '../harness/ldk/nodes.ts';

const WAIT_MS = 60_000;

let interop: Interop;
let runnel: NodeProcess;
let trusted: LdkNode;
let other: LdkNode;

beforeAll(async () => {
  interop = await Interop.start({
    runnels: 1,
    ldks: 2,
    configure(config, handshake) {
      handshake.set_negotiate_scid_privacy(true);
      const limits = config.get_channel_handshake_limits();
      limits.set_max_funding_satoshis(100_000_000n);
      config.set_channel_handshake_limits(limits);
    },
  });
  runnel = interop.cluster.nodes[0]!;
  [trusted, other] = interop.ldks as [LdkNode, LdkNode];
  await fundWallets(interop.cluster, [{ node: runnel, amountSat: 40_000_000n }]);
  await runnel.stop();
  const settings = `[channel]\nmax_funding_sat = 100000000\nzero_conf_peers = ["${trusted.nodeId}"]\n`;
  writeFileSync(join(runnel.options.dataDir, 'runneld.toml'), settings);
  await runnel.restart();
});
afterAll(() => interop?.stop());

async function isUsable(ldk: LdkNode, numChannels: number): Promise<void> {
  await waitUntil('both can use the channel', WAIT_MS, async () => {
    const ours = (await runnel.client.channels({ nodeId: ldk.nodeId, state: 'normal' })).channels.length;
    const theirs = ldk.channels().filter((channel) => channel.isUsable).length;
    return ours === numChannels && theirs === numChannels ? undefined : `Runnel has ${ours}, LDK ${theirs}`;
  });
}

it('carries more than 2^32 msat over a large private channel', async () => {
  const { address: closeTo } = await runnel.client.newaddress();
  await runnel.client.connect({ nodeId: other.nodeId, address: other.address });
  const { channelId } = await runnel.client.open({
    nodeId: other.nodeId,
    amountSat: 30_000_000n,
    private: true,
    closeTo,
  });
  await interop.mine(1);
  await isUsable(other, 1);
  expect(await runnel.client.channel({ channel: channelId })).toMatchObject({
    channelType: expect.arrayContaining(['option_scid_alias']),
    closeTo: { local: closeTo, remote: expect.any(String) },
  });
  const invoice = await other.invoice({ amountMsat: 2n ** 33n });
  expect(await runnel.client.pay({ invoice })).toMatchObject({ status: 'succeeded' });
});

it('sends LDK no attestation, since LDK does not offer the feature', () => {
  expect(other.log().join('\n')).not.toContain(
    `${UNKNOWN_MESSAGE} of type ${MESSAGE_TYPE_NUMBERS.channel_attestation}`,
  );
});

it('forwards over channels that no block has yet, by their aliases', async () => {
  await trusted.connect(runnel.id, await lightningAddress(runnel));
  const { channelId } = await trusted.openChannel(runnel.id, { fundingSat: 1_000_000n });
  await isUsable(trusted, 1);
  const { zeroConf, localScidAlias } = await runnel.client.channel({ channel: channelId });
  expect(zeroConf).toBe('unconfirmed');
  expect(await trusted.pay(await other.invoice({ amountMsat: 300_000_000n }))).toMatchObject({ status: 'paid' });
  expect(await other.pay(await trusted.invoice({ amountMsat: 5_000_000n }))).toMatchObject({ status: 'paid' });
  const { forwards } = await runnel.client.forwards();
  expect(forwards.map(({ outgoing }) => outgoing.shortChannelId)).toContain(localScidAlias);

  await interop.mine(1);
  await waitUntil('both know the real id', WAIT_MS, async () => {
    const { shortChannelId } = await runnel.client.channel({ channel: channelId });
    return shortChannelId === formatScid(trusted.channels()[0]?.shortChannelId ?? 0n) ? undefined : 'not yet';
  });
});

it('opens a zero-conf channel only if LDK trusts it', async () => {
  const open = () => runnel.client.open({ nodeId: trusted.nodeId, amountSat: 1_000_000n, zeroConf: true });
  await expect(open()).rejects.toThrow('No zero confirmation channels accepted');
  trusted.trust(runnel.id);
  await open();
  await isUsable(trusted, 2);
  const invoice = await trusted.invoice({ amountMsat: 800_000_000n });
  expect(await runnel.client.pay({ invoice })).toMatchObject({ status: 'succeeded' });
});

it('closes to the promised addresses', async () => {
  expect(await other.close(other.channels()[0]!.channelId)).toMatch(/cooperatively closed/);
});
