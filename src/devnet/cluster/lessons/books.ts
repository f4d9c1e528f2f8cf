/** Follows each satoshi of closed channels through the blocks: to a wallet, to miners, or to an output too small to fetch. */
import type { Transaction } from 'bitcoinjs-lib';
import { ANCHOR_SAT } from '../../../../machines/commitment/fees.ts';
import { sumOf, toSatCeil, type Msat, type Sat } from '../../../../protocols/units.ts';
import { listed } from '../../../common/listed.ts';
import { heightOf, transactionsAt } from '../chain/blocks.ts';
import { SMALL_SAT } from '../chain/until-swept.ts';
import { check, type Classroom, type End } from './classroom.ts';
import type { Step } from './contract.ts';
import { CLOSED, exactSat, pair } from './figure-parts.ts';
import { lookAt, sat } from './words.ts';

/** The coins of all wallets, by outpoint. */
export type Coins = ReadonlyMap<string, { readonly owner: string; readonly amountSat: Sat }>;

/** The wallets before a lesson. */
export interface Books {
  readonly height: number;
  readonly coins: Coins;
}

export interface Account {
  /** What each wallet has gained, less the coins that it gave for fees. */
  readonly gainsSat: ReadonlyMap<string, Sat>;
  readonly feesSat: Sat;
  /** The outputs that are in no wallet. */
  readonly leftSat: readonly Sat[];
}

export async function openBooks(room: Classroom): Promise<Books> {
  return { height: await heightOf(room.rpc), coins: await coinsIn(room) };
}

/** Says what the two nodes of each channel own in it, if both keep the rules. */
export const balancesOf = (ends: readonly End[]): [string, Msat][] =>
  ends.flatMap(({ name, peer, localMsat, remoteMsat }): [string, Msat][] => [
    [name, localMsat],
    [peer, remoteMsat],
  ]);

/** Returns the last step of a lesson that has closed these channels. Fails if a large output is in no wallet, or a node got more than is `due`. */
export async function closeBooks(
  room: Classroom,
  books: Books,
  channels: readonly End[],
  due: readonly (readonly [name: string, Msat])[],
): Promise<Step> {
  const mined: Transaction[] = [];
  const tip = await heightOf(room.rpc);
  for (let height = books.height + 1; height <= tip; height++) mined.push(...(await transactionsAt(room.rpc, height)));
  const fundingOutputs = new Map(
    channels.map(({ fundingOutpoint = '', capacitySat }) => [fundingOutpoint, capacitySat]),
  );
  const { gainsSat, feesSat, leftSat } = follow(fundingOutputs, mined, books.coins, await coinsIn(room));
  for (const amountSat of leftSat) check(amountSat < SMALL_SAT, `an output of ${sat(amountSat)} reaches a wallet`);
  for (const [owner, gainSat] of gainsSat) {
    const dueSat = toSatCeil(sumOf(due.filter(([name]) => name === owner).map(([, amountMsat]) => amountMsat)));
    check(gainSat <= dueSat, `${owner} gets at most ${sat(dueSat)}, not ${sat(gainSat)}`);
  }
  const names = [...new Set(due.map(([name]) => name))];
  const gains = listed(names.map((name) => `${name} ${sat(gainsSat.get(name) ?? 0n)}`));
  const [richest = ''] = names.toSorted((a, b) => Number((gainsSat.get(b) ?? 0n) - (gainsSat.get(a) ?? 0n)));
  const held = `The ${channels.length === 1 ? 'channel' : 'channels'} held ${sat(sumOf([...fundingOutputs.values()]))}`;
  const left = leftSat.every((amountSat) => amountSat === ANCHOR_SAT) ? 'anchors' : 'left over';
  const shares = [
    ...names.map((owner) => ({ owner, amount: exactSat(gainsSat.get(owner) ?? 0n) })),
    { owner: 'miners', amount: exactSat(feesSat), note: 'all fees together' },
    { owner: left, amount: exactSat(sumOf(leftSat)), note: 'too small to sweep' },
  ];
  return {
    title: 'Where the money went',
    text:
      `${held}. The wallets gained: ${gains}. Miners got ${sat(feesSat)}, and ${sat(sumOf(leftSat))} stay in ` +
      'outputs too small to sweep, such as anchors. That adds up to the satoshi.',
    figure: [{ lines: channels.map((end) => pair(end, CLOSED)), wallets: { title: `${held}. Who got it:`, shares } }],
    look: lookAt({ view: 'overview', node: richest }, `${richest}'s wallet`),
  };
}

/** Follows the funding outputs through these transactions, which are in the order of the chain. */
export function follow(
  fundingOutputs: ReadonlyMap<string, Sat>,
  transactions: readonly Transaction[],
  before: Coins,
  after: Coins,
): Account {
  const unspent = new Map(fundingOutputs);
  const gainsSat = new Map<string, Sat>();
  const credit = (owner: string, amountSat: Sat): void => {
    gainsSat.set(owner, (gainsSat.get(owner) ?? 0n) + amountSat);
  };
  let feesSat = 0n;
  for (const transaction of transactions) {
    const spent = transaction.ins.map(({ hash, index }) => `${Buffer.from(hash).reverse().toString('hex')}:${index}`);
    if (!spent.some((outpoint) => unspent.has(outpoint))) continue;
    const txid = transaction.getId();
    for (const outpoint of spent) {
      const coin = before.get(outpoint);
      const amountSat = unspent.get(outpoint) ?? coin?.amountSat;
      check(amountSat !== undefined, `${txid} spends only the channels' outputs and the wallets' UTXOs`);
      if (coin !== undefined) credit(coin.owner, -amountSat);
      unspent.delete(outpoint);
      feesSat += amountSat;
    }
    for (const [index, { value }] of transaction.outs.entries()) {
      unspent.set(`${txid}:${index}`, value);
      feesSat -= value;
    }
  }
  const leftSat: Sat[] = [];
  for (const [outpoint, amountSat] of unspent) {
    const coin = after.get(outpoint);
    if (coin === undefined) leftSat.push(amountSat);
    else credit(coin.owner, coin.amountSat);
  }
  return { gainsSat, feesSat, leftSat };
}

export async function coinsIn(room: Classroom): Promise<Coins> {
  const lists = room
    .members()
    .map(async ({ name: owner, client }) =>
      (await client.utxos()).utxos.map(({ outpoint, amountSat }) => [outpoint, { owner, amountSat }] as const),
    );
  return new Map((await Promise.all(lists)).flat());
}
