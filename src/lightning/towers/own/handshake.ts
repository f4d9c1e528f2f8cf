/**
 * The handshake with our own tower. We authenticate with the node key and send `hello`. The tower replies with
 * `standing` messages. For each of our channels, these messages give the latest state that the tower knows.
 */
import { fromString } from 'uint8arrays';
import type { StaticKey } from '../../../../protocols/noise/handshake.ts';
import {
  MAX_WATCHED_CHANNELS,
  type ChannelStanding,
  type OwnMessage,
  type OwnMessageOf,
} from '../../../../protocols/watchtower/own-messages.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import type { TowerClientOptions } from '../client-options.ts';

/** We authenticate with the node key, so that the tower still recognizes us after a restore from seed. */
export const nodeKeyOf = ({ signer: { node } }: Pick<TowerClientOptions, 'signer'>): StaticKey => ({
  publicKey: node.nodeId,
  ecdh: (publicKey) => node.ecdh(publicKey),
});

export const helloOf = ({ chainHash, alias }: Pick<TowerClientOptions, 'chainHash' | 'alias'>): OwnMessage => ({
  type: 'hello',
  chainHash,
  alias: fromString(alias),
});

/**
 * Appends the channels from one `standing` message to `standings`, and returns whether this was the tower's last such
 * message. Throws `WireError` if the tower lists too many channels.
 */
export function addStandings(standings: ChannelStanding[], { channels, isLast }: OwnMessageOf<'standing'>): boolean {
  standings.push(...channels);
  if (standings.length > MAX_WATCHED_CHANNELS) throw new WireError('wire_too_long', 'it names too many channels');
  return isLast;
}
