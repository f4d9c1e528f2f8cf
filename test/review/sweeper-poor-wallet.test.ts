/** Made by a model. Tries the sweeper's UTXO splits and its rules for waiting, with a poor wallet and a full mempool. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { displayTxid } from '../../protocols/hex.ts';
import { sumOf } from '../../protocols/units.ts';
import { enforcement } from '../../src/bitcoin/sweep/enforcement.ts';
import type { ChannelClaim } from '../../src/bitcoin/sweep/sweeper.ts';
import { EmbeddedChain } from '../../src/devnet/regtest/embedded-chain.ts';
import { selectTransactions } from '../../src/devnet/regtest/miner.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { output, spend } from '../harness/chain/fixtures.ts';
import { channelOf, openBetween, quiet } from '../harness/endings/endings.ts';
import { addJunk, alarms, meshOf, withCoins } from '../harness/losses/attacks.ts';
import { mineAbove } from '../harness/mesh/adversity.ts';
import { bumpOf, htlcOf, htlcTransaction, SweepRig } from '../harness/sweep/fixtures.ts';

/** The estimate is 10 sat/vB, and a usual block takes what pays 98 % of it. */
const [ESTIMATE_PER_KW, USUAL_PER_KW] = [2_500, 2_450];

/** A wallet that keeps a fee reserve for the unconfirmed claims in `claims`, as that of a node does. */
class PoorWallet {
  claims: ChannelClaim[] = [];
  readonly rig: SweepRig;

  constructor(utxosSat: readonly bigint[]) {
    this.rig = new SweepRig({
      utxosSat,
      enforcement: (heldSat) =>
        enforcement({
          htlcs: this.claims.map(({ channelIndex, claim }) => ({
            amountMsat: claim.amountSat * 1_000n,
            channels: [{ channelIndex, format: 'anchors' }],
          })),
          utxos: this.rig.wallet.reserve.utxos(),
          feeratePerKw: 2 * ESTIMATE_PER_KW,
          maxUnbackedMsat: 250_000_000n,
          heldSat,
        }),
    });
    this.rig.feeratePerKw = ESTIMATE_PER_KW;
  }

  /** Confirms a commitment with these fulfilled HTLCs. Returns a function that makes their claims. */
  received(channelIndex: number, ...amountsSat: bigint[]): (deadline: number) => ChannelClaim[] {
    const htlcs = amountsSat.map((sat, id) => htlcOf(BigInt(id), 'received', sat, 5_000));
    const closing = this.rig.close({ owner: 'us', channelIndex, toLocalSat: 100_000n, htlcs });
    this.rig.confirm(closing);
    return (deadline) => htlcs.map(({ id }) => htlcTransaction(closing, id, { deadline }));
  }

  /** Mines a block of the packages that pay this feerate. */
  mine(feeratePerKw: number): void {
    const { chain } = this.rig;
    const { transactions } = selectTransactions(chain.chain.mempool, 4n * BigInt(feeratePerKw));
    const txids = transactions.map(({ txid }) => txid);
    chain.call('generateblock', chain.miner.address, txids);
    this.claims = this.claims.filter(
      ({ claim: { outpoint } }) =>
        chain.call('gettxout', displayTxid(outpoint.txid), outpoint.outputIndex, false) !== null,
    );
  }

  /** Withdraws from the only UTXO at 1 sat/vB, which no block takes. */
  withdraw(): Transaction {
    const { wallet, chain } = this.rig;
    this.rig.sync();
    const { address } = chain.miner;
    const sent = wallet.buildSend({ address, amountSat: 500_000n, feeratePerKw: 253, reference: 'rent' });
    wallet.recordWithdrawal(sent, false);
    chain.send(sent.transaction);
    return sent.transaction;
  }

  /** The recipient of a withdrawal fills its cluster, so that the mempool rejects any spend of our change. */
  pin(withdrawal: Transaction): void {
    const { chain } = this.rig;
    let [parent, index] = [withdrawal, withdrawal.outs.findIndex(({ value }) => value === 500_000n)];
    for (let count = 1; count < 64; count++) {
      [parent, index] = [spend([output(parent, index, chain.miner)], { feeSat: 200n }), 0];
      chain.send(parent);
    }
  }
}

