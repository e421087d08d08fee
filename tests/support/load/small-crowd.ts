import { type CrowdPlan, drawCrowdPlan } from "@destiny/check/crowd/crowd-plan";

const SMALL: Partial<CrowdPlan> = {
  protocol: "dqpbft",
  replicas: 4,
  users: 100,
  spread: false,
  mbit: 1,
  rtt: 20,
  bytes: 900,
  capacity: 90,
  base: 0.1,
  trigger: "spike",
  spike: 2,
  seconds: 4,
  fault: "none",
};

/** The plan of a simulated crowd with a short spike, with these changes. */
export function smallCrowd(changed: Partial<CrowdPlan>): CrowdPlan {
  return drawCrowdPlan(1, { ...SMALL, ...changed });
}
