// Ends the wait for a lease whose holder is gone: node end-wait.ts STORE NAME
// Run it only when no old process is left. One that is merely cut off would run its shards beside their new owners.
import { LeaseStore, openStore } from "@coterie/election"
import { Effect, Layer } from "effect"

const [url, name] = process.argv.slice(2)
if (url === undefined || name === undefined) throw new Error("usage: node end-wait.ts STORE NAME")

const endWait = Effect.gen(function* () {
  const store = yield* LeaseStore
  const from = yield* store.read(name)
  if (from === undefined) return `the store has no lease ${name}; restart one process`
  // A holder that renews meanwhile keeps its lease.
  yield* Effect.sleep("6 seconds")
  const holder = from.holder ?? "operator"
  // Redis would wait out a holder that it may have forgotten. The cover says that there is none.
  const cover = { untilMillis: Infinity, ttlMillis: 0 }
  const epoch = yield* store.takeOver(name, {
    from,
    holder,
    cover,
    epochMin: from.epoch + 1,
    ttlMillis: 1000
  })
  if (epoch === undefined)
    return yield* Effect.die(new Error(`the lease ${name} is in use; nothing was changed`))
  yield* store.release(name, { holder, epoch })
  return `the lease ${name} is free`
})

console.log(await Effect.runPromise(Effect.provide(endWait, Layer.unwrap(openStore(url)))))
