/** Starts the nodes that are compared, each with its default settings but for ports and the chain. */
import { z } from 'zod';
import { lndRest } from '../../../src/devnet/cluster/foreign/lnd/rest.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import type { ManagedProcess, ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { createClient, findApi, type Client } from '../../../src/sdk/client/client.ts';

export interface RunningNode {
  readonly process: ManagedProcess;
  /** Returns the height up to which the wallet has read the chain. Rejects while the node starts. */
  height(): Promise<number | undefined>;
  newAddress(): Promise<string>;
  balanceSat(): Promise<bigint>;
}

export type StartNode = (dataDir: string) => Promise<RunningNode>;

export const runnel =
  (group: ProcessGroup, chainFlags: readonly string[]): StartNode =>
  async (dataDir) => {
    const ports = ['--api-port', '0', '--listen', '/ip4/127.0.0.1/tcp/0', '--lightning-listen', '127.0.0.1:0'];
    const args = ['--datadir', dataDir, '--network', 'regtest', ...ports, ...chainFlags];
    let made: Client | undefined;
    const client = (): Client => {
      const api = findApi(dataDir);
      if (api === undefined) throw new Error('it has no API yet');
      return (made ??= createClient(api));
    };
    return {
      process: group.start({ name: 'runneld', program: 'runneld', args, logPath: `${dataDir}.log` }),
      height: async () => (await client().getinfo()).blockHeight,
      newAddress: async () => (await client().newaddress()).address,
      balanceSat: async () => (await client().balance()).onchain.confirmedSat,
    };
  };

const lndInfo = z.object({ block_height: z.number(), synced_to_chain: z.boolean() });

export const neutrino =
  (group: ProcessGroup, program: string, peers: readonly string[]): StartNode =>
  async (dataDir) => {
    const [rpcPort, restPort] = await freePorts(2);
    const args = [
      program,
      `--lnddir=${dataDir}`,
      '--noseedbackup',
      '--bitcoin.regtest',
      '--bitcoin.node=neutrino',
      '--nolisten',
      '--nobootstrap',
      '--no-rest-tls',
      '--no-macaroons',
      '--tlsdisableautofill',
      `--rpclisten=127.0.0.1:${rpcPort}`,
      `--restlisten=127.0.0.1:${restPort}`,
      ...peers.map((peer) => `--neutrino.connect=${peer}`),
    ];
    const call = lndRest(`http://127.0.0.1:${restPort}`);
    return {
      process: group.start({ name: 'lnd', program: 'guard', args, logPath: `${dataDir}.log` }),
      async height() {
        const info = lndInfo.parse(await call('GET', '/v1/getinfo'));
        return info.synced_to_chain ? info.block_height : undefined;
      },
      newAddress: async () => z.object({ address: z.string() }).parse(await call('GET', '/v1/newaddress')).address,
      balanceSat: async () =>
        z.object({ confirmed_balance: z.coerce.bigint() }).parse(await call('GET', '/v1/balance/blockchain'))
          .confirmed_balance,
    };
  };

export function reach(node: RunningNode, height: number): Promise<void> {
  return waitUntil(`${node.process.name} has read block ${height}`, 300_000, () => {
    node.process.assertRunning();
    return node.height().then((at) => (at === height ? undefined : `it is at ${at}`), String);
  });
}
