import { toString } from 'uint8arrays';

/** Makes the link by which wallet apps connect. It has the certificate's DER and the macaroon in base64url. */
export function lndconnectLink(address: string, certPem: string, macaroon: Uint8Array): string {
  const base64 = certPem.replace(/-----[A-Z ]+-----|[\s=]/g, '');
  const cert = base64.replaceAll('+', '-').replaceAll('/', '_');
  return `lndconnect://${address}?cert=${cert}&macaroon=${toString(macaroon, 'base64url')}`;
}
