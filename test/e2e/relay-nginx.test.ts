/** The configuration of docs/operating/reachability.md, with a real nginx and real processes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { Daemons } from '../harness/cluster/daemon.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { describeWithNginx, nginxFor } from '../harness/paywall/nginx.ts';
import { nodes, stopAll } from './network-node.ts';

const page = readFileSync(join(repo, 'docs/operating/reachability.md'), 'utf8');
const site = /```nginx\n([^`]+)```/.exec(page)?.[1] ?? '';

describeWithNginx('a relay behind nginx', () => {
  beforeAll(compilePrograms, 600_000);

  it.skipIf(bitcoind === undefined)('is reserved at and dialled through over TLS', async () => {
    const [chain, daemons] = [await Bitcoind.start(), new Daemons()];
    onTestFinished(async () => {
      vi.unstubAllEnvs();
      await Promise.all([daemons.stop(), stopAll()]);
      await chain.stop();
    });
    await chain.mine();
    const [relay, distrustful] = await nodes(2, () => ({ listen: ['/ip4/127.0.0.1/tcp/0/ws'] }));
    const nginx = await nginxFor((address) =>
      site
        .replace('listen 443', `listen ${address}`)
        .replaceAll('/etc/ssl/node.example', 'weather')
        .replace('9738', relay!.address.split('/')[4]!),
    );
    const outside = `/ip4/127.0.0.1/tcp/${nginx.address.split(':')[1]}`;
    await expect(distrustful!.network.connect(relay!.id, `${outside}/wss`)).rejects.toThrow('self-signed certificate');

    vi.stubEnv('NODE_EXTRA_CA_CERTS', nginx.certificate);
    relay!.handlers.isKept = () => true;
    const [bob, alice] = await Promise.all([
      // Bob announces an address that does not lead to him, as behind a NAT. His real one could overtake the relay.
      daemons.start('bob', chain, '--announce', outside, '--relay-via', `${relay!.id}@${outside}/tls/ws`).client(),
      daemons.start('alice', chain).client(),
    ]);
    await expect.poll(async () => (await bob.getinfo()).reachability?.relays).toEqual([relay!.id]);
    const { nodeId, addresses } = await bob.getinfo();
    const circuit = addresses.find((address) => address.startsWith(`${outside}/tls/ws/p2p/`));
    expect(circuit).toMatch(/\/p2p-circuit$/);
    const address = circuit!.replace('/tls/ws', '/wss');
    expect(await alice.connect({ nodeId, address })).toMatchObject({ connected: true, relay: relay!.id, address });
  });
});
