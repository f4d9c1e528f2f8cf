/**
 * Decides what the evidence establishes. The exporter has all of its own keys, and may have cut, edited or invented
 * anything that the peer did not sign. So nothing here trusts the journal for more than the peer's signatures and the
 * chain show.
 */
import { compare, equals } from 'uint8arrays';
import { negotiated } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { onSpentFunding } from '../../../../machines/channel/resolution/found-splices.ts';
import { revealCommitmentNumber } from '../../../../machines/commitment/commitment-number.ts';
import { isAnchorOutput, isP2wsh } from '../../../../machines/commitment/scripts.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { toMsat } from '../../../../protocols/units.ts';
import type { Committed } from '../committed.ts';
import type { ChannelTransaction } from '../on-chain/transactions.ts';
import { readSpend } from '../spend.ts';
import { addedMsat, pushedMsat } from '../story/history-words.ts';
import { endingOf, payoutsOf, type Payout } from '../story/payouts.ts';
import type { Claim } from '../story/types.ts';
import type { Ownership } from './ownership.ts';
import type { Evidence, Grading, PeersFile, SoundFile } from './types.ts';

/** A file with all else that is known. The transactions of both files carry the chain's answers, if it was checked. */
export interface Case extends SoundFile {
  readonly ownership: Ownership;
  readonly peer: PeersFile | undefined;
}

/** `isShared` is true if the peer's file tells the same sentence. */
type Proof = (file: Case, isShared: boolean) => Grading;

const FINAL_SEQUENCE = 0xffff_ffff;

const NO_OWNERS = 'Nothing that the peer has signed says which side owns each key of the channel.';
const NO_CHAIN = 'Signatures cannot show that a transaction confirmed, and the chain has not confirmed it.';

const stated = (reason: string, evidence: Evidence[] = []): Grading => ({ grade: 'stated', reason, evidence });
const proven = (reason: string, evidence: Evidence[]): Grading => ({ grade: 'proven', reason, evidence });
const confirmed = (reason: string, evidence: Evidence[]): Grading => ({ grade: 'confirmed', reason, evidence });

const dataOf = ({ facts }: SoundFile): ChannelData => facts.snapshot.data;
const inRole = ({ transactions }: SoundFile, ...roles: ChannelTransaction['role'][]): ChannelTransaction[] =>
  transactions.filter(({ role }) => roles.includes(role));
const areConfirmed = (transactions: readonly ChannelTransaction[]): boolean =>
  transactions.every(({ isConfirmed }) => isConfirmed === true);

export const closingOf = (file: SoundFile): ChannelTransaction | undefined => inRole(file, 'close')[0];

/** Returns the peer's file if it has the same closing transaction. */
export function peersClose(file: Case): SoundFile | undefined {
  const theirs = file.peer?.sound;
  const txid = closingOf(file)?.txid;
  return theirs !== undefined && txid !== undefined && closingOf(theirs)?.txid === txid ? theirs : undefined;
}

const TITLES = { funding: 'Funding transaction', splice: 'Splice', close: 'Closing transaction', claim: 'Claim' };

const shown = (transactions: readonly ChannelTransaction[]): Evidence[] =>
  transactions.flatMap(({ role, txid, blockHeight, blockHash = '', isConfirmed }): Evidence[] => [
    { kind: 'transaction', label: TITLES[role], value: txid },
    ...(isConfirmed ? [{ kind: 'block', label: `Block ${blockHeight}`, value: blockHash } as const] : []),
  ]);

export const commitmentEvidence = ({ built, signature }: Committed): Evidence[] => [
  { kind: 'transaction', label: `Commitment ${built.commitmentNumber} of this node`, value: displayTxid(built.txid) },
  { kind: 'signature', label: "The peer's signature of that commitment", value: hexOf(signature) },
];

