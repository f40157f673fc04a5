/** One agent of a test cluster: its configuration file, and one run from that file. */
import { join } from "node:path"

import { Election } from "@coterie/election"
import type { NodeId } from "@coterie/membership"
import { seedsMax } from "@coterie/membership/internal/core/clusterLimits"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { Clock, Context, Duration, Effect, Layer, Predicate } from "effect"
import type { HttpServer } from "effect/http"

import type { Feature } from "../Feature.ts"
import { Health } from "../Health.ts"
import type { Transports } from "../runtime/cluster/startCluster.ts"
import { drain } from "../runtime/drain.ts"
import { AgentElection } from "../runtime/election/AgentElection.ts"
import { makeReloader } from "../runtime/reload/makeReloader.ts"
import { Reloader } from "../runtime/reload/Reloader.ts"
import { agentLayer } from "../runtime/startAgent.ts"

interface Layout {
  readonly nodes: ReadonlyArray<NodeId>
  readonly voters?: ReadonlyArray<NodeId> | undefined
  readonly membership: "swim" | "heartbeats"
  readonly folder: string
}

type Keys = Readonly<Record<string, unknown>>

/** An address in the network in memory, of the form that the configuration demands. */
export const addressIn = ({ membership, nodes }: Layout, node: NodeId): string =>
  `${membership === "swim" ? "" : "http://"}127.0.0.1:${nodes.indexOf(node) + 1}`

/** Without keys, agents accept no drain from each other. */
const key = Buffer.alloc(32, "test cluster").toString("base64")

/** The test's keys, with the cluster's own addresses, keys and directories. */
export const testConfig = (layout: Layout, self: NodeId, given: Keys): Keys => {
  const { folder, nodes } = layout
  const section = (name: string): Keys => (Predicate.isObject(given[name]) ? given[name] : {})
  const isSwim = layout.membership === "swim"
  const voters = layout.voters ?? nodes.slice(0, 3)
  const peersOf = (ids: ReadonlyArray<NodeId>) => ids.map((id) => ({ id, address: addressIn(layout, id) }))
  const others = nodes.filter((id) => !voters.includes(id))
  const election = section("election")
  return {
    cluster: "test",
    ...given,
    node: { ...section("node"), id: self, stateFolder: folder, advertise: addressIn(layout, self) },
    api: undefined,
    peer: undefined,
    membership: {
      ...section("membership"),
      mode: isSwim ? "swim" : "heartbeat",
      peers: peersOf(isSwim ? voters : nodes),
      seeds: isSwim ? others.slice(0, seedsMax - voters.length).map((id) => addressIn(layout, id)) : undefined,
      keys: [key],
      keys_file: undefined,
      plaintext: undefined
    },
    election:
      election["strategy"] === "store"
        ? { ...election, store: `sqlite:${join(folder, "store.db")}`, store_file: undefined }
        : { ...(!isSwim && others.length > 0 && { voters }), ...election }
  }
}

interface TestAgent {
  readonly features: ReadonlyArray<Feature>
  readonly file: string
  readonly parts: Transports
  readonly apiServer: Layer.Layer<HttpServer.HttpServer>
  /** False at the end of the test, when no node remains to take the work over. */
  readonly shouldDrain: () => boolean
}

/** A real time of day has no fractions, and schemas rely on that. */
const wholeMillis = Layer.effect(
  Clock.Clock,
  Clock.clockWith((clock) =>
    Effect.succeed<Clock.Clock>({
      // oxlint-disable-next-line typescript/no-misused-spread -- a TestClock has its methods as own properties
      ...clock,
      sleep: (duration) => clock.sleep(Duration.millis(Math.ceil(Duration.toMillis(duration))))
    })
  )
)

/** The agent starts from its file, reloads it, and drains as the daemon does. */
export const testAgent = ({ apiServer, features, file, parts, shouldDrain }: TestAgent) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const { config, reloader } = yield* Effect.provide(
        makeReloader(features, { file, environment: {} }),
        NodeFileSystem.layer
      )
      const agent = yield* Layer.build(agentLayer(features, config, parts, apiServer)).pipe(
        Effect.provideService(Reloader, reloader)
      )
      const withdraw = Effect.timeoutOption(Effect.provide(drain, agent), config.drain.deadline)
      yield* Effect.addFinalizer(() =>
        Effect.andThen(shouldDrain() ? withdraw : Effect.void, Context.get(agent, Health).stop)
      )
      const { election } = Context.get(agent, AgentElection)
      // As for a feature, whether there is an `Election` shows only at run time.
      const elected =
        election === undefined ? Context.makeUnsafe<Election>(new Map()) : Context.make(Election, election)
      return Context.merge(elected, agent)
    })
  ).pipe(Layer.provideMerge(wholeMillis))
