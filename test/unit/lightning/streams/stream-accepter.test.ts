import { expect, it } from 'vitest';
import { derivePublicKey } from '../../../../machines/commitment/keys.ts';
import { scriptHashOutput, streamScript } from '../../../../machines/stream/script.ts';
import { VoucherHashes } from '../../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { StreamAccepter, type StreamAccepterOptions } from '../../../../src/lightning/streams/stream-accepter.ts';
import type { PayeeStream } from '../../../../src/lightning/streams/stream.ts';

const keyOf = (byte: number): Uint8Array => secp256k1.publicKey(new Uint8Array(32).fill(byte));
const payeePoint = keyOf(1);
const payeeSalt = new Uint8Array(16);
const offered = {
  outpoint: { txid: new Uint8Array(32), outputIndex: 0 },
  capacitySat: 20_000n,
  expiryHeight: 3_000,
  payerKey: keyOf(2),
  refundKey: keyOf(3),
};
const voucher = { totalMsat: 1_000n, signature: new Uint8Array(64) };

it('returns a known channel only for its own keys, whoever names it', async () => {
  const known = {
    terms: { ...offered, payeeKey: derivePublicKey(payeePoint, payeeSalt) },
    shop: 'radio',
  } as PayeeStream;
  const margins = { minCapacitySat: 20_000n, leastBlocks: 60, mostBlocks: 2_100 };
  const accepter = new StreamAccepter({
    streams: { payeeOf: () => known, steps: { margins } },
    signer: { payeePoint },
    chain: {},
    clock: new VirtualClock(),
    currentHeight: () => 1_000,
  } as unknown as StreamAccepterOptions);
  const offer = { terms: offered, payeeSalt, voucher, shop: 'radio' };
  expect(await accepter.accept(offer)).toBe(known);
  const forged = { ...offer, terms: { ...offered, payerKey: keyOf(4) } };
  await expect(accepter.accept(forged)).rejects.toMatchObject({ code: 'stream_signature' });
});

it('refuses a channel that a coinbase funds until a transaction can spend that', async () => {
  const terms = { ...offered, payeeKey: derivePublicKey(payeePoint, payeeSalt) };
  const signature = secp256k1.sign(new VoucherHashes(terms).of(1_000n), new Uint8Array(32).fill(2));
  const offerAt = (confirmations: number): Promise<PayeeStream> => {
    const answer = {
      bestblock: '0'.repeat(64),
      confirmations,
      value: 0.0002,
      scriptPubKey: { hex: hexOf(scriptHashOutput(streamScript(terms))) },
      coinbase: true,
    };
    const clock = new VirtualClock();
    const margins = { minCapacitySat: 20_000n, leastBlocks: 60, mostBlocks: 2_100, confirmations: 3 };
    return new StreamAccepter({
      streams: { payeeOf: () => undefined, all: () => [], put: () => {}, steps: { margins } },
      channels: { takeIndex: () => 0 },
      signer: { payeePoint },
      chain: new RpcChain({ rpc: { call: async () => answer }, clock }),
      dispatcher: { inTurn: async (work: () => unknown) => work() },
      clock,
      tip: () => ({ height: 1_000, hash: answer.bestblock }),
      currentHeight: () => 1_000,
    } as unknown as StreamAccepterOptions).accept({
      terms: offered,
      payeeSalt,
      voucher: { totalMsat: 1_000n, signature },
      shop: 'radio',
    });
  };
  await expect(offerAt(99)).rejects.toThrow('a coinbase transaction funds the stream channel');
  expect((await offerAt(100)).state).toBe('open');
});
