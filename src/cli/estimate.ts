import type { Client, Input, Output } from '../sdk/client/client.ts';

/** Describes a transaction whose fee is to be estimated. */
export type FeeQuestion = Input<'estimatefee'> | Input<'estimatewithdrawal'>;

export const estimateOf = (client: Client, question: FeeQuestion): Promise<Output<'estimatefee'>> =>
  'action' in question ? client.estimatefee(question) : client.estimatewithdrawal(question);