const byBothFiles = ({ peer }: Case): Grading =>
  proven('Both nodes have signed a file that says this.', [
    {
      kind: 'signature',
      label: "The header of the peer's file",
      value: hexOf(peer?.signatures.node ?? new Uint8Array()),
    },
  ]);

const opening: Proof = (file, isShared) => {
  const { facts, firstCommitment: first, ownership } = file;
  const funding = shown(inRole(file, 'funding'));
  if (isShared) return byBothFiles(file);
  // An attestation is sent once the channel is open, and it names the opener and the capacity.
  if (file.header.attestation === undefined || ownership.keys !== 'all')
    return stated('The peer has not attested who opened the channel.', funding);
  const data = dataOf(file);
  if (pushedMsat(facts) + addedMsat(data) === 0n)
    return proven('The peer has attested who opened the channel, and its capacity.', [
      ...ownership.evidence,
      ...funding,
    ]);
  // The opener's output also depends on the feerate, which no signature covers by itself. The accepter's does not.
  const accepters = first?.built.outputs.find(({ kind }) => kind === (data.isOpener ? 'to_remote' : 'to_local'));
  return first === undefined ||
    accepters === undefined ||
    toMsat(accepters.amountSat) !== pushedMsat(facts) + addedMsat(data)
    ? stated('The file has no first commitment whose outputs show these amounts exactly.', funding)
    : proven('The peer has attested who opened the channel, and signed a first commitment with these balances.', [
        ...ownership.evidence,
        ...commitmentEvidence(first),
        ...funding,
      ]);
};

const payments: Proof = (file, isShared) => {
  const theirs = file.peer?.sound;
  // Two journals that begin at different checkpoints count different payments, even if the sums are equal.
  const isWhole = file.facts.first === 0 && theirs?.facts.first === 0;
  const hasSameEnd = closingOf(file) === undefined || peersClose(file) !== undefined;
  return isShared && isWhole && hasSameEnd
    ? byBothFiles(file)
    : stated(
        'The peer signs commitments, not payments. A journal may end early, and no signature covers an HTLC that is too small for an output.',
      );
};

const splices: Proof = (file, isShared) => {
  const transactions = inRole(file, 'splice');
  const { formerFundings = [], remote } = negotiated(dataOf(file));
  if (isShared) return byBothFiles(file);
  if (file.ownership.keys !== 'all') return stated(NO_OWNERS, shown(transactions));
  const hasOneKey = formerFundings.every((each) => equals(each.remoteFundingPubkey, remote.fundingPubkey));
  if (file.facts.first > 0 || !hasOneKey)
    return stated('The file may lack the commitments that the peer signed for the splices.', shown(transactions));
  return transactions.length === formerFundings.length && areConfirmed(transactions)
    ? confirmed('The peer signed a commitment for each splice, and each splice is in the best chain.', [
        ...file.ownership.evidence,
        ...shown(transactions),
      ])
    : stated(NO_CHAIN, shown(transactions));
};

const closeRequest: Proof = (file, isShared) =>
  isShared ? byBothFiles(file) : stated('A shutdown message carries no signature.');

/** Returns the two signatures that spend the funding output. BOLT 3 puts them in the order of the keys. */
function closingSignatures(data: ChannelData): Evidence[] {
  const { local, remote, fundingSpend } = negotiated(onSpentFunding(data));
  const [, ...signatures] = readSpend(fundingSpend?.transaction ?? new Uint8Array()).ins[0]?.witness ?? [];
  const signers =
    compare(local.fundingPubkey, remote.fundingPubkey) < 0 ? ['this node', 'the peer'] : ['the peer', 'this node'];
  return signers.map((signer, place) => ({
    kind: 'signature',
    label: `The signature of ${signer} in its witness`,
    value: hexOf(signatures[place] ?? new Uint8Array()),
  }));
}

/**
 * The journal's shutdown scripts prove nothing, so the shape decides. Of the transactions that a peer signs, a
 * commitment has a marked locktime and sequence, and a splice signals RBF and has a P2WSH output.
 */
