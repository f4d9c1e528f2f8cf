import type { ApiNode } from '../../../src/api/core-parts.ts';

type Some<T> = T extends (...input: never[]) => unknown ? T : T | { readonly [Key in keyof T]?: Some<T[Key]> };

/** Stands for a node in a test whose methods use only these members of its parts. */
export const someParts = (parts: Some<ApiNode>): ApiNode => parts as ApiNode;
