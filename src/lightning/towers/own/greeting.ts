/** Each connection to an own tower begins with the node's key, its `hello`, and the tower's `standing`. */
import { fromString } from 'uint8arrays';
import type { StaticKey } from '../../../../protocols/noise/handshake.ts';
import {
  MAX_WATCHED_CHANNELS,
  type ChannelStanding,
  type OwnMessage,
  type OwnMessageOf,
} from '../../../../protocols/watchtower/own-messages.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import type { CoverOptions } from '../cover-options.ts';

/** The node key names the node, so a tower knows it again after a restore from the seed. */
export const nodeKeyOf = ({ signer: { node } }: Pick<CoverOptions, 'signer'>): StaticKey => ({
  publicKey: node.nodeId,
  ecdh: (publicKey) => node.ecdh(publicKey),
});

export const helloOf = ({ chainHash, alias }: Pick<CoverOptions, 'chainHash' | 'alias'>): OwnMessage => ({
  type: 'hello',
  chainHash,
  alias: fromString(alias),
});

/** Adds a message to the list, and returns whether that is complete. Throws `WireError` for a list without end. */
export function addStandings(standings: ChannelStanding[], { channels, isLast }: OwnMessageOf<'standing'>): boolean {
  standings.push(...channels);
  if (standings.length > MAX_WATCHED_CHANNELS) throw new WireError('wire_too_long', 'it names too many channels');
  return isLast;
}
