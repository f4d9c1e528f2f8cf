/** Tells how a channel stands or has ended, and what became of its HTLCs and its money. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasForceClosed, isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../../machines/channel/opening/channel-type.ts';
import { isOpeningTogether } from '../../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { toMsat } from '../../../../protocols/units.ts';
import { hasLostState, totalOf, wasUsed } from './flow.ts';
import { endingOf, type Ending, type Payout } from './payouts.ts';
import type { ChannelFacts } from './record.ts';
import type { Party, Sentence, Share } from './types.ts';
import { counted, listed, NAMES, sat, sentence } from './words.ts';

const CAUSES = new Map([
  ['force_close', " on its owner's command"],
  ['peer_error', ' after the peer sent an error'],
  ['htlc_timed_out', ' because an HTLC had expired'],
  ['fulfilment_deadline', ' to claim an HTLC before its expiry'],
  ['answer_overdue', ' because the peer did not answer'],
]);

function forceClosed(data: ChannelData): string {
  // A file may have any text as its code, so the story never quotes it.
  const code = hasForceClosed(data) ? data.failure?.code : undefined;
  return `this node force closed the channel${code === undefined ? '' : (CAUSES.get(code) ?? ' after a failure')}`;
}

const asked = ({ closer }: ChannelFacts): string =>
  closer === undefined ? 'the two sides agreed to close the channel' : `${NAMES[closer]} asked to close the channel`;

/** Has the story's headline, and the sentence about the close if one has begun. */
export type Standing = readonly [headline: string, text?: string];

export function standingOf(facts: ChannelFacts, payouts: readonly Payout[], isFunded: boolean): Standing {
  const { snapshot } = facts;
  const { data } = snapshot;
  const ending = endingOf(data);
  if (ending !== undefined) return ended(facts, ending, payouts);
  const lifecycle = lifecycleOf(snapshot.value);
  if (lifecycle === 'abandoned') {
    const money = wasUsed(data) ? 'neither side can claim its balance' : 'it never held money';
    return ['The channel was never funded', `no block held its funding, so it was given up, and ${money}`];
  }
  if (hasLostState(snapshot))
    return ['This node has lost state', 'this node does not know the balances, and waits for the peer to force close'];
  if (lifecycle === 'failed' && isOpeningTogether(data) && !isFunded)
    return ['The opening has failed', 'the channel failed before a block held its funding, so it has never held money'];
  if (lifecycle === 'failed' && data.localSignatures === undefined)
    return ['The channel has failed', 'the channel failed, and this node has no commitment to broadcast'];
  if (lifecycle === 'failed')
    return ['This node is force closing the channel', `${forceClosed(data)}; no block holds its commitment yet`];
  if (isBeforeClose(lifecycle)) {
    const headline = lifecycle === 'normal' ? 'The channel is open' : 'The channel is being opened';
    return isFunded ? [headline] : [headline, 'no block holds its funding yet'];
  }
  if (lifecycle === 'closing' && data.failure !== undefined)
    return ['The channel is closing', 'a reorg took the transaction that ended the channel out of its block'];
  const rest =
    lifecycle === 'closing' ? 'both signed, and no block holds the close yet' : 'the close is not signed yet';
  return ['The channel is closing cooperatively', `${asked(facts)}; ${rest}`];
}

