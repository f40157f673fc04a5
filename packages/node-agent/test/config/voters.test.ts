import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { manyVotersNotice } from "../../src/config/voters.ts"
import { configFrom } from "../AgentConfig.ts"

const noticeOf = (count: number, election: object = {}) => {
  const peers = Array.from({ length: count }, (_, index) => ({
    id: `n${index}`,
    address: `http://127.0.0.1:${7481 + index}`
  }))
  const settings = { cluster: "test", node: { id: "n0" }, membership: { mode: "heartbeat", peers }, election }
  return Effect.map(configFrom(settings), manyVotersNotice)
}

describe("a long list on heartbeats", () => {
  it.effect("is told what it costs, and what helps", () =>
    Effect.gen(function* () {
      assert.match(yield* noticeOf(11), /each of its 10 peers .* name three or five election.voters/)
      assert.match(yield* noticeOf(11, { strategy: "none" }), /use SWIM$/)
    })
  )

  it.effect("gets no notice with named voters, or with nine peers", () =>
    Effect.gen(function* () {
      assert.isUndefined(yield* noticeOf(11, { voters: ["n0", "n1", "n2"] }))
      assert.isUndefined(yield* noticeOf(10))
    })
  )
})
