import { matchesState } from 'xstate';
import { mayChangeClosingFeerate } from '../../../../machines/channel/closing/rules.ts';
import { awaitedAnswers } from '../../../../machines/channel/connection/awaited-answers.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import {
  closesOf,
  expectedClosing,
  leadingClose,
  nextTerms,
  replaces,
  simpleCloseTxids,
  simpleClosing,
} from '../../../../machines/channel/simple-close/closes.ts';
import type { CloseTerms } from '../../../../machines/commitment/simple-closing-transaction.ts';
import type { DisplayTxid } from '../../../../protocols/units.ts';
import { answerWithin } from '../../../common/runtime/patience.ts';
import { signedSimpleClose } from '../../../lightning/channels/channel-wire.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';

/** A peer has this long to sign a replacement. After that we fee-bump by CPFP. */
const PATIENCE_MS = 10_000;

/** A close that this node pays for can take the place of the one that waits. */
export interface Replacement {
  readonly channel: LiveChannel;
  readonly terms: CloseTerms;
}

/**
 * Returns the simple close at this feerate that can replace a waiting transaction now, if there is one. A close that
 * has a CPFP child in the wallet is not replaced, since the replacement would have to pay for that child too.
 */
export function replacementOf(node: ApiNode, txid: DisplayTxid, feeratePerKw: number): Replacement | undefined {
  // The mempool may hold another of the signed closes than the one that `runnel pending` shows.
  const channel = [...node.channels.all()].find(({ data }) => simpleCloseTxids(data).includes(txid));
  if (channel === undefined || !mayPropose(channel)) return undefined;
  if (simpleCloseTxids(channel.data).some((each) => node.wallet.expects(each))) return undefined;
  const { data } = channel;
  const waiting = leadingClose(data);
  const terms = mayChangeClosingFeerate(channel, feeratePerKw) ? nextTerms(data, feeratePerKw) : undefined;
  return waiting && terms && replaces(expectedClosing(data, terms), simpleClosing(data, waiting))
    ? { channel, terms }
    : undefined;
}

/** The peer is there to sign, and no proposal of this node waits for it. */
const mayPropose = ({ value, data }: LiveChannel): boolean =>
  value.connection === 'online' &&
  hasNegotiated(data, 'option_simple_close') &&
  matchesState({ closing: { simple: 'ready' } }, value.lifecycle);

/**
 * Asks the peer to sign a close with a higher fee, which this node pays: BOLT 2, "Closing Negotiation: closing_complete
 * and closing_sig". Returns undefined if no replacement is possible, or if the peer does not sign it.
 */
export async function replaceClose(
  node: ApiNode,
  bumpedTxid: DisplayTxid,
  feeratePerKw: number,
): Promise<Output<'bumpfee'> | undefined> {
  const { channel } = replacementOf(node, bumpedTxid, feeratePerKw) ?? {};
  if (channel === undefined) return undefined;
  const before = closesOf(channel.data, 'local').length;
  const event = { type: 'close', scriptpubkey: undefined, feeratePerKw, isChosen: true } as const;
  await node.dispatcher.inTurn((turn) => turn.dispatch({ to: 'channel', channelIndex: channel.index, event }));
  await answered(node, channel);
  const close = closesOf(channel.data, 'local')[before];
  if (close === undefined) return undefined;
  const transaction = signedSimpleClose(channel.data, close, channel.keys);
  const { feeSatoshis: feeSat } = close.terms;
  return { txid: transaction.getId(), kind: 'replacement', bumpedTxid, feeSat, rawTransaction: transaction.toHex() };
}

/** Resolves once the channel no longer waits for the peer's `closing_sig`, or the patience is over. */
async function answered({ options: { clock, events } }: ApiNode, channel: LiveChannel): Promise<void> {
  let unsubscribe = (): void => {};
  const answer = new Promise<void>((resolve) => {
    const check = (): void => {
      if (awaitedAnswers(channel.value, channel.data, false).closing_sig === undefined) resolve();
    };
    unsubscribe = events.subscribe(check);
    check();
  });
  await answerWithin(clock, PATIENCE_MS, answer);
  unsubscribe();
}
