/** `coterie pin` without a subcommand. */
import { Effect } from "effect"

import { printReport } from "../../../cli/print/output.ts"
import { OverridesApi } from "../api.ts"
import { OverridesReport } from "../responses.ts"
import { askOverrides, describePin } from "./drain.ts"

export const showPins = Effect.gen(function* () {
  const report = yield* askOverrides(OverridesApi, (agent) => agent.steering.steering())
  yield* printReport(OverridesReport, report, () =>
    report.pins.length === 0 ? ["nothing is pinned"] : report.pins.map(describePin)
  )
})
