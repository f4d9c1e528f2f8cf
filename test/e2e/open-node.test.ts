/** `runnel/node` as an app meets it: in this process, and in processes of their own beside a daemon. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'esbuild';
import { stringify } from 'smol-toml';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { openNode, type EmbeddedNode, type NodeOptions } from '../../src/daemon/embedded/open-node.ts';
import { ChainProcess } from '../../src/devnet/cluster/chain-process.ts';
import { payFromFaucet } from '../../src/devnet/cluster/chain/faucet.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { ProcessGroup } from '../../src/devnet/cluster/process.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { isUsable } from '../../src/devnet/topology/site.ts';
import { ApiError, ConnectionError, createClient, findApi } from '../../src/sdk/client/client.ts';
import { payer } from '../../src/sdk/pay/payer.ts';
import { paywall } from '../../src/sdk/paywall/paywall.ts';
import { chainKind, compilePrograms, repo } from '../harness/cluster/programs.ts';
import { GHOST, PREIMAGE } from '../harness/hooks.ts';
import { startReceiver } from '../harness/webhook-receiver.ts';

const patiently = { timeout: 60_000 };
const run = promisify(execFile);

const group = new ProcessGroup(() => {});
const nodes: EmbeddedNode[] = [];
const children: ChildProcess[] = [];
let folder: string;
let chain: ChainProcess;

beforeAll(async () => {
  compilePrograms();
  folder = mkdtempSync(join(tmpdir(), 'runnel-open-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(repo, join(folder, 'node_modules/runnel'));
  const logPath = join(folder, 'chain.log');
  const [p2pPort] = await freePorts(1);
  chain = await ChainProcess.start(group, { kind: chainKind, folder: join(folder, 'chain'), logPath, p2pPort });
  await chain.mine(1);
});
afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  await Promise.allSettled(nodes.map((node) => node.close()));
  await group.stop();
  rmSync(folder, { recursive: true, force: true });
});

/** Makes a data folder whose file names the test's chain and free ports. */
function dataDirOf(name: string): string {
  const dataDir = join(folder, name);
  mkdirSync(dataDir, { recursive: true });
  const settings = {
    alias: 'from the file',
    listen: ['/ip4/127.0.0.1/tcp/0'],
    api_port: 0,
    lightning: { listen: ['127.0.0.1:0'] },
    chain: { rpc_url: chain.url, rpc_cookie_file: chain.cookieFile, poll_interval_ms: 50 },
  };
  writeFileSync(join(dataDir, 'runneld.toml'), stringify(settings));
  return dataDir;
}

async function open(name: string, options: Partial<NodeOptions> = {}): Promise<EmbeddedNode> {
  const node = await openNode({ dataDir: dataDirOf(name), ...options });
  nodes.push(node);
  return node;
}

/** The options of a light node. Only the embedded chain serves one here. */
const light = (): Partial<NodeOptions> =>
  chainKind === 'embedded' ? { chain: { backend: 'p2p', peers: [`127.0.0.1:${chain.p2pPort}`] } } : {};

const failure = (promise: Promise<unknown>): Promise<ApiError> =>
  promise.then(
    () => expect.unreachable('expected a rejection'),
    (error: ApiError) => error,
  );

/** Runs an app to its end. */
const app = (source: string) =>
  run(process.execPath, ['--input-type=module', '-e', `import { openNode } from 'runnel/node'; ${source}`], {
    cwd: folder,
  });

const runnel = (dataDir: string, ...args: string[]) =>
  run(process.execPath, [programPath('runnel'), '--datadir', dataDir, ...args]);