function isCooperative({ fundingSpend }: ChannelData): boolean {
  const transaction = readSpend(fundingSpend?.transaction ?? new Uint8Array());
  const [input, ...more] = transaction.ins;
  const maySplice = input?.sequence !== FINAL_SEQUENCE && transaction.outs.some(({ script }) => isP2wsh(script));
  return more.length === 0 && revealCommitmentNumber(0, transaction) === undefined && !maySplice;
}

/** Returns whether the scripts of the closing transaction show whose commitment it is, and that a secret revokes it. */
function isOwnerShown(file: Case): boolean {
  const data = dataOf(file);
  const { outs } = readSpend(data.fundingSpend?.transaction ?? new Uint8Array());
  const isOpened = data.outputs.some(({ kind, parent }) => parent === undefined && kind.startsWith('revoked'));
  return (
    file.ownership.keys === 'all' &&
    file.resolution.isCommitment &&
    (endingOf(data) === 'revoked' ? isOpened : !outs.every(isAnchorOutput))
  );
}

const closingTransaction: Proof = (file) => {
  const data = dataOf(file);
  const { ownership } = file;
  const ending = endingOf(data);
  const closing = inRole(file, 'close');
  const secret = data.ending?.perCommitmentSecret;
  const own = [
    ...shown(closing),
    ...closingSignatures(data),
    ...(secret === undefined
      ? []
      : [{ kind: 'secret', label: 'The secret that revoked it', value: hexOf(secret) } as const]),
  ];
  const evidence = [...own, ...ownership.evidence];
  if (ending === 'cooperative') {
    if (ownership.keys === 'none')
      return stated('Nothing that the peer has signed says that the funding key is its own.', own);
    const theirs = peersClose(file);
    return isCooperative(data) || (theirs !== undefined && endingOf(dataOf(theirs)) === 'cooperative')
      ? proven('Both funding keys have signed it, and it is neither a commitment nor a splice.', evidence)
      : stated('From its shape alone, the closing transaction could also be a splice or a commitment.', own);
  }
  if (ownership.keys !== 'all') return stated(NO_OWNERS, own);
  if (!isOwnerShown(file))
    return stated(
      'The outputs of the closing transaction do not show whose commitment it is, or that it was revoked.',
      own,
    );
  if (ending !== 'ours') {
    const revoked =
      ending === 'revoked' ? ' Only the peer knew the secret that unlocks them, until it revoked the commitment.' : '';
    return proven(
      `The outputs have the scripts of the peer's commitment, which the peer signs only to broadcast it.${revoked}`,
      evidence,
    );
  }
  const reason = "The outputs have the scripts of this node's commitment";
  if (areConfirmed(closing)) return confirmed(`${reason}, and it is in the best chain.`, evidence);
  return peersClose(file)
    ? proven(`${reason}, and the peer has signed a file with the same transaction.`, evidence)
    : stated('A node can put its own commitment into its file without broadcasting it.', own);
};

const closingBlock: Proof = (file) => {
  const closing = inRole(file, 'close');
  const data = dataOf(file);
  const maySplice = data.ending === undefined && !isCooperative(data);
  // The exporter can invent a splice in a checkpoint, or pick the wrong output of one that it claims to have found.
  const hasUncheckedSplice =
    data.foundSplices !== undefined || (file.facts.first > 0 && data.formerFundings !== undefined);
  const mayBeOthers = file.ownership.keys === 'none' && hasUncheckedSplice;
  if ((maySplice || mayBeOthers) && !peersClose(file))
    return stated('The transaction could be a splice, or the close of another channel.', shown(closing));
  return areConfirmed(closing)
    ? confirmed('It spends the funding output, and is in this block of the best chain.', shown(closing))
    : stated(NO_CHAIN, shown(closing));
};

