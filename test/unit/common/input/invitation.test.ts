import { bech32m } from '@scure/base';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { InputError } from '../../../../src/common/input/errors.ts';
import { encodeInvitation, readInvitation, type Invitation } from '../../../../src/common/input/invitation.ts';

const entryPoint = { nodeId: `02${'ab'.repeat(32)}`, address: '/dns4/my-node.example/tcp/443/wss' };
const cluster = { host: '192.168.7.2', chainPort: 10_410, faucetPort: 10_411, secret: '5a'.repeat(12) };
const invitation: Invitation = { network: 'regtest', entryPoints: [entryPoint], cluster };
const link = encodeInvitation(invitation);
const wrapped = (between: string): string => link.replace(/.{50}/g, `$&${between}`);

describe('an invitation link', () => {
  it('keeps its format', () => {
    expect(readInvitation('runnel:join1qqp0qq9nzwfj9ccnvwpwxuhry2929z4522zkrd85dn9cdvvymss2rgjn7')).toEqual({
      network: 'regtest',
      entryPoints: [],
      cluster: { ...cluster, secret: '4528561b4f46ccb86b184dc2' },
    });
  });

  it.each(['signet', 'testnet4', 'test', 'main', 'custom signet'] as const)('names the network %s', (network) => {
    const plain = { network, entryPoints: Array.from({ length: 5 }, () => entryPoint) };
    expect(readInvitation(encodeInvitation(plain))).toEqual(plain);
  });

  it.each([
    ['straight quotes', `"${link}"`],
    ['curly quotes', `“${link}”`],
    ['angle brackets', `<${link}>`],
    ['a sentence', `Please join 10 of us: runnel join ${link}. See you there`],
    ['Markdown', `[the mesh](${link})`],
    ['capitals, as in its QR code', link.toUpperCase()],
    ['lines of a mail', wrapped('\r\n')],
    ['lines of a reply', `> > ${wrapped('\n> > ')}`],
    ['quoted-printable lines', wrapped('=\r\n')],
    ['hyphenated lines', wrapped('-\n')],
    ['soft hyphens and zero-width spaces', wrapped('\u00ad\u200b')],
    ['escaped line breaks', wrapped('%0D%0A').replace(':', '%3A')],
    ['two slashes', link.replace(':', '://')],
    ['no scheme', link.replace('runnel:', '')],
  ])('is read with %s', (_, text) => {
    expect(readInvitation(text)).toEqual(invitation);
  });

  it('says that it is cut off, wherever that happened', () => {
    for (let length = 'runnel:j'.length; length < link.length; length++)
      expect(() => readInvitation(`"${link.slice(0, length)}"`), `${length}`).toThrow(/is cut off/);
    expect(() => readInvitation(link.slice(0, -9))).toThrow('the link is cut off, and lacks 9 characters');
    expect(() => readInvitation(link.slice(30))).toThrow('it is cut off');
  });

  it.each(['q', 'b', 'o', '1'])('says that a character is wrong if one is %s', (character) => {
    expect(() => readInvitation(`${link.slice(0, 41)}${character}${link.slice(42)}`)).toThrow('a wrong or a missing');
  });

  it.each<[string, Partial<Invitation>]>([
    ['a faucet on mainnet', { network: 'main' }],
    ['a faucet on signet', { network: 'signet' }],
    ['nothing to join', { cluster: undefined, entryPoints: [] }],
    ['six entry points', { entryPoints: Array.from({ length: 6 }, () => entryPoint) }],
    ['a host with a setting in it', { cluster: { ...cluster, host: 'a"]\nzero_conf_peers = ["' } }],
    ['a host with a second host in it', { cluster: { ...cluster, host: 'a:1,b' } }],
    ['port 0', { cluster: { ...cluster, chainPort: 0 } }],
    ['an address with a control character', { entryPoints: [{ ...entryPoint, address: '/dns4/\u001b[2J/tcp/1' }] }],
    ['an address without a port', { entryPoints: [{ ...entryPoint, address: '/unix/socket' }] }],
    ['an address at a relay', { entryPoints: [{ ...entryPoint, address: '/ip4/10.0.0.1/tcp/1/p2p/a/p2p-circuit' }] }],
    ['an id that is no key', { entryPoints: [{ ...entryPoint, nodeId: '00'.repeat(33) }] }],
  ])('is refused with %s', (_, change) => {
    expect(() => readInvitation(encodeInvitation({ ...invitation, ...change }))).toThrow('no valid invitation');
  });

  it('asks for an upgrade if its version is later', () => {
    expect(() => readInvitation(bech32m.encode('join', [1, 0, 0, 0]))).toThrow('a later version of Runnel');
  });

  it('is read or refused, whatever it contains', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        const words = bech32m.toWords(bytes);
        const text = bech32m.encode('join', [0, 0, words.length >> 5, words.length & 31, ...words], false);
        expect(() => readInvitation(text)).toThrow(InputError);
      }),
    );
    expect(() => readInvitation(' '.repeat(1_000_000))).toThrow('got 1000000 characters');
  });
});
