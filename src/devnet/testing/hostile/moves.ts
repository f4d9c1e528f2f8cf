/**
 * Lists every move of the attacker, of the owners and of the surroundings. Each is one small step, and none knows what
 * comes before or after it. The numbers after a range are the limits of the BOLTs, the mempool and the node's defaults.
 */
import { z } from 'zod';
import { drawnBy, flag, maybe, mostly, oneOf, playedBy, roles, upTo, whole } from '../scenarios/fields.ts';
import { spliceWays } from '../simulated/splices.ts';
import { NEIGHBOURS } from './layouts.ts';
import { OWNERS, type Feature } from './owners/members.ts';

/** This name stands for all unknown peers that have opened a channel by the move `crowd`. */
export const CROWD = 'crowd';
export const MAX_BLOCK = 400;
/** This pause begins only when no more messages are under way. */
export const FULL_PAUSE_MS = 1_000;

const peer = playedBy('neighbour', [...NEIGHBOURS, CROWD]);
const villain = playedBy('villain', [...NEIGHBOURS, CROWD]);
/** Honest neighbours are as likely as others here. */
const anyPeer = drawnBy(peer.clone(), ({ random, cast }) => random.pick(cast('neighbour')) as z.output<typeof peer>);
roles.set(anyPeer, 'neighbour');
const owner = playedBy('owner', OWNERS);
const cheater = playedBy('cheater', OWNERS);
const payer = playedBy('party', [...NEIGHBOURS, ...OWNERS]);

/** An amount is cut to what the channels can carry. */
const sat = whole(1, 4_000_000, 354, 1_000, 5_600, 9_600, 50_000, 100_000, 250_000, 4_000_000);
/** The most is the largest payment that the victim says it can receive, with room left for more HTLCs. */
const paidSat = upTo('most', z.union([sat, whole(10_000, 250_000), oneOf('most')]));
const capacitySat = mostly(whole(1_000, 20_000_000, 20_000), 20_000, 100_000, 500_000, 1_000_000, 2_000_000);
/** Many payments at once are rare only because they take long to play. */
const many = mostly(whole(1, 483, 50, 114, 141, 483), 2, 3, 6);
const htlcs = { sat: paidSat, count: mostly(many, 1) };
const slots = upTo(482, whole(1, 483, 113, 482, 482));
/** A feerate is so many percent of what the last block has asked. */
const percent = z.union([whole(10, 1_000, 25, 100), oneOf(40, 60, 80), oneOf(50, 100, 150)]);
const perKw = whole(0, 250_000, 253, 2_500, 12_500);
const minutes = whole(1, 200, 5, 30, 31, 60);

/** The payee answers so many blocks after the HTLC came. One that withholds claims so many blocks after the expiry. */
const answer = { answer: oneOf('fulfill', 'fulfill', 'fail', 'withhold'), after: whole(0, 90, 0, 0, 1, 80) };
const updates = ['commitment_signed', 'revoke_and_ack', 'update_fulfill_htlc'] as const;
/** To hold up this message leaves an HTLC at stake, so it is drawn more often than the others. */
const fulfil = oneOf('update_fulfill_htlc');
const signing = ['tx_add_input', 'tx_add_output', 'tx_complete', 'commitment_signed', 'tx_signatures'] as const;
const splicing = ['stfu', 'splice_ack', 'start_batch', 'splice_locked'] as const;
const rare = ['channel_ready', 'funding_signed', 'shutdown', 'lsps'] as const;
const others = ['update_fail_htlc', 'channel_reestablish', 'warning'] as const;
/** A stall begins after so many messages of a type have passed, or `at` so many of any type. `only` lets other types pass. */
const stall = { peer, passed: mostly(whole(0, 3), 0), way: maybe(oneOf('in'), 75), only: flag(8) };
/** A number is a place among all commitments, in percent. `richest` pays the peer most, and `dearest` the miner. */
const which = z.union([oneOf('latest', 'previous'), oneOf('latest', 'richest', 'dearest'), whole(0, 99)]);
const input = z.union([oneOf('coin'), oneOf('coin', 'unconfirmed', 'madeUp', 'victims')]);

