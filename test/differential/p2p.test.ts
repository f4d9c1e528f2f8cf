/** The embedded chain and a bitcoind with the same blocks get the same P2P messages, and must send the same back. */
// @module-tag long
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { encodeFrame, FrameReader } from '../../protocols/bitcoin/framing.ts';
import { INVENTORY, type BitcoinMessage } from '../../protocols/bitcoin/messages.ts';
import { hexOf } from '../../protocols/hex.ts';
import { BITCOIN_NETWORKS } from '../../src/bitcoin/light/networks.ts';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { P2pNode } from '../../src/devnet/regtest/p2p/p2p-node.ts';
import { startP2pServer, type P2pServer } from '../../src/devnet/regtest/p2p/tcp-server.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';
import { anchorChild, feelessParent } from '../harness/chain/feeless.ts';
import { Key, output, spend, TestChain } from '../harness/chain/fixtures.ts';
import { getheaders, messagesIn, VERSION } from '../harness/chain/p2p-messages.ts';
import { eventually } from '../harness/patience.ts';

const { magic } = BITCOIN_NETWORKS.regtest;
const UNKNOWN = '11'.repeat(32);
/** Each node sends these of its own accord, at times of its own. */
const UNASKED = new Set(['version', 'ping', 'pong', 'feefilter', 'sendheaders', 'getheaders']);

/** A connection after its handshake. */
class Conversation {
  readonly #heard: BitcoinMessage[] = [];
  readonly #socket: ReturnType<typeof connect>;
  #nonce = 0n;

