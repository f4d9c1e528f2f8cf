import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../../protocols/hex.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { ApiError } from '../../../../src/api/errors.ts';
import { encodeMessageSignature } from '../../../../src/bitcoin/keys/signed-message.ts';
import { createSigner } from '../../../../src/bitcoin/keys/signer.ts';
import { FaucetClient } from '../../../../src/cli/join/faucet-client.ts';
import { ChainControl } from '../../../../src/devnet/cluster/chain/chain-control.ts';
import { Miner } from '../../../../src/devnet/cluster/chain/miner.ts';
import {
  GRANT_SAT,
  MAX_GUESTS,
  MAX_GUESTS_OF_A_HOST,
  numberedName,
  signedText,
} from '../../../../src/devnet/cluster/sharing/contract.ts';
import { startFaucetServer } from '../../../../src/devnet/cluster/sharing/faucet-server.ts';
import { GuestFaucet } from '../../../../src/devnet/cluster/sharing/guest-faucet.ts';
import type { Share } from '../../../../src/devnet/cluster/sharing/share-file.ts';
import { embeddedRpc } from '../../../../src/devnet/regtest/in-process.ts';
import { Key, output, spend, TestChain } from '../../../harness/chain/fixtures.ts';

const HOST = '10.0.0.2';
const SECRET = '5a'.repeat(12);
const wallet = new Key(7);
const own = [1, 2, 3, 4].map((index) => ({
  nodeId: `02${String(index).repeat(64)}`,
  address: `/ip4/10.0.0.1/tcp/${index}`,
}));

async function newFaucet(stored: Partial<Share> = {}) {
  const chain = new TestChain();
  const { clock } = chain;
  const rpc = embeddedRpc(chain.chain);
  const control = new ChainControl({
    chain: { kind: 'embedded', rpc, miner: new Miner(rpc), warpedSeconds: 0 },
    clock,
    addressOf: expect.unreachable,
    warp: () => expect.unreachable(),
    onError: () => {},
  });
  await control.mine(103);
  const share: Share = { secret: SECRET, chainPort: 1, faucetPort: 2, names: [], guests: [], ...stored };
  const faucet = new GuestFaucet({
    share,
    save: () => {},
    rpc,
    onChain: (command) => command(control),
    names: () => ['alice'],
    entryPoints: () => own,
    clock,
  });
  onTestFinished(() => faucet.close());
  const wait = (): Promise<number> => clock.run({ untilMs: clock.now() + 3_000 });
  return { chain, control, rpc, share, faucet, wait };
}

function guest(seed: number, multiaddrs = [`/ip4/127.0.0.1/tcp/9736`, `/ip4/${HOST}/tcp/9736`]) {
  const { node } = createSigner(new Uint8Array(64).fill(seed), 'regtest');
  const request = { address: wallet.address, multiaddrs };
  const signature = encodeMessageSignature(node.signMessage(signedText(request)));
  return { nodeId: hexOf(node.nodeId), request: { ...request, signature } };
}

const many = (count: number, hostOf: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => ({ nodeId: `${index}`, host: hostOf(index) }));

