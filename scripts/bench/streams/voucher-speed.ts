/** How many vouchers one core signs and verifies a second, without a server: Runnel's, and those of `mppx` from npm. */
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';

// This file runs from `dist`, which has no copy of `test/extras`.
const TEMPO = new URL('../../../../test/extras/mppx-tempo.mjs', import.meta.url);
const { Session, createClient, custom, privateKeyToAccount }: typeof import('../../../test/extras/mppx-tempo.mjs') =
  await import(TEMPO.href);

const SECRET = new Uint8Array(32).fill(0x5a);

/** Signs and verifies one voucher, whose total is one unit higher than that of the one before. */
export type Voucher = () => Promise<boolean>;

export function runnelVoucher(): Voucher {
  const payerKey = secp256k1.publicKey(SECRET);
  const [txid, capacitySat, expiryHeight] = [SECRET, 1_000_000_000n, 3_000] as const;
  const keys = { payeeKey: payerKey, payerKey, refundKey: payerKey };
  const hashes = new VoucherHashes({ outpoint: { txid, outputIndex: 0 }, capacitySat, expiryHeight, ...keys });
  let totalMsat = 0n;
  return async () => {
    totalMsat += 1_000n;
    const signature = secp256k1.sign(hashes.of(totalMsat), SECRET);
    // The payee computes the hash by itself.
    return secp256k1.verify(signature, hashes.of(totalMsat), payerKey);
  };
}

export function mppxVoucher(): Voucher {
  const { signVoucher, verifyVoucher } = Session.Precompile.Voucher;
  const account = privateKeyToAccount(`0x${'5a'.repeat(32)}`);
  const client = createClient({ transport: custom({ request: () => Promise.reject(new Error('offline')) }) });
  const escrow = `0x${'11'.repeat(20)}` as const;
  const chainId = 42_431;
  let total = 0n;
  return async () => {
    const voucher = { channelId: `0x${'22'.repeat(32)}`, cumulativeAmount: ++total } as const;
    const signature = await signVoucher(client, account, voucher as never, escrow, chainId);
    return verifyVoucher(escrow, chainId, { ...voucher, signature } as never, account.address);
  };
}

/** Returns how many vouchers there are a second. */
export async function speedOf(voucher: Voucher, seconds: number): Promise<number> {
  const beganAt = performance.now();
  let count = 0;
  while (performance.now() < beganAt + seconds * 1_000) {
    if (!(await voucher())) throw new Error('a good signature was refused');
    count++;
  }
  return (count / (performance.now() - beganAt)) * 1_000;
}
