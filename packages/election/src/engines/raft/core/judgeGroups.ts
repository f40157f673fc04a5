/** Turns the surveys of a driver's clusters into a reading. */
import type { EngineReading } from "../../../EngineReading.ts"
import { applyRules } from "../../diagnosis/core/rule.ts"
import { mergeReadings } from "./mergeReadings.ts"
import { unreadable } from "./rules/unreadable.ts"

/** The survey of one cluster, or why there is none. */
export interface GroupSurvey<Survey> {
  readonly group: string
  readonly survey?: Survey
  readonly failure?: string
}

export interface RaftJudge<Survey> {
  /** The prefix of its codes. */
  readonly name: string
  readonly judge: (group: string, survey: Survey) => EngineReading
}

/** The reading of one cluster. */
export const judgeGroup = <Survey>(
  { judge, name }: RaftJudge<Survey>,
  { failure = "no answer", group, survey }: GroupSurvey<Survey>
): EngineReading => (survey === undefined ? unread(name, failure) : judge(group, survey))

/** One reading of all clusters, from theirs by group name. */
export const joinGroups = (readings: ReadonlyMap<string, EngineReading>): EngineReading => {
  const [only] = readings.values()
  return only !== undefined && readings.size === 1 ? only : mergeReadings(readings)
}

const unread = (engine: string, why: string): EngineReading => ({
  members: [],
  groups: [],
  unchecked: [],
  findings: applyRules([unreadable(engine)], why)
})
