import { equals } from 'uint8arrays';
import { maxOf, type Sat } from '../../../protocols/units.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { ClosingFunds } from '../../commitment/closing-transaction.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import type { ClosingRequest } from '../commitments/requests.ts';
import { fundingOf } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { ChannelViolation } from '../violation.ts';

/**
 * Stores the peer's latest shutdown script. If the script has changed, we also clear `refusedFeeratePerKw`, so that we
 * can retry a rejected feerate with the new script.
 */
export function withRemoteScript(data: ChannelData, script: Uint8Array): Partial<ChannelData> {
  const { remoteShutdownScript: old, simpleClose, closing } = data;
  if (old === undefined || equals(old, script)) return { remoteShutdownScript: script };
  const others = simpleClose?.formerScripts?.filter((former) => !equals(former, script)) ?? [];
  return {
    remoteShutdownScript: script,
    simpleClose: { ...simpleClose, formerScripts: [...others, old] },
    closing: { ...closing, refusedFeeratePerKw: undefined },
  };
}

/**
 * Returns the variant of the closing transaction that `signer` signs for `feeSatoshis`. Both shutdown scripts must be
 * known, and no HTLC may be pending.
 *
 * According to the specification, each signer omits the outputs below its own dust limit
 * (BOLT 3, "Legacy Closing Transaction"). When we sign, we use the higher of the two dust limits instead, for
 * compatibility with lnd, Core Lightning and eclair. When such a peer rebuilds the transaction to verify our signature,
 * it applies its own dust limit to its output, rather than our limit.
 */
export function closingRequest(channel: NegotiatedChannel, feeSatoshis: Sat, signer: Side): ClosingRequest {
  const dustLimitSatoshis = closingDustLimit(channel);
  const request = closingAtLimit(
    channel,
    feeSatoshis,
    signer === 'local' ? dustLimitSatoshis : channel.remote.dustLimitSatoshis,
  );
  return { ...request, parameters: { ...request.parameters, greaterDustLimitSatoshis: dustLimitSatoshis } };
}

/** Returns the dust limit that we apply when signing a mutual close: the higher of the two sides' limits. */
export const closingDustLimit = ({ local, remote }: NegotiatedChannel): Sat =>
  maxOf(local.dustLimitSatoshis, remote.dustLimitSatoshis);

/** Returns the closing transaction, omitting any output below `dustLimitSatoshis`. */
export function closingAtLimit(channel: NegotiatedChannel, feeSatoshis: Sat, dustLimitSatoshis: Sat): ClosingRequest {
  return {
    parameters: {
      ...closingFunds(channel),
      localIsOpener: channel.isOpener,
      localScriptpubkey: channel.localShutdownScript,
      remoteScriptpubkey: remoteScript(channel),
      dustLimitSatoshis,
    },
    feeSatoshis,
  };
}

/** Returns the funding output that a mutual close spends, and both sides' balances. */
export function closingFunds(channel: NegotiatedChannel): ClosingFunds {
  const funding = fundingOf(channel);
  return {
    fundingTxid: funding.txid,
    fundingOutputIndex: funding.outputIndex,
    fundingSatoshis: channel.fundingSatoshis,
    localFundingPubkey: channel.local.fundingPubkey,
    remoteFundingPubkey: channel.remote.fundingPubkey,
    localMsat: channel.toLocalMsat,
    remoteMsat: channel.toRemoteMsat,
  };
}

/** Returns the peer's shutdown script. Throws if the peer has not sent `shutdown` yet. */
export function remoteScript({ remoteShutdownScript }: ChannelData): Uint8Array {
  if (remoteShutdownScript !== undefined) return remoteShutdownScript;
  throw new ChannelViolation('closing_without_shutdown', peerText`expected the peer's shutdown script to be known`);
}
