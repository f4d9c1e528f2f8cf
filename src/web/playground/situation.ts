/** Packs a seed and steps for an address: `v1.`, and in base64url a checksum followed by deflated JSON. */
import { sha256 } from '@noble/hashes/sha2.js';
import { base64urlnopad } from '@scure/base';
import { deflateSync, inflateSync, strFromU8, strToU8 } from 'fflate/browser';
import { InputError } from '../../common/input/errors.ts';
import { splitFragment } from '../dashboard/lib/fragment.ts';

/** The worker checks the steps before it replays them. */
export interface Situation {
  readonly seed: string;
  readonly steps: readonly unknown[];
}

export const BEGINNING: Situation = { seed: 'playground', steps: [] };

const VERSION = 1;
const CHECKSUM_BYTES = 4;
/** Deflate expands about a thousand times at most, so this limit also bounds the time for unpacking. */
const MAX_CHARACTERS = 200_000;
const MAX_JSON_BYTES = 2_000_000;

const checksumOf = (bytes: Uint8Array): Uint8Array => sha256(bytes).subarray(0, CHECKSUM_BYTES);

/** Returns undefined if the situation is too large for a link. */
export function pack({ seed, steps }: Situation): string | undefined {
  const json = strToU8(JSON.stringify({ seed, steps }));
  const deflated = deflateSync(json);
  const text = `v${VERSION}.${base64urlnopad.encode(Uint8Array.from([...checksumOf(deflated), ...deflated]))}`;
  return json.length > MAX_JSON_BYTES || text.length > MAX_CHARACTERS ? undefined : text;
}

/** Throws `InputError`. */
export function unpack(text: string): Situation {
  const tooLarge = new InputError('invalid_link', 'This link holds more steps than the playground replays.');
  const damaged = new InputError(
    'invalid_link',
    'This link is damaged or cut off. Ask for it again, and copy all of it.',
  );
  if (text.length > MAX_CHARACTERS) throw tooLarge;
  const [, version, data = ''] = /^v([0-9]{1,4})\.(.*)$/.exec(text) ?? [];
  if (version !== undefined && Number(version) !== VERSION)
    throw new InputError(
      'invalid_link',
      'This link is from another version of Runnel. Ask its sender for their playground file.',
    );
  try {
    const bytes = base64urlnopad.decode(data);
    const deflated = bytes.subarray(CHECKSUM_BYTES);
    if (checksumOf(deflated).some((byte, index) => byte !== bytes[index])) throw damaged;
    // fflate drops what does not fit into `out`.
    const json = inflateSync(deflated, { out: new Uint8Array(MAX_JSON_BYTES + 1) });
    if (json.length > MAX_JSON_BYTES) throw tooLarge;
    const { seed, steps } = JSON.parse(strFromU8(json)) as Record<string, unknown>;
    if (typeof seed !== 'string' || !Array.isArray(steps)) throw damaged;
    return { seed, steps };
  } catch (error) {
    throw error === tooLarge ? tooLarge : damaged;
  }
}

/** Escapes the characters of a view that `fragmentIn` would take for the text around a link. */
export const escapeView = (view: string): string =>
  view.replaceAll(/['#]|[.,)]$/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);

/** Returns the fragment of a pasted link, which a mail may have wrapped or put in brackets. Throws `InputError`. */
export function fragmentIn(pasted: string): string {
  const link = pasted.replaceAll(/[\s<>"`]/g, '').replaceAll(/^'|[.,)']{1,4}$/g, '');
  const { situation, view } = splitFragment(link.slice(link.lastIndexOf('#') + 1));
  if (situation === '')
    throw new InputError('invalid_link', `This is no link of the playground: expected “#v${VERSION}.” in it.`);
  unpack(situation);
  return `#${situation}${view}`;
}
