/** Daemons in a private Tor network on loopback. The network needs a minute to come up, so only thorough runs have it. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { lndRest } from '../../src/devnet/cluster/foreign/lnd/rest.ts';
import { findProgram } from '../../src/devnet/cluster/foreign/mixed.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { isThorough } from '../harness/effort.ts';
import { PATIENT, useHiddenNodes } from '../harness/tor/hidden-nodes.ts';
import { describeWithTor, startPrivateNetwork, type PrivateNetwork } from '../harness/tor/real-tor.ts';
import { ANY_PORTS, torNodes } from '../harness/tor/tor-nodes.ts';

const TIMEOUT_MS = 900_000;
const lndProgram = findProgram('lnd');

describe.runIf(isThorough)('in a thorough run', () => {
  describeWithTor('a private Tor network', () => {
    let folder: string;
    let network: PrivateNetwork;
    let flags: string[];
    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'runnel-tor-network-'));
      network = await startPrivateNetwork(folder);
      flags = [
        '--tor-mode',
        'strict',
        '--tor-socks',
        `${network.socksPort}`,
        '--tor-control',
        `${network.controlPort}`,
      ];
    }, TIMEOUT_MS);
    afterAll(async () => {
      await network?.stop();
      rmSync(folder, { recursive: true, force: true });
    });

    it(
      'carries a channel and a tower of hidden nodes, also after Tor has crashed',
      { timeout: TIMEOUT_MS },
      async () => {
        const { alice } = await useHiddenNodes(await torNodes(), flags);
        await network.client.kill();
        await expect.poll(() => alice.client.getinfo(), PATIENT).toMatchObject({ tor: { state: 'down' }, numPeers: 0 });
        await network.client.start();
        await expect
          .poll(() => alice.client.getinfo(), PATIENT)
          .toMatchObject({ tor: { state: 'ready' }, numActiveChannels: 1 });
      },
    );

    it.runIf(lndProgram !== undefined)('links a node and lnd, whichever dials', { timeout: TIMEOUT_MS }, async () => {
      const [port, rpcPort, restPort] = await freePorts(3);
      const options = [
        `lnddir=${join(folder, 'lnd')}`,
        'bitcoin.regtest',
        'bitcoin.node=nochainbackend',
        `listen=127.0.0.1:${port}`,
        `rpclisten=127.0.0.1:${rpcPort}`,
        `restlisten=127.0.0.1:${restPort}`,
        ...'no-rest-tls tlsdisableautofill no-macaroons nobootstrap noseedbackup tor.active tor.v3'.split(' '),
        `tor.socks=127.0.0.1:${network.socksPort}`,
        `tor.control=127.0.0.1:${network.controlPort}`,
      ];
      const child = spawn(
        lndProgram!,
        options.map((option) => `--${option}`),
        { stdio: 'ignore' },
      );
      onTestFinished(async () => void (child.kill('SIGKILL') && (await once(child, 'exit'))));
      const lnd = lndRest(`http://127.0.0.1:${restPort}`);
      const { client } = await (await torNodes()).start('alice', [...ANY_PORTS, ...flags]);
      const info = (): Promise<unknown> => lnd('GET', '/v1/getinfo').catch(String);
      await expect.poll(info, PATIENT).toMatchObject({ uris: [expect.stringContaining('.onion:')] });
      const [nodeId = '', address] = ((await info()) as { uris: [string] }).uris[0].split('@');

      await expect
        .poll(() => client.connect({ nodeId, address }).catch(String), PATIENT)
        .toMatchObject({ connected: true });
      await client.disconnect({ nodeId });
      const own = await client.getinfo();
      const addr = { pubkey: own.nodeId, host: own.tor!.onionAddresses[0] };
      const dialled = async (): Promise<unknown> => [
        await lnd('POST', '/v1/peers', { addr }).catch(String),
        await client.peers(),
      ];
      await expect
        .poll(dialled, PATIENT)
        .toMatchObject([expect.anything(), { peers: [{ nodeId, connected: true, inbound: true }] }]);
    });
  });
});
