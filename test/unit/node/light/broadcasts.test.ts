/** A light chain refuses no transaction, and its peers may lie about their mempools. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { makeLight, type Light } from '../../../harness/chain/as-light.ts';
import { heldPair } from '../../../harness/crashes/flows.ts';
import { channelOf, isClosed, quiet, tell } from '../../../harness/endings/endings.ts';
import { addDescendants, forceClose, line } from '../../../harness/endings/forwarding-line.ts';
import { copyCommitment } from '../../../harness/endings/revoked.ts';
import { mineAbove, mineOnly, mineUntil, paidSat, statuses } from '../../../harness/mesh/adversity.ts';

/** A light node has forwarded a payment that the payee holds. Miners take 4.4 sat/vB, and commitments pay 4. */
async function forwarded() {
  let light!: Light;
  const held = await line('light forward', 400_000_000n, async (mesh) => {
    light = await makeLight(mesh, mesh.named('forwarder'));
  });
  const { mesh, payer, forwarder, payee, upstreamExpiry } = held;
  mesh.cut(forwarder, payee);
  const endsInTime = async (): Promise<void> => {
    payee.crash();
    const isOver = () => statuses(payer)[0] !== '400000000 inFlight' || mesh.chain.height >= upstreamExpiry;
    await mineUntil(mesh, 'the payment ends', isOver, () => mineAbove(mesh, 1_100));
    expect(statuses(payer)).toEqual(['400000000 failed']);
    expect(mesh.chain.height).toBeLessThan(upstreamExpiry - 3);
  };
  return { ...held, light, endsInTime };
}

describe('a light node that closes by force', () => {
  it("pays for the peer's commitment, which two descendants pin in the mempool", async () => {
    const { mesh, forwarder, payee, endsInTime } = await forwarded();
    await tell(mesh, payee, forwarder, forceClose);
    await quiet(mesh);
    await addDescendants(mesh, payee, forwarder, 2);
    await endsInTime();
  });

  it.each(['an invented commitment', "the peer's commitment without signatures", 'its own commitment'])(
    'meets its deadline although a Bitcoin peer shows %s, which no miner has',
    async (lie) => {
      const { forwarder, payee, holder, light, endsInTime } = await forwarded();
      const [owner, other] = lie === 'its own commitment' ? [forwarder, payee] : [payee, forwarder];
      const { commitment } = copyCommitment(channelOf(owner, other), owner.node.options.signer, (hash) =>
        holder.preimage(hash),
      );
      commitment.setWitness(0, []);
      if (lie === 'an invented commitment') commitment.outs.at(-1)!.value -= 100_000n;
      light.madeUp = [commitment];
      await endsInTime();
    },
  );

  it('gives a commitment below the floor a child, although the estimate is below the floor too', async () => {
    const { mesh, opener: node, accepter: peer } = await heldPair('light floor');
    await makeLight(mesh, node);
    peer.crash();
    await mesh.chain.setFees({ mempoolMinimum: 2_000 });
    node.node.options.chain.feeratePerKw = async () => 1_000;
    await tell(mesh, node, peer, forceClose);
    await quiet(mesh);
    for (let blocks = 0; blocks < 5; blocks++) await mineAbove(mesh, 2_000);
    expect(channelOf(node, peer).data.fundingSpend).toBeDefined();
  });

  it('raises an alarm, and no fee, while its peers deny that they have its sweep', async () => {
    const { mesh, opener: node, accepter: peer } = await heldPair('light hidden');
    const light = await makeLight(mesh, node);
    light.hides = true;
    const from = mesh.chain.height;
    await tell(mesh, peer, node, forceClose);
    await quiet(mesh);
    await mineAbove(mesh);
    for (let blocks = 0; blocks < 9; blocks++) await mineOnly(mesh);
    const alarms = () => node.node.alarms.list().map(({ message }) => message);
    expect(alarms()).toEqual([expect.stringMatching(/not been relayed for \d+ blocks: no other Bitcoin peer has it/)]);
    await mineUntil(mesh, 'it is closed', () => isClosed(node, peer));
    expect(paidSat(mesh, node, from + 2)).toBeLessThan(1_000n);
    expect(alarms()).toEqual([]);
  });
});

describe('a withdrawal of a light node', () => {
  async function setUp() {
    const mesh = await Mesh.create({ seed: 'light withdrawal', nodes: ['light', 'other'] });
    const node = mesh.named('light');
    const light = await makeLight(mesh, node);
    const { address } = mesh.named('other').node.wallet.newAddress();
    const withdraw = () =>
      mesh.outcome(nodeApi(node.node).withdraw({ address, amountSat: 50_000n, feeratePerKw: 1_000 }));
    return { mesh, light, withdraw, wallet: node.node.wallet, alarms: node.node.alarms };
  }

  it('is refused below the floor, before anybody has it', async () => {
    const { mesh, withdraw, wallet } = await setUp();
    await mesh.chain.setFees({ mempoolMinimum: 2_500 });
    await expect(withdraw()).rejects.toThrow(/expected at least 10.0 sat\/vB, which the Bitcoin peers relay now/);
    expect([wallet.unconfirmedTransactions(), wallet.reservations()]).toEqual([[], []]);
  });

  it('is not raised to a feerate below the floor, at which no channel opens either', async () => {
    const { mesh, withdraw, wallet } = await setUp();
    const { txid } = await withdraw();
    await mesh.chain.setFees({ mempoolMinimum: 2_510 });
    const api = nodeApi(mesh.named('light').node);
    const [nodeId, feeratePerKw] = [mesh.named('other').nodeId, 2_500];
    for (const call of [
      () => api.bumpfee({ txid, feeratePerKw }),
      () => api.estimatefee({ action: 'bumpfee', txid, feeratePerKw }),
      () => api.open({ nodeId, amountSat: 100_000n, feeratePerKw }),
    ]) {
      // The floor is 10.04 sat/vB, so the owner who names 10.0 would be refused again.
      await expect(mesh.outcome<unknown>(call())).rejects.toThrow(/expected at least 10.1 sat\/vB/);
    }
    expect(wallet.unconfirmedTransactions().map((each) => each.getId())).toEqual([txid]);
  });

  it('stays booked while no other peer has it, and raises an alarm until a block does', async () => {
    const { mesh, light, withdraw, wallet, alarms } = await setUp();
    light.hides = true;
    const { txid } = await withdraw();
    await mesh.runFor(1_000);
    expect(alarms.list()).toEqual([]);
    await mineOnly(mesh);
    await mesh.runFor(1_000);
    expect(alarms.list()).toMatchObject([{ code: 'broadcast_rejected', key: txid }]);
    expect(wallet.expects(txid)).toBe(true);
    await mineAbove(mesh);
    expect([alarms.list(), wallet.unconfirmedTransactions()]).toEqual([[], []]);
  });
});
