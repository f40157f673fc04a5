import type { EngineReading } from "@coterie/election"
import { Effect } from "effect"

import { judgePolls } from "../../src/direct/survey/judgePolls.ts"
import { reportOf } from "../../src/features/check/reportOf.ts"

/** The report and the view that `check` makes of one reading. `groups` stand for what it measured. */
export const checked = (
  reading: EngineReading,
  { groups = [], isVerbose = false, muted = [], section, without = [] } = {}
) => {
  const judgement = { ...judgePolls([{ reading }], { kind: { title: "e" }, url: "u", muted }), groups }
  const recording = { engine: "e", url: "u" }
  const report = Effect.runSync(reportOf({ judgement, recording, section, title: "e" }, without))
  return { report, view: { reading, section, title: "e", isVerbose } }
}
