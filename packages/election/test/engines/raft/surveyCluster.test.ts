import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { Unavailable } from "../../../src/ConsensusGroups.ts"
import { clusterView } from "../../../src/engines/raft/core/clusterView.ts"
import { makeSurveyCluster } from "../../../src/engines/raft/surveyCluster.ts"

const ids = ["n1", "n2", "n3"]
const originOf = (id) => `http://${id}:4001`

/**
 * Like rqlite's, these nodes list a member's origin only while it runs. n3 is the local node, and dies just after its
 * first answer.
 */
const makeReader = () => {
  const running = new Set(ids)
  const stateAt = (origin) =>
    Effect.suspend(() => {
      const self = ids.find((id) => originOf(id) === origin)
      if (!running.has(self)) return Effect.fail(new Unavailable({ detail: "connect ECONNREFUSED" }))
      const members = ids.map((id) => ({
        id,
        name: id,
        isVoter: true,
        peerAddress: `${id}:4002`,
        origin: running.has(id) ? originOf(id) : undefined
      }))
      running.delete("n3")
      const log = { term: 1, committed: 1, applied: 1 }
      return Effect.succeed({ id: self, members, leader: "n1", log, links: new Map() })
    })
  return {
    local: originOf("n3"),
    ask: (origin, _timeout, follow) => Effect.tap(stateAt(origin), ({ id, members }) => follow(members, id)),
    askAgain: stateAt,
    isUnsure: (view) => view.running.length === 3,
    pollsAgainAtOnce: true
  }
}

it.live("a node that dies during the first survey is later asked at the address where it had answered", () =>
  Effect.gen(function* () {
    const survey = makeSurveyCluster(makeReader())({ timeout: Duration.seconds(60) })
    yield* survey
    const { origin, silence } = clusterView(yield* survey).members[2]
    assert.deepStrictEqual([origin, silence.cause], [originOf("n3"), "refused"])
  })
)
