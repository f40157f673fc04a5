import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { clusterView } from "../../../src/engines/raft/core/clusterView.ts"
import { askData } from "../../../src/engines/rqlite/askData.ts"
import { judgeRqlite } from "../../../src/engines/rqlite/core/judgeRqlite.ts"
import { stateOf } from "../../../src/engines/rqlite/core/stateOf.ts"
import { decodeCounters, decodeNodes, decodeStatus } from "../../../src/engines/rqlite/replies.ts"
import { recorded, surveyOf } from "../../support/inspections.ts"

const [statusBody, nodesBody] = recorded("rqlite-10")
const status = Effect.runSync(decodeStatus("", statusBody))
const leader = stateOf(status, Effect.runSync(decodeNodes(nodesBody)), undefined)
const survey = surveyOf(leader.members, ({ id, peerAddress }) => ({ ...leader, id, peerAddress }), {})
const n3 = leader.members.find(({ id }) => id === "n3").origin

/** The nodes refuse `PRAGMA quick_check`, as from 10.11.2 on. `countAtN3` is what n3 answers to a count. */
const inspect = Effect.fnUntraced(function* (countAtN3: object, isFileDamaged?: Parameters<typeof askData>[3]) {
  const resultOf = (origin: string, sql: string) => {
    if (sql.includes("quick_check")) return { error: "not authorized" }
    if (sql.includes("pragma_table_info")) return { values: [["orders", "id", null, null, null]] }
    return origin === n3 ? countAtN3 : { values: [[1]] }
  }
  const source = {
    status: () => Effect.succeed(status),
    query: (origin, sql) => Effect.succeed(JSON.stringify({ results: [resultOf(origin, sql)] }))
  }
  const data = yield* askData(source, clusterView(survey), Duration.minutes(1), isFileDamaged)
  const { findings, unchecked } = judgeRqlite("default", { ...survey, data })
  return {
    found: findings.flatMap(({ code, evidence, members }) =>
      evidence ? [code, members.join(), evidence.witnesses.join()].join(" ") : []
    ),
    isFileUnchecked: unchecked.some(({ what }) => what.includes("is corrupt"))
  }
})

it.live("compares the rows of nodes that refuse to check their files, and lists the files as unchecked", () =>
  Effect.map(inspect({ values: [[0]] }), (result) =>
    assert.deepStrictEqual(result, { found: ["rqlite.diverged n3 n1,n2"], isFileUnchecked: true })
  )
)

it.live("reports the damage that a count meets", () =>
  Effect.map(inspect({ error: "database disk image is malformed" }), ({ found }) =>
    assert.deepStrictEqual(found, ["rqlite.corrupt n3 "])
  )
)

it.live("takes a host's verdict on each file", () =>
  Effect.map(
    inspect({ values: [[1]] }, (member) => Effect.succeed(member === "n2")),
    (result) => assert.deepStrictEqual(result, { found: ["rqlite.corrupt n2 n1,n3"], isFileUnchecked: false })
  )
)

it("compares -auth by the status of nodes that show no command line, and lists the other flags as unchecked", () => {
  const reply = JSON.parse(statusBody)
  const counters = Effect.runSync(decodeCounters('{"db":{"execution_errors":0},"store":{}}'))
  const stateAt = ({ id, peerAddress }) => {
    const body = JSON.stringify({ ...reply, http: { ...reply.http, auth: id === "n3" ? "disabled" : "enabled" } })
    return { ...leader, id, peerAddress, counters, health: Effect.runSync(decodeStatus("", body)).health }
  }
  const { findings, unchecked } = judgeRqlite("default", surveyOf(leader.members, stateAt, {}))
  assert.deepInclude(findings[0], { code: "rqlite.settingsDiffer", subject: "-auth", members: ["n3"] })
  assert.include(unchecked.map(({ what }) => what).join(), "-raft-cluster-remove-shutdown")
})
