import { networks } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { parseDescriptor } from '../../../../src/bitcoin/cold/descriptor.ts';
import { segwitAddress } from '../../../../src/bitcoin/wallet/address.ts';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import { optionsOf } from '../../../../src/features/cold/settings.ts';
import { account, descriptorOf } from '../../../harness/cold/cold-wallet.ts';

/** These are the accounts of the test vectors of BIP 84 and BIP 86. */
const BIP84 =
  'xpub6CatWdiZiodmUeTDp8LT5or8nmbKNcuyvz7WyksVFkKB4RHwCD3XyuvPEbvqAQY3rAPshWcMLoP2fMFMKHPJ4ZeZXYVUhLv1VMrjPC7PW6V';
const ZPUB =
  'zpub6rFR7y4Q2AijBEqTUquhVz398htDFrtymD9xYYfG1m4wAcvPhXNfE3EfH1r1ADqtfSdVCToUG868RvUUkgDKf31mGDtKsAYz2oz2AGutZYs';
const BIP86 =
  'xpub6BgBgsespWvERF3LHQu6CnqdvfEvtMcQjYrcRzx53QJjSxarj2afYWcLteoGVky7D3UKDP9QyrLprQ3VCECoY49yfdDEHGCtMMj92pReUsQ';

const addressOf = (text: string, index: number): string =>
  segwitAddress(parseDescriptor(text, 'main').scriptAt(index), networks.bitcoin);