function useClusterMempool(): void {
  const { usualMempool } = EmbeddedChain;
  onTestFinished(() => void (EmbeddedChain.usualMempool = usualMempool));
  EmbeddedChain.usualMempool = 'cluster';
}

describe('a UTXO split', () => {
  it.each([
    ['four empty blocks', (block: number) => (block < 4 ? 1_000_000 : USUAL_PER_KW)],
    ['blocks that ask three times the estimate', () => 3 * USUAL_PER_KW],
  ])('leaves enough for the claims that it is to fund, in %s', async (_name, askedPerKw) => {
    const poor = new PoorWallet([30_000n]);
    const { rig } = poor;
    const channels = [poor.received(1, 600_000n), poor.received(2, 600_000n)];
    const deadline = rig.height + 9;
    poor.claims = channels.flatMap((claimsBy) => claimsBy(deadline));
    rig.sync();
    expect(rig.wallet.reserve.enforcement()?.unbackedMsat).toBe(0n);
    const fees: string[] = [];
    for (let block = 0; rig.height < deadline && poor.claims.length > 0; block++) {
      await rig.update(poor.claims);
      fees.push(`[${rig.mempool().map((each) => rig.feeOf(each))}]`);
      poor.mine(askedPerKw(block));
    }
    expect(sumOf(poor.claims.map(({ claim }) => claim.amountSat)), `fees by block: ${fees.join(' ')}`).toBe(0n);
  });

  it('does not ramp up while the mempool rejects it for another reason than its fee', async () => {
    useClusterMempool();
    const poor = new PoorWallet([1_000_000n]);
    const { rig } = poor;
    const claimsBy = poor.received(1, 600_000n);
    const withdrawal = poor.withdraw();
    poor.pin(withdrawal);
    poor.claims = claimsBy(rig.height + 19);
    for (let block = 0; block < 12; block++) {
      if (block > 0) poor.mine(USUAL_PER_KW);
      await rig.update(poor.claims);
      expect(rig.chain.mempool).toHaveLength(64);
    }
    // The recipient has the withdrawal mined while the claim still has six blocks.
    const pinning = new Set(rig.chain.mempool);
    rig.chain.call('generateblock', rig.chain.miner.address, [withdrawal.getId()]);
    await rig.update(poor.claims);
    const ours = rig.mempool().filter((each) => !pinning.has(each.getId()));
    expect(ours).not.toEqual([]);
    // A rise of 25 % a block comes to 36,345 sat.
    expect(sumOf(ours.map((each) => rig.feeOf(each)))).toBeLessThan(40_000n);
  });
});

describe('a claim beside change that cannot confirm', () => {
  /** The confirmed UTXOs pay for the largest of four HTLCs, and not for all. */
  function stuck(utxosSat: readonly bigint[]) {
    useClusterMempool();
    const poor = new PoorWallet([1_000_000n]);
    const { rig } = poor;
    const claimsBy = poor.received(1, 500_000n, 20_000n, 20_000n, 20_000n);
    poor.pin(poor.withdraw());
    rig.chain.call('generateblock', rig.chain.miner.address, [rig.payment(...utxosSat).toHex()]);
    const deadline = rig.height + 19;
    poor.claims = claimsBy(deadline);
    return { poor, rig, deadline };
  }

  it.each([
    ['without dust', [7_000n]],
    ['after somebody has sent 546 sat', [7_000n, 546n]],
  ])('claims the largest HTLC with the confirmed UTXOs, or raises an alarm, %s', async (_name, utxosSat) => {
    const { poor, rig, deadline } = stuck(utxosSat);
    while (rig.height < deadline - 4) {
      await rig.update(poor.claims);
      poor.mine(USUAL_PER_KW);
    }
    const isClaimed = poor.claims.every(({ claim }) => claim.amountSat < 500_000n);
    expect(isClaimed || rig.alarmCodes().length > 0).toBe(true);
  });
});

