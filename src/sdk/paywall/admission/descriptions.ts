/** BOLT 11, "Tagged Fields": a field holds no more. */
const MOST_BYTES = 639;
/** A payer must still see what it buys. */
const LEAST_BYTES = 32;
/** An invoice spells 5 bits with each character. */
const BYTES_PER_CHARACTER = 5 / 8;
const ELLIPSIS = '…';

/**
 * Cuts the descriptions of invoices to what the headers of a 402 have room for. That depends on the node's route hints,
 * so it is learnt from an invoice that was too long.
 */
export class Descriptions {
  #maxBytes = MOST_BYTES;

  cut(description: string): string {
    if (Buffer.byteLength(description) <= this.#maxBytes) return description;
    const room = new Uint8Array(this.#maxBytes - Buffer.byteLength(ELLIPSIS));
    // This encodes whole characters only.
    return description.slice(0, new TextEncoder().encodeInto(description, room).read) + ELLIPSIS;
  }

  /** Notes by how many characters an invoice with this description was too long. Returns true if the next is shorter. */
  shorten(description: string, excess: number): boolean {
    if (excess <= 0) return false;
    const bytes = Buffer.byteLength(description);
    this.#maxBytes = Math.min(this.#maxBytes, Math.max(LEAST_BYTES, Math.floor(bytes - excess * BYTES_PER_CHARACTER)));
    return this.#maxBytes < bytes;
  }
}
