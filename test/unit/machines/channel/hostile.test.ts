// @module-tag long
import { describe, expect, it } from 'vitest';
import {
  decodeMessage,
  encodeMessage,
  MESSAGE_TYPE_NUMBERS,
  type Message,
  type MessageName,
} from '../../../../protocols/wire/messages.ts';
import { answerTo, recover, sampleFor, type Answer } from '../../../harness/channel/answers.ts';
import { scenes } from '../../../harness/channel/states.ts';

/*
 * What a channel does with each message in each state, as a table. Each sample is what a peer could well say (see
 * `sampleFor`), but its signatures are of nothing, so that a message which needs one is wrong even where it belongs.
 *
 * +  taken
 * .  ignored
 * t  answered with tx_abort, which ends an attempt to splice, or confirms its end
 * w  a warning, and the connection ends: the message does not belong there; after a reconnection the channel goes on
 * (BOLT 1, BOLT 2)
 * W  the same, since the message breaks a rule where it belongs
 * E  an error, and our commitment goes on chain: the message breaks a rule for which BOLT 2 demands that, or the peer
 * lost its state
 * a  an error, and the opening ends: it does not belong there; nothing is at stake yet
 * A  the same, since it breaks a rule where it belongs
 * x  the channel, or the opening, ends: the peer said so with its error
 * r  the error is said again, and nothing changes: the channel has failed
 */
const columns = {
  op: 'open_channel',
  ac: 'accept_channel',
  fc: 'funding_created',
  fs: 'funding_signed',
  cr: 'channel_ready',
  sd: 'shutdown',
  cs: 'closing_signed',
  cc: 'closing_complete',
  cg: 'closing_sig',
  ad: 'update_add_htlc',
  fu: 'update_fulfill_htlc',
  fa: 'update_fail_htlc',
  ma: 'update_fail_malformed_htlc',
  fe: 'update_fee',
  co: 'commitment_signed',
  rv: 'revoke_and_ack',
  re: 'channel_reestablish',
  an: 'announcement_signatures',
  er: 'error',
  wa: 'warning',
  st: 'stfu',
  si: 'splice_init',
  sa: 'splice_ack',
  ri: 'tx_init_rbf',
  ra: 'tx_ack_rbf',
  ai: 'tx_add_input',
  ao: 'tx_add_output',
  xi: 'tx_remove_input',
  xo: 'tx_remove_output',
  tc: 'tx_complete',
  ts: 'tx_signatures',
  ta: 'tx_abort',
  sl: 'splice_locked',
  sb: 'start_batch',
} as const satisfies Record<string, MessageName>;

const table = `
                                              op ac fc fs cr sd cs cc cg ad fu fa ma fe co rv re an er wa st si sa ri ra ai ao xi xo tc ts ta sl sb
opening.idle                                  +  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  x  .  a  a  a  a  a  a  a  a  a  a  a  a  a  a
opening.awaitingAcceptance                    a  +  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  x  .  a  a  a  a  a  a  a  a  a  a  a  a  a  a
opening.fundingTransaction                    a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  x  .  a  a  a  a  a  a  a  a  a  a  a  a  a  a
opening.awaitingSignature                     a  a  a  A  a  a  a  a  a  a  a  a  a  a  a  a  a  a  x  .  a  a  a  a  a  a  a  a  a  a  a  a  a  a
opening.awaitingFunding                       a  a  A  a  a  a  a  a  a  a  a  a  a  a  a  a  a  a  x  .  a  a  a  a  a  a  a  a  a  a  a  a  a  a
confirming, shallow                           w  w  w  w  +  +  w  w  w  w  w  w  w  w  w  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
confirming, deep                              w  w  w  w  +  +  w  w  w  w  w  w  w  w  w  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
confirming, theirs received                   w  w  w  w  .  +  w  w  w  w  w  w  w  w  w  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
normal                                        w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, accepter                              w  w  w  w  .  +  w  w  w  +  +  +  +  +  W  w  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, to be announced                       w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  W  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, ready to sign                         w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, revocation awaited                    w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  E  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, revocation awaited, ours sent since   w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  E  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, commitment awaited                    w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  W  w  w  w  w  w  w  w  w  w  w  t  W  +
normal, may be spliced                        w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  +  w  w  w  w  w  w  w  w  w  w  t  W  +
paused.responder                              w  w  w  w  .  +  w  w  w  w  w  w  w  w  W  w  w  +  x  .  w  +  w  W  w  w  w  w  w  w  w  t  W  +
negotiating.requested                         w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  +  w  w  w  w  w  w  w  w  w  w  t  W  +
negotiating.proposed                          w  w  w  w  .  +  w  w  w  w  w  w  w  w  W  w  w  +  x  .  w  w  +  w  W  w  w  w  w  w  w  t  W  +
negotiating.checking                          w  w  w  w  .  +  w  w  w  w  w  w  w  w  W  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  +
negotiating.constructing, initiator           w  w  w  w  .  +  w  w  w  w  w  w  w  w  W  w  w  +  x  .  w  w  w  w  w  t  t  t  t  +  w  t  W  +
negotiating.constructing, responder           w  w  w  w  .  +  w  w  w  w  w  w  w  w  W  w  w  +  x  .  w  w  w  w  w  +  +  t  t  t  w  t  W  +
signing.awaitingCommitment                    w  w  w  w  .  +  w  w  w  w  w  w  w  w  t  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  .
signing.awaitingSignatures                    w  w  w  w  .  +  w  w  w  w  w  w  w  w  .  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  t  t  W  .
signing.withoutCoins                          w  w  w  w  .  +  w  w  w  w  w  w  w  w  .  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  .  t  W  .
signing.signedFirst                           w  w  w  w  .  +  w  w  w  w  w  w  w  w  .  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  W  t  W  .
aborting                                      w  w  w  w  .  +  w  w  w  w  w  w  w  w  .  w  w  +  x  .  w  w  w  w  w  .  .  .  .  .  .  +  W  .
pending                                       w  w  w  w  .  +  w  w  w  +  +  +  +  W  E  w  w  +  x  .  +  w  w  w  w  w  w  w  w  w  w  t  W  +
pending, collecting                           w  w  w  w  w  w  w  w  w  w  w  w  w  w  E  w  w  w  x  .  w  w  w  w  w  w  w  w  w  w  w  w  w  w
shuttingDown.requested                        w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  E  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  +
shuttingDown.replying                         w  w  w  w  .  .  w  w  w  w  +  +  +  W  W  E  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  +
shuttingDown.sent                             w  w  w  w  .  +  w  w  w  +  +  +  +  W  W  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  +
shuttingDown.draining                         w  w  w  w  .  .  w  w  w  w  +  +  +  W  W  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  t  W  +
negotiatingClose, opener                      w  w  w  w  .  .  W  w  w  w  w  w  w  w  w  w  w  +  x  +  w  w  w  w  w  w  w  w  w  w  w  w  W  .
negotiatingClose, accepter                    w  w  w  w  .  .  W  w  w  w  w  w  w  w  w  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
closing.mutual                                w  w  w  w  .  .  .  .  .  w  w  w  w  w  w  w  w  +  +  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
signingClose.proposed                         w  w  w  w  .  .  w  W  W  w  w  w  w  w  w  w  w  +  x  +  w  w  w  w  w  w  w  w  w  w  w  w  W  .
signingClose.ready                            w  w  w  w  .  .  w  W  w  w  w  w  w  w  w  w  w  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
closing.simple.ready                          w  w  w  w  .  .  .  W  .  w  w  w  w  w  w  w  w  +  +  .  w  w  w  w  w  w  w  w  w  w  w  w  W  .
offline                                       .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .
reestablishing                                w  w  w  w  .  w  w  w  w  w  w  w  w  w  w  w  +  +  x  .  w  w  w  w  w  w  w  w  w  w  w  w  w  w
failed                                        .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  r  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .
fallenBehind                                  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  r  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .  .
`;

