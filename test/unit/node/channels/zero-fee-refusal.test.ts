/** A node accepts a zero-fee channel only if it could force close it, or if its owner knows the peer. */
// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { hasFeature } from '../../../../protocols/wire/features.ts';
import type { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { NodeOptions } from '../../../../src/features/all/node.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { meshOf, withCoins } from '../../../harness/losses/attacks.ts';

const REFUSED = /no further channel of the channel_type zero_fee_commitments.*open a channel with option_anchors/;

/** The accepter has these UTXOs and settings. */
async function pairWith(utxosSat: bigint[], settingsOf: (opener: MeshNode) => Partial<NodeOptions> = () => ({})) {
  const mesh = await meshOf('who may open', ['opener', 'accepter'], { zeroFee: true });
  const [opener, accepter] = [mesh.named('opener'), mesh.named('accepter')];
  const settings = settingsOf(opener);
  for (const node of mesh.nodes) {
    node.crash();
    node.options =
      node === accepter ? { opensZeroFee: false, ...settings } : { dualFunding: settings.dualFunding === true };
    node.start();
  }
  await mesh.runFor(1_000);
  await withCoins(mesh, accepter, utxosSat);
  return { mesh, opener, accepter, open: () => openBetween(mesh, opener, accepter) };
}

const openBetween = (mesh: Mesh, opener: MeshNode, accepter: MeshNode): Promise<unknown> =>
  mesh.outcome(mesh.openChannel(opener, accepter, 500_000n, { announce: false }));
const formats = ({ node }: MeshNode): string[] => [...node.channels.all()].map(({ data }) => formatOf(data));

describe('a zero-fee channel of an unknown peer', () => {
  it.each([false, true])(
    'is refused by an empty wallet, and both sides hear why (dual funding: %s)',
    async (dualFunding) => {
      const { accepter, open } = await pairWith([], () => ({ dualFunding }));
      const warn = vi.spyOn(accepter.node.options.logger, 'warn');
      await expect(open()).rejects.toThrow(REFUSED);
      expect(formats(accepter)).toEqual([]);
      expect(warn).toHaveBeenCalledWith(
        expect.anything(),
        expect.stringMatching(/refused a zero-fee channel.*runnel newaddress/),
      );
    },
  );

  it('counts the channels that are being opened', async () => {
    const { mesh, opener, accepter, open } = await pairWith([12_000n]);
    await open();
    const two = [1, 2].map(() => mesh.openChannel(opener, accepter, 500_000n, { announce: false }));
    const outcomes = await mesh.outcome(Promise.allSettled(two));
    expect(outcomes.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    expect(formats(accepter)).toEqual(['zero_fee', 'zero_fee']);
  });

  it('is refused at a feerate that the wallet could not pay', async () => {
    const { mesh, open } = await pairWith([12_000n]);
    await mesh.chain.setFees({ estimate: 10_000 });
    await mesh.mine(1);
    await mesh.runFor(1_000);
    await expect(open()).rejects.toThrow(REFUSED);
  });
});

describe('an empty wallet accepts the zero-fee channel', () => {
  it.each<[string, (opener: MeshNode) => Partial<NodeOptions>]>([
    ['channel.zero_conf_peers', ({ nodeId }) => ({ zeroConfPeers: [nodeId] })],
    ['channel.splice_peers', ({ nodeId }) => ({ splicePeers: [nodeId] })],
    ['channel.contribute', ({ nodeId }) => ({ contributions: { amountsSat: new Map([[nodeId, 1n]]), totalSat: 1n } })],
  ])('of a peer in %s', async (_setting, settingsOf) => {
    const { accepter, open } = await pairWith([], settingsOf);
    await open();
    expect(formats(accepter)).toEqual(['zero_fee']);
  });

  it('of an LSP only once the node is buying a channel from it', async () => {
    const street = await Street.create({}, [], { zeroFee: true });
    const { mesh, shop } = street;
    const lsp = mesh.named('provider');
    await expect(openBetween(mesh, lsp, shop)).rejects.toThrow(REFUSED);
    await street.invoice(50_000n);
    await openBetween(mesh, lsp, shop);
    expect(formats(shop)).toEqual(['zero_fee']);
  });
});

describe('channel.refuse_zero_fee', () => {
  it('hides the feature, so that the peer opens a channel with anchors', async () => {
    const { opener, accepter, open } = await pairWith([1_000_000n], () => ({ refusesZeroFee: true }));
    await open();
    expect(hasFeature(opener.node.peers.features(accepter.nodeId), 'zero_fee_commitments')).toBe(false);
    expect(formats(accepter)).toEqual(['anchors']);
  });

  it('refuses a named peer too, and leaves the channels that the node opens to channel.zero_fee', async () => {
    const { mesh, opener, accepter, open } = await pairWith([1_000_000n], ({ nodeId }) => ({
      refusesZeroFee: true,
      opensZeroFee: true,
      zeroConfPeers: [nodeId],
    }));
    await expect(open()).rejects.toThrow(/refuses the channel_type zero_fee_commitments: open a channel with/);
    await openBetween(mesh, accepter, opener);
    expect(formats(accepter)).toEqual(['zero_fee']);
  });
});
