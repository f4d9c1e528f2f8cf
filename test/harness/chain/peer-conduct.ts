/** Makes the Bitcoin peers of a `LightWorld` slow, or changes what they say of themselves. */
import type { Command } from '../../../protocols/bitcoin/messages.ts';
import { frameOf, type LightWorld, type Tampering, type TestPeer } from './light-world.ts';

export const greeting =
  (fields: object): Tampering =>
  (message, link) =>
    message.command === 'version' && (link.send({ ...message, ...fields }), true);

/** From its next message of this command on, the peer sends so many bytes a second. `change` may replace that frame. */
export function throttle(
  world: LightWorld,
  peer: TestPeer,
  rate: number,
  change = (frame: Uint8Array) => frame,
  command: Command = 'block',
): void {
  const waiting: Uint8Array[] = [];
  const pump = (link: TestPeer['link']): void => {
    const frame = waiting.shift()!;
    link?.sendBytes(frame.subarray(0, rate));
    if (frame.length > rate) waiting.unshift(frame.subarray(rate));
    if (peer.link !== link) waiting.length = 0;
    if (waiting.length > 0) world.clock.setTimer(1_000, () => pump(link));
  };
  peer.tampering = (message, link) => {
    const isMeant = message.command === command;
    if (!isMeant && waiting.length === 0) return false;
    const count = waiting.push(isMeant ? change(frameOf(message)) : frameOf(message));
    if (count === 1) world.clock.setTimer(0, () => pump(link));
    return true;
  };
  peer.heard.length = 0;
}

export const numRequests = (peers: readonly TestPeer[], command: Command = 'getdata'): number =>
  peers.flatMap(({ heard }) => heard).filter((message) => message.command === command).length;
