/** Tells of a new shop without coins or channels, whose first payment buys its first channel. */
import { toMsat } from '../../../../../protocols/units.ts';
import { isProvider, meetPeers } from '../../../topology/newcomers.ts';
import { isUsable } from '../../../topology/site.ts';
import { depthFor } from '../../../topology/topology.ts';
import { PROVIDER, SHOP, trunkOf } from '../../layout.ts';
import { check, clientOf, endsIn, found, refusal, type Classroom, type Lesson, type Script } from '../classroom.ts';
import { exact, exactSat, pair, round } from '../figure-parts.ts';
import type { FigureNode, Line, Link } from '../figure.ts';
import { heightIn } from '../moves.ts';
import { lookAt, lookAtChannel, msat, sat } from '../words.ts';

const AMOUNT_MSAT = toMsat(50_000n);

export const liquidity: Lesson = {
  name: 'liquidity',
  title: 'A new shop is paid',
  summary: 'A shop without funds or channels finds an LSP by gossip, and its first payment buys its first channel.',
  numSteps: 6,
  async cast(room) {
    const members = room.members();
    const providers = members.filter(({ settings }) => isProvider(settings)).map(({ name }) => name);
    const end = (await endsIn(room))
      .filter((each) => isUsable(each) && each.announced && each.spendableMsat >= 2n * AMOUNT_MSAT)
      .find(({ name, peer }) => !providers.includes(name) && members.some((member) => member.name === peer));
    if (end !== undefined) return play(room, end.name, providers.length === 0 ? end.peer : undefined);
    throw refusal(
      `this lesson needs a node that is not an LSP, and can send ${msat(2n * AMOUNT_MSAT)} over a public channel`,
      'add such a channel with `runnel cluster add-channel`',
    );
  },
};

