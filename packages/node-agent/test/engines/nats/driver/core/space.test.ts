import { assert, it } from "@effect/vitest"

import { replicaOn, readingOf, surveyOf } from "../natsSurvey.ts"

it.each([
  ["the leader", 0, 1, ["outage"]],
  ["one follower", 1, 2, ["problem"]],
  ["both followers", 1, 3, ["outage", "outage"]]
])("judges whether clients fail when %s of a stream has no storage left", (_, from, to, levels) => {
  const survey = surveyOf(({ JSZ }) => {
    const leads = (report: (typeof JSZ)[number]) => Number(replicaOn(report).cluster?.leader === report.server.name)
    for (const { data } of JSZ.toSorted((a, b) => leads(b) - leads(a)).slice(from, to))
      data.storage = 1.01 * data.config.max_storage
  })
  assert.deepStrictEqual(
    readingOf(survey).findings.map(({ level }) => level),
    levels
  )
})
