/**
 * Converts the messages of channel establishment v2 into their v1 equivalents, so that we can reuse the v1 checks. The
 * two versions have nearly the same requirements (BOLT 2, "The open_channel2 Message"). A converted message pushes no
 * funds, and carries the channel reserve that v2 prescribes.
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
