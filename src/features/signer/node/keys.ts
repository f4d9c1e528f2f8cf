/** The keys of a node whose validating signer holds the seed: four secrets, and public keys for everything else. */
import { concat } from 'uint8arrays/concat';
import { equals } from 'uint8arrays/equals';
import { taprootOutputKey } from '../../../../protocols/crypto/taproot.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { channelKeys } from '../../../../protocols/signer/messages.ts';
import { decode } from '../../../../protocols/wire/codec.ts';
import { ExtendedPublicKey } from '../../../bitcoin/keys/extended-key.ts';
import type { AddressPath, ChannelPublicKeys, Signer, WalletAccount } from '../../../bitcoin/keys/signer-api.ts';
import { hotSigner } from '../../../bitcoin/keys/signer.ts';
import type { Database } from '../../../common/storage/database.ts';
import { BLANK_SIGNATURE, blankKeys } from '../../../lightning/channels/channel-wire.ts';
import type { Pairing } from '../pairing.ts';

/**
 * Stands for a per-commitment point that the node does not have, which a peer can ask for by naming any commitment
 * number. Nobody knows its secret (BIP 341, "Constructing and spending Taproot outputs"), so no proof matches it.
 */
const NO_POINT = bytesOf('0250929b74c1a04954b78b4b6035e97a5e078a5a0f28ec96d547bfee9ace803ac0');

export const unsupported = (what: string): RunnelError =>
  new RunnelError('signer_unsupported', `a node with a validating signer does not support ${what} yet`);

const refuse = (what: string) => (): never => {
  throw unsupported(what);
};

interface Account extends WalletAccount {
  readonly chains: readonly [ExtendedPublicKey, ExtendedPublicKey];
}

function accountOf(publicKey: Uint8Array, chainCode: Uint8Array): Account {
  const key = new ExtendedPublicKey(publicKey, chainCode);
  return { key, chains: [key.child(0), key.child(1)] };
}

const decodeAccount = (bytes: Uint8Array): Account => accountOf(bytes.slice(0, 33), bytes.slice(33));

interface Points {
  readonly first: number;
  readonly points: readonly Uint8Array[];
}

/**
 * Keeps the public keys that the signer has sent ahead of need, since the statecharts ask for them synchronously. The
 * points of stored channels are written with each turn, so that the node can start while its signer is unreachable.
 */
export class RemoteKeys {
  readonly signer: Signer;
  readonly #points = new Map<number, Points>();
  /** The basepoints of the channels that the node may open next. */
  readonly #spare = new Map<number, ChannelPublicKeys>();
  readonly #unsaved = new Set<number>();
  #database: Database | undefined;
  #taproot: Account | undefined;

