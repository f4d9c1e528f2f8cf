/** Takes gossip from a node, or brings it some, as a peer that stays for a moment (BOLT 7, BOLT 8). */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { randomSecretKey } from '../../../../protocols/crypto/secret-key.ts';
import { isBroadcast } from '../../../../protocols/gossip/gossip-message.ts';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { keyOfSecret } from '../../../../protocols/noise/handshake.ts';
import { encodeMessage, readMessage, type MessageName } from '../../../../protocols/wire/messages.ts';
import { dial } from '../../../adapters/bolt8/secure-socket.ts';
import { PeerLink } from '../../../adapters/tcp/peer-link.ts';
import { CHAIN_HASHES } from '../../../bitcoin/chain/chain-hashes.ts';
import { NetworkError } from '../../../lightning/network/errors.ts';
import { defaultNetworkLimits } from '../../../lightning/network/limits.ts';

const VISIT_TIMEOUT_MS = 3_000;
/** A node may answer the ping before it has checked the gossip, so the visitor stays this much longer. */
const LINGER_MS = 300;

export interface Host {
  readonly id: string;
  /** The node takes peers by BOLT 8 at this port of 127.0.0.1. */
  readonly port: number;
}

/** Returns what the node has of these channels and their ends, in an order that BOLT 7 allows. Throws `NetworkError`. */
export function fetchGossip(host: Host, channels: readonly string[]): Promise<Uint8Array[]> {
  // BOLT 7, "Query Messages": the ids must ascend.
  const shortChannelIds = channels.map(parseScid).sort((a, b) => (a < b ? -1 : 1));
  const chainHash = bytesOf(CHAIN_HASHES.regtest);
  const query = encodeMessage({ type: 'query_short_channel_ids', chainHash, shortChannelIds });
  return visit(host, [query], 'reply_short_channel_ids_end', 0);
}

/** Resolves once the node has read these messages. It checks them as any gossip. Throws `NetworkError`. */
export async function bringGossip(host: Host, gossip: readonly Uint8Array[]): Promise<void> {
  const ping = encodeMessage({ type: 'ping', numPongBytes: 0, ignored: new Uint8Array() });
  await visit(host, [...gossip, ping], 'pong', LINGER_MS);
}

/** Sends messages after `init`, and returns the gossip that comes until the answer `last`. */
async function visit({ id, port }: Host, messages: readonly Uint8Array[], last: MessageName, lingerMs: number) {
  const signal = AbortSignal.timeout(VISIT_TIMEOUT_MS);
  const key = keyOfSecret(randomSecretKey(randomBytes));
  // The signal ends the socket too, and with it the link.
  const { pipe, codec } = await dial(id, bytesOf(id), { type: 'ipv4', host: '127.0.0.1', port }, { key, signal });
  const gossip: Uint8Array[] = [];
  const link = await new Promise<PeerLink>((resolve, reject) => {
    const made: PeerLink = new PeerLink(pipe, codec, {
      maxQueuedBytes: defaultNetworkLimits.maxQueuedBytes,
      onMessage(bytes) {
        if (isBroadcast(bytes)) return void gossip.push(bytes);
        const message = readMessage(bytes);
        if (message?.type === last) resolve(made);
        if (message?.type !== 'init') return;
        // Each implementation requires other features, and its own `init` has them all.
        const { globalfeatures, features } = message;
        made.send([encodeMessage({ type: 'init', globalfeatures, features }), ...messages]);
      },
      onEnd: (_code, detail) => reject(new NetworkError('stream_failed', `${id} did not answer: ${detail}`)),
    });
  });
  await sleep(lingerMs);
  await link.close();
  return gossip;
}
