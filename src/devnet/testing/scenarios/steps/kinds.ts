import { floodStep } from '../../jamming/flood.ts';
import type { StepKind } from '../step.ts';
import { nodeFaultSteps } from './node-faults.ts';
import { spliceSteps } from './splices.ts';
import { steeredSteps } from './steered.ts';
import { workloadSteps } from './workload.ts';
import { worldFaultSteps } from './world-faults.ts';

/** Every scenario can name these kinds of steps. */
export const stepKinds: Readonly<Record<string, StepKind>> = {
  ...workloadSteps,
  ...steeredSteps,
  ...spliceSteps,
  ...nodeFaultSteps,
  ...worldFaultSteps,
  flood: floodStep,
};
