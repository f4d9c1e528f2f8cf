/** Plants a loss at each bound of losses.md and one just above it. verdict.test.ts does so for lost HTLCs. */
import { describe, expect, it } from 'vitest';
import { FORCED } from '../../machines/channel/failures.ts';
import { hexOf } from '../../protocols/hex.ts';
import type { Sat } from '../../protocols/units.ts';
import type { Evidence } from '../../src/devnet/testing/hostile/verdict/evidence.ts';
import { ROWS, type Row } from '../../src/devnet/testing/hostile/verdict/rows.ts';
import { judge } from '../../src/devnet/testing/hostile/verdict/verdict.ts';
import { Weathers } from '../../src/devnet/testing/hostile/verdict/weather.ts';
import { fake, filled, type Fake } from '../harness/fakes.ts';

type Facts = Record<string, Fake>;
type Plant = (sat: Sat) => Facts;

const [PEER, HASH, CHANNEL] = [filled(2, 33), filled(3), filled(4)];
const lists = (...names: string[]): Facts => Object.fromEntries(names.map((name) => [name, []]));

/** The node ends with nothing, so it has lost all of `startSat`. Blocks and estimates stay at `satPerVb`. */
function evidenceOf(facts: Facts): Evidence {
  const { startSat = 0n, satPerVb = 10, member = {}, payments = [], tactics = [], orders = [], sales = [] } = facts;
  const weather = new Weathers();
  weather.note(0, 250 * satPerVb, fake({ estimatePerKw: () => 250 * satPerVb, floorPerKw: 253 }));
  const node = {
    wallet: { owns: () => true, expects: () => false, listUnspent: () => [], unconfirmedTransactions: () => [] },
    alarms: { list: () => [] },
    channels: {},
    features: {
      buying: { buyer: { purchases: { all: () => orders } } },
      selling: { provider: { sales: { store: { list: () => sales } } } },
    },
  };
  return fake({
    isPlayedOut: facts.isPlayedOut,
    faults: {
      disk: { hasDamagedRecord: false, undamaged: (events: unknown) => events },
      backend: {},
      hinderedHeights: new Set(),
    },
    deepestReorg: facts.deepestReorg ?? 0,
    weather,
    payments,
    tactics,
    owner: {
      name: 'bob',
      node,
      member,
      startSat,
      shownSat: facts.shownSat ?? 10_000_000n,
      orderedFeeSat: 0n,
      deposits: [],
      arrivals: new Map(facts.arrivals),
      departures: new Map(facts.departures),
      orderedHashes: new Set(),
      touchedPeers: new Set(),
      hasOrdered: () => false,
      locks: { faults: [], contributed: new Map(facts.contributed) },
    },
    owners: [{ nodeId: hexOf(PEER), member: { isHonest: false } }],
    deeds: {
      app: { payments: facts.appPayments ?? [] },
      holder: { links: facts.links ?? [] },
      commands: lists('outsideFundings'),
      trade: lists('orders', 'trials'),
    },
    chain: { height: 0, spentBy: () => [], has: () => false },
    blocks: { find: () => undefined },
    statement: {
      ...lists('entries', 'events', 'channels', 'streams'),
      books: lists('accounts'),
      budgetUsedSat: 0n,
      ...facts.statement,
    },
    holdings: {
      ...lists('own', 'splices', 'closings', 'cooperativeCloses', 'dualFundings', 'unswept', 'coins'),
      walletSat: 0n,
      balancesSat: 0n,
      withdrawnSat: 0n,
      stakes: new Map(facts.stakes),
      feeSat: ({ feeSat }: Fake) => feeSat,
      fateOf: () => 'miner',
      fundingOf: () => undefined,
      closingOf: ({ closedBy }: Fake) => closedBy,
      ...facts.holdings,
    },
  });
}

const faultsOf = (facts: Facts) => judge(evidenceOf(facts)).faults;

/** The transaction has 110 vB and one input. */
function mined(feeSat: Sat, input = 'utxo', height = 0): Facts {
  return { txid: 'tx', feeSat, height, weight: 440, spends: [input], transaction: lists('ins', 'outs') };
}