const [header, ...rows] = table.split('\n').filter((line) => line.trim() !== '');
const abbreviations = (header ?? '').trim().split(/ +/) as (keyof typeof columns)[];
const expected = new Map(rows.map((row) => [row.slice(0, 46).trim(), row.slice(46).trim().split(/ +/)]));

const letters: Record<Answer['kind'], string> = {
  taken: '+',
  ignored: '.',
  aborted: 't',
  warning: 'w',
  error: 'e',
  abandoned: 'a',
  repeated: 'r',
  ended: 'x',
};
const letterOf = ({ kind, isUnexpected }: Answer): string =>
  isUnexpected || !['warning', 'error', 'abandoned'].includes(kind) ? letters[kind] : letters[kind].toUpperCase();

/** Who comes back from it: a channel that was refused something, or ignored it, and that had not ended before. */
const isLasting = (state: string, letter: string): boolean =>
  ['w', 'W', '.'].includes(letter) && !state.startsWith('opening') && !['failed', 'fallenBehind'].includes(state);

describe('each message in each state', () => {
  it('has a row for every scene and a column for every message of a channel', () => {
    expect([...expected.keys()]).toEqual(Object.keys(scenes));
    expect(abbreviations).toEqual(Object.keys(columns));
    for (const row of expected.values()) expect(row).toHaveLength(abbreviations.length);
  });

  it('answers what is no channel’s business as it answers anything that does not belong', () => {
    const channelTypes: readonly string[] = Object.values(columns);
    const others = Object.keys(MESSAGE_TYPE_NUMBERS).filter((type) => !channelTypes.includes(type));
    expect(others).toContain('ping');
    for (const type of others) {
      const [opening, normal] = [scenes['opening.awaitingFunding']!(), scenes['normal']!()];
      expect(letterOf(answerTo(opening.pair.bob, { type } as Message))).toBe('a');
      expect(letterOf(answerTo(normal.pair.alice, { type } as Message))).toBe('w');
    }
  });

  it.each(Object.entries(scenes))('%s', (state, scene) => {
    const { pair, victim } = scene();
    const recovered = new Set<string>();
    const seen = abbreviations.map((abbreviation) => {
      const copy = pair.clone();
      const party = copy[victim];
      const message = sampleFor(party, copy.other(party))[columns[abbreviation]] as Message;
      const letter = letterOf(answerTo(party, decodeMessage(encodeMessage(message))));
      // One of each kind: the way back does not depend on what was said.
      if (isLasting(state, letter) && !recovered.has(letter)) {
        recovered.add(letter);
        recover(copy);
      }
      return letter;
    });
    expect(seen.join('  ')).toBe(expected.get(state)?.join('  '));
  });
});
