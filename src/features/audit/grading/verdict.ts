/** Says in one sentence how a channel ended and how well that is established, and what would establish the rest. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { confirmedCommitment } from '../../../lightning/channels/settlement.ts';
import { aliasesOf } from '../notes.ts';
import { withAliases } from '../story/aliases.ts';
import { endingOf, payoutsOf } from '../story/payouts.ts';
import type { Claim } from '../story/types.ts';
import { listed, NAMES, sentence } from '../story/words.ts';
import { sourceOf, uncapitalized, type AssessedStory } from './graded-story.ts';
import { closingOf, peersClose, type Case } from './proofs.ts';
import type { Grade, Verdict } from './types.ts';

/** What the chain says beyond the transactions. `isUnspent` is about the funding output of an open channel. */
export interface ChainStanding {
  readonly isUnspent: boolean | undefined;
}

/** An attacker needs about 2^57 attempts to find a key whose id starts with 16 given digits. */
const ID_DIGITS = 16;

export function verdictOf(file: Case, story: AssessedStory, chain: ChainStanding | undefined): Verdict {
  const { header, facts, ownership } = file;
  const { data } = facts.snapshot;
  const ending = endingOf(data);
  const [grade, claim] = establishedOf(file, story, chain) ?? ['stated', `${uncapitalized(story.headline)}.`];
  const theirs = peersClose(file)?.facts.snapshot.data;
  const isBreach = showsBreach(data);
  // The owner of a revoked commitment can end its journal where that commitment was still valid. So both sides must know
  // the commitment as their latest.
  const isUnrevoked = [data, theirs].every((each) => each && confirmedCommitment(each) && !showsBreach(each));
  const mayHideBreach = (ending === 'ours' || ending === 'peers') && !isUnrevoked;
  const gaps = [
    ...(theirs && showsBreach(theirs) && !isBreach ? ["The peer's file says that this commitment was revoked."] : []),
    ...gapsOf(file, story, chain),
  ];
  const aliases = aliasesOf(header.notes);
  const withId = (side: keyof typeof NAMES, nodeId: Uint8Array): string =>
    `${aliases[side] ?? NAMES[side]} (${hexOf(nodeId).slice(0, ID_DIGITS)})`;
  const names = { node: withId('node', header.localNodeId), peer: withId('peer', header.remoteNodeId) };
  const source = grade === 'stated' ? sourceOf(false) : '';
  const isContradicted = file.transactions.some(({ isConfirmed }) => isConfirmed === false);
  return {
    text: `${withAliases(source, aliases)}${withAliases(claim, names)}`.replace(/^(?=this node|the peer)t/, 'T'),
    grade,
    isBreach,
    isClear: grade === 'confirmed' && !isBreach && !mayHideBreach && !isContradicted,
    isPeerProven: ownership.keys !== 'none',
    gaps: gaps.map((each) => withAliases(each, aliases)),
  };
}

const showsBreach = (data: ChannelData): boolean =>
  ['revoked', 'ownRevoked'].includes(endingOf(data) ?? '') ||
  payoutsOf(data).some(({ reason }) => reason === 'punished');

/** Returns the strongest statement about the end that is more than the exporter's word. */
function establishedOf(
  file: Case,
  story: AssessedStory,
  chain: ChainStanding | undefined,
): [Grade, string] | undefined {
  const { value, data } = file.facts.snapshot;
  const gradeOf = (claim: Claim): Grade => story.sentences.find((each) => each.claim === claim)?.grade ?? 'stated';
  const ending = endingOf(data);
  if (ending === undefined) {
    // Anybody can pay to the funding script. The output is the channel's if the peer has signed a commitment for it.
    const isChannels = file.ownership.keys !== 'none' && file.lastCommitment !== undefined;
    const isFunded = file.transactions.length > 0 && file.transactions.every(({ isConfirmed }) => isConfirmed);
    return isChannels && isFunded && chain?.isUnspent === true && lifecycleOf(value) === 'normal'
      ? ['confirmed', 'The channel has not closed: its funding output is unspent.']
      : undefined;
  }
  if (gradeOf('closingTransaction') === 'stated') return undefined;
  const grade = gradeOf('closingBlock') === 'confirmed' ? 'confirmed' : 'proven';
  const isPunished = gradeOf('outputs') === 'confirmed' && payoutsOf(data).some(({ reason }) => reason === 'punished');
  const penalty = isPunished ? ', and was punished' : '';
  // An established force close must not take the place of a breach that is only stated.
  if (showsBreach(data) && ending !== 'revoked' && !isPunished) return undefined;
  switch (ending) {
    case 'cooperative':
      return [
        grade,
        grade === 'confirmed' ? 'The channel was closed cooperatively.' : 'Both sides signed a cooperative close.',
      ];
    case 'revoked':
      return [grade, `the peer cheated: it broadcast a revoked commitment${penalty}.`];
    case 'peers':
      return [grade, 'the peer force closed the channel.'];
    default:
      if (isPunished) return [grade, `this node cheated: it broadcast a revoked commitment${penalty}.`];
      return [grade, 'this node force closed the channel.'];
  }
}

function gapsOf(file: Case, story: AssessedStory, chain: ChainStanding | undefined): string[] {
  const { ownership, peer, transactions } = file;
  const { value, data } = file.facts.snapshot;
  const ending = endingOf(data);
  const isStated = (claim: Claim): boolean =>
    story.sentences.some((each) => each.claim === claim && each.grade === 'stated');
  const byPeersFile = listed([
    ownership.keys === 'none' && "the peer's node id",
    ownership.keys !== 'all' &&
      ending !== undefined &&
      ending !== 'cooperative' &&
      'whose commitment closed the channel',
    (ending === 'ours' || ending === 'ownRevoked' || (ownership.keys !== 'all' && ending === 'revoked')) &&
      'whether that commitment was revoked',
    ending === 'peers' && isStated('shares') && 'what the peer got',
    ending === 'cooperative' && 'who owns each output of the close',
    isStated('payments') && 'the payments',
  ]);
  const isUnresolved = payoutsOf(data).some(({ party, swept }) => party === 'undecided' || (swept && !swept.spend));
  const expectsSpend = lifecycleOf(value) !== 'normal' || data.splices !== undefined;
  const closing = story.sentences.find(({ claim }) => claim === 'closingTransaction');
  const adding = sentence(`adding the peer's file would establish ${byPeersFile}`);
  const isUnattested = file.header.attestation === undefined;
  return [
    chain?.isUnspent === false &&
      (expectsSpend
        ? 'The funding output is spent, perhaps by the close or the splice that is pending in the file.'
        : 'The funding output is spent in a block or in the mempool, so the file is outdated or incomplete.'),
    ending === undefined &&
      chain !== undefined &&
      chain.isUnspent === undefined &&
      'The chain backend has not shown that the funding output is still unspent, so the channel may have closed.',
    ending !== undefined &&
      peer?.sound !== undefined &&
      closingOf(peer.sound) === undefined &&
      "The peer's file ends before the close.",
    ownership.keys === 'all' && ending !== 'ours' && closing?.grade === 'stated' && closing.reason,
    peer === undefined &&
      byPeersFile !== '' &&
      (isUnattested
        ? `The file has no attestation from the peer. ${adding.slice(0, -1)}, if the peer runs Runnel.`
        : adding),
    isUnresolved && 'The file ends before all outputs of the close are spent. A later export would show the rest.',
    chain === undefined &&
      transactions.length > 0 &&
      'The chain was not checked: the command line option --chain would confirm the transactions.',
  ].filter((gap) => gap !== false);
}
