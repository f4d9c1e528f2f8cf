/** The wallet of a real bitcoind signs a node's funding, and a second one watches the node's cold storage. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseDescriptor } from '../../src/bitcoin/cold/descriptor.ts';
import { bitcoinNetwork, segwitAddress } from '../../src/bitcoin/wallet/address.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import type { Client } from '../../src/sdk/client/client.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { Daemons, type Daemon } from '../harness/cluster/daemon.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { account } from '../harness/cold/cold-wallet.ts';

describe.skipIf(bitcoind === undefined)('cold funds in the wallet of bitcoind', () => {
  let daemons: Daemons;
  let chain: Bitcoind;
  let started: Daemon[];
  let shop: Client;
  let peers: Client[];
  let descriptor: string;

  async function wallet<Result>(name: string, method: string, ...params: unknown[]): Promise<Result> {
    const answer = await fetch(`${chain.url}/wallet/${name}`, {
      method: 'POST',
      headers: { authorization: `Basic ${readFileSync(chain.cookieFile, 'base64')}` },
      body: JSON.stringify({ method, params }),
    });
    const { result, error } = (await answer.json()) as { result: Result; error: { message: string } | null };
    if (error) throw new Error(`${method}: ${error.message}`);
    return result;
  }

  async function runnel(args: readonly string[], input = ''): Promise<{ stdout: string; stderr: string }> {
    const running = promisify(execFile)(process.execPath, [programPath('runnel'), ...args], {
      env: { RUNNEL_DIR: daemons.dataDirOf('shop') },
    });
    running.child.stdin?.end(input);
    return running;
  }

  async function mine(blocks: number): Promise<void> {
    await chain.mine(blocks);
    for (const daemon of started) await daemon.reaches((await chain.tip()).height);
  }

  const coinsOf = async (prefix: string) =>
    (await wallet<{ txid: string; vout: number; desc: string }[]>('savings', 'listunspent'))
      .filter(({ desc }) => desc.startsWith(prefix))
      .map(({ txid, vout }) => ({ txid, vout }));
  const withChecksum = async (text: string) =>
    `${text}#${((await chain.rpc.call('getdescriptorinfo', [text])) as { checksum: string }).checksum}`;
  const states = async () => (await shop.channels()).channels.map(({ state }) => state);
  const waiting = async () => ((await chain.rpc.call('getrawmempool')) as string[]).length;

  /** Returns what the watching wallet has, by the index of the address. */
  async function watched(): Promise<[number, number][]> {
    const addresses = (await chain.rpc.call('deriveaddresses', [descriptor, [0, 19]])) as string[];
    const coins = await wallet<{ address: string; amount: number }[]>('watcher', 'listunspent');
    return coins
      .map(({ address, amount }): [number, number] => [addresses.indexOf(address), Math.round(amount * 1e8)])
      .sort(([a], [b]) => a - b);
  }

  beforeAll(async () => {
    compilePrograms();
    daemons = new Daemons();
    chain = await Bitcoind.start({ args: ['-disablewallet=0', '-keypool=20'] });
    await chain.rpc.call('createwallet', ['savings']);
    await chain.rpc.call('createwallet', ['watcher', true]);
    for (const type of ['bech32', 'bech32m', 'legacy', 'bech32'])
      await chain.mine(1, await wallet<string>('savings', 'getnewaddress', '', type));
    const keys = [1, 2, 3].map((index) => `${account.deriveChild(index).privateExtendedKey}/0/*`);
    const multisig = await withChecksum(`wsh(sortedmulti(2,${keys.join()}))`);
    await wallet('savings', 'importdescriptors', [{ desc: multisig, timestamp: 'now', range: 1 }]);
    await chain.mine(1, ((await chain.rpc.call('deriveaddresses', [multisig, 0])) as string[])[0]);
    await chain.mine(100);
    const { descriptors } = await wallet<{ descriptors: { desc: string; internal: boolean }[] }>(
      'savings',
      'listdescriptors',
    );
    descriptor = descriptors.find(({ desc, internal }) => desc.startsWith('tr(') && !internal)!.desc;
    await wallet('watcher', 'importdescriptors', [{ desc: descriptor, timestamp: 'now', range: 20, next_index: 1 }]);
    writeFileSync(
      join(daemons.dataDirOf('shop'), 'runneld.toml'),
      `[cold]\ndescriptor = "${descriptor}"\nfirst_index = 1\n`,
    );
    started = ['shop', 'bob', 'carol'].map((name) => daemons.start(name, chain));
    [shop, ...peers] = (await Promise.all(started.map((daemon) => daemon.client()))) as [Client, ...Client[]];
    for (const peer of peers) {
      const { nodeId, addresses } = await peer.getinfo();
      await shop.connect({ nodeId, address: addresses[0]! });
    }
  });
  afterAll(async () => {
    await daemons?.stop();
    await chain?.stop();
  });

  it.each([
    ['sortedmulti', 2, 3],
    ['multi', 2, 3],
    ['sortedmulti', 1, 1],
    ['sortedmulti', 17, 20],
  ])('have the addresses that bitcoind derives for %s with %i of %i keys', async (order, needed, numKeys) => {
    const textOf = (path: string): string => {
      const keyOf = (index: number) => `[73c5da0a/48h/1h/${index}h/2h]${account.deriveChild(index).publicExtendedKey}`;
      return `wsh(${order}(${needed},${Array.from({ length: numKeys }, (_, index) => keyOf(index) + path).join()}))`;
    };
    const receiving = await withChecksum(textOf('/0/*'));
    const expected = (await chain.rpc.call('deriveaddresses', [receiving, [0, 4]])) as string[];
    for (const text of [receiving, textOf('/<0;1>/*')]) {
      const { scriptAt } = parseDescriptor(text, 'regtest');
      expect([0, 1, 2, 3, 4].map((index) => segwitAddress(scriptAt(index), bitcoinNetwork('regtest')))).toEqual(
        expected,
      );
    }
  });

  it("have the addresses of a node's exported descriptors, and accept its spends of both types", async () => {
    const bob = peers[0]!;
    const { descriptors } = await bob.descriptors();
    expect((await runnel(['--datadir', daemons.dataDirOf('bob'), 'descriptors'])).stdout.trim().split('\n')).toEqual(
      descriptors.map((each) => each.descriptor),
    );
    const derived = async (type: string, isChange: boolean): Promise<string> => {
      const { descriptor: text, nextIndex } = descriptors.find(
        (each) => each.type === type && each.isChange === isChange,
      )!;
      return ((await chain.rpc.call('deriveaddresses', [text, [nextIndex, nextIndex]])) as string[])[0]!;
    };
    for (const type of ['p2wpkh', 'p2tr'] as const) {
      expect((await bob.newaddress({ type })).address).toBe(await derived(type, false));
      for (const isChange of [false, true]) await chain.mine(1, await derived(type, isChange));
    }
    await mine(100);
    expect((await bob.utxos()).utxos).toHaveLength(4);
    const { txid } = await bob.withdraw({ address: (await bob.newaddress()).address, all: true, feeratePerKw: 253 });
    expect(await chain.rpc.call('getrawmempool')).toEqual([txid]);
    await mine(1);
  });

  it('fund channels, and receive the money of closed channels and the surplus of the hot wallet', async () => {
    const [bob, carol] = (await Promise.all(peers.map(async (peer) => (await peer.getinfo()).nodeId))) as [
      string,
      string,
    ];
    const file = (name: string): string => join(daemons.dataDirOf('shop'), name);
    const funded = async (prefixes: readonly string[], amountsBtc: readonly number[]) => {
      const inputs = await Promise.all(prefixes.map(async (prefix) => (await coinsOf(prefix))[0]));
      const outputs: object[] = [];
      for (const amount of amountsBtc)
        outputs.push({ [(await shop.newaddress({ type: outputs.length === 1 ? 'p2tr' : 'p2wpkh' })).address]: amount });
      return wallet<{ psbt: string }>('savings', 'walletcreatefundedpsbt', inputs, outputs, 0, {
        fee_rate: 3,
        change_type: 'bech32m',
      });
    };
    const legacy = await funded(['pkh('], [0.01]);
    await expect(runnel(['psbt', 'open', legacy.psbt, `${bob}=1000000`])).rejects.toThrow(/not native segwit/);

    // The batch has inputs of P2WPKH, taproot and multisig, and brings the fee reserve along. The draft is binary.
    writeFileSync(
      file('draft.psbt'),
      Buffer.from((await funded(['wpkh(', 'tr(', 'wsh('], [0.01, 0.006, 0.003])).psbt, 'base64'),
    );
    const channels = [`${bob}=1000000`, `${carol}=600000`];
    const { stderr } = await runnel(['psbt', 'open', file('draft.psbt'), ...channels, '--out', file('funding.psbt')]);
    expect(stderr).toContain('The peers have signed');
    const toSign = readFileSync(file('funding.psbt'), 'utf8');
    const unfinalized = await wallet('savings', 'walletprocesspsbt', toSign, true, 'DEFAULT', true, false);
    expect((await runnel(['psbt', 'send', '-'], JSON.stringify(unfinalized))).stdout).toMatch(/state +broadcast/);
    await mine(6);
    await expect.poll(states).toEqual(['normal', 'normal']);

    // The wallet broadcasts a single channel's funding itself, and does not offer to replace it.
    const single = await shop.psbtOpen({
      psbt: (await funded(['wpkh('], [0.002])).psbt,
      channels: [{ nodeId: carol, amountSat: 200_000n }],
    });
    const { hex } = await wallet<{ hex: string }>('savings', 'walletprocesspsbt', single.psbt);
    await chain.rpc.call('sendrawtransaction', [hex]);
    expect((await runnel(['psbt', 'list'])).stdout).toMatch(new RegExp(`${single.fundingTxid}\nstate +broadcast`));
    expect(await chain.rpc.call('getmempoolentry', [single.fundingTxid])).toMatchObject({
      'bip125-replaceable': false,
    });
    await mine(6);
    await expect.poll(states).toEqual(['normal', 'normal', 'normal']);

    await peers[1]!.close({ channel: single.channels[0]!.channelId });
    await expect.poll(waiting).toBe(1);
    const [close] = Object.values((await chain.rpc.call('getrawmempool', [true])) as { fees: { base: number } }[]);
    await mine(1);
    const closed = (await watched()).filter(([index]) => index > 0);
    expect(closed).toEqual([[1, 200_000 - Math.round(close!.fees.base * 1e8)]]);

    await started[0]!.process.stop();
    started[0] = daemons.start('shop', chain, '--cold-keep-hot-sat', '1000000');
    shop = await started[0].client();
    await expect
      .poll(async () => (await shop.channels()).channels.filter(({ connection }) => connection === 'online').length)
      .toBeGreaterThan(1);
    await expect.poll(waiting).toBe(1);
    await mine(1);
    await expect.poll(waiting).toBe(1);
    await mine(6);
    const { walletSat, channelsSat, movedSat } = await shop.cold();
    const coins = (await watched()).filter(([index]) => index > 0);
    expect(coins.map(([index]) => index)).toEqual([1, 2, 3]);
    expect(BigInt(coins.reduce((sum, [, amountSat]) => sum + amountSat, 0))).toBe(movedSat);
    expect(walletSat).toBeGreaterThanOrEqual(100_000n);
    expect(walletSat + channelsSat).toBeLessThanOrEqual(1_000_000n);
    const { isBalanced, sums } = await shop.books();
    expect([isBalanced, sums.find(({ kind }) => kind === 'coldStorage')?.outMsat]).toEqual([true, movedSat * 1_000n]);
    expect((await runnel(['cold'])).stdout).toMatch(/waits for +hot funds to exceed 1\u202f000\u202f000 sat/);
  });
});
