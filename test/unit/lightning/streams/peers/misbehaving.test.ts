// @module-tag long
import { describe, expect, it } from 'vitest';
import { VoucherHashes } from '../../../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import type { Msat } from '../../../../../protocols/units.ts';
import { encodeMessage, type StreamMessage } from '../../../../../protocols/wire/messages.ts';
import { STREAM_STATUS } from '../../../../../protocols/wire/streams.ts';
import type { MeshNode } from '../../../../../src/devnet/testing/simulated/node.ts';
import { MAX_CHANNELS_OF_PEER } from '../../../../../src/lightning/streams/peers/peer-payee.ts';
import type { Stream } from '../../../../../src/lightning/streams/stream.ts';
import { PeerPair } from '../../../../harness/streams/peer-pair.ts';

const SIGNATURE = new Uint8Array(64).fill(1);

/** Has a node say something that its program would not. */
async function say(pair: PeerPair, from: MeshNode, message: StreamMessage): Promise<void> {
  const to = from === pair.payer ? pair.payee : pair.payer;
  from.node.peers.send(to.nodeId, [encodeMessage(message)]);
  await pair.mesh.runFor(500);
}

const channelOf = ({ node }: MeshNode): Stream => {
  const [stream] = node.streams.all();
  if (stream === undefined) throw new Error('expected a stream channel');
  return stream;
};

describe('a payee that lies', () => {
  it.each([1_001n, 40_000_000n])('cannot make the payer adopt a total of %s msat', async (totalMsat) => {
    const pair = await PeerPair.create(`forged ${totalMsat}`);
    await pair.open();
    await pair.pay(1_000n);
    const { outpoint } = channelOf(pair.payer).terms;
    for (const status of [STREAM_STATUS.open, STREAM_STATUS.closing])
      await say(pair, pair.payee, { type: 'stream_total', outpoint, status, totalMsat, signature: SIGNATURE });
    expect(await pair.totals()).toEqual([1_000n, 1_000n]);
    await expect(pair.pay(1n)).rejects.toMatchObject({ code: 'stream_refused' });
    pair.mesh.cut(pair.payer, pair.payee);
    await pair.mesh.runFor(100);
    pair.mesh.heal(pair.payer, pair.payee);
    await pair.mesh.runFor(5_000);
    expect(await pair.pay(1n)).toMatchObject({ totalMsat: 1_001n });
  });

  it('gets no further payment once it has called one refused', async () => {
    const pair = await PeerPair.create('called refused');
    await pair.open();
    await pair.pay(1_000n);
    const stream = channelOf(pair.payee);
    const signature = stream.role === 'payee' ? stream.voucher.signature : SIGNATURE;
    await pair.pay(5_000n);
    const { outpoint } = stream.terms;
    const status = STREAM_STATUS.closing;
    await say(pair, pair.payee, { type: 'stream_total', outpoint, status, totalMsat: 1_000n, signature });
    pair.mesh.cut(pair.payer, pair.payee);
    await pair.mesh.runFor(100);
    pair.mesh.heal(pair.payer, pair.payee);
    await pair.mesh.runFor(5_000);
    await expect(pair.pay(5_000n)).rejects.toMatchObject({ code: 'stream_closing' });
    expect(await pair.shown(pair.payee)).toMatchObject({ paidMsat: 6_000n });
  });

  it('gains nothing from the fractions of a satoshi that one signature leaves open', async () => {
    const pair = await PeerPair.create('fractions');
    await pair.open();
    await pair.pay(100n);
    const stream = channelOf(pair.payee);
    const signature = stream.role === 'payee' ? stream.voucher.signature : SIGNATURE;
    const { outpoint } = stream.terms;
    await say(pair, pair.payee, { type: 'stream_total', outpoint, status: 1, totalMsat: 1_000n, signature });
    expect(await pair.pay(100n)).toMatchObject({ totalMsat: 200n });
  });
});

describe('a payer that lies', () => {
  const signed = (payer: MeshNode, totalMsat: Msat) => {
    const { terms, channelIndex } = channelOf(payer);
    const secret = payer.node.options.signer.streams.payerSecret(channelIndex);
    return {
      outpoint: terms.outpoint,
      totalMsat,
      signature: secp256k1.sign(new VoucherHashes(terms).of(totalMsat), secret),
    };
  };

  it('pays nothing by a signature over another total', async () => {
    const pair = await PeerPair.create('unsigned');
    await pair.open();
    await say(pair, pair.payer, { type: 'stream_payment', ...signed(pair.payer, 1_000n), totalMsat: 9_000_000n });
    expect(pair.heard).toEqual([]);
    expect(await pair.shown(pair.payee)).toMatchObject({ state: 'open', paidMsat: 0n });
  });

  it('cannot take back what it has paid when it closes', async () => {
    const pair = await PeerPair.create('taken back');
    await pair.open();
    await pair.pay(9_000_000n);
    await say(pair, pair.payer, { type: 'close_stream', ...signed(pair.payer, 1_000n) });
    expect(await pair.shown(pair.payee)).toMatchObject({ state: 'closing', paidMsat: 9_000_000n });
  });

  it('opens no channel without coins, and is asked to wait after some tries', async () => {
    const pair = await PeerPair.create('no coins');
    await pair.open();
    const { terms, payeeSalt } = channelOf(pair.payer);
    const { totalMsat, signature } = signed(pair.payer, 0n);
    const { capacitySat: capacitySatoshis, expiryHeight, payerKey, refundKey } = terms;
    const offer = { capacitySatoshis, expiryHeight, payerKey, refundKey, payeeSalt, totalMsat, signature };
    for (let outputIndex = 10; outputIndex < 10 + 3 * MAX_CHANNELS_OF_PEER; outputIndex++)
      await say(pair, pair.payer, { type: 'offer_stream', outpoint: { ...terms.outpoint, outputIndex }, ...offer });
    expect(pair.payee.node.streams.all()).toHaveLength(1);
    await expect(
      pair.ask(pair.payer, 'openstream', { nodeId: pair.payee.nodeId, capacitySat: 20_000n }),
    ).rejects.toMatchObject({
      code: 'stream_refused',
      message: expect.stringContaining('too many requests') as string,
    });
    expect(await pair.pay(1n)).toMatchObject({ totalMsat: 1n });
  });

  it('has a limited number of channels', async () => {
    const pair = await PeerPair.create('channels');
    const { nodeId } = pair.payee;
    for (let count = 0; count <= MAX_CHANNELS_OF_PEER; count++) {
      await pair.ask(pair.payer, 'openstream', { nodeId, capacitySat: 20_000n, feeratePerKw: 1_000 });
      await pair.mesh.mine(1);
      await pair.mesh.runFor(30_000);
    }
    expect(pair.payer.node.streams.all()).toHaveLength(MAX_CHANNELS_OF_PEER + 1);
    expect(pair.payee.node.streams.all()).toHaveLength(MAX_CHANNELS_OF_PEER);
  });
});
