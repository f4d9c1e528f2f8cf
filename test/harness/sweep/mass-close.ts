import { sha256 } from '../../../protocols/crypto/hash.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { claimSignerOf } from '../../../src/bitcoin/sweep/claim-signer.ts';
import { enforcement } from '../../../src/bitcoin/sweep/enforcement.ts';
import type { SweepRequest } from '../../../src/bitcoin/sweep/sweep.ts';
import { Sweeper, type SweeperOptions } from '../../../src/bitcoin/sweep/sweeper.ts';
import { fake } from '../fakes.ts';
import { silentLog } from '../node/node-parts.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig } from './fixtures.ts';

/**
 * A sweeper with many force closes, each with an urgent HTLC. They are copies of one close, so only a chain that checks
 * nothing accepts their transactions.
 */
export function massClose(count: number, numUtxos: number, totalSat: number, schedule: (run: () => void) => void) {
  const indexes = Array.from({ length: count }, (_, index) => index);
  const htlcs = indexes.map((channelIndex) => ({
    amountMsat: 400_000_000n,
    channels: [{ channelIndex, format: 'anchors' as const }],
  }));
  /** `allocations` counts how often the fee reserve was divided among all channels. */
  const counts = { allocations: 0, broadcasts: 0 };
  const rig: SweepRig = new SweepRig({
    utxosSat: [],
    enforcement: (heldSat) => {
      counts.allocations++;
      return enforcement({
        htlcs,
        utxos: rig.wallet.reserve.utxos(),
        feeratePerKw: 2_500,
        maxUnbackedMsat: 0n,
        heldSat,
      });
    },
  });
  const utxoSat = BigInt(Math.floor(totalSat / Math.max(numUtxos, 1)));
  for (let left = numUtxos; left > 0; left -= 25) rig.deposit(...Array<bigint>(Math.min(left, 25)).fill(utxoSat));
  const closing = rig.close({ owner: 'us', htlcs: [htlcOf(0n, 'received', 400_000n, 5_000)] });
  const { database, wallet, alarms, height } = rig;
  const signer = claimSignerOf(createSigner(new Uint8Array(64).fill(1), 'regtest'));
  const accept = async (): Promise<void> => void counts.broadcasts++;
  const chain: SweeperOptions['chain'] = fake({
    broadcast: accept,
    submitPackage: accept,
    feeratePerKw: async () => 2_500,
    light: undefined,
  });
  const sign: SweeperOptions['sign'] = (_, claim, sighash) => signer(closing.channelIndex, claim, sighash);
  const sweeper = new Sweeper({ database, wallet, alarms, chain, sign, schedule, logger: silentLog });
  const deadline = height + 8;
  const { claim } = htlcTransaction(closing, 0n, { deadline });
  const claims = indexes.map((channelIndex) => ({
    channelIndex,
    claim: { ...claim, outpoint: { ...claim.outpoint, txid: sha256(Uint8Array.of(channelIndex, channelIndex >> 8)) } },
  }));
  const { bump } = bumpOf(closing, { valueAtStakeSat: 400_000n, numHtlcTransactions: 1, deadline });
  const bumps = indexes.map((channelIndex) => {
    const commitment = closing.commitment.clone();
    commitment.locktime += channelIndex;
    const anchor = { ...bump.anchor!, outpoint: { ...bump.anchor!.outpoint, txid: commitment.getHash() } };
    return { channelIndex, bump: { ...bump, commitment, anchor, ownTxid: commitment.getId() } };
  });
  const requests: Record<'confirmed' | 'unconfirmed', SweepRequest> = {
    confirmed: { height, claims, bumps: [] },
    unconfirmed: { height, claims: [], bumps },
  };
  return { rig, sweeper, chain, counts, requests };
}
