import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"

import { TimedOut, Unavailable } from "../../../src/ConsensusGroups.ts"
import { LeaseStoreError } from "../../../src/stores/LeaseStore.ts"
import { makeStoreReporter } from "../../../src/strategies/lease/leaseElectionMetrics.ts"

const unavailable = (detail: string) => new Unavailable({ detail })

it.effect.each([
  ["postgres", new TimedOut({ afterMillis: 1333 }), true],
  ["postgres", unavailable("query_wait_timeout"), true],
  ["postgres", unavailable("no more connections allowed (max_client_conn)"), true],
  ["postgres", unavailable("sorry, too many clients already"), true],
  ["postgres", unavailable("connect ECONNREFUSED 127.0.0.1:5432"), false],
  ["etcd", new TimedOut({ afterMillis: 1333 }), false]
] as const)("a failed call names the pool only where that is a likely cause: %#", ([store, reason, namesPool]) =>
  Effect.gen(function* () {
    const logged: Array<unknown> = []
    yield* makeStoreReporter(`${store} ${reason.message}`, 4000)
      .failed(new LeaseStoreError({ store, operation: "renew", reason }))
      .pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => void logged.push(message))])))
    assert.lengthOf(logged, 1)
    assert.strictEqual(JSON.stringify(logged).includes("PgBouncer"), namesPool)
  })
)
