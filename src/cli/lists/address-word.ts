export const ADDRESS = /bitcoin:\S|\b(?:(?:bc|tb|bcrt)1[0-9a-z]{8}|[123mn][1-9a-z]{25,34}\b)/i;

export const looksLikeAddress = (word: string): boolean => ADDRESS.test(word);
