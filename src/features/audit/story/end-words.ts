/** Tells how a channel stands or has ended, and what became of its HTLCs and its money. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { hasForceClosed, isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { formatRulesOf } from '../../../../machines/channel/opening/channel-type.ts';
import { isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { toMsat } from '../../../../protocols/units.ts';
import { hasLostState, totalOf, wasUsed } from './flow.ts';
import { endingOf, type Ending, type Payout } from './payouts.ts';
import type { ChannelFacts } from './record.ts';
import type { Party, Sentence, Share, Statement } from './types.ts';
import { counted, listed, NAMES, sat, sentence } from './words.ts';

const CAUSES = new Map([
  ['force_close', " on its owner's command"],
  ['peer_error', ' after the peer sent an error'],
  ['htlc_timed_out', ' because an HTLC had expired'],
  ['fulfilment_deadline', ' to claim an HTLC before its expiry'],
  ['answer_overdue', ' because the peer did not respond'],
]);

/** A file may have any text as its code, so the story never quotes it. */
const decided = (data: ChannelData): string =>
  `this node decided to force close${hasForceClosed(data) ? (CAUSES.get(data.failure?.code ?? '') ?? ' after a failure') : ''}`;

const asked = ({ closer }: ChannelFacts): string =>
  closer === undefined ? 'the two sides agreed to close the channel' : `${NAMES[closer]} asked to close the channel`;

/** Has the story's headline, and the sentences about the close if one has begun. */
export type Standing = readonly [headline: string, ...close: Statement[]];

export function standingOf(facts: ChannelFacts, payouts: readonly Payout[], isFunded: boolean): Standing {
  const { data } = facts.snapshot;
  const ending = endingOf(data);
  if (ending === undefined) {
    const [headline, text] = notEnded(facts, isFunded);
    return [headline, ['remark', text]];
  }
  const block = `the closing transaction confirmed in block ${data.fundingSpend?.blockHeight}`;
  return [...ended(facts, ending, payouts), ['closingBlock', block]];
}

function notEnded(facts: ChannelFacts, isFunded: boolean): readonly [headline: string, text?: string] {
  const { snapshot } = facts;
  const { data } = snapshot;
  const lifecycle = lifecycleOf(snapshot.value);
  if (lifecycle === 'abandoned') {
    const money = wasUsed(data) ? 'neither side can claim its balance' : 'it never held funds';
    return [
      'The channel was never funded',
      `the funding transaction did not confirm, so the channel was abandoned, and ${money}`,
    ];
  }
  if (hasLostState(snapshot))
    return [
      'This node has lost channel data',
      'this node does not know the balances, and waits for the peer to force close',
    ];
  if (lifecycle === 'failed' && isDualFundingPending(data) && !isFunded)
    return [
      'The opening has failed',
      'the channel failed before its funding transaction confirmed, so it never held funds',
    ];
  if (lifecycle === 'failed' && data.localSignatures === undefined)
    return ['The channel has failed', 'the channel failed, and this node has no commitment to broadcast'];
  if (lifecycle === 'failed')
    return ['This node is force closing the channel', `${decided(data)}; its commitment is still unconfirmed`];
  if (isBeforeClose(lifecycle)) {
    const headline = lifecycle === 'normal' ? 'The channel is open' : 'The channel is being opened';
    return isFunded ? [headline] : [headline, 'the funding transaction is still unconfirmed'];
  }
  if (lifecycle === 'closing' && data.failure !== undefined)
    return ['The channel is closing', 'the closing transaction is unconfirmed again after a reorg'];
  const rest =
    lifecycle === 'closing'
      ? 'the closing transaction is signed but unconfirmed'
      : 'the closing transaction is not signed yet';
  return ['The channel is closing cooperatively', `${asked(facts)}; ${rest}`];
}

