/** Signs in at a service (LUD-04). */
import { SIGHASH_ALL, toWitnessSignature } from '../../../../protocols/crypto/witness-signature.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { loginRequestOf, readLnurl } from '../../../common/input/lnurl.ts';
import { AddressError } from '../../../lightning/payments/addresses/errors.ts';
import type { Output } from '../../all/contract.ts';
import { isOk, type LnurlWeb } from './web.ts';

export async function logIn(signer: Pick<Signer, 'signLogin'>, web: LnurlWeb, code: string): Promise<Output<'login'>> {
  const link = readLnurl(code);
  const { domain, k1, action } = loginRequestOf(link);
  const { signature, publicKey } = signer.signLogin(domain, bytesOf(k1));
  // A witness has the signature in DER, followed by one byte.
  const sig = hexOf(toWitnessSignature(signature, SIGHASH_ALL).subarray(0, -1));
  const key = hexOf(publicKey);
  if (!isOk(await web.submit(link, { sig, key })))
    throw new AddressError('address_bad_answer', `${domain} has not confirmed the login`);
  return { domain, ...(action !== undefined && { action }), key };
}
