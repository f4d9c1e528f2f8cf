/** Parses an option that takes a list with commas. If the option is repeated, each use adds to the list. */
export const addToList = (text: string, earlier = ''): string => [earlier, text].filter(Boolean).join(',');
