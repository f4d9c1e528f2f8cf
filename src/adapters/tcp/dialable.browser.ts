/** A browser has no network interfaces to list. */
export const dialable = (address: string): string[] => [address];
