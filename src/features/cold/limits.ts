/** A PSBT may hold the whole transaction of each of its UTXOs. */
export const MAX_PSBT_BYTES = 8 * 1024 * 1024;
