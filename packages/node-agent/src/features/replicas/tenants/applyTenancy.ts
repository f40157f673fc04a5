/**
 * Gives the host each replica's tenancy: before its first start, and whenever the node's record of the group's settings
 * changes.
 */
import type { Replica } from "@coterie/rebalancer"
import { Effect, Queue } from "effect"

import { warnOf } from "../../../hosting/replicaFailure.ts"
import { tenancyKey } from "../model/core/groupSettings.ts"
import { keyOf } from "../model/core/Named.ts"
import type { Tenancy } from "../model/records.ts"
import type { LocalNode, LocalReplicas } from "../node/localReplicas.ts"

type Means = Pick<LocalNode, "cas" | "host">

const configure = Effect.fnUntraced(function* (replica: Replica, tenancy: Tenancy, { cas, host }: Means) {
  const clientCaPem = tenancy.clientCa === undefined ? undefined : yield* cas.textOf(tenancy.clientCa)
  yield* host.configure(replica, { ...tenancy, clientCaPem })
})

export const configureNew = (replica: Replica, tenancy: Tenancy | undefined, means: Means) =>
  tenancyKey(tenancy) === "" ? Effect.void : configure(replica, tenancy ?? {}, means)

const pollsPerPruning = 100

/** Runs until the scope closes. Returns an effect that has it compare the records at once. */
export const followTenancies = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const due = yield* Queue.sliding<void>(1)
  const records = () => node.store.records().records ?? []
  const apply = Effect.gen(function* () {
    // The records of a group that is still growing have no settings yet.
    const wanted = new Map(
      records().flatMap((one) => (one.wanted === undefined ? [] : [[keyOf(one), one.tenancy ?? {}] as const]))
    )
    const changed = local.last().flatMap((replica) => {
      const tenancy = wanted.get(keyOf(replica))
      return tenancy === undefined || tenancyKey(tenancy) === tenancyKey(replica.tenancy) ? [] : { replica, tenancy }
    })
    for (const { replica, tenancy } of changed)
      yield* configure(replica, tenancy, node).pipe(
        Effect.catch(warnOf(`a replica of ${replica.group} lacks its group's settings`))
      )
    if (changed.length > 0) yield* Effect.ignore(local.list)
  })
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Queue.take(due), apply)))
  const wake = Effect.asVoid(Queue.offer(due, undefined))
  let polls = 0
  const prune = Effect.suspend(() =>
    ++polls % pollsPerPruning === 0
      ? Effect.ignore(node.cas.prune([...records(), ...local.last()].map(({ tenancy }) => tenancy?.clientCa)))
      : Effect.void
  )
  if (node.host.canFound) yield* local.afterEachPoll(Effect.andThen(wake, prune))
  return wake
})
