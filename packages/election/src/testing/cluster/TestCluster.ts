/** Runs the nodes of a user's service in one process, with real memberships and elections, on the `TestClock`. */
import { NodeId } from "@coterie/membership"
import { checkOptions, duration, type TimeInput, withDefault, wrongOption } from "@coterie/membership/internal/options"
import { Clock, Context, type Duration, Effect, Exit, Fiber, Layer, Option, Random, Schema, Scope } from "effect"

import { VirtualMachine } from "../../deaths/core/VirtualMachine.ts"
import { Election } from "../../Election.ts"
import { makeLibraryNodes } from "./libraryNode.ts"
import { type Hold, watchRealWork } from "./realWork.ts"
import { testNetworks, type TestTransport } from "./testNetwork.ts"
import { startTestProcess, type TestNodeServices, type TestProcess } from "./testProcess.ts"
import { fail, makeWaits } from "./testWaits.ts"

/** Describes the nodes of a test cluster. */
export interface TestClusterOptions<A, E, R> {
  /**
   * Returns a node's layer, at each of its starts. The layer gets the node's `Membership`, `Heartbeats`, `PeerCalls`
   * and `Election`. Any other service comes from the test, so all nodes share it.
   */
  readonly layer: (self: NodeId) => Layer.Layer<A, E, R>
  /** The ids of all nodes. Default: `a`, `b` and `c`. */
  readonly nodes?: ReadonlyArray<NodeId> | undefined
  /** The nodes that elect the leader. Default: the first three. */
  readonly voters?: ReadonlyArray<NodeId> | undefined
  /** The nodes that do not run until the test starts them. Default: none. */
  readonly stopped?: ReadonlyArray<NodeId> | undefined
  /** The name of each node's machine, such as `{ a: "m1", b: "m1" }`. Default: each node has a machine of its own name. */
  readonly machines?: Readonly<Record<NodeId, string>> | undefined
  /** `SwimMembership` or `HeartbeatMembership`. Default `swim`. */
  readonly membership?: "swim" | "heartbeats" | undefined
  /**
   * Decides each node's `Random`, and the delays between the first starts. The same seed repeats a run, except that a
   * loaded machine may order calls to shards differently. Default 1.
   */
  readonly seed?: number | undefined
  /** The virtual time after which a wait gives up, with a defect. Default 2 minutes. */
  readonly timeout?: TimeInput | undefined
}

/** Controls a test cluster. Methods that wait advance the `TestClock`. Naming a node in the wrong state is a defect. */
export interface TestCluster<A, E = never> {
  /**
   * Runs an effect on a node, with that node's services, and waits for its result. Whatever the effect starts ends with
   * the node. If the node stops or crashes first, `run` dies at once.
   */
  readonly run: <X, F, R>(
    node: NodeId,
    effect: Effect.Effect<X, F, R>
  ) => Effect.Effect<X, F, Exclude<R, A | TestNodeServices>>
  /** Waits until a running node leads, and returns its id. */
  readonly leader: Effect.Effect<NodeId>
  /** Waits until the condition is true. */
  readonly until: <F, R>(condition: Effect.Effect<boolean, F, R>) => Effect.Effect<void, F, R>
  /** Lets this much time pass. Unlike one `TestClock.adjust`, it leaves room for messages to arrive. */
  readonly advance: (time: Duration.Input) => Effect.Effect<void>
  /** Starts a node with the votes that it had, and waits until its layer is built. Fails with the layer's error. */
  readonly start: (node: NodeId) => Effect.Effect<void, E>
  /** Makes a node run on this machine from its next start. It keeps its votes. */
  readonly relocate: (node: NodeId, machine: string) => Effect.Effect<void>
  /** Stops a node gracefully: its finalizers run, it hands leadership over, and it leaves the cluster. */
  readonly stop: (node: NodeId) => Effect.Effect<void>
  /**
   * Halts a node's machine at once, with all nodes on it, so the others wait for their leases to expire. Their fibers
   * do nothing more, and their finalizers run only when the cluster closes.
   */
  readonly crash: (node: NodeId) => Effect.Effect<void>
  /** Like `crash`, but halts only the node, as `kill -9` does. Any node on its machine can then prove its death. */
  readonly kill: (node: NodeId) => Effect.Effect<void>
  /**
   * Halts a node without interrupting it, as a long garbage collection or a frozen machine does. Time goes on, and no
   * message reaches the node. A `run` on it waits for `resume`.
   */
  readonly pause: (node: NodeId) => Effect.Effect<void>
  /** Lets a paused node continue where it was halted. `stop` and `restart` do that first. */
  readonly resume: (node: NodeId) => Effect.Effect<void>
  /** Stops a node if it is running, and starts it again. */
  readonly restart: (node: NodeId) => Effect.Effect<void, E>
  /** Cuts the links between these nodes and all others, in both directions. Earlier cuts remain. */
  readonly partition: (nodes: ReadonlyArray<NodeId>) => Effect.Effect<void>
  /** Restores the links that `partition` has cut. */
  readonly heal: Effect.Effect<void>
}