describe('a node in this process', () => {
  const rateOf = async (currency: string) =>
    currency === 'USD' ? { rate: 80_000, time: new Date() } : Promise.reject(new Error('no market'));
  const rates = { sources: [rateOf] };
  let node: EmbeddedNode;
  beforeAll(async () => void (node = await open('first', { alias: 'from an option', rates })));

  it('converts prices by a function of the app, and passes its failure on', async () => {
    expect(await node.rate({ currency: 'usd' })).toMatchObject({ rate: '80000.00', source: 'function' });
    await expect(node.invoice({ price: '2eur' })).rejects.toThrow('function: Error: no market');
  });

  it('answers with bigints and events, and opens no API port although its file names one', async () => {
    expect(await node.getinfo()).toMatchObject({ alias: 'from an option', apiPort: 0, syncedToChain: true });
    const events = await node.events(['invoice']);
    const { paymentHash, amountMsat } = await node.invoice({ amountMsat: 250_000n });
    expect(amountMsat).toBe(250_000n);
    await node.cancelinvoice({ paymentHash });
    expect((await events.next()).value).toMatchObject({ type: 'invoice', paymentHash });
    events.close();
    expect(findApi(node.dataDir)).toBeUndefined();
    await expect(runnel(node.dataDir, 'getinfo')).rejects.toThrow('the option apiPort');
  });

  it('posts webhooks and follows its feed until it is closed', async () => {
    const [shop, receiver] = [await open('webhooks'), await startReceiver()];
    const { secret } = await shop.createwebhook({ url: receiver.url });
    const feed = shop.follow();
    const first = feed.next();
    // The invoice's payee has no channel.
    await shop.pay({ invoice: (await node.invoice({ amountMsat: 1_000n })).invoice });
    expect((await first).value).toMatchObject({ type: 'payment.failed', data: { amountMsat: 1_000n } });
    await vi.waitFor(() => expect(receiver.verified(secret)).toMatchObject([{ type: 'payment.failed' }]), patiently);
    const ending = failure(feed.next());
    await shop.close();
    expect(await ending).toMatchObject({ kind: 'unavailable' });
  });

  it('has a stream of calls, whose end leaves the node open', async () => {
    const calls = await node.calls();
    await calls.getinfo();
    calls.close();
    await expect(calls.getinfo()).rejects.toMatchObject({ code: 'stream_closed' });
    await node.getinfo();
  });

  it('rejects a call with the reason of its signal', async () => {
    const aborting = new AbortController();
    const call = node.getinfo({}, aborting.signal);
    aborting.abort('no longer');
    await expect(call).rejects.toBe('no longer');
  });

  it('refuses a second opener in this thread, in another thread, in another process, and as a daemon', async () => {
    const { dataDir } = node;
    expect(await failure(openNode({ dataDir }))).toMatchObject({
      code: 'storage_locked',
      message: expect.stringContaining(`this process has opened the data folder ${dataDir} already`),
    });
    const { stdout } = await app(`
      import { Worker } from 'node:worker_threads';
      await openNode({ dataDir: 'first' }).catch((error) => console.log(error.message));
      const own = await openNode({ dataDir: ${JSON.stringify(dataDirOf('threads'))} });
      const source = "import('runnel/node').then((all) => all.openNode({ dataDir: 'threads' })).catch((error) => console.log(error.code))";
      new Worker(source, { eval: true, execArgv: [] }).on('exit', () => own.close());`);
    expect(stdout).toMatch(new RegExp(`^process ${process.pid} uses the data folder .*\nstorage_locked\n$`));
    await expect(run(process.execPath, [programPath('runneld'), '--datadir', dataDir])).rejects.toThrow(
      `process ${process.pid} uses the data folder`,
    );
  });

  it('tells a second node that it needs ports of its own', async () => {
    const listen = (await node.getinfo()).addresses.filter((address) => !address.startsWith('/'));
    const error = await failure(open('second', { lightning: { listen } }));
    expect(error).toMatchObject({ code: 'listen_failed', hint: expect.stringContaining('lightning: { listen') });
  });

  it('ends its events and refuses calls once it is closed, and leaves its folder to a daemon', async () => {
    const [{ nodeId }, events] = [await node.getinfo(), await node.events(['payment'])];
    const { invoices } = await node.invoices();
    expect(invoices).not.toEqual([]);
    await node[Symbol.asyncDispose]();
    await Promise.all([node.closed, node.close()]);
    expect(await events.next()).toMatchObject({ done: true });
    const error = await failure(node.getinfo());
    expect(error).toBeInstanceOf(ConnectionError);
    expect(error).toMatchObject({ code: 'unreachable', message: 'the node is closed' });

    const logPath = join(folder, 'daemon.log');
    const daemon = group.start({ name: 'daemon', program: 'runneld', args: ['--datadir', node.dataDir], logPath });
    await vi.waitFor(async () => expect(findApi(node.dataDir)).toBeDefined(), patiently);
    expect(await createClient(findApi(node.dataDir)!).getinfo()).toMatchObject({ nodeId, alias: 'from the file' });
    await daemon.kill();
    const again = await open('first');
    expect((await again.invoices()).invoices).toEqual(invoices);
    // The address that the killed daemon left must not get the token.
    expect(findApi(node.dataDir)).toBeUndefined();
    await again.close();
  });
});

