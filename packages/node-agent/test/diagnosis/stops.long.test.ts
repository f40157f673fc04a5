/** On every recording, "may this stop?" has one answer, whichever command asks. */
import { Effect } from "effect"
import { assert, describe, it } from "vitest"

import { answerStop } from "../../src/engines/core/answerStop.ts"
import { afterHandOvers } from "../../src/engines/core/leadership.ts"
import { reportOf } from "../../src/features/check/reportOf.ts"
import { newFaults } from "../../src/features/restart/core/newFaults.ts"
import { nextStep } from "../../src/features/restart/core/nextStep.ts"
import { combineReadings, nodesOf } from "../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../src/features/restart/core/requestOf.ts"
import { casesOf, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const okToStop = (reading, selection) =>
  answerStop([{ name: "engine", reading }], { nodes: [], hosts: [], zones: [], ...selection })

const viewOf = (reading) => ({
  reading,
  nodes: nodesOf(reading),
  draining: [],
  chooserOf: () => "we" as const
})

/** The reading on which `restart` would run its command for this node, if it would. */
const readingAtRun = (first, node: string, by: "node" | "host") => {
  let view = viewOf(combineReadings([{ name: "engine", reading: first }]))
  const request = requestOf({ by, allowsDowntime: false, acceptsLoss: false }, { done: [], left: [node] }, view)
  for (;;) {
    const step = nextStep(request, view)
    if (step._tag === "Begin") Object.assign(request, { turn: step.turn })
    else if (step._tag === "HandOver") view = viewOf(afterHandOvers(view.reading, step.moves))
    else return step._tag === "Run" ? view.reading : undefined
  }
}

it.each([
  ["etcd", "etcd.forcedCluster", true],
  ["etcd", "etcd.noSpace", true],
  ["etcd", "etcd.diverged", false],
  ["etcd", "group.noQuorum", false],
  ["rqlite", "rqlite.walLost", false],
  ["valkey", "valkey.userDiffers", true]
])("%s: whether --ignore %s lets further members stop: %s", async (engine, code, isWaived) => {
  const suite = suites.find(({ folders }) => folders[0] === engine)
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const cases = judged.filter(({ diagnosis }) => diagnosis.findings.some((one) => one.code === code))
  const changes = cases.flatMap(({ reading }) =>
    reading.members.filter(
      ({ name }) =>
        okToStop(reading, { nodes: [name], ignored: [code] }).isOk !== okToStop(reading, { nodes: [name] }).isOk
    )
  )
  assert.isNotEmpty(cases)
  assert.strictEqual(changes.length > 0, isWaived)
})

it("a NATS certificate that expires blocks no stop, but a restart that rolls one out takes it for new", async () => {
  const suite = suites.find(({ folders }) => folders[0] === "nats")
  const judged = await Promise.all(casesOf(suite).map(({ recording }) => judge(suite, recording)))
  const { reading } = judged.find((one) => one.reading.findings.some(({ code }) => code === "nats.certificateExpires"))
  assert.isTrue(okToStop(reading, { nodes: ["n1"] }).isOk)
  const request = requestOf({ by: "node" }, { done: [], left: ["n2"] }, viewOf({ ...reading, findings: [] }))
  assert.match(JSON.stringify(newFaults(request, reading)), /the certificate of n2/)
})

for (const suite of suites)
  describe(`${suite.folders.join(" and ")}:`, () => {
    it("ok-to-stop and check --without agree, and restart runs its command only where they say yes", async () => {
      let runCount = 0
      for (const { name, recording } of casesOf(suite)) {
        const judgement = await judge(suite, recording)
        for (const { host, name: node } of nodesOf(judgement.reading)) {
          const checked = await Effect.runPromise(
            reportOf({ judgement, recording, section: undefined, title: "engine" }, [node])
          )
          assert.deepStrictEqual(checked.okToStop, okToStop(judgement.reading, { nodes: [node] }), `${name}, ${node}`)
          for (const [by, selection] of [
            ["node", { nodes: [node] }],
            ["host", { hosts: [host] }]
          ] as const) {
            const reading = readingAtRun(judgement.reading, node, by)
            if (reading === undefined) continue
            runCount++
            assert.deepStrictEqual(okToStop(reading, selection).reasons, [], `${name}, ${node} by ${by}`)
          }
        }
      }
      assert.isAbove(runCount, 0)
    })
  })