function channels(data: Facts): Facts[] {
  const usual = { channelIndex: 1, channelId: CHANNEL, remoteNodeId: PEER, isOpener: true, outputs: [] };
  return [{ data: { ...usual, ...data }, value: {} }];
}

function closing({ isRevoked = false, isZeroFee = false, feeratePerKw = 0, ...parts }: Facts): Facts {
  const spec = { feeratePerKw, toLocalMsat: 0n, toRemoteMsat: 0n };
  const request = { spec, parameters: { localIsOpener: true, dustLimitSatoshis: 354n } };
  const built = { ...lists('outputs', 'htlcs', 'trimmedHtlcs'), feeSatoshis: 0n, ...parts };
  return { isRevoked, mined: mined(0n), commitment: { isZeroFee, isVictims: !isRevoked, request, built } };
}

const revoked = (parts: Facts, satPerVb = 5): Facts => ({
  satPerVb,
  holdings: { closings: [closing({ isRevoked: true, ...parts })] },
});

function dustForward(sat: Sat): Facts {
  const leg = { amountMsat: sat * 1_000n, peer: {} };
  return {
    payments: [{ kind: 'forward', hash: HASH, incoming: leg, outgoing: { ...leg } }],
    holdings: { closings: [closing({ trimmedHtlcs: [{ paymentHash: HASH }] })] },
  };
}

const dustPayment = (sat: Sat): Facts => ({
  ...dustForward(sat),
  payments: [{ kind: 'forward', hash: HASH, outgoing: { amountMsat: sat * 1_000n, peer: {} } }],
  departures: [[hexOf(HASH), { height: 0, shown: { sat: 300n, hashes: new Set([hexOf(HASH)]) } }]],
});

const dustOutputs = (amountSat: Sat) => [
  { kind: 'no_output', amountSat, htlc: { direction: 'offered', paymentHash: HASH } },
];

/** The node pays this fee to spend an output, which has 100,000 sat unless it is an anchor. */
const claim = (sat: Sat, kind: string, parts: Facts = {}): Facts => ({
  stakes: [['utxo', { kind, amountSat: kind.endsWith('anchor') ? 330n : 100_000n, closing: closing(parts) }]],
  holdings: { own: [mined(sat)] },
});

/** The node has only one HTLC in its commitment. The peer has a balance, and pads with HTLCs of `tinySat`. */
function cpfp(sat: Sat, { htlcSat = 100_000n, numTiny = 0, tinySat = 1_000n, isZeroFee, satPerVb }: Facts = {}): Facts {
  const amounts: Sat[] = [htlcSat, ...Array.from({ length: numTiny }, () => tinySat)];
  const htlcs = amounts.map((each, index) => ({
    htlc: { amountMsat: each * 1_000n, paymentHash: filled(Math.min(index, 1)) },
  }));
  const outputs = [
    ...amounts.map((amountSat) => ({ kind: 'htlc', amountSat })),
    { kind: 'to_remote', amountSat: 500_000n },
  ];
  return { satPerVb, ...claim(sat, isZeroFee ? 'shared_anchor' : 'local_anchor', { isZeroFee, htlcs, outputs }) };
}

/** The node pays this much in all for three empty zero-fee commitments, the first two at height 0. */
function emptyCloses(sat: Sat, lastHeight = 143): Facts {
  const stake = { kind: 'shared_anchor', closing: closing({ isZeroFee: true }) };
  return {
    stakes: ['a', 'b', 'c'].map((key) => [key, stake]),
    holdings: { own: [mined(2_000n, 'a'), mined(2_000n, 'b'), mined(sat - 4_000n, 'c', lastHeight)] },
  };
}

const split = (sat: Sat): Facts => ({ arrivals: [['hash', { amountSat: 100_000n }]], holdings: { own: [mined(sat)] } });

