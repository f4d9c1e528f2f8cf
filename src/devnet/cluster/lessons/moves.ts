/** Holds what several lessons do: they choose a channel, hold a payment, and follow a close. */
import { RunnelError } from '../../../../protocols/errors.ts';
import { toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import { messageOf } from '../../../lightning/network/errors.ts';
import type { Output } from '../../../sdk/client/client.ts';
import { isUsable } from '../../topology/site.ts';
import { mempoolOf } from '../chain/blocks.ts';
import { mineUntilSwept } from '../chain/until-swept.ts';
import { check, clientOf, endsIn, found, refusal, type Classroom, type End } from './classroom.ts';
import type { Commitment } from './figure-parts.ts';
import { sat } from './words.ts';

type Channel = Output<'channel'>;
type Invoice = Output<'holdinvoice'>;

/**
 * Returns a channel's end that can send this much, by preference one that `suits`. Its two nodes have no second
 * channel, so a payment between them takes this one.
 */
export async function channelToSend(room: Classroom, leastSat: Sat, suits?: (end: End) => boolean): Promise<End> {
  const names = room.members().map(({ name }) => name);
  const ends = (await endsIn(room)).filter(isUsable);
  const able = ends.filter(
    (end) =>
      names.includes(end.peer) &&
      end.spendableMsat >= toMsat(leastSat) &&
      !ends.some((other) => other !== end && other.name === end.name && other.peer === end.peer),
  );
  const end = able.find((each) => suits?.(each)) ?? able[0];
  if (end !== undefined) return end;
  throw refusal(
    `this lesson needs two nodes with one channel between them, over which one can send ${sat(leastSat)}`,
    'add such a channel with `runnel cluster add-channel`',
  );
}

export const channelAt = (room: Classroom, name: string, channelId: string): Promise<Channel> =>
  clientOf(room, name).channel({ channel: channelId });

/** Returns the commitment that a node would broadcast now. */
export async function commitmentAt(
  room: Classroom,
  { name, channelId }: Pick<End, 'name' | 'channelId'>,
): Promise<Commitment> {
  const commitment = (await channelAt(room, name, channelId)).commitments?.local;
  check(commitment !== undefined, `${name} has a commitment`);
  return commitment;
}

/** Waits until `read` finds something in a node's channel. */
export function foundInChannel<Result>(
  room: Classroom,
  { name, channelId }: Pick<End, 'name' | 'channelId'>,
  what: string,
  read: (channel: Channel) => Result | undefined | false,
): Promise<Result> {
  return found(room, what, async () => read(await channelAt(room, name, channelId)));
}

/** Pays a hold invoice in one part, and resolves once the payee holds the payment. */
export async function payAndHold(
  room: Classroom,
  { payer, payee, maxFeeMsat }: { readonly payer: string; readonly payee: string; readonly maxFeeMsat: Msat },
  { invoice, paymentHash }: Invoice,
): Promise<void> {
  let failure: string | undefined;
  // The call answers only when the payment ends, which is several steps later.
  clientOf(room, payer)
    .pay({ invoice, maxFeeMsat, maxParts: 1 })
    .then(
      (payment) => (failure = payment.failure?.message),
      (error: unknown) => (failure = messageOf(error)),
    );
  await found(room, `${payee} holds the payment`, async () => {
    if (failure !== undefined) throw new RunnelError('lesson_failed', `${payer} could not pay: ${failure}`);
    return (await statusOf(room, payee, paymentHash)) === 'accepted';
  });
}

/** Cancels a hold invoice that a stopped lesson has left, so that no HTLC stays behind. */
export async function giveBack(room: Classroom, payee: string, { paymentHash }: Invoice): Promise<void> {
  await room.start(payee);
  if ((await statusOf(room, payee, paymentHash)) !== 'paid') await clientOf(room, payee).cancelinvoice({ paymentHash });
}

const statusOf = async (room: Classroom, payee: string, paymentHash: string) =>
  (await clientOf(room, payee).invoices({ paymentHash })).invoices[0]?.status;

/** Waits until the mempool has these transactions, and mines them. Returns the block's height. */
export async function confirm(room: Classroom, txids: readonly string[]): Promise<number> {
  await room.until('the mempool has the transactions', async () => {
    const waiting = new Set((await mempoolOf(room.rpc)).map(({ txid }) => txid));
    return txids.filter((txid) => !waiting.has(txid)).map((txid) => `it lacks ${txid}`)[0];
  });
  await room.mine(1);
  return heightIn(room);
}

/** Mines until the nodes of these ends have their money. Returns the height then. */
export async function sweep(room: Classroom, ends: readonly Pick<End, 'name' | 'channelId'>[]): Promise<number> {
  const sweepers = ends.map(({ name, channelId }) => ({ name, channelId, client: clientOf(room, name) }));
  await mineUntilSwept(room, sweepers);
  return heightIn(room);
}

export const heightIn = async (room: Classroom): Promise<number> => (await room.chain()).height;

export const otherEnd = ({ peer, channelId }: End): Pick<End, 'name' | 'channelId'> => ({ name: peer, channelId });
