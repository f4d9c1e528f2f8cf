import { expect, it, onTestFinished, vi } from 'vitest';
import { hexOf } from '../../../protocols/hex.ts';
import { encodeMessageSignature } from '../../../src/bitcoin/keys/signed-message.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { ChainControl } from '../../../src/devnet/cluster/chain/chain-control.ts';
import { Miner } from '../../../src/devnet/cluster/chain/miner.ts';
import {
  signedText,
} from '../../../src/devnet/cluster/sharing/contract.ts';
import { GuestFaucet } from '../../../src/devnet/cluster/sharing/guest-faucet.ts';
import type { Share } from '../../../src/devnet/cluster/sharing/share-file.ts';
import { embeddedRpc } from '../../../src/devnet/regtest/in-process.ts';
import { Key, TestChain } from '../../harness/chain/fixtures.ts';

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
    warp: expect.unreachable,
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
  return { chain, control, faucet, rpc, wait };
}

function guest(seed: number, multiaddrs = [`/ip4/127.0.0.1/tcp/9736`, `/ip4/${HOST}/tcp/9736`]) {
  const { node } = createSigner(new Uint8Array(64).fill(seed), 'regtest');
  const request = { address: wallet.address, multiaddrs };
  const signature = encodeMessageSignature(node.signMessage(signedText(request)));
  return { nodeId: hexOf(node.nodeId), request: { ...request, signature } };
}

it('pays again if a fee spike has evicted the grant', async () => {
  const { chain, control, faucet, wait } = await newFaucet();
  const { request } = guest(1);
  await control.fees({ miners: 2_500 });
  await faucet.fund(request, HOST);
  await control.fees({ minimum: 25_000 });
  expect(chain.mempool).toEqual([]);
  await wait();
  await control.fees({});
  await faucet.fund(request, HOST);
  await wait();
  await control.mine(1);
  
  expect(payments(chain)).toHaveLength(1);
});

/** The transactions beside the coinbases, since the faucet began. */
function payments(chain: TestChain): string[] {
  return Array.from({ length: chain.height - 103 }, (_, index) =>
    chain.call('getblock', chain.call('getblockhash', 104 + index)).tx.slice(1),
  ).flat();
}

it('has room for a guest although one other has asked for many names', async () => {
  const { faucet } = await newFaucet();
  for (let index = 0; index < 200; index++) faucet.welcome({ name: 'mallory' }, HOST);
  // No guest has got any money, and the whole class is behind this NAT.
  expect(() => faucet.welcome({ name: 'dana' }, HOST)).not.toThrow();
});

it('pays the first guest of an old chain without reading all of its blocks', { tags: ['long'] }, async () => {
  const { control, faucet, rpc } = await newFaucet();
  // From block 1,500 on, a reward is less than a grant. A cluster reaches this height after four hours.
  await control.mine(3_000);
  const call = vi.spyOn(rpc, 'call');
  await faucet.fund(guest(1).request, HOST);
  expect(call.mock.calls.length).toBeLessThan(500);
});