/** A move on chain is tried again before each of so many blocks. If it `isEarly`, that is before the victim acts. */
const again = { repeats: maybe(whole(1, 200, 20, 200), 65), isEarly: flag(25) };
/** A transaction is made large by so many outputs. With 19, a child of a zero-fee commitment has its 1,000 vB. */
const weight = { ballast: maybe(whole(1, 2_300, 19, 230, 2_300), 50), percent: maybe(percent, 70) };
/** A cluster is full with 63 descendants, or with 24 and the most ballast. */
const descendants = { count: mostly(whole(1, 63, 2, 24), 1, 1, 2, 24, 63), ...weight, ...again };
const to = oneOf('miner', 'mempool', 'mempool');

const timing = {
  /** The move is made after this block. */
  block: drawnBy(z.int().min(0).max(MAX_BLOCK), () => 0),
  /** After a short pause, the next move comes while the messages of this one are under way. */
  pauseMs: mostly(mostly(whole(0, FULL_PAUSE_MS), 0, 10, 30, FULL_PAUSE_MS, FULL_PAUSE_MS), FULL_PAUSE_MS),
};

/** A move is drawn in sequences that have one of its features, as often as its weight says. */
const move = <const Kind extends string, Shape extends z.ZodRawShape>(
  kind: Kind,
  shape: Shape,
  weight: number,
  ...features: Feature[]
) => ({ schema: z.strictObject({ kind: z.literal(kind), ...shape, ...timing }), kind, weight, features });

/** An `incomplete` set lacks an HTLC. A `short` one has all shares, but less than its total. */
const flaw = oneOf(
  'incomplete',
  'incomplete',
  'short',
  'wrongShare',
  'totals',
  'sameIndex',
  'sameSetId',
  'none',
  'none',
);
const ampSet = { sat, count: mostly(whole(1, 70, 64, 65), 1, 2, 3), flaw };
const terms = { isZeroFee: flag(50), asksNoReserve: flag(40) };
const way = oneOf('in', ...spliceWays);
const spliced = { peer, sat: whole(1_000, 2_000_000), isOut: flag(45), input };
const burdens = { payouts: upTo(200, maybe(whole(1, 250, 250), 50)), lockBlocks: maybe(whole(1, 400_000_000), 7) };
const psbtEndings = ['broadcast', 'cancel', 'cancelAndBroadcast'] as const;
const opening = { owner, peer: owner, sat: capacitySat, percent: maybe(percent, 65) };
const pushSat = mostly(whole(0, 1_000_000), 0);
const request = {
  owner,
  payer,
  sat: z.union([sat, whole(10_000, 250_000)]),
  count: mostly(whole(1, 60, 60), 1),
  again: flag(15),
};
const sale = { owner, payer, sat: z.union([oneOf('least', 'most', 'most'), sat]) };
const withdrawLink = { isNew: flag(25), sat: whole(1, 200_000, 354, 1_000, 9_600), uses: oneOf(1, 1, 2, 3) };
const cart = { owner, cart: oneOf(1, 2), sat };
const table = drawnBy(z.string().regex(/^\w+$/), ({ random }) =>
  random.pick(['wallet_outputs', 'wallet_transactions', 'channels', 'htlcs', 'circuits', 'invoices', 'sweeps']),
);
const bugs = [...updates, 'update_add_htlc', 'feeEstimate', 'fundingSpent', 'blockConnected'] as const;
const OPENING = ['selling', 'buying', 'zeroConf', 'psbt', 'dual funding'] as const;
const TRADING = [...OPENING, 'orders'] as const;

