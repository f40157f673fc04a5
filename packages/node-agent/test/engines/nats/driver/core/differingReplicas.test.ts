import { assert, it } from "@effect/vitest"

import { present } from "../../../../../../election/test/support/present.ts"
import {
  type Answers,
  replicaOn,
  everyReplica,
  idle,
  levelsOf,
  n2,
  old,
  recorded,
  readingOf,
  surveyOf
} from "../natsSurvey.ts"

it.for([
  [{}, true, "problem"],
  [{ deny_delete: true }, false, "problem"],
  [{}, false, "note"],
  [{ retention: "workqueue" }, true, "problem"],
  [{ max_age: 1e9 }, true, "problem"],
  [{ allow_msg_ttl: true }, true, "note"],
  [{ retention: "interest" }, false, undefined]
] as const)("judges a replica that lacks an earlier message (%j, idle: %s)", ([config, isIdle, level]) => {
  const { findings } = readingOf(
    surveyOf(
      everyReplica((replica) => {
        if (isIdle) idle(replica)
        Object.assign(replica.config, config)
        const isLeader = replica.cluster?.replicas?.every(({ name }) => name !== replica.cluster?.leader)
        Object.assign(replica.state, { last_seq: 9, messages: isLeader === true ? 9 : 8 })
      })
    )
  )
  assert.strictEqual(findings.find(({ code }) => code === "nats.copiesDiffer")?.level, level)
})

it.for([
  ["the gap is still there", { last_seq: 12, leader: 12, other: 11 }, "problem"],
  ["the leader has deleted the message too", { last_seq: 12, leader: 11, other: 11 }, "note"],
  ["clients go on deleting", { last_seq: 12, leader: 10, other: 9 }, "note"]
] as const)("polls again for a replica of a busy stream that lacks a message: %s", ([, then, level]) => {
  const surveyAt = ({ last_seq, leader, other }: Record<keyof typeof then, number>) =>
    surveyOf(
      everyReplica(({ cluster, state }) => {
        const isLeader = cluster?.replicas?.every(({ name }) => name !== cluster.leader)
        Object.assign(state, { last_seq, messages: isLeader === true ? leader : other })
      })
    )
  const { findings } = readingOf(surveyAt({ last_seq: 9, leader: 9, other: 8 }), surveyAt(then))
  assert.strictEqual(findings.find(({ code }) => code === "nats.copiesDiffer")?.level, level)
})

it.for(["workqueue", "max_age"])("only notes a difference while messages are being removed (%s)", (way) => {
  const { findings } = readingOf(
    surveyOf(({ JSZ }) => {
      for (const [index, report] of JSZ.entries()) {
        const replica = idle(replicaOn(report))
        Object.assign(replica.state, { first_seq: 1 + index, last_seq: 9, messages: 9 - index })
        Object.assign(replica.config, way === "max_age" ? { max_age: 1e9 } : { retention: way })
        const ack_floor = { stream_seq: 1, last_active: present(report.server.time) }
        replica.consumer_detail = [{ name: "C", cluster: present(replica.cluster), ack_floor }]
      }
    })
  )
  assert.strictEqual(findings.find(({ code }) => code === "nats.copiesDiffer")?.level, "note")
})

const leaderOfS = present(replicaOn(n2((JSON.parse(recorded) as Answers).JSZ)).cluster?.leader)
const follower = leaderOfS === "n3" ? "n2" : "n3"
/** Gives one server's replica another state than the rest. */
const withStates = (odd: string, own: object, rest: object, config: object = {}) =>
  surveyOf(({ JSZ }) => {
    for (const report of JSZ) {
      Object.assign(replicaOn(report).config, config)
      Object.assign(replicaOn(report).state, report.server.name === odd ? own : rest)
    }
  })

const queueAt = (first: number, own: number) => {
  const stateOf = (first_seq: number) => ({
    first_seq,
    last_seq: first + 9,
    messages: first + 10 - first_seq,
    first_ts: first_seq === 1 ? old.created : old.ts
  })
  return withStates(follower, stateOf(own), stateOf(first), { retention: "workqueue" })
}

it("names the leader if its replica is the short one", () => {
  const rest = { last_seq: 9, messages: 9, last_ts: old.ts }
  assert.deepStrictEqual(levelsOf(withStates(leaderOfS, { ...rest, last_seq: 0, messages: 0 }, rest)), [
    `problem nats.copiesDiffer copy ${leaderOfS}`
  ])
})

it.for([
  [1, [`problem nats.copiesDiffer copy ${follower}`]],
  [60, []]
] as const)("finds a replica of a busy work queue that keeps removed messages (first then: %i)", ([then, expected]) => {
  assert.deepStrictEqual(levelsOf(queueAt(50, 1), queueAt(60, then)), [...expected])
})