/** Checks the options that every test cluster has. */
export const ClusterOptions = Schema.Struct({
  nodes: withDefault(Schema.Array(NodeId).check(Schema.isMinLength(1), Schema.isUnique()), ["a", "b", "c"]),
  voters: Schema.optionalKey(Schema.Array(NodeId)),
  stopped: withDefault(Schema.Array(NodeId), []),
  machines: withDefault(Schema.Record(Schema.String, Schema.String), {}),
  membership: withDefault(Schema.Literals(["swim", "heartbeats"]), "swim"),
  seed: withDefault(Schema.Finite, 1),
  timeout: duration("2 minutes")
}).check(
  Schema.makeFilter((options) => {
    const named = { ...options, machines: Object.keys(options.machines) }
    const wrong = (["voters", "stopped", "machines"] as const).find((list) =>
      (named[list] ?? []).some((id) => !options.nodes.includes(id))
    )
    return wrong === undefined
      ? undefined
      : wrongOption(options, wrong, `must be among the nodes (${options.nodes.join(", ")})`)
  })
)

/** Real nodes don't start at the same moment, and some faults show only if their heartbeats are out of step. */
const startDelayMillisMax = 300

/** What the nodes of a cluster run. */
interface TestProgram<A, E, R> {
  readonly addressOf: (node: NodeId) => string
  /** Returns a node's layer, at each of its starts. The scope closes when the node stops or crashes. */
  readonly attach: (
    self: NodeId,
    transport: TestTransport,
    hold: Hold
  ) => Effect.Effect<Layer.Layer<A, E, R>, never, Scope.Scope>
}