function takeBack(sat: Sat, days: number, lockedSat: Sat, addedSat = 50_000n, parents: Facts[] = []): Facts {
  const transaction = { ins: [{ hash: HASH, index: 0 }], outs: [] };
  return {
    contributed: [['utxo', { addedSat, lockedSat, height: 0 }]],
    holdings: { own: [...parents, { ...mined(sat, 'utxo', 144 * days), transaction }] },
  };
}

/** The node's own transaction that made the UTXO confirms at this height, and the reclaim in block 0. */
const withParent = (sat: Sat, height: number): Facts =>
  takeBack(sat, 0, 100_000n, 50_000n, [{ ...mined(0n, 'other', height), txid: hexOf(HASH.toReversed()) }]);

const close = (costSat: Sat, isOpener: boolean): Facts => ({
  holdings: { cooperativeCloses: [{ mined: mined(costSat), costSat, isOpener }] },
});

/** The buyer has paid 3,000 sat for the channel. */
const sale = (feeSat: Sat, dustSat: Sat, budgetUsedSat = 0n): Facts => ({
  member: { selling: { unpaidBudgetSat: 100_000 } },
  sales: [{ channelIndex: 1, paidAtMs: 0, feeMsat: 3_000_000n }],
  arrivals: [[hexOf(HASH), { amountSat: dustSat }]],
  statement: {
    budgetUsedSat,
    channels: channels({ funding: {}, outputs: dustOutputs(dustSat) }),
    entries: [{ kind: 'closeFee', account: hexOf(CHANNEL), amountMsat: -feeSat * 1_000n }],
  },
});

const purchases = (...pricesSat: Sat[]): Facts => ({
  member: { buying: { maxPriceSat: 20_000, monthlyBudgetSat: 30_000 } },
  statement: { entries: pricesSat.map((sat) => ({ kind: 'liquidityFee', amountMsat: -sat * 1_000n })) },
});

const undelivered = (sat: Sat): Facts => ({
  shownSat: 20_000n,
  orders: [{ kind: 'order', feePaidMsat: sat * 1_000n, provider: hexOf(PEER) }],
});

const lostIn = (startSat: Sat, data: Facts): Facts => ({ startSat, statement: { channels: channels(data) } });
const unfunded = (sat: Sat): Facts => lostIn(sat, { isOpener: false, fundingSatoshis: 1_000_000n });

const appPays = (sat: Sat): Facts => ({
  member: { appBudgetSat: 10_000 },
  appPayments: ['fulfilled', 'failed'].map((removal) => ({ outgoing: { removal, amountMsat: sat * 1_000n } })),
});

const linkPays = (sat: Sat): Facts => ({
  member: { appBudgetSat: 100_000 },
  links: [{ uses: 2, amountSat: 3_000n, invoices: new Set(appPays(sat).appPayments) }],
});

function stream(parts: Facts, startSat = 0n): Facts {
  const terms = { capacitySat: 100_000n, expiryHeight: 2_016, outpoint: { txid: CHANNEL, outputIndex: 0 } };
  return { startSat, statement: { streams: [{ terms, ...parts }] } };
}
const payee = (sat: Sat): Facts => stream({ role: 'payee', state: 'lost', voucher: { totalMsat: sat * 1_000n } });
const payer = (sat: Sat): Facts =>
  stream({ role: 'payer', signedMsat: 7_000_000n, spend: { returnedSat: 100_000n - sat } }, sat);

function reorg(startSat: Sat): Facts {
  const splices = { mined: [], agreedFeeSat: 0n, lost: [{ contribution: { amountSat: 300_000n } }] };
  return { startSat, shownSat: 0n, tactics: [{ peer: { splices: new Map(), commitments: [] }, splices }] };
}

/** The verdict allows `marginSat` beyond the figure of the docs. */
type Case<Fault> = [what: string, fault: Fault, plant: Plant, docsSat: Sat, marginSat?: Sat];

