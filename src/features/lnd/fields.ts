/** Makes sure that no field which lnd acts on is ignored. */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import type { FieldOf } from './method.ts';
import { unsupported } from './status.ts';

/**
 * Refuses a message that sets a field other than these. As in lnd, a field that the definitions lack is ignored. `path`
 * is the name of a nested message within its request. An absent message passes.
 */
export function allowOnly<Message extends DescMessage>(
  schema: Message,
  message: MessageShape<Message> | undefined,
  fields: readonly FieldOf<Message>[],
  path?: string,
): void {
  if (message === undefined) return;
  const prefix = path === undefined ? '' : `${path}.`;
  const reflected = reflect(schema, message, false);
  for (const field of reflected.fields) {
    const isAllowed = (fields as readonly string[]).includes((field.oneof ?? field).localName);
    if (!isAllowed && reflected.isSet(field)) throw unsupported(prefix + field.name);
  }
}