describe('opening', () => {
  it.each<[object, string | RegExp]>([
    [{ dataDir: undefined }, 'dataDir: expected a path'],
    [{ passphrase: '' }, 'passphrase: expected text that is not empty'],
    [{ rescanFrom: '100' }, 'rescanFrom: expected a whole number from 0'],
    [{ onProgres() {} }, 'onProgres: expected a setting of the node'],
    [
      { chain: { rpcURL: '' }, log: 'debug', network: 'litecoin' },
      /no option chain\.rpcURL; .*rpcUrl.*\nlog: expected an object.*\nnetwork \(from the option network\): expected one of/,
    ],
  ])('refuses the options %o', async (options, message) => {
    const error = await failure(open('wrong', options));
    expect(error).toBeInstanceOf(ApiError);
    expect(error).toMatchObject({ kind: 'invalid', code: 'config_invalid', message: expect.stringMatching(message) });
    expect(existsSync(join(folder, 'wrong/seed'))).toBe(false);
  });

  it('encrypts a new seed, whose words restore the node, and logs where it is asked to', async () => {
    let log = '';
    const node = await open('secret', { passphrase: 'sesame', logTo: { write: (line) => (log += line) } });
    const [words, { nodeId }] = [await node.seedWords(), await node.getinfo()];
    await chain.mine(1, (await node.newaddress()).address);
    await chain.mine(1);
    await node.close();
    expect(log).toMatch(/made a new seed, encrypted[^]* stopped\n$/);
    expect(await failure(open('secret'))).toMatchObject({
      code: 'seed_encrypted',
      message: expect.stringContaining('the option passphrase'),
    });
    const restoreSeedFile = join(folder, 'words.txt');
    writeFileSync(restoreSeedFile, words);
    const restored = await open('restored', { restoreSeedFile, rescanFrom: await chain.height() });
    expect(await restored.getinfo()).toMatchObject({ nodeId });
    expect((await restored.utxos()).utxos).toEqual([]);
    await restored.close();
    const again = await open('restored', { rescanFrom: 0, rescanGap: 20_001 });
    expect((await again.utxos()).utxos).toHaveLength(1);
    await again.close();
  });

  it('tells a light node on signet that it has no Bitcoin peer, and what to check', async () => {
    const peer = `127.0.0.1:${(await freePorts(1))[0]}`;
    const options = { network: 'signet', chainTimeoutSeconds: 0.5 } as const;
    expect(
      await failure(openNode({ ...options, chain: { peers: [peer] }, dataDir: join(folder, 'signet') })),
    ).toMatchObject({
      code: 'node_starting',
      message: expect.stringContaining(`it waits for Bitcoin peers: no Bitcoin peer is connected (${peer}: `),
      hint: expect.stringContaining("check this machine's connection"),
    });
  });

  it('gives up on a chain that does not come, with the reason, or when its signal is aborted', async () => {
    const away = { chain: { rpcUrl: `http://127.0.0.1:${(await freePorts(1))[0]}` } };
    const error = await failure(open('waiting', { ...away, chainTimeoutSeconds: 0.5 }));
    expect(error).toMatchObject({ code: 'node_starting', message: expect.stringContaining('it waits for bitcoind') });
    const aborting = new AbortController();
    const opening = open('waiting', { ...away, signal: aborting.signal, onProgress: (text) => aborting.abort(text) });
    await expect(opening).rejects.toMatch(/^waits for bitcoind/);
  });

  it('need not wait for the chain, and reports a failure that comes later', async () => {
    const [taken, gate] = [createServer(), createServer()];
    const portOf = async (server: typeof gate): Promise<number> => {
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return (server.address() as AddressInfo).port;
    };
    let isOpen = false;
    gate.on('request', async (request, response) => {
      if (!isOpen) return void request.destroy();
      const body = Buffer.concat(await request.toArray());
      const headers = { authorization: request.headers.authorization! };
      const answer = await fetch(chain.url, { method: 'POST', headers, body });
      response.writeHead(answer.status).end(await answer.text());
    });
    try {
      const node = await open('failing', {
        waitForChain: false,
        chain: { rpcUrl: `http://127.0.0.1:${await portOf(gate)}` },
        lightning: { listen: [`127.0.0.1:${await portOf(taken)}`] },
      });
      await expect(node.invoice({ amountMsat: 1n })).rejects.toMatchObject({ code: 'node_starting' });
      const events = await node.events(['payment']);
      isOpen = true;
      await expect(node.closed).rejects.toMatchObject({ code: 'listen_failed' });
      await expect(node.ready).rejects.toMatchObject({ code: 'listen_failed' });
      await expect(events.next()).rejects.toMatchObject({ code: 'stream_closed' });
      await expect(node.getinfo()).rejects.toMatchObject({ code: 'unreachable', cause: { code: 'listen_failed' } });
    } finally {
      for (const server of [taken, gate]) server.close();
    }
  });
});

