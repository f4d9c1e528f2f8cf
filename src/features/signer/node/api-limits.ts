import { RunnelError } from '../../../../protocols/errors.ts';
import type { CoreParts } from '../../../api/core-parts.ts';
import { unsupported } from './keys.ts';

type Input = { readonly [field: string]: unknown };
type Method = (input: Input, ...others: unknown[]) => Promise<unknown>;

/** The methods that need a signature which the signer cannot validate yet, and what each is for. */
const REFUSED: Readonly<Record<string, string>> = {
  spliceIn: 'splices',
  spliceOut: 'splices',
  quiesce: 'quiescence',
  openstream: 'stream channels',
  fundstream: 'stream channels',
  streamterms: 'stream channels',
  acceptstream: 'stream channels',
  addtower: 'watchtowers (the signer punishes a breach itself)',
  audit: 'audit files',
  psbtOpen: 'channels that another wallet funds by a PSBT',
  liquidityBuy: 'buying channels',
};

/** Refuses at once what the signer would refuse later, when a peer is already waiting. */
export function withinSignerLimits<Api extends object>({ wallet }: Pick<CoreParts, 'wallet'>, api: Api): Api {
  const check = (name: string, input: Input): void => {
    const what = REFUSED[name] ?? (input.zeroConf === true ? 'zero-conf channels' : undefined);
    if (what !== undefined) throw unsupported(what);
    const address = name === 'close' ? input.address : input.closeTo;
    if (typeof address === 'string' && !wallet.cold.owns(wallet.scriptOf(address)))
      throw new RunnelError(
        'signer_refused',
        "a channel closes only to an address of the signer's descriptor (rule close_destination)",
      );
    if (name === 'openmany' && Array.isArray(input.channels))
      for (const each of input.channels) check('open', each as Input);
  };
  const methods = api as Readonly<Record<string, Method | undefined>>;
  const limited = [...Object.keys(REFUSED), 'open', 'openmany', 'close'].map((name): [string, Method] => [
    name,
    async (input, ...others) => {
      check(name, input);
      return methods[name]?.(input, ...others);
    },
  ]);
  return { ...api, ...Object.fromEntries(limited) };
}
