import { bech32 } from '@scure/base';

export const SERVED_AT = { url: 'https://shop.example', path: '/lnurlw' };

export const urlOf = (link: string): string =>
  Buffer.from(bech32.fromWords(bech32.decode(link as `lnurl1${string}`, false).words)).toString();

export const secretOf = ({ link }: { link: string }): string => urlOf(link).slice(-32);
