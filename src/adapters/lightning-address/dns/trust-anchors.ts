/** IANA publishes these DS records for the root's keys of 2017 and 2024 (https://data.iana.org/root-anchors/). */
export const ROOT_ANCHORS = [
  '20326 8 2 E06D44B80B8F1D39A95C0B0D7C65D08458E880409BBC683457104237C7F8EC8D',
  '38696 8 2 683D2D0ACB8C9B712A1948B27F741219298D0A450D612C483AF444A4C0FB2B16',
];

/** An anchor is written as the data of a DS record: key tag, algorithm, type of the digest, and the digest. */
export const ANCHOR = /^(\d{1,5}) (\d{1,3}) ([24]) ((?:[0-9a-f]{32}){2,3})$/i;

export function anchorData(anchor: string): Uint8Array {
  const [, keyTag, algorithm, digestType, digest = ''] = ANCHOR.exec(anchor) ?? [];
  const head = [Number(keyTag) >> 8, Number(keyTag), Number(algorithm), Number(digestType)];
  return Uint8Array.of(...head, ...Buffer.from(digest, 'hex'));
}