/** In a mesh that has no provider, a new one opens a channel with `hub`. */
async function* play(room: Classroom, payer: string, hub: string | undefined): Script {
  if (hub !== undefined) {
    const name = freeName(room, PROVIDER.name);
    await room.addNode({ ...PROVIDER, name }, [trunkOf(name, hub)]);
  }
  const shop = freeName(room, SHOP.name);
  await room.addNode({ ...SHOP, name: shop }, []);
  const atShop = (text: string) => lookAt({ view: 'liquidity', node: shop }, text);
  const bill = () => clientOf(room, shop).invoice({ amountMsat: AMOUNT_MSAT, description: 'the first sale' });

  const unpayable = await bill();
  check(unpayable.inboundWarning !== undefined, `${shop} warns that it cannot receive`);
  const attempt = await clientOf(room, payer).pay({ invoice: unpayable.invoice });
  check(attempt.status === 'failed', `${payer} cannot pay ${shop}`);
  yield {
    title: 'An invoice that nobody can pay',
    text:
      `${shop} is a new node without funds, channels or peers. It asks for ${msat(AMOUNT_MSAT)}, and ${payer} ` +
      "finds no route. To receive, a node needs a channel with money on the peer's side: inbound liquidity. A " +
      `channel that ${shop} funded itself would have none.`,
    figure: [
      {
        lines: [
          pair(
            { name: payer, peer: shop },
            { isBroken: true, note: 'no route' },
            {},
            { note: `asks for ${msat(AMOUNT_MSAT)}` },
          ),
        ],
      },
    ],
    look: lookAt({ view: 'payment', node: payer, id: attempt.paymentHash }, `${payer}'s failed payment`),
  };

  await meetPeers(room, [{ name: shop, peers: [payer] }]);
  const { invoice, paymentHash, jit, inboundWarning } = await bill();
  check(jit !== undefined, `${shop} finds an LSP, but it says: ${inboundWarning}`);
  const provider = room.members().find(({ id }) => id === jit.provider)?.name ?? jit.provider;
  const lineOf = (way: Link, channel: Link, own: Omit<FigureNode, 'name'> = {}): Line => ({
    nodes: [
      { name: payer },
      { name: provider, note: `sells a channel for ${msat(jit.priceMsat)}` },
      { name: shop, ...own },
    ],
    links: [{ note: 'through the mesh', ...way }, channel],
  });
  yield {
    title: `${shop} finds an LSP`,
    text:
      `${shop} connects to ${payer}, and learns from gossip that ${provider} sells channels. The price is ` +
      `${msat(jit.priceMsat)}, within the limit of ${sat(SHOP.liquidity.maxPriceSat)} that the shop's owner has set. ` +
      `So the next invoice has a route hint for a channel from ${provider} that does not exist yet.`,
    figure: [
      {
        lines: [
          lineOf(
            {},
            { isBroken: true, note: 'a channel that does not exist yet' },
            { note: `pays at most ${sat(SHOP.liquidity.maxPriceSat)}` },
          ),
        ],
      },
    ],
    look: atShop('The purchase, which waits for the payment'),
  };

  const purchases = () => clientOf(room, shop).liquidityPurchases({ paymentHash });
  const purchaseIn = (wanted: string) =>
    found(room, `the purchase is ${wanted}`, async () =>
      (await purchases()).purchases.find(({ state }) => state === wanted),
    );
  const paid = await clientOf(room, payer).pay({ invoice });
  check(paid.status === 'succeeded', `${payer} pays, but it says: ${paid.failure?.message}`);
  const { channelId = '', capacitySat = 0n } = await purchaseIn('confirming');
  const keptMsat = AMOUNT_MSAT - jit.priceMsat;
  await found(room, `${shop} has ${msat(keptMsat)}`, async () =>
    (await endsIn(room)).some(
      ({ name, localMsat, numHtlcs }) => name === shop && localMsat === keptMsat && numHtlcs === 0,
    ),
  );
  const bought: Link = { balances: [round(toMsat(capacitySat) - keptMsat), exact(keptMsat)] };
  const funding = {
    title: `Funding transaction, paid by ${provider}`,
    outputs: [{ owner: 'channel', amount: exactSat(capacitySat) }],
  };
  const waiting = [{ ...funding, note: 'waits in the mempool' }];
  try {
    yield {
      title: 'The first payment buys the channel',
      text:
        `${payer} pays as usual. ${provider} holds the payment, opens a channel of ${sat(capacitySat)} with its ` +
        `own funds, and forwards ${msat(keptMsat)}: the amount less the price. ${shop} checks the deduction, sees ` +
        'the funding transaction in its mempool, and reveals the preimage.',
      figure: [
        {
          lines: [lineOf({ arrow: `pays ${msat(AMOUNT_MSAT)}` }, { ...bought, arrow: `forwards ${msat(keptMsat)}` })],
          transactions: waiting,
        },
      ],
      look: await lookAtChannel(room, shop, channelId, `${shop}'s new channel`),
    };

    const { limits } = await purchases();
    check(limits !== undefined && limits.trustedMsat >= keptMsat, `${shop} counts its balance as trusted`);
    yield {
      title: `Until the channel confirms, ${shop} trusts ${provider}`,
      text:
        `The funding transaction is still unconfirmed. If ${provider} double-spent it, ${shop} would lose its ` +
        `${msat(keptMsat)}. So ${shop} trusts only this one channel, and receives at most ` +
        `${sat(limits.maxTrustedSat)} over all channels that it has bought and that are not confirmed.`,
      figure: [
        {
          lines: [
            lineOf(
              {},
              { ...bought, note: 'not confirmed' },
              { note: `takes ${msat(keptMsat)} on trust, of at most ${sat(limits.maxTrustedSat)}` },
            ),
          ],
          transactions: waiting,
        },
      ],
      look: atShop('The amount that is taken on trust'),
    };
  } finally {
    await room.mine(depthFor([]));
  }

  const { leaseEndHeight, feePaidMsat } = await purchaseIn('leased');
  check((await purchases()).limits?.trustedMsat === 0n, `${shop} trusts nobody any more`);
  const { receivableMsat } = await clientOf(room, shop).overview();
  const [receivable, height] = [round(receivableMsat), await heightIn(room)];
  yield {
    title: 'The channel is confirmed and leased',
    text:
      `At block ${height} the balance is as safe as in any channel. ${shop} can receive ${receivable.text} more ` +
      `without buying anything. ${provider} has promised to keep the channel open until block ${leaseEndHeight}. ` +
      `Nothing enforces this lease, but ${shop} would remember an early close.`,
    figure: [
      {
        lines: [
          lineOf(
            {},
            { ...bought, note: `leased until block ${leaseEndHeight}` },
            { note: `can receive ${receivable.text} more` },
          ),
        ],
        transactions: [{ ...funding, block: `by block ${height}` }],
      },
    ],
    look: lookAt({ view: 'liquidity', node: provider }, `${provider}'s capital, income and yield`),
  };

  check(feePaidMsat === jit.priceMsat, `${shop} has paid the price that it was shown`);
  for (const name of [shop, provider])
    check((await clientOf(room, name).books()).isBalanced, `${name}'s ledger balances`);
  return {
    title: 'Where the money went',
    text:
      `${payer} paid ${msat(AMOUNT_MSAT + paid.feeMsat)}. Routing fees took ${msat(paid.feeMsat)}, and ${shop} ` +
      `has ${msat(keptMsat)}. The other ${msat(jit.priceMsat)} are ${shop}'s cost and ${provider}'s income, out ` +
      'of which it pays the miners. The ledgers of both balance to the millisatoshi.',
    figure: [
      {
        lines: [lineOf({}, bought)],
        wallets: {
          title: 'Who paid, and who got it:',
          shares: [
            { owner: payer, amount: exact(AMOUNT_MSAT + paid.feeMsat), note: 'paid' },
            { owner: shop, amount: exact(keptMsat), note: 'received' },
            { owner: provider, amount: exact(jit.priceMsat), note: 'earned for the channel' },
            { owner: 'routers', amount: exact(paid.feeMsat), note: 'earned as fees' },
          ],
        },
      },
    ],
    look: lookAt({ view: 'income', node: shop }, `${shop}'s income and fees`),
  };
}

/** Returns `shop`, or `shop2` and so on if that is taken. */
function freeName(room: Classroom, stem: string): string {
  const taken = new Set(room.usedNames?.() ?? room.members().map(({ name }) => name));
  let name = stem;
  for (let number = 2; taken.has(name); number++) name = `${stem}${number}`;
  return name;
}