describe('hooks', () => {
  it('decide about a channel and a forward, in this process and in a program that is killed and started again', async () => {
    const [payer, hub] = [
      await open('payer'),
      await open('hub', { hooks: { required: ['forwards', 'channels'] }, apiPort: 0 }),
    ];
    await chain.mine(102);
    for (const node of [payer, hub])
      await payFromFaucet(chain.rpc, [{ address: (await node.newaddress()).address, amountSat: 2_000_000n }]);
    await chain.mine(1);
    await vi.waitFor(async () => expect((await payer.utxos()).utxos).toMatchObject([{ confirmations: 1 }]), patiently);
    const { nodeId, addresses } = await hub.getinfo();
    await payer.connect({ nodeId, address: addresses[0] });
    await expect(payer.open({ nodeId, amountSat: 500_000n })).rejects.toThrow('channel rejected');
    await hub.acceptChannels(() => 'accept');
    await payer.open({ nodeId, amountSat: 500_000n });
    await chain.mine(6);
    await vi.waitFor(async () => expect((await payer.channels()).channels.some(isUsable)).toBe(true), patiently);

    const program = async (decide: string) => {
      const source = `import { createClient, findApi } from 'runnel/client';
        await createClient(findApi('hub')).interceptForwards(${decide}); console.log('attached');`;
      const child = spawn(process.execPath, ['--input-type=module', '-e', source], { cwd: folder });
      children.push(child);
      await once(child.stdout, 'data');
      return child;
    };
    const crashing = await program("() => process.kill(process.pid, 'SIGKILL')");
    const crashed = once(crashing, 'exit');
    const [{ blockHeight }, { channels }] = [await payer.getinfo(), await payer.channels()];
    const hop = {
      nodeId,
      shortChannelId: channels[0]!.shortChannelId!,
      amountMsat: 5_000_000n,
      cltvExpiry: blockHeight + 99,
    };
    const hops = [
      hop,
      { ...hop, nodeId: GHOST.nodeId, shortChannelId: GHOST.shortChannelId, cltvExpiry: blockHeight + 40 },
    ];
    const payment = payer.sendroute({ target: hexOf(sha256(bytesOf(PREIMAGE))), route: { hops } });
    await crashed;
    await vi.waitFor(() => hub.interceptForwards(() => ({ preimage: PREIMAGE })), patiently);
    expect(await payment).toMatchObject({ status: 'succeeded', preimage: PREIMAGE });
    await Promise.all([payer.close(), hub.close()]);
  });
});