  constructor(pairing: Pairing) {
    const account = accountOf(pairing.walletKey, pairing.walletChainCode);
    const publicKey = ({ chain, index, isTaproot }: AddressPath): Uint8Array => {
      if (!isTaproot) return account.chains[chain].child(index).publicKey;
      if (this.#taproot === undefined) throw new TypeError("expected the signer's Taproot account");
      return taprootOutputKey(this.#taproot.chains[chain].child(index).publicKey);
    };
    const noStreams = refuse('stream channels');
    this.signer = {
      isRemote: true,
      ...hotSigner({ ...pairing, onionServiceKey: () => pairing.onionServiceKey }),
      onchain: {
        isRemote: true,
        account: (isTaproot) => (isTaproot ? this.#taproot : account),
        publicKey,
        signInput: (_, path) => ({ signature: BLANK_SIGNATURE, publicKey: publicKey(path) }),
      },
      streams: {
        isRemote: true,
        get payeePoint() {
          return noStreams();
        },
        signClosing: noStreams,
        payerKeys: noStreams,
        payerSecret: noStreams,
        refundKeyOrigin: noStreams,
        signRefund: noStreams,
      },
      signLogin: refuse('login links'),
      channel: (channelIndex) => this.#channel(channelIndex),
    };
  }

  /** Call this before the node loads its channels. */
  attach(database: Database): void {
    this.#database = database;
    const stored = this.#storedTaprootAccount();
    this.#taproot = stored && decodeAccount(stored);
  }

  /**
   * Stores the signer's BIP86 account. It comes over the link, which the pairing authenticates, so that every pairing
   * file works with Taproot.
   */
  takeTaprootAccount(bytes: Uint8Array): void {
    const account = decodeAccount(bytes);
    if (!equals(bytes, this.#storedTaprootAccount() ?? new Uint8Array()))
      this.#database?.run('INSERT OR REPLACE INTO signer_taproot VALUES (1, ?)', bytes);
    this.#taproot = account;
  }

  /** Returns the number of the first commitment whose point the node lacks. */
  pointsEnd(channelIndex: number): number {
    const { first = 0, points = [] } = this.#pointsOf(channelIndex) ?? {};
    return first + points.length;
  }

  hasSpare(channelIndex: number): boolean {
    return this.#spare.has(channelIndex);
  }

  /** Takes the signer's answer to `keys`. */
  take(channelIndex: number, first: number, result: Uint8Array, isSpare: boolean): void {
    const { publicKeys, points } = decode(channelKeys, result);
    this.#points.set(channelIndex, { first, points });
    if (isSpare) this.#spare.set(channelIndex, publicKeys);
    else this.#unsaved.add(channelIndex);
  }

  /** Called within the turn in which a channel is first stored. */
  opened(channelIndex: number): void {
    this.#spare.delete(channelIndex);
    this.#unsaved.add(channelIndex);
  }

  /** Called within the turn in which a channel is abandoned. A closed channel keeps its points, for its views. */
  abandoned(channelIndex: number): void {
    this.#points.delete(channelIndex);
    this.#spare.delete(channelIndex);
    this.#unsaved.add(channelIndex);
  }

  persist(): void {
    for (const channelIndex of this.#unsaved) {
      const kept = this.#points.get(channelIndex);
      const sql = 'INSERT OR REPLACE INTO signer_points VALUES (?, ?, ?)';
      if (kept === undefined) this.#database?.run('DELETE FROM signer_points WHERE channel_index = ?', channelIndex);
      else this.#database?.run(sql, channelIndex, kept.first, concat([...kept.points]));
    }
  }

  committed(): void {
    this.#unsaved.clear();
  }

  #storedTaprootAccount(): Uint8Array | undefined {
    return this.#database?.get<{ account: Uint8Array }>('SELECT account FROM signer_taproot')?.account;
  }

  #pointsOf(channelIndex: number): Points | undefined {
    const known = this.#points.get(channelIndex);
    const sql = 'SELECT first_number, points FROM signer_points WHERE channel_index = ?';
    const row = known
      ? undefined
      : this.#database?.get<{ first_number: number; points: Uint8Array }>(sql, channelIndex);
    if (row === undefined) return known;
    const points = Array.from({ length: row.points.length / 33 }, (_, at) => row.points.slice(33 * at, 33 * (at + 1)));
    return this.#points.set(channelIndex, { first: row.first_number, points }).get(channelIndex);
  }

  #channel(channelIndex: number): ReturnType<Signer['channel']> {
    const spare = this.#spare;
    const noClaims = refuse('claims of its own');
    return {
      channelIndex,
      get publicKeys() {
        const keys = spare.get(channelIndex);
        if (keys !== undefined) return keys;
        throw new RunnelError(
          'signer_unreachable',
          'the node has no keys for a new channel from its signer: try again',
        );
      },
      ...blankKeys((number) => {
        const kept = this.#pointsOf(channelIndex);
        return kept?.points[number - kept.first] ?? NO_POINT;
      }),
      signLocalCommitment: () => BLANK_SIGNATURE,
      signAudit: refuse('audit files'),
      revocationBasepointSecret: refuse('watchtowers'),
      signRevokedOutput: refuse('watchtowers'),
      signDelayedOutput: noClaims,
      signToRemote: noClaims,
      signRemoteCommitmentHtlc: noClaims,
      signLocalHtlcTransaction: noClaims,
      signAnchor: noClaims,
    };
  }
}