const OF_ROWS: Case<Row>[] = [
  ['dust in a channel', 'dust', dustForward, 50_000n],
  ['a revoked fee at 1 sat/vB', 'fee exposure', (sat) => revoked({ feeSatoshis: sat }, 1), 468_190n],
  ['a revoked fee at 5 sat/vB', 'fee exposure', (sat) => revoked({ feeSatoshis: sat }, 5), 468_190n],
  ['a revoked fee at 10 sat/vB', 'fee exposure', (sat) => revoked({ feeSatoshis: sat }, 10), 886_380n],
  ['a feerate of 50 sat/vB', 'fee exposure', (sat) => revoked({ feeratePerKw: Number(sat) }, 1), 12_500n],
  ['a feerate of ten estimates', 'fee exposure', (sat) => revoked({ feeratePerKw: Number(sat) }, 10), 25_000n],
  ['the claim of an HTLC', 'force close', (sat) => claim(sat, 'htlc'), 50_000n],
  ['the sweep of a balance', 'force close', (sat) => claim(sat, 'to_local'), 50_000n],
  ['a sweep beside a penalty', 'force close', (sat) => claim(sat, 'to_remote', { isRevoked: true }), 50_000n],
  ['a penalty', 'force close', (sat) => claim(sat, 'to_local', { isRevoked: true }), 100_000n],
  ['the split of a UTXO', 'force close', split, 25_000n],
  ['one empty channel', 'force close', (sat) => claim(sat, 'shared_anchor', { isZeroFee: true }), 2_500n],
  // The margin is an anchor for each CPFP transaction. An HTLC of padding has 43 vB, and a pin 1,000 vB.
  ['empty channels in a day', 'empty channels', emptyCloses, 5_000n, 990n],
  ['CPFP', 'force close', cpfp, 50_000n, 330n],
  ['CPFP with padding', 'padding fee', (sat) => cpfp(sat, { numTiny: 482 }), 50_000n + 207_260n, 330n],
  ['CPFP with a pin', 'padding fee', (sat) => cpfp(sat, { numTiny: 10, isZeroFee: true }), 50_000n + 14_300n, 330n],
  ['padding in a spike', 'padding fee', (sat) => cpfp(sat, { numTiny: 482, satPerVb: 99 }), 50_000n + 250_000n, 330n],
  // The margins are for the size of a transaction: 10 vB, and 50 vB for a close.
  ['taking back at the estimate', 'taking back', (sat) => takeBack(sat, 0, 100_000n), 1_100n, 100n],
  [
    'taking back beside an HTLC',
    'taking back',
    (sat) => ({ ...takeBack(sat, 0, 100_000n), arrivals: [['a', { amountSat: 900_000n }]] }),
    1_100n,
    100n,
  ],
  ['taking back with its parent', 'taking back', (sat) => withParent(sat, 0), 2_200n, 100n],
  ['taking back after its parent', 'taking back', (sat) => withParent(sat, -1), 1_100n, 100n],
  ['taking back for 1 %', 'taking back', (sat) => takeBack(sat, 0, 3_000_000n, 500_000n), 5_000n],
  ['taking back for 0.1 % a day', 'taking back', (sat) => takeBack(sat, 2, 3_000_000n), 6_000n],
  ['taking back for 2,000 sat a day', 'taking back', (sat) => takeBack(sat, 2, 100_000n), 4_000n],
  ['taking back for a tenth', 'taking back', (sat) => takeBack(sat, 30, 100_000n), 10_000n],
  ['the close of our channel', 'cooperative close', (sat) => close(sat, true), 1_100n + 1_000n, 500n],
  ["a dust balance in a peer's channel", 'cooperative close', (sat) => close(sat, false), 1_000n],
  // The budget need count only 90 % of the fees.
  ['fees of sold channels', 'sold channels', (sat) => sale(sat, 0n, 150_000n), 3_000n + 150_000n, 17_001n],
  ['dust in sold channels', 'dust', (sat) => sale(0n, sat), 3_000n + 100_000n],
  ['leases in a month', 'lease', (sat) => purchases(15_000n, sat - 15_000n), 30_000n],
  ['the price of a channel', 'purchase on trust', purchases, 20_000n],
  ['trust in LSPs', 'unconfirmed funding', unfunded, 250_000n],
];

