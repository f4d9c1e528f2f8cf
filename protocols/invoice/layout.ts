/** The maximum invoice length in characters. BOLT 11 sets no limit, so we use the capacity of the largest QR code. */
export const MAX_INVOICE_LENGTH = 7089;

/** These lengths are in words of 5 bits (BOLT 11, "Data Part" and "Tagged Fields"). */
export const TIMESTAMP_WORDS = 7;
export const SIGNATURE_WORDS = 104;
export const HASH_WORDS = 52;
export const KEY_WORDS = 53;

/** The Bech32 alphabet. BOLT 11 names each tagged field by the character that encodes its type. */
export const TAG_LETTERS = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';

/**
 * The Bech32 character for type 20, the blinded path field. bLIP 39 calls the field `b`, but that letter is not in the
 * Bech32 alphabet.
 */
export const BLINDED_PATH_LETTER = '5';