export const MOVES = [
  // A neighbour's messages.
  move('receive', { from: peer, ...htlcs, expiry: mostly(whole(15, 60, 18, 21), 24, 28) }, 16),
  move('amp', { from: peer, ...ampSet, expiry: mostly(whole(15, 60, 20, 21), 24, 28), toInvoice: flag(50) }, 4),
  move('forward', { from: peer, to: peer, ...htlcs, expiry: mostly(whole(1, 40, 3), 14, 20), ...answer }, 14),
  move('junk', { peer: villain, sat: mostly(whole(1, 10_000, 354), 354, 400), count: slots }, 14),
  move('feerate', { peer, perKw }, 4),
  move('stall', { ...stall, at: z.union([fulfil, fulfil, oneOf(...updates, ...others), whole(0, 20, 3, 4)]) }, 30),
  move('deliver', { peer, count: maybe(whole(1, 6), 50), isReversed: flag(25) }, 2),
  move('repeat', { peer: villain, back: whole(1, 8) }, 1),
  move('quiesce', { peer }, 0.5),
  move('shutdown', { peer, percent }, 1.5),
  move('error', { peer: villain }, 10),
  move('offline', { peer }, 6),
  move('comeBack', { peer }, 2),
  move('crowd', { count: upTo(12, whole(1, 24, 1, 12)), sat: capacitySat, ...terms }, 16, 'crowd'),
  // A neighbour's transactions. `claim` takes HTLC outputs, and `cycle` spends the fee input of its transactions otherwise.
  move('broadcast', { peer, which, to, ...weight, ...again }, 7),
  move('claim', { peer: villain, to, ...weight, ...again }, 3),
  move('pin', { peer: villain, ...descendants }, 6),
  move('cycle', { peer: villain, ...again }, 2),
  move('deposit', { count: whole(1, 300, 12, 140), sat: whole(294, 20_000, 680, 1_000), isRelayed: flag(60) }, 1.5),
  // The surroundings. `restart` kills the victim at once, or before the n-th commit, message or broadcast from now on.
  move(
    'spike',
    { times: whole(2, 40, 2), riseBlocks: whole(1, 12, 1), blocks: upTo(432, whole(6, 432, 144, 432)) },
    12,
  ),
  move('noEstimates', { blocks: whole(6, 200) }, 1),
  move('wait', { minutes }, 3),
  move('reorg', { depth: oneOf<number>(1, 2, 3, 3, 4), peer, which: maybe(which, 40), isDown: flag(40) }, 3),
  move('restart', { effect: maybe(whole(1, 24), 60) }, 3),
  move('rollback', { states: mostly(whole(1, 12), 1, 1, 2, 3), offline: maybe(peer, 60) }, 14, 'old database'),
  // The victim's own faults. `draw` decides the row and the bit, and the `table` or `column` unless the node has that.
  move(
    'flipBit',
    {
      table: maybe(table, 50),
      column: maybe(
        drawnBy(z.string(), () => 'amount_sat'),
        25,
      ),
      isRunning: flag(50),
      // A disk leaves the indexes as they were. That matters only until the next start, which rebuilds them.
      skipsIndexes: flag(70),
      draw: drawnBy(z.int().min(0), ({ random }) => random.below(1e6)),
    },
    40,
    'faults',
  ),
  // A bug strikes `at` an event or message of this type, and the owner restarts the node so many `blocks` later.
  move('freeze', { peer, at: oneOf(...bugs), blocks: upTo(300, whole(0, 300, 300)) }, 16, 'faults'),
  move('prune', {}, 8, 'faults'),
  move('lag', { blocks: whole(1, 6, 6), lost: oneOf(0, 0, 1, 3) }, 8, 'faults'),
  // The backend rejects `all` broadcasts for so many `blocks`, or for good those that spend one UTXO.
  move('reject', { what: oneOf('all', 'script', 'missing'), blocks: whole(1, 8, 8) }, 12, 'faults'),
  // Honest neighbours pay a small amount, which must arrive whatever the others do.
  move('smallPayment', {}, 6),
  // The victim's owner.
  move('send', { to: peer, sat, ...answer }, 4),
  // The owner's script repeats the call, which must pay only once.
  move('sendBy', { to: peer, sat, by: oneOf('hash', 'route', 'amp'), calls: whole(1, 3), ...answer }, 3),
  // A circular payment leaves to `to`, and must return from `back`. With `via`, that neighbour returns it instead.
  move('circle', { to: peer, back: peer, via: maybe(villain, 65), sat, expiry: whole(24, 60, 24), ...answer }, 4),
  move('forceClose', { peer }, 3),
  move('withdraw', { percent: oneOf(10, 50, 90, 100), owner: maybe(owner, 30) }, 2),
  // Splices with neighbours. A `decoy` is an output that looks like the victim's anchor.
  move('splice', { peer: anyPeer, way, sat: whole(1_000, 1_000_000, 100_000), percent }, 10, 'splices'),
  move('bumpSplice', { peer, percent }, 3, 'splices'),
  move('peerSplice', { ...spliced, decoy: flag(10), percent, ...burdens }, 14, 'splices'),
  move('peerBumpSplice', { peer, percent }, 3, 'splices'),
  move(
    'withhold',
    { ...stall, at: z.union([oneOf(...signing, ...splicing), oneOf(...signing.slice(3))]) },
    7,
    'splices',
  ),
  move('abort', { peer: villain, at: oneOf(...signing, 'splice_ack') }, 2, 'splices'),
  move('join', { peer: villain, input }, 2, 'splices'),
  move('release', { peer: villain, attempt: oneOf('first', 'last'), to }, 2, 'splices'),
  move('doubleSpend', { peer: villain }, 2, 'splices'),
  // Whole nodes ask for money. With `again`, each order is asked for and paid twice.
  move('invoice', request, 12, ...TRADING),
  move('holdInvoice', request, 8, ...TRADING),
  move('order', request, 8, 'orders'),
  move('offer', request, 12, 'offers'),
  move('probe', request, 1, ...TRADING),
  move('decide', { owner, settle: oneOf(true, true, false) }, 2, ...TRADING),
  move('saleByInvoice', sale, 6, 'sales'),
  move('saleByOrder', sale, 5, 'sales'),
  move('saleByApp', sale, 3, 'apps'),
  move('cart', cart, 3, 'sales'),
  move('saleByCart', { ...cart, payer }, 3, 'sales'),
  move('buy', { owner, provider: playedBy('provider', OWNERS), payer, sat: capacitySat }, 8, 'selling', 'buying'),
  move('appPay', { to: peer, sat, count: whole(1, 4), ...answer }, 8, 'apps'),
  move('replay', {}, 2, 'apps'),
  // So many invoices race for the app's latest withdraw link, or for a new one with `sat` and `uses`.
  move('claimLink', { to: peer, ...withdrawLink, count: whole(1, 6), ...answer }, 10, 'apps'),
  // Their owners give commands. The wallet of `openByPsbt` may broadcast the funding transaction, also after a cancel.
  move('open', { ...opening, pushSat }, 20, 'dual funding', 'offers'),
  move('openZeroConf', { ...opening, pushSat }, 14, 'zeroConf'),
  move('openByPsbt', { ...opening, ending: oneOf('send', 'send', ...psbtEndings) }, 12, 'psbt'),
  move('close', { owner, peer: owner, force: oneOf(true, false), percent: maybe(percent, 50) }, 6, ...OPENING),
  move('spliceWith', { ...opening, way, sat: z.union([sat, capacitySat, oneOf('all')]) }, 3, ...OPENING),
  move('bumpfee', { owner, percent: maybe(percent, 70) }, 3, ...OPENING, 'splices', 'cold'),
  move('consolidate', { owner, percent: maybe(percent, 70) }, 1, ...OPENING, 'cold'),
  // `nth` picks a UTXO. A frozen one is unfrozen.
  move('freezeUtxo', { owner, nth: whole(0, 5) }, 2, ...OPENING, 'cold'),
  move('openWithUtxo', { owner, peer: owner, nth: maybe(whole(0, 5), 60) }, 3, 'dual funding', 'zeroConf'),
  move('setPolicy', { owner, discountPpm: whole(0, 1_000_000), forwarding: oneOf('on', 'on', 'off') }, 1, ...OPENING),
  move('openStream', opening, 12, 'streams'),
  move('payStream', { owner, sat, count: whole(1, 10) }, 12, 'streams'),
  move('closeStream', { owner }, 4, 'streams'),
  // When all else is over, the victim sees no blocks and no peers while a neighbour's commitment confirms.
  move('sleep', { peer: villain, which, blocks: whole(6, 200, 144) }, 6, 'tower'),
  move('garble', {}, 3, 'tower'),
  // A machine fails in place of sending its n-th next message, or a whole node cheats: see `Tricks`.
  move('outage', { owner, message: whole(1, 9), minutes }, 3, ...OPENING, 'streams'),
  move('fallSilent', { owner: cheater, at: z.union([fulfil, oneOf(...updates, ...signing, ...rare)]) }, 8, ...OPENING),
  move('resume', { owner: cheater }, 2, ...OPENING),
  move('bribe', { owner: cheater }, 8, ...OPENING, 'streams'),
  move('attach', { owner: cheater, ...descendants }, 6, ...OPENING),
  move('hideFunding', { owner: cheater }, 3, ...OPENING, 'streams'),
  move('spendFunding', { owner: cheater }, 3, ...OPENING, 'streams'),
  move('releaseFunding', { owner: cheater }, 2, 'dual funding'),
  move('abortFunding', { owner: cheater, at: oneOf('tx_complete', 'commitment_signed') }, 2, 'dual funding'),
  move('publishRevoked', { owner: cheater }, 3, ...OPENING),
  move('skim', { owner: cheater, sat: whole(1, 10_000) }, 2, 'buying'),
] as const;

