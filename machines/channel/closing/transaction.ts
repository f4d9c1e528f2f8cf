import { equals } from 'uint8arrays';
import { maxOf, type Sat } from '../../../protocols/units.ts';
import type { ClosingFunds } from '../../commitment/closing-transaction.ts';
import type { Side } from '../../htlc/htlc-states.ts';
import type { ClosingRequest } from '../commitments/requests.ts';
import { fundingOf } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { ChannelViolation } from '../violation.ts';

/**
 * Stores the peer's latest shutdown script. If the script has changed, we may again propose a fee that the peer
 * rejected.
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
 * Returns the closing transaction with this fee, as `signer` signs it. Both shutdown scripts must be known, and no HTLC
 * may be pending.
 *
 * The specification has each signer omit the outputs below its own dust limit (BOLT 3, "Legacy Closing Transaction").
 * We omit the outputs below the higher of the two limits. The reason is how lnd, Core Lightning and eclair verify our
 * signature: each applies its own limit to its own output.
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

/** The mutual close that we sign has no output below this limit. */
export const closingDustLimit = ({ local, remote }: NegotiatedChannel): Sat =>
  maxOf(local.dustLimitSatoshis, remote.dustLimitSatoshis);

/** Returns the mutual close without the outputs below the limit. */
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

/** Returns the funding output and the two balances that a mutual close divides it into. */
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

/** Returns the script that the peer's `shutdown` named. */
export function remoteScript({ remoteShutdownScript }: ChannelData): Uint8Array {
  if (remoteShutdownScript !== undefined) return remoteShutdownScript;
  throw new ChannelViolation('closing_without_shutdown', "expected the peer's shutdown script to be known");
}
