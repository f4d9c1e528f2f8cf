import { eventually as repeat } from '../patience.ts';

/** Each check asks other processes, so it is repeated less often than one within a process. */
export const eventually = <T>(check: () => Promise<T>): Promise<T> => repeat(check, 200);