describe('an app', () => {
  beforeAll(() => void dataDirOf('quiet'));

  it('is left as it was, hears nothing, and ends after `close`', async () => {
    const said = await app(`
      import { ApiError } from 'runnel/client';
      const state = () => JSON.stringify([Reflect.ownKeys(globalThis), Reflect.ownKeys(Promise), process.env,
        ['SIGINT', 'SIGTERM', 'SIGHUP', 'uncaughtException', 'unhandledRejection'].map((name) => process.listenerCount(name))]);
      const before = state();
      const node = await openNode({ dataDir: 'quiet' });
      await node.invoice({ amountMsat: 250_000n });
      console.log(state() === before, await node.pay({ invoice: 'lnbc' }).catch((error) => error instanceof ApiError));
      await node.close();`);
    expect(said).toEqual({ stdout: 'true true\n', stderr: '' });
  });

  it('may exit while its node writes', async () => {
    const said = await app(`
      const node = await openNode({ dataDir: 'quiet' });
      await Promise.race(Array.from({ length: 2_000 }, () => node.invoice({ amountMsat: 1n })));
      process.exit(0);`);
    expect(said).toEqual({ stdout: '', stderr: '' });
  });

  it('outlives an uncaught error of its node, and can open the folder again', async () => {
    const bug = `const { parentPort } = require('node:worker_threads');
      setImmediate(() => parentPort.on('message', ({ method }) => { if (method === 'balance') throw new Error('a bug'); }));`;
    writeFileSync(join(folder, 'bug.cjs'), bug);
    const said = await app(`
      process.env.NODE_OPTIONS = '--require ./bug.cjs';
      const node = await openNode({ dataDir: 'quiet' });
      node.balance().catch(() => {});
      await node.closed.catch((error) => console.log(error.code, error.cause.message));
      await (await openNode({ dataDir: 'quiet' })).close();`);
    expect(said).toEqual({ stdout: 'internal_error a bug\n', stderr: '' });
  });

  it('is told to mark the package as external if a bundler has taken it in', async () => {
    const contents = `import { openNode } from 'runnel/node';
      openNode({ dataDir: 'quiet' }).then((node) => node.close()).then(() => console.log('closed'), (error) => console.log(error.message));`;
    const bundled = async (external: string[]): Promise<string> => {
      const outfile = join(folder, 'bundle.mjs');
      const stdin = { contents, resolveDir: folder };
      await build({ stdin, outfile, external, bundle: true, platform: 'node', format: 'esm' });
      return (await run(process.execPath, [outfile], { cwd: folder })).stdout;
    };
    expect(await bundled([])).toContain('mark the package `runnel` as external');
    expect(await bundled(['runnel'])).toBe('closed\n');
  });
});

