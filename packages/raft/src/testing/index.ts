export { type Core, type CoreBuild, THIS_BUILD } from "./group/core-build.js";
export type { MemberOptions } from "./group/member.js";
export type { NetworkFaults } from "./group/network.js";
export { InvariantViolation } from "./invariants/violation.js";
export {
  type CheckOptions,
  checkHistory,
  isLinearizable,
  type Model,
  type Operation,
  type Verdict,
} from "./linearizability/checker.js";
export { type RegisterInput, registerModel } from "./linearizability/register-model.js";
export type { FaultRates, Scenario } from "./scenario/scenario.js";
export { type ShrinkOptions, type ShrunkRun, shrink } from "./shrink.js";
export { type SimulationOptions, type SimulationReport, simulate } from "./simulation.js";
export type { TraceEvent } from "./trace.js";
