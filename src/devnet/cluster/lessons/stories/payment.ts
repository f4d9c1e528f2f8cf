/** Tells of a payment over three hops. A hold invoice stops it halfway, so that its HTLCs can be looked at. */
import { sumOf, toMsat, type Msat } from '../../../../../protocols/units.ts';
import { ApiError } from '../../../../api/errors.ts';
import { listed } from '../../../../common/listed.ts';
import type { Output } from '../../../../sdk/client/client.ts';
import { isUsable, memberOf } from '../../../topology/site.ts';
import { distancesFrom } from '../../../topology/ways.ts';
import { check, clientOf, endsIn, found, refusal, type Classroom, type End } from '../classroom.ts';
import type { Lesson, Script } from '../classroom.ts';
import { balances, exact } from '../figure-parts.ts';
import type { FigureNode, Frame, Link } from '../figure.ts';
import { giveBack, heightIn, payAndHold } from '../moves.ts';
import { lookAt, lookAtChannel, msat } from '../words.ts';

const HOPS = 3;
const USUAL_MSAT = toMsat(50_000n);
/** At most so many payers are asked for a route, so that a large mesh is refused as quickly as a small one. */
const MAX_SEARCHES = 40;

type Route = Output<'payment'>['attempts'][number]['route'];

interface Cast {
  readonly payer: string;
  readonly payee: string;
  readonly route: Route;
}

export const payment: Lesson = {
  name: 'payment',
  title: 'A payment over three hops',
  summary: 'HTLCs lock the money in three channels, one secret unlocks them all, and two nodes earn a fee.',
  numSteps: 5,
  async cast(room) {
    const ends = (await endsIn(room)).filter(isUsable);
    for (const { payer, payee, amountMsat } of candidates(room, ends).slice(0, MAX_SEARCHES)) {
      const route = await bestRoute(room, payer, payee, amountMsat);
      if (route?.hops.length === HOPS && canCarry(route, ends)) return play(room, { payer, payee, route });
    }
    throw refusal(
      'this lesson needs two nodes whose best route has three hops, and this mesh has none',
      'start a cluster of at least 4 nodes, with the default topology or with --topology line',
    );
  },
};

/** Returns the pairs that are three hops apart. An amount above the small channels' capacity rules out shortcuts. */
function candidates(room: Classroom, ends: readonly End[]) {
  const names = room.members().map(({ name }) => name);
  const capacities = [...new Set(ends.map(({ capacitySat }) => capacitySat))].toSorted((a, b) => Number(a - b));
  const amounts = [USUAL_MSAT, ...capacities.slice(0, 3).map((capacitySat) => (toMsat(capacitySat) * 11n) / 10n)];
  return amounts.flatMap((amountMsat) => {
    const arcs = ends
      .filter(({ capacitySat, announced }) => announced && toMsat(capacitySat) >= amountMsat)
      .map(({ name, peer }) => ({ from: name, to: peer }));
    return names.flatMap((payer) => {
      const distances = distancesFrom(payer, arcs);
      return names.filter((payee) => distances.get(payee) === HOPS).map((payee) => ({ payer, payee, amountMsat }));
    });
  });
}

async function bestRoute(room: Classroom, payer: string, payee: string, amountMsat: Msat): Promise<Route | undefined> {
  try {
    return (await clientOf(room, payer).route({ nodeId: memberOf(room, payee).id, amountMsat })).routes[0];
  } catch (error) {
    if (error instanceof ApiError && error.kind === 'refused') return undefined;
    throw error;
  }
}

/** Returns the end of a hop's channel that sends its HTLC. */
const senderOf = (hop: Route['hops'][number], ends: readonly End[]): End | undefined =>
  ends.find(({ shortChannelId, nodeId }) => shortChannelId === hop.shortChannelId && nodeId === hop.nodeId);

type Sender = End & { readonly hop: Route['hops'][number] };

const sendersOf = ({ hops }: Pick<Route, 'hops'>, ends: readonly End[]): Sender[] =>
  hops.flatMap((hop) => {
    const end = senderOf(hop, ends);
    return end === undefined ? [] : [{ ...end, hop }];
  });

