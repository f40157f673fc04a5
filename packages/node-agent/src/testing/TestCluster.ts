/** Runs whole agents in the test cluster of `@coterie/election`, which has the network, the faults and the waits. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { ClusterOptions, startTestCluster } from "@coterie/election/internal/TestCluster"
import type { TestCluster as Nodes, TestClusterOptions as NodesOptions } from "@coterie/election/testing"
import type { NodeId } from "@coterie/membership"
import { checkOptions, refuseUnknown } from "@coterie/membership/internal/options"
import { Console, Effect, Logger, Predicate, Schema, type Scope, type Types } from "effect"
import { HttpClientRequest, type HttpMethod } from "effect/http"
import { TestClock } from "effect/testing"

import type { AgentFailed } from "../AgentFailed.ts"
import type { ConfigInvalid } from "../config/ConfigInvalid.ts"
import { asWritten, type ConfigInput } from "../config/sources/configInput.ts"
import type { Feature, Runtime, TypesOf } from "../Feature.ts"
import type { CustomAgent } from "../makeAgent.ts"
import { type ConfigSchema, configSchema } from "../runtime/configSchema.ts"
import type { AnyEvent } from "../runtime/events/AgentEvent.ts"
import { EventLog } from "../runtime/events/EventLog.ts"
import type { StatusReport } from "../runtime/status/responses.ts"
import { apiUrl, makeMemoryApi } from "./memoryApi.ts"
import { runCommand } from "./runCommand.ts"
import { addressIn, testAgent, testConfig } from "./testAgent.ts"

/** Any key may be missing, because the cluster sets some, and a `_file` key stands for its secret. */
type Optional<Keys> =
  Keys extends ReadonlyArray<unknown>
    ? Keys
    : Keys extends object
      ? { readonly [Key in keyof Keys]?: Optional<Keys[Key]> }
      : Keys

type Settings<F> = {
  readonly [Section in keyof ConfigInput<ConfigSchema<F>>]?: Optional<ConfigInput<ConfigSchema<F>>[Section]>
}

/** Describes the agents of a test cluster. */
export interface TestClusterOptions<F> extends Omit<NodesOptions<never, never, never>, "layer"> {
  /** What `makeAgent` has returned. */
  readonly agent: CustomAgent<F>
  /**
   * The keys of the configuration file, or a function that returns them for a node. The cluster sets the ids, the
   * addresses, the keys, the state directory, `api` and `election.store`. Default: no further keys.
   */
  readonly config?: NoInfer<Settings<F> | ((self: NodeId) => Settings<F>)> | undefined
  /** Returns the `parts` of the agent's `layer`, such as an engine in memory, at each start of a node. Default: none. */
  readonly parts?: NoInfer<(self: NodeId) => Types.UnionToIntersection<TypesOf<F>["parts"]>> | undefined
}

type Fields = Readonly<Record<string, unknown>>

/** Controls a cluster of agents. It also has the methods of the libraries' `TestCluster`, and its `stop` drains. */
export interface TestCluster<F> extends Nodes<Runtime | TypesOf<F>["provides"], AgentFailed | ConfigInvalid> {
  /**
   * Runs the agent's command line against this node, such as `drain b --wait`. Pass an array if a word has spaces. The
   * output has no final line break.
   */
  readonly command: (
    node: NodeId,
    line: string | ReadonlyArray<string>
  ) => Effect.Effect<{ readonly exitCode: number; readonly stdout: string; readonly stderr: string }>
  /**
   * Calls a route, such as `GET /metrics`, with a JSON body if one is given. The response's `body` is parsed if it is
   * JSON, and otherwise text. A node that does not respond is a defect.
   */
  readonly request: (
    node: NodeId,
    route: `${HttpMethod.HttpMethod} /${string}`,
    body?: unknown
  ) => Effect.Effect<{ readonly status: number; readonly body: unknown }>
  /** Reads a node's `/v1/status`, with the fields of the features. */
  readonly status: (node: NodeId) => Effect.Effect<StatusReport & Fields>
  /** Returns the events of a node since its latest start, oldest first. */
  readonly events: (node: NodeId) => Effect.Effect<ReadonlyArray<AnyEvent & Fields>>
  /**
   * Replaces a node's `agent`, its `config`, or both, as a deploy does. They apply at its next start, and `config` also
   * at the command `reload`.
   */
  readonly install: <G extends Feature = Extract<F, Feature>>(
    node: NodeId,
    release: { readonly agent?: CustomAgent<G>; readonly config?: NoInfer<Settings<G>> }
  ) => Effect.Effect<void>
}

/** A condition often reads a route, which costs far more than a step of the clock. */
const pollInterval = "100 millis"

const temporaryFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-test-"))),
  (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }))
)

const fail = (message: string) => Effect.die(new Error(`TestCluster: ${message}`))

const checkAgent = (agent: unknown) =>
  Predicate.hasProperty(agent, "features") ? Effect.void : fail("agent must be the result of makeAgent")

