import { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays';
import { hexOf } from '../../../protocols/hex.ts';
import { channelsApi } from '../../../src/api/answers/channels/channels-api.ts';
import { momentsApi } from '../../../src/api/answers/channels/moments-api.ts';
import { auditLines, verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { Output } from '../../../src/features/all/contract.ts';
import { closingOf, settledMsat, type Facts } from './books.ts';
import { both, type Who } from './table.ts';

type Moment = Output<'moment'>;

/** More than any journal or wallet of these tests has. */
const ALL = 100_000;

/**
 * Whether all that tells of an ended channel tells the same, to the satoshi: every moment of its end and the wallet as
 * it was by then, the last moment, the channel's page, the audit report, and the books of the test. A cheater's node,
 * which plays on what it had lost, is not asked.
 */
export async function momentFaults(mesh: Mesh, facts: Facts): Promise<string[]> {
  const honest = both.filter((who) => facts.end.closing !== 'revoked' || who !== facts.end.by);
  const faults = await Promise.all(honest.map((who) => faultsAt(mesh, facts, who)));
  return faults.flat();
}

async function faultsAt(mesh: Mesh, facts: Facts, who: Who): Promise<string[]> {
  const { node, name } = facts.nodes[who];
  const store = node.channelStore;
  const index = store.indexes('ended').find((each) => {
    const funding = store.load(each)?.data.funding;
    return funding !== undefined && equals(funding.txid, facts.funding.txid);
  });
  const data = index === undefined ? undefined : store.load(index)?.data;
  if (index === undefined || data?.channelId === undefined) return [`${name} has no ended channel`];
  const channel = hexOf(data.channelId);
  const journal = store.journal(index, 0, ALL);
  const end = journal.findIndex(({ entry }) => entry.event.type === 'fundingSpent');
  const moments: Moment[] = [];
  for (let sequence = end; sequence < journal.length; sequence++)
    moments.push(await momentsApi(node).moment({ channel, sequence }));
  // Within a turn the wallet is not written yet, and after a reorg the chain is not any more what it was at the time.
  const written = moments.filter(({ sequence }) => journal[sequence]?.entry.stateHash !== undefined);
  const detail = await channelsApi(node).channel({ channel });
  const { state } = verifyTexts(auditLines(journal, data, node.options.signer));
  const told = [
    ['the last moment', moneyOf(moments.at(-1))],
    ["the channel's page", moneyOf(detail)],
    [
      'the audit report',
      state && {
        state: state.lifecycle,
        localMsat: BigInt(state.localMsat),
        remoteMsat: BigInt(state.remoteMsat),
        numHtlcs: state.pendingHtlcs,
      },
    ],
  ] as const;
  const localMsat = settledMsat(facts, who);
  const expected = { state: 'closed', localMsat, remoteMsat: facts.capacitySat * 1000n - localMsat, numHtlcs: 0 };
  return [
    ...told.flatMap(([what, got]) =>
      textOf(got) === textOf(expected) ? [] : [`${name}: ${what} says ${textOf(got)}, expected ${textOf(expected)}`],
    ),
    ...moments.flatMap((moment) =>
      capacityFaults(facts, moment).map((fault) => `${name}, entry ${moment.sequence}: ${fault}`),
    ),
    ...(facts.end.reorg ? moments.slice(-1) : written).flatMap((moment) =>
      walletFaults(mesh, facts, facts.nodes[who], moment),
    ),
  ];
}

const moneyOf = (told: Moment | Output<'channel'> | undefined) =>
  told && { state: told.state, localMsat: told.localMsat, remoteMsat: told.remoteMsat, numHtlcs: told.htlcs.length };

/** Each millisatoshi is somebody's, or in an HTLC. */
function capacityFaults({ capacitySat }: Facts, { localMsat, remoteMsat, htlcs }: Moment): string[] {
  const foundMsat = htlcs.reduce((sum, { amountMsat }) => sum + amountMsat, localMsat + remoteMsat);
  return foundMsat === capacitySat * 1000n ? [] : [`balances and HTLCs are ${foundMsat} msat`];
}

/** What the moment says that came back, less what fetching it cost, is what the wallet had got by then. */
function walletFaults(
  mesh: Mesh,
  facts: Facts,
  { node, name }: MeshNode,
  { sequence, blockHeight, pending, localMsat }: Moment,
): string[] {
  const { recoveredSat = 0n, feesSat = 0n } = pending?.totals ?? {};
  const closing = closingOf(mesh, facts)!.transaction;
  const { end, nodes, closingFeeSat: mutualFeeSat } = facts;
  const isPayer = node === nodes[end.closing === 'mutual' ? end.by : 'opener'].node;
  const gotSat = node.wallet
    .listTransactions(ALL)
    .filter(
      ({ txid, blockHeight: at }) => at !== undefined && at <= blockHeight && isOfEnding(mesh, facts, closing, txid),
    )
    .reduce((sum, { netSat }) => sum + netSat, 0n);
  const wholeFeeSat = end.closing === 'mutual' ? mutualFeeSat : (pending?.closing?.feeSat ?? 0n);
  const closingFeeSat = isPayer && pending?.closing !== undefined ? wholeFeeSat - dustSat(pending) : 0n;
  const toldSat = recoveredSat - (feesSat - closingFeeSat);
  return toldSat === gotSat
    ? []
    : [
        `${name}, entry ${sequence} at ${blockHeight}: ${toldSat} sat came back of ${localMsat} msat, and the wallet had got ${gotSat}`,
      ];
}

/** What HTLCs without an output left to the miners is told as lost, not as a fee. */
const dustSat = ({ outputs }: NonNullable<Moment['pending']>): bigint =>
  outputs.filter(({ kind }) => kind === 'no_output').reduce((sum, { amountSat }) => sum + amountSat, 0n);

/** The transaction that ends the channel, what spends it, and what spends the outputs of HTLC transactions. */
function isOfEnding(mesh: Mesh, facts: Facts, closing: Transaction, txid: string): boolean {
  const transaction = mesh.chain.transactions.find((placed) => placed.transaction.getId() === txid)?.transaction;
  if (transaction === undefined) return false;
  if (txid === closing.getId()) return true;
  return transaction.ins.some(({ hash }) => {
    if (equals(hash, closing.getHash())) return true;
    const parent = mesh.chain.transactions.find((placed) => equals(placed.transaction.getHash(), hash))?.transaction;
    return (
      parent !== undefined &&
      !equals(hash, facts.funding.txid) &&
      parent.ins.some((input) => equals(input.hash, closing.getHash()))
    );
  });
}

const textOf = (value: object | undefined): string =>
  JSON.stringify(value, (_, each: unknown) => (typeof each === 'bigint' ? `${each}` : each));