function ended(facts: ChannelFacts, ending: Ending, payouts: readonly Payout[]): Standing {
  const { data } = facts.snapshot;
  const confirmed = `confirmed in block ${data.fundingSpend?.blockHeight}`;
  const has = (reason: Payout['reason']): boolean => payouts.some((each) => each.reason === reason);
  switch (ending) {
    case 'cooperative':
      return [
        'The channel was closed cooperatively',
        hasForceClosed(data)
          ? `${forceClosed(data)}, but a close that both had signed ${confirmed}`
          : `${asked(facts)}, and the close that both signed ${confirmed}`,
      ];
    case 'ours':
      return [
        has('punished') ? 'This node broadcast a revoked commitment' : 'This node force closed the channel',
        `${forceClosed(data)}, and its commitment ${confirmed}`,
      ];
    case 'peers':
      // A peer that fails a channel with zero-fee commitments gets time to broadcast its own.
      return hasForceClosed(data) && (formatRulesOf(data).hasFeerate || data.failure?.by === 'local')
        ? [
            'Both sides force closed the channel',
            `${forceClosed(data)}, but the peer broadcast its commitment too, and the peer's ${confirmed}`,
          ]
        : ['The peer force closed the channel', `the peer force closed the channel, and its commitment ${confirmed}`];
    case 'revoked': {
      const claimedSat = data.outputs.find(({ kind }) => kind === 'revoked_to_local')?.amountSat ?? 0n;
      return [
        has('punished') ? 'The peer cheated, and was punished' : 'The peer cheated',
        `the peer cheated: its balance was ${sat(data.toRemoteMsat)}, but it broadcast a revoked commitment that ` +
          `gave it ${sat(toMsat(claimedSat))}, which ${confirmed}`,
      ];
    }
    case 'ownRevoked':
      return [
        'This node broadcast a revoked commitment',
        `a commitment that this node had revoked ${confirmed}, so the peer may take all of it`,
      ];
    case 'unexplained':
      return [
        'An unknown transaction ended the channel',
        `a transaction that this node cannot explain spent the funding, and ${confirmed}`,
      ];
  }
}

/** Tells what became of the HTLCs of a commitment in a block, or of the outputs of a revoked one. */
export function outputsSentence(payouts: readonly Payout[]): Omit<Sentence, 'sequence'> | undefined {
  const of = (party: Party, reason: Payout['reason']): Payout[] =>
    payouts.filter((each) => each.party === party && each.reason === reason);
  const amount = (group: readonly Payout[], tell: (amount: string) => string): string | false =>
    group.length > 0 && tell(sat(totalOf(group)));
  const htlcs = (group: readonly Payout[], fate: string): string | false =>
    amount(group, (sum) => `${group.length === 1 ? 'an HTLC' : counted(group.length, 'HTLC')} of ${sum} ${fate}`);
  const text = listed([
    ...(['node', 'peer'] as const).flatMap((party) => [
      amount(of(party, 'punished'), (sum) => `${NAMES[party]} took ${sum} as a penalty`),
      htlcs(of(party, 'timedOut'), `timed out on chain and went back to ${NAMES[party]}`),
      htlcs(of(party, 'claimed'), `went to ${NAMES[party]} by a claim on chain`),
    ]),
    amount(of('peer', 'escaped'), (sum) => `the peer took ${sum} before a penalty could`),
    amount(of('undecided', 'punishable'), (sum) => `no block holds the penalty for ${sum} yet`),
    htlcs(of('undecided', 'inFlight'), 'can still go to either side'),
    htlcs(of('miners', 'dust'), 'went to the miners, being too small for an output'),
  ]);
  if (text === '') return undefined;
  const [only, ...more] = payouts.flatMap(({ htlc }) => htlc ?? []);
  if (only === undefined) return { text: sentence(text) };
  const inFlight = `${more.length === 0 ? 'a payment was' : `${more.length + 1} payments were`} in flight at the close`;
  return { text: sentence(`${inFlight}: ${text}`), ...(more.length === 0 && { paymentHash: hexOf(only.paymentHash) }) };
}

/** Tells who has how much. `lead` begins the sentence, and `verb` follows "this node". */
export function sharesText(shares: readonly Share[], lead: string, verb: string): string {
  const of = (party: Party, tell: (amount: string) => string): string | false => {
    const share = shares.find((each) => each.party === party);
    return share !== undefined && tell(share.amountMsat === 0n ? 'nothing' : sat(share.amountMsat));
  };
  const owners = listed([
    of('node', (sum) => `this node ${verb} ${sum}`),
    of('peer', (sum) => `the peer ${verb} ${sum}`),
    of('undecided', (sum) => `${sum} ${verb === 'had' ? 'was' : 'is'} in flight`),
    of('unknown', (sum) => `the journal cannot say who ${verb} ${sum}`),
  ]);
  const costs = listed([
    of('miners', (sum) => `${sum} went to the miners`),
    of('anchors', (sum) => `${sum} to the anchor outputs`),
  ]);
  return sentence(`${lead}${owners}${costs === '' ? '' : `; ${costs}`}`);
}
