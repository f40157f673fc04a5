import { readFile, writeFile } from "node:fs/promises"
import { join } from "node:path"

import type { Membership, PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, References, Schema, Scope } from "effect"

import { openHistoryFile } from "../../../../src/features/groups/history/historyFile.ts"
import { makeLeaderHistory } from "../../../../src/features/groups/history/LeaderHistory.ts"
import { HistoryReport } from "../../../../src/features/groups/responses.ts"
import { eager, startFleet } from "../../../cli/localityFleet.ts"
import { eventually } from "../../../swimFleet.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"

const alone = { members: Effect.succeed([]), self: "n1" } as unknown as Membership["Service"]
const silent = { answer: () => Effect.void } as unknown as PeerCalls["Service"]

/** An agent's history until `Scope.close`. */
const open = Effect.fnUntraced(function* (path: string) {
  const scope = yield* Scope.make()
  const history = yield* Effect.flatMap(openHistoryFile(path), (file) => makeLeaderHistory(silent, alone, file)).pipe(
    Scope.provide(scope)
  )
  return { ...history, close: Scope.close(scope, Exit.void) }
})

const change = { group: "default", from: "n1", to: "n2", term: 5, cause: { kind: "operator", who: "ann" } }

describe("the history of leaders", () => {
  it.live("is there again after all agents have stopped, with its times", () =>
    Effect.gen(function* () {
      const path = join(yield* temporaryFolder, "leaders.json")
      const first = yield* open(path)
      yield* first.record([change])
      const [before] = yield* first.all
      yield* first.close
      const second = yield* open(path)
      const [after, ...more] = yield* second.all
      assert.lengthOf(more, 0)
      assert.deepInclude(after, change)
      assert.closeTo(after?.atMillis ?? 0, before?.atMillis ?? -1000, 5)
      yield* second.close
    })
  )

  it.effect("dates a handover by an agent when it was made, not when it was seen", () =>
    Effect.gen(function* () {
      const { agentAt, looks, run } = yield* startFleet({ locality: eager })
      yield* looks(3)
      const decisions = yield* agentAt("far").locality?.recent ?? Effect.succeed([])
      const made = decisions.find(({ action }) => action._tag === "Transfer")
      assert.isDefined(made)
      const { out } = yield* run(["history", "db", "--json"])
      const { changes } = yield* Schema.decodeEffect(Schema.fromJsonString(HistoryReport))(out)
      assert.lengthOf(changes, 1, out)
      assert.deepInclude(changes[0], { from: "far", cause: { kind: "locality" } })
      assert.closeTo(Date.parse(changes[0]?.at ?? ""), Date.parse(made.at), 1000)
    })
  )

  it.live("begins anew where the file is damaged, or of a later release", () =>
    Effect.gen(function* () {
      const path = join(yield* temporaryFolder, "leaders.json")
      for (const text of ["", "{", '{"schema":"leaders/v2","changes":{}}']) {
        yield* Effect.promise(() => writeFile(path, text))
        const history = yield* open(path)
        assert.lengthOf(yield* history.all, 0, text)
        yield* history.record([change])
        yield* eventually(
          Effect.promise(() => readFile(path, "utf8")),
          (kept) => kept.includes('"leaders/v1"')
        )
        yield* history.close
      }
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
  )
})
