import type { Transaction } from 'bitcoinjs-lib';
import { unsignedAnnouncement } from '../../../machines/channel/announcement/rules.ts';
import { closingRequest } from '../../../machines/channel/closing/transaction.ts';
import type { ClosingRequest, CommitmentRequest } from '../../../machines/channel/commitments/requests.ts';
import { channelIdOf, fundingOf, negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData, SignedClose } from '../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../machines/channel/effects.ts';
import { leadingClose, simpleClosing } from '../../../machines/channel/simple-close/closes.ts';
import {
  closingSighash,
  closingSignedByRemote,
  buildClosing,
  completeClosing,
} from '../../../machines/commitment/closing-transaction.ts';
import { buildCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { commitmentSighash, completeCommitment, htlcSighash } from '../../../machines/commitment/signatures.ts';
import { channelAnnouncementHash } from '../../../protocols/gossip/channel-announcement.ts';
import { once } from '../../../protocols/once.ts';
import type { Message } from '../../../protocols/wire/messages.ts';
import type { ChannelSigner, NodeSigner, OutputSigner } from '../../bitcoin/keys/signer-api.ts';
import { spliceSignaturesMessage, type SpliceKeys } from './splicing/splice-wire.ts';

export interface ChannelKeys {
  readonly node: NodeSigner;
  readonly channel: ChannelSigner & Pick<OutputSigner, 'signRevokedOutput'>;
  readonly onchain: SpliceKeys['onchain'];
}

/**
 * The signer methods needed to build wire messages. In a replay, the results of these methods come from the journal.
 */
export interface WireKeys {
  readonly node: Pick<NodeSigner, 'signGossip'>;
  readonly channel: Omit<ChannelSigner, 'channelIndex' | 'publicKeys' | 'signLocalCommitment' | 'signAudit'>;
  readonly onchain: SpliceKeys['onchain'];
}

/** Stands in the place of a signature that a validating signer has yet to make. */
export const BLANK_SIGNATURE: Uint8Array = new Uint8Array(64).fill(1);

/** Returns keys that leave the signatures and the revocation secrets of a channel blank. */
export const blankKeys = (perCommitmentPoint: (commitmentNumber: number) => Uint8Array): WireKeys['channel'] => ({
  perCommitmentPoint,
  perCommitmentSecret: () => new Uint8Array(32),
  signRemoteCommitment: () => ({ signature: BLANK_SIGNATURE, htlcSignatures: [] }),
  signMutualClose: () => BLANK_SIGNATURE,
  signSplice: () => BLANK_SIGNATURE,
  signChannelAnnouncement: () => BLANK_SIGNATURE,
});

/**
 * Returns the wire message for an effect, or undefined if the effect sends no message. The signer fills in signatures,
 * revocation secrets and per-commitment points. Signatures are deterministic, so the same effect produces the same
 * bytes after a restart.
 *
 * If a validating signer holds the keys, the result is a blank message for the journal. The signer calls this function
 * with the real keys, and the node sends the signer's message instead.
 */
export function wireMessage(effect: ChannelEffect, data: ChannelData, given: WireKeys): Message | undefined {
  const channelId = channelIdOf(data);
  const keys =
    data.signing === 'remote'
      ? { ...given, channel: blankKeys((number) => given.channel.perCommitmentPoint(number)) }
      : given;
  switch (effect.type) {
    case 'send':
    case 'sendReestablish':
      return effect.message;
    case 'sendSigned':
      return signedMessage(effect.message, effect.commitment, data, keys);
    case 'sendRevocation': {
      const revoked = effect.revokedCommitmentNumber;
      return {
        type: 'revoke_and_ack',
        channelId,
        perCommitmentSecret: keys.channel.perCommitmentSecret(revoked, data.localCommitmentNumber),
        nextPerCommitmentPoint: keys.channel.perCommitmentPoint(revoked + 2),
      };
    }
    case 'sendReady':
      return {
        type: 'channel_ready',
        channelId,
        secondPerCommitmentPoint: keys.channel.perCommitmentPoint(1),
        ...(data.localAlias !== undefined && { shortChannelIdAlias: data.localAlias }),
      };
    case 'sendClosingSigned': {
      const { parameters, feeSatoshis } = effect.closing;
      const signature = keys.channel.signMutualClose(closingSighash(buildClosing(parameters, feeSatoshis)));
      return {
        type: 'closing_signed',
        channelId,
        feeSatoshis,
        signature,
        ...(effect.feeRange && { feeRange: effect.feeRange }),
      };
    }
    case 'sendCloseSignatures': {
      const { terms, variants } = effect;
      const { closer, ...fields } = terms;
      const signatures = variants.map((variant) => [
        variant,
        keys.channel.signMutualClose(closingSighash(simpleClosing(data, { terms, variant }))),
      ]);
      const type = closer === 'local' ? 'closing_complete' : 'closing_sig';
      return { type, channelId, ...fields, ...Object.fromEntries(signatures) };
    }
    case 'sendAnnouncementSignatures': {
      const { shortChannelId } = effect;
      const hash = channelAnnouncementHash(unsignedAnnouncement(negotiated(data), shortChannelId));
      return {
        type: 'announcement_signatures',
        channelId,
        shortChannelId,
        nodeSignature: keys.node.signGossip(hash),
        bitcoinSignature: keys.channel.signChannelAnnouncement(hash),
      };
    }
    case 'sendSpliceSignatures':
      return spliceSignaturesMessage(effect.signing, channelId, keys);
    default:
      return undefined;
  }
}

function signedMessage(
  type: 'funding_created' | 'funding_signed' | 'commitment_signed',
  { parameters, commitmentNumber, perCommitmentPoint, keys: derived, spec }: CommitmentRequest,
  data: ChannelData,
  keys: WireKeys,
): Message {
  // Build the commitment only if the keys ask for its sighashes, which blank keys do not.
  const built = once(() => buildCommitment(parameters, commitmentNumber, derived, spec));
  const { signature, htlcSignatures } = keys.channel.signRemoteCommitment({
    perCommitmentPoint,
    get sighash() {
      return commitmentSighash(built());
    },
    get htlcSighashes() {
      return built().htlcs.map((_, index) => htlcSighash(built(), index, 'remote'));
    },
  });
  if (type === 'funding_created') {
    const { txid, outputIndex } = fundingOf(negotiated(data));
    return {
      type,
      temporaryChannelId: data.temporaryChannelId,
      fundingTxid: txid,
      fundingOutputIndex: outputIndex,
      signature,
    };
  }
  if (type === 'funding_signed') return { type, channelId: channelIdOf(data), signature };
  // `fundingTxid` tells the peer which funding transaction this commitment spends
  // (BOLT 2, "Committing Updates So Far: commitment_signed").
  return { type, channelId: channelIdOf(data), signature, htlcSignatures, fundingTxid: parameters.fundingTxid };
}

/**
 * Returns the mutual close transaction with both signatures (BOLT 3, "Legacy Closing Transaction"). The peer may have
 * omitted an output when signing, so we use the variant that matches `remoteSignature`.
 */
export function signedClosing(
  { parameters, feeSatoshis }: ClosingRequest,
  remoteSignature: Uint8Array,
  keys: ChannelKeys,
): Transaction {
  const built = closingSignedByRemote(parameters, feeSatoshis, remoteSignature);
  return completeClosing(built, keys.channel.signMutualClose(closingSighash(built)), remoteSignature);
}

/** Returns the fully signed closing transaction for `option_simple_close` (BOLT 3, "Closing Transaction"). */
export function signedSimpleClose(data: ChannelData, close: SignedClose, keys: ChannelKeys): Transaction {
  const built = simpleClosing(data, close);
  return completeClosing(built, keys.channel.signMutualClose(closingSighash(built)), close.remoteSignature);
}

/** Returns the mutual close that is expected to confirm, if both sides have signed one. */
export function signedMutualClose(data: ChannelData, keys: ChannelKeys): Transaction | undefined {
  const { agreedClosing: agreed } = data;
  if (agreed !== undefined)
    return signedClosing(closingRequest(negotiated(data), agreed.feeSatoshis, 'remote'), agreed.remoteSignature, keys);
  const close = leadingClose(data);
  return close && signedSimpleClose(data, close, keys);
}

/**
 * Returns our fully signed commitment, for a force close. To guard against broadcasting a revoked commitment, the
 * signer refuses commitment numbers below `lowestUnrevoked`. The guard only works if the caller takes `lowestUnrevoked`
 * from the channel's current data, rather than from `request`.
 */
export function signedCommitment(
  request: CommitmentRequest,
  remoteSignature: Uint8Array,
  keys: ChannelKeys,
  lowestUnrevoked: number,
): Transaction {
  const { commitmentNumber } = request;
  const built = buildCommitment(request.parameters, commitmentNumber, request.keys, request.spec);
  const signature = keys.channel.signLocalCommitment(commitmentSighash(built), commitmentNumber, lowestUnrevoked);
  return completeCommitment(built, signature, remoteSignature);
}
