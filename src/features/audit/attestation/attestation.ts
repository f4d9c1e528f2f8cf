/**
 * A commitment signature does not say which side owns which key. In an attestation, a node signs exactly that, so that
 * its peer can prove it to others.
 */
import { concat, equals, fromString } from 'uint8arrays';
import type { SideParameters } from '../../../../machines/channel/data.ts';
import { channelIdOfFunding } from '../../../../machines/channel/opening/channel-id.ts';
import { hash256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { encodeJson } from '../../../../protocols/json.ts';
import type { AuditHeader, HeaderSignatures } from '../header.ts';

/** The channel as it was opened. No splice changes these values. */
export type ChannelTerms = Pick<
  AuditHeader,
  | 'chainHash'
  | 'channelId'
  | 'funding'
  | 'fundingSatoshis'
  | 'isOpener'
  | 'localNodeId'
  | 'remoteNodeId'
  | 'local'
  | 'remote'
>;

/** With this prefix, the signature is valid neither for a Lightning message nor for the header of an audit file. */
const DOMAIN = fromString('runnel channel attestation\n');

/** Lists each field, so that a field that is added to `SideParameters` does not invalidate stored attestations. */
const sideOf = (nodeId: Uint8Array, side: SideParameters, hasReserve: boolean) => ({
  nodeId,
  fundingPubkey: side.fundingPubkey,
  revocationBasepoint: side.revocationBasepoint,
  paymentBasepoint: side.paymentBasepoint,
  delayedPaymentBasepoint: side.delayedPaymentBasepoint,
  htlcBasepoint: side.htlcBasepoint,
  dustLimitSatoshis: side.dustLimitSatoshis,
  maxHtlcValueInFlightMsat: side.maxHtlcValueInFlightMsat,
  channelReserveSatoshis: hasReserve ? side.channelReserveSatoshis : undefined,
  htlcMinimumMsat: side.htlcMinimumMsat,
  toSelfDelay: side.toSelfDelay,
  maxAcceptedHtlcs: side.maxAcceptedHtlcs,
  maxHtlcOutputs: side.maxHtlcOutputs,
});

/** Returns the hash that a node signs with its node key and its funding key. It is the same at both ends of a channel. */
export function attestedHash(terms: ChannelTerms): Uint8Array {
  const { chainHash, channelId, funding, fundingSatoshis, isOpener } = terms;
  // A dual-funded channel does not negotiate its reserves, and the two ends may derive different ones (see `fundedBy`).
  const hasReserve = equals(channelId, channelIdOfFunding(funding.txid, funding.outputIndex));
  const local = sideOf(terms.localNodeId, terms.local, hasReserve);
  const remote = sideOf(terms.remoteNodeId, terms.remote, hasReserve);
  const sides = isOpener ? { opener: local, accepter: remote } : { opener: remote, accepter: local };
  return hash256(
    concat([DOMAIN, fromString(encodeJson({ chainHash, channelId, funding, fundingSatoshis, ...sides }))]),
  );
}

export function isAttestedByPeer(terms: ChannelTerms, { node, funding }: HeaderSignatures): boolean {
  const hash = attestedHash(terms);
  return (
    secp256k1.verify(node, hash, terms.remoteNodeId) && secp256k1.verify(funding, hash, terms.remote.fundingPubkey)
  );
}