describe('a descriptor', () => {
  it.each([
    `wpkh(${BIP84}/0/*)`,
    `wpkh([73c5da0a/84h/0h/0h]${BIP84}/<0;1>/*)`,
    `wpkh([73c5da0a/m/84’/0’/0’]${BIP84}/0/*)`,
    `wpkh(${ZPUB}/0/*)`,
    `  "desc": "wpkh(${BIP84}/0/*)",`,
    `# For change:\r\nwpkh(${BIP84}/1/*)\r\n\r\n# For receiving:\r\nwpkh(${BIP84}/0/*)\r\n`,
    `wpkh([73C5DA0A/84'/0'/0']${BIP84}/**)`,
    `# The old wallet:\n# "desc": "wpkh(${BIP86}/0/*)"\nwpkh(${BIP84}/0/*)`,
    `\`\`\`json\n{ "descriptors": [{ "desc": "wpkh(${BIP84}/1/*)" }, { "desc": "wpkh(${BIP84}/0/*)" }] }\n\`\`\``,
    // The second line has the length and the first letter of a private key in WIF.
    `wpkh(${BIP84.slice(0, 31)}\n${BIP84.slice(31, 82)}\n${BIP84.slice(82)}/0/*)`,
    `\ufeff "wpkh([73c5da0a/84H/0H/0H]${BIP84.slice(0, 60)}\r\n  ${BIP84.slice(60)}/0/*)"\n`,
  ])('gives the addresses of BIP 84: %j', (text) => {
    expect([0, 1].map((index) => addressOf(text, index))).toEqual([
      'bc1qcr8te4kr609gcawutmrza0j4xv80jy8z306fyu',
      'bc1qnjg0jd8228aq7egyzacy8cys3knf9xvrerkf9g',
    ]);
  });

  it('gives the addresses of BIP 86', () => {
    expect([0, 1].map((index) => addressOf(`tr([73c5da0a/86h/0h/0h]${BIP86}/<0;1>/*)`, index))).toEqual([
      'bc1p5cyxnuxmeuwuvkwfem96lqzszd02n6xdcjrs20cac6yqjjwudpxqkedrcr',
      'bc1p4qhjn9zdvkux4e44uhx8tc55attvtyu358kutcqkudyccelu0was9fqzwh',
    ]);
  });

  it.each([
    [`wpkh(${account.privateExtendedKey}/0/*)`, /got a private key/],
    [`wpkh(${account.publicExtendedKey}/0/*)`, /a key of another network/],
    [`wpkh(${BIP84}/0/*)#qqqqqqqq`, /checksum/],
    [`wpkh(${BIP84.replace('Wdi', 'Wdj')}/0/*)`, /typo/],
    [`wpkh(${BIP84}/0/5)`, /ends in \/\*/],
    [`wpkh(${BIP84}/0h/*)`, /no hardened step/],
    [`tr(${ZPUB}/0/*)`, /a zpub only in wpkh/],
    [`wpkh(${BIP84}/0/*)\n#qqqqqqqq`, /checksum/],
    [`# ${account.privateExtendedKey}\nwpkh(${BIP84}/0/*)`, /got a private key/],
    [`wpkh(${BIP84}/0/*)\ntr(${BIP84}/0/*)`, /got several/],
    [`"desc": "wpkh(${BIP86}/0/*)"\nwpkh(${BIP84}/0/*)`, /got several/],
    [`\`\`\`wpkh(${BIP86}/0/*)\`\`\`\nwpkh(${BIP84}/0/*)`, /got several/],
    [`wpkh(y${BIP84.slice(1)}/0/*)`, /begins with xpub/],
    [BIP84, /a key alone/],
    [`wpkh([73c5da0/84h]${BIP84}/0/*)`, /8 hex digits/],
    [`sh(wpkh(${BIP84}/0/*))`, /not native segwit/],
    [`sh(wsh(sortedmulti(2,${BIP84}/0/*,${BIP86}/0/*)))`, /not native segwit/],
    [`wsh(sortedmulti(3,${BIP84}/0/*,${BIP86}/0/*))`, /got 3 of 2/],
    [`wsh(sortedmulti(0,${BIP84}/0/*,${BIP86}/0/*))`, /got 0 of 2/],
    [`wsh(multi(2${`,${BIP84}/0/*`.repeat(21)}))`, /at most 20 keys/],
    [`wsh(sortedmulti(2,${BIP84}/0/*,${account.publicExtendedKey}/0/*))`, /a key of another network/],
    [`wsh(sortedmulti(2,${BIP84}/0/*,${account.privateExtendedKey}/0/*))`, /got a private key/],
    [`wsh(and_v(v:pk(${BIP84}/0/*),older(144)))`, /got Miniscript/],
    [`tr(${BIP86}/0/*,pk(${BIP84}/0/*))`, /taproot with scripts/],
    [`# Receive descriptor:\nwpkh(${BIP84}/0/*)\n\n# Change descriptor:\nwpkh(${BIP86}/1/*)\n`, /got several/],
  ])('is refused with its cause: %s', (text, cause) => {
    expect(() => parseDescriptor(text, 'main')).toThrow(cause);
  });
});

describe('the table [cold]', () => {
  const load = (cold: object) =>
    loadConfig({ dataDir: '/no/such/folder', options: { network: 'regtest', cold } }).config;
  const descriptor = descriptorOf('tr');

  it('has a rule only with a limit', () => {
    expect(optionsOf(load({})).cold).toBeUndefined();
    expect(optionsOf(load({ descriptor })).cold).toEqual({ descriptor, gapLimit: 20, firstIndex: 0, rule: undefined });
    expect(optionsOf(load({ descriptor, keepHotSat: 500_000, maxFeerate: '2.5 sat/vB' })).cold?.rule).toEqual({
      keepHotSat: 500_000n,
      keepWalletSat: 100_000n,
      minMoveSat: 100_000n,
      maxFeeratePerKw: 625,
    });
  });

  it('refuses a limit without a descriptor, and a feerate without its unit', () => {
    expect(() => load({ keepHotSat: 1 })).toThrow(/expected cold.descriptor too/);
    for (const maxFeerate of [5, '500']) expect(() => load({ descriptor, maxFeerate })).toThrow(/with its unit/);
  });

  it('does not repeat a private key in its message', () => {
    const loading = () => load({ descriptor: `wpkh(${account.privateExtendedKey}/0/*)` });
    expect(loading).toThrow(/^cold.descriptor: expected public keys only/);
    expect(loading).not.toThrow(/tprv/);
  });
});
