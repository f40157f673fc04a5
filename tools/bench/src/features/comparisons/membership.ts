/** All members of a cluster start in one process, on UDP over loopback, with encryption and the profile `lan`. */
import { ok } from "node:assert"
import { randomBytes } from "node:crypto"

import { Membership, SwimMembership } from "@coterie/membership"
import { joinCluster } from "@coterie/membership/joinCluster"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { freePorts } from "@coterie/tools-engines"
import { Context, Effect, Layer, Redacted, Schedule, Scope } from "effect"

import { Cluster } from "../../membership/Cluster.ts"
import { convergedAfter } from "../../membership/sightings.ts"
import { memberlist, type System } from "../../membership/systems.ts"
import type { Feature, Sample } from "../Comparison.ts"
import { scopedHandle } from "../scopedHandle.ts"
import { timeOnce } from "../timing.ts"

const key = randomBytes(32).toString("base64")

type Members = Effect.Effect<ReadonlyArray<{ readonly state: string }>>

/** Starts a member, and returns how to read its view. */
type Join = (
  member: { readonly cluster: string; readonly self: string; readonly seeds: ReadonlyArray<string> },
  port: number
) => Effect.Effect<Members, unknown, Scope.Scope>

const functions: Join = (member, port) =>
  Effect.map(
    scopedHandle(() => joinCluster({ ...member, port, keys: [key] })),
    (cluster) => Effect.sync(() => cluster.members())
  )

const layers: Join = (member, port) =>
  SwimMembership.layer({ ...member, keys: [Redacted.make(key)] }).pipe(
    Layer.provide(UdpTransport.layer({ host: "127.0.0.1", port })),
    Layer.build,
    Effect.map((services) => Context.get(services, Membership).members)
  )

/** As in memberlist's harness, the first member starts before the others, and the first three are the seeds. */
const startWith = (join: Join): Sample =>
  Effect.fnUntraced(function* ({ size }) {
    const [first = 0, ...others] = yield* Effect.promise(() => freePorts(size))
    const seeds = [first, ...others.slice(0, 2)].map((port) => `127.0.0.1:${port}`)
    // Each member takes about a second to leave.
    const scope = yield* Scope.fork(yield* Effect.scope, "parallel")
    const start = (port: number) => Scope.provide(join({ cluster: "bench", self: `n${port}`, seeds }, port), scope)
    const seesAll = (members: Effect.Success<Members>) =>
      members.filter(({ state }) => state === "alive").length === size
    const untilWhole = (view: Members) => Effect.repeat(view, { until: seesAll, schedule: Schedule.spaced(2) })
    return yield* timeOnce(
      Effect.gen(function* () {
        const views = [yield* start(first), ...(yield* Effect.forEach(others, start, { concurrency: size }))]
        yield* Effect.forEach(views, untilWhole)
      })
    )
  })

const startPeer = (system: System): Sample =>
  Effect.fnUntraced(function* ({ size }) {
    const cluster = yield* Effect.acquireRelease(
      Effect.promise(() =>
        Cluster.start({ system, nodes: size, profile: "lan", apart: false, sealed: true, paceMillis: 0 })
      ),
      (started) => Effect.promise(() => started.close())
    )
    // A member that misses the gossip about a join learns of it in a full sync, which memberlist makes every 30 s.
    ok(yield* Effect.promise(() => cluster.converged(100)), "the members do not see each other")
    return 1000 * convergedAfter(yield* Effect.promise(() => cluster.log()), size, cluster.startedAt)
  })

export const feature: Feature = Effect.gen(function* () {
  const peer = yield* Effect.promise(memberlist)
  return {
    start: {
      task: "time until N new members all see each other",
      size: 3,
      ours: { "async: `joinCluster`": startWith(functions), "Effect: `SwimMembership`": startWith(layers) },
      peer: {
        name: "hashicorp/memberlist, with its process's start",
        sample: typeof peer === "string" ? () => Effect.fail(peer) : startPeer(peer)
      }
    }
  }
})