describe('a padded commitment on a wallet with one UTXO', () => {
  it.each([
    ['no deadline', undefined],
    ['a deadline in 500 blocks', 500],
  ])("with %s does not keep the UTXO from another channel's claim", async (_name, blocks) => {
    const poor = new PoorWallet([800_000n]);
    const { rig } = poor;
    const claimsBy = poor.received(1, 110_000n);
    const htlcs = Array.from({ length: 480 }, (_, id) => htlcOf(BigInt(id), 'received', 700n, 5_000));
    const padded = rig.close({ owner: 'us', channelIndex: 2, toLocalSat: 600_000n, htlcs });
    // The peer gives the commitment a deadline by holding one forward of 1,000 sat.
    const stake = blocks && { deadline: rig.height + blocks, valueAtStakeSat: 1_000n, largestAtStakeSat: 1_000n };
    const bump = bumpOf(padded, { ownSat: 600_000n, ...stake });
    const deadline = rig.height + 20;
    poor.claims = claimsBy(deadline);
    // The other channel's HTLC is in flight, and not yet on chain. Then feerates double.
    await rig.update([], [bump]);
    rig.feeratePerKw = 2 * ESTIMATE_PER_KW;
    const isUnconfirmed = () => rig.chain.call('gettxout', padded.commitment.getId(), 0, false) === null;
    while (rig.height < deadline && poor.claims.length > 0) {
      poor.mine(2 * USUAL_PER_KW);
      await rig.update(poor.claims, isUnconfirmed() ? [bump] : []);
    }
    expect(poor.claims).toHaveLength(0);
  });
});

describe("a force close with 25 tiny HTLCs, while another channel's peer holds 5,000 sat", { timeout: 600_000 }, () => {
  async function closing(utxosSat: readonly bigint[]) {
    const mesh = await meshOf('wait', ['node', 'gone', 'holder'], { zeroFee: true, coinSat: 17_000_000n });
    const [node, gone, holder] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
    await openBetween(mesh, gone, node, 4_000_000n, 2_000_000_000n);
    await openBetween(mesh, holder, node, 4_000_000n, 0n);
    await withCoins(mesh, node, utxosSat);
    await mesh.chain.setFees({ estimate: ESTIMATE_PER_KW });
    await mineAbove(mesh);
    await mesh.outcome(mesh.pay(holder, node, 5_000_000n, {}));
    await mesh.runFor(2_000);
    gone.loses = (each) => each === 'revoke_and_ack';
    await addJunk(mesh, gone, node, 25);
    gone.crash();
    await quiet(mesh);
    const api = apiOfNode(node.node);
    const { closingTxid } = await mesh.outcome(api.close({ channel: gone.nodeId, force: true } as never));
    const isConfirmed = () => channelOf(node, gone).data.fundingSpend !== undefined;
    async function mine(blocks: number): Promise<void> {
      for (let block = 0; block < blocks; block++) await mineAbove(mesh, USUAL_PER_KW);
    }
    return { mesh, node, api, closingTxid, isConfirmed, mine };
  }

  it('confirms from one UTXO of 5,000,000 sat, or raises an alarm', async () => {
    const { mesh, node, api, isConfirmed, mine } = await closing([5_000_000n]);
    await mine(30);
    const { channels } = await mesh.outcome(api.pending({} as never));
    expect(isConfirmed() || alarms(node).length > 0, `pending says: ${channels[0]?.text}`).toBe(true);
  });

  it('raises no_fee_coins if the wallet is empty', async () => {
    const { node, mine } = await closing([]);
    await mine(3);
    expect(alarms(node)).toContain('no_fee_coins');
  });

  it('confirms after a deposit', async () => {
    const { mesh, node, isConfirmed, mine } = await closing([5_000_000n]);
    mesh.chain.fund([{ script: node.node.wallet.newAddress().script, amountSat: 10_000n }]);
    await mine(3);
    expect(isConfirmed()).toBe(true);
  });

  it('confirms after bumpfee', async () => {
    const { mesh, api, closingTxid, isConfirmed, mine } = await closing([5_000_000n]);
    await mesh.outcome(api.bumpfee({ txid: closingTxid, feeratePerKw: 3_000 } as never));
    await mine(1);
    expect(isConfirmed()).toBe(true);
  });
});