/** These moves put money at stake. */
export const isStaking = ({ kind }: { readonly kind: Kind }): boolean =>
  /^(receive|amp|forward|send.*|crowd|(peerS|s)plice.*|open.*|.*nvoice|order|offer|saleBy.*|buy|appPay|claimLink|payStream)$/.test(
    kind,
  );

/** These moves end a channel on chain. */
export const isClosing = ({ kind }: { readonly kind: Kind }): boolean => /^(error|forceClose|broadcast)$/.test(kind);

/** These moves only wait for the messages or transactions of later ones. */
export const WAITING: ReadonlySet<Kind> = new Set([
  ...(['stall', 'withhold', 'abort', 'join', 'restart', 'outage', 'freeze'] as const),
  ...(['fallSilent', 'hideFunding', 'abortFunding', 'bribe', 'skim'] as const),
]);

export type Move = Readonly<z.output<(typeof MOVES)[number]['schema']>>;
export type Kind = Move['kind'];
type Untimed<Some> = Some extends Move ? Omit<Some, 'block' | 'pauseMs'> : never;
/** An action is a move without its time. */
export type Action<Some extends Kind = Kind> = Untimed<Extract<Move, { readonly kind: Some }>>;
export type Answer = Pick<Action<'send'>, 'answer' | 'after'>;
export type Choice = z.output<typeof which>;
export type Party = z.output<typeof payer>;
export type Weight = Pick<Action<'pin'>, 'ballast' | 'percent'>;

/** Nodes do these by themselves, so no move asks for them. */
const AUTOMATIC = [
  ...(['jitSale', 'orderedSale', 'inboundRule', 'coldMove', 'towerPenalty'] as const),
  ...(['zapReceipt'] as const),
  ...(['lightNode', 'requestPaid', 'zeroFeeClose', 'contribution', 'hookSettled'] as const),
];

/** A move counts where its effect is seen, and not where it is tried, so that one which has stopped working shows as a zero. */
export type Effect = Kind | (typeof AUTOMATIC)[number];
export type Note = (effect: Effect) => void;
export const noEffects = (): Record<string, number> =>
  Object.fromEntries([...MOVES.map(({ kind }) => kind), ...AUTOMATIC].map((name) => [name, 0]));
