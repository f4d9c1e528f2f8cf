// @module-tag long
import { HDKey } from '@scure/bip32';
import { address as addresses, networks, type Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { derivePublicKey } from '../../machines/commitment/keys.ts';
import {
  claimSighash,
  claimTransaction,
  claimWitness,
  pairedOutputs,
} from '../../machines/onchain/claim-transaction.ts';
import type { Claim } from '../../machines/onchain/claim.ts';
import { closingClaim, refundClaim } from '../../machines/stream/claims.ts';
import { refundDescriptor } from '../../machines/stream/descriptor.ts';
import { scriptHashOutput, streamScript } from '../../machines/stream/script.ts';
import type { StreamTerms } from '../../machines/stream/terms.ts';
import { VoucherHashes } from '../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { hexOf, txidOf } from '../../protocols/hex.ts';
import { createSigner } from '../../src/bitcoin/keys/signer.ts';
import { Bitcoind, bitcoind } from '../harness/chain/bitcoind.ts';

const seed = new Uint8Array(64).fill(8);
const INDEX = 12;
const EXPIRY = 130;
const CAPACITY_SAT = 100_000n;
/** Extended keys of test networks begin with `tprv`. */
const TEST_VERSIONS = { private: 0x04358394, public: 0x043587cf };

describe.skipIf(bitcoind === undefined)('a stream channel on a bitcoind', () => {
  const { streams } = createSigner(seed, 'regtest');
  const salt = new Uint8Array(16).fill(1);
  let daemon: Bitcoind;
  let terms: StreamTerms;

  // oxlint-disable-next-line typescript/no-explicit-any -- answers are JSON, and tests look into them freely
  const call = (method: string, ...params: unknown[]): Promise<any> => daemon.rpc.call(method, params);

  beforeAll(async () => {
    daemon = await Bitcoind.start({ args: ['-disablewallet=0', '-txindex', '-fallbackfee=0.00002'] });
    await call('createwallet', 'miner');
    await call('generatetoaddress', 110, await call('getnewaddress'));
    const keys = {
      expiryHeight: EXPIRY,
      payeeKey: derivePublicKey(streams.payeePoint, salt),
      ...streams.payerKeys(INDEX),
    };
    const script = scriptHashOutput(streamScript(keys));
    const txid = await call('sendtoaddress', addresses.fromOutputScript(script, networks.regtest), '0.001');
    await call('generatetoaddress', 1, await call('getnewaddress'));
    const { vout } = await call('getrawtransaction', txid, true);
    const outputIndex = vout.findIndex(({ value }: { value: number }) => value === 0.001);
    terms = { ...keys, capacitySat: CAPACITY_SAT, outpoint: { txid: txidOf(txid), outputIndex } };
  });
  afterAll(() => daemon?.stop());

  async function transactionOf(claim: Claim, sign: (sighash: Uint8Array) => Uint8Array): Promise<Transaction> {
    const script = addresses.toOutputScript(await call('getnewaddress'), networks.regtest);
    const paired = pairedOutputs([claim]);
    const amountSat = CAPACITY_SAT - 500n - (paired[0]?.amountSat ?? 0n);
    const transaction = claimTransaction([claim], [...paired, { script, amountSat }]);
    transaction.setWitness(0, claimWitness(claim, sign(claimSighash(transaction, 0, claim))));
    return transaction;
  }

  const reasonAgainst = async (transaction: Transaction): Promise<string | undefined> => {
    const [{ 'reject-reason': reason }] = await call('testmempoolaccept', [transaction.toHex()]);
    return reason;
  };

  it('can be closed by its payee, and refunded only after its expiry', async () => {
    const totalMsat = 70_000_000n;
    const signature = secp256k1.sign(new VoucherHashes(terms).of(totalMsat), streams.payerSecret(INDEX));
    const closing = await transactionOf(closingClaim(terms, { totalMsat, signature }, salt), (sighash) =>
      streams.signClosing(sighash, salt),
    );
    expect(await reasonAgainst(closing)).toBeUndefined();
    const refund = await transactionOf(refundClaim(terms), (sighash) => streams.signRefund(sighash, INDEX));
    expect(await reasonAgainst(refund)).toBe('non-final');
    await daemon.mine(EXPIRY - 111);
    expect(await reasonAgainst(refund)).toBeUndefined();
  });

  it('is refunded by another wallet that has the seed, without Runnel', async () => {
    const fromSeed = HDKey.fromMasterSeed(seed, TEST_VERSIONS);
    const [, path = ''] = /^\[[0-9a-f]{8}(\/[0-9h/]+)\]/.exec(streams.refundKeyOrigin(INDEX)) ?? [];
    const { checksum } = await call(
      'getdescriptorinfo',
      refundDescriptor(terms, `${fromSeed.privateExtendedKey}${path}`),
    );
    const shown = await call(
      'getdescriptorinfo',
      refundDescriptor(terms, streams.refundKeyOrigin(INDEX) + hexOf(terms.refundKey)),
    );
    const script = scriptHashOutput(streamScript(terms));
    expect(await call('deriveaddresses', shown.descriptor)).toEqual([
      addresses.fromOutputScript(script, networks.regtest),
    ]);

    // A node with one wallet uses that for all calls.
    await call('unloadwallet', 'miner');
    await call('createwallet', 'restored', false, true);
    const desc = `${refundDescriptor(terms, `${fromSeed.privateExtendedKey}${path}`)}#${checksum}`;
    expect(await call('importdescriptors', [{ desc, timestamp: 0 }])).toMatchObject([{ success: true }]);
    expect(await call('getbalance')).toBe(0.001);
    const { txid, complete } = await call(
      'sendall',
      ['bcrt1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqdku202'],
      null,
      'unset',
      2,
      {
        locktime: EXPIRY,
      },
    );
    expect(complete).toBe(true);
    await daemon.mine();
    expect(await call('getrawtransaction', txid, true)).toMatchObject({ confirmations: 1 });
  });
});
