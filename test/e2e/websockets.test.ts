import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { code, nodes, numbered, stopAll, TestNode, until } from './network-node.ts';

afterEach(stopAll);

const listen = ['/ip4/127.0.0.1/tcp/0/ws'];
const portOf = ({ address }: TestNode): number => Number(address.split('/')[4]);

describe('the mesh over WebSockets', () => {
  it('links two nodes, carries large batches both ways, and sets no global', async () => {
    const before: unknown = Reflect.get(globalThis, 'WebSocket');
    const [alice, bob] = (await nodes(2, () => ({ listen }))) as [TestNode, TestNode];
    expect(bob.address).toMatch(/^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/ws$/);
    await alice.network.connect(bob.id, bob.address);
    alice.network.send(bob.id, numbered(60, 60_000));
    bob.network.send(alice.id, numbered(60, 60_000));
    await until(() => expect([alice.messages.length, bob.messages.length]).toEqual([60, 60]));
    await until(() => expect(bob.said.get(alice.id)).toBe(alice.address));
    expect(Reflect.get(globalThis, 'WebSocket')).toBe(before);
  });

  it.each<[string, (socket: WebSocket) => void]>([
    ['a frame that breaks the rules', (socket) => socket.send('unmasked', { mask: false })],
    ['a message that is too long', (socket) => socket.send(new Uint8Array(300_000))],
  ])('hangs up at %s, and goes on', async (_name, misbehave) => {
    const [alice, bob] = (await nodes(2, () => ({ listen }))) as [TestNode, TestNode];
    const socket = new WebSocket(`ws://127.0.0.1:${portOf(bob)}`).on('error', () => {});
    await once(socket, 'open');
    misbehave(socket);
    await until(() => expect(socket.readyState).toBe(WebSocket.CLOSED));
    await alice.network.connect(bob.id, bob.address);
  });

  it('hangs up on a socket that never asks for a WebSocket', async () => {
    const [node] = await nodes(1, () => ({ listen, limits: { handshakeTimeoutMs: 100 } }));
    const silent = connect(portOf(node!), '127.0.0.1').on('error', () => {});
    await until(() => expect(silent.destroyed).toBe(true));
  });

  it.each([
    ['/ip4/127.0.0.1/tcp/0/wss', 'behind a proxy'],
    ['/ip4/127.0.0.1/tcp/0/tls/ws', 'behind a proxy'],
    ['/ip4/127.0.0.1/tcp/1/p2p-circuit', '--relay-via'],
  ])('says what to do instead of listening on %s', async (address, advice) => {
    await expect(new TestNode({ listen: [address] }).start()).rejects.toMatchObject({
      ...code('invalid_config'),
      message: expect.stringContaining(advice),
    });
  });
});
