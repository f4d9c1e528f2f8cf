/** No form is longer than the large onion that would carry it. */
export const MAX_BYTES = 32_768;
/** Each record costs three hashes before a signature can be checked. BOLT 12 itself knows some 30. */
export const MAX_RECORDS = 200;
/** The longest form takes 1.6 characters a byte. The rest is room for line breaks. */
export const MAX_TEXT_LENGTH = 2 * MAX_BYTES;
