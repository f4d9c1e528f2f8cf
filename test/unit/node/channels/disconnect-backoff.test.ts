/** One channel's trouble stays in that channel, however often its peer repeats a fault. */
// @module-tag long
import { equals, fromString } from 'uint8arrays';
import { describe, expect, it, onTestFinished } from 'vitest';
import { deadlineHeight } from '../../../../machines/channel/resolution/deadlines.ts';
import { decodeMessage, encodeMessage, type Message } from '../../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { nameOf } from '../../../../src/lightning/chain/onchain-resolver.ts';
import {
  IMMEDIATE_DISCONNECTS,
  MAX_BACKOFF_MS,
  RECOVERY_MS,
} from '../../../../src/lightning/channels/disconnect-backoff.ts';
import { channelOf, isClosed, mineUntil, openBetween, quiet, tell } from '../../../harness/endings/endings.ts';
import { apiOf } from '../../../harness/opening/trio.ts';

const MINUTE_MS = 60_000;
/** BOLT 2 allows only segwit scripts in a `shutdown` of such a channel. */
const P2PKH = Uint8Array.of(0x76, 0xa9, 20, ...new Uint8Array(20), 0x88, 0xac);
const badShutdown = { type: 'shutdown', scriptpubkey: P2PKH };

/** The owner has a channel with the peer. `repeat` makes the peer add a message for it on each connection. */
async function setUp() {
  const policyOf = () => ({ toSelfDelay: 10 });
  const mesh = await Mesh.create({ seed: 'hang-ups', nodes: ['owner', 'peer'], policyOf });
  onTestFinished(() => mesh.end());
  const [owner, peer] = mesh.nodes as [MeshNode, MeshNode];
  const open = () => openBetween(mesh, peer, owner, 1_000_000n, 400_000_000n);
  await open();
  const troubled = channelOf(owner, peer);
  const channelId = troubled.data.channelId!;
  const seen = { connections: 0 };
  let fault: object | undefined;
  let isSilent = false;
  const { peers } = peer.node;
  const send = peers.send.bind(peers);
  const faulty = (): Uint8Array[] => (fault === undefined ? [] : [encodeMessage({ channelId, ...fault } as Message)]);
  peers.send = (nodeId, messages) =>
    send(
      nodeId,
      messages.flatMap((bytes) => {
        const message = decodeMessage(bytes);
        if (!('channelId' in message) || !equals(message.channelId, channelId)) return [bytes];
        if (message.type !== 'channel_reestablish') return [bytes];
        seen.connections += 1;
        return isSilent ? [] : [bytes, ...faulty()];
      }),
    );
  function repeat(fields: object | undefined): void {
    fault = fields;
    send(owner.nodeId, faulty());
  }
  async function fallSilent(): Promise<void> {
    isSilent = true;
    await mesh.outcome(peers.disconnect(owner.nodeId, 'a test'));
  }
  async function pay(payer: MeshNode, payee: MeshNode): Promise<string> {
    const paymentHash = await mesh.outcome(mesh.pay(payer, payee, 10_000_000n));
    await quiet(mesh);
    return payer.node.payments.getPayment(paymentHash).status;
  }
  const alarms = () => owner.node.alarms.list().filter(({ code }) => code === 'channel_stalled');
  return { mesh, owner, peer, troubled, seen, open, repeat, fallSilent, pay, alarms };
}

