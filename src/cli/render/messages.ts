/** Renders the answers about signed texts for people. */
import { list } from '../../common/text.ts';
import type { Output } from '../../sdk/client/client.ts';

export const renderSignature = ({ signature }: Output<'signmessage'>): string => signature;

export const renderSigner = ({ valid, nodeId, alias }: Output<'verifymessage'>): string =>
  list({ valid: valid ? 'yes' : 'no', [valid ? 'signed by' : 'fits only the key']: nodeId, alias });
