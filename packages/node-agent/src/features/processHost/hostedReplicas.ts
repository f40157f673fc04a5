/** The set of this node's replicas, from `prepare`, which gives each its ports, until `destroy`. */
import { createServer } from "node:net"

import { monotonicMillis } from "@coterie/membership"
import { formatHostPort } from "@coterie/membership/internal/hostPort"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import type { ReplicaSpec } from "@coterie/rebalancer"
import { Effect, FiberMap, Random, Scope, Semaphore } from "effect"

import { DiskUnavailable, Failed, Refused, type ReplicaFailure } from "../../hosting/replicaFailure.ts"
import { codeOf } from "../../system/attempt.ts"
import { candidatePairs } from "./core/ports.ts"
import type { HostDirectory } from "./directory/hostDirectory.ts"
import { sizeOf } from "./measure.ts"
import { isAlive } from "./processes.ts"
import { setAside } from "./removedReplicas.ts"
import { type HostParts, listenAddress, replicaHome } from "./replicaHome.ts"
import { keyOf, type ReplicaRecord } from "./replicaRecord.ts"
import { supervise, type Supervised } from "./supervise.ts"

type Named = Pick<ReplicaRecord, "group" | "name">

export interface Hosted extends Supervised {
  readonly sizeBytes: Effect.Effect<number, ReplicaFailure>
}

export type HostedReplicas = Effect.Success<ReturnType<typeof hostedReplicas>>

/**
 * Supervises them until the scope closes, and then leaves them running. `address` is the host that new replicas
 * advertise.
 */
export const hostedReplicas = Effect.fnUntraced(function* (
  parts: HostParts,
  address: Effect.Effect<string, ReplicaFailure>
) {
  const { add, all, drop, replace } = yield* supervisedSet(parts)
  const turn = yield* Semaphore.make(1)
  let opened: HostDirectory | undefined
  const openDirectory = Effect.flatMap(parts.disk.requireOpen, () =>
    opened === undefined
      ? Effect.fail(new DiskUnavailable({ message: `${parts.keys.directory} is not open` }))
      : Effect.succeed(opened)
  )

  const prepare = Effect.fnUntraced(function* (wanted: Named & { readonly spec: ReplicaSpec | undefined }) {
    const directory = yield* openDirectory
    const known = all.get(keyOf(wanted))?.home.record()
    if (known !== undefined && known.spec?.id === wanted.spec?.id) return known
    const problem =
      known === undefined
        ? (directory.unreadable.get(keyOf(wanted))?.message ?? nameProblem(wanted))
        : `${wanted.name} belongs to another group of the name ${wanted.group}`
    if (problem !== undefined) return yield* new Refused({ message: problem })
    const held = [...all.values()].map(({ home }) => portOf(home.record()))
    const { current, freed } = parts.reserved
    const used = [...freed().flatMap((port) => [port - 1, port]), ...directory.usedPorts()]
    const record = yield* newRecord(parts, wanted, yield* address, { held, reserved: current(), used })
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
      const directory = yield* openDirectory
      const { hasHeldData, isFounding, process } = home.record()
      if (yield* isAlive(process)) return yield* new Refused({ message: `${replica.name} is running; stop it first` })
      const hasData = !isFounding && (hasHeldData || (yield* Effect.orElseSucceed(home.hasData, () => true)))
      yield* setAside(parts.keys, home.directory, hasData ? (isReplaced ? "replaced" : "removed") : "empty")
      yield* drop(keyOf(replica))
      // The disk may be full. Then the ports only come up for reuse sooner.
      yield* Effect.ignore(turn.withPermit(directory.noteUse(portOf(home.record()))))
    })
    yield* one.exclusively(remove)
  })
  return {
    all: () => [...all.values()],
    find: (replica: Named) => all.get(keyOf(replica)),
    /** As `find`, but it fails for a replica that this node lacks. */
    known: (replica: Named) =>
      Effect.suspend(() => Effect.fromNullishOr(all.get(keyOf(replica)))).pipe(
        Effect.mapError(() => new Refused({ message: `this node has no replica ${replica.name} of ${replica.group}` }))
      ),
    unreadable: () => [...(opened?.unreadable.values() ?? [])],
    /** Takes the replicas of a directory that has appeared, or those that are remembered of a missing one. */
    load: (records: ReadonlyArray<ReplicaRecord>, directory?: HostDirectory) =>
      Effect.map(replace(records), () => void (opened = directory)),
    prepare,
    destroy
  }
})