describe('the example shop in one process', () => {
  let buyer: EmbeddedNode;
  let shop: Awaited<ReturnType<typeof startShop>>;

  async function startShop() {
    const dataDir = dataDirOf('shop/lightning');
    const child = spawn(process.execPath, [join(repo, 'dist/examples/one-process-shop/server.js')], {
      cwd: join(dataDir, '..'),
      env: { ...process.env, PORT: '0' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(child);
    const ended = once(child, 'exit');
    let said = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
    await vi.waitFor(async () => expect(said).toMatch(/The shop is at \S+\n/), patiently);
    const client = createClient(findApi(dataDir)!);
    // The shop dials, since its own port changes with each start.
    const { nodeId, addresses } = await buyer.getinfo();
    await client.connect({ nodeId, address: addresses[0] });
    return { child, ended, dataDir, client, url: /The shop is at (\S+)/.exec(said)![1]! };
  }

  async function buy(): Promise<void> {
    for (const node of [buyer, shop.client])
      await vi.waitFor(async () => expect((await node.channels()).channels.some(isUsable)).toBe(true), patiently);
    const { fetch, close } = payer({ node: buyer });
    const answer = await fetch(shop.url);
    expect([await answer.text(), answer.payment?.msat]).toEqual(['Time is money.\n', 1_000n]);
    await close();
  }

  beforeAll(async () => {
    buyer = await open('buyer', light());
    shop = await startShop();
    await chain.rpc.call('generatetoaddress', [1, (await buyer.newaddress()).address]);
    await chain.mine(100);
    const height = await chain.height();
    for (const node of [buyer, shop.client])
      await vi.waitFor(async () => expect((await node.getinfo()).blockHeight).toBe(height), patiently);
    await buyer.open({ nodeId: (await shop.client.getinfo()).nodeId, amountSat: 1_000_000n });
    await vi.waitFor(async () => expect(await chain.mempool()).toHaveLength(1), patiently);
    await chain.mine(3);
  });

  it('sells to a payer with a node of its own, and serves `runnel` and the dashboard', async () => {
    await buy();
    expect((await runnel(shop.dataDir, 'getinfo')).stdout).toContain('from the file');
    expect(await (await fetch(findApi(shop.dataDir)!.url)).text()).toContain('<div id="app">');
  });

  it('gives the errors of the HTTP client', async () => {
    const fields = ({ constructor, kind, code, message, details, hint }: ApiError) =>
      [constructor, kind, code, message, details, hint] as const;
    for (const ask of [
      (node: typeof shop.client) => node.payment({ paymentHash: '00'.repeat(32) }),
      (node: typeof shop.client) => node.pay({ invoice: 'lnbcrt1nonsense' }),
      (node: typeof shop.client) => node.invoice({ amountMsat: 5 as never }),
      (node: typeof shop.client) => node.events(['nothing' as never]),
    ])
      expect(fields(await failure(ask(buyer)))).toEqual(fields(await failure(ask(shop.client))));
  });

  it('refuses a token beside the node, whose limits would not hold, and a node that was not awaited', () => {
    expect(() => paywall({ node: buyer, token: '00'.repeat(32) })).toThrow('token: expected none');
    for (const make of [paywall, payer])
      expect(() => make({ node: Promise.resolve(buyer) as never })).toThrow('await openNode');
  });

  it('survives kill -9 amid payments with each of them settled once, and ends in order on SIGTERM', async () => {
    const made = await Promise.all(Array.from({ length: 20 }, () => shop.client.invoice({ amountMsat: 10_000n })));
    const paying = made.map(({ invoice }) => buyer.pay({ invoice: invoice! }));
    await Promise.race(paying);
    shop.child.kill('SIGKILL');
    await shop.ended;
    shop = await startShop();
    const paid = (await Promise.all(paying)).filter(({ status }) => status === 'succeeded');
    expect(paid.length).toBeGreaterThan(0);
    await buy();
    const balance = async () => (await shop.client.channels()).channels[0]?.localMsat;
    await vi.waitFor(async () => expect(await balance()).toBe(BigInt(paid.length) * 10_000n + 2_000n), patiently);
    shop.child.kill('SIGTERM');
    expect(await shop.ended).toEqual([0, null]);
    expect(findApi(shop.dataDir)).toBeUndefined();
  });

  it('leaves its buyer a channel that a backup and the words bring back', async () => {
    const [restoreSeedFile, restoreBackupFile] = [join(folder, 'buyer.txt'), join(folder, 'buyer.backup')];
    writeFileSync(restoreSeedFile, await buyer.seedWords());
    writeFileSync(restoreBackupFile, (await buyer.exportbackup()).backup);
    const [{ channelId } = expect.unreachable()] = (await buyer.channels()).channels;
    await buyer.close();
    const restored = await open('buyer again', { ...light(), restoreSeedFile, restoreBackupFile });
    expect((await restored.channels()).channels).toMatchObject([{ channelId }]);
    expect((await restored.invoice({ amountMsat: 250_000n })).inboundWarning).toContain('needs inbound liquidity');
  });
});
