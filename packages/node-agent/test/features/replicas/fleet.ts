/**
 * Agents with the feature `replicas` in this process, on a platform in memory. By default `n1` alone votes among the
 * agents, so it coordinates.
 */
import { rmSync } from "node:fs"

import { PeerCalls } from "@coterie/membership"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Layer, References, Runtime, Schedule, Scope } from "effect"

import { commandLine } from "../../../src/commandLine/commandLine.ts"
import { ApiServer, makeAgent } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { decommission } from "../../../src/features/decommission/feature.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { Overrides } from "../../../src/features/drain/Overrides.ts"
import { Turns } from "../../../src/features/drain/Turns.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { okToStop } from "../../../src/features/okToStop/feature.ts"
import { Replicas, replicas } from "../../../src/features/replicas/feature.ts"
import { restart } from "../../../src/features/restart/feature.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { makeMemoryPlatform } from "./memoryPlatform.ts"

const root = commandLine([drain, groups, replicas, decommission])
const addressOf = (id: string) => `127.0.0.1:${id.slice(1)}`
const everybody = ["n1", "n2", "n3", "n4", "n5", "n6"]

export const quickly = <A, E>(test: Effect.Effect<A, E, Scope.Scope>) =>
  withVirtualTime(test).pipe(Effect.provideService(References.MinimumLogLevel, "None"))

/** Polls for two minutes of virtual time, and then fails with the last value. */
export const until = Effect.fnUntraced(function* <A>(poll: Effect.Effect<A>, satisfies: (value: A) => boolean) {
  const schedule = Schedule.upTo(Schedule.spaced("500 millis"), { duration: "2 minutes" })
  let last = yield* poll
  const again = Effect.map(poll, (value) => satisfies((last = value)))
  if (!satisfies(last)) yield* Effect.repeat(again, { schedule, until: (isSatisfied) => isSatisfied })
  assert.isTrue(satisfies(last), typeof last === "string" ? last : JSON.stringify(last))
  return last
})

