import { RunnelError } from '../../../protocols/errors.ts';
import type { Waking } from '../../lightning/chain/waking.ts';
import type { NodeApi } from '../contract.ts';

type Method = (...input: unknown[]) => Promise<unknown>;

/**
 * Lets each call that needs the height wait for a node that has just woken. A call that fails with `chain_old` has done
 * nothing, so it is repeated once the node has read the chain.
 */
export function awaitingChain(waking: Pick<Waking, 'awaitChain'>, api: NodeApi): NodeApi {
  const patient =
    (method: Method): Method =>
    async (...input) => {
      try {
        return await method(...input);
      } catch (error) {
        if (!(error instanceof RunnelError && error.code === 'chain_old' && (await waking.awaitChain()))) throw error;
        return method(...input);
      }
    };
  const methods = Object.entries(api).map(([name, method]) => [name, patient(method as Method)]);
  return Object.fromEntries(methods) as NodeApi;
}
