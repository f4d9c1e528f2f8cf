/**
 * The oracle of `dishonest-exporter.test.ts`. It lists every true sentence about a channel, from what the test did and
 * what the chain confirmed. It must not import anything from `src/features/audit`.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import type { BuiltCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { sumOf } from '../../../protocols/units.ts';
import { ungrouped } from '../../../src/common/amounts.ts';

export type Name = 'alice' | 'bob';
export const otherThan = (name: Name): Name => (name === 'alice' ? 'bob' : 'alice');

export interface Confirmed {
  readonly transaction: Transaction;
  readonly height: number;
}

/** What really happened in a channel that Alice opened. */
export interface History {
  readonly funding: { readonly txid: Uint8Array; readonly outputIndex: number };
  readonly capacitySat: bigint;
  readonly pushSat: bigint;
  readonly payments: { readonly payer: Name; readonly amountSat: bigint }[];
  /** Who made each splice. */
  readonly splicers: Name[];
  /** Each commitment for which its owner got the peer's signature. */
  readonly commitments: Map<string, { readonly owner: Name; readonly built: BuiltCommitment }>;
  cooperative?: { readonly closer: Name; readonly alicesScript: Uint8Array };
}

export interface Truth {
  readonly isBreach: boolean;
  readonly splices: readonly Confirmed[];
  readonly close: Confirmed | undefined;
  /** Takes a sentence of the narrator's story. A sentence that the oracle does not know is false. */
  isTrue(text: string, narrator: Name): boolean;
}

interface Fate {
  readonly taker: Name | 'anchors' | undefined;
  readonly how: 'balance' | 'penalty' | 'escaped' | 'timeout' | 'preimage';
  readonly amountSat: bigint;
  readonly sweep?: Transaction | undefined;
}

const NAMES = ['alice', 'bob'] as const;
const total = (items: readonly { readonly amountSat: bigint }[]): bigint => sumOf(items.map((each) => each.amountSat));
const got = (amountSat: bigint): string => (amountSat === 0n ? 'nothing' : `${amountSat} sat`);
const prefixesOf = <Item>(items: readonly Item[]): Item[][] => [[], ...items.map((_, at) => items.slice(0, at + 1))];

type Clause = string | false;
const keyOf = (clauses: readonly Clause[]): string =>
  clauses
    .filter((each) => each !== false)
    .toSorted()
    .join('; ');

export function spendOf(chain: readonly Confirmed[], txid: Uint8Array, outputIndex: number) {
  for (const { transaction, height } of chain) {
    const at = transaction.ins.findIndex(({ hash, index }) => index === outputIndex && equals(hash, txid));
    if (at !== -1) return { transaction, height, at, witness: transaction.ins[at]!.witness };
  }
  return undefined;
}

