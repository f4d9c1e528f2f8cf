/** The call that lists the outputs of closed channels that the node is sweeping. */
import { WalletKit, WitnessType } from 'lightning/generated/walletkit_pb.js';
import type { ClaimWitness } from '../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { unary, type Served } from '../method.ts';
import { outPointOf } from './wallet-terms.ts';

/** lnd has finer types than these for revoked HTLCs and for the outputs of HTLC transactions. */
function typeOf(witness: ClaimWitness): WitnessType {
  switch (witness.kind) {
    case 'delayed':
      return WitnessType.COMMITMENT_TIME_LOCK;
    case 'to_remote':
      return WitnessType.COMMITMENT_TO_REMOTE_CONFIRMED;
    case 'anchor':
    case 'shared_anchor':
      return WitnessType.COMMITMENT_ANCHOR;
    case 'htlc_timeout':
      return WitnessType.HTLC_OFFERED_REMOTE_TIMEOUT;
    case 'htlc_success':
      return WitnessType.HTLC_ACCEPTED_REMOTE_SUCCESS;
    case 'htlc_transaction':
      return witness.paymentPreimage === undefined
        ? WitnessType.HTLC_OFFERED_TIMEOUT_SECOND_LEVEL_INPUT_CONFIRMED
        : WitnessType.HTLC_ACCEPTED_SUCCESS_SECOND_LEVEL_INPUT_CONFIRMED;
    case 'revoked_delayed':
      return WitnessType.COMMITMENT_REVOKE;
    case 'revoked_htlc':
    case 'stream_closing':
    case 'stream_refund':
    case 'stream_return':
      return WitnessType.UNKNOWN_WITNESS;
  }
}

export const sweepCalls: readonly Served[] = [
  unary(WalletKit.method.pendingSweeps, 'GET /v2/wallet/sweeps/pending', 'onchain:read', {
    async run(_, { node: { sweeper } }) {
      const pendingSweeps = (await sweeper.claims()).map(({ outpoint, amountSat, witness, deadline = 0 }) => {
        const sweep = sweeper.status(outpoint);
        const satPerVbyte = Math.floor((sweep?.feeratePerKw ?? 0) / 250);
        return {
          outpoint: outPointOf(`${displayTxid(outpoint.txid)}:${outpoint.outputIndex}`),
          witnessType: typeOf(witness),
          amountSat: Math.min(Number(amountSat), 2 ** 32 - 1),
          satPerVbyte: BigInt(satPerVbyte),
          satPerByte: satPerVbyte,
          broadcastAttempts: sweep === undefined ? 0 : 1,
          deadlineHeight: deadline,
        };
      });
      return { pendingSweeps };
    },
  }),
];
