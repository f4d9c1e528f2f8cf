import { equals } from 'uint8arrays';
import { isP2wsh } from '../../../machines/commitment/scripts.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf } from '../../../protocols/units.ts';
import { auditLines, verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import type { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { AsJson, ChannelStory, Party } from '../../../src/features/audit/story/types.ts';
import { closingOf, duesOf, sweepsOf, type Facts } from '../endings/books.ts';
import { both, other, type Who } from '../endings/table.ts';

export type Story = AsJson<ChannelStory>;

export const shareMsat = ({ flow }: Story, party: Party): bigint =>
  BigInt(flow?.shares.find((share) => share.party === party)?.amountMsat ?? 0);

/** Returns what went into the channel and is not in the story's shares, which must be nothing. */
export function missingMsat({ flow }: Story): bigint {
  const moves = flow!.splices.flatMap((splice) => splice.moves);
  const movedMsat = sumOf(
    moves.map(({ direction, amountMsat }) => BigInt(amountMsat) * (direction === 'in' ? 1n : -1n)),
  );
  return BigInt(flow!.fundingMsat) + movedMsat - sumOf(flow!.shares.map(({ amountMsat }) => BigInt(amountMsat)));
}

/**
 * Compares one side's story of an ended channel with the test's books, which are checked against the chain and the
 * wallets. The story deducts the fee of each of its own sweeps that spends nothing but the channel's outputs.
 */
function faultsAt(mesh: Mesh, facts: Facts, who: Who): string[] {
  const { channelStore, options } = facts.nodes[who].node;
  const { story, state } = verifyTexts(
    auditLines(channelStore.journal(0, 0, 10_000), channelStore.load(0)!.data, options.signer),
  );
  if (story === undefined) return [`the ${who} has no story`];
  const dues = duesOf(facts);
  const hasSecond = dues.some(({ output }) => output === 'second stage');
  const dueSat = (side: Who): bigint =>
    sumOf(
      dues.filter(({ by, output }) => by === side && !(hasSecond && output === 'HTLC')).map((due) => due.amountSat),
    );
  const closing = closingOf(mesh, facts)!.transaction;
  const sweeps = new Map(sweepsOf(mesh, facts).map(({ transaction }) => [transaction.getId(), transaction]));
  const isOfChannel = ({ hash, index }: { hash: Uint8Array; index: number }): boolean =>
    equals(hash, closing.getHash()) ||
    // The output of an HTLC transaction is P2WSH, and a coin of the wallet is not.
    isP2wsh(sweeps.get(displayTxid(hash))?.outs[index]?.script ?? new Uint8Array());
  const own = [...sweeps].filter(([txid, { ins }]) => facts.nodes[who].broadcasts.has(txid) && ins.every(isOfChannel));
  const feesSat = sumOf(own.map(([, transaction]) => mesh.chain.feeSat(transaction)));
  const expected = {
    node: dueSat(who) - feesSat,
    peer: dueSat(other(who)),
    miners: mesh.chain.feeSat(closing) + feesSat,
  };
  const { closing: kind, by } = facts.end;
  const closer = by === who ? 'this node' : 'the peer';
  const words =
    { mutual: `${closer} asked to close`, revoked: 'the peer cheated' }[kind as string] ?? `${closer} force closed`;
  const text = story.sentences.map((sentence) => sentence.text).join(' ');
  return [
    ...Object.entries(expected).flatMap(([party, amountSat]) =>
      shareMsat(story, party as Party) === amountSat * 1_000n ? [] : `${party} should get ${amountSat} sat`,
    ),
    ...(kind === 'revoked' && BigInt(state!.remoteMsat) !== shareMsat(story, 'peer')
      ? [`the cheater has a balance of ${state!.remoteMsat} msat`]
      : []),
    ...(missingMsat(story) === 0n ? [] : ['the shares do not add up']),
    ...(text.includes(words) || text.includes('but its commitment did not confirm')
      ? []
      : [`it should say “${words}”`]),
  ].map((fault) => `the story of the ${who}: ${fault}, in “${text}”`);
}

/** Checks the stories of both sides, but not that of a cheater, whose node was down. */
export const storyFaults = (mesh: Mesh, facts: Facts): string[] =>
  both.flatMap((who) => (facts.end.closing === 'revoked' && who === facts.end.by ? [] : faultsAt(mesh, facts, who)));
