/** When a replica counts as caught up. */
import { assert, it } from "@effect/vitest"

import { readingOf } from "../../../../src/engine/nats/core/readingOf.ts"
import { everyCopy, surveyOf } from "../../../support/natsSurvey.ts"
import { present } from "../../../support/present.ts"

it.each([
  ["under writes", "2100-01-01T00:00:00Z", [], "current"],
  ["without writes", "2020-01-01T00:00:00Z", [], "behind"],
  [
    "that fails its health check",
    "2100-01-01T00:00:00Z",
    [{ error: "JetStream stream 'APP > S' is not current: group node unhealthy" }],
    "behind"
  ]
])("judges a copy with a small lag %s", (_, last_ts, errors, expected) => {
  const { groups } = readingOf(
    surveyOf((answers) => {
      for (const { data } of answers.HEALTHZ) data.errors = errors
      everyCopy(({ cluster, state }) => {
        state.last_ts = last_ts
        for (const peer of cluster?.replicas ?? []) Object.assign(peer, { current: false, lag: 13 })
      })(answers)
    })
  )
  const { copies, leader } = present(groups.find(({ name }) => name === "S"))
  assert.deepStrictEqual(
    copies.flatMap(({ member, state }) => (member === leader ? [] : [state])),
    [expected, expected]
  )
})