/** Draws the route's nodes in a line, from the payer at place 0. */
function frameOf(
  senders: readonly Sender[],
  linkOf: (sender: Sender, place: number) => Link,
  nodeAt?: (place: number) => Omit<FigureNode, 'name'>,
): Frame {
  const names = senders.flatMap(({ name, peer }, place) => (place === 0 ? [name, peer] : [peer]));
  return { lines: [{ nodes: names.map((name, place) => ({ name, ...nodeAt?.(place) })), links: senders.map(linkOf) }] };
}

/** Draws the moment when so many HTLCs have been added from the payer on, and so many fulfilled from the payee back. */
function underWay(senders: readonly Sender[], height: number, numLocked: number, numOpened: number): Frame {
  const linkOf = ({ localMsat, remoteMsat, hop: { amountMsat, cltvExpiry } }: Sender, place: number): Link => {
    if (place >= numLocked) return balances({ localMsat, remoteMsat });
    const isOpened = place >= HOPS - numOpened;
    return {
      ...balances({ localMsat: localMsat - amountMsat, remoteMsat: remoteMsat + (isOpened ? amountMsat : 0n) }),
      lock: { amount: exact(amountMsat), expiry: cltvExpiry, blocksLeft: cltvExpiry - height, isOpened },
    };
  };
  return frameOf(senders, linkOf, (place) => (place >= HOPS - numOpened ? { secret: 'preimage' } : {}));
}

const canCarry = ({ hops }: Route, ends: readonly End[]): boolean =>
  hops.every((hop) => (senderOf(hop, ends)?.spendableMsat ?? 0n) >= hop.amountMsat);

