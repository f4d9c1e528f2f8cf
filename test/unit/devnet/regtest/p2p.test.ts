import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Block, Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { encodeFrame, FrameReader } from '../../../../protocols/bitcoin/framing.ts';
import { INVENTORY, type BitcoinMessage } from '../../../../protocols/bitcoin/messages.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { faucetOutput, faucetScript, spendsFaucet } from '../../../../src/devnet/cluster/chain/faucet.ts';
import { describeTransaction } from '../../../../src/devnet/regtest/consensus/transaction.ts';
import { P2pNode, type P2pNodeOptions } from '../../../../src/devnet/regtest/p2p/p2p-node.ts';
import { MAX_UNSENT_BYTES, startP2pServer } from '../../../../src/devnet/regtest/p2p/tcp-server.ts';
import { output, spend, TestChain } from '../../../harness/chain/fixtures.ts';
import { getheaders, messagesIn, VERSION } from '../../../harness/chain/p2p-messages.ts';

const { magic } = BITCOIN_NETWORKS.regtest;

/** A peer after its handshake. `say` returns what the node has sent since the last call. */
function dial(chain: TestChain, options?: P2pNodeOptions) {
  const heard: BitcoinMessage[] = [];
  const ends: string[] = [];
  const session = new P2pNode(chain.chain, options).accept({
    send: (message) => void heard.push(message),
    disconnect: (reason) => void ends.push(reason),
  });
  const say = (...messages: BitcoinMessage[]): BitcoinMessage[] => {
    for (const message of messages) session.receive(encodeFrame(magic, message));
    chain.clock.advance(0);
    return heard.splice(0);
  };
  const greeting = say(VERSION, { command: 'wtxidrelay' }, { command: 'verack' }, { command: 'sendheaders' });
  return { say, greeting, ends };
}

const hashesIn = (messages: readonly BitcoinMessage[]): string[] =>
  messages
    .flatMap((each) => (each.command === 'headers' ? each.headers : []))
    .map((raw) => Block.fromBuffer(raw).getId());
const byWtxid = (transaction: Transaction) => ({ type: INVENTORY.wtx, hash: describeTransaction(transaction).wtxid });
const byTxid = (transaction: Transaction) => ({ type: INVENTORY.witnessTx, hash: transaction.getId() });
const tx = (transaction: Transaction): BitcoinMessage => ({ command: 'tx', bytes: transaction.toBuffer() });

/** The parent pays 2 sat/vB, the floor is 10, and the child pays for both. */
function belowFloor() {
  const chain = TestChain.funded(1);
  chain.chain.setFloor(10_000n);
  const parent = spend([chain.fund()], { feeSat: 220n });
  const child = spend([output(parent, 0, chain.miner)], { feeSat: 5_000n });
  return { chain, parent, child };
}

