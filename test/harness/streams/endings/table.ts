/** Lists the ways in which a stream channel ends. The tests play them, and docs/reference/stream-endings.md is made of them. */
import type { Ending } from './ending.ts';
import { MARGINS, type Play } from './play.ts';

/** The total is no whole satoshi, so that a wrong rounding shows. */
const SPENT_MSAT = 12_345_600n;
const EARLIER_MSAT = 5_000_000n;
const LITTLE_MSAT = 100_000n;
const ALL_MSAT = 49_646_000n;
const IDLE_BLOCKS = 6;
/** A payee forgets a funding that no block has after so many. */
const DAY_BLOCKS = 144;

const closed = {
  reorgs: ['none', 'each', 'deep'],
  spentMsat: SPENT_MSAT,
  takenSat: 12_346n,
  transactions: ['funding', 'closing', 'return'],
  states: ['returned', 'settled'],
} as const;

const refunded = {
  reorgs: ['none', 'each'],
  takenSat: 0n,
  transactions: ['funding', 'refund'],
  states: ['refunded', 'refunded'],
} as const;

const replaced = { reorgs: ['none'], takenSat: 0n, transactions: ['rival'] } as const;

const usual: readonly Ending[] = [
  {
    ...closed,
    name: 'The payer requests the close, and has signed for more than it spent',
    reason: 'asked',
    async play(play) {
      await play.open(SPENT_MSAT + 3_000n);
      await play.report(SPENT_MSAT, true);
    },
  },
  {
    ...closed,
    name: 'The payee’s operator closes',
    reason: 'asked',
    async play(play) {
      await play.open(SPENT_MSAT);
      await play.close();
    },
  },
  {
    ...closed,
    name: 'The channel is idle',
    margins: { idleBlocks: IDLE_BLOCKS },
    reason: 'idle',
    async play(play) {
      await play.open(SPENT_MSAT);
      await play.miner.mine(IDLE_BLOCKS);
    },
  },
  {
    ...closed,
    name: 'The expiry is near',
    reorgs: ['none', 'each'],
    reason: 'expiring',
    async play(play) {
      await play.open(SPENT_MSAT);
      await play.expire(MARGINS.closingBlocks);
    },
  },
  {
    ...closed,
    name: 'The channel is used up',
    spentMsat: ALL_MSAT,
    takenSat: 49_646n,
    waitingSat: 354n,
    transactions: ['funding', 'closing'],
    states: ['closing', 'settled'],
    reason: 'usedUp',
    play: (play) => play.open(ALL_MSAT),
  },
  ...[0n, LITTLE_MSAT].map((spentMsat): Ending => ({
    ...refunded,
    name: spentMsat === 0n ? 'Nothing was paid' : 'Too little was paid to be worth a closing transaction',
    spentMsat,
    async play(play) {
      await play.open(spentMsat);
      await play.close();
      await play.expire();
    },
  })),
];

const absences: readonly Ending[] = [
  {
    ...closed,
    name: 'The payer is offline until after the expiry',
    async play(play) {
      await play.open(SPENT_MSAT);
      play.stage.leave('payer');
      await play.close();
      await play.expire();
      await play.stage.comeBack('payer');
    },
  },
  {
    ...closed,
    name: 'The payee is back 4 blocks before the expiry',
    alarms: ['stream_late'],
    reorgs: ['none', 'each'],
    isHurried: true,
    async play(play) {
      await play.open(SPENT_MSAT);
      play.stage.leave('payee');
      await play.expire(4);
      await play.stage.comeBack('payee');
    },
  },
  {
    ...closed,
    name: 'The payee is back after the expiry, but before the payer',
    alarms: ['deadline_missed', 'stream_late'],
    reorgs: ['none', 'each'],
    isHurried: true,
    async play(play) {
      await play.open(SPENT_MSAT);
      play.stage.leave('payee');
      play.stage.leave('payer');
      await play.expire();
      await play.stage.comeBack('payee');
      await play.miner.mine(1);
      await play.stage.comeBack('payer');
    },
  },
  {
    ...refunded,
    name: 'The payee is offline until after the refund',
    alarms: ['stream_lost'],
    spentMsat: SPENT_MSAT,
    async play(play) {
      await play.open(SPENT_MSAT);
      play.stage.leave('payee');
      await play.expire();
      await play.miner.mine(1);
      await play.stage.comeBack('payee');
    },
  },
];

/** Pays twice, and then gives the payee the database that it had in between. */
async function forgetPayment(play: Play): Promise<void> {
  await play.open(EARLIER_MSAT);
  const putBack = play.copyDatabase('payee');
  await play.report(SPENT_MSAT);
  await putBack();
}

const oldData: readonly Ending[] = [
  {
    ...closed,
    name: 'The payee loses payments, and receives the signed total again',
    async play(play) {
      await forgetPayment(play);
      await play.report(SPENT_MSAT);
      await play.close();
    },
  },
  {
    ...closed,
    name: 'The payee loses all payments after the first 5\u202f000 sat, and the total is not sent again',
    takenSat: 5_000n,
    async play(play) {
      await forgetPayment(play);
      await play.close();
    },
  },
  ...(['payee', 'payer'] as const).map((side): Ending => ({
    ...closed,
    name: `After the close, the ${side} restores a database from when the channel was funded`,
    async play(play) {
      const putBack = play.copyDatabase(side);
      await play.open(SPENT_MSAT);
      await play.close();
      await play.miner.mine(2);
      await putBack();
    },
  })),
  {
    ...closed,
    name: 'The payer has only seed and backup, and the payee has closed',
    async play(play) {
      await play.open(SPENT_MSAT);
      play.losePayersData();
      await play.close();
      await play.miner.mine(1);
      await play.stage.comeBack('payer');
    },
  },
  {
    ...refunded,
    name: 'The payer has only seed and backup, and the channel has expired',
    spentMsat: 0n,
    async play(play) {
      await play.open(0n);
      play.losePayersData();
      await play.expire();
      await play.stage.comeBack('payer');
    },
  },
];

const rivals: readonly Ending[] = [
  ...[0, MARGINS.confirmations - 1].map((depth): Ending => ({
    ...replaced,
    name:
      depth === 0 ? 'A rival confirms first' : `A reorg replaces the funding transaction after ${depth} confirmations`,
    spentMsat: 0n,
    states: ['abandoned', 'forgotten'],
    async play(play) {
      await play.miner.mine(depth);
      await play.spendOtherwise();
      await play.miner.mine(DAY_BLOCKS);
    },
  })),
  {
    ...replaced,
    name: `A reorg replaces the funding transaction after ${MARGINS.confirmations} confirmations`,
    spentMsat: SPENT_MSAT,
    states: ['abandoned', 'void'],
    alarms: ['stream_late'],
    async play(play) {
      await play.open(SPENT_MSAT);
      await play.spendOtherwise();
      await play.expire(1);
    },
  },
];

/** The keys are the headings of the page. */
export const SECTIONS = {
  'Both nodes run': usual,
  'A node is offline': absences,
  'A node has an old database, or none': oldData,
  'The funding inputs are double-spent': rivals,
};

export const ENDINGS: readonly Ending[] = Object.values(SECTIONS).flat();
