/** Makes sure that no field of a request is ignored. */
import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect';
import type { FieldOf } from './method.ts';
import { unsupported } from './status.ts';

/**
 * Refuses a message that sets a field other than these, or a field that lnd's definitions lack. `path` is the name of
 * a nested message within its request. An absent message passes.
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
  refuseUnknown(reflected, prefix);
}

function refuseUnknown(message: ReflectMessage, prefix: string): void {
  const [unknown] = message.getUnknown() ?? [];
  if (unknown !== undefined)
    throw unsupported(`${prefix}number ${unknown.no}`, `lnd 0.21 has no such field in ${message.desc.typeName}`);
  for (const field of message.fields) {
    if (field.message === undefined || !message.isSet(field)) continue;
    const value = message.get(field) as ReflectMessage | { values(): Iterable<unknown> };
    for (const nested of 'values' in value ? value.values() : [value])
      refuseUnknown(nested as ReflectMessage, `${prefix}${field.name}.`);
  }
}