export function truthOf(history: History, chain: readonly Confirmed[]): Truth {
  const { funding, capacitySat, pushSat, payments, commitments, cooperative } = history;
  const { script } = chain.find(({ transaction }) => equals(transaction.getHash(), funding.txid))!.transaction.outs[
    funding.outputIndex
  ]!;
  const fundingIn = ({ outs }: Transaction): number => outs.findIndex((output) => equals(output.script, script));
  const splices: Confirmed[] = [];
  let close = spendOf(chain, funding.txid, funding.outputIndex);
  while (close !== undefined && fundingIn(close.transaction) !== -1) {
    splices.push(close);
    close = spendOf(chain, close.transaction.getHash(), fundingIn(close.transaction));
  }
  const capacities = [
    capacitySat,
    ...splices.map(({ transaction }) => transaction.outs[fundingIn(transaction)]!.value),
  ];
  const opened = `alice opened the channel with ${capacitySat} sat`;
  const sentences: Clause[][] = [
    [opened],
    [opened, `pushed ${pushSat} sat of it to bob`],
    ...prefixesOf(payments).map((each) => ['up to the end of both files', ...paymentClauses(each, '')]),
    ...prefixesOf(history.splicers.slice(0, splices.length)).map((each) => spliceClauses(each, capacities)),
    ...[...commitments.values()].map(({ owner, built }) => [
      `${otherThan(owner)} signed commitment ${built.commitmentNumber}`,
      `which would pay ${owner} ${paidBy(built, 'to_local')} sat and ${otherThan(owner)} ${paidBy(built, 'to_remote')} sat`,
      'after its fee and apart from any htlcs',
    ]),
  ];
  if (cooperative !== undefined)
    sentences.push([`${cooperative.closer} asked to close the channel`], ['both sides signed a cooperative close']);
  const commitment = close && commitments.get(close.transaction.getId());
  const isBreach = [...commitments.values()].some(
    ({ owner, built }) => owner === commitment?.owner && built.commitmentNumber > commitment.built.commitmentNumber,
  );
  const told = { alice: sentences, bob: [...sentences] };
  for (const narrator of NAMES) {
    const own = told[narrator];
    if (close === undefined) {
      own.push(['the channel has not closed', 'its funding output is unspent']);
      continue;
    }
    own.push([`the closing transaction confirmed in block ${close.height}`]);
    own.push(paymentClauses(payments, ' before the close'));
    const fates = commitment
      ? fatesOf(commitment.owner, commitment.built, isBreach, chain)
      : close.transaction.outs.map(({ script, value }): Fate => ({
          taker: equals(script, cooperative!.alicesScript) ? 'alice' : 'bob',
          how: 'balance',
          amountSat: value,
        }));
    own.push(...shareSentences(narrator, fates, capacities.at(-1)!, commitment !== undefined));
    if (commitment === undefined) own.push(['the channel was closed cooperatively']);
    else own.push(...closeSentences(commitment.owner, commitment.built, isBreach, fates), outputClauses(fates));
  }
  const keys = { alice: new Set(told.alice.map(keyOf)), bob: new Set(told.bob.map(keyOf)) };
  return { isBreach, splices, close, isTrue: (text, narrator) => keys[narrator].has(keyOf(clausesOf(text, narrator))) };
}

const clausesOf = (text: string, narrator: Name): string[] =>
  ungrouped(text)
    .toLowerCase()
    .replaceAll(/this node|the peer/g, (party) => (party === 'this node' ? narrator : otherThan(narrator)))
    .replace(/\.$/, '')
    .split(/[,;:] (?:and )?/);

const paidBy = ({ outputs }: BuiltCommitment, kind: string): bigint =>
  total(outputs.filter((each) => each.kind === kind));

function paymentClauses(payments: History['payments'], end: string): Clause[] {
  if (payments.length === 0) return [`no payment was completed${end}`];
  return [...Map.groupBy(payments, ({ payer }) => payer)].map(
    ([payer, made]) =>
      `${payer} paid ${otherThan(payer)} ${total(made)} sat in ${made.length} htlc${made.length > 1 ? 's' : ''}`,
  );
}

/** Each side makes at most one splice in these tests. */
const spliceClauses = (splicers: readonly Name[], capacities: readonly bigint[]): Clause[] => [
  splicers.length === 1 ? 'in a splice' : `in ${splicers.length} splices`,
  ...splicers.map((name, at) => {
    const changeSat = capacities[at + 1]! - capacities[at]!;
    return changeSat > 0n ? `${name} added ${changeSat} sat` : `${name} took out ${-changeSat} sat`;
  }),
  `which made the capacity ${capacities[splicers.length]} sat`,
];

