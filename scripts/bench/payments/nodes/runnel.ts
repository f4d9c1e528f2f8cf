/** Runs the daemon of a built checkout of Runnel, and calls it with that checkout's own client. */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { z } from 'zod';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { freePorts } from '../../../../src/devnet/cluster/ports.ts';
import { SignerProcess } from '../../../../src/devnet/cluster/signer-process.ts';
import { waitUntil } from '../../../../src/devnet/cluster/wait.ts';
import { isUsable } from '../../../../src/devnet/topology/site.ts';
import type * as ClientModule from '../../../../src/sdk/client/client.ts';
import { childrenOf } from '../../shared/usage.ts';
import { runnelTill } from '../till.ts';
import { runAt, type Contender, type Member, type Seat } from './member.ts';

const START_TIMEOUT_MS = 120_000;

const manifest = z.object({
  bin: z.object({ runneld: z.string() }),
  exports: z.object({ './client': z.object({ default: z.string() }) }),
});

/** Resolves with undefined unless the folder is a checkout that has been built. `hasSigner` chooses among its nodes. */
export async function runnelIn(
  checkout: string,
  title: string,
  hasSigner?: (seat: Seat) => boolean,
): Promise<Contender | undefined> {
  const path = join(checkout, 'package.json');
  const files = existsSync(path) ? manifest.safeParse(JSON.parse(readFileSync(path, 'utf8'))).data : undefined;
  if (files === undefined) return undefined;
  const program = resolve(checkout, files.bin.runneld);
  const clientFile = resolve(checkout, files.exports['./client'].default);
  if (!existsSync(program) || !existsSync(clientFile)) return undefined;
  const library = (await import(pathToFileURL(clientFile).href)) as typeof ClientModule;
  return {
    title,
    isRunnel: true,
    isJitCompiled: true,
    async start(seat) {
      const { name, dataDir, logPath, group, chain } = seat;
      const place = { name: `${name}-signer`, folder: `${dataDir}-signer`, nodeFolder: dataDir, logPath };
      const signer = hasSigner?.(seat) === true ? await SignerProcess.start(group, chain, place) : undefined;
      return start(program, library, { ...seat, signerAddress: signer?.address }, (await freePorts(1))[0] ?? 0);
    },
  };
}

/**
 * Repeats a call that the node refused because the request arrived too slowly. That happens while this process is
 * overloaded, and the node has not carried out such a call.
 */
export async function untilAccepted<Result>(call: () => Promise<Result>, attempts = 5): Promise<Result> {
  try {
    return await call();
  } catch (error) {
    if ((error as { code?: unknown }).code !== 'request_timeout' || attempts === 1) throw error;
    return untilAccepted(call, attempts - 1);
  }
}

async function start(program: string, library: typeof ClientModule, seat: Seat, meshPort: number): Promise<Member> {
  const { createClient, findApi } = library;
  const { name, dataDir, chain, maxHtlcs, proxyFor } = seat;
  const port = (await proxyFor?.(seat.port)) ?? seat.port;
  const meshAddress = `/ip4/127.0.0.1/tcp/${(await proxyFor?.(meshPort)) ?? meshPort}`;
  // Every release knows these flags. All else is at its default, and so is the number of HTLCs in all rows but one.
  const flags = {
    datadir: dataDir,
    network: 'regtest',
    'api-port': 0,
    listen: `/ip4/127.0.0.1/tcp/${meshPort}`,
    'lightning-listen': `127.0.0.1:${seat.port}`,
    // A peer thus learns no address but the proxy's. The other implementations announce none.
    ...(proxyFor && { announce: meshAddress, 'lightning-announce': `127.0.0.1:${port}` }),
    'chain-rpc-url': chain.url,
    'chain-rpc-cookie-file': chain.cookieFile,
    ...(maxHtlcs < defaultPolicy.maxAcceptedHtlcs && { 'channel-max-accepted-htlcs': maxHtlcs }),
    ...(seat.signerAddress && { 'signer-address': seat.signerAddress }),
  };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const guard = runAt(seat, [process.execPath, program, ...args]);
  await waitUntil(`${name} takes peers`, START_TIMEOUT_MS, async () => {
    guard.assertRunning();
    const api = findApi(dataDir);
    const info = api && (await untilAccepted(() => createClient(api).getinfo()));
    return info !== undefined && info.addresses.length > 0 ? undefined : 'not yet';
  });
  const api = findApi(dataDir);
  if (api === undefined) throw guard.failure();
  const client = createClient(api);
  const { nodeId: id, version } = await untilAccepted(() => client.getinfo());
  return {
    name,
    id,
    version,
    dataDir,
    port,
    meshAddress,
    client,
    process: { pid: childrenOf(guard.pid)[0] },
    till: await untilAccepted(() => runnelTill({ client })),
    blockHeight: async () => (await client.getinfo()).blockHeight,
    newAddress: async () => (await client.newaddress()).address,
    onchain: async () => (await client.balance()).onchain,
    connect: async (nodeId, address) => void (await client.connect({ nodeId, address })),
    open: async ({ nodeId, fundingSat, pushMsat }) =>
      (await client.open({ nodeId, amountSat: fundingSat, pushMsat })).channelId,
    graph: () => client.graph(),
    usableChannels: async () =>
      (await client.channels()).channels.filter(isUsable).flatMap(({ shortChannelId }) => shortChannelId ?? []),
    sentInto: async (channel) => (await client.payments({ channel, status: 'succeeded', limit: 1 })).total,
    async stop() {
      await guard.stop();
      return () => start(program, library, seat, meshPort);
    },
  };
}