function ended(facts: ChannelFacts, ending: Ending, payouts: readonly Payout[]): Standing {
  const { data } = facts.snapshot;
  const commitment = `commitment ${data.ending?.commitmentNumber}`;
  const has = (reason: Payout['reason']): boolean => payouts.some((each) => each.reason === reason);
  switch (ending) {
    case 'cooperative':
      return [
        'The channel was closed cooperatively',
        hasForceClosed(data) ? ['remark', decided(data)] : ['closeRequest', facts.closer && asked(facts)],
        ['closingTransaction', 'both sides signed a cooperative close'],
      ];
    case 'ours':
      return [
        has('punished') ? 'This node broadcast a revoked commitment' : 'This node force closed the channel',
        ['remark', hasForceClosed(data) && decided(data)],
        ['closingTransaction', `this node force closed the channel with its ${commitment}`],
      ];
    case 'peers': {
      // A peer that fails a channel with zero-fee commitments gets time to broadcast its own.
      const isRace = hasForceClosed(data) && (formatRulesOf(data).hasFeerate || data.failure?.by === 'local');
      return [
        isRace ? 'Both sides force closed the channel' : 'The peer force closed the channel',
        ['remark', isRace && `${decided(data)}, but its commitment did not confirm`],
        ['closingTransaction', `the peer force closed the channel with its ${commitment}`],
      ];
    }
    case 'revoked': {
      const claimedSat = data.outputs.find(({ kind }) => kind === 'revoked_to_local')?.amountSat ?? 0n;
      return [
        has('punishedByTower')
          ? 'The peer cheated, and was punished by a watchtower'
          : has('punished')
            ? 'The peer cheated, and was punished'
            : 'The peer cheated',
        [
          'closingTransaction',
          `the peer cheated: it broadcast its revoked ${commitment}, with an output of ${sat(toMsat(claimedSat))} for itself`,
        ],
        ['remark', `the peer's last balance before the breach was ${sat(data.toRemoteMsat)}`],
      ];
    }
    case 'ownRevoked':
      return [
        'This node broadcast a revoked commitment',
        ['remark', `this node broadcast its revoked ${commitment}, so the peer can claim all of its funds`],
      ];
    case 'unexplained':
      return [
        'An unknown transaction closed the channel',
        ['remark', 'a transaction that this node does not recognize spent the funding output'],
      ];
  }
}

/** Tells what became of the HTLCs of a confirmed commitment, or of the outputs of a revoked one. */
export function outputsSentence(payouts: readonly Payout[]): Omit<Sentence, 'sequence'> | undefined {
  const of = (party: Party, reason: Payout['reason']): Payout[] =>
    payouts.filter((each) => each.party === party && each.reason === reason);
  const amount = (group: readonly Payout[], tell: (amount: string) => string): string | false =>
    group.length > 0 && tell(sat(totalOf(group)));
  const htlcs = (group: readonly Payout[], fate: string): string | false =>
    amount(group, (sum) => `${group.length === 1 ? 'an HTLC' : counted(group.length, 'HTLC')} of ${sum} ${fate}`);
  const lost = of('peer', 'lost');
  const text = listed([
    ...(['node', 'peer'] as const).flatMap((party) => [
      amount(
        [...of(party, 'punished'), ...of(party, 'punishedByTower')],
        (sum) => `a penalty transaction claimed ${sum} for ${NAMES[party]}`,
      ),
      htlcs(of(party, 'timedOut'), `timed out on chain and went back to ${NAMES[party]}`),
      htlcs(of(party, 'claimed'), `went to ${NAMES[party]}, which revealed the preimage on chain`),
    ]),
    amount(
      lost,
      (sum) =>
        `this node lost ${sum}, because ${lost.length === 1 ? 'an HTLC' : counted(lost.length, 'HTLC')} that it had fulfilled timed out on chain and went back to the peer`,
    ),
    amount(of('peer', 'escaped'), (sum) => `the peer swept ${sum} before a penalty transaction could claim it`),
    amount(of('undecided', 'punishable'), (sum) => `no penalty transaction for ${sum} is confirmed yet`),
    htlcs(of('undecided', 'inFlight'), 'can still go to either side'),
    htlcs(of('miners', 'dust'), 'went to the miners as dust'),
  ]);
  if (text === '') return undefined;
  const [only, ...more] = payouts.flatMap(({ htlc }) => htlc ?? []);
  if (only === undefined) return { text: sentence(text), topics: ['outputs'] };
  const inFlight = `${more.length === 0 ? 'a payment was' : `${more.length + 1} HTLCs were`} in flight at the close`;
  return {
    text: sentence(`${inFlight}: ${text}`),
    topics: ['outputs'],
    ...(more.length === 0 && { paymentHash: hexOf(only.paymentHash) }),
  };
}

/** Tells who has how much. `lead` begins the sentence, and `verb` follows "this node". */
export function sharesText(shares: readonly Share[], lead: string, verb: string, hasSweeps: boolean): string {
  const of = (party: Party, tell: (amount: string) => string): string | false => {
    const share = shares.find((each) => each.party === party);
    return share !== undefined && tell(share.amountMsat === 0n ? 'nothing' : sat(share.amountMsat));
  };
  const owners = listed([
    of('node', (sum) => `this node ${verb} ${sum}`),
    of('peer', (sum) => `the peer ${verb} ${sum}${hasSweeps && sum !== 'nothing' ? ' before its sweep fees' : ''}`),
    of('undecided', (sum) => `${sum} ${verb === 'had' ? 'was' : 'is'} in flight`),
    of('unknown', (sum) => `the journal cannot say who ${verb} ${sum}`),
  ]);
  const costs = listed([
    of('miners', (sum) => `${sum} went to the miners`),
    of('anchors', (sum) => `${sum} to the anchor outputs`),
  ]);
  return `${lead}${owners}${costs === '' ? '' : `; ${costs}`}`;
}
