/** Makes fake nets that end with their test, and waits for what happens in them. */
import { onTestFinished } from 'vitest';
import { FakeNet, finish, quietly } from './fixtures.ts';

/** Returns a net without channels, which is checked and ended after the test. */
export function newNet(): FakeNet {
  const net = new FakeNet();
  onTestFinished(() => finish(net));
  return net;
}

/** Starts alice - bob - carol, with this balance on each side of each channel. */
export function lineOf(balanceMsat: bigint): FakeNet {
  const net = newNet();
  net.open('alice', 'bob', balanceMsat, balanceMsat);
  net.open('bob', 'carol', balanceMsat, balanceMsat);
  return net.boot();
}

/** Lets everything happen that follows from a call, and returns its result. */
export async function after<T>(net: FakeNet, call: Promise<T>): Promise<T> {
  quietly(call);
  await net.settle();
  return call;
}