  constructor(port: number) {
    const reader = new FrameReader(magic);
    const socket = (this.#socket = connect(port, '127.0.0.1').setNoDelay());
    socket.on('data', (chunk: Buffer) => this.#heard.push(...messagesIn(reader, chunk))).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    for (const message of [VERSION, { command: 'wtxidrelay' }, { command: 'verack' }] as const)
      socket.write(encodeFrame(magic, message));
  }

  /** Returns all that the node has sent before it answered a ping after these messages. */
  async say(...messages: BitcoinMessage[]): Promise<BitcoinMessage[] | 'disconnected'> {
    const nonce = (this.#nonce += 1n);
    for (const message of [...messages, { command: 'ping', nonce } as const])
      this.#socket.write(encodeFrame(magic, message));
    const isAnswered = (): boolean => this.#heard.some((each) => each.command === 'pong' && each.nonce === nonce);
    await expect.poll(() => isAnswered() || this.#socket.destroyed, { interval: 5 }).toBe(true);
    return isAnswered() ? this.#heard.splice(0).filter(({ command }) => !UNASKED.has(command)) : 'disconnected';
  }
}

describe.skipIf(bitcoind === undefined)("Bitcoin's P2P protocol", () => {
  const chain = TestChain.funded(3);
  let [folder, ports] = ['', [0, 0]];
  let daemon: Bitcoind;
  let server: P2pServer;
  const hashAt = (height: number): string => chain.chain.state.at(height)!.hash;

  beforeAll(async () => {
    const data = { script: Uint8Array.of(0x6a, 1, 1), value: 0n };
    const first = spend([chain.fund()], { outputs: [{ script: new Key(2).script, value: 9_000n }, data] });
    chain.send(first);
    chain.send(spend([output(first, 0, new Key(2))]));
    chain.mine(3);
    const [port = 0] = await freePorts(1);
    const listening = ['-listen=1', `-bind=127.0.0.1:${port}`, '-listenonion=0', '-discover=0', '-natpmp=0', '-upnp=0'];
    const args = [...listening, '-blockfilterindex', '-peerblockfilters', `-mocktime=${chain.chain.nowS}`];
    daemon = await Bitcoind.start({ args });
    for (let height = 1; height <= chain.height; height++)
      await daemon.rpc.call('submitblock', [chain.blockHex(height)]);
    const indexed = { 'basic block filter index': { synced: true, best_block_height: chain.height } };
    await eventually(async () => expect(await daemon.rpc.call('getindexinfo')).toEqual(indexed));
    folder = mkdtempSync(join(tmpdir(), 'runnel-p2p-'));
    server = await startP2pServer(new P2pNode(chain.chain), 0, folder);
    ports = [server.port, port];
  });

  afterAll(async () => {
    await Promise.all([daemon.stop(), server.close()]);
    rmSync(folder, { recursive: true });
  });

  const filters = (command: 'getcfilters' | 'getcfheaders', startHeight: number, stopHash: string, filterType = 0) =>
    ({ command, filterType, startHeight, stopHash }) as const;
  const getdata = (type: number, hash: string): BitcoinMessage => ({ command: 'getdata', items: [{ type, hash }] });

  it.each<[string, () => BitcoinMessage, answer: string]>([
    ['headers after a locator', () => getheaders(UNKNOWN, hashAt(90), hashAt(3)), 'headers'],
    ['headers after an unknown block', () => getheaders(UNKNOWN), 'headers'],
    ['headers after the tip', () => getheaders(chain.tip), 'headers'],
    ['headers up to a block', () => ({ ...getheaders(hashAt(3)), stopHash: hashAt(7) }), 'headers'],
    ['a single header', () => ({ ...getheaders(), stopHash: hashAt(7) }), 'headers'],
    ['a block', () => getdata(INVENTORY.witnessBlock, hashAt(104)), 'block'],
    ['a block without witnesses', () => getdata(INVENTORY.block, hashAt(104)), 'block'],
    ['an unknown block', () => getdata(INVENTORY.witnessBlock, UNKNOWN), 'verack'],
    ['an unknown transaction', () => getdata(INVENTORY.wtx, UNKNOWN), 'notfound'],
    ['all filters', () => filters('getcfilters', 0, chain.tip), 'cfilter'],
    ['all filter headers', () => filters('getcfheaders', 0, chain.tip), 'cfheaders'],
    ['the last filter headers', () => filters('getcfheaders', 105, chain.tip), 'cfheaders'],
    ['the filter of an unknown block', () => filters('getcfilters', 0, UNKNOWN), 'disconnected'],
    ['filters from above their end', () => filters('getcfheaders', 8, hashAt(7)), 'disconnected'],
    ['filters of another type', () => filters('getcfilters', 0, chain.tip, 1), 'disconnected'],
    ['wtxids after the handshake', () => ({ command: 'wtxidrelay' }), 'disconnected'],
  ])('has the same answer to a request for %s', async (_, message, last) => {
    const [ours, theirs] = await Promise.all(ports.map((port) => new Conversation(port).say(message())));
    expect(ours).toEqual(theirs);
    expect(ours === 'disconnected' ? ours : ours?.at(-1)?.command).toBe(last);
  });

  it('replaces a transaction by a cheaper parent only when it has fetched that for its child', async () => {
    const coin = chain.fund();
    const [rival, parent] = [spend([coin], { feeSat: 2_000n }), spend([coin], { feeSat: 500n })];
    const child = spend([output(parent, 0, chain.miner)], { feeSat: 20_000n });
    const tx = (transaction: Transaction): BitcoinMessage => ({ command: 'tx', bytes: transaction.toBuffer() });
    const mempools = async () => [chain.mempool, (await daemon.rpc.call('getrawmempool')) as string[]];
    const both = ports.map((port) => new Conversation(port));
    await Promise.all(both.map((each) => each.say(tx(rival), tx(parent), tx(child))));
    expect(await mempools()).toEqual([[rival.getId()], [rival.getId()]]);

    chain.clock.advance(5_000);
    await daemon.rpc.call('setmocktime', [chain.chain.nowS]);
    for (const each of both)
      await expect.poll(() => each.say()).toContainEqual(getdata(INVENTORY.witnessTx, parent.getId()));
    await Promise.all(both.map((each) => each.say(tx(parent))));
    for (const txids of await mempools()) expect(txids.toSorted()).toEqual([parent.getId(), child.getId()].toSorted());
  });

  it.each([
    ['version 3', 3, 0n, ['parent', 'child', 'parent'], true],
    ['version 3, after its child', 3, 239n, ['child', 'parent'], true],
    ['version 3, alone', 3, 240n, ['parent', 'parent'], false],
    ['version 2', 2, 240n, ['parent', 'child', 'parent'], false],
  ] as const)('does the same with a parent without a fee: %s', async (_, version, anchorSat, order, isTaken) => {
    const parent = feelessParent(chain.fund(), anchorSat, version);
    const sent = { parent, child: anchorChild(parent, chain.miner, 2_000n) };
    const messages = order.map((name): BitcoinMessage => ({ command: 'tx', bytes: sent[name].toBuffer() }));
    await Promise.all(ports.map((port) => new Conversation(port).say(...messages)));
    for (const txids of [chain.mempool, (await daemon.rpc.call('getrawmempool')) as string[]])
      expect(Object.values(sent).map((each) => txids.includes(each.getId()))).toEqual([isTaken, isTaken]);
  });

  it('announces new blocks in the same way', async () => {
    const both = ports.map((port) => new Conversation(port));
    await Promise.all(both.map((each) => each.say({ command: 'sendheaders' })));
    // Headers are announced only to a peer that is known to have their parent.
    for (const command of ['inv', 'headers']) {
      const [block] = chain.chain.generate(1, chain.miner.script);
      chain.clock.advance(0);
      await daemon.rpc.call('submitblock', [hexOf(block!.raw)]);
      const announcement = await both[0]!.say();
      expect(announcement).toMatchObject([{ command }]);
      await expect.poll(() => both[1]!.say()).toEqual(announcement);
      await Promise.all(both.map((each) => each.say(getheaders(chain.tip))));
    }
  });
});
