import { expect, it } from 'vitest';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { behaviourOf } from '../../../../src/daemon/behaviour.ts';
import { configKeys } from '../../../../src/daemon/config/keys.ts';
import { configSchema } from '../../../../src/daemon/config/schema.ts';
import { riskLimits } from '../../../../src/lightning/risk/limits.ts';

const NO_SETTINGS = Object.fromEntries(configKeys.flatMap(({ path }) => (path.length > 1 ? [[path[0], {}]] : [])));

it.each([
  [undefined, defaultPolicy.maxDustHtlcExposureMsat, 350_000n],
  ['200000', 200_000_000n, 650_000n],
])('channel.max_dust_exposure_sat = %s sets the policy and the default risk limit', (value, dustMsat, peerSat) => {
  const options = behaviourOf(configSchema.parse({ ...NO_SETTINGS, channel: { maxDustExposureSat: value } }));
  expect([options.channelPolicy.maxDustHtlcExposureMsat, riskLimits(options).peer.maxSat]).toEqual([dustMsat, peerSat]);
});
