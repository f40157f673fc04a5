import { expect, it } from "vitest"

import { planSeed } from "../../../src/diagnosis/core/planSeed.ts"
import { engines } from "../../../src/diagnosis/engines/engines.ts"

it.each(Object.entries(engines))("seeds 1 to 20 of %s cover every fault, and some have two", (_, engine) => {
  const plans = Array.from({ length: 20 }, (_, index) => planSeed(index + 1, engine))
  expect(engine.faults.length).toBeGreaterThanOrEqual(10)
  expect(new Set(plans.flatMap(({ faults }) => faults))).toEqual(new Set(engine.faults))
  expect(plans.filter(({ faults }) => faults.length === 2).length).toBeGreaterThanOrEqual(3)
  expect(planSeed(7, engine)).toEqual(plans[6])
})