describe('a peer that repeats a fault of one channel on each connection', () => {
  it.each([
    ['a shutdown with a legacy script', badShutdown, 'script'],
    ['a message out of place', { type: 'funding_signed', signature: new Uint8Array(64) }, 'does not belong'],
    ['an internal error', { type: 'error', data: fromString('internal error') }, 'internal error'],
  ])('keeps its other channel in use after %s', async (_name, fault, reason) => {
    const { mesh, owner, peer, troubled, seen, open, repeat, pay, alarms } = await setUp();
    await open();
    repeat(fault);
    await mesh.until('the alarm is raised', () => alarms().length > 0);
    expect(seen.connections).toBe(IMMEDIATE_DISCONNECTS);
    expect(alarms()).toMatchObject([
      {
        channelIndex: troubled.index,
        message: expect.stringMatching(`channel ${nameOf(troubled)} .*${reason}`),
        advice: expect.stringContaining(`runnel close ${nameOf(troubled)} --force`),
      },
    ]);
    await quiet(mesh);
    expect([troubled.value.connection, await pay(owner, peer)]).toEqual(['offline', 'succeeded']);

    // The connections last 1, 2, 4, 8, 16 and 32 minutes, and then an hour.
    await mesh.runFor(100 * MINUTE_MS);
    expect(seen.connections).toBe(IMMEDIATE_DISCONNECTS + 6);
    expect([alarms().length, await pay(owner, peer)]).toEqual([1, 'succeeded']);

    repeat(undefined);
    await mesh.runFor(MAX_BACKOFF_MS + RECOVERY_MS);
    expect([troubled.isUsable, alarms(), journalFaults(mesh)]).toEqual([true, [], []]);
  });

  it('ends the connection only rarely by pauses that it never ends', async () => {
    const { mesh, owner, peer, seen, open, repeat, pay, alarms } = await setUp();
    await open();
    // Without this the peer's own chart would warn of an answer to an stfu that it has not sent.
    owner.loses = (type) => type === 'stfu';
    repeat({ type: 'stfu', initiator: 1 });
    await mesh.runFor(100 * MINUTE_MS);
    expect([seen.connections, alarms().length, await pay(owner, peer)]).toEqual([
      IMMEDIATE_DISCONNECTS + 6,
      1,
      'succeeded',
    ]);
  });

  it('keeps its other channel in use after more messages about splices than a day allows', async () => {
    const { mesh, owner, peer, troubled, seen, open, repeat, pay, alarms } = await setUp();
    await open();
    owner.loses = (type) => type === 'tx_abort';
    for (let count = 0; count < 70; count++) repeat({ type: 'tx_abort', data: new Uint8Array(60_000) });
    await mesh.until('the alarm is raised', () => alarms().length > 0);
    await quiet(mesh);
    expect(alarms()).toMatchObject([{ message: expect.stringContaining('bytes a day') }]);
    expect([seen.connections, troubled.value.connection]).toEqual([IMMEDIATE_DISCONNECTS, 'offline']);
    expect(await pay(owner, peer)).toBe('succeeded');
  });

  it('raises the alarm if it never reestablishes the channel', async () => {
    const { mesh, owner, peer, open, fallSilent, pay, alarms } = await setUp();
    await open();
    await fallSilent();
    await mesh.runFor(20 * MINUTE_MS);
    expect(alarms()).toMatchObject([{ message: expect.stringContaining('has not sent channel_reestablish') }]);
    expect(await pay(owner, peer)).toBe('succeeded');
  });

  it('is connected to again without delay if nothing else needs the connection', async () => {
    const { mesh, seen, repeat, alarms } = await setUp();
    repeat(badShutdown);
    await mesh.runFor(100 * MINUTE_MS);
    expect(seen.connections).toBeGreaterThan(IMMEDIATE_DISCONNECTS + 6);
    expect(alarms()).toHaveLength(1);
  });

  it('cannot keep an HTLC of that channel past its deadline', async () => {
    const { mesh, owner, peer, troubled, open, repeat, alarms } = await setUp();
    const paymentHash = await mesh.outcome(mesh.pay(peer, owner, 100_011_000n, { blocks: 10 }));
    await quiet(mesh);
    await open();
    repeat(badShutdown);
    await mesh.until('the alarm is raised', () => alarms().length > 0);
    await mesh.outcome(owner.node.payments.settleInvoice(paymentHash));
    const deadline = deadlineHeight(troubled);
    await mineUntil(mesh, 'the channel fails', () => troubled.lifecycle !== 'normal');
    expect([mesh.chain.height, troubled.data.failure?.code, alarms()]).toEqual([deadline, 'fulfilment_deadline', []]);
    await mineUntil(mesh, 'the channel is closed', () => troubled.isEnded);
    expect(owner.node.payments.getInvoice(paymentHash)).toMatchObject({ status: 'paid', receivedMsat: 100_011_000n });
    expect([channelOf(owner, peer).isUsable, journalFaults(mesh)]).toEqual([true, []]);
  });

  it('is not called offline while it is connected', async () => {
    const { mesh, owner, peer, troubled, open, repeat, alarms } = await setUp();
    await open();
    repeat(badShutdown);
    await mesh.until('the alarm is raised', () => alarms().length > 0);
    await mesh.outcome(apiOf(owner).close({ channel: nameOf(troubled) }));
    const text = async () => (await apiOf(owner).pending({})).channels[0]?.text;
    expect(await text()).toContain('the peer is connected, but a fault keeps this channel offline');
    peer.crash();
    await mesh.runFor(MINUTE_MS);
    expect(await text()).toContain('the peer is offline');
  });

  it('is rid of the channel by the force close that the alarm advises', async () => {
    const { mesh, owner, peer, troubled, open, repeat, pay, alarms } = await setUp();
    await open();
    repeat(badShutdown);
    await mesh.until('the alarm is raised', () => alarms().length > 0);
    await tell(mesh, owner, peer, { type: 'forceClose' });
    await mineUntil(mesh, 'the channel is closed', () => troubled.isEnded);
    expect([isClosed(owner, peer), alarms(), await pay(peer, owner)]).toEqual([false, [], 'succeeded']);
  });
});