const make = Effect.fnUntraced(function* <F extends Feature>(
  input: TestClusterOptions<F>
): Effect.fn.Return<TestCluster<F>, AgentFailed | ConfigInvalid, Scope.Scope> {
  const options = yield* checkOptions("TestCluster", ClusterOptions, input, ["agent", "config", "parts"])
  yield* checkAgent(input.agent)
  const layout = { ...options, folder: yield* temporaryFolder }

  const makeMachine = Effect.fnUntraced(function* (self: NodeId, index: number) {
    const file = join(layout.folder, `node-${index + 1}.json`)
    let features: ReadonlyArray<Feature> = input.agent.features
    let config: object = (typeof input.config === "function" ? input.config(self) : input.config) ?? {}
    const install = (release: {
      readonly agent?: { readonly features: ReadonlyArray<Feature> }
      readonly config?: object
    }) => {
      features = release.agent?.features ?? features
      config = release.config ?? config
      const keys = testConfig(layout, self, asWritten(configSchema(features), config))
      writeFileSync(file, JSON.stringify(keys, undefined, 2), { mode: 0o600 })
    }
    install({})
    return [self, { api: yield* makeMemoryApi, features: () => features, file, install }] as const
  })
  const machines = new Map(yield* Effect.forEach(options.nodes, makeMachine))
  const machineOf = (node: NodeId) =>
    Effect.suspend(() => {
      const machine = machines.get(node)
      return machine === undefined
        ? fail(`there is no node ${node}; the nodes are ${options.nodes.join(", ")}`)
        : Effect.succeed(machine)
    })

  let isRunning = false
  const { cluster, finish } = yield* startTestCluster(options, {
    addressOf: (node) => addressIn(layout, node),
    attach: Effect.fnUntraced(function* (self, transport, hold) {
      const loadedAtOnce = (feature: Feature): Feature => {
        const layer = feature.layer?.bind(feature)
        return layer === undefined ? feature : { ...feature, layer: (...given) => hold(() => layer(...given)) }
      }
      const { api, features, file } = yield* machineOf(self)
      const parts = input.parts?.(self)
      yield* refuseUnknown(
        "TestCluster",
        features().flatMap((feature) => feature.parts ?? []),
        parts,
        "parts."
      )
      return testAgent({
        features: features().map(loadedAtOnce),
        file,
        parts: Object.assign({ isInMemory: true }, parts, transport),
        apiServer: yield* api.attach,
        shouldDrain: () => isRunning
      })
    })
  })
  isRunning = true
  yield* Effect.addFinalizer(() => Effect.sync(() => (isRunning = false)))

  const request: TestCluster<F>["request"] = Effect.fnUntraced(function* (node, route, body) {
    const { api } = yield* machineOf(node)
    const [method, path] = route.split(/ (?=\/)/, 2)
    if (!isMethod(method) || path === undefined)
      return yield* fail(`a route looks like "GET /v1/status", not "${route}"`)
    const plain = HttpClientRequest.make(method)(`${apiUrl}${path}`)
    const exchange = Effect.gen(function* () {
      const response = yield* api.client.execute(
        body === undefined ? plain : HttpClientRequest.bodyJsonUnsafe(plain, body)
      )
      const isJson = /[/+]json\b/.test(response.headers["content-type"] ?? "")
      return { status: response.status, body: yield* isJson ? response.json : response.text }
    })
    return yield* finish(
      `${node} to respond to ${route}`,
      exchange.pipe(Effect.catch(() => fail(`${node} did not respond to ${route}; it is not running`)))
    )
  })

  // oxlint-disable typescript/no-unsafe-type-assertion -- the features' services and fields are known only by their types
  return {
    ...(cluster as Nodes<Runtime | TypesOf<F>["provides"], AgentFailed | ConfigInvalid>),
    until: (condition) =>
      cluster.until(Effect.tap(condition, (holds) => (holds ? Effect.void : cluster.advance(pollInterval)))),
    command: Effect.fnUntraced(function* (node, line) {
      const { api, features } = yield* machineOf(node)
      const args = typeof line === "string" ? (line.match(/\S+/g) ?? []) : line
      return yield* finish(`the command "${args.join(" ")}"`, runCommand(features(), api.client, args))
    }),
    request,
    status: (node) =>
      Effect.flatMap(request(node, "GET /v1/status"), ({ body, status }) =>
        status === 200
          ? Effect.succeed(body as StatusReport)
          : fail(`the status of ${node} failed: ${JSON.stringify(body)}`)
      ),
    events: (node) =>
      cluster.run(
        node,
        EventLog.use(({ recent }) => recent({ limit: Infinity }))
      ) as Effect.Effect<ReadonlyArray<AnyEvent & Fields>>,
    install: Effect.fnUntraced(function* (node, release) {
      yield* refuseUnknown("TestCluster.install", ["agent", "config"], release)
      yield* checkAgent(release.agent ?? input.agent)
      const { install } = yield* machineOf(node)
      install(release)
    })
  }
  // oxlint-enable typescript/no-unsafe-type-assertion
})

const isMethod = Schema.is(Schema.Literals(["GET", "HEAD", "OPTIONS", "POST", "PUT", "PATCH", "DELETE"]))

/** How many lines of the agents' logs a failed test prints. */
const logLinesMax = 50

const run = <F extends Feature, A>(
  options: TestClusterOptions<F>,
  test: (cluster: TestCluster<F>) => Generator<Effect.Effect<unknown, unknown, Scope.Scope>, A, never>
): Promise<A> => {
  const lines: Array<string> = []
  const logger = Logger.map(Logger.formatLogFmt, (line) => void (lines.push(line) > logLinesMax && lines.shift()))
  return Effect.flatMap(make(options), (cluster) => Effect.gen(() => test(cluster))).pipe(
    Effect.tapCause(() => Console.error(lines.join("\n"))),
    Effect.scoped,
    Effect.provide([TestClock.layer(), Logger.layer([logger])]),
    Effect.runPromise
  )
}

/** Tests whole agents in one process, on virtual time. */
export const TestCluster = {
  /**
   * Starts the agents on a `TestClock` of their own, runs the generator as `Effect.gen` does, and stops the agents. If
   * the test fails, it prints the last 50 lines of their logs, and the promise rejects.
   */
  run,
  /**
   * Starts the agents, and stops them when the scope closes. It needs a `TestClock`, and all agents share the test's
   * other services. Fails with `ConfigInvalid` or `AgentFailed`. An invalid option is a defect (`OptionInvalid`).
   */
  make
} as const
