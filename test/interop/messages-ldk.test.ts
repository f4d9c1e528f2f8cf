/**
 * Mail goes between processes, over libp2p and BOLT 8 in turn. The channels are:
 * alice (libp2p) bob (BOLT 8) middle, an LDK node (BOLT 8) carol; and bob (BOLT 8) beside, another LDK node.
 */
import { execFile, spawn } from 'node:child_process';
import { fromString } from 'uint8arrays';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readAddress, writeAddress } from '../../protocols/mail/address.ts';
import { encodeLetter, LETTER_TYPE, readLetter, RECEIPT_TYPE } from '../../protocols/mail/letter.ts';
import { blindedPath } from '../../protocols/onion/blinded-path.ts';
import { decode, encode } from '../../protocols/wire/codec.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { TRUNK_SAT } from '../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import type { LdkNode } from '../harness/ldk/node.ts';
import { Interop } from '../harness/ldk/nodes.ts';

const TIMEOUT_MS = 300_000;
/** A receipt ends the wait at once, so a long one costs nothing where all goes well. */
const PATIENT = { timeoutSeconds: 120 };

const commandLine = (node: NodeProcess, args: readonly string[]): string[] => [
  programPath('runnel'),
  '--datadir',
  node.options.dataDir,
  ...args,
];

const runnel = (node: NodeProcess, ...args: string[]): Promise<{ status: unknown; out: string; err: string }> =>
  new Promise((resolve) => {
    execFile(process.execPath, commandLine(node, args), (error, out, err) =>
      resolve({ status: error?.code ?? 0, out, err }),
    );
  });

describe('onion messages with LDK', () => {
  let world: Interop;
  let alice: NodeProcess;
  let bob: NodeProcess;
  let carol: NodeProcess;
  let middle: LdkNode;
  let beside: LdkNode;
  let besideScid: bigint;

  beforeAll(async () => {
    world = await Interop.start({ runnels: 3, edges: [{ opener: 0, accepter: 1, capacitySat: TRUNK_SAT }], ldks: 2 });
    [alice, bob, carol] = world.cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
    [middle, beside] = world.ldks as [LdkNode, LdkNode];
    await world.openFromRunnel(bob, middle);
    await world.openFromRunnel(carol, middle);
    besideScid = (await world.openFromRunnel(bob, beside)).shortChannelId!;
    await waitUntil('all Runnel nodes know all nodes', TIMEOUT_MS, async () => {
      for (const ldk of world.ldks) ldk.announceNode();
      for (const { name, client } of [alice, bob, carol]) {
        const { nodes, channels } = await client.graph();
        const named = nodes.filter(({ alias }) => alias !== undefined).length;
        if (channels.length < 4 || named < 5) return `${name} knows ${channels.length} channels and ${named} names`;
      }
      return beside.knowsChannel(besideScid) && middle.knowsChannel(besideScid) ? undefined : 'LDK lacks a channel';
    });
  });
  afterAll(() => world?.stop());

  it('pass through Runnel and LDK, for people at the command line', async () => {
    const following = spawn(process.execPath, commandLine(carol, ['inbox', '--follow']));
    let followed = '';
    following.stdout.on('data', (data) => (followed += String(data)));
    try {
      const sent = await runnel(alice, 'message', carol.id, 'Lunch at noon?', '--timeout', '2m');
      expect(sent).toMatchObject({ status: 0, out: expect.stringContaining(`through ${bob.name}, ${middle.name}`) });
      await waitUntil('the first is shown', TIMEOUT_MS, () => (followed.includes('| Lunch') ? undefined : followed));
      await alice.client.message({ recipient: carol.id, hex: '00'.repeat(30_000), ...PATIENT });
      await waitUntil('the second is shown', TIMEOUT_MS, () =>
        followed.includes('30000 bytes') ? undefined : followed,
      );
    } finally {
      following.kill();
    }
    expect((await runnel(carol, 'reply', '1', 'Gladly', '--timeout', '2m')).out).toContain('arrived');
    expect((await runnel(alice, 'inbox')).out).toMatch(/^1 .* chat {2}reply to [0-9a-f]{32}\n {2}\| Gladly\n$/);
  });

  it('are not called arrived where the recipient confirms nothing', async () => {
    const sent = await runnel(alice, 'message', beside.nodeId, 'anybody?', '--timeout', '1');
    expect(sent).toMatchObject({ status: 5, err: expect.stringContaining('not known whether the message arrived') });
    await beside.until('LDK has it', () => beside.messages.heard.length > 0);
  });

  it("reach LDK over its compact path, and come back over Runnel's reply path", async () => {
    beside.messages.answer = ({ value }) => ({ type: RECEIPT_TYPE, value: readLetter(value)!.id });
    const path = decode(blindedPath, beside.messages.compactPath(bob.id, besideScid));
    expect(path.firstNode).toHaveProperty('shortChannelId');
    const recipient = writeAddress({ topic: 'chat', paths: [path] });
    for (const { client } of [carol, bob])
      expect(await client.message({ recipient, text: 'hello', ...PATIENT })).toMatchObject({ delivery: 'arrived' });
  });

  it("come from LDK to an address of Runnel, which confirms over LDK's reply path", async () => {
    const { address, firstNodes } = await carol.client.mailaddress({ topic: 'from-ldk' });
    expect(firstNodes).toMatchObject([{ nodeId: bob.id }]);
    const letter = { id: new Uint8Array(16).fill(9), topic: 'from-ldk', body: fromString('hi') };
    beside.messages.send(encode(blindedPath, readAddress(address).paths[0]!), {
      type: LETTER_TYPE,
      value: encodeLetter(letter),
    });
    await beside.until('LDK has the receipt', () => beside.messages.heard.some(({ type }) => type === RECEIPT_TYPE));
    expect((await carol.client.inbox({ topic: 'from-ldk' })).messages).toMatchObject([{ text: 'hi', via: 'address' }]);
  });

  it('pass through Runnel between two LDK nodes, by short channel id', async () => {
    beside.messages.answer = () => ({ type: 1_003n, value: fromString('pong') });
    middle.messages.send(beside.messages.compactPath(bob.id, besideScid), { type: 1_001n, value: fromString('ping') });
    await middle.until('the answer is back', () => middle.messages.heard.some(({ type }) => type === 1_003n));
    expect(world.cluster.failed).toEqual([]);
  });
});