const supervisedSet = Effect.fnUntraced(function* (parts: HostParts) {
  const all = new Map<string, Hosted>()
  const scope = yield* Effect.scope
  const polls = yield* FiberMap.make<string>()
  // One timer serves all replicas, and a poll that hangs delays no other.
  yield* Effect.gen(function* () {
    const now = yield* monotonicMillis
    for (const [key, one] of all)
      if (one.needsPoll(now)) yield* FiberMap.run(polls, key, one.poll, { onlyIfMissing: true })
  }).pipe(Effect.delay("500 millis"), Effect.forever, Effect.forkScoped)
  const add = Effect.fnUntraced(function* (record: ReplicaRecord) {
    const one = yield* Scope.provide(supervise(parts, replicaHome(parts, record)), scope)
    const { get: sizeBytes } = yield* makeSteadyCache(sizeOf(one.home.pathOf("data")), "2 seconds")
    all.set(keyOf(record), { ...one, sizeBytes })
    yield* FiberMap.run(polls, keyOf(record), one.poll)
  })
  const drop = (key: string) =>
    Effect.andThen(
      Effect.sync(() => all.delete(key)),
      FiberMap.remove(polls, key)
    )
  /** A replica that is running keeps its record, because nothing else could find its process. */
  const replace = Effect.fnUntraced(function* (records: ReadonlyArray<ReplicaRecord>) {
    const read = new Map(records.map((record) => [keyOf(record), record]))
    for (const [key, { home }] of all) {
      if (yield* isAlive(home.record().process)) continue
      const record = read.get(key)
      if (record === undefined) yield* drop(key)
      else home.load(record)
    }
    for (const [key, record] of read) if (!all.has(key)) yield* add(record)
  })
  return { all, add, drop, replace }
})

const portOf = ({ url }: ReplicaRecord): number => Number(new URL(url).port)

/** The names come from other agents, and become parts of paths and flags. */
const nameProblem = ({ group, name, spec }: Named & Pick<ReplicaRecord, "spec">): string | undefined => {
  if (!/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(group))
    return "a group's name must be a DNS label: 1 to 63 lowercase letters, digits and hyphens"
  if (!/^[^\s,=]{1,160}$/.test(name)) return "a replica's name must not contain a space, a comma or ="
  return spec === undefined || /^\w[\w.-]*$/.test(spec.id) ? undefined : "a group's id must be letters and digits"
}

const newRecord = Effect.fnUntraced(function* (
  { engine, keys, profiles }: HostParts,
  wanted: Named & Pick<ReplicaRecord, "spec">,
  host: string,
  ports: Parameters<typeof findPorts>[2]
): Effect.fn.Return<ReplicaRecord, ReplicaFailure> {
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

/** Finds two free ports in a row, and returns the first. `ip` is the address on which the replica will listen. */
const findPorts = Effect.fnUntraced(function* (range: string, ip: string, ports: Parameters<typeof candidatePairs>[1]) {
  // Groups take their ports from the top of the range.
  for (const port of candidatePairs(range, ports, (yield* Random.next) / 2))
    if ((yield* isFree(ip, port)) && (yield* isFree(ip, port + 1))) return port
  return yield* new Refused({ message: `the ports ${range} are all in use; widen replicas.host.ports` })
})

const isFree = (host: string, port: number) =>
  Effect.callback<boolean, ReplicaFailure>((resume) => {
    const server = createServer((socket) => socket.destroy())
    server.once("error", (cause) =>
      resume(
        codeOf(cause) === "EADDRINUSE"
          ? Effect.succeed(false)
          : Effect.fail(
              new Failed({
                message: `cannot listen on ${host} (${codeOf(cause)}); set replicas.host.address or replicas.host.listen`
              })
            )
      )
    )
    server.listen({ host, port }, () => server.close(() => resume(Effect.succeed(true))))
  })
