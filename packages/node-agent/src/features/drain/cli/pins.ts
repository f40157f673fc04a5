/** `coterie pin` without a subcommand. */
import { Effect } from "effect"

import { printReport } from "../../../cli/print/output.ts"
import { SteeringGroup } from "../api.ts"
import { SteeringReport } from "../responses.ts"
import { askSteering, describePin } from "./drain.ts"

/** Shows every pin. */
export const showPins = Effect.gen(function* () {
  const report = yield* askSteering(SteeringGroup, (agent) => agent.steering.steering())
  yield* printReport(SteeringReport, report, () =>
    report.pins.length === 0 ? ["nothing is pinned"] : report.pins.map(describePin)
  )
})
