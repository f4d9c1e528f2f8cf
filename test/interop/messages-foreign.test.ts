/**
 * Onion messages go round a ring of five implementations, where this machine has them all:
 * Runnel, Core Lightning, eclair, LDK, lnd, and a second Runnel node that has a channel with the first.
 */
import { fromString } from 'uint8arrays';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { encodeLetter, LETTER_TYPE, RECEIPT_TYPE } from '../../protocols/mail/letter.ts';
import { encode } from '../../protocols/wire/codec.ts';
import { rawTlvStream, type RawRecord } from '../../protocols/wire/tlv.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import type { Eclair } from '../harness/foreign/eclair.ts';
import type { ForeignNode } from '../harness/foreign/foreign-node.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { coreLightning, eclair, lnd } from '../harness/foreign/programs.ts';
import { lightningAddress } from '../harness/ldk/nodes.ts';

const TIMEOUT_MS = 600_000;
const FUNDING = { fundingSat: 1_000_000n, pushMsat: 0n };
const PATIENT = { timeoutSeconds: 90 };

const lacksOne = [coreLightning, eclair, lnd].some(({ path }) => path === undefined);

describe.skipIf(lacksOne)('onion messages among five implementations', () => {
  let world: ForeignWorld;
  let first: NodeProcess;
  let second: NodeProcess;
  let others: { readonly cln: ForeignNode; readonly eclair: ForeignNode; readonly lnd: ForeignNode };

  /** Has eclair send a content with a reply path, and returns the records of the reply as JSON. */
  async function askFromEclair(recipientNode: string, through: readonly string[], content: RawRecord): Promise<string> {
    const form = { recipientNode, intermediateNodes: through.join(), expectsReply: 'true' };
    const tlvs = hexOf(encode(rawTlvStream, [content]));
    return JSON.stringify(await (others.eclair as Eclair).call('sendonionmessage', { content: tlvs, ...form }));
  }

  beforeAll(async () => {
    world = await ForeignWorld.start(coreLightning);
    first = world.runnel;
    const [theirs, lnds, runnel] = await Promise.all([
      world.startForeign(eclair),
      world.startForeign(lnd),
      world.startRunnel('second'),
    ]);
    second = runnel;
    others = { cln: world.foreign, eclair: theirs, lnd: lnds };
    const { far } = world.ldks;
    const all = Object.values(others);
    const mine = async (blocks: number): Promise<void> => {
      await world.mine(blocks);
      const height = await world.chain.height();
      await waitUntil('all have the blocks', TIMEOUT_MS, async () => {
        const heights = await Promise.all(all.map((node) => node.height()));
        return heights.every((each) => each >= height) ? undefined : heights.join();
      });
    };
    for (const node of [theirs, lnds, theirs, lnds]) await world.chain.mine(1, await node.newAddress());
    await mine(100);

    const txids: string[] = [];
    const ofRunnel = { nodeId: second.id, address: await lightningAddress(second) };
    for (const [opener, { nodeId, address }] of [
      [others.cln, theirs],
      [theirs, far],
      [lnds, far],
      [lnds, ofRunnel],
    ] as const) {
      await opener.connect(nodeId, address);
      txids.push(await opener.open({ nodeId, ...FUNDING }));
    }
    const onMesh = (await second.client.getinfo()).addresses.find((address) => address.startsWith('/'))!;
    for (const { nodeId, address } of [others.cln, { nodeId: second.id, address: onMesh }]) {
      await first.client.connect({ nodeId, address });
      txids.push((await first.client.open({ nodeId, amountSat: FUNDING.fundingSat })).fundingTxid);
    }
    await waitUntil('bitcoind has the fundings', TIMEOUT_MS, async () => {
      const waiting = await world.chain.mempool();
      return txids.every((txid) => waiting.includes(txid)) ? undefined : waiting.join();
    });
    await mine(8);
    await waitUntil('Runnel knows the ring', TIMEOUT_MS, async () => {
      far.announceNode();
      const { nodes, channels } = await first.client.graph();
      const named = nodes.flatMap(({ alias }) => alias ?? []);
      return channels.length === 6 && named.length === 6 ? undefined : `${channels.length} channels, ${named.join()}`;
    });
  });
  afterAll(() => world?.stop());

  it.each([10, 30_000])('carry %i bytes through the other four, and the reply back', async (bytes) => {
    const sent = await first.client.message({ recipient: second.id, hex: 'ab'.repeat(bytes), ...PATIENT });
    expect(sent.delivery).toBe('arrived');
    const ring = [others.cln, others.eclair, world.ldks.far, others.lnd];
    expect(sent.hops.map(({ nodeId }) => nodeId)).toEqual(ring.map(({ nodeId }) => nodeId));
    const [got] = (await second.client.inbox({ limit: 1 })).messages;
    expect(got!.hex).toHaveLength(2 * bytes);
    const replied = await second.client.reply({ number: got!.number, text: 'thanks', ...PATIENT });
    expect(replied.delivery).toBe('arrived');
  });

  it('pass through Runnel from Core Lightning to lnd, on their way from eclair to LDK', async () => {
    const { far } = world.ldks;
    far.messages.answer = () => ({ type: 1_003n, value: fromString('pong') });
    const through = [others.cln.nodeId, first.id, second.id, others.lnd.nodeId];
    await askFromEclair(far.nodeId, through, { type: 1_001n, value: fromString('ping') });
    expect(far.messages.heard).toContainEqual({ type: 1_001n, value: fromString('ping') });
  });

  it("come from eclair to Runnel, which confirms over eclair's reply path", async () => {
    const letter = { id: new Uint8Array(16).fill(9), topic: 'from-eclair', body: fromString('hi') };
    const reply = await askFromEclair(first.id, [others.cln.nodeId], {
      type: LETTER_TYPE,
      value: encodeLetter(letter),
    });
    expect(reply).toContain(String(RECEIPT_TYPE));
    expect(reply).toContain(hexOf(letter.id));
    expect((await first.client.inbox({ topic: letter.topic })).messages).toMatchObject([{ text: 'hi' }]);
  });
});
