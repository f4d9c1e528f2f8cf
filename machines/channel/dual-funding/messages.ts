/**
 * Channel establishment v2 has nearly the same requirements as v1 (BOLT 2, "The open_channel2 Message"). To reuse the
 * v1 checks, these functions convert v2 messages into v1 messages with no `push_msat` and with the fixed v2 reserve.
 */
import { maxOf, type Sat } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';

type Terms = Pick<MessageOf<'open_channel2'>, 'dustLimitSatoshis'>;

const reserveOf = (openerSat: Sat, ours: Terms, theirs: Terms): Sat =>
  maxOf(openerSat / 100n, maxOf(ours.dustLimitSatoshis, theirs.dustLimitSatoshis));

export const asOpenChannel = (
  message: MessageOf<'open_channel2'>,
  ours: Terms = message,
): MessageOf<'open_channel'> => ({
  ...message,
  type: 'open_channel',
  pushMsat: 0n,
  feeratePerKw: message.commitmentFeeratePerkw,
  channelReserveSatoshis: reserveOf(message.fundingSatoshis, ours, message),
});

export const asAcceptChannel = (
  message: MessageOf<'accept_channel2'>,
  ours: Terms,
  openerSat: Sat,
): MessageOf<'accept_channel'> => ({
  ...message,
  type: 'accept_channel',
  channelReserveSatoshis: reserveOf(openerSat, ours, message),
});