/** Starts the nodes of any program. `finish` runs an effect outside of the nodes, and advances the clock meanwhile. */
export const startTestCluster = Effect.fnUntraced(function* <A, E, R>(
  options: typeof ClusterOptions.Type,
  { addressOf, attach }: TestProgram<A | TestNodeServices, E, R>
) {
  const { nodes, seed } = options
  if (!("adjust" in (yield* Clock.Clock))) return yield* fail("needs a TestClock; provide TestClock.layer()")
  const shared = yield* Effect.context<R>()
  const network = yield* testNetworks[options.membership]
  const { hold, idle } = yield* watchRealWork
  const { advance, finish, poll, settle } = yield* makeWaits(options.timeout, seed, idle)
  const machines = new Map<string, VirtualMachine>()
  const places = new Map(Object.entries(options.machines))
  const running = new Map<NodeId, TestProcess<A | TestNodeServices, E>>()
  const started: Array<TestProcess<A | TestNodeServices, E>> = []

  const unknown = (node: NodeId) => fail(`there is no node ${node}; the nodes are ${nodes.join(", ")}`)
  const processOf = (node: NodeId) =>
    Effect.suspend(() => {
      const process = running.get(node)
      if (process !== undefined) return Effect.succeed(process)
      return nodes.includes(node) ? fail(`${node} is not running`) : unknown(node)
    })

  const paused = new Set<NodeId>()
  const links = nodes.flatMap((from) => nodes.map((to) => ({ from, to, isCut: false })))
  // Sockets call back outside of a node's fibers, so a paused node would still respond over an open link.
  const updateLinks = Effect.forEach(
    links,
    ({ from, isCut, to }) =>
      network[isCut || (from !== to && (paused.has(from) || paused.has(to))) ? "cut" : "heal"](
        addressOf(from),
        addressOf(to)
      ),
    { discard: true }
  )
  const resume = Effect.fnUntraced(function* (node: NodeId) {
    const process = yield* processOf(node)
    if (!paused.delete(node)) return yield* fail(`${node} is not paused`)
    process.resume()
    yield* updateLinks
  })

  const launch = Effect.fnUntraced(function* (self: NodeId) {
    if (!nodes.includes(self)) return yield* unknown(self)
    if (running.has(self)) return yield* fail(`${self} is already running`)
    const place = places.get(self) ?? self
    const machine = machines.get(place) ?? new VirtualMachine()
    machines.set(place, machine)
    const index = started.length
    const attached = Effect.flatMap(network.attach(addressOf(self)), (transport) => attach(self, transport, hold))
    const own = { self, machine, index, attach: attached, seed: `${seed} ${index}` }
    const process = yield* Effect.provideContext(startTestProcess(own), shared)
    running.set(self, process)
    started.push(process)
  })
  const end = Effect.fnUntraced(function* (node: NodeId, how: "stop" | "crash") {
    const process = yield* processOf(node)
    if (how === "stop" && paused.has(node)) yield* resume(node)
    running.delete(node)
    yield* finish(`${node} to ${how}`, process[how])
    if (paused.delete(node)) yield* updateLinks
    // SWIM tells two runs of a node apart by the times of their starts.
    yield* advance(1)
  })
  const join = <X, F>(
    what: string,
    node: NodeId,
    { ended }: TestProcess<A | TestNodeServices, E>,
    fiber: Fiber.Fiber<X, F>
  ) =>
    settle<X, F>(what, () => {
      const exit = fiber.pollUnsafe()
      const isCutShort = exit === undefined ? ended() === "crashed" : ended() !== undefined && Exit.hasInterrupts(exit)
      return isCutShort ? fail(`${node} ${ended()} while the test was waiting for ${what}`) : exit
    })
  const awaitStart = Effect.fnUntraced(function* (node: NodeId) {
    const process = yield* processOf(node)
    yield* join(`${node} to start`, node, process, process.building).pipe(
      Effect.tapCause(() => (running.get(node) === process ? end(node, "stop") : Effect.void))
    )
  })
  const start = (node: NodeId) => Effect.andThen(launch(node), awaitStart(node))
  const crash = Effect.fnUntraced(function* (node: NodeId) {
    const { machine } = yield* processOf(node)
    // The node itself is not paused first, because this may be running on it.
    const others = [...running].filter(([id, process]) => id !== node && process.machine === machine)
    for (const [, process] of others) process.pause()
    machine.clear()
    for (const victim of [node, ...others.map(([id]) => id)]) yield* end(victim, "crash")
  })

  const findLeader = Effect.gen(function* () {
    for (const [node, { building }] of running) {
      const built = paused.has(node) ? undefined : building.pollUnsafe()
      if (built === undefined) continue
      const election = Context.getOrUndefined(yield* Effect.orDie(built), Election)
      if (yield* election?.isLeader ?? fail(`${node} has no election, so no node leads`)) return node
    }
    return undefined
  })

  const stopAll = (haveCrashed: boolean) => {
    const processes = started.filter(({ ended }) => (ended() === "crashed") === haveCrashed)
    return finish(
      "all nodes to stop",
      Effect.forEach(processes, ({ stop }) => stop, { concurrency: "unbounded" })
    )
  }
  // Crashed nodes come last, so that no other node notices their finalizers. Those may fail without the node's fibers.
  yield* Effect.addFinalizer(() => Effect.ensuring(stopAll(false), Effect.exit(stopAll(true))))
  yield* Effect.addFinalizer(() => Effect.forEach([...paused], resume))
  // All are launched before any is awaited, because a layer may wait for a leader.
  const first = nodes.filter((node) => !options.stopped.includes(node))
  for (const node of first) {
    yield* launch(node)
    yield* advance(yield* Random.withSeed(Random.nextIntBetween(1, startDelayMillisMax), `${seed} ${node}`))
  }
  yield* Effect.forEach(first, awaitStart)

  const cluster: TestCluster<A, E> = {
    run: Effect.fnUntraced(function* (node, effect) {
      const process = yield* processOf(node)
      const { fiber, scope } = yield* process.fork(
        Effect.flatMap(Effect.orDie(Fiber.join(process.building)), (context) => Effect.provideContext(effect, context))
      )
      // The effect's scope also closes with the caller's, unless the node has ended by then or is paused.
      const close = Effect.suspend(() =>
        process.ended() === undefined && !paused.has(node)
          ? finish(`a scope on ${node} to close`, Scope.close(scope, Exit.void))
          : Effect.void
      )
      const outer = yield* Effect.serviceOption(Scope.Scope)
      if (Option.isSome(outer)) yield* Scope.addFinalizer(outer.value, close)
      return yield* join(`an effect on ${node}`, node, process, fiber).pipe(
        Effect.ensuring(Effect.sync(() => fiber.interruptUnsafe()))
      )
    }),
    leader: poll("a leader", findLeader),
    until: (condition) =>
      Effect.asVoid(
        poll(
          "a condition",
          Effect.map(condition, (holds) => holds || undefined)
        )
      ),
    advance,
    start,
    relocate: (node, machine) =>
      nodes.includes(node) ? Effect.sync(() => void places.set(node, machine)) : unknown(node),
    stop: (node) => end(node, "stop"),
    crash,
    kill: (node) => end(node, "crash"),
    pause: Effect.fnUntraced(function* (node) {
      const process = yield* processOf(node)
      if (paused.has(node)) return yield* fail(`${node} is already paused`)
      paused.add(node)
      process.pause()
      yield* updateLinks
    }),
    resume,
    restart: Effect.fnUntraced(function* (node) {
      if (running.has(node)) yield* end(node, "stop")
      yield* start(node)
    }),
    partition: Effect.fnUntraced(function* (side) {
      for (const node of side) if (!nodes.includes(node)) return yield* unknown(node)
      for (const link of links) link.isCut ||= side.includes(link.from) !== side.includes(link.to)
      yield* updateLinks
    }),
    heal: Effect.suspend(() => {
      for (const link of links) link.isCut = false
      return updateLinks
    })
  }
  return { cluster, finish }
})

const make = Effect.fnUntraced(function* <A, E, R>(
  input: TestClusterOptions<A, E, R>
): Effect.fn.Return<TestCluster<A, E>, E, Exclude<R, TestNodeServices> | Scope.Scope> {
  const options = yield* checkOptions("TestCluster", ClusterOptions, input, ["layer"])
  const libraryNode = makeLibraryNodes(options.nodes, options.voters ?? options.nodes.slice(0, 3))
  const { cluster } = yield* startTestCluster<A, E, Exclude<R, TestNodeServices>>(options, {
    addressOf: (node) => node,
    attach: (self, transport) => Effect.sync(() => Layer.provideMerge(input.layer(self), libraryNode(self, transport)))
  })
  return cluster
})

/** Tests a clustered service in one process, on virtual time. */
export const TestCluster = {
  /**
   * Starts the nodes, and waits until their layers are built. They stop when the scope closes. It needs a `TestClock`,
   * and fails with the error of a node's layer. An invalid option is a defect (`OptionInvalid`).
   */
  make
} as const
