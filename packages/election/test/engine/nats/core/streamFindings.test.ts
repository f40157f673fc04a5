import { assert, it } from "@effect/vitest"

import { copyOn, levelsOf, surveyOf } from "../../../support/natsSurvey.ts"

it("calls it an outage, not a lack of servers, when each copy of a stream takes itself for the only one", () => {
  const survey = surveyOf(({ JSZ }) => {
    for (const report of JSZ) copyOn(report).cluster = { leader: report.server.name }
  })
  assert.deepStrictEqual(levelsOf(survey), ["outage nats.noRaftGroup  n1 n2 n3"])
})
