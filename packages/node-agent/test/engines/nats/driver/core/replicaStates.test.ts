/** When a replica counts as caught up. */
import { assert, it } from "@effect/vitest"

import { present } from "../../../../../../election/test/support/present.ts"
import { type Answers, everyReplica, old, readingOf, surveyOf } from "../natsSurvey.ts"

const lately = "2100-01-01T00:00:00Z"
const longAgo = "2020-01-01T00:00:00Z"

const lag = (peer: object) => Object.assign(peer, { current: false, lag: 13 })

/** The states of a group's followers, each of which lags by 13 entries. */
const followersOf = (group: string, error: string | undefined, change?: (answers: Answers) => void) => {
  const { groups } = readingOf(
    surveyOf((answers) => {
      for (const { data } of answers.HEALTHZ) data.errors = error === undefined ? [] : [{ error }]
      everyReplica(({ cluster }) => cluster?.replicas?.forEach(lag))(answers)
      for (const { data } of answers.JSZ) data.meta_cluster?.replicas?.forEach(lag)
      change?.(answers)
    })
  )
  const { copies, leader } = present(groups.find(({ name }) => name === group))
  return copies.flatMap(({ member, state }) => (member === leader ? [] : [state]))
}

it.each([
  ["under writes", lately, undefined, "current"],
  ["without writes", longAgo, undefined, "behind"],
  ["that fails its health check", lately, "JetStream stream 'APP > S' is not current: group node unhealthy", "behind"],
  [
    "beside a consumer that fails it",
    lately,
    "JetStream consumer 'APP > T > S' is not current: group node unhealthy",
    "current"
  ]
])("judges a stream's replica with a small lag %s", (_, last_ts, error, expected) => {
  const written = everyReplica(({ state }) => (state.last_ts = last_ts))
  assert.deepStrictEqual(followersOf("S", error, written), [expected, expected])
})

it.each([
  ["during deliveries", lately, undefined, "current"],
  ["at rest", longAgo, undefined, "behind"],
  [
    "that fails its health check",
    lately,
    "JetStream consumer 'APP > S > C' is not current: group node unhealthy",
    "behind"
  ]
])("judges a consumer's replica with a small lag %s", (_, last_active, error, expected) => {
  const consumed = everyReplica((replica) => {
    const delivered = { stream_seq: 0, last_active }
    replica.consumer_detail = [{ ...old, name: "C", cluster: present(replica.cluster), delivered }]
  })
  assert.deepStrictEqual(followersOf("S/C", error, consumed), [expected, expected])
})

it.each([
  ["that passes its health check", undefined, "current"],
  ["that fails its health check", "JetStream is not current with the meta leader", "behind"]
])("judges a member of the meta group with a small lag %s", (_, error, expected) => {
  assert.deepStrictEqual(followersOf("meta", error), [expected, expected])
})
