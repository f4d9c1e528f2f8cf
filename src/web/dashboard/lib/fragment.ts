/** Splits the fragment of an address. In the playground a situation stands before the view: `#v1.…/@alice/channels`. */
export function splitFragment(hash: string): { readonly situation: string; readonly view: string } {
  const [, situation = '', view = ''] = /^#?(v[0-9][^/]*)?(.*)$/s.exec(hash) ?? [];
  return { situation, view };
}
