import { feature } from '../../node/feature.ts';
import { booksApi } from './api.ts';
import * as contract from './contract.ts';

/** Keeps the books. It stores nothing: each entry follows from what the core has written. */
export const accounting = feature({ contract, create: (node) => ({ api: booksApi(node) }) });
