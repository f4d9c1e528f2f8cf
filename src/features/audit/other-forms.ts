/** Recognises audit files that a program has packed or saved in its own way, so that nobody takes that for fraud. */
import { AuditError } from './errors.ts';

const AGAIN = 'ask for the file as `runnel audit export` wrote it';

/** Each form is known by the first bytes of a file, which are read as Latin-1. */
const FORMS: readonly (readonly [start: RegExp, cause: string])[] = [
  [
    /^PK[^]*(?:\[Content_Types\]\.xml|xl\/|word\/|opendocument)/,
    `this is a spreadsheet or a document, and saving it so has changed it: ${AGAIN}`,
  ],
  [/^PK[^ -~]/, 'this is a zip: unpack it, and use the file inside'],
  [
    /^(?:7z\xbc\xaf|Rar!|\xfd7zXZ|BZh\d|\(\xb5\/\xfd|[^]{257}ustar)/,
    'this is an archive: unpack it, and use the file inside',
  ],
  [/^%PDF/, `this is a PDF, in which nothing can be checked: ${AGAIN}`],
  [/^(?:\xff\xfe|\xfe\xff)/, 'the file is in UTF-16, as PowerShell writes it: convert it to UTF-8'],
  [/^(?:\xef\xbb\xbf)?\s*<(?:!doctype|html)/i, 'this is a web page: open it in a browser'],
  [/^\{\\rtf/, `a word processor has saved this file as rich text: ${AGAIN}`],
  [
    /^(?:\xef\xbb\xbf)?(?:"\{""header""|\{"?header"?:\{"?announce"?:\w+(?:[;\t]|,chainHash))/,
    `a spreadsheet has saved this file, and has changed its quotes or commas: ${AGAIN}`,
  ],
  [/^(?:\xef\xbb\xbf)?\{(?:\s+"header":|"header":\s)/, `a program has reformatted the JSON of this file: ${AGAIN}`],
  [
    /^(?:\xef\xbb\xbf)?\{"header":[^\n]{0,1000}\n/,
    `the lines of this file were wrapped, as mail programs do: ${AGAIN}, as an attachment`,
  ],
  [
    /^(?:\xef\xbb\xbf)?\{"header":[^\n]*\}\r\{"entry":/,
    'the lines end as on an old Mac: save the file with the line ends of Unix',
  ],
];

/** The forms show within so many bytes. A header has some 3,000. */
const START_BYTES = 8_000;

/** Throws `AuditError` with the cause, if the start of a file has one of the forms. */
export function refuseOtherForm(start: Uint8Array): void {
  const text = String.fromCharCode(...start.subarray(0, START_BYTES));
  const cause = FORMS.find(([form]) => form.test(text))?.[1];
  if (cause !== undefined) throw new AuditError('audit_not_one', cause);
}

export const isGzip = ([first, second]: Uint8Array): boolean => first === 0x1f && second === 0x8b;

/** A gzip is unpacked in memory, so that its checksum tells damage from fraud. This holds some 300,000 entries. */
export const MAX_UNPACKED_BYTES = 256 * 1024 * 1024;

export const tooLargeGzip = (): AuditError =>
  new AuditError('audit_unreadable', `this gzip holds more than ${MAX_UNPACKED_BYTES / 2 ** 20} MB: unpack it first`);

export const tooLargeForPage = (): AuditError =>
  new AuditError(
    'audit_unreadable',
    `a page holds at most ${MAX_UNPACKED_BYTES / 2 ** 20} MB: check this file with \`runnel audit verify\``,
  );

export const damagedGzip = (): AuditError =>
  new AuditError(
    'audit_unreadable',
    'this gzip is damaged or cut off, which says nothing about the channel: ask for it again',
  );
