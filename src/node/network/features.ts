import { encodeFeatures } from '../../../protocols/wire/features.ts';

/**
 * The features that this node supports (BOLT 9). Those that it cannot work without are required. Anchors are needed as
 * well, but announced as optional, as other nodes expect.
 */
const spoken = {
  option_data_loss_protect: 'required',
  gossip_queries: 'optional',
  var_onion_optin: 'required',
  gossip_queries_ex: 'optional',
  option_static_remotekey: 'required',
  payment_secret: 'required',
  basic_mpp: 'optional',
  option_anchors: 'optional',
  option_route_blinding: 'optional',
  option_shutdown_anysegwit: 'optional',
  option_onion_messages: 'optional',
  option_quiesce: 'optional',
  option_channel_type: 'optional',
} as const;

export const initFeatures = encodeFeatures(spoken);

/** The features in `node_announcement`: those of `init`, and keysend (bLIP 3). */
export const nodeFeatures = encodeFeatures({ ...spoken, keysend: 'optional' });
