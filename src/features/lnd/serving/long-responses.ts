/** Encodes a response with long lists in steps. At once, mainnet's graph would stop the node for more than a second. */
import { create, toBinary, type DescMessage, type JsonObject } from '@bufbuild/protobuf';
import { concat } from 'uint8arrays';
import { inPieces, jsonBytes, longListsOf } from '../../../api/long-lists.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import { jsonOf } from './rest-mapping.ts';

/** In protobuf, messages that follow each other read as one, whose lists are joined. */
export function* encoded(schema: DescMessage, response: object, isJson: boolean): Steps<Uint8Array> {
  const lists = longListsOf(response);
  const rest = create(schema, { ...response, ...Object.fromEntries(lists.map(([localName]) => [localName, []])) });
  if (isJson) {
    const named = lists.map(([localName, items]) => [schema.field[localName]?.name ?? '', localName, items] as const);
    const localNames = new Map(named.map(([name, localName]) => [name, localName]));
    const fields = Object.fromEntries(named.map(([name, , items]) => [name, items]));
    return yield* jsonBytes(
      { ...(jsonOf(schema, rest) as JsonObject), ...fields },
      (piece, name) => (jsonOf(schema, create(schema, { [localNames.get(name) ?? '']: piece })) as JsonObject)[name],
    );
  }
  const chunks: Uint8Array[] = [];
  for (const [localName, items] of lists)
    chunks.push(concat(yield* inPieces(items, (piece) => toBinary(schema, create(schema, { [localName]: piece })))));
  return concat([...chunks, toBinary(schema, rest)]);
}
