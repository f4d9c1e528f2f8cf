/** Starts the two nodes on which the differential test runs its script: both lnd, or both Runnel. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { State, WalletState } from 'lightning/generated/stateservice_pb.js';
import { certificatePath, lndFolder, macaroonPath } from '../../../src/adapters/lnd/folder.ts';
import { payFromFaucet } from '../../../src/devnet/cluster/chain/faucet.ts';
import { lndArguments } from '../../../src/devnet/cluster/foreign/lnd/launch.ts';
import { freePorts } from '../../../src/devnet/cluster/ports.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { startMesh } from '../../../src/devnet/testing/testing.ts';
import { USUAL_SAT_PER_KW } from '../foreign/foreign-bitcoind.ts';
import { ForeignProcess } from '../foreign/foreign-process.ts';
import { Site } from '../foreign/site.ts';
import { LndClient } from './client.ts';

export interface Pair {
  readonly alice: LndClient;
  readonly bob: LndClient;
  /** Pays an address, and leaves the transaction unconfirmed. */
  fund(address: string, amountSat: bigint): Promise<unknown>;
  mine(blocks: number): Promise<unknown>;
  /** Lets the nodes' clock run. */
  wait(durationMs: number): Promise<unknown>;
  restartBob(): Promise<void>;
  stop(): Promise<void>;
}

export async function startRunnelPair(): Promise<Pair> {
  const nodes = ['alice', 'bob'].map((name) => ({ name, empty: true }));
  const mesh = await startMesh({ nodes, channels: [] });
  await mesh.fees({ estimate: `${USUAL_SAT_PER_KW}perkw` });
  await mesh.mine();
  return {
    alice: new LndClient(mesh.node('alice').lnd),
    bob: new LndClient(mesh.node('bob').lnd),
    fund: (address, amountSat) => mesh.faucet(address, amountSat, { confirm: false }),
    mine: (blocks) => mesh.mine(blocks),
    wait: (durationMs) => mesh.wait(durationMs),
    restartBob: () => mesh.restart('bob'),
    stop: () => mesh.stop(),
  };
}

/** The nodes have TLS and macaroons, as lnd does by default. */
export async function startLndPair(program: string): Promise<Pair> {
  const site = await Site.start('lnd');
  const { group, folder } = site;
  const { chain, ofForeign } = site.bitcoind;
  await chain.mine(450);
  async function startLnd(alias: string) {
    const [port = 0, rpcPort = 0, restPort = 0] = await freePorts(3);
    const process = new ForeignProcess({ group, name: 'lnd', program, folder: join(folder, alias) });
    const home = join(folder, alias);
    const place = { alias, dataDir: lndFolder(home), port, chain: ofForeign.chain };
    const args = [
      ...lndArguments(place as never, rpcPort, restPort).filter((flag) => !/^--no-(rest-tls|macaroons)$/.test(flag)),
      ...['noseedbackup', 'accept-keysend', 'accept-amp', `externalip=127.0.0.1:${port}`].map((flag) => `--${flag}`),
      '--caches.rpc-graph-cache-duration=0',
    ];
    const client = (): LndClient =>
      new LndClient({
        socket: `127.0.0.1:${rpcPort}`,
        rest: `https://127.0.0.1:${restPort}`,
        cert: readFileSync(certificatePath(home), 'base64'),
        macaroon: readFileSync(macaroonPath(home, 'regtest', 'admin'), 'hex'),
      });
    const isUp = async (lnd: LndClient): Promise<boolean> =>
      (await lnd.call(State.method.getState)).state === WalletState.SERVER_ACTIVE &&
      (await lnd.call(Lightning.method.getInfo)).syncedToChain;
    async function start(): Promise<void> {
      process.start(args);
      await waitUntil(`${alias} is up`, 120_000, async () => {
        process.assertRunning();
        return (async () => ((await isUp(client())) ? undefined : 'it starts'))().catch(String);
      });
    }
    await start();
    return { client: client(), restart: () => process.stop().then(start) };
  }
  const [alice, bob] = await Promise.all([startLnd('alice'), startLnd('bob')]);
  return {
    alice: alice.client,
    bob: bob.client,
    fund: (address, amountSat) => payFromFaucet(chain.rpc, [{ address, amountSat }]),
    mine: (blocks) => chain.mine(blocks),
    wait: (durationMs) => new Promise((resolve) => setTimeout(resolve, durationMs)),
    restartBob: bob.restart,
    stop: () => site.stop(),
  };
}
