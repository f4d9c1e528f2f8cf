import { eclairOffers } from '../harness/foreign/foreign-offers.ts';
import { eclair } from '../harness/foreign/programs.ts';
import { signerFlows } from '../harness/foreign/signer-flows.ts';

// eclair's taproot channels depend on option_simple_close.
const legacy = ['option_simple_close', 'option_simple_taproot'].map((name) => `-Declair.features.${name}=disabled`);

signerFlows(eclair, {
  closeArgs: { legacy, simple: [] },
  offersOf: eclairOffers,
});
