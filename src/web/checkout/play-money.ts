/** Tells whether an invoice is of any network but mainnet, whose prefix is `lnbc` (BOLT 11, "Human-Readable Part"). */
export const isPlayMoney = (invoice: string): boolean => /^ln(?!bc[0-9])/i.test(invoice);