/** Returns why the chain does not establish these payouts of a commitment, or undefined if it does. */
function whyUnconfirmed(file: Case, payouts: readonly Payout[]): string | undefined {
  if (!isOwnerShown(file))
    return file.ownership.keys === 'all' ? 'The scripts do not show whose each output is.' : NO_OWNERS;
  if (payouts.some(({ reason }) => reason === 'dust'))
    return 'No signature covers an HTLC that is too small for an output.';
  if (!isPaidOut(file, payouts))
    return 'The file lacks a transaction that spends one of the outputs, so that output may have gone to either side.';
  if (!areConfirmed(inRole(file, 'close', 'claim'))) return NO_CHAIN;
  // The exporter could hide that the commitment was revoked, and that it took the peer's outputs as a penalty.
  if (endingOf(dataOf(file)) !== 'peers' || payouts.every(({ party }) => party !== 'peer')) return undefined;
  const theirs = peersClose(file);
  const isSwept =
    theirs !== undefined &&
    isPaidOut(theirs, payoutsOf(dataOf(theirs))) &&
    areConfirmed(inRole(theirs, 'claim')) &&
    payoutsOf(dataOf(theirs)).every(({ reason }) => reason !== 'punished');
  return isSwept ? undefined : "Only the peer's file shows that the peer swept the outputs of its own commitment.";
}

function isPaidOut(file: SoundFile, payouts: readonly Payout[]): boolean {
  const spent = new Set(dataOf(file).outputs.flatMap(({ htlc, spend }) => (htlc && spend ? [htlc] : [])));
  return (
    file.resolution.isTraced &&
    payouts.every(
      ({ party, reason, htlc, swept }) =>
        party !== 'undecided' &&
        party !== 'unknown' &&
        (swept === undefined || swept.spend !== undefined) &&
        (htlc === undefined || reason === 'dust' || spent.has(htlc)),
    )
  );
}

function byPayouts(file: Case, reason: string | undefined): Grading {
  const evidence = shown(inRole(file, 'close', 'claim'));
  return reason === undefined
    ? confirmed('These transactions are in the best chain, and their witnesses show which side spent each output.', [
        ...evidence,
        ...file.ownership.evidence,
      ])
    : stated(reason, evidence);
}

const outputs: Proof = (file) => {
  const payouts = payoutsOf(dataOf(file));
  // If the peer can claim a penalty, it may also have taken the balance that the file calls unswept.
  const isPunished = payouts.some(({ party, reason }) => party === 'peer' && reason === 'punished');
  const reasons = ['punished', 'punishable', 'escaped', 'dust', ...(isPunished ? ['unswept'] : [])];
  const told = payouts.filter(({ htlc, reason }) => htlc !== undefined || reasons.includes(reason));
  const isLost = told.some(({ reason }) => reason === 'lost');
  return byPayouts(
    file,
    isLost ? 'No signature shows that this node had fulfilled the HTLC.' : whyUnconfirmed(file, told),
  );
};

const shares: Proof = (file, isShared) => {
  const data = dataOf(file);
  const ending = endingOf(data);
  if (ending === undefined) return stated('A file cannot show that no later update exists.');
  if (ending !== 'cooperative') return byPayouts(file, whyUnconfirmed(file, payoutsOf(data)));
  const closing = inRole(file, 'close');
  if (!isShared || !peersClose(file))
    return stated("The peer's signature does not say which side owns each output.", shown(closing));
  return areConfirmed(closing)
    ? confirmed('Both nodes have signed a file that says who owns each output of this confirmed transaction.', [
        ...shown(closing),
        ...byBothFiles(file).evidence,
      ])
    : stated(NO_CHAIN, shown(closing));
};

const remark: Proof = () => stated('No signature of the peer covers this.');

export const PROOFS: Readonly<Record<Claim, Proof>> = {
  opening,
  payments,
  splices,
  closeRequest,
  closingTransaction,
  closingBlock,
  outputs,
  shares,
  remark,
  fault: remark,
};