async function* play(room: Classroom, { payer, payee, route: planned }: Cast): Script {
  const { amountMsat } = planned;
  const before = await endsIn(room);
  const nameOf = (nodeId: string): string => room.members().find(({ id }) => id === nodeId)?.name ?? nodeId;
  const resting = sendersOf(planned, before);
  const invoice = await clientOf(room, payee).holdinvoice({
    amountMsat,
    description: 'Lesson: three hops',
    // The lesson may be paused for long.
    expirySeconds: 7 * 86_400,
  });
  const { paymentHash } = invoice;
  try {
    yield {
      title: `${payee} creates an invoice`,
      text:
        `${payee} asks for ${msat(amountMsat)}, but has no channel with ${payer}. It generates a secret, the ` +
        'preimage, and puts only its hash into the invoice. Each bar is a channel, and its colours show the ' +
        'balance of each side.',
      figure: [
        frameOf(resting, balances, (place) =>
          place === HOPS ? { secret: 'preimage', note: `asks for ${msat(amountMsat)}` } : {},
        ),
      ],
      look: lookAt({ view: 'invoices', node: payee }, `The open invoice at ${payee}`),
    };

    const forwarders = planned.hops.slice(0, -1);
    yield {
      title: `${payer} finds a route`,
      text:
        `From gossip, ${payer} knows all public channels and their fees, but not their balances. The best route for ` +
        `this amount is ${[payer, ...planned.hops.map(({ nodeId }) => nameOf(nodeId))].join(' → ')}. For forwarding, ` +
        `${listed(forwarders.map(({ nodeId, feeMsat }) => `${nameOf(nodeId)} asks ${msat(feeMsat)}`))}.`,
      figure: [
        frameOf(
          resting,
          (end) => ({ ...balances(end), arrow: 'route' }),
          (place) => {
            const feeMsat = forwarders[place - 1]?.feeMsat;
            if (feeMsat !== undefined) return { note: `asks a fee of ${msat(feeMsat)}` };
            return place === HOPS ? { secret: 'preimage', note: `asks for ${msat(amountMsat)}` } : {};
          },
        ),
      ],
      look: lookAt(
        { view: 'mesh', query: { channel: planned.hops[0]?.shortChannelId ?? '' } },
        'The first of these channels in the mesh',
      ),
    };

    await payAndHold(room, { payer, payee, maxFeeMsat: 2n * planned.feeMsat }, invoice);
    const { attempts } = await clientOf(room, payer).payment({ paymentHash });
    const { hops = [], feeMsat = 0n } = attempts.at(-1)?.route ?? {};
    const senders = sendersOf({ hops }, before);
    const [first, second] = senders;
    check(senders.length === HOPS && first !== undefined && second !== undefined, 'the payment takes three hops');
    const height = await heightIn(room);
    const blocksLeft = hops.map(({ cltvExpiry }) => cltvExpiry - height);
    yield {
      title: 'Three HTLCs lock the money',
      text:
        `${payer} locks ${msat(amountMsat + feeMsat)} in an HTLC, which only the preimage can claim. Each node ` +
        `offers the next an HTLC for the same amount, less its fee. The CLTV expiries shrink from ${blocksLeft[0]} ` +
        `to ${blocksLeft.at(-1)} blocks, so a node that has paid out still has time to collect.`,
      figure: hops.map((_, place) => underWay(senders, height, place + 1, 0)),
      look: await lookAtChannel(
        room,
        second.name,
        second.channelId,
        `The HTLC that ${second.name} offers ${second.peer}`,
        'htlcs',
      ),
    };

    await clientOf(room, payee).settleinvoice({ paymentHash });
    await found(
      room,
      `${payer} has the preimage`,
      async () => (await clientOf(room, payer).payment({ paymentHash })).preimage,
    );
    yield {
      title: 'The preimage travels back',
      text:
        `${payee} settles the last HTLC with the preimage, and receives ${msat(amountMsat)}. So the node before it ` +
        `learns the preimage and settles its own incoming HTLC, until ${payer} has the preimage as proof of ` +
        'payment. Nobody had to trust anybody.',
      figure: hops.map((_, place) => underWay(senders, height, HOPS, place + 1)),
      look: lookAt({ view: 'sequence', id: paymentHash }, 'Each message of the payment, there and back'),
    };

    const after = await found(room, 'the HTLCs have left all commitments', async () => {
      const ends = await endsIn(room);
      return ends.every(({ state, numHtlcs }) => state !== 'normal' || numHtlcs === 0) && ends;
    });
    const gainOf = (name: string): Msat => balanceOf(name, after) - balanceOf(name, before);
    const earners = hops.slice(0, -1).map((hop) => ({ name: nameOf(hop.nodeId), feeMsat: hop.feeMsat }));
    check(gainOf(payer) === -amountMsat - feeMsat, `${payer} has paid the amount and the fees`);
    check(gainOf(payee) === amountMsat, `${payee} has gained the amount`);
    for (const earner of earners) check(gainOf(earner.name) === earner.feeMsat, `${earner.name} has gained its fee`);
    return {
      title: 'Where the money went',
      text:
        `${payer} has ${msat(-gainOf(payer))} less. ${payee} has ${msat(gainOf(payee))} more, ` +
        `${listed(earners.map(({ name }) => `${name} ${msat(gainOf(name))}`))}. That adds up to the millisatoshi, ` +
        'and no transaction went to the chain.',
      figure: [
        {
          ...frameOf(sendersOf({ hops }, after), balances),
          wallets: {
            title: 'Who paid, and who got it:',
            shares: [
              { owner: payer, amount: exact(-gainOf(payer)), note: 'paid' },
              { owner: payee, amount: exact(gainOf(payee)), note: 'received' },
              ...earners.map(({ name }) => ({ owner: name, amount: exact(gainOf(name)), note: 'earned as a fee' })),
            ],
          },
        },
      ],
      look: await lookAtChannel(
        room,
        payer,
        first.channelId,
        `The new balances of ${payer} and ${first.peer}`,
        'balances',
      ),
    };
  } finally {
    await giveBack(room, payee, invoice);
  }
}

const balanceOf = (node: string, ends: readonly End[]): Msat =>
  sumOf(ends.filter(({ name, state }) => name === node && state === 'normal').map(({ localMsat }) => localMsat));
