/** Encodes a response with long lists in steps. At once, mainnet's graph would stop the node for more than a second. */
import { create, toBinary, type DescField, type DescMessage, type JsonObject } from '@bufbuild/protobuf';
import { concat, fromString } from 'uint8arrays';
import type { Steps } from '../../../common/runtime/slices.ts';
import { jsonOf } from './rest-mapping.ts';

const [MAX_AT_ONCE, ITEMS_PER_STEP] = [500, 10];

type Fields = Readonly<Record<string, unknown>>;

export const longListsOf = ({ fields }: DescMessage, response: object): DescField[] =>
  fields.filter(
    ({ fieldKind, localName }) =>
      fieldKind === 'list' && (((response as Fields)[localName] as unknown[] | undefined)?.length ?? 0) > MAX_AT_ONCE,
  );

/** In protobuf, messages that follow each other read as one, whose lists are joined. */
export function* encoded(schema: DescMessage, response: object, isJson: boolean): Steps<Uint8Array> {
  const lists = longListsOf(schema, response);
  const rest = create(schema, { ...response, ...Object.fromEntries(lists.map(({ localName }) => [localName, []])) });
  const chunks: Uint8Array[] = [];
  for (const [place, { name, localName }] of lists.entries()) {
    const items = (response as Fields)[localName] as unknown[];
    for (let start = 0; start < items.length; start += ITEMS_PER_STEP) {
      const piece = create(schema, { [localName]: items.slice(start, start + ITEMS_PER_STEP) });
      const before = start > 0 ? ',' : `${place > 0 ? '],' : '{'}"${name}":[`;
      const text = isJson && JSON.stringify((jsonOf(schema, piece) as JsonObject)[name]).slice(1, -1);
      chunks.push(text === false ? toBinary(schema, piece) : fromString(before + text));
      yield;
    }
  }
  if (!isJson) return concat([...chunks, toBinary(schema, rest)]);
  const others = Object.entries(jsonOf(schema, rest) as JsonObject)
    .filter(([key]) => !lists.some(({ name }) => name === key))
    .map(([key, value]) => `,"${key}":${JSON.stringify(value)}`);
  return concat([...chunks, fromString(`]${others.join('')}}`)]);
}