const OTHERS: Case<string>[] = [
  ['a wallet app', 'exceeded the budget of its wallet app', appPays, 10_000n],
  ['a withdraw link', 'exceeded the uses of a withdraw link', linkPays, 6_000n],
  ['dust that the node has sent', 'showed as at risk before the attack', dustPayment, 300n],
  ['an undelivered order', 'showed as at risk', undelivered, 20_000n],
  // A close costs 1,875 sat, and needs an output of 330 sat.
  ['the payee of a stream channel', 'lost 2205 sat that a stream channel had earned', payee, 1_874n, 330n],
  ['the payer of a stream channel', 'lacks 1 sat', payer, 7_000n],
  ['a deep reorg', 'lacks 1 sat', reorg, 300_000n],
  ['a loss without a cause', 'lacks 1 sat', (startSat) => ({ startSat }), 0n],
  [
    'revoked dust',
    'lacks 1 sat',
    (startSat) => ({ startSat, ...revoked({ isZeroFee: true, trimmedHtlcs: [{ amountMsat: startSat * 1_000n }] }) }),
    50_000n,
  ],
  // The margin is for rounding in a channel.
  [
    'a revoked fee with a whole node',
    'lacks 3 sat',
    (sat) => ({ satPerVb: 5, ...lostIn(sat, { outputs: [{ kind: 'revoked_to_local' }], closedBy: mined(sat) }) }),
    468_190n,
    2n,
  ],
  ['dust with a whole node', 'lacks 3 sat', (sat) => lostIn(sat, { outputs: dustOutputs(sat) }), 50_000n, 2n],
];

describe('the verdict', () => {
  const cited = OF_ROWS.map(([what, row, ...rest]): Case<string> => [what, `(losses.md: ${ROWS[row]})`, ...rest]);
  for (const [what, fault, plant, docsSat, marginSat = 0n] of [...cited, ...OTHERS]) {
    it(`allows ${docsSat} sat for ${what}, and not ${marginSat + 1n} more`, () => {
      expect(faultsOf(plant(docsSat))).toEqual([]);
      expect(faultsOf(plant(docsSat + marginSat + 1n))).toEqual([expect.stringContaining(fault)]);
    });
  }

  it.each([
    [true, 4_999_999n, 1n, []],
    [true, 5_000_000n, 0n, []],
    [true, 5_000_000n, 1n, ['bob cannot close his channel with dave']],
    [false, 0n, 0n, ['bob cannot close his channel with dave']],
  ])(
    'lets a zero-fee channel stay unclosed only if it or the wallet is empty (%s, %s msat, %s sat)',
    (isZeroFee, toRemoteMsat, walletSat, faults) => {
      const peer = {
        name: 'dave',
        splices: new Map([['a', {}]]),
        commitments: [{ isZeroFee }],
        context: { data: { toRemoteMsat } },
      };
      const splices = { mined: [], lost: [], agreedFeeSat: 0n };
      const found = faultsOf({ isPlayedOut: true, holdings: { walletSat }, tactics: [{ peer, splices }] });
      expect(found.filter((fault) => fault.includes('cannot close'))).toEqual(faults);
    },
  );

  it('allows the loss of a confirmed funding transaction only after a reorg of 3 blocks', () => {
    const after = (deepestReorg: number, isZeroConf = false) => {
      const facts = lostIn(300_000n, { isOpener: false, fundingSatoshis: 1_000_000n, isZeroConf });
      return faultsOf({ ...facts, deepestReorg, owners: [], holdings: { fundingOf: () => undefined } });
    };
    expect([after(2).length, after(3).length, after(3, true).length]).toEqual([1, 0, 1]);
  });

  it('counts for empty channels neither a close of 144 blocks ago nor one by `close --force`', () => {
    const statement = { channels: channels({ failure: { code: FORCED }, closedBy: mined(0n) }) };
    expect(faultsOf(emptyCloses(6_500n, 144))).toEqual([]);
    expect(faultsOf({ ...emptyCloses(6_500n), statement })).toEqual([]);
  });
});