describe("the embedded chain as a node of Bitcoin's P2P network", () => {
  it('greets, and tells its floor rounded down whenever that changes', () => {
    const chain = new TestChain();
    const { say, greeting } = dial(chain);
    expect(greeting.map(({ command }) => command).join(' ')).toBe(
      'version wtxidrelay sendaddrv2 verack ping feefilter',
    );
    expect(greeting.at(-1)).toEqual({ command: 'feefilter', satPerKvb: 1_000n });
    chain.chain.setFloor(10_000n);
    expect(say()).toEqual([{ command: 'feefilter', satPerKvb: 9_597n }]);
  });

  it('sends the headers after the first block of a locator that is on its chain', () => {
    const chain = new TestChain();
    const hashes = chain.mine(5);
    const { say } = dial(chain);
    expect(hashesIn(say(getheaders('11'.repeat(32), hashes[2]!, hashes[0]!)))).toEqual(hashes.slice(3));
    expect(hashesIn(say(getheaders('11'.repeat(32))))).toEqual(hashes);
    expect(say(getheaders(chain.tip))).toEqual([{ command: 'headers', headers: [] }]);
  });

  it('announces up to eight blocks by their headers, also after a reorg, and more by an inv', () => {
    const chain = new TestChain();
    const { say } = dial(chain);
    say(getheaders(chain.tip));
    const first = chain.mine(8);
    expect(hashesIn(say())).toEqual(first);
    chain.call('invalidateblock', first[6]);
    expect(say()).toEqual([]);
    const second = chain.mine(3);
    expect(hashesIn(say())).toEqual(second);
    chain.mine(9);
    expect(say()).toEqual([{ command: 'inv', items: [{ type: INVENTORY.block, hash: chain.tip }] }]);
  });

  it('serves a block with or without witnesses, and is silent about an unknown one', () => {
    const chain = new TestChain();
    const [hash = ''] = chain.mine(1);
    const { say } = dial(chain);
    const witnesses = (type: number, of: string) =>
      say({ command: 'getdata', items: [{ type, hash: of }] }).map(
        (each) => each.command === 'block' && Block.fromBuffer(each.bytes).hasWitness(),
      );
    expect(witnesses(INVENTORY.witnessBlock, hash)).toEqual([true]);
    expect(witnesses(INVENTORY.block, hash)).toEqual([false]);
    expect(witnesses(INVENTORY.witnessBlock, '11'.repeat(32))).toEqual([]);
  });

  it('disconnects for a request about the filter of an unknown block', () => {
    const { say, ends } = dial(new TestChain());
    expect(say({ command: 'getcfilters', filterType: 0, startHeight: 0, stopHash: '11'.repeat(32) })).toEqual([]);
    expect(ends).toEqual([expect.stringContaining('unknown block')]);
    expect(say({ command: 'ping', nonce: 1n })).toEqual([]);
  });

  it('fetches an announced transaction after its delay, and passes it on to other peers only', () => {
    const chain = TestChain.funded(1);
    const [sender, other] = [dial(chain, { requestDelayMs: 2_000 }), dial(chain)];
    const transaction = spend([chain.fund()]);
    const items = [byWtxid(transaction)];
    expect(other.say({ command: 'getdata', items })).toEqual([{ command: 'notfound', items }]);
    expect(sender.say({ command: 'inv', items })).toEqual([]);
    chain.clock.advance(2_000);
    expect(sender.say()).toEqual([{ command: 'getdata', items }]);
    expect(sender.say(tx(transaction))).toEqual([]);
    expect(other.say()).toEqual([{ command: 'inv', items }]);
    expect(other.say({ command: 'getdata', items: [byTxid(transaction)] })).toEqual([tx(transaction)]);
  });

  it('drops a cheap transaction without a word, and asks for it again only after a block', () => {
    const { chain, parent } = belowFloor();
    const { say } = dial(chain);
    const items = [byWtxid(parent)];
    expect(say(tx(parent), { command: 'inv', items })).toEqual([]);
    expect(chain.mempool).toEqual([]);
    chain.mine(1);
    say();
    expect(say({ command: 'inv', items })).toEqual([{ command: 'getdata', items }]);
  });

  it('takes a cheap parent only when it has fetched it for an orphan', () => {
    const { chain, parent, child } = belowFloor();
    const { say } = dial(chain);
    expect(say(tx(parent), tx(child))).toEqual([{ command: 'getdata', items: [byTxid(parent)] }]);
    expect(chain.mempool).toEqual([]);
    say(tx(parent));
    expect(chain.mempool.toSorted()).toEqual([parent.getId(), child.getId()].toSorted());
  });

  it("does not let one peer's orphan pay for another peer's parent", () => {
    const { chain, parent, child } = belowFloor();
    dial(chain).say(tx(child));
    dial(chain).say(tx(parent));
    expect(chain.mempool).toEqual([]);
  });

  it("lets no peer of a shared chain spend the faucet's UTXOs", () => {
    const chain = TestChain.funded(2);
    const source = spend([chain.fund()], { outputs: [{ script: faucetOutput, value: 50_000n }] });
    const theft = new Transaction();
    theft.addInput(source.getHash(), 0);
    theft.addOutput(chain.miner.script, 49_000n);
    theft.setWitness(0, [faucetScript]);
    dial(chain, { refuses: spendsFaucet }).say(tx(source), tx(theft));
    expect(chain.mempool).toEqual([source.getId()]);
    dial(chain).say(tx(theft));
    expect(chain.mempool).toContain(theft.getId());
  });

  it('drops the peer of a shared chain that asks for more than it reads', { tags: 'long' }, async () => {
    const chain = TestChain.funded(1);
    const outputs = Array.from({ length: 2_500 }, () => ({ script: chain.miner.script, value: 1_000n }));
    chain.send(spend([chain.fund()], { outputs, feeSat: 200_000n }));
    const [hash = ''] = chain.mine(1);
    const folder = mkdtempSync(join(tmpdir(), 'runnel-p2p-'));
    const server = await startP2pServer(new P2pNode(chain.chain), 0, folder, '127.0.0.1');
    onTestFinished(() => server.close().then(() => rmSync(folder, { recursive: true })));
    const length = Math.ceil((2 * MAX_UNSENT_BYTES) / (chain.blockHex(chain.height).length / 2));
    const items = Array.from({ length }, () => ({ type: INVENTORY.witnessBlock, hash }));
    const socket = connect(server.port, '127.0.0.1').on('error', () => {});
    for (const message of [VERSION, { command: 'verack' }, { command: 'getdata', items }] as const)
      socket.write(encodeFrame(magic, message));
    socket.on('data', () => socket.bytesRead > MAX_UNSENT_BYTES && socket.destroy());
    await new Promise((resolve) => socket.on('close', resolve));
    expect(socket.bytesRead).toBeLessThan(MAX_UNSENT_BYTES);
  });

  it('answers over TCP', async () => {
    const chain = new TestChain();
    chain.mine(2);
    const folder = mkdtempSync(join(tmpdir(), 'runnel-p2p-'));
    const server = await startP2pServer(new P2pNode(chain.chain), 0, folder);
    onTestFinished(() => server.close().then(() => rmSync(folder, { recursive: true })));
    const socket = connect(Number(readFileSync(join(folder, 'p2pport'), 'utf8')), '127.0.0.1');
    socket.write(encodeFrame(magic, VERSION));
    const reader = new FrameReader(magic);
    const heard: BitcoinMessage[] = [];
    socket.on('data', (chunk: Buffer) => heard.push(...messagesIn(reader, chunk)));
    await expect.poll(() => heard[0]).toMatchObject({ command: 'version', height: 2 });
    socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(socket, 'close');
  });
});
