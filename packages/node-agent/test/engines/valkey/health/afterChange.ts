/** What the diagnosis says about a recorded cluster that a test has changed. */
import { sentenceOf } from "../../../../src/core/sentencesOf.ts"
import { diagnose } from "../../../../src/engines/core/diagnose.ts"
import { clusterReading } from "../../../../src/engines/valkey/driver/valkey.ts"
import { type Recorded, recorded } from "./recorded.ts"

/** Changes a recorded cluster. */
export type Change = (cluster: Recorded, isLater: boolean) => void

/** Two surveys in a row, with the same change. */
export const readingAfter = (change: Change, make?: "redis-7.0.15") => {
  const earlier = recorded(make)
  const later = recorded(make)
  change(earlier, false)
  change(later, true)
  return clusterReading({ ...later.survey, earlier: earlier.survey })
}

/** One line for each finding. Most changes give one server a setting of its own, so the notes about that are left out. */
export const findingsAfter = (change: Change, make?: "redis-7.0.15") =>
  diagnose(readingAfter(change, make))
    .findings.filter(({ code }) => !code.endsWith(".singlePointOfFailure"))
    .filter(({ code, level }) => code !== "valkey.settingsDiffer" || level !== "note")
    .map((finding) => `${finding.level} ${finding.code}: ${sentenceOf(finding)}`)
    .join("\n")

/** These servers no longer list `a2`. */
export const forgetsA2 = (cluster: Recorded, ...ids: ReadonlyArray<string>) => {
  for (const { answer, id } of cluster.survey.servers)
    answer.nodes = answer.nodes.filter((node) => node.id !== "a2" || !ids.includes(id))
}
