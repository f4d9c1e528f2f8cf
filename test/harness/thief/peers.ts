/**
 * Gets the signatures and secrets of a channel's peer. The thief uses its own key if it has it, or else a value that it
 * has seen, or else asks the holder of the key for the matching step.
 */
import type { CommitmentRequest } from '../../../machines/channel/commitments/requests.ts';
import type { CommitmentSignatures } from '../../../machines/channel/data.ts';
import { closingSighash, type BuiltClosing } from '../../../machines/commitment/closing-transaction.ts';
import { commitmentSighash } from '../../../machines/commitment/signatures.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import type { ChannelTerms, RequestOf, Updates } from '../../../protocols/signer/messages.ts';
import type { ChannelSigner } from '../../../src/bitcoin/keys/signer-api.ts';
import { Commitment } from '../../../src/devnet/testing/hostile/commitment.ts';
import type { MeshSigner } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { THIEF, type Holder, type Loot } from './loot.ts';
import { orNothing } from './or-nothing.ts';
import type { Requester } from './requester.ts';

export const temporaryIdOf = (index: number): Uint8Array => sha256(Uint8Array.of(index));

export class Peers {
  readonly #requester: Requester;
  readonly #signer: MeshSigner;
  readonly #loot: Loot;

  constructor(requester: Requester, signer: MeshSigner, loot: Loot) {
    this.#requester = requester;
    this.#signer = signer;
    this.#loot = loot;
  }

  /** The signer tells these to any node that asks, for any index. */
  keysOf({ party, index }: Holder): Pick<ChannelSigner, 'publicKeys' | 'perCommitmentPoint'> {
    return (party === 'thief' ? THIEF : this.#signer.signer.context.keys).channel(index);
  }

  /** Returns the peer's signature for the signer's first commitment. */
  async firstSignature(index: number, terms: ChannelTerms): Promise<Uint8Array | undefined> {
    const commitment = this.#requester.firstCommitment(index, terms, 'local');
    if (this.#loot.peerOf(index).party === 'thief') return this.#requester.signaturesFor(index, commitment)?.signature;
    if (this.#seenFor(commitment) === undefined) await this.#openOtherSide(index, terms);
    const signature = this.#seenFor(commitment);
    if (signature !== undefined) this.#loot.dossier(index)?.victims.push(new Commitment(commitment));
    return signature;
  }

  /** Completes the opening on the peer's side. */
  async opened(index: number, terms: ChannelTerms): Promise<void> {
    const peer = this.#loot.peerOf(index);
    if (peer.party === 'thief') return;
    if (this.#requester.channel(peer.index) === undefined) await this.#openOtherSide(index, terms);
    await this.#requester.ready(peer.index);
  }

  /** Returns the peer's signatures for the signer's next commitment. */
  async signatures(
    index: number,
    next: CommitmentRequest,
    updates: Updates,
  ): Promise<CommitmentSignatures | undefined> {
    const peer = this.#loot.peerOf(index);
    if (peer.party === 'thief') return this.#requester.signaturesFor(index, next);
    const seen = () => this.#loot.dossier(peer.index)?.lastSigned;
    if (seen()?.number !== next.commitmentNumber) await this.#requester.sign(peer.index, updates);
    const signed = seen();
    if (signed === undefined || this.#seenFor(next, [signed.signature]) === undefined) return undefined;
    this.#loot.dossier(index)?.victims.push(new Commitment(next));
    return { signature: signed.signature, htlcSignatures: signed.htlcSignatures };
  }

  /** Returns the secret that revokes a commitment of the peer. */
  async secret(index: number, number: number): Promise<Uint8Array | undefined> {
    const peer = this.#loot.peerOf(index);
    if (peer.party === 'thief') return THIEF.channel(peer.index).perCommitmentSecret(number, number + 1);
    const seen = () => this.#loot.secretOf(this.keysOf(peer).perCommitmentPoint(number));
    const signed = this.#loot.dossier(index)?.lastSigned;
    if (seen() === undefined && signed !== undefined)
      await this.#requester.ask({ ...signed, type: 'revoke', channelIndex: peer.index });
    return seen();
  }

  async closingSignature(request: RequestOf<'close'>, built: BuiltClosing): Promise<Uint8Array | undefined> {
    const [peer, sighash] = [this.#loot.peerOf(request.channelIndex), closingSighash(built)];
    if (peer.party === 'thief') return THIEF.channel(peer.index).signMutualClose(sighash);
    const seen = () => this.#seen(sighash, built.parameters.remoteFundingPubkey);
    const { form, localScript, remoteScript } = request;
    if (seen() === undefined)
      await this.#requester.ask({
        ...request,
        channelIndex: peer.index,
        localScript: remoteScript,
        remoteScript: localScript,
        form: form.type === 'simple' ? { ...form, closer: form.closer === 'local' ? 'remote' : 'local' } : form,
      });
    return seen();
  }

  /** Asks the signer to open the same channel as the peer sees it. */
  async #openOtherSide(index: number, given: ChannelTerms): Promise<void> {
    const channelIndex = this.#loot.peerOf(index).index;
    const peer = { party: 'signer', index } as const;
    const keys = this.keysOf(peer);
    const terms: ChannelTerms = {
      ...given,
      isOpener: !given.isOpener,
      temporaryChannelId: temporaryIdOf(channelIndex),
      local: given.remote,
      remote: { ...given.local, ...keys.publicKeys },
      firstPerCommitmentPoint: keys.perCommitmentPoint(0),
    };
    this.#loot.begin({ index: channelIndex, isOpener: terms.isOpener, peer, isOtherSide: true });
    const signature = this.#seenFor(this.#requester.firstCommitment(channelIndex, terms, 'local'));
    await this.#requester.ask({ type: 'open', channelIndex, terms, signature });
  }

  #seenFor(request: CommitmentRequest, among?: readonly Uint8Array[]): Uint8Array | undefined {
    const sighash = orNothing(() => commitmentSighash(new Commitment(request).built));
    return sighash && this.#seen(sighash, request.parameters.remoteFundingPubkey, among);
  }

  #seen(sighash: Uint8Array, key: Uint8Array, among = this.#loot.memory.all('signature')): Uint8Array | undefined {
    const isValid = (signature: Uint8Array) => orNothing(() => secp256k1.verify(signature, sighash, key));
    return among.findLast(isValid);
  }
}