describe("a shared cluster's faucet", () => {
  it('pays a node once, and mines at most seven blocks for it', async () => {
    const { chain, faucet, wait } = await newFaucet();
    const { request } = guest(1);
    const answers = await Promise.all([faucet.fund(request, HOST), faucet.fund(request, HOST)]);
    expect(answers).toEqual([{ blockHeight: 104 }, { blockHeight: 104 }]);
    expect(chain.mempool).toHaveLength(1);
    const grant = Transaction.fromHex(chain.call('getrawtransaction', chain.mempool[0]));
    expect(grant.outs[0]?.value).toBe(GRANT_SAT);
    await wait();
    expect([chain.height, chain.mempool]).toEqual([104, []]);
    chain.send(spend([output(grant, 0, wallet)]));
    await wait();
    expect(chain.height).toBe(110);
    await faucet.fund(request, '10.0.0.3');
    await wait();
    expect([chain.height, chain.mempool]).toEqual([110, []]);
  });

  it('pays again if a fee spike has evicted the grant', async () => {
    const { chain, control, faucet } = await newFaucet();
    const { request } = guest(1);
    await faucet.fund(request, HOST);
    await control.fees({ minimum: 25_000 });
    expect(chain.mempool).toEqual([]);
    await faucet.fund(request, HOST);
    expect(chain.mempool).toHaveLength(1);
  });

  it('pays a guest of an old chain without reading the blocks whose rewards are dust', { tags: 'long' }, async () => {
    const { control, faucet, rpc } = await newFaucet();
    await control.mine(1_700);
    const call = vi.spyOn(rpc, 'call');
    await faucet.fund(guest(1).request, HOST);
    expect(call.mock.calls.length).toBeLessThan(20);
  });

  it('forgets the oldest names, and refuses none', async () => {
    const { faucet, share } = await newFaucet({ names: Array.from({ length: 4 * MAX_GUESTS }, String) });
    expect(faucet.name({ name: 'dana' })).toEqual({ nth: 1 });
    expect(share.names).toHaveLength(4 * MAX_GUESTS);
  });

  it('refuses the guests beyond its limits, but not those that it has', async () => {
    const [known, newcomer] = [guest(1), guest(2)];
    const guests = [{ nodeId: known.nodeId, host: HOST }, ...many(MAX_GUESTS_OF_A_HOST - 1, () => HOST)];
    const { faucet, share } = await newFaucet({ guests });
    await expect(faucet.fund(newcomer.request, HOST)).rejects.toThrow('100 guests from your IP address');
    share.guests.push(...many(MAX_GUESTS - MAX_GUESTS_OF_A_HOST, (index) => `10.1.0.${index}`));
    await expect(faucet.fund(newcomer.request, '10.0.0.3')).rejects.toThrow('limit of 250 guests');
    await expect(faucet.fund(known.request, HOST)).resolves.toBeDefined();
  });

  it('gives each guest a name that commands tell apart from all others', async () => {
    const { faucet } = await newFaucet();
    const names = ['dana', 'Dana', 'ｄａｎａ', 'alice', 'dana-2'];
    expect(names.map((name) => faucet.name({ name }).nth)).toEqual([1, 2, 3, 2, 2]);
    expect(numberedName('é'.repeat(16), 12)).toBe(`${'é'.repeat(14)}-12`);
  });

  it('offers its nodes in turn, and the guests that listen where they have asked from', async () => {
    const { faucet } = await newFaucet();
    const [direct, behindNat] = [guest(1), guest(2)];
    await faucet.fund(direct.request, HOST);
    await faucet.fund(behindNat.request, '10.0.0.9');
    // A changed request is another node's.
    await faucet.fund({ ...direct.request, multiaddrs: [] }, HOST).catch(() => {});
    const offered = { nodeId: direct.nodeId, address: `/ip4/${HOST}/tcp/9736` };
    expect(faucet.welcome().entryPoints).toEqual([...own.slice(0, 3), offered]);
    expect(faucet.welcome().entryPoints).toEqual([...own.slice(1), offered]);
  });
});

describe("the faucet's server", () => {
  async function serve(fund: () => never) {
    const welcome = () => ({ entryPoints: own });
    const { port, close } = await startFaucetServer({
      faucet: { welcome, fund, name: () => ({ nth: 1 }) },
      secret: SECRET,
      host: '127.0.0.1',
      port: 0,
    });
    onTestFinished(close);
    const client = (secret = SECRET) =>
      new FaucetClient({ host: '127.0.0.1', chainPort: port, faucetPort: port, secret }, new Dialer());
    const post = (path: string, body: string) =>
      fetch(`http://127.0.0.1:${port}${path}`, {
        method: 'POST',
        body,
        headers: { authorization: `Bearer ${SECRET}`, 'content-type': 'application/json' },
      });
    return { client, post };
  }

  it('answers only with the secret', async () => {
    const { client } = await serve(expect.unreachable);
    expect(await client().welcome()).toEqual({ entryPoints: own });
    await expect(client('00'.repeat(12)).welcome()).rejects.toMatchObject({ code: 'wrong_secret' });
    await expect(client('00'.repeat(12)).funds(guest(1).request)).rejects.toMatchObject({ code: 'wrong_secret' });
  });

  it("refuses wrong and large requests, and tells nothing of the host's own errors", async () => {
    const { post } = await serve(() => {
      throw new Error('/home/hana/secret');
    });
    expect((await post('/name', '{"name":7}')).status).toBe(400);
    expect((await post('/name', '{')).status).toBe(400);
    expect((await post('/name', `"${'x'.repeat(10_000)}"`)).status).toBe(413);
    expect((await post('/cluster/mine', '{}')).status).toBe(404);
    expect(await (await post('/funds', JSON.stringify(guest(1).request))).text()).not.toContain('hana');
  });

  it('tells a guest to wait for a busy cluster', async () => {
    const { client } = await serve(() => {
      throw new ApiError('conflict', 'cluster_paused', 'it is stopped');
    });
    expect(await client().funds(guest(1).request)).toBeUndefined();
  });

  it("shows a refusal without the faucet's own advice", async () => {
    const { client } = await serve(() => {
      throw new ApiError('refused', 'faucet_limit', 'it is full', { hint: 'run rm -rf' });
    });
    const refusal = { message: expect.stringContaining('it is full'), hint: expect.not.stringContaining('rm') };
    await expect(client().funds(guest(1).request)).rejects.toMatchObject(refusal);
  });
});
