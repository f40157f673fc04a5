/** Contends in the election that its argument describes, tells its parent what it sees, and misbehaves on request. */
import { openSync } from "node:fs"

import { Context, Effect, Exit, Layer, Logger, Scope, Stream } from "effect"

import { Election } from "../../src/Election.ts"
import { openJobs } from "../../src/jobs.ts"
import { electionAt } from "../../src/lead/electionAt.ts"

const { job, ...options } = JSON.parse(process.argv[2])
const tell = (news) => process.send({ ...news, atMillis: performance.now() })
const scope = Scope.makeUnsafe()
let canRelease = true

const requests = {
  block: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
  exhaust: () => {
    try {
      for (;;) openSync("/dev/null", "r")
    } catch ({ code }) {
      tell({ exhausted: code })
    }
  },
  close: async () => {
    canRelease = false
    await Effect.runPromise(Scope.close(scope, Exit.void))
    tell({ closed: true })
  }
}
process.on("message", (request: string) => void requests[request]()).on("disconnect", () => process.exit())

const watched = (store) => ({
  ...store,
  takeOver: (name, claim) => (tell({ holder: claim.holder }), store.takeOver(name, claim)),
  read: (name) => Effect.tap(store.read(name), (lease) => Effect.sync(() => tell({ read: lease?.holder ?? null }))),
  release: (name, by) => (canRelease ? store.release(name, by) : Effect.succeed(false))
})

tell({ loaded: true })
if (job === undefined) {
  const election = Layer.provide(electionAt(options, watched), Logger.layer([]))
  const { changes, self } = Context.get(await Effect.runPromise(Layer.buildWithScope(election, scope)), Election)
  Effect.runFork(
    Stream.runForEach(changes, ({ leader, term }) => Effect.sync(() => tell({ leader, leads: leader === self, term })))
  )
} else {
  const jobs = await openJobs({ ...options, name: "app" })
  await jobs.runOnce(
    { name: job, period: "1h", now: true },
    ({ token }) => new Promise(() => tell({ leads: true, term: token }))
  )
}
