/** Runs a node of another implementation. Unlike in a cluster, no adapter watches it. */
import { sumOf } from '../../../../protocols/units.ts';
import { ApiError } from '../../../../src/api/errors.ts';
import type { Driver, Place } from '../../../../src/devnet/cluster/foreign/driver.ts';
import { findBitcoinCli } from '../../../../src/devnet/cluster/foreign/mixed.ts';
import { describeChain } from '../../../../src/devnet/cluster/foreign/shared-chain.ts';
import type { ManagedProcess } from '../../../../src/devnet/cluster/process.ts';
import { waitUntil } from '../../../../src/devnet/cluster/wait.ts';
import { childrenOf } from '../../shared/usage.ts';
import type { ChannelsBalance } from '../line-end.ts';
import type { Till } from '../till.ts';
import { runAt, type Member, type Seat } from './member.ts';

const START_TIMEOUT_MS = 300_000;

export interface ForeignLaunch {
  readonly command: readonly string[];
  /** The node has these further arguments until its channels are open and known. */
  readonly hurry?: readonly string[];
  readonly driver: Driver;
  readonly till: Till;
}

export async function placeOf({ name, dataDir, port, chain: { rpc, url, cookieFile } }: Seat): Promise<Place> {
  const known = { rpcPort: Number(new URL(url).port), cookieFile, bitcoinCli: findBitcoinCli() ?? '' };
  return { alias: name, dataDir, port, chain: await describeChain(rpc, known) };
}

export async function startForeign(seat: Seat, { command, hurry, driver, till }: ForeignLaunch): Promise<Member> {
  const run = async (more: readonly string[]): Promise<ManagedProcess> => {
    const started = runAt(seat, [...command, ...more]);
    await waitUntil(`${seat.name} answers`, START_TIMEOUT_MS, async () => {
      started.assertRunning();
      try {
        return (await driver.info()).isSynced ? undefined : 'it reads the chain';
      } catch (error) {
        if (!(error instanceof ApiError) || error.code === 'foreign_answer') throw error;
        return error.message;
      }
    });
    return started;
  };
  let guard = await run(hurry ?? []);
  const { nodeId: id, version } = await driver.info();
  const endHurry = async (): Promise<void> => {
    await guard.stop();
    guard = await run([]);
  };
  return {
    name: seat.name,
    id,
    version,
    dataDir: seat.dataDir,
    port: (await seat.proxyFor?.(seat.port)) ?? seat.port,
    till,
    get process() {
      return { pid: childrenOf(guard.pid)[0] };
    },
    client: { balance: async () => ({ channels: await balanceOf(driver) }) },
    blockHeight: async () => (await driver.info()).blockHeight,
    newAddress: () => driver.newAddress(),
    onchain: () => driver.onchain(),
    connect: (nodeId, address) => driver.connect(nodeId, address),
    open: (opening) => driver.open(opening),
    graph: () => driver.graph(),
    usableChannels: async () =>
      (await driver.channels())
        .filter(({ state, isOnline }) => state === 'normal' && isOnline)
        .flatMap(({ shortChannelId }) => shortChannelId ?? []),
    ...(hurry && { endHurry }),
  };
}

async function balanceOf(driver: Driver): Promise<ChannelsBalance> {
  const channels = await driver.channels();
  const htlcs = channels.flatMap((channel) => channel.htlcs);
  const total = (isOffered: boolean) =>
    sumOf(htlcs.filter((htlc) => htlc.isOffered === isOffered).map(({ amountMsat }) => amountMsat));
  return {
    localMsat: sumOf(channels.map(({ localMsat }) => localMsat)),
    offeredHtlcsMsat: total(true),
    receivedHtlcsMsat: total(false),
  };
}
