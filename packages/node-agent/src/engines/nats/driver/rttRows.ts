/**
 * Round trips between the servers of a cluster, which their routes measure by pings at least every 30 s. The local
 * server is asked first, then every one that it has a route to. Needs the system account.
 */
import { type RttRows, Unsupported } from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { Duration, Effect, Result } from "effect"

import { askFor, type Driver, readGroup, reasoned } from "./driver.ts"
import { decodeRoutes, type RoutesReading } from "./replies.ts"

/** Servers asked at a time. */
const concurrency = 16

/** Reads the rows of the servers that hold the group; a server that does not answer is left out. */
export const rttRows = (driver: Driver, group: string): Effect.Effect<RttRows, Reason> =>
  Effect.gen(function* () {
    if (driver.options.system === undefined) {
      return yield* new Unsupported({ detail: "round trips of routes need the system account" })
    }
    const { status } = yield* readGroup(driver, group)
    const { server_id: localId } = yield* reasoned(driver.client.local)
    const routesOf = (serverId: string) => askFor(driver, { _tag: "Routes", serverId }, decodeRoutes)
    const local = yield* routesOf(localId)
    const others = yield* Effect.forEach(local.routes.keys(), (id) => Effect.result(routesOf(id)), { concurrency })
    const readings = [local, ...others.filter(Result.isSuccess).map(({ success }) => success)]
    const names = new Map(readings.map(({ server }) => [server.id, server.name]))
    const replicas = new Set(status.voters.map(({ id }) => id))
    return new Map(
      readings
        .filter(({ server }) => replicas.has(server.name))
        .map(({ routes, server }) => [server.name, rowOf(routes, names, replicas)])
    )
  })

const rowOf = (
  routes: RoutesReading["routes"],
  names: ReadonlyMap<string, string>,
  replicas: ReadonlySet<string>
): ReadonlyMap<string, Duration.Duration> =>
  new Map(
    [...routes].flatMap(([id, millis]) => {
      const name = names.get(id)
      return name === undefined || millis === undefined || !replicas.has(name)
        ? []
        : [[name, Duration.millis(millis)] as const]
    })
  )
