import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { CallFailed, Heartbeats, PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, type Schema, type Scope } from "effect"

import { LeaderLease, LeaderNote, LeadershipLost, LeaseStore, StoreNote, VotersNote } from "../../src/index.ts"
import { layerSqlite } from "../../src/stores/sqlite/sqlite.ts"
import { LeaderNoteWorld, leaderNoteContract } from "../../src/testing/index.ts"
import { temporaryFolder } from "../support/temporaryFolder.ts"

/** Makes leaders with rising tokens, each of which loses its leadership to the next. */
const worldOf = (
  begin: (turn: number) => Effect.Effect<{ readonly note: LeaderNote["Service"]; readonly token: number }, unknown>
) => {
  let turn = 0
  return LeaderNoteWorld.of({
    nextLeader: Effect.gen(function* () {
      const own = ++turn
      const { note, token } = yield* begin(own)
      const lost = new LeadershipLost({ node: "a", term: token, leader: undefined })
      const lease = {
        term: token,
        token,
        check: Effect.suspend(() => (own === turn ? Effect.void : Effect.fail(lost))),
        remaining: Effect.sync(() => (own === turn ? Duration.infinity : Duration.zero))
      }
      return yield* Effect.provideService(note.open, LeaderLease, lease)
    }).pipe(Effect.orDie)
  })
}

const noteFrom = <E, R>(layer: Layer.Layer<LeaderNote, E, R>) =>
  Effect.map(Layer.build(layer), (context) => Context.get(context, LeaderNote))

const inMemory = Effect.map(noteFrom(LeaderNote.layerMemory), (note) =>
  worldOf((token) => Effect.succeed({ note, token }))
)

const besideLease = (store: Layer.Layer<LeaseStore, unknown>) =>
  Effect.gen(function* () {
    const leases = Context.get(yield* Layer.build(store), LeaseStore)
    const note = yield* noteFrom(StoreNote.layer().pipe(Layer.provide(Layer.succeed(LeaseStore, leases))))
    return worldOf(
      Effect.fnUntraced(function* (turn) {
        const from = yield* leases.read("leader")
        const claim = { from, holder: `n${turn}#1`, ttlMillis: 1000, epochMin: (from?.epoch ?? 0) + 1 }
        return { note, token: (yield* leases.takeOver("leader", claim)) ?? 0 }
      })
    )
  })

const voters = ["a", "b", "c"]
const hasCopy = (file: string) => existsSync(file) && JSON.parse(readFileSync(file, "utf8")).term > 0

/** Three voters that call each other without a network; `down` ones do not answer once each has a copy. */
const onVoters = Effect.fnUntraced(function* (folder: string, down: ReadonlySet<string> = new Set()) {
  const isAway = (voter: string) => down.has(voter) && voters.every((one) => hasCopy(join(folder, one, "note.json")))
  type Answer = (from: string, payload: Schema.Json) => Effect.Effect<Schema.Json>
  const answers = new Map<string, Answer>()
  const start = (self: string) =>
    noteFrom(
      VotersNote.layer({ file: join(folder, self, "note.json") }).pipe(
        Layer.provide(
          Layer.succeed(Heartbeats, {
            self,
            configured: voters,
            intervalMillis: 10
          } as unknown as Heartbeats["Service"])
        ),
        Layer.provide(
          Layer.succeed(PeerCalls, {
            addressOf: () => Effect.undefined,
            answer: (name, handler) => Effect.sync(() => void answers.set(`${self} ${name}`, handler)),
            call: (peer, { name, payload }) =>
              (isAway(peer) ? undefined : answers.get(`${peer} ${name}`))?.(self, payload) ??
              new CallFailed({ peer, name, kind: "timeout", detail: "down" })
          })
        )
      )
    )
  const nodes = yield* Effect.forEach(voters, start)
  return worldOf((turn) => Effect.succeed({ note: nodes[turn % 3] ?? assert.fail("no node"), token: 10 * turn }))
})

const worlds: Record<string, Effect.Effect<LeaderNoteWorld["Service"], unknown, Scope.Scope>> = {
  "in memory": inMemory,
  "beside a lease in memory": besideLease(LeaseStore.layerMemory),
  "beside a lease in a SQLite file": Effect.flatMap(temporaryFolder, (folder) =>
    besideLease(layerSqlite({ path: join(folder, "leases.db") }))
  ),
  "on the voters' disks": Effect.flatMap(temporaryFolder, (folder) => onVoters(folder)),
  "on the voters' disks, one of which is away": Effect.flatMap(temporaryFolder, (folder) =>
    onVoters(folder, new Set(["b"]))
  )
}

for (const [place, world] of Object.entries(worlds)) {
  describe(`LeaderNote ${place}`, () => {
    for (const { name, run } of leaderNoteContract) {
      it.live(name, () => Effect.flatMap(world, (made) => Effect.provideService(run, LeaderNoteWorld, made)))
    }
  })
}