/** Follows each output of a commitment through the chain (BOLT 3, "Commitment Transaction Outputs"). */
function fatesOf(owner: Name, built: BuiltCommitment, isBreach: boolean, chain: readonly Confirmed[]): Fate[] {
  const other = otherThan(owner);
  return built.outputs.map(({ kind, index, amountSat }): Fate => {
    if (kind.endsWith('anchor')) return { taker: 'anchors', how: 'balance', amountSat };
    const first = spendOf(chain, built.txid, index);
    if (kind === 'to_remote') return { taker: other, how: 'balance', amountSat, sweep: first?.transaction };
    const hasSecondStage = first?.witness.length === 5;
    const last = hasSecondStage ? spendOf(chain, first.transaction.getHash(), first.at) : first;
    if (first === undefined || last === undefined) return { taker: undefined, how: 'balance', amountSat };
    const spent = { amountSat, sweep: last.transaction };
    const isOwners = kind === 'to_local' || hasSecondStage;
    if (last.witness[1]!.length === (isOwners ? 1 : 33)) return { taker: other, how: 'penalty', ...spent };
    if (isOwners && isBreach) return { taker: owner, how: 'escaped', ...spent };
    const how = kind === 'to_local' ? 'balance' : first.witness.at(-2)!.length === 32 ? 'preimage' : 'timeout';
    return { taker: isOwners ? owner : other, how, ...spent };
  });
}

/** A revoked commitment is a force close too. That it may be hidden is why such a verdict is never clear. */
function closeSentences(owner: Name, built: BuiltCommitment, isBreach: boolean, fates: readonly Fate[]): Clause[][] {
  const { commitmentNumber: number } = built;
  const forced = [
    [`${owner} force closed the channel`],
    [`${owner} force closed the channel with its commitment ${number}`],
  ];
  if (!isBreach) return forced;
  const cheated = [`${owner} cheated`, 'it broadcast a revoked commitment'];
  return [
    ...forced,
    cheated,
    [...cheated, fates.some(({ how }) => how === 'penalty') && 'was punished'],
    [
      `${owner} cheated`,
      `it broadcast its revoked commitment ${number}`,
      `with an output of ${paidBy(built, 'to_local')} sat for itself`,
    ],
  ];
}

function outputClauses(fates: readonly Fate[]): Clause[] {
  const numHtlcs = fates.filter(({ how }) => how === 'timeout' || how === 'preimage').length;
  return [
    numHtlcs > 0 && `${numHtlcs === 1 ? 'a payment was' : `${numHtlcs} htlcs were`} in flight at the close`,
    ...[...Map.groupBy(fates, ({ taker, how }) => `${taker} ${how}`).values()].flatMap((group): Clause[] => {
      const { taker, how } = group[0]!;
      const htlcs = `${group.length === 1 ? 'an htlc' : `${group.length} htlcs`} of ${total(group)} sat`;
      return {
        balance: [],
        penalty: [`a penalty transaction claimed ${total(group)} sat for ${taker}`],
        escaped: [`${taker} swept ${total(group)} sat before a penalty transaction could claim it`],
        timeout: [`${htlcs} timed out on chain and went back to ${taker}`],
        preimage: [`${htlcs} went to ${taker}`, 'which revealed the preimage on chain'],
      }[how];
    }),
  ];
}

/** The story deducts the fees of the narrator's sweeps, unless a sweep also spends other UTXOs. */
function shareSentences(narrator: Name, fates: readonly Fate[], capacitySat: bigint, hasSweeps: boolean): Clause[][] {
  if (fates.some(({ taker }) => taker === undefined)) return [];
  const of = (party: Fate['taker']): Fate[] => fates.filter(({ taker }) => taker === party);
  const feeSat = sumOf(
    [...Map.groupBy(of(narrator), ({ sweep }) => sweep)].map(([sweep, spent]) =>
      sweep?.ins.length === spent.length ? total(spent) - sumOf(sweep.outs.map(({ value }) => value)) : 0n,
    ),
  );
  const peersSat = total(of(otherThan(narrator)));
  const clauses = [
    `${narrator} got ${got(total(of(narrator)) - feeSat)}`,
    `${otherThan(narrator)} got ${got(peersSat)}${hasSweeps && peersSat > 0n ? ' before its sweep fees' : ''}`,
    `${capacitySat - total(fates) + feeSat} sat went to the miners`,
    of('anchors').length > 0 && `${total(of('anchors'))} sat to the anchor outputs`,
  ];
  return ['in the end', 'from the close'].map((lead) => [lead, ...clauses]);
}
