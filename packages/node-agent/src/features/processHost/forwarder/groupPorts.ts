/**
 * Turns the ports that the feature `replicas` wants into the forwarder's routes, each to the current process of its
 * replica.
 */
import { isIP } from "node:net"
import { join } from "node:path"

import { monotonicMillisOf } from "@coterie/membership"
import type { GroupPort, Replica } from "@coterie/rebalancer"
import { Clock, Effect, Fiber, Schedule, Semaphore } from "effect"

import type { ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { hasOnlyIpv6 } from "../../../system/hasOnlyIpv6.ts"
import type { HostKeys } from "../config.ts"
import { portRange } from "../core/ports.ts"
import type { HostedReplicas } from "../hostedReplicas.ts"
import { isAlive, type ProcessId } from "../processes.ts"
import { dialAddress, type HostParts, listenAddress } from "../replicaHome.ts"
import { keyOf, type ReplicaRecord } from "../replicaRecord.ts"
import { controlForwarder } from "./controlForwarder.ts"
import type { Route, RouteState } from "./protocol.ts"

/** While all ports are open and nothing changes, the forwarder is asked this often. */
const heartbeatMillis = 3000

export type GroupPorts = Effect.Success<ReturnType<typeof groupPorts>>

export const groupPorts = Effect.fnUntraced(function* (
  parts: HostParts,
  replicas: HostedReplicas,
  address: Effect.Effect<string, ReplicaFailure>,
  stateDirectory: string
) {
  const forwarder = yield* controlForwarder(join(stateDirectory, "forwarder"))
  const addressOf = yield* portAddresses(parts.keys)
  const turn = yield* Semaphore.make(1)
  const scope = yield* Effect.scope
  const clock = yield* Clock.Clock
  const stopping = new Set<Replica>()
  /** The processes whose ports have been open, so they have had a leader. */
  const hasServed = new WeakSet<ProcessId>()
  /** Until it is known, a forwarder keeps the routes of the previous agent. */
  let wanted: ReadonlyArray<GroupPort> | undefined
  let states: ReadonlyArray<RouteState & Pick<GroupPort, "group" | "port">> = []
  let last = { text: "", pids: "", atMillis: -Infinity }
  const isSettled = () =>
    monotonicMillisOf(clock) - last.atMillis < heartbeatMillis &&
    states.every(({ isOpen }) => isOpen && forwarder.isConnected())
  const pidsNow = () => wanted?.map((port) => replicas.find(port)?.home.record().process?.pid).join() ?? ""
  const targetOf = Effect.fnUntraced(function* (port: GroupPort) {
    const record = replicas.find(port)?.home.record()
    if (record?.process === undefined) return []
    const { host, isHostGuessed } = yield* addressOf(new URL(record.url).hostname.replace(/^\[|]$/g, ""))
    const isStopping = [...stopping].some((one) => keyOf(one) === keyOf(port))
    const mayBeOld =
      port.lacksLeader === true && parts.engine.startsFromSnapshot === true && !hasServed.has(record.process)
    const action = mayBeOld && port.action === "open" ? "keep" : port.action
    const route = routeTo(record, host, { ...port, action: isStopping ? "close" : action }, parts)
    return [{ group: port.group, process: record.process, route: { ...route, isHostGuessed, pid: record.process.pid } }]
  })
  const update = Effect.gen(function* () {
    if (wanted === undefined) return
    const targets = (yield* Effect.forEach(wanted, targetOf)).flat()
    const text = JSON.stringify(targets)
    if (isSettled() && text === last.text) return
    last = { text, pids: pidsNow(), atMillis: monotonicMillisOf(clock) }
    const living = yield* Effect.filter(targets, ({ process }) => isAlive(process))
    const replies = yield* forwarder
      .send(living.map(({ route }) => route))
      .pipe(Effect.catch(({ message: problem }) => Effect.succeed(living.map(() => ({ isOpen: false, problem })))))
    states = living.map(({ group, route }, index) =>
      Object.assign({ group, port: route.listen.port, isOpen: false }, replies[index])
    )
    for (const [index, { process }] of living.entries()) if (replies[index]?.isOpen === true) hasServed.add(process)
  }).pipe(turn.withPermits(1))
  return {
    status: Effect.map(address, (host) => ({
      address: host,
      range: portRange(parts.keys.ports),
      ports: states
    })),
    isSteady: () => states.length === wanted?.length && isSettled() && pidsNow() === last.pids,
    forward: (ports: ReadonlyArray<GroupPort>) =>
      Effect.suspend(() => {
        wanted = ports
        return update
      }),
    /** Stops accepting before the work begins. A forwarder that hangs does not hold the work up. */
    closedDuring: <A>(replica: Replica, work: Effect.Effect<A, ReplicaFailure>) =>
      Effect.sync(() => stopping.add(replica)).pipe(
        Effect.andThen(Effect.forkIn(update, scope)),
        Effect.flatMap((closing) => Effect.timeoutOption(Fiber.await(closing), "1 second")),
        Effect.andThen(work),
        Effect.ensuring(Effect.sync(() => stopping.delete(replica)))
      )
  }
})

const routeTo = (
  { spec, url }: ReplicaRecord,
  host: string,
  { action, port, reopenAfterMillis }: Pick<Route, "action" | "reopenAfterMillis"> & Pick<GroupPort, "port">,
  { gate, keys }: HostParts
): Omit<Route, "pid"> => {
  const own = new URL(url)
  return {
    listen: { host, port },
    target: { host: dialAddress(keys, own.hostname), port: Number(own.port) },
    action: action === "open" && !gate.allows(spec) ? "keep" : action,
    reopenAfterMillis
  }
}

/**
 * Chooses the address on which the groups' ports listen. Returns a function of a replica's advertised host. For the
 * engines, 0.0.0.0 includes IPv6, but not for Node. So a name without an IPv4 address gets `::`. The first answer for a
 * name stands, because a change would end the connections. Until that answer arrives, the address is a guess.
 */
export const portAddresses = Effect.fnUntraced(function* (keys: HostKeys) {
  const scope = yield* Effect.scope
  const needsIpv6 = new Map<string, boolean | undefined>()
  return Effect.fnUntraced(function* (host: string) {
    if (keys.listen === undefined && host !== "localhost" && isIP(host) === 0 && !needsIpv6.has(host)) {
      needsIpv6.set(host, undefined)
      const lookup = Effect.retry(hasOnlyIpv6(host), Schedule.spaced("10 seconds"))
      const fiber = yield* Effect.forkIn(
        Effect.map(lookup, (found) => needsIpv6.set(host, found)),
        scope
      )
      yield* Effect.timeoutOption(Fiber.await(fiber), "1 second")
    }
    const answer = needsIpv6.get(host)
    return {
      host: answer === true ? "::" : listenAddress(keys, host),
      isHostGuessed: answer === undefined && needsIpv6.has(host)
    }
  })
})
