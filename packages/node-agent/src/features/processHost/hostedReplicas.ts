/** The set of this node's replicas, from `prepare` until `destroy`. */
import { formatHostPort } from "@coterie/membership/hostPort"
import type { ReplicaSpec } from "@coterie/rebalancer"
import { Effect, FiberMap, Semaphore } from "effect"

import { findPorts } from "./findPorts.ts"
import type { HostDirectory } from "./hostDirectory.ts"
import { sizeOf } from "./measure.ts"
import { isAlive } from "./processes.ts"
import { setAside } from "./removedReplicas.ts"
import { type HostParts, listenAddress, replicaHome } from "./replicaHome.ts"
import { keyOf, type ReplicaRecord } from "./replicaRecord.ts"
import { supervise, type Supervised } from "./supervise.ts"

type Named = Pick<ReplicaRecord, "group" | "name">

export interface Hosted extends Supervised {
  readonly sizeBytes: Effect.Effect<number, string>
}

export type HostedReplicas = Effect.Success<ReturnType<typeof hostedReplicas>>

/** Supervises them until the scope closes, and then leaves them running. `address` is the host that new replicas advertise. */
export const hostedReplicas = Effect.fnUntraced(function* (
  parts: HostParts,
  directory: HostDirectory,
  address: Effect.Effect<string, string>
) {
  const all = new Map<string, Hosted>()
  const watches = yield* FiberMap.make<string>()
  const turn = yield* Semaphore.make(1)
  const add = Effect.fnUntraced(function* (record: ReplicaRecord) {
    const one = yield* supervise(parts, replicaHome(parts, record))
    const sizeBytes = yield* Effect.cachedWithTTL(sizeOf(one.home.pathOf("data")), "2 seconds")
    all.set(keyOf(record), { ...one, sizeBytes })
    yield* FiberMap.run(watches, keyOf(record), one.watch)
  })
  yield* Effect.forEach(directory.records, add, { discard: true })

  const prepare = Effect.fnUntraced(function* (wanted: Named & { readonly spec: ReplicaSpec | undefined }) {
    const known = all.get(keyOf(wanted))?.home.record()
    if (known !== undefined && known.spec?.id === wanted.spec?.id) return known
    const problem =
      known === undefined
        ? (directory.unreadable.get(keyOf(wanted)) ?? nameProblem(wanted))
        : `${wanted.name} belongs to another group of the name ${wanted.group}`
    if (problem !== undefined) return yield* Effect.fail(problem)
    const held = [...all.values()].map(({ home }) => portOf(home.record()))
    const record = yield* newRecord(parts, wanted, yield* address, { held, used: directory.usedPorts() })
    yield* directory.noteUse(portOf(record))
    yield* replicaHome(parts, record).create
    yield* add(record)
    return record
  }, turn.withPermits(1))

  const destroy = Effect.fnUntraced(function* (replica: Named, isReplaced: boolean) {
    const one = all.get(keyOf(replica))
    if (one === undefined) return
    const { home } = one
    const remove = Effect.gen(function* () {
      if (all.get(keyOf(replica)) !== one) return
      const { hasHeldData, isFounding, process } = home.record()
      if (yield* isAlive(process)) return yield* Effect.fail(`${replica.name} is running; stop it first`)
      const hasData = !isFounding && (hasHeldData || (yield* Effect.orElseSucceed(home.hasData, () => true)))
      yield* setAside(parts.keys, home.directory, hasData ? (isReplaced ? "replaced" : "removed") : "empty")
      all.delete(keyOf(replica))
      yield* FiberMap.remove(watches, keyOf(replica))
      // The disk may be full. Then the ports only come up for reuse sooner.
      yield* Effect.ignore(turn.withPermit(directory.noteUse(portOf(home.record()))))
    })
    yield* one.exclusively(remove)
  })
  return { all: () => [...all.values()], find: (replica: Named) => all.get(keyOf(replica)), prepare, destroy }
})

const portOf = ({ url }: ReplicaRecord): number => Number(new URL(url).port)

/** The names come from other agents, and become parts of paths and flags. */
const nameProblem = ({ group, name, spec }: Named & Pick<ReplicaRecord, "spec">): string | undefined => {
  if (!/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(group))
    return "a group's name must be a DNS label: 1 to 63 lowercase letters, digits and hyphens"
  if (!/^[^\s,=]{1,160}$/.test(name)) return "a replica's name must not contain a space, a comma or ="
  return spec === undefined || /^\w[\w.-]*$/.test(spec.id)
    ? undefined
    : "a group's id must be letters and digits"
}

const newRecord = Effect.fnUntraced(function* (
  { engine, keys, profiles }: HostParts,
  wanted: Named & Pick<ReplicaRecord, "spec">,
  host: string,
  ports: Parameters<typeof findPorts>[2]
): Effect.fn.Return<ReplicaRecord, string> {
  const { flags } = yield* profiles.of(wanted)
  const port = yield* findPorts(keys.ports, listenAddress(keys, host), ports)
  return {
    schema: "hosted-replica/v1",
    ...wanted,
    url: `${engine.isSecure(flags) ? "https" : "http"}://${formatHostPort({ host, port })}`,
    peerAddress: formatHostPort({ host, port: port + 1 }),
    isFounding: false,
    hasHeldData: false
  }
})