export const makeFleet = Effect.fnUntraced(function* (
  joinsAs: "learner" | "voter",
  settings = {},
  hasKeys = true,
  voters = ["n1"]
) {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const together = yield* stopTogether
  const trust = hasKeys ? { keys: [newSwimKey()] } : { plaintext: true }
  const platform = makeMemoryPlatform(joinsAs)
  const agents = new Map<
    string,
    { services: Context.Context<ApiServer | Overrides | PeerCalls | Replicas | Turns>; scope: Scope.Scope }
  >()
  const start = Effect.fnUntraced(function* (id: string, node = {}, features = [], { membership, ...sections } = {}) {
    const program = makeAgent([
      drain,
      groups,
      platform.featureFor(id),
      replicas,
      decommission,
      okToStop,
      restart,
      ...features
    ])
    const config = yield* program.configFrom({
      cluster: "test",
      node: { id, stateFolder, ...node },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: {
        mode: "swim",
        seeds: [addressOf("n1"), addressOf("n2")],
        ...trust,
        deadAfter: "5s",
        ...membership
      },
      election: { voters },
      backend: { kind: "memory" },
      decommission: { enabled: hasKeys },
      replicas: { mode: "act", interval: "2s", replaceAfter: "20s", hostTimeout: "2s", ...settings },
      ...sections
    })
    const layer = program.layer(config, { swimTransport: network.layer(addressOf(id)) })
    agents.set(id, yield* together(Effect.all({ services: Layer.build(layer), scope: Effect.scope })))
  })
  const urlOf = (id: string) => Context.get(agents.get(id).services, ApiServer).url
  const send = (method: string, body: object) =>
    Effect.promise(async () => {
      const response = await fetch(`${urlOf("n1")}/v1/restart`, {
        method,
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ runner: "test", ...body })
      })
      assert.isTrue(response.ok, await response.text())
    })
  /** Runs a command; returns its exit code, and all that it printed. */
  const run = (line: string, at = "n2") =>
    Effect.suspend(() => runCommand([...line.split(" "), "--endpoint", urlOf(at)], [], root)).pipe(
      Effect.map(({ err, exit, out }) => {
        const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
        return error instanceof Error
          ? `${Runtime.getErrorExitCode(error)}: ${[error.message, out].join("\n").trim()}`
          : `0: ${[err, out].join("\n").trim()}`
      })
    )
  return {
    ...platform,
    run,
    start: (...ids: string[]) => Effect.forEach(ids, (id) => start(id), { concurrency: 5 }),
    startWith: (features: object[], ...ids: string[]) =>
      Effect.forEach(ids, (id) => start(id, {}, features), { concurrency: 5 }),
    startAs: start,
    startIn: (id: string, zone: string) => start(id, { zone }),
    stop: (id: string) => Scope.close(agents.get(id).scope, Exit.void),
    /** Deletes the ledger of a stopped agent. */
    loseLedger: (id: string) => rmSync(`${stateFolder}/test/${id}/replicas.json`),
    /** Deletes a stopped agent's copy of the list of groups. */
    loseList: (id: string) => rmSync(`${stateFolder}/test/${id}/notes`, { recursive: true }),
    stateFolder,
    /** A request to an agent's API. Returns the status, with the fields of the response. */
    request: (
      path: string,
      { at = "n1", body, method = "POST" }: { at?: string; method?: string; body?: object } = {}
    ) =>
      Effect.promise(async () => {
        const post = {
          method,
          headers: { "content-type": "application/json" },
          body: JSON.stringify(body)
        }
        const response = await fetch(urlOf(at) + path, body === undefined ? {} : post)
        return { ...(await response.json()), status: response.status }
      }),
    /** Gives a node its turn as `coterie restart` does, until the scope closes. Returns what the restart would wait for. */
    giveTurn: Effect.fnUntraced(function* (id: string) {
      const renew = send("PUT", { progress: { done: [], left: [id], drain: id, inTurn: [id] } })
      yield* Effect.andThen(send("POST", { nodes: [id] }), renew)
      yield* Effect.addFinalizer(() => send("PUT", { stops: true }))
      yield* Effect.forkScoped(Effect.forever(Effect.delay(renew, "5 seconds")))
      return Context.get(agents.get("n2").services, Turns).obstacle
    }),
    /** Stores a restart that has drained the node, and has not yet given it its turn. */
    drainForRestart: (id: string) =>
      Effect.andThen(send("POST", { nodes: [id] }), send("PUT", { progress: { done: [], left: [id], drain: id } })),
    /** Stores an intent at the leader, as another release might have. */
    storeIntent: (name: string, intent: unknown) =>
      Context.get(agents.get("n1").services, Overrides).decisions.changeIntent(name, () => intent),
    /** The calls of `n2` to the other agents. */
    calls: () => Context.get(agents.get("n2").services, PeerCalls),
    place: (group: string) => Context.get(agents.get("n2").services, Replicas).place(group, 3),
    /** Repeats a command until it says this. */
    says: (line: string, pattern: RegExp, at?: string) => until(run(line, at), (said) => pattern.test(said)),
    /** Waits until the groups are laid out like this. */
    reaches: (layout: object) =>
      until(Effect.sync(platform.layout), (now) => JSON.stringify(now) === JSON.stringify(layout)),
    /** To the others, its agent is dead. Its replicas run on unless `state.down` has the node. */
    cutOff: (id: string) => network.part([addressOf(id)], everybody.filter((one) => one !== id).map(addressOf)),
    /** Makes every round trip of a node this long. */
    moveAway: (id: string, millis: number) => network.delay(millis / 2, addressOf(id)),
    reconnect: () => network.heal()
  }
})

export const three = ["n1", "n2", "n3"]

/** One group on n1 to n3, and an empty n4. */
export const oneGroup = Effect.fnUntraced(function* (joinsAs: "learner" | "voter", settings = {}) {
  const fleet = yield* makeFleet(joinsAs, settings)
  fleet.create("t1", ["n3", "n1", "n2"])
  yield* fleet.start(...three, "n4")
  yield* fleet.says("status", /1 group on 4 nodes; nothing is moving/)
  return fleet
})
