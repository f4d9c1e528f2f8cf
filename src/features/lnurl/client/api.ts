import type { Answers } from '../../../api/method.ts';
import type { Node } from '../../../node/node.ts';
import { Claims } from './claims.ts';
import type { clientMethods } from './contract.ts';
import { logIn } from './login.ts';
import { noLnurlWeb, withLinkHint, type LnurlWebOption } from './web.ts';

export function clientApi(node: Node, { lnurlWeb = noLnurlWeb }: LnurlWebOption): Answers<typeof clientMethods> {
  const claims = new Claims(node, lnurlWeb);
  return {
    claim: (input, caller, hangup) => claims.claim(input, caller, hangup).catch(withLinkHint),
    login: ({ link }) => logIn(node.options.signer, lnurlWeb, link).catch(withLinkHint),
  };
}
