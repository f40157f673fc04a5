/** What the diagnosis says about a read-only node, n3, before it gets a vote. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { judgeRqlite } from "../../../../src/engines/rqlite/core/judgeRqlite.ts"
import { stateOf } from "../../../../src/engines/rqlite/core/stateOf.ts"
import { decodeCounters, decodeNodes, decodeStatus } from "../../../../src/engines/rqlite/replies.ts"
import { recorded, surveyOf } from "../../../support/inspections.ts"

const [status = "", nodes = "", vars = ""] = recorded("rqlite-8")
const leader = stateOf(
  Effect.runSync(decodeStatus("", status)),
  Effect.runSync(decodeNodes(nodes)),
  Effect.runSync(decodeCounters(vars))
)
const members = leader.members.map((member) => Object.assign({}, member, { isVoter: member.id !== "n3" }))
const looks = { count: 4, withNewErrors: 0 }

const read = (changes) =>
  judgeRqlite(
    "default",
    surveyOf(members, ({ id, peerAddress }) => ({ ...leader, id, peerAddress, members, looks }), changes)
  )

const withForeignKeys = (state) => ({ ...state, health: { ...state.health, hasForeignKeys: true } })
const withFlags = (flags) => (state) => ({ ...state, counters: { ...state.counters, flags } })
const [plain, withBackups, withCdc] = [{}, { "auto-backup": "set" }, { "cdc-config": "set" }].map(withFlags)

it.for([
  ["-fk", { n3: withForeignKeys }, ["-fk"]],
  ["-fk, as one voter has it", { n2: withForeignKeys, n3: withForeignKeys }, undefined],
  ["no backups", { n1: withBackups, n2: withBackups, n3: plain }, ["-auto-backup"]],
  ["backups of its own", { n1: plain, n2: plain, n3: withBackups }, undefined],
  ["no -cdc-config", { n1: withCdc, n2: withCdc, n3: plain }, undefined]
])("says whether a node with $0 differs in what matters", ([, changes, expected]) =>
  assert.deepStrictEqual(
    read(changes).groups[0]?.copies.map(({ differsIn }) => differsIn),
    [undefined, undefined, expected]
  )
)

/** A node whose database had from `min` to `max` pages while it applied ten entries. */
const written =
  (min: number, max: number, from = 40) =>
  (state, look) => {
    const index = look === "first" ? from : from + 10
    return {
      ...state,
      log: { term: 2, committed: index, applied: index },
      health: { ...state.health, committed: index, fsmIndex: index, lastLogIndex: index },
      pages: { min, max }
    }
  }

it.for([
  ["is smaller throughout", written(100, 150), [["rqlite.diverged", "n3"]]],
  ["passes through the same sizes", written(700, 920), []],
  ["is smaller at an earlier part of the log", written(100, 150, 30), []]
])("under constant writes, judges a database that $0", ([, n3, expected]) => {
  const { findings } = read({ n1: written(900, 950), n2: written(910, 960), n3 })
  assert.deepStrictEqual(
    findings.filter(({ impairs }) => impairs === "copy").map((one) => [one.code].concat(one.members)),
    expected
  )
})
